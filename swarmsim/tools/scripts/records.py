"""The records of one run of a user's command: as it was observed, and as it was judged."""

import os
from collections import Counter
from dataclasses import dataclass
from typing import IO, NamedTuple

from swarmsim.analysis.checks.verdict import Verdict
from swarmsim.analysis.checks.violation import Violation
from swarmsim.api.values import Micros
from swarmsim.errors import ApiError
from swarmsim.runner.live import Simulation
from swarmsim.runner.result import Result
from swarmsim.scenario.language.schema import CommandConfig
from swarmsim.scenario.steps.daemon.rules import Daemon
from swarmsim.trace.events import HostCrashed, StepAnswered
from ..serve.read_log import ReadLog
from ..serve.server import Server
from ..serve.write_log import SentWrite, WriteLog
from .deployments import DeploymentTracker
from .swarm_state import Fact, State, drained_nodes, read_facts, stopped_objects

#: The number of bytes kept from the end of a command's output.
MAX_OUTPUT_BYTES = 1 << 20
#: The longest time to wait, after the command exits, for timed faults to end.
MAX_FAULT_WAIT: Micros = 3_600_000_000


class Exit(NamedTuple):
    at: Micros
    how: str  # such as "exited with code 1"
    is_error: bool = False  # it exited by itself, and not with 0
    had_manager: bool = True  # its daemon could reach a leader at that time


class FinishedCommand:
    """What a command did to the swarm. Create it before the command starts, and call `finish` when it has exited."""

    def __init__(self, server: Server, command: tuple[str, ...], is_controller: bool = False) -> None:
        self.server, self.command, simulation = server, command, server.simulation
        config = simulation.scenario.command
        self.log = WriteLog(simulation, config.fault if config else None)
        self.read_log = ReadLog(self.log, server.pacer, config.crash_point if config else None)
        self.longest_wait: Micros = 0
        self.deployments = DeploymentTracker(self.log)
        self.is_controller = is_controller
        self.exit_code = 0  # stays 0 for a controller
        self.exits: list[Exit] = []
        self.restarts = 0
        self.last_output = ""  # up to the last of `exits`, or else to the end
        self.given_up = ""  # why the watchdog stopped it, as a phrase that can follow "the command"
        self.verdicts_at_stop: list[Verdict] = []  # see `Result`
        self.unlike_undisturbed: list[Violation] = []  # see `comparisons.py`
        self.how_to_accept = ""
        self.down_at_start = {name for name, host in simulation.cluster.hosts.items() if not host.up}
        self.started_at = self.ended_at = simulation.now
        self.requests: list[Micros] = []
        self.state = State(facts := read_facts(server), facts)
        self.seen_facts = set(facts)  # includes those that were true only for a while
        self.unfinished: dict[str, str] = {}  # the progress of each deployment that was not ready at the exit
        self.has_acted = False  # the command sent a request or added a timeline entry
        self.has_waited = False  # the command slept after its last write
        self.had_faults = False
        self.was_delayed = False  # at the exit, a fault was in force or had held up a deployment
        self.was_cut_off = not simulation.cluster.hosts[simulation.cluster.names[0]].up  # its daemon was down
        self.was_answered = True  # its manager could answer its last request, and still could at the exit
        self.awaited: list[str] = []  # the services for which the docker CLI was waiting at the time limit
        self.dropped_settings: list[str] = []  # the services whose key `x-sim` the docker CLI did not send
        self.hung_after: Micros | None = None  # the time limit, if the command was stopped for exceeding it
        #: The time that each program spent waiting for something other than the simulated clock.
        self.real_time = Counter[str]()
        #: Each refused attempt to leave the simulation, as a phrase that can follow "the command".
        self.escapes: list[str] = []
        #: A sentence for each clock of the command that could not be simulated.
        self.clock_problems: list[str] = []
        #: How often the command drained each node or scaled each service to 0, by kind and name.
        self.stops = Counter[tuple[str, str]]()
        self._stopped = stopped_objects(server)
        self._seen_writes = 0
        self._entry_count = len(simulation.timeline.states)
        self.initially_running = {container.service for container in simulation.cluster.containers()}

    def before_request(self) -> None:
        self.requests.append(self.server.simulation.now)
        if not self.is_controller:
            self.deployments.observe()
            self._read_written_objects()
            self.was_answered = self._manager_answers()

    def _manager_answers(self) -> bool:
        return can_answer(self.server.simulation, self.server.simulation.cluster.names[0])

    def add_clock_problems(self, problems: list[str]) -> None:
        self.clock_problems = list(dict.fromkeys(self.clock_problems + problems))

    def _read_written_objects(self) -> None:
        for target in {(write.kind, write.name) for write in self.log.writes[self._seen_writes :]}:
            self.seen_facts |= read_facts(self.server, only=target)
        stopped = stopped_objects(self.server)
        self.stops.update(sorted(stopped - self._stopped))
        self._stopped = stopped
        self._seen_writes = len(self.log.writes)

    async def finish(self, exit_code: int) -> None:
        """Record the exit. Then advance until all faults that have a duration have ended and all checks are decided."""
        simulation = self.server.simulation
        self.exit_code, self.ended_at, self.unfinished = exit_code, simulation.now, self.deployments.unfinished()
        self.was_answered &= self._manager_answers()
        self.has_acted = bool(self.requests) or len(simulation.timeline.states) > self._entry_count
        crashes = [item.event.node for item in simulation.trace.of(HostCrashed) if item.at >= self.started_at]
        self.was_cut_off |= simulation.cluster.names[0] in crashes
        faults = [state for state in simulation.timeline.states.values() if state.entry.is_fault]
        fired = [state for state in faults if state.fired_at is not None]
        self.had_faults = bool(fired or self.log.hit)
        self.was_delayed = bool(fired) and (bool(self.unfinished) or any(state.ended_at is None for state in fired))
        if self.is_swarm_dissolved:
            return
        timed_faults = [state for state in faults if state.entry.duration_range]
        while any(state.is_active for state in timed_faults):
            self.deployments.observe()
            if simulation.stopped or simulation.now > self.ended_at + MAX_FAULT_WAIT:
                break
            await self.server.pacer.step(5_000_000)
        await self.server.control.settle()
        self.deployments.observe()
        self._read_written_objects()
        self.read_final_state()

    def read_final_state(self) -> None:
        self.state = self.state._replace(final=read_facts(self.server))

    @property
    def config(self) -> CommandConfig:
        return self.server.simulation.scenario.command or CommandConfig()

    @property
    def has_generated_fault(self) -> bool:
        return self.log.hit is not None or self.config.generated

    @property
    def is_swarm_dissolved(self) -> bool:
        """True if every host has left the swarm, as at the end of a script that cleans up."""
        cluster = self.server.simulation.cluster
        return bool(cluster.founder) and not any(node.in_swarm for node in cluster.nodes.values())

    @property
    def may_have_escaped(self) -> bool:
        return bool(self.escapes) or not (self.has_acted or self.was_cut_off)

    @property
    def written_at(self) -> Micros:
        return max((write.at for write in self.log.applied), default=self.started_at)

    @property
    def had_setback(self) -> bool:
        return bool(self.log.refused) or self.deployments.is_paused

    @property
    def has_changed_nodes(self) -> bool:
        return any(write.kind in ("node", "swarm") for write in self.log.applied)

    @property
    def stopped_services(self) -> list[str]:
        """The services that had a container at the start and have none now, although it would not end by itself."""
        running = {container.service for container in self.server.simulation.cluster.containers()}
        events = [self.deployments.latest[name] for name in sorted(self.initially_running - running)]
        return [event.service for event in events if not event.ends_alone]

    @property
    def step_targets(self) -> set[str]:
        """The objects that the scenario's own steps have changed."""
        entries, trace = self.server.simulation.timeline.states, self.server.simulation.trace
        answers = [recorded.event for recorded in trace.of(StepAnswered) if not recorded.event.error]
        return {
            event.target for event in answers if event.entry in entries and entries[event.entry].entry.verb != "api"
        }

    @property
    def summary(self) -> str:
        """A description of the services that the command deployed, scaled to 0, removed or did not change."""
        groups: dict[str, list[str]] = {"deployed": [], "scaled to 0": [], "removed": [], "not changed": []}
        for name in self.deployments.latest:
            deployment = self.deployments.current.get(name)
            if Fact("service", name) not in self.state.final:
                groups["removed"] += [name] if deployment or Fact("service", name) in self.state.initial else []
            elif deployment is None or self.state.is_at_zero(name):
                groups["scaled to 0" if deployment else "not changed"].append(name)
            else:
                groups["deployed"].append(str(deployment))
        groups["left drained or paused"] = drained_nodes(self.state.final - self.state.initial)
        deployed = ", ".join(groups.pop("deployed"))
        first = f"the new version of {deployed} runs" if deployed else "it deployed nothing"
        return "; ".join([first, *(f"{label}: {', '.join(sorted(names))}" for label, names in groups.items() if names)])


