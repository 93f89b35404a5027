"""Converts the state of a real swarm for the simulation of a deploy, and decides whether the new specs fail again."""

from dataclasses import replace

from swarmsim.api.present import CURRENT, Failure, ServiceNow
from swarmsim.api.specs import Placement, ServiceSpec, UpdateOrder
from swarmsim.api.states import UPDATE_IN_PROGRESS
from swarmsim.scenario.docker_import.earlier_specs import fails_alike, marked, with_shared_failures
from swarmsim.scenario.sections.now import with_running_slots
from swarmsim.scenario.workload.facts import ServiceFacts
from .changes import compare
from .comparison import Comparison
from .running import RunningService
from .spec_diff import differences

#: The name of the spec that the deploy sends, among those of a `ServiceNow`.
SENT = "sent"


def failed_before(plan: Comparison, name: str) -> str:
    """Return the name of a failing spec from which the new one does not differ in anything that could cure it."""
    running = plan.running.services.get(name)
    if running is None or running.state is None or name not in plan.sent:
        return ""
    for spec_name, failure in running.state.failures.items():
        is_alike = fails_alike(failure, running.spec_named(spec_name), plan.sent[name])
        if is_alike and not _may_have_met_old_task(plan, name, failure) and _nodes(plan, name, spec_name) is not None:
            return spec_name
    return ""


def _may_have_met_old_task(plan: Comparison, name: str, failure: Failure) -> bool:
    """Return whether the failure may come from a lock or port of the old container, which stop-first would end."""
    old, new = ServiceFacts(plan.before, name), ServiceFacts(plan.after, name)
    changes_order = (old.update.order, new.update.order) == (UpdateOrder.START_FIRST, UpdateOrder.STOP_FIRST)
    state = plan.running.services[name].state
    can_collide = bool(old.data_mounts or old.uses_host_network) and state is not None and state.running > 0
    return changes_order and can_collide and not failure.kind.is_rejection


def _nodes(plan: Comparison, name: str, spec_name: str) -> tuple[str, ...] | None:
    """Return the nodes on which the new spec fails as this one did. That is () for all, and None for none.

    If the deploy changes the constraints, a rejection is held only against the nodes that have made it.
    """
    running = plan.running.services[name]
    assert running.state is not None
    failure, new = running.state.failures[spec_name], ServiceFacts(plan.after, name)
    old, sent = (spec.task.placement or Placement() for spec in (running.spec_named(spec_name), plan.sent[name]))
    if failure.kind.is_in_program or old.constraints == sent.constraints:
        return failure.nodes
    return tuple(host.name for host in new.matching if host.name in running.failed_on[spec_name]) or None


def is_outdated(plan: Comparison, name: str, spec_name: str) -> bool:
    """Return whether the deploy replaces the tasks that have this spec, whatever their nodes."""
    running = plan.running.services[name]
    stored = running.stored_specs.get(spec_name)
    version = RunningService(running.spec_named(spec_name), (stored,) if stored else ())
    return compare(version, plan.sent[name], ()).outdated is not None


def stops_a_container(plan: Comparison, name: str) -> bool:
    """Return False if a deploy that replaces tasks only takes back an update, and leaves those that run alone."""
    state = plan.running.services[name].state
    if state is None or state.spec_with_data == CURRENT:
        return True
    return any(is_outdated(plan, name, spec_name) for spec_name in state.running_specs)


def has_written_nothing(plan: Comparison, name: str) -> bool:
    """Return whether a real service is down, and its whole history shows no container that could have data."""
    running = plan.running.services.get(name)
    if running is None or running.state is None:
        return False
    return running.state.is_down and not (running.data_nodes or running.has_unlocated_data)


def replaced_slots(plan: Comparison, name: str) -> int | None:
    """Return the number of slots that get a new task, if an unfinished update has given some the new spec already."""
    state = plan.running.services[name].state if name in plan.running.services else None
    if state is None or len({task.spec for task in state.tasks}) < 2:
        return None
    kept = {task.place for task in state.tasks if not is_outdated(plan, name, task.spec)}
    return state.desired - len(kept) if 0 < len(kept) < state.desired else None


