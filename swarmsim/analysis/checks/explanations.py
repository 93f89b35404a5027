"""Explains a verdict that did not pass in whole sentences: what was expected, what happened instead, and why.

A verdict's `seen` states the observation on one line, for programs. Reports for people print the `Explanation`.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence

from swarmsim.api.states import NodeState, UpdateState
from swarmsim.api.values import Micros
from swarmsim.scenario.language.properties import RECOVERY_KEYS
from swarmsim.text import capitalize_first, count_of, join_and
from swarmsim.trace.events import EndpointDropped, FaultStarted, HeartbeatExpired, StepSent, TaskNotPlaced
from ..history import History, View
from ..history.downtime import MIN_UPTIME, outage_periods
from ..history.entries import TimelineAction
from ..history.missing import shortfall
from ..history.step_function import FOREVER, Period, joint_spans, period_at
from ..history.traffic import SERVED, service_of
from .answer import Answer, counts_of
from .cause_texts import describe_duplicates_at, describe_entry
from .counters import count_between
from .leader_texts import explain_leaderless
from .levels import LevelProperty, Quantity, condition_spans, worst_value
from .outage_texts import explain_outage
from .problems import first_reasons
from .properties import judge_of
from .restored import view_of
from .verdict import (
    UNKNOWN,
    BoundExpectation,
    Explanation,
    Verdict,
    format_counts,
    format_length,
    format_run_time,
    format_seconds,
)

#: The most problems that are listed for one check, and the most timeline entries that are named as possible causes.
MAX_PROBLEMS, MAX_ENTRIES = 3, 2
#: What each property of a service or node counts.
_NOUNS = {
    "running": "running container",
    "serving": "serving task",
    "pending": "pending task",
    "completed": "completed task",
    "tasks": "{state} task",
}


def explain_all(verdicts: Sequence[Verdict], history: History) -> list[tuple[Verdict, Explanation]]:
    """Explain the verdicts that did not pass, FAIL before UNKNOWN. No explanation repeats a cause of an earlier one."""
    results: list[tuple[Verdict, Explanation]] = []
    services: list[str] = []
    sentences: set[str] = set()
    for verdict in sorted((v for v in verdicts if not v.passed), key=lambda v: v.state is UNKNOWN):
        explanation = _explain(verdict, history, services, is_first=not results)
        new = tuple(sentence for sentence in explanation.sentences if sentence not in sentences)
        results.append((verdict, explanation._replace(sentences=new)))
        services += [problem.service for problem in verdict.violations if problem.service]
        sentences.update(new)
    if results and (repetitions := _describe_repetitions(history)):
        verdict, main = results[0]
        results[0] = verdict, main._replace(sentences=(*main.sentences, repetitions))
    return results


def _describe_repetitions(history: History) -> str:
    """Count the faults of each kind that occurred many times, because an explanation names only one or two."""
    kinds = Counter(action.event.kind for action in history.entries.actions if isinstance(action.event, FaultStarted))
    counts = [f"{count} `{kind}` faults" for kind, count in kinds.most_common() if count > MAX_ENTRIES]
    return f"In all, the run had {join_and(counts)}." if counts else ""


def _explain(verdict: Verdict, history: History, explained: Sequence[str], is_first: bool) -> Explanation:
    """Explain one verdict. A check's problems with the `explained` services are left out."""
    if verdict.state is UNKNOWN and verdict.explanation is None:
        return Explanation(f"`{verdict.name}` could not be decided: {verdict.seen}", verdict.details[:MAX_PROBLEMS])
    own = verdict.explanation or Explanation(f"{verdict.name}: {verdict.seen}", verdict.details)
    if verdict.explanation is not None and not verdict.always:
        return own
    new = [problem for problem in verdict.violations if problem.service not in explained]
    if (verdict.violations and not new) or (verdict.state is UNKNOWN and not is_first):
        return own._replace(sentences=())
    sentences = list(own.sentences if verdict.explanation is None else first_reasons(new))
    if len(sentences) > MAX_PROBLEMS:
        sentences[MAX_PROBLEMS - 1 :] = [f"`--all` lists {len(sentences) - MAX_PROBLEMS + 1} more."]
    at = verdict.broken[0].at if verdict.broken else history.end
    service = next((problem.service for problem in new if problem.service in history.services.by_name), "")
    causes = _explain_shortfall(history, service, at, View.AVAILABLE) or _explain_leader(history, at)
    if new and not causes:
        at = new[0].at or at
        causes = _explain_leader(history, at - 1)
    return own._replace(sentences=(*sentences, *(causes or _last_entries(history, at))))


