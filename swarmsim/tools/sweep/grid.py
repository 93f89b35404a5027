"""Runs parameter sweeps: every combination of some settings (a *variant*), on the same seeds (docs/sweeps.md).

    grid = run_grid("crash.yaml", {"cluster.managers": [3, 5, 7]}, range(1, 201))
    grid.to_dataframe()

A variant is loaded exactly as `swarmsim run --set` loads it, so that command can reproduce every value.

Other options of `run`, such as `--crash`, apply to all variants. Every variant is checked before the first run, and a
sweep that is too large is refused with an estimate of its cost. The module of a measure `MODULE:FUNCTION` is imported
from the file's folder or the current one. The function may return `math.inf` for "never".
"""

from __future__ import annotations

import gc
import os
import re
import signal
import time
from collections.abc import Callable, Iterable, Mapping, Sequence
from concurrent.futures import Executor, ThreadPoolExecutor
from contextlib import nullcontext
from dataclasses import dataclass
from functools import partial
from itertools import product
from math import inf, isnan, nan, prod
from typing import Any, NamedTuple, SupportsFloat
from uuid import uuid4

from swarmsim.analysis.checks.uptime_summary import assumptions, describe_lost_data
from swarmsim.analysis.checks.warnings import Unused
from swarmsim.analysis.history.metrics import METRICS, UPTIME, Reading, has_recovered
from swarmsim.errors import ScenarioError, SwarmsimError
from swarmsim.runner.batch.fingerprint import fingerprint
from swarmsim.runner.batch.log import RunLog
from swarmsim.runner.batch.parallel_map import ParallelMap
from swarmsim.runner.batch.processes import available_processors
from swarmsim.runner.batch.record import verdict_line
from swarmsim.runner.description import may_lose_routes
from swarmsim.runner.result import Result
from swarmsim.scenario.loader import Scenario
from swarmsim.scenario.options.settings import Setting
from swarmsim.scenario.run_spec import RunSpec
from swarmsim.signals import postponing
from swarmsim.text import format_names, suggest
from ..judged_run import run
from .axes import Axis
from .grid_results import SweepGrid, SweepRun, Variant, default_measures
from .mean_uptime import RunDowntime, ended_early, longest_repair, read_downtimes

#: The name of one of `METRICS`, or a user's function that returns a number for a run.
MeasureSpec = str | Callable[[Result], float]

MAX_VARIANTS, MAX_RUNS = 1_000, 200_000
_LOGGED_FIELDS = (
    "variant",
    "seed",
    "state",
    "recovered",
    "values",
    "open_ended",
    "unused",
    "downtimes",
    "caveats",
    "assumptions",
)
#: The metrics of the first release. A log's header lists only these, and a user's function may replace the others.
_FIRST_METRICS = [name for name, metric in METRICS.items() if not metric.extends and name != UPTIME]


def run_grid(
    scenario: Scenario | str | os.PathLike[str],
    axes: Mapping[str, Iterable[Any]],
    seeds: Iterable[int] = range(1, 101),
    *,
    measures: Sequence[MeasureSpec] = (),
    service: str | None = None,
    jobs: int | None = None,
    log: str | None = None,
) -> SweepGrid:
    """Run a scenario or stack file with every combination of `axes`, which maps each path to its values.

    `measures` are names of built-in measures, or functions of a `Result`. The default is all built-in ones. With
    `jobs=1` everything runs in this process, so a measure may be a lambda.
    """
    spec = _spec_of(scenario, axes) if isinstance(scenario, Scenario) else RunSpec(os.fspath(scenario))
    # A string is one value.
    value_lists = {path: [values] if isinstance(values, str) else values for path, values in axes.items()}
    parsed_axes = [
        Axis(path, [Setting.of(path, value).text for value in values]) for path, values in value_lists.items()
    ]
    plan = SweepPlan(spec, parsed_axes, list(dict.fromkeys(seeds)), measures, service)
    with ThreadPoolExecutor(1) if jobs == 1 else nullcontext() as pool:
        return plan.run(jobs, None if log is None else plan.open_log(log), pool=pool, raises=True)


