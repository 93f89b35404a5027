"""Finds the data that one trial loses or leaves behind, as `workload/data_risks.py` decides."""

from collections import Counter
from collections.abc import Iterator

from swarmsim.advice.impact.services import desired_tasks
from swarmsim.analysis.history import History
from swarmsim.analysis.history.local_data import LeftBehind
from swarmsim.analysis.history.traffic import service_of
from swarmsim.api.grouping import group_by
from swarmsim.scenario.compose.findings import Cause, WorkloadRole
from swarmsim.scenario.loader import Scenario
from swarmsim.scenario.survival.failure_cases import FailureGroup, kind_of
from swarmsim.scenario.workload.data_layout import data_layout
from swarmsim.scenario.workload.data_risks import DataRisk, RiskKind, data_risks, sparing_minorities
from swarmsim.scenario.workload.facts import ServiceFacts
from swarmsim.scenario.workload.roles import roles
from swarmsim.text import Predicate, join_and
from .trial import ServiceProblem


def data_problems(scenario: Scenario, history: History, failure: str) -> Iterator[ServiceProblem]:
    moves = group_by(history.data.left_behind, lambda move: service_of(move.name))
    kind = kind_of(failure)
    affected: Counter[str] = Counter()
    risks: dict[str, list[DataRisk]] = {}
    for name in scenario.services:
        restarts = _restarted_tasks(history, name)
        risks[name] = (
            _risks(scenario, name, moves.get(name, []), is_update=kind.replaces_containers) if restarts else []
        )
        if risks[name] and risks[name][0].is_certain:
            has_moved_only = risks[name][0].kind is RiskKind.OTHER_NODE and not kind.replaces_containers
            affected[name] = len({move.name for move in moves[name]}) if has_moved_only else restarts
    is_update = kind.group is FailureGroup.UPDATE
    for name, own in risks.items():
        facts = ServiceFacts(scenario, name)
        if own:
            yield _problem(facts, sparing_minorities(scenario, name, own, affected)[0], is_update)
        elif name in moves and roles(scenario)[name].role is not WorkloadRole.JOB:
            yield from _files_left_behind(facts, moves[name][0], is_update)
        yield from _apart_from_its_data(facts, history)


def _restarted_tasks(history: History, name: str) -> int:
    """Count the slots, or for a global service the nodes, that got a new container after the failure began."""
    service, actions = history.services.by_name.get(name), history.entries.actions
    if service is None or not actions or not any(at > actions[0].at for at in service.started):
        return 0
    tasks = (history.tasks.by_id[task] for task in service.tasks)
    return max(1, len({task.last.name for task in tasks if task.created_at >= actions[0].at}))


def _risks(scenario: Scenario, name: str, moves: list[LeftBehind], is_update: bool) -> list[DataRisk]:
    """Return the risks of a restart. That a task could have moved is reported only for an ordinary update."""
    layout = data_layout(scenario, name)
    if moves:
        return data_risks(layout.with_data_on(moves[0].old_node), layout.running_on(moves[0].node))
    return [risk for risk in data_risks(layout, layout) if is_update or risk.kind.ends_with_container]


def _problem(facts: ServiceFacts, risk: DataRisk, is_update: bool) -> ServiceProblem:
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


def _apart_from_its_data(facts: ServiceFacts, history: History) -> Iterator[ServiceProblem]:
    """Report a task that ends up on a different node from the local data that another service writes for it."""
    service = history.services.by_name.get(facts.name)
    if service is None or not facts.neighbours or facts.is_confined:
        return
    task_nodes = {e.node for e in desired_tasks(history, service) if e.node}
    locations = history.data.locations.items()
    for other in facts.neighbours:
        stored_on = [(stored, node) for (task, stored), node in locations if service_of(task) == other.name]
        for source in (source for source in other.data_sources if source in facts.local_storage):
            data_nodes = sorted({node for stored, node in stored_on if stored == source})
            elsewhere = task_nodes.difference(data_nodes)
            if data_nodes and elsewhere:
                effect = f"not see the data of {facts.scenario.stack.short_name(other.name)}"
                if source not in facts.local_volumes:
                    effect += f" unless {source} is shared"
                detail = f"it runs on {min(elsewhere)}, and {source} is on {join_and(data_nodes)}"
                apart = Predicate("does", "do", effect)
                yield ServiceProblem.stating(Cause.EMPTY_VOLUME, facts.name, apart, detail=detail)
