"""Validates and normalizes JSON, as if Go's `encoding/json` had read it into a struct and written it back.

A *shape* describes the Go type. It is one of:

- `str`, `bool`, `float`, `int` (64 bits), `UINT` or `UINT32`;
- a set of the allowed strings;
- `[shape]` for a list, `Map(shape)` for a map, and a dict of fields for a struct.

Field names are case-insensitive, null means absent, and unknown fields are ignored. The result omits empty fields (Go's
`omitempty`), except for structs that were sent. `Pointer`, `Always` and `Required` change this for a field.
"""

import json
import math
from collections.abc import Mapping
from typing import Any, NamedTuple

from swarmsim.api.json_input import InputDecoder
from swarmsim.errors import EngineError

Json = dict[str, Any]
KeyPath = tuple[Any, ...]


class IntegerType(NamedTuple):
    """One of Go's integer types."""

    name: str
    low: int
    high: int


class Map(NamedTuple):
    values: Any


class Pointer(NamedTuple):
    """A field that is kept if it was sent, even with an empty value."""

    shape: Any


class Always(NamedTuple):
    """A field that is always written; if it is absent or empty, it gets `default` or the shape's empty value."""

    shape: Any
    default: Any = None


class Required(NamedTuple):
    """A field whose absence is an error."""

    shape: Any


INT = IntegerType("int64", -(2**63), 2**63 - 1)
UINT = IntegerType("uint64", 0, 2**64 - 1)
UINT32 = IntegerType("uint32", 0, 2**32 - 1)
STRINGS = Map(str)


class Mismatch(NamedTuple):
    """A value that does not match its shape. `value` is None if a required field is missing."""

    path: KeyPath
    value: Any
    shape: Any


class InvalidJson(EngineError):
    """The error with which the engine rejects a request body (status 400)."""

    def __init__(self, text: str) -> None:
        super().__init__(text, "InvalidArgument")


def parse_body(raw: bytes) -> Any:
    """Parse a request body as JSON. An empty body is an empty object."""
    text = raw.decode("utf-8", "replace").strip(" \t\r\n")
    if not text:
        return {}
    try:
        value, end = InputDecoder(parse_constant=_reject_constant).raw_decode(text)
    except json.JSONDecodeError as error:
        if error.pos >= len(text) or error.msg.startswith("Unterminated"):
            raise InvalidJson("invalid JSON: unexpected EOF") from None
        raise InvalidJson(f"invalid JSON: invalid character {text[error.pos]!r} at offset {error.pos}") from None
    except RecursionError:
        raise InvalidJson("invalid JSON: exceeded max depth") from None
    except ValueError as error:
        raise InvalidJson(f"invalid JSON: {str(error).partition(':')[0]}") from None
    if end < len(text):
        raise InvalidJson("unexpected content after JSON")
    return value


def _reject_constant(name: str) -> None:
    raise ValueError(f"{name} is not a number")


def read(value: Any, shape: Any, name: str = "") -> Any:
    """Return the normalized value, or raise `InvalidJson`, whose message calls the outermost struct `name`."""
    result, mismatches = read_all(value, shape)
    if not mismatches:
        return result
    path, bad_value, expected = mismatches[0]
    location = ".".join([name, *(key[:60] for key in path if isinstance(key, str))])
    if bad_value is None or isinstance(expected, set):
        raise InvalidJson(f"invalid JSON: {location} is {'missing' if bad_value is None else 'not valid'}")
    kind = "struct field" if path else "value"
    raise InvalidJson(
        f"invalid JSON: json: cannot unmarshal {_json_type_name(bad_value)} into "
        f"Go {kind} {location} of type {_go_type_name(expected)}"
    )


def read_all(value: Any, shape: Any) -> tuple[Any, list[Mismatch]]:
    """Return the normalized value, and a list of all places where it does not match the shape."""
    mismatches: list[Mismatch] = []
    return _read(value, shape, (), mismatches), mismatches


def _read(value: Any, shape: Any, path: KeyPath, mismatches: list[Mismatch]) -> Any:
    shape = INT if shape is int else shape
    if value is None:
        value = _empty(shape)
    if shape is str:
        if isinstance(value, str):
            # Go replaces unpaired surrogates, which cannot be written as UTF-8.
            return value if value.isascii() else value.encode("utf-16", "surrogatepass").decode("utf-16", "replace")
    elif isinstance(shape, dict):
        if isinstance(value, Mapping):
            return _read_struct(value, shape, path, mismatches)
    elif isinstance(shape, list):
        if isinstance(value, list | tuple):
            return [_read(item, shape[0], (*path, index), mismatches) for index, item in enumerate(value)]
    elif isinstance(shape, Map):
        if isinstance(value, Mapping):
            return {
                _read(str(key), str, path, mismatches): _read(value[key], shape.values, (*path, key), mismatches)
                for key in sorted(value, key=str)
            }
    elif _is_scalar(value, shape):
        return value
    mismatches.append(Mismatch(path, value, shape))
    return _empty(shape)


def _is_scalar(value: Any, shape: Any) -> bool:
    """Return whether the value matches a shape that is not a string, list, map or struct."""
    if isinstance(shape, IntegerType):
        return type(value) is int and shape.low <= value <= shape.high
    if isinstance(shape, set):
        return isinstance(value, str) and value in shape
    if shape is float:
        return type(value) in (int, float) and abs(value) < 1e38 and not math.isnan(value)
    return shape is object or type(value) is shape


def _read_struct(value: Mapping[Any, Any], shape: Json, path: KeyPath, mismatches: list[Mismatch]) -> Json:
    keys = {str(key).lower(): key for key, item in value.items() if item is not None}
    result: Json = {}
    for name, field in shape.items():
        key = keys.get(name.lower())
        inner = field.shape if isinstance(field, Pointer | Always | Required) else field
        if isinstance(field, Always):
            result[name] = _read(None if key is None else value[key], inner, (*path, key or name), mismatches)
            if not result[name] and field.default is not None:
                result[name] = field.default
        elif key is not None:
            item = _read(value[key], inner, (*path, key), mismatches)
            keeps_empty_value = inner is not field or isinstance(inner, dict)  # a `Pointer`, `Required` or struct
            if item or keeps_empty_value:
                result[name] = item
        elif isinstance(field, Required):
            mismatches.append(Mismatch((*path, name), None, inner))
    return result


def _empty(shape: Any) -> Any:
    if isinstance(shape, dict | Map):
        return {}
    if isinstance(shape, list):
        return []
    if isinstance(shape, set) or shape is object:
        return ""
    return 0 if isinstance(shape, IntegerType) else shape()


def _json_type_name(value: Any) -> str:
    if isinstance(value, bool):
        return "bool"
    if isinstance(value, int | float):
        return f"number {value}" if abs(value) < 1e30 else "number"
    if isinstance(value, str):
        return "string"
    return "object" if isinstance(value, Mapping) else "array"


def _go_type_name(shape: Any) -> str:
    if isinstance(shape, IntegerType):
        return shape.name
    if isinstance(shape, Map):
        return f"map[string]{_go_type_name(shape.values)}"
    if isinstance(shape, list):
        return f"[]{_go_type_name(shape[0])}"
    return "struct" if isinstance(shape, dict) else {str: "string", float: "float32"}.get(shape, shape.__name__)
