"""The result of a run with a user's command: the swarm's checks, and the verdict on the command."""

from __future__ import annotations

import os
import re
from dataclasses import dataclass, field, replace
from typing import IO, Any

from ..api.values import Micros, format_duration
from ..checks import Applications, Convergence
from ..checks.verdict import FAIL, PASS, Verdict, seconds
from ..checks.violation import Violation, violation
from ..runner.result import COMMAND, Result
from ..runner.run import run
from ..runner.unused import unused_images
from .deployments import Deployments
from .server import Server

HANGS = "command-hangs"
#: Bytes that are kept of the end of a command's output.
MAX_OUTPUT = 1 << 20
#: Faults that last longer than this after the command's end are not waited for.
MAX_FAULT: Micros = 3_600_000_000


@dataclass
class CommandRun:
    """A command that has ended, and the swarm after it has settled. `result` has the verdict on both."""

    command: tuple[str, ...]
    returncode: int
    result: Result
    started_at: Micros
    ended_at: Micros
    requests: list[Micros]  # when each arrived
    intent: dict[str, Any]  # `changes` and `drains`, as `CommandWords` has them
    notes: list[str]  # what was not simulated or not judged
    output: str = ""  # its end, if it was captured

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
        file.seek(max(file.seek(0, os.SEEK_END) - MAX_OUTPUT, 0))
        return replace(self, output=file.read().decode(errors="replace"))

    def __repr__(self) -> str:
        return "\n".join([f"CommandRun({self.result.state}: {self.verdict.seen})", *self.last_lines])

    def __bool__(self) -> bool:
        return self.passed


@dataclass
class Ended:
    """A command that has ended, before it is judged."""

    server: Server
    command: tuple[str, ...]
    code: int
    started_at: Micros
    ended_at: Micros
    requests: list[Micros]
    deployments: Deployments
    has_acted: bool = False
    has_waited: bool = False  # it slept after its last write
    hung_after: Micros | None = None
    real_time: dict[str, Micros] = field(default_factory=dict)

    @property
    def is_dissolved(self) -> bool:
        """Has every host left its swarm, as at the end of a script that cleans up?"""
        cluster = self.server.simulation.cluster
        return bool(cluster.founder) and not any(node.in_swarm for node in cluster.nodes.values())

    async def settle(self) -> None:
        """Let time pass until the faults that end by themselves have ended, and all checks are decided."""
        simulation, pacer = self.server.simulation, self.server.pacer
        if self.is_dissolved:
            return

        def look() -> bool:
            self.deployments.look()
            return bool(simulation.stopped)

        timed = [fate for fate in simulation.timeline.lives.values() if fate.entry.is_fault and fate.entry.lasts]
        while any(fate.begun_at is not None and fate.ended_at is None for fate in timed):
            if look() or simulation.now > self.ended_at + MAX_FAULT:
                break
            await pacer.step(5_000_000)
        await self.server.control.settle()
        look()

    def judged(self, file: str = "Scenario", as_test: bool = False, must_deploy: bool = False) -> CommandRun:
        """`as_test`: the command is a test rather than a deploy script, as in `serve`.

        Then any exit code but 0 fails, and one that does not wait for its deployments is judged by how they end.
        `must_deploy`: nothing else says what the command is for, so exit code 0 fails if it has done nothing.
        """
        if self.server.bugs:
            raise self.server.bugs[0]
        result, notes = self.server.simulation.result(file), []
        if self.is_dissolved:
            notes.append("All hosts have left the swarm. The report and the checks leave out these last commands.")
            result = _before_teardown(result)
        found = self._violations(must_wait=self.has_waited or not as_test)
        if not found and (early := self._violations(must_wait=True)):
            notes.append(f"note: the command {early[0].message}; `swarmsim run` and `explore` would fail it")
        if not found and self.code and (as_test or not self.deployments.had_trouble):
            why = "" if as_test else ", although nothing went wrong in the swarm"
            found = [violation("command-failed", "exited with code {code}{why}", code=self.code, why=why)]
        if not found and not self.code and must_deploy and self.deployments.is_idle and not self.is_dissolved:
            text = "exited with code 0, but {summary}. If that is intended, state the result with `expect`"
            found = [violation("nothing-deployed", text, summary=self.deployments.summary)]
        for program, time in self.real_time.items():
            if time >= 500_000:
                waited = f"{program} waited for {seconds(time)} on something other than the simulated clock"
                notes.append(f"warning: {waited}; that passed in real time, so another run can differ")
        notes += [one.warning for one in unused_images(self.server.images, self.server.simulation.cluster)]
        result.command, result.command_verdict = self.command, self._verdict(found)
        if self.code and not as_test:
            result.excused = (Convergence.name, Applications.name)
        intent = {"changes": dict(self.deployments.changes), "drains": self.deployments.drains}
        return CommandRun(self.command, self.code, result, self.started_at, self.ended_at, self.requests, intent, notes)

    def _violations(self, must_wait: bool) -> list[Violation]:
        if stopped := self.server.simulation.stopped:
            return [violation("not-judged", "cannot be judged: the simulation stopped because of {why}", why=stopped)]
        if self.hung_after is not None:
            text = "hangs: it was stopped after waiting {limit}; to allow more, add --set command.time_limit={more}"
            limit, more = map(format_duration, (self.hung_after, 3 * self.hung_after))
            return [violation(HANGS, text, limit=limit, more=more)]
        if not self.has_acted and not (
            self.deployments.had_faults and (self.code or self.deployments.expected.changes)
        ):
            text = "exited with code {code} and sent no request to the simulated swarm; does it use DOCKER_HOST?"
            if self.deployments.had_faults and self.deployments.expected.changes is not None:
                text = "exited with code {code}, although no request of it reached the swarm"
            return [violation("no-request", text, code=self.code)]
        if self.is_dissolved:
            return []
        return [*self.deployments.false_claims(self.code, must_wait), *self.deployments.damage(self.code)]

    def _verdict(self, found: list[Violation]) -> Verdict:
        if found:
            found = [replace(one, at=self.ended_at) for one in found]
            first, *more = (one.message for one in found)
            return Verdict(COMMAND, FAIL, first, details=tuple(more), violations=tuple(found))
        failures = [one[2] for one in self.deployments.failures()]
        if self.code:
            truth = failures[0] if failures else "its work was not finished"
        else:
            truth = self.deployments.summary
        took = seconds(self.ended_at - self.started_at)
        return Verdict(COMMAND, PASS, f"exited with code {self.code} after {took}, and {truth}")


def _before_teardown(result: Result) -> Result:
    """The run without the `docker swarm leave` commands that end the swarm, until its checks are decided."""
    entries = list(result.scenario.words["timeline"])
    # Local networks are all that can be changed after the last host has left.
    for last in (r"\w+ /networks/", "POST /swarm/leave|DELETE /nodes/"):
        while entries and ("refused" in entries[-1] or re.match(last, str(entries[-1].get("api")))):
            entries.pop()
    return run(result.scenario.but(timeline=entries, duration=None, stop_at=None), result.seed)
