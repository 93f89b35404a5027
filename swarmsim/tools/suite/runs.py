"""Runs the files of `swarmsim test`. A worker process runs one file with one seed and sends back its record.

A YAML file is a stack file if it has none of the keys that only scenarios use. A misspelt key such as `clutser` is an
error, so that a typo cannot remove a test. A stack file is skipped if a tested scenario deploys it, or if it cannot be
deployed alone and was found in a folder that also has scenarios. Named on the command line, the latter is an error.
`--set` applies to every file, and the stack options to all stack files.
"""

import os
import sys
import time
import traceback
from collections.abc import Callable, Collection, Iterator
from contextlib import contextmanager
from functools import lru_cache, partial
from pathlib import Path
from typing import TYPE_CHECKING

from swarmsim.analysis.checks.conclusion import conclude
from swarmsim.analysis.checks.reservations import find_reservations
from swarmsim.analysis.checks.uptime_summary import assumptions
from swarmsim.analysis.checks.warnings import COMPONENT, Unused
from swarmsim.analysis.history.long_runs import is_long, lowest_uptime
from swarmsim.api.values import UNITS
from swarmsim.components.loader import is_error_of_component
from swarmsim.runner.batch.parallel_map import ParallelMap
from swarmsim.runner.causes import MAX_EVENTS, MAX_FURTHER_EVENTS, CauseSearch, KnownTrials
from swarmsim.runner.description import may_lose_routes
from swarmsim.runner.gc_tuning import collect_finished_run
from swarmsim.runner.result import Result
from swarmsim.scenario.loader import Scenario
from swarmsim.scenario.options.overrides import Overrides
from swarmsim.scenario.run_spec import RunSpec, describe_assumed_cluster
from swarmsim.swarm.ablation import needs_exact_heartbeats
from ..judged_run import judged, run
from .causes import causes_of
from .components import take_idle
from .earlier_measures import longest_unmerged, longest_without_starts
from .results import FileReport, SuiteRun
from .rule_groups import failures_of, shown_in_full
from .rules import Rule, broken_invariant, own_rule

if TYPE_CHECKING:
    from ..scripts.runs import CommandRunner

NOT_RUN = "it lasts for hours and was not run, because this component needs every heartbeat"
#: A spec, the seed (None for the file's own seed), and whether to run it twice.
_Job = tuple[RunSpec, int | None, bool]
#: Holds the spec that this worker process loaded last, and its scenario.
_loaded: list[tuple[RunSpec, Scenario]] = []


def run_one(
    spec: RunSpec,
    seed: int | None,
    strict: bool = False,
    use_mutants: bool = False,
    stop: Path | None = None,
    with_routes: bool = False,
    load: Callable[[RunSpec], Scenario] = RunSpec.load,
    for_json: bool = True,
    twice: bool = False,
    events_for_causes: int = 0,
) -> SuiteRun:
    """Run one file with one seed. Even a bug in swarmsim yields a record, so that the other files still run.

    A spec with a script needs the `stop_file` of the suite. `with_routes` also measures the time unreachable.
    `twice` repeats the run of a script even if it passes. `events_for_causes` may be spent on the causes of a FAIL.
    """
    started = time.perf_counter()
    scenario = None
    try:
        scenario = load(spec)
        seed = scenario.seed if seed is None else seed
        if reason := _why_left_out(scenario, seed, has_script=stop is not None):
            record = SuiteRun(spec, seed, "SKIPPED", [reason], pinned=_pinned(scenario))
        elif stop is not None:
            record = _run_with_script(spec, scenario, seed, strict, stop, twice)
        else:
            result = run(scenario, seed, gossip=with_routes and may_lose_routes(scenario), strict=strict)
            if result.why_skipped and result.state != "FAIL":
                record = SuiteRun(
                    spec, seed, "SKIPPED", [result.why_skipped], pinned=_pinned(scenario), ended_at=result.ended_at
                )
                record.idle = _idle_components(result)
            else:
                # A file of the suite, which has its own rule, exists to try its entries.
                if events_for_causes and own_rule(result) is None and (names := result.testable_failures):
                    search = CauseSearch(result, events_for_causes)
                    result.tested_causes = search.causes_of(names, _known_trials(result.scenario, strict))
                record = _make_record(spec, result, use_mutants, for_json)
    except Exception as error:
        record = SuiteRun.of_error(spec, -1 if seed is None else seed, error, strict=strict)
        record.is_component_error = scenario is not None and is_error_of_component(error, scenario.components)
        if raised := error if record.state == "BUG" else error.__cause__:
            record.traceback = "".join(traceback.format_exception(raised))
    record.seconds = time.perf_counter() - started
    return record


