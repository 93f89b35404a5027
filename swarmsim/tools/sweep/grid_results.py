"""Holds the results of a parameter sweep, computes their statistics, and exports them as CSV, JSON and a figure.

The JSON report has these keys:

- `name` is the scenario's name, and `runs_per_variant` is the number of seeds.
- `runs` has the same rows as `--csv`: the value of each `--set` path, `seed`, `state`, `recovered` and each measure. A
  time that has not ended is measured up to the end of the run. A value that was not measured is `null`, or empty in
  CSV. A run whose process died has the state `BUG`, and counts as not measured, not passed and not recovered.
- `variants` has, for each variant, its `settings`, `pass`, `measures`, and under `unused` whatever had no effect with
  any seed. `caveats` has the `seed` and the `lines` of each run whose verdicts or uptime leave something out.
- `pass` has `rate`, its `difference` from the first variant, the number of runs `not_recovered`, and `again`, the
  command that repeats the worst run.
- Each of `measures` has `median`, `p95`, `difference`, `worst` and `again`. `higher` and `lower` count the seeds that
  differ from the first variant, `never` the infinite values, and `not_measured` the missing ones. For `uptime`,
  `worst` is the lowest value, and `p95` is the value that 95% of the runs reach.
- With faults at a rate, a variant also has `uptime` for each service, and `managers_uptime`. Each has the means
  `percent` (whose `value` is `null` without an outage), `down_per_year` in seconds and `outages_per_year`, the `years`
  and `outages` that they rest on, `too_few_runs`, and `causes` with their fractions of the time down. `not_measured`
  counts the runs that were not measured to their end, and `ended_down` those that ended during an outage.
  `causes_by_entry` has the fractions by the name of the timeline entry, and `starts_without_data` is the total of all
  runs. `entry_points` has the same keys for each published port and proxy route.

Rates, means, medians, percentiles and differences have a `value`, and a 95% confidence interval from `low` to `high`. A
bound is `null` if there are too few seeds. An infinite value is the string `"inf"` or `"-inf"`.
"""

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

from swarmsim.analysis.checks.warnings import Unused, unused_in_all
from swarmsim.analysis.history.metrics import METRICS, UPTIME
from swarmsim.analysis.history.uptime import LEADER
from swarmsim.runner.batch.record import RunRecord
from swarmsim.scenario.options.settings import Setting
from swarmsim.text import count_of, spreadsheet_text
from .axes import parse_number
from .intervals import Estimate, differences, quantile_of, rate_difference, rate_of
from .mean_uptime import ENTRY_POINT, NOT_MEASURED, MeanUptime, RunDowntime, mean_uptime

if TYPE_CHECKING:
    from swarmsim.analysis.plots import Picture

#: From best to worst. A `Variant` stores the state of each run as an index into this tuple.
STATES = ("PASS", "UNKNOWN", "FAIL", "BUG")


@dataclass(kw_only=True)
class SweepRun(RunRecord):
    """The record of one variant with one seed. `values` and `open_ended` have one item per measure (see `Reading`)."""

    variant: int
    recovered: bool = False
    values: Sequence[float]
    open_ended: Sequence[bool]
    downtimes: dict[str, RunDowntime] = field(default_factory=dict)  # only with faults at a rate
    assumptions: Sequence[str] = ()  # those of the entry points' uptimes


class Variant:
    """One combination of settings, and its runs in seed order. Each run takes about 70 bytes."""

    def __init__(self, settings: tuple[Setting, ...], again: Callable[[int], str], repair: float = 0) -> None:
        self.settings = settings
        self.repair = repair  # see `longest_repair`
        self.downtimes: dict[str, dict[int, RunDowntime]] = {}  # by service and seed
        self.again = again  # returns the command that repeats the run of a seed
        self.states, self.recovered = bytearray(), bytearray()
        self.values, self.open_ended = array("d"), bytearray()  # flattened: all measures of each run in turn
        self.unused: tuple[Unused, ...] = ()  # the parts of the scenario that had no effect with any seed
        self.caveats: dict[int, Sequence[str]] = {}  # by seed, for the runs that have any
        self.assumptions: Sequence[str] = ()  # of the run that names the most
        self._has_result = False

    def add(self, run: SweepRun) -> None:
        self.unused = unused_in_all([self.unused if self._has_result else None, run.unused])
        self._has_result |= run.unused is not None
        if run.caveats:
            self.caveats[run.seed] = run.caveats
        self.assumptions = max(self.assumptions, run.assumptions, key=lambda texts: len("".join(texts)))
        self.states.append(STATES.index(run.state))
        self.recovered.append(run.recovered)
        self.values.extend(run.values)
        self.open_ended.extend(run.open_ended)
        for name, downtime in run.downtimes.items():
            self.downtimes.setdefault(name, {})[run.seed] = downtime

    @property
    def passed(self) -> list[bool]:
        return [STATES[state] == "PASS" for state in self.states]


