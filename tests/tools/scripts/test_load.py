"""`x-sim.load`: the CPUs that a service's running replicas share, and the shipped autoscaler that follows it."""

import sys
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path
from typing import Any

import docker
import pytest
from docker.errors import APIError
from docker.types import Resources, ServiceMode

import swarmsim
from swarmsim.tools.scripts.testing import ServedSwarm
from swarmsim.trace.events import ContainerStarted
from tests.support.command import Command
from tests.tools.scripts.runs import keys, sh
from tests.tools.serve.clients import TIMEOUT

EXAMPLES = Path(__file__).parents[3] / "examples"
CPU, LOAD = {"x-sim.cpu": "1"}, {"x-sim.load": "1"}


@pytest.fixture
def swarm() -> Iterator[ServedSwarm]:
    with ServedSwarm(managers=1, workers=1, paused=True, images={"busy": {"cpu": 1}}) as served:
        yield served


@pytest.fixture
def client(swarm: ServedSwarm) -> Iterator[Any]:
    with closing(docker.DockerClient(swarm.docker_host(), timeout=TIMEOUT)) as docker_client:
        yield docker_client


def sample(client: Any) -> tuple[float, int]:
    """Return the CPUs that a container of web uses, and its counter of CPU time."""
    stats = client.containers.list(filters={"name": "web"})[0].stats(stream=False)
    now, before = (stats[key]["cpu_usage"]["total_usage"] for key in ("cpu_stats", "precpu_stats"))
    return (now - before) / 1e9, now


def test_the_running_replicas_of_all_nodes_share_the_load(swarm: ServedSwarm, client: Any) -> None:
    client.services.create("app", name="web", labels=LOAD, mode=ServiceMode("replicated", 4))
    client.services.create("app", name="other", labels=LOAD)
    swarm.step("10s")
    assert sample(client)[0] == 0.25

    swarm.inject("crash", "w1")
    swarm.step("1s")
    assert sample(client)[0] == 0.5


def test_a_share_is_limited_and_the_counter_does_not_fall_with_it(swarm: ServedSwarm, client: Any) -> None:
    limit = Resources(cpu_limit=500_000_000)
    client.services.create("app", name="web", labels=LOAD, resources=limit, constraints=["node.role==manager"])
    swarm.step("1m")
    use, counter = sample(client)
    web = client.api.inspect_service("web")
    client.api.update_service(
        "web", web["Version"]["Index"], web["Spec"]["TaskTemplate"], "web", labels={"x-sim.load": "0.1"}
    )
    swarm.step("10s")

    assert use == 0.5
    assert sample(client) == (0.1, counter + 10**9)


@pytest.mark.parametrize(
    ("image", "labels", "own"), [("app", CPU | LOAD, {}), ("app", LOAD, CPU), ("busy", LOAD, {})], ids=str
)
def test_the_api_refuses_cpu_with_load(client: Any, image: str, labels: Any, own: Any) -> None:
    with pytest.raises(APIError, match=r"400.*`cpu`.*`load`"):
        client.services.create(image, name="web", labels=labels, container_labels=own)


@pytest.mark.parametrize(
    "scenario",
    [
        keys(deploy={"labels": CPU | LOAD}),
        keys({"at": "9s", "update": "web", "deploy": {"labels": LOAD}}, deploy={"labels": CPU}),
        keys(command={"images": {"shop": {"cpu": 1, "load": 1}}}),
        keys(deploy={"labels": {"x-sim.load": "-1"}}),
        keys(services={"web": {"image": "app", "labels": CPU, "deploy": {"labels": LOAD}}}),
        keys(services={"web": {"image": "app", "x-sim": {"load": 1}}}),
    ],
)
def test_an_invalid_load_is_an_error_of_the_file(scenario: dict[str, Any]) -> None:
    with pytest.raises(swarmsim.ScenarioError, match="`load`"):
        swarmsim.Scenario(**scenario)


@pytest.mark.slow
def test_a_new_load_keeps_the_containers_and_what_a_controller_wrote() -> None:
    program = """
import docker, time
web = docker.from_env().services.get("web")
web.update(env=["A=1"], labels=web.attrs["Spec"]["Labels"] | {"owner": "me"})
time.sleep(9999)
"""
    rise = {"at": "1m", "update": "web", "deploy": {"labels": {"x-sim.load": "3"}}}
    expect = [{"service": "web", "labels": {"owner": "me", "x-sim.load": "3"}}]
    scenario = keys(rise, deploy={"labels": LOAD}, expect=expect, duration="90s", command={"controller": True})

    result = sh(program, scenario, "python").result

    assert result.state == "PASS"
    assert [recorded.at < 60_000_000 for recorded in result.trace.of(ContainerStarted)] == [True] * 4


@pytest.mark.slow
@pytest.mark.parametrize(
    ("correct", "written", "state"),
    [
        ("", "", "PASS"),
        ("wanted != replicas", "wanted > replicas", "FAIL"),
        (" / len(local) * running", "", "FAIL"),
    ],
    ids=["shipped", "never-scales-down", "sums-only-its-own-node"],
)
def test_the_shipped_scenario_passes_only_a_correct_autoscaler(
    command: Command, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, correct: str, written: str, state: str
) -> None:
    monkeypatch.chdir(tmp_path)
    program = (EXAMPLES / "scaler.py").read_text(encoding="utf-8")
    Path("scaler.py").write_text(program.replace(correct, written), encoding="utf-8")

    ran = command(f"test {EXAMPLES / 'scaler.yaml'} --strict --controller -- {sys.executable} scaler.py")

    assert (ran.code, ran.out.splitlines()[-1].partition(":")[0]) == (int(state == "FAIL"), state)
