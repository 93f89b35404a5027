"""Draws a strip for each service, with its serving tasks, its desired tasks, and the count in the store.

The store's count, which `docker service ls` shows, is often too high or too low for a while. For example, a dead node's
tasks stay RUNNING in the store until the node returns and reports them. The outages come from `history.downtime`. If
there are many services, only those that were under-replicated or changed get a strip, and the others are counted.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from itertools import compress
from typing import Any, NamedTuple

from matplotlib.axes import Axes
from matplotlib.collections import PolyCollection

from ..api.values import Micros
from ..history import History, Outage, StepFunction, read
from ..history.downtime import read_downtime
from ..history.services import Service
from ..history.step_function import together
from ..trace.recorder import Trace
from .entries import shade, windows
from .steps import Slab, briefest, coarse, fine, staircases
from .style import (
    BLACK,
    GREEN,
    INK,
    ORANGE,
    PURPLE,
    SMALL,
    SOFT,
    VERMILLION,
    Key,
    Look,
    fitted,
    head,
    nothing,
    panel,
    row_lines,
    rows,
    styled,
    text_width,
    width_of,
)
from .time_axis import end_of, said, time_axis

MAX_STRIPS = 6
MAX_LABELS = 8  # a service with more outages gets one summary label
FILL = "#BFE5D8"  # pale green, for serving tasks
CUT_FILL = "#F7DFAA"  # pale orange, for tasks that serve on a node that is cut off
TOP = 0.16  # the fraction of a strip that stays free above the highest count
LABEL, SCALE = SMALL + 0.5, SMALL - 0.5
DOTTED, DASHED = (0, (1, 0.7)), (0, (3, 2))

KEYS = (
    Key("serving", FILL, GREEN),
    Key("desired", BLACK, line=DASHED),
    Key("RUNNING in the store", PURPLE, line=DOTTED),
    Key("under-replicated", "white", VERMILLION, hatch="//////"),
    Key("unreachable", CUT_FILL, ORANGE),
)


class Numbers(NamedTuple):
    serving: int  # not counting unreachable tasks
    wanted: int
    listed: int  # tasks whose state in the store is RUNNING
    unreachable: int = 0


Outages = Mapping[str, Sequence[Outage]]  # by service
Span = tuple[Micros, Micros, Numbers]
Height = Callable[[float], float]  # maps a count to its y position in the service's row


def levels(service: Service, unreachable: StepFunction[int], end: Micros) -> list[Span]:
    spans = together(0, end, service.serving, service.wanted, service.listed, unreachable)
    return [(a, b, Numbers(serving - cut, desired, listed, cut)) for a, b, (serving, desired, listed, cut) in spans]


def label(outage: Outage) -> str:
    """Return a label such as `4 of 6 for 16.3 s`."""
    number = f"{outage.lowest} of {outage.wanted} for {said(outage.length)}"
    return number if outage.is_over else f"{number}, until the end"


def chosen(services: Sequence[Service], outages: Outages, most: int = MAX_STRIPS) -> list[Service]:
    """Return the services that get a strip.

    If not all fit, prefer the largest outages, then the most scaling changes.
    """
    if len(services) <= most:
        return list(services)
    lost_task_time = {s.name: sum(x.length * (x.wanted - x.lowest) for x in outages[s.name]) for s in services}
    ranked = sorted(services, key=lambda s: (-lost_task_time[s.name], -len(s.wanted.values)))
    kept = {s.name for s in ranked[: most - 1]}
    return [s for s in services if s.name in kept]


def rest(services: Sequence[Service], shown: Sequence[Service], outages: Outages) -> str:
    """Summarize the services without a strip: `24 other services: never under-replicated`."""
    names = {s.name for s in shown}
    others = [s for s in services if s.name not in names]
    if not others:
        return ""
    affected = sum(bool(outages[s.name]) for s in others)
    plural = "s" if len(others) > 1 else ""
    summary = f"{affected} under-replicated at some time" if affected else "never under-replicated"
    return f"{len(others)} other service{plural}: {summary}"


def replicas_height(services: int) -> float:
    """Return the height of the panel in inches, including a line for the services that have no strip."""
    shown = min(services, MAX_STRIPS)
    each = {0: 0.4, 1: 1.5, 2: 1.0, 3: 0.8}.get(shown, 0.62)
    return max(1, shown) * each if services <= MAX_STRIPS else (MAX_STRIPS - 1) * each + 0.25


# ---- drawing ----------------------------------------------------------------------------------------------


@styled
def replicas(trace: Trace | History, axes: Axes | None = None, end: float | None = None, labels: bool = True) -> Axes:
    """Plot each service's serving tasks, desired tasks, and tasks that are RUNNING in the store."""
    history = read(trace)
    until = end_of(history, end)
    services = list(history.services.by_name.values())
    axes = panel(axes, replicas_height(len(services)))
    time_axis(axes, history, until, labels)
    shade(axes, windows(history, until))
    outages = {name: downtime.outages for name, downtime in read_downtime(history, until).items()}
    shown = chosen(services, outages)
    if not shown:
        nothing(axes, "no services in this run")
        head(axes, "Services")
        return axes
    rows(axes, [s.name for s in shown], max(text_width(str(_top(s)), SCALE) for s in shown) + 0.04)
    row_lines(axes, len(shown))
    spans = [levels(service, history.unreachable[service.name], until) for service in shown]
    for row, service in enumerate(shown):
        _strip(axes, row, service, spans[row], outages[service.name], until)
    _others(axes, rest(services, shown, outages), len(shown))
    store_differs = any(_lies(service, until) for service in shown)
    has_unreachable = any(level.unreachable for strip in spans for _, _, level in strip)
    keys = list(compress(KEYS, (True, True, store_differs, any(outages[s.name] for s in shown), has_unreachable)))
    head(axes, "Services: serving and desired tasks", keys)
    return axes


