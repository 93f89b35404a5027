"""Runs parameter sweeps: every combination of some settings (a *variant*), on the same seeds (docs/sweeps.md).

    grid = run_grid("crash.yaml", {"cluster.managers": [3, 5, 7]}, range(1, 201))
    grid.to_dataframe()

A variant is loaded exactly as `swarmsim run --set` loads it, so that command can reproduce every value.

Other options of `run`, such as `--crash`, apply to all variants. Every variant is checked before the first run, and a
sweep that is too large is refused with an estimate of its cost. The module of a measure `MODULE:FUNCTION` is imported
from the file's folder or the current one. The function may return `math.inf` for "never".
"""

import os
import re
import time
from collections.abc import Callable, Iterable, Mapping, Sequence
from concurrent.futures import Executor, ThreadPoolExecutor
from contextlib import nullcontext
from functools import partial
from itertools import product
from math import prod
from typing import Any

from swarmsim.analysis.checks.warnings import Unused
from swarmsim.analysis.history.metrics import METRICS, UPTIME
from swarmsim.components.loader import is_current
from swarmsim.errors import ScenarioError, SwarmsimError
from swarmsim.runner.batch.defaults import defaults_of
from swarmsim.runner.batch.fingerprint import fingerprint
from swarmsim.runner.batch.log import RunLog
from swarmsim.scenario.loader import Scenario
from swarmsim.scenario.options.arguments import read_count, read_list, read_path, wrong_argument
from swarmsim.scenario.options.class_text import ClassText, with_classes_of
from swarmsim.scenario.options.seeds import Seeds, read_seeds
from swarmsim.scenario.options.settings import Setting
from swarmsim.scenario.run_spec import RunSpec
from swarmsim.scenario.saved_failures import without_variables
from swarmsim.text import suggest
from ..judged_run import run
from .axes import Axis
from .dense_runs import RareOutage
from .grid_results import SweepGrid, SweepRun, Variant, default_measures
from .run_downtime import RunDowntime
from .seed_loop import MeasureSpec, SeedLoop, Source, measured_services, user_code
from .target import Target

MAX_VARIANTS, MAX_RUNS = 1_000, 200_000
_LOGGED_FIELDS = (
    "variant",
    "seed",
    "state",
    "recovered",
    "values",
    "open_ended",
    "unused",
    "untested",
    "downtimes",
    "caveats",
    "assumptions",
    "guessed",
    "rare",
)
#: The metrics of the first release. A log's header lists only these, and a user's function may replace the others.
_FIRST_METRICS = [name for name, metric in METRICS.items() if not metric.extends and name != UPTIME]


def run_grid(
    scenario: Scenario | str | os.PathLike[str],
    axes: Mapping[str, Any],
    seeds: Seeds = range(1, 101),
    *,
    measures: Sequence[MeasureSpec] | MeasureSpec = (),
    service: str | None = None,
    jobs: int | None = None,
    log: str | os.PathLike[str] | None = None,
) -> SweepGrid:
    """Run a scenario or stack file with every combination of `axes`, which maps each path to its values.

    For example, `axes` may be `{"cluster.managers": [1, 3], "components": [Old, New]}`. `seeds` are integers, or text
    such as "1..100". The grid is true if all its runs passed, so `assert` works on it.

    `measures` are names of built-in measures, or functions of a `Result`. The default is all built-in ones, and
    `service` limits them to one service. `jobs` is the number of processes; with 1, everything runs in this process.
    `log` is a file from which an interrupted sweep resumes.
    """
    if not hasattr(axes, "items") or not all(isinstance(path, str) for path in axes):
        raise wrong_argument("axes", axes, 'a dict such as {"cluster.managers": [1, 3]}')
    if not isinstance(service, str | None):
        raise wrong_argument("service", service, "the name of one service")
    jobs = None if jobs is None else read_count(jobs, "jobs")
    log = None if log is None else read_path(log, "log")
    spec = spec_of(scenario, axes) if isinstance(scenario, Scenario) else RunSpec.named(scenario)
    parsed_axes = [_read_axis(spec, path, values) for path, values in axes.items()]
    plan = SweepPlan(spec, parsed_axes, list(dict.fromkeys(read_seeds(seeds))), read_list(measures or ()), service)
    with ThreadPoolExecutor(1) if jobs == 1 else nullcontext() as pool:
        return plan.run(jobs, None if log is None else plan.open_log(log), pool=pool, raises=True)


def _read_axis(spec: RunSpec, path: str, values: object) -> Axis:
    """Text such as `1..5` or `3,5` is read as by `sweep --set`, unless it is valid as one value."""
    if isinstance(values, str) and re.fullmatch(r"\d[\w.%,: ]*", values):
        try:
            spec.adding(set={path: values}).load()
        except ScenarioError:
            return Axis.parse(f"{path}={values}")
    texts: list[str] = []
    versions: dict[str, list[Any]] = {}  # the different classes that have each name
    for value in read_list(values):
        text = Setting.of(path, value).text
        if isinstance(text, ClassText):
            same_name = versions.setdefault(text, [])
            if value not in same_name:
                same_name.append(value)
            if earlier := same_name.index(value):
                text = with_classes_of(text, f"{text} ({earlier + 1})")
        texts.append(text)
    return Axis(path, texts)


