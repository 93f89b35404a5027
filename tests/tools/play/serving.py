"""Serves a live session on a free port, for the length of a test."""

import socket
import threading
from collections.abc import Iterator
from contextlib import contextmanager

import uvicorn

from swarmsim.analysis.web.html import LOCAL, Extension
from swarmsim.tools.play.server import HOST, app
from swarmsim.tools.play.viewer import Viewer


@contextmanager
def served(session: Viewer, extension: Extension = LOCAL) -> Iterator[str]:
    """Serve the session, and yield the URL of its page."""
    with socket.socket() as listening:
        listening.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        listening.bind((HOST, 0))
        listening.listen()  # a request that comes before the server has started waits for it
        port = listening.getsockname()[1]
        config = uvicorn.Config(app(session, port, "secret", extension), log_level="error", lifespan="off")
        server = uvicorn.Server(config)
        thread = threading.Thread(target=server.run, kwargs={"sockets": [listening]})
        thread.start()
        try:
            yield f"http://{HOST}:{port}/secret/"
        finally:
            server.should_exit = True
            thread.join()
