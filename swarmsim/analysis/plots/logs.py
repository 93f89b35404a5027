"""Draws a row for each server of the Raft group, with the entries of its log stacked by index over time.

An index has the same height in every row, so that logs are easy to compare. An entry's bar lasts from when the entry is
durable until it is overwritten or lost. Its color and label give its term. The bar is pale and hatched until the server
knows that the entry is committed, and solid once the server has applied it. A cross marks a server that applies a
different entry than another server did at that index. A triangle marks the loss of an entry that some server has
applied.

The entries that the servers start with at 0 s are drawn only where the run writes to the same indexes. Consecutive
entries with the same term and lifetime get one bar. A row is divided into levels. Each level shows one index, or a
range of indexes if they are treated the same or there is not enough room.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections.abc import Collection, Iterable, Iterator, Sequence
from typing import NamedTuple

from matplotlib.axes import Axes
from matplotlib.collections import PolyCollection
from matplotlib.colors import to_hex, to_rgb

from swarmsim.api.values import Micros
from ..history import History, TraceSource, read
from ..history.logs import CLASH, LOST, EntrySpan, LogAnomaly, LogHistories
from . import style
from .entries import entry_windows, shade_faults
from .lanes import OFF_KEY
from .names import short_names
from .steps import RESOLUTION, thin_out
from .style import BLUE, GREEN, INK, OFF, ORANGE, PALE, PURPLE, SKY, SMALL, VERMILLION, YELLOW, LegendKey, Props
from .time_axis import draw_time_axis, plot_end

#: In inches: `LEVEL_HEIGHT` is the usual height of one level, and `MAX_HEIGHT` the limit for all rows together.
LEVEL_HEIGHT, MAX_HEIGHT = 0.15, 4.2
#: In inches: a level needs `MIN_LEVEL_HEIGHT` to be visible, and `TEXT_HEIGHT` to hold a label.
MIN_LEVEL_HEIGHT, TEXT_HEIGHT = 0.03, 0.105
#: The fraction of a row that stays free above and below its log.
PADDING = 0.06
SCALE_SIZE = 6.5  # points
#: The colors of terms 2, 3, 4 and so on, starting with those that do not stand for a role in the panel above.
TERM_COLORS = (GREEN, PURPLE, YELLOW, SKY, BLUE, ORANGE)
#: The fraction of white that is mixed into a term's color. Even applied entries get some, to keep labels readable.
APPLIED_TINT, UNAPPLIED_TINT = 0.3, 0.8
HATCH_SHADE = 0.75  # the factor that darkens a term's color for hatches
UNAPPLIED_HATCH, SNAPSHOT_HATCH = "\\\\\\\\\\", "||||"
MARKERS = {
    CLASH: LegendKey("contradicts a committed entry", VERMILLION, marker="X"),
    LOST: LegendKey("loses a committed entry", YELLOW, marker="<"),
}
KEYS = {
    "unknown": LegendKey("term unknown", PALE),
    "not yet": LegendKey("not applied", PALE, hatch=UNAPPLIED_HATCH),
    "applied": LegendKey("applied", "#8C8C8C"),
    "snapshot": LegendKey("snapshot", "white", hatch=SNAPSHOT_HATCH),
}
MAX_VALUES = 4  # in one label
TITLE = "Logs: index and term"
Box = list[tuple[float, float]]
TimeSpan = tuple[Micros, Micros]


# ---- layout -----------------------------------------------------------------------------------------------


def merge_spans(spans: Iterable[EntrySpan], dot: Micros) -> list[EntrySpan]:
    """Merge spans with consecutive indexes that have the same term, and the same times to within a dot.

    `dot` is the time that one dot of the figure covers.
    """
    merged: list[EntrySpan] = []
    latest: dict[tuple[object, ...], int] = {}  # appearance -> position in `merged`
    for span in sorted(spans):
        applied = None if span.applied is None else span.applied // dot
        key = (span.term, span.snapshot, span.start // dot, span.until // dot, applied)
        position = latest.get(key)
        if position is not None and merged[position].last == span.first - 1 and not span.snapshot:
            merged[position] = merged[position]._replace(last=span.last)
        else:
            latest[key] = len(merged)
            merged.append(span)
    return merged


def level_ends(spans: Sequence[Sequence[EntrySpan]], lowest: int, limit: int) -> list[int]:
    """Return the last index of each level, lowest first. Consecutive indexes that never differ get one level.

    If that gives more than `limit` levels, the boundaries are thinned out evenly. Boundaries between terms are kept,
    unless there are too many of them.
    """
    ends = {span.last for server in spans for span in server} | {span.first - 1 for server in spans for span in server}
    all_ends = sorted(end for end in ends if end >= lowest)
    if len(all_ends) <= limit:
        return all_ends
    term_ends = sorted({end for server in spans for end in _term_boundaries(server) if end >= lowest} | {all_ends[-1]})
    if len(term_ends) > limit // 2:
        return _sample_evenly(all_ends, limit)
    return sorted({*term_ends, *_sample_evenly(all_ends, limit - len(term_ends))})


def _term_boundaries(spans: Sequence[EntrySpan]) -> Iterator[int]:
    """Yield the boundaries of each range of entries in one term: the index before the range, and its last index."""
    ranges: dict[tuple[int, bool], tuple[int, int]] = {}
    for span in spans:  # in order of their first index
        key = (span.term, span.snapshot)
        first, last = ranges.get(key, (span.first, span.first - 1))
        if span.first > last + 1:
            yield from (first - 1, last)
            first = span.first
        ranges[key] = first, max(last, span.last)
    for first, last in ranges.values():
        yield from (first - 1, last)


def _sample_evenly(ends: Sequence[int], limit: int) -> list[int]:
    """Return `limit` evenly spaced items of `ends`, including the last one."""
    return [ends[(i + 1) * len(ends) // limit - 1] for i in range(limit)]


class LogBar(NamedTuple):
    """A span of log entries, drawn on the levels from `low` to `high`."""

    low: int
    high: int
    span: EntrySpan


def make_bars(spans: Sequence[EntrySpan], ends: Sequence[int], lowest: int) -> list[LogBar]:
    """Return the bars for one log. A level with several entries shows its last one, which implies the earlier ones."""
    result = []
    low = 0
    ranges: dict[int, tuple[int, int]] = {}  # term -> first and last index of its current consecutive range
    for span in spans:  # in order of their first index
        first, last = ranges.get(span.term, (span.first, span.last))
        if span.first > last + 1:  # after a gap, a new range starts
            first = span.first
        ranges[span.term] = first, max(last, span.last)
        while low < len(ends) and ends[low] < span.first:
            low += 1
        high = bisect_right(ends, span.last, lo=low)
        if high > low:
            level_start = ends[low - 1] + 1 if low else lowest
            result.append(LogBar(low, high - 1, span._replace(first=max(first, level_start))))
    return result


class LogLayout(NamedTuple):
    """Everything that the panel draws."""

    bars: dict[str, list[LogBar]]
    marks: list[LogAnomaly]
    #: The last index of each level.
    ends: list[int]
    #: The first index of the lowest level.
    lowest: int
    terms: dict[str, set[int]]  # the terms in each server's log, including those that no bar shows


def lay_out_logs(history: History, end: Micros) -> LogLayout:
    reader = history.logs if end == history.end else LogHistories(history.trace, end)
    dot = max(1, end // RESOLUTION)
    spans = {name: merge_spans(log.spans, dot) for name, log in reader.logs.items()}
    lowest = reader.lowest_index
    if lowest is None:
        return LogLayout({name: [] for name in spans}, [], [], 1, {})
    limit = max(4, round(_max_row_height(len(spans)) / MIN_LEVEL_HEIGHT))
    ends = level_ends(list(spans.values()), lowest, limit)
    server_bars = {name: make_bars(log_spans, ends, lowest) for name, log_spans in spans.items()}
    terms = {name: {span.term for span in log_spans if span.last >= lowest} - {0} for name, log_spans in spans.items()}
    return LogLayout(server_bars, reader.anomalies, ends, lowest, terms)


def _max_row_height(servers: int) -> float:
    return max(0.12, min(1.4, MAX_HEIGHT / max(1, servers)))


def logs_height(layout: LogLayout) -> float:
    """Return the height of the panel in inches."""
    if not layout.ends:
        return 0.4
    row = min(max(0.3, LEVEL_HEIGHT * len(layout.ends) + 0.04), _max_row_height(len(layout.bars)))
    return max(1, len(layout.bars)) * row


# ---- drawing ----------------------------------------------------------------------------------------------


@style.styled
def logs(
    trace: TraceSource,
    axes: Axes | None = None,
    end: float | None = None,
    labels: bool = True,
    *,
    ax: Axes | None = None,
) -> Axes:
    """Plot each server's log entries over time, by index and term, and show which of them it has applied."""
    history = read(trace)
    until = plot_end(history, end)
    layout = lay_out_logs(history, until)
    axes = style.panel_axes(axes or ax, logs_height(layout))
    draw_time_axis(axes, history, until, labels)
    shade_faults(axes, entry_windows(history, until))
    if not layout.ends:
        style.draw_placeholder(axes, "no log entries in this run")
        style.draw_header(axes, TITLE)
        return axes
    names = short_names(history)
    scale_width = max(style.text_width(text, SCALE_SIZE) for text in _level_labels(layout)) + 0.06
    style.set_up_rows(axes, [names.get(name, name) for name in layout.bars], scale_width)
    style.draw_row_lines(axes, len(layout.bars))
    _draw_bars(axes, layout)
    off = {name: _off_periods(history, name, until) for name in layout.bars}
    for row, (name, row_bars) in enumerate(layout.bars.items()):
        _draw_scale(axes, row, layout)
        _gray_out(axes, row, off[name])
        markers = [marker for marker in layout.marks if marker.server == name]
        labeled = False
        for bar in _bars_to_label(row_bars, _level_height(axes, layout), round(_us_per_inch(axes))):
            marker_times = {marker.at for marker in markers if bar.span.first <= marker.first <= bar.span.last}
            labeled |= _draw_label(axes, row, layout, bar, off[name], marker_times, _values(history, name, bar.span))
        if not history.is_raft_only:
            labeled |= _label_thin_tail(axes, row, layout, row_bars)
        if not labeled:
            _draw_term_summary(axes, row, layout, name)
    _draw_markers(axes, layout, until)
    style.draw_header(axes, TITLE, _legend_keys(layout, any(off.values())))
    return axes


