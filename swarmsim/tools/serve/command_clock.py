"""Advances simulated time only while a user's command is waiting (docs/scripts.md#simulated-time).

The command's `sleep`, `timeout`, `date` and Python programs get the time from the socket `.clock` (see `shims/`). Once
all of the command's processes are blocked, time jumps to the end of the earliest sleep or request. If a process waits
for something else, such as a Go timer or a terminal, time follows the wall clock and the run is not repeatable.
Time does not wait for a real timer in a process that also sleeps or has children, or during a step. Each real timer is
one of the clock's `problems`, unless the run is in real time. An answer from another server takes no simulated time.

A command's time starts at 2025-01-01 00:00 UTC, and the API's timestamps follow it. A request takes 10 ms; in a loop
that never sleeps, that grows to 2 s after the first 100. A long sleep uses up only one minute of the time limit.
Without /proc, a sleep ends once the command has sent no request for 1% of its length in real time, or for 2 s.
A command that does not sleep counts as working for 2 s, or for 0.5 s if it reads a stream.
"""

import asyncio
import os
import socket
import sys
import time
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from swarmsim.api.values import Micros
from swarmsim.trace.events import HostCrashed
from swarmsim.trace.recorder import Recorded
from . import processes, real_clocks
from .pacer import never
from .processes import ProcessSnapshot
from .state import ServerState
from .waits import Wait, read_waits

CLOCK_SOCKET, TIME_FILE = ".clock", ".now"
#: 2025-01-01T00:00:00Z, in nanoseconds. A fixed date keeps runs equal even if the command sends what `date` prints.
EPOCH = 1_735_689_600 * 10**9
#: The simulated delay before each of a command's requests is handled.
REQUEST_LATENCY: Micros = 10_000
#: After `FREE_POLLS` requests without a sleep or a write, the delay doubles every `POLLS_PER_DOUBLING` requests, up to
#: `MAX_LATENCY`.
FREE_POLLS, POLLS_PER_DOUBLING, MAX_LATENCY = 100, 20, 2_000_000
#: After `FREE_CLOCK_READS` consecutive clock reads, each read takes simulated time, so that busy loops end.
FREE_CLOCK_READS, CLOCK_READ_LATENCY = 300, 100_000
#: One sleep adds at most `MAX_COUNTED_SLEEP` toward the time limit. Time never jumps to the end of a sleep of
#: `ENDLESS_SLEEP` or more.
MAX_COUNTED_SLEEP, ENDLESS_SLEEP = 60_000_000, 30 * 86_400_000_000
#: In a situation of `explore`, a command that has not written for `PATIENT_AFTER` sleeps for at least `SLOW_POLL`. That
#: makes a hang cheaper, and still lets a command count 300 polls within the time limit.
PATIENT_AFTER, SLOW_POLL = 60_000_000, 4_000_000
#: Real seconds that a process must wait for something unknown before simulated time follows the wall clock.
GRACE_SECONDS = 0.02
#: Real seconds for which time stands still while a program awaits another server's answer, or works during a step.
ANSWER_SECONDS, STEP_WORK_SECONDS = 3.0, 10.0
#: Without /proc, a command may still be working while it sleeps in the background. Time jumps to the end of a sleep
#: only after the command has been quiet for this fraction of it in real time, or for `MAX_QUIET_SECONDS`.
QUIET_FRACTION, MAX_QUIET_SECONDS = 0.01, 2.0
#: Without /proc, the real seconds that a command has to react to an event.
REACTION_SECONDS = 0.5
#: Real seconds between two scans of the processes. A request or a sleep triggers a scan immediately.
MIN_SCAN_INTERVAL, MAX_SCAN_INTERVAL = 0.001, 0.016
#: Event loop iterations that it takes for a request to reach its handler, or for a response to reach its socket.
FLUSH_ITERATIONS = 16


@dataclass(eq=False)
class CommandTimer:
    pid: int
    until: Micros
    is_sleep: bool  # False for the time limit of `timeout`


