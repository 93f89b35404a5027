"""Implements `sleep` and `timeout` on simulated time. Anything wrong is left to the original, which reports it."""

from __future__ import annotations

import _signal as signal  # type: ignore[import-not-found]
import _thread
import errno
import os
import sys

from . import swarmsim_clock as clock
from .swarmsim_original import Arguments, Original, inherited_environ

_UNITS = {"s": 1, "m": 60, "h": 3600, "d": 86_400}
_TIMEOUT_OPTIONS = {"signal": "s", "kill-after": "k", "preserve-status": "p", "foreground": "f", "verbose": "v"}


def _plain_seconds(text: str) -> float:
    """Parse a duration that every `sleep` and `timeout` accepts, such as `1.5m`."""
    number, unit = (text[:-1], _UNITS[text[-1]]) if text[-1:] in _UNITS else (text, 1)
    if number.strip("0123456789."):
        raise ValueError(text)
    return float(number) * unit


def _gnu_seconds(text: str) -> float:
    """Parse a duration as GNU coreutils do: any number that C's `strtod` reads, and a unit."""
    is_hex = "x" in text.lower()
    has_unit = text[-1:] in _UNITS and not (is_hex and text[-1] == "d" and "p" not in text.lower())
    number = text[:-1] if has_unit else text
    seconds = float.fromhex(number) if is_hex else float(number)
    if not seconds >= 0 or "_" in number or number != number.rstrip() or not number.isascii():
        raise ValueError(text)
    return seconds * (_UNITS[text[-1]] if has_unit else 1)


def sleep(original: Original, args: list[str]) -> int:
    try:
        clock.wait(_sleep_seconds(original, args))
    except (ValueError, ConnectionError):
        original.run(*args)
    return 0


def swarmsim_no_input(_: Original, args: list[str]) -> int:
    """Succeed if nothing arrives on standard input for a number of seconds. See read.bash."""
    import select

    timer = clock.ask("sleep", _gnu_seconds(args[0]))[0]
    return int(0 in select.select([0, timer.fileno()], [], [])[0])


def _sleep_seconds(original: Original, args: list[str]) -> float:
    try:
        return sum(map(_plain_seconds, args or [""]))
    except ValueError:
        if not original.is_gnu():
            if args[:1] in (["inf"], ["infinity"], ["INF"]):
                return clock.MAX_SECONDS
            raise
    parsed = Arguments(args, "", {})
    if parsed.options or not parsed.operands:
        raise ValueError("wrong usage")
    return sum(map(_gnu_seconds, parsed.operands))


def timeout(original: Original, args: list[str]) -> int:
    parsed, is_gnu = Arguments(args, "sk", _TIMEOUT_OPTIONS, options_first=True), original.is_gnu()
    options = parsed.options
    try:
        duration, program, *arguments = parsed.operands
        given = args[: max(parsed.ends.values(), default=0)]
        if is_gnu:
            # The options depend on the version, so the original checks them. It stops at `--version`.
            is_refused = bool(given and original.path) and not original.output(*given, "--version")[0]
            limit, grace = _gnu_seconds(duration), _gnu_seconds(options.get("k", "0"))
        else:
            is_refused = any(arg.startswith("--") for arg in given) or not set(options) <= set("sk")
            limit, grace = max(int(_plain_seconds(duration)), 1), int(options.get("k", "0"))
        if is_refused or set(options) - set(_TIMEOUT_OPTIONS.values()) or grace < 0:
            raise ValueError("wrong usage")
        supervisor = _Supervisor(program, _signal_number(options.get("s", "TERM"), is_gnu), grace)
        supervisor.is_verbose, supervisor.signals_group = "v" in options, is_gnu and "f" not in options
        status = supervisor.run(arguments, limit)
    except (ValueError, ConnectionError):
        original.run(*args)
    except OSError as error:
        if original.path:
            original.run(*args)
        print(f"timeout: failed to run command '{program}': {error.strerror}", file=sys.stderr)
        return 127 if isinstance(error, FileNotFoundError) else 126
    # BusyBox's `timeout` becomes the program, so it never has a status of its own.
    timed_out = is_gnu and supervisor.timed_out
    if status < 0 and not timed_out:
        _die_of(-status)
    if timed_out and "p" not in options and status != -signal.SIGKILL:
        return 124
    return status if status >= 0 else 128 - status


def _signal_names() -> dict[str, int]:
    names = {name[3:]: number for name, number in vars(signal).items() if name[:3] == "SIG" and name[3] != "_"}
    if "RTMIN" in names:
        for offset in range(1, names["RTMAX"] - names["RTMIN"]):
            names |= {f"RTMIN+{offset}": names["RTMIN"] + offset, f"RTMAX-{offset}": names["RTMAX"] - offset}
    return {"EXIT": 0, **names}


