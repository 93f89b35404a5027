"""Groups notes, the facts to report, into the lines of the printed timeline.

Notes of the same kind, root cause and key go on one line if they occur within 100 ms. While the timeline has too many
lines, the time window is widened for the combination that has the most.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Any, Generic, TypeVar

from ..api.values import Micros
from ..checks.verdict import Broken
from ..trace.events import (
    BecameCandidate,
    ConnectionRefused,
    ContainerExited,
    ManagerStopped,
    NodeStopped,
    ProcessPanicked,
)
from .notes import Below, FaultNote, Leaderless, NodeReady, Note, StepNote

T = TypeVar("T")
Key = tuple[type, int, str]  # note kind, root cause, note key

#: Similar notes within this time go on one line.
WINDOW: Micros = 100_000
#: Windows are widened if there are more lines than this: for one `Key`, and in total.
MAX_ALIKE, MAX_LINES = 4, 40
#: Wider default windows for notes that trickle in from many nodes.
WINDOWS: dict[type, Micros] = {
    NodeReady: 2_000_000,
    BecameCandidate: 60_000_000,
    ManagerStopped: 3_600_000_000,
    NodeStopped: 3_600_000_000,
    ConnectionRefused: 3_600_000_000,
    ProcessPanicked: 3_600_000_000,
    Broken: 3_600_000_000,
}
#: The smallest window after widening.
WIDE: Micros = 100_000_000


@dataclass
class Group(Generic[T]):
    """The notes that make up one line."""

    notes: list[Note[T]]
    #: Groups that are reported at the end of this line instead of on their own.
    with_: list[Group[Any]] = field(default_factory=list)
    again: bool = False  # an earlier line has the same `Key`

    @property
    def kind(self) -> type[T]:
        return type(self.notes[0].what)

    @property
    def first(self) -> T:
        return self.notes[0].what

    @property
    def root(self) -> int:
        return self.notes[0].root

    @property
    def key(self) -> str:
        return self.notes[0].key

    @property
    def at(self) -> Micros:
        return self.notes[0].at

    @property
    def last(self) -> Micros:
        return self.notes[-1].at


def gather(notes: list[Note[Any]]) -> list[Group[Any]]:
    """Return one group for each line, in order of time."""
    notes.sort(key=lambda note: (note.at, note.seq))
    windows: dict[Key, Micros] = {}
    while True:
        groups = _attach(_together(notes, windows))
        counts: dict[Key, int] = {}
        for group in groups:
            key = (group.kind, group.root, group.key)
            counts[key] = counts.get(key, 0) + 1
        busiest = max(counts, key=lambda key: counts[key], default=None)
        if busiest is None or counts[busiest] < 3 or (counts[busiest] <= MAX_ALIKE and len(groups) <= MAX_LINES):
            return groups
        windows[busiest] = max(WIDE, windows.get(busiest, 0) * 10)


def _together(notes: list[Note[Any]], windows: dict[Key, Micros]) -> list[Group[Any]]:
    """Group the notes. The first line for each key keeps the default window, so one occurrence is shown in full."""
    open_groups: dict[Key, Group[Any]] = {}
    groups: list[Group[Any]] = []
    for note in notes:
        kind = type(note.what)
        key = (kind, note.root, note.key)
        group = open_groups.get(key)
        default_window = WINDOWS.get(kind, WINDOW)
        window = windows.get(key, default_window) if group is not None and group.again else default_window
        if group is not None and note.at - group.at <= window:
            group.notes.append(note)
            continue
        group = open_groups[key] = Group([note], again=group is not None)
        groups.append(group)
    return groups


#: For each kind, the kinds of lines that it is appended to. That line must have the same root (for exits, also the same
#: key) and be at most `DEFAULT_WINDOW` older.
_ATTACHED: dict[type, tuple[type, ...]] = {Below: (FaultNote, ContainerExited, StepNote), Leaderless: (FaultNote,)}


def _attach(groups: list[Group[Any]]) -> list[Group[Any]]:
    out: list[Group[Any]] = []
    parents: dict[Key, Group[Any]] = {}
    for group in groups:
        keys = [(kind, group.root, group.key) for kind in _ATTACHED.get(group.kind, ())]
        candidates = [parents[key] for key in keys if key in parents]
        parent = next((other for other in candidates if group.at - other.last <= WINDOW), None)
        if parent is not None:
            parent.with_.append(group)
            continue
        parents[group.kind, group.root, group.key if group.kind is ContainerExited else ""] = group
        out.append(group)
    return out
