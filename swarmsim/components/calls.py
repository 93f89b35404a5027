"""Counts the calls of a component's methods, to find those that a run never called.

A method is wrapped once, in its own class, so that the class keeps its identity and its attributes. The counts only
grow, and a run compares those at its start with those at its end.
"""

from __future__ import annotations

import inspect
from collections.abc import Callable, Iterator, Sequence
from difflib import get_close_matches
from functools import wraps
from typing import Any

from ..raft.raft import RawNode, resolve
from .named import base_of, hooks_of, unreferenced, written_in

Counts = dict[tuple[type, str], int]


def counts(kinds: Sequence[type]) -> Counts:
    """How often each method of these classes has been called so far."""
    found = {(kind, name): _counter(kind, name)[0] for kind in kinds for name in written_in(kind, base_of(kind))}
    for kind in kinds:
        if issubclass(kind, RawNode):
            kind.HANDLERS = resolve(kind)  # the table was made with the class, of the methods without their wrappers
    return found


def never_called(before: Counts) -> Iterator[tuple[str, str]]:
    """Each method as `Class.method`, with a hint. A helper is left out, because its caller is the one to report."""
    for (kind, name), count in before.items():
        if count < 0 or _counter(kind, name)[0] > count or name == "__init__":
            continue
        base = base_of(kind)
        written = written_in(kind, base)
        if hasattr(base, name):
            yield f"{kind.__name__}.{name}", ""
        elif name in unreferenced(written):
            close = get_close_matches(name, [hook for hook in hooks_of(base) if hook not in written], n=1)
            hint = f"; did you mean `{close[0]}`?" if close else ""
            if close or not name.startswith("_"):
                yield f"{kind.__name__}.{name}", f"{base.__name__} has no such method{hint}"


def _counter(kind: type, name: str) -> list[int]:
    """A list with the number of calls, which is -1 if the attribute is not a method."""
    owner = next(one for one in kind.__mro__ if name in vars(one))
    attribute = vars(owner)[name]
    is_decorated = type(attribute) in (staticmethod, classmethod)
    function = attribute.__func__ if is_decorated else attribute
    if not inspect.isfunction(function) or name == "__init__":
        return [-1]
    if not hasattr(function, "swarmsim_calls"):
        function = _counting(function)
        setattr(owner, name, type(attribute)(function) if is_decorated else function)
    counter: list[int] = vars(function)["swarmsim_calls"]
    return counter


def _counting(function: Callable[..., Any]) -> Callable[..., Any]:
    calls = [0]

    @wraps(function)
    def counted(*args: Any, **kwargs: Any) -> Any:
        calls[0] += 1
        return function(*args, **kwargs)

    vars(counted)["swarmsim_calls"] = calls
    return counted


__all__ = ["Counts", "counts", "never_called"]
