"""Says why each node cannot take a replica that has none. Docker's error only counts the nodes."""

from contextlib import suppress
from enum import StrEnum
from typing import TYPE_CHECKING, NamedTuple

from swarmsim.api.constraints import ConstraintError
from swarmsim.api.grouping import group_pairs
from swarmsim.api.states import Availability, NodeState
from swarmsim.api.values import Micros
from swarmsim.text import join_and
from swarmsim.trace.events import NodeChanged, TaskNotPlaced
from swarmsim.trace.recorder import Recorded
from .needed_nodes import meets
from .reasons import Reason, Status
from .step_function import FOREVER, StepFunction, joint_spans

if TYPE_CHECKING:
    from . import History


class Unsuitability(StrEnum):
    """The reason why a node gets no new task of a service. Each value completes "the node is ..."."""

    DOWN = "down"
    NOT_READY = "not ready"
    DRAINED = "drained"
    PAUSED = "paused"
    FULL = "full"  # it lacks resources, has the host port in use, or has `max_replicas_per_node` tasks
    EXCLUDED = "excluded"  # by a constraint, or for its platform, plugins or volumes


_BY_AVAILABILITY = {Availability.DRAIN: Unsuitability.DRAINED, Availability.PAUSE: Unsuitability.PAUSED}
_CAPACITY_FILTERS = {  # each value completes "the node is ..."
    "resources": "full",
    "host_port": "already using the host port",
    "max_replicas": "at the limit of `max_replicas_per_node`",
}


class UnsuitableNode(NamedTuple):
    name: str
    state: Unsuitability
    #: The write that made the node unsuitable. None if it is full, or could not have taken the task anyway.
    since: Recorded | None
    rejected_by: str = ""  # the scheduler's filter, if the node object alone does not decide it


def why_unavailable(node: NodeChanged) -> Unsuitability | None:
    """Return the reason why the node gets no new tasks of any service, or None if it does."""
    if node.state is not NodeState.READY:
        return Unsuitability.DOWN if node.state is NodeState.DOWN else Unsuitability.NOT_READY
    return _BY_AVAILABILITY.get(node.availability)


def unsuitable_nodes(history: History, service: str, status: Status, at: Micros) -> list[UnsuitableNode]:
    """Return the nodes that could not take a replica with this status, in the order of the cluster."""
    spec = history.services.by_name[service].spec_at(status.event.seq)
    if spec is None or status.reason not in (Reason.PENDING, Reason.NO_NODE):
        return []
    decision = status.event.event
    refusals = decision.refusals if isinstance(decision, TaskNotPlaced) else ()
    filters = {node: name for name, _, nodes in refusals for node in nodes}
    # The scheduler names only the first few nodes. If one filter rejected all available nodes, the rest are known too.
    others = [name for name, _, _ in refusals if name != "ready"]
    declined = set(decision.declined) if isinstance(decision, TaskNotPlaced) else set()
    is_bound = status.reason is Reason.PENDING and spec.mode == "global"  # the task has no choice of node
    refused = refused_anyway(history, spec.constraints, decision) if isinstance(decision, TaskNotPlaced) else set()
    results = []
    for name, node in _stored_states(history, spec.constraints, at).items():
        rejected_by = filters.get(name) or (others[0] if len(others) == 1 else "")
        if name in declined or (is_bound and name not in filters):
            continue
        if node is not None:
            results.append(node._replace(since=None) if name in refused else node)
        elif rejected_by not in ("", "ready"):
            state = Unsuitability.FULL if rejected_by in _CAPACITY_FILTERS else Unsuitability.EXCLUDED
            results.append(UnsuitableNode(name, state, None, rejected_by))
    return results


def refused_anyway(history: History, constraints: tuple[str, ...], decision: TaskNotPlaced) -> set[str]:
    """Return the nodes whose loss did not keep the task pending, because they refused it or would have."""
    first_at = history.derived(_first_refusals)[decision.task]
    hosts = history.derived(_hosts_by_id)
    never = {host for node_id in decision.never_suitable for host in hosts.get(node_id, ())}
    return never | {name for name, state in _stored_states(history, constraints, first_at).items() if state is None}


