"""Draws the sequence diagram of a run. `runner/messages` makes its rows."""

from typing import Any

from swarmsim.api.values import Duration, Micros
from swarmsim.errors import SwarmsimError
from .sequence import draw
from .style import Picture
from .time_axis import read_time


def messages(
    result: Any, what: str, start: float | Duration | None = None, end: float | Duration | None = None
) -> Picture:
    """Draw a sequence diagram of `raft`, of `gossip`, or of a task such as `web.1`.

    `start` and `end` are seconds, or durations such as "30s". The period begins by default with the first timeline
    entry, or for a task at 0 s. If it has more rows than fit, the caption says where the next page starts.
    """
    if not hasattr(result, "message_diagram"):
        raise SwarmsimError("a diagram of messages needs the result of a run, because a trace has no messages")
    since, until = _micros(start, "start"), _micros(end, "end")
    if until is not None and until < (since or 0):
        raise SwarmsimError(f"end: {end} is before the start")
    return draw(result.message_diagram(what, since, until))


def _micros(time: float | Duration | None, argument: str) -> Micros | None:
    return None if time is None else read_time(time, argument)
