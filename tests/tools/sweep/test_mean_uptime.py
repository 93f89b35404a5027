"""The interval of the mean uptime holds the value from probability theory. Drawn outages stand in for whole runs."""

from collections.abc import Iterator
from math import comb, isnan, log
from random import Random
from typing import NamedTuple

import pytest

import swarmsim
from swarmsim.tools.sweep.mean_uptime import YEAR, MeanUptime, mean_uptime
from swarmsim.tools.sweep.run_downtime import NOT_MEASURED, RunDowntime
from tests.scenario.test_rates import PINNED, Data, scenario
from tests.support import nightly

HOUR, DAY = 3600, 86_400


def downtime(measured: float, lengths: list[float], is_complete: bool, ends_down: bool) -> RunDowntime:
    squares, causes = sum(length**2 for length in lengths), {"crash": sum(lengths)} if lengths else {}
    return RunDowntime(measured, is_complete, ends_down, len(lengths), max(lengths, default=0), squares, causes)


class Group(NamedTuple):
    """Independent nodes. The service is down while at least `fatal` of them are off."""

    nodes: int = 1
    fatal: int = 1
    mtbf: float = 30 * DAY
    repair: float = HOUR
    is_fixed: bool = False
    burst: int = 1  # each outage occurs this many times

    @property
    def share_down(self) -> float:
        p, n = self.repair / (self.mtbf + self.repair), self.nodes
        return self.burst * sum(comb(n, k) * p**k * (1 - p) ** (n - k) for k in range(self.fatal, n + 1))

    def outages(self, random: Random) -> Iterator[float]:
        changes = []
        for _ in range(self.nodes):
            at = random.expovariate(1 / self.mtbf)
            while at < YEAR:
                end = at + (self.repair if self.is_fixed else random.expovariate(1 / self.repair))
                changes += [(at, 1), (min(end, YEAR), -1)]
                at = end + random.expovariate(1 / self.mtbf)
        off, since = 0, 0.0
        for at, change in sorted(changes):
            if off == self.fatal and change < 0:
                yield from [at - since] * self.burst
            off += change
            if off == self.fatal and change > 0:
                since = at


MOVES = Group(mtbf=YEAR / 9, repair=20, is_fixed=True)
CASES = {
    "pinned": [Group()],
    "two apart": [Group(2, 2)],
    "zone": [Group(mtbf=YEAR, repair=4 * HOUR)],
    "quorum of 3": [Group(3, 2)],
    "quorum of 5": [Group(5, 3)],
    "quorum of 5, slow repairs": [Group(5, 3, repair=DAY)],
    "moves and rare overlaps": [MOVES, Group(2, 2)],
    "overlaps dominate": [MOVES, Group(2, 2, repair=4 * HOUR)],
    "pinned in a zone that rarely fails": [Group(), Group(mtbf=10 * YEAR, repair=3 * DAY)],
}


def batches(groups: list[Group], seeds: int) -> list[MeanUptime]:
    random = Random(seeds)

    def year() -> RunDowntime:
        return downtime(YEAR, [length for group in groups for length in group.outages(random)], True, False)

    return [mean_uptime([year() for _ in range(seeds)], max(group.repair for group in groups)) for _ in range(200)]


def count_covering(groups: list[Group], results: list[MeanUptime]) -> int:
    true = 100 * (1 - sum(group.share_down for group in groups))
    bounds = (result.percent[1:] for result in results)
    return sum(low is not None and high is not None and low <= true <= high for low, high in bounds)


@pytest.mark.parametrize("seeds", nightly.first(3, [1, 3, 20, 100, 500]))
@pytest.mark.parametrize("case", CASES)
def test_the_interval_holds_the_true_value_even_if_the_runs_are_too_few(case: str, seeds: int) -> None:
    assert count_covering(CASES[case], batches(CASES[case], seeds)) >= 180


def test_outages_in_bursts_widen_the_interval() -> None:
    groups = [Group(burst=10)]

    assert count_covering(groups, batches(groups, 20)) >= 180


def test_twenty_years_suffice_for_a_pinned_replica_and_give_a_narrow_interval() -> None:
    for result in batches(CASES["pinned"], 20):
        value, low, high = result.down_per_year
        assert not result.too_few_runs
        assert 0.7 * value < (low or 0) < (high or 0) < 1.4 * value


