"""A stack file without a scenario runs on a cluster that is built from the requirements of its services."""

import shlex
from pathlib import Path
from typing import Any

import pytest

import swarmsim
from swarmsim.scenario.compose import reader
from swarmsim.scenario.loader import Scenario
from swarmsim.scenario.run_spec import RunSpec
from swarmsim.scenario.stack_file import load_stack_file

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


@pytest.mark.slow
@pytest.mark.parametrize("requirement", STACKS)
def test_every_service_finds_a_node(requirement: str, tmp_path: Path) -> None:
    bodies, top = STACKS[requirement]

    assert all_run(load_stack_file(stack(tmp_path, *bodies, top=top)))


@pytest.mark.parametrize("requirement", STACKS)
def test_assumptions_can_be_copied_as_options(requirement: str, tmp_path: Path) -> None:
    """The options produce the same cluster, and leave nothing to assume."""
    bodies, top = STACKS[requirement]
    file = stack(tmp_path, *bodies, top=top)
    assumed = load_stack_file(file)
    options: dict[str, Any] = {}
    arguments = shlex.split(" ".join(assumed.assumed))
    for flag, value in zip(arguments[::2], arguments[1::2], strict=True):
        option = flag.removeprefix("--")
        options[option] = value if option in ("managers", "workers") else (*options.get(option, ()), value)

    again = RunSpec(file).adding(**options).load()

    assert assumed.assumed
    assert again.hosts == assumed.hosts
    assert not again.assumed or set(again.assumed) <= {"--managers", "--workers"}


def test_a_label_goes_to_as_many_nodes_as_the_replicas_need_and_a_spare_one(tmp_path: Path) -> None:
    single, many = service("node.labels.a == 1"), service("node.labels.b == 1", replicas=9)

    node_labels = labels(load_stack_file(stack(tmp_path, single, many)))

    assert [sum(label in has for has in node_labels.values()) for label in "ab"] == [2, 3]


def test_a_spread_label_divides_managers_and_workers_into_zones(tmp_path: Path) -> None:
    body = "{image: 'nginx:1', deploy: {replicas: 6, placement: {preferences: [{spread: node.labels.rack}]}}}"

    node_labels = labels(load_stack_file(stack(tmp_path, body)))

    assert [node_labels[name]["rack"] for name in ("m1", "w1", "m2", "w2")] == ["a", "a", "b", "b"]


def test_a_label_that_the_user_sets_is_not_assumed_on_other_nodes(tmp_path: Path) -> None:
    file = stack(tmp_path, service("node.labels.disk == ssd"))

    scenario = load_stack_file(file, nodes={"w1": {"labels": {"disk": "hdd"}}})

    assert labels(scenario) == {"w1": {"disk": "hdd"}}
    assert "fits no node of this cluster: node.labels.disk == ssd" in scenario.warnings[0]


def test_a_plain_stack_gets_a_plain_cluster(tmp_path: Path) -> None:
    scenario = load_stack_file(stack(tmp_path, service()))

    assert (scenario.managers, scenario.workers, scenario.assumed) == (["m1", "m2", "m3"], ["w1", "w2", "w3"], ())


def test_a_stack_from_the_standard_input_can_be_deployed_again(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(reader, "_PIPED", [b"services: {web: {image: nginx}}"])

    scenario = load_stack_file("-", timeline=[{"at": "10s", "deploy": ["-"]}])

    assert [spec.name for spec in scenario.deploys["deploy"].services] == ["stack_web"]


def test_an_architecture_that_no_engine_reports_is_not_assumed(tmp_path: Path) -> None:
    """No engine reports amd64, so the service would stay pending on a real swarm too."""
    scenario = load_stack_file(stack(tmp_path, service("node.platform.arch == amd64")))

    assert "fits no node" in scenario.warnings[0]
