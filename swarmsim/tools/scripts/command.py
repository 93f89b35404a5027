"""Runs a user's command, such as a deploy script, against a simulated swarm, and judges it (docs/scripts.md)."""

from __future__ import annotations

import asyncio
import base64
import json
import os
import re
import shlex
import shutil
import signal
import subprocess
import sys
import tempfile
from collections.abc import AsyncIterator, Sequence
from contextlib import asynccontextmanager, suppress
from dataclasses import replace
from pathlib import Path
from typing import IO, Any

from swarmsim.api.values import Micros
from swarmsim.errors import ScenarioError, SwarmsimError
from swarmsim.runner.description import needs_gossip
from swarmsim.scenario.loader import Scenario
from swarmsim.scenario.schema import TEN_YEARS, CommandConfig
from swarmsim.scenario.steps.api_request import ApiRequest
from ..serve.command_clock import EPOCH, REQUEST_LATENCY, CommandClock
from ..serve.discovery import CONFLICTING_VARIABLES, SOCKET_DIR_VARIABLE
from ..serve.initial_scenario import prepare_for_serving
from ..serve.server import Server
from .command_verdict import CommandRun, FinishedCommand
from .deployments import DeploymentTracker

#: A command that has waited this long in simulated time is considered hung.
TIME_LIMIT: Micros = 1_200_000_000
#: A command starts when the scenario's services are running, or at this time at the latest.
MAX_START_DELAY: Micros = 300_000_000
_SHIMS_FOLDER = Path(__file__).with_name("shims")
#: If its daemon is down, `docker login` sends the password to the real registry. This wrapper prevents that with a
#: proxy on port 0, where nothing can listen.
_DOCKER_WRAPPER = """#!/bin/sh
case " $* " in *" login "*)
    unset NO_PROXY no_proxy
    export HTTPS_PROXY=http://127.0.0.1:0 HTTP_PROXY=http://127.0.0.1:0
esac
exec {docker} "$@"
"""