@dataclass
class CommandRun:
    """The judged run of a command. `result` has the verdicts on the command and on the settled swarm."""

    command: tuple[str, ...]
    returncode: int
    result: Result
    started_at: Micros
    ended_at: Micros
    requests: list[Micros]  # the arrival time of each API request
    writes: list[SentWrite]
    ends_search: bool  # the command may have used another daemon, so it must not run again
    notes: list[str]  # messages about anything that was not simulated or not judged
    output: str = ""  # the end of the output, if it was captured
    excused: tuple[str, ...] = ()  # the expectations that it missed, but need not meet
    how_to_accept: str = ""  # the line that accepts the safety rules that it broke

    @property
    def passed(self) -> bool:
        return self.result.passed

    @property
    def verdict(self) -> Verdict:
        assert self.result.command_verdict is not None, "a run without a command"
        return self.result.command_verdict

    @property
    def last_lines(self) -> list[str]:
        return last_lines(self.output)

    def __repr__(self) -> str:
        return "\n".join([f"CommandRun({self.result.state}: {self.verdict.seen})", *self.last_lines])

    def __bool__(self) -> bool:
        return self.passed


def can_answer(simulation: Simulation, host: str) -> bool:
    """Return whether the host's daemon would answer a request about the swarm now."""
    daemon = Daemon(simulation.cluster, host)
    try:
        return daemon.host.up and not daemon.frozen and daemon.view() is not None
    except ApiError:
        return False


def last_lines(output: str) -> list[str]:
    return [f"| {line[:200]}" for line in output.splitlines()[-3:]]


def read_output(file: IO[bytes]) -> str:
    """Return the end of a command's captured output."""
    file.seek(max(file.seek(0, os.SEEK_END) - MAX_OUTPUT_BYTES, 0))
    return file.read().decode(errors="replace")
