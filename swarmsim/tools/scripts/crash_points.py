"""Interrupts a user's program at one commit, for `test --crash-points` and for a saved point (docs/crash-points.md).

A point names its commit. The undisturbed run tells which request causes that commit, and the point then becomes the
same `command.fault` that `explore` uses. A controller is also killed at the commits of others, by their time.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from typing import Any

from swarmsim.analysis.checks.verdict import PASS, Verdict
from swarmsim.analysis.judging.commits import OBJECT, Commit
from swarmsim.analysis.judging.end_state import PROGRAM, Program
from swarmsim.analysis.judging.generated_text import Patterns, generalize, patterns_between
from swarmsim.analysis.judging.same_end import Undisturbed
from swarmsim.api.values import Micros, format_duration, format_times
from swarmsim.runner.result import COMMAND_VERDICT, Result
from swarmsim.scenario.loader import Scenario
from swarmsim.trace.events import FaultEnded, StepSent
from ..serve.write_log import SentWrite, select_write
from .records import CommandRun, FinishedCommand

#: Runs the program with a scenario and a seed, and on another date if the last argument is true.
Execute = Callable[[Scenario, int, bool], tuple[FinishedCommand, CommandRun]]


class ProgramPoints:
    """A `Target` of crash points. The attributes describe the latest `run_undisturbed`."""

    extra_time: Micros = 60_000_000

    def __init__(self, execute: Execute) -> None:
        self._execute = execute
        self.patterns: Patterns = {}
        self.writes: list[SentWrite] = []
        self.watches_from: Micros | None = None  # when the program started, if it is a controller
        self.last_fault_end: Micros = 0

    def run_undisturbed(self, scenario: Scenario, seed: int) -> Result:
        """Run the program twice. The second run shows which texts contain a time or a random value."""
        self.patterns = {}
        run, other = self._run(scenario, seed), self._run(scenario, seed, other_date=True)
        self.patterns = patterns_between(run.result.end_state.normalizer.texts, other.result.end_state.normalizer.texts)
        self.writes = run.writes
        self.watches_from = run.started_at if scenario.has_controller else None
        self.last_fault_end = max((recorded.at for recorded in run.result.trace.of(FaultEnded)), default=0)
        return _with_program(run.result, patterns=self.patterns)

    def interruptions(self, commit: Commit) -> list[dict[str, Any]]:
        if (position := self._position_of(commit)) is not None:
            effects = ["kill", "lose_answer"]
            if self.writes[position].action in ("update", "rollback"):  # only these requests carry a version
                effects.append("conflict")
            return [{"effect": effect} for effect in effects]
        if commit.rank == OBJECT and self.watches_from is not None and commit.at > self.watches_from:
            return [{"effect": "kill"}]
        return []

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
        """Run a point. If it fails, and the timeline may have overtaken the program, let the timeline wait for it.

        That is not done at once, because correct logic may also react differently to a state that lasts longer.
        """
        point = scenario.crash_point_settings
        commit = undisturbed.commits.get(point.after_write)
        if commit is None:
            run = self._run(scenario, seed)
            return replace(run, result=replace(run.result, known_undisturbed=undisturbed))
        run = self._run_interrupted(scenario, seed, commit, undisturbed)
        last_change = max([self.last_fault_end, *(entry.at for entry in undisturbed.entries.values())])
        if point.away_until or last_change < commit.at or (run.passed and not run.result.judgement.findings):
            return run
        pause = commit.at + self.extra_time  # more than the program has needed to get this far
        waiting = scenario.but(
            duration=scenario.duration and format_duration(scenario.duration + pause),
            command={"crash_point": {"timeline_waits": format_times((commit.at + 1, commit.at + pause))}},
        )
        second = self._run_interrupted(waiting, seed, commit, undisturbed)
        return second if second.passed else run

    def _run_interrupted(self, scenario: Scenario, seed: int, commit: Commit, undisturbed: Undisturbed) -> CommandRun:
        position = None if scenario.crash_point_settings.effect == "freeze" else self._position_of(commit)
        if position is None:  # it stops just before the commit, so that it cannot have read the event
            settings: dict[str, Any] = {"crash_point": {"at": format_duration(commit.at - 1)}}
        else:
            write = self.writes[position]
            fault = select_write(self.writes, position, generalize(write.name, self.patterns.get(write.kind)))
            settings = {"fault": {**fault, "effect": scenario.crash_point_settings.effect}}
        run = self._run(scenario.but(command=settings), seed)
        was_hit = position is None or any(write.fault for write in run.writes)
        result = _with_program(run.result, interrupted_after=commit.at if was_hit else None)
        return replace(run, result=replace(result, known_undisturbed=undisturbed))

    def _run(self, scenario: Scenario, seed: int, other_date: bool = False) -> CommandRun:
        # With `run`, the results before the program's end would be UNKNOWN, so the swarm would never count as settled.
        without_record = scenario.but(command={"run": None})
        done, run = self._execute(without_record, seed, other_date)
        planned = {entry.label for entry in scenario.timeline} | {""}
        requests = frozenset(sent.seq for sent in run.result.trace.of(StepSent) if sent.event.entry not in planned)
        program = Program(requests, self.patterns, done.server.secret_placeholders.contents)
        result = replace(run.result, program=program, excused=(), counts_similar_runs=False)
        if not (done.is_controller or done.hung_after or done.given_up or done.server.simulation.stopped):
            result.command_verdict = _script_verdict(done)
        return replace(run, result=result, notes=[f"warning: {text}" for text in done.clock_problems])

    def describe(self, scenario: Scenario) -> str:
        return f"The program was interrupted at `{scenario.crash_point_settings.after_write}`."

    def why_no_point(self, reference: Result) -> str:
        return "the program changes nothing in the swarm"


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
