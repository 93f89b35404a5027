"""Finds the time at which the `when` condition of an entry comes true, following docs/scenarios.md#timeline."""

from .judge import Keys, duration, holds, time_of
from .samples import Entry, Observed


def met_at(entry: Entry, seen: Observed) -> int | None:
    """Return the first microsecond at whose end the condition is true, or None if there is none."""
    when = entry.data["when"]
    since = time_of(entry.data.get("at", "0s"), seen)
    if "at" not in entry.data and "event" not in when and holds(when, seen.at(0), seen):
        since = seen.steady
    if since is None:
        return None
    until = min([seen.end, *(time for time in seen.gave_up if time > since)])
    return next((time for time in _times(when, seen, since) if time <= until), None)


def _times(when: Keys, seen: Observed, since: int) -> list[int]:
    if "event" not in when:
        return [time for time, sample in seen.during(since, seen.end) if holds(when, sample, seen)]
    starts = [time for time, service in seen.starts if service == when.get("service")]
    events = {"ContainerStarted": starts, "BecameLeader": seen.elections}[when["event"]]
    return [time for time in events if time >= since][when.get("count", 1) - 1 :]


def has_waited(entry: Entry) -> bool:
    """Return whether the entry began after its `wait`, or without one in the next microsecond."""
    assert entry.began is not None and entry.met_at is not None
    low, _, high = entry.data.get("wait", "1us").partition("..")
    return duration(low) <= entry.began - entry.met_at <= duration(high or low)
