"""Draws the figure of a parameter sweep, with one panel for each measure (docs/sweeps.md#output).

One numeric dimension gives a line with a confidence band, and other values give distributions. A second dimension gives
several lines, or a heat map if both dimensions have at least three values. Every kind of plot states the number of runs
that never recovered. Uptimes are always drawn as distributions.
"""

from collections import Counter
from collections.abc import Sequence
from itertools import chain, product
from math import ceil, inf, isfinite, isnan, nan
from typing import NamedTuple

from matplotlib import colormaps
from matplotlib.axes import Axes
from matplotlib.ticker import MaxNLocator

from . import style
from .style import BLUE, INK, PALE, SKY, SMALL, SOFT, VERMILLION, Picture, Props, styled, truncate_start, wrap_name

#: A value with the bounds of its confidence interval, which are None if unknown.
Estimate = tuple[float, float | None, float | None]

#: The maximum number of rows, columns or ticks that get a label.
MAX_LABELS = 24
#: The maximum number of a variant's runs drawn as dots. They are evenly spaced in rank and include the extremes.
MAX_DOTS = 200


class Dimension(NamedTuple):
    name: str
    labels: Sequence[str]
    positions: Sequence[float] | None  # None if the values are not numbers


class SweepPanel(NamedTuple):
    """The data for one measure. Both sequences are in the order of the Cartesian product of the dimensions."""

    title: str
    estimates: Sequence[tuple[Estimate, Estimate]]  # the median and the 95th percentile
    samples: Sequence[Sequence[float]]
    is_uptime: bool = False  # its axis ends at 100, instead of starting at 0

    @classmethod
    def of_rates(cls, title: str, rates: Sequence[Estimate]) -> SweepPanel:
        """Return a panel of rates. A rate takes the place of the median, and has no percentile and no samples."""
        return cls(title, [(rate, (nan, None, None)) for rate in rates], [()] * len(rates))

    @property
    def has_rates(self) -> bool:
        return not self.samples[0]

    @property
    def has_unfinished_runs(self) -> bool:
        return any(map(_describe_unfinished, self.samples))


@styled
def sweep_figure(heading: str, dimensions: Sequence[Dimension], panels: Sequence[SweepPanel]) -> Picture:
    """Draw the panels in two columns, with as many rows as needed."""
    variants = len(panels[0].samples)  # the combinations of the dimensions' values
    long_dimensions = [dimension for dimension in dimensions if len(dimension.labels) > 2]
    # Lines need a numeric dimension with at least three values. Any other dimensions may give at most two lines.
    is_numeric = len(long_dimensions) == 1 and long_dimensions[0].positions
    has_uptime = any(panel.is_uptime for panel in panels)
    if is_numeric and variants <= 2 * len(long_dimensions[0].labels) and not has_uptime:
        draw, height = _draw_lines, 2.7
        caption = "solid: median, with its 95% confidence interval · dashed: 95th percentile"
    elif len(dimensions) > 1 and variants > 8 and not has_uptime:
        draw, height = _draw_heat_map, 1.1 + 0.38 * min(variants / len(dimensions[-1].labels), MAX_LABELS)
        caption = "each cell: the median, and the 95th percentile in brackets"
    else:
        draw, height = _draw_distributions, 1.0 + 0.55 * min(variants, MAX_LABELS)
        caption = "dots: runs · diamond: median, with its 95% confidence interval · bar: 95th percentile"
    if has_uptime:
        caption += " (uptime: 5th)"
    elif panels[-1].has_rates:
        caption = caption.replace("median", "median or rate")
    columns = min(2, len(panels))
    rows = ceil(len(panels) / columns)
    width = style.WIDTH if columns > 1 else 0.7 * style.WIDTH
    figure = Picture(figsize=(width, 0.6 + rows * height), dpi=100, layout="constrained")
    figure.alt_text = f"{heading}: {', '.join(panel.title for panel in panels)}"
    figure.suptitle(truncate_start(heading, 4), size=style.LARGE, weight="bold")
    figure.supxlabel(caption, size=SMALL + 1, color=SOFT)
    for n, panel in enumerate(panels, 1):
        axes = figure.add_subplot(rows, columns, n)
        axes.set_title(panel.title, loc="left", weight="bold", size=9.5)
        draw(axes, dimensions, panel)
        if draw is not _draw_lines and n % 2 == 0:  # the panel on the left already labels the rows
            axes.set_ylabel("")
            axes.tick_params(labelleft=False)
    return figure


