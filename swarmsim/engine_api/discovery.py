"""How `swarmsim env` and `swarmsim inject` find a running server and talk to it. Imports no web framework.

A server has a control socket in its socket folder. It also puts a link to that folder into the user's runtime folder.
"""

from __future__ import annotations

import http.client
import json
import os
import socket
import stat
import tempfile
from contextlib import closing
from pathlib import Path
from typing import Any

from ..errors import SwarmsimError

#: No host name starts with a dot.
CONTROL = ".control"
SOCKET_DIR = "SWARMSIM_SOCKET_DIR"
#: Variables that would send a client elsewhere, or make it expect TLS.
CONFLICTING = ("DOCKER_CONTEXT", "DOCKER_TLS", "DOCKER_TLS_VERIFY", "DOCKER_CERT_PATH")


def runtime_folder() -> Path:
    """A folder that only this user can enter."""
    if not hasattr(socket, "AF_UNIX") or not hasattr(os, "getuid"):
        raise SwarmsimError("the Engine API server needs Unix sockets; on Windows, run it in WSL")
    base = os.environ.get("XDG_RUNTIME_DIR", "")
    folder = Path(base if os.path.isdir(base) else tempfile.gettempdir()) / f"swarmsim-{os.getuid()}"
    folder.mkdir(mode=0o700, exist_ok=True)
    found = folder.lstat()
    if not stat.S_ISDIR(found.st_mode) or found.st_uid != os.getuid() or found.st_mode & 0o077:
        raise SwarmsimError(f"{folder} is not a private folder of yours; remove it, or set XDG_RUNTIME_DIR")
    return folder


def answers(path: Path) -> bool:
    """Is something listening on this Unix socket?"""
    with socket.socket(socket.AF_UNIX) as probe:
        probe.settimeout(1)
        try:
            probe.connect(str(path))
        except (TimeoutError, BlockingIOError):
            return True
        except OSError:
            return False
        return True


def find_server(socket_dir: str | None) -> Path:
    """The socket folder of the server that was named, or that DOCKER_HOST points to, or of the only one running."""
    runtime, named = runtime_folder(), socket_dir or os.environ.get(SOCKET_DIR)
    if named:
        if not answers(Path(named) / CONTROL):
            raise SwarmsimError(f"no server is running in {named}; start one with `swarmsim serve`")
        return Path(named)
    folders = dict.fromkeys(link.resolve() for link in sorted(runtime.glob("*.server")))
    running = [folder for folder in folders if answers(folder / CONTROL)]
    current = Path(os.environ.get("DOCKER_HOST", "").removeprefix("unix://")).parent.resolve()
    if current in running:
        return current
    if not running:
        raise SwarmsimError("no server is running; start one with `swarmsim serve`")
    if len(running) > 1:
        raise SwarmsimError(
            f"several servers are running; choose one with --socket-dir: {', '.join(map(str, running))}"
        )
    return running[0]


def call(folder: Path, command: str, **arguments: Any) -> Any:
    """Call a method of the server's `Control`."""
    with socket.socket(socket.AF_UNIX) as connected, closing(http.client.HTTPConnection("swarmsim")) as connection:
        try:
            connected.connect(str(folder / CONTROL))
            connection.sock = connected
            connection.request("POST", f"/{command}", json.dumps(arguments, default=str))
            response = connection.getresponse()
            answer = json.load(response)
        except (OSError, ValueError, http.client.HTTPException):
            raise SwarmsimError(f"the server in {folder} has stopped answering") from None
    if response.status != 200:
        raise SwarmsimError(answer["message"])
    return answer
