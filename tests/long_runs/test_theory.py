"""Simulated uptimes agree with probability theory, in the cases for which it has a formula."""

from collections import Counter
from math import comb, sqrt
from typing import Any, NamedTuple

import pytest

import swarmsim
from swarmsim.analysis.history.step_function import running_total
from swarmsim.analysis.history.uptime import LEADER, uptime_of
from tests.support import nightly
from . import stacks

pytestmark = pytest.mark.slow
MINUTE = 60_000_000
MTBF, MTTR = 12, 4  # hours
OFF = MTTR / (MTBF + MTTR)


class Case(NamedTuple):
    """A subject that is down while at least `fatal` of its `parts` are off."""

    subject: str
    parts: int
    fatal: int
    fault: dict[str, Any]
    deploy: dict[str, Any]


CASES = {
    "pinned": Case("web", 1, 1, {"crash": "w1"}, {"placement": {"constraints": ["node.hostname == w1"]}}),
    "apart": Case("web", 2, 2, {"crash": "workers"}, {"replicas": 2, "placement": {"max_replicas_per_node": 1}}),
    "zone": Case("web", 1, 1, {"crash": "zone=a", "together": True}, {"replicas": 2}),
    "three managers": Case(LEADER, 3, 2, {"crash": "managers"}, {}),
    "five managers": Case(LEADER, 5, 3, {"crash": "managers"}, {}),
}


def run(case: Case, failures: int) -> swarmsim.Result:
    nodes = {"m1": {"availability": "drain"}, "w1..w2": {"labels": {"zone": "a"}}}
    scenario = swarmsim.Scenario(
        cluster={"managers": case.parts if case.subject == LEADER else 1, "workers": 2, "nodes": nodes},
        services={"web": {"image": "web:1", "deploy": case.deploy}},
        duration=f"{failures * (MTBF + MTTR) // case.parts}h",
        timeline=[case.fault | {"mtbf": f"{MTBF}h", "mttr": f"{MTTR}h"}],
    )
    return swarmsim.run(scenario, gossip=False)


def time_with_too_few(result: swarmsim.Result, fatal: int) -> int:
    changes = Counter[int]()
    for action in result.history.entries.actions:
        changes[action.at] += 1
        changes[action.ended_at] -= 1
    return sum(until - since for since, until, off in running_total(changes).spans(0, result.ended_at) if off >= fatal)


@pytest.mark.parametrize("case", CASES.values(), ids=CASES)
def test_the_time_down_is_that_of_the_binomial_formula_plus_the_time_to_recover(case: Case) -> None:
    failures = nightly.size(100, 600)
    expected = sum(comb(case.parts, n) * OFF**n * (1 - OFF) ** (case.parts - n) for n in range(case.fatal, 6))
    # The state is correlated for at most MTTR × (1 - OFF), which bounds the variance of its mean over time.
    deviation = sqrt(2 * expected * (1 - expected) * OFF * (1 - OFF) * case.parts / failures)

    result = run(case, failures)

    uptime = uptime_of(result.history, case.subject)
    assert uptime is not None
    assert 0 < uptime.down - time_with_too_few(result, case.fatal) < len(uptime.down_periods) * MINUTE
    assert 1 - uptime.percent / 100 == pytest.approx(expected, abs=3 * deviation)
    assert len(result.history.entries.actions) == pytest.approx(failures, abs=3 * sqrt(failures))


@pytest.mark.parametrize(
    ("services", "parts", "fatal"),
    [(stacks.SITE, 2, 1), (stacks.PROXIED, 2, 1), (stacks.CLUSTERED, 3, 2)],
    ids=["two in series", "a proxy in front", "two of three"],
)
def test_an_entry_point_has_the_uptime_of_its_block_diagram(services: stacks.Data, parts: int, fatal: int) -> None:
    failures = nightly.size(100, 600)
    expected = sum(comb(parts, n) * OFF**n * (1 - OFF) ** (parts - n) for n in range(fatal, parts + 1))
    deviation = sqrt(2 * expected * (1 - expected) * OFF * (1 - OFF) * parts / failures)
    crashes = {"crash": "workers", "mtbf": f"{MTBF}h", "mttr": f"{MTTR}h"}

    result = stacks.run(services, crashes, workers=parts, duration=f"{failures * (MTBF + MTTR) // parts}h")

    uptime = uptime_of(result.history, *result.history.application.entry_points)
    assert uptime is not None
    assert 0 < uptime.down - time_with_too_few(result, fatal) < len(uptime.down_periods) * MINUTE
    assert 1 - uptime.percent / 100 == pytest.approx(expected, abs=3 * deviation)
