"""Counts the calls to a component's methods, to find the methods that a run never called.

Each method is wrapped once, in place, so that the class keeps its identity and its attributes. The counts are never
reset: a run compares the counts at its start with the counts at its end.
"""

from __future__ import annotations

import inspect
from collections.abc import Callable, Iterator, Sequence
from functools import wraps
from typing import Any

from swarmsim.swarm.raft.raft import RawNode, resolve_handlers
from swarmsim.text import closest_match
from .loader import base_of, hooks_of, unreferenced_methods, user_attributes

CallCounts = dict[tuple[type, str], int]  # by (class, attribute name)
NOT_COUNTED = -1  # the count for `__init__`, and for an attribute that is not a method


def call_counts(classes: Sequence[type]) -> CallCounts:
    """Return how often each method of these classes has been called. Counting starts with the first query."""
    totals = {(cls, name): _call_count(cls, name) for cls in classes for name in user_attributes(cls, base_of(cls))}
    for cls in classes:
        if issubclass(cls, RawNode):
            cls.HANDLERS = resolve_handlers(cls)  # rebuild the table, which still holds the unwrapped methods
    return totals


def never_called(before: CallCounts) -> Iterator[tuple[str, str]]:
    """Yield ("Class.method", hint) for each method that was not called since the counts `before` were taken.

    A helper method is skipped, because the method that should have called it is reported instead. An unused
    method may be meant for another class, so it is skipped too, unless its name resembles a hook's.
    """
    for (cls, name), count in before.items():
        if count == NOT_COUNTED or _call_count(cls, name) > count:
            continue
        base = base_of(cls)
        defined = user_attributes(cls, base)
        if callable(getattr(base, name, None)):
            yield f"{cls.__name__}.{name}", ""
        elif name in unreferenced_methods(defined):
            similar_hook = closest_match(name, [hook for hook in hooks_of(base) if hook not in defined])
            if similar_hook:
                yield f"{cls.__name__}.{name}", f"{base.__name__} has no such method; did you mean `{similar_hook}`?"


def is_never_called(cls: type, before: CallCounts) -> bool:
    """Return whether the class overrides methods, and none of them was called since the counts `before` were taken.

    `__init__` does not count. The use of other attributes cannot be seen, so a class with only those is never reported.
    """
    base = base_of(cls)
    counts = {name: count for (owner, name), count in before.items() if owner is cls and count != NOT_COUNTED}
    overrides = [name for name in counts if hasattr(base, name)]
    return bool(overrides) and all(_call_count(cls, name) == counts[name] for name in overrides)


def _owner_of(cls: type, name: str) -> type:
    return next(base for base in cls.__mro__ if name in vars(base))


def _call_count(cls: type, name: str) -> int:
    """Return the method's call count, or `NOT_COUNTED`. The first query wraps the method with a counter."""
    owner = _owner_of(cls, name)
    attribute = vars(owner)[name]
    is_decorated = type(attribute) in (staticmethod, classmethod)
    function = attribute.__func__ if is_decorated else attribute
    if not inspect.isfunction(function) or name == "__init__":
        return NOT_COUNTED
    if not hasattr(function, "swarmsim_calls"):
        function = _wrap_with_counter(function)
        setattr(owner, name, type(attribute)(function) if is_decorated else function)
    return int(vars(function)["swarmsim_calls"][0])


def _wrap_with_counter(function: Callable[..., Any]) -> Callable[..., Any]:
    calls = [0]  # a list, so that `_call_count` sees the increments

    @wraps(function)
    def counted(*args: Any, **kwargs: Any) -> Any:
        calls[0] += 1
        return function(*args, **kwargs)

    vars(counted)["swarmsim_calls"] = calls
    return counted
