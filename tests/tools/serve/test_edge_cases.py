"""Edge cases in which responses follow the real engine: old API versions, refused settings, filters and logs."""

from collections.abc import Iterator
from typing import Any

import pytest

from swarmsim.errors import SwarmsimError
from swarmsim.tools.scripts.testing import ServedSwarm
from swarmsim.tools.serve import memory_limit
from tests.tools.serve.clients import filters, send, service, update


@pytest.fixture
def swarm() -> Iterator[ServedSwarm]:
    with ServedSwarm(managers=1, workers=1, paused=True, cluster={"images": {"gone:1": "missing"}}) as served:
        yield served


def template(name: str, container: dict[str, Any], **more: Any) -> dict[str, Any]:
    return {"Name": name, "TaskTemplate": {"ContainerSpec": {"Image": "app:1", **container}, **more}}


@pytest.mark.filterwarnings("ignore:a client uses API version")
def test_fields_newer_than_the_api_version_are_dropped(swarm: ServedSwarm) -> None:
    container = {"sysctls": {"a": "1"}, "CapabilityAdd": ["CAP_KILL"], "OomScoreAdj": 5}
    kept = {}
    for minor in (39, 40, 41, 46):
        send(swarm, f"POST /v1.{minor}/services/create", template(f"s{minor}", container, Placement={"MaxReplicas": 1}))
        stored = send(swarm, f"GET /services/s{minor}").data["Spec"]["TaskTemplate"]
        kept[minor] = {*stored["ContainerSpec"], *stored["Placement"]} - {"Image", "Isolation"}

    assert kept[39] == set()
    assert kept[40] == {"Sysctls", "MaxReplicas"}
    assert (kept[41] - kept[40], kept[46] - kept[41]) == ({"CapabilityAdd"}, {"OomScoreAdj"})
    refused = send(swarm, "POST /v1.36/configs/create", {"Name": "c", "Data": "YQ==", "Templating": {"Name": "golang"}})
    assert refused.data["message"] == "config templating is not supported on the specified API version: 1.36"
    assert send(swarm, "GET /v1.10/nodes").data.startswith(b"client version 1.10 is too old")


@pytest.mark.filterwarnings("ignore:a client uses API version")
def test_the_daemon_pins_the_image_for_clients_before_1_30(swarm: ServedSwarm) -> None:
    digest = send(swarm, "GET /distribution/app/json").data["Descriptor"]["digest"]
    for name, version in (("old", 29), ("new", 30)):
        send(swarm, f"POST /v1.{version}/services/create", service(name, image="app"))
    missing = send(swarm, "POST /v1.29/services/create", service("other", image="gone:1"))

    specs = [send(swarm, f"GET /services/{name}").data["Spec"] for name in ("old", "new")]
    assert [spec["TaskTemplate"]["ContainerSpec"]["Image"] for spec in specs] == [f"app:latest@{digest}", "app"]
    assert "could not be accessed on a registry" in missing.data["Warnings"][0]


def test_plugin_services_and_image_mounts_are_refused(swarm: ServedSwarm) -> None:
    body = {"Name": "p", "TaskTemplate": {"Runtime": "plugin", "PluginSpec": {"Remote": "p:1"}}}

    assert "only supported in experimental" in send(swarm, "POST /services/create", body).data["message"]
    mounts = template("web", {"Mounts": [{"Type": "image", "Source": "a:1", "Target": "/a"}]})
    assert send(swarm, "POST /services/create", mounts).data["message"] == 'invalid MountType: "image"'


def test_options_succeeds_for_every_path(swarm: ServedSwarm) -> None:
    assert [send(swarm, f"OPTIONS {path}").status for path in ("/_ping", "/v1.41/anything")] == [200, 200]


