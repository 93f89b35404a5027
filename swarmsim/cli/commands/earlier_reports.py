"""Removes the reports that a failed command did not replace, so that CI cannot show the PASS of an earlier run.

A command removes only a report that it wrote itself and that nobody has edited (`checksums.py`), and never one that is
also an input, is read-only, or is behind a symbolic link. A mistake in the arguments and Ctrl-C leave all files alone.
"""

import os
import sys
from collections.abc import Iterator
from contextlib import suppress
from itertools import pairwise, takewhile
from typing import Any

from swarmsim.files import find_matching_input
from .checksums import ENDINGS, is_unedited_report
from .output import echo, is_file_name
from .parsing import commands_of


class EarlierReports:
    """The files that exist, before a command runs, under the names of its reports."""

    def __init__(self, root: Any, arguments: list[str]) -> None:
        self._arguments = list(_split_values(arguments))
        self.command = _judging_command(root, arguments)
        own_arguments = takewhile(lambda argument: argument != "--", self._arguments)
        # Each option is named after its format. Of a repeated option, only the last value is used.
        paths = {flag[2:]: path for flag, path in pairwise(own_arguments) if flag.startswith("--")}
        self._files = [
            (path, format_name, _version(path))
            for format_name, path in paths.items()
            if format_name in ENDINGS and is_file_name(path) and os.path.isfile(path)
        ]

    def remove(self) -> None:
        """Remove those that the command has not written."""
        for path, format_name, version in self._files:
            with suppress(OSError):  # the command's own error matters more
                if not (self.command and _version(path) == version and self._is_only_an_output(path)):
                    continue
                if is_unedited_report(path, self.command, format_name):
                    _remove(path)
                else:
                    echo(f"warning: {path} is not from this run; it may have been edited, and stays", file=sys.stderr)

    def _is_only_an_output(self, path: str) -> bool:
        """The command may have failed before it read its inputs, so any other argument counts as one too."""
        mentions = sum(os.path.exists(each) and os.path.samefile(each, path) for each in self._arguments)
        return mentions == 1 and find_matching_input(path) is None


def _split_values(arguments: list[str]) -> Iterator[str]:
    """Yield the arguments, with `--json=FILE` as two."""
    for argument in arguments:
        yield from argument.split("=", 1) if argument.startswith("--") else [argument]


def _judging_command(root: Any, arguments: list[str]) -> str:
    """Return the name of the command if its reports have a verdict, or else "". All those commands have `--junit`."""
    for name, command in commands_of(root).items():
        if name.split() in (arguments[:1], arguments[:2]) and any("--junit" in param.opts for param in command.params):
            return name
    return ""


def _version(path: str) -> tuple[int, int]:
    status = os.stat(path)
    return status.st_ino, status.st_mtime_ns


def _remove(path: str) -> None:
    is_linked = os.path.realpath(path) != os.path.abspath(path)
    if is_linked or not os.access(path, os.W_OK):
        reason = "behind a symbolic link" if is_linked else "read-only"
        echo(f"warning: {path} is the report of an earlier run; it is {reason}, and stays", file=sys.stderr)
        return
    try:
        os.remove(path)
    except OSError:
        os.truncate(path, 0)  # a single file mounted into a container cannot be removed
    echo(f"warning: removed the report of an earlier run from {path}", file=sys.stderr)
