"""Explains a failure of a property that has a value at every instant (see `levels`)."""

from dataclasses import replace
from math import ceil
from typing import Any, NamedTuple

from swarmsim.analysis.history import History, View
from swarmsim.analysis.history.downtime import MIN_UPTIME, outage_periods
from swarmsim.analysis.history.manager_status import why_unreachable
from swarmsim.analysis.history.node_views import BEHIND, OUTSIDE, SUSPECT, UNHEARD
from swarmsim.analysis.history.step_function import FOREVER, Period, period_at
from swarmsim.api.grouping import group_by
from swarmsim.api.states import UpdateState
from swarmsim.api.values import Micros, format_duration
from swarmsim.scenario.language.properties import LOG_KEYS, RAFT_ROLES
from swarmsim.text import capitalize_first, count_of, format_length, format_seconds, join_and
from ..convergence.bound import SECOND
from ..verdict import BoundExpectation, Explanation, format_counts
from .answer import Answer, counts_of, describe_timing, describe_wanted, outage_view, question_of, service_in
from .cause_texts import MAX_TARGETS, describe_duplicates_at
from .measure_texts import describe_level, describe_observers
from .quantity import ConditionSpan, Quantity, Wording, condition_spans, worst_value
from .state_texts import (
    explain_change,
    explain_desired,
    explain_election,
    explain_failed_task,
    explain_heartbeats,
    explain_late_failure,
    explain_leader,
    explain_no_rebalancing,
    explain_shortfall,
    explain_update,
)


class _Failure(NamedTuple):
    """The span with a false condition that an explanation describes."""

    span: ConditionSpan
    period: Period  # the part of `span` that the expectation covers
    at: Micros  # the time for which the causes are given
    value: Any  # the value that the headline reports
    more: list[ConditionSpan]  # the other spans that failed the expectation


def explain_level(e: BoundExpectation, answer: Answer, q: Quantity, texts: Wording, history: History) -> Explanation:
    """Explain a condition that was true too soon, did not last, or was false when it had to hold."""
    at = min(answer.failed_at, history.end)
    observers = describe_observers(e, {q.node: Period(at, at + 1)}, history)
    expected = f"expected {texts.condition}{observers} {describe_timing(e)}"
    if e.is_moment:  # as for the end of the run, describe the whole period in which the condition was false
        e = replace(e, at_end=True, within=None, after=None)
    start = min(at, e.from_ if e.after is None else e.after)
    if (met_at := answer.too_soon_at) is not None:
        time = "at the `after` time" if met_at == start else f"after {format_length(met_at - start)}"
        return Explanation(f"{expected}, but that was already true {time}", (), tuple(texts.causes(met_at, met_at)))

    spans = condition_spans(q, start, history.end)
    failure = _choose_failure(e, q, spans, at, history.end)
    span, period = failure.span, failure.period
    outcome = texts.describe_value(failure.value)
    if e.within is None and not e.at_end and type(value := failure.value) is int:
        counts = {count for _, _, count in q.steps.spans(period.since, min(e.until or FOREVER, history.end + 1))}
        opposite = [n for n in counts if not q.is_met(n) and any(map(q.is_met, range(*sorted((n, value)))))]
        outcome += f", and later {max(opposite, key=lambda n: abs(n - value))}" if opposite else ""
    causes, time = texts.causes(span.since, failure.at), _describe_period(e, failure, history.end)
    # The causes have their own times, so the period is given only if the headline leaves it open.
    needs_time = not causes or (not e.at_end if e.within is None else span.until is not None)
    if e.within is not None and span.until is None and (last := q.steps.at(history.end)) != failure.value:
        time, needs_time = f"{time}; at the end, {texts.describe_value(last)}", True
    facts, remarks = [f"{time}."] if needs_time else [], []
    held_until = None
    if e.within is not None and (held := _temporary_success(q, spans, failure, answer.failed_at)):
        verb = "held only"
        if any(earlier.is_met and earlier.since < held.since for earlier in spans):
            verb = "last held" if span.until is None else "held"
        outcome = f"that {verb} from {format_seconds(held.since)} to {format_seconds(span.since)}; then {outcome}"
        held_until = span.since if held.since <= answer.failed_at else None
        # Containers that run only briefly are a real problem, but some states always pass.
        if (q.includes is None and span.until is None) or e.expected in (SUSPECT, "candidate"):
            remarks.append("If it need not last, use `reached_within`.")

    if q.service and _is_first_start(e, period, history):
        later = format_duration(SECOND * ceil(period.length / SECOND + 1))
        remarks.append(f"`steady` does not wait for containers with a `run` time; write `from: steady + {later}`.")
    if q.service and e.within is not None and not q.places and _has_duplicates(e, failure, history):
        remarks.append("Old tasks count too, so to check that the replicas are restored, use `restored_within`.")
    summary = ""
    if e.within is not None and span.until is not None and span.since <= answer.failed_at < span.until:
        summary = describe_level(e, [q], [span.until], history)
    headline = f"{expected}, but {outcome}"
    return Explanation(headline, tuple(facts), tuple(causes), summary, tuple(remarks), held_until=held_until)