@lru_cache(maxsize=1)
def _known_trials(scenario: Scenario, strict: bool) -> KnownTrials:
    """Return one store for all seeds of a loaded file, because their causes are tested by mostly the same runs."""
    return {}


def _pinned(scenario: Scenario) -> list[str]:
    from swarmsim.analysis.invariants.pins import untested_subjects

    return untested_subjects(scenario)


def _why_left_out(scenario: Scenario, seed: int, has_script: bool) -> str:
    """Say why a file that is skipped for its `pins` is not even run, or return ""."""
    if not (scenario.pins and scenario.components):
        return ""  # saves importing the invariants
    from swarmsim.analysis.invariants.pins import why_skipped

    reason = why_skipped(scenario)
    if has_script or not reason:
        return reason
    is_exact = needs_exact_heartbeats(scenario.components)
    if is_exact and run(scenario.copy_with(components=()), seed, gossip=False).ended_at >= UNITS["h"]:
        return f"{reason}; {NOT_RUN}"
    return ""


def _run_with_script(spec: RunSpec, scenario: Scenario, seed: int, strict: bool, stop: Path, twice: bool) -> SuiteRun:
    """Run the scenario with the user's script. Repeat a failing run, to detect a nondeterministic script."""
    from ..scripts.runs import NOT_REPEATED, SearchEnded

    if stop.exists():
        return SuiteRun(spec, seed, "UNKNOWN", [f"after an earlier run, {NOT_REPEATED}"], strict=strict)
    runner = _runner_for(spec.file, spec.script, stop)
    try:
        script_run = runner.run(scenario, seed)
        record = _make_record(spec, judged(script_run.result, strict), use_mutants=False)
        if record.state != "PASS" and scenario.has_controller:
            record.reasons += [*(record.controller_lines() if script_run.verdict.passed else ()), *script_run.notes]
        elif record.state != "PASS":
            record.reasons += [*script_run.verdict.details, *script_run.notes, *script_run.last_lines]
        if (twice or record.state != "PASS") and not (script_run.result.is_in_doubt and record.state == "UNKNOWN"):
            rerun = judged(runner.run(scenario, seed).result, strict)
            if rerun.digest != record.digest:
                if twice:
                    record.state, record.twice = "DIFFERED", True
                record.reasons.append(f"the command is not deterministic: a second run differed, and was {rerun.state}")
    except SearchEnded as ended:
        stop.touch()
        record = _make_record(spec, judged(ended.run.result, strict), use_mutants=False)
        record.ends_search = True
        record.seed, record.reasons = seed, [*record.reasons, *ended.run.last_lines, NOT_REPEATED]
    return record


@lru_cache(maxsize=1)
def _runner_for(file: str, script: tuple[str, ...], stop: Path) -> CommandRunner:
    """Return one runner for all seeds of a file in a suite, so that they share the runs without faults."""
    from ..scripts.runs import CommandRunner

    return CommandRunner(script)


def _idle_components(result: Result) -> tuple[Unused, ...]:
    return tuple(item for item in result.unused_in_run if item.kind == COMPONENT)


