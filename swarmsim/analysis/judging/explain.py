"""Decides what each violation of a run means. The package's docstring lists the waivers that checks apply earlier.

A violation is *unsatisfiable* if the service asks for the impossible, and a *limitation* if a real swarm would have it
too. It is *not judged* if the run was too short to tell. Otherwise it remains a *violation*. A user's component can
*waive* kinds of violation, and a user's command that reports failure after a generated fault is *excused*.
"""

from collections.abc import Iterable, Iterator
from dataclasses import replace

from swarmsim.api.states import TaskState
from ..checks import Verdict
from ..checks.convergence import slots
from ..checks.convergence.limits import MAX_COMPONENT_WAIT
from ..checks.expectations.evaluation import EXPECTATION
from ..checks.outcome import EXPECTED, Finding, Judgement, Outcome
from ..checks.verdict import HARM
from ..checks.violation import Violation
from ..history.endings import exits_as_meant
from ..invariants.end_conditions import NODE_DOWN
from ..invariants.interference import NODE_LEFT_UNAVAILABLE, is_being_moved, withheld_node
from ..invariants.pins import is_excused_by_pin
from ..invariants.result import FinishedRun
from ..invariants.scope import Scope
from ..invariants.snapshot import RECOVERY_TIME, TRANSITION_TIME, RunSnapshot
from ..invariants.time_limits import OLD_TASK_TIMEOUT, TIME_MARGIN
from ..invariants.unsatisfiable import DECLARED, REASONS, free_nodes, has_attempts_left, scheduled_delay
from .collect import STOPPED_EARLY, Candidate, NotJudged, collect_violations, convergence_verdict
from .harm import as_violation, find_harm


def explain_each(result: FinishedRun) -> list[Finding]:
    """Return the run's violations, each with the explanation that this run alone gives."""
    scope = Scope.of(result.scenario)
    expected = _expected_kinds(result)
    findings = []
    pinned = _pinned_kinds(result)
    for candidate in collect_violations(result):
        if candidate.violation.kind in pinned:
            continue
        finding = _classify(candidate)
        if finding.outcome not in candidate.counts_if:
            continue
        if finding.problem.kind in scope.waived and finding.name != STOPPED_EARLY:
            # A waived problem is dropped, unless a replica or a node is missing. Such a run must not count as
            # recovered, so it gets the outcome "unsatisfiable".
            if finding.problem.kind in _shortfall_kinds(result):
                reason = "a component waives this problem"
                findings.append(Finding(finding.problem, Outcome.UNSATISFIABLE, DECLARED, reason))
        elif finding.outcome is Outcome.VIOLATION and finding.name in expected:
            findings.append(finding._replace(name=EXPECTED))
        else:
            findings.append(finding)
    # With invariants, a run fails only by its violations, so a failed expectation must remain one.
    return findings if result.scenario.by_invariants else [_with_reason_of_service(f, findings) for f in findings]


def _with_reason_of_service(finding: Finding, findings: list[Finding]) -> Finding:
    """Explain an expectation that failed for missing replicas, if all the problems of its service are explained."""
    problem = finding.problem
    if problem.kind != EXPECTATION or not problem.facts.get("lacks_replicas"):
        return finding
    own = [
        other for other in findings if other.problem.service == problem.service and other.problem.kind != EXPECTATION
    ]
    if not own or any(other.outcome not in (Outcome.UNSATISFIABLE, Outcome.LIMITATION) for other in own):
        return finding
    if any(other.outcome is Outcome.NOT_JUDGED for other in findings):
        return finding  # that would become the outcome, although the expectation was judged
    return own[0]._replace(problem=problem)


