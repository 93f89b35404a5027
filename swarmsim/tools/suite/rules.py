"""Names the rule that a failed run broke, and the part of the swarm that must keep it.

A run's rule is the first invariant that it broke. Failed expectations and a lack of convergence are only symptoms. If
no invariant broke, a file of the regression suite names its own rule and folder, unless a user's component is to blame,
or the trouble began with a wrong answer to a command, which is the API's fault.
"""

from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

from swarmsim.analysis.checks import RaftSafety
from swarmsim.analysis.checks.expectations.evaluation import EXPECTATION
from swarmsim.analysis.checks.outcome import EXPECTED, Outcome
from swarmsim.analysis.checks.violation import Violation
from swarmsim.analysis.history.step_function import period_at
from swarmsim.components.loader import base_of, name_of

if TYPE_CHECKING:
    from swarmsim.runner.result import Result

#: The kinds of violation of each part of the swarm. A part depends mostly on those before it.
KINDS_BY_PART = {
    "raft": """leader-without-majority leader-commits-nothing vote-against-leader no-pre-vote campaign-during-change
        split-votes member-behind log-differs-from-store changes-beyond-log stores-differ""",
    "roles": "worker-runs-manager promotion-hangs removal-breaks-quorum",
    "api": "wrong-error-code unknown-network-accepted spec-version-reused",
    "dispatcher": """healthy-node-down node-down-too-soon heartbeat-period-ignored dead-node-not-down session-lost
        session-outlives-manager task-not-orphaned task-not-delivered secret-missing config-missing""",
    "agent": "agent-too-slow started-too-soon wrong-task-status running-without-container task-not-stopped",
    "gossip": "",
    "allocator": """allocated-twice port-not-given wrong-vxlan-id vxlan-id-reused task-lacks-network task-not-allocated
        wrong-ports virtual-ip-leaked address-leaked address-not-recorded port-leaked port-not-recorded
        allocation-changed node-address-leaked subnet-leaked""",
    "scheduler": """task-not-scheduled wrong-node-record capacity-unused placed-on-failing-node placed-on-full-node
        placed-on-unsuitable-node placed-on-crowded-node placed-without-debounce wrong-node-count pending-without-reason
        outdated-task-pending placed-without-volume unusable-volume volume-not-published volume-taken-away
        volume-not-released""",
    "orchestrator": """too-many-restarts restart-refused restart-against-policy restart-too-soon restart-overlaps
        started-too-late ended-task-ignored task-not-moved task-stays-on-dead-node task-on-drained-node task-not-deleted
        task-outlives-service task-outlives-node task-outlives-job-run history-too-short history-too-long
        job-starts-too-many job-too-concurrent stopped-without-reason evicted-without-reason constraints-not-enforced
        drained-volume-in-use wrong-task-scaled-down created-for-unavailable-node never-rests command-undone
        too-many-stopped stopped-under-load""",
    "updater": """update-too-fast update-too-slow start-first-ignored stop-first-ignored update-not-cancelled
        update-ignores-failure update-stopped-too-soon update-stopped-without-failure wrong-failure-action
        update-not-monitored wrong-update-status old-task-after-update update-never-ends failed-update-kept
        healthy-task-replaced""",
}
PART_OF_KIND = {kind: part for part, kinds in KINDS_BY_PART.items() for kind in kinds.split()}
SUITE_FOLDERS = tuple(KINDS_BY_PART)
#: The part that each kind of component belongs to. The others belong to the orchestrator.
_PART_OF_BASE = {"Placement": "scheduler", "Updater": "updater", "Dispatcher": "dispatcher", "RawNode": "raft"}
ACCEPTED = "step-accepted"
WRONG_ANSWERS = (ACCEPTED, "step-refused", "step-refused-differently")


