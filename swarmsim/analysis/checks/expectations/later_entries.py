"""Finds the effects of later entries, which an expectation with `after` ignores (docs/checks.md#laws).

An entry is *later* if it begins after the `after` time. With `after: NAME.end`, so is an entry that begins just then,
as the next reboot of a series does. Nothing here depends on the expectation's limit.
"""

from bisect import bisect_left
from collections import Counter
from functools import partial
from itertools import chain
from operator import attrgetter
from typing import NamedTuple

from swarmsim.analysis.history import History, View
from swarmsim.analysis.history.missing import shortfall
from swarmsim.analysis.history.outage_causes import event_behind
from swarmsim.analysis.history.step_function import FOREVER, Period, joint_spans, merge_periods, running_total
from swarmsim.analysis.history.tasks import TaskHistory
from swarmsim.analysis.history.uptime import LEADER
from swarmsim.api.grouping import group_by
from swarmsim.api.states import TaskState
from swarmsim.api.values import Micros
from swarmsim.trace import events
from swarmsim.trace.disturbs import Effect
from swarmsim.trace.recorder import Recorded
from .. import related
from ..verdict import BoundExpectation

_CHANGES_OF_SERVICES = (events.ServiceChanged, events.TaskChanged, events.ContainerStarted, events.ContainerExited)


class Absence(NamedTuple):
    """A period in which one replica was missing, and the entry that took it."""

    period: Period
    cause: related.Disturbance


class LaterEntries:
    """The entries that are later than the `after` of one expectation."""

    def __init__(self, e: BoundExpectation, history: History) -> None:
        assert e.after is not None, f"`{e.text}` has no `after` time"
        self.history = history
        self._after = e.after
        #: When the entry that `after` names was over.
        self.own_end = history.entries.ended.get(e.entry, FOREVER)
        is_repair = e.entry in history.entries.repairs  # it takes no time, but stands for the end of a fault
        is_after_its_end = e.after == self.own_end and (is_repair or e.after > history.entries.began[e.entry])
        #: The earliest time at which a later entry can begin.
        self.since = e.after if is_after_its_end else e.after + 1

    def includes(self, cause: related.Disturbance) -> bool:
        return cause.at > self._after if cause.is_end else cause.at >= self.since

    def behind_change(
        self, relation: related.Relation, at: Micros, depends_on_nodes: bool = True
    ) -> related.Disturbance | None:
        """Return the later entry that explains a change of a value, unless an earlier one has an effect just then.

        A write of a node counts as such an effect only if the value `depends_on_nodes`.
        """
        history = self.history
        kinds = (*_CHANGES_OF_SERVICES, events.NodeChanged) if depends_on_nodes else _CHANGES_OF_SERVICES
        first, last = (bisect_left(history.trace.events, time, key=attrgetter("at")) for time in (at, at + 1))
        changes = (recorded for recorded in history.trace.events[first:last] if type(recorded.event) in kinds)
        causes = [cause for recorded in changes if (cause := related.root_of(history, recorded.seq))]
        latest = related.last_related(history, relation, self.since - 1, at)
        if latest is None or any(cause.action.at < self.since for cause in causes or [latest]):
            return None
        return latest

    def is_still_hit_by_earlier(self, service: str, node: str, since: Micros) -> bool:
        """Return whether an earlier entry stops a container of the service, or takes the node, from `since` on."""
        exits = [
            r
            for r in self.history.trace.of(events.ContainerExited)
            if r.event.service == service or r.event.node == node
        ]
        writes = [r for r in self.history.trace.of(events.NodeChanged) if r.event.node == node]
        changes: list[Recorded] = [*exits, *writes]
        causes = (related.root_of(self.history, r.seq) for r in changes if r.at >= since)
        return any(cause is not None and cause.at < self.since for cause in causes)

    def has_caused_outage(self, service: str, since: Micros) -> bool:
        """Return whether a later entry caused the outage, which the end of an earlier fault is not."""
        cause = self.behind_outage(service, since)
        return cause is not None and cause.action.at >= self.since

    def behind_outage(self, service: str, since: Micros, view: View = View.AVAILABLE) -> related.Disturbance | None:
        """Return the later entry, or the later end of a fault, that explains an outage. `service` may be `LEADER`.

        That needs a related entry (see `related`), and the recorded causes of the outage must not lead to an earlier
        entry. If they lead to no entry, no earlier network fault or `slow` may still be active.
        """
        if since < self.since:
            return None
        history = self.history
        cause = history.derived(recorded_cause, service, since, view)
        last = history.derived(last_related_entry, service, since)
        if last is None or not self.includes(last) or not self.includes(cause or last):
            return None
        if service == LEADER and last.at == since:
            return last  # it took the leader at once
        absences = history.derived(_absences, service, view).get(since, ()) if service != LEADER else ()
        if not all(self.includes(absence.cause) for absence in absences):
            return None
        if cause is None and self._has_earlier_fault_on_messages(since):
            return None
        return cause or last

    def _has_earlier_fault_on_messages(self, at: Micros) -> bool:
        """Return whether an earlier fault still drops or delays messages. A timeout does not record it as its cause."""
        history = self.history
        if any(history.trace[fault.seq].at < self.since for fault in history.reachability.partitions.at(at).faults):
            return True
        slowdowns = (action for action in history.entries.actions if action.effect is Effect.SLOWS_ENGINE)
        return any(action.at < self.since and action.is_active_in(Period(at, at + 1)) for action in slowdowns)


