"""Holds the results of a parameter sweep, computes their statistics, and exports them as CSV, JSON and a figure.

The JSON report has these keys:

- `name` is the scenario's name, and `runs_per_variant` is the number of seeds.
- `runs` has the same rows as `--csv`: the value of each `--set` path, `seed`, `state`, `recovered` and each measure. A
  time that has not ended is measured up to the end of the run. A value that was not measured is `null`, or empty in
  CSV. A run whose process died has the state `BUG`, and counts as not measured, not passed and not recovered.
- `variants` has, for each variant, its `settings`, `pass`, `measures`, and under `unused` whatever had no effect with
  any seed. `caveats` has the `seed` and the `lines` of each run whose verdicts or uptime leave something out.
  `untested` has a line for each expectation or component that no run tested. The variant's runs are then UNKNOWN.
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
- Each of these uptimes also has `planned_per_year` in seconds, and `seeds_needed`, with which the runs would no longer
  be too few. `difference` has its `down_per_year` and `outages_per_year` minus those of the first variant.
  `rare_outage` has the `length`, the `cause` and the command `again` of its worst outage in the dense runs.
  The variant has its number of `seeds`, and `too_short` says that `duration` is too short for its `mtbf`.
  `assumptions` has a sentence for each assumption behind its uptimes.
- With `--target`, a variant has `target`, with that `percent` and the `verdict`: `meets`, `misses` or `undecided`.
  `subject` is the entry point or service that decides, `reason` is empty if its interval does, and `seeds_needed` would
  decide it. The intervals of the means are then wider, and `runs_per_variant` is the most seeds that a variant has.

Rates, means, medians, percentiles and differences have a `value`, and a 95% confidence interval from `low` to `high`. A
bound is `null` if there are too few seeds. An infinite value is the string `"inf"` or `"-inf"`.
"""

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
from swarmsim.runner.by_service import ByService
from swarmsim.scenario.language.selectors import TaskSelector
from swarmsim.scenario.loader import Scenario
from swarmsim.scenario.options.settings import Setting
from swarmsim.scenario.workload.data_safety import unsafe_data
from swarmsim.text import align_table, count_of, spreadsheet_text
from .axes import parse_number
from .dense_runs import SEED, RareOutage, longest_repair
from .formatting import without_repeats
from .intervals import Estimate, Z, differences, quantile_of, rate_difference, rate_of
from .mean_uptime import Difference, DowntimeSample, MeanUptime, mean_uptime
from .run_downtime import ENTRY_POINT, NOT_MEASURED, RunDowntime, subject_name
from .target import Target, TargetVerdict

if TYPE_CHECKING:
    from swarmsim.analysis.plots import Picture
    from swarmsim.analysis.plots.sweep import Dimension

#: From best to worst. A `Variant` stores the state of each run as an index into this tuple.
STATES = ("PASS", "UNKNOWN", "FAIL", "BUG")
#: A run should last for this many times its `mtbf`, so that the swarm is no longer fresh for most of it.
MIN_MTBFS = 5


@dataclass(kw_only=True)
class SweepRun(RunRecord):
    """The record of one variant with one seed. `values` and `open_ended` have one item per measure (see `Reading`)."""

    variant: int
    untested: dict[str, str] = field(default_factory=dict)  # the lines of the verdicts that `state` leaves out, by name
    recovered: bool = False
    values: Sequence[float]
    open_ended: Sequence[bool]
    downtimes: dict[str, RunDowntime] = field(default_factory=dict)  # only with faults at a rate
    assumptions: Sequence[str] = ()  # those of the entry points' uptimes
    guessed: Sequence[str] = ()  # the services that the entry points are only guessed to need
    rare: dict[str, RareOutage] | None = None  # the result of the variant's dense runs, which go with its first seed


