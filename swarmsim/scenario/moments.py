"""Moments: a DURATION, an anchor, or an anchor `+` DURATION (docs/scenarios.md#time).

`parse` reads the words; `Moments` knows the whole timeline, finds what an anchor means, and refuses circles, the `.end`
of what has none, and what is known to lie after `duration`. When a run is under way, `scenario.timeline` tells when an
anchor came.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import Any, Protocol

from ..api.values import Micros, format_duration, parse_duration, parse_times
from ..faults.base import format_times

STEADY = "steady"
_ANCHOR = re.compile(r"[A-Za-z][\w-]*(?:\.end)?")
_SUM = re.compile(r"\s*(?P<anchor>[^+\s]+)\s*(?:(?P<sign>\+)\s*(?P<rest>.*\S)?\s*)?")


class ByOption(str):
    """The name of an entry that an option adds, `--crash`: no anchor of the file means it by its verb."""

    __slots__ = ()


@dataclass(frozen=True)
class Moment:
    """`anchor` None: counted from 0s. `low` and `high` differ where TIMES stand for the DURATION."""

    anchor: str | None
    low: Micros = 0
    high: Micros = 0

    @property
    def entry(self) -> str | None:
        """The name of the entry it hangs on, without `.end`; None for `steady` and plain durations."""
        if self.anchor is None or self.anchor == STEADY:
            return None
        return self.anchor.removesuffix(".end")

    @property
    def at_end(self) -> bool:
        return self.anchor is not None and self.anchor.endswith(".end")

    def __str__(self) -> str:
        times = format_times((self.low, self.high))
        if self.anchor is None:
            return times
        return f"{self.anchor} + {times}" if self.high else self.anchor


def parse(value: Any, *, times: bool = False) -> Moment:
    """Read a moment; `times` where a range may stand for the DURATION (in `at`)."""
    if not isinstance(value, str):
        hint = f"{value}s" if isinstance(value, int) and not isinstance(value, bool) and value >= 0 else "10s"
        raise ValueError(f"`{value}` is not a valid time; write a duration with a unit, such as {hint}, or an anchor")
    if value[:1].isdigit() or value[:1] in "-.":
        return Moment(None, *_offset(value, times))
    found = _SUM.fullmatch(value)
    if found is None or not _ANCHOR.fullmatch(found["anchor"]):
        raise ValueError(
            f"`{value}` is not a valid time; write 10s, an anchor (steady, crash, crash.end), or an anchor + 5s"
        )
    if not found["sign"]:
        return Moment(found["anchor"])
    if not found["rest"]:
        raise ValueError(f"`{value}` ends with a plus; write {found['anchor']} + 5s")
    return Moment(found["anchor"], *_offset(found["rest"], times))


def _offset(text: str, times: bool) -> tuple[Micros, Micros]:
    if times:
        low, high = parse_times(text)
        return low, high
    if ".." in text:
        raise ValueError(f"`{text}` is a range, but a single time is required; write one duration")
    micros = parse_duration(text)
    return micros, micros


class Placed(Protocol):
    """What `Moments` asks of a timeline's entry."""

    @property
    def label(self) -> str: ...

    @property
    def name(self) -> str | None: ...

    @property
    def verb(self) -> str: ...

    @property
    def at(self) -> Moment: ...

    @property
    def live(self) -> bool:
        """Was it recorded in a live simulation? Then its verb is not an anchor for it."""

    @property
    def repeats(self) -> str:
        """For a later batch or repetition of an entry, the label of the first one."""

    @property
    def lasts(self) -> tuple[Micros, Micros] | None:
        """A fault's `for`."""

    @property
    def what(self) -> Any:
        """The fault or the step."""

    @property
    def ends(self) -> bool:
        """Has it an end that an anchor may name? Steps are answered; a fault needs a `for`."""