def _choose_failure(e: BoundExpectation, q: Quantity, spans: list[ConditionSpan], at: Micros, end: Micros) -> _Failure:
    """Choose the first false span from `at` on, which is the one that decided the verdict."""
    false_spans = [span for span in spans if not span.is_met and (span.until is None or at < span.until)]
    assert false_spans, f"`{e.text}` failed at {at}, but its condition holds from then on"
    first, *more = false_spans
    if e.within is None and not e.at_end:
        period = Period(first.since, min(first.until or end, e.until or FOREVER))
        value = worst_value(q, Period(first.since, min(e.until or FOREVER, end + 1)))
        return _Failure(first, period, first.since, value, [s for s in more if s.since < (e.until or FOREVER)])
    at = max(at, first.since)
    return _Failure(first, Period(first.since, first.until or end), at, q.steps.at(at), [])


def _temporary_success(
    q: Quantity, spans: list[ConditionSpan], failure: _Failure, failed_at: Micros
) -> ConditionSpan | None:
    """Return the span before the failure, if the condition became true with it or still held at `failed_at`."""
    held = next((span for span in spans if span.until == failure.span.since), None)
    if held is None:
        return None
    if failure.at > failed_at:
        return held
    was_already_met = q.is_met(q.steps.at(held.since - 1))
    return None if was_already_met else held


def _describe_period(e: BoundExpectation, failure: _Failure, end: Micros) -> str:
    """Say when the condition was false."""
    span, period, more = failure.span, failure.period, failure.more
    ending = "the end of the run" if span.until is None and not e.until else format_seconds(period.until)
    if e.within is not None and span.until is not None:
        if span.since == e.after:
            return f"That was met only after {format_length(period.length)}"
        return f"That was met again only at {ending}, after {format_length(period.length)}"
    text = f"That was not met for {format_length(period.length)}, from {format_seconds(period.since)} to {ending}"
    if more:
        longest = format_length(max((other.until or end) - other.since for other in more))
        text += f", and {count_of(len(more), 'more time')} for up to {longest}"
    return text


def _has_duplicates(e: BoundExpectation, failure: _Failure, history: History) -> bool:
    """Return whether a count was too high while a replica had two containers."""
    is_too_high = type(failure.value) is int and failure.value > counts_of(e)[0]
    return is_too_high and bool(describe_duplicates_at(history, e.names[0], failure.at))


def _is_first_start(e: BoundExpectation, period: Period, history: History) -> bool:
    """Return whether the period is the undisturbed first start of a service whose containers have a `run` time."""
    if not period.since == e.from_ == history.entries.steady_at:
        return False
    service = service_in(e, history)
    is_undisturbed = all(outage.since >= period.until for outage in outage_periods(history, service.name))
    return is_undisturbed and period.until < history.end and service.event is not None and service.event.ends_alone


def explain_onset(q: Quantity, name: str, history: History, at: Micros) -> list[str]:
    """Name the entry behind the change of a node or service since which the condition has been as it is at `at`.

    If the condition has never changed, a value that is not a count is explained by its last change.
    """
    since = condition_spans(q, 0, at)[-1].since
    if not since and q.includes is None and type(q.steps.at(at)) is not int:
        since = max(start for start, _, _ in q.steps.spans(0, at + 1))
    return explain_change(history, name, since) if since else []


