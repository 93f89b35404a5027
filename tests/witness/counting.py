"""Checks `restored_within` by plain counting, without any definition of an outage or of a desired replica.

It knows only the file's commands and the containers on the simulated hosts. If `restored_within: T` passes without a
caveat, the number of running containers is never below an earlier value for longer than T, unless a command lowered it.
"""

from typing import Any

from .judge import duration
from .samples import Observed


def rules_out_a_pass(expect: dict[str, Any], spec: dict[str, Any], seen: Observed) -> bool:
    if not {"restored_within"} <= expect.keys() <= {"restored_within", "service"}:
        return False
    services = [expect["service"]] if "service" in expect else spec["services"].keys() - {"job"}
    return any(longest_dip(name, spec, seen) > duration(expect["restored_within"]) for name in services)


def longest_dip(service: str, spec: dict[str, Any], seen: Observed) -> int:
    """Return the longest time for which the service had fewer running containers than it had had before.

    Containers are counted once per replica, because a start-first update or a partition gives a replica two for a
    while. A service whose containers exit by themselves is not counted.
    """
    if "run" in spec["services"][service].get("x-sim", {}):
        return 0
    is_global = spec["services"][service].get("deploy", {}).get("mode") == "global"
    limits = _limits(service, is_global, spec, seen)
    first_entry = min((entry.began for entry in seen.actions()), default=seen.end)
    longest, below_since = 0, None
    had: set[int | str] = set()
    for time, until, sample in zip(seen.times, [*seen.times[1:], seen.end], seen.samples, strict=True):
        running = {container.slot or container.node for container in sample.containers if container.service == service}
        had |= running
        expected = len(had)
        for since, limit in limits:
            if since < until:  # a command may take effect at any time after it was sent
                expected = min(expected, limit) if isinstance(limit, int) else min(expected, len(had - limit))
        if len(running) >= expected:
            below_since = None
            continue
        below_since = time if below_since is None else below_since
        if until > first_entry:
            longest = max(longest, until - below_since)
    return longest


def _limits(service: str, is_global: bool, spec: dict[str, Any], seen: Observed) -> list[tuple[int, int | set[str]]]:
    """Return each command that may lower the count: its time, and the new count or all nodes that were taken away."""
    limits: list[tuple[int, int | set[str]]] = []
    taken: set[str] = set()
    is_constrained = "constraints" in spec["services"][service].get("deploy", {}).get("placement", {})
    for entry in sorted(seen.actions(), key=lambda entry: entry.began):
        data = entry.data
        if data.get("scale") == service:
            limits.append((entry.began, data["replicas"]))
        elif data.get("remove") == service or (data.get("update") == service and "run" in data.get("x-sim", {})):
            limits.append((entry.began, 0))
        elif data.get("rollback") == service and limits:
            limits.append((entry.began, spec["services"][service]["deploy"].get("replicas", 0)))
        elif is_global and ("drain" in data or ("label" in data and is_constrained)):
            taken = taken.union(entry.nodes)
            limits.append((entry.began, taken))
    return limits