def periods_lost_to_entries(history: History, service: str, view: View, earliest: Micros) -> list[Period]:
    """Return the periods in which the service lacks only replicas that entries took which began from `earliest` on."""
    changes = Counter[Micros]()
    for period, cause in chain.from_iterable(history.derived(_absences, service, view).values()):
        if cause.action.at >= earliest:
            changes[period.since] += 1
            changes[period.until] -= 1
    available, desired = history.replicas.of(service).counts[view], history.services.by_name[service].desired
    spans = joint_spans(earliest, FOREVER, running_total(changes), available, desired)
    return merge_periods(Period(at, until) for at, until, (taken, has, needs) in spans if taken >= needs - has > 0)


def last_related_entry(history: History, service: str, at: Micros) -> related.Disturbance | None:
    """Return the last entry that can explain an outage at this time. `service` may be `LEADER`."""
    relation = partial(related.to_service, service) if service != LEADER else related.to_leader
    return related.last_related(history, relation, -1, at)


def recorded_cause(history: History, service: str, at: Micros, view: View) -> related.Disturbance | None:
    """Return the earliest entry to which the causes of the missing replicas or leader lead, if they lead to any."""
    if service == LEADER:
        steps_down = (r for r in history.trace.of(events.SteppedDown) if r.at == at)
        return next((related.root_of(history, r.seq) for r in steps_down), None)
    if related.reaches_run_time(service, history, at):
        return None  # the entry that started the container did not make it exit
    missing = shortfall(history, service, at, view)
    if not missing:
        return None
    causes = [related.root_of(history, group.status.event.seq) for group in missing.groups]
    return min(filter(None, causes), key=lambda cause: cause.at, default=None)


def _absences(history: History, service: str, view: View) -> dict[Micros, list[Absence]]:
    """Return the absences that an entry caused, by the time at which they began."""
    record = history.replicas.of(service)
    losses = {(loss.replica, loss.at): loss for loss in record.losses[view]}
    tasks = group_by(history.tasks.by_id.values(), lambda task: task.last.name)
    absences = []
    for name, replica in record.replicas.items():
        spans = replica.status.spans(0, FOREVER)
        missing = (Period(at, until) for at, until, status in spans if status and status.reason not in view.value)
        for period in merge_periods(missing):
            loss = losses.get((name, period.since))
            if loss is None or related.reaches_run_time(service, history, loss.at):
                continue
            if cause := related.root_of(history, event_behind(history, loss).seq):
                running = (task for task in tasks.get(name, ()) if task.container.at(loss.at - 1))
                commands = filter(None, (_command_that_stopped(task, history) for task in running))
                absences.append(Absence(period, min([cause, *commands], key=attrgetter("at"))))
    return group_by(absences, lambda absence: absence.period.since)


def _command_that_stopped(task: TaskHistory, history: History) -> related.Disturbance | None:
    """Return the command, such as a drain, that would have stopped the task if a fault had not been faster."""
    stop = next((write for write in task.events if write.event.desired is TaskState.SHUTDOWN), None)
    cause = None if stop is None else related.root_of(history, stop.seq)
    return cause if cause is not None and isinstance(cause.action.event, events.StepSent) else None
