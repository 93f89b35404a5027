"""Sorts items into groups. Unlike `itertools.groupby`, the functions do not need sorted input.

The groups are in the order of their first items, and each group keeps the order of its items.
"""

from collections.abc import Callable, Iterable


def group_by[T, K](items: Iterable[T], key: Callable[[T], K]) -> dict[K, list[T]]:
    """Return the items that have each key."""
    return group_pairs((key(item), item) for item in items)


def group_pairs[K, T](pairs: Iterable[tuple[K, T]]) -> dict[K, list[T]]:
    """Return the values that are paired with each key."""
    groups: dict[K, list[T]] = {}
    for key, value in pairs:
        groups.setdefault(key, []).append(value)
    return groups
