"""A stack file by itself runs on a cluster that is made from what its services ask of their nodes."""

from __future__ import annotations

import shlex
from pathlib import Path
from typing import Any

import pytest

import swarmsim
from swarmsim.scenario.compose import reader
from swarmsim.scenario.loader import Scenario, load_stack_file
from swarmsim.scenario.run_spec import RunSpec

SERVICE = "{image: 'nginx:1', deploy: {replicas: REPLICAS, placement: {constraints: [CONSTRAINTS]}}}"


def service(*constraints: str, replicas: int = 1) -> str:
    return SERVICE.replace("REPLICAS", str(replicas)).replace("CONSTRAINTS", ", ".join(constraints))


def stack(folder: Path, *bodies: str, top: str = "") -> str:
    lines = [f"  s{i}: {body}\n" for i, body in enumerate(bodies, 1)]
    (folder / "shop.yml").write_text("services:\n" + "".join(lines) + top)
    return str(folder / "shop.yml")


def labels(scenario: Scenario) -> dict[str, dict[str, str]]:
    return {host.name: host.labels for host in scenario.hosts if host.labels}


def all_run(scenario: Scenario) -> bool:
    result = swarmsim.run(scenario)
    return result.passed and not scenario.warnings


MEDIA = "\nvolumes: {data: {driver: 'rexray/ebs'}}\n"
STACKS: dict[str, tuple[list[str], str]] = {
    "a limit of many CPUs": (["{image: 'nginx:1', deploy: {resources: {limits: {cpus: '12'}}}}"], ""),
    "a hostname": ([service("node.hostname == nas")], ""),
    "a manager by its name": ([service("node.hostname == boss", "node.role == manager")], ""),
    "five hostnames": ([service(f"node.hostname == pi{i}") for i in range(5)], ""),
    "two values of one label": ([service("node.labels.slot == 1"), service("node.labels.slot == 2")], ""),
    "a label that another must not have": (
        [
            service("node.labels.zone != a", "node.labels.disk == ssd"),
            service("node.labels.zone == a", "node.labels.disk == ssd"),
        ],
        "",
    ),
    "more values than workers": ([service(f"node.labels.broker == {i}") for i in range(6)], ""),
    "a label of managers": ([service("node.role == manager", "node.labels.db == true")], ""),
    "a machine": ([service("node.platform.arch == aarch64"), service("node.platform.arch == x86_64")], ""),
    "a label of the engine": ([service("engine.labels.gpu == yes")], ""),
    "one replica on a node": (
        ["{image: 'nginx:1', deploy: {replicas: 8, placement: {max_replicas_per_node: 1}}}"],
        "",
    ),
    "ports of the host": (
        ["{image: 'nginx:1', ports: [{target: 80, published: 80, mode: host}], deploy: {replicas: 7}}"],
        "",
    ),
    "a volume's driver": (["{image: 'db:1', volumes: ['data:/data']}"], MEDIA),
    "a log driver": (["{image: 'db:1', logging: {driver: loki}}"], ""),
    "much memory": (["{image: 'db:1', deploy: {resources: {reservations: {memory: 100G, cpus: '20'}}}}"], ""),
    "a generic resource": (
        [
            "{image: 'ml:1', deploy: {replicas: 2, resources: {reservations: "
            "{generic_resources: [{discrete_resource_spec: {kind: gpu, value: 2}}]}}}}"
        ],
        "",
    ),
}


@pytest.mark.parametrize("asked", STACKS)
def test_every_service_finds_a_node(asked: str, tmp_path: Path) -> None:
    bodies, top = STACKS[asked]

    assert all_run(load_stack_file(stack(tmp_path, *bodies, top=top)))


@pytest.mark.parametrize("asked", STACKS)
def test_what_was_assumed_can_be_copied_as_options(asked: str, tmp_path: Path) -> None:
    """Given back, they make the same cluster, and nothing is left to assume."""
    bodies, top = STACKS[asked]
    file = stack(tmp_path, *bodies, top=top)
    assumed = load_stack_file(file)
    given: dict[str, Any] = {}
    words = shlex.split(" ".join(assumed.assumed))
    for flag, value in zip(words[::2], words[1::2], strict=True):
        one = flag.removeprefix("--")
        given[one] = value if one in ("managers", "workers") else (*given.get(one, ()), value)

    again = RunSpec(file).adding(**given).load()

    assert assumed.assumed
    assert again.hosts == assumed.hosts
    assert not again.assumed or set(again.assumed) <= {"--managers", "--workers"}


def test_a_label_goes_to_as_many_nodes_as_the_replicas_need_and_a_spare_one(tmp_path: Path) -> None:
    one, three = service("node.labels.a == 1"), service("node.labels.b == 1", replicas=9)

    found = labels(load_stack_file(stack(tmp_path, one, three)))

    assert [sum(label in has for has in found.values()) for label in "ab"] == [2, 3]


def test_a_label_over_which_tasks_are_spread_makes_zones_of_managers_and_workers(tmp_path: Path) -> None:
    body = "{image: 'nginx:1', deploy: {replicas: 6, placement: {preferences: [{spread: node.labels.rack}]}}}"

    found = labels(load_stack_file(stack(tmp_path, body)))

    assert [found[name]["rack"] for name in ("m1", "w1", "m2", "w2")] == ["a", "a", "b", "b"]


def test_a_label_that_the_user_gives_is_hers_alone(tmp_path: Path) -> None:
    file = stack(tmp_path, service("node.labels.disk == ssd"))

    made = load_stack_file(file, nodes={"w1": {"labels": {"disk": "hdd"}}})

    assert labels(made) == {"w1": {"disk": "hdd"}}
    assert "fits no node of this cluster: node.labels.disk == ssd" in made.warnings[0]


def test_a_plain_stack_gets_a_plain_cluster(tmp_path: Path) -> None:
    made = load_stack_file(stack(tmp_path, service()))

    assert (made.managers, made.workers, made.assumed) == (["m1", "m2", "m3"], ["w1", "w2", "w3"], ())


def test_a_stack_from_the_standard_input_can_be_deployed_again(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(reader, "_PIPED", [b"services: {web: {image: nginx}}"])

    made = load_stack_file("-", timeline=[{"at": "10s", "deploy": ["-"]}])

    assert [spec.name for spec in made.deploys["deploy"].services] == ["stack_web"]


def test_machines_are_called_as_engines_call_them(tmp_path: Path) -> None:
    """No engine says amd64: on a real swarm the service would stay pending, too."""
    made = load_stack_file(stack(tmp_path, service("node.platform.arch == amd64")))

    assert "fits no node" in made.warnings[0]
