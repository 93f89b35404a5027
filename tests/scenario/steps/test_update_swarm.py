"""`update_swarm`: as `docker swarm update` (docs/reference/steps.md)."""

from typing import Any

import pytest
from pydantic import ValidationError

import swarmsim
from swarmsim.errors import ScenarioError
from swarmsim.scenario.steps.update_swarm import UpdateSwarm
from swarmsim.swarm.manager.raft_node.storage import snapshot_indices
from swarmsim.trace.events import StepSent


def test_settings_reach_the_stored_cluster_object_and_the_managers() -> None:
    scenario = swarmsim.Scenario(
        cluster={"managers": 3, "workers": 1},
        services={"web": {"image": "nginx:1.27", "deploy": {"replicas": 3}}},
        timeline=[{"at": "steady", "update_swarm": "default", "snapshot_interval": 3, "task_history_limit": 1}],
        duration="60s",
    )

    result = swarmsim.run(scenario, seed=1)

    cluster = result.cluster.store("m1").cluster
    assert result.passed, result.verdicts
    assert (cluster.spec.snapshot_interval, cluster.spec.task_history_limit) == (3, 1)
    assert cluster.spec.log_entries_for_slow_followers == 500  # other settings are unchanged
    for name in ("m1", "m2", "m3"):
        assert snapshot_indices(result.cluster.hosts[name].disk.peek("raft"))[-1] > 1
    sent = [r.event for r in result.trace.of(StepSent) if r.event.verb == "update_swarm"]
    assert sent[0].detail == "task_history_limit 1, snapshot_interval 3"


def test_initial_settings_come_from_the_scenario() -> None:
    swarm = {"snapshot_interval": 4, "keep_old_snapshots": 2, "log_entries_for_slow_followers": 0}
    scenario = swarmsim.Scenario(
        cluster={"managers": 1, "workers": 2, "swarm": swarm},
        services={"web": {"image": "nginx:1.27", "deploy": {"replicas": 6}}},
        timeline=[{"at": "steady", "scale": "web", "replicas": 12}],
        duration="60s",
    )

    result = swarmsim.run(scenario, seed=1)

    kept = snapshot_indices(result.cluster.hosts["m1"].disk.peek("raft"))
    assert len(kept) == 3
    assert kept[-1] - kept[-2] >= 4


def test_agents_use_the_updated_heartbeat_period() -> None:
    """Docker swarm update --dispatcher-heartbeat: a node is DOWN after three periods of the new length."""
    scenario = swarmsim.Scenario(
        cluster={"managers": 1, "workers": 1},
        timeline=[
            {"at": "1s", "update_swarm": "default", "dispatcher_heartbeat": "1s"},
            {"at": "20s", "crash": "w1"},
        ],
        expect=[{"node": "w1", "state": "down", "after": "crash", "within": "0s..5s"}],
        duration="40s",
    )

    result = swarmsim.run(scenario)

    assert result.cluster.store().cluster.spec.heartbeat_period == 1_000_000
    assert [v.state for v in result.verdicts if "w1" in v.name] == ["PASS"]


def test_renewed_certificates_use_the_updated_expiry() -> None:
    """Each node renews its certificate within the first hour, and the new one is valid for three hours."""
    scenario = swarmsim.Scenario(
        cluster={"managers": 1, "workers": 1, "swarm": {"cert_expiry": "1h"}},
        timeline=[
            {"at": "1s", "update_swarm": "default", "cert_expiry": "30m", "refused": "minimum certificate expiry time"},
            {"at": "2s", "update_swarm": "default", "cert_expiry": "3h"},
        ],
        duration="1h",
    )

    result = swarmsim.run(scenario)

    expiries = [node.certificate.not_after for node in result.cluster.store().nodes.values()]
    assert all(3 * 3_600e6 < at < 4 * 3_600e6 for at in expiries), expiries
    assert result.passed, result.verdicts


def test_networks_get_their_subnets_from_the_default_address_pools() -> None:
    """`docker swarm init --default-addr-pool`: subnets of the mask's length are allocated in order, ingress first."""
    swarm = {"default_addr_pool": ["10.20.0.0/25", "10.30.0.0/16"], "default_addr_pool_mask_length": 26}
    scenario = swarmsim.Scenario(
        cluster={"managers": 1, "workers": 1, "swarm": swarm},
        services={"web": {"image": "a", "networks": ["one", "two"], "ports": ["80:80"]}},
        networks={"one": {}, "two": {}},
    )

    result = swarmsim.run(scenario)

    store = result.cluster.store()
    subnets = {network.name: network.subnet for network in store.networks.values() if network.subnet}
    assert subnets == {"ingress": "10.20.0.0/26", "one": "10.20.0.64/26", "two": "10.30.0.0/26"}
    on_ingress = [node.attachments[0].addresses for node in store.nodes.values()]
    assert on_ingress == [("10.20.0.2/26",), ("10.20.0.3/26",)]
    assert result.passed, result.verdicts


@pytest.mark.parametrize(
    ("swarm", "message"),
    [
        ({"default_addr_pool_mask_length": 30}, "subnet size is out of range: 30; write 29 or less"),
        ({"default_addr_pool": "10.0.0.0/25"}, 'invalid CIDR: "10.0.0.0/25". Subnet size is too small for pool: 24'),
        ({"default_addr_pool": ["10.0.0.0/8", "10.9.0.0/16"]}, "the pools 10.0.0.0/8 and 10.9.0.0/16 overlap"),
        ({"default_addr_pool": "ten"}, "`ten` is not a valid address pool"),
        ({"cert_expiry": "59m"}, "minimum certificate expiry time is: 1h0m0s"),
    ],
)
def test_settings_that_docker_swarm_init_refuses_are_refused(swarm: dict[str, Any], message: str) -> None:
    with pytest.raises(ScenarioError) as refused:
        swarmsim.run(swarmsim.Scenario(cluster={"managers": 1, "swarm": swarm}))

    assert message in str(refused.value)


@pytest.mark.parametrize("limit", [-1, -7])
def test_a_negative_history_limit_keeps_all_old_tasks(limit: int) -> None:
    scenario = swarmsim.Scenario(
        cluster={"managers": 1},
        services={"web": {"image": "a", "deploy": {"restart_policy": {"delay": "0s"}}, "x-sim": {"run": "1s"}}},
        timeline=[{"at": "0s", "update_swarm": "default", "task_history_limit": limit}],
        expect=[{"convergence": "waived"}],
        duration="30s",
    )

    result = swarmsim.run(scenario)

    assert len(result.cluster.store().tasks) > 10


@pytest.mark.parametrize("setting", ["keep_old_snapshots", "snapshot_interval", "election_tick"])
def test_count_settings_must_be_non_negative_integers(setting: str) -> None:
    assert UpdateSwarm.model_validate({"update_swarm": "default", setting: 7}).changes() == {setting: 7}
    for invalid in (-1, "5s", True, 1.5):
        with pytest.raises(ValidationError, match="not an integer"):
            UpdateSwarm.model_validate({"update_swarm": "default", setting: invalid})
