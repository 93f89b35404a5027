"""Turns a `BoundExpectation` and the `History` of a run into a `Verdict` (docs/scenarios.md#expectations).

The table in `properties` says how each property is judged. The verdict is UNKNOWN if a time that the expectation refers
to never occurred, or if the run ended before the answer was certain.

Expectations see the state at the end of a microsecond, so `from: crash` includes the crash and `until: crash` does not.

If `after` names a repeated entry, the expectation must pass for each repetition or batch, and `NAME.target` means the
nodes of that one. A node that only some of them hit is judged only after those, and after any that did not fire.
A node that none of them hit is judged after all of them. With `at`, every node is judged in every repetition.
"""

from dataclasses import replace
from typing import Any

from swarmsim.analysis.history import History
from swarmsim.api.values import Micros
from swarmsim.text import join_and
from swarmsim.trace.events import RouteAssumed
from ..applications import describe_assumed_route
from ..verdict import FAIL, PASS, UNKNOWN, BoundExpectation, Explanation, State, Verdict
from ..violation import violation
from .answer import Answer
from .cause_texts import MAX_TARGETS
from .caveats import UNREACHABLE
from .hidden_effects import confirmed
from .levels import LevelProperty
from .properties import judge_of

EXPECTATION = "expectation"


def evaluate(e: BoundExpectation, history: History, end: Micros) -> Verdict:
    """Return the verdict on one expectation about services, nodes or the leader, for a run that ended at `end`."""
    parts = e.parts()
    answers = [_judge(part, history, end) for part in parts]
    if failed := [index for index, answer in enumerate(answers) if answer.state is FAIL]:
        part, answer = parts[failed[0]], answers[failed[0]]
        explanation = judge_of(part).explain(part, answer, history)
        if len(parts) > 1:
            explanation = explanation.with_fact(_describe_failed_batches(e, failed, history))
        return _failure(e, answer, explanation, history)
    return _without_failure(e, answers, history)


def state_of(e: BoundExpectation, history: History, end: Micros) -> State:
    """Return the state of that verdict, and save the time of explaining a FAIL."""
    answers = [_judge(part, history, end) for part in e.parts()]
    return FAIL if any(answer.state is FAIL for answer in answers) else _without_failure(e, answers, history).state


def _without_failure(e: BoundExpectation, answers: list[Answer], history: History) -> Verdict:
    answer = _combine_batches(e, answers) if e.batches else answers[0]
    if answer.state is PASS and e.not_measured:
        answer = Answer(UNKNOWN, f"not judged: {e.not_measured}")
    if answer.state is PASS and (assumed := _assumed_route(e, history)):
        answer = Answer(UNKNOWN, describe_assumed_route(assumed))
    verdict = replace(_verdict(e, answer, answer.seen), hidden_from=answer.hidden_from, sentence=answer.sentence)
    return replace(verdict, undisturbed=answer.undisturbed, caveat=answer.caveat, caveat_kind=answer.caveat_kind)


def _verdict(e: BoundExpectation, answer: Answer, seen: str) -> Verdict:
    counted = tuple(recorded.seq for recorded in answer.counted)
    return Verdict(e.text, answer.state, seen, e.line, deadline=answer.deadline, counted=counted, expectation=e)


def _describe_failed_batches(e: BoundExpectation, failed: list[int], history: History) -> str:
    """Count the batches at the positions `failed`, and name the nodes that they hit."""
    label, *others = (e.batches[index].label for index in failed)
    text = f"It failed in {len(failed)} of {len(e.batches)} repetitions; this is the first, `{label}`"
    if nodes := history.entries.affected_nodes.get(label):
        text += f", which hit {join_and(nodes, MAX_TARGETS)}"
    if more := dict.fromkeys(node for other in others for node in history.entries.affected_nodes.get(other, ())):
        text += f", and the other{'s' if len(others) > 1 else ''} that failed hit {join_and(list(more), MAX_TARGETS)}"
    return f"{text}."


def _failure(e: BoundExpectation, answer: Answer, explanation: Explanation, history: History) -> Verdict:
    """Return the verdict of a failed expectation. Its violation names the service or node that failed first."""
    seen = explanation.text.removesuffix(".")
    assert answer.variant, f"`{e.text}` failed without a variant, by which failures are grouped: {seen}"
    facts: dict[str, Any] = {"wanted": e.text, "seen": seen, "at": answer.failed_at, "variant": answer.variant}
    if e.subject in ("service", "node") and len(e.names) == 1:
        facts[e.subject] = e.names[0]
    elif answer.culprit:
        facts[e.subject] = answer.culprit
    if answer.decision:
        placed = history.trace[answer.decision].event
        facts |= {"cause": answer.decision, "task": placed.task, "node": placed.node}
    problem = violation(EXPECTATION, "{wanted}: {seen}", lacks_replicas=answer.lacks_replicas, **facts)
    verdict = replace(_verdict(e, answer, seen), at=answer.failed_at)
    return replace(verdict, violations=(problem,), explanation=explanation, exceeded_at=answer.exceeded_at)


def _assumed_route(e: BoundExpectation, history: History) -> RouteAssumed | None:
    """Return the first route that was not simulated, and on which a service of the expectation relied in time."""
    if e.subject != "service" and not (e.events and e.events.is_about_tasks):
        return None
    for recorded in history.trace.of(RouteAssumed):
        assumed: RouteAssumed = recorded.event
        is_in_time = e.until is None or recorded.at <= e.until
        is_affected = not e.names or not set(e.names).isdisjoint(assumed.affected)  # no names means all services
        if is_in_time and is_affected:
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
    judge = judge_of(e)
    answer = confirmed(judge.judge(e, history, end), judge, e, history)
    if answer.state is FAIL:
        assert answer.failed_at <= end, f"`{e.text}` failed at {answer.failed_at}, after the run ended at {end}"
    if answer.state is not PASS:
        assert not answer.caveat, f"`{e.text}` is {answer.state}, but has the caveat of a PASS: {answer.caveat}"
        assert not answer.undisturbed, f"`{e.text}` is {answer.state}, but is marked as an undisturbed PASS"
    return answer


def _combine_batches(e: BoundExpectation, answers: list[Answer]) -> Answer:
    """Combine the answers for the batches or repetitions, of which none has failed."""
    pairs = zip(e.batches, answers, strict=True)
    answers = [answer._replace(seen=f"`{batch.label}`: {answer.seen}") for batch, answer in pairs]
    for answer in answers:
        if answer.state is UNKNOWN:
            return answer
    if len(answers) == 1:
        return answers[0]
    # All have passed. Show the first one that has a caveat, or else the slowest. Unreachable replicas come first.
    timed = zip(e.batches, answers, strict=True)
    times = [(answer.met_at - (part.after or 0), answer) for (_, part), answer in timed if answer.met_at is not None]
    _, worst = max(reversed(times), key=lambda pair: pair[0], default=(0, answers[-1]))
    with_caveat = (answer for answer in answers if answer.caveat)
    shown = min(with_caveat, key=lambda answer: answer.caveat_kind != UNREACHABLE, default=worst)
    undisturbed = all(answer.undisturbed for answer in answers)
    which = "at worst" if times else "the last time"
    sentence = f"met all {len(answers)} times; {which}, {worst.sentence or worst.seen}"
    return shown._replace(
        seen=f"each of {len(answers)} times; {shown.seen}", undisturbed=undisturbed, sentence=sentence
    )
