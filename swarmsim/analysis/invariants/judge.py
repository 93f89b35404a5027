"""Decides the outcome of a finished run by collecting all its problems and classifying each one separately.

A problem is *unsatisfiable* if the service asks for the impossible, and a *limitation* if a real swarm would have it
too. It is *not judged* if the run was too short to tell. Any other problem is a *violation*.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from swarmsim.api.states import TaskState
from swarmsim.trace.events import HARMLESS_FAULTS, StepSent, TaskChanged
from ..checks import PASS, UNKNOWN, TimelineCheck, Verdict, slots
from ..checks.limits import MAX_COMPONENT_WAIT
from ..checks.outcome import EXPECTED, Finding, Judgement, Outcome
from ..checks.verdict import format_seconds
from ..checks.violation import Violation, violation
from .attribution import attribute_findings
from .end_conditions import NODE_DOWN, absent_nodes, end_problems, is_healed
from .interference import is_being_moved, withheld_node
from .last_pause import creates_probe, problems_at_pause
from .limitations import LIMITATIONS
from .result import FinishedRun
from .scope import Scope, swarm_components
from .snapshot import TRANSITION_TIME, RunSnapshot
from .time_limits import OLD_TASK_TIMEOUT
from .unsatisfiable import DECLARED, REASONS, free_nodes, scheduled_delay
from .update_failures import check_failed_updates

STOPPED_EARLY = "stopped-early"

#: The reason why a problem was not judged: a name, and a sentence.
NotJudgedReason = tuple[str, str]
_NOT_REQUIRED = "not-required", "the convergence check allows it; only `checks: invariants` examines it further"


def judge(result: FinishedRun) -> Judgement:
    scope = Scope.of(result.scenario)
    by_invariants = result.scenario.by_invariants
    observed = [] if result.observer is None else result.observer.violations
    reported = {(problem.kind, problem.cause) for verdict in result.standard_verdicts for problem in verdict.violations}
    findings = [Finding.violation(problem) for problem in observed if (problem.kind, problem.cause) not in reported]
    convergence = next(verdict for verdict in result.standard_verdicts if verdict.always)  # the first of `CHECKS`
    for verdict in result.standard_verdicts:
        if verdict is not convergence and not (by_invariants and verdict.name == TimelineCheck.name):
            findings += _verdict_findings(verdict, result)
    findings = [finding for finding in findings if finding.problem.kind not in scope.waived]
    if not observed:  # otherwise the run was stopped before the swarm could recover
        findings += _without_waived(_end_findings(convergence, result), convergence, scope)
        findings += _stopped_early(result) if by_invariants and result.scenario.stops_early else ()
    expected = _expected_kinds(convergence, result)
    findings = [
        f._replace(name=EXPECTED) if f.outcome is Outcome.VIOLATION and f.name in expected else f for f in findings
    ]
    if not any(finding.outcome is Outcome.VIOLATION for finding in findings):
        findings += map(Finding.violation, result.compared())
    return Judgement.of(attribute_findings(findings, result), scope.disabled if by_invariants else ())


def _without_waived(findings: Iterator[Finding], convergence: Verdict, scope: Scope) -> Iterator[Finding]:
    """Drop waived findings. A missing replica or node is kept as unsatisfiable, so it cannot count as recovered."""
    lacking = {NODE_DOWN, *(problem.kind for problem in (*convergence.violations, *convergence.tolerated))}
    for finding in findings:
        if finding.problem.kind not in scope.waived:
            yield finding
        elif finding.problem.kind in lacking - {slots.LATE}:
            yield Finding(finding.problem, Outcome.UNSATISFIABLE, DECLARED, "a component waives this problem")


def _expected_kinds(convergence: Verdict, result: FinishedRun) -> set[str]:
    """Return the kinds of violation that the scenario expects: those of checks that passed without being waived."""
    is_waived = any(expectation.waived for expectation in result.scenario.expect)
    passed = [v for v in result.standard_verdicts if v.state is PASS and not (v is convergence and is_waived)]
    return {problem.kind for verdict in passed for problem in verdict.violations}


def _verdict_findings(verdict: Verdict, result: FinishedRun) -> Iterator[Finding]:
    if verdict.state is UNKNOWN:
        problem = violation("undecided", "{check}: {seen}", check=verdict.name, seen=verdict.seen, at=result.ended_at)
        yield Finding(problem, Outcome.NOT_JUDGED, "undecided", "a check or expectation is UNKNOWN")
        return
    # If a scenario expects a violation and there is none, the scenario fails, but nothing is wrong with the swarm.
    problems = (problem for problem in verdict.violations if problem.kind != "expected-violation-missing")
    yield from (Finding.violation(_with_location(problem, result)) for problem in problems)


def _stopped_early(result: FinishedRun) -> Iterator[Finding]:
    """Yield the entries that did not fire because `stop_at` ended the run. Invariants allow any other reason."""
    problems = (problem for verdict in result.standard_verdicts for problem in verdict.violations)
    for problem in problems:
        if problem.kind == "entry-not-fired" and problem.at == result.ended_at:
            yield Finding(problem, Outcome.NOT_JUDGED, STOPPED_EARLY, "the run was stopped before its timeline ended")


def _with_location(problem: Violation, result: FinishedRun) -> Violation:
    """Fill in the service, slot and node from the causing event, for checks that report only the event."""
    if not problem.cause or problem.service or problem.node:
        return problem
    event = result.trace[problem.cause].event
    if isinstance(event, TaskChanged):
        return replace(problem, service=event.service, slot=event.slot or event.node, node=event.node, task=event.task)
    return replace(problem, service=getattr(event, "service", ""), node=getattr(event, "node", ""))


def _end_findings(convergence: Verdict, result: FinishedRun) -> Iterator[Finding]:
    """Classify the problems at the end of the run and, with `checks: invariants`, those before its last command."""
    by_invariants = result.scenario.by_invariants
    has_leader = result.cluster.leader() is not None
    absent = list(absent_nodes(result.cluster)) if has_leader else []
    if convergence.state is PASS and not (convergence.violations or convergence.tolerated or by_invariants or absent):
        return
    end = RunSnapshot(result)
    healed = by_invariants and is_healed(end)
    early = None if healed else _too_early(end)
    excuse = _why_not_judged(convergence, end, healed)
    yield from (_classify(problem, end, excuse) for problem in convergence.violations)
    # Without `checks: invariants`, a tolerated problem fails the run only if a component may have caused it.
    is_required = by_invariants or bool(swarm_components(result.scenario))
    for problem in convergence.tolerated:
        too_early = None if problem.kind == slots.LEFT_EMPTY else early  # an empty slot is final
        yield _classify(problem, end, too_early if is_required else _NOT_REQUIRED)
    if convergence.state is UNKNOWN and not convergence.violations and early is not None:
        yield Finding(violation("undecided", "{seen}", seen=convergence.seen), Outcome.NOT_JUDGED, *early)
    for problem in (*absent, *(check_failed_updates(end) if has_leader else ())):
        if by_invariants or not _is_cut_off(problem, end):
            yield _classify(problem, end, early or (None if is_required else _NOT_REQUIRED))
    if by_invariants and has_leader:
        yield from (_classify(problem, end, early) for problem in end_problems(end))
        # If the last command is an operator's fix for a limitation, the swarm has recovered. If it is only the probe (a
        # service created to test the swarm), the fix was an accident and the limitation still counts.
        is_probed = any(creates_probe(recorded, result) for recorded in end.events(StepSent))
        counted = (Outcome.VIOLATION, Outcome.LIMITATION) if is_probed else (Outcome.VIOLATION,)
        earlier = (_classify(problem, paused, None) for problem, paused in problems_at_pause(result))
        yield from (finding for finding in earlier if finding.outcome in counted)


def _is_cut_off(problem: Violation, end: RunSnapshot) -> bool:
    """Return whether the problem's node is DOWN because a fault keeps it from the swarm until the end."""
    host = end.host(problem)
    if problem.kind != NODE_DOWN or host is None or host.has_given_up:
        return False
    faults = (fault for fault in end.lasting_faults if not fault.off and fault.kind not in HARMLESS_FAULTS)
    return any(problem.node in (*fault.nodes, *fault.peers) for fault in faults)


