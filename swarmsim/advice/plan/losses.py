"""Reports the protections and the entry points that a deploy loses, and applies `--fail-on` to all findings."""

from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace
from typing import Any

from swarmsim.advice.findings.acceptance import Acceptance
from swarmsim.advice.findings.finding import Basis, Finding, Fix, Level, worst_first
from swarmsim.advice.findings.protections import CONSTRAINTS, ORDER, PARALLELISM, Settings, lost_protections
from swarmsim.api.findings import LOSSES, Category, Cause
from swarmsim.scenario.workload.data_risks import RiskKind
from swarmsim.scenario.workload.facts import ServiceFacts
from swarmsim.text import format_length
from .broken_calls import certainly_unrouted
from .changes import Action
from .data import data_findings
from .locations import LATER, about
from .planner import Plan


def protection_findings(plan: Plan) -> Iterator[Finding]:
    for name in plan.with_action(Action.UPDATED, Action.REPLACED):
        for loss in lost_protections(Settings.of(ServiceFacts(plan.before, name)), ServiceFacts(plan.after, name)):
            if loss.key == CONSTRAINTS and _leaves_data_now(plan, name):
                continue
            impact, measured = plan.impact(name), ""
            if loss.key in (ORDER, PARALLELISM) and impact.down and impact.recovers:
                measured = f"This deploy takes {plan.short_name(name)} down for {format_length(impact.down)}."
            level: Level = "error" if loss.key == CONSTRAINTS else "warning"
            fix = None if loss.is_accepted else _undo_or_accept(plan, plan.short_name(name), [loss.key])
            keys: dict[str, Any] = {"key": loss.key, "subject": loss.key, "fix": fix, "is_accepted": loss.is_accepted}
            yield about(plan, name, level, Cause.PROTECTION_LOST, loss.predicate, loss.change, measured, **keys)


def _leaves_data_now(plan: Plan, name: str) -> bool:
    """Return whether an error already says that this very deploy can move the service away from its data."""
    moves = [("empty-volume", (plan.short_name(name),), kind) for kind in RiskKind if kind.is_about_nodes]
    return any(each.level == "error" and each.identity in moves for each in data_findings(plan))


def entry_point_findings(plan: Plan) -> Iterator[Finding]:
    """A service that has left the file keeps answering without `--prune`, so only `--fail-on` counts that."""
    losses = plan.lost_addresses
    if Category.OUTAGE in (plan.options.fail_on or ()) and plan.with_action(Action.ORPHANED):
        losses = plan.addresses_lost_without(plan.with_action(Action.ORPHANED))
    full_names = {plan.short_name(name): name for name in plan.changes}
    for lost, is_accepted in _acceptance(plan).split(losses):
        name = full_names[lost.service]
        if lost.is_still_wanted and name in certainly_unrouted(plan):
            continue
        is_error = (lost.is_still_wanted and lost.is_certain) or plan.options.max_downtime is not None
        is_orphan = plan.changes[name].action is Action.ORPHANED
        changed = (each.key for each in plan.changes[name].differences)
        yield about(
            plan,
            name,
            "error" if is_error else "warning",
            Cause.ENTRY_POINT_LOST,
            lost.predicate,
            lost.reason,
            "It still answers until it is removed, for example by a deploy with --prune." if is_orphan else "",
            key=next((key for key in changed if {"ports", "replicas", "labels", "networks"} & {*key[:2]}), ()),
            fix=None if is_accepted else _undo_or_accept(plan, lost.service, lost.names),
            subject=lost.names[0],
            basis=Basis.NOT_KNOWN if not lost.is_certain else Basis.CATALOGUE if lost.is_route else None,
            is_accepted=is_accepted,
        )


def _acceptance(plan: Plan) -> Acceptance:
    return Acceptance(plan.after, plan.hide_every_variable)


def _undo_or_accept(plan: Plan, service: str, names: Sequence[str]) -> Fix:
    where, line = _acceptance(plan).how_to(service, names)
    return Fix(f"Undo the change. If it is intended, write this {where}:", diff=(f"+ {line}",))


def failing_on(categories: Collection[Category] | None, findings: list[Finding]) -> list[Finding]:
    """Make losses errors if their category is named, and errors of other categories warnings.

    A rule without a category, such as a refusal or a broken limit, stays as it is.
    """
    if categories is None:
        return findings

    def level(finding: Finding) -> Level:
        if finding.code not in Cause or finding.is_accepted:
            return finding.level
        if Cause(finding.code).category not in categories:
            return "warning" if finding.level == "error" else finding.level
        harms_later_update = finding.subject == LATER and finding.basis is not Basis.NOT_KNOWN
        return "error" if finding.code in LOSSES or harms_later_update else finding.level

    return worst_first(replace(finding, level=level(finding)) for finding in findings)
