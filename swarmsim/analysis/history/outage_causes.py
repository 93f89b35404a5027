"""Finds the two causes of an outage: what took the first replica, and what kept the replicas from coming back.

The first is the timeline entry to which the recorded causes of the first loss lead. The second is a phase of the outage
(see `missing`): the one that lasts at the end of the run if it cannot pass by itself, or else the longest. Any other
phase of at least a second is listed too if it is due to a further entry, or if there was no leader or no suitable node.
"""

from bisect import bisect_left, bisect_right
from itertools import pairwise
from typing import NamedTuple

from swarmsim.api.states import NodeState, TaskState
from swarmsim.api.values import Micros
from swarmsim.text import natural_key
from swarmsim.trace import events as ev
from swarmsim.trace.disturbs import Effect
from swarmsim.trace.recorder import Recorded
from . import History
from .behind import FAILED_STARTS, entries_behind, in_order
from .crash_loops import has_reached_run_time
from .downtime import MIN_UPTIME, first_loss
from .entries import TimelineAction
from .missing import outage_statuses, shortfall
from .reasons import Reason, Status, View
from .replicas import Loss
from .step_function import Period, merge_periods
from .unsuitable import UnsuitableNode, describe_unsuitable, unsuitable_nodes

_LASTING = (
    Reason.NOT_RESTARTED, Reason.NO_NODE, Reason.PENDING, Reason.NO_ADDRESS, Reason.NO_LEADER, Reason.NODE_DOWN,
    Reason.NODE_PAUSED,
)  # fmt: skip


class Blocker(NamedTuple):
    """A phase of an outage, with what is behind it."""

    status: Status
    length: Micros
    entries: list[TimelineAction]  # in the order of their start
    unsuitable: list[UnsuitableNode]
    parts: list[Period]
    at: Micros  # the time within the phase for which `status` and `unsuitable` hold
    #: If the replica's node is off, cut off or frozen, and a leader has yet to mark it DOWN: each such node.
    unnoticed: tuple[str, ...] = ()
    nodes_change: bool = False  # `unsuitable` does not hold throughout the phase

    @property
    def period(self) -> Period:
        return Period(self.parts[0].since, self.parts[-1].until)

    @property
    def decision(self) -> ev.TaskNotPlaced | None:
        """The scheduler's decision, if the replica is pending."""
        event = self.status.event.event
        return event if isinstance(event, ev.TaskNotPlaced) else None


class OutageCauses(NamedTuple):
    loss: Loss | None  # None if the replicas were never there, and nothing interrupted their start
    replicas: list[str]  # all that were lost at the time of `loss`
    taken_by: list[TimelineAction]  # empty if no entry is behind that, as when a container exits by itself
    blockers: list[Blocker]  # the main one comes first
    phases: list[Blocker]  # the same, with every other phase too
    was_starting: bool  # `loss` is an interrupted start, so the replica had not been available
    healthy_node: str = ""  # the node of `loss`, if it had no fault, but registered too late with a new leader
    unreachable: str = ""  # if the replica of `loss` still ran: a text such as "unreachable from some nodes"

    def is_further_cause(self, blocker: Blocker) -> bool:
        """Return whether the blocker is more than the usual consequence of the loss."""
        if blocker.unsuitable or blocker.status.reason in (Reason.NO_LEADER, Reason.PENDING):
            return True
        return any(entry not in self.taken_by for entry in blocker.entries)


def outage_causes(history: History, name: str, outage: Period, view: View = View.AVAILABLE) -> OutageCauses:
    """Return the causes of an outage, or of its first part. One that is not over may end after the run."""
    period = Period(outage.since, min(outage.until, history.end + 1))
    loss = first_loss(history, name, view, period)
    loss = loss or _earlier_loss(history, name, period.since, view)
    losses = _simultaneous_losses(history, name, loss, view)
    replicas = sorted({each.replica for each in losses}, key=natural_key)
    taken_by = in_order(entry_of_loss(history, each) for each in losses)
    phases = _phases(history, name, period, view, losses)
    was_starting = loss is not None and loss not in history.replicas.of(name).losses[view]
    causes = OutageCauses(
        loss, replicas, taken_by, phases[:1], phases, was_starting, _late_node(history, loss, taken_by)
    )
    replica = history.replicas.of(name).replicas.get(loss.replica) if loss else None
    status = replica.status.at(loss.at) if replica and loss else None
    if status and status.reason in (Reason.NO_ROUTE, Reason.SOME_ROUTES):
        causes = causes._replace(unreachable=status.reason.text)
    further = [phase for phase in phases[1:] if phase.length >= MIN_UPTIME and causes.is_further_cause(phase)]
    return causes._replace(blockers=[*causes.blockers, *further])


def _late_node(history: History, loss: Loss | None, taken_by: list[TimelineAction]) -> str:
    """Return the node that stopped the replica, if no entry hit it, and it went from UNKNOWN to DOWN with the task."""
    task = history.tasks.by_id.get(getattr(loss.event.event, "task", "")) if loss else None
    node = history.nodes.by_name.get(task.last.node) if task else None
    if not (loss and task and node) or any(node.name in entry.nodes for entry in taken_by):
        return ""
    stop = next((write.at for write in task.events if write.event.desired is TaskState.SHUTDOWN), loss.at)
    states = [state for _, _, state in node.state.spans(0, min(stop, loss.at) + 1)]
    return node.name if states[-2:] == [NodeState.UNKNOWN, NodeState.DOWN] else ""


