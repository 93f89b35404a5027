"""Explains each kind of failed expectation: a headline with what was expected and what happened, and the causes."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from math import ceil

from swarmsim.analysis.history import History, View
from swarmsim.analysis.history.downtime import MIN_UPTIME, outage_periods
from swarmsim.analysis.history.outage_causes import outage_causes
from swarmsim.analysis.history.step_function import FOREVER, Period, period_at
from swarmsim.analysis.history.traffic import SERVED, service_of
from swarmsim.api.values import Micros, format_duration
from swarmsim.scenario.language.properties import PROPERTIES, RECOVERY_KEYS
from swarmsim.text import capitalize_first, count_of, join_and
from swarmsim.trace.events import (
    ContainerStarted,
    EndpointDropped,
)
from ..convergence.bound import SECOND
from ..verdict import BoundExpectation, Explanation, format_counts, format_length, format_run_time, format_seconds
from .answer import Answer, counts_of, service_in
from .cause_texts import describe_duplicates_at
from .counters import count_between
from .leader_texts import explain_leaderless
from .levels import ConditionSpan, LevelProperty, Quantity, condition_spans, worst_value
from .outage_texts import describe_worst, explain_outage, lowest_share
from .placement import describe_places, explain_place
from .properties import judge_of
from .recoveries import is_late_only_for_absent_nodes, view_of
from .restored import describe_fault_end
from .state_texts import (
    MAX_ENTRIES,
    explain_desired,
    explain_election,
    explain_failed_task,
    explain_heartbeats,
    explain_leader,
    explain_shortfall,
    explain_update,
    last_entries,
)


def explain_failure(e: BoundExpectation, answer: Answer, history: History) -> Explanation:
    """Explain an expectation that has failed."""
    judge = judge_of(e)
    if e.property in RECOVERY_KEYS:
        return _explain_recovery(e, answer, history)
    if isinstance(judge, LevelProperty):
        quantities = judge.quantities(e, history)
        quantity = next((q for q in quantities if q.node == answer.culprit), quantities[0])
        if not answer.other_culprits:
            return _explain_level(e, answer, quantity, history)
        # The combined answer has the earliest time of any node, so the first node is judged again by itself.
        own = judge.judge(replace(e, names=(answer.culprit,)), history, history.end)
        explanation = _explain_level(e, own, quantity, history)
        return explanation._replace(
            facts=(*explanation.facts, f"It also failed for {join_and(answer.other_culprits)}.")
        )
    if e.property == "lost":
        return _explain_lost_requests(e, history)
    return _explain_count(e, history)


def _explain_recovery(e: BoundExpectation, answer: Answer, history: History) -> Explanation:
    assert answer.late, f"`{e.text}` failed without a late recovery"
    assert e.restored_within is not None, f"`{e.text}` has no time limit"
    view = view_of(e)

    def rank(late: tuple[str, Period]) -> tuple[bool, float, Micros]:
        """Put an outage that never ends first, then those with the fewest replicas, and then the longest."""
        name, period = late
        return period.until != FOREVER, lowest_share(history, name, period, view) if name else 0, -period.length

    (service, period), *others = sorted(answer.late, key=rank)
    goal = f"{service} was not {'restored' if view is View.AVAILABLE else 'reachable again'}"
    headline = (
        f"{goal if service else 'the swarm did not get a leader back'} within {format_run_time(e.restored_within)}"
    )
    length = format_length(min(period.until, history.end) - period.since)
    facts = []
    if e.after is not None:
        fault_end = describe_fault_end(history, e.after)
        headline += f" from {fault_end}" if fault_end else f" after {format_seconds(e.after)}"
    if period.until == FOREVER:
        headline += f"; the run ended {length} into the outage"
    else:
        headline += f"; {'it took' if e.after is None else 'the outage lasted'} {length}"
        if e.after is not None and answer.deadline is not None:
            facts.append(f"It ended {format_length(period.until - answer.deadline)} too late.")
    if others:
        longest = format_length(max(min(other.until, history.end) - other.since for _, other in others))
        of_services = f" of {join_and(sorted(name for name, _ in others), 5)}" if service and not e.names else ""
        facts.append(f"{count_of(len(others), 'more outage')}{of_services} took too long, up to {longest}.")
    whole = period_at(outage_periods(history, service, view), period.since) or period
    if whole.since < period.since and not e.names:
        facts.append(
            f"That counts from {format_seconds(period.since)}, and leaves out the time in which a node was away."
        )
        period = Period(whole.since, period.until)
    causes = explain_outage(history, service, period, view) if service else explain_leaderless(history, period)
    lowest_service, lowest = min(answer.late, key=lambda late: rank(late)[1:])
    if service and lowest_share(history, lowest_service, lowest, view) < lowest_share(history, service, period, view):
        outage = f"The outage of {lowest_service} that began at {format_seconds(lowest.since)} was worse."
        causes[-1:] = [f"{outage} {describe_worst(history, lowest_service, lowest, view)}"]
    if service and e.names and is_late_only_for_absent_nodes(e, service, history):
        causes += _advise_on_absent_nodes(e, service, period, history)
    if not causes:
        facts.append(f"All replicas of {service} ran, but requests through some nodes were lost.")
    return Explanation(headline, tuple(facts), tuple(causes or last_entries(history, period.since)))


def _advise_on_absent_nodes(e: BoundExpectation, name: str, outage: Period, history: History) -> Iterator[str]:
    """Say what to expect of a global service instead, if the loss of its nodes is acceptable."""
    running = history.services.by_name[name].running.spans(history.entries.steady_at or 0, history.end + 1)
    if lowest := min(count for _, _, count in running):
        yield f"If that loss is acceptable, expect `{{service: {name}, running: {lowest}.., from: steady}}` instead."
    faults = outage_causes(history, name, outage, view_of(e)).taken_by
    if e.at_end and outage.until != FOREVER and len(faults) == 1 and faults[0].label.isidentifier():
        yield f"To leave out the time in which the node was away, add `after: {faults[0].label}.end`."


def _explain_level(e: BoundExpectation, answer: Answer, q: Quantity, history: History) -> Explanation:
    at = min(answer.failed_at, history.end)
    start = min(at, e.from_ if e.after is None else e.after)
    false_spans = [span for span in condition_spans(q, start, history.end) if not span.is_met]
    false_spans = [span for span in false_spans if span.until is None or at < span.until]
    span = false_spans[0] if false_spans else None
    expected = f"expected {_describe_condition(e, q)} {_describe_timing(e)}"
    if span is None or span.since > at:  # the condition was true too soon, or did not last
        since = at if span is None else span.since
        return Explanation(
            f"{expected}; it held {answer.seen}", (), tuple(_explain_change(e, q, history, since, since))
        )
    period = Period(span.since, span.until or history.end)
    is_throughout = e.within is None and not e.at_end
    more: list[ConditionSpan] = []
    if is_throughout:
        span, *more = _worst_first(e, q, false_spans, history.end)
        period, at = Period(span.since, min(span.until or history.end, e.until or FOREVER)), span.since
    value = worst_value(q, Period(period.since, max(period.until, at + 1))) if is_throughout else q.steps.at(at)
    ending = "the end of the run" if span.until is None and not e.until else format_seconds(period.until)
    time = f"That was not met for {format_length(period.length)}, from {format_seconds(period.since)} to {ending}."
    if e.within is not None and span.until is not None:
        time = f"That was met only at {ending}, after {format_length(period.length)}."
    elif more:
        longest = format_length(max((other.until or history.end) - other.since for other in more))
        time += f" It happened {count_of(len(more), 'more time')}, for up to {longest}."
    elif e.within is not None and (last := q.steps.at(history.end)) != value:
        time += f" At the end, {_describe_value(e, q, last)}."
    facts = (time, *(explain_update(history, e.names[0], at) if e.property == "update" else ()))
    causes = _explain_change(e, q, history, period.since, at)
    if q.service and period.since == e.from_ == history.entries.steady_at and _is_first_start(e, period, history):
        later = format_duration(SECOND * ceil(period.length / SECOND + 1))
        causes.append(f"`steady` does not wait for containers with a `run` time; write `from: steady + {later}`.")
    return Explanation(f"{expected}, but {_describe_value(e, q, value)}", facts, tuple(causes))


def _worst_first(e: BoundExpectation, q: Quantity, spans: list[ConditionSpan], end: Micros) -> list[ConditionSpan]:
    """Sort the false spans in the expectation's period by how far a count was off, and then by their length."""
    stop = min(e.until or FOREVER, end + 1)

    def badness(span: ConditionSpan) -> tuple[int, Micros]:
        period = Period(span.since, min(span.until or FOREVER, stop))
        if not isinstance(span.value, int) or not isinstance(e.expected, tuple):
            return 0, period.length
        value, (low, high) = worst_value(q, period), e.expected
        return max(low - value, value - (value if high is None else high)), period.length

    return sorted((span for span in spans if span.since < stop), key=badness, reverse=True)