class Rule(NamedTuple):
    """A rule that a run broke."""

    kind: str  # the kind of violation, or the name of a file of the suite
    part: str
    text: str  # one sentence
    is_invariant: bool = True
    component: str = ""  # the user's component that is blamed
    is_symptom: bool = False  # with a `component`: only an expectation failed


def broken_invariant(result: Result) -> Rule | None:
    """Return the first invariant that the run broke, unless the scenario expects that or something explains it."""
    unexpected = (f for f in result.judgement.findings if f.outcome is Outcome.VIOLATION and f.name != EXPECTED)
    of_raft = {p.kind for verdict in result.verdicts if verdict.name == RaftSafety.name for p in verdict.violations}
    problems = [f.problem for f in unexpected if f.problem.kind in PART_OF_KIND or f.problem.kind in of_raft]
    if not problems:
        return None
    from swarmsim.analysis.judging.catalog import invariant_groups

    first = min(problems, key=lambda problem: problem.at)
    if (own := own_rule(result)) and own.kind == ACCEPTED and _was_accepted_before(first, result):
        return None
    meanings = [group.kinds[first.kind] for group in invariant_groups().values() if first.kind in group.kinds]
    text = meanings[0] if len(meanings) == 1 else first.message
    if first.component:
        return Rule(first.kind, _blamed_part(first, result), _with_decision(first), component=first.component)
    service = result.history.services.by_name.get(first.service)
    if first.kind == "stopped-without-reason" and service is not None and service.is_updating(first.cause):
        return Rule(first.kind, "updater", text)
    return Rule(first.kind, PART_OF_KIND.get(first.kind, "raft"), text)


def _was_accepted_before(problem: Violation, result: Result) -> bool:
    """Return whether the API had let a command through that it should refuse, which the other parts rely on."""
    return any(other.kind == ACCEPTED and other.at < problem.at for other in result.violations)


def _blamed_part(problem: Violation, result: Result) -> str:
    kind = next(kind for kind in result.scenario.components if name_of(kind) in problem.component.split(", "))
    return _PART_OF_BASE.get(base_of(kind).__name__, "orchestrator")


def _with_decision(problem: Violation) -> str:
    return f"with {problem.component}, {problem.message}" + (f"; {problem.decision}" if problem.decision else "")


def own_rule(result: Result) -> Rule | None:
    """Return the rule that a file of the suite states. A copy of the suite can have any name."""
    scenario = result.scenario
    of_the_user = {kind.__name__ for kind in scenario.components}
    if any(verdict.state == "FAIL" and verdict.name in of_the_user for verdict in result.verdicts):
        return None  # a user's invariant says nothing about the file's rule, and has ended the run
    path = Path(scenario.file).resolve()
    if not (path.parent.name in SUITE_FOLDERS and scenario.keeps_standard_checks and scenario.question):
        return None
    rule = Rule(path.stem, path.parent.name, f"this no longer holds: {scenario.question}", is_invariant=False)
    if blamed := [problem for problem in result.violations if problem.component]:
        problem = min(blamed, key=lambda problem: (problem.kind == EXPECTATION, not problem.decision))
        rule = rule._replace(part=_blamed_part(problem, result), component=problem.component)
        if problem.kind == EXPECTATION:
            return rule._replace(text=f"with {problem.component}, {rule.text}", is_symptom=True)
        return rule._replace(kind=problem.kind, text=_with_decision(problem))
    if answer := _first_wrong_answer(result):
        part = "raft" if result.history.is_raft_only else "api"  # such a cluster's steps go straight to Raft
        return Rule(answer.kind, part, answer.message, is_invariant=False)
    return rule


def _first_wrong_answer(result: Result) -> Violation | None:
    """Return the wrong answer to a command, if nothing had failed before it and a leader was there to decide."""
    answer = next((problem for problem in result.violations if problem.kind in WRONG_ANSWERS), None)
    if answer is None or any(v.certain_at is not None and v.certain_at < answer.at for v in result.verdicts):
        return None
    return None if period_at(result.history.without_leader, answer.at - 1) else answer