def _phases(history: History, name: str, period: Period, view: View, first_losses: list[Loss]) -> list[Blocker]:
    """Return the phases of an outage, longest first. If it is stuck in its last phase, that comes before them all."""
    by_phase: dict[str, list[tuple[Period, Status]]] = {}
    final: Status | None = None  # of the replica that is missing at the end of the period
    for part, status in outage_statuses(history, name, period, view):
        if status.reason not in view.value:
            by_phase.setdefault(status.phase, []).append((part, status))
            final = status if part.until == period.until else None

    stuck = []
    if final is not None and final.reason in _LASTING and shortfall(history, name, period.until, view) is not None:
        blocker = _blocker(history, name, by_phase.pop(final.phase), period.until - 1)
        given_up = _earlier_loss(history, name, period.until, view)
        if given_up and given_up not in first_losses and not blocker.entries:
            # The replica that stays away is not the one with which the outage began.
            blocker = blocker._replace(entries=in_order([entry_of_loss(history, given_up)]))
        stuck.append(blocker)

    others = []
    for parts in by_phase.values():
        # At the very end of a phase, whatever ends it has already happened.
        longest = max((part for part, _ in parts), key=lambda part: part.length)
        # The error of failed starts can change, as after a rollback, and is reported as that of the last task.
        shown = parts[-1][0] if parts[-1][1].reason in FAILED_STARTS else longest
        others.append(_blocker(history, name, parts, shown.since + shown.length // 2))
    return [*stuck, *sorted(others, key=lambda blocker: -blocker.length)]


def _earlier_loss(history: History, name: str, at: Micros, view: View) -> Loss | None:
    """Return the last loss of a replica that is desired at that time, but whose restart policy allows no new task."""
    missing = shortfall(history, name, at, view)
    groups = [group for group in missing.groups if group.status.reason is Reason.NOT_RESTARTED] if missing else []
    losses = history.replicas.of(name).losses[view] if groups else []
    return next((loss for loss in reversed(losses) if loss.at < at and loss.replica in groups[0].names), None)


def _simultaneous_losses(history: History, name: str, loss: Loss | None, view: View) -> list[Loss]:
    if loss is None:
        return []
    losses = history.replicas.of(name).losses[view]
    first, last = (search(losses, loss.at, key=lambda each: each.at) for search in (bisect_left, bisect_right))
    return [loss, *losses[first:last]]


def entry_of_loss(history: History, loss: Loss) -> TimelineAction | None:
    """Return the entry that took the replica. The entry that started a container does not make it exit by itself."""
    exited = loss.event.event
    if isinstance(exited, ev.ContainerExited) and has_reached_run_time(loss.event, history.trace):
        return None
    return history.entry_behind(event_behind(history, loss).seq)


def event_behind(history: History, loss: Loss) -> Recorded:
    """Return the event whose causes explain the loss. For a task that an update stopped, that is the update's write.

    The recorded cause of such a stop is whatever let the updater go on, which may be a fault on another node.
    """
    event = loss.event.event
    is_stop = isinstance(event, ev.EndpointDropped) or (
        isinstance(event, ev.ContainerExited) and event.why == "stopped"
    )
    task = history.tasks.by_id.get(event.task) if is_stop else None
    if task is None:
        return loss.event
    service = history.services.by_name[task.last.service]
    stop = next((write for write in task.events if write.event.desired is TaskState.SHUTDOWN), None)
    if stop is None or stop.seq > loss.event.seq or not service.is_updating(stop.seq):
        return loss.event
    if event.task in history.derived(_restarted_tasks):
        return loss.event  # it was moved, as by a drain
    writes = [write for write in service.events if write.seq < stop.seq]
    changes = (new for old, new in pairwise(writes) if old.event.template != new.event.template)
    return max(changes, default=loss.event)


def _restarted_tasks(history: History) -> set[str]:
    return {restart.task for restart in history.tasks.restarts.values()}


def _blocker(history: History, name: str, parts: list[tuple[Period, Status]], at: Micros) -> Blocker:
    """Describe the phase that has these parts, with the status and the nodes as they are at the time `at`."""
    status = next(status for part, status in parts if at < part.until)
    length = sum(part.length for part, _ in parts)
    # A replacement may be placed on another lost node, and wait there even after that is marked DOWN.
    longer = (each for part, each in parts if part.length >= min(length, MIN_UPTIME))
    unnoticed = tuple(each.node if each.is_unnoticed else "" for each in longer)
    margin = min(MIN_UPTIME, length // 2)  # at its edges, the nodes are already changing
    times = at, parts[0][0].since + margin, parts[-1][0].until - 1 - margin
    unsuitable, *at_edges = (unsuitable_nodes(history, name, status, time) for time in times)
    return Blocker(
        status=status,
        length=length,
        entries=entries_behind(history, name, parts),
        unsuitable=unsuitable,
        nodes_change=any(describe_unsuitable(nodes) != describe_unsuitable(unsuitable) for nodes in at_edges),
        parts=merge_periods(part for part, _ in parts),
        at=at,
        unnoticed=unnoticed if all(unnoticed) else (),
    )


def hangs_on_storage(history: History, failing: Recorded) -> bool:
    """Return whether a container without a health check waits for its storage. A check can prolong that outage."""
    entry = history.entry_behind(failing.seq)
    if entry is None or history.replicas.tasks[failing.event.task].has_health_check:
        return False
    return isinstance(entry.event, ev.FaultStarted) and entry.event.effect is Effect.REMOVES_STORAGE
