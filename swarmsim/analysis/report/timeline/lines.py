"""Groups notes, the facts to report, into the lines of the printed timeline.

Notes of the same kind, root cause and key go on one line if they occur within 100 ms. While the timeline has too many
lines, the time window is widened for the combination that has the most. A line never reaches into the next *episode*,
which begins with a fault or a command, and for the states of nodes also with an election.
"""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass, field
from typing import Any, Generic, TypeVar

from swarmsim.analysis.checks.verdict import Broken
from swarmsim.analysis.history.long_runs import LONG_RUN
from swarmsim.api.values import Micros
from swarmsim.text import format_seconds, join_and, natural_key
from swarmsim.trace import events as ev
from .notes import (
    FaultNote,
    Leaderless,
    NodeNote,
    NodeReady,
    Note,
    StepNote,
    TaskCompleted,
    TooFewTasks,
    TooManyTasks,
    UpdateProgress,
)

T = TypeVar("T")
GroupKey = tuple[type, int, str]  # note kind, root cause, note key

#: Similar notes within this time go on one line.
DEFAULT_WINDOW: Micros = 100_000
#: A window is widened if one `GroupKey` has more than `MAX_SIMILAR_LINES` lines, or if the whole timeline has more than
#: `MAX_LINES`.
MAX_SIMILAR_LINES, MAX_LINES = 4, 40
#: Wider default windows for notes that trickle in from many nodes.
WINDOW_BY_KIND: dict[type, Micros] = {
    NodeReady: 2_000_000,
    ev.BecameCandidate: 60_000_000,
    ev.ManagerStopped: 3_600_000_000,
    ev.NodeStopped: 3_600_000_000,
    ev.ConnectionRefused: 3_600_000_000,
    ev.ProcessPanicked: 3_600_000_000,
    Broken: 3_600_000_000,
    ev.TaskNotPlaced: 10_000_000,
}
#: The notes whose line states a count that grows with each of them, such as `6 of 6`.
RUNNING_TOTALS = (UpdateProgress, TaskCompleted, TooManyTasks)
#: The smallest window after widening.
WIDE_WINDOW: Micros = 100_000_000


@dataclass(eq=False)
class NoteGroup(Generic[T]):
    """The notes that make up one line."""

    notes: list[Note[T]]
    #: Groups that are reported at the end of this line instead of on their own.
    attached: list[NoteGroup[Any]] = field(default_factory=list)
    is_repeat: bool = False  # an earlier line has the same `GroupKey`
    episode: Micros = 0  # the time at which the line's episode began

    @property
    def kind(self) -> type[T]:
        return type(self.notes[0].fact)

    @property
    def first(self) -> T:
        return self.notes[0].fact

    @property
    def root(self) -> int:
        return self.notes[0].root

    @property
    def key(self) -> str:
        return self.notes[0].key

    @property
    def at(self) -> Micros:
        """The time of the line. One that gives a running total has the time at which that total was reached."""
        return self.notes[-1 if self.kind in RUNNING_TOTALS else 0].at

    @property
    def last_at(self) -> Micros:
        return self.notes[-1].at

    @property
    def facts(self) -> list[T]:
        return [note.fact for note in self.notes]


def group_notes(notes: list[Note[Any]]) -> list[NoteGroup[Any]]:
    """Return one group for each line, in order of time."""
    notes.sort(key=lambda note: (note.at, note.seq))
    windows: dict[GroupKey, Micros] = {}
    while True:
        groups = _attach_groups(_group_by_window(notes, windows))
        keys = ((group.kind, group.root, group.key) for group in groups)
        line_counts = Counter(key for key in keys if windows.get(key, 0) <= notes[-1].at)  # wider would merge no more
        if not line_counts:
            return groups
        [(busiest, count)] = line_counts.most_common(1)
        is_short_enough = count <= MAX_SIMILAR_LINES and len(groups) <= MAX_LINES
        if is_short_enough or count < 3:  # widening never affects the first line, so it needs two more to merge
            return groups
        # Each fault has its own keys, so a pass for each key would take a long run quadratic time.
        widens_all = notes[-1].at >= LONG_RUN and len(groups) > MAX_LINES
        if widens_all:
            widened = [key for key in line_counts if line_counts[key] >= 3]
        else:
            widened = [busiest]
        for key in widened:
            windows[key] = max(WIDE_WINDOW, windows.get(key, 0) * 10)


def _group_by_window(notes: list[Note[Any]], windows: dict[GroupKey, Micros]) -> list[NoteGroup[Any]]:
    """Group the notes. The first line for each key keeps the default window, so one occurrence is shown in full."""
    open_groups: dict[GroupKey, NoteGroup[Any]] = {}
    groups: list[NoteGroup[Any]] = []
    entry_at = election_at = 0
    for note in notes:
        kind = type(note.fact)
        if kind in (FaultNote, StepNote):
            entry_at = note.at
        elif kind is ev.BecameLeader:
            election_at = note.at
        episode = max(entry_at, election_at) if issubclass(kind, NodeNote) else entry_at
        key = (kind, note.root, note.key)
        group = open_groups.get(key)
        window = WINDOW_BY_KIND.get(kind, DEFAULT_WINDOW)
        if group is not None and group.episode != episode:
            window = DEFAULT_WINDOW
        elif group is not None and group.is_repeat:
            window = windows.get(key, window)
        if group is not None and note.at - group.notes[0].at <= window:
            group.notes.append(note)
            continue
        group = open_groups[key] = NoteGroup([note], is_repeat=group is not None, episode=episode)
        groups.append(group)
    return sorted(groups, key=lambda group: group.at)


#: For each kind of note, the kinds of lines that it can be appended to. The line must have the same root (a line about
#: exits also the same key), and be at most `DEFAULT_WINDOW` older.
_ATTACHES_TO: dict[type, tuple[type, ...]] = {
    TooFewTasks: (FaultNote, ev.ContainerExited, StepNote),
    Leaderless: (FaultNote,),
}


def _attach_groups(groups: list[NoteGroup[Any]]) -> list[NoteGroup[Any]]:
    """Append groups to earlier lines as `_ATTACHES_TO` allows, and return the groups that keep their own line."""
    out: list[NoteGroup[Any]] = []
    parents: dict[GroupKey, NoteGroup[Any]] = {}
    for group in groups:
        keys = [(kind, group.root, group.key) for kind in _ATTACHES_TO.get(group.kind, ())]
        candidates = [parents[key] for key in keys if key in parents]
        parent = next((other for other in candidates if group.at - other.last_at <= DEFAULT_WINDOW), None)
        if parent is not None:
            parent.attached.append(group)
            continue
        parents[group.kind, group.root, group.key if group.kind is ev.ContainerExited else ""] = group
        out.append(group)
    return out


def last_suffix(group: NoteGroup[Any]) -> str:
    """Return the time of the line's last note, or first if the line has the last one's, unless they are close."""
    first_at = group.notes[0].at
    if group.last_at - first_at <= 1_000_000:
        return ""
    if group.kind in RUNNING_TOTALS:
        return f", the first at {format_seconds(first_at)}"
    return f", the last at {format_seconds(group.last_at)}"


def task_names(group: NoteGroup[Any]) -> str:
    return join_and(sorted((fact.name for fact in group.facts), key=natural_key))


def task_count(group: NoteGroup[Any]) -> int:
    """Return the number of different task names in the group."""
    return len({fact.name for fact in group.facts})