class Moments:
    """All entries of a timeline, and what anchors mean among them."""

    def __init__(self, entries: Sequence[Placed], duration: Micros | None) -> None:
        self.entries = entries
        self.duration = duration
        self._by_name = {e.name: e for e in entries if e.name}
        self._by_label = {e.label: e for e in entries}
        self._by_verb: dict[str, list[Placed]] = {}
        for e in entries:
            if not isinstance(e.name, ByOption) and not e.live:
                self._by_verb.setdefault(e.verb, []).append(e)
        self._earliest: dict[str, Micros | None] = {}

    def find(self, anchor: str) -> Placed:
        """The entry that a name, or a verb that occurs once, means."""
        known = self._by_label.get(anchor)
        if known is not None:
            return known
        same = self._by_verb.get(anchor, [])
        if len(same) == 1:
            return same[0]
        if same:
            raise ValueError(
                f"`{anchor}` occurs {len(same)} times; give the entry that you mean a `name:` and refer to that name"
            )
        names = [*self._by_name, *dict.fromkeys(e.verb for e in self.entries)]
        raise ValueError(_unknown(anchor, names))

    def batches(self, moment: Moment) -> tuple[Moment, ...]:
        """Return the moment for each batch or repetition of its anchor, or nothing if the anchor is not repeated."""
        if moment.entry is None:
            return ()
        first = self.find(moment.entry).label
        later = [entry.label for entry in self.entries if entry.repeats == first]
        suffix = ".end" if moment.at_end else ""
        return tuple(replace(moment, anchor=label + suffix) for label in (first, *later)) if later else ()

    def check(self, moment: Moment, *, within: Micros = 0) -> None:
        """Raise `ValueError` where the moment cannot be: unknown anchor, no end, or after `duration`."""
        if moment.entry is not None:
            entry = self.find(moment.entry)
            if moment.at_end and not entry.ends:
                why = "is instantaneous" if entry.what.instant else "lasts until the end of the run; give it a `for:`"
                raise ValueError(f"`{moment.anchor}`: `{moment.entry}` has no end because it {why}")
        if self.duration is None:
            return
        earliest = self.earliest(moment)
        if earliest is not None and earliest > self.duration:
            # A plain moment is said once; what is added to an anchor is worth saying.
            at = "" if moment.anchor is None else f", not before {format_duration(earliest)}"
            raise ValueError(
                f"`{moment}` is after the end of the run{at}; duration is {format_duration(self.duration)}"
            )

    def earliest(self, moment: Moment, path: tuple[str, ...] = ()) -> Micros | None:
        """The earliest time that the moment can be, as far as the file tells; None for what cannot be known."""
        if moment.entry is None:
            return moment.low  # `steady` is at 0s or later
        try:
            entry = self.find(moment.entry)
        except ValueError:
            return None
        if entry.label in path:
            circle = [*path[path.index(entry.label) :], entry.label]
            raise ValueError(
                f"circular anchors: {' waits for '.join(circle)}; start one of these entries at a fixed time"
            )
        if entry.label not in self._earliest:
            self._earliest[entry.label] = self.earliest(entry.at, (*path, entry.label))
        begun = self._earliest[entry.label]
        if begun is None:
            return None
        lasts = entry.lasts[0] if moment.at_end and entry.lasts else 0
        return begun + lasts + moment.low

    def circle(self, entry: Placed) -> str:
        """Why the entry waits for itself, or ""."""
        try:
            self.earliest(entry.at, (entry.label,))
        except ValueError as error:
            return str(error)
        return ""


def _unknown(anchor: str, names: list[str]) -> str:
    from .words import did_you_mean, listed

    close = did_you_mean(anchor, [*names, STEADY])
    if close:
        return f"no timeline entry is called `{anchor}`; did you mean `{close}`?"
    if names:
        return f"no timeline entry is called `{anchor}`; the anchors are steady, {listed(names)}"
    return f"no timeline entry is called `{anchor}`; the timeline is empty"