def _legend_keys(layout: LogLayout, has_off_periods: bool) -> list[LegendKey]:
    spans = [bar.span for row_bars in layout.bars.values() for bar in row_bars]
    used = {
        "unknown": any(not span.term for span in spans),
        "not yet": any(span.term and span.applied != span.start for span in spans),
        "applied": any(span.term and span.applied is not None for span in spans),
        "snapshot": any(span.snapshot for span in spans),
    }
    marker_kinds = {marker.kind for marker in layout.marks}
    terms: dict[str, list[str]] = {}  # by color, because the colors repeat
    for term in sorted({span.term for span in spans} - {0}):
        terms.setdefault(term_color(term, solid=True), []).append(str(term))
    return [
        *(LegendKey(style.truncate(f"term {', '.join(same)}", 0.8, SMALL), color) for color, same in terms.items()),
        *(key for kind, key in KEYS.items() if used[kind]),
        *([OFF_KEY] if has_off_periods else []),
        *(key for kind, key in MARKERS.items() if kind in marker_kinds),
    ]


def _off_periods(history: History, name: str, end: Micros) -> list[TimeSpan]:
    node = history.nodes.by_name.get(name)
    return [(start, until) for start, until, on in node.on.spans(0, end) if not on] if node is not None else []


def term_color(term: int, solid: bool) -> str:
    """Return a term's color, which is the same in all figures. Unless `solid`, it is the paler shade."""
    if not term:
        return PALE
    white = APPLIED_TINT if solid else UNAPPLIED_TINT
    red, green, blue = (white + (1 - white) * part for part in to_rgb(TERM_COLORS[(term - 2) % len(TERM_COLORS)]))
    return to_hex((red, green, blue))


