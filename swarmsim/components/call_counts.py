"""Counts the calls to a component's methods, to find the methods that a run never called.

Each method is wrapped once, in place, so that the class keeps its identity and its attributes. The counts are never
reset: a run compares the counts at its start with the counts at its end. The wrapper also notes what they return.
"""

import inspect
from annotationlib import Format, get_annotations
from collections.abc import Callable, Iterator, Sequence
from functools import wraps
from typing import Any

from swarmsim.swarm.raft.raft import RawNode, resolve_handlers
from swarmsim.text import closest_match
from .answers import LATEST, Hook
from .invariant import Invariant
from .loader import base_of, hooks_of, unreferenced_methods, user_attributes

CallCounts = dict[tuple[type, str], int]  # by (class, attribute name)
NOT_COUNTED = -1  # the count for `__init__`, and for an attribute that is not a method


def call_counts(classes: Sequence[type]) -> CallCounts:
    """Return how often each method of these classes has been called. Counting starts with the first query."""
    totals = {(cls, name): _call_count(cls, name) for cls in classes for name in user_attributes(cls, base_of(cls))}
    LATEST.clear()
    for cls, name in totals:
        _bare_numbers(cls, name).clear()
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


def without_unit(before: CallCounts) -> Iterator[tuple[str, float]]:
    """Yield ("Class.method", number) for each hook that has returned a duration that was probably meant as seconds."""
    for cls, name in before:
        if numbers := _bare_numbers(cls, name):
            yield f"{cls.__name__}.{name}", min(numbers)


def _bare_numbers(cls: type, name: str) -> set[float]:
    return getattr(getattr(cls, name), "swarmsim_bare_numbers", set())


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
        original = None if issubclass(cls, Invariant) else getattr(base_of(cls), name, None)
        declared = get_annotations(original, format=Format.STRING) if callable(original) else {}
        returns = declared.get("return", "None")
        function = _wrap_with_counter(Hook(function, name, returns), is_hook=original is not None)
        setattr(owner, name, type(attribute)(function) if is_decorated else function)
    return int(vars(function)["swarmsim_calls"][0])


def _wrap_with_counter(hook: Hook, is_hook: bool) -> Callable[..., Any]:
    function, wrong_types = hook.function, hook.wrong_types()
    calls = [0]  # a list, so that `_call_count` sees the increments

    @wraps(function)
    def counted(*args: Any, **kwargs: Any) -> Any:
        calls[0] += 1
        answer = function(*args, **kwargs)
        if is_hook:
            LATEST[type(answer) in wrong_types] = hook, type(answer)
        return answer

    vars(counted).update(swarmsim_calls=calls, swarmsim_bare_numbers=set())
    return counted
