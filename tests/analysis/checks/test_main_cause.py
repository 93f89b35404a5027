"""A FAIL names the cause that `Result.outages` gives its outage, unless that began after the deadline."""

from typing import Any

import pytest

import swarmsim

CRASH = {"at": "10s", "crash": "w1", "for": "1m"}
MORE_CRASHES = [{"at": f"{at}s", "crash": "w1", "for": "20s"} for at in (71, 92, 113)]


@pytest.mark.parametrize("mode", ["replicated", "global"])
@pytest.mark.parametrize(
    ("later", "verb"),
    [
        ([{"at": "39s", "partition": "w1", "for": "5m"}], "partition"),
        ([*MORE_CRASHES, {"at": "130s", "partition": "w1", "for": "5m"}], "partition"),
        ([{"at": "30s", "partition": "w1", "for": "10s"}], "crash"),
    ],
    ids=["takes over", "last of many", "adds nothing"],
)
def test_a_second_fault_is_named_if_it_begins_in_time_and_keeps_the_service_down(
    mode: str, later: list[Any], verb: str
) -> None:
    deploy = {"mode": mode, "placement": {"constraints": ["node.hostname == w1"]}}
    scenario = swarmsim.Scenario(
        cluster={"managers": 1, "workers": 1},
        services={"web": {"image": "web:1", "deploy": deploy}},
        timeline=[CRASH, *later],
        expect=[{"service": "web", "restored_within": "30s"}],
    )

    result = swarmsim.run(scenario, gossip=False)

    (failure,) = (verdict for verdict in result.verdicts if not verdict.passed)
    assert failure.state == "FAIL"
    assert result.outages["web"][0].cause.startswith(verb)
    is_named = verb == "partition" and len(later) == 1  # the last of many begins after the deadline
    assert "`crash w1`" in str(failure.explanation)
    assert ("partition" in str(failure.explanation)) == is_named
