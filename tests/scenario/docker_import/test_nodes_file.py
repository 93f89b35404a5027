"""`--nodes` reads the cluster from the output of `docker node inspect`, or from the keys of a `cluster:` section."""

import json
from pathlib import Path
from typing import Any

import pytest

from swarmsim.errors import ScenarioError
from swarmsim.scenario.docker_import.nodes_file import read_nodes
from swarmsim.scenario.loader import Scenario
from swarmsim.scenario.stack_file import load_stack_file

STACK = "services: {db: {image: 'db:1', deploy: {placement: {constraints: [node.labels.disk == ssd]}}}}"


def node(name: str, role: str = "worker", state: str = "ready", **labels: str) -> dict[str, Any]:
    """Return a node as `docker node inspect` prints it."""
    return {
        "ID": f"id-of-{name}",
        "Spec": {"Labels": labels, "Role": role, "Availability": "active"},
        "Description": {
            "Hostname": name,
            "Platform": {"Architecture": "aarch64", "OS": "linux"},
            "Resources": {
                "NanoCPUs": 2000000000,
                "MemoryBytes": 4123456789,
                "GenericResources": [{"DiscreteResourceSpec": {"Kind": "gpu", "Value": 2}}],
            },
            "Engine": {
                "EngineVersion": "28.2.2",
                "Plugins": [{"Type": "Volume", "Name": "local"}, {"Type": "Log", "Name": "loki:latest"}],
            },
        },
        "Status": {"State": state, "Addr": "10.0.0.1"},
        **({"ManagerStatus": {"Leader": name == "boss"}} if role == "manager" else {}),
    }


def load_with_nodes(folder: Path, nodes: str) -> Scenario:
    (folder / "nodes").write_text(nodes)
    (folder / "shop.yml").write_text(STACK)
    return load_stack_file(str(folder / "shop.yml"), cluster=read_nodes(str(folder / "nodes")))


def test_nodes_are_read_from_docker_node_inspect(tmp_path: Path) -> None:
    nodes = [node("a", "manager"), node("boss", "manager"), node("nas", disk="ssd")]

    scenario = load_with_nodes(tmp_path, json.dumps(nodes))

    nas = scenario.hosts[2]
    assert (scenario.managers, scenario.workers) == (["boss", "a"], ["nas"]), "the leader comes first"
    assert (nas.labels, nas.cpus, nas.memory) == ({"disk": "ssd"}, 2.0, 4123456789)
    assert (nas.platform.architecture, nas.plugins) == ("aarch64", (("Log", "loki:latest"),))
    assert (nas.generic_resources[0].kind, nas.generic_resources[0].count) == ("gpu", 2)
    assert not scenario.assumed


def test_the_old_entry_of_a_node_that_joined_again_is_left_out(tmp_path: Path) -> None:
    nodes = [node("m", "manager"), node("w", state="down", disk="old"), node("w", disk="ssd"), node("x", state="down")]

    scenario = load_with_nodes(tmp_path, json.dumps(nodes))

    assert scenario.workers == ["w", "x"]
    assert scenario.hosts[1].labels == {"disk": "ssd"}


@pytest.mark.parametrize("prefix", ["", "cluster: "])
def test_nodes_are_read_from_a_cluster_section(prefix: str, tmp_path: Path) -> None:
    scenario = load_with_nodes(
        tmp_path, prefix + "{managers: 1, workers: [nas], nodes: {nas: {labels: {disk: hdd, Description: old}}}}"
    )

    assert scenario.workers == ["nas"]
    assert "fits no node" in scenario.warnings[0], "nothing is assumed of real nodes"


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("managers: 1\nwokers: 2\n", "nodes:2: unknown key `wokers` in `cluster`; did you mean `workers`"),
        (
            "# all\nmanagers: 1\nswarm: {election_tick: 2, heartbeat_tick: 9}\n",
            "nodes:2: `cluster`: a heartbeat interval of",
        ),
    ],
)
def test_a_mistake_is_reported_with_its_line(text: str, message: str, tmp_path: Path) -> None:
    with pytest.raises(ScenarioError, match=message):
        load_with_nodes(tmp_path, text)


@pytest.mark.parametrize(
    ("field", "value"),
    [
        ("Description.Resources.NanoCPUs", "2000000000"),
        ("Description.Resources.MemoryBytes", True),
        ("Description.Resources.GenericResources", "gpu=2"),
        ("Description.Engine.Plugins", {"Type": "Log"}),
        ("Description.Platform", "linux/arm64"),
        ("Spec.Labels", ["disk=ssd"]),
        ("Spec.Role", "Manager"),
        ("Status", "ready"),
        ("Status.State", "Down"),
        ("ManagerStatus.Leader", "false"),
    ],
)
@pytest.mark.parametrize("indent", [2, "\t"])
def test_a_field_of_the_wrong_type_is_named_with_its_line(
    tmp_path: Path, field: str, value: Any, indent: int | str
) -> None:
    invalid = owner = node("boss", "manager")
    *parents, key = field.split(".")
    for parent in parents:
        owner = owner[parent]
    owner[key] = value
    first = json.dumps([node("w")], indent=indent)
    text = f"{first}\n{json.dumps([invalid], indent=indent)}"

    with pytest.raises(ScenarioError) as refused:
        load_with_nodes(tmp_path, text)

    [problem] = refused.value.problems
    assert problem.text.startswith(f"`{field}` of a node is ")
    assert problem.line > len(first.splitlines())
    assert f'"{key}":' in text.splitlines()[problem.line - 1]


@pytest.mark.parametrize("form", ["{}\n{}\n", "[{}]\n[{}]\n", "[{},\r\n\t{}]"])
def test_nodes_may_be_saved_one_by_one(tmp_path: Path, form: str) -> None:
    scenario = load_with_nodes(
        tmp_path, form.format(json.dumps(node("m", "manager")), json.dumps(node("w", disk="ssd")))
    )

    assert (scenario.managers, scenario.workers, scenario.hosts[1].labels) == (["m"], ["w"], {"disk": "ssd"})


@pytest.mark.parametrize(
    "text",
    [
        '{"Hostname":"a","Status":"Ready"}\n{"Hostname":"b","Status":"Ready"}\n',
        "ID      HOSTNAME   STATUS\nabc *   a          Ready\n",
        f"ID:\t\t\t{'a' * 25}\nHostname:\t\ta\n",
    ],
)
def test_other_docker_output_is_rejected_with_the_right_command_to_run(tmp_path: Path, text: str) -> None:
    with pytest.raises(ScenarioError, match=r"this is .*; run: docker node inspect"):
        load_with_nodes(tmp_path, text)


def test_whole_numbers_may_be_written_with_a_decimal_point(tmp_path: Path) -> None:
    text = json.dumps([node("m", "manager")]).replace('"Value": 2', '"Value": 2.0').replace("2000000000", "2e9")

    [host] = load_with_nodes(tmp_path, text).hosts

    assert (host.cpus, host.generic_resources[0].count) == (2.0, 2)


def test_a_hostname_may_have_underscores_as_linux_and_docker_allow(tmp_path: Path) -> None:
    scenario = load_with_nodes(tmp_path, json.dumps([node("Swarm_1", "manager"), node("db_host.lan", disk="ssd")]))

    assert scenario.nodes == ["Swarm_1", "db_host.lan"]
