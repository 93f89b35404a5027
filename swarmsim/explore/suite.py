"""The runs of `swarmsim test`: files with several seeds, in parallel, grouped by file (docs/ci.md#what-test-prints).

A worker process runs one file under one seed and sends back an `Outcome`, small and plain. With `twice`, each file's
first seed is repeated in a fresh interpreter under another PYTHONHASHSEED: equal digests, or exit code 4.
"""

from __future__ import annotations

import os
import pickle
import subprocess
import sys
import time
from collections.abc import Callable, Collection, Iterable, Iterator
from dataclasses import dataclass, field, replace
from functools import partial
from typing import TYPE_CHECKING

from ..bugs import bug_said
from ..errors import ScenarioError, SwarmsimError
from ..report.unused import EXPECTATION, Unused, in_all
from ..scenario.overrides import Overrides
from ..scenario.problems import MAX_PROBLEMS
from ..scenario.run_spec import RunSpec
from ..scenario.words import count_of

if TYPE_CHECKING:
    from ..checks.outcome import Judgement
    from ..scenario.loader import Scenario

#: The first of these that occurred is the exit code (docs/running.md#exit-codes).
BUG, DIFFERED, MISTAKE, FAILED = 3, 4, 2, 1


@dataclass
class Outcome:
    """One file under one seed."""

    file: str
    seed: int
    state: str  # PASS, FAIL, UNKNOWN, ERROR (the user's mistake), SKIPPED, BUG, DIFFERED
    lines: list[str] = field(default_factory=list)  # what was not PASS, each with its line
    short: float | None = None  # the longest time that a service was short, in seconds
    services: dict[str, float] = field(default_factory=dict)  # the same of each service; 0: never
    digest: str = ""
    seconds: float = 0.0
    twice: bool = False  # only the second run, in another process, has shown it
    overrides: Overrides = Overrides()  # noqa: RUF009
    strict: bool = False
    judgement: Judgement | None = None  # None if the run did not finish
    old_services: dict[str, float] = field(default_factory=dict)  # `services`, as the first baseline files measured it
    previous_services: dict[str, float] = field(default_factory=dict)  # and before interrupted starts were counted
    unused: tuple[Unused, ...] | None = None  # None if the run did not finish
    fails_with: dict[str, str] | None = None  # after `--mutate`: the mutant that made each expectation fail
    mutated_seeds: str = ""  # set if it failed because an expectation could not fail with any of these seeds

    @property
    def test(self) -> str:
        """What the test is called in a JUnit report."""
        return f"seed {self.seed}" if self.seed >= 0 else "load"

    def again(self) -> list[str]:
        """The command that shows it again; a mistake in the file has its line instead."""
        if self.state in ("PASS", "ERROR", "SKIPPED"):
            return []
        spec, strict = RunSpec(self.file, self.overrides), ["--strict"] * self.strict
        if self.mutated_seeds:
            return [f"again: {spec.command(None, *strict, f'--seeds {self.mutated_seeds} --mutate', name='test')}"]
        if self.twice:
            return [f"again: {spec.command(None, *strict, f'--seeds {self.seed} --twice', name='test')}"]
        return [f"again: {spec.command(None if self.seed < 0 else self.seed, *strict)}"]


@dataclass
class FileReport:
    """One file under all its seeds."""

    file: str
    outcomes: list[Outcome]

    @property
    def state(self) -> str:
        states = [o.state for o in self.outcomes]
        return next((s for s in ("BUG", "DIFFERED", "ERROR", "FAIL", "UNKNOWN", "SKIPPED") if s in states), "PASS")

    @property
    def unused(self) -> tuple[Unused, ...]:
        """What had no effect with any of the seeds."""
        return in_all(o.unused for o in self.outcomes)

    def fail_untested(self) -> None:
        """After `--mutate`: a file that passed fails if one of its expectations could not fail with any seed."""
        untested = [one.text for one in self.unused if one.kind == EXPECTATION]
        if untested and self.state == "PASS":
            first, last = self.outcomes[0], self.outcomes[-1]
            first.state, first.mutated_seeds = "FAIL", f"{first.seed}..{last.seed}"
            first.lines = [*untested, "tighten it, or add `nothing_happens: true` if it shows that nothing happens"]

    def head(self) -> str:
        """What stands beside the state: seeds, and how long services were short; or what is wrong."""
        bad = [o.seed for o in self.outcomes if o.state != "PASS"]
        if self.state == "ERROR":
            return self.outcomes[0].lines[0]
        if self.state == "SKIPPED":
            return f"cannot be deployed by itself: {self.outcomes[0].lines[0]}"
        if self.outcomes[0].mutated_seeds:
            return f"has an expectation that cannot fail ({count_of(len(self.outcomes), 'seed')})"
        if not bad:
            return count_of(len(self.outcomes), "seed") + self._back()
        return f"{seeds_said(bad)} ({len(bad)} of {count_of(len(self.outcomes), 'run')})"

    def _back(self) -> str:
        shorts = [o.short for o in self.outcomes if o.short]
        if not shorts:
            return ""
        low, high = f"{min(shorts):.1f} s", f"{max(shorts):.1f} s"
        return f", under-replicated for {low}" + ("" if low == high else f" to {high}")

    def details(self) -> list[str]:
        """The lines below: what was seen under the first bad seed, and how to see it again."""
        if self.state == "PASS":
            return self._not_recovered()
        if self.state == "SKIPPED":
            return []
        if self.state == "ERROR":
            return self.outcomes[0].lines[1:]
        first = next(o for o in self.outcomes if o.state == self.state)
        blamed = [] if first.judgement is None else first.judgement.violations[:1]
        decisions = [
            one.responsible for one in blamed if one.component and not any(one.text in line for line in first.lines)
        ]
        return [*first.lines, *decisions, *first.again()]

    def _not_recovered(self) -> list[str]:
        """A run can pass without having recovered, for example if the scenario expects that."""
        seeds: dict[str, list[int]] = {}
        for outcome in self.outcomes:
            if outcome.judgement is not None and outcome.judgement.findings:
                seeds.setdefault(outcome.judgement.summary, []).append(outcome.seed)
        return [f"{seeds_said(some)}: {summary}" for summary, some in seeds.items()]


