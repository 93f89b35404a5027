"""The columns of each DataFrame, with their units."""

import inspect
import re
from collections.abc import Iterator

from swarmsim.analysis.history.metrics import METRICS
from swarmsim.trace import events as catalogue
from ..markdown import table

_HEADER = ("column", "unit", "meaning")
_OUTAGES = [
    ("`service`", "text", "The service that lacked replicas."),
    ("`since`", "seconds", "The start of the outage."),
    ("`until`", "seconds", "The end of the outage, or of the run."),
    ("`down`", "seconds", "The total time without any replica."),
    ("`is_over`", "true or false", "False if the outage lasts to the end of the run."),
    ("`cause`", "text", "The [cause](metrics.md#causes-of-downtime)."),
    ("`nodes`", "list", "The nodes of the timeline entry that `cause` names."),
    ("`down_since`", "seconds", "The start of the longest time down, or NaN."),
    ("`on_one_node_since`", "seconds", "Since when all replicas shared one node, if that is the cause; otherwise NaN."),
]
_RUNS = [
    ("`seed`", "number", "The seed of the run."),
    ("`state`", "text", "The run's verdict, such as PASS or FAIL."),
    ("`recovered`", "true or false", "Whether the run recovered. A time that outlasts the run is measured to its end."),
]
_RECORDS = [
    ("`seq`", "number", "The position in the trace, from 1."),
    ("`at`", "seconds", "The time of the event."),
    ("`cause`", "number", "The `seq` of the event that led to this one, or 0."),
    ("`event`", "text", "The name of the [event](events.md)."),
]
_METRIC_UNITS = {"s": "seconds", "%": "percent", "": "number"}
_TYPE_UNITS = {"Micros": "microseconds", "int": "number", "bool": "true or false", "tuple": "list"}
#: The fields of events whose type does not tell their unit.
_FIELD_UNITS = {
    "election_tick": "Raft ticks",
    "heartbeat_tick": "Raft ticks",
    "lacks": "list, with amounts in nano-CPUs, bytes or items",
    "rollback_pace": "list of a number and two times in microseconds",
    "share_ppm": "parts per million",
    "size": "bytes",
}


def page() -> Iterator[str]:
    yield "# DataFrame columns"
    yield "A point in time counts from when the swarm was ready. A *number* is a count or an identifier, with no unit."
    yield "## `Result.outages_dataframe()`"
    yield table(_HEADER, _OUTAGES)
    yield "## `run_grid(...).to_dataframe()`"
    yield (
        "Each row is a run. Each varied key has a column with the values as you wrote them, so `5s` stays text. "
        "Your own measure keeps the unit that it returns."
    )
    metrics = [(f"`{name}`", _METRIC_UNITS[metric.unit], metric.description) for name, metric in METRICS.items()]
    yield table(_HEADER, [*_RUNS, *metrics])
    yield "## `Result.to_dataframe()`"
    yield table(_HEADER, _RECORDS)
    yield "The other columns are the fields of the events. Unlike `at`, their times are in **microseconds**."
    yield table(("column", "unit", "events"), _event_fields())


def _event_fields() -> Iterator[tuple[str, str, str]]:
    events: dict[tuple[str, str], list[str]] = {}
    source = inspect.getsource(catalogue)  # at run time, `Micros` cannot be told from `int`
    for event in catalogue.EVENTS:
        definition = source[source.index(f"class {event.__name__}(") :]
        for field in event.__annotations__:
            type_name = re.findall(rf"(?m)^    {field}: (\w+)", definition)[0]
            unit = _FIELD_UNITS.get(field) or _TYPE_UNITS.get(type_name, "text")
            events.setdefault((field, unit), []).append(f"`{event.__name__}`")
    for (field, unit), names in sorted(events.items()):
        yield f"`{field}`", unit, ", ".join(names)