def _level_y(layout: LogLayout, row: int, level: float) -> float:
    """Return the y position of the lower edge of a level in a row."""
    return row + 1 - PADDING - (1 - 2 * PADDING) * level / len(layout.ends)


def _level_height(axes: Axes, layout: LogLayout) -> float:
    """Return the height of one level in inches."""
    return style.row_height(axes) * (1 - 2 * PADDING) / len(layout.ends)


def _draw_bars(axes: Axes, layout: LogLayout) -> None:
    """Draw the bars as one collection for each style, because a collection has only one hatch color."""
    shapes: dict[tuple[str, str, str], list[Box]] = {}
    for row, row_bars in enumerate(layout.bars.values()):
        for low, high, span in row_bars:
            bottom, top = _level_y(layout, row, low), _level_y(layout, row, high + 1)
            for solid, start, until in span.parts:
                if start < until:
                    shapes.setdefault(_bar_style(span, solid), []).append(_box(start, until, bottom, top))
    width = 0.6 if _level_height(axes, layout) >= TEXT_HEIGHT else 0.0  # on thin levels, edges would cross the labels
    for (face, edge, hatch), boxes in shapes.items():
        props: Props = {"facecolor": face, "edgecolor": edge, "hatch": hatch or None, "linewidth": width}
        axes.add_collection(PolyCollection(boxes, zorder=2, **props), autolim=False)


