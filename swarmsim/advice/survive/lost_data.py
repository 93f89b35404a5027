"""Words the risks to data, and finds those that a trial need not show: a task that Docker may move some day."""

from collections.abc import Iterator

from swarmsim.analysis.checks.harms import HarmKind
from swarmsim.analysis.history.local_data import LeftBehind
from swarmsim.analysis.history.traffic import service_of
from swarmsim.api.findings import Cause, WorkloadRole
from swarmsim.runner.result import Result
from swarmsim.scenario.survival.failure_cases import FailureGroup, kind_of
from swarmsim.scenario.workload.data_layout import data_layout
from swarmsim.scenario.workload.data_risks import DataRisk, RiskKind, data_risks, sparing_minorities
from swarmsim.scenario.workload.facts import ServiceFacts
from swarmsim.scenario.workload.roles import roles
from swarmsim.text import join_and
from .trial import ServiceProblem


def data_problems(result: Result, failure: str) -> Iterator[ServiceProblem]:
    """That a task could have moved is reported only for an ordinary update."""
    scenario, kind = result.scenario, kind_of(failure)
    is_update = kind.group is FailureGroup.UPDATE
    restarted = dict.fromkeys(each.new.event.service for each in result.successions if kind.replaces_containers)
    layouts = {name: data_layout(scenario, name) for name in restarted}
    risks = {name: data_risks(layout, layout) for name, layout in layouts.items()}
    affected = {name: ServiceFacts(scenario, name).size for name, own in risks.items() if own and own[0].is_certain}
    for name, own in risks.items():
        if own and own[0].kind is RiskKind.ANY_NODE:
            worst = sparing_minorities(scenario, name, own, affected)[0]
            yield from_risk(ServiceFacts(scenario, name), worst, is_update)
    with_data = {harm.service for harm in result.harms if harm.kind is HarmKind.NO_DATA}
    for name, move in {service_of(move.name): move for move in reversed(result.history.data.left_behind)}.items():
        if name not in with_data and roles(scenario)[name].role is not WorkloadRole.JOB:
            yield from _files_left_behind(ServiceFacts(scenario, name), move, is_update)


def from_risk(facts: ServiceFacts, risk: DataRisk, is_update: bool) -> ServiceProblem:
    effect = "has no volume for its data" if risk.kind is RiskKind.NO_VOLUME else risk.effect
    if risk.kind.is_about_nodes:
        effect = f"{'leaves' if risk.kind is RiskKind.OTHER_NODE else 'can leave'} its data behind"
        if risk.place not in facts.local_volumes:
            effect += f" unless {risk.place} is shared"
    is_database = roles(facts.scenario)[facts.name].store == "database"
    # An update is the worst case, because it needs no failure at all.
    weight = True, is_database, risk.kind.ends_with_container, risk.kind is not RiskKind.ANY_NODE, is_update
    subject = "" if risk.kind.is_about_nodes else str(risk.kind)
    return ServiceProblem(
        Cause.EMPTY_VOLUME,
        facts.name,
        effect,
        weight,
        True,
        detail=risk.reason,
        subject=subject,
        doubt=risk.doubt,
        risk=risk,
    )


def _files_left_behind(facts: ServiceFacts, move: LeftBehind, is_update: bool) -> Iterator[ServiceProblem]:
    """Report host paths that hold no data, because another node may lack them. Docker creates a missing volume."""
    if paths := [source for source in move.sources if not source.startswith("volume ")]:
        detail = f"{move.name} moves from {move.old_node} to {move.node}, without {join_and(paths)}"
        effect = f"leaves {join_and(paths, 2)} behind"
        yield ServiceProblem(Cause.EMPTY_VOLUME, facts.name, effect, (False, is_update), detail=detail)