def _is_first_start(e: BoundExpectation, period: Period, history: History) -> bool:
    """Return whether the period is the undisturbed first start of a service whose containers have a `run` time."""
    service = service_in(e, history)
    is_undisturbed = all(outage.since >= period.until for outage in outage_periods(history, service.name))
    return is_undisturbed and period.until < history.end and service.event is not None and service.event.ends_alone


def _describe_condition(e: BoundExpectation, q: Quantity) -> str:
    """Return what follows "expected", such as `web to have at least 3 serving tasks`."""
    if e.subject == "leader":
        names = " or ".join(e.names)
        return {"any": "a leader", "none": "no leader"}.get(names, f"{names} to lead")
    name = q.node or e.names[0]
    if e.property == "update":
        state = str(e.expected).replace("_", " ")
        return f"no update of {name}" if state == "none" else f"the update of {name} to reach the state `{state}`"
    if e.property == "state":
        return f"{name} to be {str(e.expected).capitalize()}"
    error = f" with the error `{e.error}`" if e.error else ""
    places = f" {describe_places(e)}" if q.holds_without else ""
    noun = PROPERTIES[e.subject][e.property].noun.format(state=e.state.lower())
    return f"{name} to have {_format_wanted(e, noun)}{places}{error}"


def _format_wanted(e: BoundExpectation, noun: str) -> str:
    counts = format_counts(counts_of(e))
    return f"{counts} {noun}{'' if counts.split()[-1] == '1' else 's'}"


