"""Reads users' files within a size limit, tracks them, recognizes swarmsim's outputs, and replaces files atomically.

All code that reads user input calls `note_input`, so that `cli/commands/output.py` can refuse to overwrite an input.
"""

import codecs
import errno
import itertools
import os
import re
import shutil
import sys
import zlib
from collections.abc import Collection, Iterable, Iterator
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from functools import partial
from pathlib import Path
from typing import IO, AnyStr, BinaryIO

#: Content to write: text is encoded as UTF-8.
Chunks = Iterable[str | bytes]

#: The size limit of a file that people write, such as a scenario or a lab solution, and that of other files.
MAX_SOURCE_BYTES, MAX_REPORT_BYTES = 1 << 20, 64 << 20
#: The limit of a line in a trace or a log. These files grow with the job, so they can have any number of lines.
MAX_LINE_LENGTH = 16 << 20
_GZIP_FORMAT = 16 + zlib.MAX_WBITS

#: The paths read so far, for each open `tracking_inputs` block.
_trackers: ContextVar[tuple[dict[str, None], ...]] = ContextVar("trackers", default=())


def is_yaml(name: str) -> bool:
    return name.lower().endswith((".yaml", ".yml"))


@contextmanager
def tracking_inputs() -> Iterator[Collection[str]]:
    """Collect the paths that are read inside the block, in order. Each command is one block, and blocks may nest."""
    paths: dict[str, None] = {}
    token = _trackers.set((*_trackers.get(), paths))
    try:
        yield paths.keys()
    finally:
        _trackers.reset(token)


def note_input(path: str | os.PathLike[str]) -> None:
    """Record that the current command reads this file. The file need not exist, and `-` means standard input."""
    for paths in _trackers.get():
        paths[os.fspath(path)] = None


def find_matching_input(path: str) -> str | None:
    """Return the name of the input that is the same file as `path`, or None.

    Imported modules count as inputs, which protects the source files of users' components. A symbolic or hard link to
    an input counts as that input.
    """
    modules = (getattr(module, "__dict__", {}).get("__file__") for module in list(sys.modules.values()))
    target_stat = os.stat(path)
    for name in itertools.chain(*_trackers.get(), modules):
        with suppress(OSError, ValueError, TypeError):
            if os.path.samestat(target_stat, os.fstat(0) if name == "-" else os.stat(name or "")):
                return str(name)
    return None


class FileTooLarge(OSError):
    def __str__(self) -> str:
        return f"{self.filename}: {self.strerror}"


def read_start(path: str | os.PathLike[str], size: int) -> bytes:
    """Return the first `size` bytes of a file, or all of a shorter one."""
    with open(path, "rb") as stream:
        return stream.read(size)


def read_bytes(path: str | os.PathLike[str], limit: int = MAX_REPORT_BYTES) -> bytes:
    """Return the content of a file. Like any other reason why it cannot be read, too large a size is an `OSError`."""
    data = read_start(path, limit + 1)
    if len(data) > limit:
        raise FileTooLarge(errno.EFBIG, f"it is larger than the limit of {limit >> 20} MiB", os.fspath(path))
    return data


def limited_lines[AnyStr: (bytes, str)](stream: IO[AnyStr]) -> Iterator[AnyStr]:
    """Yield the lines of an open file. Raise `OSError` for a line that is too long, or for endless empty lines."""
    number = last_with_text = 0
    while line := stream.readline(MAX_LINE_LENGTH + 1):
        number += 1
        if len(line) > MAX_LINE_LENGTH:
            raise OSError(errno.EFBIG, f"line {number} is longer than the limit of {MAX_LINE_LENGTH >> 20} MiB")
        if not line.isspace():
            last_with_text = number
        elif number - last_with_text > 100_000:
            raise OSError(errno.EFBIG, f"more than 100,000 lines are empty, from line {last_with_text + 1} on")
        yield line


def has_content(path: str | os.PathLike[str], content: bytes) -> bool:
    return os.path.isfile(path) and os.access(path, os.R_OK) and read_start(path, len(content) + 1) == content


def encoding_of(start: bytes) -> str:
    """Return the encoding of a text file that starts with these bytes. PowerShell redirects output as UTF-16."""
    return "utf-16" if start.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)) else "utf-8-sig"


class UndecodableText(ValueError):
    def __init__(self, error: UnicodeDecodeError) -> None:
        super().__init__(f"not {'UTF-8' if error.encoding == 'utf-8' else 'valid UTF-16'} text; save it as UTF-8")
        self.line = error.object[: error.start].decode(error.encoding).count("\n") + 1


def decode_text(data: bytes, errors: str = "strict") -> str:
    """Return the text of a user's file, without its byte order mark. Raise `UndecodableText` if `errors` is strict."""
    try:
        return data.decode(encoding_of(data), errors)
    except UnicodeDecodeError as error:
        raise UndecodableText(error) from None


