"""Estimates the mean uptime over the runs of a scenario whose faults occur at a rate (docs/sweeps.md#uptime).

The spread between runs is not enough for an interval, because a long outage that no run had can outweigh all that were
seen. The interval therefore allows for unseen outages as long as the longest one seen, or those of `dense_runs`.
The runs are *too few* if the downtime could then be over twice the measured one. Planned downtime recurs in every run,
so it adds only as much to the interval as the runs differ in it.

A run that was not measured to its end counts as far as it was measured. The rest could have been one long outage, so
the uptime then has no lower bound.
"""

from collections import Counter
from collections.abc import Callable, Iterable, Mapping, Sequence
from decimal import Decimal
from math import ceil, nan, sqrt
from statistics import fmean
from typing import NamedTuple

from swarmsim.analysis.history.down_causes import shares
from swarmsim.analysis.history.uptime import (
    format_uptime,
)
from swarmsim.text import count_of
from .formatting import format_number, format_time
from .intervals import Estimate, Z, margin_of_mean, mean_difference, spread_of, total_bounds
from .run_downtime import RunDowntime

YEAR = 365 * 86_400
#: Further seeds are of no use if more than this many are needed.
MAX_SEEDS = 200_000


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
    seeds_needed: int | None
    important_starts: int  # those of `starts_without_data` whose data matters
    planned_per_year: float

    @property
    def lost_data(self) -> str:
        return count_of(self.important_starts, "time") if self.important_starts else ""

    @property
    def observed(self) -> str:
        """What a year brought on average, such as `3.19 min in 10.5 outages`."""
        count = format_number(self.outages_per_year.value)
        text = f"{format_time(self.down_per_year.value)} in {count} outage{'' if count == '1' else 's'}"
        if not self.outages:
            text = "not measured" if self.not_measured else "no outage seen"
        return f"{text} (data is lost)" if self.important_starts else text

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
            if 100 - high < (100 - value) / 1000:
                high = 100  # further nines would say nothing
            text = f"{format_uptime(value)} [{format_uptime(low)}, {format_uptime(high)}]"
        return text


class Difference(NamedTuple):
    """By how much one variant exceeds another, over the seeds that both have run."""

    down_per_year: Estimate
    outages_per_year: Estimate

    @property
    def negated(self) -> Difference:
        return Difference(*(Estimate(-value, high and -high, low and -low) for value, low, high in self))

    @property
    def changes_downtime(self) -> bool:
        """Rare outages can hide a small change of the time down. The number of outages must then confirm it."""
        down, outages = self
        return down.excludes_zero or (outages.excludes_zero and down.value * outages.value > 0)

    @property
    def is_measurable(self) -> bool:
        return self.down_per_year.excludes_zero or self.outages_per_year.excludes_zero