def _bar_style(span: EntrySpan, solid: bool) -> tuple[str, str, str]:
    """Return the face color, edge color and hatch of a bar."""
    face = term_color(span.term, solid)
    if solid or not span.term:
        return face, INK, SNAPSHOT_HATCH if span.snapshot else ""
    red, green, blue = to_rgb(TERM_COLORS[(span.term - 2) % len(TERM_COLORS)])
    return face, to_hex((HATCH_SHADE * red, HATCH_SHADE * green, HATCH_SHADE * blue)), UNAPPLIED_HATCH


def _box(start: Micros, until: Micros, bottom: float, top: float) -> Box:
    return [(start / 1e6, bottom), (start / 1e6, top), (until / 1e6, top), (until / 1e6, bottom)]


def _gray_out(axes: Axes, row: int, off: Sequence[TimeSpan]) -> None:
    """Gray out a log while its host is off: the log is on the disk, but nothing reads it."""
    spans = [(start / 1e6, (until - start) / 1e6) for start, until in off]
    if spans:
        axes.broken_barh(spans, (row, 1), facecolor=OFF, alpha=0.75, linewidth=0, zorder=3)


def _level_labels(layout: LogLayout) -> list[str]:
    """Return the index or range of indexes of each level, lowest first."""
    firsts = [layout.lowest, *(end + 1 for end in layout.ends[:-1])]
    return [str(a) if a == b else f"{a}–{b}" for a, b in zip(firsts, layout.ends, strict=True)]


def _draw_scale(axes: Axes, row: int, layout: LogLayout) -> None:
    """Label the left edge with all indexes, or with the lowest and the highest if the levels are thin."""
    labels = dict(enumerate(_level_labels(layout)))
    if _level_height(axes, layout) < TEXT_HEIGHT * 0.9:
        low, high = str(layout.lowest), str(layout.ends[-1])
        labels = {0: low, len(labels) - 1: high} if style.row_height(axes) > 2.4 * TEXT_HEIGHT else {}
    margin = TEXT_HEIGHT / 2 / style.row_height(axes)  # keeps the labels inside their row
    for level, text in labels.items():
        y = min(max(_level_y(layout, row, level + 0.5), row + margin), row + 1 - margin)
        style.draw_scale_label(axes, y, text, SCALE_SIZE)


# ---- labels on bars ---------------------------------------------------------------------------------------


