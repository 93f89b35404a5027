"""What API versions 1.51 to 1.55 changed, and what older clients still get."""

import json
from collections.abc import Iterator
from datetime import datetime
from typing import Any

import pytest

from swarmsim.tools.scripts.testing import ServedSwarm
from tests.tools.serve.clients import filters, send, service, update
from tests.tools.serve.test_edge_cases import template
from tests.tools.serve.test_host import assert_replays

MIB = 1 << 20
LIMITS = {"Limits": {"MemoryBytes": 64 * MIB}}


@pytest.fixture
def swarm() -> Iterator[ServedSwarm]:
    with ServedSwarm(managers=1, workers=0, paused=True, images={"app": {"cpu": 0.5}}) as served:
        yield served


def start(swarm: ServedSwarm, version: str = "1.55", **settings: Any) -> str:
    """Create the service `web`, and return the path of its container."""
    assert send(swarm, f"POST /v{version}/services/create", template("web", {}, **settings)).status == 201
    swarm.step("10s")
    return f"/containers/{send(swarm, 'GET /containers/json').data[0]['Id']}"


def around(swarm: ServedSwarm, minor: int, path: str) -> list[Any]:
    """Return the answers in the API version before `minor`, and in that version."""
    return [send(swarm, f"GET /v1.{number}{path}").data for number in (minor - 1, minor)]


def test_clients_below_dockers_minimum_work_with_one_warning(
    swarm: ServedSwarm, recwarn: pytest.WarningsRecorder
) -> None:
    statuses = [send(swarm, f"GET /v1.{minor}/nodes").status for minor in (56, 23, 55, 40, 39, 39, 24)]

    assert statuses == [400, 400, 200, 200, 200, 200, 200]
    (text,) = (str(warning.message) for warning in recwarn if warning.category is UserWarning)
    assert text.startswith("a client uses API version 1.39")


@pytest.mark.parametrize(("swap", "total"), [(128 * MIB, 192 * MIB), (0, 64 * MIB), (-1, -1), (-2, 128 * MIB)])
def test_swap_is_stored_and_added_to_the_containers_memory(swarm: ServedSwarm, swap: int, total: int) -> None:
    resources = {**LIMITS, "SwapBytes": swap, "MemorySwappiness": 0}

    container = start(swarm, "1.52", Resources=resources)

    assert send(swarm, "GET /services/web").data["Spec"]["TaskTemplate"]["Resources"] == resources
    assert send(swarm, "GET /tasks").data[0]["Spec"]["Resources"] == resources
    assert send(swarm, f"GET {container}/json").data["HostConfig"]["MemorySwap"] == total


def test_swap_is_dropped_before_1_52(swarm: ServedSwarm) -> None:
    start(swarm, "1.51", Resources={**LIMITS, "SwapBytes": MIB, "MemorySwappiness": 10})

    assert send(swarm, "GET /services/web").data["Spec"]["TaskTemplate"]["Resources"] == LIMITS


def test_swap_needs_a_memory_limit(swarm: ServedSwarm) -> None:
    start(swarm, Resources={"MemorySwappiness": 10})
    spec = template("web", {}, Resources={"SwapBytes": 0})

    for answer in (send(swarm, "POST /services/create", spec), update(swarm, "/services/web", spec)):
        assert (answer.status, answer.data["message"]) == (400, "memory swap provided, but no memory-limit was set")


@pytest.mark.parametrize("change", [{}, {"SwapBytes": 0}, {"MemorySwappiness": 0}])
def test_only_a_change_of_swap_replaces_the_tasks(swarm: ServedSwarm, change: dict[str, int]) -> None:
    container = start(swarm, Resources={**LIMITS, "SwapBytes": MIB})
    spec = send(swarm, "GET /services/web").data["Spec"]
    spec["TaskTemplate"]["Resources"] |= change

    update(swarm, "/services/web", spec)
    swarm.step("20s")

    assert send(swarm, f"GET {container}/json").data["State"]["Running"] == (not change)
    assert_replays(swarm)


