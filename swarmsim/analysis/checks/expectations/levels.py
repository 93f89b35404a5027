"""Judges the properties that have a value at every instant, such as `running` (docs/scenarios.md#expectations).

An expectation says when its condition on the value must hold, in one of five ways:

    at                      it is true at the end of that microsecond
    within, after           it becomes true by the deadline, and stays so until a related entry or the end of the run
    reached_within, after   it becomes true by the deadline, however briefly
    from, until             it is true at every instant of [from, until)
    none of these           it is true at the end of the run

A *related entry* is a fault or step that can explain a change of the value (see `related`).

The condition of a `within` may end early only if a related entry began, or a related fault ended, after it was reached.
No entry explains the loss of a replica whose recorded causes lead to an earlier one. If the condition held both at
`after` and just before, and then becomes false until the deadline, it fails unless a later entry caused that (see
`later_entries`). If it is never false, it is UNKNOWN if it has missed an outage (see `_missed_outage`). It is also
UNKNOWN if a later entry began while an earlier one was about to end the condition (see `hidden_effects`).

If the run ends before the deadline, a `within` is decided only if the condition was reached anew, and then ended after
a related entry. If the run ends before `until`, the expectation is decided only if it has already failed. A `within` on
`running` or `serving` is also UNKNOWN if, at the end, it depends on containers of a version that has crashed (see
`crash_loops`).
"""

from abc import abstractmethod
from collections.abc import Sequence
from dataclasses import replace
from typing import NamedTuple

from swarmsim.analysis.history import History, View
from swarmsim.analysis.history.crash_loops import TimedContainer
from swarmsim.analysis.history.step_function import Period
from swarmsim.api.values import Micros
from swarmsim.text import format_seconds, join_and
from .. import related
from ..verdict import FAIL, PASS, UNKNOWN, BoundExpectation, Explanation
from .answer import Answer, Gap, Property, empty_period
from .hidden_effects import entries_hiding_span
from .later_entries import LaterEntries
from .measure_texts import describe_gap, describe_level
from .quantity import ConditionSpan, Quantity, Wording, condition_spans


class Window(NamedTuple):
    """The times of `within` or `reached_within`, since 0 s. The condition must become true by `deadline`."""

    after: Micros
    earliest: Micros  # later than `after` only for a range, such as `within: 10s..30s`
    deadline: Micros


