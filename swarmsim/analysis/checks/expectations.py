"""Turns a `BoundExpectation` and the `History` of a run into a `Verdict` (docs/scenarios.md#expectations).

The table in `properties` says how each property is judged. The verdict is UNKNOWN if a time that the expectation refers
to never occurred, or if the run ended before the answer was certain.

Expectations see the state at the end of a microsecond, so `from: crash` includes the crash and `until: crash` does not.

If `after` names a repeated entry, the expectation must pass for each repetition or batch, and `NAME.target` means the
nodes of that one. A node that only some of them hit is judged only after those, and after any that did not fire.
"""

from __future__ import annotations

from dataclasses import replace

from swarmsim.api.values import Micros
from swarmsim.trace.events import RouteAssumed
from ..history import History
from .answer import Answer
from .applications import describe_assumed_route
from .levels import LevelProperty
from .properties import judge_of
from .verdict import FAIL, PASS, UNKNOWN, BoundExpectation, Verdict
from .violation import violation

EXPECTATION = "expectation"


def evaluate(expectation: BoundExpectation, history: History, end: Micros) -> Verdict:
    """Return the verdict on one expectation about services, nodes or the leader, for a run that ended at `end`."""
    e = expectation
    answer = _judge_batches(e, history, end) if e.batches else _judge(e, history, end)
    if answer.state is PASS and (assumed := _assumed_route(e, history)):
        answer = Answer(UNKNOWN, describe_assumed_route(assumed))
    verdict = Verdict(e.text, answer.state, answer.seen, e.line, deadline=answer.deadline)
    if answer.state is not FAIL:
        return replace(verdict, undisturbed=answer.undisturbed, caveat=answer.caveat)
    subject = {e.subject: e.names[0]} if e.subject in ("service", "node") and len(e.names) == 1 else {}
    facts = {"wanted": e.text, "seen": answer.seen, "at": answer.failed_at, "variant": answer.variant}
    problem = violation(EXPECTATION, "{wanted}: {seen}", **facts, **subject)
    return replace(verdict, at=answer.failed_at, violations=(problem,))


def _assumed_route(e: BoundExpectation, history: History) -> RouteAssumed | None:
    """Return the first route that was not simulated, and on which a service of the expectation relied in time."""
    if e.subject != "service":
        return None
    for recorded in history.trace.of(RouteAssumed):
        assumed: RouteAssumed = recorded.event
        is_in_time = e.until is None or recorded.at <= e.until
        if is_in_time and (not e.names or not set(e.names).isdisjoint(assumed.affected)):
            return assumed
    return None


def holds_now(e: BoundExpectation, history: History) -> bool:
    """Return whether the condition is true after the history's latest event. Triggers use this during a run."""
    level = judge_of(e)
    assert isinstance(level, LevelProperty), f"`{e.text}` has no value at one time"
    return not e.missing and level.holds_now(e, history)


def _judge(e: BoundExpectation, history: History, end: Micros) -> Answer:
    if e.missing:
        return Answer(UNKNOWN, e.missing)
    return judge_of(e).judge(e, history, end)


def _judge_batches(e: BoundExpectation, history: History, end: Micros) -> Answer:
    """Judge the expectation after each batch or repetition of its anchor. The first failure decides."""
    answers = []
    for label, batch in e.batches:
        answer = _judge(batch, history, end)
        answers.append(answer._replace(seen=f"`{label}`: {answer.seen}"))
        if answer.state is FAIL:
            return answers[-1]
    unknown = next((answer for answer in answers if answer.state is UNKNOWN), None)
    if unknown is not None or len(answers) == 1:
        return unknown or answers[0]
    shown = next((answer for answer in answers if answer.caveat), answers[-1])
    seen = f"each of {len(answers)} times; {shown.seen}"
    return shown._replace(seen=seen, undisturbed=all(answer.undisturbed for answer in answers))