def _why_not_judged(convergence: Verdict, end: RunSnapshot, healed: bool) -> NotJudgedReason | None:
    """Return the reason why an unexplained convergence problem is not a violation, or None if it is one."""
    if convergence.state is PASS and any(expectation.waived for expectation in end.result.scenario.expect):
        return "waived", "the scenario waives convergence"
    if convergence.state is UNKNOWN:
        return "ended-too-early", "the run ended before the convergence bound"
    lasting = [fault for fault in end.lasting_faults if not fault.off]
    return _too_early(end) if end.result.scenario.by_invariants and lasting and not healed else None


def _too_early(end: RunSnapshot) -> NotJudgedReason:
    if end.lasting_faults:
        return "fault-not-over", f"`{end.lasting_faults[0].entry}` lasts until the end of the run"
    return (
        "ended-too-early",
        f"the run ended {format_seconds(end.at - end.last_disturbance)} after the last disturbance",
    )


def _classify(problem: Violation, now: RunSnapshot, excuse: NotJudgedReason | None) -> Finding:
    for reason in REASONS:
        if reason.applies(problem, now):
            return Finding(problem, Outcome.UNSATISFIABLE, reason.name, reason.summary)
    for limitation in LIMITATIONS:
        if limitation.applies(problem, now):
            return Finding(problem, Outcome.LIMITATION, limitation.name, limitation.summary)
    excuse = _in_progress(problem, now) or excuse
    if excuse is not None:
        return Finding(problem, Outcome.NOT_JUDGED, *excuse)
    if free := free_nodes(problem, now):
        template, facts = problem.template + ", though it fits {free}", {**problem.facts, "free": free[0]}
        problem = replace(problem, template=template, facts=facts)
    elif withheld := withheld_node(problem, now):
        template = problem.template + "; it would fit {free} if the component had not changed that node"
        decision = f"at {withheld[1] / 1e6:.3f} s it changed {withheld[0]}"
        problem = replace(problem, template=template, facts={**problem.facts, "free": withheld[0]}, decision=decision)
    return Finding.violation(problem)