def _signal_number(text: str, is_gnu: bool) -> int:
    name = text.upper().removeprefix("SIG")
    number = int(name) if name.isdigit() else _signal_names().get(name, signal.NSIG)
    if is_gnu and name.isdigit():
        number &= 0xFF if number >= 0xFF else 0x7F  # GNU also takes an exit code, such as 137 for KILL
    if number >= signal.NSIG or (name.startswith("RT") and not is_gnu):
        raise ValueError(text)
    return number


def _die_of(number: int) -> None:
    """End in the same way as the program, because a shell treats a signal differently from an exit code."""
    import resource

    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
    if number != signal.SIGKILL:
        signal.signal(number, signal.SIG_DFL)
    signal.pthread_sigmask(signal.SIG_UNBLOCK, [number])
    os.kill(os.getpid(), number)


class _Supervisor:
    """Runs the program of a `timeout`, and sends it signals. As in GNU's, SIGALRM means that a limit is reached."""

    def __init__(self, program: str, limit_signal: int, grace: float) -> None:
        self.program, self.limit_signal = program, limit_signal
        #: The time from the first signal to SIGKILL. It is 0 if there is none, or if its timer has been started.
        self.grace = grace
        self.is_verbose = self.signals_group = self.timed_out = False

    def run(self, arguments: list[str], limit: float) -> int:
        """Return the program's exit code, or the negative number of the signal that ended it."""
        awaited = {signal.SIGALRM, signal.SIGCHLD, signal.SIGINT, signal.SIGQUIT, signal.SIGHUP, signal.SIGTERM}
        awaited |= {self.limit_signal} - {0, signal.SIGKILL, signal.SIGSTOP}
        terminal_signals = signal.SIGTTIN, signal.SIGTTOU
        if self.signals_group and os.getpgrp() != os.getpid():
            os.setpgid(0, 0)
        mask = signal.pthread_sigmask(signal.SIG_BLOCK, awaited)
        try:
            for number in terminal_signals:
                signal.signal(number, signal.SIG_IGN)
            for number in awaited:
                signal.signal(number, lambda *_: None)  # an ignored signal might never reach `sigwait`
            if limit:
                _start_timer(limit)
            child = _spawn([self.program, *arguments], setsigmask=mask, setsigdef=terminal_signals)
        except OSError:
            signal.pthread_sigmask(signal.SIG_SETMASK, mask)
            raise
        while not (ended := os.waitpid(child, os.WNOHANG))[0]:
            if (number := signal.sigwait(awaited)) != signal.SIGCHLD:
                self._on_signal(child, number)
        return os.waitstatus_to_exitcode(ended[1])

    def _on_signal(self, child: int, number: int) -> None:
        if number == signal.SIGALRM:
            self.timed_out, number = True, self.limit_signal
        if self.grace:
            _start_timer(self.grace)
            self.grace, self.limit_signal = 0, signal.SIGKILL
        if self.is_verbose:
            name = next((name for name, value in _signal_names().items() if value == number), number)
            print(f"timeout: sending signal {name} to command {_quoted(self.program)}", file=sys.stderr, flush=True)
        os.kill(child, number)
        if self.signals_group:
            os.kill(0, number)
            if number in signal.sigpending():
                signal.sigwait([number])  # this process is in the group too
            os.kill(child, signal.SIGCONT)
            os.kill(0, signal.SIGCONT)


def _quoted(name: str) -> str:
    environ = inherited_environ()
    locale = environ.get(b"LC_ALL") or environ.get(b"LC_CTYPE") or environ.get(b"LANG", b"")
    return f"\u2018{name}\u2019" if b"utf" in locale.lower() else f"'{name}'"


def _start_timer(seconds: float) -> None:
    timer, _ = clock.ask("limit", seconds)

    def ring() -> None:
        timer.recv(1)
        os.kill(os.getpid(), signal.SIGALRM)

    _thread.start_new_thread(ring, ())


def _spawn(command: list[str], **signals: object) -> int:
    """Start a program as C's `execvp` does, which gives a file without a `#!` line to the shell."""
    environ = inherited_environ()
    try:
        return os.posix_spawnp(command[0], command, environ, **signals)  # type: ignore[arg-type]
    except OSError as error:
        if error.errno != errno.ENOEXEC:
            raise
    import shutil

    script = shutil.which(command[0]) or command[0]
    return os.posix_spawn("/bin/sh", ["/bin/sh", script, *command[1:]], environ, **signals)  # type: ignore[arg-type]
