"""The images, containers and volumes of one host, and the commands whose answers the user sets."""

import json
import subprocess
from collections.abc import Iterator
from contextlib import closing
from datetime import datetime
from typing import Any
from urllib.parse import quote

import docker
import pytest
from docker.errors import APIError, ImageNotFound

import swarmsim
from swarmsim.tools.scripts.testing import ServedSwarm
from tests.tools.serve.clients import TIMEOUT, needs_cli, send, service
from tests.tools.serve.clients import client as http_client

#: `precpu_stats` as Docker 29.7.2 sends it with `one-shot`.
NO_SAMPLE = {
    "cpu_usage": {"total_usage": 0, "usage_in_kernelmode": 0, "usage_in_usermode": 0},
    "throttling_data": {"periods": 0, "throttled_periods": 0, "throttled_time": 0},
}
IMAGES = {
    "shop": {"commands": {"migrate *": {"output": "done", "takes": "40s"}, "check": {"exit": 3}}, "cpu": 0.25},
    "gone": {"fail": "pull"},
}


@pytest.fixture
def swarm() -> Iterator[ServedSwarm]:
    cluster = {"private_images": ["r.example.com"]}
    with ServedSwarm(managers=1, workers=0, paused=True, images=IMAGES, cluster=cluster) as served:
        yield served


@pytest.fixture
def client(swarm: ServedSwarm) -> Iterator[Any]:
    with closing(docker.DockerClient(swarm.docker_host(), timeout=TIMEOUT)) as docker_client:
        yield docker_client


def deploy(swarm: ServedSwarm, client: Any, image: str = "shop:1", **more: Any) -> Any:
    """Create a service, and return its container."""
    client.services.create(image, name="web", **more)
    swarm.step("10s")
    return client.containers.list()[0]


def events(swarm: ServedSwarm, **filters: list[str]) -> list[Any]:
    until = datetime.fromisoformat(send(swarm, "GET /info").data["SystemTime"]).timestamp() + 0.01
    data = send(swarm, f"GET /events?since=1&until={until}&filters={quote(json.dumps(filters))}").data
    return [data] if isinstance(data, dict) else [json.loads(line) for line in data.splitlines()]


def assert_replays(swarm: ServedSwarm) -> None:
    result = swarm.settle()
    assert result.as_if_tested().passed  # no service uses the private registry
    assert swarmsim.run(result.scenario).digest == result.digest


@pytest.mark.slow
def test_images_are_pulled_tagged_pushed_and_removed(swarm: ServedSwarm, client: Any) -> None:
    for name in ("r.example.com/shop:1", "gone:1"):
        with pytest.raises(APIError, match="404"):
            client.images.pull(name)
    assert client.login("me", "made-up", registry="r.example.com")["Status"] == "Login Succeeded"
    image = client.images.pull("shop:1")
    digest = image.attrs["RepoDigests"][0].partition("@")[2]
    image.tag("r.example.com/shop", "2")
    client.images.push("r.example.com/shop", "2")

    assert client.images.get_registry_data("r.example.com/shop:2").id == digest
    assert client.images.get(image.id[7:19]).tags == ["r.example.com/shop:2", "shop:1"]
    with pytest.raises(APIError, match="referenced in multiple repositories"):
        client.images.remove(image.id)
    assert client.api.remove_image("shop:1") == [{"Untagged": "shop:1"}, {"Untagged": f"shop@{digest}"}]
    with pytest.raises(ImageNotFound):
        client.images.get("shop:1")
    assert client.api.remove_image("r.example.com/shop:2")[-1] == {"Deleted": image.id}
    assert "made-up" not in json.dumps(swarm.result().scenario.data)
    assert_replays(swarm)


def test_images_are_filtered_and_prune_keeps_tagged_or_used_ones(swarm: ServedSwarm, client: Any) -> None:
    digest = client.images.get_registry_data("shop:1").id
    used = deploy(swarm, client, f"shop:1@{digest}").image
    tagged = client.images.pull("other:1")

    assert client.images.list(filters={"dangling": True}) == [used]
    assert client.images.list("oth*") == [tagged]
    assert client.images.list(filters={"label": "a"}) == []
    for filters in ({"dangling": "perhaps"}, {"colour": "red"}):
        with pytest.raises(APIError, match="invalid filter"):
            client.images.list(filters=filters)
    with pytest.raises(APIError, match="cannot be forced"):
        client.images.remove(used.id, force=True)
    assert client.images.prune()["ImagesDeleted"] is None
    assert client.images.prune({"dangling": False, "until": "24h"})["ImagesDeleted"] is None
    assert client.images.prune({"dangling": False})["ImagesDeleted"][-1] == {"Deleted": tagged.id}
    assert client.images.list() == [used]


