"""A scenario's own times and its expanded timeline are limited, and a slow run gets a warning."""

from typing import Any

import pytest

import swarmsim
from swarmsim.errors import ScenarioError
from swarmsim.scenario.language import repetition

CRASH = {"at": "1s", "crash": "w1", "for": "1s"}
BASE = {"cluster": {"managers": 1, "workers": 20}, "services": {"web": {"image": "web:1"}}}


def keys_with(time: str) -> list[dict[str, Any]]:
    changes = [{"at": time}, {"at": f"1s..{time}"}, {"at": f"steady + {time}"}, {"for": time}]
    x_sim = [{"pull": time}, {"run": f"1s..{time}"}, {"stop": time}, {"proxy_refresh": time}]
    return [
        *({"timeline": [CRASH | change]} for change in changes),
        *({"services": {"web": {"image": "web:1", "x-sim": keys}}} for keys in x_sim),
        {"timeline": [{"crash": "w1", "mtbf": "1d", "mttr": time}], "duration": "1d"},
        {"timeline": [{"at": "1s", "clock": "w1", "ahead": time}]},
        {"timeline": [CRASH], "expect": [{"service": "web", "restored_within": time}]},
        {"cluster": {"managers": 1, "network": {"latency": time}}},
    ]


@pytest.mark.parametrize(("valid", "too_long"), list(zip(keys_with("10y"), keys_with("11y"), strict=True)))
def test_a_time_is_at_most_ten_years(valid: dict[str, Any], too_long: dict[str, Any]) -> None:
    swarmsim.Scenario(**BASE | valid)
    with pytest.raises(ScenarioError, match="too long"):
        swarmsim.Scenario(**BASE | too_long)


def test_a_mean_time_between_failures_is_at_most_a_century() -> None:
    swarmsim.Scenario(**BASE, timeline=[{"kill": "web", "mtbf": "100y"}], duration="1y")
    with pytest.raises(ScenarioError, match="too long"):
        swarmsim.Scenario(**BASE, timeline=[{"kill": "web", "mtbf": "101y"}], duration="1y")


@pytest.mark.parametrize(
    "timeline",
    [[CRASH | {"every": "1y", "times": 100}], [CRASH | {"for": "6y"}, {"at": "crash.end + 6y", "drain": "w2"}]],
)
def test_times_cannot_add_up_to_a_start_after_ten_years(timeline: list[dict[str, Any]]) -> None:
    with pytest.raises(ScenarioError, match="ten years") as error:
        swarmsim.Scenario(**BASE, timeline=timeline)

    assert len(error.value.problems) == 1


def test_the_settings_of_docker_can_be_longer_than_ten_years() -> None:
    settings = {"cert_expiry": "876000h", "dispatcher_heartbeat": "876000h"}
    scenario = swarmsim.Scenario(
        cluster={"managers": 1, "swarm": settings},
        services={"web": {"image": "web:1", "stop_grace_period": "876000h"}},
        timeline=[{"at": "1s", "update_swarm": "default", **settings}],
    )

    century = 876_000 * 3_600_000_000
    assert scenario.cluster.swarm.cert_expiry == scenario.services["web"].task.container.stop_grace == century


def test_too_many_repetitions_are_refused_before_any_is_made(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delattr(repetition, "_nth_copy")

    with pytest.raises(ScenarioError, match="longer than 5000 entries") as error:
        swarmsim.Scenario(**BASE, timeline=[CRASH | {"every": "2s", "times": 1000}] * 100)

    assert len(error.value.problems) == 1


@pytest.mark.slow
@pytest.mark.parametrize(
    "first",
    [CRASH | {"crash": "workers", "parallel": 1}, {"at": "1s", "for_each": "workers", "do": [{"drain": "each"}]}],
)
def test_all_kinds_of_expansion_share_one_limit(first: dict[str, Any]) -> None:
    repeated = [CRASH | {"every": "2s", "times": 996}] * 5

    assert len(swarmsim.Scenario(**BASE, timeline=[first, *repeated]).timeline) == 5000
    with pytest.raises(ScenarioError, match="longer than 5000 entries"):
        swarmsim.Scenario(**BASE, timeline=[first, *repeated, CRASH])


@pytest.mark.parametrize(
    ("cluster", "end", "is_slow"),
    [
        ({"raft": "textbook"}, {"duration": "1y"}, True),
        ({"raft": "textbook"}, {"timeline": [{"at": "1d", "crash": "m1"}]}, True),
        ({"raft": "textbook"}, {"duration": "10m"}, False),
        ({"probes": "exact"}, {"duration": "1y"}, True),
        ({}, {"duration": "1y"}, False),
    ],
)
def test_a_long_run_with_exact_probes_gets_a_warning(cluster: dict[str, Any], end: Any, is_slow: bool) -> None:
    scenario = swarmsim.Scenario(cluster={"managers": 3, **cluster}, **end)

    assert scenario.warnings == scenario.cost_warnings
    assert bool(scenario.warnings) == is_slow
