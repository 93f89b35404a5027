"""Runs a user's command in situations, under faults on its writes, and under random faults (docs/scripts.md)."""

from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field, replace
from functools import partial
from pathlib import Path
from typing import NamedTuple

from swarmsim.analysis.checks.outcome import Finding, Judgement, Outcome
from swarmsim.analysis.checks.verdict import Verdict
from swarmsim.analysis.checks.violation import Violation, violation
from swarmsim.api.objects import Service
from swarmsim.api.values import Micros
from swarmsim.errors import SwarmsimError
from swarmsim.runner.batch.parallel_map import ParallelMap
from swarmsim.scenario.loader import Scenario
from swarmsim.text import format_seconds, join_and
from ..scripts.command_verdict import HANG_VIOLATION
from ..scripts.records import CommandRun
from ..scripts.runs import CommandRunner, SearchEnded, stop_file
from ..scripts.safety_rules import tag
from .component_counts import ComponentUse
from .generators.program_situations import Situation, changes_to_react_to, open_ended, situations
from .generators.scripts import RandomFaults, observe, write_faults
from .reductions import FEWER_ENTRIES, YamlDict, with_rounded_times
from .search import GeneratedRun, dead_worker_run, record_of_error
from .shrink import minimize

#: A failure is run this many times before it is reported.
REPEATS = 3
_AVAILABILITY = {"ACTIVE": "active", "PAUSE": "paused", "DRAIN": "drained"}
#: The most objects whose last state a failure lists.
MAX_LEFT = 6
#: A controller's writes within this time belong to its start, and are no reaction to a change.
START_UP: Micros = 3_000_000


class Case(NamedTuple):
    seed: int
    write_fault: YamlDict | None = None
    situation: Situation | None = None  # if both are None, the seed gives random faults


@dataclass
class CaseResult:
    """The part of a run that a worker process sends back."""

    case: Case
    record: GeneratedRun
    hit: str = ""  # the situation, or what the write fault did; empty if the command did not send that request
    notes: list[str] = field(default_factory=list)
    last_lines: list[str] = field(default_factory=list)
    ends_search: bool = False
    was_excused: bool = False  # it missed an expectation, but reported failure
    evidence: list[str] = field(default_factory=list)  # for a failure: see `evidence_of`

    @classmethod
    def of(cls, case: Case, file: str, run: CommandRun, is_first: bool = False) -> CaseResult:
        hit = next((write.fault_text for write in run.writes if write.fault), "")
        hit = case.situation.sentence if case.situation else hit
        findings = list(map(Finding.violation, violations_of(run)))
        unknown = [verdict for verdict in _counted_verdicts(run) if verdict.state == "UNKNOWN"]
        if run.result.has_idle_controller and is_first:
            unknown += [replace(run.verdict, seen="the controller wrote nothing; give it a reason in the timeline")]
        is_unknown = not findings and bool(unknown) and bool(hit or not case.write_fault)
        if is_unknown:
            findings = [
                Finding(violation("undecided", "{text}", text=unknown[0].seen), Outcome.NOT_JUDGED, "undecided")
            ]
        record = GeneratedRun.of_judgement(
            file, case.seed, Judgement.of(findings), components=ComponentUse.of(run.result)
        )
        record.state = "UNKNOWN" if is_unknown else record.state
        evidence = evidence_of(run) if findings else []
        return cls(case, record, hit, run.notes, run.last_lines, run.ends_search, bool(run.excused), evidence)


class ConfirmedFailure(NamedTuple):
    """The minimized scenario of a failure, and the runs that repeated it."""

    data: YamlDict
    failed: list[CommandRun]  # those of the `REPEATS` runs that failed in the same way
    is_deterministic: bool


