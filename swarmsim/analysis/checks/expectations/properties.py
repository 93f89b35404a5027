"""Judges each kind of property that an expectation can test. `scenario/language/properties.py` lists the properties.

`JUDGES`, at the end of this file, has one entry for each kind. The rules that the judges share are in `levels`,
`counters` and `restored`.
"""

from collections.abc import Callable
from functools import partial
from typing import Any

from swarmsim.analysis.history import History, StepFunction, View
from swarmsim.analysis.history.downtime import outage_periods
from swarmsim.analysis.history.manager_status import reachability_at, reachability_of
from swarmsim.analysis.history.nodes import NodeHistory
from swarmsim.analysis.history.step_function import Period, period_at
from swarmsim.analysis.history.uptime import LEADER
from swarmsim.api.states import NodeState, TaskState, UpdateState
from swarmsim.api.values import Micros
from swarmsim.scenario.language.properties import PROPERTIES, PropertyKind
from .. import related
from ..verdict import PASS, BoundExpectation, in_counts
from .answer import Answer, Property, counts_of, nodes_in, outage_view, service_in
from .cause_texts import describe_stalled_leader
from .caveats import NO_COMMIT
from .counters import EventCount, LeaderChanges, LostRequests, StartsWithoutData
from .event_counts import TraceEvents
from .later_entries import LaterEntries
from .levels import LevelProperty, is_counted
from .node_views import NodeView
from .quantity import Quantity, Wording
from .restored import RestoredWithin
from .spec_fields import SpecField
from .uptime import UptimeLimit


class ServiceCount(LevelProperty):
    """A number of a service's tasks or containers. `read` also gets the expectation, for keys such as `state`."""

    def __init__(
        self, read: Callable[[History, BoundExpectation], StepFunction[int]], counts_containers: bool = False
    ) -> None:
        self._read = read
        self._counts_containers = counts_containers

    def quantities(self, e: BoundExpectation, history: History) -> list[Quantity]:
        name = e.names[0]
        quantity = Quantity(self._read(history, e), partial(_has_count, e), str, partial(related.to_service, name))
        if self._counts_containers:
            quantity = quantity._replace(includes=partial(is_counted, e, history), service=name)
        return [quantity]

    def outages(self, e: BoundExpectation, history: History) -> list[Period]:
        return outage_periods(history, e.names[0])

    def judge(self, e: BoundExpectation, history: History, end: Micros) -> Answer:
        answer = super().judge(e, history, end)
        if answer.variant != "not-met" or not self._counts_containers:
            return answer
        at = answer.failed_at
        value, desired = self._read(history, e).at(at), service_in(e, history).desired.at(at)
        if value >= desired or _has_count(e, value) or not _has_count(e, desired):
            return answer  # the expectation is not about all replicas, or they were there at that time
        outage = period_at(outage_periods(history, e.names[0], outage_view(e)), at)
        return answer._replace(lacks_replicas=outage is not None and outage.until > end)

    def wording(self, e: BoundExpectation, q: Quantity, history: History) -> Wording:
        from .level_texts import count_wording

        return count_wording(e, q, history)


class UpdateStateProperty(LevelProperty):
    """The state of a service's rolling update."""

    def quantities(self, e: BoundExpectation, history: History) -> list[Quantity]:
        expected = None if e.expected == "none" else UpdateState[str(e.expected).upper()]

        def text(state: UpdateState | None) -> str:
            return "no update" if state is None else state.name.lower()

        relation = partial(related.to_service, e.names[0])
        return [Quantity(service_in(e, history).update, lambda state: state is expected, text, relation)]

    def outages(self, e: BoundExpectation, history: History) -> list[Period]:
        return outage_periods(history, e.names[0])

    def wording(self, e: BoundExpectation, q: Quantity, history: History) -> Wording:
        from .level_texts import update_wording

        return update_wording(e, q, history)


class NodeStateProperty(LevelProperty):
    """A node's state in the store."""

    def quantities(self, e: BoundExpectation, history: History) -> list[Quantity]:
        expected = NodeState[str(e.expected).upper()]

        def text(state: NodeState | None) -> str:
            return "not in the swarm" if state is None else state.name

        quantities = []
        for name, node in nodes_in(e, history).items():
            relation = partial(related.to_node_state, name)
            quantities.append(Quantity(node.state, lambda state: state is expected, text, relation, node=name))
        return quantities

    def wording(self, e: BoundExpectation, q: Quantity, history: History) -> Wording:
        from .level_texts import node_state_wording

        return node_state_wording(e, q, history)


class ManagerReachability(LevelProperty):
    """A manager's status in `docker node ls`."""

    def quantities(self, e: BoundExpectation, history: History) -> list[Quantity]:
        def quantity(name: str, node: NodeHistory) -> Quantity:
            relation = partial(related.to_reachability, name)
            return Quantity(reachability_of(history, node), lambda value: value == e.expected, str, relation, name)

        return [quantity(name, node) for name, node in nodes_in(e, history).items()]

    def holds_now(self, e: BoundExpectation, history: History) -> bool:
        """Read only the present, because a trigger asks after every event."""
        return all(reachability_at(history, node, history.end) == e.expected for node in nodes_in(e, history).values())

    def wording(self, e: BoundExpectation, q: Quantity, history: History) -> Wording:
        from .level_texts import reachability_wording

        return reachability_wording(e, q, history)