def _lies(service: Service, end: Micros) -> bool:
    """Return whether the store's count differs from the real one for long enough to be visible."""
    counts = together(0, end, service.running, service.listed)
    return any(running != listed and b - a > briefest(end) for a, b, (running, listed) in counts)


def _others(axes: Axes, text: str, count: int) -> None:
    """Draw a line of text below the strips, about the services that have none."""
    if text:
        below = 0.25 / ((replicas_height(MAX_STRIPS + 1) - 0.25) / count)
        axes.set_ylim(count + below, 0)
        axes.axhline(count, color=SOFT, linewidth=0.6)
        axes.text(0.005, count + below / 2, text, transform=axes.get_yaxis_transform(), size=LABEL, va="center")


def _strip(axes: Axes, row: int, service: Service, spans: list[Span], outages: Sequence[Outage], end: Micros) -> None:
    peak = max(1, *(max(*level, level.serving + level.unreachable) for _, _, level in spans))

    def y(number: float) -> float:
        return row + 1 - 0.06 - (1 - TOP - 0.06) * number / peak

    spans = coarse(spans, end)
    _fill(axes, [Slab(a, b, y(0), y(level.serving)) for a, b, level in spans], FILL, "none")
    unreachable = [Slab(a, b, y(n.serving), y(n.serving + n.unreachable)) for a, b, n in spans if n.unreachable]
    _fill(axes, unreachable, CUT_FILL, "none")
    _fill(axes, list(_gaps(spans, outages, y)), "none", VERMILLION, "//////")
    if _lies(service, end):
        _line(axes, [(a, b, y(level.listed)) for a, b, level in spans], PURPLE, DOTTED, 2.4)
    _line(axes, [(a, b, y(level.serving)) for a, b, level in spans], GREEN, "-", 1.6)
    if not service.is_job:
        _line(axes, [(a, b, y(level.wanted)) for a, b, level in spans], BLACK, DASHED, 0.9)
    _scale(axes, y, service)
    _say(axes, row, service, outages, end)


