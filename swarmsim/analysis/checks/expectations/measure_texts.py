"""States what was measured for a property that has a value at every instant, together with the expectation's limit."""

from typing import Any

from swarmsim.analysis.history import History
from swarmsim.analysis.history.downtime import MIN_UPTIME
from swarmsim.analysis.history.step_function import Period, clip_periods
from swarmsim.api.values import Micros
from swarmsim.text import count_of, format_length, format_run_time, join_and
from ..verdict import BoundExpectation, format_counts
from .answer import counts_of, describe_start, describe_timing, describe_wanted, nodes_in, question_of, service_in
from .quantity import Quantity

#: The sentence for each property that is not a number.
_STATES = {
    "update": "the update of {name} was in the state `{value}`",
    "image": "{name} had the image {value}",
    "labels": "{name} had the labels {value}",
    "availability": "{name} had the availability {value}",
    "role": "{name} was a {value}",
    "gossip": "{name} was {value} in gossip",
    "log": "{name} had the log {value}",
    "committed": "{name} had committed {value}",
}


def describe_level(
    e: BoundExpectation, quantities: list[Quantity], met_times: list[Micros | None], history: History
) -> str:
    """Return a text such as `w1 was DOWN after 14.1 s (limit 17 s)`.

    `met_times` has for each quantity when the condition of a `within` became true, or None if it was true already.
    """
    met_at = max((at for at in met_times if at is not None), default=None)
    measured = _measured_period(e, met_at, history.end)
    values = [value for q in quantities for _, _, value in q.steps.spans(*measured) if q.is_met(value)]
    if not values:  # a later entry ended the condition at `after` itself
        return ""
    periods = {q.node: _measured_period(e, at, history.end) for q, at in zip(quantities, met_times, strict=True)}
    state = _describe_state(e, quantities[0], values) + describe_observers(e, periods, history)
    state += _describe_downtime(e, measured, history) if e.property == "running" and all(values) else ""
    is_range = (type(values[0]) is int or e.property == "term") and len(set(counts_of(e))) > 1
    allowed = f"expected {format_counts(counts_of(e))}" if is_range else ""
    if e.within is None or e.is_moment:
        period = "" if e.until is None else " in the checked period,"
        return f"{state}{period} {describe_timing(e)} ({allowed or 'as expected'})"

    low, high = map(format_run_time, e.within)
    limit = f"expected {low} to {high}" if e.within[0] else f"limit {high}"
    if allowed:
        limit = f"{allowed} {describe_timing(e)}"
    if met_at is None:
        return f"{state} already ({limit})"
    if quantities[0].service and _is_back(e, values[0], met_at, history):
        state = f"{e.names[0]} was back at {count_of(values[0], 'replica')}"
    return f"{state} after {format_length(met_at - (e.after or 0))}{describe_start(e, history)} ({limit})"


def _describe_downtime(e: BoundExpectation, measured: Period, history: History) -> str:
    """Say if no replica served while the service's containers were counted as running."""
    downtime = history.downtime.get(e.names[0]) if e.subject == "service" else None
    periods = [period for period in downtime.down_periods if period.length >= MIN_UPTIME] if downtime else []
    length = sum(period.length for period in clip_periods(periods, measured))
    if length and length + 1 >= measured.length:
        return " (none serving)"
    return f" (none serving for {format_length(length)})" if length else ""


def _measured_period(e: BoundExpectation, met_at: Micros | None, end: Micros) -> Period:
    if e.within is None:
        return Period(end if e.at_end else e.from_, e.until or end + 1)
    start = (e.after or 0) if met_at is None else met_at
    return Period(start, start + 1)


def describe_gap(q: Quantity, period: Period) -> str:
    """Return a text such as `2 for 105.0 s`. If the value varied, it has the range of counts, or only the length."""
    values, length = [value for _, _, value in q.steps.spans(*period)], format_length(period.length)
    if len(values) == 1:
        return f"{q.format_value(values[0])} for {length}"
    return f"{min(values)} to {max(values)} for {length}" if type(values[0]) is int else f"not met for {length}"


def _is_back(e: BoundExpectation, count: object, at: Micros, history: History) -> bool:
    """Return whether an outage ended at that time, with as many replicas as before. Running is not yet available."""
    desired = service_in(e, history).desired
    outages = history.downtime[e.names[0]].outages if e.names[0] in history.downtime else ()
    return any(o.is_over and o.until == at and desired.at(o.since - 1) == desired.at(at) == count for o in outages)


def _describe_state(e: BoundExpectation, q: Quantity, values: list[Any]) -> str:
    if e.subject == "leader":
        return f"{' or '.join(dict.fromkeys(values))} was the leader" if values[0] else "there was no leader"
    name = e.names[0] if len(e.names) == 1 else f"each of {join_and(e.names)}"
    if e.nodes is not None or e.per:
        return f"{name} had {describe_wanted(e)} {q.places}"
    if type(values[0]) is int:
        error = f" with the error `{e.error}`" if e.error else ""
        return f"{name} had {describe_wanted(e, (min(values), max(values)))}{error}"
    if e.property == "update" and values[0] is None:
        return f"{name} had no update"
    value = q.format_value(values[0])
    if e.property == "term" and min(values) < max(values):
        value = f"in terms {int(min(values))} to {int(max(values))}"
    return _STATES.get(e.property, "{name} was {value}").format(name=name, value=value)


def describe_observers(e: BoundExpectation, periods: dict[str, Period], history: History) -> str:
    """Name those of `seen_by` whose beliefs counted. `periods` has the period that was measured for each node."""
    if e.seen_by is None:
        return ""
    views, nodes = history.node_views, nodes_in(e, history)
    counted = {name for node in periods for name in views.observers(nodes[node], periods[node], question_of(e))}
    return f" as seen by {join_and([name for name in e.seen_by if name in counted])}" if counted else ""