def seeds_said(seeds: list[int]) -> str:
    """`seed 3`, `seeds 3 and 5`."""
    if len(seeds) == 1:
        return f"seed {seeds[0]}"
    shown = [str(s) for s in seeds[:5]]
    last = f"{len(seeds) - 4} more" if len(seeds) > 5 else shown[-1]
    return f"seeds {', '.join(shown[:4] if len(seeds) > 5 else shown[:-1])} and {last}"


# ---- one run, in a worker process ------------------------------------------------------------------------


def run_one(spec: RunSpec, seed: int | None, strict: bool = False, mutates: bool = False) -> Outcome:
    """Never raises: a bug of ours is an outcome, too, so that the other files run."""
    started = time.perf_counter()
    file, number = spec.file, seed if seed is not None else -1
    try:
        scenario = spec.load()
        number = scenario.seed if seed is None else seed
        outcome = _run(file, scenario, number, strict, mutates)
    except SwarmsimError as error:
        outcome = Outcome(file, number, "ERROR", _without_file(error, file))
    except Exception as error:
        outcome = Outcome(file, number, "BUG", [f"a bug in swarmsim: {bug_said(error)}"])
    outcome.seconds, outcome.overrides, outcome.strict = time.perf_counter() - started, spec.overrides, strict
    return outcome


def _run(file: str, scenario: Scenario, seed: int, strict: bool, mutates: bool) -> Outcome:
    from ..history.downtime import previous_recovery
    from ..runner.run import run

    result = replace(run(scenario, seed, gossip=False), strict=strict)
    lines = [verdict_line(v) for v in result.verdicts if str(v.state) != "PASS"]
    history, short_name = result.history, result.scenario.stack.short
    services = {short_name(name): downtime.longest / 1e6 for name, downtime in history.downtime.items()}
    outcome = Outcome(
        file, seed, result.state, lines, history.longest_outage, services, result.digest, judgement=result.judgement
    )
    outcome.unused = result.unused
    if mutates and result.passed:
        from .mutate import mutate

        outcome.fails_with, untested = mutate(result)
        outcome.unused += tuple(untested)
    outcome.previous_services = {short_name(name): time / 1e6 for name, time in previous_recovery(history).items()}
    for name, outages in history.outages.items():
        outcome.old_services[short_name(name)] = max((one.length / 1e6 for one in outages), default=0)
    return outcome


def verdict_line(verdict: object) -> str:
    """`line 14: web running 8 within 60s after partition.end: 7 from 85.3 s to the end`."""
    line = getattr(verdict, "line", 0)
    where = f"line {line}: " if line else ""
    return f"{where}{getattr(verdict, 'name', '')}: {getattr(verdict, 'seen', '')}"


def _without_file(error: SwarmsimError, file: str) -> list[str]:
    if not isinstance(error, ScenarioError):
        return [str(error)]
    out = []
    for problem in error.problems[:MAX_PROBLEMS]:
        where = f"line {problem.line}: " if problem.line else ""
        other = "" if problem.file == file else f"{problem.file}: "
        out.append(f"{other}{where}{problem.text}")
    return out


