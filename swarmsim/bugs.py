"""Describes a bug in swarmsim in one line. It imports no other swarmsim module, so it works even if they are broken."""

import os
import traceback
from collections.abc import Iterator
from pathlib import Path

PACKAGE = Path(__file__).parent
#: The prefix of swarmsim's source files. The folder name is not enough, because a clone named `swarmsim` may also
#: contain the installed packages.
SOURCE_PREFIX = f"{PACKAGE}{os.sep}"


def describe_bug(error: BaseException) -> str:
    """Return the exception's type and message, and the last line of swarmsim's code in its traceback."""
    frames = [frame for each in _error_and_originals(error) for frame in traceback.extract_tb(each.__traceback__)]
    frames = [frame for frame in frames if frame.filename.startswith(SOURCE_PREFIX)]
    location = ""
    if frames:
        location = f" at {Path(frames[-1].filename).relative_to(PACKAGE.parent).as_posix()}:{frames[-1].lineno}"
    text = str(error).split("\n")[0]
    return f"{type(error).__name__}{f': {text}' if text else ''}{location}"


def _error_and_originals(error: BaseException) -> Iterator[BaseException]:
    """Yield the error, followed by the chain of exceptions that it was copied from.

    SimPy copies an exception that escapes from a process, and only the original has the right traceback. The chain ends
    at an exception with another type or other arguments, because that one was raised elsewhere.
    """
    current: BaseException | None = error
    while current is not None and (type(current), current.args) == (type(error), error.args):
        yield current
        current = current.__cause__ or current.__context__
