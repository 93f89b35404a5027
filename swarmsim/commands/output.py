"""What a command writes: text for a terminal, and files (docs/running.md#output-files).

A command loads its inputs, calls `room_for` once with all its output paths, runs, and then calls `write` for each.
Scenarios are saved with `write_new` or `write_numbered`, which never replace a file.
"""

from __future__ import annotations

import errno
import itertools
import json
import os
import re
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import TextIO

from ..errors import SwarmsimError, from_here, printable
from ..files import Chunks, encoding_of, input_at, is_stream, output_kind, replace_file


def say(text: object, file: TextIO | None = None) -> None:
    """Print what may hold a user's text: no character of it reaches the terminal that this would obey."""
    print(printable(str(text)), file=file)


def file_name(name: str) -> str:
    """A name as that of a file in one folder, whatever stands in it."""
    return re.sub(r"[^\w.-]+", "-", name).strip(".-")[:100] or "run"


def room_for(*paths: str | None) -> None:
    """Refuse, before the run, output paths that are inputs, YAML files, given twice or not writable."""
    seen: dict[object, str] = {}
    for path in paths:
        if path is None or is_stream(path):
            continue
        with _writing(path):
            _check_replaceable(path)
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
    """Write an output file atomically. An earlier report is replaced; an input or a YAML file is not."""
    room_for(path)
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


def _check_replaceable(path: str) -> None:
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
    if _is_yaml(path):
        raise SwarmsimError(f"{path}: is a YAML file and is not overwritten; is the name of the output file missing?")
    if path.endswith(".py") and os.path.getsize(path):  # a component may import it later, or may have failed to
        raise SwarmsimError(f"{path}: is a Python file and is not overwritten; choose another name for the output")
    if not os.access(path, os.W_OK):
        raise PermissionError(errno.EACCES, "Permission denied")


#: Top-level keys that identify a scenario, a stack file or a file for `--nodes`, whatever the file is called.
_KEYS = ("cluster", "services", "managers")


def _is_yaml(path: str) -> bool:
    """Whether an existing file holds the user's YAML. An earlier report does not, even if it is named `*.yaml`."""
    with open(path, "rb") as stream:
        data = stream.read(1 << 22)
    text = data.decode(encoding_of(data), "replace").lstrip()
    if not text or output_kind(text):
        return False
    is_named_yaml = any(name.lower().endswith((".yaml", ".yml")) for name in (path, os.path.realpath(path)))
    try:
        first, _ = json.JSONDecoder().raw_decode(text)
    except (ValueError, RecursionError):
        first = None
    if isinstance(first, dict):  # JSON is also YAML, but only a report has `seeds`
        return "seeds" not in first and (is_named_yaml or any(key in first for key in _KEYS))
    return is_named_yaml or re.search(rf"^({'|'.join(_KEYS)}):", text, re.MULTILINE) is not None
