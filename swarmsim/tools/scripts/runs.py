"""Runs a user's command against a new swarm, and compares it with its runs without faults (docs/scripts.md).

There are two runs without faults, with different dates and seeds. `run`, `test` and `shrink` need them only if the file
has faults. A run that tried another daemon, or sent no request although its manager was up, fails and is never
repeated. No run starts after it, and those under way are stopped.
"""

import asyncio
import sys
import tempfile
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, replace
from pathlib import Path

from swarmsim.errors import ScenarioError, SwarmsimError
from swarmsim.runner.description import may_lose_routes, needs_gossip
from swarmsim.scenario.loader import Scenario
from swarmsim.scenario.steps.api_request import ApiRequest
from ..serve.command_clock import EPOCH
from ..serve.initial_scenario import prepare_for_serving
from ..serve.server import Server
from .command import open_session, use_command_clock
from .command_verdict import Goal, Judge
from .comparisons import left_running, missed_reactions, silent_since, started_and_left
from .crash_points import ProgramPoints
from .damage import own_damage
from .records import CommandRun, FinishedCommand, read_output
from .report import command_run_of
from .swarm_state import State, find_patterns

#: 2026-02-04T01:01:01Z. It differs from `EPOCH` in everything but the weekday, on which a script may decide.
OTHER_EPOCH = EPOCH + (57 * 7 * 86_400 + 3661) * 10**9
_IMAGE_KEYS = ("images", "private_images")
NOT_REPEATED = "the command is not run again, because it may act on a real swarm"


class SearchEnded(Exception):
    """Raised for a run that tried to leave the simulation, or may have left it. The command must not run again."""

    def __init__(self, run: CommandRun) -> None:
        super().__init__(run.verdict.seen)
        self.run = run


@contextmanager
def stop_file() -> Iterator[Path]:
    """Yield a path that a worker creates after `SearchEnded`, so that the other workers start no more runs."""
    with tempfile.TemporaryDirectory(prefix="swarmsim-") as folder:
        yield Path(folder, "stop")


