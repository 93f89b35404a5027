"""Tells what the threads of a blocked process wait for, from the system calls that Linux's /proc shows."""

import platform
from contextlib import suppress
from typing import Literal

from .processes import ProcessSnapshot, read_file
from .real_clocks import INTERPRETERS, program_of

#: A timer on the real clock; data on a socket; another thread or a signal; or anything else, such as a pipe or a child.
Wait = Literal["timer", "socket", "timed socket", "idle", "other"]

#: The numbers of each family of system calls on x86-64 and on ARM64, and the position of the timeout in its arguments.
_CALLS = [
    ("sleep", (35, 230), (101, 115), 0),
    ("futex", (202,), (98,), 4),
    ("signal", (128,), (137,), 3),
    ("pause", (34, 130), (133,), 0),
    ("select", (23, 270), (72,), 5),
    ("poll", (7, 271), (73,), 3),
    ("epoll", (232, 281, 441), (22, 441), 4),
    ("receive", (42, 45), (203, 207), 0),
]
_CALLS_BY_NUMBER = {
    str(number): (call, position)
    for call, x86, arm, position in _CALLS
    for number in {"x86_64": x86, "aarch64": arm}.get(platform.machine(), ())
}
#: A null pointer, or -1 milliseconds.
_NO_TIMEOUT = ("0x0", "0xffffffff", "0xffffffffffffffff")
#: The timeouts of these programs only limit their wait for an answer.
_NETWORK_CLIENTS = ("curl", "wget", "nc", "socat", "ssh", "git")


def read_waits(process: ProcessSnapshot) -> list[Wait]:
    """Return the wait of each thread, or nothing if they are hidden from us or do not matter."""
    with suppress(OSError, IndexError):
        program = program_of(process.pid)
        if program.startswith("docker") or process.name.startswith("npm"):
            return []
        # Our `timeout` is a Python program whose alarm is simulated.
        if process.name == "timeout":
            return [] if program.startswith("python") else ["timer"]
        if process.catches_alarm and program.startswith(("python", *INTERPRETERS)):
            return ["timer"]
        return [_wait_of(process, thread, program) for thread in process.threads]
    return []


def _wait_of(process: ProcessSnapshot, thread: str, program: str) -> Wait:
    fields = read_file(f"/proc/{process.pid}/task/{thread}/syscall").split()
    call, position = _CALLS_BY_NUMBER.get(fields[0], ("", 0))
    is_python = program.startswith("python")
    if call == "receive" or (call in ("poll", "select") and process.name in _NETWORK_CLIENTS and not process.children):
        return "socket"
    if call != "sleep" and (not position or fields[position] in _NO_TIMEOUT):
        return "idle" if call in ("futex", "signal", "pause") else "other"
    if call == "poll" and is_python and fields[2] == "0x1":
        return "timed socket"
    # A runtime such as Go's has periodic work of its own, even in a program that only waits for a child or for its
    # input. It waits for the program's timers in epoll.
    has_runtime = len(process.threads) > 1 and not is_python
    return "other" if has_runtime and call != "epoll" and (process.children or process.waits_on_pipe) else "timer"
