"""Finds a running server and calls it, for `swarmsim env` and `swarmsim inject`. Imports no web framework.

Each server has a control socket in its socket folder, and puts a link to that folder in the user's runtime folder.

The server is the one that `--socket-dir` or SWARMSIM_SOCKET_DIR names, else the one that DOCKER_HOST points to, else
the only one that is running.
"""

import http.client
import json
import os
import socket
import stat
import tempfile
from contextlib import closing
from pathlib import Path
from typing import Any

from swarmsim.errors import SwarmsimError

#: The leading dot avoids a clash with the socket of a host, because no host name starts with a dot.
CONTROL_SOCKET = ".control"
SOCKET_DIR_VARIABLE = "SWARMSIM_SOCKET_DIR"
#: Environment variables that would send a Docker client elsewhere, or make it expect TLS.
CONFLICTING_VARIABLES = ("DOCKER_CONTEXT", "DOCKER_TLS", "DOCKER_TLS_VERIFY", "DOCKER_CERT_PATH")


def runtime_folder() -> Path:
    """Return swarmsim's runtime folder, which only this user can access. Create it if necessary."""
    if not hasattr(socket, "AF_UNIX") or not hasattr(os, "getuid"):
        raise SwarmsimError("the Engine API server needs Unix sockets; on Windows, run it in WSL")
    base = os.environ.get("XDG_RUNTIME_DIR", "")
    folder = Path(base if os.path.isdir(base) else tempfile.gettempdir()) / f"swarmsim-{os.getuid()}"
    folder.mkdir(mode=0o700, exist_ok=True)
    status = folder.lstat()
    if not stat.S_ISDIR(status.st_mode) or status.st_uid != os.getuid() or status.st_mode & 0o077:
        raise SwarmsimError(f"{folder} is not a private folder of yours; remove it, or set XDG_RUNTIME_DIR")
    return folder


def is_listening(path: Path) -> bool:
    with socket.socket(socket.AF_UNIX) as probe:
        probe.settimeout(1)
        try:
            probe.connect(str(path))
        except TimeoutError, BlockingIOError:  # the server's backlog is full
            return True
        except OSError:
            return False
        return True


def find_server(socket_dir: str | None) -> Path:
    """Return a server's socket folder: the one specified, the one in DOCKER_HOST, or that of the only server."""
    runtime = runtime_folder()
    if specified := socket_dir or os.environ.get(SOCKET_DIR_VARIABLE):
        if not is_listening(Path(specified) / CONTROL_SOCKET):
            raise SwarmsimError(f"no server is running in {specified}; start one with `swarmsim serve`")
        return Path(specified)
    folders = dict.fromkeys(link.resolve() for link in sorted(runtime.glob("*.server")))
    running = [folder for folder in folders if is_listening(folder / CONTROL_SOCKET)]
    current = Path(os.environ.get("DOCKER_HOST", "").removeprefix("unix://")).parent.resolve()
    if current in running:
        return current
    if not running:
        raise SwarmsimError("no server is running; start one with `swarmsim serve`")
    if len(running) > 1:
        choices = ", ".join(map(str, running))
        raise SwarmsimError(f"several servers are running; choose one with --socket-dir: {choices}")
    return running[0]


def call_server(folder: Path, command: str, **arguments: Any) -> Any:
    """Call a method of the server's `Control`."""
    with socket.socket(socket.AF_UNIX) as unix_socket, closing(http.client.HTTPConnection("swarmsim")) as connection:
        try:
            unix_socket.connect(str(folder / CONTROL_SOCKET))
            connection.sock = unix_socket
            connection.request("POST", f"/{command}", json.dumps(arguments, default=str))
            response = connection.getresponse()
            body = json.load(response)
        except OSError, ValueError, http.client.HTTPException:
            raise SwarmsimError(f"the server in {folder} has stopped answering") from None
    if response.status != 200:
        raise SwarmsimError(body["message"])
    return body
