"""Tables that store one shared base for all nodes, plus each node's differences from it.

In a swarm of a thousand nodes, each node tracks a thousand others, and nearly all of those records are identical.
"""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Iterable, Iterator, Mapping, MutableMapping, Sequence
from functools import reduce
from operator import xor
from typing import Any, TypeVar, overload

V = TypeVar("V")


class SharedTable(dict[str, V]):
    """An immutable base table, with its key order, key positions, sorted keys and digest computed once."""

    __slots__ = ("digest", "names", "positions", "ring")

    def __init__(self, entries: Mapping[str, V] | None = None, fingerprints: Iterable[int] = ()) -> None:
        super().__init__(entries or {})
        self.names = tuple(self)
        self.positions = {name: position for position, name in enumerate(self.names)}
        self.ring = sorted(self.names)
        self.digest = reduce(xor, fingerprints, 0)  # the XOR of the entries' fingerprints


class LayeredTable(MutableMapping[str, V]):
    """A dict that starts as a copy of `common`, except that a deleted and reinserted key keeps its position.

    `own` holds the differences, with None for a deleted key. Values must not be None.
    """

    __slots__ = ("_size", "common", "own")

    def __init__(self, common: SharedTable[V] | None = None, own: Mapping[str, V | None] | None = None) -> None:
        self.common: SharedTable[V] = EMPTY_TABLE if common is None else common
        self.own: dict[str, V | None] = {
            key: value for key, value in (own or {}).items() if value is not None or key in self.common
        }
        added = sum(key not in self.common for key in self.own)
        self._size = len(self.common) + added - sum(value is None for value in self.own.values())

    def copy(self) -> LayeredTable[V]:
        """Return a copy, in time proportional to the number of differences."""
        return LayeredTable(self.common, self.own)

    def find(self, key: str) -> V | None:
        """Return the value, or None, like `get`."""
        return self.own[key] if key in self.own else self.common.get(key)

    def __getitem__(self, key: str) -> V:
        value = self.own[key] if key in self.own else self.common[key]
        if value is None:
            raise KeyError(key)
        return value

    def __contains__(self, key: object) -> bool:
        return self.own[key] is not None if key in self.own else key in self.common

    def __setitem__(self, key: str, value: V) -> None:
        self._size += key not in self
        self.own[key] = value

    def __delitem__(self, key: str) -> None:
        if key not in self:
            raise KeyError(key)
        self._size -= 1
        if key in self.common:
            self.own[key] = None
        else:
            del self.own[key]

    def __len__(self) -> int:
        return self._size

    def __iter__(self) -> Iterator[str]:
        """Yield the common keys in their order, and then the added keys."""
        own = self.own
        yield from (key for key in self.common if key not in own or own[key] is not None)
        yield from self.added()

    def added(self) -> Iterator[str]:
        """Yield the keys that are not in the common table."""
        return (key for key in self.own if key not in self.common)

    def removed(self) -> Iterator[str]:
        """Yield the common keys that were deleted."""
        return (key for key, value in self.own.items() if value is None)

    def in_order(self, keys: Iterable[str]) -> list[str]:
        """Return the common or added keys among `keys` in iteration order, without scanning the common table."""
        requested = dict.fromkeys(keys)
        positions = self.common.positions
        return sorted((key for key in requested if key in positions), key=positions.__getitem__) + [
            key for key in self.added() if key in requested
        ]

    def possible_differences(self, other: LayeredTable[V]) -> Iterable[str]:
        """Return, in order, the keys for which `other` may have a different value."""
        return self.in_order((*self.own, *other.own)) if self.common is other.common else self


EMPTY_TABLE: SharedTable[Any] = SharedTable()


class NameList(Sequence[str]):
    """A lazy list of names: `common` without the positions in `without`, followed by `more`."""

    __slots__ = ("_before", "_common", "_kept", "_more", "_without")

    def __init__(self, common: Sequence[str], without: Iterable[int], more: Sequence[str]) -> None:
        self._common = common
        self._without = sorted(without)
        # The number of kept names before each omitted position.
        self._before = [position - i for i, position in enumerate(self._without)]
        self._kept = len(common) - len(self._without)
        self._more = more

    def __len__(self) -> int:
        return self._kept + len(self._more)

    @overload
    def __getitem__(self, index: int) -> str: ...
    @overload
    def __getitem__(self, index: slice) -> list[str]: ...
    def __getitem__(self, index: int | slice) -> str | list[str]:
        if isinstance(index, slice):
            return list(self)[index]
        if index < 0:
            index += len(self)
        if not 0 <= index < len(self):
            raise IndexError(index)
        if index >= self._kept:
            return self._more[index - self._kept]
        return self._common[index + bisect_right(self._before, index)]

    def __iter__(self) -> Iterator[str]:
        start = 0
        for position in self._without:
            yield from self._common[start:position]
            start = position + 1
        yield from self._common[start:]
        yield from self._more
