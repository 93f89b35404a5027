"""Describes each event for `swarmsim list events` and the reference, as a scenario can select it."""

from typing import Any

from swarmsim.trace.events import EVENTS
from swarmsim.trace.recorder import describe_events
from .event_fields import fixed_values, holds, is_list, selectable_keys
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
        fields = ", ".join(_field(kind, key) for key in selectable_keys(kind))
        remark = _REMARKS[bool(why_not_countable(name, False)), bool(why_not_countable(name, True))]
        rows.append((name, f"{meanings[name]} Fields: {fields or 'none'}.{remark}"))
    return rows


def _field(kind: Any, key: str) -> str:
    values = [word for word in fixed_values(kind, key) if word not in ("True", "False", "None")]
    what = holds(kind, key).name.lower()
    is_obvious = what in ("value", key.removesuffix("s"))
    notes = [*(["list"] if is_list(kind, key) else []), *(values or ([] if is_obvious else [what]))]
    return f"`{key}` ({', '.join(notes)})" if notes else f"`{key}`"
