"""Groups notes, the facts to report, into the lines of the printed timeline.

A line stands at the time of its first note. Notes of the same kind, root cause and key go on one line if they occur
within a short time, and no line between them is their cause or their effect. A line never reaches into the next
*episode*, which begins with a fault, its end, a command or a deadline, and for the states of nodes and for
elections also with a change of the leader.

In an update or a loop, causes and effects alternate. The first occurrence is then shown in full, and a long series of
repetitions becomes a single line that holds all of their kinds. So no line comes before one of its causes.
"""

from collections import Counter
from dataclasses import dataclass, field, replace
from itertools import groupby
from typing import Any

from swarmsim.analysis.history import History
from swarmsim.analysis.history.logs import LogOverwrite
from swarmsim.analysis.history.tasks import with_readable_name
from swarmsim.api.grouping import group_by
from swarmsim.api.values import Micros
from swarmsim.text import join_and, natural_key
from swarmsim.trace import events as ev
from swarmsim.trace.recorder import Trace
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

GroupKey = tuple[type, int, str]  # note kind, root cause, note key

#: Similar notes within this time go on one line.
DEFAULT_WINDOW: Micros = 100_000
#: Repetitions are summed up if their `GroupKey` has more than `MAX_SIMILAR_LINES` lines, or if it has three and the
#: whole timeline has more than `MAX_LINES`.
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
    ev.BecamePreCandidate: 60_000_000,
    ev.ManagerStopped: 3_600_000_000,
    ev.NodeStopped: 3_600_000_000,
    ev.ConnectionRefused: 3_600_000_000,
    ev.ProcessPanicked: 3_600_000_000,
    ev.TaskNotPlaced: 10_000_000,
}
_BEGIN_AN_EPISODE = (FaultNote, StepNote, ev.FaultEnded, MissedDeadline)


@dataclass(eq=False)
class NoteGroup[T]:
    """The notes that make up one line."""

    notes: list[Note[T]]
    is_repeat: bool = False  # an earlier line has the same `GroupKey`
    episode: Micros = 0  # the time at which the line's episode began
    position: int = 0  # among the lines, before repetitions are summed up
    has_effects: bool = False  # a later line depends on one of its notes
    #: If it sums up repetitions: the notes of other kinds that came in between.
    between: list[NoteGroup[Any]] = field(default_factory=list)
    is_part: bool = False  # it is in the `between` of a line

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
        """The time of the line, which is that of its first note."""
        return self.notes[0].at

    @property
    def until(self) -> Micros:
        return max(group.notes[-1].at for group in (self, *self.between))

    @property
    def seq(self) -> int:
        return self.notes[0].seq

    @property
    def all_notes(self) -> list[Note[Any]]:
        notes = (note for group in (self, *self.between) for note in group.notes)
        return sorted(notes, key=lambda note: (note.at, note.seq))

    def events(self, history: History) -> list[Any]:
        return [with_readable_name(history.trace[note.seq].event, history) for note in self.notes]

    @property
    def facts(self) -> list[T]:
        return [note.fact for note in self.notes]


def group_notes(notes: list[Note[Any]], trace: Trace) -> list[NoteGroup[Any]]:
    """Return one group for each line, in order of time."""
    starts = {(start.event.task, start.at): start.seq for start in trace.of(ev.ContainerStarted)}

    def order(note: Note[Any]) -> tuple[Micros, int, bool]:
        """A container that fails from its first instant is recorded as failing before it is recorded as started."""
        start = starts.get((note.fact.task, note.at), 0) if type(note.fact) is ev.ContainerFailing else 0
        return note.at, max(note.seq, start), start > note.seq

    groups = _group_by_window(sorted(notes, key=order), trace)
    line_counts = Counter(map(_key_of, groups))
    most = MAX_SIMILAR_LINES if len(groups) <= MAX_LINES else 2

    def is_frequent(group: NoteGroup[Any]) -> bool:
        return group.is_repeat and line_counts[_key_of(group)] > most and group.kind not in _BEGIN_AN_EPISODE

    lines = []
    for are_frequent, series in groupby(groups, is_frequent):
        consecutive = list(series)
        lines += _summed_up(consecutive) if are_frequent else consecutive
    return lines


