"""Finds the effects of later entries, which an expectation with `after` ignores (docs/checks.md#laws).

An entry is *later* if it begins after the `after` time. With `after: NAME.end`, so is an entry that begins just then,
as the next reboot of a series does. Nothing here depends on the expectation's limit.
"""

from __future__ import annotations

from collections import Counter
from functools import partial
from typing import NamedTuple

from swarmsim.analysis.history import History, View
from swarmsim.analysis.history.missing import shortfall
from swarmsim.analysis.history.outage_causes import event_behind
from swarmsim.analysis.history.step_function import FOREVER, Period, joint_spans, merge_periods, running_total
from swarmsim.api.values import Micros
from .. import related
from ..verdict import BoundExpectation


class Absence(NamedTuple):
    """A period in which one replica was missing, and the entry that took it."""

    period: Period
    cause: related.Disturbance


class LaterEntries:
    """The entries that are later than the `after` of one expectation."""

    def __init__(self, e: BoundExpectation, history: History) -> None:
        assert e.after is not None, f"`{e.text}` has no `after` time"
        self._history = history
        self._after = e.after
        own = [action.ended_at or FOREVER for action in history.entries.actions if action.at == e.from_]
        #: When the entry that `after` names was over.
        self.own_end = max(own, default=FOREVER)
        #: The earliest time at which a later entry can begin.
        self.since = e.after if e.from_ < e.after and e.after in own else e.after + 1

    def includes(self, cause: related.Disturbance) -> bool:
        return cause.at > self._after if cause.is_end else cause.at >= self.since

    def last_related(self, relation: related.Relation, change: Micros) -> related.Disturbance | None:
        """Return the last later entry that can explain a change at this time."""
        last = related.last_related(self._history, relation, self.since - 1, change)
        return last if last is not None and self.includes(last) else None

    def behind_outage(self, service: str, since: Micros, view: View = View.AVAILABLE) -> related.Disturbance | None:
        """Return the later entry, or the later end of a fault, that explains an outage. `service` is "" for the leader.

        That needs a related entry (see `related`), and the recorded causes of the outage must not lead to an earlier
        entry. If they lead to no entry, no earlier network fault may still be active.
        """
        history = self._history
        relation = partial(related.to_service, service) if service else related.to_leader
        cause = recorded_cause(service, since, view, history)
        if since < self.since or (cause is not None and not self.includes(cause)):
            return None
        last = self.last_related(relation, since)
        if last is None or not service:
            return last
        faults = history.reachability.partitions.at(since).faults
        if cause is None and any(history.trace[fault.seq].at < self.since for fault in faults):
            return None
        return cause or last

    def shortfalls(self, service: str, view: View, begun_from: Micros) -> list[Period]:
        """Return the periods in which the service lacks only replicas that later entries took, from `begun_from` on."""
        history, changes = self._history, Counter[Micros]()
        for period, cause in history.derived(_absences, service, view):
            if cause.action.at >= max(self.since, begun_from):
                changes[period.since] += 1
                changes[period.until] -= 1
        available, desired = history.replicas.of(service).counts[view], history.services.by_name[service].desired
        spans = joint_spans(self.since, FOREVER, running_total(changes), available, desired)
        return merge_periods(Period(at, until) for at, until, (taken, has, needs) in spans if taken >= needs - has > 0)


def recorded_cause(service: str, at: Micros, view: View, history: History) -> related.Disturbance | None:
    """Return the earliest entry to which the causes of the missing replicas lead, if they lead to any."""
    if related.reaches_run_time(service, history, at):
        return None  # the entry that started the container did not make it exit
    missing = shortfall(history, service, at, view)
    if not missing:
        return None
    causes = [related.root_of(history, group.status.event.seq) for group in missing.groups]
    return min(filter(None, causes), key=lambda cause: cause.at, default=None)


def _absences(history: History, service: str, view: View) -> list[Absence]:
    record = history.replicas.of(service)
    losses = {(loss.replica, loss.at): loss for loss in record.losses[view]}
    absences = []
    for name, replica in record.replicas.items():
        spans = replica.status.spans(0, FOREVER)
        missing = (Period(at, until) for at, until, status in spans if status and status.reason not in view.value)
        for period in merge_periods(missing):
            loss = losses.get((name, period.since))
            if loss is None or related.reaches_run_time(service, history, loss.at):
                continue
            if cause := related.root_of(history, event_behind(history, loss).seq):
                absences.append(Absence(period, cause))
    return absences
