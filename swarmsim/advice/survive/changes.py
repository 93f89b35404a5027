"""Lists the changes whose effect on the uptime `survive --mtbf` measures, and judges their harm."""

from collections.abc import Iterable, Iterator
from dataclasses import replace
from math import ceil
from typing import NamedTuple

from swarmsim.advice.findings.finding import Cost, Fix
from swarmsim.advice.harm import judged
from swarmsim.api.findings import Category, Cause
from swarmsim.scenario.survival.failure_cases import default_cases
from swarmsim.scenario.workload.facts import ServiceFacts
from swarmsim.scenario.workload.roles import roles
from swarmsim.text import join_and
from .bench import Bench
from .experiment import FixExperiment
from .fixes import Candidate
from .fixes.fix import QUIET_KEYS, as_manual
from .fixes.fixer import ServiceFixer
from .remedies import Remedy
from .report import Report, confirmation, trade_off
from .safety import with_costs
from .sentences import action
from .trial import ServiceProblem

NO_LABELS = "The added nodes have no labels, so services that need a label cannot use them."


class Change(NamedTuple):
    fix: Fix
    candidates: tuple[Candidate, ...] = ()
    repair_factor: float = 1

    @property
    def effect(self) -> frozenset[str]:
        """What it changes in a run without updates. Several findings may have fixes with the same effect."""
        settings = (setting for each in self.candidates for setting in each.diff_settings)
        experiments = (replace(each.experiment, settings=()) for each in self.candidates if each.experiment)
        return frozenset(
            [
                *(repr((path, value)) for path, value in settings if set(path).isdisjoint(QUIET_KEYS)),
                *(repr(experiment) for experiment in experiments if experiment != FixExperiment()),
            ]
        )

    @property
    def concerns_only_updates(self) -> bool:
        return bool(self.candidates) and not self.effect


def list_changes(report: Report, bench: Bench, remedies: Iterable[Remedy]) -> list[Change]:
    """Return the tested fixes, more nodes, and quicker repairs. Of those with one effect, the simplest is kept."""
    changes = [
        *_limits_per_node(report),
        *sorted((_of_remedy(report, remedy) for remedy in remedies), key=lambda change: -len(change.candidates)),
        *_more_nodes(report, bench),
        Change(judged(Fix("repair nodes in half the time"), []), repair_factor=0.5),
    ]
    return list({change.effect or change.fix.text: change for change in changes}.values())


def _of_remedy(report: Report, remedy: Remedy) -> Change:
    services = dict.fromkeys(each.service for each in remedy.fixes)
    texts = []
    for service in services:
        actions = [action(each) for each in remedy.fixes if each.service == service]
        texts.append((f"{report.short_name(service)}: " if service else "") + join_and(actions, len(actions)))
    if any(each.experiment and each.experiment.more_nodes for each in remedy.fixes) and all(services):
        texts[-1] += " (new nodes get the same labels)"
    caveats = [f"First confirm that {confirmation(remedy)}."] if confirmation(remedy) else []
    caveats += [f"Trade-off: {trade_off(remedy)}."] if trade_off(remedy) else []
    fix = Fix(report.hide_variables("; ".join(texts)), caveats=tuple(map(report.hide_variables, caveats)))
    return Change(with_costs(fix, [remedy], report.survey.scenario, report.hide_variables), remedy.fixes)


def _limits_per_node(report: Report) -> Iterator[Change]:
    """Without a spare node, replicas move together after a failure and stay there. A single failure hides that."""
    scenario = report.survey.scenario
    for name, role in roles(scenario).items():
        facts = ServiceFacts(scenario, name)
        can_be_limited = role.may_run_twice and facts.capacity is None and not facts.starts_first
        if can_be_limited and 1 < len(facts.eligible) <= (facts.replicas or 0):
            problem = ServiceProblem(Cause.NOT_SPREAD, name, "", ())
            key, limit = "deploy.placement.max_replicas_per_node", ceil(facts.size / len(facts.eligible))
            fixer = ServiceFixer(problem, scenario, scenario)
            fix = fixer.set_key(key, limit, "a replica stays pending when no node is free")
            if fixer.stack.name == scenario.stack.name:
                yield _of_remedy(report, Remedy((as_manual(replace(fix, service=name)),), ""))


def _more_nodes(report: Report, bench: Bench) -> Iterator[Change]:
    """New nodes get no labels, because a label may mark the node that has a service's data."""
    scenario = report.survey.scenario
    additions = {"add a worker": [((scenario.workers or scenario.managers)[0], "worker")]}
    if (count := len(scenario.managers)) < 3:
        additions[f"run 3 managers instead of {count}"] = [(scenario.managers[0], "manager")] * (3 - count)
    # On one node, the survey has left out the failures of nodes.
    with_nodes = replace(bench, surveyor=replace(bench.surveyor, choose=default_cases))
    for text, nodes in additions.items():
        has_labels = any(host.labels for host in scenario.hosts if host.name == nodes[0][0])
        experiment = (
            FixExperiment(unlabelled_nodes=tuple(nodes)) if has_labels else FixExperiment(more_nodes=tuple(nodes))
        )
        candidate = Candidate(text, experiment=experiment)
        costs = []
        for (cause, service), symptom in with_nodes.survey([candidate], {"gone"}).symptoms.items():
            if cause.category is Category.DATA and symptom.problem.severe and symptom.key not in bench.before.symptoms:
                name = report.short_name(service)
                effect = report.hide_variables(f"{name} {symptom.problem.effect}")
                costs.append(Cost(str(cause), (name,), effect, symptom.problem.basis))
        caveats = (NO_LABELS,) if has_labels else ()
        yield Change(judged(Fix(text, caveats=caveats), [], costs), (candidate,))
