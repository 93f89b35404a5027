"""Manages a server's listening sockets and their connections. uvicorn handles HTTP on each connection.

`uvicorn.Server` is not used, because it cannot close and reopen a single socket, as a host's crash requires.
"""

import asyncio
import errno
import os
import socket
import stat
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Any

from starlette.types import ASGIApp
from uvicorn import Config
from uvicorn.protocols.http.h11_impl import H11Protocol
from uvicorn.server import ServerState

from swarmsim.errors import SwarmsimError
from swarmsim.loopback import HOST, bind
from .connection import Connection
from .discovery import is_listening

BACKLOG = 512
#: File descriptors to reserve in addition to the listening sockets, mostly for connections.
SPARE_FILES = 256
#: The maximum length of a Unix socket's path in bytes: the lower of the limits of Linux and macOS.
MAX_PATH = 103
#: A request for events stores its asyncio task under this key of its state, so that it can outlive the listener.
EVENT_STREAM_TASK = "event_stream_task"


class HijackableHttp(H11Protocol):
    """An HTTP connection that `docker attach` or `exec` can hijack. The client may then close its sending side only."""

    def connection_made(self, transport: asyncio.Transport) -> None:  # type: ignore[override]
        super().connection_made(transport)
        self.connection_state: Connection = self.app_state["connection"]
        self.connection_state.transport = transport

    def data_received(self, data: bytes) -> None:
        if not self.connection_state.hijacked:
            super().data_received(data)

    def eof_received(self) -> bool:  # type: ignore[override]
        self.connection_state.input_ended.set()
        # Returning True keeps the connection open for sending.
        return self.connection_state.hijacked

    def connection_lost(self, exc: Exception | None) -> None:
        self.connection_state.input_ended.set()
        super().connection_lost(exc)

    def send_400_response(self, msg: str) -> None:
        """Reply to a malformed request in Docker's error format."""
        body = b'{"message":"malformed HTTP request"}\n'
        head = b"HTTP/1.1 400 Bad Request\r\nContent-Type: application/json\r\nConnection: close\r\n"
        self.transport.write(head + b"Content-Length: %d\r\n\r\n" % len(body) + body)
        self.transport.close()


def uvicorn_config(app: ASGIApp) -> Config:
    config = Config(
        app,
        interface="asgi3",
        http=HijackableHttp,
        ws="none",
        lifespan="off",
        proxy_headers=False,
        log_config=None,
        log_level="critical",
        access_log=False,
        timeout_keep_alive=86_400,  # Like dockerd, do not close an idle connection that a client may be about to reuse.
        h11_max_incomplete_event_size=1 << 20,
    )
    config.load()
    return config


class SocketListener:
    """A listener on a Unix socket path or a loopback TCP port (0 for any). `state` is added to each request's scope."""

    def __init__(self, address: Path | int, config: Config, **state: Any) -> None:
        self.address = address
        self.config = config
        self.state = state
        self._socket: socket.socket | None = None
        self._listening = False
        self._created_file = False
        self._uvicorn_state = ServerState()
        self._starting: set[asyncio.Task[Any]] = set()

    @property
    def url(self) -> str:
        return f"unix://{self.address}" if isinstance(self.address, Path) else f"tcp://{HOST}:{self.address}"

    def open(self) -> None:
        if self._listening:
            return
        try:
            self._socket = self._socket or self._bind()
            self._socket.listen(BACKLOG)
        except OSError as error:
            advice = "; choose another --port" if error.errno == errno.EADDRINUSE else ""
            raise SwarmsimError(f"cannot listen on {self.url}: {error.strerror or error}{advice}") from None
        self._socket.setblocking(False)
        self._listening = True
        self._start_accepting()

    def _bind(self) -> socket.socket:
        if isinstance(self.address, int):
            bound_socket = bind(self.address)
            self.address = self.state["port"] = bound_socket.getsockname()[1]
            return bound_socket
        path = self.address
        if len(os.fsencode(path)) > MAX_PATH:
            advice = "choose a shorter --socket-dir"
            raise SwarmsimError(f"{path}: the path of a socket may have {MAX_PATH} bytes; {advice}")
        if os.path.lexists(path):
            if not stat.S_ISSOCK(path.lstat().st_mode) or is_listening(path):
                raise SwarmsimError(f"{path}: exists and is not replaced; choose another --socket-dir")
            path.unlink()  # left behind by a server that was killed
        bound_socket = socket.socket(socket.AF_UNIX)
        try:
            bound_socket.bind(str(path))
            self._created_file = True
            path.chmod(0o600)  # no race: clients cannot connect before `listen`
        except OSError:
            bound_socket.close()
            raise
        return bound_socket

    def _start_accepting(self) -> None:
        if self._listening and self._socket is not None:
            asyncio.get_running_loop().add_reader(self._socket, self._accept, self._socket)

    def _accept(self, listening_socket: socket.socket) -> None:
        loop = asyncio.get_running_loop()
        try:
            connection, _ = listening_socket.accept()
        except OSError as error:
            # Out of file descriptors: retry after other clients have disconnected.
            if error.errno in (errno.EMFILE, errno.ENFILE):
                loop.remove_reader(listening_socket)
                loop.call_later(0.1, self._start_accepting)
            return
        state = {**self.state, "connection": Connection()}
        create_protocol = partial(HijackableHttp, self.config, self._uvicorn_state, state)
        task = loop.create_task(loop.connect_accepted_socket(create_protocol, connection))
        self._starting.add(task)
        task.add_done_callback(self._starting.discard)

    def refuse_connections(self, keep_event_streams: bool = False) -> None:
        """Drop the connections and refuse new ones, as when the daemon is not running. The address stays reserved."""
        self._close_sockets(keep_event_streams)
        if isinstance(self.address, int):
            with suppress(OSError):
                self._socket = self._bind()

    def close(self) -> None:
        self._close_sockets()
        if self._created_file and isinstance(self.address, Path):
            self.address.unlink(missing_ok=True)

    def _close_sockets(self, keep_event_streams: bool = False) -> None:
        if self._socket is not None:
            asyncio.get_running_loop().remove_reader(self._socket)
            self._socket.close()
        self._socket, self._listening = None, False
        tasks = self._starting | self._uvicorn_state.tasks
        for connection in list(self._uvicorn_state.connections):
            scope = getattr(connection, "scope", None)  # None until the first request
            state = scope["state"] if scope else {}
            if keep_event_streams and state.get(EVENT_STREAM_TASK) in tasks:
                tasks.remove(state[EVENT_STREAM_TASK])
                connection.shutdown()  # closes the connection after the response
            else:
                connection.transport.abort()
        for task in tasks:
            task.cancel()


def raise_open_file_limit(sockets: int) -> None:
    """Raise this process's limit on open files, up to the hard limit, to make room for `sockets` listeners."""
    import resource

    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    target = sockets + 16 * SPARE_FILES
    if soft == resource.RLIM_INFINITY or soft >= target:
        return
    if hard != resource.RLIM_INFINITY:
        target = min(target, hard)
    with suppress(ValueError, OSError):
        resource.setrlimit(resource.RLIMIT_NOFILE, (target, hard))
    limit, _ = resource.getrlimit(resource.RLIMIT_NOFILE)
    # Fail only if the limit leaves too few files for a minimal number of connections.
    if limit < sockets + min(SPARE_FILES, 20 + sockets // 50):
        raise SwarmsimError(
            f"{sockets} hosts need more than the limit of {limit} open files; "
            f"raise it with `ulimit -n {sockets + SPARE_FILES}`, or use fewer hosts"
        )
