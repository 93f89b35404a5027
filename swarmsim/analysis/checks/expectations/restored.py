"""Judges `restored_within` and `reachable_within`: every outage must end in time (docs/measures.md).

The judge does not look at the simulated swarm. It reads the trace, the list of events that the run has recorded.
Suppose that w1 crashes at 10 s, and that the scenario expects `web` to be `restored_within: 25s`:

1. The trace says that w1's container died at 10 s, and that its replacement started on w2 at 31 s.
2. From those events, `History` counts the replicas that really answer (`history/replicas.py`). An *outage* lasts from
   the loss of a replica until the service has all desired replicas again (`history/downtime.py`). So it begins with the
   crash, although the managers notice that only later. An ordinary start is no outage.
3. `recoveries.py` lists the outages in the expectation's period as `RecoveryPeriod`s, or *recoveries*, whether they end
   or not. A whole crash loop is one recovery, and so is a period without a leader. The deadline of each is its
   beginning plus the limit, here 35 s. With `after`, the limit counts from that time instead, and the outages that
   later entries cause are left out.
4. `_judge` gives FAIL if a recovery missed its deadline, UNKNOWN if the run proves nothing, and otherwise PASS.

For `reachable_within`, a replica counts only while a client on another node can reach it.

A PASS may have a *caveat*, which says what it leaves out and fails a strict run (`caveats.py`). A PASS without an
outage is `undisturbed`, which causes a warning. `restored_texts.py` words a PASS, and `recovery_texts.py` explains a
FAIL. Throughout, `e` is the expectation, and `end` is the time at which the run ended.
"""

from dataclasses import replace

from swarmsim.analysis.history import History, View
from swarmsim.analysis.history.step_function import FOREVER, joint_spans
from swarmsim.analysis.history.uptime import LEADER
from swarmsim.api.values import Micros
from swarmsim.text import format_length, format_seconds
from swarmsim.trace.events import StoreTurnedBack
from ..verdict import FAIL, PASS, UNKNOWN, BoundExpectation, Explanation
from . import caveats, restored_texts
from .answer import Answer, Gap, Property, empty_period
from .hidden_effects import entries_hiding_outages
from .recoveries import REACHABLE_WITHIN, RecoveryPeriod, deadline_of, is_covered, is_late, recoveries, services_of


class RestoredWithin(Property):
    """`restored_within` or `reachable_within` for one service or for all, or `restored_within` for the leader."""

    def judge(self, e: BoundExpectation, history: History, end: Micros) -> Answer:
        answer = _judge(e, history, end)
        if answer.state is not PASS:
            return answer
        return _qualified_pass(answer, e, history, end) or restored_texts.with_deadline(answer)

    def explain(self, e: BoundExpectation, answer: Answer, history: History) -> Explanation:
        from .recovery_texts import explain_recovery

        return explain_recovery(e, answer, history)

    def gaps(self, e: BoundExpectation, history: History) -> list[Gap]:
        gaps = []
        for recovery in recoveries(e, history):
            name = f"{recovery.service}: " if e.subject == "service" and not e.names else ""
            label = name + format_length(recovery.length(history.end))
            has_failed = is_covered(recovery, e) and is_late(recovery, e, history.end)
            gaps.append(Gap(max(recovery.since, e.from_), recovery.until, label, has_failed))
        return gaps


def _judge(e: BoundExpectation, history: History, end: Micros) -> Answer:
    if unknown := _period_not_reached(e, end):
        return unknown

    overlapping = recoveries(e, history)
    # The limit does not cover an outage that began before `from`.
    covered = [recovery for recovery in overlapping if is_covered(recovery, e)]
    late = [recovery for recovery in covered if is_late(recovery, e, end)]
    if late:
        return _failure(late, e, end)

    if reason := _why_undecided(overlapping, e, history, end):
        return Answer(UNKNOWN, reason)

    answer = _success(covered, e, history, end) if covered else _nothing_to_time(overlapping, e, history)
    # The caller may repeat the run without these entries, to see whether they hide a failure.
    return answer._replace(later_entries=entries_hiding_outages(e, covered, history))