class LevelProperty(Property):
    """A property with a value at every instant. A subclass reads and words it, and may refine the answer."""

    @abstractmethod
    def quantities(self, e: BoundExpectation, history: History) -> list[Quantity]:
        """Return one quantity, or one for each node that the expectation names."""

    @abstractmethod
    def wording(self, e: BoundExpectation, q: Quantity, history: History) -> Wording:
        """Return the texts for a failure. Import `level_texts` in this method, since passing runs do not need it."""

    def outages(self, e: BoundExpectation, history: History) -> list[Period]:
        """Return the outages of the subject."""
        return []

    def holds_now(self, e: BoundExpectation, history: History) -> bool:
        return all(q.is_met(q.steps.now) for q in self.quantities(e, history))

    def judge(self, e: BoundExpectation, history: History, end: Micros) -> Answer:
        quantities = self.quantities(e, history)
        answers = [self._judge_one(e, q, history, end) for q in quantities]
        answer = _combine_answers(quantities, answers)
        if answer.state is PASS:
            times = [each.met_at for each in answers]
            sentence = describe_level(e, quantities, times, history)
            return answer._replace(sentence=sentence, met_at=max(filter(None, times), default=None))
        if answer.state is UNKNOWN:
            return answer
        if self.holds_now(e, history):
            return answer._replace(variant="met-at-end")
        return answer._replace(variant="not-met")

    def explain(self, e: BoundExpectation, answer: Answer, history: History) -> Explanation:
        from .level_texts import explain_level

        if answer.culprit:
            # The combined answer has the earliest time of any node, so the first node is judged again by itself.
            own = replace(e, names=(answer.culprit,))
            explanation = self.explain(own, self.judge(own, history, history.end), history)
            others = answer.other_culprits
            return explanation.with_fact(f"It also failed for {join_and(others)}.") if others else explanation
        [q] = self.quantities(e, history)
        return explain_level(e, answer, q, self.wording(e, q, history), history)

    def gaps(self, e: BoundExpectation, history: History) -> list[Gap]:
        judged, gaps = self.period(e, history), []
        if not judged.length or judged.since > history.end:
            return []
        stop = judged.until if judged.until < history.end else history.end + 1
        for q in self.quantities(e, history):
            for since, until, is_met, _ in condition_spans(q, judged.since, stop - 1):
                period = Period(since, stop if until is None else until)
                if not is_met:
                    label = describe_gap(q, period)
                    gaps.append(Gap(*period, f"{q.node}: {label}" if q.node and len(e.names) > 1 else label))
        return gaps

    def period(self, e: BoundExpectation, history: History) -> Period:
        if e.within is None or e.after is None:
            return Period(history.end, history.end) if e.at_end else super().period(e, history)
        deadline = e.after + e.within[1]
        if e.must_last and not e.is_moment and all(q.is_met(q.steps.at(deadline)) for q in self.quantities(e, history)):
            answer = self.judge(e, history, history.end)
            if answer.state is FAIL and answer.too_soon_at is None:  # it was met in time, but did not last
                return Period(e.after, history.end)
        return Period(e.after, deadline)

    def _judge_one(self, e: BoundExpectation, q: Quantity, history: History, end: Micros) -> Answer:
        """Choose among the five ways in which an expectation can say when its condition must hold."""
        if e.at_end:
            return _judge_at_end(q, end)
        if e.within is None:
            return empty_period(e, end) or _judge_throughout(e.from_, e.until, q, end)
        assert e.after is not None, f"`{e.text}` has `within` but no `after` time"
        if e.is_moment:
            return _judge_at(e.after, q, end)
        if e.after > end:
            return Answer(UNKNOWN, f"the run ended at {format_seconds(end)}, before the `after` time")
        low, high = e.within
        window = Window(e.after, earliest=e.after + low, deadline=e.after + high)
        if e.must_last:
            answer = _judge_within(e, window, q, history, end)
        else:
            answer = _judge_reached(window, q, end, e.nothing_happens)
        if answer.state is PASS:
            is_never_false = _held(q, e.after - 1, min(window.deadline, end) + 1)
            if is_never_false:
                return self._judge_never_false(answer, e, q, history)
            is_spared = e.must_last and not low and _held_until_later_entry(e, q, history)
            return answer._replace(undisturbed=not e.nothing_happens) if is_spared else answer
        if e.must_last and not low and (entry := _held_until_later_entry(e, q, history)):
            held = self._judge_never_false(Answer(PASS, f"held throughout, until {entry}"), e, q, history)
            if held.state is PASS:
                span = condition_spans(q, max(0, e.after - 1), end)[0]
                return held._replace(later_entries=entries_hiding_span(e, q, span, history))
        return answer

    def _judge_never_false(self, answer: Answer, e: BoundExpectation, q: Quantity, history: History) -> Answer:
        """Qualify the PASS of a condition that already held before `after`, and so may have tested nothing."""
        assert e.after is not None, f"`{e.text}` has no `after` time"
        if e.nothing_happens:
            return answer
        later, service = LaterEntries(e, history), e.names[0] if e.subject == "service" else ""
        outages = [outage for outage in self.outages(e, history) if not later.has_caused_outage(service, outage.since)]
        outage = _missed_outage(outages, e.after, q)
        if outage is None:
            return answer._replace(undisturbed=True)
        seen = f"it was never false, so it says nothing about the outage that began at {format_seconds(outage.since)}"
        return Answer(UNKNOWN, f"{seen}; to check the recovery, use `restored_within`")


