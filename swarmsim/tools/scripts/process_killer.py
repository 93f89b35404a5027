"""Ends all processes of a user's command, including those that it has left in the background.

This happens at the end of each run, and after Ctrl-C, SIGTERM and SIGHUP, which give the exit codes 130, 143 and 129.
After the last two, `serve` instead sends SIGTERM to its command and reports how that ended. A command has 2 s between
SIGTERM and SIGKILL.
"""

import asyncio
import os
import secrets
import signal
import time
from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path

from ..serve import processes

#: Each run gives this variable a new value. It identifies a process whose parent exited before we could see it.
RUN_VARIABLE = "SWARMSIM_RUN"
#: Real seconds that a command has after SIGTERM, for example for a shell's `trap`.
GRACE_SECONDS = 2
#: A process can start another one just before it is killed, so the search is repeated up to this many times.
MAX_KILL_ROUNDS = 200


class ProcessKiller:
    """The processes of one run of a command. Start the command with `variables`, and in a new session if told so."""

    def __init__(self, interactive: bool) -> None:
        self._token = secrets.token_hex(8)
        self.variables = {RUN_VARIABLE: self._token}
        #: Without /proc, only a process group can be found. An interactive command must stay in the terminal's group.
        self.needs_session = not processes.AVAILABLE and not interactive
        self._pids: set[int] = set()

    async def stop(self, root: int, exited: asyncio.Future[int], known_pids: Iterable[int]) -> None:
        """Send SIGTERM, and then SIGKILL to whatever is left when the process `root` has exited or its time is up."""
        self._pids = {*known_pids, *([] if exited.done() else [root])}
        try:
            self._signal_root(root, exited, signal.SIGTERM)
            self._signal_all(signal.SIGTERM)
            await asyncio.wait([exited], timeout=GRACE_SECONDS)
        finally:
            self._signal_root(root, exited, signal.SIGKILL)
            if self._pids:
                self.kill()
            await asyncio.wait([exited], timeout=GRACE_SECONDS)

    def kill_now(self, root: int, exited: asyncio.Future[int]) -> None:
        """Send SIGKILL, first to the process `root`, so that it cannot react to the end of its children."""
        if not exited.done():
            self._pids = set(processes.read_tree([root]))
            with suppress(OSError):
                os.kill(-root if self.needs_session else root, signal.SIGKILL)
        self.kill()

    def kill(self) -> None:
        for _ in range(MAX_KILL_ROUNDS):
            if not self._signal_all(signal.SIGKILL):
                break
            time.sleep(0.001)

    def _signal_root(self, root: int, exited: asyncio.Future[int], number: int) -> None:
        """Signal the main process, or its group, on a system where `_signal_all` finds nothing."""
        if self.needs_session or not (processes.AVAILABLE or exited.done()):
            with suppress(OSError):
                os.kill(-root if self.needs_session else root, number)

    def _signal_all(self, number: int) -> bool:
        """Signal the command's processes, and return whether there was one."""
        if not processes.AVAILABLE:
            return False
        tree = processes.read_tree([*self._pids, *self._marked_pids()])
        self._pids = set()
        for pid in (pid for pid, process in tree.items() if not process.has_ended and pid != os.getpid()):
            with suppress(OSError):
                os.kill(pid, number)
                self._pids.add(pid)
        return bool(self._pids)

    def _marked_pids(self) -> list[int]:
        marker, pids = f"{RUN_VARIABLE}={self._token}\0".encode(), []
        for name in filter(str.isdigit, os.listdir("/proc")):
            with suppress(OSError):
                if marker in _environment(name):
                    pids.append(int(name))
        return pids


def _environment(pid: str) -> bytes:
    """Return a process's variables. They read as empty during `exec`, so try again for as long as it is busy."""
    file = Path("/proc", pid, "environ")
    variables = file.read_bytes()
    if variables:
        return variables
    for _ in range(50):
        process = processes.read_process(int(pid))
        variables = file.read_bytes()
        if variables or process is None or not {"R", "D"} & set(process.states):  # running, or waiting for the disk
            break
        time.sleep(0.001)
    return variables
