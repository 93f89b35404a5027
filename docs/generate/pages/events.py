"""The events of a trace."""

from collections.abc import Iterator

from swarmsim.scenario.language.event_list import event_rows
from ..markdown import linked, table


def page() -> Iterator[str]:
    yield "# Events"
    yield (
        "`swarmsim run FILE --trace trace.jsonl` saves the events of a run. A scenario can wait for them with `when`, "
        "and [count them](../scenarios.md#count-events) in `expect`."
    )
    yield table(("event", "meaning and fields"), ((f"`{name}`", linked(text)) for name, text in event_rows()))
