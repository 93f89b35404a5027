"""Decides whether each variant meets `--target`, with as few seeds as that takes (docs/sweeps.md#meet-a-target)."""

from collections.abc import Mapping, Sequence
from math import ceil
from statistics import NormalDist
from typing import Literal, NamedTuple

from swarmsim.scenario.workload.data_safety import UnsafeData
from swarmsim.text import count_of, join_and
from .intervals import Estimate, Z
from .mean_uptime import YEAR, DowntimeSample
from .run_downtime import ENTRY_POINT

#: The highest probability of a wrong verdict, over all looks at the interval.
RISK = 0.05
#: The seeds of the first batch, and the factor by which each further batch raises their number.
FIRST_BATCH, GROWTH = 4, 1.3
#: A later look shares most of its seeds with the one before, so it adds at most this fraction of the first one's risk.
RISK_OF_LATER_LOOK = 0.5


class TargetVerdict(NamedTuple):
    verdict: Literal["meets", "misses", "undecided"]
    subject: str  # the entry point or service that decides
    reason: str = ""  # what decides, if the interval does not
    seeds_needed: int | None = None

    @property
    def needs_seeds(self) -> bool:
        return self.verdict == "undecided" and not self.reason


class Target:
    """A lower limit on the mean uptime. `looks` has the numbers of seeds after which the variants are judged."""

    def __init__(self, percent: float, seeds: int) -> None:
        self.percent = percent
        self.text = f"{percent:.12g}%"
        self.allowed = YEAR * (100 - percent) / 100  # seconds down a year
        self.looks = [min(seeds, FIRST_BATCH)]
        while self.looks[-1] < seeds:
            self.looks.append(min(seeds, ceil(GROWTH * self.looks[-1])))
        self.z = max(Z, NormalDist().inv_cdf(1 - RISK / (1 + RISK_OF_LATER_LOOK * (len(self.looks) - 1))))

    def judge(
        self,
        samples: Mapping[str, DowntimeSample],
        subjects: Sequence[str],
        is_fresh: bool,
        unsafe: Sequence[UnsafeData] = (),
        failed_runs: int = 0,
    ) -> TargetVerdict:
        """Judge one variant by these subjects. `is_fresh` says that a run is shorter than the time between failures."""
        if not subjects:
            return TargetVerdict("undecided", "", "not measured")
        down = {name: samples[name].down_per_year(self.z) for name in subjects}
        missing = [name for name in subjects if self._misses(down[name])]
        unproven = [name for name in subjects if not self._meets(down[name])]
        worst = max(missing or unproven or subjects, key=lambda name: down[name].value)
        if stores := losing_data(samples):
            verb = "loses" if len(stores) == 1 else "lose"
            return TargetVerdict("misses", worst, f"{join_and(stores, 2)} {verb} data")
        if certain := [harm for harm in unsafe if harm.is_certain]:
            return TargetVerdict("misses", worst, certain[0].text)
        if missing:
            return TargetVerdict("misses", worst)
        if failed_runs:
            return TargetVerdict("misses", worst, f"{count_of(failed_runs, 'run')} failed a check")
        if unsafe:
            return TargetVerdict("undecided", worst, unsafe[0].text)
        if unmeasured := [name for name in subjects if samples[name].not_measured]:
            return TargetVerdict("undecided", unmeasured[0], "not measured")
        if unproven:
            needed = samples[worst].seeds_needed(self.z, lambda each: self._meets(each) or self._misses(each))
            return TargetVerdict("undecided", worst, seeds_needed=needed)
        return (
            TargetVerdict("undecided", worst, "the runs are too short") if is_fresh else TargetVerdict("meets", worst)
        )

    def _meets(self, down: Estimate) -> bool:
        return down.high is not None and down.high <= self.allowed

    def _misses(self, down: Estimate) -> bool:
        return down.low is not None and down.low > self.allowed


def losing_data(samples: Mapping[str, DowntimeSample]) -> list[str]:
    """Return the services that started without their data, or else the entry points behind which one did."""
    names = [name for name, sample in samples.items() if sample.loses_data]
    return [name for name in names if not name.startswith(ENTRY_POINT)] or [n.removeprefix(ENTRY_POINT) for n in names]
