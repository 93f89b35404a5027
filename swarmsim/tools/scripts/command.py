"""Runs a user's command, such as a deploy script, against a simulated swarm, and judges it (docs/scripts.md).

The command starts when the file's services run, and the swarm settles after its end. `expect` can name services that it
creates. If the command of `serve` ends by making all hosts leave, the checks judge the swarm without these last
requests.
"""

from __future__ import annotations

import asyncio
import os
import signal
import subprocess
import tempfile
from collections.abc import AsyncIterator, Sequence
from contextlib import asynccontextmanager, suppress
from pathlib import Path
from typing import IO, Any

from swarmsim.api.values import Micros
from swarmsim.errors import SwarmsimError
from swarmsim.scenario.language.schema import TEN_YEARS, CommandConfig
from swarmsim.scenario.survival.failure_cases import time_of_jobs
from ..serve.command_clock import EPOCH, REQUEST_LATENCY, CommandClock
from ..serve.server import Server
from .environment import CommandEnvironment
from .executable import check_can_start
from .process_killer import ProcessKiller
from .records import FinishedCommand
from .stand_ins import with_startup_file
from .working_copy import WorkingCopy, working_copy

#: A command that has waited this long in simulated time is considered hung.
TIME_LIMIT: Micros = 1_200_000_000
#: A command starts when the scenario's services are running, or at this time at the latest.
MAX_START_DELAY: Micros = 300_000_000


class CommandSession:
    """The clock and the environment shared by all commands that run against one server."""

    def __init__(self, server: Server, clock: CommandClock, folder: Path) -> None:
        self.server, self.clock, self.environment = server, clock, CommandEnvironment(server, folder)
        self.simulation = server.simulation

    async def await_services(self) -> None:
        """Wait until the scenario's services run and its jobs are done, or until the first timeline entry fires."""
        simulation, timeline = self.simulation, self.simulation.timeline
        jobs = time_of_jobs(simulation.scenario.services.values())
        while not simulation.stopped:
            # Step to a multiple of 100 ms, so that the start time does not depend on gossip.
            await self.server.pacer.step(100_000 - simulation.now % 100_000)
            has_fired = any(state.fired_at is not None for state in timeline.states.values())
            has_services = simulation.cluster.founder and simulation.scenario.services
            is_ready = timeline.steady_at is not None and simulation.now >= timeline.steady_at + jobs
            if is_ready or has_fired or simulation.now >= MAX_START_DELAY or not has_services:
                break

    async def run(
        self, command: Sequence[str], output: IO[bytes] | None = None, interactive: bool = False, in_copy: bool = False
    ) -> FinishedCommand:
        """Run the command and let the swarm settle. An `interactive` command gets stdin and has no real-time limit.

        With `in_copy`, it runs in a new copy of the working folder, unless the scenario's `copy_folder` is false.
        """
        if not (in_copy and (self.simulation.scenario.command or CommandConfig()).copy_folder):
            return await self._run(command, output, interactive, None)
        with working_copy() as copy:
            self.server.with_real_paths = copy.restore_request
            finished = await self._run(command, output, interactive, copy)
            finished.escapes = [copy.restore(escape.encode()).decode() for escape in finished.escapes]
            if output is not None and output.readable() and output.seekable():
                copy.restore_output(output)
            return finished

    async def _run(
        self, command: Sequence[str], output: IO[bytes] | None, interactive: bool, copy: WorkingCopy | None
    ) -> FinishedCommand:
        clock, config = self.clock, self.simulation.scenario.command or CommandConfig()
        clock.start_epoch()
        finished = FinishedCommand(self.server, tuple(command))
        killer = ProcessKiller(interactive)
        environ = self.environment.environ(await self.server.control.endpoint()) | killer.variables
        previous_tracking = clock.root_pid, clock.ignored_pids, clock.latency
        self.server.middleware.before_request, self.server.write_log = finished.before_request, finished.log
        limit = config.time_limit or (TEN_YEARS if interactive and clock.paced else TIME_LIMIT)
        with self.environment.guard.watch() as escapes:
            try:
                process = await asyncio.create_subprocess_exec(
                    *with_startup_file(map(copy.translate, command) if copy else command),
                    cwd=copy.folder if copy else None,
                    env=copy.environ(environ) if copy else environ,
                    stdin=None if interactive else subprocess.DEVNULL,
                    stdout=output,
                    stderr=output,
                    start_new_session=killer.needs_session,
                )
            except OSError as error:
                check_can_start(command)
                raise SwarmsimError(f"{command[0]}: cannot be run: {error.strerror}") from None
            except asyncio.CancelledError:
                killer.kill()
                raise
            clock.track(process.pid, set(), REQUEST_LATENCY, limit)
            exited = asyncio.ensure_future(process.wait())
            timed_out = asyncio.ensure_future(clock.timed_out.wait())
            try:
                timeout = None if interactive else limit / 1e6
                endings: list[asyncio.Future[Any]] = [exited, timed_out, escapes]
                await asyncio.wait(endings, timeout=timeout, return_when="FIRST_COMPLETED")
                hung = not (exited.done() or escapes.done())
            finally:
                timed_out.cancel()
                clock.is_stopped = True
                real_time, clock_problems = clock.real_time, clock.problems()
                await killer.stop(process.pid, exited, clock.known_pids)
                clock.track(*previous_tracking, None)
                self.server.middleware.before_request, self.server.write_log = lambda: None, None
        finished.has_waited = clock.slept_at > finished.written_at
        finished.hung_after = limit if hung else None
        finished.real_time = real_time
        finished.clock_problems += clock_problems
        finished.escapes = escapes.result()
        code = exited.result()
        await finished.finish(code if code >= 0 else 128 - code)  # as in a shell, signal N gives 128 + N
        return finished

    def terminate(self) -> None:
        with suppress(OSError):
            if self.clock.root_pid is not None:
                os.kill(self.clock.root_pid, signal.SIGTERM)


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
