"""Finds the harm that a run's file does not ask about, which becomes a warning (docs/checks.md#harm).

It reads the measures that reports already have, and changes no verdict.
"""

from __future__ import annotations

from collections.abc import Iterator
from functools import cache
from typing import NamedTuple

from swarmsim.api.states import TaskState
from ..history import History, View
from ..history.endings import is_meant_to_finish, work_at_end
from ..history.missing import describe_missing, shortfall
from ..history.reasons import Reason
from ..history.settings import restart_limit
from ..history.step_function import FOREVER, StepFunction
from .consent import LastState, services_accepted
from .expectations.binding import ScenarioBinding
from .expectations.cause_texts import shorten_error
from .impact import Kind, harmful_impacts
from .result import RunResult
from .verdict import BoundExpectation
from .warnings import COMPLETIONS, DATA, REPLICAS, REQUESTS, Unused


class Harm(NamedTuple):
    kind: str
    service: str
    fact: str  # completes the service's name, as in `ends with 1 of 2 replicas`
    reason: str  # continues `fact`; may be empty
    expectation: str  # an item of `expect` that fails in this run

    @property
    def sentence(self) -> str:
        return f"{self.service} {self.fact}{self.reason}. To make that fail, expect:"

    @property
    def warning(self) -> Unused:
        return Unused(self.kind, self.service, f"{self.sentence} - {self.expectation}")


def find_harm(result: RunResult) -> Iterator[Harm]:
    history, short_name = result.history, result.scenario.stack.short_name
    bound = cache(lambda: ScenarioBinding(result.scenario, history).expectations())

    def expectations(service: str, property: str) -> list[BoundExpectation]:
        return [e for e in bound() if e.names == (service,) and e.property == property and not e.missing]

    for impact in harmful_impacts(history):
        name, reason = impact.service, ""
        if impact.kind is Kind.MISSING:
            if _is_reported(result, name) or name in services_accepted(history, bound(), LastState.SHORT):
                continue
            if history.services.by_name[name].is_job:
                kind, condition = COMPLETIONS, f"completed: {work_at_end(history, name).needed}"
                reason = _why_incomplete(history, name)
            else:
                kind, condition, reason = REPLICAS, _failing_condition(history, name), _why_missing(history, name)
        elif impact.kind is Kind.DATA:
            times = history.application.starts_without_data[name]
            periods = [(e.from_, e.until or FOREVER) for e in expectations(name, "starts_without_data")]
            if all(any(since <= at < until for since, until in periods) for at in times):
                continue
            place = history.data.describe_at(name, times[0])
            kind, condition, reason = DATA, "starts_without_data: 0", f", as {place}" if place else ""
        elif impact.kind is Kind.REQUESTS and not expectations(name, "lost"):
            kind, condition = REQUESTS, "lost: 0"
        else:
            continue
        yield Harm(kind, name, impact.fact, reason, f"{{service: {short_name(name)}, {condition}}}")


def _is_reported(result: RunResult, name: str) -> bool:
    """Return whether a waiver covers the service, a verdict is about its last outage, or a check did not pass."""
    if any(e.waived and (e.target is None or name in e.target) for e in result.scenario.expect):
        return True
    expectations = {e.text: e.property for e in result.scenario.expect}
    for verdict in result.verdicts:
        own = [problem for problem in verdict.violations if problem.service == name]
        if verdict.name not in expectations and (own or not verdict.passed):  # `own` may be expected with `violates`
            return True
        if any(problem.facts.get("lacks_replicas") or expectations[verdict.name] == "completed" for problem in own):
            return True
    return False


def _why_incomplete(history: History, name: str) -> str:
    spec = history.services.by_name[name].event
    assert spec is not None
    if spec.condition == "none":
        return ", as `condition: none` allows no restart"
    return f", as `max_attempts: {spec.max_attempts}` is used up" if spec.max_attempts else ""


def _why_missing(history: History, name: str) -> str:
    missing = shortfall(history, name, history.end)
    if missing is None:
        return ", as a container that exits with code 0 is not restarted"
    if all(group.status.reason is Reason.NOT_RESTARTED for group in missing.groups):
        if setting := restart_limit(history, missing.groups[0].status):
            return f", as `{setting}` {'is used up' if setting.startswith('max') else 'allows no restart'}"
    return f" ({shorten_error(describe_missing(history, name, history.end))})"


def _failing_condition(history: History, name: str) -> str:
    """Return a condition that fails now, and that would hold if the service had come to no harm."""
    service = history.services.by_name[name]
    desired = service.desired.now
    if is_meant_to_finish(service) and service.tasks_in.get(TaskState.COMPLETE, StepFunction(0)).now < desired:
        return f"tasks: {desired}.., state: complete"
    if service.running.now < desired:
        return f"running: {desired}"
    if history.replicas.of(name).counts[View.SERVING].at(history.end) < desired:
        return f"serving: {desired}"  # a container that is cut off still runs
    return "restored_within: 1s"  # a second container of one replica makes up the number
