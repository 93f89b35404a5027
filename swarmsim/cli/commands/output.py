"""Writes a command's output: text for the terminal, and files (docs/running.md#output-files).

A command loads its inputs, creates one `Outputs` with all its output paths, runs, and then writes each file. The
options for these paths are declared with `output_option`.

`/dev/stdout` means standard output, like `-`.
"""

import errno
import io
import itertools
import json
import os
import re
import sys
from collections.abc import Collection, Iterator, Mapping, Sequence
from contextlib import contextmanager, redirect_stdout
from typing import TYPE_CHECKING, Annotated, Any, TextIO

import typer

from swarmsim.errors import SwarmsimError, display_path
from swarmsim.files import (
    Chunks,
    find_matching_input,
    has_content,
    is_closed_pipe,
    is_standard_output,
    is_stream,
    replace_file,
    write_chunks,
)
from swarmsim.terminal import Line, print_lines
from swarmsim.text import last_line, verdict_word
from .checksums import with_checksum
from .replaceable import reason_to_keep

if TYPE_CHECKING:
    from matplotlib.figure import Figure

    from swarmsim.runner.batch.record import RunRecord

Force = Annotated[
    bool, typer.Option("--force", help="Let outputs replace files of another kind. An input is never replaced.")
]

#: The folder for the outputs that the user did not name.
DEFAULT_FOLDER = "out"

#: Holds the descriptor of the real standard output while a command's text is diverted to the standard error.
_saved_stdout: list[int] = []


def echo(text: object, file: TextIO | None = None) -> None:
    """Print text that may come from a user, without the control characters that a terminal would act on."""
    print_lines([Line(str(text))], sys.stdout if file is None else file)


def finish(summary: str, has_passed: bool) -> int:
    """Print the last line of a command that either passes or fails, and return its exit code."""
    code = int(not has_passed)
    echo(last_line(f"{verdict_word(code)}: {summary}", code=code))
    return code


def safe_file_name(name: str) -> str:
    """Convert any name to a file name that is safe to use inside a folder."""
    return re.sub(r"[^\w.-]+", "-", name).strip(".-")[:100] or "run"


def output_option(*flags: str, help: str) -> Any:
    """Declare an option that names an output file. If that is the standard output, messages go to standard error."""
    return typer.Option(*flags, metavar="FILE", help=help, callback=divert_text)


def is_output(param: Any) -> bool:
    """Return whether typer's parameter was declared with `output_option`."""
    return getattr(param.callback, "__wrapped__", None) is divert_text


def divert_text(ctx: typer.Context, path: str | None) -> str | None:
    """If `path` is the standard output, send the command's messages to the standard error. Return `path`."""
    if is_standard_output(path) and not _saved_stdout and not ctx.resilient_parsing:
        ctx.find_root().with_resource(_text_to_standard_error())
    return path


@contextmanager
def _text_to_standard_error() -> Iterator[None]:
    """Redirect stdout to stderr, including its descriptor, because users' components print in other processes."""
    sys.stdout.flush()
    _saved_stdout.append(os.dup(1))
    os.dup2(2, 1)
    try:
        with redirect_stdout(sys.stderr):
            yield
    finally:
        os.dup2(_saved_stdout[0], 1)
        os.close(_saved_stdout.pop())


class Outputs:
    """The files that a command writes, keyed by their kind in `replaceable.NAMES`. Paths that are None are ignored.

    The constructor rejects a path that is an input, holds something else, is given twice or cannot be written. `force`
    does not apply to a log or a baseline, because the command also reads these.
    """

    def __init__(self, paths: Mapping[str, str | None], force: bool = False, measures: Collection[str] = ()) -> None:
        self.paths = {kind: path for kind, path in paths.items() if path is not None}
        self.force = force
        self.measures = measures  # the columns of a CSV file
        seen: dict[object, str] = {}  # the identity of each file -> its path
        for kind, path in self.paths.items():
            if is_standard_output(path):
                if kind in _READ_AND_WRITTEN:
                    raise SwarmsimError(f"--{kind} is read as well as written, so it needs a file, not {path}")
                identity: object = "standard output"
            elif is_stream(path):
                continue
            else:
                self._check(kind)
                identity = os.path.normcase(os.path.realpath(path))
                if os.path.exists(path):
                    identity = os.stat(path).st_ino, os.stat(path).st_dev
            if identity in seen:
                also = "" if seen[identity] == path else f" (also as {seen[identity]})"
                raise SwarmsimError(f"{path}: two outputs would be written to this file{also}; give each its own name")
            seen[identity] = path
        for path in filter(is_file_name, seen.values()):
            with _reporting_write_errors(path):
                _prepare_folder(os.path.dirname(os.path.realpath(path)))

    def __contains__(self, kind: str) -> bool:
        return kind in self.paths

    def write(self, kind: str, chunks: Chunks, is_private: bool = False) -> None:
        """Write one of the files atomically. Check its path again, because the run may have read or created it."""
        path = self.paths[kind]
        if is_file_name(path):
            self._check(kind)
            chunks = with_checksum(kind, chunks)
        with _reporting_write_errors(path):
            if is_standard_output(path):
                sys.stdout.flush()
                with open(_saved_stdout[0] if _saved_stdout else 1, "wb", closefd=False) as out:
                    write_chunks(out, chunks)
            else:
                replace_file(path, chunks, is_private)

    def write_json(self, kind: str, data: object) -> None:
        self.write(kind, [json.dumps(data, indent=2, ensure_ascii=False), "\n"])

    def write_junit(self, records: Sequence[RunRecord], notes: Mapping[str, Sequence[str]] | None = None) -> None:
        from swarmsim.runner.batch.junit import junit

        self.write("junit", [junit(records, notes)])

    def _check(self, kind: str) -> None:
        path = self.paths[kind]
        if not path:
            raise SwarmsimError("the name of an output file is empty")
        with _reporting_write_errors(path):
            if os.path.isdir(path) or path.endswith(("/", os.sep)):
                raise IsADirectoryError(errno.EISDIR, "it is a folder")
            try:
                source = find_matching_input(path)
            except FileNotFoundError, NotADirectoryError:
                return
            if source is not None:
                is_same = source == "-" or os.path.abspath(source) == os.path.abspath(path)
                role = "an input of this command" if is_same else f"the same file as the input {display_path(source)}"
                raise SwarmsimError(f"{path}: is {role} and is not overwritten; choose another name for the output")
            reason = None if self.force and kind not in _READ_AND_WRITTEN else reason_to_keep(path, kind, self.measures)
            if reason is not None:
                advice = "; choose another name" + ("" if kind in _READ_AND_WRITTEN else ", or replace it with --force")
                raise SwarmsimError(f"{path}: {reason}{'' if reason.endswith('?') else advice}")
            if not os.access(path, os.W_OK):
                raise PermissionError(errno.EACCES, "Permission denied")