@dataclass
class CommandRunner:
    """Runs one command against scenarios that differ only in their seeds and faults."""

    command: tuple[str, ...]
    goal: Goal | None = None  # from the first run without faults
    has_patterns: bool = False  # a second run without faults has completed the goal
    stop: Path | None = None  # the `stop_file` of a search for crash points

    def run(self, scenario: Scenario, seed: int, capture: bool = True, in_copy: bool = True) -> CommandRun:
        """Run and judge the command. Without `capture`, its output goes to standard error. Raises `SearchEnded`."""
        if scenario.command and scenario.command.crash_point:
            return ProgramPoints(self.run_for_crash_point).run_saved(scenario, seed)
        if scenario.has_controller:
            done, output, notes = self._execute(scenario, seed, EPOCH, True, in_copy)
            if not (capture or done.given_up):
                sys.stderr.write(output)
            if done.requests and (since := silent_since(done)) is not None:
                done.unlike_undisturbed += missed_reactions(done, since, self._run_without_faults(scenario, seed))
            return self._judged(scenario, None, done, output, notes)
        if not has_faults(scenario):
            done, output, notes = self._execute(scenario, seed, EPOCH, capture, in_copy)
            self.goal = self.goal or Goal.of(done)
            return self._judged(scenario, None, done, output, notes)
        goal = self.find_goal(scenario, seed)
        done, output, notes = self._execute(scenario, seed, EPOCH, capture, in_copy)
        if goal.seed != seed and not done.exit_code and done.has_acted and any(Judge(done, goal).differences()):
            # The command may act on what it finds, such as the node on which a task runs with this seed.
            goal = replace(self._run_without_faults(scenario, seed), patterns=goal.patterns)
        return self._judged(scenario, goal, done, output, notes)

    def run_for_crash_point(
        self, scenario: Scenario, seed: int, other_date: bool
    ) -> tuple[FinishedCommand, CommandRun]:
        """Run in a copy until the scenario's `duration`. A script that fails is run again."""
        if self.stop is not None and self.stop.exists():
            raise SwarmsimError(f"the guard: {NOT_REPEATED}")
        epoch = OTHER_EPOCH if other_date else EPOCH
        done, output, notes = self._execute(scenario, seed, epoch, capture=True, in_copy=True, for_crash_point=True)
        try:
            return done, self._judged(scenario, None, done, output, notes)
        except SearchEnded as ended:
            if self.stop is None:
                raise
            self.stop.touch()
            raise SwarmsimError(f"the guard: {ended}; {NOT_REPEATED}") from None

    def find_goal(self, scenario: Scenario, seed: int) -> Goal:
        """Run the command twice without faults. The second run shows which texts contain a time or an ID."""
        goal = self.goal = self.goal or self._run_without_faults(scenario, seed)
        if not self.has_patterns:
            other = self._run_without_faults(scenario, goal.seed + 1, OTHER_EPOCH)
            goal.patterns, self.has_patterns = find_patterns(goal.facts, other.facts), True
        return goal

    def _intent(self, scenario: Scenario, goal: Goal | None, done: FinishedCommand) -> State | None:
        """Return the goal by which damage is judged. That can take a run in which no image or room is missing."""
        seed, state = done.server.simulation.seed, goal.state if goal else None
        if (goal and state and goal.seed == seed) or done.may_have_escaped:
            return state
        if not (any(own_damage(done, state)) or started_and_left(done)):
            return state
        cluster = {key: value for key, value in (scenario.data.get("cluster") or {}).items() if key not in _IMAGE_KEYS}
        command = {**(scenario.data.get("command") or {}), "images": {}}
        plain = Scenario.from_data({**scenario.data, "cluster": cluster, "command": command}, scenario.file)
        if done.config.situation == "full":
            plain = plain.but(cluster={"nodes": {name: {"generic_resources": ["room=1000"]} for name in plain.nodes}})
        return self._run_without_faults(plain, seed).state

    def _run_without_faults(self, scenario: Scenario, seed: int, epoch: int = EPOCH) -> Goal:
        faults = [entry.index for entry in scenario.timeline if entry.is_fault]
        steps = [entry for index, entry in enumerate(scenario.data.get("timeline") or ()) if index not in faults]
        changes = {"expect": None, "command": scenario.command and {"fault": None}}
        try:
            plain = scenario.but(timeline=steps, **changes)
        except ScenarioError:  # a step's time refers to a fault
            plain = scenario.but(timeline=[], **changes)
        done, output, notes = self._execute(plain, seed, epoch, capture=True, in_copy=True)
        if done.may_have_escaped or done.server.bugs:
            self._judged(scenario, None, done, output, notes)  # raises
        return Goal.of(done)

    def _execute(
        self, scenario: Scenario, seed: int, epoch: int, capture: bool, in_copy: bool, for_crash_point: bool = False
    ) -> tuple[FinishedCommand, str, list[str]]:
        """Return the finished command, its output and the server's warnings."""
        notes: list[str] = []
        gossip = needs_gossip(scenario) or may_lose_routes(scenario)
        server = Server(prepare_for_serving(scenario), seed, warn=notes.append, listed=False, gossip=gossip)
        use_command_clock(server, epoch)

        async def work() -> FinishedCommand:
            async with open_session(server, paced=False) as session:
                await session.await_services()
                destination = output if capture else sys.__stderr__
                session.is_for_crash_point = for_crash_point
                done = await session.run(self.command, destination, in_copy=in_copy)  # type: ignore[arg-type]
                time_left = (scenario.duration or 0) - server.simulation.now
                if for_crash_point and time_left > 0 and not done.is_controller:
                    await server.pacer.step(time_left, lambda: bool(server.simulation.stopped))
                return done

        with tempfile.TemporaryFile() as output:
            return asyncio.run(server.run(work)), read_output(output), notes

    def _judged(
        self, scenario: Scenario, goal: Goal | None, done: FinishedCommand, output: str, notes: list[str]
    ) -> CommandRun:
        # Require a deployment only if the scenario gives the command no other purpose, such as steps to watch or a
        # declared state to confirm.
        actions = (entry.action for entry in scenario.timeline if not (entry.is_fault or entry.names_moment))
        has_steps = any(not isinstance(action, ApiRequest) for action in actions)
        has_purpose = has_steps or scenario.data.get("expect") or (scenario.command and scenario.command.deploys)
        # At a crash point, the comparison with the undisturbed run finds the damage.
        intent = done.state if scenario.program_crash_point else self._intent(scenario, goal, done)
        done.unlike_undisturbed += left_running(done, intent)
        must_deploy = not (has_purpose or done.config.situation)
        run = command_run_of(Judge(done, goal, must_deploy=must_deploy, intent=intent), scenario.file)
        recorded = run.result.scenario.copy_with(origin=scenario.origin, stamp=scenario.stamp)
        run = replace(run, result=replace(run.result, scenario=recorded), notes=[*notes, *run.notes], output=output)
        run.how_to_accept = done.how_to_accept
        if run.ends_search:
            raise SearchEnded(run)
        return run


def has_faults(scenario: Scenario) -> bool:
    return any(entry.is_fault for entry in scenario.timeline) or bool(scenario.command and scenario.command.fault)


def run_command(scenario: Scenario, seed: int, command: Sequence[str], capture: bool = True) -> CommandRun:
    """Run a command once in the real working folder, after any runs without faults, and judge it."""
    try:
        return CommandRunner(tuple(command)).run(scenario, seed, capture, in_copy=False)
    except SearchEnded as ended:
        return ended.run
