"""Judges a run of a user's command: combines the swarm's checks with a verdict on the command itself."""

from __future__ import annotations

import os
import re
from dataclasses import dataclass, field, replace
from typing import IO, Any

from swarmsim.analysis.checks import Applications, Convergence
from swarmsim.analysis.checks.verdict import FAIL, PASS, Verdict, format_seconds
from swarmsim.analysis.checks.violation import Violation, violation
from swarmsim.api.values import Micros, format_duration
from swarmsim.runner.result import COMMAND_VERDICT, Result
from swarmsim.runner.run import run
from swarmsim.runner.unused import unused_images
from ..serve.server import Server
from .deployments import DeploymentTracker

HANG_VIOLATION = "command-hangs"
#: The number of bytes kept from the end of a command's output.
MAX_OUTPUT_BYTES = 1 << 20
#: The longest time to wait, after the command exits, for timed faults to end.
MAX_FAULT_WAIT: Micros = 3_600_000_000


@dataclass
class CommandRun:
    """The judged run of a command. `result` has the verdicts on the command and on the settled swarm."""

    command: tuple[str, ...]
    returncode: int
    result: Result
    started_at: Micros
    ended_at: Micros
    requests: list[Micros]  # the arrival time of each API request
    intent: dict[str, Any]  # the command's `changes` and `drains`, in the format of `CommandConfig`
    notes: list[str]  # messages about anything that was not simulated or not judged
    output: str = ""  # the end of the output, if it was captured

    @property
    def passed(self) -> bool:
        return self.result.passed

    @property
    def verdict(self) -> Verdict:
        assert self.result.command_verdict is not None, "a run without a command"
        return self.result.command_verdict

    @property
    def last_lines(self) -> list[str]:
        return [f"| {line[:200]}" for line in self.output.splitlines()[-3:]]

    def with_output(self, file: IO[bytes]) -> CommandRun:
        file.seek(max(file.seek(0, os.SEEK_END) - MAX_OUTPUT_BYTES, 0))
        return replace(self, output=file.read().decode(errors="replace"))

    def __repr__(self) -> str:
        return "\n".join([f"CommandRun({self.result.state}: {self.verdict.seen})", *self.last_lines])

    def __bool__(self) -> bool:
        return self.passed


