"""Words a PASS or an UNKNOWN that `restored.py` has decided. `recovery_texts.py` explains a FAIL."""

from swarmsim.analysis.history import History, View
from swarmsim.analysis.history.constraints import explain_unplaced_services
from swarmsim.analysis.history.downtime import first_loss, outage_periods
from swarmsim.analysis.history.outage_causes import event_behind
from swarmsim.analysis.history.starts import MAX_DISPATCH_TIME
from swarmsim.analysis.history.step_function import Period
from swarmsim.analysis.history.uptime import LEADER
from swarmsim.api.values import Micros
from swarmsim.text import count_of, format_run_time, format_seconds, join_and
from .. import related
from ..verdict import BoundExpectation
from .answer import Answer, describe_start
from .cause_texts import describe_fault_end
from .later_entries import last_related_entry, recorded_cause
from .recoveries import REACHABLE_WITHIN, RecoveryPeriod, deadline_of, loses_requests, services_of, view_of

ONLY_ABSENT_NODES = "only the replicas of nodes that were away were missing"


# ---- PASS ----
def describe_success(worst: RecoveryPeriod, outages: int, e: BoundExpectation, history: History) -> tuple[str, str]:
    """Return the answer's `seen` and `sentence` for the worst of a number of outages that all ended in time."""
    if e.after is None:
        seen = f"after {format_seconds(worst.until - worst.since)}"
    elif worst.until >= e.after:
        seen = f"after {format_seconds(worst.until - e.after)}"
    else:
        moment = describe_fault_end(history, e.after) or f"at {format_seconds(e.after)}"
        seen = f"already back {moment}, since {format_seconds(worst.until)}"
    state = "a leader was working again"
    if worst.service != LEADER:
        desired = history.services.by_name[worst.service].desired
        count = desired.at(worst.until)
        verb = "was back at" if count == desired.at(worst.since - 1) else "had"
        state = f"{worst.service} {verb} {count_of(count, 'replica')}"
        if count < desired.at(worst.until - 1):
            seen += ", when fewer replicas were desired"
        elif e.property == REACHABLE_WITHIN:
            state = f"{worst.service} was reachable again"
    if outages > 1:
        seen += f", the {'longest' if e.after is None else 'last'} of {outages} outages"
    sentence = f"{state} {seen}{describe_start(e, history)}"
    if worst.until < (e.after or 0):
        sentence = f"{'a leader' if worst.service == LEADER else worst.service} was {seen}"
    if worst.service != LEADER and not e.names:
        seen = f"{worst.service} {seen}"
    return seen, with_limit(sentence, e)


def describe_no_outage(e: BoundExpectation, history: History) -> tuple[str, str]:
    """Return the answer's `seen` and `sentence`."""
    seen = "no outage" if e.at_end or e.after is not None else "no outage began in that period"
    subject = "the leader" if e.subject == "leader" else join_and(services_of(e, history))
    return seen, with_limit(f"{subject} had no {'outage' if e.at_end else 'new outage in that period'}", e)


def with_limit(sentence: str, e: BoundExpectation) -> str:
    return f"{sentence} (limit {format_run_time(e.restored_within or 0)})"


def with_deadline(answer: Answer) -> Answer:
    if answer.deadline is None:
        return answer
    return answer._replace(seen=f"{answer.seen}; the deadline was at {format_seconds(answer.deadline)}")


# ---- UNKNOWN ----
def describe_uncovered(recovery: RecoveryPeriod, e: BoundExpectation, history: History) -> str:
    text = f"{describe_recovery(recovery, e, history)} is not covered, and is still under way at the deadline"
    advice = "to judge it, set an earlier `from`, or write `after` instead of `from`"
    return f"{text}, {format_seconds(deadline_of(recovery, e))}; {advice}"


def describe_unfinished(recovery: RecoveryPeriod, e: BoundExpectation, history: History, end: Micros) -> str:
    return f"the run ended {format_seconds(recovery.length(end))} into {describe_recovery(recovery, e, history)}"


def describe_lost_with_swarm(recovery: RecoveryPeriod, e: BoundExpectation, history: History) -> str:
    return f"{describe_recovery(recovery, e, history)} ended only because the new swarm has no {recovery.service}"


def describe_never_run(name: str, history: History) -> str:
    cause = explain_unplaced_services(history).get(name)
    return f"{name} never had a replica; {cause}" if cause else f"{name} never had a replica"


def describe_missing_service(e: BoundExpectation, history: History) -> str:
    """Say why the expectation covers no service."""
    if not e.names:
        return "there is no service to measure"
    if e.names[0] in history.services.by_name:
        return f"{e.names[0]} is a job, which has no outages; use `completed`"
    return f"{e.names[0]} was never created"


# ---- the name of a recovery ----
def describe_recovery(recovery: RecoveryPeriod, e: BoundExpectation, history: History) -> str:
    """Name the recovery, and the entry that caused it."""
    began = f"that began at {format_seconds(recovery.since)}"
    if is_loop(recovery, e, history):
        return f"the crash loop of {recovery.service} {began} (its containers keep exiting)"
    if recovery.service == LEADER:
        return f"the period without a working leader {began}{after_entry(recovery, e, history)}"
    kind = "period in which clients could not reach" if view_of(e) is View.REACHABLE else "outage of"
    return f"the {kind} {recovery.service} {began}{after_entry(recovery, e, history)}"


def is_loop(recovery: RecoveryPeriod, e: BoundExpectation, history: History) -> bool:
    """Return False for a crash loop that equals a single outage, because it may have had only one crash."""
    period = recovery.since, recovery.until
    return recovery.is_crash_loop and period not in outage_periods(history, recovery.service, view_of(e))


def after_entry(recovery: RecoveryPeriod, e: BoundExpectation, history: History) -> str:
    """Name the entry that took the first replica, or else the last one that can explain the recovery."""
    cause = None
    if recovery.service != LEADER and not related.reaches_run_time(recovery.service, history, recovery.since):
        interrupted_by = min(recovery.until - 1, recovery.since + MAX_DISPATCH_TIME)  # if it never got a replica
        loss = first_loss(history, recovery.service, view_of(e), Period(recovery.since, interrupted_by + 1))
        blocks = history.reachability.blocks.at(recovery.since)
        blocks = blocks or history.reachability.partitions.at(recovery.since).faults  # these include a partial `loss`
        if loss is not None:
            cause = related.root_of(history, event_behind(history, loss).seq)
        elif blocks and loses_requests(recovery.service, recovery.since, history):
            cause = related.root_of(history, blocks[-1].seq)
        cause = cause or recorded_cause(history, recovery.service, recovery.since, view_of(e))
    cause = cause or last_related_entry(history, recovery.service, recovery.since)
    return "" if cause is None else f" (after {cause})"
