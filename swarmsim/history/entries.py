"""What was done to the cluster: the timeline's faults and steps, when each began and ended, and whom it hit."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass

from ..api.values import Micros
from ..trace.events import (
    ClientStarted,
    EntryNotFired,
    FaultEnded,
    FaultStarted,
    HostCrashed,
    HostStarted,
    SteadyReached,
    StepAnswered,
    StepSent,
)
from ..trace.recorder import Recorded


@dataclass
class Act:
    """Something that was done to the cluster. `over_at`: when a fault ended, or a step was answered; None: not yet.

    `event`: a crash in a notebook has no entry, and is told by the host alone.
    """

    at: Micros
    event: FaultStarted | StepSent | HostCrashed
    over_at: Micros | None = None
    error: str = ""  # of a step that was refused
    seq: int = 0  # of the event


class Entries:
    """Entries by their label. What is created at 0 s is no entry, and has none."""

    def __init__(self) -> None:
        self.began: dict[str, Micros] = {}
        self.ended: dict[str, Micros] = {}  # a fault that is over, a step that was answered
        self.hit: dict[str, tuple[str, ...]] = {}  # the nodes that it hit
        self.not_fired: dict[str, str] = {}  # why it could not begin
        self.acts: list[Act] = []  # in order
        self._open: dict[str | int, Act] = {}  # by a fault's entry, a step's seq, or a host's name
        self.steady_at: Micros | None = None
        self.handlers: dict[type, Callable[[Recorded], None]] = {
            SteadyReached: self._steady,
            EntryNotFired: self._not_fired,
            ClientStarted: self._client,
            FaultStarted: self._begin,
            FaultEnded: self._fault_ended,
            StepSent: self._begin,
            StepAnswered: self._answered,
            HostCrashed: self._crashed,
            HostStarted: self._host_started,
        }

    def _steady(self, recorded: Recorded) -> None:
        if self.steady_at is None:
            self.steady_at = recorded.at

    def _client(self, recorded: Recorded) -> None:
        """It disturbs nothing."""
        e: ClientStarted = recorded.event
        self.began[e.entry] = recorded.at
        self.hit[e.entry] = e.nodes
        if e.until is not None:
            self.ended[e.entry] = e.until

    def _not_fired(self, recorded: Recorded) -> None:
        self.not_fired[recorded.event.entry] = recorded.event.reason

    def _begin(self, recorded: Recorded) -> None:
        e: FaultStarted | StepSent = recorded.event
        if e.entry:
            act = self._open[recorded.seq if type(e) is StepSent else e.entry] = Act(recorded.at, e, seq=recorded.seq)
            self.acts.append(act)
            self.began.setdefault(e.entry, recorded.at)
            self.hit[e.entry] = e.nodes

    def _fault_ended(self, recorded: Recorded) -> None:
        self._close(recorded.event.entry, recorded.at)
        self._end(recorded)

    def _answered(self, recorded: Recorded) -> None:
        self._close(recorded.cause, recorded.at, recorded.event.error)
        self._end(recorded)

    def _end(self, recorded: Recorded) -> None:
        if recorded.event.entry:
            self.ended[recorded.event.entry] = recorded.at

    def _crashed(self, recorded: Recorded) -> None:
        if not recorded.cause:
            act = self._open[recorded.event.node] = Act(recorded.at, recorded.event, seq=recorded.seq)
            self.acts.append(act)

    def _host_started(self, recorded: Recorded) -> None:
        self._close(recorded.event.node, recorded.at)

    def _close(self, key: str | int, at: Micros, error: str = "") -> None:
        act = self._open.pop(key, None)
        if act is not None:
            act.over_at, act.error = at, error


#: So many targets are named one by one.
MOST = 12


def aimed(target: str) -> str:
    """The targets of a command as people say them: `w1, w2 and 198 more`."""
    names = target.split(", ")
    return target if len(names) <= MOST else f"{', '.join(names[:2])} and {len(names) - 2} more"


def asked(e: StepSent) -> str:
    """The command in a few words: `scale web to 6`, `drain w1`, `create web: 12 × nginx:1.27`."""
    target = aimed(e.target)
    if e.verb == "create" and e.detail in ("network", "secret", "config"):
        return f"create {e.detail} {target}"
    if e.verb == "scale":
        return f"scale {target} {e.detail}"
    return f"{e.verb} {target}: {e.detail}" if e.detail else f"{e.verb} {target}"