@dataclass
class ScriptSearch:
    runner: CommandRunner
    data: YamlDict  # the user's scenario
    file: str
    random_faults: RandomFaults | None = None  # None if the command does not pass without generated faults
    write_faults: list[YamlDict] = field(default_factory=list)
    situations: list[Situation] = field(default_factory=list)
    change: Situation | None = None  # what a controller gets to react to, in every run

    def first_run(self, base: Scenario, seed: int) -> CommandRun:
        """Run the command without generated faults. If it passes, prepare the faults."""
        try:
            run = self.runner.run(base, seed)
            if base.has_controller and not run.result.objections:
                base, run = self._with_something_to_do(base, run)
            if (
                not any(verdict.state != "PASS" for verdict in _counted_verdicts(run))
                and not run.result.has_idle_controller
            ):
                goal = None if base.has_controller else self.runner.find_goal(base, seed)
                self.random_faults = observe(base, run)
                self.random_faults.generate(seed, base)  # fail early if the budget allows no fault
                if not base.budget.only:
                    self.situations = list(situations(base, run))
                    self.write_faults = list(write_faults(goal.writes if goal else run.writes, goal))
        except SearchEnded as ended:
            return ended.run
        return run

    def _with_something_to_do(self, base: Scenario, run: CommandRun) -> tuple[Scenario, CommandRun]:
        """Add the first change that makes a controller write, unless it writes after its start without one."""
        self.data = {**open_ended(base), "command": {**base.data["command"], "generated": True}}
        if not any(write.at > run.started_at + START_UP for write in run.writes):
            for change in changes_to_react_to(base):
                changed = Scenario.from_data(change.data, self.file)
                again = self.runner.run(changed, run.result.seed)
                if len(again.writes) > len(run.writes) or cause_of(again):
                    self.data, self.change = change.data, change
                    return changed, again
        return base, run

    def scenario_for(self, case: Case) -> YamlDict:
        if case.situation is not None:
            return {**case.situation.data, "seed": case.seed}
        if case.write_fault is not None:
            command = {**(self.data.get("command") or {}), "fault": case.write_fault}
            return {**self.data, "command": command, "seed": case.seed}
        if self.random_faults is None:
            return {**self.data, "seed": case.seed}
        data = self.random_faults.generate(case.seed, Scenario.from_data(self.data, self.file))
        return {**data, "command": {**(data.get("command") or {}), "generated": True}}

    def cases(self, seeds: Sequence[int]) -> list[Case]:
        in_situations = (Case(seeds[0], situation=each) for each in self.situations)
        return [*in_situations, *(Case(seeds[0], fault) for fault in self.write_faults), *map(Case, seeds)]

    def results(self, cases: list[Case], jobs: int | None, limit: float | None) -> Iterator[CaseResult]:
        """Yield the result of each case in order. No run starts after one that ends the search."""

        def on_crash(case: Case) -> CaseResult | None:
            return CaseResult(case, dead_worker_run(self.file, case.seed))

        with stop_file() as stop:
            for result in ParallelMap(partial(self._run_case, stop), cases, on_crash, jobs, limit=limit):
                if result is not None:
                    yield result
                    if result.ends_search:
                        return

    def _run_case(self, stop: Path, case: Case) -> CaseResult | None:
        if stop.exists():
            return None
        try:
            return CaseResult.of(case, self.file, self._run(self.scenario_for(case)))
        except SearchEnded as ended:
            stop.touch()
            return CaseResult.of(case, self.file, ended.run)
        except Exception as error:
            return CaseResult(case, record_of_error(self.file, case.seed, error))

    def _run(self, data: YamlDict) -> CommandRun:
        return self.runner.run(Scenario.from_data(data, self.file), data["seed"])

    def confirm(self, data: YamlDict, cause: str, has_random_faults: bool) -> ConfirmedFailure:
        """Minimize the faults and repeat the result. If it does not always fail, also try the original scenario."""

        def fails(smaller: YamlDict) -> bool:
            try:
                return cause_of(self._run(smaller)) == cause
            except SwarmsimError:  # the scenario refers to something that was removed
                return False

        # A run that hangs is slow, so do not spend runs on rounding its times.
        reductions = FEWER_ENTRIES if cause == HANG_VIOLATION else (*FEWER_ENTRIES, with_rounded_times)
        small, _ = minimize(data, fails, reductions=reductions) if has_random_faults else (data, None)
        results = []
        candidates = [small] if small == data else [small, data]
        for candidate in candidates:
            runs = [self._run(candidate) for _ in range(REPEATS)]
            failed = [run for run in runs if cause_of(run) == cause]
            results.append(ConfirmedFailure(candidate, failed, len({run.result.digest for run in runs}) == 1))
            if len(failed) == REPEATS:
                break
        return max(results, key=lambda result: len(result.failed))


def evidence_of(run: CommandRun) -> list[str]:
    """Describe a failed run's last write, the state of what it wrote to, and how to accept the failure."""
    applied = [write for write in run.writes if not write.error]
    is_named = any(problem.at == write.at for problem in run.verdict.violations for write in applied)
    lines = [f"its last write: {w} at {format_seconds(w.at)}" for w in applied[-1:] if not is_named]
    store, left = run.result.cluster.store(), []
    for name in dict.fromkeys(write.name for write in applied if write.kind == "service"):
        if service := store.by_name(Service, name):
            images = Counter(tag(each.spec.spec.container.image) for each in run.result.cluster.containers(name))
            running = join_and([f"{count} × {image}" for image, count in images.items()]) or "nothing"
            left.append(f"{name} is set to {tag(service.spec.task.container.image)}, and runs {running}")
    written = {write.name for write in applied if write.kind == "node"}
    nodes = (node for node in store.nodes.values() if node.hostname in written)
    left += sorted(f"{node.hostname} is {_AVAILABILITY[node.spec.availability.name]}" for node in nodes)
    return [
        *lines,
        *([f"in the end: {'; '.join(left[:MAX_LEFT])}"] if left else []),
        *filter(None, [run.how_to_accept]),
    ]


def cause_of(command_run: CommandRun) -> str:
    return next((problem.signature for problem in violations_of(command_run)), "")


def violations_of(command_run: CommandRun) -> Iterator[Violation]:
    for verdict in _counted_verdicts(command_run):
        if verdict.state == "FAIL":
            yield from verdict.violations


def _counted_verdicts(run: CommandRun) -> list[Verdict]:
    """Return the verdicts, the command's own first. The swarm's recovery from generated faults is not judged."""
    config = run.result.scenario.command
    skipped = ("convergence", "applications", "timeline") if config and (config.fault or config.generated) else ()
    verdicts = (v for v in reversed(run.result.decided) if v.name not in skipped)
    return sorted(verdicts, key=lambda verdict: verdict.name != run.verdict.name)
