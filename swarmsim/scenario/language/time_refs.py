"""Parses and validates references to points in time, such as `10s` or `crash.end + 5s` (docs/scenarios.md#time).

A reference is a duration, an anchor, or an anchor plus a duration. An *anchor* is `steady` (the swarm has first
converged) or the start or end of a timeline entry. `AnchorResolver` finds the entry that an anchor names. It rejects
cycles, the `.end` of an entry that never ends, and times after `duration`. During a run, `runner.timeline` determines
the actual times.
"""

import re
from collections.abc import Sequence
from dataclasses import replace
from typing import Any, NamedTuple, Protocol

from swarmsim.api.grouping import group_by, group_pairs
from swarmsim.api.records import dataclass
from swarmsim.api.values import (
    TEN_YEARS,
    Micros,
    format_duration,
    format_times,
    is_integer,
    parse_duration,
    parse_duration_range,
)
from swarmsim.text import format_names, suggest
from ..moment import Moment

STEADY = "steady"
_ANCHOR = re.compile(r"[A-Za-z][\w-]*(?:\.end)?")
#: Matches `crash` and `crash + 5s`, and also `crash +`, which gets an error message of its own.
_ANCHOR_WITH_OFFSET = re.compile(r"\s*(?P<anchor>[^+\s]+)\s*(?:(?P<sign>\+)\s*(?P<rest>.*\S)?\s*)?")


class OptionEntryName(str):
    """The name of an entry that an option such as `--crash` adds. The anchor `crash` never refers to such an entry."""

    __slots__ = ()


@dataclass(frozen=True)
class TimeRef:
    """A point in time: an offset from an anchor, or from 0s if `anchor` is None.

    `low` and `high` differ if the offset is a range, from which each run picks a random value.
    """

    anchor: str | None
    low: Micros = 0
    high: Micros = 0

    @property
    def entry(self) -> str | None:
        """The name of the entry that the anchor refers to, without `.end`; None for `steady` and plain durations."""
        if self.anchor is None or self.anchor == STEADY:
            return None
        return self.anchor.removesuffix(".end")

    @property
    def at_end(self) -> bool:
        return self.anchor is not None and self.anchor.endswith(".end")

    def plus(self, low: Micros, high: Micros) -> TimeRef:
        return TimeRef(self.anchor, self.low + low, self.high + high)

    def __str__(self) -> str:
        times = format_times((self.low, self.high))
        if self.anchor is None:
            return times
        return f"{self.anchor} + {times}" if self.high else self.anchor


def parse(value: Any, *, allow_range: bool = False) -> TimeRef:
    """Parse a time reference. With `allow_range`, which is used for `at`, the offset may be a range."""
    if not isinstance(value, str):
        hint = f"{value}s" if is_integer(value) and value >= 0 else "10s"
        raise ValueError(f"`{value}` is not a valid time; write a duration with a unit, such as {hint}, or an anchor")
    if value[:1].isdigit() or value[:1] in "-.":
        return TimeRef(None, *_parse_offset(value, allow_range))
    match = _ANCHOR_WITH_OFFSET.fullmatch(value)
    if match is None or not _ANCHOR.fullmatch(match["anchor"]):
        raise ValueError(
            f"`{value}` is not a valid time; write 10s, an anchor (steady, crash, crash.end), or an anchor + 5s"
        )
    if not match["sign"]:
        return TimeRef(match["anchor"])
    if not match["rest"]:
        raise ValueError(f"`{value}` ends with a plus; write {match['anchor']} + 5s")
    return TimeRef(match["anchor"], *_parse_offset(match["rest"], allow_range))


def _parse_offset(text: str, allow_range: bool) -> tuple[Micros, Micros]:
    if allow_range:
        return parse_duration_range(text)
    if ".." in text:
        raise ValueError(f"`{text}` is a range, but a single time is required; write one duration")
    micros = parse_duration(text)
    return micros, micros


class RunbookStep(NamedTuple):
    """The place of an entry in the `for_each` from which it was expanded."""

    runbook: str | None  # the `name` of the entry with `for_each`
    number: int  # its index in `do`
    order: float = 0  # less than 1, and larger for each further entry of the same runbook
    round: int | None = None  # counted from 0, if the runbook has `repeat`
    turn: tuple[str, ...] = ()  # the nodes that `each` stands for
    ends_turn: bool = False

    @property
    def round_name(self) -> str:
        """The anchor of its round, or "" if the runbook has no name."""
        return f"{self.runbook}-{self.round + 1}" if self.runbook and self.round else self.runbook or ""