# ---- all of them -----------------------------------------------------------------------------------------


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
) -> Iterator[FileReport]:
    """The files in order, each as soon as all its seeds are done. `progress(done, of)` is told of each run.

    `jobs`: how many processes; default: one for each processor. `parts`: files that are skipped if in error.
    """
    from .in_order import InOrder

    wanted: list[int | None] = list(seeds) if seeds else [None]
    total = len(files) * len(wanted)
    specs = [RunSpec.one_of_many(file, overrides) for file in files]
    runs = [(spec, seed, twice and seed == wanted[0]) for spec in specs for seed in wanted]
    results = InOrder(partial(_work, strict, mutates), runs, _died, jobs, loads=[spec.load for spec in specs])
    outcomes = []
    for done, outcome in enumerate(results, 1):
        progress(done, total)
        if outcome.file in parts and outcome.state == "ERROR":
            outcome.state = "SKIPPED"
        outcomes.append(outcome)
        if len(outcomes) == len(wanted):
            report = FileReport(outcome.file, outcomes)
            if mutates:
                report.fail_untested()
            yield report
            outcomes = []


def _work(strict: bool, mutates: bool, run: tuple[RunSpec, int | None, bool]) -> Outcome:
    spec, seed, twice = run
    outcome = run_one(spec, seed, strict, mutates)
    if twice and outcome.digest:  # a run without a digest has reported its own error
        _compare(outcome, partial(digest_elsewhere, spec, seed))
        if outcome.state == "DIFFERED":
            outcome.lines += _first_difference(spec, outcome.seed)
    return outcome


def _died(run: tuple[RunSpec, int | None, bool]) -> Outcome:
    from .in_order import DIED

    spec, seed, _ = run
    return Outcome(
        spec.file, -1 if seed is None else seed, "BUG", [f"a bug in swarmsim: {DIED}"], overrides=spec.overrides
    )


#: What the other process does: its exit code is `swarmsim run`'s, and what went wrong is its last line of errors.
_RUN_ONE = """
import pickle, sys
from swarmsim.explore.suite import BUG, MISTAKE, run_one
outcome = run_one(*pickle.load(sys.stdin.buffer))
if not outcome.digest:
    print(outcome.lines[0], file=sys.stderr)
    sys.exit(MISTAKE if outcome.state == "ERROR" else BUG)
print(outcome.digest)
"""


#: The same, but it prints the trace.
_TRACE_ONE = """
import pickle, sys
from swarmsim.runner.run import run
spec, seed = pickle.load(sys.stdin.buffer)
print("", *run(spec.load(), seed, gossip=False).trace.lines(), sep="\\n")
"""


def digest_elsewhere(spec: RunSpec, seed: int | None) -> str:
    """The digest of the same run in a fresh interpreter whose sets and dicts hash differently.

    Raises SwarmsimError if the file cannot be run any more, and RuntimeError if the other process gives no digest.
    """
    return _elsewhere(_RUN_ONE, spec, seed)


def _first_difference(spec: RunSpec, seed: int) -> list[str]:
    """What `swarmsim diff` shows. Both runs are repeated for it, because no trace is kept while digests agree."""
    from ..files import output_kind
    from ..history import History
    from ..report.diff import first_exact
    from ..runner.run import run
    from ..trace.reader import read_trace

    try:
        printed = _elsewhere(_TRACE_ONE, spec, seed).splitlines()
        lines = [line for line in printed if output_kind(line) == "trace"]  # a component may print, too
        found = list(first_exact(run(spec.load(), seed, gossip=False).history, History(read_trace(lines, spec.file))))
    except (SwarmsimError, RuntimeError) as error:
        return [f"repeating the two runs to compare them failed: {error}"]
    return found or ["when they were repeated to compare them, they did not differ"]


def _elsewhere(program: str, spec: RunSpec, seed: int | None) -> str:
    environment = {**os.environ, "PYTHONHASHSEED": "4711"}
    command, asked = [sys.executable, "-c", program], pickle.dumps((spec, seed))
    done = subprocess.run(command, env=environment, input=asked, capture_output=True, check=False)
    if done.returncode == 0:
        return done.stdout.decode().strip()
    said = (done.stderr.decode(errors="replace").strip() or "it printed nothing").splitlines()[-1]
    if done.returncode == MISTAKE:
        raise SwarmsimError(said)
    raise RuntimeError(f"exit code {done.returncode}: {said}")


def _compare(first: Outcome, second: Callable[[], str]) -> None:
    """Notes in `first` what the second run has shown."""
    try:
        digest = second()
    except Exception as error:
        mistake = isinstance(error, SwarmsimError)
        said = str(error) if mistake or type(error) is RuntimeError else bug_said(error)
        first.state, first.twice = "ERROR" if mistake else "BUG", True
        first.lines = [f"the second run of seed {first.seed}, in another process, failed: {said}"]
        return
    if first.digest != digest:
        first.state, first.twice = "DIFFERED", True
        first.lines = [f"two runs of seed {first.seed} differed: digests {first.digest[:12]} and {digest[:12]}"]


def exit_code(outcomes: Iterable[Outcome]) -> int:
    states = {o.state for o in outcomes}
    codes = [(BUG, "BUG"), (DIFFERED, "DIFFERED"), (MISTAKE, "ERROR"), (FAILED, "FAIL"), (FAILED, "UNKNOWN")]
    return next((code for code, state in codes if state in states), 0)