class NodeContainers(LevelProperty):
    """The number of containers that run on a node."""

    def quantities(self, e: BoundExpectation, history: History) -> list[Quantity]:
        def quantity(name: str, node: NodeHistory) -> Quantity:
            relation = partial(related.to_node_containers, name)
            return Quantity(node.running, partial(_has_count, e), str, relation, name, lambda c: c.node == name)

        return [quantity(name, node) for name, node in nodes_in(e, history).items()]

    def wording(self, e: BoundExpectation, q: Quantity, history: History) -> Wording:
        from .level_texts import count_wording

        return count_wording(e, q, history)


class LeaderProperty(LevelProperty):
    """The manager that leads in the highest term, whether or not it can commit."""

    def quantities(self, e: BoundExpectation, history: History) -> list[Quantity]:
        def is_met(leader: str) -> bool:
            if e.names == ("any",):
                return leader != ""
            if e.names == ("none",):
                return leader == ""
            return leader in e.names

        def text(leader: str) -> str:
            return f"{leader} leads" if leader else "no leader"

        return [Quantity(history.nodes.leader, is_met, text, related.to_leader)]

    def judge(self, e: BoundExpectation, history: History, end: Micros) -> Answer:
        """Say if a PASS rests on a leader that could not commit. For `any`, which asks for more, that is a caveat."""
        answer = super().judge(e, history, end)
        if answer.state is not PASS or e.names == ("none",) or not (e.must_last or e.is_moment):
            return answer
        if e.within is not None and e.after is not None:
            since = min(end, e.after + e.within[1])
            until = since + 1
            stall = period_at(history.without_leader, since)
            if (
                stall is not None
                and not e.is_moment
                and LaterEntries(e, history).has_caused_outage(LEADER, stall.since)
            ):
                return answer
        else:
            since, until = (end if e.at_end else e.from_), e.until or end + 1
        remark = describe_stalled_leader(history, Period(since, until))
        if not remark:
            return answer
        if e.names == ("any",):
            return answer.with_caveat(NO_COMMIT, remark)
        return answer._replace(seen=f"{answer.seen}, but {remark}")

    def outages(self, e: BoundExpectation, history: History) -> list[Period]:
        """Return the leaderless periods, except those after which the same leader commits again by the deadline."""
        assert e.after is not None, f"`{e.text}` has no `after` time"
        assert e.within is not None, f"`{e.text}` has no deadline"
        leader = history.nodes.leader
        _, latest = e.within
        outages = []
        for period in history.without_leader:
            has_new_leader = leader.at(period.until) != leader.at(period.since)
            if has_new_leader or period.until > e.after + latest:
                outages.append(period)
        return outages

    def wording(self, e: BoundExpectation, q: Quantity, history: History) -> Wording:
        from .level_texts import leader_wording

        return leader_wording(e, q, history)


def _has_count(e: BoundExpectation, value: int) -> bool:
    return in_counts(value, counts_of(e))


def _tasks_in_state(history: History, e: BoundExpectation) -> StepFunction[int]:
    return service_in(e, history).tasks_in.get(TaskState[e.state.upper()], StepFunction(0))


def _serving(history: History, e: BoundExpectation) -> StepFunction[int]:
    return history.replicas.of(e.names[0]).counts[View.SERVING]


def _named_by_property(history: History, e: BoundExpectation) -> Any:
    """Return the service's attribute that has the name of the expectation's property, such as `running`."""
    return getattr(service_in(e, history), e.property)


JUDGES: dict[PropertyKind, Property] = {
    PropertyKind.CONTAINER_COUNT: ServiceCount(_named_by_property, counts_containers=True),
    PropertyKind.SERVING_TASKS: ServiceCount(_serving, counts_containers=True),
    PropertyKind.TASK_COUNT: ServiceCount(_named_by_property),
    PropertyKind.EVENT_COUNT: EventCount(),
    PropertyKind.PENDING_TASKS: ServiceCount(lambda history, e: service_in(e, history).pending(e.error)),
    PropertyKind.TASKS_IN_STATE: ServiceCount(_tasks_in_state),
    PropertyKind.LOST_REQUESTS: LostRequests(),
    PropertyKind.STARTS_WITHOUT_DATA: StartsWithoutData(),
    PropertyKind.UPDATE_STATE: UpdateStateProperty(),
    PropertyKind.SPEC_FIELD: SpecField(),
    PropertyKind.NODE_STATE: NodeStateProperty(),
    PropertyKind.REACHABILITY: ManagerReachability(),
    PropertyKind.NODE_VIEW: NodeView(),
    PropertyKind.NODE_CONTAINERS: NodeContainers(),
    PropertyKind.LEADER: LeaderProperty(),
    PropertyKind.LEADER_CHANGES: LeaderChanges(),
    PropertyKind.TRACE_EVENTS: TraceEvents(),
    PropertyKind.RECOVERY_TIME: RestoredWithin(),
    PropertyKind.UPTIME: UptimeLimit(),
}


def judge_of(e: BoundExpectation) -> Property:
    if e.nodes is not None or e.per:
        from .placement import PlacedContainers

        return PlacedContainers()
    return JUDGES[PROPERTIES[e.subject][e.property].kind]
