"""The results of a parameter sweep: the value of every run, their statistics, and both as CSV, JSON and a figure."""

from __future__ import annotations

import csv
import io
import re
from array import array
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from math import inf, isinf, isnan, nan
from typing import TYPE_CHECKING, Any, ClassVar, NamedTuple

from ..batch.record import RunRecord
from ..errors import spreadsheet_text
from ..history.metrics import METRICS
from ..report.unused import Unused, in_all
from ..scenario.settings import Setting
from ..scenario.words import count_of
from .axes import number_in
from .intervals import Estimate, differences, quantile_of, rate_difference, rate_of

if TYPE_CHECKING:
    from ..plots import Picture

STATES = ("PASS", "UNKNOWN", "FAIL", "BUG")


@dataclass(kw_only=True)
class SweepRun(RunRecord):
    """One variant on one seed. `values` and `open_ended` have one item for each measure (see `Reading`)."""

    variant: int
    recovered: bool = False
    values: Sequence[float]
    open_ended: Sequence[bool]


class Variant:
    """One combination of settings, and its runs in the order of the seeds. A run takes about 70 bytes."""

    def __init__(self, settings: tuple[Setting, ...], again: Callable[[int], str]) -> None:
        self.settings = settings
        self.again = again  # the command that repeats the run of a seed
        self.states, self.recovered = bytearray(), bytearray()
        self.values, self.open_ended = array("d"), bytearray()  # run after run
        self.unused: tuple[Unused, ...] = ()  # with every seed
        self._has_result = False

    def add(self, run: SweepRun) -> None:
        self.unused = in_all([self.unused if self._has_result else None, run.unused])
        self._has_result |= run.unused is not None
        self.states.append(STATES.index(run.state))
        self.recovered.append(run.recovered)
        self.values.extend(run.values)
        self.open_ended.extend(run.open_ended)


class Row(NamedTuple):
    """The statistics of one measure in one variant."""

    median: Estimate
    p95: Estimate
    difference: Estimate | None  # the median of the differences from the first variant, seed by seed
    higher: int  # on so many seeds the value is higher than in the first variant
    lower: int
    never: int  # runs that count as infinite
    worst: float
    again: str  # repeats the worst run
    not_measured: int = 0  # runs that are left out of the statistics


class PassRate(NamedTuple):
    rate: Estimate
    difference: Estimate | None
    not_recovered: int
    again: str  # repeats the worst run: one that did not pass, or else one that did not recover