def test_images_and_containers_have_the_fields_of_the_clients_version(swarm: ServedSwarm) -> None:
    container = start(swarm)

    assert [images[0]["Containers"] for images in around(swarm, 51, "/images/json")] == [-1, 1]
    for path in ("/images/app:1/json", f"{container}/json"):
        old, new = around(swarm, 52, path)
        assert old == new  # programs that negotiate the version keep the fields that they have always had
    (old,), (new,) = around(swarm, 52, "/containers/json")
    assert (old.get("Health"), new["Health"]) == (None, {"Status": "none", "FailingStreak": 0})
    assert [data.get("os_type") for data in around(swarm, 52, f"{container}/stats?stream=0")] == [None, "linux"]


def test_disk_usage_has_counts_since_1_52(swarm: ServedSwarm) -> None:
    start(swarm)
    send(swarm, "POST /volumes/create", {"Name": "unused"})

    old, new = around(swarm, 52, "/system/df?verbose=1")

    assert old.keys() == {"LayersSize", "Images", "Containers", "Volumes", "BuildCache"}
    counts = {key: (usage.get("ActiveCount", 0), usage.get("TotalCount", 0)) for key, usage in new.items()}
    assert counts == {"ImageUsage": (1, 1), "ContainerUsage": (1, 1), "VolumeUsage": (0, 1), "BuildCacheUsage": (0, 0)}
    assert send(swarm, "GET /system/df").data.keys() == {*old, *new}


def test_a_network_counts_its_addresses_since_1_52(swarm: ServedSwarm) -> None:
    send(swarm, "POST /networks/create", {"Name": "back", "Driver": "overlay"})
    start(swarm, Networks=[{"Target": "back"}])

    old, new = around(swarm, 52, "/networks/back")

    assert "Status" not in old
    # Two reserved addresses, the gateway, the node, the service and its task.
    assert new["Status"]["IPAM"]["Subnets"] == {"10.0.1.0/24": {"IPsInUse": 6, "DynamicIPsAvailable": 250}}
    assert send(swarm, "GET /networks/host").data["Status"] == {"IPAM": {}}


def test_a_missing_virtual_ip_is_empty_for_clients_that_parse_it(swarm: ServedSwarm) -> None:
    send(swarm, "POST /networks/create", {"Name": "back", "Driver": "overlay"})
    spec = service(EndpointSpec={"Mode": "dnsrr"})
    spec["TaskTemplate"]["Networks"] = [{"Target": "back"}]
    send(swarm, "POST /services/create", spec)
    swarm.step("10s")

    assert [data["Services"]["web"]["VIP"] for data in around(swarm, 52, "/networks/back?verbose=1")] == ["<nil>", ""]


@pytest.mark.parametrize(
    ("minor", "accept", "subtype"),
    [
        (51, "*/*", "json"),
        (52, "*/*", "jsonl"),
        (55, "application/json-seq, application/x-ndjson", "x-ndjson"),
        (55, "application/jsonl;q=0.5, application/json-seq", "json-seq"),
        (55, "application/json-seq;q=0", "jsonl"),
    ],
)
def test_events_have_the_format_that_the_client_asks_for(
    swarm: ServedSwarm, minor: int, accept: str, subtype: str
) -> None:
    start(swarm)
    until = datetime.fromisoformat(send(swarm, "GET /info").data["SystemTime"]).timestamp() + 0.01

    answer = send(swarm, f"GET /v1.{minor}/events{filters(type=['container'])}&until={until}", Accept=accept)

    assert answer.headers["Content-Type"] == f"application/{subtype}"
    assert answer.data.startswith(b"\x1e") == (subtype == "json-seq")
    event = json.loads(answer.data.splitlines()[0].lstrip(b"\x1e"))
    assert event.keys() >= {"status", "id", "from"}
