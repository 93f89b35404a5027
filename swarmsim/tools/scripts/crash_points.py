"""Interrupts a user's program at one commit, for `test --crash-points` and for a saved point (docs/crash-points.md).

A point names its commit. The undisturbed run tells which request causes that commit, and the point then becomes the
same `command.fault` that `explore` uses. A controller is also killed at the commits of others, by their time.
`read_points.py` adds the reads around each commit.

A program that is only slow is correct. So a point fails only if it also fails with a timeline that waits for the
program, and in a run that is long enough for its next rounds.
"""

from collections.abc import Callable, Iterable
from dataclasses import replace
from math import ceil
from typing import Any

from swarmsim.analysis.checks.verdict import COMMAND_VERDICT, FAIL, PASS, UNKNOWN, Verdict
from swarmsim.analysis.checks.violation import violation
from swarmsim.analysis.judging.commits import OBJECT, Commit
from swarmsim.analysis.judging.end_state import PROGRAM, Program
from swarmsim.analysis.judging.generated_text import Patterns, generalize, patterns_between
from swarmsim.analysis.judging.program_expectations import (
    excused_by_killed_task,
    excused_expectations,
    has_broken_lasting_condition,
)
from swarmsim.analysis.judging.same_end import Undisturbed
from swarmsim.api.values import UNITS, Micros, format_duration, format_times
from swarmsim.runner.result import Result
from swarmsim.scenario.language.schema import ProgramCrashPoint
from swarmsim.scenario.loader import Scenario
from swarmsim.text import format_exact
from swarmsim.trace.events import FaultEnded, StepSent
from ..serve.write_log import SentWrite, select_write
from .read_points import ReadPoints, describe_read, is_at_read
from .records import CommandRun, FinishedCommand

#: Runs the program with a scenario and a seed, and on another date if the last argument is true.
Execute = Callable[[Scenario, int, bool], tuple[FinishedCommand, CommandRun]]
#: A longer run adds this many of the program's longest waits: to wake, to retry, and to see the result last.
ROUNDS = 3
#: It adds at least this much for a cooldown, or `SILENT_GRACE` if the program has stopped sending requests.
GRACE, SILENT_GRACE = 15 * UNITS["m"], 130 * UNITS["m"]
#: It adds no more than the program needs for this many requests, where a restart counts as `RESTART_COST` requests.
MAX_EXTRA_REQUESTS, RESTART_COST = 2000, 40
MIN_EXTRA_TIME, MAX_EXTRA_TIME = 5 * UNITS["m"], 3 * UNITS["d"]