def _combine_answers(quantities: Sequence[Quantity], answers: Sequence[Answer]) -> Answer:
    """Combine the answers for several nodes. The worst answer decides, and its node is named."""
    if len(answers) == 1:
        return answers[0]
    named = []
    for q, answer in zip(quantities, answers, strict=True):
        named.append(answer._replace(seen=f"{q.node}: {answer.seen}", culprit=q.node))
    for state in (FAIL, UNKNOWN):
        worst = [answer for answer in named if answer.state is state]
        if not worst:
            continue
        seen = worst[0].seen
        if len(worst) > 1:
            seen += f" (and {len(worst) - 1} more)"
        failed_at = min(answer.failed_at for answer in worst)
        first, *others = (answer.culprit for answer in worst)
        return Answer(state, seen, failed_at, deadline=worst[0].deadline, culprit=first, other_culprits=tuple(others))
    undisturbed = all(answer.undisturbed for answer in answers)
    later = tuple(entry for answer in answers for entry in answer.later_entries)
    return Answer(PASS, f"each of {len(answers)}; {named[-1].seen}", undisturbed=undisturbed, later_entries=later)


def _judge_at_end(q: Quantity, end: Micros) -> Answer:
    value = q.steps.at(end)
    if q.is_met(value):
        return Answer(PASS, f"{q.format_value(value)} at the end, {format_seconds(end)}")
    return Answer(FAIL, failed_at=end)


def _judge_at(at: Micros, q: Quantity, end: Micros) -> Answer:
    if at > end:
        return Answer(UNKNOWN, f"the run ended at {format_seconds(end)}, before {format_seconds(at)}")
    if q.is_met(value := q.steps.at(at)):
        return Answer(PASS, f"{q.format_value(value)} at {format_seconds(at)}")
    return Answer(FAIL, failed_at=at)


def _held(q: Quantity, start: Micros, stop: Micros) -> bool:
    """Return whether the condition held at every instant of [start, stop)."""
    return all(q.is_met(value) for _, _, value in q.steps.spans(start, stop))


def _held_until_later_entry(e: BoundExpectation, q: Quantity, history: History) -> related.Disturbance | None:
    """Return the later entry that ended the condition, if it had held since before `after`."""
    assert e.after is not None, f"`{e.text}` has no `after` time"
    span = condition_spans(q, max(0, e.after - 1), history.end)[0]
    if not span.is_met or span.until is None:
        return None
    later = LaterEntries(e, history)
    if q.service and related.is_lost_to_earlier_entry(history, q.service, later.since - 1, span.until):
        return None
    if later.is_still_hit_by_earlier(q.service, q.node, span.until):
        return None  # the later entry only came first
    counts_whole_service = bool(q.service) and q.holds_without is None
    return later.behind_change(q.relation, span.until, depends_on_nodes=not counts_whole_service)


def _missed_outage(outages: Sequence[Period], after: Micros, q: Quantity) -> Period | None:
    """Return the first outage that is not over at `after`. A condition that was never false says nothing about it.

    An outage that is in progress at `after` counts only if the condition was already true before it began. Otherwise
    the condition describes that outage, as `leader: none` does.
    """
    return next((outage for outage in outages if outage.until > after and _held(q, outage.since - 1, after)), None)


def _judge_within(e: BoundExpectation, window: Window, q: Quantity, history: History, end: Micros) -> Answer:
    """Judge `within`: the condition is met by the deadline, and lasts until a related entry or the end of the run."""
    after, earliest, deadline = window
    spans = condition_spans(q, after, end)
    for span in spans:
        if not span.is_met:
            continue
        if span.since > deadline:
            break
        if span.until is None and end < deadline:
            break  # the condition could still become false before the deadline
        held_already = span.since == after and _held_before(q, after)
        if held_already and span.until is not None and span.until <= deadline:
            continue  # it was left over from before `after`, and did not last until the deadline
        ending = _explained_end(span, q, history)
        if ending is None:
            continue  # no related entry explains why the condition stopped being true
        if span.since < earliest:  # `within` is a range, such as 10s..30s
            return Answer(FAIL, failed_at=min(end, deadline), too_soon_at=span.since)
        if span.until is None and _is_about_to_break(q, history):
            return Answer(UNKNOWN, "the run ended before it could be seen to last: its containers keep crashing")
        when = "held throughout" if held_already else f"after {format_seconds(span.since - after)}"
        later = entries_hiding_span(e, q, span, history)
        return Answer(PASS, f"{when}, {ending}", later_entries=later, met_at=None if held_already else span.since)
    if end < deadline:
        return _ended_early(q, after, end)
    return Answer(FAIL, failed_at=deadline, deadline=deadline)


