"""Identifies why a run did not pass, so that `swarmsim test` explains each cause once among the seeds of a file.

A cause has no times, tasks or nodes, because those differ from seed to seed.
"""

from collections.abc import Iterator

from swarmsim.analysis.checks.outcome import Outcome
from swarmsim.analysis.history import History
from swarmsim.analysis.history.outage_causes import outage_causes
from swarmsim.analysis.history.reasons import Reason
from swarmsim.analysis.history.step_function import Period
from swarmsim.api.values import Micros
from swarmsim.runner.result import Result


def causes_of(result: Result) -> Iterator[tuple[str, ...]]:
    """Yield the run's limitations, and for each violation the reason for its outage, or else its check and kind."""
    for finding in result.judgement.findings:
        if finding.outcome is Outcome.LIMITATION:
            yield (finding.name,)
    for verdict in result.verdicts:
        if verdict.passed:
            continue
        if not verdict.violations:
            yield (verdict.name,)
        for problem in verdict.violations:
            reason = _reason_for_outage(result.history, problem.service, problem.at)
            if reason is None:
                yield verdict.name, problem.signature, problem.service
            elif reason is Reason.NO_LEADER:
                yield (reason.name,)  # one cause, whichever services it hits
            else:
                yield reason.name, problem.service


def _reason_for_outage(history: History, service: str, at: Micros) -> Reason | None:
    """Return the main reason why the service's replicas did not come back, if it had an outage at that time."""
    if service not in history.downtime:
        return None
    for outage in history.downtime[service].outages:
        if outage.since <= at <= outage.until:
            blockers = outage_causes(history, service, Period(outage.since, outage.until)).blockers
            return blockers[0].status.reason if blockers else None
    return None
