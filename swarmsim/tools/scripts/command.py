"""Runs a user's command, such as a deploy script, against a simulated swarm, and judges it (docs/scripts.md).

The command starts when the file's services run, and the swarm settles after its end. `expect` can name services that it
creates. If the command of `serve` ends by making all hosts leave, the checks judge the swarm without these last
requests.
"""

import asyncio
import os
import signal
import subprocess
import tempfile
import time
from collections.abc import AsyncIterator, Callable, Iterable, Sequence
from contextlib import asynccontextmanager, suppress
from pathlib import Path
from typing import IO, Any

from swarmsim.api.values import TEN_YEARS, Micros
from swarmsim.errors import SwarmsimError
from swarmsim.runner.progress import EntryState
from swarmsim.scenario.language.schema import CommandConfig
from swarmsim.scenario.survival.failure_cases import time_of_jobs
from ..serve.command_clock import EPOCH, REQUEST_LATENCY, CommandClock
from ..serve.server import Server
from . import controller
from .environment import CommandEnvironment
from .executable import check_can_start
from .process_killer import ProcessKiller
from .records import Exit, FinishedCommand, can_answer, read_output
from .stand_ins import with_startup_file
from .watchdog import await_runaway
from .working_copy import WorkingCopy, working_copy

#: A command that has waited this long in simulated time is considered hung.
TIME_LIMIT: Micros = 1_200_000_000
#: A command starts when the scenario's services are running, or at this time at the latest.
MAX_START_DELAY: Micros = 300_000_000
#: The time before a command starts again, as in Swarm's default restart policy.
RESTART_DELAY: Micros = 5_000_000
#: At a crash point, a script that was killed or exits with an error is run again up to this many times.
SCRIPT_RERUNS = 3
#: A controller moves to another manager when its own has been down for this long, about when Swarm would move a task.
MOVE_DELAY: Micros = 20_000_000


