"""Engines that cannot run a swarm command report the reason (moby daemon/cluster/cluster.go `errNoManager`)."""

from typing import Any

import pytest

import swarmsim
from swarmsim.errors import ScenarioError
from swarmsim.scenario.steps import STEPS, RaftStep
from swarmsim.trace.events import StepAnswered

WORKER = (
    "This node is not a swarm manager. Worker nodes can't be used to view or modify cluster state. "
    "Please run this command on a manager node or promote the current node to a manager."
)
SERVICES = {"web": {"image": "nginx"}, "later": {"image": "nginx"}}
#: A valid timeline entry for each manager command.
COMMANDS: dict[str, dict[str, Any]] = {
    "api": {"api": "DELETE /services/web"},
    "create": {"create": "later"},
    "remove": {"remove": "web"},
    "scale": {"scale": "web", "replicas": 2},
    "update": {"update": "web", "force": True},
    "rollback": {"rollback": "web"},
    "label": {"label": "m1", "labels": {"a": "b"}},
    "join_token": {"join_token": "worker"},
    "update_swarm": {"update_swarm": "default", "task_history_limit": 2},
    "unlock_key": {"unlock_key": "show"},
    "rotate_ca": {"rotate_ca": "default"},
    "create_volume": {"create_volume": "data", "driver": "ebs"},
    "update_volume": {"update_volume": "data", "availability": "drain"},
    **{verb: {verb: "data"} for verb in ("remove_volume", "create_network", "remove_network")},
    **{verb: {verb: "m1"} for verb in ("drain", "pause", "activate", "promote", "demote", "remove_node")},
}
#: Commands that go to the engine itself or to no engine, or that read files first.
OTHERS = {"push", "request", "deploy", "remove_stack", "join", "leave", "init_swarm", "unlock_swarm"}


def test_every_manager_command_is_covered() -> None:
    assert {s.verb for s in STEPS if not issubclass(s, RaftStep)} == {*COMMANDS, *OTHERS}


@pytest.mark.slow
@pytest.mark.parametrize("verb", COMMANDS)
def test_a_worker_refuses_every_swarm_command(verb: str) -> None:
    entry = {"at": "3s", "via": "w1", "refused": "Worker nodes", "name": "asked", **COMMANDS[verb]}
    cluster = {"managers": 1, "workers": 1, "defaults": {"plugins": ["csi:ebs"]}}
    scenario = swarmsim.Scenario(cluster=cluster, services=SERVICES, timeline=[entry])

    result = swarmsim.run(scenario, seed=1)

    (answer,) = [r.event.error for r in result.trace.of(StepAnswered) if r.event.entry == "asked"]
    assert WORKER in answer


def test_command_sent_to_a_worker_by_mistake_is_rejected_on_load() -> None:
    timeline = [{"at": "3s", "drain": "m1", "via": "w1"}]

    with pytest.raises(ScenarioError, match="`w1` is a worker, but only managers accept commands"):
        swarmsim.Scenario(cluster={"managers": 1, "workers": 1}, timeline=timeline)


@pytest.mark.parametrize("promoted", ["w1", "workers"])
def test_command_can_be_sent_to_a_promoted_worker(promoted: str) -> None:
    timeline = [{"at": "1s", "promote": promoted}, {"at": "15s", "drain": "m1", "via": "w1", "name": "asked"}]

    result = swarmsim.run(swarmsim.Scenario(cluster={"managers": 1, "workers": 2}, timeline=timeline, duration="17s"))

    assert [r.event.error for r in result.trace.of(StepAnswered) if r.event.entry == "asked"] == [""]


def test_command_sent_to_a_worker_is_rejected_if_only_another_is_promoted() -> None:
    timeline = [{"at": "1s", "promote": "w2"}, {"at": "1s", "join": "w3"}, {"at": "15s", "drain": "m1", "via": "w1"}]

    with pytest.raises(ScenarioError, match="`w1` is a worker"):
        swarmsim.Scenario(cluster={"managers": 1, "workers": 2}, timeline=timeline)