# ---- FAIL ----
def _failure(late: list[RecoveryPeriod], e: BoundExpectation, end: Micros) -> Answer:
    """Return the FAIL, whose time and culprit are those of the first late recovery."""
    first = late[0]
    deadline = deadline_of(first, e)
    at = min(end, max(deadline, first.since))
    answer = Answer(FAIL, failed_at=at, deadline=deadline, culprit=first.service, late=tuple(late))
    if first.until == FOREVER:  # it is not over when the run ends
        is_only_shortfall = first.service != LEADER and not first.is_crash_loop and len(late) == 1
        return answer._replace(variant="not-met", lacks_replicas=is_only_shortfall)
    return answer._replace(variant="met-at-end")  # it recovered, but too late


# ---- PASS ----
def _success(covered: list[RecoveryPeriod], e: BoundExpectation, history: History, end: Micros) -> Answer:
    """Return the PASS, which describes the recovery that came closest to its deadline."""
    for recovery in covered:
        assert recovery.until != FOREVER, f"`{e.text}` would pass although {recovery} is not over"
        assert recovery.until <= deadline_of(recovery, e), f"`{e.text}` would pass although {recovery} is late"
    if e.after is None:
        worst = max(covered, key=lambda recovery: recovery.length(end))
    else:
        worst = max(covered, key=lambda recovery: recovery.until)
    seen, sentence = restored_texts.describe_success(worst, len(covered), e, history)
    return Answer(PASS, seen, deadline=deadline_of(worst, e), sentence=sentence, met_at=worst.until)


def _nothing_to_time(overlapping: list[RecoveryPeriod], e: BoundExpectation, history: History) -> Answer:
    """Return the PASS of a run in which the limit covers no outage."""
    if not overlapping and _lacked_replicas_of_absent_nodes(e, history):
        seen = restored_texts.ONLY_ABSENT_NODES
        return Answer(PASS, seen, sentence=restored_texts.with_limit(seen, e))
    seen, sentence = restored_texts.describe_no_outage(e, history)
    return Answer(PASS, seen, undisturbed=not overlapping and not e.nothing_happens, sentence=sentence)


def _lacked_replicas_of_absent_nodes(e: BoundExpectation, history: History) -> bool:
    """For an expectation without recoveries, return whether one was left out because its nodes were away.

    Swarm cannot move a replica of a global service. An expectation on all services, which has no `names`, excuses that.
    """
    return not e.names and bool(recoveries(e, history, in_full=True))


def _qualified_pass(answer: Answer, e: BoundExpectation, history: History, end: Micros) -> Answer | None:
    """Return the PASS with the first thing that it leaves out, or None. The caveats about clients come first."""
    if e.subject == "leader":
        return None
    if e.property == REACHABLE_WITHIN:
        reachable = answer
        if caveat := caveats.describe_ignored_clients(e, history, end):
            return answer.with_caveat(caveats.UNREACHABLE, caveat)
    else:
        # The replicas were back in time, but clients may not have reached them.
        as_reachable = replace(e, property=REACHABLE_WITHIN)
        reachable = _judge(as_reachable, history, end)
        if reachable.state is FAIL and all(history.unreachable[late.service].ends_down for late in reachable.late):
            return answer._replace(undisturbed=False)  # the check *harm* judges a service that stays unreachable
        if reachable.state is FAIL:
            caveat = caveats.describe_unreachable(reachable.late, as_reachable, history, end)
            answer = answer._replace(deadline=reachable.deadline, undisturbed=False)
            return answer.with_caveat(caveats.UNREACHABLE, caveat)
    if caveat := caveats.describe_excused_replicas(e, history, end):
        return answer.with_caveat(caveats.NOT_DESIRED, caveat)
    if reachable.state is UNKNOWN:
        return answer._replace(seen=f"{answer.seen}, but {reachable.seen}")
    return None


