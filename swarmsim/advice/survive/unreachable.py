"""Words the times in which clients had no route to a running service (docs/survive.md#unreachable-services).

These times depend on luck, so they are shown beside the findings, and decide neither a verdict nor a fix.

The summary shows them from `NOTABLE` (2 s) beyond the time down, for data stores and for services that an entry point
or another service needs. The table of failure cases, the HTML matrix and JSON cover all services, from 1 s. A service
counts as reachable while one replica is, even if its replicas form a cluster.
"""

from typing import NamedTuple

from swarmsim.advice.findings.kinds import is_timed
from swarmsim.advice.impact.services import Impact
from swarmsim.api.findings import Category
from swarmsim.api.grouping import group_by
from swarmsim.scenario.survival.failure_cases import kind_of
from swarmsim.text import format_length, join_and
from .findings import Symptom
from .remedies import Remedy
from .report import Report, time_unreachable
from .trial import NOTABLE, Trial, most_unreachable

HEADING = "Unreachable from other nodes for longer than down"


class LostRoute(NamedTuple):
    text: str
    trial: Trial


def lost_routes(report: Report, limit: int = 99) -> list[LostRoute]:
    """Describe the worst run of each service that has clients, worst first, with at most `limit` names for a run.

    `power` would be the worst for most services, so a note reports it instead.
    """
    trials = [trial for trial in report.survey.trials if trial.failure and not kind_of(trial.failure).stops_all_nodes]
    routed = (name for name in report.services if name in report.paths.routed)
    worst = {name: trial for name in routed if (trial := most_unreachable(name, trials, NOTABLE))}
    worst_first = sorted(worst, key=lambda name: worst[name].unreachable[name].rank, reverse=True)
    by_run = group_by(worst_first, lambda name: worst[name].name)
    return [_lost_route(report, names, worst[names[0]], limit) for names in by_run.values()]


def _lost_route(report: Report, names: list[str], trial: Trial, limit: int) -> LostRoute:
    first, *others = map(report.short_name, names)
    seen, down = trial.unreachable[names[0]], trial.impacts.get(names[0], Impact()).down
    own = f"down {format_length(down)}" if down else "not down"
    text = f"{first} is {time_unreachable(seen)} ({own}) with {_failure(report, trial)}: {seen.no_route}."
    if others:
        text += f" This also affects {join_and(others, limit)}."
    if report.policy.within is not None and (seen.ends_down or seen.down > report.policy.within):
        text += " --within does not judge this time."
    return LostRoute(text, trial)


def _failure(report: Report, trial: Trial) -> str:
    return next((row.failure.description for row in report.survey.rows if row.failure.name == trial.failure), "")


def _concerns_clients(report: Report, symptom: Symptom) -> bool:
    cause, service = symptom.key
    return service in report.paths.routed and cause.category is Category.OUTAGE and is_timed(cause)


def finding_details(report: Report, symptom: Symptom) -> list[str]:
    """Give the time unreachable in the finding's own run, if clients waited longer than the finding says."""
    service, trial = symptom.problem.service, symptom.trial
    if not _concerns_clients(report, symptom) or not most_unreachable(service, [trial], NOTABLE):
        return []
    return [f"From other nodes, the service is {time_unreachable(trial.unreachable[service])} in this run."]


def fix_caveats(report: Report, symptom: Symptom, remedy: Remedy) -> list[str]:
    """Say so if clients would gain less from a fix than its time down suggests."""
    service, name = symptom.problem.service, report.subject(symptom)
    if not _concerns_clients(report, symptom):
        return []
    if remedy.unreachable is not None:
        return [f"From other nodes, {name} can still be {time_unreachable(remedy.unreachable)}."]
    # The fix may have been tested with a lucky seed, or in another kind of failure. Only moving tasks can help.
    trial = most_unreachable(service, (t for t in report.survey.trials if t.failure in symptom.failures), NOTABLE)
    if trial is None or not all(fix.settings and not fix.changes_placement for fix in remedy.fixes):
        return []
    time = time_unreachable(trial.unreachable[service])
    return [f"Routes return no sooner, so with {_failure(report, trial)}, {name} can still be {time}."]
