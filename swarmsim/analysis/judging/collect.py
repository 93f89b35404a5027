"""Gathers the violations of a finished run: those found while it ran, and those that remain at its end.

A node that is on but not READY at the end is a problem in every run, unless it has left, was removed, or has a fault
that lasts until the end. If no limitation explains it, it is a violation with `checks: invariants` or a component, and
is otherwise not judged.
"""

from collections.abc import Iterator
from dataclasses import replace
from typing import NamedTuple

from swarmsim.text import format_seconds
from swarmsim.trace.events import StepSent, TaskChanged
from ..checks import PASS, UNKNOWN, TimelineCheck, Verdict
from ..checks.convergence import slots
from ..checks.convergence.activity import services_left_at_zero
from ..checks.convergence.limits import MAX_COMPONENT_WAIT
from ..checks.convergence.roles import MANAGER_NOT_MEMBER, WRONG_ROLE
from ..checks.outcome import Outcome
from ..checks.violation import Violation, violation
from ..invariants.end_conditions import NODE_DOWN, absent_nodes, end_problems, is_healed
from ..invariants.interference import is_own_disturbance, unavailable_nodes
from ..invariants.last_pause import creates_probe, problems_at_pause
from ..invariants.result import FinishedRun
from ..invariants.scope import swarm_components
from ..invariants.snapshot import RunSnapshot

STOPPED_EARLY = "stopped-early"
NOT_REQUIRED = "not-required"


class NotJudged(NamedTuple):
    """A reason why the run cannot tell whether a violation is real."""

    name: str
    summary: str


#: A node that the swarm looks for at an old address cannot learn of its new role.
_ROLE_KINDS = (MANAGER_NOT_MEMBER, WRONG_ROLE)
_UNDECIDED = NotJudged("undecided", "a check or expectation is UNKNOWN")
_STOPPED = NotJudged(STOPPED_EARLY, "the run was stopped before its timeline ended")
_WITHHELD = NotJudged("node-withheld", "a component has six minutes to activate a node again, and they were not over")
_NOT_REQUIRED = NotJudged(
    NOT_REQUIRED, "the convergence check allows it; only `checks: invariants` examines it further"
)


class Candidate(NamedTuple):
    """A violation that has not been explained yet."""

    violation: Violation
    #: The state in which to look for an explanation. None if nothing can explain it, as with a broken rule of Raft.
    snapshot: RunSnapshot | None = None
    not_judged: NotJudged | None = None  # applies if there is no better explanation
    counts_if: tuple[Outcome, ...] = tuple(Outcome)  # with any other outcome, it is left out of the result


def collect_violations(result: FinishedRun) -> Iterator[Candidate]:
    by_invariants = result.scenario.by_invariants
    checked = [problem for verdict in result.standard_verdicts for problem in verdict.violations]
    monitored = [] if result.observer is None else result.observer.violations
    already_reported = {(problem.kind, problem.cause) for problem in checked}
    yield from (Candidate(problem) for problem in monitored if (problem.kind, problem.cause) not in already_reported)
    if not by_invariants:
        yield from map(Candidate, _undone_commands(result))

    convergence = convergence_verdict(result)
    for verdict in result.standard_verdicts:
        # Invariants allow a step to be refused, so they ignore the timeline check.
        is_replaced = by_invariants and not result.scenario.keeps_standard_checks
        if verdict is not convergence and not (is_replaced and verdict.name == TimelineCheck.name):
            yield from _from_verdict(verdict, result)

    if monitored:  # the monitor stopped the run before the swarm could recover
        return
    yield from _at_end(convergence, result)
    if by_invariants and result.scenario.stops_early:
        for problem in checked:
            if problem.kind == "entry-not-fired" and problem.at == result.ended_at:
                yield Candidate(problem, not_judged=_STOPPED)


def _undone_commands(result: FinishedRun) -> list[Violation]:
    """Check a run that no monitor has watched for the first command that a user's orchestrator undid."""
    recorder = result.cluster.store_recorder
    if not recorder.orchestrators:
        return []
    from ..invariants.monitors.commands import CommandMonitor

    monitor = CommandMonitor(result.trace, recorder, result.scenario.components)
    for recorded in result.trace.of(*monitor.handlers):
        monitor.on_write(recorded)
    return monitor.violations[:1]


def convergence_verdict(result: FinishedRun) -> Verdict:
    return next(verdict for verdict in result.standard_verdicts if verdict.always)  # it is the first of `CHECKS`


def _from_verdict(verdict: Verdict, result: FinishedRun) -> Iterator[Candidate]:
    if verdict.state is UNKNOWN:
        problem = violation("undecided", "{check}: {seen}", check=verdict.name, seen=verdict.seen, at=result.ended_at)
        yield Candidate(problem, not_judged=_UNDECIDED)
        return
    for problem in verdict.violations:
        # If a scenario expects a violation and there is none, the scenario fails, but nothing is wrong with the swarm.
        if problem.kind != "expected-violation-missing":
            yield Candidate(_with_location(problem, result))


def _with_location(problem: Violation, result: FinishedRun) -> Violation:
    """Fill in the service, slot and node from the causing event, for checks that report only the event."""
    if not problem.cause or problem.service or problem.node:
        return problem
    event = result.trace[problem.cause].event
    if isinstance(event, TaskChanged):
        return replace(problem, service=event.service, slot=event.slot or event.node, node=event.node, task=event.task)
    return replace(problem, service=getattr(event, "service", ""), node=getattr(event, "node", ""))


