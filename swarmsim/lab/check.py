"""Checks a submission: runs each stage with many seeds in a worker process, and shrinks a failure."""

from __future__ import annotations

import faulthandler
import os
import random
import sys
import time
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, contextmanager, redirect_stderr, redirect_stdout
from dataclasses import dataclass, replace
from functools import partial
from importlib import import_module
from typing import NamedTuple

from swarmsim.runner.batch.parallel_map import ParallelMap
from swarmsim.runner.batch.record import RunRecord
from swarmsim.runner.batch.time_limit import limit_cpu_time
from swarmsim.runner.gc_tuning import collect_finished_run, infrequent_gc
from swarmsim.scenario.run_spec import RunSpec
from swarmsim.text import shell_quote
from swarmsim.tools.explore.shrink import minimize
from .calls import HandlerCall
from .submission import ENDLESS, EXCEPTION, Lab, LabFailure, LabOutcome, LabScenario, Submission

#: A run counts as an endless loop after `RUN_LIMIT` CPU seconds, or `SHRINK_LIMIT` while such a run is shrunk.
RUN_LIMIT, SHRINK_LIMIT = 3.0, 0.3
#: The wall-clock seconds after which the process of a run that cannot be interrupted exits.
HARD_LIMIT = 60
#: Up to `MAX_SHRINK_ATTEMPTS` failed seeds are shrunk, until one has at most `SMALL_TIMELINE` actions.
SMALL_TIMELINE, MAX_SHRINK_ATTEMPTS = 4, 5
#: The maximum length of a log in characters. An endless loop that prints would exceed it.
MAX_LOG = 10_000_000


def lab_named(name: str) -> Lab:
    lab: Lab = import_module(f"{__package__}.{name}_run").LAB
    return lab


class StageJob(NamedTuple):
    lab: str
    file: str
    stage: str
    seeds: Sequence[int]
    explain: bool  # shrink a failure and record it
    watch: bool = False  # record the first run if all runs pass


@dataclass(kw_only=True)
class StageResult(RunRecord):
    """The result of one stage for one submission. `seed` is the seed of the failure that `lines` describes."""

    stage: str
    runs: int
    passed: int = 0
    line: int = 0  # the line of the file to look at, or 0
    scenario: LabScenario | None = None  # of the run that `page` and `log` show
    skipped_breakpoint: bool = False
    page: str = ""
    log: str = ""

    @property
    def name(self) -> str:
        return self.stage

    @property
    def command(self) -> str:
        return f"swarmsim lab check {shell_quote(self.file)} --stage {self.stage} --seeds {self.seed}"


class StageProgress(NamedTuple):
    done: int
    passed: int
    preview: StageResult | None = None  # the failure of the latest run, which has not been shrunk


def check(
    lab: str,
    file: str,
    stages: Sequence[str],
    seeds: Sequence[int] | None,
    jobs: int | None,
    explain: bool,
    watch: bool = False,
) -> Iterator[StageResult]:
    """Yield the result of each stage. Fresh worker processes keep one submission from affecting another."""
    run_counts = lab_named(lab).stages
    stage_jobs = [
        StageJob(lab, file, stage, seeds or range(1, run_counts[stage] + 1), explain, watch) for stage in stages
    ]
    return iter(ParallelMap(check_stage, stage_jobs, _worker_died, jobs))


def _result(job: StageJob, state: str, lines: list[str], seed: int | None = None, passed: int = 0) -> StageResult:
    seed = job.seeds[0] if seed is None else seed
    return StageResult(RunSpec(job.file), seed, state, lines, stage=job.stage, runs=len(job.seeds), passed=passed)


def _worker_died(job: StageJob) -> StageResult:
    return _result(job, "ERROR", [f"Your code ended its process, or blocked it for {HARD_LIMIT} s"])


def check_stage(job: StageJob) -> StageResult:
    return next(step for step in check_in_steps(job) if isinstance(step, StageResult))


def check_in_steps(job: StageJob, previews: bool = False) -> Iterator[StageProgress | StageResult]:
    """Yield the progress after each run, and then the result. With `previews`, describe the first failure at once."""
    started_at = time.monotonic()
    try:
        submission = Submission(job.file)
    except SyntaxError as error:
        line = error.lineno or 1
        yield replace(_result(job, "ERROR", [f"{type(error).__name__} at {job.file}:{line}: {error.msg}"]), line=line)
        return
    except (OSError, ValueError, RecursionError, MemoryError) as error:
        yield _result(job, "ERROR", [f"{job.file} cannot be read: {getattr(error, 'strerror', error)}"])
        return
    stage = _Stage(job, submission)
    failures: dict[int, LabFailure] = {}
    passed = 0
    for seed in job.seeds:
        failure = stage.run(stage.lab.scenario(job.stage, seed), seed).failure
        if failure is None:
            passed += 1
        else:
            failures[seed] = failure
        is_endless = failure is not None and failure.rule == ENDLESS
        preview = stage.preview(seed, failure) if previews and failure and (len(failures) == 1 or is_endless) else None
        yield StageProgress(passed + len(failures), passed, preview)
        if is_endless:
            break  # each further run could take as long
    result = stage.report(failures, passed) if failures else _result(job, "PASS", [], passed=passed)
    if job.watch and not failures:
        stage.record(stage.lab.scenario(job.stage, result.seed), result)
    result.skipped_breakpoint = submission.skipped_breakpoint
    result.seconds = time.monotonic() - started_at
    yield result


