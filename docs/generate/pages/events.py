"""The events of a trace."""

from __future__ import annotations

from collections.abc import Iterator

from swarmsim.trace.recorder import describe_events
from ..markdown import linked, table


def page() -> Iterator[str]:
    yield "# Events"
    yield "`swarmsim run FILE --trace trace.jsonl` saves the events of a run. These are their names and fields."
    yield table(("event", "meaning and fields"), ((f"`{name}`", linked(text)) for name, text in describe_events()))