def _spec_of(scenario: Scenario, paths: Iterable[str]) -> RunSpec:
    """Return the spec to vary. A stack file is reloaded for each variant, so that its assumed nodes fit the variant."""
    options = scenario.origin.overrides
    if options.failure:
        # With these keys it becomes a scenario of its own, to which the option does not apply.
        is_own = any(path.startswith(("timeline", "expect", "duration", "stop_at")) for path in paths)
        return RunSpec(scenario.file, keys=scenario.data) if is_own else RunSpec.of(scenario)
    has_options = options.without or options.with_ or options.with_component or options.missing
    if (scenario.assumed or scenario.shape_reason) and not has_options:
        return RunSpec.of(scenario)
    return RunSpec(scenario.file, keys=scenario.data)


def _repeat_command(spec: RunSpec, settings: Sequence[Setting], seed: int) -> str:
    """Return the command that repeats one run, or the Python call if the scenario exists only in memory."""
    if spec.keys is None:
        return spec.adding(set=settings).command(seed)
    return f"run_grid(scenario, { {setting.path: [setting.value] for setting in settings} }, [{seed}])"


class SweepPlan:
    """A validated sweep. All variants are loaded up front, so that an error is reported before anything runs."""

    def __init__(
        self,
        spec: RunSpec,
        axes: Sequence[Axis],
        seeds: Sequence[int],
        measures: Sequence[MeasureSpec] = (),
        service: str | None = None,
    ) -> None:
        self.spec = spec
        self.seeds = seeds
        self.measures = _measures_by_name(measures or list(METRICS))
        self._has_default_measures = not measures
        self.service = service
        _check_grid(spec, axes, seeds)
        self.variants = []
        self._settings = list(product(*(axis.settings() for axis in axes)))  # a variant's own may have hidden values
        self._specs: list[RunSpec] = []
        self.has_clients = has_rates = False
        for settings in self._settings:
            scenario = _load_variant(spec, settings)
            _measured_services(scenario, service, ())  # raises if `service` does not exist
            self.has_clients |= any(entry.verb == "request" for entry in scenario.timeline)
            has_rates |= scenario.has_rates
            self._specs.append(spec.adding(set=settings))
            shown = self._specs[-1].shown_variables()
            # The values that a sweep compares are the labels of its rows, so they are never hidden.
            labels = (
                item if axis.size > 1 else item.printable(shown) for item, axis in zip(settings, axes, strict=True)
            )
            again = partial(_repeat_command, spec, settings)
            self.variants.append(Variant(tuple(labels), again, longest_repair(scenario)))
        self.name = scenario.name
        if not measures:
            self.measures = _measures_by_name(default_measures(has_rates))
        own = [name for name, measure in self.measures.items() if callable(measure)]
        #: Has the seeds that all variants have finished, also after Ctrl-C.
        self.grid = SweepGrid(self.name, [], self.variants, list(self.measures), has_rates=has_rates, own_measures=own)
        self._loaders = [variant_spec.load for variant_spec in self._specs]
        # The user's functions, unwrapped from `partial`. Their source is part of the log's fingerprint.
        self._code = [getattr(measure, "func", measure) for measure in self.measures.values() if callable(measure)]

    def open_log(self, path: str) -> RunLog[SweepRun]:
        """Open the sweep's log. The seeds are not part of its header, so a sweep can be extended with more seeds."""
        measures = {
            name: repr(getattr(measure, "args", "")) + repr(getattr(measure, "keywords", ""))
            for name, measure in self.measures.items()
            if name in _FIRST_METRICS or not self._has_default_measures  # so that logs of earlier releases match
        }
        subject = {"variants": [load().data for load in self._loaders], "measures": measures, "service": self.service}
        return RunLog(
            path,
            "sweep",
            subject,
            fingerprint(self._loaders, self._code),
            key=lambda record: (record.variant, record.seed),
            encode=lambda record: {key: getattr(record, key) for key in _LOGGED_FIELDS},
            decode=self._from_log,
        )

    def _from_log(self, line: dict[str, Any]) -> SweepRun:
        unused = tuple(Unused(*fields) for fields in line["unused"])
        downtimes = {name: RunDowntime(*fields) for name, fields in line["downtimes"].items()}
        return SweepRun(self._specs[line["variant"]], **line | {"unused": unused, "downtimes": downtimes})

    def run(
        self,
        jobs: int | None = None,
        log: RunLog[SweepRun] | None = None,
        progress: Callable[[int, int], None] = lambda done, total: None,
        pool: Executor | None = None,
        raises: bool = False,
    ) -> SweepGrid:
        """Run the sweep. With `raises`, a dead worker raises an exception, for callers that have no exit code."""
        total = len(self.variants) * len(self.seeds)
        work = _SweepWorker(uuid4().hex, self.spec, self.measures, self.service, self.grid.has_rates)
        items = (_Job(n, seed, settings) for seed in self.seeds for n, settings in enumerate(self._settings))
        cached = (lambda job: log.get((job.variant, job.seed))) if log else None
        jobs = min(jobs or available_processors(), total)
        on_crash = self._dead_worker_run
        results = ParallelMap(work, items, on_crash, jobs, cached, loaders=self._loaders, code=self._code, pool=pool)
        progress(0, total)
        records = []
        # The generator has no name, so that an exception closes it, and with it the workers, at once.
        for done, record in enumerate(log.save_new(results) if log else results, 1):
            if record.worker_died and raises:
                raise RuntimeError("\n".join(record.report(self.variants[record.variant].again(record.seed))))
            records.append(record)
            if len(records) == len(self.variants):
                with postponing([signal.SIGINT]):
                    self.grid.add_seed(records)
                records = []
            progress(done, total)
        return self.grid

    def _dead_worker_run(self, job: _Job) -> SweepRun:
        values, open_ended = [nan] * len(self.measures), [False] * len(self.measures)
        spec = self._specs[job.variant]
        return SweepRun.of_dead_worker(spec, job.seed, variant=job.variant, values=values, open_ended=open_ended)