class CommandSession:
    """The clock, shims and environment variables shared by all commands that run against one server."""

    def __init__(self, server: Server, clock: CommandClock, folder: Path) -> None:
        self.server, self.clock, self.folder = server, clock, folder
        self.simulation = server.simulation
        (folder / "bin").mkdir()
        (folder / "bin" / ".swarmsim").touch()  # tells the shims to skip this folder when they need the real program
        code = "import sys; sys.path[:0] = [sys.argv.pop(1)]; import swarmsim_clock; swarmsim_clock.main()"
        scripts = {}
        for name in ("sleep", "timeout", "date"):
            python = shlex.join([sys.executable, "-IS", "-c", code, str(_SHIMS_FOLDER), name])
            scripts[name] = f'#!/bin/sh\nexec {python} "$@"\n'
        if docker := shutil.which("docker"):
            scripts["docker"] = _DOCKER_WRAPPER.format(docker=shlex.quote(os.path.abspath(docker)))
        for name, script in scripts.items():
            (folder / "bin" / name).write_text(script)
            (folder / "bin" / name).chmod(0o755)
        # If `auths` were empty, the CLI would look for credentials in the user's keychain.
        auths: dict[str, Any] = {"swarmsim.invalid": {}}
        for prefix in self.simulation.scenario.cluster.private_images:
            host = prefix.partition("/")[0]
            # As in Docker, a name's first part is a registry only if it has a dot or a port, or is `localhost`.
            registry = host if re.search(r"[.:]|^localhost$", host) else "https://index.docker.io/v1/"
            auths[registry] = {"auth": base64.b64encode(b"simulated:simulated").decode()}
        (folder / "docker").mkdir()
        (folder / "docker" / "config.json").write_text(json.dumps({"auths": auths}))

    def environ(self, docker_host: str) -> dict[str, str]:
        excluded = (*CONFLICTING_VARIABLES, "DOCKER_AUTH_CONFIG")
        inherited = {name: value for name, value in os.environ.items() if name not in excluded}
        for name, prepended in (("PATH", self.folder / "bin"), ("PYTHONPATH", _SHIMS_FOLDER)):
            rest = inherited.get(name, os.defpath if name == "PATH" else "").split(os.pathsep)
            inherited[name] = os.pathsep.join(dict.fromkeys(filter(None, [str(prepended), *rest])))
        bash = str(_SHIMS_FOLDER / "seconds.bash")
        if inherited.get("BASH_ENV", bash) != bash:
            inherited["SWARMSIM_BASH_ENV"] = inherited["BASH_ENV"]
        overrides = {"DOCKER_HOST": docker_host, "DOCKER_CONFIG": str(self.folder / "docker"), "BASH_ENV": bash}
        return {**inherited, **overrides, SOCKET_DIR_VARIABLE: str(self.server.folder)}

    async def await_services(self) -> None:
        """Wait until the scenario's services are running, or until the first timeline entry fires."""
        simulation, timeline = self.simulation, self.simulation.timeline
        while not simulation.stopped:
            # Step to a multiple of 100 ms, so that the start time does not depend on gossip.
            await self.server.pacer.step(100_000 - simulation.now % 100_000)
            has_fired = any(state.fired_at is not None for state in timeline.states.values())
            has_services = simulation.cluster.founder and simulation.scenario.services
            if timeline.steady_at is not None or has_fired or simulation.now >= MAX_START_DELAY or not has_services:
                break

    async def run(
        self, command: Sequence[str], output: IO[bytes] | None = None, interactive: bool = False
    ) -> FinishedCommand:
        """Run the command and let the swarm settle. An `interactive` command gets stdin and has no real-time limit."""
        clock, config = self.clock, self.simulation.scenario.command or CommandConfig()
        clock.start_epoch()
        deployments = DeploymentTracker(self.simulation, config)
        request_times: list[Micros] = []

        def before_request() -> None:
            request_times.append(self.simulation.now)
            deployments.observe()

        environ = self.environ(await self.server.control.endpoint())
        previous_tracking = clock.root_pid, clock.ignored_pids, clock.latency
        self.server.middleware.before_request = before_request
        limit = config.time_limit or (TEN_YEARS if interactive and clock.paced else TIME_LIMIT)
        started_at, entry_count = self.simulation.now, len(self.simulation.timeline.states)
        try:
            process = await asyncio.create_subprocess_exec(
                *command, env=environ, stdin=None if interactive else subprocess.DEVNULL, stdout=output, stderr=output
            )
        except OSError as error:
            raise SwarmsimError(f"{command[0]}: cannot be run: {error.strerror}") from None
        clock.track(process.pid, set(), REQUEST_LATENCY, limit)
        exited = asyncio.ensure_future(process.wait())
        timed_out = asyncio.ensure_future(clock.timed_out.wait())
        try:
            timeout = None if interactive else limit / 1e6
            await asyncio.wait([exited, timed_out], timeout=timeout, return_when="FIRST_COMPLETED")
            hung = not exited.done()
        finally:
            timed_out.cancel()
            clock.is_stopped = True
            real_time = clock.real_time
            await self._stop(process, exited)
            clock.track(*previous_tracking, None)
            self.server.middleware.before_request = lambda: None
        deployments.on_command_exit()
        code = (
            exited.result() if exited.result() >= 0 else 128 - exited.result()
        )  # as in a shell, signal N gives 128 + N
        finished = FinishedCommand(
            self.server, tuple(command), code, started_at, self.simulation.now, request_times, deployments
        )
        finished.has_acted = bool(request_times) or len(self.simulation.timeline.states) > entry_count
        finished.has_waited = clock.slept_at > deployments.written_at
        finished.hung_after = limit if hung else None
        finished.real_time = real_time
        await finished.settle()
        return finished

    def terminate(self) -> None:
        with suppress(OSError):
            if self.clock.root_pid is not None:
                os.kill(self.clock.root_pid, signal.SIGTERM)

    async def _stop(self, process: asyncio.subprocess.Process, exited: asyncio.Future[int]) -> None:
        """Terminate the command and any processes that it left in the background."""
        for signal_number in (signal.SIGTERM, signal.SIGKILL):
            for pid in self.clock.scan_processes() or ([] if exited.done() else [process.pid]):
                with suppress(OSError):
                    os.kill(pid, signal_number)
            await asyncio.wait([exited], timeout=2)