class MeasureStats(NamedTuple):
    """The statistics of one measure in one variant."""

    median: Estimate
    p95: Estimate
    difference: Estimate | None  # the median of the per-seed differences from the first variant
    higher: int  # the number of seeds for which the value is higher than in the first variant
    lower: int
    never: int  # runs that count as infinite
    worst: float
    again: str  # the command that repeats the worst run
    not_measured: int = 0  # runs that are left out of the statistics


class PassRate(NamedTuple):
    rate: Estimate
    difference: Estimate | None
    not_recovered: int
    again: str  # repeats the worst run: one that did not pass, or else one that did not recover


@dataclass
class SweepGrid:
    """The result of `run_grid`. `rows[measure]`, `uptimes[service]` and `pass_rates` have one item per variant."""

    COLUMNS: ClassVar[tuple[str, ...]] = ("seed", "state", "recovered")

    name: str
    seeds: list[int]
    variants: list[Variant]
    measures: list[str]
    died: list[SweepRun] = field(default_factory=list)  # runs whose process died; they count as not measured
    has_rates: bool = False  # whether any variant has faults at a rate
    own_measures: Sequence[str] = ()  # the user's functions, of which one may be called `uptime`

    def add_seed(self, runs: Sequence[SweepRun]) -> None:
        """Add the runs of all variants with one seed."""
        self.seeds.append(runs[0].seed)
        self.died += [run for run in runs if run.worker_died]
        for run in runs:
            self.variants[run.variant].add(run)

    def is_uptime(self, measure: str) -> bool:
        return measure == UPTIME and measure not in self.own_measures

    def title(self, measure: str) -> str:
        if measure in self.own_measures:
            return measure
        metric = METRICS[measure]
        return metric.title + (f" ({metric.unit})" if metric.unit else "")

    @cached_property
    def all_uptimes(self) -> dict[str, list[MeanUptime]]:
        """The mean uptimes of the entry points, the services and the managers. Empty without faults at a rate."""
        keys = {name for variant in self.variants for name in variant.downtimes} - {LEADER}
        names = (
            [*sorted(keys, key=lambda key: (not key.startswith(ENTRY_POINT), key)), LEADER] if self.has_rates else []
        )
        return {name: [mean_uptime(self.downtimes(v, name), v.repair) for v in self.variants] for name in names}

    @property
    def uptimes(self) -> dict[str, list[MeanUptime]]:
        """The mean uptime of each service, and under `""` that of the managers. Empty without faults at a rate."""
        return {name: rows for name, rows in self.all_uptimes.items() if not name.startswith(ENTRY_POINT)}

    @property
    def entry_point_uptimes(self) -> dict[str, list[MeanUptime]]:
        """The same for each published port and proxy route."""
        uptimes = self.all_uptimes.items()
        return {key.removeprefix(ENTRY_POINT): rows for key, rows in uptimes if key.startswith(ENTRY_POINT)}

    def downtimes(self, variant: Variant, name: str) -> list[RunDowntime]:
        return [variant.downtimes.get(name, {}).get(seed, NOT_MEASURED) for seed in self.seeds]

    @cached_property
    def axes(self) -> dict[str, list[str]]:
        """The paths that have more than one value, and those values."""
        columns = zip(*(variant.settings for variant in self.variants), strict=True)
        values = {column[0].path: list(dict.fromkeys(setting.text for setting in column)) for column in columns}
        return {path: texts for path, texts in values.items() if len(texts) > 1}

    def labels(self, variant: Variant) -> list[str]:
        return [setting.text for setting in variant.settings if setting.path in self.axes]

    def sample(self, variant: Variant, measure: str) -> list[float]:
        """Return one value per seed. A time that outlasted its run is infinite, and NaN means not measured."""
        column = slice(self.measures.index(measure), None, len(self.measures))
        pairs = zip(variant.values[column], variant.open_ended[column], strict=True)
        return [inf if is_open else value for value, is_open in pairs]

    @cached_property
    def rows(self) -> dict[str, list[MeasureStats]]:
        return {measure: [self._row(variant, measure) for variant in self.variants] for measure in self.measures}

    def _row(self, variant: Variant, measure: str) -> MeasureStats:
        values = self.sample(variant, measure)
        changes = _measured(differences(values, self.sample(self.variants[0], measure)))
        difference = None if variant is self.variants[0] or not changes else quantile_of(changes, 0.5)
        higher = sum(change > 0 for change in changes)
        lower = sum(change < 0 for change in changes)
        known = _measured(values)
        worst_of, tail = (min, 0.05) if self.is_uptime(measure) else (max, 0.95)
        worst = worst_of(known, default=nan)
        again = variant.again(self.seeds[values.index(worst) if known else 0])
        median, p95 = (quantile_of(known, p) if known else Estimate(nan, None, None) for p in (0.5, tail))
        not_measured = len(values) - len(known)
        return MeasureStats(median, p95, difference, higher, lower, values.count(inf), worst, again, not_measured)

    @cached_property
    def pass_rates(self) -> list[PassRate]:
        rates, first = [], self.variants[0]
        for variant in self.variants:
            difference = None if variant is first else rate_difference(variant.passed, first.passed)
            ranks = [(state, not recovered) for state, recovered in zip(variant.states, variant.recovered, strict=True)]
            again = variant.again(self.seeds[ranks.index(max(ranks))])
            rates.append(PassRate(rate_of(variant.passed), difference, variant.recovered.count(0), again))
        return rates

    def is_zero(self, measure: str) -> bool:
        return not self.is_uptime(measure) and not any(any(self.sample(variant, measure)) for variant in self.variants)

    @cached_property
    def shown_measures(self) -> list[str]:
        """The measures for tables and figures. By default, the client's view is shown only if it is a second worse."""
        if self.measures != default_measures(self.has_rates):
            return self.measures
        shown = []
        for name in (name for name, metric in METRICS.items() if not metric.extends and name != UPTIME):
            extensions = (other for other in self.measures if METRICS[other].extends == name)
            shown += [name, *(other for other in extensions if self._exceeds(other, name))]
        return shown

    def _exceeds(self, measure: str, other: str) -> bool:
        samples = (differences(self.sample(variant, measure), self.sample(variant, other)) for variant in self.variants)
        return any(change >= 1 for changes in samples for change in changes)

    def runs(self) -> Iterator[dict[str, Any]]:
        """Yield one record per run. A time that outlasted the run is measured up to the end of the run."""
        width = len(self.measures)
        for variant in self.variants:
            settings = {setting.path: _cell(setting) for setting in variant.settings}
            for n, seed in enumerate(self.seeds):
                columns = seed, STATES[variant.states[n]], bool(variant.recovered[n])
                values = map(_number, variant.values[n * width : (n + 1) * width])
                yield settings | dict(zip((*self.COLUMNS, *self.measures), (*columns, *values), strict=True))

    def to_dataframe(self) -> Any:
        """Return `runs` as a pandas DataFrame (needs the `pandas` extra)."""
        from swarmsim.errors import import_pandas

        return import_pandas().DataFrame(self.runs())

    def csv_lines(self) -> Iterator[str]:
        """Yield `runs` as CSV. Text that a spreadsheet would evaluate as a formula gets a leading apostrophe."""
        for n, record in enumerate(self.runs()):
            header = [list(record)] if n == 0 else []
            for row in [*header, list(record.values())]:
                text = io.StringIO()
                csv.writer(text).writerow(spreadsheet_text(cell) if isinstance(cell, str) else cell for cell in row)
                yield text.getvalue()

    def summary(self) -> dict[str, Any]:
        """Return the statistics as JSON data. An infinite value becomes the string `inf` or `-inf`."""
        variants: list[dict[str, Any]] = [
            {
                "settings": {setting.path: _cell(setting) for setting in variant.settings},
                "pass": self.pass_rates[n],
                "unused": [item.to_json() for item in variant.unused],
                "caveats": [{"seed": seed, "lines": list(lines)} for seed, lines in variant.caveats.items()],
                "measures": {measure: rows[n] for measure, rows in self.rows.items()},
            }
            for n, variant in enumerate(self.variants)
        ]
        if self.has_rates:
            for n, data in enumerate(variants):
                uptimes = {name: rows[n] for name, rows in self.uptimes.items()}
                data.update(managers_uptime=uptimes.pop(LEADER), uptime=uptimes)
                data["entry_points"] = {name: rows[n] for name, rows in self.entry_point_uptimes.items()}
        return {"name": self.name, "runs_per_variant": len(self.seeds), "variants": to_json_data(variants)}

    def plot(self, path: str | None = None) -> Picture:
        """Draw the figure, and save it to `path` if given. Measures that are always zero are omitted.

        The pass rate gets a panel if it differs between variants, unless only some measures were requested. With
        faults at a rate, the mean uptimes take the place of the default measures.
        """
        from swarmsim.analysis.plots.sweep import Dimension, SweepPanel, sweep_figure

        dimensions = [
            Dimension(path, _short_labels(path, texts), _positions(texts)) for path, texts in self.axes.items()
        ]
        rates = [pass_rate.rate for pass_rate in self.pass_rates]
        is_default = self.measures == default_measures(self.has_rates)
        has_pass_rates = len(set(rates)) > 1 and is_default
        shown = [name for name in self.shown_measures if not self.is_zero(name)] or (
            [] if has_pass_rates else self.measures[:1]
        )
        panels = []
        if self.has_rates and is_default:
            shown = []
            for name, rows in self.all_uptimes.items():
                panel = SweepPanel.of_rates(f"mean uptime of {name or 'the managers'} (%)", [r.percent for r in rows])
                notes = [", ".join(filter(None, [row.text, row.lost_data])) for row in rows]
                panels.append(panel._replace(is_uptime=True, notes=notes))
        for name in shown:
            estimates = [(row.median, row.p95) for row in self.rows[name]]
            samples = [self.sample(variant, name) for variant in self.variants]
            panels.append(SweepPanel(self.title(name), estimates, samples, self.is_uptime(name)))
        if has_pass_rates:
            percent = [(100 * value, 100 * (low or 0), 100 * (high or 0)) for value, low, high in rates]
            panels.append(SweepPanel.of_rates("pass rate (% of all runs)", percent))
        figure = sweep_figure(f"{self.name}, {count_of(len(self.seeds), 'seed')}", dimensions, panels)
        if path is not None:
            figure.savefig(path)
        return figure