def _measures_by_name(measures: Sequence[MeasureSpec]) -> dict[str, MeasureSpec]:
    named: dict[str, MeasureSpec] = {}
    reserved = (*_FIRST_METRICS, *SweepGrid.COLUMNS, "pass")
    for measure in dict.fromkeys(measures):
        if isinstance(measure, str) and measure not in METRICS:
            advice = suggest(measure, METRICS, f"write one of {', '.join(METRICS)}, or MODULE:FUNCTION")
            raise SwarmsimError(f"--measure: there is no measure `{measure}`; {advice}")
        name = measure if isinstance(measure, str) else getattr(measure, "func", measure).__name__
        if name in named or (callable(measure) and name in reserved):
            raise SwarmsimError(f"--measure: the name `{name}` is already in use; rename your function")
        named[name] = measure
    return named


def _check_grid(spec: RunSpec, axes: Sequence[Axis], seeds: Sequence[int]) -> None:
    paths = [axis.path for axis in axes]
    for path in paths:
        if path == "seed":
            raise SwarmsimError("--set seed: every variant runs on the same seeds; write --seeds 1..200")
        if paths.count(path) > 1:
            raise SwarmsimError(f"--set {path} is given twice; write its values in one list, such as 3,5,7")
    variants = prod(axis.size for axis in axes)
    if not variants or not seeds:
        raise SwarmsimError("a sweep needs at least one seed, and one value on each axis")
    if variants > MAX_VARIANTS or variants * len(seeds) > MAX_RUNS:
        scenario = spec.adding(set=[axis.first() for axis in axes]).load()
        started = time.process_time()
        run(scenario, seeds[0], gossip=False)
        hours = (time.process_time() - started) * variants * len(seeds) / 3600
        size = f"{variants:,} variants × {len(seeds):,} seeds are {variants * len(seeds):,} runs"
        cost = f"{hours:,.0f} hours" if hours >= 2 else f"{max(1, round(hours * 60))} min"
        limit = f"a sweep has at most {MAX_VARIANTS:,} variants and {MAX_RUNS:,} runs"
        raise SwarmsimError(f"{size}, about {cost} of CPU time; {limit}. Use fewer values or seeds")