def _bars_to_label(row_bars: Sequence[LogBar], level_height: float, min_duration: Micros) -> list[LogBar]:
    """Return the bars that are high enough for a label. Thin bars of one term are stacked to make room."""
    if level_height >= TEXT_HEIGHT:
        return list(row_bars)
    stacks: list[LogBar] = []
    for bar in sorted(row_bars, key=lambda bar: (bar.span.term, bar.low, bar.span.start)):
        stacked = _stack_bars(stacks[-1], bar, min_duration) if stacks else None
        if stacked is None:
            stacks.append(bar)
        else:
            stacks[-1] = stacked
    return [bar for bar in stacks if (bar.high - bar.low + 1) * level_height >= TEXT_HEIGHT]


def _stack_bars(a: LogBar, b: LogBar, min_duration: Micros) -> LogBar | None:
    """Combine two adjacent, similar bars over the time they have in common, or return None.

    That time must be at least `min_duration`, and at least half the length of each bar.
    """
    lower, upper = a.span, b.span
    start, until = max(lower.start, upper.start), min(lower.until, upper.until)
    same_state = (lower.applied is None) == (upper.applied is None)
    similar = lower.term == upper.term and same_state and not lower.snapshot and not upper.snapshot
    long_enough = until - start >= max(min_duration, (lower.until - lower.start) / 2, (upper.until - upper.start) / 2)
    if not similar or not long_enough or b.low != a.high + 1:
        return None
    applied = None if lower.applied is None or upper.applied is None else max(lower.applied, upper.applied, start)
    return LogBar(a.low, b.high, EntrySpan(lower.first, upper.last, lower.term, start, until, applied))


def _values(history: History, name: str, span: EntrySpan) -> str:
    """Return the values that were proposed for the entries of a span, or "" if it has none or too many to show."""
    if span.snapshot or span.last - span.first >= MAX_VALUES:
        return ""
    values = history.proposed_values.log[name].at(max(span.start, span.until - 1))
    return ", ".join(style.truncate(values[i], 1.0, SMALL) for i in range(span.first, span.last + 1) if i in values)


def _draw_label(
    axes: Axes,
    row: int,
    layout: LogLayout,
    bar: LogBar,
    off: Sequence[TimeSpan],
    markers_at: Collection[Micros],
    values: str,
) -> bool:
    """Label the unapplied and the applied part of a bar, and return whether any label fit.

    The bare term number is used only if no longer label fits.
    """
    middle = _level_y(layout, row, (bar.low + bar.high + 1) / 2)
    bare_term = [str(bar.span.term)] if bar.span.term else []
    choices = _label_choices(bar.span)
    if values:
        choices = [*(f"{values} ({text})" for text in choices), values]
    for texts in (choices, bare_term):
        labeled = False
        for solid, start, until in bar.span.parts:
            spot = _find_spot(axes, texts, (start, until), off, markers_at)
            if spot is not None:
                labeled = True
                axes.text(spot.x, middle, spot.text, **_text_props(bar.span, solid, spot.on))
        if labeled:
            return True
    return False


def _label_thin_tail(axes: Axes, row: int, layout: LogLayout, row_bars: Sequence[LogBar]) -> bool:
    """Write a label above the end of a log that is not applied and too thin for a label. Return whether it fit."""
    unapplied = [bar for bar in row_bars if bar.span.applied is None and bar.span.term]
    if not unapplied:
        return False
    longest = max(unapplied, key=lambda bar: bar.span.until - bar.span.start)
    until, level_height = longest.span.until, _level_height(axes, layout)
    above = (bar for bar in row_bars if bar.low >= longest.low and bar.span.start < until <= bar.span.until)
    top = max(above, key=lambda bar: bar.high)
    is_thin = (top.high - longest.low + 1) * level_height < TEXT_HEIGHT
    has_room = (len(layout.ends) - top.high - 1) * level_height > 1.3 * TEXT_HEIGHT
    texts = [f"{text}: not applied" for text in _label_choices(longest.span._replace(last=top.span.last))]
    spot = _find_spot(axes, texts, (top.span.start, until), [], ())
    if spot is None or not is_thin or not has_room or top.span.term != longest.span.term:
        return False
    axes.text(spot.x, _level_y(layout, row, top.high + 1), spot.text, size=SMALL, va="bottom", color=INK, zorder=4)
    return True


