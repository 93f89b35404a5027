"""Draws a strip for each service, with its serving tasks, its desired tasks, and the count in the store.

The store's count, which `docker service ls` shows, is often too high or too low for a while. For example, a dead node's
tasks stay RUNNING in the store until the node returns and reports them. The outages come from `history.downtime`. If
there are many services, only those that were under-replicated or changed get a strip, and the others are counted.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any, NamedTuple

from matplotlib.axes import Axes
from matplotlib.collections import PolyCollection

from swarmsim.api.values import Micros
from swarmsim.text import count_of, format_length
from ..checks.expectations.outage_summary import OutageSummary
from ..history import History, ServiceOutage, StepFunction, TraceSource, read
from ..history.downtime import Downtime, read_downtime
from ..history.services import ServiceHistory
from ..history.step_function import joint_spans
from . import style
from .entries import entry_windows, shade_faults
from .steps import Slab, downsample, line_width, min_visible_time, to_polygons
from .style import BLACK, GREEN, INK, ORANGE, PURPLE, SMALL, SOFT, VERMILLION, LegendKey, Props
from .time_axis import draw_time_axis, plot_end

MAX_STRIPS = 6
MAX_LABELS = 8  # a service with more outages gets one summary label
SERVING_FILL = "#BFE5D8"  # pale green, for serving tasks
UNREACHABLE_FILL = "#F7DFAA"  # pale orange, for tasks that serve on a node that is cut off
TOP_MARGIN = 0.16  # the fraction of a strip that stays free above the highest count
LABEL_SIZE, SCALE_SIZE = SMALL + 0.5, SMALL - 0.5
DOTTED, DASHED = (0, (1, 0.7)), (0, (3, 2))

SERVING_KEY = LegendKey("serving", SERVING_FILL, GREEN)
DESIRED_KEY = LegendKey("desired", BLACK, line=DASHED)
STORE_KEY = LegendKey("RUNNING in the store", PURPLE, line=DOTTED)
OUTAGE_KEY = LegendKey("under-replicated", "white", VERMILLION, hatch="//////")
UNREACHABLE_KEY = LegendKey("unreachable", UNREACHABLE_FILL, ORANGE)


class TaskCounts(NamedTuple):
    serving: int  # not counting unreachable tasks
    desired: int
    listed: int  # tasks whose state in the store is RUNNING
    unreachable: int = 0


Outages = Mapping[str, Sequence[ServiceOutage]]  # by service
CountSpan = tuple[Micros, Micros, TaskCounts]
CountToY = Callable[[float], float]  # maps a count to its y position in the service's row


def count_spans(service: ServiceHistory, unreachable: StepFunction[int], end: Micros) -> list[CountSpan]:
    spans = joint_spans(0, end, service.serving, service.desired, service.listed, unreachable)
    return [(a, b, TaskCounts(serving - cut, desired, listed, cut)) for a, b, (serving, desired, listed, cut) in spans]


def choose_services(
    services: Sequence[ServiceHistory], outages: Outages, limit: int = MAX_STRIPS
) -> list[ServiceHistory]:
    """Return the services that get a strip. If not all fit, prefer the largest outages, then the most scaling."""
    if len(services) <= limit:
        return list(services)
    lost_task_time = {s.name: sum(x.length * (x.desired - x.lowest) for x in outages[s.name]) for s in services}
    ranked = sorted(services, key=lambda s: (-lost_task_time[s.name], -len(s.desired.values)))
    kept = {s.name for s in ranked[: limit - 1]}
    return [s for s in services if s.name in kept]


def describe_others(services: Sequence[ServiceHistory], shown: Sequence[ServiceHistory], outages: Outages) -> str:
    """Summarize the services without a strip: `24 other services: never under-replicated`."""
    names = {s.name for s in shown}
    others = [s for s in services if s.name not in names]
    if not others:
        return ""
    affected = sum(bool(outages[s.name]) for s in others)
    summary = f"{affected} under-replicated at some time" if affected else "never under-replicated"
    return f"{count_of(len(others), 'other service')}: {summary}"


def replicas_height(services: int) -> float:
    """Return the height of the panel in inches, including a line for the services that have no strip."""
    shown = min(services, MAX_STRIPS)
    strip_height = {0: 0.4, 1: 1.5, 2: 1.0, 3: 0.8}.get(shown, 0.62)
    return max(1, shown) * strip_height if services <= MAX_STRIPS else (MAX_STRIPS - 1) * strip_height + 0.25


# ---- drawing ----------------------------------------------------------------------------------------------


@style.styled
def replicas(
    trace: TraceSource,
    axes: Axes | None = None,
    end: float | None = None,
    labels: bool = True,
    *,
    ax: Axes | None = None,
) -> Axes:
    """Plot each service's serving tasks, desired tasks, and tasks that are RUNNING in the store."""
    history = read(trace)
    until = plot_end(history, end)
    services = list(history.services.by_name.values())
    axes = style.panel_axes(axes or ax, replicas_height(len(services)))
    draw_time_axis(axes, history, until, labels)
    shade_faults(axes, entry_windows(history, until))
    downtimes = history.downtime if until == history.end else read_downtime(history, until)
    outages = {name: downtime.outages for name, downtime in downtimes.items()}
    shown = choose_services(services, outages)
    if not shown:
        style.draw_placeholder(axes, "no services in this run")
        style.draw_header(axes, "Services")
        return axes
    scale_width = max(style.text_width(str(_scale_max(s)), SCALE_SIZE) for s in shown) + 0.04
    style.set_up_rows(axes, [s.name for s in shown], scale_width)
    style.draw_row_lines(axes, len(shown))
    spans = [count_spans(service, history.without_route(service.name), until) for service in shown]
    for row, service in enumerate(shown):
        _draw_strip(axes, row, service, spans[row], outages[service.name], until)
        _draw_labels(axes, row, service, _outage_labels(history, service.name, outages[service.name]), until)
        if history.is_longer_unreachable(service.name):
            _label_unreachable(axes, row, history.unreachable[service.name], until)
    _draw_others(axes, describe_others(services, shown, outages), len(shown))
    keys = [SERVING_KEY, DESIRED_KEY]
    keys += [STORE_KEY] if any(_store_differs(service, until) for service in shown) else []
    keys += [OUTAGE_KEY] if any(outages[service.name] for service in shown) else []
    keys += [UNREACHABLE_KEY] if any(counts.unreachable for strip in spans for _, _, counts in strip) else []
    style.draw_header(axes, "Services: serving and desired tasks", keys)
    return axes


