"""Keeps the command that the user typed, so that an error can show it with the options that it lacks."""

from collections.abc import Collection, Sequence
from contextvars import ContextVar
from itertools import pairwise

from swarmsim.text import shell_join
from .overrides import printable_variable

#: The words after `swarmsim`. There are none if swarmsim is called from Python.
typed_arguments: ContextVar[Sequence[str]] = ContextVar("typed_arguments", default=())


def typed_command_with(options: Sequence[str], shown: Collection[str]) -> str:
    """Return the typed command with more options. Only the variables in `shown` keep their values."""
    arguments = list(typed_arguments.get())
    end = arguments.index("--") if "--" in arguments else len(arguments)
    split = ["swarmsim"]
    for argument in [*arguments[:end], *options]:
        split += argument.split("=", 1) if argument.startswith(("--env=", "--from-env=", "--set=")) else [argument]
    printable = [_printable(flag, word, shown) for flag, word in pairwise(split)]
    return shell_join(["swarmsim", *printable, *arguments[end:]])


def _printable(flag: str, value: str, shown: Collection[str]) -> str:
    from .settings import Setting

    if flag == "--set" and "=" in value:
        return "=".join(Setting.parse(value).printable(shown))
    return printable_variable(value, shown) if flag in ("--env", "--from-env") else value