_READ_AND_WRITTEN = ("log", "baseline")


def is_file_name(path: str) -> bool:
    """Return whether the output can be opened later under this name, unlike a pipe or a terminal."""
    return not is_standard_output(path) and not is_stream(path)


def figure_path(figure: str | None, out: str | None, name: str, force: bool) -> str | None:
    """Return the figure's path from `--output` or `--out`, or None for no figure.

    If the default path cannot be written, or holds a file that must not be replaced, print a warning and return None.
    """
    if figure is not None and out is not None:
        raise SwarmsimError("--output and --out cannot be used together")
    if figure and is_file_name(figure) and not figure.lower().endswith((".svg", ".png", ".pdf")):
        hint = "a folder is named with --out, and a report with its format, such as --json"
        raise SwarmsimError(f"{figure}: a figure must end in .svg, .png or .pdf; {hint}")
    if figure is not None or out == "":
        return figure or None
    path = os.path.join(checked_folder(DEFAULT_FOLDER if out is None else out), name)
    try:
        if out is None:
            # The constructor raises if the file must not be replaced.
            Outputs({"figure": path}, force)
    except SwarmsimError as error:
        echo(f"warning: no figure was written: {error}", file=sys.stderr)
        return None
    return path


def write_figure(outputs: Outputs, figure: Figure) -> None:
    picture, extension = io.BytesIO(), outputs.paths["figure"].lower()[-3:]
    figure.savefig(picture, format=extension if extension in ("png", "pdf") else "svg")
    outputs.write("figure", [picture.getvalue()])


def checked_folder(folder: str) -> str:
    if is_standard_output(folder):
        raise SwarmsimError(f"a folder cannot be written to the standard output; name one instead of {folder}")
    return folder


def ensure_writable(folder: str) -> None:
    """Create the folder, or fail before the run if no file can be created in it."""
    with _reporting_write_errors(folder):
        _prepare_folder(checked_folder(folder) or os.curdir)


def write_new(path: str, text: str, force: bool = False) -> None:
    """Write a scenario, or another file that people edit. Without `force`, it replaces only an empty file."""
    Outputs({"scenario": path}, force).write("scenario", [text])


def write_numbered(path: str, text: str) -> str:
    """Write `NAME.yaml`, or `NAME-2.yaml` and so on if that exists with other content. Return the path used."""
    name = next(name for name in _numbered(path) if not os.path.lexists(name) or has_content(name, text.encode()))
    if not os.path.lexists(name):
        write_new(name, text)
    return name


def folder_for_failures() -> str:
    """Return the default folder for the scenarios that repeat failures.

    A file in the way causes only a warning. Unlike a figure, a scenario cannot be left out, so `out-2` is used then.
    """
    folder = next(name for name in _numbered(DEFAULT_FOLDER) if os.path.isdir(name) or not os.path.lexists(name))
    if folder != DEFAULT_FOLDER:
        echo(f"warning: {DEFAULT_FOLDER} is not a folder, so failures are saved in {folder}", file=sys.stderr)
    return folder


def _numbered(path: str) -> Iterator[str]:
    stem, suffix = os.path.splitext(path)
    yield path
    yield from (f"{stem}-{number}{suffix}" for number in itertools.count(2))


@contextmanager
def _reporting_write_errors(path: str) -> Iterator[None]:
    try:
        yield
    except OSError as error:
        if is_closed_pipe(error) and not is_file_name(path):  # it has its own exit code
            raise
        raise SwarmsimError(f"{path}: cannot be written: {error.strerror}") from None


def _prepare_folder(folder: str) -> None:
    if os.path.isfile(folder):
        raise NotADirectoryError(errno.ENOTDIR, f"{display_path(folder)} is a file, not a folder")
    os.makedirs(folder, exist_ok=True)
    if not os.access(folder, os.W_OK):
        raise PermissionError(errno.EACCES, "Permission denied")
