"""Draws the time axis, in seconds or, for long runs, in minutes, hours or days."""

from math import ceil, isfinite

from matplotlib.axes import Axes

from swarmsim.api.values import Duration, Micros, is_number, plain_value, read_duration
from swarmsim.errors import SwarmsimError
from swarmsim.text import format_timestamp
from swarmsim.trace.events import HostsReady
from ..history import History
from ..history.step_function import Period
from .style import PALE, width_of

Time = float | Duration  # seconds, or a duration such as `30s`
SECOND: Micros = 1_000_000
MINUTE, HOUR, DAY = 60, 3_600, 86_400
#: The possible intervals between ticks, in seconds. Shorter intervals are 1, 2 or 5 times a power of ten.
TICK_INTERVALS = [1, 2, 5, 10, 15, 30, 60, 120, 300, 600, 900, 1_800, HOUR, 2 * HOUR, 3 * HOUR, 6 * HOUR, 12 * HOUR]
TICK_INTERVALS += [days * DAY for days in (1, 2, 5, 10, 20, 50, 100, 200, 500, 1_000)]
MAX_TICKS = 12
MIN_WIDTH = 5.0  # in inches; a narrower axis gets fewer ticks


def read_time(time: Time, argument: str) -> Micros:
    if not is_number(seconds := plain_value(time)):
        return read_duration(time, argument)
    if not isfinite(seconds) or seconds < 0:
        raise SwarmsimError(f"{argument}: {time} is not a time in the run")
    return round(seconds * 1e6)


def plot_end(history: History, end: Time | None = None) -> Micros:
    """Return the time at which a plot ends: `end` if given, or else the last event. Never returns 0."""
    return (history.end if end is None else read_time(end, "end")) or SECOND


def plot_period(history: History, start: Time | None, end: Time | None) -> Period:
    period = Period(0 if start is None else read_time(start, "start"), plot_end(history, end))
    if period.length <= 0:
        raise SwarmsimError(f"start: {start} is not before the end, {format_timestamp(period.until, ' s')}")
    return period


def axis_period(axes: Axes) -> Period:
    """Return the period that a time axis shows."""
    since, until = axes.get_xlim()
    return Period(round(since * 1e6), round(until * 1e6))


def draw_time_axis(axes: Axes, history: History, end: Micros, labels: bool = True, start: Micros = 0) -> None:
    """Set up the x-axis from `start` to `end`. Without `labels`, draw only the grid lines."""
    seconds = end / 1e6
    axes.set_xlim(start / 1e6, seconds)
    step = tick_interval((end - start) / 1e6 * max(1, MIN_WIDTH / width_of(axes)))
    ticks = [i * step for i in range(ceil(start / 1e6 / step - 1e-9), int(seconds / step + 1e-9) + 1)]
    axes.set_axisbelow(True)
    seconds = seconds if not start or step >= MINUTE else 0  # a short part of a long run needs exact labels
    if not labels:  # ticks that only carry grid lines would take a quarter of the time to draw a run
        axes.set_xticks([])
        axes.vlines(ticks, 0, 1, transform=axes.get_xaxis_transform(), color=PALE, linewidth=0.6, zorder=0.5)
        return
    axes.set_xticks(ticks, [tick_label(t, step, seconds) for t in ticks])
    axes.tick_params(axis="x", length=3)
    axes.grid(axis="x", color=PALE, linewidth=0.6)
    since = "the hosts started" if type(history.ready) is HostsReady else "the swarm was ready"
    since = "the start" if history.is_raft_only else since
    axes.set_xlabel(f"{axis_unit(seconds)} since {since}", labelpad=2)


def tick_interval(seconds: float) -> float:
    """Return the smallest round interval that divides the axis into at most `MAX_TICKS` parts."""
    small = [m * 10.0**p for p in range(-6, 0) for m in (1, 2, 5)]
    return next((s for s in [*small, *map(float, TICK_INTERVALS)] if seconds / s <= MAX_TICKS), TICK_INTERVALS[-1] * 10)


def axis_unit(seconds: float) -> str:
    if seconds <= 10 * MINUTE:
        return "seconds"
    if seconds <= 2 * HOUR:
        return "minutes"
    return "hours : minutes" if seconds <= 3 * DAY else "days"


def tick_label(at: float, step: float, seconds: float) -> str:
    """Return the label of the tick at `at`, in the unit of an axis that is `seconds` long."""
    kind = axis_unit(seconds)
    if kind == "seconds":
        return f"{at:.12g}" if step < 1 else f"{at:.0f}"
    if kind == "minutes":
        return f"{at / MINUTE:g}"
    if kind == "days":
        return f"{at / DAY:g}"
    return f"{int(at // HOUR)}:{round(at % HOUR / MINUTE):02}"