def _load_variant(spec: RunSpec, settings: Sequence[Setting]) -> Scenario:
    try:
        return spec.adding(set=settings).load()
    except ScenarioError as error:
        for setting in settings:
            if re.fullmatch(r"\d[\w.%]*\.\.\d[\w.%]*", setting.text):  # such as `1s..5s`
                raise SwarmsimError(f"{error}\nto sweep over {setting.text}, add a step: FIRST..LAST:STEP") from None
        raise


def _measured_services(scenario: Scenario, service: str | None, present: Iterable[str]) -> list[str]:
    """Return the services in `present` that are measured. Raise if the scenario does not have `service`."""
    if service is None:
        return list(present)
    known = scenario.known
    name = service if service in known.services else known.aliases.get(service)
    if not name:
        names = format_names(known.services)
        raise SwarmsimError(f"--service: there is no service `{service}`; the services are {names}")
    return [name] if name in present else []


# ---- in a worker -----------------------------------------------------------------------------------------

_loaded: dict[str, dict[int, Scenario]] = {}  # the variants of the sweep that this process ran last


class _Job(NamedTuple):
    variant: int
    seed: int
    settings: tuple[Setting, ...]


@dataclass(frozen=True)
class _SweepWorker:
    """Runs one variant on one seed."""

    sweep: str  # a unique ID, so that a reused process does not take a variant from an earlier sweep
    spec: RunSpec
    measures: dict[str, MeasureSpec]
    service: str | None
    has_rates: bool  # whether any variant has faults at a rate

    def __call__(self, job: _Job) -> SweepRun:
        variant, seed, settings = job
        gc.collect(0)  # free the previous run; otherwise dozens pile up before the collector runs
        spec = self.spec.adding(set=settings)
        if self.sweep not in _loaded:
            _loaded.clear()
        scenarios = _loaded.setdefault(self.sweep, {})
        if variant not in scenarios:
            scenarios[variant] = spec.load()
        scenario = scenarios[variant]
        try:
            result = run(scenario, seed, gossip=any(_needs_gossip(item, scenario) for item in self.measures.values()))
            services = _measured_services(scenario, self.service, result.history.services.by_name)
            readings = [_read_measure(name, measure, result, services) for name, measure in self.measures.items()]
        except SwarmsimError as error:
            raise SwarmsimError(f"{error}\nagain: {_repeat_command(self.spec, settings, seed)}") from None
        return SweepRun(
            spec,
            seed,
            result.state,
            unused=result.unused,
            variant=variant,
            recovered=has_recovered(result.history, services),
            values=[reading.value for reading in readings],
            open_ended=[reading.open_ended for reading in readings],
            downtimes=read_downtimes(result, services) if self.has_rates else {},
            caveats=self._caveats(result),
            assumptions=list(assumptions(result.history)) if self.has_rates else (),
        )

    def _caveats(self, result: Result) -> tuple[str, ...]:
        """Return the caveats of the verdicts. Lost data is one too if the report shows an uptime."""
        caveats = tuple(verdict_line(verdict) for verdict in result.verdicts if verdict.caveat)
        has_uptime = self.has_rates or (UPTIME in self.measures and list(self.measures) != default_measures(False))
        if has_uptime and not caveats and result.starts_without_data:
            return (describe_lost_data(result.history, result.starts_without_data),)
        return caveats


def _needs_gossip(measure: MeasureSpec, scenario: Scenario) -> bool:
    """A user's function may read anything, so it always gets a run with gossip."""
    return not isinstance(measure, str) or (bool(METRICS[measure].extends) and may_lose_routes(scenario))


def _read_measure(name: str, measure: MeasureSpec, result: Result, services: Sequence[str]) -> Reading:
    if measure == UPTIME and ended_early(result):
        return Reading(nan)
    if isinstance(measure, str):
        return METRICS[measure].read(result.history, services)
    try:
        value: object = measure(result)
    except Exception as error:
        raise SwarmsimError(f"the measure `{name}` raised {type(error).__name__}: {error}") from None
    if not isinstance(value, SupportsFloat) or isnan(value):
        raise SwarmsimError(f"the measure `{name}` returned {value!r}; return a number, or math.inf for never")
    return Reading(float(value), value == inf)