def spec_of(scenario: Scenario, paths: Iterable[str]) -> RunSpec:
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


def repeat_command(spec: RunSpec, settings: Sequence[Setting], seed: int, *more: Setting) -> str:
    """Return the command that repeats one run, or the Python call if the scenario exists only in memory."""
    settings = [*settings, *more]
    has_local_class = any(isinstance(item, type) for setting in settings for item in read_list(setting.value))
    if spec.keys is None and not has_local_class:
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
        target: float | None = None,
    ) -> None:
        self.spec = spec
        self.seeds = seeds
        self.measures = _measures_by_name(measures or list(METRICS))
        self._has_default_measures = not measures
        self.service = service
        _check_grid(spec, axes, seeds)
        self.variants = []
        self._specs: list[RunSpec] = []
        self.assumed_labels: set[tuple[str, ...]] = set()  # the distinct ones among the variants
        self.has_clients = has_rates = False
        for settings in product(*(axis.settings() for axis in axes)):
            scenario = _load_variant(spec, settings)
            measured_services(scenario, service, ())  # raises if `service` does not exist
            self.has_clients |= any(entry.verb == "request" for entry in scenario.timeline)
            self.assumed_labels.add(tuple(option for option in scenario.assumed if option.startswith("--label")))
            has_rates |= scenario.has_rates
            if target is not None and not scenario.has_rates:
                raise SwarmsimError("--target needs failures at a rate; for example, add --mtbf 30d --mttr 1h")
            self._specs.append(spec.adding(set=settings))
            shown = self._specs[-1].shown_variables()
            # The values that a sweep compares are the labels of its rows, so they are never hidden.
            labels = (
                item if axis.size > 1 else item.printable(shown) for item, axis in zip(settings, axes, strict=True)
            )
            again = partial(repeat_command, spec, settings)
            self.variants.append(Variant(tuple(labels), again, scenario))
        self.name = scenario.name
        if not measures:
            self.measures = _measures_by_name(default_measures(has_rates))
        own = [name for name, measure in self.measures.items() if callable(measure)]
        #: Has the seeds that all variants have finished, also after Ctrl-C.
        self.grid = SweepGrid(self.name, [], self.variants, list(self.measures), has_rates=has_rates, own_measures=own)
        self.grid.target = None if target is None else Target(target, len(seeds))
        self._loaders = [variant_spec.load for variant_spec in self._specs]

    def open_log(self, path: str) -> RunLog[SweepRun]:
        """Open the sweep's log. The seeds are not part of its header, so a sweep can be extended with more seeds."""
        for cls in (cls for load in self._loaders for cls in load().components):
            if "." not in cls.__qualname__ and not is_current(cls):
                raise SwarmsimError(f"log: a log cannot tell versions of `{cls.__name__}` apart; rename one of them")
        measures = {
            name: repr(getattr(measure, "args", "")) + repr(getattr(measure, "keywords", ""))
            for name, measure in self.measures.items()
            if name in _FIRST_METRICS or not self._has_default_measures  # so that logs of earlier releases match
        }
        variants = [load() for load in self._loaders]
        subject = {"variants": [each.data for each in variants], "measures": measures, "service": self.service}
        return RunLog(
            path,
            "sweep",
            subject,
            fingerprint(self._loaders, user_code(self.measures)),
            written_subject={**subject, "variants": [without_variables(each.data, each.file) for each in variants]},
            defaults={"variants": list(map(defaults_of, variants))},
            key=lambda record: (record.variant, record.seed),
            encode=lambda record: {key: getattr(record, key) for key in _LOGGED_FIELDS},
            decode=self._from_log,
        )

    def _from_log(self, line: dict[str, Any]) -> SweepRun:
        unused = tuple(Unused(*fields) for fields in line["unused"])
        downtimes = {name: RunDowntime(*fields) for name, fields in line["downtimes"].items()}
        rare = line["rare"] and {name: RareOutage(*fields) for name, fields in line["rare"].items()}
        values: dict[str, Any] = {**line, "unused": unused, "downtimes": downtimes, "rare": rare}
        return SweepRun(self._specs[line["variant"]], **values)

    def run(
        self,
        jobs: int | None = None,
        log: RunLog[SweepRun] | None = None,
        progress: Callable[[int, int], None] = lambda done, total: None,
        pool: Executor | None = None,
        raises: bool = False,
    ) -> SweepGrid:
        """Run the sweep; see `SeedLoop`."""
        grid, sources = self.grid, [Source(spec, spec.load) for spec in self._specs]
        loop = SeedLoop(grid, sources, self.measures, self.service, jobs, progress, log, pool, raises)
        looks = grid.target.looks if grid.target else [len(self.seeds)]
        loop.run(self.seeds, looks, lambda variant: grid.judge(variant).needs_seeds)
        return grid


def _measures_by_name(measures: Sequence[MeasureSpec]) -> dict[str, MeasureSpec]:
    named: dict[str, MeasureSpec] = {}
    reserved = (*_FIRST_METRICS, *SweepGrid.COLUMNS, "pass")
    if not all(isinstance(measure, str) or callable(measure) for measure in measures):
        raise wrong_argument("measures", measures, "names of measures, or functions of a Result")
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