def entry_path(index: int, step: RunbookStep | None) -> tuple[Any, ...]:
    """Return the keys that lead to an entry in its file."""
    return ("timeline", index) if step is None else ("timeline", index, "do", step.number)


class Anchorable(Protocol):
    """The attributes of a timeline entry that `AnchorResolver` needs."""

    @property
    def label(self) -> str: ...

    @property
    def name(self) -> str | None: ...

    @property
    def verb(self) -> str: ...

    @property
    def at(self) -> TimeRef: ...

    @property
    def index(self) -> int: ...

    @property
    def step(self) -> RunbookStep | None: ...

    @property
    def rate(self) -> object: ...

    @property
    def live(self) -> bool:
        """True if the entry was recorded in a live simulation. An anchor then cannot refer to it by its verb."""

    @property
    def repeats(self) -> str:
        """The label of the first entry, if this is a later batch or repetition."""

    @property
    def duration_range(self) -> tuple[Micros, Micros] | None:
        """The range of a fault's `for`."""

    @property
    def action(self) -> Any:
        """The fault or the step."""

    @property
    def has_end(self) -> bool:
        """True if it ends by itself, as every step does, and a fault with a `for`."""


class AnchorResolver:
    """An index of a timeline's entries, which resolves anchors and validates time references."""

    def __init__(self, entries: Sequence[Anchorable], duration: Micros | None) -> None:
        self.entries = entries
        self.duration = duration
        self._by_name = {e.name: e for e in entries if e.name}
        self._by_label = {e.label: e for e in entries}
        from_file = (e for e in entries if not isinstance(e.name, OptionEntryName) and not e.live)
        self._by_verb = group_by((e for e in from_file if e.verb != Moment.verb), lambda e: e.verb)
        self._later_repetitions = group_by((e for e in entries if e.repeats), lambda e: e.repeats)
        #: The steps of each round of the runbooks that have a name.
        self.runbooks = group_pairs((e.step.round_name, e) for e in entries if e.step and e.step.runbook)
        self._earliest: dict[str, Micros] = {}

    def find(self, anchor: str) -> Anchorable:
        """Return the entry that has this label, or the only entry that has this verb. `.end` may follow.

        `NAME-1` is the first repetition of `NAME`. A runbook begins with its first entry, and ends with its last.
        """
        at_end, anchor = anchor.endswith(".end"), anchor.removesuffix(".end")
        if steps := self.steps_of(anchor):
            return steps[-1 if at_end else 0]
        entry = self._by_label.get(anchor) or self._by_label.get(anchor.removesuffix("-1"))
        if entry is not None:
            return entry
        matches = self._by_verb.get(anchor, [])
        if len(matches) == 1 and matches[0].rate:
            raise ValueError(f"`{anchor}` has a rate and a name; write `{matches[0].label}`")
        if len(matches) == 1:
            return matches[0]
        if matches:
            raise ValueError(
                f"`{anchor}` occurs {len(matches)} times; give the entry that you mean a `name:` and refer to that name"
            )
        names = [*self.runbooks, *self._by_name, *dict.fromkeys(e.verb for e in self.entries if e.verb != Moment.verb)]
        raise ValueError(_unknown_anchor_message(anchor, names))

    def steps_of(self, name: str) -> list[Anchorable]:
        """Return the entries of a runbook's round, or [] if this is the name of something else."""
        return self.runbooks.get(
            name if name in self.runbooks or name in self._by_label else name.removesuffix("-1"), []
        )

    def awaited(self, anchor: str) -> list[str]:
        """Return the labels of the entries that an anchor waits for. The end of a round is that of all its turns."""
        steps = self.steps_of(anchor.removesuffix(".end")) if anchor.endswith(".end") else []
        return [entry.label for entry in steps if entry.step and entry.step.ends_turn] or [self.find(anchor).label]

    def repetitions(self, name: str) -> list[str]:
        """Return the labels of all batches or repetitions if this is the bare name of a repeated entry, or else []."""
        if name in self.runbooks:
            rounds = [key for key, (first, *_) in self.runbooks.items() if first.step and first.step.runbook == name]
            return rounds if len(rounds) > 1 else []
        later = self._later_repetitions.get(name)
        return [name, *(entry.label for entry in later)] if later else []

    def in_batch(self, name: str, batch: str) -> str:
        """Return the label that `name` stands for in the repetition `batch` of the same entry or runbook."""
        entry, other = self.find(name), self.find(batch)
        if entry.index != other.index or not other.repeats or name not in self._later_repetitions:
            return entry.label
        return name + other.label.removeprefix(other.repeats)

    def batches(self, time_ref: TimeRef) -> tuple[TimeRef, ...]:
        """Return a reference for each batch or repetition of the anchor, or () if the anchor is not repeated."""
        if time_ref.entry is None:
            return ()
        self.find(time_ref.entry)  # raises if it is unknown
        suffix = ".end" if time_ref.at_end else ""
        return tuple(replace(time_ref, anchor=label + suffix) for label in self.repetitions(time_ref.entry))

    def check(self, time_ref: TimeRef) -> None:
        """Raise `ValueError` if the anchor is unknown or has no end, or if the time is after the run."""
        if time_ref.entry is not None:
            entry = self.find(str(time_ref.anchor))
            if time_ref.at_end and not self._may_end(entry):
                is_instant = entry.action.is_instant
                reason = "is instantaneous" if is_instant else "lasts until the end of the run; give it a `for:`"
                name = entry.label if time_ref.entry in self.runbooks else time_ref.entry
                raise ValueError(f"`{time_ref.anchor}`: `{name}` has no end because it {reason}")
        earliest = self.earliest(time_ref) or 0
        if self.duration is None and earliest > TEN_YEARS:
            raise ValueError(f"this is not before {format_duration(earliest)}, but a run lasts at most ten years")
        if self.duration is not None and earliest > self.duration:
            # Show the computed time only for an anchor; a plain duration is already in the message.
            at = "" if time_ref.anchor is None else f", not before {format_duration(earliest)}"
            raise ValueError(
                f"`{time_ref}` is after the end of the run{at}; duration is {format_duration(self.duration)}"
            )

    def _may_end(self, entry: Anchorable) -> bool:
        """Return False if the entry cannot end. Only the run shows whether a `recover` or `heal` names its nodes."""
        return entry.has_end or any(other.action.can_end(entry.action) for other in self.entries)

    def earliest(self, time_ref: TimeRef, waiting: tuple[str, ...] = ()) -> Micros | None:
        """Return the earliest possible time, or None if an anchor is unknown. Raise `ValueError` for a cycle.

        `waiting` has the labels of the entries whose start depends on this time.
        """
        delay = time_ref.low  # `steady` is at 0s or later
        delays: dict[str, Micros] = {}  # each entry on the way -> the shortest time from its start to the result
        while time_ref.entry is not None:  # a runbook can be too long for recursion
            try:
                entry = self.find(str(time_ref.anchor))
            except ValueError:
                return None
            if entry.label in waiting or entry.label in delays:
                raise ValueError(_cycle_message([*waiting, *delays], entry.label))
            if time_ref.at_end and entry.duration_range and entry.rate is None:
                delay += entry.duration_range[0]
            delays[entry.label] = delay
            time_ref = TimeRef(None, self._earliest[entry.label]) if entry.label in self._earliest else entry.at
            delay += time_ref.low
        self._earliest |= {label: delay - rest for label, rest in delays.items()}
        return delay

    def cycle_message(self, entry: Anchorable) -> str:
        """Return an error message if the entry's start depends on a cycle of anchors, and otherwise ""."""
        try:
            self.earliest(entry.at, (entry.label,))
        except ValueError as error:
            return str(error)
        return ""


def _cycle_message(chain: list[str], label: str) -> str:
    cycle = [*chain[chain.index(label) :], label]
    return f"circular anchors: {' waits for '.join(cycle)}; start one of these entries at a fixed time"


def _unknown_anchor_message(anchor: str, names: list[str]) -> str:
    hint = "the timeline is empty"
    if names:
        hint = f"the anchors are steady, {format_names(names)}, and the ends of entries, written as NAME.end"
    return f"no timeline entry is called `{anchor}`; {suggest(anchor, [*names, STEADY], hint)}"
