"""Estimates the mean uptime over the runs of a scenario whose faults occur at a rate (docs/sweeps.md#uptime).

The spread between runs is not enough for an interval, because a long outage that no run had can outweigh all that were
seen. The interval therefore allows for unseen outages as long as the file's longest mean repair time, the longest
outage seen, or `_possible_outage`. The runs are *too few* if the downtime could then be over twice the measured one.

A run that was not measured to its end counts as far as it was measured. The rest could have been one long outage, so
the uptime then has no lower bound.
"""

from __future__ import annotations

from bisect import bisect_right
from collections import Counter
from collections.abc import Sequence
from decimal import Decimal
from math import inf, nan
from typing import NamedTuple

from swarmsim.analysis.history import History
from swarmsim.analysis.history.leaderless import working_managers
from swarmsim.analysis.history.outage_records import outage_records
from swarmsim.analysis.history.step_function import Period, StepFunction
from swarmsim.analysis.history.traffic import service_of
from swarmsim.analysis.history.uptime import LEADER, format_uptime, uptime_of
from swarmsim.runner.result import Result
from swarmsim.scenario.loader import Scenario
from swarmsim.trace.events import ContainerBoots
from .intervals import Estimate, total_bounds

YEAR = 365 * 86_400
_CLEAN_EXITS = ("exit", "stop_engine")


class RunDowntime(NamedTuple):
    """Sums up the periods in which a service or the `LEADER` was down in one run. Times are in seconds."""

    measured: float
    is_complete: bool  # whether the run was measured to its end
    ends_down: bool
    outages: int
    longest: float
    squares: float  # the sum of the squared lengths
    causes: dict[str, float]  # the time down for each cause
    unseen: float = 0  # see `_possible_outage`

    @classmethod
    def of(cls, measured: float, outages: list[tuple[float, str]], is_complete: bool, ends_down: bool) -> RunDowntime:
        causes: dict[str, float] = {}
        for length, cause in outages:
            causes[cause] = causes.get(cause, 0) + length
        longest = max((length for length, _ in outages), default=0)
        squares = sum(length**2 for length, _ in outages)
        return cls(measured, is_complete, ends_down, len(outages), longest, squares, causes)


NOT_MEASURED = RunDowntime.of(0, [], is_complete=False, ends_down=False)


class MeanUptime(NamedTuple):
    """The result for a service or the `LEADER` in one variant. `grid_results` describes the fields."""

    percent: Estimate
    down_per_year: Estimate
    outages_per_year: Estimate
    too_few_runs: bool
    years: float
    outages: int
    causes: dict[str, float]
    not_measured: int
    ended_down: int

    @property
    def text(self) -> str:
        value, low, high = self.percent
        if low is None and not (self.outages or self.not_measured):
            return "no outage seen"
        if low is None:
            return f"{format_uptime(value)} in the time measured" if self.outages else "unknown"
        text = f"at least {format_uptime(low)}"
        if self.outages and high is not None:
            # Add one in the last printed digit, because rounding this bound down would narrow the interval.
            high = min(100, high + min(0.01, 10 ** (Decimal(100 - high).adjusted() - 1)))
            text = f"{format_uptime(value)} [{format_uptime(low)}, {format_uptime(high)}]"
        return f"{text}, too few runs" if self.too_few_runs else text


def mean_uptime(runs: Sequence[RunDowntime], repair: float) -> MeanUptime:
    """Combine the runs of one variant. `repair` is the result of `longest_repair`."""
    years = sum(run.measured for run in runs) / YEAR
    outages = sum(run.outages for run in runs)
    not_measured = sum(not run.is_complete for run in runs)
    totals = [sum(run.causes.values()) for run in runs]
    unseen = max(repair, *(max(run.longest, run.unseen) for run in runs))
    down = _per_year(totals, sum(run.squares for run in runs), unseen, years, YEAR)
    count = _per_year([run.outages for run in runs], outages, 1, years, inf)
    if not_measured:
        down, count = down._replace(high=None), count._replace(high=None)
    low, high = (None if time is None else 100 * (1 - time / YEAR) for time in (down.high, down.low))
    percent = Estimate(100 * (1 - down.value / YEAR) if outages else nan, low, high)
    too_few = down.high is None or down.high > 2 * down.value
    times: Counter[str] = Counter()
    for run in runs:
        times.update(run.causes)
    causes = {cause: time / times.total() for cause, time in times.most_common()}
    ended_down = sum(run.ends_down for run in runs)
    return MeanUptime(percent, down, count, too_few, years, outages, causes, not_measured, ended_down)