def _make_record(spec: RunSpec, alone: Result, use_mutants: bool, for_json: bool = True) -> SuiteRun:
    result = alone.as_if_tested()
    history, short_name = result.history, result.scenario.stack.short_name
    record = SuiteRun.of(spec, result, for_json=for_json, with_blocks=True, longest_outage=history.longest_outage)
    for verdict in alone.untested:
        only = alone.as_if_tested(still=[verdict.name])
        untested = SuiteRun.of(spec, only, for_json=False, with_blocks=True, conclusion=conclude(only))
        record.untested[verdict.name] = untested
    record.idle = _idle_components(result)
    record.assumed_cluster = describe_assumed_cluster(result.scenario)
    record.ended_at = result.ended_at
    if is_long(history):
        if lowest := lowest_uptime(history):
            subject, uptime = lowest
            record.lowest_uptime = uptime.percent, short_name(subject) if isinstance(subject, str) else subject.name
        record.uptime_notes = tuple(assumptions(history))
    downtimes = history.downtime.items()
    record.outages = {short_name(name): downtime.longest / 1e6 for name, downtime in downtimes}
    record.not_recovered = tuple(short_name(name) for name, downtime in downtimes if not downtime.recovered)
    record.reservations = tuple(find_reservations(result))
    record.conclusion = conclude(result)
    record.is_strict = result.is_strict
    record.chosen_nodes = history.entries.affected_nodes
    if not result.passed:
        record.causes = frozenset(causes_of(result))
    if result.state == "FAIL":
        record.rule, record.event_count = broken_invariant(result) or own_rule(result), len(result.trace)
        record.can_repeat_with_invariants = record.rule is None and _can_repeat_with_invariants(result)
    history = history.as_desired
    downtimes = history.downtime.items()
    record.desired_outages = {short_name(name): downtime.longest / 1e6 for name, downtime in downtimes}
    record.desired_not_recovered = tuple(short_name(name) for name, downtime in downtimes if not downtime.recovered)
    record.outages_without_starts = {short_name(n): longest_without_starts(history, n) / 1e6 for n, _ in downtimes}
    record.unmerged_outages = {short_name(name): longest_unmerged(history, name) / 1e6 for name, _ in downtimes}
    if use_mutants and result.passed:
        from .mutate import mutate

        record.fails_with, unbroken = mutate(alone)
        record.unused = (*result.unused, *unbroken)
    return record


def run_all(
    files: list[str],
    seeds: list[int] | None,
    twice: bool,
    progress: Callable[[int, int], None],
    overrides: Overrides,
    jobs: int | None = None,
    parts: Collection[str] = (),
    strict: bool = False,
    use_mutants: bool = False,
    script: tuple[str, ...] | None = None,
    for_json: bool = False,
    on_run: Callable[[SuiteRun], None] = lambda record: None,
) -> Iterator[FileReport]:
    """Yield a report for each file, in order, as soon as all its seeds are done.

    `progress(done, total)` and `on_run` follow each run. `jobs` is the number of processes, by default one per CPU.
    Files in `parts` may be fragments of a stack, so an error in one of them is reported as SKIPPED.
    `for_json` adds the facts that only the JSON report has: the digest and the time unreachable.
    """
    run_seeds: list[int | None] = list(seeds) if seeds else [None]
    specs = [RunSpec.for_one_of_many_files(file, overrides, script) for file in files]
    items = [(spec, seed, twice and seed == run_seeds[0]) for spec in specs for seed in run_seeds]
    records = []
    progress(0, len(items))
    for done, record in enumerate(_run_jobs(items, specs, jobs, strict, use_mutants, for_json), 1):
        progress(done, len(items))
        if record.file in parts and record.state == "ERROR":
            record.state = "SKIPPED"
        take_idle(record, overrides.with_component if len(files) > 1 else ())
        records.append(record)
        on_run(record)
        if len(records) == len(run_seeds):
            report = FileReport(record.file, records)
            report.keep_untested()
            if use_mutants:
                report.fail_unbreakable()
            yield report
            records = []


def add_rules(reports: list[FileReport], jobs: int | None) -> None:
    """Repeat one run of each failure that had no invariants with them, to find the rule that it broke."""
    groups = [runs for _, runs in failures_of(reports) if runs[0].can_repeat_with_invariants]
    if not groups:
        return
    items = [(runs[0].spec, runs[0].seed) for runs in groups]
    rules = ParallelMap(_rule_by_repetition, items, lambda _: None, jobs, loaders=[spec.load for spec, _ in items])
    for runs, rule in zip(groups, rules, strict=True):
        for record in runs:
            record.rule, record.is_rule_from_repetition = rule, rule is not None


