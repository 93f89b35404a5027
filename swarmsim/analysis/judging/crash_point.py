"""Explains the failures of a run with a crash point that say nothing against the user's logic (docs/crash-points.md).

The interrupted run and the undisturbed run can part ways for a reason that no component controls: SwarmKit itself
decides differently, or an entry of the timeline goes differently. Whatever differs at the end may follow from that, so
it is reported with this reason, and fails only a strict run. No reason applies if a component's own writes had begun
to differ earlier. Invariants are never excused, and the safety of Raft only for a manager that has lost its log
through the limitation `demoted-manager-rejoins`.
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import NamedTuple

from swarmsim.api.states import UPDATE_PAUSED, UpdateState
from swarmsim.api.values import Micros
from swarmsim.swarm.manager.orchestrator.custom import Orchestrator
from ..checks import PASS, UNKNOWN, Applications, Convergence, TimelineCheck, Verdict
from ..checks.expectations.evaluation import EXPECTATION
from ..checks.outcome import Finding, Outcome
from ..checks.verdict import SAME_END
from ..checks.violation import Violation
from ..history.step_function import FOREVER
from ..invariants.limitations import LIMITATIONS
from ..invariants.result import FinishedRun
from ..invariants.scope import swarm_components
from .effects import DRAINED, STOPPED_TASK
from .end_state import EXISTS, UPDATE, EndState, Write
from .same_end import (
    ANY_NODE,
    DIFFERENT_END,
    UNSETTLED,
    by_components,
    entry_results,
    interrupted_after,
    placement_of,
    written_by_components,
)

#: What unmodified SwarmKit does differently after an interruption: the name, the reason, and SwarmKit's source.
BY_DESIGN = {
    "update-sees-other-failures": (
        "an update counts a new task that it loses with a node as failed, and a new leader forgets the tasks to watch",
        "`Run` in manager/orchestrator/update/updater.go; the forgetting was observed on Docker Engine 20.10.24",
    ),
    "node-joins-twice": (
        "a node that gets no answer while it joins asks again, and gets a new ID",
        "`issueNodeCertificate` in ca/server.go",
    ),
    "tasks-placed-elsewhere": (
        "a new leader places tasks on the nodes that have registered with it so far, and never moves them back",
        "`markNodesUnknown` in manager/dispatcher/dispatcher.go",
    ),
}
OTHER_TIMELINE = "timeline-differs"
_FAILED_UPDATE = (*UPDATE_PAUSED, UpdateState.ROLLBACK_STARTED)
#: The checks whose failure can follow from such a reason, in addition to the expectations.
_EXCUSABLE = (SAME_END, Convergence.name, Applications.name, TimelineCheck.name)


class Parting(NamedTuple):
    """A reason why the two runs part ways, and up to which time each of them was not affected by it."""

    outcome: Outcome
    name: str
    reason: str
    ours_until: Micros
    theirs_until: Micros


def explain_differences(findings: Sequence[Finding], run: FinishedRun) -> list[Finding]:
    """Give each violation that is not the user's the outcome "SwarmKit limitation" or "not judged"."""
    if all(finding.outcome is not Outcome.VIOLATION for finding in findings):
        return list(findings)
    excusable = (verdict for verdict in run.standard_verdicts if verdict.expectation or verdict.name in _EXCUSABLE)
    problems = {(problem.kind, problem.message) for verdict in excusable for problem in verdict.violations}
    rejoined = {name for name, host in run.cluster.hosts.items() if host.may_lose_log}
    parting = _first_parting(run, findings)
    limitations = [f for f in (*findings, *run.undisturbed.findings) if f.outcome is Outcome.LIMITATION]
    explained = []
    for finding in findings:
        problem = finding.problem
        of_service = [other for other in limitations if other.problem.service == problem.service != ""]
        if finding.outcome is Outcome.VIOLATION and problem.node in rejoined and not problem.service:
            known = next(limitation for limitation in LIMITATIONS if limitation.name == "demoted-manager-rejoins")
            explained.append(Finding(problem, Outcome.LIMITATION, known.name, known.summary, known.advice))
        elif finding.outcome is not Outcome.VIOLATION or (problem.kind, problem.message) not in problems:
            explained.append(finding)
        elif parting is not None:
            explained.append(Finding(problem, parting.outcome, parting.name, parting.reason))
        elif of_service and problem.signature == f"{DIFFERENT_END}/update":
            explained.append(of_service[0]._replace(problem=problem))
        elif _is_about_swarmkits_placement(problem, run) or _may_depend_on_placement(problem, run):
            explained.append(Finding(problem, Outcome.LIMITATION, *_by_design("tasks-placed-elsewhere")))
        else:
            explained.append(finding)
    return explained


def _by_design(name: str) -> tuple[str, str]:
    reason, _ = BY_DESIGN[name]
    return name, reason


def _may_depend_on_placement(problem: Violation, run: FinishedRun) -> bool:
    """Return whether the logic may have moved fewer tasks because the new leader has placed some elsewhere.

    That does not apply if the interruption follows its own change of a service, which may have ended its work.
    """
    if run.program or problem.signature != f"{DIFFERENT_END}/effect":
        return False
    if problem.facts["fact"].path[1] not in (STOPPED_TASK, DRAINED):
        return False
    at = interrupted_after(run)
    if any(write.at == at and write.fact.subject == "service" for write in by_components(run.end_state.writes, run)):
        return False
    return bool(placement_of(run) - run.undisturbed.placement)


