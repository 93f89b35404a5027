"""Reports the flaws that the file itself shows in the services that a deploy changes (see `workload/flaws.py`)."""

import re
from collections.abc import Iterator

from swarmsim.advice.findings.finding import Basis, Finding, Fix, Level
from swarmsim.api.findings import Cause
from swarmsim.api.specs import ContainerSpec
from swarmsim.scenario.workload.facts import ServiceFacts
from swarmsim.scenario.workload.flaws import (
    Flaw,
    blocks_its_updates,
    database_copies,
    moving_port,
    refused_start,
    second_instance,
)
from swarmsim.text import Predicate, capitalize_first
from .changes import Action
from .data_use import other_version
from .locations import LATER, ORDER, about, suggest
from .planner import Plan
from .writers import gets_second_replica

#: Matches the commands that keep a container alive without its program, with or without `sh -c`.
_IDLE_COMMAND = re.compile(r"(\S*sh -c )?(\S*/)?(sleep( [\w.]+)?|tail -[fF] /dev/null)")


def flaw_findings(plan: Plan) -> Iterator[Finding]:
    for name in plan.with_action(Action.CREATED, Action.UPDATED, Action.REPLACED):
        new = ServiceFacts(plan.after, name)
        for cause, copies in database_copies(new):
            if not gets_second_replica(plan, new):  # which has a finding of its own
                rule = "split-data" if cause is Cause.SPLIT_DATA else "two-writers"
                yield _finding(plan, rule, name, copies, "deploy.replicas" if new.replicas else "deploy.mode")
        yield from _refusal(plan, new)
        did_so = name in plan.running.services and blocks_its_updates(ServiceFacts(plan.before, name))
        if blocks_its_updates(new) and not did_so and not plan.why_blocked(name):
            yield _later_updates(plan, new)
        if plan.changes[name].action is not Action.REPLACED or plan.why_blocked(name):
            continue
        if _only_waits(new.container) and not _only_waits(ServiceFacts(plan.before, name).container):
            yield _idle(plan, new)
        if flaw := second_instance(new):
            fix = suggest(plan, f"{capitalize_first(flaw.advice)}.", name, ORDER, "stop-first")
            yield _finding(plan, "two-instances", name, flaw, ORDER, fix)
        if flaw := moving_port(new, leaves_its_node=any(plan.excluded_nodes(name))):
            yield _finding(plan, "port-moves", name, flaw, "ports", level="warning")


def _refusal(plan: Plan, new: ServiceFacts) -> Iterator[Finding]:
    """Report a mount that the image refuses, unless the version already keeps the service from starting."""
    old = ServiceFacts(plan.before, new.name) if new.name in plan.running.services else None
    if new.size and (flaw := refused_start(new.container, old.container if old else None)):
        version = other_version(plan, old, new) if old else None
        if version is None or version.level != "error":
            yield _finding(plan, "no-start", new.name, flaw, "volumes")


def _only_waits(container: ContainerSpec) -> bool:
    return _IDLE_COMMAND.fullmatch(" ".join((*container.command, *container.args))) is not None


def _idle(plan: Plan, new: ServiceFacts) -> Finding:
    message = Predicate("may no longer run its program", "may no longer run their program")
    why = "Its new command only waits. The plan assumes that the service works."
    fix = "If that is left over from debugging, remove it."
    key = "entrypoint" if new.container.command else "command"
    return about(plan, new.name, "warning", "no-start", message, why, key=key, fix=fix, subject="command")


def _later_updates(plan: Plan, new: ServiceFacts) -> Finding:
    message = Predicate("never finishes", "never finish", "a later update")
    limit = "its host port" if new.has_host_port else "max_replicas_per_node"
    why = f"With start-first, the old task keeps its place, and because of {limit} no node has another."
    fix = suggest(plan, "Stop the old task first.", new.name, ORDER, "stop-first")
    return about(
        plan, new.name, "warning", "update-stuck", message, why, key=ORDER, fix=fix, subject=LATER, basis=Basis.DOCKER
    )


def _finding(
    plan: Plan, rule: str, name: str, flaw: Flaw, key: str, fix: Fix | None = None, level: Level = "error"
) -> Finding:
    message = flaw.predicate._replace(rest=plan.hide_variables(flaw.predicate.rest))
    why = f"{capitalize_first(flaw.reason)}."
    fix = fix or Fix(f"{capitalize_first(flaw.advice)}.", label="advice")
    return about(plan, name, "warning" if flaw.doubt else level, rule, message, why, flaw.doubt, key=key, fix=fix)
