"""Chooses the sequence diagram of a run: that of Raft, of gossip, or of a task."""

from __future__ import annotations

from math import isfinite
from typing import TYPE_CHECKING

from swarmsim.api.values import Duration, Micros, is_number, plain_value, read_duration
from swarmsim.errors import SwarmsimError
from swarmsim.text import format_timestamp, suggest
from ..report.why import full_name
from .message_rows import protocol_diagram
from .sequence import draw
from .sequence_rows import Diagram
from .style import Picture
from .task_rows import task_diagram

if TYPE_CHECKING:
    from swarmsim.runner.result import Result
    from swarmsim.scenario.loader import Scenario

PROTOCOLS = ("raft", "gossip")


def messages(
    result: Result, what: str, start: float | Duration | None = None, end: float | Duration | None = None
) -> Picture:
    """Draw a sequence diagram of `raft`, of `gossip`, or of a task such as `web.1`.

    `start` and `end` are seconds, or durations such as "30s". The period begins by default with the first timeline
    entry, or for a task at 0 s. If it has more rows than fit, the caption says where the next page starts.
    """
    if not hasattr(result, "repeat_observed"):
        raise SwarmsimError("a diagram of messages needs the result of a run, because a trace has no messages")
    if str(what).partition(".")[0] not in result.history.services.by_name:  # a saved session may have created it
        check_subject(result.scenario, what)
    since, until = _micros(start, "start"), _micros(end, "end")
    if until is not None and until < (since or 0):
        raise SwarmsimError(f"end: {end} is before the start")
    return draw(diagram_of(result, what, since, until))


def check_subject(scenario: Scenario, what: str) -> None:
    """Raise an error unless `what` is a protocol, or can be a task of the scenario."""
    known = scenario.known
    services = [*known.services, *filter(known.aliases.get, known.aliases)]
    if what in PROTOCOLS or known.allows_any_service or what in services:
        return
    service, _, slot = str(what).rpartition(".")
    if not (service in services and (slot in known.names or (slot.isdecimal() and int(slot) > 0))):
        tasks = [f"{service}.1" for service in services]
        choices = f"raft, gossip, or a task such as {tasks[0]}" if tasks else "raft or gossip"
        hint = suggest(str(what), [*PROTOCOLS, *tasks], f"write {choices}")
        raise SwarmsimError(f"`{what}` is not a protocol or a task; {hint}")


def diagram_of(result: Result, what: str, start: Micros | None = None, end: Micros | None = None) -> Diagram:
    """Return the first page of the period from `start` to `end`."""
    history = result.history
    end = result.ended_at if end is None else min(end, result.ended_at)
    if start is not None and start > result.ended_at:
        caption = f"Nothing was sent: the run ended at {format_timestamp(result.ended_at, ' s')}."
        return Diagram(f"Messages from {format_timestamp(start, ' s')}", [], [], caption)
    if what not in PROTOCOLS:
        return task_diagram(history, full_name(history, result.scenario.stack.name, what), start or 0, end)
    if start is None:
        start = min((at for at in history.entries.began.values() if at <= end), default=0)
    return protocol_diagram(result, what, start, end)


def _micros(time: float | Duration | None, argument: str) -> Micros | None:
    if time is None:
        return None
    if not is_number(seconds := plain_value(time)):
        return read_duration(time, argument)
    if not isfinite(seconds) or seconds < 0:
        raise SwarmsimError(f"{argument}: {time} is not a time in the run")
    return round(seconds * 1e6)
