"""The recorder: stamps events with `seq`, `at` and `cause`, keeps them, and gives them back as lines or a digest.

`cause` is the `seq` of the latest recorded event in the chain that led here; 0 means that nothing
recorded came before. Optional events (asked for with `verbose`) carry no `seq` and are outside the
digest, so asking for more changes nothing.
"""

from __future__ import annotations

import hashlib
import json
import re
from bisect import bisect_left
from collections.abc import Callable, Iterator
from enum import IntEnum
from itertools import chain, islice
from json.encoder import encode_basestring_ascii
from typing import Any, NamedTuple, get_type_hints

from ..api.states import TaskState
from ..api.values import Micros
from . import events as catalogue

#: So many lines are hashed at a time: all of them as one text would be the largest object of a long run.
PIECE = 1_000


class Recorded(NamedTuple):
    """An event with its stamps. `at` is in simulated microseconds since the swarm was ready."""

    seq: int
    at: Micros
    cause: int
    event: Any


def plain(value: Any) -> Any:
    """An event's field as JSON has it: enums by name, tuples as lists."""
    if isinstance(value, IntEnum):
        return value.name
    if isinstance(value, tuple):
        return [plain(v) for v in value]
    return value


def _formatter(cls: Any) -> Callable[[Recorded, Any], str]:
    """A line formatter for one event class, generated once: JSON with sorted keys, faster than `dumps`."""
    hints = get_type_hints(cls)
    parts: list[tuple[str, str]] = [
        ("at", "{r.at}"),
        ("cause", "{r.cause}"),
        ("ev", f'"{cls.__name__}"'),
        ("seq", "{r.seq}"),
    ]
    for name in cls._fields:
        assert name not in ("at", "cause", "ev", "seq"), f"{cls.__name__}.{name} hides a stamp"
        parts.append((name, _field(hints[name], f"e.{name}")))
    parts.sort()
    body = ",".join(f'"{name}":{text}' for name, text in parts)
    source = "lambda r, e: f'''{{" + body + "}}'''"
    encode = json.JSONEncoder(separators=(",", ":")).encode
    names = {"d": encode, "p": plain, "s": encode_basestring_ascii, "c": ",".join, "b": ("false", "true")}
    return eval(source, names)  # type: ignore[no-any-return]


def _field(hint: Any, value: str) -> str:
    """What stands for `value`, an expression, in the f-string of a formatter."""
    if hint is int:
        return f"{{{value}}}"
    if hint is str:
        return f"{{s({value})}}"
    if hint is bool:
        return f"{{b[{value}]}}"
    if isinstance(hint, type) and issubclass(hint, IntEnum):
        return f'"{{{value}._name_}}"'  # `name` is looked up in Python
    if hint == int | None:
        return f"{{'null' if {value} is None else {value}}}"
    if hint == tuple[str, ...]:
        return f"[{{c(map(s, {value}))}}]"
    if hint == tuple[int, ...]:
        return f"[{{c(map(str, {value}))}}]"
    if hint == TaskState | None:
        return f"{{'null' if {value} is None else s({value}._name_)}}"
    return f"{{'[]' if {value} == () else d(p({value}))}}"


_FORMATTERS: dict[type, Callable[[Recorded, Any], str]] = {}


def line(recorded: Recorded) -> str:
    """The event as one JSON line, without the newline."""
    cls = type(recorded.event)
    formatter = _FORMATTERS.get(cls)
    if formatter is None:
        formatter = _FORMATTERS[cls] = _formatter(cls)
    return formatter(recorded, recorded.event)


class Unheard:
    """A trace of things that are not followed: nothing is recorded, and causes go through."""

    def record(self, event: Any, at: Micros, cause: int) -> int:
        return cause

    def note(self, kind: str, at: Micros, *fields: Any) -> None:
        pass