def explain_failure(e: BoundExpectation, answer: Answer, history: History) -> Explanation:
    """Explain an expectation that has failed."""
    judge = judge_of(e)
    if e.property in RECOVERY_KEYS:
        return _explain_recovery(e, answer, history)
    if isinstance(judge, LevelProperty):
        quantities = judge.quantities(e, history)
        quantity = next((q for q in quantities if q.node == answer.culprit), quantities[0])
        return _explain_level(e, answer, quantity, history)
    if e.property == "lost":
        return _explain_lost_requests(e, history)
    return _explain_count(e, history)


# ---- each kind of expectation -------------------------------------------------------------------------------


def _explain_recovery(e: BoundExpectation, answer: Answer, history: History) -> Explanation:
    assert answer.late, f"`{e.text}` failed without a late recovery"
    assert e.restored_within is not None, f"`{e.text}` has no time limit"
    period, *others = answer.late
    service, view = answer.culprit, view_of(e)
    goal = f"{service} was not {'restored' if view is View.AVAILABLE else 'reachable again'}"
    headline = (
        f"{goal if service else 'the swarm did not get a leader back'} within {format_run_time(e.restored_within)}"
    )
    length = format_length(min(period.until, history.end) - period.since)
    if e.after is not None:
        headline += f" after {format_seconds(e.after)}"
    if period.until == FOREVER:
        headline += f"; the run ended {length} into the outage"
    else:
        headline += f"; {'it took' if e.after is None else 'the outage lasted'} {length}"
    sentences = explain_outage(history, service, period, view) if service else explain_leaderless(history, period)
    if not sentences:
        sentences = [f"All replicas of {service} ran, but requests through some nodes were lost."]
        sentences += _last_entries(history, period.since)
    if others:
        longest = format_length(max(min(other.until, history.end) - other.since for other in others))
        sentences.append(f"{count_of(len(others), 'more outage')} took too long, up to {longest}.")
    return Explanation(headline, tuple(sentences))


def _explain_level(e: BoundExpectation, answer: Answer, q: Quantity, history: History) -> Explanation:
    at = min(answer.failed_at, history.end)
    start = min(at, e.from_ if e.after is None else e.after)
    false_spans = [span for span in condition_spans(q, start, history.end) if not span.is_met]
    false_spans = [span for span in false_spans if span.until is None or at < span.until]
    span = false_spans[0] if false_spans else None
    expected = f"expected {_describe_condition(e, q)} {_describe_timing(e)}"
    if span is None or span.since > at:  # the condition was true too soon, or did not last
        since = at if span is None else span.since
        return Explanation(f"{expected}; it held {answer.seen}", tuple(_explain_change(e, q, history, since, since)))
    period = Period(span.since, span.until or history.end)
    is_throughout = e.within is None and not e.at_end
    if is_throughout:
        period = period._replace(until=min(period.until, e.until or FOREVER))
    value = worst_value(q, Period(period.since, max(period.until, at + 1))) if is_throughout else q.steps.at(at)
    ending = "the end of the run" if span.until is None and not e.until else format_seconds(period.until)
    time = f"That was not met for {format_length(period.length)}, from {format_seconds(period.since)} to {ending}."
    if e.within is not None and span.until is not None:
        time = f"That was met only at {ending}, after {format_length(period.length)}."
    elif is_throughout and (more := sum(other.since < (e.until or FOREVER) for other in false_spans[1:])):
        time += f" It happened {count_of(more, 'more time')}."
    causes = _explain_change(e, q, history, period.since, at)
    return Explanation(f"{expected}, but {_describe_value(e, q, value)}", (time, *causes))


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
    return f"{name} to have {_format_wanted(e, _NOUNS[e.property].format(state=e.state.lower()))}{error}"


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
    return f"it had {value}"


