"""Runs the page's workers as child processes, so that a student's code cannot block or end `swarmsim learn`."""

import multiprocessing
import os
import secrets
import signal
import threading
from contextlib import suppress
from multiprocessing.connection import Connection, wait
from tempfile import TemporaryDirectory
from typing import Any

from swarmsim.errors import SwarmsimError
from .worker import FUNCTIONS

#: A page ends its workers when it closes, unless the browser crashes. Beyond this number, the oldest worker is ended.
MAX_WORKERS = 12
_ENDED = "its process has ended"


class WorkerProcess:
    def __init__(self) -> None:
        context = multiprocessing.get_context("spawn")  # a fork would inherit the server's sockets and locks
        self._folder = TemporaryDirectory(prefix="swarmsim-lab-", ignore_cleanup_errors=True)
        self._lock = threading.Lock()
        self._connection, other_end = context.Pipe()
        self._process = context.Process(target=_answer_calls, args=(other_end, self._folder.name), daemon=True)
        self._process.start()
        other_end.close()

    def call(self, name: str, values: list[Any]) -> str:
        try:
            with self._lock:
                self._connection.send((name, values))
                succeeded, text = self._connection.recv()
        except EOFError, OSError:
            raise SwarmsimError(_ENDED) from None
        if not succeeded:
            raise SwarmsimError(text)
        return str(text)

    def end(self) -> None:
        self._process.kill()
        self._process.join()
        self._folder.cleanup()


class WorkerProcesses:
    """The workers of all open pages, by their IDs."""

    def __init__(self) -> None:
        self._workers: dict[str, WorkerProcess] = {}

    def start(self) -> str:
        worker = secrets.token_hex(8)
        self._workers[worker] = WorkerProcess()
        for oldest in list(self._workers)[:-MAX_WORKERS]:
            self.end(oldest)
        return worker

    def call(self, worker: str, name: str, values: list[Any]) -> str:
        if process := self._workers.get(worker):
            return process.call(name, values)
        raise SwarmsimError(_ENDED)

    def end(self, worker: str) -> None:
        if process := self._workers.pop(worker, None):
            process.end()

    def close(self) -> None:
        for worker in list(self._workers):
            self.end(worker)


def _answer_calls(connection: Connection, folder: str) -> None:
    os.chdir(folder)
    signal.signal(signal.SIGINT, signal.SIG_DFL)  # Ctrl-C ends this process too, without a traceback
    threading.Thread(target=_exit_with_server, daemon=True).start()
    with suppress(EOFError, OSError):
        while True:
            name, values = connection.recv()
            try:
                answer = True, FUNCTIONS[name](*values)
            except Exception as error:
                answer = False, f"{type(error).__name__}: {error}"
            connection.send(answer)


def _exit_with_server() -> None:
    server = multiprocessing.parent_process()
    assert server is not None
    wait([server.sentinel])
    os._exit(1)
