"""Plans the deploy that leads from the running stack to the fixed one, and finds the fixes that make it unsafe.

The failure cases test a stack that was deployed with the fixes from the start. They cannot show that getting there
restarts a database without a volume, or all members of a cluster at once.
"""

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import NamedTuple

from swarmsim.advice.findings.finding import Cost, Finding, Fix
from swarmsim.advice.harm import cost_of, is_harm, judged, restart_of
from swarmsim.advice.plan.changes import Action
from swarmsim.advice.plan.comparison import Options
from swarmsim.advice.plan.findings import all_findings
from swarmsim.advice.plan.planner import Plan
from swarmsim.advice.plan.report import describe
from swarmsim.advice.plan.running import from_files
from swarmsim.api.specs import UpdateOrder
from swarmsim.scenario.loader import Scenario
from swarmsim.text import join_and
from .fixes import Candidate
from .fixes.fix import QUIET_KEYS
from .remedies import Remedy


def plan_deploy(original: Scenario, fixed: Scenario, seeds: Sequence[int]) -> Plan:
    running = from_files(original.stack, original.file, {})
    return Plan(running, fixed, Options(resolve_image="never", seeds=seeds, jobs=1))


def merge_effects(plan: Plan) -> dict[str, list[str]]:
    """Return the keys of each service that change in the plan of an override which merely names every service.

    When Docker merges a service, it sorts its volumes, and keeps only one of the ports that have no published number.
    """
    changes = plan.requested.items()
    return {name: [".".join(d.key) for d in change.differences] for name, change in changes if change.differences}


def changes_tasks(fix: Candidate, merged: Mapping[str, Sequence[str]]) -> bool:
    """Return whether deploying the fix can start or stop a task. Docker ignores a change to a network that exists."""
    paths = [path for path, _ in fix.diff_settings if path[0] == "services"]
    return any((fix.is_written and fix.service in merged) or set(path).isdisjoint(QUIET_KEYS) for path in paths)


class Unsafe(NamedTuple):
    fix: Candidate
    condition: str  # what the user must confirm
    is_due_to_merge: bool  # the harm comes from the override file, and not from the change
    costs: tuple[Cost, ...] = ()  # those of the change itself


def unsafe_fixes(plan: Plan, fixes: Sequence[Candidate], merged: Mapping[str, Sequence[str]]) -> Iterator[Unsafe]:
    """Yield the fixes to leave out. Plan again afterwards, until none is left."""
    candidates = [fix for fix in fixes if changes_tasks(fix, merged)]
    for fix in (fix for fix in candidates if fix.is_written and "ports" in merged.get(fix.service, ())):
        condition = "you change the stack file itself, because Docker alters this service's ports in any override"
        yield Unsafe(fix, condition, is_due_to_merge=True)
    for finding in filter(is_harm, all_findings(plan)):
        own = [fix for fix in candidates if plan.short_name(fix.service) in finding.services]
        restarting = [fix for fix in own if fix.restarts]
        blamed = restarting or own
        if not blamed and finding.level == "error":
            blamed = candidates
        for fix in blamed:
            is_merge = not restarting and fix.is_written and fix.service in merged
            yield Unsafe(fix, _condition(finding, is_merge), is_merge, () if is_merge else (cost_of(finding),))


def _condition(finding: Finding, is_merge: bool) -> str:
    if is_merge:
        return f"you change the stack file itself, because any override restarts it, and then {finding.message}"
    if finding.code == "cluster-down" and len(finding.services) > 1:
        return "you change one member per deploy"
    return "you can accept or avoid this cost"


def with_costs(fix: Fix, remedies: Sequence[Remedy], scenario: Scenario, hide: Callable[[str], str]) -> Fix:
    """Judge a fix that stands for these remedies. One that has been measured has passed the plan of its deploy."""
    restarts = []
    for remedy in remedies:
        for service in dict.fromkeys(each.service for each in remedy.fixes if each.restarts_its_service):
            restart = restart_of(scenario, service)._replace(is_planned=bool(remedy.after))
            if any(each.starts_first and each.service == service for each in remedy.fixes):
                restart = restart._replace(pace=replace(restart.pace, order=UpdateOrder.START_FIRST))
            restarts.append(restart)
    return judged(fix, restarts, [cost for remedy in remedies for each in remedy.fixes for cost in each.costs], hide)


def describe_deploy(plan: Plan) -> str:
    """Say which services the deploy restarts, and for how long."""
    names = sorted(plan.with_action(Action.REPLACED), key=lambda name: plan.impact(name).rank, reverse=True)
    effects = [f"{plan.short_name(name)} ({describe(plan.impact(name)) or 'without downtime'})" for name in names]
    restarts = f"Deploying it restarts {join_and(effects, 8) or 'no container'}."
    return f"{restarts} A service whose image tag has moved restarts too."