def _explain_change(e: BoundExpectation, q: Quantity, history: History, since: Micros, at: Micros) -> list[str]:
    """Explain why a condition that was false from `since` on was still false at the time `at`."""
    if e.subject == "leader":
        return _explain_leader(history, at) or _explain_election(history, at) or _last_entries(history, at)
    if e.subject == "node":
        heartbeats = _explain_heartbeats(history, q.node, since) if e.property == "state" else []
        return [*_last_entries(history, at), *heartbeats, *_explain_leader(history, at)]
    name = e.names[0]
    if name not in history.services.by_name:
        return [f"{name} was never created.", *_last_entries(history, at)]
    if e.property == "update":
        causes = _explain_shortfall(history, name, at, View.AVAILABLE)
        causes = causes or [*_last_entries(history, at), *_explain_failed_task(history, name, at)]
        return [*_explain_update(history, name, at), *causes]
    if e.property in ("running", "serving") and q.steps.at(at) > counts_of(e)[0]:
        duplicates = [f"{capitalize_first(text)}." for text in describe_duplicates_at(history, name, at)[:1]]
        return [*_last_entries(history, since), *(duplicates or _explain_desired(history, name, at))]
    view = View.REACHABLE if e.property == "serving" else View.AVAILABLE
    causes = _explain_shortfall(history, name, at, view)
    return causes or [*_last_entries(history, at), *_explain_desired(history, name, at)]


def _explain_lost_requests(e: BoundExpectation, history: History) -> Explanation:
    name = e.names[0]
    clients = [client for client in history.clients if client.event.service == name]
    sent = sum(client.sent for client in clients)
    lost = sent - sum(client.counts[SERVED] for client in clients)
    headline = f"expected {_format_wanted(e, 'lost request')} to {name}, but {lost} of {sent} were lost"
    periods = [period for client in clients for period in client.lost]
    if not periods:
        return Explanation(headline, tuple(_last_entries(history, history.end)))
    longest = max(periods, key=lambda period: period.length)
    time = f"Requests were lost for {format_length(longest.length)} from {format_seconds(longest.since)}"
    time += f", and in {count_of(len(periods) - 1, 'shorter period')}." if len(periods) > 1 else "."
    results = dict.fromkeys(kind for client in clients for kind, n in client.counts.items() if n and kind is not SERVED)
    time += f" They were counted as {join_and([f'`{result}`' for result in results], 4)}."
    outages = outage_periods(history, name, View.REACHABLE)
    outage = next(
        (outage for outage in outages if outage.since <= longest.until and longest.since < outage.until), None
    )
    causes = explain_outage(history, name, outage, View.REACHABLE) if outage else _last_entries(history, longest.until)
    drops = (r for r in history.trace.of(EndpointDropped) if abs(r.at - longest.until) < MIN_UPTIME)
    drop = next((r for r in drops if service_of(r.event.name) == name), None)
    if outage and drop and outage.until > longest.until + MIN_UPTIME:  # the rest of the outage lost no requests
        causes[1:] = [f"The load balancers sent requests to {drop.event.name} until {format_seconds(drop.at)}."]
    if misdirected := sum(client.misdirected for client in clients):
        causes.append(f"Clients sent {misdirected} of the lost requests to a node that had failed.")
    if killed := sum(client.killed for client in clients):
        causes.append(f"{killed} of them took longer than `stop_grace_period`, and were killed with their container.")
    return Explanation(headline, (time, *causes))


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
    if service is not None:
        causes = _explain_shortfall(history, service.name, at - 1, View.AVAILABLE)
    else:
        elections = [time for time in times if e.from_ <= time <= at][-MAX_ENTRIES:]
        causes = [" ".join(_explain_election(history, time)) for time in elections]
    return Explanation(headline, tuple(causes or _last_entries(history, at)))


# ---- causes ---------------------------------------------------------------------------------------------------