class Trace:
    """All recorded events of a run, in order; `seq` starts at 1. Listeners are told of each at once."""

    def __init__(self, verbose: bool = False) -> None:
        self.events: list[Recorded] = []
        self.optional: list[tuple[int, Micros, str, tuple[Any, ...]]] = []  # (after seq, at, kind, fields)
        self.counts: dict[str, int] = {}
        self.listeners: list[Callable[[Recorded], None]] = []
        self.verbose = verbose
        self._digest: str | None = None
        self._by_kind: dict[type, list[Recorded]] = {}
        self._sorted = 0  # so many events are in `_by_kind`

    def record(self, event: Any, at: Micros, cause: int) -> int:
        """Stamp and keep `event`; returns its `seq`."""
        events = self.events
        seq = len(events) + 1
        recorded = tuple.__new__(Recorded, (seq, at, cause, event))  # in half the time of `Recorded(…)`
        events.append(recorded)
        self._digest = None
        for listener in self.listeners:
            listener(recorded)
        return seq

    def amend(self, seq: int, event: Any) -> None:
        """Replace an event, for a fact that is known only later: how long a fault lasted that was ended by hand."""
        old = self[seq]
        assert type(event) is type(old.event), f"event {seq} cannot become a {type(event).__name__}"
        self.events[seq - 1] = new = old._replace(event=event)
        self._digest = None
        if seq <= self._sorted:
            same = self._by_kind[type(event)]
            same[bisect_left(same, (seq,))] = new

    def copy(self) -> Trace:
        """The events so far, without the listeners."""
        made = Trace(self.verbose)
        made.events, made.optional, made.counts = list(self.events), list(self.optional), dict(self.counts)
        return made

    def note(self, kind: str, at: Micros, *fields: Any) -> None:
        """Count something too frequent to record; kept as well when the run is verbose, outside the digest."""
        self.counts[kind] = self.counts.get(kind, 0) + 1
        if self.verbose:
            self.optional.append((len(self.events), at, kind, fields))

    def __len__(self) -> int:
        return len(self.events)

    def __iter__(self) -> Iterator[Recorded]:
        return iter(self.events)

    def __getitem__(self, seq: int) -> Recorded:
        """The event with that `seq` (1-based)."""
        assert 1 <= seq <= len(self.events), f"no event {seq}; the trace has {len(self.events)}"
        return self.events[seq - 1]

    def is_raft_alone(self) -> bool:
        """Is a Raft group all there is? In a swarm nodes are told of from the beginning."""
        of_a_swarm = (catalogue.NodeChanged, catalogue.ServiceChanged)
        return any(self.of(catalogue.SwarmReady)) and not any(self.of(*of_a_swarm))

    def of(self, *kinds: type) -> Iterator[Recorded]:
        """The recorded events of these classes, in order."""
        by_kind = self._by_kind
        for recorded in self.events[self._sorted :]:
            by_kind.setdefault(type(recorded.event), []).append(recorded)
        self._sorted = len(self.events)
        found = [by_kind[kind] for kind in dict.fromkeys(kinds) if kind in by_kind]
        return iter(found[0] if len(found) == 1 else sorted(chain.from_iterable(found)))

    def chain(self, seq: int) -> list[Recorded]:
        """Why did this happen? The event and its causes, latest first, to the first cause."""
        out = []
        while seq:
            recorded = self[seq]
            assert recorded.cause < seq, f"event {seq} has a cause after it: {recorded.cause}"
            out.append(recorded)
            seq = recorded.cause
        return out

    def lines(self) -> Iterator[str]:
        """The trace as JSON lines: recorded events, and between them what a verbose run noted."""
        noted = iter(self.optional)
        pending = next(noted, None)
        for recorded in self.events:
            while pending is not None and pending[0] < recorded.seq:
                yield json.dumps({"at": pending[1], "note": pending[2], "fields": plain(pending[3])}, sort_keys=True)
                pending = next(noted, None)
            yield line(recorded)
        while pending is not None:
            yield json.dumps({"at": pending[1], "note": pending[2], "fields": plain(pending[3])}, sort_keys=True)
            pending = next(noted, None)

    def digest(self) -> str:
        """SHA-256 over the recorded lines, 64 hex digits: the same file and seed give the same, anywhere.

        What gossip brings is left out, and the rest numbered without it: it is not simulated where nobody looks.
        """
        if self._digest is None:
            rest = self._without_gossip()
            hashed = hashlib.sha256("\n".join(map(line, islice(rest, PIECE))).encode())
            while more := "\n".join(map(line, islice(rest, PIECE))):
                hashed.update(("\n" + more).encode())
            self._digest = hashed.hexdigest()
        return self._digest

    def _without_gossip(self) -> Iterator[Recorded]:
        if {type(recorded.event) for recorded in self.events}.isdisjoint(catalogue.BY_GOSSIP):
            yield from self.events
            return
        numbers = [0]  # by seq; what gossip brought has the number of its cause
        last = 0
        for _, at, cause, event in self.events:
            if type(event) in catalogue.BY_GOSSIP:
                numbers.append(numbers[cause])
                continue
            last += 1
            numbers.append(last)
            yield Recorded(last, at, numbers[cause], event)


def first_difference(a: Trace, b: Trace) -> tuple[Recorded | None, Recorded | None] | None:
    """The first pair of events in which two traces differ (None where one is shorter), or None if they do not."""
    for x, y in zip(a.events, b.events, strict=False):
        if x != y:
            return x, y
    if len(a) == len(b):
        return None
    n = min(len(a), len(b))
    return (a.events[n] if n < len(a) else None, b.events[n] if n < len(b) else None)


def describe_events() -> list[tuple[str, str]]:
    """The name of every event and the first paragraph of its docstring, without the note on who emits it."""
    summaries = ((cls.__name__, " ".join((cls.__doc__ or "").split("\n\n")[0].split())) for cls in catalogue.EVENTS)
    return [(name, re.sub(r" Emitted by .*?\.(?= |$)", "", text)) for name, text in summaries]
