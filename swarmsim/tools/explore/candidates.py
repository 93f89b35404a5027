"""Decides whether a smaller scenario still has a failure, and simulates no more than that takes."""

from dataclasses import replace

from swarmsim.analysis.checks.outcome import DIFFERS, WORSE
from swarmsim.analysis.invariants.endpoints import MISSING, STALE
from swarmsim.api.values import Micros
from swarmsim.runner.batch.time_limit import limit_cpu_time
from swarmsim.runner.run import run
from swarmsim.scenario.loader import Scenario
from .reductions import YamlDict
from .search import CRASH, REFUSED, GeneratedRun, judge_scenario, record_of_error

#: A candidate's violation may come half as late again as in the last scenario that failed, plus this time.
EXTRA_TIME: Micros = 15_000_000


def deadline_for(failed_at: Micros) -> Micros:
    return failed_at * 3 // 2 + EXTRA_TIME


class CandidateRunner:
    """Runs the candidates for one failure, without the gossip, comparison and report that the failure does not need.

    If an invariant finds the failure during the run, a candidate ends at its first violation, or soon after the time
    at which that was due. Its trace is then not checked any further.
    """

    def __init__(self, failure: GeneratedRun, file: str) -> None:
        self._cause, self._file = failure.cause, file
        problem = failure.judgement.findings[0].problem
        self._kind = problem.kind
        self._failed_at = problem.at if failure.was_stopped else None

    def fails(self, data: YamlDict) -> bool:
        if self._kind in (CRASH, REFUSED):  # these can come from any part of a run
            return judge_scenario(data, self._file).cause == self._cause
        try:
            with limit_cpu_time():
                return self._shows_failure(Scenario.from_data(data, self._file))
        except Exception as error:
            return record_of_error(self._file, data["seed"], error).cause == self._cause

    def _shows_failure(self, scenario: Scenario) -> bool:
        scenario = scenario.copy_with(
            by_invariants=True, compares=self._kind in (DIFFERS, WORSE), checks_endpoints=self._kind in (MISSING, STALE)
        )
        deadline = None if self._failed_at is None else deadline_for(self._failed_at)
        result = run(scenario, gossip=False, until=None if deadline is None else lambda event: event.at > deadline)
        result = replace(result, counts_similar_runs=False)
        assert result.observer is not None
        own = (problem for verdict in result.observer.verdicts() for problem in verdict.violations if problem.cause)
        first = next(iter([*result.observer.violations, *own]), None)
        if first is not None and first.signature == self._cause:
            self._failed_at = first.at
            return True
        return deadline is None and result.judgement.signature == self._cause
