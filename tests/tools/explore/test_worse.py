"""`checks: compare` reports a component that causes more downtime or lost requests than SwarmKit, and no other."""

from pathlib import Path
from typing import Any

import pytest

import swarmsim
from swarmsim.runner.comparison import WORSE, WORSE_SEEDS, ServiceHarm, _confirmed, provisionally
from swarmsim.tools.explore.generators.generate import generate_scenario
from swarmsim.tools.explore.search import GeneratedRun, explore_seed, judge_scenario
from swarmsim.tools.explore.shrink import shrink
from swarmsim.tools.explore.smallest import smallest_failure

CAUTIOUS, EQUAL = "tests.components.harmful:Cautious", "tests.components.harmful:LeastLoaded"
CLIENT, KILL = {"at": "5s", "request": "web", "rate": "10/s", "to": "m1"}, {"at": "10s", "kill": "web.1"}


def scenario(component: str, timeline: list[Any], replicas: int = 1) -> swarmsim.Scenario:
    return swarmsim.Scenario(
        checks="compare",
        components=[component],
        cluster={"managers": 1, "workers": 2},
        services={"web": {"image": "web:1", "ports": ["80:80"], "deploy": {"replicas": replicas}}},
        timeline=timeline,
        duration="110s",
    )


def worse(result: swarmsim.Result) -> list[str]:
    return [violation.variant for violation in result.violations if violation.kind == WORSE]


def test_longer_downtime_and_more_lost_requests_are_reported_with_both_figures() -> None:
    result = swarmsim.run(scenario(CAUTIOUS, [CLIENT, KILL]))

    assert worse(result) == ["down", "lost", "degraded"]
    down = result.violations[0]
    assert down.facts["ours"] - down.facts["theirs"] == pytest.approx(20, abs=0.1)
    assert down.component == CAUTIOUS


@pytest.mark.slow
def test_a_service_that_keeps_serving_is_only_degraded_for_longer() -> None:
    assert worse(swarmsim.run(scenario(CAUTIOUS, [CLIENT, KILL], replicas=3))) == ["degraded"]


@pytest.mark.slow
def test_a_component_that_is_only_unlucky_with_one_seed_is_not_worse() -> None:
    """With some seeds the crash kills the replica that the component placed, but not the one that SwarmKit placed."""
    crash = scenario(EQUAL, [CLIENT, {"at": "10s", "crash": "w1", "for": "5s"}])
    results = (swarmsim.run(crash, seed) for seed in range(1, 30))

    unlucky = next(
        result
        for result in results
        if result.history.downtime["web"].down
        and not result.run_variant(result.scenario.copy_with(components=()), result.seed).history.downtime["web"].down
    )

    assert worse(unlucky) == []


@pytest.mark.parametrize(
    ("ours", "theirs", "is_worse"),
    [
        (ServiceHarm(0.9), 0, False),
        (ServiceHarm(1.1), 0, True),
        (ServiceHarm(110), 100, False),
        (ServiceHarm(112), 100, True),
        (ServiceHarm(49, 50), 0, False),
    ],
)
def test_the_tolerance_is_a_tenth_plus_one_second(ours: ServiceHarm, theirs: float, is_worse: bool) -> None:
    assert ours.exceeds(ServiceHarm(theirs)) is is_worse


def test_only_a_provisional_comparison_takes_fewer_than_ten_seeds() -> None:
    key, seeds = ("down", "web"), []

    def harms(seed: int) -> Any:
        seeds.append(seed)
        return {key: ServiceHarm(20)}, {key: ServiceHarm(5)}

    with provisionally():
        assert _confirmed([key], harms, 1) == [key]
    assert seeds == [2]
    assert _confirmed([key], harms, 1) == [key]
    assert seeds[-1] == WORSE_SEEDS


@pytest.mark.slow
def test_shrinking_keeps_only_what_makes_the_component_worse() -> None:
    idle = [{"at": "6s", "label": "w1", "labels": {"a": "b"}}, {"at": "8s", "promote": "w2"}]

    shrunk = shrink(scenario(CAUTIOUS, [CLIENT, *idle, KILL]), 1)

    assert shrunk is not None
    assert shrunk.data["timeline"] == [KILL]
    assert worse(shrunk.result)[0] == "down"


@pytest.mark.slow
def test_explore_finds_and_minimizes_a_scenario_in_which_a_component_is_worse() -> None:
    base = scenario(CAUTIOUS, []).but(budget={"only": ["kill"]})
    finds: list[GeneratedRun] = [explore_seed(base.data, base.file, seed) for seed in range(1, 9)]

    find, data = smallest_failure(base, [find for find in finds if find.judgement.name == WORSE][:1])

    assert len(data["timeline"]) <= 2
    assert judge_scenario(data, base.file).cause == find.cause


@pytest.mark.parametrize("in_stack", [False, True])
def test_generated_scenarios_have_a_client_only_if_they_are_compared(in_stack: bool, tmp_path: Path) -> None:
    services = "services: {web: {image: 'web:1'}, once: {image: 'once:1', deploy: {mode: replicated-job}}}\n"
    (tmp_path / "app.yml").write_text(services)
    (tmp_path / "base.yaml").write_text("cluster: {managers: 1}\n" + ("stack: app.yml\n" if in_stack else services))
    base = swarmsim.load(tmp_path / "base.yaml")

    def clients(base: swarmsim.Scenario) -> list[str]:
        return [entry["request"] for entry in generate_scenario(1, base)["timeline"] if "request" in entry]

    assert clients(base.but(checks="compare")) == ["web"]
    assert clients(base) == []
