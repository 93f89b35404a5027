"""Collects the events of a run, and formats them as JSON lines or as a digest.

Each event gets a sequence number (`seq`), a time (`at`) and a `cause`, which is the `seq` of the event that led to it,
or 0 if there is none. A verbose run also keeps *notes* about very frequent events. Notes have no `seq` and are not part
of the digest, so making a run verbose does not change its digest.
"""

import hashlib
import json
import re
from bisect import bisect_left
from collections.abc import Callable, Iterator
from enum import IntEnum
from itertools import chain, islice
from json.encoder import encode_basestring_ascii
from typing import Any, NamedTuple, get_type_hints, overload

from swarmsim.api.states import TaskState
from swarmsim.api.values import Micros
from swarmsim.errors import SwarmsimError
from swarmsim.text import suggest
from . import events as catalogue
from .application import Application

#: Lines are hashed in chunks, because the whole trace as one string would be the largest object in a long run.
DIGEST_CHUNK_LINES = 1_000


class Recorded[E = Any](NamedTuple):
    """An event with its sequence number, time and cause. `at` is in microseconds since the swarm was ready."""

    seq: int
    at: Micros
    cause: int
    event: E


def to_json_value(value: Any) -> Any:
    """Convert an event's field for JSON: enums become their names, and tuples become lists."""
    if isinstance(value, IntEnum):
        return value.name
    if isinstance(value, tuple):
        return [to_json_value(v) for v in value]
    return value


def _formatter(cls: Any, left_out: tuple[str, ...] = ()) -> Callable[[Recorded, Any], str]:
    """Generate a function that formats one event class as JSON with sorted keys, faster than `json.dumps`.

    The function is a single f-string over `r`, the `Recorded`, and `e`, its event.
    """
    hints = get_type_hints(cls)
    parts = [("at", "{r.at}"), ("cause", "{r.cause}"), ("ev", f'"{cls.__name__}"'), ("seq", "{r.seq}")]
    for name in cls._fields:
        assert name not in ("at", "cause", "ev", "seq"), f"{cls.__name__}.{name} hides a stamp"
        if name not in left_out:
            parts.append((name, _field_template(hints[name], f"e.{name}")))
    parts.sort()
    body = ",".join(f'"{name}":{text}' for name, text in parts)
    source = "lambda r, e: f'''{{" + body + "}}'''"
    encode = json.JSONEncoder(separators=(",", ":")).encode
    names: dict[str, Any] = {
        "dumps": encode,
        "plain": to_json_value,
        "quote": encode_basestring_ascii,
        "join": ",".join,
    }
    names["booleans"] = ("false", "true")
    return eval(source, names)  # type: ignore[no-any-return]


def _field_template(hint: Any, value: str) -> str:
    """Return the f-string fragment that formats the expression `value`, whose type is `hint`, as JSON."""
    if hint is int:
        return f"{{{value}}}"
    if hint is str:
        return f"{{quote({value})}}"
    if hint is bool:
        return f"{{booleans[{value}]}}"
    if isinstance(hint, type) and issubclass(hint, IntEnum):
        return f'"{{{value}._name_}}"'  # faster than the `name` property
    if hint == int | None:
        return f"{{'null' if {value} is None else {value}}}"
    if hint == tuple[str, ...]:
        return f"[{{join(map(quote, {value}))}}]"
    if hint == tuple[int, ...]:
        return f"[{{join(map(str, {value}))}}]"
    if hint == TaskState | None:
        return f"{{'null' if {value} is None else quote({value}._name_)}}"
    return f"{{'[]' if {value} == () else dumps(plain({value}))}}"


_FORMATTERS: dict[type, Callable[[Recorded, Any], str]] = {}
_HASH_FORMATTERS: dict[type, Callable[[Recorded, Any], str]] = {}


def line(recorded: Recorded) -> str:
    """Format an event as one line of JSON, without the newline."""
    cls = type(recorded.event)
    formatter = _FORMATTERS.get(cls)
    if formatter is None:
        formatter = _FORMATTERS[cls] = _formatter(cls)
    return formatter(recorded, recorded.event)


def _hashed_line(recorded: Recorded) -> str:
    cls = type(recorded.event)
    formatter = _HASH_FORMATTERS.get(cls)
    if formatter is None:
        formatter = _HASH_FORMATTERS[cls] = _formatter(cls, catalogue.UNHASHED_FIELDS.get(cls, ()))
    return formatter(recorded, recorded.event)


class NullTrace:
    """A trace that discards all events. `record` returns the given cause, so chains of causes stay intact."""

    def record(self, event: Any, at: Micros, cause: int) -> int:
        return cause

    def note(self, kind: str, at: Micros, *fields: Any) -> None:
        pass


