"""Formats a student's variables for the debugger, within limits on size and work.

None of her code runs for this: no property, `__repr__`, `__iter__` or `__getattr__`. It could fail, loop or change the
run. Her objects are shown by their attributes instead.
"""

from collections import deque
from collections.abc import Collection, Iterable
from enum import Enum
from itertools import islice
from types import FunctionType, GetSetDescriptorType, MemberDescriptorType
from typing import Any

#: A value as pieces of text: one for a simple value, or the opening bracket, each item and the closing bracket.
Pieces = list[str]

#: The limits on the characters of an item, the nesting of a value, and the variables of an object.
MAX_TEXT, MAX_DEPTH, MAX_VARIABLES = 300, 6, 200
#: A variable shows up to `MAX_VALUES` nested values, or `FEW_VALUES` once a run has formatted `RUN_VALUES` of them.
MAX_VALUES, FEW_VALUES, RUN_VALUES = 500, 10, 250_000
#: An object or dict with containers in it is split into one variable for each item, if it has at most this many.
MAX_SPLIT = 20

_SIMPLE = {bool, int, float, complex, str, bytes, type(None), range}
_BRACKETS: dict[Any, str] = {list: "[]", deque: "[]", tuple: "()", dict: "{}", set: "{}", frozenset: "{}"}
#: The modules whose objects are shown by their attributes, and those whose `repr` is safe.
_OPEN_MODULES, _SAFE_MODULES = ("submission", "types", "collections"), ("datetime", "decimal", "fractions")


def shorten(text: str, limit: int = MAX_TEXT) -> str:
    """Cut the middle out of a long text, because values tend to change at their end."""
    return text if len(text) <= limit else f"{text[: limit // 2]}…{text[-limit // 2 :]}"


def _base(value: Any, bases: Collection[Any]) -> Any:
    for base in type(value).__mro__:
        if base in bases:
            return base
    return None


def _is_open(value: Any) -> bool:
    return type(value).__module__ in _OPEN_MODULES and not _base(value, (Enum, *_SIMPLE, *_BRACKETS))


def _attributes(value: Any) -> dict[str, Any]:
    """Return what an object stores in its slots and its `__dict__`, and the variables of the student's classes."""
    shared: dict[str, Any] = {}
    own: dict[str, Any] = {}
    for cls in reversed(type(value).__mro__[:-1]):
        for name, member in vars(cls).items():
            if name == "__dict__" and type(member) in (GetSetDescriptorType, MemberDescriptorType):
                own |= member.__get__(value)
            elif type(member) is MemberDescriptorType:
                try:
                    own[name] = member.__get__(value)
                except AttributeError:
                    continue  # the slot is empty
            elif cls.__module__ == "submission" and not name.startswith(("__", "_abc_", "_submission_")):
                if not callable(member) and not hasattr(type(member), "__get__"):
                    shared[name] = member
    return shared | own


