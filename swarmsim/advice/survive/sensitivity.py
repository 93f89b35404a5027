"""Tests how much an update's downtime depends on two assumptions: that containers stop and start quickly."""

from dataclasses import replace
from typing import NamedTuple

from swarmsim.advice.impact.services import Impact, impacts
from swarmsim.analysis.history.writers import two_writers
from swarmsim.api.behaviour import NEVER
from swarmsim.api.health import Health, first_verdict, health_check
from swarmsim.api.specs import ServiceSpec
from swarmsim.api.values import format_duration
from swarmsim.machine import SECOND, Micros
from swarmsim.runner.result import Result
from swarmsim.scenario.loader import Scenario
from swarmsim.scenario.survival.failure_cases import cases_by_name
from swarmsim.scenario.workload.roles import roles
from swarmsim.scenario.workload.times import ContainerTimes, TimeSource
from swarmsim.text import format_length
from .findings import Survey
from .runs import is_unjudged_job, run_until_settled

SLOW_START: Micros = 20 * SECOND


class Alternatives(NamedTuple):
    """An update's impact on a service under each assumption. An alternative is None unless it lengthens the outage."""

    assumed: Impact
    ignoring_sigterm: Impact | None
    starting_slowly: Impact | None
    two_writers: Micros = 0  # how long the old container outlasts Swarm's wait if it ignores SIGTERM

    @property
    def impacts(self) -> dict[str, Impact | None]:
        return {key: getattr(self, key) for key in ("assumed", "ignoring_sigterm", "starting_slowly")}

    @property
    def rank(self) -> tuple[int, Micros]:
        """A sort key; greater is worse."""
        return sum(map(bool, (self.ignoring_sigterm, self.starting_slowly))), self.assumed.down

    def __str__(self) -> str:
        writers = f" with two writers for {format_length(self.two_writers)}" if self.two_writers else ""
        cases = [f"{self.ignoring_sigterm}{writers} if it ignores SIGTERM"] if self.ignoring_sigterm else []
        cases += [if_slow(self.starting_slowly)] if self.starting_slowly else []
        return f"{self.assumed}, but {' and '.join(cases)}"


def if_slow(impact: Impact) -> str:
    return f"{impact} if it needs {SLOW_START // SECOND} s to start"


def alternatives(survey: Survey) -> dict[str, Alternatives]:
    """Return the alternatives for each service whose downtime depends on an assumption, most affected first."""
    trial = next((trial for trial in survey.trials if trial.failure == "update" and trial.is_judged), None)
    if trial is None:
        return {}
    scenario = survey.scenario
    is_down = any(impact.down for impact in trial.impacts.values())
    slow_stops, overlaps = _ignoring_sigterm(scenario, trial.seed) if is_down else ({}, {})
    slow_starts = starting_slowly(scenario, trial.seed)
    by_service = {}
    for name in scenario.services:
        assumed = trial.impacts.get(name, Impact())
        measured = slow_stops.get(name, Impact()), slow_starts.get(name, Impact())
        worse = [impact if impact.down > assumed.down + SECOND else None for impact in measured]
        if any(worse) and not is_unjudged_job(scenario, name):
            by_service[name] = Alternatives(assumed, worse[0], worse[1], overlaps.get(name, 0))
    return dict(sorted(by_service.items(), key=lambda item: item[1].rank, reverse=True))


def starting_slowly(scenario: Scenario, seed: int) -> dict[str, Impact]:
    """Measure an update to images that take `SLOW_START` to start.

    Services are skipped if their start is given or measured, or if their health check would kill so slow a container.
    """

    def is_assumed(name: str) -> bool:
        check = health_check(scenario.services[name].task.container)
        is_killed = check is not None and first_verdict(check, SLOW_START).health is Health.UNHEALTHY
        times = ContainerTimes.of(scenario, name)
        return not (is_killed or times.is_ready_time_known or "run" in times.x_sim)

    entries = cases_by_name(scenario, ["update"])[0].entries
    slow = {"x-sim": {"listen": format_duration(SLOW_START)}}
    names = [entry["update"] for entry in entries if is_assumed(entry["update"])]
    changed = scenario.then([entry | slow if entry["update"] in names else entry for entry in entries])
    return _impacts(run_until_settled(changed, seed), names) if names else {}


def _ignoring_sigterm(scenario: Scenario, seed: int) -> tuple[dict[str, Impact], dict[str, Micros]]:
    """Measure the impacts, and the times with two writers, of an update in which containers run until they are killed.

    Services whose stop is given or measured are skipped.
    """
    names = [name for name in scenario.services if ContainerTimes.of(scenario, name).stop_source is TimeSource.ASSUMED]
    if not names:
        return {}, {}

    def until_killed(spec: ServiceSpec) -> ServiceSpec:
        behaviour = replace(spec.task.container.behaviour, stop=NEVER)
        return spec.with_container(behaviour=behaviour) if spec.name in names else spec

    changed = scenario.copy_with(stack=scenario.stack.with_specs(until_killed))
    result = run_until_settled(changed.then(cases_by_name(scenario, ["update"])[0].entries), seed)
    overlaps = sorted(two_writers(result.history, result.container_specs), key=lambda overlap: overlap.length)
    longest = {o.service: o.length for o in overlaps if o.names[0] == o.names[1]}
    single_writers = [name for name in names if name in longest and not roles(scenario)[name].may_run_twice]
    return _impacts(result, names), {name: longest[name] for name in single_writers}


def _impacts(result: Result, names: list[str]) -> dict[str, Impact]:
    measured = impacts(result.history.as_desired)
    return {name: measured[name] for name in names if name in measured}