def _store_differs(service: ServiceHistory, end: Micros) -> bool:
    """Return whether the store's count differs from the real one for long enough to be visible."""
    counts = joint_spans(0, end, service.running, service.listed)
    return any(running != listed and b - a > min_visible_time(end) for a, b, (running, listed) in counts)


def _draw_others(axes: Axes, text: str, count: int) -> None:
    """Draw a line of text below the strips, about the services that have none."""
    if text:
        # Convert the text line's 0.25 inches to rows. `MAX_STRIPS + 1` gives the height of a panel that has this line.
        below = 0.25 / ((replicas_height(MAX_STRIPS + 1) - 0.25) / count)
        axes.set_ylim(count + below, 0)
        axes.axhline(count, color=SOFT, linewidth=0.6)
        axes.text(0.005, count + below / 2, text, transform=axes.get_yaxis_transform(), size=LABEL_SIZE, va="center")


def _draw_strip(
    axes: Axes, row: int, service: ServiceHistory, spans: list[CountSpan], outages: Sequence[ServiceOutage], end: Micros
) -> None:
    # The top of the scale: the largest of all counts, where the unreachable tasks are stacked on the serving ones.
    peak = max(1, *(max(*counts, counts.serving + counts.unreachable) for _, _, counts in spans))

    def y(number: float) -> float:
        return row + 1 - 0.06 - (1 - TOP_MARGIN - 0.06) * number / peak

    spans = downsample(spans, end)
    _fill(axes, [Slab(a, b, y(0), y(counts.serving)) for a, b, counts in spans], SERVING_FILL, "none")
    unreachable = [Slab(a, b, y(n.serving), y(n.serving + n.unreachable)) for a, b, n in spans if n.unreachable]
    _fill(axes, unreachable, UNREACHABLE_FILL, "none")
    _fill(axes, list(_missing_slabs(spans, outages, y)), "none", VERMILLION, "//////")
    if _store_differs(service, end):
        _draw_line(axes, [(a, b, y(counts.listed)) for a, b, counts in spans], PURPLE, DOTTED, 2.4)
    _draw_line(axes, [(a, b, y(counts.serving)) for a, b, counts in spans], GREEN, "-", 1.6)
    if not service.is_job:
        _draw_line(axes, [(a, b, y(counts.desired)) for a, b, counts in spans], BLACK, DASHED, 0.9)
    for number in (0, _scale_max(service)):
        style.draw_scale_label(axes, y(number), str(number), SCALE_SIZE)


