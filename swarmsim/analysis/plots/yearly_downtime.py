"""Draws the figure of a sweep with faults at a rate: each variant's downtime in a year, divided by its causes."""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from math import inf
from typing import NamedTuple

from matplotlib.axes import Axes
from matplotlib.patches import Patch

from swarmsim.text import time_unit
from ..checks.uptime_summary import describe_cause
from . import style
from .style import INK, PALE, SMALL, SOFT, Picture, styled, truncate_start
from .sweep import MAX_LABELS, Dimension, label_rows

MAX_PANELS = 6
_COLORS = (style.BLUE, style.ORANGE, style.GREEN, style.PURPLE, style.SKY, style.VERMILLION)


class Bar(NamedTuple):
    seconds: float
    causes: Mapping[str, float]  # the fraction of each
    text: str


@styled
def downtime_figure(
    heading: str, dimensions: Sequence[Dimension], panels: Mapping[str, Sequence[Bar]], allowed: float | None = None
) -> Picture:
    """Draw a panel for each of the first subjects. `allowed` is the seconds a year that a target allows."""
    shown = dict(list(panels.items())[:MAX_PANELS])
    weights: dict[str, float] = defaultdict(float)
    for bar in (bar for bars in shown.values() for bar in bars):
        for cause, share in bar.causes.items():
            weights[cause] += share
    colors = dict(zip(sorted(weights, key=lambda cause: -weights[cause]), _COLORS, strict=False))
    height = sum(1.0 + 0.32 * min(len(bars), MAX_LABELS) for bars in shown.values())
    figure = Picture(figsize=(style.WIDTH, 1.2 + height), dpi=100, layout="constrained")
    figure.alt_text = f"{heading}: downtime a year of {', '.join(shown)}"
    figure.suptitle(truncate_start(heading, 4), size=style.LARGE, weight="bold")
    for n, (name, bars) in enumerate(shown.items(), 1):
        axes = figure.add_subplot(len(shown), 1, n)
        axes.set_title("\n".join(style.wrap_text(name, 5, inf, 9.5, "bold")), loc="left", weight="bold", size=9.5)
        _draw_bars(axes, bars, colors, allowed)
        label_rows(axes, dimensions)
    keys = {describe_cause(cause): color for cause, color in colors.items()}
    if len(weights) > len(colors):
        keys["other causes"] = style.OFF
    caption = "Observed means. Only the failures that you gave are counted, and rare outages may be missing."
    if len(shown) < len(panels):
        caption += f" Not drawn: {len(panels) - len(shown)} more."
    handles = [Patch(color=color, label=cause) for cause, color in keys.items()]
    figure.legend(handles=handles, loc="outside lower center", ncols=2, frameon=False, title=caption)
    return figure


def _draw_bars(axes: Axes, bars: Sequence[Bar], colors: Mapping[str, str], allowed: float | None) -> None:
    longest = max((bar.seconds for bar in bars if bar.causes), default=1)
    unit, seconds = time_unit(longest)
    for y, bar in enumerate(bars):
        left = 0.0
        for cause, share in sorted(bar.causes.items()):
            axes.barh(y, share * bar.seconds / seconds, 0.6, left, color=colors.get(cause, style.OFF))
            left += share * bar.seconds / seconds
        if len(bars) <= MAX_LABELS:
            axes.text(1.01, y, bar.text, transform=axes.get_yaxis_transform(), va="center", color=INK, size=SMALL + 1)
    label = f"down a year ({unit})"
    if allowed is not None and allowed <= longest:
        axes.axvline(allowed / seconds, color=INK, linestyle="--", linewidth=1)
        label += " · dashed: what the target allows"
    axes.set_xlim(0, 1.02 * longest / seconds)
    axes.set_xlabel(label, color=SOFT)
    axes.set_axisbelow(True)
    axes.grid(axis="x", color=PALE, linewidth=0.6)