class Trace:
    """All events of a run, in order. `seq` starts at 1. Listeners are called as soon as an event is recorded."""

    def __init__(self, verbose: bool = False) -> None:
        self.events: list[Recorded] = []
        self.notes: list[tuple[int, Micros, str, tuple[Any, ...]]] = []  # (preceding seq, at, kind, fields)
        self.counts: dict[str, int] = {}  # the number of notes of each kind, even if they are not kept
        self.listeners: list[Callable[[Recorded], None]] = []
        self.verbose = verbose
        #: Set when the run has ended. It is a function because most runs never need the result.
        self.describe_application: Callable[[], Application] = Application
        self._digest: str | None = None
        self._by_kind: dict[type, list[Recorded]] = {}
        self._indexed_count = 0  # the number of events in `_by_kind`

    def record(self, event: Any, at: Micros, cause: int) -> int:
        """Append an event, notify the listeners, and return the event's `seq`."""
        events = self.events
        seq = len(events) + 1
        recorded = tuple.__new__(Recorded, (seq, at, cause, event))  # twice as fast as `Recorded(…)`
        events.append(recorded)
        self._digest = None
        for listener in self.listeners:
            listener(recorded)
        return seq

    def amend(self, seq: int, event: Any) -> None:
        """Replace an event when a detail becomes known later, such as the duration of a manually ended fault."""
        old = self[seq]
        assert type(event) is type(old.event), f"event {seq} cannot become a {type(event).__name__}"
        self.events[seq - 1] = new = old._replace(event=event)
        self._digest = None
        if seq <= self._indexed_count:
            same_kind = self._by_kind[type(event)]
            # `(seq,)` sorts just before the `Recorded` with that `seq`.
            same_kind[bisect_left(same_kind, (seq,))] = new

    def truncate(self, length: int) -> None:
        """Keep only the first `length` events."""
        del self.events[length:]
        self._digest = None
        self._by_kind, self._indexed_count = {}, 0

    def copy(self) -> Trace:
        """Return a copy of the trace so far, without the listeners."""
        clone = Trace(self.verbose)
        clone.events = list(self.events)
        clone.notes = list(self.notes)
        clone.counts = dict(self.counts)
        return clone

    def note(self, kind: str, at: Micros, *fields: Any) -> None:
        """Count an event that is too frequent to record. A verbose run also keeps it as a note."""
        self.counts[kind] = self.counts.get(kind, 0) + 1
        if self.verbose:
            self.notes.append((len(self.events), at, kind, fields))

    def __len__(self) -> int:
        return len(self.events)

    def __iter__(self) -> Iterator[Recorded]:
        return iter(self.events)

    def __getitem__(self, seq: int) -> Recorded:
        """Return the event with this `seq`, which starts at 1."""
        assert 1 <= seq <= len(self.events), f"no event {seq}; the trace has 1 to {len(self.events)}"
        return self.events[seq - 1]

    def is_raft_only(self) -> bool:
        """Return whether the run is a Raft-only cluster. A swarm's trace has node events from the start."""
        swarm_events = (catalogue.NodeChanged, catalogue.ServiceChanged)
        return any(self.of(catalogue.SwarmReady)) and not any(self.of(*swarm_events))

    @overload
    def of[E = Any](self, kind: type[E], /) -> Iterator[Recorded[E]]: ...

    @overload
    def of(self, *kinds: type | str) -> Iterator[Recorded]: ...

    def of(self, *kinds: type | str) -> Iterator[Recorded]:
        """Iterate over the events of these classes or names, in order. With one class, `.event` has that type."""
        by_kind = self._by_kind
        for recorded in self.events[self._indexed_count :]:
            by_kind.setdefault(type(recorded.event), []).append(recorded)
        self._indexed_count = len(self.events)
        classes = {kind if kind.__class__ is type else _event_class(kind): None for kind in kinds}
        groups = [by_kind[kind] for kind in classes if kind in by_kind]
        return iter(groups[0] if len(groups) == 1 else sorted(chain.from_iterable(groups)))

    def chain(self, seq: int) -> list[Recorded]:
        """Return the event followed by its cause, that event's cause, and so on."""
        events = []
        while seq:
            recorded = self[seq]
            assert recorded.cause < seq, f"event {seq} has a cause after it: {recorded.cause}"
            events.append(recorded)
            seq = recorded.cause
        return events

    def lines(self) -> Iterator[str]:
        """Yield the trace as JSON lines. The notes of a verbose run appear between the events."""
        events = iter(self.events)
        last_seq = 0
        for preceding_seq, at, kind, fields in self.notes:
            yield from map(line, islice(events, preceding_seq - last_seq))
            last_seq = preceding_seq
            yield json.dumps({"at": at, "note": kind, "fields": to_json_value(fields)}, sort_keys=True)
        yield from map(line, events)

    def digest(self) -> str:
        """Return the SHA-256 hash of the events as 64 hex digits. It depends only on the scenario and the seed.

        Events that only some runs need, such as those of gossip, are left out and the others renumbered. A few
        fields that only repeat the run's settings are left out too.
        """
        if self._digest is None:
            events = self._hashed_events()
            hasher = hashlib.sha256("\n".join(map(_hashed_line, islice(events, DIGEST_CHUNK_LINES))).encode())
            while chunk := "\n".join(map(_hashed_line, islice(events, DIGEST_CHUNK_LINES))):
                hasher.update(("\n" + chunk).encode())
            self._digest = hasher.hexdigest()
        return self._digest

    def _hashed_events(self) -> Iterator[Recorded]:
        if {type(recorded.event) for recorded in self.events}.isdisjoint(catalogue.UNHASHED_EVENTS):
            yield from self.events
            return
        numbers = [0]  # the new number for each `seq`; an unhashed event takes the number of its cause
        last = 0
        for _, at, cause, event in self.events:
            if type(event) in catalogue.UNHASHED_EVENTS:
                numbers.append(numbers[cause])
                continue
            last += 1
            numbers.append(last)
            yield tuple.__new__(Recorded, (last, at, numbers[cause], event))


def _event_class(name: object) -> type:
    classes = {cls.__name__: cls for cls in catalogue.EVENTS}
    if name not in classes:
        raise SwarmsimError(f"unknown event `{name}`; {suggest(str(name), classes, 'see `swarmsim list events`')}")
    return classes[str(name)]


def describe_events() -> list[tuple[str, str]]:
    """Return each event's name and the first paragraph of its docstring, without the "Emitted by" sentence."""
    summaries = ((cls.__name__, " ".join((cls.__doc__ or "").split("\n\n")[0].split())) for cls in catalogue.EVENTS)
    return [(name, re.sub(r" Emitted by .*?\.(?= |$)", "", text)) for name, text in summaries]
