"""Counts the timeline entries that are not finished, so that the end of a run can be decided without a scan.

An open entry is *under way* if it has started or is certain to start. It is *waiting* if it depends, directly or
through other entries, on something that may never happen: `steady` (the swarm's first convergence), a `when`
condition, or the end of a fault without `for`. Each entry stops waiting once and finishes once, so the total cost is
linear in the number of entries.
"""

from collections.abc import Callable, Iterable

from swarmsim.scenario.language.resolved import TimelineEntry
from swarmsim.scenario.language.time_refs import STEADY, TimeRef


class OpenEntries:
    """The counts of open entries. `anchor` returns the labels of the entries that a start time waits for."""

    def __init__(self, entries: Iterable[TimelineEntry], anchor: Callable[[TimeRef], list[str]]) -> None:
        entries = list(entries)
        self.under_way = len(entries)
        self.waiting = 0
        self._open = {entry.label for entry in entries}
        self._waiting_labels: set[str] = set()
        # An entry's label, or STEADY -> the entries that start relative to it.
        self._dependents: dict[str, list[str]] = {}
        conditions = []
        endless = {entry.label for entry in entries if not entry.has_end}
        for entry in entries:
            awaits_repair = entry.at.at_end and anchor(entry.at)[0] in endless
            if entry.when is not None or awaits_repair or (entry.at.entry and len(anchor(entry.at)) > 1):
                conditions.append(entry.label)
            elif entry.at.anchor == STEADY:
                self._dependents.setdefault(STEADY, []).append(entry.label)
            elif entry.at.anchor is not None:
                self._dependents.setdefault(anchor(entry.at)[0], []).append(entry.label)
        self._set_waiting([*conditions, *self._dependents.get(STEADY, ())], waits=True)

    def mark_fired(self, label: str) -> None:
        """Record that an entry has started, or is now certain to."""
        self._set_waiting([label], waits=False)

    def mark_steady(self) -> None:
        self._set_waiting(self._dependents.get(STEADY, ()), waits=False)

    def mark_finished(self, label: str) -> None:
        """Record that an entry is finished. Repeated calls are harmless."""
        if label in self._open:
            self._open.remove(label)
            self._add_to_count(label, -1)

    def _set_waiting(self, labels: Iterable[str], waits: bool) -> None:
        """Set whether these entries, and all entries that depend on them, are waiting."""
        pending = list(labels)
        while pending:
            label = pending.pop()
            if (label in self._waiting_labels) is waits:
                continue
            count = 1 if label in self._open else 0  # an open entry moves from one count to the other
            self._add_to_count(label, -count)
            if waits:
                self._waiting_labels.add(label)
            else:
                self._waiting_labels.remove(label)
            self._add_to_count(label, count)
            pending += self._dependents.get(label, ())

    def _add_to_count(self, label: str, change: int) -> None:
        if label in self._waiting_labels:
            self.waiting += change
        else:
            self.under_way += change