class CommandClock:
    """The clock of a user's command. With `paced`, its waits also take real time, at the pacer's speed."""

    def __init__(self, server: ServerState, folder: Path, paced: bool) -> None:
        self.server, self.pacer, self.simulation = server, server.pacer, server.simulation
        self.folder, self.paced = folder, paced
        self.root_pid: int | None = None  # the command's main process
        self.ignored_pids: set[int] = set()  # threads and children of `root_pid` that are not part of the command
        self.known_pids: set[int] = set()  # all of the command's processes, including orphans
        self.controller_pids: set[int] = set()  # those of a controller that runs beside a test
        self.has_controller = False  # also while that controller is between two starts
        self.latency: Micros = 0
        self.open_requests = 0
        self.waited: Micros = 0  # the waiting time that counts toward `limit`
        self.limit: Micros | None = None
        self.timed_out = asyncio.Event()  # set when `limit` is reached or the simulation stops
        self.is_stopped = False
        self.slept_at: Micros = -1  # when the command's last sleep ended
        self.longest_wait: Micros = 0  # of the timers that can end
        self.real_time: dict[str, Micros] = {}  # time that followed the wall clock, by the waiting program's name
        self._problems: list[str] = []
        self._last_blocked: dict[int, ProcessSnapshot] = {}  # the processes when they last all waited
        self._inspected: set[tuple[int, str]] = set()  # the ID and name of each process that was checked for clocks
        self._timers: list[CommandTimer] = []
        self._waits: dict[int, list[Wait]] = {}  # what the threads of `_last_blocked` wait for, by process
        self._silent_sockets = 0  # the number of waits on sockets that have outlasted `ANSWER_SECONDS`
        self._asked_at: float | None = None  # the real time since which another server's answer is awaited
        self._steps: dict[asyncio.Future[None], Micros] = {}  # the time at which each running step ends
        self._poll_count = 0  # requests since the last sleep or write
        self._written_at: Micros = 0
        self._read_count = 0  # clock reads since the last sleep or request
        self._activity_count = 0  # increases whenever the command starts a request or a wait
        self._active_at = 0.0  # the real time of the last such start, or of the last jump
        self._host_crashed = False
        self._scan_due = asyncio.Event()
        self._published_time = b""

    def track(self, root: int | None, ignored: set[int], latency: Micros, limit: Micros | None) -> None:
        """Track the process `root`: from now on, time passes when it and its descendants are waiting."""
        self.root_pid, self.ignored_pids, self.latency, self.limit = root, ignored, latency, limit
        self.known_pids, self.waited, self.real_time, self.is_stopped = set(), 0, {}, False
        self.timed_out.clear()
        self._poll_count = self._read_count = 0
        self._problems, self._inspected, self._silent_sockets = [], set(), 0
        self._active_at = time.monotonic()

    def problems(self) -> list[str]:
        """Return a sentence for each clock that could not be simulated. Call this before stopping the command."""
        if not processes.AVAILABLE:
            return [real_clocks.WITHOUT_PROC, *dict.fromkeys(self._problems)]
        on_hang = real_clocks.hang_problems(self._last_blocked) if self.timed_out.is_set() else []
        return list(dict.fromkeys(self._problems + on_hang))

    async def step(self, duration: Micros, condition: Callable[[], bool] = never) -> None:
        """Simulate `duration` as fast as the command's programs allow. If one of them spins, go on without it."""
        pids, until = set(self.scan_processes()) or self.controller_pids, self.simulation.now + duration
        # With a waiter, the server may be about to start a program again.
        if not pids or (pids == {os.getpid()} and not self.pacer.waiters):
            return await self.pacer.step(duration, condition)
        ended, before = asyncio.get_running_loop().create_future(), -1
        self._steps[ended] = until
        self._wake()
        while not ended.done() and self.simulation.now > before:
            before = self.simulation.now
            await asyncio.wait([ended], timeout=STEP_WORK_SECONDS)
        if self._steps.pop(ended, None):
            self._problems.append("A program in the background never waited, so a step went on without it.")
        if self._is_test_process(self.root_pid):
            for problem in self.problems():
                self.server.warn(problem)
        await self.pacer.step(until - self.simulation.now, condition)

    # -- requests from the command --
    def next_request_delay(self, writes: bool) -> Micros:
        self._poll_count = 0 if writes else self._poll_count + 1
        self._written_at = self.simulation.now if writes else self._written_at
        self._read_count = 0
        self._wake()
        if self._poll_count <= FREE_POLLS:
            return self.latency
        doublings = min((self._poll_count - FREE_POLLS) / POLLS_PER_DOUBLING, 20)
        return min(int(REQUEST_LATENCY * 2**doublings), MAX_LATENCY)

    def start_epoch(self) -> None:
        """Make timestamps follow simulated time from now on, if they still follow the wall clock."""
        if self.pacer.epoch is None:
            self.pacer.epoch = (self.pacer.current_timestamp() // 1000 + 1 - self.simulation.now) * 1000
            self._write_time_file()

    def _wake(self) -> None:
        self._activity_count += 1
        self._active_at = time.monotonic()
        self._scan_due.set()

    def record_sleep(self) -> None:
        self.slept_at, self._poll_count, self._read_count = self.simulation.now, 0, 0

    async def _serve_client(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        """Read `KIND MICROSECONDS TEXT` and reply with the current time. Close the connection after that duration."""
        with suppress(ValueError, OSError, asyncio.CancelledError):
            kind, duration, text = (await reader.readline()).split(b" ", 2)
            self._read_count += 1
            self.start_epoch()
            if kind == b"now" and self._read_count > FREE_CLOCK_READS:
                self._wake()
                await self.pacer.sleep(CLOCK_READ_LATENCY)
            if kind == b"problem":  # before the reply, after which the command may end at once
                self._problems.append(text.decode().strip())
            elif kind == b"doubt":
                self._problems.append(real_clocks.Doubt(text.decode().strip()))
            writer.write(b"%d\n" % self.pacer.current_timestamp())
            if kind not in (b"now", b"problem", b"doubt"):
                timer = CommandTimer(_peer_pid(writer), self.simulation.now + int(duration), kind == b"sleep")
                if timer.is_sleep and self._polls_slowly():
                    timer.until = max(timer.until, self.simulation.now + SLOW_POLL)
                # In `timeout 5 sleep 5`, the limit starts first, so it must also end first.
                if timer.is_sleep and any(other.until == timer.until and not other.is_sleep for other in self._timers):
                    timer.until += 1
                await self._await_timer(timer, reader)
        writer.close()

    def _polls_slowly(self) -> bool:
        config = self.simulation.scenario.command
        is_in_situation = config is not None and bool(config.situation) and not (config.controller or self.paced)
        return is_in_situation and self.simulation.now - self._written_at > PATIENT_AFTER

    async def _await_timer(self, timer: CommandTimer, reader: asyncio.StreamReader) -> None:
        due = asyncio.ensure_future(self.pacer.sleep(timer.until - self.simulation.now, drives=False))
        disconnected = asyncio.ensure_future(reader.read(1))
        self._timers.append(timer)
        if self.longest_wait < timer.until - self.simulation.now < ENDLESS_SLEEP:
            self.longest_wait = timer.until - self.simulation.now
        self.known_pids.add(timer.pid)
        self._wake()
        try:
            await asyncio.wait([due, disconnected], return_when=asyncio.FIRST_COMPLETED)
            if due.done() and timer.is_sleep:
                self.record_sleep()
        finally:
            self._timers.remove(timer)
            due.cancel()
            if not disconnected.cancel():
                disconnected.exception()  # retrieve any error, so that asyncio does not log it

    def _write_time_file(self) -> None:
        """Write the time in microseconds to a file for bash, which cannot open a Unix socket."""
        if self.pacer.epoch is None:
            return
        line = b"%d\n" % (self.pacer.current_timestamp() // 1000)
        if line != self._published_time:
            self._published_time = line
            # The file is overwritten in place, so that a reader never finds it empty.
            with suppress(FileNotFoundError), open(self.folder / TIME_FILE, "r+b", buffering=0) as file:
                file.write(line)

    def _on_event(self, recorded: Recorded) -> None:
        self._host_crashed |= type(recorded.event) is HostCrashed

    # -- the loop --
    async def run(self, ready: asyncio.Event) -> None:
        unix_server = await asyncio.start_unix_server(self._serve_client, self.folder / CLOCK_SOCKET)
        try:
            (self.folder / CLOCK_SOCKET).chmod(0o600)
            (self.folder / TIME_FILE).touch(0o600)
            self._write_time_file()
            self.pacer.after_advance.append(self._write_time_file)
            self.simulation.trace.listeners.append(self._on_event)
            self.server.step_with_programs = self.step
            ready.set()
            await self._run_loop()
        finally:
            unix_server.close()
            for name in (CLOCK_SOCKET, TIME_FILE):
                (self.folder / name).unlink(missing_ok=True)

    async def _run_loop(self) -> None:
        """Scan the command's processes repeatedly, and advance simulated time whenever all of them are blocked."""
        # While the command is blocked: the real time up to which its wait has been simulated, or at which the wait
        # began.
        idle_since: float | None = None
        in_real_time, interval = False, MIN_SCAN_INTERVAL
        while True:
            self._scan_due.clear()
            activity_count, blocked = self._activity_count, await self._blocked_processes()
            now, is_paced = time.monotonic(), self.paced and not self.pacer.paused
            if blocked is None or self.is_stopped or self._activity_count != activity_count:
                # The command is working, or has been stopped.
                idle_since, in_real_time = None, False
            elif self._steps:
                await self._advance_step()
                idle_since, in_real_time, interval = None, False, MIN_SCAN_INTERVAL
                continue
            elif not (unknown_waiter := self._unknown_waiter(blocked)) and not is_paced:
                # The command waits only for the server, so no real time has to pass.
                await self._jump()
                idle_since, in_real_time, interval = None, False, MIN_SCAN_INTERVAL
                continue
            elif idle_since is None:
                idle_since = now
            elif in_real_time or not unknown_waiter or now - idle_since > _grace_seconds(blocked):
                # Let simulated time follow the wall clock, because the run is paced or a program waits for something
                # unknown.
                if not self.pacer.paused:
                    elapsed = round((now - idle_since) * 1e6 * self.pacer.speed)
                    in_real_time = await self._follow_wall_clock(elapsed, unknown_waiter)
                elif self.pacer.driving_waiters or any(timer.is_sleep for timer in self._timers):
                    # Even a paused clock must let requests and sleeps end.
                    await self._jump()
                idle_since = now if in_real_time else None
            timer = asyncio.get_running_loop().call_later(interval, self._scan_due.set)
            await self._scan_due.wait()
            timer.cancel()
            interval = min(interval * 2, MAX_SCAN_INTERVAL)
            if self._activity_count != activity_count:
                idle_since, in_real_time, interval = None, False, MIN_SCAN_INTERVAL

    async def _blocked_processes(self) -> dict[int, ProcessSnapshot] | None:
        """Return the command's processes if all are blocked, or None if one of them or the server is still working."""
        if self.root_pid is None or (not processes.AVAILABLE and self._may_be_working()):
            return None
        first_scan = self.scan_processes()
        root = first_scan.get(self.root_pid)
        has_exited = processes.AVAILABLE and (not root or root.has_ended)
        if has_exited or any(process.is_working for process in first_scan.values()):
            return None
        for _ in range(FLUSH_ITERATIONS):
            await asyncio.sleep(0)
        # A docker CLI without an open request is between two polls. It counts as working, because `cli_wait` already
        # simulates that pause. `root_pid` is tested again because `track` may have cleared it during the awaits above.
        cli_count = sum(process.name == "docker" for process in self._externally_waiting(first_scan))
        if cli_count > self.open_requests or not self.root_pid:
            return None
        waits = {pid: read_waits(process) for pid, process in first_scan.items() if not self._is_test_process(pid)}
        if first_scan != self.scan_processes():
            return None
        for pid, process in first_scan.items():
            if (pid, process.name) not in self._inspected:
                self._inspected.add((pid, process.name))
                self._problems += filter(None, [real_clocks.shell_problem(pid)])
        self._last_blocked, self._waits = first_scan, waits
        if self.paced and self.pacer.speed == 1 and not (self._steps or self.pacer.paused):
            return first_scan
        self._report_waits("timer")
        return None if self._awaits_other_server(cli_count) else first_scan

    def _report_waits(self, kind: Wait) -> None:
        for pid, waits in self._waits.items():
            problem = real_clocks.REAL_TIMER.format(self._last_blocked[pid].name)
            if kind in waits and problem not in self._problems:
                self._problems.append(problem)

    def _awaits_other_server(self, cli_count: int) -> bool:
        """Return whether more threads wait on sockets than our own requests explain, and an answer may still come."""
        own_requests = self.open_requests - cli_count + self.server.control_requests
        others = sum(wait.endswith("socket") for waits in self._waits.values() for wait in waits) - own_requests
        if others <= self._silent_sockets:
            self._asked_at = None
            return False
        self._asked_at = self._asked_at or time.monotonic()
        if time.monotonic() - self._asked_at > ANSWER_SECONDS:
            self._silent_sockets = others
            # The other server may be a thread that waits for us. Our own requests have timeouts too, except for events.
            event_streams = sum(len(host.events.subscribers) for host in self.server.hosts.values())
            if sum(waits.count("timed socket") for waits in self._waits.values()) > own_requests - event_streams:
                self._report_waits("timed socket")
        return True

    def _may_be_working(self) -> bool:
        """Guess, without /proc, whether the command is doing something besides its sleeps."""
        if self.pacer.driving_waiters or self.paced:
            return False
        quiet_seconds = time.monotonic() - self._active_at
        if not any(timer.is_sleep for timer in self._timers):
            if self._is_test_process(self.root_pid) and not self._steps:
                return False
            return quiet_seconds < (REACTION_SECONDS if self.open_requests else MAX_QUIET_SECONDS)
        remaining_seconds = (min(timer.until for timer in self._timers) - self.simulation.now) / 1e6
        return quiet_seconds < min(remaining_seconds * QUIET_FRACTION, MAX_QUIET_SECONDS)

    def scan_processes(self) -> dict[int, ProcessSnapshot]:
        if not processes.AVAILABLE or self.root_pid is None:
            return {}
        tree = processes.read_tree([self.root_pid, *self.known_pids], self.ignored_pids)
        self.known_pids = set(tree)
        self.controller_pids = set(processes.read_tree(self.controller_pids))
        return tree

    def is_client_of_test(self, transport: asyncio.BaseTransport) -> bool:
        """Return whether the connection is known to be from a process that is not the controller's."""
        pid = _peer_pid(transport) if processes.AVAILABLE else 0
        return pid > 0 and pid not in processes.read_tree(self.controller_pids)

    def _externally_waiting(self, blocked: dict[int, ProcessSnapshot]) -> list[ProcessSnapshot]:
        """Return the processes that wait neither for the clock nor for another process of the command."""
        alive = {pid: process for pid, process in blocked.items() if not process.has_ended}
        sleeping = {timer.pid for timer in self._timers}
        return [
            process
            for pid, process in alive.items()
            if not any(child in alive for child in process.children)
            if pid not in sleeping and (not process.waits_on_pipe or self._is_test_process(pid))
        ]

    def _is_test_process(self, pid: int | None) -> bool:
        """Return whether the process is a test that runs the server in one of its own threads."""
        return pid == self.root_pid and bool(self.ignored_pids)

    def _unknown_waiter(self, blocked: dict[int, ProcessSnapshot]) -> str:
        """Return the name of a program that waits for something other than the server, or "" if there is none."""
        idle = {pid for pid, waits in self._waits.items() if set(waits) == {"idle"} and not blocked[pid].children}
        waiting_processes = [process for process in self._externally_waiting(blocked) if process.pid not in idle]
        pending_waits = self.pacer.driving_waiters
        # A process waits for the server if the pacer has a wait pending for its request, or if it reads a stream (any
        # other open request). We can only compare the counts.
        stream_readers = sum(map(self._may_only_read, waiting_processes))
        streams = min(max(self.open_requests - pending_waits, 0), stream_readers)
        if len(waiting_processes) > pending_waits + streams:
            return next((process.name for process in waiting_processes if process.name != "docker"), "docker")
        if not processes.AVAILABLE and self.simulation.scenario.has_controller:
            streams = self.open_requests
        # A sleep always counts. The timer of a `timeout` counts only if the processes could be inspected, which is the
        # case if `blocked` is not empty.
        has_timer = any(timer.is_sleep or blocked for timer in self._timers)
        waits_until_limit = (streams or idle) and self.limit is not None
        return "" if pending_waits or has_timer or waits_until_limit else "the command"

    def _may_only_read(self, process: ProcessSnapshot) -> bool:
        """Return whether the process has no real timer. If its waits are hidden, a second thread may have one."""
        if waits := self._waits.get(process.pid):
            return "timer" not in waits
        return process.name == "docker" or len(process.states) == 1

    async def _advance_step(self) -> None:
        """Advance toward the end of the earliest step, or end it, now that the programs have had their last turn."""
        ended, until = min(self._steps.items(), key=lambda step: step[1])
        if self.simulation.now >= until or self.simulation.stopped:
            del self._steps[ended]
            ended.set_result(None)
        await self._drive(until)
        self._active_at = time.monotonic()

    async def _jump(self) -> None:
        """Advance as fast as possible to the earliest timer, or toward the time limit if there is no timer."""
        started_at = self.simulation.now
        deadlines = [timer.until for timer in self._timers if timer.until - started_at < ENDLESS_SLEEP]
        remaining = MAX_COUNTED_SLEEP if self.limit is None else self.limit - self.waited
        await self._drive(min(deadlines, default=started_at + remaining))
        elapsed, self._active_at = self.simulation.now - started_at, time.monotonic()
        self._count_toward_limit(min(elapsed, MAX_COUNTED_SLEEP) if deadlines else elapsed)

    async def _follow_wall_clock(self, duration: Micros, waiter_name: str) -> bool:
        """Advance by `duration`, which has passed in real time. Return False if the advance was interrupted."""
        started_at = self.simulation.now
        await self._drive(started_at + duration)
        if waiter_name:
            self.real_time[waiter_name] = self.real_time.get(waiter_name, 0) + self.simulation.now - started_at
        return self.simulation.now == started_at + duration

    def _count_toward_limit(self, waited: Micros) -> None:
        self.waited += waited
        if (self.limit is not None and self.waited >= self.limit) or self.simulation.stopped:
            self.is_stopped = True
            self.timed_out.set()

    async def _drive(self, to: Micros) -> None:
        """Advance to the time `to`, or until something happens that the command may react to."""
        client_is_waiting = bool(self.open_requests or self.pacer.driving_waiters)
        # The queues of the subscribers would not show an event, because their handlers empty them while we advance.
        logs = (host.events for host in self.server.hosts.values())
        counts = [(log, log.published_count) for log in logs if log.subscribers]
        self._host_crashed, activity_count = False, self._activity_count

        def interrupted() -> bool:
            has_events = any(log.published_count != count for log, count in counts)
            return (client_is_waiting and self._host_crashed) or self._activity_count != activity_count or has_events

        await self.pacer.drive(to, interrupted, client_is_waiting)
        for _ in range(FLUSH_ITERATIONS):
            await asyncio.sleep(0)


def _peer_pid(writer: asyncio.StreamWriter | asyncio.BaseTransport) -> int:
    """Return the ID of the process at the other end of the connection, or 0 if it is not available."""
    if sys.platform != "linux":
        return 0
    credentials = writer.get_extra_info("socket").getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED, 12)
    return int.from_bytes(credentials[:4], sys.byteorder)


def _grace_seconds(blocked: dict[int, ProcessSnapshot]) -> float:
    # A zombie means that its parent is polling for the exit, as `subprocess.run(timeout=...)` does, so wait longer.
    has_zombie = any(process.has_ended for process in blocked.values())
    return 10 * GRACE_SECONDS if has_zombie else GRACE_SECONDS
