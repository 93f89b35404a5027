"""The check `applications` remembers a release that crashes, whatever happens to its service afterwards."""

from typing import Any

import pytest

import swarmsim

BROKEN = {"at": "10s", "update": "web", "image": "web:2", "x-sim": {"run": "20s", "exit": 1}}


def states(*later: dict[str, Any], duration: str = "90s") -> list[str]:
    services = {"web": {"image": "web:1"}}
    data = {"duration": duration, "cluster": {"managers": 1}, "services": services, "timeline": [BROKEN, *later]}
    result = swarmsim.run(swarmsim.Scenario(**data))
    return [verdict.state for verdict in result.verdicts if verdict.name == "applications"]


def scale(at: int, replicas: int) -> dict[str, Any]:
    return {"at": f"{at}s", "scale": "web", "replicas": replicas}


def rollback(at: int) -> dict[str, Any]:
    return {"at": f"{at}s", "rollback": "web"}


LATER = {
    "nothing": [],
    "a scale during the update": [scale(11, 3)],
    "a scale after the update": [scale(20, 3)],
    "a scale after the crashes": [scale(80, 3)],
    "a scale to zero and back": [scale(50, 0), scale(60, 1)],
    "a rollback that only undoes a scale": [scale(40, 2), rollback(50)],
    "a rollback of the rollback": [rollback(50), rollback(70)],
    "a kill that pauses the update": [{"at": "14s", "kill": "web"}],
    "a scale that erases the pause": [{"at": "14s", "kill": "web"}, scale(40, 2)],
}


@pytest.mark.slow
@pytest.mark.parametrize("later", LATER)
def test_a_crashing_release_fails_as_long_as_it_is_deployed(later: str) -> None:
    assert states(*LATER[later]) == ["FAIL"]


@pytest.mark.parametrize("later", [rollback(50), scale(50, 0), {"at": "50s", "remove": "web"}])
def test_a_release_that_no_longer_runs_does_not_fail(later: dict[str, Any]) -> None:
    assert states(later) == []


def test_a_scaled_release_is_unknown_until_its_first_exit() -> None:
    assert states(scale(20, 3), duration="28s") == ["UNKNOWN"]
