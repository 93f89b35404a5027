"""Makes the processes of a container hang. Both ways act from outside, so the engine does not know about them.

A stopped process ignores every signal except SIGKILL. In the freezer of cgroup v1 it survives that too, like a process
that waits for a dead NFS server. The freezer of cgroup v2 lets SIGKILL through.
"""

import os
import signal
import subprocess
import threading
from contextlib import suppress
from pathlib import Path

from .engine import LabError

#: Thaws the cgroups in a folder when its input ends. Otherwise they would stay frozen if the lab is killed.
_GUARD = 'cat; for state in "$0"/*/freezer.state; do echo THAWED >"$state"; done'


def freezer_root(mounts: str) -> Path:
    """Find the freezer of cgroup v1 in the text of /proc/mounts. Raise `LabError` if it is not there."""
    for line in mounts.splitlines():
        _, path, kind, options, *_ = line.split()
        if kind == "cgroup" and {"rw", "freezer"} <= set(options.split(",")):
            return Path(path)
    raise LabError("`unkillable` needs the freezer of cgroup v1; run `mount -t cgroup -o freezer freezer FOLDER`")


def _processes(cgroup: Path) -> list[str]:
    with suppress(OSError):  # the container has ended
        return (cgroup / "cgroup.procs").read_text().split()
    return []


def set_stopped(container: Path, is_stopped: bool) -> None:
    """Stop or continue the processes in a container's cgroup."""
    for pid in _processes(container):
        with suppress(ProcessLookupError):
            os.kill(int(pid), signal.SIGSTOP if is_stopped else signal.SIGCONT)


class Freezer:
    """Owns a folder in the freezer, with one cgroup for each container. A container is given by its cgroup v2."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self._frozen: set[Path] = set()
        self._is_closed = False
        self._lock = threading.Lock()
        self._guard = subprocess.Popen(
            ["/bin/sh", "-c", _GUARD, folder], stdin=subprocess.PIPE, stderr=subprocess.DEVNULL, start_new_session=True
        )

    def set_frozen(self, container: Path, is_frozen: bool) -> None:
        with self._lock:
            if self._is_closed:
                return
            cgroup = self.folder / container.name
            cgroup.mkdir(parents=True, exist_ok=True)
            for pid in _processes(container):
                with suppress(ProcessLookupError):
                    (cgroup / "cgroup.procs").write_text(pid)
            (cgroup / "freezer.state").write_text("FROZEN" if is_frozen else "THAWED")
            (self._frozen.add if is_frozen else self._frozen.discard)(container)

    def thaw_below(self, cgroup: Path) -> None:
        """Thaw the containers of a host."""
        for container in [path for path in list(self._frozen) if path.is_relative_to(cgroup)]:
            self.set_frozen(container, False)

    def close(self) -> None:
        """Thaw everything, and freeze nothing from now on."""
        with self._lock:
            self._is_closed = True
        self._guard.communicate()