def _first_refusals(history: History) -> dict[str, Micros]:
    return {refusal.event.task: refusal.at for refusal in reversed(list(history.trace.of(TaskNotPlaced)))}


def _hosts_by_id(history: History) -> dict[str, list[str]]:
    return group_pairs(dict.fromkeys((write.event.id, write.event.node) for write in history.trace.of(NodeChanged)))


def matching_nodes(history: History, constraints: tuple[str, ...]) -> dict[str, StepFunction[UnsuitableNode | None]]:
    """Return the nodes that were ever suitable for these constraints, each with what makes it unsuitable over time."""
    is_stored, states = history.derived(_states_over_time, constraints)
    spans = {name: joint_spans(0, FOREVER, is_stored[name], steps) for name, steps in states.items()}
    return {name: states[name] for name in states if any(values == (True, None) for _, _, values in spans[name])}


def _stored_states(history: History, constraints: tuple[str, ...], at: Micros) -> dict[str, UnsuitableNode | None]:
    """Return what makes each node in the store unsuitable at that time, judging by its node object alone."""
    is_stored, states = history.derived(_states_over_time, constraints)
    return {name: steps.at(at) for name, steps in states.items() if is_stored[name].at(at)}


def _states_over_time(
    history: History, constraints: tuple[str, ...]
) -> tuple[dict[str, StepFunction[bool]], dict[str, StepFunction[UnsuitableNode | None]]]:
    """Return, by host, when it is in the store and what makes it unsuitable."""
    is_stored: dict[str, StepFunction[bool]] = {}
    states: dict[str, StepFunction[UnsuitableNode | None]] = {}
    ids: dict[str, str] = {}  # by host, which gets a new ID each time that it joins
    has_matched: set[str] = set()
    availability_set: dict[str, Recorded] = {}  # by ID; a drained node is still drained after a reboot
    for write in history.trace.of(NodeChanged):
        e: NodeChanged = write.event
        if e.id != e.node and e.id in is_stored:
            is_stored[e.id].put(write.at, False)  # it was known by its ID, such as `w1~2`, until it reported its name
        if not e.hostname or (ids.get(e.node, e.id) != e.id and e.state is not NodeState.READY):
            continue  # it is still joining, or is the old node of a host that has joined again
        ids[e.node] = e.id
        if e.id not in availability_set or availability_set[e.id].event.availability is not e.availability:
            availability_set[e.id] = write
        is_match = True
        with suppress(ConstraintError):  # the scheduler ignores constraints that it cannot parse
            is_match = meets(e, constraints)
        if is_match:
            has_matched.add(e.node)
        state = why_unavailable(e) or (None if is_match else Unsuitability.EXCLUDED)
        steps = states.setdefault(e.node, StepFunction(None))
        is_stored.setdefault(e.node, StepFunction(False)).put(write.at, e.action != "REMOVE")
        if state is None or e.action == "REMOVE":
            steps.put(write.at, None)
        elif steps.now is None or steps.now.state is not state:
            since = availability_set[e.id] if state in (Unsuitability.DRAINED, Unsuitability.PAUSED) else write
            steps.put(write.at, UnsuitableNode(e.node, state, since if e.node in has_matched else None))
    return is_stored, states


def describe_unsuitable(nodes: list[UnsuitableNode]) -> str:
    """Return a text such as `m1 is drained, w1 is down, w2 and w3 are full`."""
    names_by_state = group_pairs((_CAPACITY_FILTERS.get(node.rejected_by, node.state), node.name) for node in nodes)
    parts = (
        f"{join_and(names)} {'is' if len(names) == 1 else 'are'} {state}" for state, names in names_by_state.items()
    )
    return ", ".join(parts)
