"""Splits the spec of a service or node into single values, so that two specs can be compared value by value."""

from collections.abc import Iterator, Mapping
from dataclasses import fields, is_dataclass
from typing import Any

from .specs import NodeSpec, ServiceSpec

#: The parts of a spec that have a command of their own. `spec` is everything in a service except its replicas.
PARTS = ("replicas", "spec", "availability", "labels")
#: The place of a value: one of `PARTS`, followed by the names of fields and keys.
Path = tuple[str, ...]


def values_of(spec: ServiceSpec | NodeSpec) -> dict[Path, Any]:
    """Return the values by their path. A node's role is left out, and so are the defaults under `spec`."""
    if isinstance(spec, NodeSpec):
        return {("availability",): spec.availability, **dict(_split(("labels",), spec.labels))}
    counts: dict[Path, Any] = {("replicas", f.name): getattr(spec.mode, f.name) for f in fields(spec.mode)}
    return counts | {path: value for path, value in _split(("spec",), spec) if path[1] != "mode"}


def _split(path: Path, value: Any) -> Iterator[tuple[Path, Any]]:
    if is_dataclass(value):
        for field in fields(value):
            if (part := getattr(value, field.name)) != field.default:
                yield from _split((*path, field.name), part)
    elif isinstance(value, Mapping):
        for key, part in value.items():
            yield from _split((*path, str(key)), part)
    elif isinstance(value, tuple):  # each item, such as an environment variable, is either there or not
        yield from (((*path, repr(item)), True) for item in value)
    else:
        yield path, value
