"""Removes the reports that a failed command did not replace, so that CI cannot show the PASS of an earlier run.

The command then leaves what it would have left in a fresh checkout. Only swarmsim's own reports are removed, and never
one that is also an input, a baseline or read-only, or to which the user has added. Ctrl-C leaves all reports alone.

The paths are taken from the raw arguments, because a mistake in those ends the command before it has its options.
"""

from __future__ import annotations

import os
import sys
from collections.abc import Iterator
from contextlib import suppress
from itertools import pairwise, takewhile
from typing import Any

from swarmsim.files import find_matching_input
from .output import echo, is_file_name
from .parsing import commands_of
from .replaceable import is_own_report

#: The options for reports that have a verdict. Each is named after its format.
_FLAGS = ("--junit", "--json", "--markdown", "--sarif", "--html")


class EarlierReports:
    """The files that exist, before a command runs, under the names of its reports."""

    def __init__(self, root: Any, arguments: list[str]) -> None:
        self._arguments = list(_split_values(arguments))
        flags = _report_flags(root, arguments)
        own_arguments = takewhile(lambda argument: argument != "--", self._arguments)
        # Of a repeated option, only the last value is used.
        paths = {flag: path for flag, path in pairwise(own_arguments) if flag in flags}
        self._files = [
            (path, flag.removeprefix("--"), _version(path))
            for flag, path in paths.items()
            if is_file_name(path) and os.path.isfile(path)
        ]

    def remove(self) -> None:
        """Remove those that the command has not written."""
        for path, format_name, version in self._files:
            with suppress(OSError):  # the command's own error matters more
                if _version(path) == version and self._is_only_an_output(path) and is_own_report(path, format_name):
                    _remove(path)

    def _is_only_an_output(self, path: str) -> bool:
        """The command may have failed before it read its inputs, so any other argument counts as one too."""
        mentions = sum(os.path.exists(each) and os.path.samefile(each, path) for each in self._arguments)
        return mentions == 1 and find_matching_input(path) is None


def _split_values(arguments: list[str]) -> Iterator[str]:
    """Yield the arguments, with `--json=FILE` as two."""
    for argument in arguments:
        yield from argument.split("=", 1) if argument.startswith("--") else [argument]


def _report_flags(root: Any, arguments: list[str]) -> set[str]:
    """Return the command's options for reports. Only a command that judges has any, and all those have `--junit`."""
    commands = commands_of(root)
    command = commands.get(" ".join(arguments[:2])) or commands.get(" ".join(arguments[:1]))
    if command is None:
        return set()
    flags = {flag for param in command.params for flag in param.opts}
    return flags.intersection(_FLAGS) if "--junit" in flags else set()


def _version(path: str) -> tuple[int, int]:
    status = os.stat(path)
    return status.st_ino, status.st_mtime_ns


def _remove(path: str) -> None:
    if not os.access(path, os.W_OK):
        echo(f"warning: {path} is the report of an earlier run; it is read-only, and stays", file=sys.stderr)
        return
    try:
        os.remove(os.path.realpath(path))  # as when a report is written, a symbolic link is followed and kept
    except OSError:
        os.truncate(path, 0)  # a single file mounted into a container cannot be removed
    echo(f"warning: removed the report of an earlier run from {path}", file=sys.stderr)
