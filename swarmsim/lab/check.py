"""Checks a submission: runs each stage with many seeds in a worker process, and shrinks a failure."""

import faulthandler
import os
import random
import sys
import time
from collections import Counter
from collections.abc import Callable, Container, Iterator, Sequence
from contextlib import ExitStack, contextmanager, redirect_stderr, redirect_stdout
from dataclasses import dataclass, field, replace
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
from .rules import ENDLESS, Rule, RuleGroup, Severity
from .sources import cause_of
from .submission import Lab, LabFailure, LabOutcome, LabScenario, Submission

#: A run counts as an endless loop after `RUN_LIMIT` CPU seconds, or `SHRINK_LIMIT` while such a run is shrunk.
RUN_LIMIT, SHRINK_LIMIT = 3.0, 0.3
#: The wall-clock seconds after which the process of a run that cannot be interrupted exits.
HARD_LIMIT = 60
#: Up to `MAX_SHRINK_ATTEMPTS` failed seeds are shrunk, until one has at most `SMALL_TIMELINE` actions.
SMALL_TIMELINE, MAX_SHRINK_ATTEMPTS = 4, 5
#: These first runs of a stage go on after a known mistake, to find others. Later ones stop at it if it is unsafe.
THOROUGH_RUNS = 32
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
    with_schedules: bool = False  # also play the directed cases that the seeds lack, which count only if they fail
    rule: str = ""  # the rule to explain if it is broken, instead of the most severe one
    partial: str = ""  # see `StageResult`


class BrokenRule(NamedTuple):
    """A rule that a stage breaks, with a run that shows it."""

    rule: str
    group: RuleGroup
    seed: int
    lines: list[str]  # how the rule was broken

    @property
    def is_warning(self) -> bool:
        return self.group.severity is Severity.WARNING


@dataclass(kw_only=True)
class StageResult(RunRecord):
    """The result of one stage for one submission. `seed` is the seed of the failure that `lines` describes."""

    stage: str
    runs: int
    passed: int = 0
    #: Set if a student's check leaves out some of the stage's seeds: all that a PASS means, such as "seed 3 passes".
    partial: str = ""
    broken: list[BrokenRule] = field(default_factory=list)  # with the warnings
    obstacle: str = ""  # if no run has reached its end, the rule that ended the most runs
    rule: str = ""  # the one that `reasons` describes
    line: int = 0  # the line of the file to look at, or 0
    scenario: LabScenario | None = None  # of the run that `page` and `log` show
    skipped_breakpoint: bool = False
    page: str = ""
    log: str = ""
    # `rubric.award_points` sets these, from all stages of the submission.
    points: float = 0
    max_points: float = 0
    deductions: list[str] = field(default_factory=list)
    costliest_rule: str = ""  # the rule for which the stage loses its points, if there is one

    @property
    def warnings(self) -> list[str]:
        """The harmless departures, as lines of text."""
        return [line for broken in self.broken if broken.is_warning for line in format_warning(broken)]

    @property
    def name(self) -> str:
        return f"{self.stage} (some seeds)" if self.partial else self.stage

    @property
    def command(self) -> str:
        return f"swarmsim lab check {shell_quote(self.file)} --stage {self.stage} --seeds {self.seed}"


def format_warning(broken: BrokenRule) -> list[str]:
    details, *notes = broken.lines
    return [f"warning: {broken.rule}", f"  with seed {broken.seed}, {details}", *(f"  {note}" for note in notes)]


class StageProgress(NamedTuple):
    done: int
    passed: int
    preview: StageResult | None = None  # the failure of the latest run, which has not been shrunk


def student_job(lab: str, file: str, stage: str, seeds: Sequence[int] | None, watch: bool = True) -> StageJob:
    """Return the job of a student's check, in the terminal and on the page. A single seed repeats only that run."""
    all_seeds = lab_named(lab).default_seeds(stage)
    seeds = seeds or all_seeds
    job = StageJob(lab, file, stage, seeds, explain=True, watch=watch, with_schedules=len(seeds) > 1)
    if all(seed in seeds for seed in all_seeds):
        return job
    return job._replace(partial=f"{len(seeds)} seeds pass" if len(seeds) > 1 else f"seed {seeds[0]} passes")


def check(
    lab: str, file: str, stages: Sequence[str], seeds: Sequence[int] | None, jobs: int | None, watch: bool
) -> Iterator[StageResult]:
    """Yield the explained result of each stage, from worker processes."""
    stage_jobs = [student_job(lab, file, stage, seeds, watch) for stage in stages]
    return iter(ParallelMap(check_stage, stage_jobs, _worker_died, jobs))


