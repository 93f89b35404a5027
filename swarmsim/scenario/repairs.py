"""Widens the expectations of a saved test, so that they also hold after a repair."""

from typing import Any


def allowing_repair(item: dict[str, Any], broken: list[str]) -> dict[str, Any]:
    """Return an item of `expect` that also holds once the `broken` services are repaired."""
    if not broken or item.keys().isdisjoint(("service", "restored_within")):
        return item
    if item.get("service") in broken and len(item) == 2:  # it has no time, so it is about the end
        if item.get("update") in ("updating", "paused", "rollback_started", "rollback_paused"):
            item = {"service": item["service"], "running": 0}  # any state will do
        for key in item.keys() & {"running", "completed"}:
            item = item | {key: f"{str(item[key]).partition('..')[0] or 0}.."}
    # A repair can move the tasks of every service away from a fault, and the expectation is then untested.
    return item | {"nothing_happens": True}
