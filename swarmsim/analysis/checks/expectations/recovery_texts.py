"""Explains a failure of `restored_within` or `reachable_within`."""

from collections.abc import Iterator

from swarmsim.analysis.history import History, View
from swarmsim.analysis.history.downtime import outage_periods
from swarmsim.analysis.history.outage_causes import outage_causes
from swarmsim.analysis.history.step_function import FOREVER, Period, period_at
from swarmsim.api.values import Micros
from swarmsim.text import count_of, format_length, format_run_time, format_seconds, join_and
from ..verdict import BoundExpectation, Explanation
from .answer import Answer
from .cause_texts import describe_fault_end
from .leader_texts import explain_leaderless
from .outage_texts import explain_outage
from .recoveries import RecoveryPeriod, deadline_of, is_late_only_for_absent_nodes, loses_requests, view_of


def explain_recovery(e: BoundExpectation, answer: Answer, history: History) -> Explanation:
    """Explain the first of the late recoveries, and count the others."""
    assert answer.late, f"`{e.text}` failed without a late recovery"
    first, *others = answer.late
    service, period = first.service, Period(first.since, first.until)
    facts, remarks = _describe_lateness(e, first), []
    if others:
        facts.insert(0, _describe_others(others, history.end, with_names=bool(service) and not e.names))
    whole = period_at(outage_periods(history, service, view_of(e)), period.since) or period
    if whole.since < period.since and not e.names and history.services.by_name[service].mode == "global":
        remarks.append(
            f"That counts from {format_seconds(period.since)}, and leaves out the time in which a node was away."
        )
        period = Period(whole.since, period.until)

    at = max(first.since, deadline_of(first, e))
    if service:
        causes = explain_outage(history, service, period, view_of(e), answer.failed_at, Period(e.after or 0, FOREVER))
        if e.names and is_late_only_for_absent_nodes(e, service, history):
            remarks += _advise_on_absent_nodes(e, service, period, history)
    else:
        causes = explain_leaderless(history, period, answer.failed_at)
        if leader := history.nodes.leader.at(at):
            causes.append(f"At {format_seconds(at)}, {leader} still acted as the leader, but could not commit.")
    if not causes or _loses_only_requests(e, service, at, history):
        facts.insert(0, f"At {format_seconds(at)}, all replicas ran, but requests through some nodes were lost.")
    return Explanation(_headline(e, first, history), tuple(facts), tuple(causes), remarks=tuple(remarks))


def _describe_lateness(e: BoundExpectation, late: RecoveryPeriod) -> list[str]:
    """Relate the recovery to its deadline, where its length alone does not show why it was late."""
    deadline = deadline_of(late, e)
    facts = []
    if e.after is not None and late.until != FOREVER:
        facts.append(f"It ended {format_length(late.until - deadline)} too late.")
    if late.since > deadline:
        facts.insert(0, "It began after the deadline, but no later fault or command caused it.")
    return facts


def _describe_others(others: list[RecoveryPeriod], end: Micros, with_names: bool) -> str:
    """Count the late recoveries that are not explained."""
    outages = count_of(len(others), "more outage")
    if with_names:
        outages += f" of {join_and(sorted(other.service for other in others), 5)}"
    longest = max(min(other.until, end) - other.since for other in others)
    text = f"{outages} took too long, up to {format_length(longest)}"
    if endless := next((other for other in others if other.until == FOREVER), None):
        text += f"; the one that began at {format_seconds(endless.since)} lasted to the end of the run"
    return f"{text}."


def _loses_only_requests(e: BoundExpectation, service: str, at: Micros, history: History) -> bool:
    is_losing = view_of(e) is View.REACHABLE and loses_requests(service, at, history)
    return is_losing and not period_at(outage_periods(history, service, View.REACHABLE), at)


def _headline(e: BoundExpectation, late: RecoveryPeriod, history: History) -> str:
    assert e.restored_within is not None, f"`{e.text}` has no time limit"
    text = "the swarm did not get a leader back"
    if late.service:
        text = f"{late.service} was not {'restored' if view_of(e) is View.AVAILABLE else 'reachable again'}"
    text += f" within {format_run_time(e.restored_within)}"
    if e.after is not None:
        fault_end = describe_fault_end(history, e.after)
        text += f" from {fault_end}" if fault_end else f" after {format_seconds(e.after)}"
    length = format_length(min(late.until, history.end) - late.since)
    if late.until == FOREVER:
        return f"{text}; the run ended {length} into the outage"
    return f"{text}; {'it took' if e.after is None else 'the outage lasted'} {length}"


def _advise_on_absent_nodes(e: BoundExpectation, name: str, outage: Period, history: History) -> Iterator[str]:
    """Say what to expect of a global service instead, if the loss of its nodes is acceptable."""
    running = history.services.by_name[name].running.spans(history.entries.steady_at or 0, history.end + 1)
    if lowest := min(count for _, _, count in running):
        yield f"If that loss is acceptable, expect `{{service: {name}, running: {lowest}.., from: steady}}` instead."
    faults = outage_causes(history, name, outage, view_of(e)).taken_by
    if e.at_end and outage.until != FOREVER and len(faults) == 1 and faults[0].label.isidentifier():
        yield f"To leave out the time in which the node was away, add `after: {faults[0].label}.end`."