def _explain_shortfall(history: History, service: str, at: Micros, view: View) -> list[str]:
    """Explain the crash loop, outage or slow start because of which replicas are missing at that time, if any are."""
    if service not in history.services.by_name or history.services.by_name[service].is_job:
        return _explain_failed_task(history, service, at)
    period = period_at(history.crash_loops.of(service, view), at)
    period = period or period_at(outage_periods(history, service, view), at)
    if period is None and shortfall(history, service, at, view):
        counts = history.replicas.of(service).counts[view], history.services.by_name[service].desired
        spans = joint_spans(0, history.end + 1, *counts)
        complete = [Period(since, until) for since, until, (count, desired) in spans if count >= desired]
        since = max((span.until for span in complete if span.until <= at), default=0)
        period = Period(since, min((span.since for span in complete if span.since > at), default=FOREVER))
    return [] if period is None else explain_outage(history, service, period, view)


def _explain_desired(history: History, name: str, at: Micros) -> list[str]:
    service = history.services.by_name[name]
    if service.is_job:
        return []
    text = f"At {format_seconds(at)}, {name} was set to {count_of(service.desired.at(at), 'replica')}"
    return [f"{text}, and was being updated." if service.update.at(at) is UpdateState.UPDATING else f"{text}."]


def _explain_update(history: History, name: str, at: Micros) -> list[str]:
    state = history.services.by_name[name].update.at(at)
    if state in (UpdateState.PAUSED, UpdateState.ROLLBACK_PAUSED):
        return ["Swarm paused it when a new task failed, and does not resume it by itself."]
    waiting = [r.event for r in history.trace.of(TaskNotPlaced) if r.at <= at and service_of(r.event.name) == name]
    if state is UpdateState.UPDATING and waiting and waiting[-1].holder:
        return [f"The new task cannot be placed: {waiting[-1].holder_explanation}."]
    if state is UpdateState.UPDATING and (spec := history.services.by_name[name].event) and spec.parallelism:
        delay = f", {format_run_time(spec.update_delay)} apart" if spec.update_delay else ""
        return [f"The update replaces {count_of(spec.parallelism, 'task')} at a time{delay}."]
    return []


def _explain_failed_task(history: History, service: str, at: Micros) -> list[str]:
    states = (task.at(at) for task in history.tasks.by_id.values() if task.last.service == service)
    failed = [state for state in states if state is not None and state.error]
    return [f'The last error of a task was "{failed[-1].error}", for {failed[-1].name}.'] if failed else []


def _explain_leader(history: History, at: Micros) -> list[str]:
    period = period_at(history.without_leader, at)
    return [] if period is None else explain_leaderless(history, period)


def _explain_election(history: History, at: Micros) -> list[str]:
    """Explain the last election up to that time, if there was one."""
    elected = max((time for time in history.nodes.elected if time <= at), default=None)
    if elected is None:
        return []
    causes = _explain_leader(history, elected - 1)[:1] or _last_entries(history, elected)
    return [*causes, f"{history.nodes.leader.at(elected) or 'A manager'} was elected at {format_seconds(elected)}."]


def _explain_heartbeats(history: History, node: str, since: Micros) -> list[str]:
    """Say when the managers gave up on the node, which is the time that is closest to `since`."""
    expiries = [expiry for expiry in history.trace.of(HeartbeatExpired) if expiry.event.node == node]
    if not expiries:
        was_down = node in history.nodes.by_name and NodeState.DOWN in history.nodes.by_name[node].state.values
        return [] if was_down else [f"No leader missed the heartbeats of {node} for long enough to mark it Down."]
    expiry = min(expiries, key=lambda expiry: abs(expiry.at - since))
    silence = format_length(expiry.event.silent)
    text = f"The managers marked {node} Down at {format_seconds(expiry.at)}, after {silence} without a heartbeat."
    return [f"{text} One is due every {format_run_time(history.heartbeat.at(expiry.at))}."]


def _last_entries(history: History, at: Micros) -> list[str]:
    """Name the last faults and commands up to that time. This is for when the trace leads to no particular cause."""
    actions = [action for action in history.entries.actions if action.at <= at]
    return [_describe_action(action) for action in actions[-MAX_ENTRIES:]]


def _describe_action(action: TimelineAction) -> str:
    name, time = describe_entry(action, in_full=True), format_seconds(action.at)
    if isinstance(action.event, StepSent):
        return f"{name} was {'refused' if action.error else 'sent'} at {time}."
    return f"{name} began at {time}."
