"""Reads a trace that `swarmsim run --trace` has saved."""

import gzip
import io
import json
import math
import os
import re
import zlib
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager, suppress
from enum import IntEnum
from functools import cache
from types import UnionType
from typing import Any, TextIO, Union, get_args, get_origin, get_type_hints

from swarmsim.api.json_input import InputDecoder
from swarmsim.errors import SwarmsimError
from swarmsim.files import OUTPUT_KINDS, encoding_of, limited_lines, note_input, output_kind
from swarmsim.version import __version__
from .earlier_fields import EARLIER_FIELDS, UnversionedDigest
from .events import EVENTS, RunEnded
from .saved import RESULT_KEY, VERSION_KEY, SavedTrace

_EVENT_CLASSES = {kind.__name__: kind for kind in EVENTS}
_UNREADABLE = (OSError, EOFError, zlib.error, UnicodeError)
_NOT_AN_EVENT = "not a trace event"
_HINT = "write one with swarmsim run --trace"


def is_trace_file(file: str) -> bool:
    """Return whether a file starts like a trace. A pipe is not inspected, because it can be read only once."""
    if not os.path.isfile(file):
        return False
    try:
        with _open_text(file) as text:
            return output_kind(text.read(4096)) == "trace"
    except _UNREADABLE:
        return False


def read_trace_file(file: str) -> SavedTrace:
    """Read a trace file, which may be compressed with gzip. Raise `SwarmsimError` if it is not a valid trace."""
    note_input(file)
    try:
        with _open_text(file) as text:
            return read_trace(_until_truncation(limited_lines(text)), file)
    except _UNREADABLE as error:
        reason = getattr(error, "strerror", None) or error
        if isinstance(error, UnicodeError):
            reason = "it is not UTF-8 text"
        raise SwarmsimError(f"{file}: cannot be read: {reason}") from None


@contextmanager
def _open_text(file: str) -> Iterator[TextIO]:
    with open(file, "rb") as raw:
        data: Any = gzip.GzipFile(fileobj=raw) if raw.peek(2).startswith(b"\x1f\x8b") else raw
        with io.TextIOWrapper(data, encoding=encoding_of(data.peek(2))) as text:
            yield text


def _until_truncation(lines: Iterable[str]) -> Iterator[str]:
    with suppress(EOFError):  # raised by a truncated gzip file
        yield from lines


def read_trace(lines: Iterable[str], name: str) -> SavedTrace:
    """Parse the lines of a trace, skipping the notes of a verbose run. `name` is the file name for error messages."""
    trace = SavedTrace()
    digest = UnversionedDigest()
    decoder = InputDecoder()
    numbered = ((number, line) for number, line in enumerate(lines, 1) if line.strip())
    for number, line in numbered:
        try:
            data = decoder.decode(line)
            if not len(trace) and "ev" in data:
                trace.version = str(data.get(VERSION_KEY, trace.version))
            if "note" not in data:
                _record(trace, data, f"{name}:{number}")
                if not trace.version:
                    digest.add(data)
            if isinstance(data.get(RESULT_KEY), dict):
                trace.result = data[RESULT_KEY]
        except (ValueError, KeyError, TypeError, AttributeError, RecursionError) as error:
            if any(trace.of(RunEnded)):  # for example the report, which follows the trace with `--trace /dev/stdout`
                trace.ignored_from = number
                break
            is_cut_short = len(trace) > 0 and isinstance(error, json.JSONDecodeError)
            if is_cut_short and next(numbered, None) is None:
                break  # the last line is truncated
            raise SwarmsimError(f"{name}:{number}: {_invalid_line_message(line, trace)}") from None
    if not len(trace):
        raise SwarmsimError(f"{name}: no events; write a trace with swarmsim run --trace")
    if not trace.version and not trace.is_truncated:
        trace.run_digest = digest.hexdigest()
    return trace


def _record(trace: SavedTrace, data: dict[str, Any], location: str) -> None:
    event = _parse_event(data)
    seq, at, cause = (int(_number(data[key])) for key in ("seq", "at", "cause"))
    if seq == 1 and len(trace):
        raise SwarmsimError(f"{location}: a second trace begins here; keep each trace in a file of its own")
    if seq != len(trace) + 1 or not 0 <= cause < seq:
        raise SwarmsimError(f"{location}: event {seq} is out of order; the file has lost lines")
    trace.record(event, at, cause)


def _invalid_line_message(line: str, trace: SavedTrace) -> str:
    if trace.version not in ("", __version__):
        return f"swarmsim {__version__} cannot read this event; open the trace with swarmsim {trace.version}"
    if not len(trace):  # this is the first event
        if re.match(r"\s*([\[{]\s*$|\[\s*\{)", line):  # a lone `[` or `{` of indented JSON, or an array of objects
            return f"{_NOT_AN_EVENT}, which has one event on each line; undo any reformatting with jq -c, or {_HINT}"
        kind = output_kind(line)
        if kind and kind != "trace":
            return f"this is {OUTPUT_KINDS[kind]}, not a trace; {_HINT}"
        if kind == "trace" and not line.rstrip().endswith("}"):
            return "the trace is truncated inside its first event; run the scenario again with --trace"
    return f"{_NOT_AN_EVENT}; {_HINT}"


def _parse_event(data: dict[str, Any]) -> Any:
    """Build an event from its JSON object. Fields that an older trace lacks are derived, or keep their defaults."""
    kind = _EVENT_CLASSES[data["ev"]]
    converters = _converters(kind)
    event = kind(**{field: converters[field](data[field]) for field in converters if field in data})
    for field, derive in EARLIER_FIELDS.get(kind, {}).items():
        if field not in data:
            event = event._replace(**{field: derive(event)})
    return event


@cache
def _converters(kind: type) -> dict[str, Callable[[Any], Any]]:
    hints = get_type_hints(kind)
    validators = {int: _number, str: _text}
    return {field: validators.get(hints[field]) or _converter(hints[field]) for field in kind._fields}  # type: ignore[attr-defined]


def _converter(hint: Any) -> Callable[[Any], Any]:
    """Return a function that converts a JSON value to the type `hint`: names to enums, and lists to tuples."""
    if isinstance(hint, type) and issubclass(hint, IntEnum):
        return lambda value: hint[value]
    if get_origin(hint) in (Union, UnionType):
        inner = _converter(next(arg for arg in get_args(hint) if arg is not type(None)))
        return lambda value: None if value is None else inner(value)
    if get_origin(hint) is tuple:
        converters = [_converter(arg) for arg in get_args(hint) if arg is not Ellipsis]
        if Ellipsis in get_args(hint):
            return lambda value: tuple(map(converters[0], value))
        return lambda value: tuple(convert(item) for convert, item in zip(converters, value, strict=True))
    return lambda value: value


def _number(value: Any) -> Any:
    if isinstance(value, int):
        return value
    if not math.isfinite(value):
        raise ValueError(value)
    return int(value) if value.is_integer() else value  # some tools write 5 as 5.0


def _text(value: Any) -> str:
    if not isinstance(value, str):
        raise TypeError(value)
    return value
