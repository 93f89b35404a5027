"""The verdict on a target and the paired difference keep their error rates. Drawn outages stand in for whole runs."""

from collections import Counter
from itertools import accumulate
from math import sqrt
from random import Random

import pytest

from swarmsim.tools.sweep.intervals import Z, margin_of_mean
from swarmsim.tools.sweep.mean_uptime import YEAR, DowntimeSample, mean_uptime
from swarmsim.tools.sweep.run_downtime import NOT_MEASURED, RunDowntime
from swarmsim.tools.sweep.target import RISK, Target
from .test_mean_uptime import HOUR, Group, downtime

TARGET = Target(99.99, 100)
QUIET = downtime(YEAR, [], True, False)


def verdicts(factor: float, repair: float) -> Counter[str]:
    """Make 200 trials in which the true downtime is `factor` times what the target allows."""
    random, group = Random(1), Group(mtbf=YEAR * repair / (factor * TARGET.allowed), repair=repair)
    counts: Counter[str] = Counter()
    for _ in range(200):
        runs: list[RunDowntime] = []
        for seeds in TARGET.looks:
            runs += [downtime(YEAR, list(group.outages(random)), True, False) for _ in range(seeds - len(runs))]
            verdict = TARGET.judge({"web": DowntimeSample(runs, repair)}, ["web"], is_fresh=False)
            if not verdict.needs_seeds:
                break
        counts[verdict.verdict] += 1
    return counts


@pytest.mark.parametrize("repair", [300, HOUR])
@pytest.mark.parametrize(("factor", "wrong"), [(1.3, "meets"), (0.7, "misses")])
def test_a_variant_near_the_target_rarely_gets_the_opposite_verdict(factor: float, wrong: str, repair: float) -> None:
    assert verdicts(factor, repair)[wrong] <= 10


@pytest.mark.parametrize("repair", [300, HOUR])
@pytest.mark.parametrize(("factor", "right"), [(3, "misses"), (1 / 3, "meets")])
def test_a_variant_far_from_the_target_is_decided(factor: float, right: str, repair: float) -> None:
    assert verdicts(factor, repair)[right] >= 180


def test_all_looks_together_stay_within_the_risk() -> None:
    random = Random(1)
    walks = (list(accumulate(random.gauss() for _ in range(100))) for _ in range(4000))

    highest = [max(walk[n - 1] / sqrt(n) for n in TARGET.looks) for walk in walks]

    assert sum(z > TARGET.z for z in highest) <= RISK * 4000 < sum(z > Z for z in highest)


@pytest.mark.parametrize(
    ("web", "db", "is_fresh", "expected"),
    [
        (QUIET, QUIET, False, "meets"),
        (QUIET, QUIET._replace(starts_without_data=1), False, "misses"),
        (NOT_MEASURED, QUIET, False, "undecided"),
        (QUIET, QUIET, True, "undecided"),
    ],
)
def test_a_good_interval_is_not_enough(web: RunDowntime, db: RunDowntime, is_fresh: bool, expected: str) -> None:
    samples = {"web": DowntimeSample([*[QUIET] * 20, web], 60), "db": DowntimeSample([db], 60)}

    verdict = TARGET.judge(samples, ["web"], is_fresh)

    assert (verdict.verdict, verdict.needs_seeds) == (expected, False)


def test_the_seeds_that_are_said_to_be_needed_suffice() -> None:
    run = downtime(YEAR, [20] * 10, True, False)

    needed = mean_uptime([run] * 4, HOUR).seeds_needed

    assert [mean_uptime([run] * seeds, HOUR).too_few_runs for seeds in (needed * 2 // 3, needed)] == [True, False]


def test_the_interval_of_a_difference_holds_the_true_saving() -> None:
    random, true, covered = Random(1), YEAR * Group().share_down / 2, 0
    for _ in range(200):
        years = [list(Group().outages(random)) for _ in range(8)]
        whole, half = ([downtime(YEAR, [part * t for t in year], True, False) for year in years] for part in (1, 0.5))
        _, low, high = DowntimeSample(whole, HOUR).minus(DowntimeSample(half, HOUR / 2)).down_per_year
        covered += 0 < low < true < high
    assert covered >= 190


def test_the_margin_agrees_with_the_table_of_students_distribution() -> None:
    assert margin_of_mean([-1, 1] * 5, Z) == pytest.approx(2.262 / 3, rel=0.01)


def test_seeds_that_are_alike_by_luck_do_not_narrow_a_difference() -> None:
    before = DowntimeSample([downtime(YEAR, [HOUR] * 100, True, False)] * 4, 1)

    assert before.minus(DowntimeSample([QUIET] * 4, 1)).down_per_year.low < 90 * HOUR


def test_data_that_is_lost_only_in_a_dense_run_misses_the_target() -> None:
    verdict = TARGET.judge({"db": DowntimeSample([QUIET] * 20, 60, rare_loss=True)}, ["db"], False)

    assert (verdict.verdict, verdict.reason) == ("misses", "db loses data")


def test_no_saving_is_longer_than_a_year() -> None:
    before = DowntimeSample([downtime(YEAR, [0.9 * YEAR], True, False), QUIET], 60)

    saved = before.minus(DowntimeSample([QUIET] * 2, 60))

    assert (saved.down_per_year.low, saved.down_per_year.high) == (-YEAR, YEAR)