@dataclass
class FinishedCommand:
    """A command that has exited and has not been judged yet."""

    server: Server
    command: tuple[str, ...]
    exit_code: int
    started_at: Micros
    ended_at: Micros
    requests: list[Micros]
    deployments: DeploymentTracker
    has_acted: bool = False  # the command sent a request or added a timeline entry
    has_waited: bool = False  # the command slept after its last write
    hung_after: Micros | None = None  # the time limit, if the command was stopped for exceeding it
    #: The time that each program spent waiting for something other than the simulated clock.
    real_time: dict[str, Micros] = field(default_factory=dict)
    #: Each refused attempt to leave the simulation, as a phrase that can follow "the command".
    escapes: list[str] = field(default_factory=list)
    #: A sentence for each clock of the command that could not be simulated.
    clock_problems: list[str] = field(default_factory=list)

    @property
    def is_swarm_dissolved(self) -> bool:
        """True if every host has left the swarm, as at the end of a script that cleans up."""
        cluster = self.server.simulation.cluster
        return bool(cluster.founder) and not any(node.in_swarm for node in cluster.nodes.values())

    async def settle(self) -> None:
        """Advance until all faults that have a duration have ended and all checks are decided."""
        simulation, pacer = self.server.simulation, self.server.pacer
        if self.is_swarm_dissolved:
            return

        states = simulation.timeline.states.values()
        timed_faults = [state for state in states if state.entry.is_fault and state.entry.duration_range]
        while any(state.fired_at is not None and state.ended_at is None for state in timed_faults):
            self.deployments.observe()
            if simulation.stopped or simulation.now > self.ended_at + MAX_FAULT_WAIT:
                break
            await pacer.step(5_000_000)
        await self.server.control.settle()
        self.deployments.observe()

    def judge(self, file: str = "Scenario", as_test: bool = False, must_deploy: bool = False) -> CommandRun:
        """Judge the command and the swarm. `file` is the name under which the scenario would be saved.

        With `as_test`, the command is a test rather than a deploy script, as in `serve`. Any nonzero exit code then
        fails, and a command that does not wait for its deployments is judged by their final state. With `must_deploy`,
        exit code 0 fails if the command deployed nothing; use it when nothing else states the command's purpose.
        """
        if self.server.bugs:
            raise self.server.bugs[0]
        result, notes = self.server.simulation.result(file), []
        if self.is_swarm_dissolved:
            notes.append("All hosts have left the swarm. The report and the checks leave out these last commands.")
            result = _before_teardown(result)
        violations = self._violations(must_wait=self.has_waited or not as_test)
        if not violations and (early_exits := self._violations(must_wait=True)):
            notes.append(f"note: the command {early_exits[0].message}; `swarmsim run` and `explore` would fail it")
        violations = violations or self._outcome_violations(as_test, must_deploy)
        for program, duration in self.real_time.items():
            if duration >= 500_000:
                waited = f"{program} waited for {format_seconds(duration)} on something other than the simulated clock"
                notes.append(f"warning: {waited}; that passed in real time, so another run can differ")
        notes += [unused.warning for unused in unused_images(self.server.images, self.server.simulation.cluster)]
        result.command, result.command_verdict = self.command, self._verdict(violations)
        if self.exit_code and not as_test:
            result.excused = (Convergence.name, Applications.name)
        intent = {"changes": dict(self.deployments.changes), "drains": self.deployments.drains}
        return CommandRun(
            self.command, self.exit_code, result, self.started_at, self.ended_at, self.requests, intent, notes
        )

    def _outcome_violations(self, as_test: bool, must_deploy: bool) -> list[Violation]:
        """Report a command that failed without a reason, or that succeeded without deploying anything."""
        if self.exit_code:
            if as_test or not self.deployments.had_reason_to_fail:
                reason = "" if as_test else ", although nothing went wrong in the swarm"
                return [violation("command-failed", "exited with code {code}{why}", code=self.exit_code, why=reason)]
        elif must_deploy and self.deployments.did_nothing and not self.is_swarm_dissolved:
            text = "exited with code 0, but {summary}. If that is intended, state the result with `expect`"
            return [violation("nothing-deployed", text, summary=self.deployments.summary)]
        return []

    def _violations(self, must_wait: bool) -> list[Violation]:
        """Report a command that hung, sent no request, returned a misleading exit code or left something broken."""
        if reason := self.server.simulation.stopped:
            return [violation("not-judged", "cannot be judged: the simulation stopped because of {why}", why=reason)]
        if self.hung_after is not None:
            text = "hangs: it was stopped after waiting {limit}; to allow more, add --set command.time_limit={more}"
            limit, suggested_limit = map(format_duration, (self.hung_after, 3 * self.hung_after))
            return [violation(HANG_VIOLATION, text, limit=limit, more=suggested_limit)]
        # A fault may have blocked all requests. In that case, only the exit code and the damage are judged, below.
        may_be_blocked = self.deployments.had_faults and (self.exit_code or self.deployments.expected.changes)
        if not (self.has_acted or may_be_blocked):
            text = "exited with code {code} and sent no request to the simulated swarm; does it use DOCKER_HOST?"
            if self.deployments.had_faults and self.deployments.expected.changes is not None:
                text = "exited with code {code}, although no request of it reached the swarm"
            return [violation("no-request", text, code=self.exit_code)]
        if self.is_swarm_dissolved:
            return []
        return [
            *self.deployments.exit_code_violations(self.exit_code, must_wait),
            *self.deployments.damage_violations(self.exit_code),
        ]

    def _verdict(self, violations: list[Violation]) -> Verdict:
        if violations:
            violations = [replace(item, at=self.ended_at) for item in violations]
            first, *others = (item.message for item in violations)
            return Verdict(COMMAND_VERDICT, FAIL, first, details=tuple(others), violations=tuple(violations))
        failures = [description for _, _, description in self.deployments.failures()]
        if self.exit_code:
            explanation = failures[0] if failures else "its work was not finished"
        else:
            explanation = self.deployments.summary
        duration = format_seconds(self.ended_at - self.started_at)
        return Verdict(COMMAND_VERDICT, PASS, f"exited with code {self.exit_code} after {duration}, and {explanation}")


def _before_teardown(result: Result) -> Result:
    """Rerun the scenario without the final requests that dissolve the swarm, until its checks are decided."""
    entries = list(result.scenario.data["timeline"])
    # Working backwards, drop the changes to local networks that can follow the teardown, and then the teardown itself.
    for pattern in (r"\w+ /networks/", "POST /swarm/leave|DELETE /nodes/"):
        while entries and ("refused" in entries[-1] or re.match(pattern, str(entries[-1].get("api")))):
            entries.pop()
    return run(result.scenario.but(timeline=entries, duration=None, stop_at=None), result.seed)
