"""Provides a `dataclass` decorator that defines a class in half the time, for the modules that every run imports.

The standard decorator compiles source text for each method that it adds. This one leaves the fields, `__init__`,
`frozen` and `slots` to it, and adds an equivalent `__repr__`, `__eq__` and `__hash__` that need no compiling.
"""

import dataclasses
from collections.abc import Callable
from functools import partial
from operator import attrgetter
from reprlib import recursive_repr
from typing import TYPE_CHECKING, Any

__all__ = ["dataclass"]


def _define(cls: Any = None, /, *, eq: bool = True, frozen: bool = False, slots: bool = False) -> Any:
    if cls is None:
        return partial(_define, eq=eq, frozen=frozen, slots=slots)
    assert vars(cls).keys().isdisjoint(("__repr__", "__eq__", "__hash__")), f"{cls} needs the standard decorator"
    cls.__doc__ = cls.__doc__ or cls.__name__  # otherwise one is made from the signature, which is slow
    cls = dataclasses.dataclass(cls, repr=False, eq=False, frozen=frozen, slots=slots)
    shown = [field.name for field in dataclasses.fields(cls) if field.repr]
    compared = _tuple_getter([field.name for field in dataclasses.fields(cls) if field.compare])

    def describe(self: Any) -> str:
        values = ", ".join([f"{name}={getattr(self, name)!r}" for name in shown])
        return f"{type(self).__qualname__}({values})"

    def equals(self: Any, other: Any) -> Any:
        return compared(self) == compared(other) if type(other) is type(self) else NotImplemented

    cls.__repr__ = recursive_repr()(describe)
    if eq:
        cls.__eq__ = equals
        cls.__hash__ = (lambda self: hash(compared(self))) if frozen else None
    return cls


def _tuple_getter(names: list[str]) -> Callable[[Any], Any]:
    """Like `attrgetter`, but the result is a tuple even for fewer than two names."""
    return attrgetter(*names) if len(names) > 1 else lambda record: tuple([getattr(record, name) for name in names])


if TYPE_CHECKING:
    from dataclasses import dataclass
else:
    dataclass = _define