def count_wording(e: BoundExpectation, q: Quantity, history: History) -> Wording:
    """Return the wording for a number of tasks or containers, of a service or on a node."""
    error = f" with the error `{e.error}`" if e.error else ""
    condition = f"{q.node or e.names[0]} to have {describe_wanted(e)}{error}"

    def causes(_: Micros, at: Micros) -> list[str]:
        if q.node:
            names = history.services.by_name if q.steps.at(at) < counts_of(e)[0] else ()
            reasons = explain_leader(history, at) or explain_no_rebalancing(history, names, [q.node], at)
            return [*explain_onset(q, q.node, history, at), *reasons]
        return explain_absence(e, history) or _explain_count(e, q, history, at)

    return Wording(condition, lambda value: f"it had {value}", causes)


def explain_absence(e: BoundExpectation, history: History) -> list[str]:
    return [] if e.names[0] in history.services.by_name else [f"{e.names[0]} was never created."]


def _explain_count(e: BoundExpectation, q: Quantity, history: History, at: Micros) -> list[str]:
    name, entries = e.names[0], explain_onset(q, e.names[0], history, at)
    is_too_high = q.steps.at(at) > counts_of(e)[0]
    if not q.service:
        # Missing replicas explain too many tasks that are pending or have failed, but not too few.
        causes = explain_shortfall(history, name, at, View.AVAILABLE) if is_too_high else []
        errors = explain_failed_task(history, name, at) if e.error or not causes else []
        return [*(causes or entries)[:1], *errors, *causes[1:]]
    if not is_too_high:
        span = next(span for span in condition_spans(q, 0, history.end) if span.until is None or at < span.until)
        causes = explain_shortfall(history, name, at, outage_view(e), Period(span.since, span.until or FOREVER))
        if period_at(history.crash_loops.of(name, outage_view(e)), at):  # the managers learn of an exit a little later
            causes = explain_late_failure(history, name, at + MIN_UPTIME) or causes
        return causes or [*entries, *explain_desired(history, name, at)]
    causes = [f"{capitalize_first(text)}." for text in describe_duplicates_at(history, name, at)[:1]]
    return [*entries, *(causes or explain_desired(history, name, at))]


def update_wording(e: BoundExpectation, q: Quantity, history: History) -> Wording:
    name, state = e.names[0], e.expected.replace("_", " ")

    def describe(value: object) -> str:
        states = (each or 0 for each in q.steps.values)
        if value is UpdateState.COMPLETED and "rollback" in state and max(states) < UpdateState.ROLLBACK_STARTED:
            return "it completed and was not rolled back"
        return "there was no update" if value is None else f"it was `{q.format_value(value).replace('_', ' ')}`"

    def causes(_: Micros, at: Micros) -> list[str]:
        return explain_absence(e, history) or explain_update(history, name, at)

    condition = f"no update of {name}" if state == "none" else f"the update of {name} to be `{state}`"
    return Wording(condition, describe, causes)


def spec_field_wording(e: BoundExpectation, q: Quantity, history: History) -> Wording:
    def describe(value: object) -> str:
        return f"it {'had' if isinstance(value, dict) else 'was'} {q.format_value(value)}"

    def causes(_: Micros, at: Micros) -> list[str]:
        if not q.node and (state := service_in(e, history).update.at(at) or 0) >= UpdateState.ROLLBACK_STARTED:
            is_paused = state is UpdateState.ROLLBACK_PAUSED
            text = "began to roll back, but the rollback paused" if is_paused else "was rolled back"
            return [f"The update of {e.names[0]} {text}.", *explain_failed_task(history, e.names[0], at)]
        late = explain_late_failure(history, e.names[0], at) if e.property == "image" else []
        return [*explain_onset(q, q.node or e.names[0], history, at), *late]

    return Wording(f"{e.names[0]} to have the {e.property} {q.format_value(e.expected)}", describe, causes)


