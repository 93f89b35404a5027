"""Lists the changes whose effect on the uptime `survive --mtbf` measures, and judges their harm."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import replace
from typing import NamedTuple

from swarmsim.advice.findings.finding import Cost, Fix
from swarmsim.advice.harm import judged
from swarmsim.scenario.compose.findings import Category
from swarmsim.scenario.survival.failure_cases import default_cases
from swarmsim.text import join_and
from .bench import Bench
from .experiment import FixExperiment
from .fixes import Candidate
from .fixes.fix import QUIET_KEYS
from .remedies import Remedy
from .report import Report, confirmation, trade_off
from .safety import with_costs
from .sentences import action


class Change(NamedTuple):
    fix: Fix
    candidates: tuple[Candidate, ...] = ()
    repair_factor: float = 1

    @property
    def concerns_only_updates(self) -> bool:
        paths = [path for each in self.candidates for path, _ in each.diff_settings or [((), None)]]
        return bool(paths) and not any(set(path).isdisjoint(QUIET_KEYS) for path in paths)


def list_changes(report: Report, bench: Bench, remedies: Iterable[Remedy]) -> list[Change]:
    """Return the tested fixes, more nodes, and quicker repairs."""
    found = [
        *(_of_remedy(report, remedy) for remedy in remedies),
        *_more_nodes(report, bench),
        Change(judged(Fix("repair nodes in half the time"), []), repair_factor=0.5),
    ]
    return list({change.fix.text: change for change in found}.values())


def _of_remedy(report: Report, remedy: Remedy) -> Change:
    services = dict.fromkeys(each.service for each in remedy.fixes)
    texts = []
    for service in services:
        actions = [action(each) for each in remedy.fixes if each.service == service]
        texts.append((f"{report.short_name(service)}: " if service else "") + join_and(actions, len(actions)))
    caveats = [f"First confirm that {confirmation(remedy)}."] if confirmation(remedy) else []
    caveats += [f"Trade-off: {trade_off(remedy)}."] if trade_off(remedy) else []
    fix = Fix(report.hide_variables("; ".join(texts)), caveats=tuple(map(report.hide_variables, caveats)))
    return Change(with_costs(fix, [remedy], report.survey.scenario, report.hide_variables), remedy.fixes)


def _more_nodes(report: Report, bench: Bench) -> Iterator[Change]:
    """New nodes get no labels, because a label may mark the node that has a service's data."""
    scenario = report.survey.scenario
    additions = {"add a worker": [((scenario.workers or scenario.managers)[-1], "worker")]}
    if (count := len(scenario.managers)) < 3:
        additions[f"run 3 managers instead of {count}"] = [(scenario.managers[0], "manager")] * (3 - count)
    # On one node, the survey has left out the failures of nodes.
    with_nodes = replace(bench, surveyor=replace(bench.surveyor, choose=default_cases))
    for text, nodes in additions.items():
        candidate = Candidate(text, experiment=FixExperiment(unlabelled_nodes=tuple(nodes)))
        costs = []
        for (cause, service), symptom in with_nodes.survey([candidate], {"gone"}).symptoms.items():
            if cause.category is Category.DATA and symptom.problem.severe and symptom.key not in bench.before.symptoms:
                name = report.short_name(service)
                effect = report.hide_variables(f"{name} {symptom.problem.effect}")
                costs.append(Cost(str(cause), (name,), effect, symptom.problem.basis))
        yield Change(judged(Fix(text), [], costs), (candidate,))