def _key_of(group: NoteGroup[Any]) -> GroupKey:
    return group.kind, group.root, group.key


def _summed_up(series: list[NoteGroup[Any]]) -> list[NoteGroup[Any]]:
    """Return one line for consecutive lines, if each of their kinds occurs twice on average."""
    by_key = group_by(series, _key_of)
    if len(series) < 2 * len(by_key):
        return series
    first, *others = (
        NoteGroup([note for group in groups for note in group.notes], is_repeat=True) for groups in by_key.values()
    )
    first.between = [replace(other, is_part=True) for other in others]
    return [first]


def _group_by_window(notes: list[Note[Any]], trace: Trace) -> list[NoteGroup[Any]]:
    open_groups: dict[GroupKey, NoteGroup[Any]] = {}
    groups: list[NoteGroup[Any]] = []
    holders: dict[int, NoteGroup[Any] | None] = {0: None}
    last_positions: dict[str, int] = {}  # of the last line about each replica or log
    entry_at = leader_change_at = 0
    for note in notes:
        kind = type(note.fact)
        if kind in _BEGIN_AN_EPISODE:
            entry_at = note.at
        elif kind in (ev.BecameLeader, ev.SteppedDown):
            leader_change_at = note.at
        episode = max(entry_at, leader_change_at) if issubclass(kind, NodeNote | ev.BecameCandidate) else entry_at
        key = (kind, note.root, note.key)
        group = open_groups.get(key)
        cause = None if kind is MissedDeadline else _holder_of(note.seq, trace, holders)
        subject = _subject_of(note, trace)
        earliest = max(cause.position if cause else 0, last_positions.get(subject, 0))
        if group is not None and group.position >= earliest and note.at - group.at <= _window(group, episode):
            group.notes.append(note)
        else:
            group = NoteGroup([note], is_repeat=group is not None, episode=episode, position=len(groups))
            open_groups[key] = group
            groups.append(group)
        if kind is LogOverwrite:
            continue  # it is the result of a catch-up, whose line holds the event and takes the further entries
        if subject:
            last_positions[subject] = group.position
        if cause is not None and cause is not group:
            cause.has_effects = True
        if note.is_about_its_event(trace):
            holders[note.seq] = group
    return groups


def _subject_of(note: Note[Any], trace: Trace) -> str:
    """Return the replica or the Raft log that the note is about. Its lines keep their order, even without a cause."""
    if not note.is_about_its_event(trace):
        return ""
    event = trace[note.seq].event
    if type(event) in (ev.EntriesAppended, ev.SnapshotInstalled):
        return f"the log of {event.node}"
    return str(getattr(event, "name", ""))


def _holder_of(seq: int, trace: Trace, holders: dict[int, NoteGroup[Any] | None]) -> NoteGroup[Any] | None:
    """Return the line that holds this event, or else its nearest cause. `holders` remembers the answers."""
    visited = []
    while seq not in holders:
        visited.append(seq)
        seq = trace[seq].cause
    holders.update(dict.fromkeys(visited, holders[seq]))
    return holders[seq]


def _window(group: NoteGroup[Any], episode: Micros) -> Micros:
    """Return how long after its first note a line takes further ones."""
    is_in_update_or_loop = group.kind in (TaskStarted, TaskStopped) and (group.root or group.key)
    if group.has_effects or group.episode != episode or is_in_update_or_loop:
        return DEFAULT_WINDOW
    window = WINDOW_BY_KIND.get(group.kind, DEFAULT_WINDOW)
    return max(window, REPEAT_WINDOW_BY_KIND.get(group.kind, 0)) if group.is_repeat else window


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
