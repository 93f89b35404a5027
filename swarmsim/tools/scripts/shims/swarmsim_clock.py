"""Implements `sleep`, `timeout` and `date` on simulated time. Each call starts Python, so imports are minimal."""

from __future__ import annotations

import _signal as signal  # type: ignore[import-not-found]
import _socket
import _thread
import os
import sys
import time

UNITS = {"s": 1, "m": 60, "h": 3600, "d": 86_400}
#: The longest wait in seconds, which is also used for `sleep infinity`.
MAX_SECONDS = 1e9
SOCKET = os.path.join(os.environ.get("SWARMSIM_SOCKET_DIR", ""), ".clock")
_DATE_OPTIONS = ["date=", "utc", "universal", "rfc-email"]
_real_now = time.time_ns


def ask(kind: str, seconds: float = 0) -> tuple[_socket.socket, int]:
    """Return a connection that the server closes after `seconds`, and the current time in nanoseconds since 1970."""
    connection = _socket.socket(_socket.AF_UNIX)
    try:
        connection.settimeout(None)
        connection.connect(SOCKET)
        connection.sendall(f"{kind} {int(min(seconds, MAX_SECONDS) * 1e6 + 0.999)}\n".encode())
        return connection, int(connection.recv(64))
    except (OSError, ValueError):
        connection.close()
        raise ConnectionError("the simulated clock has stopped") from None


def now() -> int:
    try:
        connection, nanos = ask("now")
    except ConnectionError:
        return _real_now()
    connection.close()
    return nanos


def wait(seconds: float) -> None:
    connection, _ = ask("sleep", seconds)
    try:
        connection.recv(1)
    finally:
        connection.close()


def _parse_seconds(text: str) -> float:
    seconds = float(text[:-1]) * UNITS[text[-1]] if text[-1:] in UNITS else float(text)
    if not seconds >= 0:
        raise ValueError(text)
    return seconds


def _find_real_program(name: str) -> str:
    """Return the path of the program that this shim shadows."""
    for folder in os.get_exec_path():
        path = os.path.join(folder, name)
        if os.access(path, os.X_OK) and not os.path.exists(os.path.join(folder, ".swarmsim")):
            return path
    sys.exit(f"{name}: command not found")


def sleep(args: list[str]) -> int:
    durations = [_parse_seconds(arg) for arg in args if arg != "--"]
    if not durations:
        raise ValueError("no duration")
    wait(sum(durations))
    return 0


def timeout(args: list[str]) -> int:
    """Run a program with a time limit, like `timeout` in GNU coreutils."""
    import getopt
    from signal import Signals

    long_options = ["signal=", "kill-after=", "preserve-status", "foreground", "verbose"]
    try:
        flags, (duration, program, *arguments) = getopt.getopt(args, "s:k:pfv", long_options)
        options = {flag.lstrip("-")[0]: value for flag, value in flags}  # `--signal` and `-s` both become `s`
        name = options.get("s", "TERM").upper()
        first_signal = Signals(int(name)) if name.isdigit() else Signals[name if name[:3] == "SIG" else f"SIG{name}"]
    except (getopt.GetoptError, KeyError):
        raise ValueError("unknown option") from None
    limit, grace = _parse_seconds(duration), _parse_seconds(options.get("k", "0"))
    timer = ask("limit", limit)[0] if limit else None
    try:
        group_option = {} if "f" in options else {"setpgroup": 0}
        child = os.posix_spawnp(program, [program, *arguments], os.environ, **group_option)  # type: ignore[arg-type]
    except OSError as error:
        print(f"timeout: failed to run command '{program}': {error.strerror}", file=sys.stderr)
        return 127 if isinstance(error, FileNotFoundError) else 126
    sent_signals: list[int] = []

    def send(number: int, *_: object) -> None:
        try:  # noqa: SIM105
            os.kill(-child if group_option else child, number)
        except OSError:  # the child has just exited
            pass

    def watch(timer: _socket.socket) -> None:
        timer.recv(1)
        sent_signals.append(first_signal)
        send(first_signal)
        if grace:
            ask("limit", grace)[0].recv(1)
            sent_signals.append(signal.SIGKILL)
            send(signal.SIGKILL)

    for number in (signal.SIGTERM, signal.SIGINT, signal.SIGHUP, signal.SIGQUIT):
        signal.signal(number, send)
    if timer is not None:
        _thread.start_new_thread(watch, (timer,))
    code = os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])
    if sent_signals and "p" not in options and signal.SIGKILL not in sent_signals:
        return 124  # the exit code of `timeout` when the limit is reached
    return code if code >= 0 else 128 - code


def date(args: list[str]) -> int:
    """Run the real `date` on the simulated time. Raise `ValueError` if the arguments ask for a fixed time instead."""
    real, nanos = _find_real_program("date"), now()
    if sys.platform != "linux":
        if any(arg.startswith(("-r", "-f")) for arg in args):
            raise ValueError("another time")
        os.execv(real, ["date", "-r", str(nanos // 10**9), *args])
    import getopt

    try:
        flags, formats = getopt.gnu_getopt([arg for arg in args if not _is_format(arg)], "uRd:", _DATE_OPTIONS)
    except getopt.GetoptError:
        raise ValueError("another time") from None
    other_flags = [flag for flag, _ in flags if flag not in ("-d", "--date")]
    # Only the last `-d` counts.
    for text in [value for flag, value in flags if flag in ("-d", "--date")][-1:]:
        import subprocess

        # Detect a relative time, such as `5 minutes ago`, by evaluating it twice: only then do the results differ.
        before, command = _real_now(), [real, *other_flags, "-d", text, "+%s%N"]
        first, second = (int(subprocess.run(command, capture_output=True, check=False).stdout) for _ in range(2))
        if first == second:
            raise ValueError("another time")
        evaluated_at = (before + _real_now()) // 2
        nanos += round((first - evaluated_at) / 1e9) * 10**9  # the offset from now, in whole seconds
    at = f"@{nanos // 10**9}.{nanos % 10**9:09d}"
    os.execv(real, ["date", "-d", at, *other_flags, *filter(_is_format, args), *formats])


def _is_format(arg: str) -> bool:
    return arg.startswith(("-I", "-uI", "--iso-8601", "--rfc-3339"))


def main() -> None:
    """Run the shim named in `argv`. Unsupported arguments go to the real program, which also reports usage errors."""
    name, *args = sys.argv[1:]
    for number in (signal.SIGPIPE, signal.SIGXFSZ):  # Python ignores these, and children would inherit that
        signal.signal(number, signal.SIG_DFL)
    if signal.getsignal(signal.SIGINT) is signal.default_int_handler:
        signal.signal(signal.SIGINT, signal.SIG_DFL)
    try:
        os._exit({"sleep": sleep, "timeout": timeout, "date": date}[name](args))
    except (ValueError, ConnectionError):
        os.execv(_find_real_program(name), [name, *args])