class DowntimeSample:
    """The runs of one subject in one variant. An outage that none of them had may last for `unseen` seconds."""

    def __init__(self, runs: Sequence[RunDowntime], unseen: float, rare_loss: bool = False) -> None:
        #: Whether it started without its data in any run. `rare_loss` says so for the dense runs.
        self.loses_data = rare_loss or any(run.starts_without_data for run in runs)
        self.runs = runs
        self.unseen = max(unseen, *(run.longest for run in runs))
        self.years = sum(run.measured for run in runs) / YEAR
        self.not_measured = sum(not run.is_complete for run in runs)

    def down_per_year(self, z: float, factor: float = 1) -> Estimate:
        """With a `factor`, predict the interval for that many times the runs."""
        pairs = [(max(0, run.total - run.planned), run.planned) for run in self.runs]
        value, low, high = self._per_year(pairs, sum(run.squares for run in self.runs), self.unseen, z, factor)
        return Estimate(min(value, YEAR), low and min(low, YEAR), high and min(high, YEAR))

    def outages_per_year(self, z: float) -> Estimate:
        pairs = [(run.outages - run.planned_outages, run.planned_outages) for run in self.runs]
        return self._per_year(pairs, sum(count for count, _ in pairs), 1, z, 1)

    def _per_year(
        self, pairs: Sequence[tuple[float, float]], squares: float, unseen: float, z: float, factor: float
    ) -> Estimate:
        """Estimate a total, of which `pairs` has each run's part by chance and its planned part."""
        if not self.years:
            return Estimate(nan, None, None)
        chance, planned = zip(*pairs, strict=True)
        low, high = total_bounds(sum(chance), spread_of(chance, squares) / factor, unseen / factor, z)
        margin = (len(planned) * margin_of_mean(planned, z) if len(planned) > 1 else planned[0]) / sqrt(factor)
        low, high = low + max(0, sum(planned) - margin), high + sum(planned) + margin
        has_bound = unseen and not self.not_measured
        return Estimate(sum(chance + planned) / self.years, low / self.years, high / self.years if has_bound else None)

    def seeds_needed(self, z: float, is_enough: Callable[[Estimate], bool]) -> int | None:
        """Return about how many seeds make the interval of the downtime narrow enough, if they resemble these."""
        seeds = len(self.runs)
        while not is_enough(self.down_per_year(z, seeds / len(self.runs))):
            seeds = round(float(f"{ceil(1.25 * seeds):.2g}"))
            if seeds > MAX_SEEDS:
                return None
        return seeds

    def minus(self, base: DowntimeSample) -> Difference | None:
        """Return None unless all runs of both were measured."""
        if self.not_measured or base.not_measured:
            return None
        pairs = list(zip(self.runs, base.runs, strict=False))
        scale = YEAR * 2 * len(pairs) / sum(run.measured + other.measured for run, other in pairs)
        down = [YEAR * (run.total / run.measured - other.total / other.measured) for run, other in pairs]
        count = [YEAR * (run.outages / run.measured - other.outages / other.measured) for run, other in pairs]
        # A few seeds can be alike by luck. A difference varies at least as much as the two deviations differ.
        own, other = (scale * sqrt(fmean(run.squares for run in runs)) for runs in zip(*pairs, strict=True))
        value, low, high = mean_difference(down, scale * base.unseen, scale * self.unseen, (own - other) ** 2)
        within_a_year = Estimate(value, low and max(low, -YEAR), high and min(high, YEAR))
        return Difference(within_a_year, mean_difference(count, scale, scale))


def mean_uptime(runs: Sequence[RunDowntime], unseen: float, z: float = Z) -> MeanUptime:
    """Combine the runs of one variant; see `DowntimeSample`."""
    sample = DowntimeSample(runs, unseen)
    down, outages = sample.down_per_year(z), sum(run.outages for run in runs)
    low, high = (None if time is None else 100 * (1 - time / YEAR) for time in (down.high, down.low))
    return MeanUptime(
        percent=Estimate(100 * (1 - down.value / YEAR) if outages else nan, low, high),
        down_per_year=down,
        outages_per_year=sample.outages_per_year(z),
        too_few_runs=not _is_narrow(down),
        years=sample.years,
        outages=outages,
        causes=_shares(run.causes for run in runs),
        not_measured=sample.not_measured,
        ended_down=sum(run.ends_down for run in runs),
        causes_by_entry=_shares(run.causes_by_entry for run in runs),
        # A run from the log of an earlier release has only the starts whose data matters.
        starts_without_data=sum(run.all_starts_without_data or run.starts_without_data for run in runs),
        important_starts=sum(run.starts_without_data for run in runs),
        seeds_needed=sample.seeds_needed(z, _is_narrow) if outages and not sample.not_measured else None,
        planned_per_year=sum(run.planned for run in runs) / (sample.years or nan),
    )


def _is_narrow(down: Estimate) -> bool:
    return down.high is not None and down.high <= 2 * down.value


def _shares(by_run: Iterable[Mapping[str, float]]) -> dict[str, float]:
    times: Counter[str] = Counter()
    for own in by_run:
        times.update(own)
    return shares(times)