def _can_repeat_with_invariants(result: Result) -> bool:
    if result.scenario.by_invariants or result.scenario.restores_state:  # with invariants, nothing is restored
        return False
    return bool(result.testable_failures) and result.sim_events <= 2 * MAX_EVENTS


def _rule_by_repetition(job: tuple[RunSpec, int]) -> Rule | None:
    spec, seed = job
    collect_finished_run()
    try:
        return broken_invariant(CauseSearch(run(spec.load(), seed, gossip=False)).with_invariants())
    except Exception:  # such as `TooMuchWork`; the run's own verdicts are still valid, and must be reported
        return None


def add_causes(reports: list[FileReport], jobs: int | None) -> None:
    """Test the causes of the failures that the reports show in full, which takes several runs for each."""
    shown = shown_in_full(reports)
    records = [record for record in shown if record.blocks and record.state == "FAIL" and not record.spec.script]
    if not records:
        return
    first = {record.file: record for record in reversed(records)}
    items = [(r.spec, r.seed, r.strict, MAX_EVENTS if r is first[r.file] else MAX_FURTHER_EVENTS) for r in records]
    loaders = [record.spec.load for record in records]
    explained = ParallelMap(_blocks_with_causes, items, lambda _: (), jobs, prepare=_forget_loaded, loaders=loaders)
    for record, blocks in zip(records, explained, strict=True):
        record.blocks = blocks or record.blocks


def _blocks_with_causes(job: tuple[RunSpec, int, bool, int]) -> tuple[str, ...]:
    return run_one(*job[:3], load=_load_once, for_json=False, events_for_causes=job[3]).blocks


def _run_jobs(
    items: list[_Job], specs: list[RunSpec], jobs: int | None, strict: bool, use_mutants: bool, for_json: bool
) -> Iterator[SuiteRun]:
    on_crash, loaders = partial(_dead_worker_record, strict), [spec.load for spec in specs]
    if not any(spec.script for spec in specs):
        work = partial(_run_job, strict, use_mutants, None, for_json=for_json)
        yield from ParallelMap(work, items, on_crash, jobs, prepare=_forget_loaded, loaders=loaders)
        return
    from ..scripts.runs import stop_file

    with stop_file() as stop:
        for batch in filter(None, (items[:1], items[1:])):  # a script must first show that it stays in the simulation
            yield from ParallelMap(partial(_run_job, strict, use_mutants, stop), batch, on_crash, jobs)


def _run_job(strict: bool, use_mutants: bool, stop: Path | None, job: _Job, for_json: bool = False) -> SuiteRun:
    spec, seed, twice = job
    collect_finished_run()
    load = RunSpec.load if stop else _load_once
    with _without_debugger():
        record = run_one(
            spec,
            seed,
            strict=strict,
            use_mutants=use_mutants,
            stop=stop,
            with_routes=for_json,
            load=load,
            for_json=twice or for_json,
            twice=twice,
        )
    if twice and record.digest and not spec.script:  # a run without a digest has already reported an error
        from .twice import run_again

        run_again(record)
    return record


@contextmanager
def _without_debugger() -> Iterator[None]:
    """Make `breakpoint()` an error, because a worker process has no terminal. `PYTHONBREAKPOINT` still applies."""

    def refuse(*arguments: object, **options: object) -> None:
        raise RuntimeError("`breakpoint()` has no terminal under `test`; use `swarmsim run` to debug")

    previous = sys.breakpointhook
    if not os.environ.get("PYTHONBREAKPOINT"):
        sys.breakpointhook = refuse
    try:
        yield
    finally:
        sys.breakpointhook = previous


def _load_once(spec: RunSpec) -> Scenario:
    """Load a file once for all its seeds, which then also share the similar runs that a component is judged by."""
    for loaded_spec, scenario in _loaded:
        if loaded_spec == spec:
            return scenario
    scenario = spec.load()
    _loaded[:] = [(spec, scenario)]
    return scenario


def _forget_loaded() -> None:
    """A Dask worker outlives a suite, and the files may have changed since."""
    _loaded.clear()


def _dead_worker_record(strict: bool, job: _Job) -> SuiteRun:
    spec, seed, _ = job
    return SuiteRun.of_dead_worker(spec, -1 if seed is None else seed, strict=strict)
