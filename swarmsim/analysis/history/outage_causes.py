"""Finds the two causes of an outage: what took the first replica, and what kept the replicas from coming back.

The first is the timeline entry to which the recorded causes of the first loss lead. The second is a phase of the outage
(see `missing`): the one that lasts at the end of the run if it cannot pass by itself, or else the longest. Any other
phase is listed too if it is due to a further entry, or if there was no leader or no suitable node.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections.abc import Iterable, Iterator
from typing import NamedTuple

from swarmsim.api.values import Micros
from swarmsim.text import natural_key
from swarmsim.trace import events as ev
from swarmsim.trace.disturbs import Disturbs
from . import History
from .crash_loops import has_reached_run_time
from .downtime import MIN_UPTIME, first_loss
from .entries import TimelineAction
from .leaderless import faults_behind
from .missing import outage_statuses, shortfall
from .reasons import Reason, Status, View
from .replicas import Loss
from .step_function import Period
from .unsuitable import UnsuitableNode, unsuitable_nodes

_LASTING = (Reason.NOT_RESTARTED, Reason.NO_NODE, Reason.PENDING, Reason.NO_ADDRESS, Reason.NO_LEADER)
#: The reasons whose event is caused by the fault itself, and not by the replacement of a task.
_DIRECT = (
    Reason.NODE_OFF, Reason.CUT_OFF, Reason.FROZEN, Reason.NO_REGISTRY, Reason.HANGING, Reason.NEED_UNMET,
    Reason.NO_ROUTE, Reason.SOME_ROUTES,
)  # fmt: skip
_FAILED_STARTS = (Reason.REJECTED, Reason.FAILED, Reason.FAILED_START)


class Blocker(NamedTuple):
    """A phase of an outage, with what is behind it."""

    status: Status
    length: Micros
    entries: list[TimelineAction]  # in the order of their start
    unsuitable: list[UnsuitableNode]


class OutageCauses(NamedTuple):
    loss: Loss | None  # None if the replicas were never there, and nothing interrupted their start
    replicas: list[str]  # all that were lost at the time of `loss`
    taken_by: TimelineAction | None  # None if no entry is behind it, as when a container exits by itself
    blockers: list[Blocker]  # the main one comes first

    def is_further_cause(self, blocker: Blocker) -> bool:
        """Return whether the blocker is more than the usual consequence of the loss."""
        if blocker.unsuitable or blocker.status.reason is Reason.NO_LEADER:
            return True
        return any(entry is not self.taken_by for entry in blocker.entries)


def outage_causes(history: History, name: str, outage: Period, view: View = View.AVAILABLE) -> OutageCauses:
    """Return the causes of an outage, or of its first part. One that is not over may end after the run."""
    period = Period(outage.since, min(outage.until, history.end + 1))
    loss = first_loss(history, name, view, period)
    taken_by = None if loss is None else entry_of_loss(history, loss)
    by_phase: dict[str, list[tuple[Period, Status]]] = {}
    last: Status | None = None
    for part, status in outage_statuses(history, name, period, view):
        if status.reason not in view.value:
            by_phase.setdefault(status.phase, []).append((part, status))
            last = status
    is_stuck = last is not None and last.reason in _LASTING and shortfall(history, name, period.until, view) is not None
    final, others = [], []
    for parts in by_phase.values():
        if is_stuck and parts[-1][1] is last:
            final.append(_blocker(history, name, parts, period.until - 1))
        else:
            # At the very end of a phase, whatever ends it has already happened.
            longest = max((part for part, _ in parts), key=lambda part: part.length)
            others.append(_blocker(history, name, parts, longest.since + longest.length // 2))
    blockers = [*final, *sorted(others, key=lambda blocker: -blocker.length)]
    causes = OutageCauses(loss, _lost_with(history, name, loss, view), taken_by, blockers[:1])
    return causes._replace(blockers=[*causes.blockers, *filter(causes.is_further_cause, blockers[1:])])


def _lost_with(history: History, name: str, loss: Loss | None, view: View) -> list[str]:
    if loss is None:
        return []
    losses = history.replicas.of(name).losses[view]
    first, last = (search(losses, loss.at, key=lambda each: each.at) for search in (bisect_left, bisect_right))
    return sorted({loss.replica, *(each.replica for each in losses[first:last])}, key=natural_key)


def entry_of_loss(history: History, loss: Loss) -> TimelineAction | None:
    """Return the entry that took the replica. The entry that started a container does not make it exit by itself."""
    exited = loss.event.event
    if isinstance(exited, ev.ContainerExited) and has_reached_run_time(loss.event, history.trace):
        return None
    return history.entry_behind(loss.event.seq)


def _blocker(history: History, name: str, parts: list[tuple[Period, Status]], at: Micros) -> Blocker:
    """Describe the phase that has these parts, with the status and the nodes as they are at the time `at`."""
    status = next(status for part, status in parts if at < part.until)
    unsuitable = unsuitable_nodes(history, name, status, at)
    entries: Iterable[TimelineAction | None] = ()
    if unsuitable:
        entries = (history.entry_behind(node.since.seq) for node in unsuitable if node.since)
    elif status.reason is Reason.NO_LEADER:
        entries = faults_behind(history, [part for part, _ in parts])
    elif status.reason in _DIRECT:
        entries = (history.entry_behind(each.event.seq) for _, each in parts)
    elif status.reason in _FAILED_STARTS:
        entries = _faults_that_fail_starts(history, name, Period(parts[0][0].since, parts[-1][0].until))
    by_seq = {entry.seq: entry for entry in entries if entry is not None}
    length = sum(part.length for part, _ in parts)
    return Blocker(status, length, [by_seq[seq] for seq in sorted(by_seq)], unsuitable)


def _faults_that_fail_starts(history: History, name: str, period: Period) -> Iterator[TimelineAction]:
    """Yield the faults of containers or disks that were active on a node when it could not start a task."""
    failures = [r for r in history.trace.of(ev.NodeFailedTask) if r.event.service == name]
    # The store learns of a failure a little later, and only then does the phase begin.
    failures = [failure for failure in failures if period.since - MIN_UPTIME <= failure.at < period.until]
    for action in history.entries.actions:
        fault = action.event
        if not isinstance(fault, ev.FaultStarted) or fault.tasks or fault.at_once:
            continue
        if fault.disturbs is Disturbs.CONTAINERS or fault.disk_state == "full":
            hits = (failure.at for failure in failures if failure.event.node in fault.nodes)
            if any(action.is_active_in(Period(at, at + 1)) for at in hits):
                yield action
