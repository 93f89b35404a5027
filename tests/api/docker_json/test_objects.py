"""Objects of a running swarm have Docker's formats."""

import base64
import re

import pytest

import swarmsim
from swarmsim.api import docker_json as dj
from swarmsim.api.messages import UnlockKey


def clock(time: int) -> int:
    return 1_700_000_000 * 10**9 + time * 1000


@pytest.mark.parametrize(
    ("nanos", "text"), [(0, "1970-01-01T00:00:00Z"), (1_709_210_096_120_000_000, "2024-02-29T12:34:56.12Z")]
)
def test_times_are_rfc_3339_without_trailing_zeros(nanos: int, text: str) -> None:
    assert dj.format_time(nanos) == text


def test_a_task_refers_to_its_node_service_and_networks_by_their_ids() -> None:
    swarm = swarmsim.Cluster(managers=1, workers=2)
    on_w2 = {"placement": {"constraints": [f"node.id=={dj.docker_id('w2')}"]}}
    swarm.create("web", image="web:1", ports=[{"target": 80}], deploy=on_w2)
    swarm.run_for("10s")
    store = swarm.store()
    directory = dj.Directory(store.networks.values())

    [service] = (dj.service_to_json(item, clock, directory) for item in store.services.values())
    [task] = (dj.task_to_json(item, clock, directory) for item in store.tasks.values())
    node = dj.node_to_json(store.nodes["w2"], clock)
    [attachment], [address] = task["NetworksAttachments"], service["Endpoint"]["VirtualIPs"]
    ingress = dj.network_to_json(store.networks[address["NetworkID"]], clock)

    assert re.fullmatch(r"[0-9a-z]{25}", node["ID"])
    assert (task["NodeID"], task["ServiceID"], task["Status"]["State"]) == (node["ID"], service["ID"], "running")
    assert re.fullmatch(r"[0-9a-f]{64}", task["Status"]["ContainerStatus"]["ContainerID"])
    assert "Runtime" not in task["Spec"]
    assert attachment["Network"]["ID"] == ingress["Id"]
    assert ingress["IPAM"]["Config"] == [{"Subnet": "10.0.0.0/24", "Gateway": "10.0.0.1"}]
    assert service["Endpoint"]["Ports"][0]["PublishedPort"] == 30000
    assert node["Description"]["TLSInfo"] == dj.swarm_to_json(store.cluster, clock)["TLSInfo"]


def test_only_the_whole_unlock_key_unlocks() -> None:
    key = "k" * 25
    encoded, expected = dj.unlock_key_to_json(key), UnlockKey(key, 0).human_readable

    assert len(base64.b64decode(encoded.removeprefix("SWMKEY-1-") + "=")) == 32
    assert dj.unlock_key_from_json({"UnlockKey": encoded}) == expected
    for invalid_key in (expected, encoded[:-1], encoded[:-1] + "Z", ""):
        assert dj.unlock_key_from_json({"UnlockKey": invalid_key}) != expected