def explain_costliest(lab: str, result: StageResult) -> StageResult:
    """Return the result with a report on the rule that costs its points.

    A stage reports the rule that is closest to a severe mistake. But an earlier stage may have paid for that rule, a
    teacher may have made it cheaper, or it may cause a stall that costs more.
    """
    seeds = [broken.seed for broken in result.broken if broken.rule == result.costliest_rule]
    if not seeds or result.rule in (result.costliest_rule, ENDLESS):
        return result
    job = StageJob(lab, result.file, result.stage, seeds, explain=True, rule=result.costliest_rule)
    (other,) = ParallelMap(check_stage, [job], _worker_died, 1)
    if other.rule != job.rule:  # her code does not behave the same way twice
        return result
    tally = {name: getattr(result, name) for name in ("runs", "passed", "partial", "broken", "obstacle", "seconds")}
    return replace(other, **tally)


def _result(job: StageJob, state: str, lines: list[str], seed: int | None = None, passed: int = 0) -> StageResult:
    seed = job.seeds[0] if seed is None else seed
    result = StageResult(RunSpec(job.file), seed, state, lines, stage=job.stage, runs=len(job.seeds), passed=passed)
    return replace(result, partial=job.partial)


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
        yield _result(job, "ERROR", [f"{job.file} cannot be read: {cause_of(error)}"])
        return
    stage = _Stage(job, submission)
    tally = _Tally()
    added = stage.lab.missing_schedules(job.stage, job.seeds) if job.with_schedules else []
    for seed in (*job.seeds, *added):
        outcome = stage.run(stage.lab.scenario(job.stage, seed), seed, tally.known_mistakes())
        tally.add(seed, outcome, counts=seed not in added or outcome.failure is not None)
        failure = outcome.failure
        is_endless = outcome.ending is not None and outcome.ending.rule is ENDLESS
        has_preview = previews and (tally.runs - tally.passed == 1 or is_endless)
        yield StageProgress(tally.runs, tally.passed, stage.preview(seed, failure) if failure and has_preview else None)
        if is_endless:
            break  # each further run could take as long
    result = stage.report(tally) if tally.passed < tally.runs else _result(job, "PASS", [], passed=tally.passed)
    result.runs = max(result.runs, tally.runs)
    for failures in tally.failures.values():
        seed = result.seed if result.seed in failures else min(failures)
        result.broken.append(stage.describe(seed, failures[seed]))
    if not tally.has_finished:
        result.obstacle = str(tally.endings.most_common(1)[0][0])
    if job.watch and result.state == "PASS":
        stage.record(stage.lab.scenario(job.stage, result.seed), result)
    result.skipped_breakpoint = submission.skipped_breakpoint
    result.seconds = time.monotonic() - started_at
    yield result


def debug(job: StageJob, result: StageResult) -> LabFailure | None:
    """Repeat a result's run in this process without a time limit, and start the debugger before the call that fails."""
    assert result.scenario is not None
    stage = _Stage(job, Submission(job.file))
    submission = Submission(job.file, debugs=True)
    submission.is_selected = _select_calls([stage.run(result.scenario, result.seed, {result.rule}).ending])
    random.seed(result.seed)
    return stage.lab.run(submission, job.stage, result.scenario, result.seed, False, {result.rule}).ending


def _select_calls(failures: Sequence[LabFailure | None]) -> Callable[[HandlerCall], bool] | None:
    """Return a test that recognizes the calls of these failures when the run is repeated."""
    calls = [failure.call for failure in failures if failure and failure.call]
    return (lambda call: any(map(call.is_repeat_of, calls))) if calls else None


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


class _Tally:
    """What the runs of a stage have shown so far."""

    def __init__(self) -> None:
        self.runs = self.passed = 0
        self.failures: dict[Rule, dict[int, LabFailure]] = {}  # by rule and seed, with the warnings
        self.endings: Counter[Rule] = Counter()  # how many runs each rule has ended
        self.has_finished = False  # some run has reached its end

    def add(self, seed: int, outcome: LabOutcome, counts: bool) -> None:
        if counts:
            self.runs += 1
            self.passed += outcome.failure is None
        if outcome.ending:
            self.endings[outcome.ending.rule] += 1
        else:
            self.has_finished = True
        for failure in outcome.broken:
            self.failures.setdefault(failure.rule, {})[seed] = failure

    def known_mistakes(self) -> list[Rule]:
        """Return the rules at which the next run stops, because going on would take long and show little."""
        if self.runs < THOROUGH_RUNS:
            return []
        least = Severity.SAFETY if self.has_finished else Severity.PROGRESS
        return [rule for rule in self.failures if rule.severity >= least]

    def most_helpful_rule(self) -> Rule:
        """Return the broken rule that is best to report.

        An endless loop comes first, because it ended the check, and then the most severe rules. A rule that a single
        call breaks is closer to the mistake than a lack of progress. Among equals, choose the one that most runs break.
        """

        def rank(rule: Rule) -> tuple[bool, Severity, bool, int]:
            failures = self.failures[rule]
            return rule is ENDLESS, rule.priority, any(failure.call for failure in failures.values()), len(failures)

        return max(self.failures, key=rank)


