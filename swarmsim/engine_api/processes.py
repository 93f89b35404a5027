"""Looks at a command's processes in Linux's /proc, to tell whether any of them is still working."""

from __future__ import annotations

import os
import re
from collections.abc import Collection, Iterable
from typing import NamedTuple

AVAILABLE = os.path.exists(f"/proc/self/task/{os.getpid()}/children")
_STATUS = re.compile(r"Name:\t(.*)\n(?s:.*?)State:\t(.)")


class Process(NamedTuple):
    """Two equal looks at a process mean that it has not run in between."""

    pid: int
    name: str
    states: str  # a letter for each thread: R is running, S sleeping, Z ended
    switches: tuple[str, ...]  # how often each thread has left the processor
    children: tuple[int, ...]
    on_pipe: bool  # it waits for another process to write or read

    @property
    def has_ended(self) -> bool:
        return not self.states.strip("ZX")

    @property
    def is_working(self) -> bool:
        return bool(self.states.strip("STtZX"))


def _read(path: str) -> str:
    try:
        with open(path, "rb", buffering=0) as file:
            return file.read(1 << 16).decode(errors="replace")
    except OSError:
        return ""


def look_at(pid: int, ignored: Collection[int] = ()) -> Process | None:
    """None if it is gone. `ignored` are IDs of threads and children."""
    try:
        threads = [one for one in os.listdir(f"/proc/{pid}/task") if int(one) not in ignored]
    except OSError:
        return None
    names, states, switches, children, on_pipe = [], "", [], list[int](), False
    for thread in threads:
        folder = f"/proc/{pid}/task/{thread}"
        status = _read(f"{folder}/status")
        children += [child for child in map(int, _read(f"{folder}/children").split()) if child not in ignored]
        on_pipe = on_pipe or "pipe" in _read(f"{folder}/wchan")
        found = _STATUS.match(status)
        names.append(found[1] if found else "")
        states += found[2] if found else "R"  # it has just ended
        switches.append(status[status.find("voluntary_ctxt") :])
    return Process(pid, names[0], states, tuple(switches), tuple(children), on_pipe) if threads else None


def tree(roots: Iterable[int], ignored: Collection[int] = ()) -> dict[int, Process]:
    """These processes and all their descendants."""
    found: dict[int, Process] = {}
    waiting = list(roots)
    while waiting:
        pid = waiting.pop()
        if pid not in found and (process := look_at(pid, ignored)):
            found[pid] = process
            waiting += process.children
    return found