def _measured(values: Sequence[float]) -> list[float]:
    return [value for value in values if not isnan(value)]


def _number(value: float) -> float | None:
    if isnan(value):
        return None
    return int(value) if value.is_integer() else value


def to_json_data(value: Any) -> Any:
    """Convert named tuples, NaN and infinity to values that JSON supports."""
    if hasattr(value, "_asdict"):
        value = value._asdict()
    if isinstance(value, dict):
        return {key: to_json_data(item) for key, item in value.items()}
    if isinstance(value, list):
        return [to_json_data(item) for item in value]
    if isinstance(value, float) and isnan(value):
        return None
    return str(value) if isinstance(value, float) and isinf(value) else value


def _cell(setting: Setting) -> Any:
    """Return a setting's value if it is a number or a string, and otherwise its source text."""
    value = setting.value
    return value if type(value) in (int, float, str) else setting.text


def _short_labels(path: str, texts: list[str]) -> list[str]:
    """Shorten components to their class names, if those are unique."""
    names = [re.sub(r"[\w.]+:", "", text) for text in texts]
    return names if path == "components" and len(set(names)) == len(names) else texts


def _positions(texts: Sequence[str]) -> list[float] | None:
    """Return the values' positions on a numeric axis, or None unless all are numbers with the same unit."""
    numbers, units = zip(*(parse_number(text) for text in texts), strict=True)
    return None if None in numbers or len(set(units)) > 1 else [float(number) for number in numbers]


def default_measures(has_rates: bool) -> list[str]:
    """With rates, leave out the client's view. It needs gossip, which makes a year several times as slow."""
    return [name for name, metric in METRICS.items() if not (has_rates and metric.extends)]