def _per_year(totals: Sequence[float], squares: float, unseen: float, years: float, limit: float) -> Estimate:
    if not years:
        return Estimate(nan, None, None)
    value, low, high = (min(limit, total / years) for total in (sum(totals), *total_bounds(totals, squares, unseen)))
    return Estimate(value, low, high if unseen else None)


def longest_repair(scenario: Scenario) -> float:
    """Return the longest mean repair time of the faults at a rate, in seconds, however rarely they occur."""
    repairs = (sum(entry.duration_range or ()) / 2 for entry in scenario.timeline if entry.rate)
    return max(repairs, default=0) / 1e6


def ended_early(result: Result) -> bool:
    return result.ended_at < (result.scenario.duration or 0)


def read_downtimes(result: Result, services: Sequence[str]) -> dict[str, RunDowntime]:
    """Measure these services and the `LEADER`. Those without an uptime, such as jobs, are left out."""
    history = result.history
    is_complete = not (ended_early(result) or history.why_not_measured)
    downtimes = {}
    for name in (*services, LEADER):
        if uptime := uptime_of(history, name):
            outages = [(period.length / 1e6, _cause(history, name, period)) for period in uptime.down_periods]
            ends_down = any(period.until == uptime.period.until for period in uptime.down_periods)
            downtime = RunDowntime.of(uptime.period.length / 1e6, outages, is_complete, ends_down)
            if name != LEADER:
                spans = history.services.by_name[name].desired.spans(*uptime.period)
                desired = sum(until - since for since, until, count in spans if count)
                downtime = downtime._replace(measured=desired / 1e6)
            downtimes[result.scenario.stack.short_name(name)] = downtime._replace(unseen=_possible_outage(result, name))
    return downtimes


def _possible_outage(result: Result, name: str) -> float:
    """Return the seconds for which the service could be down, where the time of a repair says nothing about that."""
    history, rest_of_run = result.history, result.ended_at / 2e6
    if result.scenario.cluster.swarm.autolock:
        return rest_of_run  # nobody unlocks a manager after a drawn failure
    if name == LEADER:
        return 0
    can_exit_with_0 = any(entry.rate and entry.verb in _CLEAN_EXITS for entry in result.scenario.timeline)
    specs = [write.event for write in history.services.by_name[name].events]
    for spec in specs:
        if spec.max_attempts or spec.condition == "none" or (spec.condition != "any" and can_exit_with_0):
            return rest_of_run  # the restart policy can give up
    boots = (boot.event.takes for boot in history.trace.of(ContainerBoots) if service_of(boot.event.name) == name)
    restart: int = max(spec.restart_delay + spec.start_time for spec in specs) + max(boots, default=0)
    return restart / 1e6


def _cause(history: History, name: str, down: Period) -> str:
    if name == LEADER:
        spans = history.derived(_has_quorum).spans(*down)
        return "election" if all(has_quorum for _, _, has_quorum in spans) else "no quorum"
    records = outage_records(history, name)
    return records[bisect_right(records, down.since, key=lambda record: record.since) - 1].cause


def _has_quorum(history: History) -> StepFunction[bool]:
    has_quorum = StepFunction(True)
    for part in working_managers(history, Period(0, history.end)):
        has_quorum.put(part.period.since, 2 * part.connected > part.members)
    return has_quorum
