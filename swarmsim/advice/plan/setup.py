"""Builds the specs with which a deploy is simulated, and fills in what the starting point does not know."""

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from swarmsim.advice.impact.request_counts import client_path
from swarmsim.api.findings import WorkloadRole
from swarmsim.api.specs import ConfigSpec, Replicated, SecretSpec, ServiceSpec
from swarmsim.errors import SwarmsimError
from swarmsim.scenario.compose.convert import STAND_IN
from swarmsim.scenario.options.overrides import request_entry
from swarmsim.scenario.steps.proxy import forwarding
from swarmsim.scenario.steps.request import parse_rate
from swarmsim.scenario.workload.entry_points import RequestPaths
from swarmsim.scenario.workload.roles import MemberGroup, roles
from .changes import Action
from .comparison import Comparison
from .rollout import DeployClient, Setup, Specs
from .sick_start import starting_states


def setup_of(plan: Comparison, is_cured: bool = True) -> Setup:
    """Unless `is_cured`, a service that fails now also fails with its new spec."""
    stack = plan.stack
    # Docker's order is random, so use the worst: a service takes a port before another one gives it up.
    first = tuple(name for name in plan.sent if plan.port_holders(name))
    services = [plan.after.services[name] for name in plan.sent]
    secrets, configs = _new_files(plan, "secret"), _new_files(plan, "config")
    new = Specs(stack.name, tuple(services), stack.networks, secrets, configs, stack.external)
    known = {name: times.settings for name, times in plan.times.items() if times.settings}
    cluster, requests = plan.scenario.data["cluster"], tuple(_request(plan, text) for text in plan.options.requests)
    for name in (plan.full_name("--fail-update", name) for name in plan.options.failing):
        if plan.requested[name].action is not Action.CREATED and plan.requested[name].outdated is None:
            raise SwarmsimError(f"--fail-update: this deploy has no new version of {plan.short_name(name)}")
    states = starting_states(plan, is_cured)
    running = _running_specs(plan, {name: spec for name, (spec, _) in states.items()})
    now = {name: state for name, (_, state) in states.items()}
    down = plan.running.down if now else ()
    return Setup(
        cluster,
        running=running,
        new=new,
        prune=plan.options.prune,
        groups=_groups(plan),
        one_offs=tuple(name for name in plan.sent if roles(plan.after)[name].role is WorkloadRole.JOB),
        first=first,
        known_times=known,
        requests=requests,
        now=now,
        down=down,
        guesses={name: getattr(plan.scenario, name) for name in ("assumed", "assumed_roles", "is_stack_file")},
    )


def _request(plan: Comparison, text: str) -> DeployClient:
    """Return the client of one `--request`, whose services must run both before and after the deploy."""
    keys = request_entry(text)
    for key in (key for key in ("request", "from") if key in keys):
        keys[key] = plan.full_name("--request", keys[key])
        if keys[key] not in plan.before.services or keys[key] in plan.requested.keys() - plan.sent.keys():
            state = "is not in the new files" if keys[key] in plan.before.services else "is new"
            raise SwarmsimError(
                f"--request: {plan.short_name(keys[key])} {state}, so its requests were not measured; "
                "a service must have the same name before and after the deploy"
            )
    try:
        parse_rate(keys["rate"])
    except ValueError as error:
        raise SwarmsimError(f"--request: {error}") from None
    service, source = keys["request"], keys.get("from", "")
    keys |= {
        "specs": routed_specs(plan, source, service),
        "path": client_path(RequestPaths(plan.after), service, source),
    }
    step = DeployClient.model_validate({key: value for key, value in keys.items() if key != "at"})
    if why := step.why_not_applicable(plan.before.services.values(), service, source or None):
        raise SwarmsimError(f"--request: {why}")
    return step


def routed_specs(plan: Comparison, source: str, service: str) -> tuple[ServiceSpec | None, ServiceSpec]:
    """Return the versions of a client's services that decide its route during the deploy.

    A proxy sees the new labels only at its next refresh. So a list of tasks is used if either version has one, unless
    the new version has no route at all.
    """
    before, after = plan.before.services, {**plan.before.services, **plan.after.services}
    if not source:
        return None, before[service]
    old, new = forwarding(before[source], before[service]), forwarding(after[source], after[service])
    specs = before if old.refresh and not new.mistake else after
    return specs[source], specs[service]


def _new_files(plan: Comparison, kind: str) -> tuple[Any, ...]:
    """Return the stack's secrets or configs. One whose file is missing keeps its running content."""
    known, specs = getattr(plan.running, f"{kind}s"), getattr(plan.stack, f"{kind}s")
    return tuple((known.get(spec.name) or spec) if spec.data == STAND_IN else spec for spec in specs)


def _running_specs(plan: Comparison, with_state: Mapping[str, ServiceSpec]) -> Specs:
    """`with_state` has the specs of the services that do not simply run."""
    stack, running = plan.stack, plan.running
    networks = {name: running.adapt_network(spec) for name, spec in running.networks.items()}
    networks |= {spec.name: spec for spec in stack.networks if spec.name in plan.assumed_externals("network")}
    return Specs(
        services=(
            *running.other_services,
            *(with_state.get(name) or _running_spec(plan, name) for name in running.services),
        ),
        networks=tuple(networks.values()),
        secrets=_running_files(plan, "secret", SecretSpec),
        configs=_running_files(plan, "config", ConfigSpec),
    )


def _running_files(plan: Comparison, kind: str, spec_class: Any) -> tuple[Any, ...]:
    """Return the secrets or configs that exist. A content that is not known is assumed to be the new one."""
    new = {spec.name: spec for spec in getattr(plan.stack, f"{kind}s")}
    existing = {**dict.fromkeys(plan.assumed_externals(kind)), **getattr(plan.running, f"{kind}s")}
    return tuple(spec or new.get(name) or spec_class(name, data=STAND_IN) for name, spec in existing.items())


def _running_spec(plan: Comparison, name: str) -> ServiceSpec:
    """Return the spec with which a running service is simulated. It differs from the new one where Docker's do."""
    old, change = plan.before.services[name], plan.requested[name]
    if name not in plan.sent:
        return old
    task = plan.after.services[name].task
    if change.outdated is not None:
        # The counter makes sure that the tasks are outdated even if the simulation drops what differs.
        outdated = plan.running.adapt_service(replace(old, task=change.outdated)).task
        task = replace(outdated, force_update=task.force_update + 1)
    behaviour = old.task.container.behaviour
    nodes = plan.assumed_data_nodes(name) or plan.excluded_nodes(name)
    if nodes and not behaviour.starts_on and isinstance(old.mode, Replicated):
        behaviour = replace(behaviour, starts_on=tuple(nodes[: old.mode.replicas]))
    running = plan.running.services[name]
    # Tasks that stayed through an earlier change of placement still have the old rules.
    as_placed = plan.running.adapt_service(replace(running.spec, task=(running.task_specs or [running.spec.task])[0]))
    placement = as_placed.task.placement if any(running.nodes) else old.task.placement
    spec = replace(old, task=replace(task, placement=placement))
    return spec.with_container(behaviour=behaviour)


def _groups(plan: Comparison) -> list[MemberGroup]:
    """Return the running members of each clustered application."""
    groups = dict.fromkeys(role.group for role in roles(plan.before).values() if role.group)
    return [group for group in groups if all(member in plan.sent for member in group)]
