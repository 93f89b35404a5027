"""Runs variants on the same seeds, in batches, for `sweep` and for the ranking of `survive`."""

import gc
import signal
from collections.abc import Callable, Iterable, Mapping, Sequence
from concurrent.futures import Executor
from dataclasses import dataclass
from itertools import pairwise
from math import inf, isnan, nan
from typing import Any, NamedTuple, SupportsFloat
from uuid import uuid4

from swarmsim.analysis.checks.uptime_summary import assumptions, describe_lost_data
from swarmsim.analysis.history.metrics import METRICS, UPTIME, Reading, has_recovered
from swarmsim.errors import ScenarioError, SwarmsimError
from swarmsim.runner.batch.log import RunLog
from swarmsim.runner.batch.parallel_map import ParallelMap
from swarmsim.runner.batch.processes import available_processors
from swarmsim.runner.batch.record import verdict_line
from swarmsim.runner.description import may_lose_routes
from swarmsim.runner.result import Result
from swarmsim.scenario.loader import Scenario
from swarmsim.scenario.run_spec import RunSpec
from swarmsim.signals import postponing
from swarmsim.text import format_names
from ..judged_run import run
from .dense_runs import SEED, EndlessRestarts, RareOutage, dense_settings, read_rare_outage
from .grid_results import SweepGrid, SweepRun, Variant, default_measures
from .run_downtime import ended_early, guessed_needs, read_downtimes, subjects_of

#: The name of one of `METRICS`, or a user's function that returns a number for a run.
MeasureSpec = str | Callable[[Result], float]
#: Is called with the number of finished runs, and the most that there will be.
Progress = Callable[[int, int], None]


class Source(NamedTuple):
    """Where a worker gets a variant. `load` may add changes that `spec` cannot express, and must be picklable."""

    spec: RunSpec
    load: Callable[[], Scenario]


@dataclass
class SeedLoop:
    """Fills a grid. With `raises`, a dead worker raises an exception, for callers that have no exit code."""

    grid: SweepGrid
    sources: Sequence[Source]  # one for each variant
    measures: dict[str, MeasureSpec]
    service: str | None
    jobs: int | None
    progress: Progress
    log: RunLog[SweepRun] | None = None
    pool: Executor | None = None
    raises: bool = False

    def run(self, seeds: Sequence[int], looks: Sequence[int], needs_seeds: Callable[[Variant], bool]) -> None:
        """Run the seeds. After each number of seeds in `looks`, go on with only the variants that need more."""
        variants = self.grid.variants
        active, done = list(range(len(variants))), 0
        for start, end in pairwise([0, *looks]):
            active = [n for n in active if not start or needs_seeds(variants[n])]
            if not active:
                return
            total = done + len(active) * (len(seeds) - start)
            self.progress(done, total)
            records = []
            # The generator has no name, so that an exception closes it, and with it the workers, at once.
            for record in self._batch(active, seeds[start:end], seeds[0]):
                if record.worker_died and self.raises:
                    raise RuntimeError("\n".join(record.report(variants[record.variant].again(record.seed))))
                records.append(record)
                if len(records) == len(active):
                    with postponing([signal.SIGINT]):
                        self.grid.add_seed(records)
                    records = []
                done += 1
                self.progress(done, total)

    def _batch(self, active: Sequence[int], seeds: Sequence[int], first_seed: int) -> Iterable[SweepRun]:
        grid = self.grid
        work = _SweepWorker(uuid4().hex, self.measures, self.service, grid.has_rates)
        items = (
            _Job(n, seed, self.sources[n], grid.variants[n].again, grid.has_rates and seed == first_seed)
            for seed in seeds
            for n in active
        )
        jobs = min(self.jobs or available_processors(), len(active) * len(seeds))
        loaders, code = [source.load for source in self.sources], user_code(self.measures)
        results = ParallelMap(
            work, items, self._dead_worker_run, jobs, self._logged, loaders=loaders, code=code, pool=self.pool
        )
        return self.log.save_new(results) if self.log else results

    def _logged(self, job: _Job) -> SweepRun | None:
        record = self.log.get((job.variant, job.seed)) if self.log else None
        return None if record is None or (job.has_dense_runs and record.rare is None) else record

    def _dead_worker_run(self, job: _Job) -> SweepRun:
        values, open_ended = [nan] * len(self.measures), [False] * len(self.measures)
        spec = job.source.spec
        return SweepRun.of_dead_worker(spec, job.seed, variant=job.variant, values=values, open_ended=open_ended)


