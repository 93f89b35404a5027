"""Tests whether `--within` is still met if containers use up the periods that their file allows them."""

from swarmsim.advice.findings.kinds import is_timed
from swarmsim.api.findings import Cause
from swarmsim.api.values import format_duration
from swarmsim.scenario.workload.calls import Via
from swarmsim.scenario.workload.times import describe_periods
from swarmsim.text import Predicate
from .bench import Bench
from .experiment import FixExperiment
from .fixes import Candidate
from .report import Report
from .trial import ServiceProblem


def doubts_about_limit(report: Report, bench: Bench) -> list[ServiceProblem]:
    """Repeat the failure cases with the first seed, unless the stack fails anyway."""
    within = report.policy.within
    allowed = {name: times.allowed for name, times in report.times.items() if times.allowed}
    if within is None or not allowed or report.survey.fails or report.policy.fail_on is not None:
        return []
    full_names = {report.short_name(name): name for name in report.services}
    slow = FixExperiment(times=tuple((full_names[name], *item) for name in allowed for item in allowed[name].items()))
    again = bench.survey([Candidate("", experiment=slow)], {row.failure.prefix for row in report.survey.rows})
    problems = {}
    for symptom in (each for each in again.symptoms.values() if each.fails and is_timed(each.problem.cause)):
        service = symptom.problem.service
        behind = map(report.short_name, (service, *report.paths.calls.behind(service, Via.NEEDS)))
        name = next((name for name in behind if name in allowed), next(iter(allowed)))
        problems[service] = ServiceProblem.stating(
            Cause.ASSUMED_TIMES,
            service,
            Predicate("may break", "may break", f"the {format_duration(within)} of --within"),
            is_harm=True,
            doubt=f"The times of {name} are assumed.",
            detail=f"if {name} needs its whole {describe_periods(allowed[name])}, the result of "
            f"--failure {symptom.trial.failure or 'deploy'} is: {symptom.impact.in_full}",
            advice="measure the times with `swarmsim times`, or give them as in x-sim: {listen: 20s, stop: 10s}",
        ).with_acceptance(report.survey.scenario)
    return list(problems.values())
