"""Tables that store one shared base for all nodes, plus each node's differences from it.

In a swarm of a thousand nodes, each node tracks a thousand others, and nearly all of those records are identical.
"""

from bisect import bisect_right
from collections.abc import Iterable, Iterator, Mapping, MutableMapping, Sequence
from functools import reduce
from operator import xor
from typing import Any, overload


class SharedTable[V](dict[str, V]):
    """An immutable base table, with its key order, key positions, sorted keys and digest computed once."""

    __slots__ = ("digest", "names", "positions", "ring")

    def __init__(self, entries: Mapping[str, V] | None = None, fingerprints: Iterable[int] = ()) -> None:
        super().__init__(entries or {})
        self.names = tuple(self)
        self.positions = {name: position for position, name in enumerate(self.names)}
        self.ring = sorted(self.names)  # the order in which nodes find their neighbours
        self.digest = reduce(xor, fingerprints, 0)  # the XOR of the entries' fingerprints


class LayeredTable[V](MutableMapping[str, V]):
    """A dict that starts as a copy of `common`, except that a deleted and reinserted key keeps its position.

    `overrides` holds the differences, with None for a deleted key. Values must not be None. `version` is a new
    object after every change, so that results can be cached until then.
    """

    __slots__ = ("_size", "common", "overrides", "version")

    def __init__(self, common: SharedTable[V] | None = None, overrides: Mapping[str, V | None] | None = None) -> None:
        self.common: SharedTable[V] = EMPTY_TABLE if common is None else common
        self.overrides: dict[str, V | None] = {
            key: value for key, value in (overrides or {}).items() if value is not None or key in self.common
        }
        added = sum(key not in self.common for key in self.overrides)
        removed = sum(value is None for value in self.overrides.values())
        self._size = len(self.common) + added - removed
        self.version = object()

    def copy(self) -> LayeredTable[V]:
        """Return a copy, in time proportional to the number of differences."""
        clone: LayeredTable[V] = object.__new__(LayeredTable)  # `__init__` would count the differences again
        clone.common, clone.overrides = self.common, self.overrides.copy()
        clone._size, clone.version = self._size, self.version
        return clone

    def find(self, key: str) -> V | None:
        """Return the value, or None, like `get`."""
        return self.overrides[key] if key in self.overrides else self.common.get(key)

    def __getitem__(self, key: str) -> V:
        value = self.overrides[key] if key in self.overrides else self.common[key]
        if value is None:
            raise KeyError(key)
        return value

    def __contains__(self, key: object) -> bool:
        return self.overrides[key] is not None if key in self.overrides else key in self.common

    def __setitem__(self, key: str, value: V) -> None:
        if key not in self:
            self._size += 1
        self.overrides[key] = value
        self.version = object()

    def __delitem__(self, key: str) -> None:
        if key not in self:
            raise KeyError(key)
        self._size -= 1
        self.version = object()
        if key in self.common:
            self.overrides[key] = None
        else:
            del self.overrides[key]

    def __len__(self) -> int:
        return self._size

    def __iter__(self) -> Iterator[str]:
        """Yield the common keys in their order, and then the added keys."""
        overrides = self.overrides
        yield from (key for key in self.common if key not in overrides or overrides[key] is not None)
        yield from self.added()

    def added(self) -> Iterator[str]:
        """Yield the keys that are not in the common table."""
        return (key for key in self.overrides if key not in self.common)

    def removed(self) -> Iterator[str]:
        """Yield the common keys that were deleted."""
        return (key for key, value in self.overrides.items() if value is None)

    def in_order(self, keys: Iterable[str]) -> list[str]:
        """Return the common or added keys among `keys` in iteration order, without scanning the common table."""
        requested = dict.fromkeys(keys)
        positions = self.common.positions
        common_keys = sorted(filter(positions.__contains__, requested), key=positions.__getitem__)
        if len(common_keys) == len(requested):
            return common_keys
        return common_keys + [key for key in self.added() if key in requested]

    def possible_differences(self, other: LayeredTable[V]) -> Iterable[str]:
        """Return, in order, the keys for which `other` may have a different value."""
        return self.in_order((*self.overrides, *other.overrides)) if self.common is other.common else self


EMPTY_TABLE: SharedTable[Any] = SharedTable()


class NameList(Sequence[str]):
    """A lazy list of names: `common` without the positions in `omitted`, followed by `extra`."""

    __slots__ = ("_common", "_extra", "_kept_before", "_kept_count", "_omitted")

    def __init__(self, common: Sequence[str], omitted: Iterable[int], extra: Sequence[str]) -> None:
        self._common = common
        self._omitted = sorted(omitted)
        # The number of kept names before each omitted position.
        self._kept_before = [position - i for i, position in enumerate(self._omitted)]
        self._kept_count = len(common) - len(self._omitted)
        self._extra = extra

    def __len__(self) -> int:
        return self._kept_count + len(self._extra)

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
        if index >= self._kept_count:
            return self._extra[index - self._kept_count]
        omitted_count = bisect_right(self._kept_before, index)
        return self._common[index + omitted_count]

    def __iter__(self) -> Iterator[str]:
        start = 0
        for position in self._omitted:
            yield from self._common[start:position]
            start = position + 1
        yield from self._common[start:]
        yield from self._extra
