"""Reduces step functions (values that change at discrete times) to a figure's resolution, and outlines them.

A figure is about 1,000 dots wide. `downsample` drops changes that are less than one dot apart, so a crash loop of three
hours costs no more to draw than one of three minutes.
"""

from collections.abc import Iterable, Sequence
from typing import NamedTuple

from swarmsim.api.values import Micros

#: The maximum number of steps in a panel: one per dot, at 120 dots per inch.
RESOLUTION = 1000


def downsample[T](spans: Sequence[tuple[Micros, Micros, T]], end: Micros) -> list[tuple[Micros, Micros, T]]:
    """Merge the (start, end, value) spans that start within the same dot, keeping the last value."""
    width = max(1, end // RESOLUTION)
    kept: list[tuple[Micros, Micros, T]] = []
    for start, until, value in spans:
        if len(kept) > 1 and kept[-1][0] // width == start // width:  # the initial value is never merged away
            start, _, _ = kept.pop()
        kept.append((start, until, value))
    return kept


def thin_out(times: Iterable[Micros], end: Micros, dots: int) -> list[Micros]:
    """Divide the time axis into `dots` parts, and keep only the first of the times in each part."""
    kept: dict[int, Micros] = {}
    for at in times:
        kept.setdefault(at * dots // end, at)
    return list(kept.values())


def line_width(width: float, steps: int) -> float:
    """Return the width for a line with this many steps. A dense line is thinner, or it would cover the panel."""
    return width if steps < RESOLUTION / 4 else width / 4


def min_visible_time(end: Micros) -> Micros:
    """Return the duration that a state must exceed to be visible in a plot that ends at `end`."""
    return end // 200


class Slab(NamedTuple):
    """One rectangle of a filled step plot: from `low` to `high` during a span of time."""

    start: Micros
    until: Micros
    low: float
    high: float


def to_polygons(slabs: Iterable[Slab]) -> list[list[tuple[float, float]]]:
    """Convert slabs, in order of time, to polygons with x in seconds. Merge adjacent slabs, and drop flat ones."""
    groups: list[list[Slab]] = []
    for slab in slabs:
        if slab.low == slab.high:
            continue
        if groups and groups[-1][-1].until == slab.start and _slabs_overlap(groups[-1][-1], slab):
            groups[-1].append(slab)
        else:
            groups.append([slab])
    return [_outline(group) for group in groups]


def _slabs_overlap(a: Slab, b: Slab) -> bool:
    """Return whether the slabs overlap vertically. Merging slabs that touch only at a corner would give a bow tie."""
    return min(a.low, a.high) < max(b.low, b.high) and min(b.low, b.high) < max(a.low, a.high)


def _outline(group: list[Slab]) -> list[tuple[float, float]]:
    above = [(t / 1e6, slab.high) for slab in group for t in (slab.start, slab.until)]
    below = [(t / 1e6, slab.low) for slab in reversed(group) for t in (slab.until, slab.start)]
    return above + below
