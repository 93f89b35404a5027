"""Lets simulated time pass only while a command waits (docs/scripts.md#simulated-time).

The command's `sleep`, `timeout`, `date` and Python programs ask the socket `.clock` (see `shims/`). Once all of its
processes are blocked, time jumps to the end of the first sleep or request. If one of them waits for something else,
such as a timer in a Go program or a terminal, time passes as the wall clock does, and the run is not repeatable.
"""

from __future__ import annotations

import asyncio
import socket
import sys
import time
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from ..api.values import Micros
from ..trace.events import HostCrashed
from ..trace.recorder import Recorded
from . import processes
from .processes import Process
from .state import ServerState

SOCKET, NOW = ".clock", ".now"
#: 2025-01-01T00:00:00Z, in nanoseconds. A fixed date keeps runs equal even if the command sends what `date` prints.
EPOCH = 1_735_689_600 * 10**9
#: What a request of a command takes before it is handled.
LATENCY: Micros = 10_000
#: After this many requests without a sleep or a write, each takes twice as long as `DOUBLING` requests before.
FREE_POLLS, DOUBLING, MAX_LATENCY = 100, 20, 2_000_000
#: After this many reads of the clock in a row, each takes `TICK`.
FREE_READS, TICK = 300, 100_000
#: One sleep counts as at most this long towards a time limit, and a longer one than `ENDLESS` as no sleep at all.
LONG_SLEEP, ENDLESS = 60_000_000, 30 * 86_400_000_000
#: Real seconds for which a process must wait for something unknown before that time counts.
GRACE = 0.02
#: Real seconds between two looks at the processes. A request or a sleep is looked at immediately.
MIN_PAUSE, MAX_PAUSE = 0.001, 0.016
#: Turns of the event loop in which a request that has been sent reaches its handler, or an answer its socket.
TURNS = 16


@dataclass(eq=False)
class Timer:
    pid: int
    until: Micros
    is_sleep: bool  # otherwise it is the limit of `timeout`


