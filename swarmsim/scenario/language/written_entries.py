"""Walks a timeline as it is written in a file, where an entry with `for_each` holds further entries under `do`."""

from collections.abc import Iterator, Mapping
from typing import Any


def written_entries(data: Any) -> dict[tuple[Any, ...], Any]:
    """Return each entry and each step of a `do` by its key path. The scenario's `data` need not be valid."""
    entries: dict[tuple[Any, ...], Any] = {}
    for index, entry in _mappings_under("timeline", data):
        entries["timeline", index] = entry
        entries |= {("timeline", index, "do", number): step for number, step in _mappings_under("do", entry)}
    return entries


def _mappings_under(key: str, owner: Any) -> Iterator[tuple[int, Any]]:
    if isinstance(owner, Mapping) and isinstance(owner.get(key), list | tuple):
        yield from ((index, item) for index, item in enumerate(owner[key]) if isinstance(item, Mapping))
