"""Starts a stand-in, and gives it the original program that it hides on PATH: GNU's, BusyBox's or BSD's."""

from __future__ import annotations

import _signal as signal  # type: ignore[import-not-found]
import os
import sys

from . import swarmsim_clock as clock

TYPE_CHECKING = False  # avoids importing `typing` at every startup
if TYPE_CHECKING:
    from collections.abc import Callable
    from typing import NoReturn


class Original:
    """The next program on PATH that has the stand-in's name."""

    def __init__(self, name: str) -> None:
        folders = os.environ.get("PATH", os.defpath).split(os.pathsep)
        paths = [os.path.join(folder, name) for folder in folders if not os.path.exists(f"{folder}/.swarmsim")]
        self.name = name
        #: None if there is no such program, as for `timeout` on macOS.
        self.path = next((path for path in paths if os.path.isfile(path) and os.access(path, os.X_OK)), None)

    def output(self, *args: str) -> tuple[bool, str]:
        """Run the program without translated messages. Return whether it succeeded, and its output and errors."""
        assert self.path is not None, "no original"
        reader, writer = os.pipe()
        outputs = [(os.POSIX_SPAWN_DUP2, writer, 1), (os.POSIX_SPAWN_DUP2, writer, 2)]
        pid = os.posix_spawn(self.path, [self.name, *args], {**os.environ, "LC_ALL": "C"}, file_actions=outputs)
        os.close(writer)
        with open(reader, "rb") as pipe:
            text = pipe.read().decode(errors="replace")
        return os.waitpid(pid, 0)[1] == 0, text

    def is_gnu(self) -> bool:
        """BusyBox and BSD have no `--version`. A missing program is replaced with GNU's behavior."""
        return self.path is None or self.output("--version")[0]

    def run(self, *args: str) -> NoReturn:
        if self.path is None:
            sys.exit(f"{self.name}: swarmsim cannot handle these arguments, and there is no other {self.name} on PATH")
        os.execve(self.path, [self.name, *args], inherited_environ())


def inherited_environ() -> dict[bytes, bytes]:
    """Return the environment that this process was started with. Python may have set LC_CTYPE since."""
    try:
        with open("/proc/self/environ", "rb") as file:
            return dict(entry.split(b"=", 1) for entry in file.read().split(b"\0") if b"=" in entry[1:])
    except OSError:
        return dict(os.environb)


class Arguments:
    """A command line, split as `getopt_long` does. Unknown options are kept, for the original to refuse.

    `with_value` has the letters of the options that need a value, and `names` has the letters of the long options.
    """

    def __init__(self, args: list[str], with_value: str, names: dict[str, str], options_first: bool = False) -> None:
        #: The last value of each option, by its letter.
        self.options: dict[str, str] = {}
        #: The index of the argument that follows each option.
        self.ends: dict[str, int] = {}
        self.operands: list[str] = []
        self.is_complete = True  # False if the last option lacks its value
        rest = list(args)
        while rest:
            arg = rest.pop(0)
            if arg == "--":
                break
            if arg == "-" or not arg.startswith("-"):
                self.operands.append(arg)
                if options_first:
                    break
                continue
            for letter, value in _split_option(arg, with_value, names):
                if value is None and letter in with_value:
                    self.is_complete = bool(rest)
                    value = rest.pop(0) if rest else None
                self.options[letter], self.ends[letter] = value or "", len(args) - len(rest)
        self.operands += rest


def _split_option(arg: str, with_value: str, names: dict[str, str]) -> list[tuple[str, str | None]]:
    """Return the letter of each option in an argument such as `-ud@0` or `--date=@0`, and its attached value."""
    if arg.startswith("--"):
        prefix, equals, value = arg[2:].partition("=")
        letters = [letter for name, letter in names.items() if name.startswith(prefix)]
        return [(letters[0] if len(letters) == 1 else arg, value if equals else None)]
    options: list[tuple[str, str | None]] = []
    for index, letter in enumerate(arg[1:], start=2):
        if letter in with_value or letter == "I":  # `date -I` has an optional value, which must be attached
            return [*options, (letter, arg[index:] or None)]
        options.append((letter, None))
    return options


def start(stand_in: Callable[[Original, list[str]], int], socket: str) -> None:
    clock.SOCKET = socket  # the command may have emptied its environment
    for number in (signal.SIGPIPE, signal.SIGXFSZ):  # Python ignores these, and children would inherit that
        signal.signal(number, signal.SIG_DFL)
    if signal.getsignal(signal.SIGINT) is signal.default_int_handler:
        signal.signal(signal.SIGINT, signal.SIG_DFL)
    os._exit(stand_in(Original(stand_in.__name__), sys.argv[1:]))
