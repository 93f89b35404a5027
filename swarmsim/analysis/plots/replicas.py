"""Draws a strip for each service, with its serving tasks and its desired tasks.

The outages come from `history.downtime`. If there are many services, only those that were under-replicated or changed
get a strip, and the others are counted.
"""

from collections import Counter
from collections.abc import Callable, Iterator, Mapping, Sequence
from itertools import groupby
from typing import Any, NamedTuple

from matplotlib.axes import Axes
from matplotlib.collections import PolyCollection

from swarmsim.api.states import UpdateState
from swarmsim.api.values import Micros
from swarmsim.text import count_of, format_length, format_run_time
from ..checks.expectations.outage_summary import OutageSummary
from ..history import History, ServiceOutage, StepFunction, TraceSource, View, read
from ..history.downtime import Downtime, read_downtime
from ..history.requests import losses_by_service, lost_periods
from ..history.services import ServiceHistory
from ..history.step_function import Period, joint_spans, merge_periods, running_total
from . import style
from .entries import entry_windows, shade_faults
from .steps import RESOLUTION, Slab, downsample, line_width, min_visible_time, to_polygons
from .style import BLACK, GREEN, INK, ORANGE, PURPLE, SMALL, SOFT, VERMILLION, LegendKey, Props
from .task_lanes import NOTABLE
from .time_axis import Time, axis_period, draw_time_axis, plot_end, plot_period

MAX_STRIPS = 6
MAX_LABELS = 8  # a service with more outages gets one summary label
MAX_VERSIONS = 6
UPDATE_LABELS = {
    UpdateState.PAUSED: "update paused",
    UpdateState.COMPLETED: "update completed",
    UpdateState.ROLLBACK_STARTED: "rollback started",
    UpdateState.ROLLBACK_PAUSED: "rollback paused",
    UpdateState.ROLLBACK_COMPLETED: "rolled back",
}
SERVING_FILL = "#BFE5D8"  # pale green, for serving tasks
UNREACHABLE_FILL = "#F7DFAA"  # pale orange, for tasks that serve on a node that is cut off
TOP_MARGIN = 0.2  # the fraction of a strip that stays free above the highest count
LABEL_SIZE, SCALE_SIZE = SMALL + 0.5, SMALL
DASHED = (0, (3, 2))

SERVING_KEY = LegendKey("serving", SERVING_FILL, GREEN)
DESIRED_KEY = LegendKey("desired", BLACK, line=DASHED)
BELIEVED_KEY = LegendKey("believed to run", "#7B3294", line=(0, (1, 1)))
DEGRADED_KEY = LegendKey("degraded", "none", ORANGE, hatch="//////")
DOWN_KEY = LegendKey("down", "#E58F78", "none")
UNREACHABLE_KEY = LegendKey("unreachable", UNREACHABLE_FILL, ORANGE, hatch="+++")
PARTLY_KEY = LegendKey("partly unreachable", "#FCF1D6", ORANGE, hatch="\\\\\\")
LOST_KEY = LegendKey("requests lost", "#A32800", "none", height=0.5)
NO_DATA_KEY = LegendKey("start without data", VERMILLION, marker="*")
#: The fills of the versions after the first, which repeat.
VERSION_FILLS = (("#CFE3F5", "#7FB0DB", "||"), ("#F0D9E6", PURPLE, "--"))


class TaskCounts(NamedTuple):
    serving: int  # not counting unreachable tasks
    desired: int
    unreachable: int = 0


class Label(NamedTuple):
    """A text in a service's strip."""

    at: float  # the time at its middle, or at its start if it has no period
    text: str
    #: Its preferred height in the strip, from 0 at the top to 1.
    height: float = 0.72
    #: The time that it is about. If neither the text nor a shorter one fits in there, it is left out.
    period: Period | None = None
    shorter: tuple[str, ...] = ()
    #: What is drawn instead if it is left out.
    fallback: Label | None = None


