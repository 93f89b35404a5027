"""Describes each event for `swarmsim list events` and the reference, as a scenario can select it."""

from __future__ import annotations

from enum import Enum
from typing import Any, get_args

from swarmsim.trace.events import EVENTS
from swarmsim.trace.recorder import describe_events, to_json_value
from .event_fields import keys_of, member_type, text_values
from .event_needs import why_not_countable

#: The remark for an event, by whether `expect` refuses it in a swarm and in a Raft-only cluster.
_REMARKS = {
    (False, False): "",
    (False, True): " Not with `only: raft`.",
    (True, False): " Counted only with `only: raft`.",
    (True, True): " Cannot be counted.",
}


def event_rows() -> list[tuple[str, str]]:
    """Return each event's name, with its meaning, its fields, and where it cannot be counted."""
    meanings, rows = dict(describe_events()), []
    for kind in EVENTS:
        name = kind.__name__
        fields = ", ".join(_field(kind, key) for key in keys_of(kind))
        remark = _REMARKS[bool(why_not_countable(name, False)), bool(why_not_countable(name, True))]
        rows.append((name, f"{meanings[name]} Fields: {fields or 'none'}.{remark}"))
    return rows


def _field(kind: Any, key: str) -> str:
    hint = member_type(kind, key)
    enums = [part for part in (hint, *get_args(hint)) if isinstance(part, type) and issubclass(part, Enum)]
    values = [str(to_json_value(member)) for enum in enums for member in enum] or text_values(kind, key)
    return f"`{key}` ({', '.join(values)})" if values else f"`{key}`"
