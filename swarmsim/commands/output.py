"""What a command writes: text for a terminal, and files (docs/running.md#output-files).

A command loads its inputs, calls `room_for` once with all its output paths, runs, and then calls `write` for each.
Scenarios are saved with `write_new` or `write_numbered`, which never replace a file.
"""

from __future__ import annotations

import errno
import itertools
import os
import re
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import TextIO

from ..errors import SwarmsimError, from_here, printable
from ..files import Chunks, input_at, is_stream, replace_file
from .replaceable import reason_to_keep


def say(text: object, file: TextIO | None = None) -> None:
    """Print what may hold a user's text: no character of it reaches the terminal that this would obey."""
    print(printable(str(text)), file=file)


def file_name(name: str) -> str:
    """A name as that of a file in one folder, whatever stands in it."""
    return re.sub(r"[^\w.-]+", "-", name).strip(".-")[:100] or "run"


def room_for(*paths: str | None, updated: str | None = None) -> None:
    """Refuse, before the run, output paths that hold anything but an earlier report, are given twice or not writable.

    `updated` is a log or a baseline. The command reads it first, which checks its content.
    """
    seen: dict[object, str] = {}
    for path in (updated, *paths):
        if path is None or is_stream(path):
            continue
        with _writing(path):
            _check_replaceable(path, is_updated=path == updated)
            identity = os.stat(path)[1:3] if os.path.exists(path) else os.path.normcase(os.path.realpath(path))
        if identity in seen:
            also = "" if seen[identity] == path else f" (also as {seen[identity]})"
            raise SwarmsimError(f"{path}: two outputs would be written to this file{also}; give each its own name")
        seen[identity] = path
    for path in seen.values():
        with _writing(path):
            _prepare_folder(os.path.dirname(os.path.realpath(path)))


def room_in(folder: str) -> None:
    """Refuse, before the run, a folder in which no file can be created."""
    with _writing(folder):
        _prepare_folder(folder or os.curdir)


def write(path: str, chunks: Chunks) -> None:
    """Write an output file atomically. An earlier report is replaced; any other file is not."""
    room_for(path)
    with _writing(path):
        replace_file(path, chunks)


def update(path: str, chunks: Chunks) -> None:
    """Like `write`, for the new version of a file that the command has read."""
    room_for(updated=path)
    with _writing(path):
        replace_file(path, chunks)


def room_for_new(path: str, advice: str = "choose another name") -> None:
    """Like `room_for`, for a file that must not exist yet."""
    if os.path.lexists(path) and not is_stream(path):
        raise SwarmsimError(f"{path}: already exists and is not overwritten; {advice}")
    room_for(path)


def write_new(path: str, text: str) -> None:
    """Write a file that must not exist yet."""
    room_for_new(path)
    write(path, [text])


def write_numbered(path: str, text: str) -> str:
    """Write `NAME.yaml`, or `NAME-2.yaml` and so on if that exists with other content. Returns the path used."""
    stem, suffix = os.path.splitext(path)
    names = itertools.chain([path], (f"{stem}-{number}{suffix}" for number in itertools.count(2)))
    name = next(name for name in names if not os.path.lexists(name) or _contains(name, text))
    if not os.path.lexists(name):
        write_new(name, text)
    return name


def _contains(path: str, text: str) -> bool:
    return os.path.isfile(path) and os.access(path, os.R_OK) and Path(path).read_bytes() == text.encode()


@contextmanager
def _writing(path: str) -> Iterator[None]:
    try:
        yield
    except BrokenPipeError:  # the reader has stopped, which has an exit code of its own
        raise
    except OSError as error:
        raise SwarmsimError(f"{path}: cannot be written: {error.strerror}") from None


def _prepare_folder(folder: str) -> None:
    if os.path.isfile(folder):
        raise NotADirectoryError(errno.ENOTDIR, f"{from_here(folder)} is a file, not a folder")
    os.makedirs(folder, exist_ok=True)
    if not os.access(folder, os.W_OK):
        raise PermissionError(errno.EACCES, "Permission denied")


def _check_replaceable(path: str, is_updated: bool) -> None:
    if not path:
        raise SwarmsimError("the name of an output file is empty")
    if os.path.isdir(path) or path.endswith(("/", os.sep)):
        raise IsADirectoryError(errno.EISDIR, "it is a folder")
    try:
        source = input_at(path)
    except (FileNotFoundError, NotADirectoryError):
        return
    if source is not None:
        same = source == "-" or os.path.abspath(source) == os.path.abspath(path)
        what = "an input of this command" if same else f"the same file as the input {from_here(source)}"
        raise SwarmsimError(f"{path}: is {what} and is not overwritten; choose another name for the output")
    reason = reason_to_keep(path, is_updated)
    if reason is not None:
        raise SwarmsimError(f"{path}: {reason}")
    if not os.access(path, os.W_OK):
        raise PermissionError(errno.EACCES, "Permission denied")
