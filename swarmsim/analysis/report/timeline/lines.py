"""Groups notes, the facts to report, into the lines of the printed timeline.

Notes of the same kind, root cause and key go on one line if they occur within 100 ms. While the timeline has too many
lines, the time window is widened for the combination that has the most. A line never reaches into the next *episode*,
which begins with a fault, its end, a command or a deadline, and for the states of nodes also with an election.
"""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass
from typing import Any, Generic, TypeVar

from swarmsim.analysis.history import History
from swarmsim.analysis.history.long_runs import LONG_RUN
from swarmsim.api.values import Micros
from swarmsim.text import join_and, natural_key
from swarmsim.trace import events as ev
from ..sentences import describe_all
from .notes import (
    AddressSpread,
    FaultNote,
    ListedCount,
    MissedDeadline,
    NodeNote,
    NodeReady,
    Note,
    StagePassed,
    StepNote,
    TaskStarted,
    TaskStopped,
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
    **dict.fromkeys((NodeReady, ev.PeerDeclaredDead), 10_000_000),
    **dict.fromkeys((TaskStarted, TaskStopped, AddressSpread, ListedCount, ev.ContainerHealthChanged), 4_000_000),
    **dict.fromkeys((StagePassed, ev.RoleTaken), 1_000_000),
}
#: The windows for the repetitions of a note, after its first line.
REPEAT_WINDOW_BY_KIND: dict[type, Micros] = {
    ev.PeerDeclaredDead: 60_000_000,
    ev.BecameCandidate: 60_000_000,
    ev.ManagerStopped: 3_600_000_000,
    ev.NodeStopped: 3_600_000_000,
    ev.ConnectionRefused: 3_600_000_000,
    ev.ProcessPanicked: 3_600_000_000,
    ev.TaskNotPlaced: 10_000_000,
}
#: The smallest window after widening.
WIDE_WINDOW: Micros = 100_000_000


@dataclass(eq=False)
class NoteGroup(Generic[T]):
    """The notes that make up one line."""

    notes: list[Note[T]]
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
        """The time of the line, which is that of its last note."""
        return self.notes[-1].at

    @property
    def seq(self) -> int:
        return self.notes[-1].seq

    def events(self, history: History) -> list[Any]:
        return [history.trace[note.seq].event for note in self.notes]

    @property
    def facts(self) -> list[T]:
        return [note.fact for note in self.notes]


def group_notes(notes: list[Note[Any]]) -> list[NoteGroup[Any]]:
    """Return one group for each line, in order of time."""
    notes.sort(key=lambda note: (note.at, note.seq))
    windows: dict[GroupKey, Micros] = {}
    while True:
        groups = _group_by_window(notes, windows)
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
        if kind in (FaultNote, StepNote, ev.FaultEnded, MissedDeadline):
            entry_at = note.at
        elif kind is ev.BecameLeader:
            election_at = note.at
        episode = max(entry_at, election_at) if issubclass(kind, NodeNote) else entry_at
        key = (kind, note.root, note.key)
        group = open_groups.get(key)
        window = WINDOW_BY_KIND.get(kind, DEFAULT_WINDOW)
        if kind in (TaskStarted, TaskStopped) and (note.root or note.key):
            window = DEFAULT_WINDOW  # in an update or a loop, starts alternate with stops
        if group is not None and group.episode != episode:
            window = DEFAULT_WINDOW
        elif group is not None and group.is_repeat:
            window = max(windows.get(key, window), REPEAT_WINDOW_BY_KIND.get(kind, 0))
        if group is not None and note.at - group.notes[0].at <= window:
            group.notes.append(note)
            continue
        group = open_groups[key] = NoteGroup([note], is_repeat=group is not None, episode=episode)
        groups.append(group)
    return sorted(groups, key=lambda group: (group.at, group.seq))


class Detail(str):
    """A line below a row that only `--all` and the viewer show."""

    __slots__ = ()


def sentence(group: NoteGroup[Any], history: History, **texts: str) -> str:
    """Return the sentence of the group's events. `texts` replace their fields, and "" leaves one out."""
    return describe_all(group.events(history), history.actions.get(group.seq), **texts)


def format_plain(group: NoteGroup[Any], history: History, **texts: str) -> list[str]:
    """Return the text of a row that needs only its sentence and its count."""
    return [sentence(group, history, **texts) + times_suffix(group, history)]


def times_suffix(group: NoteGroup[Any], history: History) -> str:
    """Return the number of events, if some task or node had more than one."""
    subjects = set()
    for event in group.events(history):
        subjects.add(getattr(event, "name", "") or getattr(event, "peer", "") or getattr(event, "node", ""))
    if len(subjects) == len(group.notes):
        return ""
    return f" ({len(group.notes)} times{' in all' if len(subjects) > 1 else ''})"


def task_names(group: NoteGroup[Any]) -> str:
    return join_and(sorted((fact.name for fact in group.facts), key=natural_key))


def task_count(group: NoteGroup[Any]) -> int:
    """Return the number of different task names in the group."""
    return len({fact.name for fact in group.facts})
