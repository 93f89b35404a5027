"""Formats the small phrases that reports have in common: durations, Docker's errors, and names of causes."""

from __future__ import annotations

import re
from collections.abc import Sequence

from swarmsim.api.values import Micros
from swarmsim.text import format_seconds
from swarmsim.trace.events import ComponentCommand, FaultEnded, FaultStarted, StepSent
from ..history import History


def for_count(count: int, singular: str, plural: str) -> str:
    """Return the form of a word that agrees with the count."""
    return singular if count == 1 else plural


def format_range(times: Sequence[Micros]) -> str:
    """Format the range of some durations: `14.2 s` or `13.6 s to 16.1 s`."""
    low, high = format_seconds(min(times)), format_seconds(max(times))
    return low if low == high else f"{low} to {high}"


def strip_error(error: str) -> str:
    """Return Docker's error message on one line, without the prefixes that the engine and gRPC add."""
    return re.sub(r"(Error response from daemon: )?(rpc error: code = \w+ desc = )?", "", error).replace("\n", "; ")


#: Docker also shows only the first 12 digits of an image ID.
_DIGEST = re.compile(r"(sha256:[0-9a-f]{12})[0-9a-f]{52}")


def with_short_digests(text: str) -> str:
    return _DIGEST.sub(r"\1", text)


def label_suffix(entry: str, verb: str) -> str:
    """Return a timeline entry's label in parentheses, or "" if the label is just its verb."""
    return f" ({entry})" if entry and entry != verb else ""


_FAULT_NOUNS = {
    "unhealthy": "hang",
    "unkillable": "hang",
    "fail_tasks": "broken node",
    "oom": "memory leak",
    "memory": "memory shortage",
    "storage": "storage outage",
}


def cause_name(history: History, root: int) -> str:
    """Name the fault or step with the sequence number `root`, or return "" for any other event.

    Examples: `the crash`, `the end of the partition`, `the scale command`, or the entry's label in backticks.
    """
    event = history.trace[root].event if root else None
    if isinstance(event, FaultStarted | FaultEnded):
        name = f"the {_FAULT_NOUNS.get(event.kind, event.kind)}" if event.entry == event.kind else f"`{event.entry}`"
        return f"the end of {name}" if isinstance(event, FaultEnded) else name
    if isinstance(event, ComponentCommand):
        return f"{event.component}'s {event.verb} command"
    if isinstance(event, StepSent):
        return f"the {event.verb} command" if event.entry in ("", event.verb) else f"`{event.entry}`"
    return ""


def format_times(count: int) -> str:
    return "once" if count == 1 else f"{count} times"


#: The reason why a task starts while the task that it replaces is still running.
ONE_MINUTE_LIMIT = "Swarm waits only one minute for an old task to stop, whatever its stop_grace_period is"
