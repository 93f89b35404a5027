"""Runs the files of `swarmsim test`. A worker process runs one file with one seed and sends back its record."""

from __future__ import annotations

import time
from collections.abc import Callable, Collection, Iterator
from dataclasses import replace
from functools import partial

from ..batch.in_order import InOrder
from ..history.downtime import previous_recovery
from ..runner.run import Result, run
from ..scenario.loader import Scenario
from ..scenario.overrides import Overrides
from ..scenario.run_spec import RunSpec
from .mutate import mutate
from .results import FileReport, SuiteRun
from .twice import run_again

#: A spec, its seed unless the file gives it, and whether to run it twice.
_Job = tuple[RunSpec, int | None, bool]


def run_one(spec: RunSpec, seed: int | None, strict: bool = False, mutates: bool = False) -> SuiteRun:
    """Never raises: a bug of ours gets a record, too, so that the other files run."""
    started = time.perf_counter()
    try:
        scenario = spec.load()
        seed = scenario.seed if seed is None else seed
        if spec.script:
            record = _with_script(spec, scenario, seed, strict)
        else:
            record = _record(spec, replace(run(scenario, seed, gossip=False), strict=strict), mutates)
    except Exception as error:
        record = SuiteRun.of_error(spec, -1 if seed is None else seed, error, strict=strict)
    record.seconds = time.perf_counter() - started
    return record


def _with_script(spec: RunSpec, scenario: Scenario, seed: int, strict: bool) -> SuiteRun:
    """A failure is repeated, because the script may do something else next time."""
    from ..engine_api.command import run_command

    done = run_command(scenario, seed, spec.script or ())
    record = _record(spec, replace(done.result, strict=strict), mutates=False)
    if record.state != "PASS":
        again = replace(run_command(scenario, seed, done.command).result, strict=strict)
        record.lines += [*done.notes, *done.last_lines]
        if again.digest != record.digest:
            record.lines.append(f"the command is not deterministic: a second run differed, and was {again.state}")
    return record


def _record(spec: RunSpec, result: Result, mutates: bool) -> SuiteRun:
    history, short_name = result.history, result.scenario.stack.short
    record = SuiteRun.of(spec, result, longest_outage=history.longest_outage)
    record.outages = {short_name(name): downtime.longest / 1e6 for name, downtime in history.downtime.items()}
    record.not_recovered = tuple(short_name(name) for name, one in history.downtime.items() if not one.recovered)
    record.outages_without_starts = {short_name(name): time / 1e6 for name, time in previous_recovery(history).items()}
    for name, outages in history.outages.items():
        record.unmerged_outages[short_name(name)] = max((one.length / 1e6 for one in outages), default=0)
    if mutates and result.passed:
        record.fails_with, untested = mutate(result)
        record.unused = (*result.unused, *untested)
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
    mutates: bool = False,
    script: tuple[str, ...] | None = None,
) -> Iterator[FileReport]:
    """The files in order, each as soon as all its seeds are done. `progress(done, of)` is called after each run.

    `jobs`: how many processes; default: one for each processor. `parts`: files that are skipped if in error.
    """
    chosen: list[int | None] = list(seeds) if seeds else [None]
    specs = [RunSpec.one_of_many(file, overrides, script) for file in files]
    given = [(spec, seed, twice and seed == chosen[0]) for spec in specs for seed in chosen]
    work, died = partial(_work, strict, mutates), partial(_died, strict)
    records = []
    for done, record in enumerate(InOrder(work, given, died, jobs, loads=[spec.load for spec in specs]), 1):
        progress(done, len(given))
        if record.file in parts and record.state == "ERROR":
            record.state = "SKIPPED"
        records.append(record)
        if len(records) == len(chosen):
            report = FileReport(record.file, records)
            if mutates:
                report.fail_untested()
            yield report
            records = []


def _work(strict: bool, mutates: bool, job: _Job) -> SuiteRun:
    spec, seed, twice = job
    record = run_one(spec, seed, strict, mutates)
    if twice and record.digest:  # a run without a digest has reported its own error
        run_again(record)
    return record


def _died(strict: bool, job: _Job) -> SuiteRun:
    spec, seed, _ = job
    return SuiteRun.of_dead_worker(spec, -1 if seed is None else seed, strict=strict)
