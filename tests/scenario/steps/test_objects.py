"""Steps for cluster volumes and networks, and secrets that come from a driver."""

from pathlib import Path
from typing import Any

import pytest

import swarmsim
from swarmsim.analysis.report.page import full_lines
from swarmsim.api.objects import Network
from swarmsim.errors import ScenarioError
from swarmsim.trace.events import SecretsHeld

CREATE = {"create_volume": "data", "driver": "ebs"}
SHARED = {**CREATE, "scope": "multi", "sharing": "all"}
MOUNTS = {"volumes": [{"type": "cluster", "source": "data", "target": "/data"}]}


def run(*steps: dict[str, Any], needs: dict[str, Any] = MOUNTS, plugins: Any = "csi:ebs") -> swarmsim.Result:
    """Run three replicas on three nodes, with a step every ten seconds."""
    zones = {"m1": {"labels": {"zone": "a"}}, "w1": {"labels": {"zone": "b"}}}
    scenario = swarmsim.Scenario(
        cluster={"managers": 1, "workers": 2, "defaults": {"plugins": plugins}, "nodes": zones},
        volumes={"data": {"external": True}},
        networks={"net": {"driver_opts": {"encrypted": "true"}}},
        secrets={"key": {"driver": "vault"}},
        services={"db": {"image": "db:1", "deploy": {"replicas": 3}, **needs}},
        timeline=[{"at": f"{10 * i + 5}s", **step} for i, step in enumerate(steps)],
        expect=[{"convergence": "waived"}],
        duration="1m",
    )
    result = swarmsim.run(scenario)
    assert result.passed, result.verdicts
    return result


def hosts(result: swarmsim.Result) -> list[str]:
    return [container.node for container in result.cluster.containers()]


@pytest.mark.parametrize(
    ("step_keys", "tasks", "nodes"),
    [
        (CREATE, 1, 1),
        ({**CREATE, "sharing": "all"}, 3, 1),
        (SHARED, 3, 3),
        ({**SHARED, "sharing": "onewriter"}, 1, 1),
        ({**SHARED, "sharing": "readonly"}, 0, 0),
        ({**SHARED, "availability": "pause"}, 0, 0),
    ],
)
def test_the_settings_of_a_volume_limit_its_tasks(step_keys: dict[str, Any], tasks: int, nodes: int) -> None:
    used = hosts(run(step_keys))
    assert (len(used), len(set(used))) == (tasks, nodes)


def test_a_topology_admits_nodes_with_its_labels_and_nodes_without_any() -> None:
    assert set(hosts(run({**SHARED, "topology": {"zone": "b"}}))) == {"w1", "w2"}


def test_a_volume_can_be_removed_once_it_is_drained() -> None:
    early = {"remove_volume": "data", "refused": "volume is still in use"}
    result = run(SHARED, early, {"update_volume": "data", "availability": "drain"}, {"remove_volume": "data"})

    assert not hosts(result)
    assert not result.cluster.storages["ebs"].volumes


def test_a_host_that_joins_has_the_plugin_of_the_defaults() -> None:
    assert "n1" in hosts(run(SHARED, {"join": "n1"}, {"scale": "db", "replicas": 4}))


@pytest.mark.parametrize(
    ("plugins", "text"), [("csi:nfs", "no manager has the plugin `ebs`"), (["csi:a", "csi:ebs"], "one CSI plugin")]
)
def test_invalid_plugins_are_reported_before_the_run(plugins: Any, text: str) -> None:
    with pytest.raises(ScenarioError, match=text):
        run(CREATE, plugins=plugins)


def test_an_unused_network_can_be_removed_and_recreated_with_its_settings() -> None:
    early = {"remove_network": "net", "refused": "is in use by service"}
    steps = early, {"remove": "db"}, {"remove_network": "net"}, {"create_network": "net"}

    network = run(*steps, needs={"networks": ["net"]}).cluster.store().by_name(Network, "net")

    assert (network.vni, dict(network.spec.driver_opts)) == (4098, {"encrypted": "true"})


def test_a_node_holds_a_driver_secret_only_while_its_tasks_need_it() -> None:
    result = run({"scale": "db", "replicas": 6}, {"remove": "db"}, needs={"secrets": ["key"]})

    assert [r.event.secrets for r in result.trace.of(SecretsHeld) if r.event.node == "w1"] == [("key",), ()]


def test_the_wait_for_the_volume_of_a_dead_node_counts_as_pending() -> None:
    result = swarmsim.run(str(Path(__file__).parents[3] / "scenarios" / "situations" / "cluster-volume.yaml"))

    assert any("  waiting for a suitable node" in str(line) for line in full_lines(result))