class ProgramPoints:
    """A `Target` of crash points. The attributes describe the latest `run_undisturbed`."""

    extra_time: Micros = 60_000_000

    def __init__(self, execute: Execute) -> None:
        self._execute = execute
        self.patterns: Patterns = {}
        self.writes: list[SentWrite] = []
        self.watches_from: Micros | None = None  # when the program started, if it is a controller
        self.last_fault_end: Micros = 0
        self.reads = ReadPoints()
        self._longer_runs: dict[Micros | None, tuple[Undisturbed, set[str]]] = {}  # see `_longer_reference`

    def run_undisturbed(self, scenario: Scenario, seed: int) -> Result:
        """Run the program twice. The second run shows which texts contain a time or a random value."""
        self.patterns = {}
        (done, run), (_, other) = self._run(scenario, seed), self._run(scenario, seed, other_date=True)
        self.patterns = patterns_between(run.result.end_state.normalizer.texts, other.result.end_state.normalizer.texts)
        self.writes, self.reads = run.writes, ReadPoints(done.read_log.reads)
        self.watches_from = run.started_at if scenario.has_controller else None
        self.last_fault_end = max((recorded.at for recorded in run.result.trace.of(FaultEnded)), default=0)
        return _allowing_for_cycles(_with_program(run.result, patterns=self.patterns))

    def interruptions(self, commit: Commit) -> list[dict[str, Any]]:
        if (position := self._position_of(commit)) is not None:
            write = self.writes[position]
            ways: list[dict[str, Any]] = [{"effect": "kill"}, {"effect": "lose_answer"}]
            if write.action in ("update", "rollback"):  # only these requests carry a version
                adds_label = write.action == "update" and write.kind in ("service", "node")
                ways.append({"effect": "conflict", "adds_label": adds_label})
            return ways
        if commit.rank == OBJECT and self.watches_from is not None and commit.at > self.watches_from:
            return [{"effect": "kill"}]
        return []

    def read_cases(self, commits: list[Commit]) -> Iterable[tuple[Commit, dict[str, Any], Micros]]:
        return self.reads.cases(commits)

    def _position_of(self, commit: Commit) -> int | None:
        """Return the index in `writes` of the request that caused the commit. Several may have been under way."""
        if commit.writer != PROGRAM:
            return None
        earlier = [n for n, write in enumerate(self.writes) if write.at <= commit.at and not write.error]
        return max(earlier, key=lambda n: (self.writes[n].name in (commit.target, ""), n), default=None)

    def run_saved(self, scenario: Scenario, seed: int) -> CommandRun:
        plain = scenario.but(command={"crash_point": None})
        run = self._run_point(scenario, seed, Undisturbed.of(self.run_undisturbed(plain, seed)))
        run.result.scenario = run.result.scenario.copy_with(origin=scenario.origin)
        return run

    def run_point(self, scenario: Scenario, seed: int, undisturbed: Undisturbed) -> tuple[Result, list[str]]:
        run = self._run_point(scenario, seed, undisturbed)
        return run.result, [f"Its last output: {' '.join(dict.fromkeys(run.last_lines))}"] if run.last_lines else []

    def _run_point(self, scenario: Scenario, seed: int, undisturbed: Undisturbed) -> CommandRun:
        point = _point_of(scenario)
        commit = undisturbed.commits.get(point.after_write)
        if commit is None:
            _, run = self._run(scenario, seed)
            return replace(run, result=replace(run.result, known_undisturbed=undisturbed))
        done, run = self._run_interrupted(scenario, seed, commit, undisturbed)
        if point.adds_label:
            if (verdict := self._verdict_on_label(scenario, seed, run)) is not None:
                return replace(run, result=replace(run.result, command_verdict=verdict))
            scenario = scenario.but(command={"crash_point": {"adds_label": False}})
            if not run.passed:  # a correct program may react to the label
                done, run = self._run_interrupted(scenario, seed, commit, undisturbed)
        run = self._with_waiting_timeline(run, scenario, commit, self.extra_time)
        result = _without_doubt(run.result)
        if result.state != "FAIL" or not done.is_controller or has_broken_lasting_condition(result):
            return run
        return self._with_more_time(run, done, scenario, commit)

    def _verdict_on_label(self, scenario: Scenario, seed: int, run: CommandRun) -> Verdict | None:
        """Return a FAIL if the program removed the other client's label, but keeps one that is there when it reads."""
        write = next((write for write in run.writes if write.drops_label), None)
        if write is None:
            return None
        labelled = scenario.but(command={"crash_point": {"label_on": f"{write.kind} {write.name}"}})
        if any(other.drops_label for other in self._run(labelled, seed)[1].writes):
            return None
        text = f"the retry removed the label that another client had added to {write.name}; read the spec again first"
        problem = violation("lost-update", "{text}", text=text, at=write.at)
        return Verdict(COMMAND_VERDICT, UNKNOWN if run.result.is_in_doubt else FAIL, text, violations=(problem,))

    def _with_waiting_timeline(self, run: CommandRun, scenario: Scenario, commit: Commit, wait: Micros) -> CommandRun:
        """If the run fails, and the timeline may have overtaken the program, let the timeline wait for it.

        That is not done at once, because correct logic may also react differently to a state that lasts longer.
        """
        point, undisturbed = _point_of(scenario), run.result.undisturbed
        last_change = max([self.last_fault_end, *(entry.at for entry in undisturbed.entries.values())])
        _, at = self._settings(point, commit)
        if point.away_until or last_change < at or (run.passed and not run.result.judgement.findings):
            return run
        pause = commit.at + wait  # more than the program has needed to get this far
        waiting = scenario.but(
            duration=scenario.duration and format_duration(scenario.duration + pause),
            command={"crash_point": {"timeline_waits": format_times((at + 1, at + pause))}},
        )
        _, second = self._run_interrupted(waiting, run.result.seed, commit, undisturbed)
        return second if second.passed else run

    def _with_more_time(self, run: CommandRun, done: FinishedCommand, scenario: Scenario, commit: Commit) -> CommandRun:
        """Repeat a failed point for long enough that the controller gets its next rounds."""
        seed, extra = run.result.seed, _time_for_next_rounds(done)
        settings = {"crash_point": {"extended_from": format_duration(done.ended_at)}}
        longer = scenario.but(duration=format_duration(done.ended_at + extra), command=settings)
        done, second = self._run_interrupted(longer, seed, commit, run.result.undisturbed)
        own_writes = second.result.end_state.own_writes(run.result.undisturbed.state)
        if not second.passed and any(write.writer == PROGRAM for write in own_writes):
            # With as much time, the undisturbed program may make these writes too.
            undisturbed, outdated = self._longer_reference(longer, seed)
            longer = longer.but(
                expect=[longer.data["expect"][e.index] for e in longer.expect if e.text not in outdated]
            )
            done, second = self._run_interrupted(longer, seed, commit, undisturbed)
        second = self._with_waiting_timeline(second, longer, commit, extra // 2)
        if second.passed:
            return second
        if done.longest_wait > extra and not _late_work(done):
            seen = f"the program sleeps for {format_exact(done.longest_wait)}; for its next round, raise `duration`"
            verdict = Verdict(COMMAND_VERDICT, UNKNOWN, seen)
            return replace(run, result=replace(run.result, command_verdict=verdict, is_in_doubt=True))
        return run

    def _longer_reference(self, scenario: Scenario, seed: int) -> tuple[Undisturbed, set[str]]:
        """Return the undisturbed run of this duration, and the expectations that do not hold for so long."""
        if scenario.duration not in self._longer_runs:
            result = _allowing_for_cycles(self._run(scenario.but(command={"crash_point": None}), seed)[1].result)
            outdated = {verdict.name for verdict in result.objections}
            self._longer_runs[scenario.duration] = Undisturbed.of(result), outdated
        return self._longer_runs[scenario.duration]

    def _settings(self, point: ProgramCrashPoint, commit: Commit) -> tuple[dict[str, Any], Micros]:
        """Return the keys of `command` that make the server carry out a point, and the time at which it does."""
        if is_at_read(point):
            keys, at = self.reads.settings(point, commit) or ({}, commit.at)
            return {"crash_point": keys}, at
        position = None if point.effect == "freeze" else self._position_of(commit)
        if position is None:  # it stops just before the commit, so that it cannot have read the event
            return {"crash_point": {"at": format_duration(commit.at - 1)}}, commit.at
        write = self.writes[position]
        fault = select_write(self.writes, position, generalize(write.name, self.patterns.get(write.kind)))
        return {"fault": {**fault, "effect": point.effect}}, commit.at

    def _run_interrupted(
        self, scenario: Scenario, seed: int, commit: Commit, undisturbed: Undisturbed
    ) -> tuple[FinishedCommand, CommandRun]:
        settings, at = self._settings(_point_of(scenario), commit)
        scenario = scenario.but(command=settings)
        point, (done, run) = _point_of(scenario), self._run(scenario, seed)
        was_hit = point.at is not None or done.log.hit is not None or done.read_log.was_hit
        result = _with_program(run.result, interrupted_after=commit.at if was_hit else None)
        if is_at_read(point):
            text = describe_read(point, at, undisturbed.descriptions.get(commit.name, commit.name), result.end_state)
            result = _with_program(result, disturbed_read=text)
        result = replace(result, known_undisturbed=undisturbed)
        result = _with_verdicts(result, excused_expectations(_without_doubt(result), undisturbed.unsettled, at))
        if point.effect == "kill_task":
            result = _with_verdicts(result, excused_by_killed_task(_without_doubt(result)))
        return done, replace(run, result=result)

    def _run(self, scenario: Scenario, seed: int, other_date: bool = False) -> tuple[FinishedCommand, CommandRun]:
        # With `run`, the results before the program's end would be UNKNOWN, so the swarm would never count as settled.
        without_record = scenario.but(command={"run": None})
        done, run = self._execute(without_record, seed, other_date)
        planned = {entry.label for entry in scenario.timeline} | {""}
        requests = frozenset(sent.seq for sent in run.result.trace.of(StepSent) if sent.event.entry not in planned)
        stopped_at = done.ended_at if done.is_controller else 0
        program = Program(requests, self.patterns, done.server.secret_placeholders.contents, stopped_at=stopped_at)
        result = replace(run.result, program=program, excused=(), counts_similar_runs=False)
        if not (done.is_controller or done.hung_after or done.given_up or done.server.simulation.stopped):
            if scenario.program_crash_point or run.verdict.passed:
                result.command_verdict = _script_verdict(done)
        return done, replace(run, result=result, notes=[f"warning: {text}" for text in done.clock_problems])

    def describe(self, scenario: Scenario) -> str:
        return f"The program was interrupted at `{_point_of(scenario).after_write}`."

    def why_no_point(self, reference: Result) -> str:
        return "the program changes nothing in the swarm"


def _late_work(done: FinishedCommand) -> int:
    """Count the requests and restarts in the second half of the run."""
    half = done.ended_at // 2
    return sum(at > half for at in done.requests) + RESTART_COST * sum(exit.at > half for exit in done.exits)


def _time_for_next_rounds(done: FinishedCommand) -> Micros:
    """If the program polls, round the time, so that most points can share one undisturbed run."""
    wanted = min(ROUNDS * done.longest_wait, MAX_EXTRA_TIME)
    if not (work := _late_work(done)):
        return max(wanted, SILENT_GRACE)
    affordable = MAX_EXTRA_REQUESTS * done.ended_at // (2 * work)
    return ceil(min(max(wanted, GRACE), affordable) / MIN_EXTRA_TIME) * MIN_EXTRA_TIME


def _allowing_for_cycles(undisturbed: Result) -> Result:
    unsettled = Undisturbed.of(undisturbed).unsettled
    return _with_verdicts(undisturbed, excused_expectations(_without_doubt(undisturbed), unsettled, None))


def _without_doubt(result: Result) -> Result:
    """Show the failures that an uncertain clock has made UNKNOWN, so that they get the same excuses and extra time."""
    if result.is_in_doubt and result.command_verdict is not None and result.command_verdict.passed:
        return replace(result, is_in_doubt=False)
    return result


def _with_verdicts(result: Result, verdicts: Iterable[Verdict]) -> Result:
    """Replace the verdicts that have the same names."""
    new = tuple(verdicts)
    kept = (old for old in result.verdicts_at_stop if all(old.name != verdict.name for verdict in new))
    return replace(result, verdicts_at_stop=(*new, *kept)) if new else result


def _script_verdict(done: FinishedCommand) -> Verdict:
    """At a crash point, the state judges a script. Its exit code only decides whether it is run again."""
    seen = f"exited with code {done.exit_code}"
    if not done.exit_code:
        return Verdict(COMMAND_VERDICT, PASS, seen)
    caveat = f"the script still {seen} after {done.restarts} more runs"
    return Verdict(COMMAND_VERDICT, PASS, caveat, caveat=caveat, caveat_kind="script-keeps-failing")


def _with_program(result: Result, **changes: Any) -> Result:
    assert result.program is not None, "the run has no program"
    return replace(result, program=result.program._replace(**changes))


def _point_of(scenario: Scenario) -> ProgramCrashPoint:
    assert scenario.program_crash_point is not None, "the command has no crash point"
    return scenario.program_crash_point
