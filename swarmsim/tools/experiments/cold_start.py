"""Measures elections from a cold start, with no leader and all timers starting together.

AvailSim and "Raft Refloated" start each trial this way. All servers are switched off at 0 s, and all but the failed
ones are switched on a millisecond later. The measure is the time from then to the first leader, and the terms needed.
"""

from collections.abc import Sequence
from typing import Any, NamedTuple

from swarmsim.api.values import Micros
from swarmsim.trace.events import BecameCandidate, BecameLeader, HostStarted
from swarmsim.trace.recorder import Recorded


class ElectionResult(NamedTuple):
    """The duration of an election, and the number of terms it needed. One term means that no vote was split."""

    took: Micros
    terms: int


class FirstElection:
    """A measure of the time from power-on to the first leader."""

    def __init__(self) -> None:
        self.started: Micros = 0
        self.first_term = 0
        self.result: ElectionResult | None = None

    def on_event(self, recorded: Recorded) -> bool:
        event = recorded.event
        kind = type(event)
        if kind is HostStarted:
            self.started = recorded.at
        elif kind is BecameCandidate:
            self.first_term = self.first_term or event.term
        elif kind is BecameLeader:
            self.result = ElectionResult(recorded.at - self.started, event.term - self.first_term + 1)
        return self.result is not None

    def value(self) -> ElectionResult:
        assert self.result is not None, "no leader in the whole run"
        return self.result


def timeline(failed: Sequence[str] = ()) -> list[dict[str, Any]]:
    """Return a timeline that power-cycles all servers, and leaves the failed ones off."""
    entries: list[dict[str, Any]] = [{"at": "0s", "crash": "managers", "for": "1ms", "name": "power-cut"}]
    if failed:
        entries.append({"at": "0s", "crash": list(failed), "name": "failure"})
    return entries


def last_servers(servers: int, failed: int) -> list[str]:
    """Return the names of the last `failed` servers, such as `m5` and `m4`."""
    return [f"m{servers - i}" for i in range(failed)]