class CommandSession:
    """The clock and the environment shared by all commands that run against one server."""

    def __init__(self, server: Server, clock: CommandClock, folder: Path) -> None:
        self.server, self.clock, self.environment = server, clock, CommandEnvironment(server, folder)
        self.simulation = server.simulation
        self._kill: Callable[[], None] | None = None  # set while the command has a process
        self.is_for_crash_point = False
        self._killed_how = ""
        self._start_times = ""  # of the first start, in real and simulated nanoseconds, for `swarmsim_file_times.py`
        self._away_until: EntryState | None = None  # the command does not start again before this entry
        self._is_over = False  # the command must not start again
        self._in_background = False  # the clock follows a test, of which the command is only one process
        self._has_started = asyncio.Event()

    async def await_services(self) -> None:
        """Wait until the scenario's services run and its jobs are done, or until the first timeline entry fires."""
        simulation, timeline = self.simulation, self.simulation.timeline
        if after := (simulation.scenario.command or CommandConfig()).after:
            if after not in timeline.states:
                raise SwarmsimError(f"`command.after`: no timeline entry has the name `{after}`")
            return await self._await_entry(timeline.states[after])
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
        config = self.simulation.scenario.command or CommandConfig()
        if config.controller:
            controller.check_scenario(self.simulation.scenario)
        finished = FinishedCommand(self.server, tuple(command), config.controller)
        if not (in_copy and config.copy_folder):
            return await self._run(finished, output, interactive, None)
        with working_copy() as copy:
            self.server.with_real_paths = copy.restore_request
            await self._run(finished, output, interactive, copy)
            finished.last_output = copy.restore(finished.last_output.encode()).decode(errors="replace")
            finished.escapes = [copy.restore(escape.encode()).decode() for escape in finished.escapes]
            if output is not None and output.readable() and output.seekable():
                copy.restore_output(output)
            return finished

    @asynccontextmanager
    async def in_background(self, finished: FinishedCommand, output: IO[bytes]) -> AsyncIterator[None]:
        """Run a controller beside the test that the clock follows, until the block ends."""
        self._in_background = True
        self._has_started.clear()
        task = asyncio.create_task(self._run(finished, output, False, None))
        task.add_done_callback(lambda _: self._has_started.set())
        try:
            await self._has_started.wait()
            if not task.done():
                yield
        finally:
            self.kill()
            task.cancel()
            try:
                with suppress(asyncio.CancelledError):
                    await task  # raises if the command could not start
            finally:
                self._in_background = False

    async def _run(
        self, finished: FinishedCommand, output: IO[bytes] | None, interactive: bool, copy: WorkingCopy | None
    ) -> FinishedCommand:
        self.clock.start_epoch()
        self._start_times = f"{time.time_ns()} {self.server.pacer.current_timestamp()}"
        self._is_over = False
        self.server.middleware.before_request, self.server.write_log = finished.before_request, finished.log
        self.server.read_log = finished.read_log if self.is_for_crash_point else None
        finished.log.kill_command = self._interrupt
        ending = asyncio.create_task(self._stop_at_end(finished))
        interrupting = asyncio.create_task(self._interrupt_on_time())
        try:
            while True:
                code = await self._run_once(finished, output, interactive, copy)
                if not self._should_restart(finished, code):
                    break
                await self._await_restart(finished)
                if self._is_over:
                    break
                finished.restarts += 1
        finally:
            ending.cancel()
            interrupting.cancel()
            self.clock.is_stopped = False
            self.server.middleware.before_request, self.server.write_log = lambda: None, None
        finished.longest_wait = self.clock.longest_wait
        finished.has_waited = self.clock.slept_at > finished.written_at
        if not finished.is_controller:
            await finished.finish(code)
        elif not self._in_background:
            finished.ended_at, finished.has_acted = self.simulation.now, bool(finished.requests)
            finished.read_final_state()
            await controller.settle(finished)
        return finished

    def _should_restart(self, finished: FinishedCommand, code: int) -> bool:
        if self._is_over or self.simulation.stopped or finished.escapes or finished.given_up or finished.hung_after:
            return False
        if controller.is_stuck(finished):
            return False
        return finished.is_controller or (self.is_for_crash_point and code != 0 and finished.restarts < SCRIPT_RERUNS)

    async def _await_restart(self, finished: FinishedCommand) -> None:
        if self._in_background:
            return await self.server.pacer.sleep(RESTART_DELAY, drives=False)
        delay = min(RESTART_DELAY, self._time_left(finished))
        await self.server.pacer.step(delay, lambda: bool(self.simulation.stopped))
        await self._await_entry(self._away_until)
        self._is_over |= self._time_left(finished) <= 0

    def _time_left(self, finished: FinishedCommand) -> Micros:
        if self._in_background or not finished.is_controller:
            return TEN_YEARS
        return controller.end_time(self.simulation, finished.started_at) - self.simulation.now

    async def _stop_at_end(self, finished: FinishedCommand) -> None:
        """End a controller's run. It gets no SIGTERM, because the writes of its cleanup would change the result."""
        if finished.is_controller:
            while (left := self._time_left(finished)) > 0:
                await self.server.pacer.sleep(left, drives=False)
            self._is_over = True
            self.kill()

    async def _kill_with_host(self, name: str) -> None:
        host, pacer = self.simulation.cluster.hosts[name], self.server.pacer
        while True:
            await pacer.wait_until(lambda: not host.up, drives=False)
            await pacer.wait_until(lambda: host.up, MOVE_DELAY, drives=False)
            if not host.up:
                return self.kill(f"was stopped because {name} was down")

    async def _interrupt_on_time(self) -> None:
        point = (self.simulation.scenario.command or CommandConfig()).crash_point
        if point is None or point.at is None or point.effect == "early_read":
            return
        await self.server.pacer.sleep(point.at - self.simulation.now, drives=False)
        if point.effect == "end_events":
            for host in self.server.hosts.values():
                host.events.end_streams()
            return
        if point.effect != "freeze":
            return self._interrupt()
        pids = list(self.clock.scan_processes())
        if not pids and self.clock.root_pid:  # without /proc, the command has its own process group
            pids = [-self.clock.root_pid]
        self.clock.is_stopped = True
        _send_signal(pids, signal.SIGSTOP)
        await self._await_entry(self.simulation.timeline.states.get(point.away_until))
        _send_signal(pids, signal.SIGCONT)
        self.clock.is_stopped = False

    async def _await_entry(self, entry: EntryState | None) -> None:
        if entry is not None:
            time_left = (self.simulation.scenario.duration or TIME_LIMIT) - self.simulation.now
            await self.server.pacer.step(time_left, lambda: entry.happened.triggered or bool(self.simulation.stopped))

    def _interrupt(self) -> None:
        if point := self.simulation.scenario.crash_point_settings:
            self._away_until = self.simulation.timeline.states.get(point.away_until)
        self.kill()

    def kill(self, how: str = "was killed") -> None:
        """Send SIGKILL to the processes of the command's current start. The report says that it `how`."""
        if self._kill is not None:
            self._killed_how = how
            self._kill()

    async def _run_once(
        self, finished: FinishedCommand, output: IO[bytes] | None, interactive: bool, copy: WorkingCopy | None
    ) -> int:
        """Start the command, wait until it exits or must be stopped, and return its exit code."""
        clock, config = self.clock, self.simulation.scenario.command or CommandConfig()
        killer, host = ProcessKiller(interactive), self.simulation.cluster.names[0]
        limit = config.time_limit or (TEN_YEARS if interactive and clock.paced else TIME_LIMIT)
        if finished.is_controller:
            host, limit = self.simulation.cluster.first_manager() or host, TEN_YEARS
            killer.variables["PYTHONUNBUFFERED"] = "1"  # or SIGKILL would discard its last output
            killer.variables["SWARMSIM_CONTROLLER_START"] = self._start_times
        environ = self.environment.environ(await self.server.control.endpoint(host)) | killer.variables
        previous_tracking = clock.root_pid, clock.ignored_pids, clock.latency
        captured = output if output is not None and output.readable() else None
        with self.environment.guard.watch() as escapes:
            clock.is_stopped = True  # until it knows the new process
            process = await _spawn(finished.command, environ, output, interactive, copy, killer)
            if self._in_background:
                clock.known_pids.add(process.pid)
                clock.controller_pids, clock.has_controller = {process.pid}, True
                clock.is_stopped = False
            else:
                clock.track(process.pid, set(), REQUEST_LATENCY, limit)
            exited = asyncio.ensure_future(process.wait())
            self._kill, self._killed_how = lambda: killer.kill_now(process.pid, exited), ""
            self._has_started.set()
            if self._is_over:
                self.kill()
            runaway = asyncio.create_task(await_runaway(finished, clock, process.pid, captured))
            watchers: list[asyncio.Future[Any]] = [runaway, asyncio.create_task(clock.timed_out.wait())]
            if finished.is_controller:
                watchers.append(asyncio.create_task(self._kill_with_host(host)))
            try:
                timeout = None if interactive else limit / 1e6
                endings: list[asyncio.Future[Any]] = [exited, escapes, *watchers]
                await asyncio.wait(endings, timeout=timeout, return_when="FIRST_COMPLETED")
                if runaway.done():
                    finished.given_up = f"was stopped because it {runaway.result()}"
                    self.kill()
                elif not (exited.done() or escapes.done() or self._killed_how):
                    finished.hung_after = limit
                    finished.awaited = [finished.log.name_of("services", id) for id in self.server.middleware.awaited]
            finally:
                for watcher in watchers:
                    watcher.cancel()
                self._kill, clock.is_stopped = None, True
                finished.real_time.update(clock.real_time)
                finished.add_clock_problems(clock.problems())
                await killer.stop(
                    process.pid, exited, clock.controller_pids if self._in_background else clock.known_pids
                )
                clock.track(*previous_tracking, None)
        finished.escapes = escapes.result()
        finished.dropped_settings += self.environment.take_dropped_settings()
        code = exited.result()
        code = code if code >= 0 else 128 - code  # as in a shell, signal N gives 128 + N
        if not (self._is_over or finished.given_up):
            how = self._killed_how or f"exited with code {code}"
            is_error, had_manager = code != 0 and not self._killed_how, can_answer(self.simulation, host)
            finished.exits.append(Exit(self.simulation.now, how, is_error, had_manager))
        # The output before an exit says more than that of a later start which was only stopped.
        if captured is not None and not (self._is_over and finished.last_output):
            finished.last_output = read_output(captured)
        return code

    def terminate(self) -> None:
        if self.clock.root_pid is not None:
            _send_signal([self.clock.root_pid], signal.SIGTERM)


def _send_signal(pids: Iterable[int], number: int) -> None:
    for pid in pids:
        with suppress(OSError):
            os.kill(pid, number)


async def _spawn(
    command: Sequence[str],
    environ: dict[str, str],
    output: IO[bytes] | None,
    interactive: bool,
    copy: WorkingCopy | None,
    killer: ProcessKiller,
) -> asyncio.subprocess.Process:
    try:
        return await asyncio.create_subprocess_exec(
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


@asynccontextmanager
async def open_session(server: Server, paced: bool) -> AsyncIterator[CommandSession]:
    """Start a command clock for the server. With `paced`, waits also take real time, at the server's speed."""
    assert server.folder is not None, "the server is not open"
    paced = paced or (server.simulation.scenario.command or CommandConfig()).real_time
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
