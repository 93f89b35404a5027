"""Describes the keys of a pydantic model as a table, with their values and defaults as users write them."""

from collections.abc import Callable, Container, Mapping, Sequence
from types import UnionType
from typing import Annotated, Any, NamedTuple, Union, get_args, get_origin

from pydantic import BaseModel, TypeAdapter
from pydantic.fields import FieldInfo

from swarmsim.api.values import format_duration, format_size, format_times
from .markdown import linked, table


class _Kind(NamedTuple):
    """A kind of value that a model stores in another form than users write."""

    name: str
    format: Callable[[Any], str] = str


#: By the name of the function that parses the value.
_KINDS = {
    "parse_duration": _Kind("duration", format_duration),
    "parse_any_duration": _Kind("duration", format_duration),
    "parse_duration_range": _Kind("duration or range", format_times),
    "parse_latency": _Kind("duration or range", format_times),
    "parse_tick": _Kind("duration or `clock`", format_duration),
    "parse_size": _Kind("size", format_size),
    "parse_percentage": _Kind("percentage", lambda share: f"{share * 100:g}%"),
    "parse_counts": _Kind("count or range"),
    "parse_rate": _Kind("rate, such as `50/s`"),
    "_parse_cert_expiry": _Kind("duration", format_duration),
    "_parse_time": _Kind("duration", format_duration),
    "_parse_time_ref": _Kind("time"),
}
_JSON_TYPES = {"array": "list", "object": "mapping", "null": ""}


def key_table(model: type[BaseModel], without: Container[str] = (), defaults: Mapping[str, Any] | None = None) -> str:
    """Return the table of a model's keys, except those in `without`, such as `keys_of(Base)`.

    `defaults` gives, by key, the defaults that are applied outside the model.
    """
    rows = [
        (
            f"`{key}`",
            values_text(field),
            default_text(field, (defaults or {}).get(key)),
            linked(field.description or ""),
        )
        for key, field in sorted(keys_of(model).items(), key=lambda item: not item[1].is_required())
        if key not in without
    ]
    return rows_table(rows)


def rows_table(rows: Sequence[tuple[str, str, str, str]]) -> str:
    """Return a table of keys, without the column of defaults if it is empty."""
    if any(default for _, _, default, _ in rows):
        return table(("key", "value", "default", "meaning"), rows)
    return table(("key", "value", "meaning"), ((key, value, meaning) for key, value, _, meaning in rows))


def keys_of(model: type[BaseModel]) -> dict[str, FieldInfo]:
    """Return a model's fields by the keys that users write."""
    model.model_rebuild()
    return {field.alias or name: field for name, field in model.model_fields.items()}


def schema_values(schema: Mapping[str, Any]) -> str:
    """Describe the values that a JSON Schema allows."""
    return " or ".join(dict.fromkeys(filter(None, _alternatives(schema)))) or "any"


def _alternatives(schema: Mapping[str, Any]) -> list[str]:
    if schema.get("description", "").startswith("a selector"):
        return ["[selector](scenario-keys.md#selectors)"]
    if "anyOf" in schema:
        return [name for part in schema["anyOf"] for name in _alternatives(part)]
    if "enum" in schema or "const" in schema:
        *first, last = (f"`{as_yaml(value)}`" for value in schema.get("enum") or [schema["const"]])
        return [", ".join(first), last]
    if "$ref" in schema:
        return ["mapping"]
    types = schema.get("type", [])
    if types == "integer" and "minimum" in schema and "maximum" in schema:
        return [f"{schema['minimum']} to {schema['maximum']}"]
    return [_JSON_TYPES.get(name, name) for name in ([types] if isinstance(types, str) else types)]


def values_text(field: FieldInfo) -> str:
    annotation = field.rebuild_annotation()
    kind = _kind(annotation)
    return kind.name if kind else schema_values(TypeAdapter(annotation).json_schema())


def _kind(annotation: Any) -> _Kind | None:
    if get_origin(annotation) in (Annotated, Union, UnionType):
        return next(filter(None, map(_kind, get_args(annotation))), None)
    return _KINDS.get(annotation.func.__name__) if hasattr(annotation, "func") else None


def default_text(field: FieldInfo, given: Any) -> str:
    if field.is_required():
        return "required"
    value = field.get_default(call_default_factory=True) if given is None else given
    if isinstance(value, BaseModel) or value in (None, "", (), [], {}):
        return ""
    kind = _kind(field.rebuild_annotation())
    return f"`{kind.format(value) if kind and not isinstance(value, str) else as_yaml(value)}`"


def as_yaml(value: Any) -> str:
    if isinstance(value, list | tuple):
        return f"[{', '.join(map(as_yaml, value))}]"
    if isinstance(value, float):
        return f"{value:g}"
    return str(value).lower() if isinstance(value, bool) else str(value)