def debug(job: StageJob, scenario: LabScenario, seed: int) -> LabFailure | None:
    """Repeat a run in this process without a time limit, and start the debugger before the call that fails."""
    stage = _Stage(job, Submission(job.file))
    submission = Submission(job.file, debugs=True)
    submission.is_selected = stage.select_failing_call(scenario, seed)
    random.seed(seed)
    return stage.lab.run(submission, job.stage, scenario, seed, False).failure


def _sleep_outside_submission(sleep: Callable[[float], None], seconds: float) -> None:
    """Skip a student's `sleep`, so that a loop around it reaches the limit on CPU time and is shown with its line."""
    if sys._getframe(1).f_globals.get("__name__") != "submission":
        sleep(seconds)


@contextmanager
def _limits(seconds: float) -> Iterator[None]:
    """Discard the block's output, and limit its time. In a browser, the Stop button replaces the hard limit."""
    with open(os.devnull, "w", encoding="utf-8") as null, ExitStack() as stack:
        stack.callback(setattr, time, "sleep", time.sleep)
        time.sleep = partial(_sleep_outside_submission, time.sleep)
        if sys.platform != "emscripten":
            faulthandler.dump_traceback_later(HARD_LIMIT, exit=True, file=null)
            stack.callback(faulthandler.cancel_dump_traceback_later)
        with redirect_stdout(null), redirect_stderr(null), limit_cpu_time(seconds):
            yield


def _most_helpful_seeds(failures: dict[int, LabFailure]) -> list[int]:
    """Return the seeds that break the rule that is best to report, with the earliest failure first.

    An endless loop comes first, because it ended the check. A rule that a single call breaks is closer to the mistake
    than an exception or a lack of progress. Among equals, choose the rule that most runs break.
    """
    counts = Counter(failure.rule for failure in failures.values())

    def rank(seed: int) -> tuple[bool, bool, bool, int]:
        failure = failures[seed]
        return failure.rule != ENDLESS, failure.call is None, failure.rule == EXCEPTION, -counts[failure.rule]

    best = min(map(rank, failures))
    return sorted((seed for seed in failures if rank(seed) == best), key=lambda seed: failures[seed].at)


class _Stage:
    def __init__(self, job: StageJob, submission: Submission) -> None:
        self.job, self.submission = job, submission
        self.lab = lab_named(job.lab)

    def run(self, scenario: LabScenario, seed: int, limit: float | None = None, record: bool = False) -> LabOutcome:
        random.seed(seed)  # for students who use the module instead of `self.random`
        try:
            with _limits(limit or RUN_LIMIT), infrequent_gc(), self.submission.skipping_breakpoints():
                outcome = self.lab.run(self.submission, self.job.stage, scenario, seed, record)
                collect_finished_run()
                return outcome
        except Exception as error:  # the time limit, or a value that the checker cannot handle
            return LabOutcome(self.submission.failure(error, "the run", 0), [])

    def preview(self, seed: int, failure: LabFailure) -> StageResult:
        result = _result(self.job, "FAIL", [], seed)
        if failure.rule != ENDLESS:
            failure = self.record(self.lab.scenario(self.job.stage, seed), result).failure or failure
        return replace(result, reasons=failure.lines(), line=failure.line)

    def shrink(self, seed: int, rule: str) -> LabScenario:
        def fails(scenario: LabScenario) -> bool:
            failure = self.run(scenario, seed, SHRINK_LIMIT if rule == ENDLESS else RUN_LIMIT).failure
            return failure is not None and failure.rule == rule

        return minimize(self.lab.scenario(self.job.stage, seed), fails)[0]

    def report(self, failures: dict[int, LabFailure], passed: int) -> StageResult:
        """Describe one of the failures."""
        seeds = _most_helpful_seeds(failures)
        if not self.job.explain:
            return _result(self.job, "FAIL", failures[seeds[0]].lines(), seeds[0], passed)
        shrunk: dict[int, LabScenario] = {}
        for seed in seeds[:MAX_SHRINK_ATTEMPTS]:
            shrunk[seed] = self.shrink(seed, failures[seed].rule)
            if len(shrunk[seed]["timeline"]) <= SMALL_TIMELINE:
                break
        seed = min(shrunk, key=lambda seed: len(shrunk[seed]["timeline"]))
        result = _result(self.job, "FAIL", [], seed, passed)
        outcome = self.record(shrunk[seed], result, finds_line=failures[seed].rule != ENDLESS)
        if outcome.failure is None:
            result.reasons = [*failures[seed].lines(), "It did not fail again. Does your code read a clock or a file?"]
        else:
            actions = [f"  {action}" for action in outcome.actions]
            result.reasons = [*outcome.failure.lines(), "smallest scenario:", *actions]
            result.line = outcome.failure.line
        return result

    def select_failing_call(self, scenario: LabScenario, seed: int) -> Callable[[HandlerCall], bool] | None:
        failure = self.run(scenario, seed).failure
        return failure.call.is_repeat_of if failure and failure.call else None

    def record(self, scenario: LabScenario, result: StageResult, finds_line: bool = True) -> LabOutcome:
        """Run the scenario again, and add its animation and log to the result."""
        self.submission.is_selected = self.select_failing_call(scenario, result.seed) if finds_line else None
        outcome = self.run(scenario, result.seed, 2 * RUN_LIMIT, record=True)
        self.submission.is_selected = None
        result.scenario, result.page, result.log = scenario, outcome.page, outcome.log[:MAX_LOG]
        return outcome
