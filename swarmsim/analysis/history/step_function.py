"""Represents a value that changes at discrete points in simulated time, and periods of that time."""

from bisect import bisect_left, bisect_right
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any, NamedTuple

from swarmsim.api.values import Micros

#: The end of a period that is not over when the run ends.
FOREVER: Micros = 1 << 62


class Period(NamedTuple):
    since: Micros
    until: Micros

    @property
    def length(self) -> Micros:
        return self.until - self.since


def merge_periods(periods: Iterable[Period], max_gap: Micros = 0) -> list[Period]:
    """Return the periods in order, with those joined that overlap or are at most `max_gap` apart."""
    merged: list[Period] = []
    for period in sorted(periods):
        if merged and period.since - merged[-1].until <= max_gap:
            merged[-1] = Period(merged[-1].since, max(merged[-1].until, period.until))
        else:
            merged.append(period)
    return merged


def subtract_periods(periods: Iterable[Period], holes: Sequence[Period]) -> Iterator[Period]:
    """Yield the parts of the periods that are outside the holes. The holes must be in order, and must not overlap."""
    for since, until in periods:
        first = bisect_right(holes, since, key=lambda hole: hole.until)
        for hole in holes[first : bisect_left(holes, until, key=lambda hole: hole.since)]:
            if since < hole.since:
                yield Period(since, hole.since)
            since = hole.until
        if since < until:
            yield Period(since, until)


def clip_periods(periods: Sequence[Period], window: Period) -> Iterator[Period]:
    """Yield the parts of the periods that are inside the window. They must be in order, and must not overlap."""
    first = bisect_right(periods, window.since, key=lambda period: period.until)
    for since, until in periods[first : bisect_left(periods, window.until, key=lambda period: period.since)]:
        yield Period(max(since, window.since), min(until, window.until))


def period_at(periods: Sequence[Period], at: Micros) -> Period | None:
    """Return the period that contains the time. The periods must be in order, and must not overlap."""
    count = bisect_right(periods, at, key=lambda period: period.since)
    return periods[count - 1] if count and at < periods[count - 1].until else None


class StepFunction[T]:
    """A piecewise constant value from 0 s on. Of several changes in one microsecond, only the last is kept."""

    __slots__ = ("times", "values")

    def __init__(self, start: T) -> None:
        self.times: list[Micros] = [0]
        self.values: list[T] = [start]

    def put(self, at: Micros, value: T) -> None:
        """Set the value from `at` on."""
        values = self.values
        if self.times[-1] == at:
            values[-1] = value
            if len(values) > 1 and values[-2] == value:
                del values[-1], self.times[-1]
        elif values[-1] != value:
            self.times.append(at)
            values.append(value)

    @property
    def now(self) -> T:
        return self.values[-1]

    def at(self, time: Micros) -> T:
        """Return the value at the end of the microsecond `time`."""
        return self.values[max(0, bisect_right(self.times, time) - 1)]

    def spans(self, start: Micros, end: Micros) -> Iterator[tuple[Micros, Micros, T]]:
        """Yield (since, until, value) for each period of constant value, in order and clipped to [start, end)."""
        i = max(0, bisect_right(self.times, start) - 1)
        while i < len(self.times) and start < end:
            until = min(self.times[i + 1] if i + 1 < len(self.times) else end, end)
            if until > start:
                yield start, until, self.values[i]
                start = until
            i += 1


def joint_spans(
    start: Micros, end: Micros, *functions: StepFunction[Any]
) -> Iterator[tuple[Micros, Micros, tuple[Any, ...]]]:
    """Yield (since, until, values) for each period in [start, end) in which none of the functions changes."""
    indexes = [max(0, bisect_right(f.times, start) - 1) for f in functions]
    changes = (f.times[bisect_right(f.times, start) : bisect_left(f.times, end)] for f in functions)
    times = sorted({start}.union(*changes))
    for at, until in zip(times, [*times[1:], end], strict=True):
        for i, f in enumerate(functions):
            while indexes[i] + 1 < len(f.times) and f.times[indexes[i] + 1] <= at:
                indexes[i] += 1
        if at < until:
            yield at, until, tuple(f.values[index] for f, index in zip(functions, indexes, strict=True))


def running_total(changes: Mapping[Micros, int]) -> StepFunction[int]:
    """Return a count that starts at 0, and changes by the given amount at each time."""
    total = StepFunction(0)
    for at in sorted(changes):
        total.put(at, total.now + changes[at])
    return total