def test_a_volume_exists_from_its_first_use_and_stays_while_a_container_has_it(swarm: ServedSwarm, client: Any) -> None:
    container = deploy(swarm, client, mounts=["data{{.Task.Slot}}:/data"])
    client.volumes.create("spare", labels={"a": "b"})

    assert [volume.name for volume in client.volumes.list()] == ["data1", "spare"]
    assert [volume.name for volume in client.volumes.list(filters={"dangling": True})] == ["spare"]
    assert client.containers.list(filters={"volume": "data1"}) == [container]
    with pytest.raises(APIError, match="volume is in use"):
        client.volumes.get("data1").remove(force=True)
    with pytest.raises(APIError, match='plugin "nfs" not found'):
        client.volumes.create("remote", driver="nfs")
    assert client.volumes.prune()["VolumesDeleted"] == []
    assert client.volumes.prune({"all": True})["VolumesDeleted"] == ["spare"]


@pytest.mark.parametrize(
    ("method", "settings", "code"), [("kill", {}, 137), ("stop", {}, 143), ("remove", {"force": True}, 137)]
)
def test_a_task_fails_when_a_client_ends_its_container(
    swarm: ServedSwarm, client: Any, method: str, settings: Any, code: int
) -> None:
    container = deploy(swarm, client)
    container.kill("HUP")
    assert swarm.running("web") == ["shop:1"]

    getattr(container, method)(**settings)
    swarm.step("20s")

    errors = [task["Status"].get("Err") for task in client.api.tasks()]
    assert sorted(errors, key=bool) == [None, f"task: non-zero exit ({code})"]
    (died,) = events(swarm, type=["container"], event=["die"], image=["shop"])
    assert (died["id"], died["Actor"]["Attributes"]["exitCode"]) == (container.id, str(code))
    assert client.containers.prune()["ContainersDeleted"] == (None if method == "remove" else [container.id])
    assert_replays(swarm)


def test_a_task_whose_container_is_pruned_while_it_starts_is_replaced(swarm: ServedSwarm, client: Any) -> None:
    send(swarm, "POST /services/create", service(replicas=1, Labels={"x-sim.start": "20s"}))
    swarm.step("10s")

    assert len(client.containers.prune()["ContainersDeleted"]) == 1
    swarm.step("1m")

    assert any("No such container" in task["Status"].get("Err", "") for task in client.api.tasks())
    assert len(swarm.running("web")) == 1


def test_a_container_shows_its_settings_and_why_it_ended(swarm: ServedSwarm, client: Any) -> None:
    network = client.networks.create("back", driver="overlay")
    limits, ports = {"Limits": {"MemoryBytes": 1 << 26}}, docker.types.EndpointSpec(ports={8080: (80, "tcp", "host")})
    container = deploy(
        swarm, client, command=["sh", "-c", "x"], networks=["back"], resources=limits, endpoint_spec=ports
    )
    data, (task,) = container.attrs, client.api.tasks()
    address = task["NetworksAttachments"][0]["Addresses"][0]

    assert (data["Path"], data["Args"], data["HostConfig"]["Memory"]) == ("sh", ["-c", "x"], 1 << 26)
    assert data["NetworkSettings"]["Networks"]["back"]["IPAddress"] == address.partition("/")[0]
    assert container.ports == {"80/tcp": [{"HostIp": "0.0.0.0", "HostPort": "8080"}]}
    for key, right, wrong in (("network", network.id, "front"), ("publish", "8000-9000", "80"), ("is-task", "1", "0")):
        assert [client.containers.list(filters={key: value}) for value in (right, wrong)] == [[container], []]
    swarm.inject("oom", "web.1")
    container.reload()
    assert [container.attrs["State"][key] for key in ("OOMKilled", "ExitCode", "Pid")] == [True, 137, 0]
    assert [event["Action"] for event in events(swarm, container=["web.1"])] == ["create", "start", "oom", "die"]