Outages = Mapping[str, Sequence[ServiceOutage]]  # by service
CountSpan = tuple[Micros, Micros, TaskCounts]
Belief = tuple[Micros, Micros, int]  # a period, and the managers' count in it
CountToY = Callable[[float], float]  # maps a count to its y position in the service's row


def count_spans(service: ServiceHistory, unreachable: StepFunction[int], end: Micros) -> list[CountSpan]:
    spans = joint_spans(0, end, service.serving, service.desired, unreachable)
    return [(a, b, TaskCounts(serving - cut, desired, cut)) for a, b, (serving, desired, cut) in spans]


def wrong_beliefs(service: ServiceHistory, shown: Period) -> list[Belief]:
    """Return the managers' count where it differs from what runs, for longer than a report takes."""
    spans = joint_spans(shown.since, shown.until, service.listed, service.running)
    shortest = max(NOTABLE, min_visible_time(shown.length))
    runs = (list(run) for differs, run in groupby(spans, lambda span: span[2][0] != span[2][1]) if differs)
    return [(a, b, listed) for run in runs if run[-1][1] - run[0][0] >= shortest for a, b, (listed, _) in run]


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
    end: Time | None = None,
    labels: bool = True,
    *,
    ax: Axes | None = None,
    start: Time | None = None,
) -> Axes:
    """Plot each service's serving tasks and desired tasks."""
    history = read(trace)
    since, until = plot_period(history, start, end)
    axes = style.panel_axes(axes or ax, replicas_height(len(history.services.by_name)))
    return draw_services(history, axes, until / 1e6, labels, list(history.services.by_name), until, since)


def draw_services(
    history: History,
    axes: Axes,
    end: float,
    labels: bool,
    names: Sequence[str],
    measured_until: Micros,
    since: Micros = 0,
) -> Axes:
    """Draw the named services up to `end`. An outage that goes on after a break of the axis gets its whole length."""
    until, services = plot_end(history, end), [history.services.by_name[name] for name in names]
    draw_time_axis(axes, history, until, labels, since)
    shade_faults(axes, entry_windows(history, until))
    downtimes = history.downtime if measured_until == history.end else read_downtime(history, measured_until)
    outages = {name: downtime.outages for name, downtime in downtimes.items()}
    shown = choose_services(services, outages)
    if not shown:
        style.draw_placeholder(axes, "no services in this run")
        style.draw_header(axes, "Services")
        return axes
    scale_width = max(style.text_width(str(max(_scale_max(s), *s.serving.values)), SCALE_SIZE) for s in shown) + 0.04
    style.set_up_rows(axes, [s.name for s in shown], scale_width)
    style.draw_row_lines(axes, len(shown))
    spans = [count_spans(service, history.without_route(service.name), until) for service in shown]
    keys = [SERVING_KEY, DESIRED_KEY]
    for row, service in enumerate(shown):
        beliefs = wrong_beliefs(service, Period(since, until))
        y = _draw_strip(axes, row, service, spans[row], downtimes[service.name], beliefs)
        keys += [BELIEVED_KEY] if beliefs else []
        visible = [outage for outage in outages[service.name] if outage.until >= since]
        texts = [label._replace(at=max(label.at, since)) for label in _outage_labels(history, service.name, visible)]
        keys += _draw_partly_unreachable(axes, history, service.name, y, until)
        texts += _draw_harm(axes, row, history, service.name, until, keys)
        texts += _draw_versions(axes, history, service.name, y, until)
        _draw_labels(axes, row, texts + _state_labels(service, until))
    _draw_others(axes, describe_others(services, shown, outages), len(shown))
    keys += [DEGRADED_KEY] if any(downtimes[service.name].degraded_periods for service in shown) else []
    keys += [DOWN_KEY] if any(downtimes[service.name].down_periods for service in shown) else []
    keys += [UNREACHABLE_KEY] if any(counts.unreachable for strip in spans for _, _, counts in strip) else []
    style.draw_header(axes, "Services: tasks", list(dict.fromkeys(keys)))
    return axes


