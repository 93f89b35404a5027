"""The client of the simulated clock. Each `sleep` and `date` of a command imports it, so imports are minimal."""

from __future__ import annotations

import _socket
import os
import time

#: The longest wait in seconds, which is also used for `sleep infinity`.
MAX_SECONDS = 1e9
SOCKET = os.path.join(os.environ.get("SWARMSIM_SOCKET_DIR", ""), ".clock")
#: The file is read this often at one simulated time. A new process asks first, because it may be `date` in a busy loop.
_MAX_FILE_READS = 30
_last_time, _read_count = b"", _MAX_FILE_READS
_real_now = time.time_ns


def ask(kind: str, seconds: float = 0, text: str = "") -> tuple[_socket.socket, int]:
    """Return a connection that the server closes after `seconds`, and the current time in nanoseconds since 1970."""
    connection = _socket.socket(_socket.AF_UNIX)
    try:
        connection.settimeout(None)
        connection.connect(SOCKET)
        # Round up, but ignore the few nanoseconds of error in a difference of two monotonic times.
        micros = max(int(min(seconds, MAX_SECONDS) * 1e6 + 0.99), int(seconds > 0))
        connection.sendall(f"{kind} {micros} {text}\n".encode(errors="replace"))
        # The server would take a `recv` for a wait for some other server's answer.
        return connection, int(os.read(connection.fileno(), 64))
    except (OSError, ValueError):
        connection.close()
        raise ConnectionError("the simulated clock has stopped") from None


def now() -> int:
    """Return the time from the server's file. In a busy loop, ask the server instead, so that it lets time pass."""
    global _last_time, _read_count  # noqa: PLW0603
    try:
        with open(os.path.join(os.path.dirname(SOCKET), ".now"), "rb", buffering=0) as file:
            line = file.read(64)
        _read_count = _read_count + 1 if _last_time in (b"", line) else 0
        _last_time = line
        if line and _read_count < _MAX_FILE_READS:
            return int(line) * 1000
        connection, nanos = ask("now")
    except OSError:
        return _real_now()
    connection.close()
    return nanos


def wait(seconds: float) -> None:
    connection, _ = ask("sleep", seconds)
    try:
        os.read(connection.fileno(), 1)
    finally:
        connection.close()


def report(problem: str, kind: str = "problem") -> None:
    """Tell the server, in a sentence, that the command has used a clock that is not simulated.

    With the kind `doubt`, a controller can still pass.
    """
    try:  # noqa: SIM105
        ask(kind, 0, " ".join(problem.split()))[0].close()
    except ConnectionError:
        pass
