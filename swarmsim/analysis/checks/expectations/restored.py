"""Judges `restored_within` and `reachable_within`: every outage ends in time (docs/measures.md).

`recoveries.py` decides which outages count, and whether they are late.

The verdict is UNKNOWN if the run ends before `after`, before `until`, during an outage that is not late yet, or
before the deadline of `after` without any outage. So it is if an outage ended only because a new swarm lacks the
service, or if a service never had a replica. A PASS gets a warning if no outage overlaps the period, unless
`nothing_happens` is set. With `after`, the period starts when that entry began.

A PASS of `reachable_within` has a caveat if a blocked port kept some nodes from being clients (see `history.routes`)
for longer than the limit, because requests to them would have been lost. So it has if an update removed a published
port, for good or for longer than the limit. Both expectations have one if an outage ended only because a command took
the replica away (see `caveats`), if replicas are still starting at the deadline of `after`, or if a replica of a
service that used to keep running counts as finished.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import partial

from swarmsim.analysis.history import History, View
from swarmsim.analysis.history.constraints import explain_unplaced_services
from swarmsim.analysis.history.downtime import first_loss, outage_periods
from swarmsim.analysis.history.missing import describe_missing
from swarmsim.analysis.history.outage_causes import event_behind
from swarmsim.analysis.history.starts import MAX_DISPATCH_TIME
from swarmsim.analysis.history.step_function import FOREVER, Period, joint_spans
from swarmsim.api.values import Micros
from swarmsim.text import count_of, format_run_time, format_seconds, join_and
from swarmsim.trace.events import StoreTurnedBack
from .. import related
from ..verdict import FAIL, PASS, UNKNOWN, BoundExpectation, Explanation
from .answer import Answer, Property, describe_start, empty_period
from .cause_texts import describe_fault_end, describe_further_causes
from .caveats import (
    NOT_DESIRED,
    UNREACHABLE,
    command_that_ended,
    excluded_clients,
    first_finish,
    loses_requests,
    removed_ports,
)
from .hidden_effects import entries_hiding_outages
from .later_entries import LaterEntries, last_related_entry, recorded_cause
from .recoveries import (
    REACHABLE_WITHIN,
    RecoveryPeriod,
    deadline_of,
    is_covered,
    is_late,
    is_starting_at,
    recoveries,
    services_of,
    view_of,
)


class RestoredWithin(Property):
    """`restored_within` or `reachable_within` for one service or for all, or `restored_within` for the leader."""

    def judge(self, e: BoundExpectation, history: History, end: Micros) -> Answer:
        answer = _judge(e, history, end)
        if answer.state is not PASS:
            return answer
        if e.subject != "service":
            return _with_deadline(answer)

        # The service has passed. The first caveat that applies is added, and those about clients come first.
        why_reachability_unknown = ""
        if e.property == REACHABLE_WITHIN:
            if caveat := _describe_excluded_clients(e, history, end) or _describe_removed_port(e, history, end):
                return answer.with_caveat(UNREACHABLE, caveat)
        else:
            as_reachable = replace(e, property=REACHABLE_WITHIN)
            reachable = _judge(as_reachable, history, end)
            if reachable.state is FAIL:
                caveat = _describe_unreachable(reachable.late, as_reachable, history, end)
                return answer._replace(deadline=reachable.deadline, undisturbed=False).with_caveat(UNREACHABLE, caveat)
            if reachable.state is UNKNOWN:
                why_reachability_unknown = reachable.seen
        if caveat := _describe_excused_replicas(e, history, end):
            return answer.with_caveat(NOT_DESIRED, caveat)
        if why_reachability_unknown:
            return answer._replace(seen=f"{answer.seen}, but {why_reachability_unknown}")
        return _with_deadline(answer)

    def explain(self, e: BoundExpectation, answer: Answer, history: History) -> Explanation:
        from .recovery_texts import explain_recovery

        return explain_recovery(e, answer, history)


def _with_deadline(answer: Answer) -> Answer:
    if answer.deadline is None:
        return answer
    return answer._replace(seen=f"{answer.seen}; the deadline was at {format_seconds(answer.deadline)}")


def _describe_excluded_clients(e: BoundExpectation, history: History, end: Micros) -> str:
    """Name the nodes that a blocked port kept from the overlay networks for too long, or return ""."""
    replicas = history.replicas
    if all(replicas.is_direct(task) for name in services_of(e, history) for task in replicas.of(name).tasks):
        return ""
    until = (e.until or FOREVER) if e.after is None else LaterEntries(e, history).since
    for period, nodes in sorted(excluded_clients(history).items()):
        recovery = RecoveryPeriod("", *period)
        if e.from_ < period.until and period.since < until and is_late(recovery, e, end):
            time = f"for {format_seconds(min(period.until, end) - period.since)} from {format_seconds(period.since)}"
            return f"clients on {join_and(nodes)} were left out {time}, because overlay traffic or gossip was blocked"
    return ""


def _describe_removed_port(e: BoundExpectation, history: History, end: Micros) -> str:
    """Name a port that a service stopped publishing, for good or for too long, or return ""."""
    for name in services_of(e, history):
        for port, period in removed_ports(history, name):
            if not (e.from_ < period.until and period.since < (e.until or FOREVER)):
                continue
            if e.after is not None and LaterEntries(e, history).behind_change(
                partial(related.to_service, name), period.since
            ):
                continue
            if period.until == FOREVER:
                return f"{name} stopped publishing port {port} at {format_seconds(period.since)}"
            if is_late(RecoveryPeriod(name, *period), e, end):
                time = f"for {format_seconds(period.length)} from {format_seconds(period.since)}"
                return f"{name} did not publish port {port} {time}"
    return ""


def _describe_excused_replicas(e: BoundExpectation, history: History, end: Micros) -> str:
    """Describe replicas that were missing without failing the expectation, or return ""."""
    return (
        _describe_absent_nodes(e, history, end)
        or _describe_ending_command(e, history)
        or next(_describe_uncounted(e, history, end), "")
    )


def _describe_absent_nodes(e: BoundExpectation, history: History, end: Micros) -> str:
    """Describe an outage that passes only because the time in which nodes were away is left out, or return ""."""
    if e.names:
        return ""
    for recovery in recoveries(e, history, in_full=True):
        if recovery.until == FOREVER or is_late(recovery, e, end):
            time = "to the end" if recovery.until == FOREVER else f"to {format_seconds(recovery.until)}"
            replicas = history.replicas.of(recovery.service).replicas.values()
            away = [
                r.name for r in replicas if any(span[2] for span in r.is_away.spans(recovery.since, recovery.until))
            ]
            lack = f"the outage of {recovery.service} lasted from {format_seconds(recovery.since)} {time}"
            return f"{lack}, and the node of {join_and(away)} was away"
    return ""


def _describe_ending_command(e: BoundExpectation, history: History) -> str:
    """Name a command that ended an outage although the lost replica never came back, or return ""."""
    for recovery in recoveries(e, history, in_full=True):
        if is_covered(recovery, e) and (command := command_that_ended(history, recovery.service, recovery.until)):
            return f"the outage that began at {format_seconds(recovery.since)} ended only because {command}"
    return ""


def _describe_uncounted(e: BoundExpectation, history: History, end: Micros) -> Iterator[str]:
    """Describe the replicas that were missing without an outage, because they were starting or had finished."""
    for name in services_of(e, history):
        service, record = history.services.by_name[name], history.replicas.of(name)
        if e.after is not None and (deadline := e.after + (e.restored_within or 0)) <= end:
            count, desired = record.counts[View.AVAILABLE].at(deadline), service.desired.at(deadline)
            if count < desired and is_starting_at(deadline, name, e, history):
                yield f"{name} had only {count} of {desired} replicas at the deadline, because the others were starting"
        if (at := first_finish(history, name, e.from_, e.until or FOREVER)) is not None:
            yield f"{name} used to keep running, and by {format_seconds(at)} a replica had exited with code 0"


def _judge(e: BoundExpectation, history: History, end: Micros) -> Answer:
    if e.after is not None and e.after > end:
        return Answer(UNKNOWN, f"the run ended at {format_seconds(end)}, before the `after` time")
    if (unknown := empty_period(e, end)) is not None:
        return unknown
    overlapping = recoveries(e, history)
    covered = [recovery for recovery in overlapping if is_covered(recovery, e)]
    if late := [recovery for recovery in covered if is_late(recovery, e, end)]:
        return _failure(late, e, end)
    whole = overlapping if e.names else recoveries(e, history, in_full=True)
    if reason := _why_undecided(e, overlapping, history, end, has_outage=bool(whole)):
        return Answer(UNKNOWN, reason)
    if covered:
        answer = _success(covered, e, history, end)
    elif whole and not overlapping:
        answer = Answer(PASS, "only the replicas of nodes that were away were missing")
    else:
        seen = "no outage" if e.at_end or e.after is not None else "no outage began in that period"
        answer = Answer(PASS, seen, undisturbed=not overlapping and not e.nothing_happens)
        subject = "the leader" if e.subject == "leader" else join_and(list(services_of(e, history)))
        answer = answer._replace(sentence=f"{subject} had no {'outage' if e.at_end else 'new outage in that period'}")
    sentence = f"{answer.sentence or answer.seen} (limit {format_run_time(e.restored_within or 0)})"
    return answer._replace(sentence=sentence, later_entries=entries_hiding_outages(e, covered, history))


def _why_undecided(
    e: BoundExpectation, overlapping: list[RecoveryPeriod], history: History, end: Micros, has_outage: bool
) -> str:
    """Return the reason why the run does not prove the expectation although no recovery was late, or else ""."""
    if reason := _describe_unproven_recovery(e, overlapping, history, end):
        return reason
    if reason := _describe_early_end(e, history, end, has_outage):
        return reason
    if not has_outage and history.why_not_measured:
        return f"no outage was seen, but {history.why_not_measured}"
    if e.subject == "leader":
        return ""
    return _describe_service_without_replicas(e, history) or _describe_missing_service(e, history)


def _describe_unproven_recovery(
    e: BoundExpectation, overlapping: list[RecoveryPeriod], history: History, end: Micros
) -> str:
    """Describe the first outage that neither fails the expectation nor shows a recovery in time, or return ""."""
    for recovery in overlapping:
        if is_late(recovery, e, end):
            assert not is_covered(recovery, e), f"`{e.text}` should have failed, because {recovery} is late"
            # The outage began too early to count, but it hides the period: no other outage can begin while it lasts.
            text = f"{_describe(recovery, e, history)} is not covered, and is still under way at the deadline"
            advice = "to judge it, set an earlier `from`, or write `after` instead of `from`"
            return f"{text}, {format_seconds(deadline_of(recovery, e))}; {advice}"
        if recovery.until == FOREVER:
            return f"the run ended {format_seconds(recovery.length(end))} into {_describe(recovery, e, history)}"
        if _is_lost_with_its_swarm(recovery, history):
            return f"{_describe(recovery, e, history)} ended only because the new swarm has no {recovery.service}"
    return ""


def _describe_early_end(e: BoundExpectation, history: History, end: Micros, has_outage: bool) -> str:
    """Say that the run ended while an outage that counts could still begin, or return ""."""
    if e.until is not None and e.until > end + 1:
        return f"the run ended at {format_seconds(end)}, before {format_seconds(e.until)}"
    if e.after is not None and not has_outage and end < e.after + (e.restored_within or 0):
        return f"the run ended at {format_seconds(end)}, before the deadline, and there was no outage until then"
    if e.subject != "leader" and e.until is None:
        for container in history.crash_loops.timed_containers():
            if not container.has_precedent and container.service in services_of(e, history):
                return f"the run ended before a container of {container.service} reached the end of its `run` time"
    return ""


def _describe_service_without_replicas(e: BoundExpectation, history: History) -> str:
    """Name a service that had no replica to lose, or return ""."""
    if e.subject != "service":
        return ""
    for name in services_of(e, history):
        service, available = history.services.by_name[name], history.replicas.of(name).counts[View.AVAILABLE]
        has_run = any(all(counts) for _, _, counts in joint_spans(0, FOREVER, available, service.desired))
        # A service with `replicas: 0` is turned off on purpose, so it matters only if the expectation names it.
        if not has_run and (e.names or (service.mode == "global" and not service.removed)):
            cause = explain_unplaced_services(history).get(name)
            return f"{name} never had a replica; {cause}" if cause else f"{name} never had a replica"
    return ""


def _describe_missing_service(e: BoundExpectation, history: History) -> str:
    """Say why the expectation covers no service, or return "" if it covers one."""
    if services_of(e, history):
        return ""
    if not e.names:
        return "there is no service to measure"
    if e.names[0] in history.services.by_name:
        return f"{e.names[0]} is a job, which has no outages; use `completed`"
    return f"{e.names[0]} was never created"


def _is_lost_with_its_swarm(recovery: RecoveryPeriod, history: History) -> bool:
    """Return whether the recovery ends because `init_swarm` has replaced the store with one that lacks the service."""
    resets = {reset.event.index for reset in history.trace.of(StoreTurnedBack) if reset.at == recovery.until}
    writes = history.services.by_name[recovery.service].events if resets and recovery.service else ()
    return any(write.event.action == "REMOVE" and write.event.index in resets for write in writes)


def _success(covered: list[RecoveryPeriod], e: BoundExpectation, history: History, end: Micros) -> Answer:
    """Return the PASS, which describes the recovery that came closest to its deadline."""
    for recovery in covered:
        assert recovery.until != FOREVER, f"`{e.text}` would pass although {recovery} is not over"
        assert recovery.until <= deadline_of(recovery, e), f"`{e.text}` would pass although {recovery} is late"
    if e.after is None:
        rank = "longest"
        worst = max(covered, key=lambda recovery: recovery.length(end))
        seen = f"after {format_seconds(worst.length(end))}"
    else:
        rank = "last"
        worst = max(covered, key=lambda recovery: recovery.until)
        seen = f"after {format_seconds(worst.until - e.after)}"
        if worst.until < e.after:
            moment = describe_fault_end(history, e.after) or f"at {format_seconds(e.after)}"
            seen = f"already back {moment}, since {format_seconds(worst.until)}"
    state = "a leader was working again"
    if worst.service:
        desired = history.services.by_name[worst.service].desired
        count = desired.at(worst.until)
        verb = "was back at" if count == desired.at(worst.since - 1) else "had"
        state = f"{worst.service} {verb} {count_of(count, 'replica')}"
        if count < desired.at(worst.until - 1):
            seen += ", when fewer replicas were desired"
        elif e.property == REACHABLE_WITHIN:
            state = f"{worst.service} was reachable again"
    if len(covered) > 1:
        seen += f", the {rank} of {len(covered)} outages"
    sentence = f"{state} {seen}{describe_start(e, history)}"
    if worst.until < (e.after or 0):
        sentence = f"{worst.service or 'a leader'} was {seen}"
    if worst.service and not e.names:
        seen = f"{worst.service} {seen}"
    return Answer(PASS, seen, deadline=deadline_of(worst, e), sentence=sentence)


def _failure(late: list[RecoveryPeriod], e: BoundExpectation, end: Micros) -> Answer:
    """Return the FAIL, whose time and culprit are those of the first late recovery."""
    first = late[0]
    deadline = deadline_of(first, e)
    at = min(end, max(deadline, first.since))
    answer = Answer(FAIL, failed_at=at, deadline=deadline, culprit=first.service, late=tuple(late))
    if first.until == FOREVER:
        is_only_shortfall = bool(first.service) and not first.is_crash_loop and len(late) == 1
        return answer._replace(variant="not-met", lacks_replicas=is_only_shortfall)
    return answer._replace(variant="met-at-end")


def _describe_unreachable(late: Sequence[RecoveryPeriod], e: BoundExpectation, history: History, end: Micros) -> str:
    """Return the caveat for replicas that were restored in time, but became reachable too late."""
    first, *others = late
    deadline = deadline_of(first, e)
    if first.since <= deadline:
        at, when = deadline, "the deadline"
    else:
        at, when = first.since, "its start"
    seen = _describe_length(first, at, e, history, end)
    if first.since > deadline:
        seen += "; it began after the deadline, but has no new cause"
    if missing := describe_missing(history, first.service, at, view_of(e)):
        seen += f"; replicas missing at {when}: {missing}"
    elif not first.is_crash_loop and loses_requests(first.service, at, history):
        seen += f"; at {when}, all replicas answered some nodes, but requests through other nodes were lost"
    seen += describe_further_causes(history, first.service, Period(first.since, first.until), view_of(e))
    if others:
        longest = max(recovery.length(end) for recovery in others)
        seen += f"; {len(others)} more took too long, up to {format_seconds(longest)}"
    return seen


def _describe(recovery: RecoveryPeriod, e: BoundExpectation, history: History) -> str:
    """Name the recovery, and the entry that caused it."""
    began = f"that began at {format_seconds(recovery.since)}"
    if _is_loop(recovery, e, history):
        return f"the crash loop of {recovery.service} {began} (its containers keep exiting)"
    if not recovery.service:
        return f"the period without a working leader {began}{_after_entry(recovery, e, history)}"
    kind = "period in which clients could not reach" if view_of(e) is View.REACHABLE else "outage of"
    return f"the {kind} {recovery.service} {began}{_after_entry(recovery, e, history)}"


def _is_loop(recovery: RecoveryPeriod, e: BoundExpectation, history: History) -> bool:
    """Return False for a crash loop that equals a single outage, because it may have had only one crash."""
    period = recovery.since, recovery.until
    return recovery.is_crash_loop and period not in outage_periods(history, recovery.service, view_of(e))


def _after_entry(recovery: RecoveryPeriod, e: BoundExpectation, history: History) -> str:
    """Name the entry that took the first replica, or else the last one that can explain the recovery."""
    cause = None
    if recovery.service and not related.reaches_run_time(recovery.service, history, recovery.since):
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


def _describe_length(recovery: RecoveryPeriod, at: Micros, e: BoundExpectation, history: History, end: Micros) -> str:
    """Say how long a late recovery took. `at` is the time at which it became late."""
    length = format_seconds(recovery.length(end))
    if not _is_loop(recovery, e, history):
        serving = history.replicas.of(recovery.service).counts[View.SERVING].at(at)
        verb = "could not always reach" if serving else "could not reach"
        text = f"clients {verb} {recovery.service} for {length} from {format_seconds(recovery.since)}"
        if recovery.until == FOREVER:
            text += " to the end"
        return text + _after_entry(recovery, e, history)
    if recovery.until == FOREVER:
        return f"{_describe(recovery, e, history)} is not over after {length}"
    return f"{_describe(recovery, e, history)} lasted {length}"