def _describe_timing(e: BoundExpectation) -> str:
    if e.within is not None:
        low, high = map(format_run_time, e.within)
        return f"within {low} to {high}" if e.within[0] else f"within {high}"
    if e.at_end:
        return "at the end"
    if e.until is not None:
        return f"from {format_seconds(e.from_)} to {format_seconds(e.until)}"
    return f"from {format_seconds(e.from_)} on" if e.from_ else "throughout"


def _describe_value(e: BoundExpectation, q: Quantity, value: object) -> str:
    if e.subject == "leader":
        return f"{value} was the leader" if value else "there was none"
    if e.property == "update":
        return "there was no update" if value is None else f"it was `{q.format_value(value).replace('_', ' ')}`"
    if e.property == "state":
        return f"it was {q.format_value(value) if value is None else q.format_value(value).capitalize()}"
    return f"it had {q.format_value(value)}"


def _explain_change(e: BoundExpectation, q: Quantity, history: History, since: Micros, at: Micros) -> list[str]:
    """Explain why a condition that was false from `since` on was still false at the time `at`."""
    entries = last_entries(history, at, q.relation)
    if e.subject == "leader":
        leader, causes = history.nodes.leader.at(at), explain_leader(history, at)
        if leader and causes:
            causes.append(f"{leader} still acted as the leader, but could not commit.")
        return causes or explain_election(history, at) or entries
    if e.subject == "node":
        heartbeats = explain_heartbeats(history, q.node, since) if e.property == "state" else []
        return [*entries, *heartbeats, *explain_leader(history, at)]
    name = e.names[0]
    if name not in history.services.by_name:
        return [f"{name} was never created.", *last_entries(history, at)]
    if e.property == "update":
        causes = explain_shortfall(history, name, at, View.AVAILABLE)
        return causes or [*last_entries(history, at), *explain_failed_task(history, name, at)]
    view = View.REACHABLE if e.property == "serving" else View.AVAILABLE
    if q.holds_without:
        causes = [*(last_entries(history, since, q.relation) or entries), *explain_place(e, history, at)]
        return causes or explain_shortfall(history, name, at, view) or explain_desired(history, name, at)
    if e.property in ("running", "serving") and q.steps.at(at) > counts_of(e)[0]:
        duplicates = [f"{capitalize_first(text)}." for text in describe_duplicates_at(history, name, at)[:1]]
        return [*last_entries(history, since, q.relation), *(duplicates or explain_desired(history, name, at))]
    if e.property in ("running", "serving"):
        return explain_shortfall(history, name, at, view) or [*entries, *explain_desired(history, name, at)]
    # Missing replicas explain too many tasks that are pending or have failed, but not too few.
    causes = explain_shortfall(history, name, at, view) if q.steps.at(at) > counts_of(e)[0] else []
    return [*(causes or entries), *(explain_failed_task(history, name, at) if e.error or not causes else ())]