def _draw_lines(axes: Axes, dimensions: Sequence[Dimension], panel: SweepPanel) -> None:
    x_dimension = max(dimensions, key=lambda dimension: len(dimension.labels))
    other = next((dimension for dimension in dimensions if dimension is not x_dimension), Dimension("", [""], None))
    positions = x_dimension.positions or []
    order = sorted(range(len(positions)), key=positions.__getitem__)
    x = [positions[n] for n in order]
    for series, (label, color, marker) in enumerate(zip(other.labels, (BLUE, VERMILLION), "os", strict=False)):
        if x_dimension is dimensions[0]:  # in the panel's data, the last dimension varies fastest
            variants = [n * len(other.labels) + series for n in order]
        else:
            variants = [series * len(x) + n for n in order]
        medians, p95s = zip(*(panel.estimates[variant] for variant in variants), strict=True)
        middle, low, high = zip(*(map(_finite, median) for median in medians), strict=True)
        axes.fill_between(x, low, high, color=color, alpha=0.2, linewidth=0)
        axes.plot(x, middle, color=color, marker=marker, markersize=4, label=truncate_start(label, 2), clip_on=False)
        axes.plot(x, [_finite(p95) for p95, _, _ in p95s], color=color, linestyle="--", linewidth=1, marker="_")
        if len(x) <= MAX_LABELS:
            props: Props = {"transform": axes.get_xaxis_transform(), "ha": "center", "va": "top", "size": SMALL}
            for at, variant in zip(x, variants, strict=True):
                text = _describe_unfinished(panel.samples[variant], "\n")
                axes.text(at, 1 - 0.12 * series, text, color=color, **props)
    if x[0] > 0 and x[-1] / x[0] >= 16 and x[len(x) // 2] < x[-1] / 3:  # a wide range, with mostly small values
        axes.set_xscale("log")
        axes.minorticks_off()
    step = ceil(len(x) / 12)
    axes.set_xticks(x[::step], [x_dimension.labels[n] for n in order][::step])
    axes.update_datalim([(x[0], 0), (x[-1], 0)])
    axes.margins(x=0.08, y=0.2 + 0.2 * len(other.labels) if panel.has_unfinished_runs else 0.08)
    axes.set_ylim(bottom=min(0, axes.dataLim.y0))
    axes.yaxis.set_major_locator(MaxNLocator(6, steps=[1, 2, 5, 10], integer=True))
    axes.set_xlabel(truncate_start(x_dimension.name, 4))
    axes.grid(axis="y", color=PALE, linewidth=0.6)
    if other.name:
        axes.legend(title=truncate_start(other.name, 3.8), frameon=False, ncols=2)


def _draw_distributions(axes: Axes, dimensions: Sequence[Dimension], panel: SweepPanel) -> None:
    bounds = [[_finite(value) for value in median] for median, _ in panel.estimates]
    finite_values = [100 if panel.is_uptime else 0, *filter(isfinite, chain(*panel.samples, *bounds))]
    low = min(finite_values)
    value_range = (max(finite_values) - low) or 1
    for y, (sample, (median, (p95, _, _))) in enumerate(zip(panel.samples, panel.estimates, strict=True)):
        values = sorted(filter(isfinite, sample))
        step = max(1, ceil(len(values) / MAX_DOTS))
        dots = values[:-1:step] + values[-1:]
        # Jitter the dots vertically. Multiples of the golden ratio spread evenly, and need no random numbers.
        heights = [y + 0.5 * (n * 0.618 % 1 - 0.5) for n in range(len(dots))]
        axes.plot(dots, heights, "o", color=SKY, markersize=3, markeredgewidth=0, alpha=0.7)
        middle, *interval = map(_finite, median)
        axes.plot(interval, [y, y], color=INK, linewidth=2)
        axes.plot([middle], [y], "D", color="white", markeredgecolor=INK, markersize=5)
        axes.plot([_finite(p95)], [y], "|", color=INK, markersize=14, markeredgewidth=1.2)
        labeled: list[float] = []
        for value, count in Counter(values).most_common(2):  # equal values hide each other
            if count > max(1, len(sample) / 10) and all(abs(value - other) > value_range / 7 for other in labeled):
                axes.annotate(f"{count} runs", (value, y + 0.27), ha="center", va="top", color=SOFT, size=SMALL)
                labeled.append(value)
        placement: Props = {"transform": axes.get_yaxis_transform(), "ha": "right", "va": "center"}
        axes.text(0.99, y, _describe_unfinished(sample, "\n"), color=VERMILLION, size=SMALL, **placement)
    right_margin = 0.3 if panel.has_unfinished_runs else 0.08  # for the count of unfinished runs
    axes.set_xlim(low - 0.08 * value_range, low + (1 + right_margin) * value_range)
    axes.xaxis.set_major_locator(MaxNLocator(6, steps=[1, 2, 5, 10], integer=True))
    if panel.is_uptime:
        ticks = MaxNLocator(4, steps=[1, 2, 5, 10]).tick_values(100 - value_range, 100)
        axes.set_xticks(ticks, [f"{tick:.14g}" for tick in ticks])
        axes.set_xlim(right=100 + right_margin * value_range)
    axes.grid(axis="x", color=PALE, linewidth=0.6)
    label_rows(axes, dimensions)


def _draw_heat_map(axes: Axes, dimensions: Sequence[Dimension], panel: SweepPanel) -> None:
    *others, x_dimension = dimensions
    columns = len(x_dimension.labels)
    medians = [_finite(median) for (median, _, _), _ in panel.estimates]
    finite_values = [0, *filter(isfinite, medians)]
    low = min(finite_values)
    high = max(finite_values) or 1
    cells = [medians[n : n + columns] for n in range(0, len(medians), columns)]
    colors = colormaps["Blues"].with_extremes(bad="#F6C9A8")
    image = axes.imshow(cells, cmap=colors, vmin=low, vmax=high, aspect="auto", interpolation="none")
    if columns <= 8 and len(cells) <= MAX_LABELS:
        for n, ((median, _, _), (p95, _, _)) in enumerate(panel.estimates):
            text = _format_number(median)
            if median != inf and not isnan(p95):
                text += f" [{_format_number(p95)}]"
            unfinished = _describe_unfinished(panel.samples[n])
            lines = filter(None, [text.replace(" ", "\n") if columns > 4 else text, unfinished])
            color = "white" if medians[n] - low > 0.55 * (high - low) else INK  # readable on a dark cell
            size = style.NORMAL if columns <= 4 and not unfinished else SMALL
            axes.text(n % columns, n // columns, "\n".join(lines), ha="center", va="center", color=color, size=size)
    else:
        note = " (orange: forever, or not measured; ×: some forever)" if panel.has_unfinished_runs else ""
        axes.figure.colorbar(image, ax=axes, label=f"median{note}")
        marked = [n for n, sample in enumerate(panel.samples) if inf in sample]
        axes.plot([n % columns for n in marked], [n // columns for n in marked], "x", color=VERMILLION, markersize=3)
    step = ceil(columns / 10)
    labels = [truncate_start(label, 3.2 * step / columns) for label in x_dimension.labels[::step]]
    axes.set_xticks(range(0, columns, step), labels)
    axes.set_xlabel(truncate_start(x_dimension.name, 4))
    label_rows(axes, others)


def label_rows(axes: Axes, dimensions: Sequence[Dimension]) -> None:
    labels = [", ".join(labels) for labels in product(*(dimension.labels for dimension in dimensions))]
    step = ceil(len(labels) / MAX_LABELS)
    axes.set_yticks(range(0, len(labels), step), [truncate_start(label, 1.8) for label in labels[::step]])
    axes.set_ylim(len(labels) - 0.5, -0.5)
    room = 0.6 + 0.38 * min(len(labels), MAX_LABELS)
    axes.set_ylabel("\n".join(wrap_name(dimension.name, room, 2) for dimension in dimensions))


def _finite(value: float | None) -> float:
    return value if value is not None and isfinite(value) else nan


def _format_number(value: float) -> str:
    if isnan(value):
        return ""
    if value == inf:
        return "forever"
    return f"{value:.0f}" if abs(value) >= 100 else f"{value:.3g}"


def _describe_unfinished(sample: Sequence[float], space: str = " ") -> str:
    """Count the runs that never recovered (infinity) and those that were not measured (NaN)."""
    counts = {"recovered": sample.count(inf), "measured": sum(map(isnan, sample))}
    return "\n".join(f"{count} not{space}{outcome}" for outcome, count in counts.items() if count)
