"""Defines a value over time with a condition on it, which `levels` judges and `level_texts` describes."""

from collections.abc import Callable
from typing import Any, NamedTuple

from swarmsim.analysis.history import StepFunction
from swarmsim.analysis.history.crash_loops import TimedContainer
from swarmsim.analysis.history.step_function import Period
from swarmsim.api.values import Micros
from .. import related


class Quantity(NamedTuple):
    """A value over time, with the expectation's condition on it and a function that formats it."""

    steps: StepFunction[Any]
    is_met: Callable[[Any], bool]
    format_value: Callable[[Any], str]
    relation: related.Relation  # decides which entries can explain a change of the value
    node: str = ""  # the node's name, if the value belongs to a node
    #: Set if the value is a number of containers. Returns whether a container is among those counted.
    includes: Callable[[TimedContainer], bool] | None = None
    service: str = ""  # the service's name, if the value is a number of its containers
    #: Set if the containers are counted by place. Returns whether the condition holds without one on each given node.
    holds_without: Callable[[list[str]], bool] | None = None
    places: str = ""  # where the containers are counted, such as `in each zone`, if not everywhere


class Wording(NamedTuple):
    """The parts of a failure's explanation that differ between properties."""

    condition: str  # follows "expected", such as `web to have at least 3 serving tasks`
    describe_value: Callable[[Any], str]  # returns what follows "but", such as `it had 2`
    #: Given `since` and `at`, explains why a condition that was false from the one on was still false at the other.
    causes: Callable[[Micros, Micros], list[str]]


class ConditionSpan(NamedTuple):
    """A period in which the condition was either met or not. `until` is None if it lasts to the end of the run."""

    since: Micros
    until: Micros | None
    is_met: bool
    value: Any  # the first value if the condition is met, and otherwise the last


def condition_spans(q: Quantity, start: Micros, end: Micros) -> list[ConditionSpan]:
    """Split the time from `start` to `end`, inclusive, into spans in which the condition is alternately met and not."""
    assert start <= end, f"the start {start} is after the end of the run, {end}"
    spans: list[ConditionSpan] = []
    for since, until, value in q.steps.spans(start, end + 1):
        is_met = q.is_met(value)
        if spans and spans[-1].is_met == is_met:
            previous = spans.pop()
            since = previous.since
            if is_met:
                value = previous.value
        spans.append(ConditionSpan(since, None if until > end else until, is_met, value))
    return spans


def worst_value(q: Quantity, period: Period) -> Any:
    """Return the worst count in a period in which the condition is false. Of other values, return the first."""
    values = [value for _, _, value in q.steps.spans(*period)]
    if type(values[0]) is not int:
        return values[0]
    is_too_high = any(map(q.is_met, range(values[0])))
    return max(values) if is_too_high else min(values)