class Variant:
    """One combination of settings, and its runs in seed order. Each run takes about 70 bytes."""

    def __init__(
        self, settings: tuple[Setting, ...], again: Callable[..., str], scenario: Scenario | None = None
    ) -> None:
        self.settings = settings
        self.aliases = scenario.known.aliases if scenario else {}  # the services' full names, by short name
        self.repair = longest_repair(scenario) if scenario else 0
        self.duration, self.mtbf = (scenario.duration or 0, _shortest_mtbf(scenario)) if scenario else (0, 0)
        self.unsafe = list(unsafe_data(scenario)) if scenario and scenario.has_rates else []
        self.rare: dict[str, RareOutage] = {}  # by subject
        self.downtimes: dict[str, dict[int, RunDowntime]] = {}  # by service and seed
        self.again = again  # returns the command that repeats the run of a seed, with any further settings
        self.components = set(scenario.components if scenario else ())
        self.untested: dict[str, str] = {}  # the lines of the verdicts that no seed has tested, by name
        self._states_if_tested, self._states_if_untested, self.recovered = bytearray(), bytearray(), bytearray()
        self.values, self.open_ended = array("d"), bytearray()  # flattened: all measures of each run in turn
        self.unused: tuple[Unused, ...] = ()  # the parts of the scenario that had no effect with any seed
        self.caveats: dict[int, Sequence[str]] = {}  # by seed, for the runs that have any
        self.assumptions: Sequence[str] = ()  # of all runs
        self.guessed: Sequence[str] = ()
        self._has_result = False

    def add(self, run: SweepRun) -> None:
        self.unused = unused_in_all([self.unused if self._has_result else None, run.unused])
        if run.unused is not None:
            earlier = self.untested if self._has_result else run.untested
            self.untested = {name: line for name, line in earlier.items() if name in run.untested}
        self._has_result |= run.unused is not None
        self.guessed = run.guessed or self.guessed
        self.rare = run.rare or self.rare
        if run.caveats:
            self.caveats[run.seed] = run.caveats
        self.assumptions = without_repeats([*self.assumptions, *run.assumptions])
        self._states_if_tested.append(STATES.index(run.state))
        self._states_if_untested.append(max(STATES.index(run.state), STATES.index("UNKNOWN")))
        self.recovered.append(run.recovered)
        self.values.extend(run.values)
        self.open_ended.extend(run.open_ended)
        for name, downtime in run.downtimes.items():
            self.downtimes.setdefault(name, {})[run.seed] = downtime

    @property
    def states(self) -> bytearray:
        return self._states_if_untested if self.untested else self._states_if_tested

    def dense_command(self, name: str) -> str:
        return self.again(SEED, *map(Setting.parse, self.rare[name].settings))

    def rare_outage(self, name: str) -> dict[str, Any] | None:
        """Describe the subject's worst outage in the dense runs, for JSON."""
        rare = self.rare.get(name)
        if rare is None or not rare.length:
            return None
        again = self.dense_command(name)
        return {"length": inf if rare.is_endless else rare.length, "cause": rare.cause, "again": again}

    @property
    def is_too_short(self) -> bool:
        return self.duration < MIN_MTBFS * self.mtbf

    @property
    def passed(self) -> list[bool]:
        return [STATES[state] == "PASS" for state in self.states]