def _explain_lost_requests(e: BoundExpectation, history: History) -> Explanation:
    name = e.names[0]
    clients = [client for client in history.clients if client.event.service == name]
    sent = sum(client.sent for client in clients)
    lost = sent - sum(client.counts[SERVED] for client in clients)
    headline = f"expected {_format_wanted(e, 'lost request')} to {name}, but {lost} of {sent} were lost"
    periods = [period for client in clients for period in client.lost]
    if not periods:
        return Explanation(headline, (), tuple(last_entries(history, history.end)))
    longest = max(periods, key=lambda period: period.length)
    time = f"Requests were lost for {format_length(longest.length)} from {format_seconds(longest.since)}"
    time += f", and in {count_of(len(periods) - 1, 'shorter period')}." if len(periods) > 1 else "."
    results = dict.fromkeys(kind for client in clients for kind, n in client.counts.items() if n and kind is not SERVED)
    time += f" They were counted as {join_and([f'`{result}`' for result in results], 4)}."
    outages = outage_periods(history, name, View.REACHABLE)
    outage = next(
        (outage for outage in outages if outage.since <= longest.until and longest.since < outage.until), None
    )
    causes = explain_outage(history, name, outage, View.REACHABLE) if outage else last_entries(history, longest.until)
    drops = (r for r in history.trace.of(EndpointDropped) if abs(r.at - longest.until) < MIN_UPTIME)
    drop = next((r for r in drops if service_of(r.event.name) == name), None)
    if outage and drop and outage.until > longest.until + MIN_UPTIME:  # the rest of the outage lost no requests
        causes[1:] = [f"The load balancers sent requests to a lost replica until {format_seconds(drop.at)}."]
    if misdirected := sum(client.misdirected for client in clients):
        causes.append(f"Clients sent {misdirected} of the lost requests to a node that had failed.")
    if killed := sum(client.killed for client in clients):
        causes.append(f"{killed} of them took longer than `stop_grace_period`, and were killed with their container.")
    return Explanation(headline, (time,), tuple(causes))


def _explain_count(e: BoundExpectation, history: History) -> Explanation:
    """Explain a wrong number of leader changes, or of a service's container starts."""
    service = history.services.by_name.get(e.names[0]) if e.subject == "service" else None
    times = history.nodes.elected if e.subject != "service" else service.started if service else []
    until = history.end + 1 if e.until is None else e.until
    count = count_between(times, e.from_, until)
    wanted = _format_wanted(e, "leader change" if e.subject != "service" else "container start")
    wanted += f" of {e.names[0]}" if e.subject == "service" else ""
    timing = "" if e.at_end else f" {_describe_timing(e)}"
    headline = f"expected {wanted}{timing}, but there {'was' if count == 1 else 'were'} {count}"
    maximum = counts_of(e)[1]
    is_too_many = maximum is not None and count > maximum
    at = times[count_between(times, 0, e.from_) + (maximum or 0)] if is_too_many else min(until, history.end)
    if service is None:
        elections = [time for time in times if e.from_ <= time <= at][-MAX_ENTRIES:]
        causes = [" ".join(explain_election(history, time)) for time in elections]
        return Explanation(headline, (), tuple(causes or last_entries(history, at)))
    starts = (r.event for r in history.trace.of(ContainerStarted) if r.at == at and r.event.service == service.name)
    facts = [f"The first one too many was {s.name} on {s.node}, at {format_seconds(at)}." for s in starts]
    causes = explain_shortfall(history, service.name, at - 1, View.AVAILABLE) or last_entries(history, at)
    return Explanation(headline, tuple(facts[:1] if is_too_many else ()), tuple(causes))