def test_twenty_years_are_too_few_for_an_overlap_in_thirty_years() -> None:
    assert all(result.too_few_runs for result in batches(CASES["moves and rare overlaps"], 20))


def test_the_printed_interval_is_rounded_outwards_but_not_to_100() -> None:
    run = downtime(YEAR, [HOUR] * 12, True, False)  # 99.863%

    assert mean_uptime([run] * 5000, HOUR).text == "99.86% [99.86%, 99.87%]"
    assert "100" not in mean_uptime([downtime(YEAR, [0.01], True, False)], 0).text


def test_no_outage_gives_a_bound_and_no_value() -> None:
    runs = [downtime(YEAR, [], True, False)] * 20

    result = mean_uptime(runs, HOUR)

    assert isnan(result.percent.value)
    assert result.outages_per_year.high == pytest.approx(-log(0.025) / 20, rel=0.01)
    assert result.text == "at least 99.9979%"
    assert result.too_few_runs
    assert mean_uptime(runs, 0).percent.low is None


@pytest.mark.parametrize("last", [NOT_MEASURED, downtime(DAY, [5], False, True)])
def test_one_incomplete_run_removes_the_lower_bound(last: RunDowntime) -> None:
    runs = [downtime(YEAR, [HOUR], True, False)] * 99

    result = mean_uptime([*runs, last], HOUR)

    assert (result.percent.low, result.not_measured, result.too_few_runs) == (None, 1, True)
    assert not mean_uptime(runs, HOUR).too_few_runs


def swept(service: Data, *timeline: Data) -> MeanUptime:
    services = {"web": {"image": "web:1", **service}, "db": PINNED}
    return swarmsim.run_grid(scenario(*timeline, services=services), {}, [1], jobs=1).uptimes["web"][0]


@pytest.mark.parametrize(
    ("policy", "rare", "too_few"),
    [
        ({}, "exit", False),
        ({"condition": "on-failure"}, "kill", False),
        ({"condition": "on-failure"}, "exit", True),
        ({"max_attempts": 30}, "kill", True),
        ({"max_attempts": 99}, "kill", False),  # a day has about 24 failures
    ],
    ids=str,
)
def test_the_interval_allows_for_a_restart_policy_that_gives_up(policy: Data, rare: str, too_few: bool) -> None:
    result = swept({"deploy": {"restart_policy": policy}}, {"kill": "web", "mtbf": "1h"}, {rare: "web", "mtbf": "999d"})

    assert result.too_few_runs == too_few


def test_the_time_of_a_restart_bounds_the_overlaps_of_killed_containers() -> None:
    assert swept({"deploy": {"replicas": 2}}, {"kill": "web", "mtbf": "6h"}).text.startswith("at least 99.9")


@pytest.mark.parametrize(
    "service", [{"deploy": {"restart_policy": {"delay": "1h"}}}, {"x-sim": {"listen": "1h"}}], ids=str
)
def test_an_unseen_outage_lasts_as_long_as_a_slow_restart(service: Data) -> None:
    result = swept(service, {"crash": "workers", "mtbf": "999d", "for": "1m"})

    assert result.outages == 0
    assert result.down_per_year.high / result.outages_per_year.high >= HOUR


def test_the_time_after_a_removal_is_not_counted() -> None:
    result = swept({}, {"kill": "web", "mtbf": "1h"}, {"at": "6h", "remove": "web"})

    assert result.years * YEAR == pytest.approx(6 * HOUR, abs=10)


@pytest.mark.parametrize(
    ("service", "killed", "cause"),
    [
        ({"x-sim": {"needs": {"db": "fail"}}}, "db", "kill: dependency down"),
        ({"x-sim": {"needs": ["db"]}}, "db", "kill: dependency down"),
        ({"deploy": {"restart_policy": {"max_attempts": 1}}}, "web", "kill: not restarted"),
    ],
)
def test_a_single_replica_is_not_blamed_where_more_would_not_help(service: Data, killed: str, cause: str) -> None:
    assert next(iter(swept(service, {"kill": killed, "mtbf": "3h"}).causes)) == cause