def _draw_term_summary(axes: Axes, row: int, layout: LogLayout, name: str) -> None:
    """Write the range of terms in the empty top left corner of a row, for a log whose bars have no room for labels."""
    terms = layout.terms[name]
    height = 1.3 * TEXT_HEIGHT / style.row_height(axes)
    if not terms or height > 1 - PADDING:
        return
    text = f"terms {min(terms)} to {max(terms)}" if len(terms) > 1 else f"term {min(terms)}"
    bottom = row + PADDING + height  # of the text; y grows downward
    bars_in_the_way = [bar for bar in layout.bars[name] if _level_y(layout, row, bar.high + 1) < bottom]
    free_until = min((bar.span.start for bar in bars_in_the_way), default=0)
    if style.text_width(text, SMALL) + 0.1 < free_until / _us_per_inch(axes):
        axes.text(0.05 * _us_per_inch(axes) / 1e6, row + PADDING + height / 2, text, size=SMALL, va="center", color=INK)


def _text_props(span: EntrySpan, solid: bool, on: bool) -> Props:
    props: Props = {"size": SMALL, "va": "center", "zorder": 4, "color": INK}
    if span.snapshot or not solid or not on:  # keep hatches from running through the text
        props["bbox"] = {"facecolor": term_color(span.term, solid) if on else OFF, "edgecolor": "none", "pad": 0.4}
    return props


class LabelSpot(NamedTuple):
    """The position and text of a label, and whether the host is on at that position."""

    x: float
    text: str
    on: bool


def _find_spot(
    axes: Axes, texts: Sequence[str], span: TimeSpan, off: Sequence[TimeSpan], markers_at: Collection[Micros]
) -> LabelSpot | None:
    """Return the longest label that fits, at its earliest position. Prefer the periods in which the host is on."""
    inch = _us_per_inch(axes)
    on_parts, off_parts = _split_by_power(span, off)
    for parts in (on_parts, off_parts):
        for text in texts:
            for start, until in parts:
                left, right = ((0.1 if edge in markers_at else 0.04) * inch for edge in (start, until))
                if until - start >= left + style.text_width(text, SMALL) * inch + right:
                    return LabelSpot((start + left) / 1e6, text, parts is on_parts)
    return None


def _us_per_inch(axes: Axes) -> float:
    """Return the number of microseconds that one inch of the time axis covers."""
    return round(axes.get_xlim()[1] * 1e6) / style.width_of(axes)


def _label_choices(span: EntrySpan) -> list[str]:
    """Return the possible labels for a span of entries, most informative first."""
    if not span.term:
        return []
    if span.snapshot:
        return [f"snapshot to {span.last}: term {span.term}", f"snapshot to {span.last}", f"to {span.last}"]
    indices = f"{span.first} to {span.last}" if span.last > span.first else str(span.first)
    return [f"index {indices}, term {span.term}", f"{indices}: term {span.term}", f"term {span.term}"]


def _split_by_power(span: TimeSpan, off: Sequence[TimeSpan]) -> tuple[list[TimeSpan], list[TimeSpan]]:
    """Split a span of time into the parts in which the host is on, and those in which it is off."""
    start, until = span
    on_parts, off_parts = [], []
    for off_start, off_end in off:
        if off_start < until and start < off_end:
            on_parts.append((start, off_start))
            off_parts.append((max(start, off_start), min(until, off_end)))
            start = off_end
    return [*on_parts, (start, until)], off_parts


def _draw_markers(axes: Axes, layout: LogLayout, end: Micros) -> None:
    """Draw the markers for conflicts and lost entries, skipping those that would be too close together."""
    for kind, key in MARKERS.items():
        for row, name in enumerate(layout.bars):
            by_time = {mark.at: mark for mark in reversed(layout.marks) if mark.server == name and mark.kind == kind}
            for at in thin_out(sorted(by_time), end, round(style.width_of(axes) * 12)):
                level = bisect_left(layout.ends, by_time[at].first)
                y = _level_y(layout, row, min(level, len(layout.ends) - 1) + 0.5)
                axes.plot([at / 1e6], [y], linestyle="", clip_on=False, zorder=5, **style.marker_props(key))
