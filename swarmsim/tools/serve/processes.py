"""Inspects a command's processes through Linux's /proc, to tell whether any of them is still working."""

import os
import re
from collections.abc import Collection, Iterable
from typing import NamedTuple

AVAILABLE = os.path.exists(f"/proc/self/task/{os.getpid()}/children")
#: Extracts the program's name and its state letter from a `status` file.
_STATUS = re.compile(r"Name:\t(.*)\n(?s:.*?)State:\t(.)")
#: Matches if the mask of caught signals has bit 13, which is SIGALRM.
_CATCHES_ALARM = re.compile(r"SigCgt:\t\w*[2367abef]\w{3}\n")


class ProcessSnapshot(NamedTuple):
    """A snapshot of a process. If two snapshots are equal, the process has not run between them."""

    pid: int
    name: str
    states: str  # one letter per thread: R running, S sleeping, T or t stopped, Z zombie, X dead
    context_switches: tuple[str, ...]  # the counters of each thread
    children: tuple[int, ...]
    waits_on_pipe: bool
    threads: list[str]
    catches_alarm: bool

    @property
    def has_ended(self) -> bool:
        # Every thread is a zombie or dead.
        return not self.states.strip("ZX")

    @property
    def is_working(self) -> bool:
        # Some thread is not sleeping, stopped, a zombie or dead.
        return bool(self.states.strip("STtZX"))


def read_file(path: str) -> str:
    try:
        with open(path, "rb", buffering=0) as file:
            return file.read(1 << 16).decode(errors="replace")
    except OSError:
        return ""


def read_process(pid: int, ignored: Collection[int] = ()) -> ProcessSnapshot | None:
    """Return a snapshot of a process, or None if it is gone. `ignored` lists threads and children to leave out."""
    try:
        threads = [thread for thread in os.listdir(f"/proc/{pid}/task") if int(thread) not in ignored]
    except OSError:
        return None
    names, states, switches, children, on_pipe = [], "", [], list[int](), False
    for thread in threads:
        folder = f"/proc/{pid}/task/{thread}"
        status = read_file(f"{folder}/status")
        children += [child for child in map(int, read_file(f"{folder}/children").split()) if child not in ignored]
        on_pipe = on_pipe or "pipe" in read_file(f"{folder}/wchan")
        match = _STATUS.match(status)
        names.append(match[1] if match else "")
        states += match[2] if match else "R"  # the thread has just exited
        switches.append(status[status.find("voluntary_ctxt") :])
    if not threads:
        return None
    catches_alarm = bool(_CATCHES_ALARM.search(status))
    return ProcessSnapshot(pid, names[0], states, tuple(switches), tuple(children), on_pipe, threads, catches_alarm)


def read_tree(roots: Iterable[int], ignored: Collection[int] = ()) -> dict[int, ProcessSnapshot]:
    """Return snapshots of these processes and all their descendants, by process ID."""
    snapshots: dict[int, ProcessSnapshot] = {}
    pending = list(roots)
    while pending:
        pid = pending.pop()
        if pid not in snapshots and (process := read_process(pid, ignored)):
            snapshots[pid] = process
            pending += process.children
    return snapshots