def user_code(measures: Mapping[str, MeasureSpec]) -> list[Any]:
    """Return the user's functions, unwrapped from `partial`. Their source is part of a fingerprint."""
    return [getattr(measure, "func", measure) for measure in measures.values() if callable(measure)]


def measured_services(scenario: Scenario, service: str | None, present: Iterable[str]) -> list[str]:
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
    source: Source
    again: Callable[..., str]
    has_dense_runs: bool


@dataclass(frozen=True)
class _SweepWorker:
    """Runs one variant on one seed. Without `measures`, only the downtimes are wanted, and the run is not judged."""

    sweep: str  # a unique ID, so that a reused process does not take a variant from an earlier sweep
    measures: dict[str, MeasureSpec]
    service: str | None
    has_rates: bool  # whether any variant has faults at a rate

    def __call__(self, job: _Job) -> SweepRun:
        variant, seed = job.variant, job.seed
        gc.collect(0)  # free the previous run; otherwise dozens pile up before the collector runs
        if self.sweep not in _loaded:
            _loaded.clear()
        scenarios = _loaded.setdefault(self.sweep, {})
        if variant not in scenarios:
            scenarios[variant] = job.source.load()
        scenario = scenarios[variant]
        try:
            result = run(scenario, seed, gossip=any(_needs_gossip(item, scenario) for item in self.measures.values()))
            services = self._services(job, result, result.history.services.by_name)
            readings = [_read_measure(name, measure, result, services) for name, measure in self.measures.items()]
        except SwarmsimError as error:
            raise SwarmsimError(f"{error}\nagain: {job.again(seed)}") from None
        untested = {v.name: v.explanation.headline for v in result.untested if v.explanation} if self.measures else {}
        result = result.as_if_tested() if self.measures else result
        return SweepRun(
            RunSpec(scenario.file, keys={}),  # a class that is sent back would overwrite the caller's own
            seed,
            result.state if self.measures else "UNKNOWN",
            unused=result.unused if self.measures else (),
            untested=untested,
            variant=variant,
            recovered=has_recovered(result.history, services),
            values=[reading.value for reading in readings],
            open_ended=[reading.open_ended for reading in readings],
            downtimes=read_downtimes(result, services) if self.has_rates else {},
            caveats=self._caveats(result) if self.measures else (),
            assumptions=list(assumptions(result.history)) if self.has_rates else (),
            guessed=guessed_needs(result, services) if self.has_rates else (),
            rare=self._rare_outages(scenario, subjects_of(result, services), job) if job.has_dense_runs else None,
        )

    def _services(self, job: _Job, result: Result, present: Iterable[str]) -> list[str]:
        """Return the services to measure. A change in the ranking is judged only by its entry points and lost data."""
        application = result.history.application
        if job.variant and not self.measures and (fronts := {path.service for path in application.entry_points}):
            return [name for name in present if name in fronts or name in application.starts_without_data]
        return measured_services(result.scenario, self.service, present)

    def _rare_outages(self, scenario: Scenario, names: Iterable[str], job: _Job) -> dict[str, RareOutage]:
        worst: dict[str, RareOutage] = {}
        for settings in dense_settings(scenario):
            try:
                result = run(scenario.with_run_settings(settings), SEED, gossip=False, until=EndlessRestarts())
            except ScenarioError:  # it has too many failures to simulate, so nothing is ruled out
                return dict.fromkeys(names, RareOutage((scenario.duration or 0) / 2e6, 0, False, "", (), False))
            except SwarmsimError as error:
                raise SwarmsimError(f"{error}\nagain: {job.again(SEED, *settings)}") from None
            if result.history.entries.steady_at is None:
                break
            services = self._services(job, result, result.history.downtime)
            for name, subject in subjects_of(result, services).items():
                outage = read_rare_outage(result, subject, settings, scenario.duration or 0)
                worst[name] = worst.get(name, outage).worse(outage)
        return worst

    def _caveats(self, result: Result) -> tuple[str, ...]:
        """Return the caveats of the verdicts. Lost data is one too if the report shows an uptime."""
        caveats = tuple(verdict_line(verdict) for verdict in result.verdicts if verdict.caveat)
        has_uptime = self.has_rates or (UPTIME in self.measures and list(self.measures) != default_measures(False))
        if has_uptime and not caveats and (services := result.history.application.starts_without_data):
            return (describe_lost_data(result.history, services),)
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
