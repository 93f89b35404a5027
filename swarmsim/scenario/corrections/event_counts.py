"""Turns guesses such as `never` and `restarts` into counts of events. Each result says how it may differ."""

from typing import Any

Keys = dict[Any, Any]

_NEVER = (
    "{event: BecameLeader, node: m2, count: 0} says that an event never happens; `swarmsim list events` shows them "
    "all. For a state, expect its opposite `from: steady`."
)
_ORDER = (
    "To say that B does not happen before A, name A's moment in the timeline, and count B until then:\n"
    "  timeline: [{name: first, when: {event: PeerSuspected}}]\n"
    "  expect: [{event: PeerDeclaredDead, count: 0, until: first}]"
)
#: The examples for unknown keys of an expectation that cannot be rewritten.
EXAMPLES = dict.fromkeys(("not", "never"), _NEVER) | dict.fromkeys(("order", "sequence", "before"), _ORDER)

#: The event that a word counts, and what else it counts.
_COUNTERS = {
    "restarts": ("RestartScheduled", "this also counts tasks that are replaced because their node is lost or drained"),
    "elections": ("BecameCandidate", "this counts each candidate, also one that loses; `leader_changes` counts wins"),
}
#: The event with which a node enters a state, and the field that names this node.
_ENTERED = {
    "role: leader": ("BecameLeader", "node"),
    "role: candidate": ("BecameCandidate", "node"),
    "gossip: suspect": ("PeerSuspected", "peer"),
    "gossip: dead": ("PeerDeclaredDead", "peer"),
}


def as_event_count(keys: Keys) -> tuple[Keys, str, str] | None:
    """Return the count that an expectation may mean, the reason for rewriting it, and how the two may differ."""
    for key, value in keys.items():
        others = {name: item for name, item in keys.items() if name != key}
        if "after" in others and others.keys().isdisjoint(("within", "reached_within", "from")):
            others["from"] = others.pop("after")
        if counter := _COUNTERS.get(str(key).removeprefix("max_")):
            count = f"..{value}" if key.startswith("max_") else value
            return {"event": counter[0], **others, "count": count}, f"there is no `{key}`", counter[1]
        if key in ("not", "never") and isinstance(value, dict):
            return _never(value | others)
        if key in ("not", "never") and value is True:
            return _never(others)
        if key in ("not", "never"):
            return _never(others | {"role": value})
        if "event" not in keys and isinstance(value, str) and value.startswith(("not ", "never ")):
            return _never(others | {key: value.partition(" ")[2]})
    return None


def _never(keys: Keys) -> tuple[Keys, str, str] | None:
    reason = "a condition cannot be negated"
    if "event" in keys and "count" not in keys:
        return keys | {"count": 0}, reason, "without `from` and `until`, the whole run is counted"
    for key, value in keys.items():
        if "node" in keys and (entered := _ENTERED.get(f"{key}: {value}")):
            others = {name: item for name, item in keys.items() if name not in (key, "node")}
            difference = f"this counts changes to `{key}: {value}`, so it misses one before `from`"
            return {"event": entered[0], entered[1]: keys["node"], "count": 0, **others}, reason, difference
    return None