def explain(result: FinishedRun) -> Judgement:
    """Return the run's violations with their explanations, including those that need unmodified SwarmKit."""
    findings = [finding for finding in explain_each(result) if not _is_clean_exit(finding, result)]
    # `checks: compare` runs the scenario again with unmodified SwarmKit. That is slow, so a violation skips it.
    if not any(finding.outcome is Outcome.VIOLATION for finding in findings):
        findings += map(Finding.violation, result.compared())
    if result.scenario.components:
        from .attribution import attribute_findings
        from .evidence import Evidence

        findings = attribute_findings(findings, result, Evidence(result, explain_each))
    if result.has_crash_point:
        from .crash_point import explain_differences

        findings = explain_differences(findings, result)
    if not (result.why_skipped or HARM in result.excused):
        # The other findings explain outages, but not what has happened to data.
        harms = [harm for harm in find_harm(result) if not harm.doubt and (harm.kind.is_about_data or not findings)]
        findings += [Finding.violation(as_violation(harm)) for harm in harms]
    disabled = Scope.of(result.scenario).disabled if result.scenario.by_invariants else ()
    judgement = Judgement.of(findings, disabled)
    return Judgement.of(_with_excuses(judgement.findings, result), disabled) if result.excused else judgement


def _is_clean_exit(finding: Finding, result: FinishedRun) -> bool:
    """Return whether a container is missing only because a one-off or periodic task has exited with 0, as meant."""
    history, name = result.history, finding.problem.service
    if result.scenario.by_invariants or finding.name not in ("keeps-exiting", "restart-policy"):
        return False
    if any(problem.service == name for verdict in result.standard_verdicts for problem in verdict.violations):
        return False
    return name in history.services.by_name and exits_as_meant(history, name)


def is_excused(verdict: Verdict, result: FinishedRun) -> bool:
    """Return whether a verdict need not pass, because the user's command reported failure after a generated fault.

    That includes all expectations, since they describe what a successful command achieves.
    """
    if verdict.passed or not result.excused:
        return False
    return verdict.name in result.excused or verdict.expectation is not None


def _with_excuses(findings: Iterable[Finding], result: FinishedRun) -> Iterator[Finding]:
    """Turn violations into "unsatisfiable", except the kinds that a verdict without an excuse reports."""
    unexcused = (verdict for verdict in result.standard_verdicts if not is_excused(verdict, result))
    unexcused_kinds = {problem.kind for verdict in unexcused for problem in verdict.violations}
    for finding in findings:
        if finding.outcome is Outcome.VIOLATION and finding.name not in unexcused_kinds:
            yield Finding(finding.problem, Outcome.UNSATISFIABLE, "reported", "the command has reported a failure")
        else:
            yield finding


def _shortfall_kinds(result: FinishedRun) -> set[str]:
    """Return the kinds of violation which mean that a replica or a node is missing at the end of this run."""
    convergence = convergence_verdict(result)
    kinds = {problem.kind for problem in (*convergence.violations, *convergence.tolerated)}
    return {NODE_DOWN, NODE_LEFT_UNAVAILABLE, *kinds} - {slots.LATE}


def _pinned_kinds(result: FinishedRun) -> set[str]:
    """Return the kinds of violation that only the checks report which a pin excuses."""
    if not result.why_skipped:
        return set()
    excused = [verdict for verdict in result.standard_verdicts if is_excused_by_pin(verdict)]
    monitored = {problem.kind for problem in result.observer.violations} if result.observer else set()
    return {problem.kind for verdict in excused for problem in (*verdict.violations, *verdict.tolerated)} - monitored


def _expected_kinds(result: FinishedRun) -> set[str]:
    """Return the kinds of violation that the scenario expects with `violates`.

    Such a check's verdict is PASS, but it keeps its violations. The same is true of `convergence: waived`, whose
    violations are not included here.
    """
    is_turned_off = any(expectation.waived for expectation in result.scenario.expect)
    turned_off = convergence_verdict(result) if is_turned_off else None
    passed = [verdict for verdict in result.standard_verdicts if verdict.passed and verdict is not turned_off]
    return {problem.kind for verdict in passed for problem in verdict.violations}