@asynccontextmanager
async def open_session(server: Server, paced: bool) -> AsyncIterator[CommandSession]:
    """Start a command clock for the server. With `paced`, waits also take real time, at the server's speed."""
    assert server.folder is not None, "the server is not open"
    clock, ready = CommandClock(server, server.folder, paced), asyncio.Event()
    server.middleware.clock = clock
    clock_task = asyncio.ensure_future(clock.run(ready))

    def propagate_failure(task: asyncio.Future[None]) -> None:
        if not task.cancelled() and isinstance(error := task.exception(), Exception):
            server.pacer.failure = error
            server.pacer.wake()

    clock_task.add_done_callback(propagate_failure)
    try:
        with tempfile.TemporaryDirectory(prefix="swarmsim-") as folder:
            await ready.wait()
            yield CommandSession(server, clock, Path(folder))
    finally:
        clock_task.cancel()
        await asyncio.wait([clock_task])


def use_command_clock(server: Server, epoch: int | None = EPOCH) -> None:
    """Make simulated time pass only under the command clock of `open_session`. Call this before the server runs.

    `epoch` is the timestamp of simulated time zero, in nanoseconds. If it is None, timestamps follow the wall clock
    until a command uses the simulated clock, so that a test can compare them with its own time.
    """
    server.pacer.driven, server.pacer.epoch = True, epoch


def with_expected_changes(scenario: Scenario, without_faults: CommandRun) -> Scenario:
    return scenario.but(command=without_faults.intent)


def run_command(scenario: Scenario, seed: int, command: Sequence[str], capture: bool = True) -> CommandRun:
    """Run a command against a new swarm and judge it. Without `capture`, its output goes to standard error.

    If the scenario has faults but does not list the changes that the command makes, the command is first run without
    faults to find them.
    """
    notes, origin = list[str](), scenario.origin
    fault_indexes = [entry.index for entry in scenario.timeline if entry.is_fault]
    if fault_indexes and (scenario.command is None or scenario.command.changes is None):
        steps = [entry for index, entry in enumerate(scenario.data["timeline"]) if index not in fault_indexes]
        with suppress(ScenarioError):  # raised if a step's time refers to a fault
            without_faults = run_command(scenario.but(timeline=steps, expect=None), seed, command)
            scenario = with_expected_changes(scenario, without_faults)
    server = Server(prepare_for_serving(scenario), seed, warn=notes.append, listed=False, gossip=needs_gossip(scenario))
    use_command_clock(server)

    async def work() -> FinishedCommand:
        async with open_session(server, paced=False) as session:
            await session.await_services()
            return await session.run(command, output if capture else sys.__stderr__)  # type: ignore[arg-type]

    # Require a deployment only if the scenario gives the command no other purpose, such as steps to watch or a declared
    # state to confirm.
    has_steps = any(not entry.is_fault and not isinstance(entry.action, ApiRequest) for entry in scenario.timeline)
    has_goal = has_steps or scenario.data.get("expect") or (scenario.command and scenario.command.deploys)
    with tempfile.TemporaryFile() as output:
        command_run = asyncio.run(server.run(work)).judge(scenario.file, must_deploy=not has_goal)
        command_run.result.scenario.origin, command_run.result.scenario.stamp = origin, scenario.stamp
        return replace(command_run, notes=[*notes, *command_run.notes]).with_output(output)