def _fill(axes: Axes, slabs: list[Slab], face: str, edge: str, hatch: str = "") -> None:
    shapes = to_polygons(slabs)
    if shapes:
        props: Props = {"facecolor": face, "edgecolor": edge, "hatch": hatch or None, "linewidth": 0.0}
        axes.add_collection(PolyCollection(shapes, zorder=1.6 if face == "none" else 1.2, **props), autolim=False)


def _missing_slabs(spans: Sequence[CountSpan], outages: Sequence[ServiceOutage], y: CountToY) -> Iterator[Slab]:
    """Yield the area between the serving and the desired count during each outage."""
    for a, b, counts in spans:
        during = [outage for outage in outages if outage.since < b and a < outage.until]
        if during and counts.serving < counts.desired:
            yield Slab(max(a, during[0].since), min(b, during[-1].until), y(counts.serving), y(counts.desired))


def _draw_line(axes: Axes, levels: list[tuple[Micros, Micros, float]], color: str, dashes: Any, width: float) -> None:
    x = [t / 1e6 for a, b, _ in levels for t in (a, b)]
    y = [level_y for _, _, height in levels for level_y in (height, height)]
    width = line_width(width, len(levels))
    axes.plot(x, y, color=color, linestyle=dashes, linewidth=width, zorder=2.2, solid_joinstyle="miter")


def _scale_max(service: ServiceHistory) -> int:
    return max(service.desired.values) or max(service.running.values)


def _draw_labels(axes: Axes, row: int, service: ServiceHistory, labels: list[tuple[float, str]], end: Micros) -> None:
    """Label the outages that have room, longest first. For a job, also show how many tasks have completed."""
    inches_per_us = style.width_of(axes) / end
    taken: list[tuple[float, float]] = []
    for middle, label in labels:
        text = style.truncate(label, 4.0, LABEL_SIZE)
        needed = style.text_width(text, LABEL_SIZE) + 0.1
        centered = middle * inches_per_us - needed / 2
        left = min(max(centered, 0.03), max(style.width_of(axes) - needed, 0.03))  # keep the label inside the panel
        if any(left < b and a < left + needed for a, b in taken):
            continue
        taken.append((left, left + needed))
        _draw_text(axes, (left + 0.05) / inches_per_us / 1e6, row + 0.78, text, "left")
    if service.is_job:
        done = service.completed.at(end)
        total = f" of {service.event.completions}" if service.event is not None and service.event.completions else ""
        x = (style.width_of(axes) - 0.08) / inches_per_us / 1e6
        _draw_text(axes, x, row + 0.5, f"job: {done}{total} completed", "right")


def _label_unreachable(axes: Axes, row: int, seen: Downtime, end: Micros) -> None:
    period = max(seen.down_periods, key=lambda period: period.length)
    if period.since < end:
        text, is_late = f"unreachable for {format_length(period.length)}", period.until > end / 2
        at = min(period.until, end) - end / 100 if is_late else period.since + end / 100
        _draw_text(axes, at / 1e6, row + 0.42, text, "right" if is_late else "left")


def _outage_labels(history: History, name: str, outages: Sequence[ServiceOutage]) -> list[tuple[float, str]]:
    """Return (middle time, text) for each outage, longest first, or one summary if there are too many."""
    if len(outages) > MAX_LABELS:
        longest = format_length(max(outage.length for outage in outages))
        worst = min(outages, key=lambda outage: outage.lowest)
        text = f"under-replicated {len(outages)} times: longest {longest}, lowest {worst.lowest} of {worst.desired}"
        return [((outages[0].since + outages[-1].until) / 2, text)]
    ranked = sorted(outages, key=lambda o: -o.length)
    return [((o.since + o.until) / 2, OutageSummary.of(history, name, o).label(" of ")) for o in ranked]


def _draw_text(axes: Axes, x: float, y: float, text: str, align: str) -> None:
    box = {"facecolor": "white", "edgecolor": "none", "pad": 1.0}  # opaque, so that no line crosses the text
    axes.text(x, y, text, size=LABEL_SIZE, ha=align, va="center", color=INK, bbox=box, zorder=4)
