"""A `when` that is true only because the swarm has not yet reacted to an entry."""

from typing import Any

import pytest

import swarmsim

SECOND = 1_000_000


def run(*timeline: dict[str, Any]) -> swarmsim.Result:
    services = {"web": {"image": "web:1", "deploy": {"replicas": 2}}}
    cluster = {"managers": 1, "workers": 1}
    return swarmsim.run(swarmsim.Scenario(cluster=cluster, services=services, timeline=list(timeline)))


@pytest.mark.parametrize("at", ["b", "b + 1us", "1m", "b.end"])
def test_a_condition_does_not_see_the_state_of_the_previous_update(at: str) -> None:
    result = run(
        {"at": "10s", "update": "web", "image": "web:2"},
        {"at": at, "when": {"service": "web", "update": "completed"}, "pause": "w1"},
        {"at": "1m", "update": "web", "image": "web:3", "name": "b"},
    )

    assert result.history.entries.began["pause"] > 65 * SECOND
    assert not result.unused


@pytest.mark.parametrize(
    ("first", "when", "kinds"),
    [
        ({"drain": "w1"}, {"service": "web", "running": 2}, ["no-wait"]),
        ({"drain": "w1"}, {"service": "web", "running": 1, "per": "node"}, ["no-wait"]),
        ({"crash": "w1"}, {"node": "w1", "state": "ready"}, ["no-wait"]),
        ({"crash": "w1"}, {"service": "web", "running": 1}, []),
        ({"crash": "w1"}, {"service": "web", "running": 2}, []),
    ],
)
def test_a_condition_that_held_before_its_anchor_gets_a_warning(
    first: dict[str, Any], when: dict[str, Any], kinds: list[str]
) -> None:
    result = run({"at": "10s", "name": "a", **first}, {"at": "a", "when": when, "activate": "m1"})

    assert [warning.kind for warning in result.unused] == kinds
