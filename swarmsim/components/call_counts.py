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

CallCounts = dict[tuple[type, str], int]


def call_counts(classes: Sequence[type]) -> CallCounts:
    """Return how often each method of these classes has been called so far."""
    totals = {(cls, name): _counter(cls, name)[0] for cls in classes for name in user_attributes(cls, base_of(cls))}
    for cls in classes:
        if issubclass(cls, RawNode):
            cls.HANDLERS = resolve_handlers(cls)  # the table was built with the class, so it held the unwrapped methods
    return totals


def never_called(before: CallCounts) -> Iterator[tuple[str, str]]:
    """Yield ("Class.method", hint) for each method that was not called since the counts `before` were taken.

    A helper method is skipped, because the method that should have called it is reported instead.
    """
    for (cls, name), count in before.items():
        if count < 0 or _counter(cls, name)[0] > count or name == "__init__":
            continue
        base = base_of(cls)
        defined = user_attributes(cls, base)
        if hasattr(base, name):
            yield f"{cls.__name__}.{name}", ""
        elif name in unreferenced_methods(defined):
            close = closest_match(name, [hook for hook in hooks_of(base) if hook not in defined])
            hint = f"; did you mean `{close}`?" if close else ""
            if close or not name.startswith("_"):
                yield f"{cls.__name__}.{name}", f"{base.__name__} has no such method{hint}"


def _counter(cls: type, name: str) -> list[int]:
    """Return a one-item list with the method's call count, or with -1 if the attribute is not a method."""
    owner = next(base for base in cls.__mro__ if name in vars(base))
    attribute = vars(owner)[name]
    is_decorated = type(attribute) in (staticmethod, classmethod)
    function = attribute.__func__ if is_decorated else attribute
    if not inspect.isfunction(function) or name == "__init__":
        return [-1]
    if not hasattr(function, "swarmsim_calls"):
        function = _wrap_with_counter(function)
        setattr(owner, name, type(attribute)(function) if is_decorated else function)
    counter: list[int] = vars(function)["swarmsim_calls"]
    return counter


def _wrap_with_counter(function: Callable[..., Any]) -> Callable[..., Any]:
    calls = [0]

    @wraps(function)
    def counted(*args: Any, **kwargs: Any) -> Any:
        calls[0] += 1
        return function(*args, **kwargs)

    vars(counted)["swarmsim_calls"] = calls
    return counted