def is_counted(e: BoundExpectation, history: History, container: TimedContainer) -> bool:
    """Return whether a service's `running` or `serving` counts a container that runs at the end."""
    status = history.replicas.tasks[container.task].status.at(history.end)
    is_serving = status is not None and status.reason in View.SERVING.value
    return container.service == e.names[0] and (is_serving or e.property != "serving")


def _is_about_to_break(q: Quantity, history: History) -> bool:
    """Return whether the condition holds at the end only because of containers that are known to crash."""
    if q.includes is None:
        return False
    containers = history.crash_loops.timed_containers()
    crashing = [container.node for container in containers if container.will_crash and q.includes(container)]
    if q.holds_without is not None:
        return not q.holds_without(crashing)
    return not q.is_met(max(0, q.steps.now - len(crashing)))


def _judge_reached(window: Window, q: Quantity, end: Micros, nothing_happens: bool) -> Answer:
    """Judge `reached_within`. As with `within`, a condition that already held before `after` proves nothing."""
    after, earliest, deadline = window
    spans = [span for span in condition_spans(q, after, end) if span.is_met]
    held_already = _held_before(q, after) and not nothing_happens
    if held_already:
        spans = spans[1:]
    if spans and spans[0].since <= deadline:
        first = spans[0]
        if first.since < earliest:
            return Answer(FAIL, failed_at=first.since, too_soon_at=first.since)
        return Answer(PASS, f"after {format_seconds(first.since - after)}", met_at=first.since)
    if end < deadline:
        return _ended_early(q, after, end)
    if held_already:
        return Answer(UNKNOWN, "it was already true before the `after` time, and did not become true again in time")
    return Answer(FAIL, failed_at=deadline, deadline=deadline)


def _ended_early(q: Quantity, after: Micros, end: Micros) -> Answer:
    value = q.format_value(q.steps.at(end))
    return Answer(UNKNOWN, f"the run ended {format_seconds(end - after)} into the `within` period: {value}")


def _held_before(q: Quantity, after: Micros) -> bool:
    """Return whether the condition held both just before `after` and at `after`, when a fault may have changed it."""
    return q.is_met(q.steps.at(after - 1)) and q.is_met(q.steps.at(after))


def _explained_end(span: ConditionSpan, q: Quantity, history: History) -> str | None:
    """Describe how the span ended, if it ended with the run or after a related entry. Otherwise return None."""
    assert span.is_met, f"the condition is false in the span from {span.since}"
    if span.until is None:
        return "to the end"
    disturbance = related.last_related(history, q.relation, span.since, span.until)
    if disturbance is None:
        return None
    if q.service and related.is_lost_to_earlier_entry(history, q.service, span.since, span.until):
        return None
    # If the span ended within a second of the entry, the time is left out.
    if span.until - disturbance.at <= 1_000_000:
        return f"until {disturbance}"
    return f"until {format_seconds(span.until)}, after {disturbance}"


def _judge_throughout(start: Micros, until: Micros | None, q: Quantity, end: Micros) -> Answer:
    """Judge `from` and `until`: the condition is met at every instant of [start, until)."""
    stop = end + 1 if until is None else until
    assert start < min(stop, end + 1), f"a run that ended at {end} has no instant in [{start}, {stop})"
    values: dict[str, None] = {}
    for since, _, value in q.steps.spans(start, min(stop, end + 1)):
        values[q.format_value(value)] = None
        if not q.is_met(value):
            return Answer(FAIL, failed_at=since)
    if stop > end + 1:
        seen = f"the run ended at {format_seconds(end)}, before {format_seconds(stop)}; it held until then"
        return Answer(UNKNOWN, seen)
    return Answer(PASS, _format_values(list(values)) + " throughout")


def _format_values(values: list[str]) -> str:
    if len(values) == 1:
        return values[0]
    if all(v.isdigit() for v in values):
        numbers = sorted(map(int, values))
        return f"{numbers[0]} to {numbers[-1]}"
    return ", ".join(values[:3])