#: The kinds of files that swarmsim writes, other than scenarios, with their descriptions for error messages.
OUTPUT_KINDS = {
    "trace": "a trace written by --trace",
    "recording": "a recording written by --record",
    "log": "a log written by --log",
    "baseline": "a baseline written by test --baseline",
    "markup": "an HTML, XML or SVG file",
}
#: How each kind of file starts, in all releases. A trace starts with an object that has `at`, `ev` and `cause` in any
#: order (the three lookaheads), or with a truncated first event.
_START_PATTERNS = {
    "trace": r'\[?\s*\{(?=[^{}]*"at": ?"?\d)(?=[^{}]*"ev": ?"[A-Z])(?=[^{}]*"cause": ?"?\d)'
    r'|\{"at":0,"cause":(0,"elec|0?,?$)',
    "recording": r'\{"t": ?[\d.e-]+, ?"ev": ?"(start", ?"scenario|mark", ?"what|node", ?"node|service", ?"svc)"',
    "log": r'\{[^\n]*("draws": ?\d+, ?"explored": ?[n{]|"log": ?"[a-z]+", ?"(subject|swarmsim|inputs)")',
    "baseline": r'\{\s*"seconds short":',
    "markup": r"<[?!A-Za-z]",
}


def output_kind(text: str) -> str | None:
    """Return the key in `OUTPUT_KINDS` for a file that starts with `text`, or None if it is not such a file."""
    start = text[:4096].lstrip()
    return next((kind for kind, pattern in _START_PATTERNS.items() if re.match(pattern, start)), None)


def is_standard_output(path: str | None) -> bool:
    return path in ("-", "/dev/stdout", "/dev/fd/1", "/proc/self/fd/1")


def is_stream(path: str | os.PathLike[str]) -> bool:
    """Return whether `path` is a pipe, a device, an open descriptor or GitHub's step summary.

    These are appended to and never replaced.
    """
    if os.fspath(path) and os.fspath(path) == os.environ.get("GITHUB_STEP_SUMMARY"):
        return True
    if not os.path.exists(path) or os.path.isdir(path):
        return False
    return not os.path.isfile(path) or os.path.abspath(path).startswith(_DESCRIPTORS)


_DESCRIPTORS = ("/dev/stdout", "/dev/stderr", "/dev/fd/", "/proc/self/fd/")


def is_closed_pipe(error: OSError) -> bool:
    """Return whether a write failed because its reader has stopped. Windows reports that as an invalid argument."""
    if sys.platform == "win32" and error.errno == errno.EINVAL:
        # Python also gives this number to unknown errors of the Windows API. Those have a `winerror`.
        return error.filename is None and getattr(error, "winerror", None) is None
    return isinstance(error, BrokenPipeError)


def replace_file(path: str | os.PathLike[str], chunks: Chunks, is_private: bool = False) -> None:
    """Write a file atomically, so that an error or Ctrl-C leaves the previous content intact.

    A symbolic link is followed. Only its owner can read a private file; any other keeps its permissions.
    """
    if is_stream(path):
        sys.stdout.flush()
        with _open_stream(path) as out:
            write_chunks(out, chunks)
        return
    target = Path(os.path.realpath(path))
    temporary = target.with_name(f".swarmsim-{os.urandom(6).hex()}.tmp")
    try:
        with open(temporary, "xb", opener=partial(os.open, mode=0o600 if is_private else 0o666)) as out:
            if not is_private:
                with suppress(OSError):  # the file is new, or the file system does not support permissions
                    shutil.copymode(target, temporary)
            write_chunks(out, chunks)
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
    """Open a stream for appending, reusing stdout or stderr if it is the same file.

    If a redirected file were opened a second time, later printed output would overwrite what we write.
    """
    for descriptor in (1, 2):
        with suppress(OSError):
            # On Windows, all pipes and devices have the inode 0, so NUL would equal any of them.
            if os.stat(path).st_ino and os.path.samestat(os.stat(path), os.fstat(descriptor)):
                return open(descriptor, "wb", closefd=False)
    return open(path, "ab")


def gzipped(lines: Iterable[str]) -> Iterator[bytes]:
    """Compress text. Unlike the module `gzip`, zlib puts no time or name into the header, so the bytes repeat."""
    compressor = zlib.compressobj(wbits=_GZIP_FORMAT)
    yield from (compressor.compress(line.encode("utf-8", "backslashreplace")) for line in lines)
    yield compressor.flush()


def decompressed_start(data: bytes, size: int) -> bytes:
    """Return up to `size` bytes of the content of gzip data. Other data is returned unchanged."""
    with suppress(zlib.error):
        return zlib.decompressobj(_GZIP_FORMAT).decompress(data, size) or data
    return data


def write_chunks(out: BinaryIO, chunks: Chunks) -> None:
    out.writelines(chunk if isinstance(chunk, bytes) else chunk.encode("utf-8", "backslashreplace") for chunk in chunks)