class CommandClock:
    """With `paced`, waits take real time according to the pacer's speed, too."""

    def __init__(self, server: ServerState, folder: Path, paced: bool) -> None:
        self.server, self.pacer, self.simulation = server, server.pacer, server.simulation
        self.folder, self.paced = folder, paced
        self.root: int | None = None  # the command's process
        self.ignored: set[int] = set()  # threads and children of it that are not part of the command
        self.known: set[int] = set()  # its processes, including those whose parent has ended
        self.latency: Micros = 0
        self.open_requests = 0
        self.waited: Micros = 0  # what counts towards `limit`
        self.limit: Micros | None = None
        self.over = asyncio.Event()  # the limit is reached
        self.is_stopped = False
        self.slept_at: Micros = -1  # when its last sleep ended
        self.real_time: dict[str, Micros] = {}  # time that passed as on the wall clock, by the program that waited
        self._timers: list[Timer] = []
        self._polls = self._reads = self._asks = 0
        self._crashed = False
        self._asked = asyncio.Event()
        self._second = -1

    def follow(self, root: int | None, ignored: set[int], latency: Micros, limit: Micros | None) -> None:
        """From now on, time passes when this process and its descendants wait."""
        self.root, self.ignored, self.latency, self.limit = root, ignored, latency, limit
        self.known, self.waited, self.real_time, self.is_stopped = set(), 0, {}, False
        self.over.clear()
        self._polls = self._reads = 0

    # -- what the command asks for --
    def delay_of_request(self, writes: bool) -> Micros:
        self._polls, self._reads = 0 if writes else self._polls + 1, 0
        self._wake()
        if self._polls <= FREE_POLLS:
            return self.latency
        return min(int(LATENCY * 2 ** min((self._polls - FREE_POLLS) / DOUBLING, 20)), MAX_LATENCY)

    def start_epoch(self) -> None:
        if self.pacer.epoch is None:
            self.pacer.epoch = self.pacer.wall() - self.simulation.now * 1000
            self._publish()

    def _wake(self) -> None:
        self._asks += 1
        self._asked.set()

    def note_sleep(self) -> None:
        self.slept_at, self._polls, self._reads = self.simulation.now, 0, 0

    async def _answer(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        """A client sends `KIND MICROSECONDS` and gets the time. The connection is closed when that has passed."""
        with suppress(ValueError, OSError, asyncio.CancelledError):
            kind, length = (await reader.readline()).split()
            self._reads += 1
            self.start_epoch()
            if kind == b"now" and self._reads > FREE_READS:
                self._wake()
                await self.pacer.until(bool, TICK)
            writer.write(b"%d\n" % self.pacer.wall())
            if kind != b"now":
                await self._wait(Timer(_peer(writer), self.simulation.now + int(length), kind == b"sleep"), reader)
        writer.close()

    async def _wait(self, timer: Timer, reader: asyncio.StreamReader) -> None:
        due = asyncio.ensure_future(self.pacer.until(bool, timer.until - self.simulation.now, drives=False))
        hung_up = asyncio.ensure_future(reader.read(1))
        self._timers.append(timer)
        self.known.add(timer.pid)
        self._wake()
        try:
            await asyncio.wait([due, hung_up], return_when=asyncio.FIRST_COMPLETED)
            if due.done() and timer.is_sleep:
                self.note_sleep()
        finally:
            self._timers.remove(timer)
            due.cancel()
            if not hung_up.cancel():
                hung_up.exception()

    def _publish(self) -> None:
        """Bash reads the time from a file, because it cannot open a Unix socket."""
        if self.pacer.epoch is not None and (second := self.pacer.wall() // 10**9) != self._second:
            self._second = second
            (self.folder / f"{NOW}.new").write_text(f"{second}\n")
            (self.folder / f"{NOW}.new").replace(self.folder / NOW)

    def _hear(self, recorded: Recorded) -> None:
        self._crashed |= type(recorded.event) is HostCrashed

    # -- the loop --
    async def run(self, ready: asyncio.Event) -> None:
        listening = await asyncio.start_unix_server(self._answer, self.folder / SOCKET)
        try:
            (self.folder / SOCKET).chmod(0o600)
            self._publish()
            self.pacer.after_advance.append(self._publish)
            self.simulation.trace.listeners.append(self._hear)
            ready.set()
            await self._follow()
        finally:
            listening.close()
            for name in (SOCKET, NOW):
                (self.folder / name).unlink(missing_ok=True)

    async def _follow(self) -> None:
        idle_since: float | None = None  # the command has been blocked since then, and that time has not passed yet
        flowing, pause = False, MIN_PAUSE
        while True:
            self._asked.clear()
            asks, blocked = self._asks, await self._blocked()
            now, is_paced = time.monotonic(), self.paced and not self.pacer.paused
            if blocked is None or self.is_stopped or self._asks != asks:
                idle_since, flowing = None, False
            elif not (unknown := self._unknown(blocked)) and not is_paced:
                await self._jump()
                idle_since, flowing, pause = None, False, MIN_PAUSE
                continue
            elif idle_since is None:
                idle_since = now
            # A parent that has not noticed its child's end is polling for it, as `subprocess.run(timeout=...)` does.
            elif flowing or not unknown or now - idle_since > GRACE * (10 if _has_zombie(blocked) else 1):
                if not self.pacer.paused:
                    flowing = await self._flow(round((now - idle_since) * 1e6 * self.pacer.speed), unknown)
                elif self.pacer.driving or any(timer.is_sleep for timer in self._timers):
                    await self._jump()
                idle_since = now if flowing else None
            timer = asyncio.get_running_loop().call_later(pause, self._asked.set)
            await self._asked.wait()
            timer.cancel()
            pause = min(pause * 2, MAX_PAUSE)
            if self._asks != asks:
                idle_since, flowing, pause = None, False, MIN_PAUSE

    async def _blocked(self) -> dict[int, Process] | None:
        """The command's processes; None if one of them, or the server, still has work to do."""
        if self.root is None:
            return None
        first = self.processes()
        root = first.get(self.root)
        if any(one.is_working for one in first.values()) or (processes.AVAILABLE and (not root or root.has_ended)):
            return None
        for _ in range(TURNS):
            await asyncio.sleep(0)
        # The docker CLI pauses by itself only between the polls that `cli_wait` puts on simulated time.
        clis = sum(one.name == "docker" for one in self._waiting(first))
        return first if clis <= self.open_requests and self.root and first == self.processes() else None

    def processes(self) -> dict[int, Process]:
        if not processes.AVAILABLE or self.root is None:
            return {}
        found = processes.tree([self.root, *self.known], self.ignored)
        self.known = set(found)
        return found

    def _waiting(self, blocked: dict[int, Process]) -> list[Process]:
        """Those that wait neither for the clock nor for another process of the command."""
        alive = {pid: one for pid, one in blocked.items() if not one.has_ended}
        sleeping = {timer.pid for timer in self._timers}
        leaves = [one for one in alive.values() if not any(child in alive for child in one.children)]
        return [one for one in leaves if one.pid not in sleeping and (not one.on_pipe or self._is_test(one.pid))]

    def _is_test(self, pid: int | None) -> bool:
        return pid == self.root and bool(self.ignored)

    def _unknown(self, blocked: dict[int, Process]) -> str:
        """The name of a program that waits for something other than the server; "" if there is none."""
        waiting, driving = self._waiting(blocked), self.pacer.driving
        # A program with threads may wait for a timer of its own while it follows a stream.
        simple = sum(one.name == "docker" or len(one.states) == 1 for one in waiting)
        streams = min(max(self.open_requests - driving, 0), simple)
        if len(waiting) > driving + streams:
            return next((one.name for one in waiting if one.name != "docker"), "docker")
        has_end = any(timer.is_sleep or blocked for timer in self._timers) or (streams and self.limit is not None)
        return "" if driving or has_end else "the command"

    async def _jump(self) -> None:
        began = self.simulation.now
        ends = [timer.until for timer in self._timers if timer.until - began < ENDLESS]
        left = LONG_SLEEP if self.limit is None else self.limit - self.waited
        await self._drive(min(ends, default=began + left))
        self._count(min(self.simulation.now - began, LONG_SLEEP) if ends else self.simulation.now - began)

    async def _flow(self, length: Micros, unknown: str) -> bool:
        """Returns whether all of that time has passed."""
        began = self.simulation.now
        await self._drive(began + length)
        if unknown:
            self.real_time[unknown] = self.real_time.get(unknown, 0) + self.simulation.now - began
        return self.simulation.now == began + length

    def _count(self, waited: Micros) -> None:
        self.waited += waited
        if (self.limit is not None and self.waited >= self.limit) or self.simulation.stopped:
            self.is_stopped = True
            self.over.set()

    async def _drive(self, to: Micros) -> None:
        """Until something happens that the command may react to."""
        watched = bool(self.open_requests or self.pacer.driving)
        streams = [queue for host in self.server.hosts.values() for queue in host.events.followers]
        self._crashed, asks = False, self._asks

        def interrupted() -> bool:
            return (watched and self._crashed) or self._asks != asks or any(queue.qsize() for queue in streams)

        await self.pacer.drive(to, interrupted, watched)
        for _ in range(TURNS):
            await asyncio.sleep(0)


def _peer(writer: asyncio.StreamWriter) -> int:
    """The process at the other end; 0 if it cannot be seen from here."""
    if sys.platform != "linux":
        return 0
    credentials = writer.get_extra_info("socket").getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED, 12)
    return int.from_bytes(credentials[:4], sys.byteorder)


def _has_zombie(blocked: dict[int, Process]) -> bool:
    return any(one.has_ended for one in blocked.values())
