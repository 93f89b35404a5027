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


def discard_from_group[K, T, V](groups: dict[K, dict[T, V]], key: K, member: T) -> None:
    """Remove a member if its group has it, and the group if that leaves it empty."""
    if (group := groups.get(key)) is not None:
        group.pop(member, None)
        if not group:
            del groups[key]
