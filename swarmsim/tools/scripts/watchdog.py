"""Gives up a command whose run would fill the disk or never end. Only the limit on output applies to scripts."""

import asyncio
import os
from typing import IO

from ..serve import processes
from ..serve.command_clock import CommandClock
from .records import FinishedCommand

CHECK_INTERVAL_SECONDS = 0.05
MAX_OUTPUT_MEGABYTES = 100
#: The real seconds for which a controller may work without a pause, and those for which it may wait for real clocks.
MAX_BUSY_SECONDS, MAX_REAL_WAIT_SECONDS = 15, 10
#: A controller spins if it sends this many writes to a tenth as many objects, within this much simulated time.
SPINNING_WRITES, SPINNING_TIME = 500, 30_000_000
_REAL_CLOCK = "waits for a clock that is not simulated; to run in real time, add --set command.real_time=true"


async def await_runaway(done: FinishedCommand, clock: CommandClock, pid: int, output: IO[bytes] | None) -> str:
    """Wait until the command must be given up. Return the reason, as words that can follow "it"."""
    busy_seconds, busy_at = 0.0, clock.simulation.now
    while True:
        if output is not None and os.fstat(output.fileno()).st_size > MAX_OUTPUT_MEGABYTES * 10**6:
            return f"printed more than {MAX_OUTPUT_MEGABYTES} MB of output"
        await asyncio.sleep(CHECK_INTERVAL_SECONDS)
        if not done.is_controller:
            continue
        # In the fixture, the clock also stands still for the test's own process.
        is_alone = clock.root_pid == pid and not clock.pacer.paused
        if clock.simulation.now != busy_at:
            busy_seconds, busy_at = 0.0, clock.simulation.now
        elif is_alone or any(process.is_working for process in processes.read_tree([pid]).values()):
            busy_seconds += CHECK_INTERVAL_SECONDS
        if busy_seconds > MAX_BUSY_SECONDS:
            if processes.AVAILABLE and clock.problems():  # time also stands still in a loop of very short real waits
                return _REAL_CLOCK
            return f"spins: it worked for {MAX_BUSY_SECONDS} real seconds without a sleep or a request"
        writes = done.log.writes[-SPINNING_WRITES:]
        is_fast = len(writes) == SPINNING_WRITES and writes[-1].at - writes[0].at < SPINNING_TIME
        if is_fast and len(set(map(str, writes))) < SPINNING_WRITES / 10:
            return f"spins: it sent {SPINNING_WRITES} writes without a pause, the last one to {writes[-1]}"
        waited = sum(done.real_time.values()) + sum(clock.real_time.values())
        if is_alone and not clock.paced and waited > MAX_REAL_WAIT_SECONDS * 10**6:
            return _REAL_CLOCK