def _in_progress(problem: Violation, now: RunSnapshot) -> NotJudgedReason | None:
    """Return a reason not to judge the problem if its slot was still making progress when the run ended."""
    if not now.had_swarm:
        return "no-swarm", "no host has run `docker swarm init`"
    if is_being_moved(problem, now):
        return "task-being-moved", "a component had just moved the task when the run ended"
    task, spec = now.task(problem), now.spec(problem)
    if problem.kind != slots.NOT_RUNNING or task is None or spec is None:
        return None
    if (withheld := withheld_node(problem, now)) and now.at - withheld[1] <= MAX_COMPONENT_WAIT:
        return "node-withheld", "a component closed the node that the task needs, less than six minutes before the end"
    age = now.at - problem.at
    if task.job_iteration is not None and task.state is TaskState.RUNNING and age <= spec.run_time + TRANSITION_TIME:
        return "job-running", "the job was still running when the run ended"
    if task.desired_state is TaskState.READY and age <= max(spec.restart_delay, scheduled_delay(problem, now)):
        return "restart-delay", "the restart delay was not over when the run ended"
    old = (e for e in now.watch.services[problem.service].unconfirmed_stops.values() if e.name == task.name)
    if task.desired_state is TaskState.READY and now.at - task.created_at <= OLD_TASK_TIMEOUT and any(old):
        return "old-task-timeout", "the task was still waiting for its predecessor, which takes up to a minute"
    return None
