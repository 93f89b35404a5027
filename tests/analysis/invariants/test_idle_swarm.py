"""A swarm must be consistent after a long pause, so a bug is detected even if the next command repairs its effect."""

from collections.abc import Mapping

import pytest

import swarmsim
from swarmsim.tools.explore.search import run_with_invariants
from swarmsim.world.sim.links import NetworkLink
from tests.support.slips import Slip

CUT_OFF = {"at": "10s", "partition": "w1", "for": "3s"}


def _violations(*timeline: Mapping[str, object]) -> set[str]:
    scenario = swarmsim.Scenario(
        cluster={"managers": 1, "workers": 1},
        services={"web": {"image": "web:1", "deploy": {"replicas": 4}}},
        timeline=[*timeline, {"at": "200s", "scale": "web", "replicas": 8}],
    )
    return {problem.text for seed in range(1, 5) for problem in run_with_invariants(scenario, seed).violations}


@pytest.mark.parametrize(
    ("replicas", "message"), [(1, "more containers are running than desired, on w1"), (7, "its task is ASSIGNED")]
)
def test_reconnected_node_gets_missed_assignments_without_another_command(
    replicas: int, message: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    timeline = (CUT_OFF, {"at": "10100ms", "scale": "web", "replicas": replicas})
    assert not _violations(*timeline)

    Slip(NetworkLink, "stall", "if pushed else", "if False else").plant(monkeypatch)

    assert any(message in text for text in _violations(*timeline))