def test_run_exec_and_stats_return_configured_results_or_refuse(swarm: ServedSwarm, client: Any) -> None:
    container, started = deploy(swarm, client), swarm.now

    assert client.containers.run("shop:2", "migrate up", remove=True) == b"done\n"
    assert swarm.now - started >= 40
    assert container.exec_run("migrate up", demux=True) == (0, (b"done\n", b"[simulated] migrate up\n"))
    assert container.exec_run("check").exit_code == 3
    for refused in (lambda: container.exec_run("other"), lambda: client.containers.run("other:1", "check")):
        with pytest.raises(APIError, match=r"501.*--x-sim"):
            refused()

    def cpus_in_use() -> float:
        data = container.stats(stream=False)
        return (
            float(data["cpu_stats"]["cpu_usage"]["total_usage"] - data["precpu_stats"]["cpu_usage"]["total_usage"])
            / 1e9
        )

    assert cpus_in_use() == 0.25
    client.services.get("web").update(labels={"x-sim.cpu": "2"})
    assert cpus_in_use() == 2


@pytest.mark.parametrize(
    ("query", "has_previous"),
    [("stream=false", True), ("stream=false&one-shot=false", True), ("stream=false&one-shot=true", False)],
)
def test_one_shot_statistics_have_no_previous_sample(
    swarm: ServedSwarm, client: Any, query: str, has_previous: bool
) -> None:
    data = send(swarm, f"GET /containers/{deploy(swarm, client).id}/stats?{query}").data

    assert "system_cpu_usage" in data["cpu_stats"]
    assert (data["precpu_stats"] != NO_SAMPLE, data["preread"] != "0001-01-01T00:00:00Z") == (has_previous,) * 2


def test_a_stream_of_statistics_has_a_previous_sample_from_its_second_item(swarm: ServedSwarm, client: Any) -> None:
    container = deploy(swarm, client)
    with closing(http_client(swarm)) as connection:
        connection.request("GET", f"/containers/{container.id}/stats")
        stream = connection.getresponse()
        first = json.loads(stream.readline())
        swarm.step("2s")
        second = json.loads(stream.readline())

    assert (first["precpu_stats"], first["preread"]) == (NO_SAMPLE, "0001-01-01T00:00:00Z")
    assert second["precpu_stats"].keys() == second["cpu_stats"].keys() > NO_SAMPLE.keys()
    assert send(swarm, f"GET /containers/{container.id}/stats?one-shot=true").status == 400


def test_statistics_never_show_a_reservation_above_the_limit(swarm: ServedSwarm, client: Any) -> None:
    resources = {"Limits": {"MemoryBytes": 64 << 20}, "Reservations": {"MemoryBytes": 256 << 20}}

    memory = deploy(swarm, client, resources=resources).stats(stream=False)["memory_stats"]

    assert memory["usage"] == memory["limit"] == 64 << 20


def test_a_stopped_container_has_no_sample(swarm: ServedSwarm, client: Any) -> None:
    container = deploy(swarm, client)
    container.kill()
    swarm.step("1s")

    data = container.stats(stream=False)

    assert data["cpu_stats"] == data["precpu_stats"] == NO_SAMPLE


def test_docker_stats_is_refused_or_does_not_wait_for_events(swarm: ServedSwarm, client: Any) -> None:
    cli = {"User-Agent": "Docker-Client/28.2.2"}
    with closing(http_client(swarm)) as connection:
        connection.request("GET", "/events?filters=" + quote('{"type":{"container":true}}'), headers=cli)
        stream = connection.getresponse()

        assert send(swarm, "GET /containers/json", **cli).status == 501
        container = deploy(swarm, client)
        assert send(swarm, "GET /containers/json", **cli).status == 200
        assert send(swarm, f"GET /containers/{container.id}/stats?stream=0", **cli).data["simulated"]
        assert [json.loads(line)["Action"] for line in stream.read().splitlines()] == ["create", "start"]


@pytest.mark.slow
@needs_cli
def test_an_ordinary_script_runs_to_its_end(swarm: ServedSwarm) -> None:
    script = """
        echo made-up | docker login -u me --password-stdin r.example.com
        docker pull r.example.com/shop:1 && docker tag r.example.com/shop:1 shop:1
        docker run --rm shop:1 migrate up
        docker run --rm shop:1 check || echo "exit $?"
        docker run -d --name slow shop:1 migrate all
        echo input | docker exec -i slow check || echo "exec $?"
        docker stats --no-stream --format '{{.CPUPerc}}'
        docker rm -f slow && docker system prune -af --volumes
    """

    done = subprocess.run(
        ["sh", "-ec", script], env=swarm.environ(), capture_output=True, check=False, text=True, timeout=TIMEOUT
    )

    assert done.returncode == 0, done.stderr
    assert {"done", "exit 3", "exec 3", "25.00%", "untagged: shop:1"} <= set(done.stdout.splitlines())