@dataclass
class Grid:
    """What `run_grid` returns. `rows[measure]` and `pass_rates` have one item for each of `variants`."""

    COLUMNS: ClassVar[tuple[str, ...]] = ("seed", "state", "recovered")

    name: str
    seeds: Sequence[int]
    variants: list[Variant]
    measures: list[str]
    died: list[SweepRun] = field(default_factory=list)  # runs whose process died; they count as not measured

    @cached_property
    def axes(self) -> dict[str, list[str]]:
        """The paths that have more than one value, and those values."""
        columns = zip(*(variant.settings for variant in self.variants), strict=True)
        values = {column[0].path: list(dict.fromkeys(one.text for one in column)) for column in columns}
        return {path: texts for path, texts in values.items() if len(texts) > 1}

    def labels(self, variant: Variant) -> list[str]:
        return [one.text for one in variant.settings if one.path in self.axes]

    def sample(self, variant: Variant, measure: str) -> list[float]:
        """One value for each seed. A time that had not ended with its run is infinite; NaN means not measured."""
        column = slice(self.measures.index(measure), None, len(self.measures))
        pairs = zip(variant.values[column], variant.open_ended[column], strict=True)
        return [inf if is_open else value for value, is_open in pairs]

    @cached_property
    def rows(self) -> dict[str, list[Row]]:
        return {measure: [self._row(variant, measure) for variant in self.variants] for measure in self.measures}

    def _row(self, variant: Variant, measure: str) -> Row:
        values = self.sample(variant, measure)
        changes = _measured(differences(values, self.sample(self.variants[0], measure)))
        difference = None if variant is self.variants[0] or not changes else quantile_of(changes, 0.5)
        higher, lower = sum(change > 0 for change in changes), sum(change < 0 for change in changes)
        known = _measured(values)
        worst = max(known, default=nan)
        again = variant.again(self.seeds[values.index(worst) if known else 0])
        median, p95 = (quantile_of(known, p) if known else Estimate(nan, None, None) for p in (0.5, 0.95))
        return Row(median, p95, difference, higher, lower, values.count(inf), worst, again, len(values) - len(known))

    @cached_property
    def pass_rates(self) -> list[PassRate]:
        rates, first = [], [not state for state in self.variants[0].states]
        for variant in self.variants:
            passed = [not state for state in variant.states]
            difference = None if variant is self.variants[0] else rate_difference(passed, first)
            badness = [2 * state + (not back) for state, back in zip(variant.states, variant.recovered, strict=True)]
            again = variant.again(self.seeds[badness.index(max(badness))])
            rates.append(PassRate(rate_of(passed), difference, variant.recovered.count(0), again))
        return rates

    def is_zero(self, measure: str) -> bool:
        return not any(any(self.sample(variant, measure)) for variant in self.variants)

    def runs(self) -> Iterator[dict[str, Any]]:
        """One record for each run. A time that had not ended is the time up to the end of the run."""
        width = len(self.measures)
        for variant in self.variants:
            settings = {one.path: _cell(one) for one in variant.settings}
            for n, seed in enumerate(self.seeds):
                about = seed, STATES[variant.states[n]], bool(variant.recovered[n])
                values = map(_number, variant.values[n * width : (n + 1) * width])
                yield settings | dict(zip((*self.COLUMNS, *self.measures), (*about, *values), strict=True))

    def to_dataframe(self) -> Any:
        """`runs` as a pandas DataFrame (needs the `pandas` extra)."""
        from ..errors import import_pandas

        return import_pandas().DataFrame(self.runs())

    def csv_lines(self) -> Iterator[str]:
        """`runs` as CSV. Text that a spreadsheet would evaluate as a formula gets a leading apostrophe."""
        for n, record in enumerate(self.runs()):
            for row in ([list(record)] if n == 0 else []) + [list(record.values())]:
                text = io.StringIO()
                csv.writer(text).writerow(spreadsheet_text(cell) if isinstance(cell, str) else cell for cell in row)
                yield text.getvalue()

    def summary(self) -> dict[str, Any]:
        """The statistics as JSON data. An infinite value is the string `inf` or `-inf`."""
        variants = [
            {
                "settings": {one.path: _cell(one) for one in variant.settings},
                "pass": self.pass_rates[n],
                "unused": [one.to_json() for one in variant.unused],
                "measures": {measure: rows[n] for measure, rows in self.rows.items()},
            }
            for n, variant in enumerate(self.variants)
        ]
        return {"name": self.name, "runs_per_variant": len(self.seeds), "variants": plain(variants)}

    def plot(self, path: str | None = None) -> Picture:
        """The figure, saved to `path` if one is given. Measures that are always zero are left out.

        The pass rate gets a panel if it differs between variants, unless only some measures were asked for.
        """
        from ..plots.sweep import Dimension, Panel, sweep_figure

        dimensions = [Dimension(name, _short(name, texts), _positions(texts)) for name, texts in self.axes.items()]
        rates = [one.rate for one in self.pass_rates]
        has_rates = len(set(rates)) > 1 and self.measures == list(METRICS)
        shown = [name for name in self.measures if not self.is_zero(name)] or ([] if has_rates else self.measures[:1])
        panels = [
            Panel(title(name), [row[:2] for row in self.rows[name]], [self.sample(one, name) for one in self.variants])
            for name in shown
        ]
        if has_rates:
            percent = [(100 * value, 100 * (low or 0), 100 * (high or 0)) for value, low, high in rates]
            panels.append(Panel.of_rates("pass rate (% of all runs)", percent))
        figure = sweep_figure(f"{self.name}, {count_of(len(self.seeds), 'seed')}", dimensions, panels)
        if path is not None:
            figure.savefig(path)
        return figure


def title(measure: str) -> str:
    metric = METRICS.get(measure)
    return measure if metric is None else metric.title + (f" ({metric.unit})" if metric.unit else "")


def _measured(values: Sequence[float]) -> list[float]:
    return [value for value in values if not isnan(value)]


def _number(value: float) -> float | None:
    return None if isnan(value) else int(value) if value.is_integer() else value


def plain(value: Any) -> Any:
    """As JSON can hold it."""
    if hasattr(value, "_asdict"):
        value = value._asdict()
    if isinstance(value, dict):
        return {key: plain(item) for key, item in value.items()}
    if isinstance(value, list):
        return [plain(item) for item in value]
    if isinstance(value, float) and isnan(value):
        return None
    return str(value) if isinstance(value, float) and isinf(value) else value


def _cell(setting: Setting) -> Any:
    """A number as a number, and anything else as text."""
    value = setting.value
    return value if type(value) in (int, float, str) else setting.text


def _short(path: str, texts: list[str]) -> list[str]:
    """Components go by their class names, as long as those differ."""
    names = [re.sub(r"[\w.]+:", "", text) for text in texts]
    return names if path == "components" and len(set(names)) == len(names) else texts


def _positions(texts: Sequence[str]) -> list[float] | None:
    """Where the values lie on a scale; None unless all are numbers in one unit."""
    numbers, units = zip(*(number_in(text) for text in texts), strict=True)
    return None if None in numbers or len(set(units)) > 1 else [float(number) for number in numbers]


__all__ = ["Grid", "PassRate", "Row", "SweepRun", "Variant", "plain", "title"]