def _at_end(convergence: Verdict, result: FinishedRun) -> Iterator[Candidate]:
    """Yield the violations at the end of the run and, with `checks: invariants`, those before its last command."""
    by_invariants = result.scenario.by_invariants
    has_leader = result.cluster.leader() is not None
    absent = list(absent_nodes(result.cluster)) if has_leader else []
    has_problems = convergence.violations or convergence.tolerated or absent
    if convergence.state is PASS and not (has_problems or by_invariants or result.scenario.components):
        return
    from ..invariants.update_failures import check_failed_updates

    final = RunSnapshot(result)
    healed = by_invariants and is_healed(final)
    # Unless the swarm has had the time to heal, a problem may be one that would have passed by itself.
    too_early = None if healed else _too_early(final)
    # Without `checks: invariants`, a tolerated problem fails the run only if a component may have caused it.
    not_required = None if by_invariants or swarm_components(result.scenario) else _NOT_REQUIRED

    yield from _convergence_violations(convergence, final, healed, too_early)
    for problem in convergence.tolerated:
        if problem.kind == slots.LEFT_EMPTY:  # waiting longer would not fill the slot
            yield Candidate(problem, final, not_required)
        else:
            yield Candidate(problem, final, not_required or too_early)
    if convergence.state is UNKNOWN and not convergence.violations and too_early is not None:
        yield Candidate(violation("undecided", "{seen}", seen=convergence.seen), not_judged=too_early)

    if not has_leader:
        return
    for problem in (*absent, *check_failed_updates(final)):
        if by_invariants or not _is_cut_off(problem, final):
            yield Candidate(problem, final, too_early or not_required)
    yield from _withheld_nodes(final)
    if by_invariants:
        yield from _invariants_at_end(final, too_early)
        yield from _before_last_command(final)


def _convergence_violations(
    convergence: Verdict, final: RunSnapshot, healed: bool, too_early: NotJudged | None
) -> Iterator[Candidate]:
    """Yield the problems that the convergence check does not tolerate."""
    not_judged = _why_not_judged(convergence, final, healed)
    for problem in convergence.violations:
        if final.result.scenario.by_invariants and is_own_disturbance(problem, final):
            continue
        cannot_learn_role = problem.kind in _ROLE_KINDS and problem.node in (e.node for e in final.stale_addresses)
        if cannot_learn_role:
            yield Candidate(problem, final, not_judged or too_early)
        else:
            yield Candidate(problem, final, not_judged)


def _withheld_nodes(final: RunSnapshot) -> Iterator[Candidate]:
    """Yield the nodes that a component has paused or drained, and has not activated again."""
    for problem in unavailable_nodes(final):
        has_time_left = final.at - problem.at <= MAX_COMPONENT_WAIT
        yield Candidate(problem, not_judged=_WITHHELD if has_time_left else None)


def _invariants_at_end(final: RunSnapshot, too_early: NotJudged | None) -> Iterator[Candidate]:
    """Yield the problems of the final state that only `checks: invariants` looks for."""
    for problem in services_left_at_zero(final.result.trace, final.at):
        yield Candidate(problem, not_judged=too_early)
    for problem in end_problems(final):
        yield Candidate(problem, final, too_early)


def _before_last_command(final: RunSnapshot) -> Iterator[Candidate]:
    """Yield the problems that the swarm had in the pause before the last command, which may have hidden them."""
    # If the last command is an operator's fix for a limitation, the swarm has recovered. If it is only the probe (a
    # service created to test the swarm), the fix was an accident and the limitation still counts.
    commands = [recorded for recorded in final.events(StepSent) if recorded.event.entry]
    is_probed = bool(commands) and creates_probe(commands[-1], final.result)
    outcomes = (Outcome.VIOLATION, Outcome.LIMITATION) if is_probed else (Outcome.VIOLATION,)
    for problem, paused in problems_at_pause(final.result):
        yield Candidate(problem, paused, counts_if=outcomes)


def _is_cut_off(problem: Violation, final: RunSnapshot) -> bool:
    """Return whether the problem's node is DOWN because a fault keeps it from the swarm until the end."""
    host = final.host(problem)
    if problem.kind != NODE_DOWN or host is None or host.has_given_up:
        return False
    faults = (fault for fault in final.lasting_faults if not fault.off and fault.disturbs.affects_nodes)
    return any(problem.node in (*fault.nodes, *fault.peers) for fault in faults)


def _why_not_judged(convergence: Verdict, final: RunSnapshot, healed: bool) -> NotJudged | None:
    """Return the reason why an unexplained convergence problem is not a violation, or None if it is one."""
    if convergence.state is PASS and any(expectation.waived for expectation in final.result.scenario.expect):
        return NotJudged("waived", "the scenario waives convergence")
    if convergence.state is UNKNOWN:
        return NotJudged("ended-too-early", "the run ended before the convergence bound")
    lasting = [fault for fault in final.lasting_faults if not fault.off]
    return _too_early(final) if final.result.scenario.by_invariants and lasting and not healed else None


def _too_early(final: RunSnapshot) -> NotJudged:
    if final.lasting_faults:
        return NotJudged("fault-not-over", f"`{final.lasting_faults[0].entry}` lasts until the end of the run")
    elapsed = format_seconds(final.at - final.last_disturbance)
    return NotJudged("ended-too-early", f"the run ended {elapsed} after the last disturbance")