def test_a_relative_bind_source_is_rejected_also_after_an_update(swarm: ServedSwarm) -> None:
    body = template("web", {"Mounts": [{"Type": "bind", "Source": "./data", "Target": "/data"}]})
    send(swarm, "POST /services/create", body)
    body["TaskTemplate"]["ContainerSpec"]["Image"] = "app:2"
    update(swarm, "/services/web", body)
    swarm.step("20s")

    statuses = [task["Status"] for task in send(swarm, "GET /tasks").data if task["Status"]["State"] == "rejected"]
    assert {status["Err"] for status in statuses} == {"invalid bind mount source, must be an absolute path: ./data"}
    assert statuses[0]["ContainerStatus"]["ContainerID"] == ""
    assert swarm.running("web") == []


def test_a_network_with_wrong_addresses_is_refused(swarm: ServedSwarm) -> None:
    cases = {
        "invalid subnet 10.5.0.7/24: it should be 10.5.0.0/24": {"Subnet": "10.5.0.7/24"},
        "invalid ip-range 10.5.0.0/16: CIDR block is bigger": {"IPRange": "10.5.0.0/16"},
        "* invalid ip-range 10.6.0.1/28: it should be 10.6.0.0/28\n* invalid": {"IPRange": "10.6.0.1/28"},
        "invalid gateway ::1: parent subnet is an IPv4 block": {"Gateway": "::1"},
        "address a: parent subnet 10.5.0.0/24 doesn't contain": {"AuxiliaryAddresses": {"a": "10.6.0.1"}},
    }
    for text, pool in cases.items():
        for driver in ("overlay", "bridge"):
            body = {"Name": "n", "Driver": driver, "IPAM": {"Config": [{"Subnet": "10.5.0.0/24", **pool}]}}
            answer = send(swarm, "POST /networks/create", body)

            assert answer.status == 400, answer.data
            assert text in answer.data["message"], answer.data


def test_container_is_linked_to_its_task_and_its_network(swarm: ServedSwarm) -> None:
    send(swarm, "POST /networks/create", {"Name": "back", "Driver": "overlay"})
    send(swarm, "POST /services/create", service(Networks=[{"Target": "back"}]))
    swarm.step("10s")
    (container,) = send(swarm, "GET /containers/json").data

    task, network = send(swarm, f"GET /tasks{container['Names'][0]}").data, send(swarm, "GET /networks/back").data

    assert task["Status"]["ContainerStatus"]["ContainerID"] == container["Id"]
    assert network["Containers"][container["Id"]]["IPv4Address"] == task["NetworksAttachments"][0]["Addresses"][0]
    assert len(network["Peers"]) == 2
    assert "lb-back" in network["Containers"]
    assert send(swarm, f"GET /tasks/other.1.{task['ID']}").status == 404
    assert len(send(swarm, f"GET /tasks{filters(desired_state=[''])}").data) == 2
    assert len(send(swarm, f"GET /nodes{filters(role=[''], membership=[''])}").data) == 2


def test_a_log_ends_with_an_error_if_a_node_is_not_available(swarm: ServedSwarm) -> None:
    send(swarm, "POST /services/create", service())
    swarm.step("10s")
    assert b"incomplete" not in send(swarm, "GET /services/web/logs?stdout=1").data

    swarm.inject("crash", "w1")
    swarm.step("40s")

    lines, _, error = send(swarm, "GET /services/web/logs?stdout=1").data.rpartition(b"\x03\0\0\0")
    assert b"container started" in lines
    assert f"node {send(swarm, 'GET /nodes/w1').data['ID']} is not available".encode() in error


def test_a_server_warns_and_then_stops_before_its_events_fill_the_memory(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(memory_limit, "MAX_EVENTS", 1000)
    monkeypatch.setattr(memory_limit, "EVENTS_PER_TASK", 0)
    with pytest.warns(UserWarning) as warned, ServedSwarm(managers=1, workers=0, paused=True) as swarm:
        send(swarm, "POST /services/create", service(Labels={"x-sim": "{run: 2s, exit: 1}"}))
        swarm.step("30s")
        with pytest.raises(SwarmsimError, match="memory limit of 1,000 recorded events"):
            swarm.step("100h")

        assert len(swarm.result().trace) < 3000
    assert "the simulation stops at 1,000" in str(warned[0].message)