class VariableFormatter:
    """Formats the values of one run."""

    def __init__(self) -> None:
        self._total = 0  # the values that have been formatted
        self._limit = 0  # the total at which the current variable is cut short
        self._mutable_count = 0
        # The text of each immutable tuple, such as a log entry, by its ID. The reference keeps the ID in use.
        self._tuples: dict[int, tuple[Any, str]] = {}

    @property
    def is_exhausted(self) -> bool:
        """Whether so much has been formatted that going on could make the run exceed its time limit."""
        return self._total > 2 * RUN_VALUES

    def attributes(self, instance: object, hidden: Collection[str]) -> dict[str, Pieces]:
        variables = {name: value for name, value in _attributes(instance).items() if name not in hidden}
        return self.variables(variables, (id(instance),))

    def variables(self, values: dict[str, Any], parents: tuple[int, ...] = ()) -> dict[str, Pieces]:
        """Format each value. One that holds containers becomes several, such as `state.log` and `state.term`."""
        result: dict[str, Pieces] = {}
        for name, value in values.items():
            if len(result) >= MAX_VARIABLES:
                return result | {"…": [f"only {MAX_VARIABLES} variables are shown"]}
            if type(value) in _SIMPLE:
                self._total += 1
                result[shorten(str(name))] = [_format_simple(value, type(value))]
            elif parts := self._split(value, parents):
                result |= self.variables({f"{name}{key}": part for key, part in parts.items()}, (*parents, id(value)))
            else:
                result[shorten(str(name))] = self.pieces(value, parents)
        return result

    def _split(self, value: Any, parents: tuple[int, ...]) -> dict[str, Any]:
        if id(value) in parents or len(parents) > 2:
            return {}
        if _is_open(value):
            return {f".{name}": part for name, part in _attributes(value).items()}
        is_small_dict = _base(value, (dict,)) and dict.__len__(value) <= MAX_SPLIT
        if is_small_dict and any(type(part) in (list, dict, set) for part in dict.values(value)):
            self._limit = self._total + MAX_VALUES
            return {f"[{self._text(key, parents)}]": part for key, part in dict.items(value)}
        return {}

    def pieces(self, value: Any, parents: tuple[int, ...] = ()) -> Pieces:
        self._limit = self._total + (MAX_VALUES if self._total < RUN_VALUES else FEW_VALUES)
        return self._pieces(value, parents)

    def _text(self, value: Any, parents: tuple[int, ...]) -> str:
        if type(value) in (int, bool, str):  # the most common values take a shortcut
            self._total += 1
            return _format_simple(value, type(value))
        if known := self._tuples.get(id(value)):
            self._total += 1
            return known[1]
        mutable_count, total = self._mutable_count, self._total
        text = join(self._pieces(value, parents), MAX_TEXT)
        if mutable_count == self._mutable_count and self._total < self._limit and _base(value, (tuple,)):
            self._tuples[id(value)] = value, text
            self._limit += self._total - total - 1  # it counts as one value, as it will the next time
        return text

    def _pieces(self, value: Any, parents: tuple[int, ...]) -> Pieces:
        self._total += 1
        cls = type(value)
        if cls in _SIMPLE:
            return [_format_simple(value, cls)]
        base = _base(value, _BRACKETS)
        if base is not tuple or id(value) in parents or len(parents) >= MAX_DEPTH:
            self._mutable_count += 1
        if not base and not _is_open(value):
            return [_format_other(value)]
        if id(value) in parents or len(parents) >= MAX_DEPTH:
            return [f"<{cls.__name__}>"]
        parents = (*parents, id(value))
        if base is None:
            return self._fields(cls.__name__, _attributes(value).items(), parents)
        if base is tuple and type(names := getattr(cls, "_fields", None)) is tuple:
            return self._fields(cls.__name__, zip(names, tuple.__iter__(value), strict=False), parents)
        return self._container(value, base, parents)

    def _fields(self, name: str, fields: Iterable[tuple[str, Any]], parents: tuple[int, ...]) -> Pieces:
        items: Pieces = []
        for field, value in fields:
            if self._total > self._limit + MAX_SPLIT:  # a small record is finished although the limit is reached
                return [f"{name}(", *items, "…", ")"]
            items.append(f"{field}={self._text(value, parents)}")
        return [f"{name}(", *items, ")"]

    def _container(self, value: Any, base: Any, parents: tuple[int, ...]) -> Pieces:
        """Format a container. If it is too large, keep its last items, which are the newest."""
        length = base.__len__(value)
        is_set = base in (set, frozenset)
        if is_set and not length:
            return ["set()"]
        if base is dict:
            remaining: Any = reversed(dict.items(value))
        elif base is tuple:
            remaining = reversed(tuple.__getitem__(value, slice(-MAX_VALUES, None)))
        else:
            remaining = base.__iter__(value) if is_set else base.__reversed__(value)
        items: Pieces = []
        for item in islice(remaining, MAX_VALUES):
            if self._total >= self._limit:
                break
            parts = item if base is dict else (item,)
            items.append(": ".join([self._text(part, parents) for part in parts]))
        omitted = [f"… {length - len(items):,} more"] if len(items) < length else []
        opening, closing = tuple(_BRACKETS[base])
        return [opening, *omitted, *(sorted(items) if is_set else reversed(items)), closing]


def join(pieces: Pieces, limit: int) -> str:
    return shorten(pieces[0] if len(pieces) == 1 else pieces[0] + ", ".join(pieces[1:-1]) + pieces[-1], limit)


def _format_simple(value: Any, base: Any) -> str:
    if base is int and int.bit_length(value) > 1000:  # Python refuses to format much larger numbers
        return f"<int of {int.bit_length(value):,} bits>"
    if type(value) in (str, bytes) and len(value) > MAX_TEXT:
        value = value[:MAX_TEXT] + value[-MAX_TEXT:]
    return shorten(base.__repr__(value))


def _format_other(value: Any) -> str:
    cls = type(value)
    if _base(value, (Enum,)):
        return f"{cls.__name__}.{object.__getattribute__(value, '_name_')}"
    if base := _base(value, _SIMPLE):
        return _format_simple(value, base)
    if cls is FunctionType:
        return f"<function {value.__name__}>"
    return shorten(repr(value)) if cls.__module__ in _SAFE_MODULES else f"<{cls.__name__}>"