def _shortest_mtbf(scenario: Scenario) -> int:
    """Count only the failures of nodes among several, because they are what moves the replicas together."""
    entries = (entry for entry in scenario.timeline if not isinstance(entry.targets.get(entry.verb), TaskSelector))
    return min((entry.rate.mtbf for entry in entries if entry.rate and len(scenario.hosts) > 1), default=0)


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
    target: Target | None = None  # with one, a variant that is decided early has only the first seeds

    @property
    def passed(self) -> bool:
        """Whether every run passed. This is also the truth value of the grid."""
        return bool(self.seeds) and all(all(variant.passed) for variant in self.variants)

    def __bool__(self) -> bool:
        return self.passed

    def add_seed(self, runs: Sequence[SweepRun]) -> None:
        """Add the runs with one seed, of all variants that still need seeds."""
        self.seeds.append(runs[0].seed)
        self.died += [run for run in runs if run.worker_died]
        for run in runs:
            self.variants[run.variant].add(run)
        for kind in set.intersection(*(variant.components for variant in self.variants)):
            if any(kind.__name__ not in run.untested for run in runs if not run.worker_died):
                for variant in self.variants:  # it is enough that a component acts in one of them
                    variant.untested.pop(kind.__name__, None)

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
        z = self.target.z if self.target else Z
        samples = [self.samples(variant) for variant in self.variants]
        return {name: [mean_uptime(own[name].runs, own[name].unseen, z) for own in samples] for name in self.subjects}

    @property
    def subjects(self) -> list[str]:
        keys = {name for variant in self.variants for name in variant.downtimes} - {LEADER}
        return [*sorted(keys, key=lambda key: (not key.startswith(ENTRY_POINT), key)), LEADER] if self.has_rates else []

    @property
    def main_subjects(self) -> list[str]:
        """The entry points, or the services if there is none."""
        names = [name for name in self.subjects if name != LEADER]
        return [name for name in names if name.startswith(ENTRY_POINT)] or names

    def samples(self, variant: Variant) -> dict[str, DowntimeSample]:
        unseen = {name: max(variant.repair, rare.unseen) for name, rare in variant.rare.items()}
        losing = {name for name, rare in variant.rare.items() if rare.loses_data}
        return {
            name: DowntimeSample(self.downtimes(variant, name), unseen.get(name, variant.repair), name in losing)
            for name in self.subjects
        }

    @cached_property
    def differences(self) -> dict[str, list[Difference | None]]:
        """Each variant's difference from the first, by subject."""
        first, *others = map(self.samples, self.variants)
        return {name: [None, *(own[name].minus(first[name]) for own in others)] for name in first}

    def differs(self, name: str) -> bool:
        return any(difference and difference.is_measurable for difference in self.differences[name])

    @cached_property
    def failing_subjects(self) -> list[str]:
        """The subjects that were down or not measured. The main ones come first, and among them those that differ."""
        main = self.main_subjects

        def rank(name: str) -> tuple[bool, bool, bool, float]:
            down = sum(row.down_per_year.value for row in self.all_uptimes[name] if row.outages)
            return name not in main, not self.differs(name), name == LEADER, -down

        uptimes = self.all_uptimes.items()
        return sorted(
            (name for name, rows in uptimes if any(row.outages or row.not_measured for row in rows)), key=rank
        )

    @cached_property
    def verdicts(self) -> dict[Variant, TargetVerdict]:
        """The final verdicts on the target."""
        return {variant: self.judge(variant) for variant in self.variants}

    def judge(self, variant: Variant) -> TargetVerdict:
        """Judge a variant by the seeds that it has so far."""
        assert self.target is not None
        died = sum(self.variants[run.variant] is variant for run in self.died)  # these count as not measured
        failed = sum(STATES[state] in ("FAIL", "BUG") for state in variant.states) - died
        is_fresh = variant.duration < variant.mtbf
        verdict = self.target.judge(self.samples(variant), self.main_subjects, is_fresh, variant.unsafe, failed)
        if variant.untested and verdict.verdict == "meets":
            return TargetVerdict("undecided", verdict.subject, f"`{next(iter(variant.untested))}` was not tested")
        return verdict

    @property
    def uptimes(self) -> dict[str, list[MeanUptime]]:
        """The mean uptime of each service, and under `""` that of the managers. Empty without faults at a rate."""
        uptimes = {name: rows for name, rows in self.all_uptimes.items() if not name.startswith(ENTRY_POINT)}
        return ByService(uptimes, self.variants[0].aliases)

    @property
    def entry_point_uptimes(self) -> dict[str, list[MeanUptime]]:
        """The same for each published port and proxy route."""
        uptimes = self.all_uptimes.items()
        return {key.removeprefix(ENTRY_POINT): rows for key, rows in uptimes if key.startswith(ENTRY_POINT)}

    def downtimes(self, variant: Variant, name: str) -> list[RunDowntime]:
        return [variant.downtimes.get(name, {}).get(seed, NOT_MEASURED) for seed in self.seeds[: len(variant.states)]]

    @cached_property
    def axes(self) -> dict[str, list[str]]:
        """The paths that have more than one value, and those values."""
        columns = zip(*(variant.settings for variant in self.variants), strict=True)
        values = {column[0].path: list(dict.fromkeys(setting.text for setting in column)) for column in columns}
        return {path: texts for path, texts in values.items() if len(texts) > 1}

    def labels(self, variant: Variant) -> list[str]:
        return [setting.text for setting in variant.settings if setting.path in self.axes]

    @cached_property
    def short_axes(self) -> list[str]:
        """The last key of each path, if those are unique."""
        names = [path.rpartition(".")[2] for path in self.axes]
        return names if len(set(names)) == len(names) else list(self.axes)

    def name_of(self, variant: Variant) -> str:
        paths = self.short_axes if self.has_rates else self.axes
        return " and ".join(f"{path}={label}" for path, label in zip(paths, self.labels(variant), strict=True))

    def table(
        self, title: str, headings: list[str], cells: list[list[str]], notes: list[str], first_row: int = 0
    ) -> Iterator[str]:
        """Yield a table with a row for each variant, followed by the notes. Empty columns are left out."""
        rows = [[*self.labels(variant), *row] for variant, row in zip(self.variants, cells, strict=True)]
        columns = zip([*self.short_axes, *headings], *rows[first_row:], strict=True)
        filled = [column for column in columns if any(column[1:])]
        yield title
        yield from (f"  {line}" for line in align_table(list(zip(*filled, strict=True))))
        yield from (f"    {note}" for note in notes)
        yield ""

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
            for n, seed in enumerate(self.seeds[: len(variant.states)]):
                columns = seed, STATES[variant.states[n]], bool(variant.recovered[n])
                values = map(_number, variant.values[n * width : (n + 1) * width])
                yield settings | dict(zip((*self.COLUMNS, *self.measures), (*columns, *values), strict=True))

    def to_dataframe(self) -> Any:
        """Return `runs` as a pandas DataFrame (docs/reference/dataframes.md). Needs the `pandas` extra."""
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
                "untested": list(variant.untested.values()),
                "caveats": [{"seed": seed, "lines": list(lines)} for seed, lines in variant.caveats.items()],
                "measures": {measure: rows[n] for measure, rows in self.rows.items()},
            }
            for n, variant in enumerate(self.variants)
        ]
        if self.has_rates:
            for n, data in enumerate(variants):
                uptimes = {name: self.uptime_data(name, n) for name in self.uptimes}
                data.update(managers_uptime=uptimes.pop(LEADER), uptime=uptimes)
                data["entry_points"] = {
                    name: self.uptime_data(ENTRY_POINT + name, n) for name in self.entry_point_uptimes
                }
                data.update(seeds=len(self.variants[n].states), too_short=self.variants[n].is_too_short)
                data["assumptions"] = list(self.variants[n].assumptions)
                if self.target:
                    data["target"] = {"percent": self.target.percent, **self.verdicts[self.variants[n]]._asdict()}
        return {"name": self.name, "runs_per_variant": len(self.seeds), "variants": to_json_data(variants)}

    def uptime_data(self, name: str, n: int) -> dict[str, Any]:
        more = {"difference": self.differences[name][n], "rare_outage": self.variants[n].rare_outage(name)}
        data = self.all_uptimes[name][n]._asdict() | more
        del data["important_starts"]
        return data

    def plot(self, path: str | None = None) -> Picture:
        """Draw the figure, and save it to `path` if given. Measures that are always zero are omitted.

        The pass rate gets a panel if it differs between variants, unless only some measures were requested. With
        faults at a rate, the downtime in a year takes the place of the default measures.
        """
        from swarmsim.analysis.plots.sweep import Dimension

        dimensions = [
            Dimension(path, _short_labels(path, texts), _positions(texts)) for path, texts in self.axes.items()
        ]
        if self.has_rates and self.measures == default_measures(True):
            figure = self._plot_downtime(dimensions)
        else:
            figure = self._plot_measures(dimensions)
        if path is not None:
            figure.savefig(path)
        return figure

    def _plot_downtime(self, dimensions: Sequence[Dimension]) -> Picture:
        from swarmsim.analysis.plots.yearly_downtime import Bar, downtime_figure

        names = [name for name in self.failing_subjects if not self.target or name in self.main_subjects]
        verdicts = [f"{self.verdicts[variant].verdict}: " if self.target else "" for variant in self.variants]
        panels = {
            subject_name(name): [
                Bar(row.down_per_year.value, row.causes, verdict + row.observed)
                for verdict, row in zip(verdicts, self.all_uptimes[name], strict=True)
            ]
            for name in names or self.subjects[:1]
        }
        seeds = count_of(len(self.seeds), "seed")
        heading = f"{self.name}, target {self.target.text}" if self.target else f"{self.name}, {seeds}"
        return downtime_figure(heading, dimensions, panels, self.target.allowed if self.target else None)

    def _plot_measures(self, dimensions: Sequence[Dimension]) -> Picture:
        from swarmsim.analysis.plots.sweep import SweepPanel, sweep_figure

        rates = [pass_rate.rate for pass_rate in self.pass_rates]
        is_default = self.measures == default_measures(self.has_rates)
        has_pass_rates = len(set(rates)) > 1 and is_default
        shown = [name for name in self.shown_measures if not self.is_zero(name)] or (
            [] if has_pass_rates else self.measures[:1]
        )
        panels = []
        for name in shown:
            estimates = [(row.median, row.p95) for row in self.rows[name]]
            samples = [self.sample(variant, name) for variant in self.variants]
            panels.append(SweepPanel(self.title(name), estimates, samples, self.is_uptime(name)))
        if has_pass_rates:
            percent = [(100 * value, 100 * (low or 0), 100 * (high or 0)) for value, low, high in rates]
            panels.append(SweepPanel.of_rates("pass rate (% of all runs)", percent))
        return sweep_figure(f"{self.name}, {count_of(len(self.seeds), 'seed')}", dimensions, panels)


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
