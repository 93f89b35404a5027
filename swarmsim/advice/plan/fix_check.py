"""Tests the diffs that a plan offers: it plans the deploy again with each, on every shape and with the first seed.

A diff is offered only if its finding goes away, and nothing else becomes an error or puts data or a start at risk.
Otherwise the finding says why it has no fix.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from typing import NamedTuple

from swarmsim.advice.findings.excerpts import as_mapping
from swarmsim.advice.findings.finding import Basis, Cost, Finding, Fix, Setting
from swarmsim.advice.harm import DOWNTIME, cost_of, is_harm, judged
from swarmsim.api.grouping import group_pairs
from swarmsim.errors import SwarmsimError
from swarmsim.scenario.compose import origin
from swarmsim.scenario.compose.measured import read_measured
from swarmsim.scenario.loader import Scenario
from swarmsim.text import format_range
from .data import UNKNOWN_NODE
from .findings import all_findings
from .planner import Plan

#: If a rule has more fixes than this, they are tested together, so that the time does not grow with their square.
MAX_ALONE = 4

#: A finding's rule, and one of its services or "".
_Key = tuple[str, str]


class _Offer(NamedTuple):
    """The result of testing a finding's fix."""

    fixes: tuple[Fix, ...] = ()
    details: tuple[str, ...] = ()  # why there is no fix


class FixCheck:
    """The tests of the fixes for `plans`, which are on the same deploy. `by_shape` has the findings of each."""

    def __init__(self, plans: Sequence[Plan], by_shape: Sequence[Sequence[Finding]]) -> None:
        self._plans = plans
        self._known = [{key for each in own if is_harm(each) for key in _keys(each)} for own in by_shape]
        self._results: dict[object, _Offer] = {}  # by the finding's identity

    def tested(self, findings: Sequence[Finding]) -> list[Finding]:
        """Return the findings with the effect of each diff, and without the diffs that fail the test."""
        with_diffs = (each for each in findings if each.fixes and each.fixes[0].settings)
        by_rule = group_pairs((each.code, each) for each in with_diffs if each.identity not in self._results)
        for untested in by_rule.values():
            if len(untested) > MAX_ALONE:
                self._test(untested)
            else:
                for each in untested:
                    self._test([each])
        return list(map(self._with_result, findings))

    def _with_result(self, finding: Finding) -> Finding:
        offer = self._results.get(finding.identity)
        if offer is None:
            return finding
        return replace(finding, fixes=offer.fixes, details=(*finding.details, *offer.details))

    def _test(self, batch: Sequence[Finding]) -> None:
        settings = [setting for each in batch for setting in each.fixes[0].settings]
        try:
            fixed = [_with_settings(plan, settings) for plan in self._plans]
            by_shape = [all_findings(plan) for plan in fixed]
        except SwarmsimError:  # the text still says what to do
            for each in batch:
                self._results[each.identity] = _Offer((each.fixes[0]._replace(diff=(), settings=()),))
            return
        for each in batch:
            harms = list(self._harms(each, by_shape, is_alone=len(batch) == 1))
            self._results[each.identity] = _offer(each, harms, self._plans[0], fixed[0])

    def _harms(self, fixed: Finding, by_shape: Sequence[Sequence[Finding]], is_alone: bool) -> Iterator[Finding]:
        """Yield the findings that speak against a fix: its own if that remains, and new ones."""
        for known, own in zip(self._known, by_shape, strict=True):
            for each in own:
                remains = each.identity == fixed.identity
                is_related = is_alone or not set(each.services).isdisjoint(fixed.services)
                is_new = is_harm(each) and not known.issuperset(_keys(each))
                if remains or (is_new and is_related):
                    yield each


def _keys(finding: Finding) -> set[_Key]:
    return {(finding.code, name) for name in finding.services or [""]}


def _offer(finding: Finding, harms: Sequence[Finding], before: Plan, after: Plan) -> _Offer:
    fix, costs = finding.fixes[0]._replace(settings=()), list(map(cost_of, harms))
    remains = any(harm.identity == finding.identity for harm in harms)
    if harms and finding.code != DOWNTIME and all(harm.code == DOWNTIME for harm in harms):
        fix = fix._replace(diff=(), caveats=(), label="advice")
    elif remains or (harms and finding.code != "refused"):  # without a fix for a refusal, there is no deploy at all
        return _Offer(details=(_why_withheld(finding, harms[0]),))
    for name in before.sent:
        short_name, down = before.short_name(name), after.impact(name).down
        if down and not before.impact(name).down and short_name in (finding.services or [short_name]):
            text = f"{short_name} is down for {format_range([down])}"
            costs.append(Cost(DOWNTIME, (short_name,), text, Basis.SIMULATED))
    return _Offer((judged(fix, restarts=(), planned=costs),))


def _why_withheld(finding: Finding, harm: Finding) -> str:
    """Name the key but not its value, so that the sentence cannot be taken for advice."""
    path, _ = finding.fixes[0].settings[0]
    result = f"then {harm.message}"
    if harm.identity == finding.identity:
        result = "the finding remains"
    return f"No fix is offered. A change of `{path[-1]}` was tested, but {result}."


def with_edits(scenario: Scenario, settings: Sequence[Setting]) -> Scenario:
    """Return the scenario as if the user had edited her file. An override file would also sort a service's volumes."""
    changes = as_mapping(settings)
    if not isinstance(scenario.data.get("stack"), Mapping) or origin.required_version(scenario.stack, changes):
        return scenario.but(**changes)  # a scenario's own keys need no version
    return scenario.but(stack={"set": {".".join(f'"{key}"' for key in path): value for path, value in settings}})


def _with_settings(plan: Plan, settings: Sequence[Setting]) -> Plan:
    scenario = with_edits(plan.scenario, [_on_its_node(plan, setting) for setting in settings])
    if plan.running.times is not None:
        measured = {name: read_measured(own.keys) for name, own in plan.running.times.services.items() if own.keys}
        scenario = scenario.copy_with(stack=scenario.stack.with_measured(measured))
    return Plan(plan.running, scenario, plan.options._replace(seeds=plan.options.seeds[:1]))


def _on_its_node(plan: Plan, setting: Setting) -> Setting:
    """Fill in the node that has the data, which the user would look up."""
    path, value = setting
    if path[-1] != "constraints" or UNKNOWN_NODE not in value:
        return setting
    name = next(name for name in plan.sent if plan.short_name(name) == path[1])
    nodes = plan.data_nodes(name)[0] if name in plan.running.services else []
    node = next(iter(nodes), plan.scenario.nodes[-1])
    return path, [f"node.hostname == {node}" if text == UNKNOWN_NODE else text for text in value]