def _fill(axes: Axes, slabs: list[Slab], face: str, edge: str, hatch: str = "") -> None:
    shapes = staircases(slabs)
    if shapes:
        props: Look = {"facecolor": face, "edgecolor": edge, "hatch": hatch or None, "linewidth": 0.0}
        axes.add_collection(PolyCollection(shapes, zorder=1.6 if face == "none" else 1.2, **props), autolim=False)


def _gaps(spans: Sequence[Span], outages: Sequence[Outage], y: Height) -> Iterator[Slab]:
    """Yield the area between the serving and the desired count during each outage."""
    for a, b, level in spans:
        during = [outage for outage in outages if outage.since < b and a < outage.until]
        if during and level.serving < level.wanted:
            yield Slab(max(a, during[0].since), min(b, during[-1].until), y(level.serving), y(level.wanted))


def _line(axes: Axes, levels: list[tuple[Micros, Micros, float]], color: str, style: Any, width: float) -> None:
    x = [t / 1e6 for a, b, _ in levels for t in (a, b)]
    heights = [y for _, _, y in levels for _ in (0, 1)]
    axes.plot(
        x,
        heights,
        color=color,
        linestyle=style,
        linewidth=fine(width, len(levels)),
        zorder=2.2,
        solid_joinstyle="miter",
    )


def _top(service: Service) -> int:
    return max(service.wanted.values) or max(service.running.values)


def _scale(axes: Axes, y: Height, service: Service) -> None:
    """Label the left edge with zero and with the highest desired count."""
    for number in (0, _top(service)):
        axes.text(
            -0.006,
            y(number),
            str(number),
            transform=axes.get_yaxis_transform(),
            size=SCALE,
            color=SOFT,
            ha="right",
            va="center",
        )


def _say(axes: Axes, row: int, service: Service, outages: Sequence[Outage], end: Micros) -> None:
    """Label the outages that have room, longest first. For a job, also show how many tasks have completed."""
    inches_per_us = width_of(axes) / end
    taken: list[tuple[float, float]] = []
    for middle, label in _labels(outages):
        text = fitted(label, 4.0, LABEL)
        needed = text_width(text, LABEL) + 0.1
        left = middle * inches_per_us
        left = min(max(left - needed / 2, 0.03), max(width_of(axes) - needed, 0.03))
        if any(left < b and a < left + needed for a, b in taken):
            continue
        taken.append((left, left + needed))
        _text(axes, (left + 0.05) / inches_per_us / 1e6, row + 0.78, text, "left")
    if service.is_job:
        done = service.completed.at(end)
        total = f" of {service.event.completions}" if service.event is not None and service.event.completions else ""
        _text(axes, (width_of(axes) - 0.08) / inches_per_us / 1e6, row + 0.5, f"job: {done}{total} completed", "right")


def _labels(outages: Sequence[Outage]) -> list[tuple[float, str]]:
    """Return (middle time, text) for each outage, longest first, or one summary if there are too many."""
    if len(outages) > MAX_LABELS:
        longest, worst = max(o.length for o in outages), min(outages, key=lambda o: o.lowest)
        text = (
            f"under-replicated {len(outages)} times: longest {said(longest)}, lowest {worst.lowest} of {worst.wanted}"
        )
        return [((outages[0].since + outages[-1].until) / 2, text)]
    ranked = sorted(outages, key=lambda o: -o.length)
    return [((o.since + o.until) / 2, label(o)) for o in ranked]


def _text(axes: Axes, x: float, y: float, text: str, align: str) -> None:
    box = {"facecolor": "white", "edgecolor": "none", "pad": 1.0, "alpha": 0.9}
    axes.text(x, y, text, size=LABEL, ha=align, va="center", color=INK, bbox=box, zorder=4)