def _draw_others(axes: Axes, text: str, count: int) -> None:
    """Draw a line of text below the strips, about the services that have none."""
    if text:
        # Convert the text line's 0.25 inches to rows. `MAX_STRIPS + 1` gives the height of a panel that has this line.
        below = 0.25 / ((replicas_height(MAX_STRIPS + 1) - 0.25) / count)
        axes.set_ylim(count + below, 0)
        axes.axhline(count, color=SOFT, linewidth=0.6)
        axes.text(0.005, count + below / 2, text, transform=axes.get_yaxis_transform(), size=LABEL_SIZE, va="center")


def _draw_strip(
    axes: Axes, row: int, service: ServiceHistory, spans: list[CountSpan], downtime: Downtime, beliefs: list[Belief]
) -> CountToY:
    # The top of the scale: the largest of all counts, where the unreachable tasks are stacked on the serving ones.
    peak = max(1, *(max(*counts, counts.serving + counts.unreachable) for _, _, counts in spans))
    believed = [count for _, _, count in reversed(beliefs)]
    peak = max([peak, *believed])

    def y(number: float) -> float:
        return row + 1 - 0.06 - (1 - TOP_MARGIN - 0.06) * number / peak

    spans = downsample(spans, axis_period(axes).length)
    _fill(axes, [Slab(a, b, y(0), y(counts.serving)) for a, b, counts in spans], SERVING_FILL, "none")
    unreachable = [Slab(a, b, y(n.serving), y(n.serving + n.unreachable)) for a, b, n in spans if n.unreachable]
    _fill(axes, unreachable, UNREACHABLE_FILL, ORANGE, UNREACHABLE_KEY.hatch, zorder=1.4)
    for key, periods, zorder in (
        (DEGRADED_KEY, downtime.degraded_periods, 1.6),
        (DOWN_KEY, downtime.down_periods, 1.3),
    ):
        _fill(axes, list(_missing_slabs(spans, periods, y)), key.color, key.edge, key.hatch, zorder)
    _draw_line(axes, [(a, b, y(counts.serving)) for a, b, counts in spans], GREEN, "-", 1.6)
    if not service.is_job:
        _draw_line(axes, [(a, b, y(counts.desired)) for a, b, counts in spans], BLACK, DASHED, 0.9)
    if beliefs:
        starts, ends, heights = zip(*((a / 1e6, b / 1e6, y(count)) for a, b, count in beliefs), strict=True)
        props: Props = {"color": BELIEVED_KEY.color, "linestyle": BELIEVED_KEY.line, "label": BELIEVED_KEY.label}
        axes.hlines(heights, starts, ends, linewidth=2.2, zorder=2.3, **props)
    lasting = [counts for a, b, counts in spans if b - a > min_visible_time(axis_period(axes).length)]
    lowest = [outage.lowest for outage in downtime.outages]
    reached = [number for counts in reversed(lasting) for number in (counts.serving, counts.desired)]
    labeled: list[int] = []
    for number in dict.fromkeys([0, min(peak, _scale_max(service)), *lowest, *believed, *reached]):
        if all(abs(y(number) - y(other)) * style.row_height(axes) > 0.11 for other in labeled):
            labeled.append(number)
            style.draw_scale_label(axes, y(number), str(number), SCALE_SIZE)
    return y


def _fill(axes: Axes, slabs: list[Slab], face: str, edge: str, hatch: str = "", zorder: float = 1.2) -> None:
    shapes = to_polygons(slabs)
    if shapes:
        props: Props = {"facecolor": face, "edgecolor": edge, "hatch": hatch or None, "linewidth": 0.0}
        axes.add_collection(PolyCollection(shapes, zorder=zorder, **props), autolim=False)


