"""Decides which of the outages that would end with their fault only warn (docs/survive.md#errors-and-warnings).

Those rest on a guess or on a deliberate trade-off. Any other lasting harm fails, as `harms.py` has marked it.
"""

from collections.abc import Sequence

from swarmsim.advice.findings.kinds import Trait, has_trait
from swarmsim.api.findings import Category, Cause
from swarmsim.api.specs import FailureAction
from swarmsim.scenario.loader import Scenario
from swarmsim.scenario.survival.failure_cases import FailureGroup, FailureKind, kind_of
from swarmsim.scenario.workload.facts import ServiceFacts, doubt_about_nodes
from .trial import ServiceProblem

_CHOSEN = "The constraint is taken to be deliberate. To fail for every finding, add --fail-on all."
_BY_HAND = "Rolling back by hand is taken to be deliberate. To fail for every finding, add --fail-on all."
_KIND_OF_RELEASE = "A release may never fail in this way. To fail for every finding, add --fail-on all."


def with_doubts(
    problems: Sequence[ServiceProblem], scenario: Scenario, failure: str, has_limit: bool
) -> list[ServiceProblem]:
    """Return the problems with their doubts. A stack that does not come up, or breaks `--within`, has none."""
    if has_limit or not failure:
        return list(problems)
    judged = [p._replace(doubt=_doubt(p, scenario, failure)) if _is_open(p) else p for p in problems]
    for _ in judged:  # each pass follows one more dependency
        inherited = [_inheriting(problem, judged, scenario) for problem in judged]
        if inherited == judged:
            break
        judged = inherited
    return judged


def _is_open(problem: ServiceProblem) -> bool:
    return problem.is_error and not problem.is_harm


def _doubt(problem: ServiceProblem, scenario: Scenario, failure: str) -> str:
    assert problem.severe, f"{problem.key} only warns anyway"
    if problem.cause in (Cause.NO_ROLLBACK, Cause.SHORT_MONITOR):
        update = scenario.services[problem.service].update
        return _KIND_OF_RELEASE if update and update.failure_action is FailureAction.ROLLBACK else _BY_HAND
    if problem.cause in (Cause.PINNED, Cause.ONE_NODE):
        return _about_constraint(problem.cause, ServiceFacts(scenario, problem.service))
    if has_trait(problem.cause, Trait.LACK_OF_NODES):
        return _about_room(problem.cause, ServiceFacts(scenario, problem.service), kind_of(failure))
    return ""


def _about_constraint(cause: Cause, facts: ServiceFacts) -> str:
    has_own_node = cause is Cause.PINNED and not facts.seems_to_share_its_data
    if has_own_node or not facts.option_for_nodes:
        return _CHOSEN
    return doubt_about_nodes(facts.option_for_nodes)


def _about_room(cause: Cause, facts: ServiceFacts, kind: FailureKind) -> str:
    is_planned = kind.group in (FailureGroup.UPDATE, FailureGroup.RELEASE)
    if facts.replicas is None or (cause is Cause.CLUSTER_DOWN and is_planned):
        return ""  # this happens on any nodes
    return doubt_about_nodes(facts.option_for_nodes) if facts.option_for_nodes else ""


def _inheriting(problem: ServiceProblem, problems: Sequence[ServiceProblem], scenario: Scenario) -> ServiceProblem:
    """A service that is down with one that it needs is no more of an error than that one."""
    if problem.cause not in (Cause.DEPENDENCY, Cause.CRASH_LOOP) or not _is_open(problem):
        return problem
    needs = dict(scenario.services[problem.service].task.container.behaviour.needs)
    roots = [p for p in problems if p.service in needs and p.severe and p.cause.category is not Category.DATA]
    if roots and all(root.doubt for root in roots):
        return problem._replace(doubt=roots[0].doubt)
    return problem
