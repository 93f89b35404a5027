"""`--force-new-cluster` after the certificates have expired agrees with a recording of Docker 29.7.2.

Two differences remain. Docker took 21 s for the command, and refused joins for about 15 s more. It also reports the
expiry only in `docker info`, as an x509 error, where swarmsim answers "Swarm certificates have expired".
"""

from typing import Any

import pytest

import swarmsim
from swarmsim.trace.events import StepAnswered
from .agreement import RECORDINGS

OFF = {"at": "10s", "crash": "nodes", "for": "2h"}
AUTOLOCK = {"at": "5s", "update_swarm": "default", "autolock": True}


def run(*timeline: dict[str, Any], managers: int = 1) -> swarmsim.Result:
    cluster = {"managers": managers, "workers": 1, "swarm": {"cert_expiry": "1h"}}
    scenario = swarmsim.Scenario(cluster=cluster, services={"web": {"image": "web:1"}}, timeline=list(timeline))
    return swarmsim.run(scenario, gossip=False)


def force(node: str, **keys: Any) -> dict[str, Any]:
    return {"at": "125m", "init_swarm": node, "force_new_cluster": True, **keys}


@pytest.mark.parametrize(
    ("timeline", "refusal"),
    [
        ([force("w1")], "Worker nodes"),
        ([OFF, force("w1")], "Worker nodes"),
        ([OFF, force("m1")], "Worker nodes"),
        ([AUTOLOCK, OFF | {"for": "5s"}, force("m1", at="1m")], "Worker nodes"),
        ([AUTOLOCK, OFF, force("m1", without_state_file=True)], "needs to be unlocked"),
    ],
    ids=["worker", "expired worker", "expired manager", "locked", "locked without state file"],
)
def test_a_node_without_a_running_manager_refuses(timeline: list[dict[str, Any]], refusal: str) -> None:
    *_, answer = run(*timeline).trace.of(StepAnswered)

    assert refusal in answer.event.error
    assert f"{answer.event.error}\n" in (RECORDINGS / "expired-certificates.txt").read_text()


@pytest.mark.parametrize("managers", [1, 3])
def test_the_advice_for_an_expired_swarm_brings_its_services_back(managers: int) -> None:
    findings = run(OFF, managers=managers).judgement.findings
    others = ["w1", "m2", "m3"][:managers]
    rejoin: list[dict[str, Any]] = [{"at": "126m", "leave": others, "force": True}, {"at": "127m", "join": others}]
    repaired = run(OFF, force("m1", without_state_file=True), *rejoin, managers=managers)

    assert {finding.name for finding in findings} == {"certificate-expired"}
    assert "docker-state.json" in findings[0].advice
    assert repaired.passed