def _is_about_swarmkits_placement(problem: Violation, run: FinishedRun) -> bool:
    """Return whether the expectation says where tasks run or how many of them wait, and only SwarmKit decides that."""
    if problem.kind != EXPECTATION:
        return False
    e = next(e for e in run.scenario.expect if e.text == problem.facts["wanted"])
    is_about_places = e.nodes or e.per or (e.subject, e.property) in (("node", "running"), ("service", "pending"))
    if not is_about_places or run.scenario.without:
        return False
    written = written_by_components(run) | run.undisturbed.written
    has_written = bool(written & {ANY_NODE, e.target} if e.subject == "service" else written)
    return not has_written and all(issubclass(kind, Orchestrator) for kind in swarm_components(run.scenario))


def _first_parting(run: FinishedRun, findings: Sequence[Finding]) -> Parting | None:
    """Return the earliest reason that does not follow from a component's missing or extra write."""
    ours, theirs = run.end_state, run.undisturbed.state
    extra, lost = ours.own_writes(theirs), theirs.own_writes(ours)
    differing = {finding.problem.facts["fact"] for finding in findings if finding.problem.kind == DIFFERENT_END}
    partings = [*_other_entries(run)]
    for write, name in _swarmkits_decisions(extra):
        since = _last_common_command(theirs, lost, write)
        partings.append(Parting(Outcome.LIMITATION, *_by_design(name), write.at, since))
    for write, name in _swarmkits_decisions(lost):
        since = _last_common_command(ours, extra, write)
        partings.append(Parting(Outcome.LIMITATION, *_by_design(name), since, write.at))
    for parting in sorted(partings, key=lambda parting: parting.theirs_until):
        earlier = [write for write in extra if write.at < parting.ours_until]
        earlier += [write for write in lost if write.at < parting.theirs_until]
        # A component may keep its progress in labels, with values that differ from run to run.
        if all(write.fact.is_label and write.fact not in differing for write in by_components(earlier, run)):
            return parting
    return None


def _swarmkits_decisions(writes: list[Write]) -> Iterator[tuple[Write, str]]:
    """Yield the writes with which SwarmKit gives up an update or adds a node, each with its key in `BY_DESIGN`."""
    for write in writes:
        if write.writer == "orchestrator" and write.fact.path == UPDATE and write.value in _FAILED_UPDATE:
            yield write, "update-sees-other-failures"
        elif write.writer == "ca" and write.fact.path == EXISTS and "~" in write.fact.name:
            yield write, "node-joins-twice"


def _last_common_command(state: EndState, own: list[Write], decision: Write) -> Micros:
    """Return when the run that lacks the decision last got the same order about its object as the other run."""
    commands = (w for w in state.main_writes() if w.fact[:2] == decision.fact[:2] and w.writer != "orchestrator")
    return max((write.at for write in commands if write not in own), default=0)


def _other_entries(run: FinishedRun) -> Iterator[Parting]:
    """Yield the entries that did not fire, hit other targets or got another answer than in the undisturbed run."""
    results = entry_results(run)
    for label, theirs in run.undisturbed.entries.items():
        ours = results.get(label)
        if ours is None:
            reason = f"`{label}` did not fire"
        elif ours.target != theirs.target:
            reason = f"`{label}` hit {ours.target} instead of {theirs.target}"
        elif ours.is_refused != theirs.is_refused:
            reason = f"`{label}` was {'refused' if ours.is_refused else 'accepted'}, unlike in the undisturbed run"
        else:
            continue
        yield Parting(Outcome.NOT_JUDGED, OTHER_TIMELINE, reason, ours.at if ours else FOREVER, theirs.at)


def with_caveats(verdicts: list[Verdict], run: FinishedRun) -> list[Verdict]:
    """Let each verdict pass with a caveat if all its violations have such a reason, or are known limitations."""
    findings = {(finding.problem.kind, finding.problem.message): finding for finding in run.judgement.findings}
    results = []
    for verdict in verdicts:
        own = [findings.get((problem.kind, problem.message)) for problem in verdict.violations]
        reasons = [f for f in own if f is not None and (f.outcome is Outcome.LIMITATION or f.name == OTHER_TIMELINE)]
        if not verdict.passed and reasons and len(reasons) == len(own):
            kind = "SwarmKit limitation" if reasons[0].outcome is Outcome.LIMITATION else "not judged"
            verdict = passed_with_caveat(
                verdict, reasons[0].name, f"{verdict.seen} ({kind} `{reasons[0].name}`: {reasons[0].reason})"
            )
        elif not verdict.passed and (verdict.name == TimelineCheck.name or verdict.violates):
            verdict = passed_with_caveat(verdict, OTHER_TIMELINE, f"the run went differently: {verdict.seen}")
        elif verdict.state is UNKNOWN and verdict.name == Convergence.name and run.undisturbed.unsettled:
            verdict = passed_with_caveat(
                verdict, UNSETTLED, "convergence is undecided, because the run never comes to rest"
            )
        results.append(verdict)
    return results


def passed_with_caveat(verdict: Verdict, kind: str, caveat: str) -> Verdict:
    return replace(
        verdict, state=PASS, seen=caveat, caveat=caveat, caveat_kind=kind, details=(), broken=(), explanation=None
    )