def assumes_cure(plan: Comparison, name: str) -> bool:
    """Return whether the service fails now, and gets a spec that neither has failed here nor runs here."""
    state = plan.running.services[name].state if name in plan.running.services else None
    if state is None or CURRENT not in state.failures or name not in plan.sent or failed_before(plan, name):
        return False
    return all(is_outdated(plan, name, spec_name) for spec_name in state.running_specs - {CURRENT})


def starting_states(plan: Comparison, is_cured: bool = True) -> dict[str, tuple[ServiceSpec, ServiceNow]]:
    """Return the simulated spec and state of each service that would be in another state if it were created anew.

    Unless `is_cured`, a new spec that may cure a failure fails in the same way.
    """
    states = {}
    for name, state in plan.running.other_states.items():
        specs = {key: marked(plan.running.adapt_service(spec), key) for key, spec in state.specs.items()}
        states[name] = _completed(plan.before.services[name], replace(state, specs=specs))
    for name, running in plan.running.services.items():
        if running.state and (failed_before(plan, name) or not replace(running.state, failures={}).is_ordinary):
            states[name] = _own_state(plan, name, running.state, is_cured)
    return states


def _own_state(plan: Comparison, name: str, state: ServiceNow, is_cured: bool) -> tuple[ServiceSpec, ServiceNow]:
    real = {CURRENT: plan.running.services[name].spec, **state.specs}
    specs = {key: _simulated(plan, name, key, spec) for key, spec in real.items()}
    failures = dict(with_shared_failures(state, real[CURRENT]).failures)
    if name in plan.sent:
        # Whether the new spec fails is decided on the real specs, so only an outdated one keeps its own failure.
        failures = {key: failure for key, failure in failures.items() if is_outdated(plan, name, key)}
        specs[SENT] = plan.after.services[name]
        if failed := failed_before(plan, name):
            failures[SENT] = replace(state.failures[failed], nodes=_nodes(plan, name, failed) or ())
        elif assumes_cure(plan, name) and not is_cured:
            failures[SENT] = state.failures[CURRENT]
        for key in failures.keys() - {SENT}:  # a marker does not change the image or the mounts
            failures[key] = replace(failures[key], nodes=_seen_nodes(plan, name, key, failures[key]))
        if _is_sent_again(plan, name):  # an update that is in progress is then not canceled
            specs[CURRENT] = specs[SENT]
    current = specs.pop(CURRENT)
    return _completed(current, replace(state, specs=specs, failures=failures))


def _is_sent_again(plan: Comparison, name: str) -> bool:
    running, sent = plan.running.services[name], plan.sent[name]
    is_updating = running.state is not None and running.state.update in UPDATE_IN_PROGRESS
    is_same = not differences(running.spec, sent) and running.spec.labels == sent.labels
    return is_updating and is_same and not is_outdated(plan, name, CURRENT)


def _seen_nodes(plan: Comparison, name: str, key: str, failure: Failure) -> tuple[str, ...]:
    """Return the nodes on which an outdated spec fails, without those to which new constraints send the service."""
    running = plan.running.services[name]
    is_alike = failure.kind.is_rejection and fails_alike(failure, running.spec, plan.sent[name])
    return running.failed_on.get(key, failure.nodes) if is_alike else failure.nodes


def _simulated(plan: Comparison, name: str, key: str, real: ServiceSpec) -> ServiceSpec:
    """Return the spec with which a real one is simulated. It differs from the new one if Docker's do."""
    spec = plan.running.adapt_service(real)
    if name in plan.sent and not is_outdated(plan, name, key):
        spec = replace(spec, task=replace(plan.after.services[name].task, placement=spec.task.placement))
    else:
        spec = marked(spec, key)
    return spec.with_container(behaviour=replace(plan.before.services[name].task.container.behaviour, starts_on=()))


def _completed(spec: ServiceSpec, state: ServiceNow) -> tuple[ServiceSpec, ServiceNow]:
    """Fill the slots of which the dump shows nothing."""
    return spec, replace(state, tasks=with_running_slots(list(state.tasks), spec))