def node_state_wording(e: BoundExpectation, q: Quantity, history: History) -> Wording:
    def describe(value: object) -> str:
        return f"it was {q.format_value(value) if value is None else q.format_value(value).capitalize()}"

    def causes(since: Micros, at: Micros) -> list[str]:
        entries = explain_onset(q, q.node, history, at)
        return [*entries, *explain_leader(history, at)[:1], *explain_heartbeats(history, q.node, since)]

    return Wording(f"{q.node} to be {e.expected.capitalize()}", describe, causes)


def reachability_wording(e: BoundExpectation, q: Quantity, history: History) -> Wording:
    def causes(_: Micros, at: Micros) -> list[str]:
        sentences = explain_leader(history, at)[:1] or explain_onset(q, q.node, history, at)
        if not sentences and (off := history.nodes.off.at(q.node, at)):  # the leader notices that only later
            sentences = explain_change(history, q.node, off.since)
        if q.steps.at(at) == "unreachable":
            sentences.append(f"At {format_seconds(at)}, {why_unreachable(history, history.nodes.by_name[q.node], at)}.")
        return sentences

    return Wording(f"{q.node} to be {e.expected}", lambda value: f"it was {value}", causes)


def node_view_wording(e: BoundExpectation, q: Quantity, history: History) -> Wording:
    def state(value: Any) -> str:
        return f"a {value}" if value in ("manager", "worker", *RAFT_ROLES) else q.format_value(value)

    def describe(value: Any) -> str:
        return f"it {'had' if e.property in LOG_KEYS else 'was'} {state(value)}"

    def causes(_: Micros, at: Micros) -> list[str]:
        views, sentences = history.node_views, explain_onset(q, q.node, history, at)
        if e.property in ("term", *LOG_KEYS) or e.expected in RAFT_ROLES or e.expected == SUSPECT:
            since = max(start for start, _, _ in q.steps.spans(0, at + 1))
            verb = "had" if e.property in LOG_KEYS else "been"
            sentences.insert(0, f"{q.node} had {verb} {state(q.steps.at(at))} since {format_seconds(since)}.")
        if e.property == "gossip" and q.steps.at(at) != OUTSIDE and len(e.seen_by or ()) != 1:
            beliefs, clauses = views.beliefs(q.node, at, question_of(e)), []
            for belief, names in group_by(beliefs, beliefs.__getitem__).items():
                text = f"had not heard of {q.node}" if belief == UNHEARD else f"believed that {q.node} was {belief}"
                clauses.append(f"{join_and(names, MAX_TARGETS)} {text}")
            sentences += [f"At {format_seconds(at)}, {'; '.join(clauses)}."] if clauses else []
        elif q.steps.at(at) == BEHIND:
            applied = f"{q.node} had applied the log up to index {views.applied[q.node].at(at)}"
            sentences.append(f"{applied}, but index {views.due_index(at)} had been committed for a second or more.")
        elif e.property == "role" and history.nodes.off.at(q.node, at):
            sentences.append(f"{q.node} was not running at {format_seconds(at)}.")
        return sentences if e.property == "gossip" else [*sentences, *explain_leader(history, at)]

    condition = {
        "role": f"to be a {e.expected}",
        "gossip": f"to be {e.expected} in gossip",
        "term": f"to have a term of {format_counts(e.expected)}" if e.property == "term" else "",
        "log": f"to have the log {_list_of(e)}",
        "committed": f"to have committed {_list_of(e)}",
        "caught_up": "to be caught up" if e.expected else "not to be caught up",
    }[e.property]
    return Wording(f"{q.node} {condition}", describe, causes)


def _list_of(e: BoundExpectation) -> str:
    return f"[{', '.join(e.expected)}]" if e.property in LOG_KEYS else ""


def leader_wording(e: BoundExpectation, q: Quantity, history: History) -> Wording:
    def causes(_: Micros, at: Micros) -> list[str]:
        leader, sentences = history.nodes.leader.at(at), explain_leader(history, at)
        if leader and sentences:
            sentences.insert(1, f"{leader} still acted as the leader, but could not commit.")
        return sentences or explain_election(history, at)

    names = " or ".join(e.names)
    condition = {"any": "a leader", "none": "no leader"}.get(names, f"{names} to lead")
    return Wording(condition, lambda leader: f"{leader} was the leader" if leader else "there was none", causes)
