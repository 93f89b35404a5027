"""The user's files: which ones a command has read, and how one is replaced without ever being half written.

Every reader of user input calls `note_input`, so `commands/output.py` can refuse to write over any of them.
"""

from __future__ import annotations

import errno
import os
import shutil
import sys
from collections.abc import Iterable, Iterator
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from pathlib import Path
from typing import BinaryIO

#: Content to write: text is encoded as UTF-8.
Chunks = Iterable[str | bytes]

_inputs: ContextVar[dict[str, None] | None] = ContextVar("inputs", default=None)


@contextmanager
def tracking_inputs() -> Iterator[None]:
    """Remember the files that are read inside the block, which is one command."""
    token = _inputs.set({})
    try:
        yield
    finally:
        _inputs.reset(token)


def note_input(path: str | os.PathLike[str]) -> None:
    """Record that the running command reads this file."""
    inputs = _inputs.get()
    if inputs is not None:
        inputs[os.fspath(path)] = None


def input_at(path: str) -> str | None:
    """The input that is the same file as `path`, under any name. Imported modules count, so components do."""
    modules = (getattr(module, "__dict__", {}).get("__file__") for module in list(sys.modules.values()))
    wanted = os.stat(path)
    for name in (*(_inputs.get() or ()), *modules):
        with suppress(OSError, ValueError, TypeError):
            if os.path.samestat(wanted, os.fstat(0) if name == "-" else os.stat(name or "")):
                return name
    return None


def is_stream(path: str | os.PathLike[str]) -> bool:
    """Whether `path` is a pipe, a device or an open descriptor. These are written to and never replaced."""
    if not os.path.exists(path) or os.path.isdir(path):
        return False
    return not os.path.isfile(path) or os.path.abspath(path).startswith(_DESCRIPTORS)


_DESCRIPTORS = ("/dev/stdout", "/dev/stderr", "/dev/fd/", "/proc/self/fd/")


def replace_file(path: str | os.PathLike[str], chunks: Chunks) -> None:
    """Write a file atomically: after an error or Ctrl-C, the earlier content is still there.

    A symbolic link is followed, and the permissions of an existing file are kept.
    """
    if is_stream(path):
        sys.stdout.flush()
        with _open_stream(path) as out:
            _write(out, chunks)
        return
    target = Path(os.path.realpath(path))
    temporary = target.with_name(f".swarmsim-{os.urandom(6).hex()}.tmp")
    try:
        with open(temporary, "xb") as out:
            with suppress(OSError):  # there is no earlier file, or the file system has no permissions
                shutil.copymode(target, temporary)
            _write(out, chunks)
            out.flush()
            os.fsync(out.fileno())
        try:
            os.replace(temporary, target)
        except OSError as error:
            if error.errno != errno.EBUSY:
                raise
            shutil.copyfile(temporary, target)  # a single file mounted into a container cannot be renamed over
    finally:
        temporary.unlink(missing_ok=True)


def _open_stream(path: str | os.PathLike[str]) -> BinaryIO:
    """Reuse stdout or stderr: opened again, a redirected file would be overwritten by what is printed next."""
    for descriptor in (1, 2):
        with suppress(OSError):
            if os.path.samestat(os.stat(path), os.fstat(descriptor)):
                return open(descriptor, "wb", closefd=False)
    return open(path, "ab")


def _write(out: BinaryIO, chunks: Chunks) -> None:
    out.writelines(chunk if isinstance(chunk, bytes) else chunk.encode("utf-8", "backslashreplace") for chunk in chunks)


__all__ = ["Chunks", "input_at", "is_stream", "note_input", "replace_file", "tracking_inputs"]
