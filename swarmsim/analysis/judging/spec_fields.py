"""Splits a spec into the fields by which two end states are compared, for crash points and for a command's verdict.

A spec is a dataclass or Docker's JSON, because each of the two reports uses its own names for the fields.
"""

from collections.abc import Iterator, Mapping
from dataclasses import fields, is_dataclass
from typing import Any

from swarmsim.api.messages import OTHER_CLIENT_LABEL

FieldPath = tuple[str, ...]

#: The order of any other list depends only on the order of the updates that added to it.
_ORDERED = (
    "command",
    "args",
    "test",
    "preferences",
    "preferred",
    "ipam",
    "config",
    "default_addr_pool",
    "nameservers",
    "search",
)


def is_ordered(path: FieldPath) -> bool:
    """Return whether the list in this field means something else in another order."""
    return path[-1].lower() in _ORDERED


def leaves(value: Any, path: FieldPath = ()) -> Iterator[tuple[FieldPath, Any]]:
    """Yield the path and value of each field that takes part in comparing two specs. A list is one value."""
    if is_dataclass(value):
        value = {field.name: getattr(value, field.name) for field in fields(value) if field.compare}
    if isinstance(value, Mapping):
        for key, item in value.items():
            if key != OTHER_CLIENT_LABEL:  # it is part of an interruption
                yield from leaves(item, (*path, str(key)))
    else:
        yield path, value