def _classify(candidate: Candidate) -> Finding:
    """Return the first explanation that applies: unsatisfiable, a limitation, or not judged."""
    from ..invariants.limitations import LIMITATIONS

    problem, run, not_judged = candidate.violation, candidate.snapshot, candidate.not_judged
    if run is not None:
        for reason in REASONS:
            if reason.applies(problem, run):
                return Finding(problem, Outcome.UNSATISFIABLE, reason.name, reason.summary, reason.advise(problem, run))
        for limitation in LIMITATIONS:
            if limitation.applies(problem, run):
                return Finding(problem, Outcome.LIMITATION, limitation.name, limitation.summary, limitation.advice)
        not_judged = _in_progress(problem, run) or not_judged
    if not_judged is not None:
        return Finding(problem, Outcome.NOT_JUDGED, not_judged.name, not_judged.summary)
    return Finding.violation(problem if run is None else _with_free_node(problem, run))


def _with_free_node(problem: Violation, run: RunSnapshot) -> Violation:
    """Add a node that could take the task to the message, if there is one."""
    if free := free_nodes(problem, run):
        template = problem.template + ", though it fits {free}"
        return replace(problem, template=template, facts={**problem.facts, "free": free[0]})
    if withheld := withheld_node(problem, run):
        node, _ = withheld
        template = problem.template + "; it would fit {withheld} if the component had not changed that node"
        return replace(problem, template=template, facts={**problem.facts, "withheld": node})
    return problem


def _in_progress(problem: Violation, run: RunSnapshot) -> NotJudged | None:
    """Return a reason not to judge the problem: the swarm had not begun, or the slot was still making progress."""
    if not run.had_swarm:
        return NotJudged("no-swarm", "no host has run `docker swarm init`")
    if is_being_moved(problem, run):
        return NotJudged("task-being-moved", "a component had just moved the task when the run ended")
    task, spec = run.task(problem), run.spec(problem)
    if problem.kind != slots.NOT_RUNNING or task is None or spec is None:
        return None
    if withheld := withheld_node(problem, run):
        _, changed_at = withheld
        if run.at - changed_at <= MAX_COMPONENT_WAIT:
            summary = "a component closed the node that the task needs, less than six minutes before the end"
            return NotJudged("node-withheld", summary)
    if has_attempts_left(problem, run):
        return NotJudged("failed-attempts", "the scheduler avoids a node only after five failures, and had seen fewer")
    age = run.at - problem.at  # the time since the slot last changed
    if task.job_iteration is not None and task.state is TaskState.RUNNING and age <= spec.run_time + TRANSITION_TIME:
        return NotJudged("job-running", "the job was still running when the run ended")
    if task.desired_state is TaskState.READY and age <= max(spec.restart_delay, scheduled_delay(problem, run)):
        if _keeps_being_rejected(problem, run):
            return None  # such a slot is always in a restart delay, so a longer run would not help
        return NotJudged("restart-delay", "the restart delay was not over when the run ended")
    is_starting = task.desired_state > TaskState.READY and task.state in (TaskState.READY, TaskState.STARTING)
    if is_starting and scheduled_delay(problem, run) > spec.restart_delay and age <= spec.start_time + TIME_MARGIN:
        return NotJudged("restart-delay", "the component's restart delay had just ended when the run did")
    predecessors = (e for e in run.watch.services[problem.service].unconfirmed_stops.values() if e.name == task.name)
    if task.desired_state is TaskState.READY and run.at - task.created_at <= OLD_TASK_TIMEOUT and any(predecessors):
        summary = "the task was still waiting for its predecessor, which takes up to a minute"
        return NotJudged("old-task-timeout", summary)
    return None


def _keeps_being_rejected(problem: Violation, run: RunSnapshot) -> bool:
    """Return whether three or more of the slot's tasks were rejected although the swarm had had time to recover."""
    undisturbed = (r.event for r in run.task_changes(problem) if r.at > run.last_disturbance + RECOVERY_TIME)
    rejected = {e.task for e in undisturbed if e.now is TaskState.REJECTED and e.was is not TaskState.REJECTED}
    return len(rejected) >= 3