class _Stage:
    def __init__(self, job: StageJob, submission: Submission) -> None:
        self.job, self.submission = job, submission
        self.lab = lab_named(job.lab)

    def run(
        self, scenario: LabScenario, seed: int, until: Container[str], limit: float | None = None, record: bool = False
    ) -> LabOutcome:
        random.seed(seed)  # for students who use the module instead of `self.random`
        try:
            with _limits(limit or RUN_LIMIT), infrequent_gc(), self.submission.skipping_breakpoints():
                outcome = self.lab.run(self.submission, self.job.stage, scenario, seed, record, until)
                collect_finished_run()
                return outcome
        except Exception as error:  # the time limit, or a value that the checker cannot handle
            failure = self.submission.failure(error, "the run", 0)
            return LabOutcome(failure, [], broken=[failure])

    def run_with_lines(self, scenario: LabScenario, seed: int, rule: str, record: bool) -> LabOutcome:
        """Run until the rule is broken, and find the student's lines for that and for the warnings before it."""
        if rule != ENDLESS:
            self.submission.is_selected = _select_calls(self.run(scenario, seed, {rule}).broken)
        outcome = self.run(scenario, seed, {rule}, 2 * RUN_LIMIT, record)
        self.submission.is_selected = None
        return outcome

    def describe(self, seed: int, failure: LabFailure) -> BrokenRule:
        """Describe a broken rule briefly. A warning gets its lines here, because it has no report of its own."""
        rule = failure.rule
        if self.job.explain and rule.severity is Severity.WARNING:
            scenario = self.lab.scenario(self.job.stage, seed)
            failure = self.run_with_lines(scenario, seed, rule, record=False).ending or failure
        return BrokenRule(str(rule), rule.group, seed, failure.lines()[1:])

    def preview(self, seed: int, failure: LabFailure) -> StageResult:
        result = replace(_result(self.job, "FAIL", [], seed), rule=str(failure.rule))
        if failure.rule is not ENDLESS:
            failure = self.record(self.lab.scenario(self.job.stage, seed), result).ending or failure
        return replace(result, reasons=failure.lines(), line=failure.line)

    def shrink(self, seed: int, rule: Rule) -> LabScenario:
        def fails(scenario: LabScenario) -> bool:
            outcome = self.run(scenario, seed, {rule}, SHRINK_LIMIT if rule is ENDLESS else RUN_LIMIT)
            return any(failure.rule is rule for failure in outcome.broken)

        return minimize(self.lab.scenario(self.job.stage, seed), fails)[0]

    def report(self, tally: _Tally) -> StageResult:
        """Describe one of the failures."""
        rule = next((rule for rule in tally.failures if rule == self.job.rule), tally.most_helpful_rule())
        failures = tally.failures[rule]
        seeds = sorted(failures, key=lambda seed: failures[seed].at)
        if not self.job.explain:
            result = _result(self.job, "FAIL", failures[seeds[0]].lines(), seeds[0], tally.passed)
            return replace(result, rule=str(rule))
        shrunk: dict[int, LabScenario] = {}
        for seed in seeds[:MAX_SHRINK_ATTEMPTS]:
            shrunk[seed] = self.shrink(seed, rule)
            if len(shrunk[seed]["timeline"]) <= SMALL_TIMELINE:
                break
        seed = min(shrunk, key=lambda seed: len(shrunk[seed]["timeline"]))
        result = replace(_result(self.job, "FAIL", [], seed, tally.passed), rule=str(rule))
        outcome = self.record(shrunk[seed], result)
        if outcome.ending is None or outcome.ending.rule is not rule:
            result.reasons = failures[seed].lines()
            if outcome.ending is None or outcome.ending.rule is not ENDLESS:  # recording can exceed the time limit
                result.reasons.append("It did not fail again. Does your code read a clock or a file?")
            return result
        result.line = outcome.ending.line
        result.reasons = [*outcome.ending.lines()[:2], *outcome.ending.explanation(outcome.broken)]
        result.reasons += ["smallest scenario:", *(f"  {action}" for action in outcome.actions)]
        return result

    def record(self, scenario: LabScenario, result: StageResult) -> LabOutcome:
        """Run the scenario again, until the result's rule is broken, and add its animation and log to the result."""
        outcome = self.run_with_lines(scenario, result.seed, result.rule, record=True)
        result.scenario, result.page, result.log = scenario, outcome.page, outcome.log[:MAX_LOG]
        return outcome
