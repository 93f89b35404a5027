"""Tracks the proposed values in each server's Raft log, and those that it knows to be committed, also during a run.

Only a Raft-only cluster has such values. A log counts as it is on the disk, so a server that is off keeps its values.
"""

from collections import defaultdict

from swarmsim.trace import events
from swarmsim.trace.recorder import Recorded
from .nodes import Handler
from .step_function import StepFunction

Values = dict[int, str]  # by log index


class ProposedValues:
    def __init__(self) -> None:
        self.log: dict[str, StepFunction[Values]] = defaultdict(lambda: StepFunction({}))
        self.committed: dict[str, StepFunction[Values]] = defaultdict(lambda: StepFunction({}))
        self._applied: Values = {}  # by any server; a snapshot stands for the start of these
        self.handlers: dict[type, Handler] = {
            events.EntriesAppended: self._on_appended,
            events.EntriesApplied: self._on_applied,
            events.SnapshotInstalled: self._on_snapshot_installed,
            events.RaftRestarted: self._on_restarted,
            events.DiskWiped: self._on_disk_wiped,
        }

    def _on_appended(self, recorded: Recorded) -> None:
        log = self.log[recorded.event.node]
        log.put(recorded.at, _before(recorded.event.first, log.now) | dict(recorded.event.values))

    def _on_applied(self, recorded: Recorded) -> None:
        committed = self.committed[recorded.event.node]
        committed.put(recorded.at, committed.now | dict(recorded.event.values))
        self._applied.update(recorded.event.values)

    def _on_snapshot_installed(self, recorded: Recorded) -> None:
        values = _before(recorded.event.index + 1, self._applied)
        self._replace(recorded, values, values)

    def _on_restarted(self, recorded: Recorded) -> None:
        e: events.RaftRestarted = recorded.event
        values = _before(e.first_index, self._applied) | dict(e.values)
        self._replace(recorded, values, _before(e.commit + 1, values))

    def _on_disk_wiped(self, recorded: Recorded) -> None:
        if "raft" in recorded.event.machines:
            self._replace(recorded, {}, {})

    def _replace(self, recorded: Recorded, log: Values, committed: Values) -> None:
        self.log[recorded.event.node].put(recorded.at, log)
        self.committed[recorded.event.node].put(recorded.at, committed)


def _before(index: int, values: Values) -> Values:
    return {own: value for own, value in values.items() if own < index}
