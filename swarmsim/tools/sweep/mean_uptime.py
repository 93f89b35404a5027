"""Estimates the mean uptime over the runs of a scenario whose faults occur at a rate (docs/sweeps.md#uptime).

The spread between runs is not enough for an interval, because a long outage that no run had can outweigh all that were
seen. The interval therefore allows for unseen outages as long as the file's longest mean repair time, the longest
outage seen, or `_possible_outage`. The runs are *too few* if the downtime could then be over twice the measured one.

A run that was not measured to its end counts as far as it was measured. The rest could have been one long outage, so
the uptime then has no lower bound.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from decimal import Decimal
from math import inf, nan
from typing import NamedTuple

from swarmsim.analysis.history import History
from swarmsim.analysis.history.down_causes import causes_in, shares, time_by_cause, time_by_entry
from swarmsim.analysis.history.leaderless import working_managers
from swarmsim.analysis.history.step_function import Period, StepFunction
from swarmsim.analysis.history.traffic import service_of
from swarmsim.analysis.history.uptime import (
    LEADER,
    Subject,
    Uptime,
    count_starts_without_data,
    format_uptime,
    services_of,
    uptime_of,
)
from swarmsim.runner.result import Result
from swarmsim.scenario.loader import Scenario
from swarmsim.text import count_of
from swarmsim.trace.events import ContainerBoots
from .intervals import Estimate, total_bounds

YEAR = 365 * 86_400
#: The keys of entry points begin with this, which the name of a service cannot.
ENTRY_POINT = "entry point "
_CLEAN_EXITS = ("exit", "stop_engine")


class RunDowntime(NamedTuple):
    """Sums up the periods in which a subject was down in one run. Times are in seconds."""

    measured: float
    is_complete: bool  # whether the run was measured to its end
    ends_down: bool
    outages: int
    longest: float
    squares: float  # the sum of the squared lengths
    causes: dict[str, float]  # the time down for each cause
    unseen: float = 0  # see `_possible_outage`
    causes_by_entry: Mapping[str, float] = {}
    starts_without_data: int = 0


NOT_MEASURED = RunDowntime(0, is_complete=False, ends_down=False, outages=0, longest=0, squares=0, causes={})


class MeanUptime(NamedTuple):
    """The result for one subject in one variant. `grid_results` describes the fields."""

    percent: Estimate
    down_per_year: Estimate
    outages_per_year: Estimate
    too_few_runs: bool
    years: float
    outages: int
    causes: dict[str, float]
    not_measured: int
    ended_down: int
    causes_by_entry: dict[str, float]
    starts_without_data: int

    @property
    def lost_data(self) -> str:
        return f"{count_of(self.starts_without_data, 'start')} without data" if self.starts_without_data else ""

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
    causes, by_entry = _shares(run.causes for run in runs), _shares(run.causes_by_entry for run in runs)
    starts = sum(run.starts_without_data for run in runs)
    ended_down = sum(run.ends_down for run in runs)
    return MeanUptime(percent, down, count, too_few, years, outages, causes, not_measured, ended_down, by_entry, starts)


def _shares(by_run: Iterable[Mapping[str, float]]) -> dict[str, float]:
    times: Counter[str] = Counter()
    for own in by_run:
        times.update(own)
    return shares(times)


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
    """Measure these services, their entry points and the `LEADER`. Those without an uptime are left out."""
    paths = (path for path in result.history.application.entry_points if path.service in services)
    subjects: dict[str, Subject] = {ENTRY_POINT + path.name: path for path in paths}
    subjects |= {result.scenario.stack.short_name(name): name for name in (*services, LEADER)}
    uptimes = {key: uptime_of(result.history, subject) for key, subject in subjects.items()}
    return {key: _read_downtime(result, subjects[key], uptime) for key, uptime in uptimes.items() if uptime}


def _read_downtime(result: Result, subject: Subject, uptime: Uptime) -> RunDowntime:
    history = result.history
    parts = causes_in(history, subject, uptime.down_periods)
    if subject == LEADER:
        measured, causes = uptime.period.length, _leader_causes(history, uptime)
    else:
        service = history.services.by_name[subject if isinstance(subject, str) else subject.service]
        measured = sum(until - since for since, until, count in service.desired.spans(*uptime.period) if count)
        causes = time_by_cause(parts)
    lengths = [period.length / 1e6 for period in uptime.down_periods]
    names = [name for name in services_of(subject) if name in history.downtime]
    return RunDowntime(
        measured=measured / 1e6,
        is_complete=not (ended_early(result) or history.why_not_measured),
        ends_down=uptime.ends_down,
        outages=len(lengths),
        longest=max(lengths, default=0),
        squares=sum(length**2 for length in lengths),
        causes={cause: time / 1e6 for cause, time in causes.items()},
        unseen=max(_possible_outage(result, name) for name in names or [LEADER]),
        causes_by_entry={name: time / 1e6 for name, time in time_by_entry(history, parts).items()},
        starts_without_data=count_starts_without_data(history, subject),
    )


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


def _leader_causes(history: History, uptime: Uptime) -> Counter[str]:
    times: Counter[str] = Counter()
    for down in uptime.down_periods:
        spans = history.derived(_has_quorum).spans(*down)
        times["election" if all(has_quorum for _, _, has_quorum in spans) else "no quorum"] += down.length
    return times


def _has_quorum(history: History) -> StepFunction[bool]:
    has_quorum = StepFunction(True)
    for part in working_managers(history, Period(0, history.end)):
        has_quorum.put(part.period.since, 2 * part.connected > part.members)
    return has_quorum
