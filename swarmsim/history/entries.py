"""Tracks the timeline's entries (faults and steps): when each started and ended, and which nodes it affected."""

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
    """A fault or step that was applied to the cluster.

    A crash caused directly from a notebook has no timeline entry, so its `event` is the `HostCrashed`.
    """

    at: Micros
    event: FaultStarted | StepSent | HostCrashed
    #: When the fault ended or the step was answered; None until then.
    over_at: Micros | None = None
    error: str = ""  # of a step that was refused
    seq: int = 0  # of the event


class Entries:
    """The timeline's entries, by label. Objects created at 0 s are not entries, and have no label."""

    def __init__(self) -> None:
        self.began: dict[str, Micros] = {}
        self.ended: dict[str, Micros] = {}  # when a fault ended or a step was answered
        self.hit: dict[str, tuple[str, ...]] = {}  # the affected nodes
        self.not_fired: dict[str, str] = {}  # the reason why an entry could not start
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
        """Record a client's entry. A client does not disturb the cluster, so it is not added to `actions`."""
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
            key = recorded.seq if type(e) is StepSent else e.entry
            action = self._open[key] = Act(recorded.at, e, seq=recorded.seq)
            self.acts.append(action)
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
            action = self._open[recorded.event.node] = Act(recorded.at, recorded.event, seq=recorded.seq)
            self.acts.append(action)

    def _host_started(self, recorded: Recorded) -> None:
        self._close(recorded.event.node, recorded.at)

    def _close(self, key: str | int, at: Micros, error: str = "") -> None:
        action = self._open.pop(key, None)
        if action is not None:
            action.over_at, action.error = at, error


#: A longer list of targets is abbreviated.
MOST = 12


def aimed(target: str) -> str:
    """Return a command's targets, with a long list abbreviated as in `w1, w2 and 198 more`."""
    names = target.split(", ")
    return target if len(names) <= MOST else f"{', '.join(names[:2])} and {len(names) - 2} more"


def asked(e: StepSent) -> str:
    """Return a short description of a command: `scale web to 6`, `drain w1`, `create web: 12 × nginx:1.27`."""
    target = aimed(e.target)
    if e.verb == "create" and e.detail in ("network", "secret", "config"):
        return f"create {e.detail} {target}"
    if e.verb == "scale":
        return f"scale {target} {e.detail}"
    return f"{e.verb} {target}: {e.detail}" if e.detail else f"{e.verb} {target}"
