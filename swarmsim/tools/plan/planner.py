"""Makes a plan: compares each service with its running version, and simulates the deploy."""

from __future__ import annotations

import re
from collections.abc import Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from typing import Any, NamedTuple

from swarmsim.api.specs import ConfigSpec, GlobalJob, Placement, Replicated, ReplicatedJob, SecretSpec, ServiceSpec
from swarmsim.api.values import Micros
from swarmsim.scenario.compose import origin
from swarmsim.scenario.compose.convert import STAND_IN
from swarmsim.scenario.compose.interpolation import uses_in
from swarmsim.scenario.loader import Scenario
from swarmsim.scenario.workload.facts import ServiceFacts
from swarmsim.scenario.workload.roles import roles
from swarmsim.tools.impact.entry_points import EntryPoint, RequestPaths, path_impact
from swarmsim.tools.impact.services import Impact
from .changes import Action, ServiceChange, compare, sent_spec
from .rollout import Refusal, Rollout, Setup, Specs, simulate
from .running import RunningStack


class Options(NamedTuple):
    prune: bool = False
    resolve_image: str = "always"
    max_downtime: Micros | None = None
    seeds: Sequence[int] = (1, 2, 3)
    jobs: int | None = None


@dataclass
class Plan:
    """The prediction for deploying the stack of `scenario` over `running`. Services have their full names."""

    running: RunningStack
    scenario: Scenario  # the new files, on the nodes of the starting point
    options: Options

    def short_name(self, name: str) -> str:
        return name.removeprefix(f"{self.scenario.stack.name}_")

    # -- the two versions of the stack --
    @cached_property
    def sent(self) -> dict[str, ServiceSpec]:
        """The specs that Docker's client would send."""
        stack, running = self.scenario.stack, self.running.services
        own = (spec for spec in stack.services if stack.part_defining(spec.name).name == stack.name)
        mode = self.options.resolve_image
        return {s.name: sent_spec(running[s.name].spec, s, mode) if s.name in running else s for s in own}

    @cached_property
    def after(self) -> Scenario:
        """The stack after the deploy, for looking up the facts and roles of its services."""
        return self._with_services(list(map(self.running.adapt_service, self.sent.values())))

    @cached_property
    def before(self) -> Scenario:
        """The stack before the deploy. The `x-sim` keys of the new files also describe the running containers."""
        specs = []
        for name, service in self.running.services.items():
            behaviour = self.sent.get(name, service.spec).task.container.behaviour
            needs = tuple(need for need in behaviour.needs if need[0] in self.running.services)
            starts_on = service.nodes or service.spec.task.container.behaviour.starts_on
            behaviour = replace(behaviour, fail="none", needs=needs, starts_on=starts_on)
            if not _is_job(service.spec):  # a version that crashes is the new one, and not the one that runs
                behaviour = replace(behaviour, run=service.spec.task.container.behaviour.run)
            specs.append(self.running.adapt_service(_with_container(service.spec, behaviour=behaviour)))
        return self._with_services(specs)

    def _with_services(self, specs: Sequence[ServiceSpec]) -> Scenario:
        stack = self.scenario.stack.with_specs(lambda spec: spec)  # a copy, because roles are cached by stack
        return self.scenario.copy_with(stack=stack, services={spec.name: spec for spec in specs})

    # -- where the tasks are --
    def possible_nodes(self, name: str) -> list[str]:
        """Return the nodes on which the running service has tasks or, if that is not known, could have them."""
        old = ServiceFacts(self.before, name)
        if known := old.container.behaviour.starts_on:
            return list(dict.fromkeys(known))
        return self.assumed_data_nodes(name) or [host.name for host in old.eligible]

    def assumed_data_nodes(self, name: str) -> list[str]:
        """Return the nodes to which the deploy newly confines a service with local data, if its node is not known.

        Whoever pins such a service is assumed to know where its data is.
        """
        old = ServiceFacts(self.before, name)
        if name not in self.sent or old.container.behaviour.starts_on or not old.depends_on_its_node:
            return []
        kept = [host.name for host in old.eligible if host in ServiceFacts(self.after, name).matching]
        return kept if len(kept) < len(old.eligible) else []

    def unfit_nodes(self, name: str) -> list[str]:
        """Return the nodes that may have a task of the service, but not meet its new constraints."""
        old, new = ServiceFacts(self.before, name), ServiceFacts(self.after, name)
        if replace(old.placement, platforms=()) == new.placement:
            return []
        matching = [host.name for host in new.matching]
        if self.assumed_labels(name) and not old.depends_on_its_node:
            matching = []
        return [node for node in self.possible_nodes(name) if node not in matching]

    def assumed_labels(self, name: str) -> list[str]:
        """Return the service's new constraints that the nodes meet only because their labels are assumed."""
        running = self.running.services.get(name)
        old = (running.spec.task.placement or Placement()).constraints if running else ()
        added = (text for text in ServiceFacts(self.after, name).placement.constraints if text not in old)
        assumed = " ".join(self.scenario.assumed)
        labels = ((text, re.search(r"\.labels\.([^\s=!]+)\s*==", text)) for text in added)
        return [text for text, label in labels if label and re.search(rf"[:.]{re.escape(label[1])}=", assumed)]

    # -- what changes --
    @cached_property
    def requested(self) -> dict[str, ServiceChange]:
        """The change to each service if Docker refuses nothing."""
        running = self.running.services
        changes = {}
        for name, spec in self.sent.items():
            is_new = name not in running
            changes[name] = (
                ServiceChange(name, Action.CREATED) if is_new else compare(running[name], spec, self.unfit_nodes(name))
            )
        dropped = Action.REMOVED if self.options.prune else Action.ORPHANED
        return changes | {name: ServiceChange(name, dropped) for name in running if name not in changes}

    @cached_property
    def changes(self) -> dict[str, ServiceChange]:
        """The change to each service. One that is refused, or that the client never reaches, is unchanged."""
        return {
            name: replace(change, action=Action.UNCHANGED) if self.is_held_back(name) else change
            for name, change in self.requested.items()
        }

    def is_held_back(self, name: str) -> bool:
        refused = (refusal.kind != "service" or refusal.name == name for refusal in self.refusals)
        return name in self.sent and any(refused)

    def with_action(self, *actions: Action) -> list[str]:
        return [name for name, change in self.changes.items() if change.action in actions]

    # -- the simulation --
    @cached_property
    def rollouts(self) -> list[Rollout]:
        """The simulated deploys. One seed is enough to find the refusals if no task starts or stops."""
        is_quiet = all(change.action in (Action.UNCHANGED, Action.ORPHANED) for change in self.requested.values())
        stack = self.scenario.stack
        # Docker's order is random, so use the worst: a service takes a port before another one gives it up.
        services = sorted(self.after.services.values(), key=lambda spec: not self.port_holders(spec.name))
        secrets, configs = self._new_files("secret"), self._new_files("config")
        new = Specs(stack.name, tuple(services), stack.networks, secrets, configs, stack.external)
        setup = Setup(self.scenario.data["cluster"], self._running_specs(), new, self.options.prune, self._groups())
        return simulate(setup, self.options.seeds[:1] if is_quiet else self.options.seeds, self.options.jobs)

    def port_holders(self, name: str) -> list[str]:
        """Return the stack's other running services that publish a port which this service asks for."""
        others = ((other, service.spec) for other, service in self.running.services.items() if other != name)
        held = _published_ports(self.running.services[name].spec) if name in self.running.services else set()
        taken = _published_ports(self.sent[name]) - held
        return [other for other, spec in others if taken and taken & _published_ports(spec)]

    def _new_files(self, kind: str) -> tuple[Any, ...]:
        """Return the stack's secrets or configs. One whose file is missing keeps its running content."""
        known, specs = getattr(self.running, f"{kind}s"), getattr(self.scenario.stack, f"{kind}s")
        return tuple((known.get(spec.name) or spec) if spec.data == STAND_IN else spec for spec in specs)

    def _running_specs(self) -> Specs:
        stack, running = self.scenario.stack, self.running
        networks = {name: running.adapt_network(spec) for name, spec in running.networks.items()}
        networks |= {spec.name: spec for spec in stack.networks if spec.name in self.assumed_externals("network")}
        return Specs(
            services=(*running.other_services, *map(self._running_spec, running.services)),
            networks=tuple(networks.values()),
            secrets=self._running_files("secret", SecretSpec),
            configs=self._running_files("config", ConfigSpec),
        )

    def assumed_externals(self, kind: str) -> list[str]:
        """Return the external objects of which the starting point cannot tell whether they exist."""
        names = () if kind in self.running.complete_kinds else self.scenario.stack.external[kind]
        return [name for name in names if name not in getattr(self.running, f"{kind}s")]

    def _running_files(self, kind: str, spec_class: Any) -> tuple[Any, ...]:
        """Return the secrets or configs that exist. A content that is not known is assumed to be the new one."""
        new = {spec.name: spec for spec in getattr(self.scenario.stack, f"{kind}s")}
        existing = {**dict.fromkeys(self.assumed_externals(kind)), **getattr(self.running, f"{kind}s")}
        return tuple(spec or new.get(name) or spec_class(name, data=STAND_IN) for name, spec in existing.items())

    def _running_spec(self, name: str) -> ServiceSpec:
        """Return the spec with which a running service is simulated. It differs from the new one where Docker's do."""
        old, change = self.before.services[name], self.requested[name]
        if name not in self.sent:
            return old
        task = self.after.services[name].task
        if change.outdated is not None:
            # The counter makes sure that the tasks are outdated even if the simulation drops what differs.
            outdated = self.running.adapt_service(replace(old, task=change.outdated)).task
            task = replace(outdated, force_update=task.force_update + 1)
        behaviour = old.task.container.behaviour
        nodes = self.assumed_data_nodes(name) or self.unfit_nodes(name)
        if nodes and not behaviour.starts_on and isinstance(old.mode, Replicated):
            behaviour = replace(behaviour, starts_on=tuple(nodes[: old.mode.replicas]))
        spec = replace(old, task=replace(task, placement=old.task.placement))
        return _with_container(spec, behaviour=behaviour)

    def _groups(self) -> dict[tuple[str, ...], int]:
        """Return the running members of each clustered application, with their number."""
        groups = {}
        for name, role in roles(self.before).items():
            if role.group and name in self.sent and all(member in self.sent for member in role.group):
                members = [ServiceFacts(self.before, member) for member in role.group]
                groups[role.group] = sum(member.replicas or len(member.eligible) for member in members)
        return groups

    # -- the results, over all seeds --
    @cached_property
    def refusals(self) -> list[Refusal]:
        return list(dict.fromkeys(refusal for rollout in self.rollouts for refusal in rollout.refusals))

    @property
    def duration(self) -> Micros:
        return max(rollout.duration for rollout in self.rollouts)

    def impact(self, name: str) -> Impact:
        """Return the worst effect on a service. A job is meant to end, so it has none."""
        if name not in self.sent or roles(self.after)[name].role == "job":
            return Impact()
        return max((rollout.impacts.get(name, Impact()) for rollout in self.rollouts), key=lambda impact: impact.rank)

    def why_blocked(self, name: str) -> str:
        """Return the reason why a task that this deploy asks for never starts, or ""."""
        reasons = (rollout.blocked[name] for rollout in self.rollouts if name in rollout.blocked)
        return "" if self.changes[name].action is Action.UNCHANGED else self.hide_variables(next(reasons, ""))

    @cached_property
    def entry_points(self) -> list[tuple[EntryPoint, Impact]]:
        """Each published port and proxy route, with the worst effect on the services behind it."""
        by_seed = [
            {**rollout.impacts, **{group[0]: lost for group, lost in rollout.quorums.items() if len(group) == 1}}
            for rollout in self.rollouts
        ]
        return [
            (entry, max((path_impact(entry.path, impacts) for impacts in by_seed), key=lambda impact: impact.rank))
            for entry in RequestPaths(self.after).entry_points
        ]

    # -- variables --
    def hide_variables(self, text: str) -> str:
        """Replace the values of variables by their names, in text that quotes an image, a path or another setting."""
        if not self._variable_names:
            return text
        values = "|".join(map(re.escape, sorted(self._variable_names, key=len, reverse=True)))
        return re.sub(rf"(?<![^\W_])({values})(?![^\W_])", lambda match: f"${{{self._variable_names[match[0]]}}}", text)

    @cached_property
    def _variable_names(self) -> dict[str, str]:
        """The name for each value that may appear in a report. A shorter value would match other text by chance."""
        versions = [(self.scenario.stack, self.scenario.data.get("env") or {})]
        versions += [(self.running.files, self.running.variables)] if self.running.files else []
        names = {}
        for stack, variables in versions:
            uses = (use for data in origin.file_contents(stack) for use in uses_in(data, (), "", lambda path: 0))
            for use in uses:
                is_quoted = len(use.path) > 2 and use.path[2] not in _NEVER_QUOTED and str(use.path[0])[:2] != "x-"
                if is_quoted and len(value := str(variables.get(use.name, ""))) >= MIN_HIDDEN_LENGTH:
                    names[value] = use.name
        return names


MIN_HIDDEN_LENGTH = 3
#: The keys whose values no plan shows.
_NEVER_QUOTED = ("environment", "command", "entrypoint", "healthcheck", "logging")


def _is_job(spec: ServiceSpec) -> bool:
    return isinstance(spec.mode, ReplicatedJob | GlobalJob)


def _with_container(spec: ServiceSpec, **changes: Any) -> ServiceSpec:
    return replace(spec, task=replace(spec.task, container=replace(spec.task.container, **changes)))


def _published_ports(spec: ServiceSpec) -> set[tuple[int, str]]:
    ports = spec.endpoint.ports if spec.endpoint else ()
    return {(port.published_port, port.protocol) for port in ports if port.published_port}
