"""Judges the harm of every fix that `plan`, `survive` and `why` propose. No fix can be printed without that.

The caller says which containers the fix stops or starts, or has planned a deploy with it. What that costs is decided
by the rules of `scenario/workload`, from which the findings of `plan` also come.
"""

from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import NamedTuple

from swarmsim.api.specs import UpdateConfig, UpdateOrder
from swarmsim.scenario.loader import Scenario
from swarmsim.scenario.workload.data_layout import DataLayout, data_layout
from swarmsim.scenario.workload.data_risks import data_risks, masked_reason
from swarmsim.scenario.workload.facts import ServiceFacts
from swarmsim.scenario.workload.roles import roles
from swarmsim.scenario.workload.storage import data_mounts, share_files
from swarmsim.scenario.workload.versions import VersionRisk, minds_version, version_risk
from swarmsim.scenario.workload.writers import minds_two_writers
from swarmsim.text import Predicate
from .findings.finding import Basis, Cost, Finding, Fix
from .findings.kinds import Trait, has_trait

DOWNTIME = "downtime"
NO_START = "no-start"
_IS_DOWN = Predicate("is", "are", "down during the restart")
_STAYS_DOWN = Predicate("loses", "lose", "running tasks, and can go down if the new ones fail too")


class Restart(NamedTuple):
    """What a fix does to the containers of one service."""

    scenario: Scenario
    service: str  # the full name
    old: DataLayout  # of the containers that have the data
    new: DataLayout | None  # of those that take their place; None if there are none
    stopped: int  # the number of running containers that it stops
    kept: int = 0  # and of those that it leaves alone
    pace: UpdateConfig = UpdateConfig()
    may_fail: bool = False  # new containers have been failing
    has_ended: bool = False  # the old containers have stopped already, but Docker still keeps them
    is_planned: bool = False  # a plan of the deploy has shown that it does no harm to data

    @property
    def name(self) -> str:
        return str(self.scenario.stack.short_name(self.service))


def restart_of(scenario: Scenario, name: str, after: Scenario | None = None) -> Restart:
    """Describe the replacement of all tasks of a service that runs as its file says, by those of `after`."""
    facts, old, new = ServiceFacts(scenario, name), data_layout(scenario, name), data_layout(after or scenario, name)
    return Restart(scenario, name, old, new, 0 if facts.is_job else facts.size, pace=facts.update)


def removal_of(scenario: Scenario, name: str) -> Restart:
    """Describe a fix whose very purpose is to stop the service. Only its data is at stake."""
    return restart_of(scenario, name)._replace(new=None)


def is_harm(finding: Finding) -> bool:
    """Return whether a finding rules a change out. For data, a start or an address, a mere risk is enough."""
    is_risk = has_trait(finding.code, Trait.ABOUT_DATA) or finding.code in (NO_START, "update-stuck")
    return finding.level == "error" or (finding.level == "warning" and is_risk)


def judged(
    fix: Fix, restarts: Sequence[Restart], planned: Iterable[Cost] = (), hide: Callable[[str], str] = str
) -> Fix:
    """Return the fix with its costs. `planned` has those that a simulation showed, and `hide` masks variables.

    With empty `restarts`, the caller states that the fix stops and starts no container, or has all its costs already.
    """
    costs = [*(fix.costs or ()), *planned, *(cost for restart in restarts for cost in _data_costs(restart, hide))]
    for predicate in (_STAYS_DOWN, _IS_DOWN):
        if names := tuple(dict.fromkeys(each.name for each in restarts if _outage(each) is predicate)):
            costs.append(Cost(DOWNTIME, names, predicate.about(names), Basis.DOCKER))
    first = {(cost.rule, cost.services): cost for cost in reversed(costs)}
    distinct = [cost for cost in dict.fromkeys(costs) if cost in first.values()]
    return fix._replace(costs=tuple(sorted(distinct, key=lambda cost: cost.rule == DOWNTIME)))


def cost_of(finding: Finding) -> Cost:
    return Cost(finding.code, finding.services, finding.message, finding.basis)


def unnamed_restart(clause: str) -> Cost:
    """Return the cost of a step for which it is not known whose containers it stops."""
    return Cost("empty-volume", (), f"{clause}, which lose whatever is not in a volume", Basis.DOCKER)


def missing_data(service: str, circumstance: str) -> Cost:
    """Return the cost of a manual step after which a service sees other files than before."""
    text = f"{circumstance}, {service} runs without the data that it has written elsewhere"
    return Cost("empty-volume", (service,), text, Basis.DOCKER)


def unreadable_files(service: str, risk: VersionRisk) -> Cost:
    text = f"{service} may not start on the files that it has written ({risk.reason.removesuffix('.')})"
    return Cost(NO_START, (service,), text, Basis(risk.basis))


def stopping_first(service: str) -> Cost:
    """Return the cost of a manual step that leaves one container, and replaces it with the order stop-first."""
    text = f"{service} is down during the update, and stays down if its new container fails"
    return Cost(DOWNTIME, (service,), text, Basis.DOCKER)


def rerun_of(job: str) -> Cost:
    text = f"the whole of {job} runs again, including the tasks that have completed or have done some work"
    return Cost("two-instances", (job,), text, Basis.DOCKER)


def is_lasting(fix: Fix) -> bool:
    """Return whether a fix costs more than some downtime."""
    return any(cost.rule != DOWNTIME for cost in fix.costs or ())


def _data_costs(restart: Restart, hide: Callable[[str], str]) -> Iterator[Cost]:
    name, role = restart.name, roles(restart.scenario)[restart.service]
    old, new, starts_first = restart.old, restart.new, restart.pace.order is UpdateOrder.START_FIRST
    if restart.is_planned:
        return
    for risk in data_risks(old, new or old):
        applies = restart.stopped or restart.has_ended if risk.kind.ends_with_container else new is not None
        if applies and not risk.is_minor:
            is_inside = restart.has_ended and risk.kind.ends_with_container
            advice = "copy it out of the stopped container first" if is_inside else "back it up first"
            text = f"{name} {risk.effect} ({masked_reason(risk, hide)}), so {advice}"
            yield Cost("empty-volume", (name,), text, Basis(risk.basis))
    if new is not None and share_files(data_mounts(old.container), new.container.mounts):
        if minds_version(role, new.container) and (version := version_risk(old.container, new.container)):
            yield unreadable_files(name, version)
        if restart.stopped and starts_first and minds_two_writers(role):
            text = f"with start-first, two containers of {name} can write its data at once"
            yield Cost("two-writers", (name,), text, Basis.DOCKER)


def _outage(restart: Restart) -> Predicate | None:
    """Say what happens if the restart can stop the last serving replica."""
    if restart.new is None or not restart.stopped or restart.kept or restart.pace.order is UpdateOrder.START_FIRST:
        return None
    if restart.may_fail:
        return _STAYS_DOWN
    return _IS_DOWN if (restart.pace.parallelism or restart.stopped) >= restart.stopped else None