# ---- UNKNOWN ----
def _period_not_reached(e: BoundExpectation, end: Micros) -> Answer | None:
    """Return UNKNOWN if the run contains no instant of the expectation's period."""
    if e.after is not None and e.after > end:
        return Answer(UNKNOWN, f"the run ended at {format_seconds(end)}, before the `after` time")
    return empty_period(e, end)


def _why_undecided(overlapping: list[RecoveryPeriod], e: BoundExpectation, history: History, end: Micros) -> str:
    """Return why the run does not prove the expectation although no covered recovery was late, or else ""."""
    has_outage = bool(overlapping) or _lacked_replicas_of_absent_nodes(e, history)
    if reason := _why_recovery_is_unproven(overlapping, e, history, end):
        return reason
    if reason := _why_run_is_too_short(e, history, end, has_outage):
        return reason
    if not has_outage and history.why_not_measured:  # for example, a fault did not fire
        return f"no outage was seen, but {history.why_not_measured}"
    if e.subject == "leader":
        return ""
    return _why_nothing_could_be_lost(e, history)


def _why_recovery_is_unproven(periods: list[RecoveryPeriod], e: BoundExpectation, history: History, end: Micros) -> str:
    """Describe the first outage that neither fails the expectation nor shows a recovery in time, or return ""."""
    for recovery in periods:
        if is_late(recovery, e, end):
            assert not is_covered(recovery, e), f"`{e.text}` should have failed, because {recovery} is late"
            # The outage began too early to count, but it hides the period: no other outage can begin while it lasts.
            return restored_texts.describe_uncovered(recovery, e, history)
        if recovery.until == FOREVER:  # the run ended before its deadline
            return restored_texts.describe_unfinished(recovery, e, history, end)
        if recovery.service != LEADER and _is_lost_with_its_swarm(recovery, history):
            return restored_texts.describe_lost_with_swarm(recovery, e, history)
    return ""


def _is_lost_with_its_swarm(recovery: RecoveryPeriod, history: History) -> bool:
    """Return whether the recovery ends because `init_swarm` has replaced the store with one that lacks the service."""
    resets = {reset.event.index for reset in history.trace.of(StoreTurnedBack) if reset.at == recovery.until}
    writes = history.services.by_name[recovery.service].events
    return bool(resets) and any(write.event.action == "REMOVE" and write.event.index in resets for write in writes)


def _why_run_is_too_short(e: BoundExpectation, history: History, end: Micros, has_outage: bool) -> str:
    """Say that the run ended while an outage that counts could still begin, or return ""."""
    if e.until is not None and e.until > end + 1:
        return f"the run ended at {format_seconds(end)}, before {format_seconds(e.until)}"
    if e.after is not None and not has_outage and end < e.after + (e.restored_within or 0):
        return f"the run ended at {format_seconds(end)}, before the deadline, and there was no outage until then"
    if e.subject != "leader" and e.until is None:
        # Until the first container of a version has exited by itself, a crash loop cannot be ruled out.
        for container in history.crash_loops.timed_containers():
            if not container.has_precedent and container.service in services_of(e, history):
                return f"the run ended before a container of {container.service} reached the end of its `run` time"
    return ""


def _why_nothing_could_be_lost(e: BoundExpectation, history: History) -> str:
    """Say that the expectation covers no service, or one that never had a replica, or return ""."""
    names = services_of(e, history)
    if not names:
        return restored_texts.describe_missing_service(e, history)
    for name in names:
        service, available = history.services.by_name[name], history.replicas.of(name).counts[View.AVAILABLE]
        has_run = any(has and needs for _, _, (has, needs) in joint_spans(0, FOREVER, available, service.desired))
        # A service with `replicas: 0` is turned off on purpose, so it matters only if the expectation names it.
        if not has_run and (e.names or (service.mode == "global" and not service.removed)):
            return restored_texts.describe_never_run(name, history)
    return ""