def _missing_slabs(spans: Sequence[CountSpan], outages: Sequence[Period], y: CountToY) -> Iterator[Slab]:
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


def _draw_partly_unreachable(axes: Axes, history: History, name: str, y: CountToY, end: Micros) -> list[LegendKey]:
    """Shade the serving tasks that only some nodes can reach, and return the key if there are any."""
    counts = history.replicas.of(name).counts
    steps = counts[View.SERVING], counts[View.AVAILABLE], counts[View.REACHABLE], history.without_route(name)
    shown, slabs = axis_period(axes), []
    spans = list(joint_spans(shown.since, end, *steps))
    for a, b, (serving, available, reachable, without_route) in downsample(spans, shown.length):
        if (partly := min(serving, available - reachable - without_route)) > 0 and b - a > min_visible_time(
            shown.length
        ):
            slabs.append(Slab(a, b, y(serving - partly), y(serving)))
    _fill(axes, slabs, PARTLY_KEY.color, PARTLY_KEY.edge, PARTLY_KEY.hatch, zorder=1.4)
    return [PARTLY_KEY] if slabs else []


def _draw_harm(axes: Axes, row: int, history: History, name: str, end: Micros, keys: list[LegendKey]) -> list[Label]:
    """Mark the lost requests and the starts without data, add their keys, and return the labels of all harm."""
    labels = []
    if lost := [period for period in lost_periods(history.clients, name) if period.since <= end]:
        bars = [
            (since / 1e6, (until - since) / 1e6)
            for since, until in merge_periods(lost, axis_period(axes).length // RESOLUTION)
        ]
        axes.broken_barh(bars, (row + 0.86, 0.08), color=LOST_KEY.color, linewidth=0.8, zorder=2.5, label="lost")
        longest, (count, sent) = max(lost, key=lambda period: period.length), losses_by_service(history.clients)[name]
        labels.append(Label(longest.since, f"{count:,} of {sent:,} requests lost"))
        keys.append(LOST_KEY)
    if starts := [at for at in history.application.starts_without_data.get(name, ()) if at <= end]:
        props = style.marker_props(NO_DATA_KEY)
        props |= {"markersize": 10, "zorder": 5, "label": NO_DATA_KEY.label}
        axes.plot([at / 1e6 for at in starts], [row + 0.3] * len(starts), linestyle="", **props)
        labels.append(Label(starts[0], "started without its data", 0.5))
        keys.append(NO_DATA_KEY)
    if history.is_longer_unreachable(name):
        period = max(history.unreachable[name].down_periods, key=lambda period: period.length)
        labels.append(Label(sum(period) / 2, f"unreachable for {format_length(period.length)}", 0.4, period))
    return labels


def _draw_versions(axes: Axes, history: History, name: str, y: CountToY, end: Micros) -> list[Label]:
    """Divide the serving tasks by version, with the first at the bottom, and return a label for each version."""
    changes: dict[str, Counter[Micros]] = {}  # by template
    for change in history.replicas.of(name).serving_changes:
        changes.setdefault(history.tasks.by_id[change.task].last.template, Counter())[change.at] += change.change
    if not 1 < len(changes) <= MAX_VERSIONS:
        return []
    images = [history.replicas.versions[name, template].image for template in changes]
    shown = axis_period(axes)
    spans = downsample(list(joint_spans(shown.since, end, *map(running_total, changes.values()))), shown.length)
    labels = []
    for i, image in enumerate(images):
        slabs = [Slab(a, b, y(sum(counts[:i])), y(sum(counts[: i + 1]))) for a, b, counts in spans if counts[i]]
        if i:
            _fill(axes, slabs, *VERSION_FILLS[(i - 1) % len(VERSION_FILLS)], zorder=1.3)
        if slabs:
            a, b, low, high = max(slabs, key=lambda slab: (slab.until - slab.start) * (slab.low - slab.high))
            text = image if images.count(image) == 1 else f"version {i + 1}"
            period = next(p for p in merge_periods(Period(s.start, s.until) for s in slabs) if b <= p.until)
            shorter = (f":{text.rpartition(':')[2]}",) if ":" in text else ()  # the image's tag
            text = style.truncate_start(text, 1.6, LABEL_SIZE)
            labels.append(Label((a + b) / 2, text, (low + high) / 2 % 1, period, shorter))
    return labels


def _state_labels(service: ServiceHistory, end: Micros) -> list[Label]:
    """Return a label for each state of an update except its start, latest first, or the completions of a job."""
    if service.is_job:
        total = f" of {service.event.completions}" if service.event is not None and service.event.completions else ""
        return [Label(end, f"job: {service.completed.at(end)}{total} completed", 0.5)]
    states = [(at, state) for at, _, state in service.update.spans(0, end + 1) if state in UPDATE_LABELS]
    return [Label(at, UPDATE_LABELS[state], 0.09) for at, state in reversed(states[-MAX_LABELS:]) if state]


def _fit(label: Label, shown: Period, width: float) -> tuple[str, float, float, float] | None:
    """Return the first of a label's texts that fits, its left edge and width in inches, and its preferred height."""
    times = (label.at, *(label.period or shown))
    anchor, low, high = (min(max(time - shown.since, 0) / shown.length, 1) * width for time in times)
    for text in (style.truncate(text, 4.0, LABEL_SIZE) for text in (label.text, *label.shorter)):
        if (needed := style.text_width(text, LABEL_SIZE) + 0.1) <= high - low:
            left = anchor - needed / 2 if label.period else anchor
            return text, min(max(left, low), high - needed), needed, label.height
    return _fit(label.fallback, shown, width) if label.fallback else None


def _draw_labels(axes: Axes, row: int, labels: list[Label]) -> None:
    """Draw the labels in order. One that would cover another moves up or down, or is left out."""
    width, line = style.width_of(axes), 0.15 / style.row_height(axes)
    shown = axis_period(axes)
    taken: list[tuple[float, float, float]] = []
    fitted = (_fit(label, shown, width) for label in labels if label.at >= shown.since)
    for text, left, needed, preferred in filter(None, fitted):
        for height in (max(preferred, line / 2), preferred - 1.01 * line, preferred + 1.01 * line):
            covers = any(left < b and a < left + needed and abs(height - other) < line for a, b, other in taken)
            if line / 2 <= height <= 1 - line / 2 and not covers:
                taken.append((left, left + needed, height))
                box = {"facecolor": "white", "edgecolor": "none", "pad": 1.0}  # so that no line crosses the text
                x = (shown.since + (left + 0.05) * shown.length / width) / 1e6
                axes.text(x, row + height, text, size=LABEL_SIZE, va="center", color=INK, bbox=box, zorder=4)
                break


def _outage_labels(history: History, name: str, outages: Sequence[ServiceOutage]) -> list[Label]:
    """Return a label for each outage, longest first, or one summary if there are too many."""
    if len(outages) > MAX_LABELS:
        longest = format_length(max(outage.length for outage in outages))
        worst = min(outages, key=lambda outage: outage.lowest)
        text = f"under-replicated {len(outages)} times: longest {longest}, lowest {worst.lowest} of {worst.desired}"
        return [Label(outages[0].since, text)]
    labels: list[Label] = []
    for outage in sorted(outages, key=lambda outage: -outage.length):
        text, period = OutageSummary.of(history, name, outage).label(" of "), Period(outage.since, outage.until)
        shorter = text.removesuffix(" until the end"), format_length(outage.length)
        # The longest outage is always named. If it is too brief, a note above the strip gives its time.
        note = None if labels else Label(outage.since, f"at {format_run_time(outage.since)}: {text}", 0.09)
        labels.append(Label(sum(period) / 2, text, period=period, shorter=shorter, fallback=note))
    return labels
