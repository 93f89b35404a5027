"""A link has no value that it calls replaced, and gives its receiver the sender's run."""

from base64 import b64encode
from pathlib import Path
from typing import Any

import pytest

import swarmsim
from swarmsim.tools.play.pasted import scenario_of_text
from swarmsim.tools.play.playground import Playground
from swarmsim.tools.play.session import EXAMPLE
from swarmsim.trace.events import ContainerStarted
from .played import played_out
from .test_protocol import S, Tab

pytestmark = pytest.mark.slow


def placed(constraint: str) -> str:
    return f"deploy: {{replicas: 2, placement: {{constraints: ['{constraint}']}}}}"


def played(keys: str, variables: dict[str, str], rest: str = "") -> Tab:
    tab = Tab(Playground(swarmsim.Scenario(**EXAMPLE)))
    image = "" if keys.startswith("image") else "image: 'app:1', "
    tab.do("playground", text=f"services:\n  worker: {{{image}{keys}}}\n{rest}", variables=variables)
    tab.advance(15 * S)
    tab.do("act", action={"crash": tab.session.scenario.workers[-1]})
    tab.advance(70 * S)
    return tab


def containers(result: swarmsim.Result) -> list[int]:
    """Return the position of the node of each container that started."""
    nodes = [host.name for host in result.scenario.hosts]
    return sorted(nodes.index(recorded.event.node) for recorded in result.trace.of(ContainerStarted))


def assert_same_run(tab: Tab, shared: Any) -> None:
    assert containers(swarmsim.run(scenario_of_text(shared["file"]))) == containers(played_out(tab.session)) != []


@pytest.mark.parametrize(
    ("keys", "rest"),
    [
        (placed("node.labels.customer == ${V}"), ""),
        (placed("node.labels.${V} == true"), ""),
        (placed("engine.labels.owner == eu-${V}"), ""),
        (placed("node.hostname == ${V}"), ""),
        (placed("node.hostname == db${V}01"), ""),
        (placed("node.labels.a == ${V}"), f"  other: {{image: b, {placed('node.labels.a == bigbank')}}}"),
        ("image: '${V}.example.com/app:${V}'", "  bigbank: {image: b}"),
        ("deploy: {replicas: 3, placement: {preferences: [{spread: 'node.labels.${V}'}]}}", ""),
        (
            "deploy: {resources: {reservations: {generic_resources: "
            "[{discrete_resource_spec: {kind: '${V}', value: 1}}]}}}",
            "",
        ),
        ("logging: {driver: '${V}/logs:1'}", ""),
        ("logging: {driver: '${V}'}", ""),
        ("volumes: ['data:/data']", "volumes: {data: {driver: '${V}', name: '${V}_data'}}"),
        ("volumes: ['/srv/${V}:/data']", ""),
        ("networks: ['${V}']", "networks: {bigbank: {}, other: {}}"),
        ("networks: [a]", "networks: {a: {driver: '${V}', name: '${V}'}}"),
        ("secrets: [a]", "secrets: {a: {file: '${V}.pem', name: '${V}-key'}}"),
        ("environment: {A: '${V}'}, " + placed("node.labels.a == ${V}"), ""),
    ],
)
def test_a_name_is_replaced_everywhere_and_the_run_stays_the_same(keys: str, rest: str) -> None:
    tab = played(keys, {"V": "bigbank"}, rest)

    shared = tab.do("share")

    assert (shared["replaced"], shared["kept"]) == (["V"], [])
    assert "bigbank" not in shared["file"]
    assert_same_run(tab, shared)


@pytest.mark.parametrize(
    ("keys", "value"),
    [
        (placed("node.labels.a == ${V}"), "BigBank"),
        (placed("node.hostname == ${V}"), "Db1.BigBank.example"),
        (placed("node.labels.a == ${V}"), "4711"),
        ("healthcheck: {test: 'true'}, " + placed("node.labels.a == ${V}"), "test"),
        ("healthcheck: {test: 'true'}, " + placed("node.labels.a == ${V}"), "env"),
        ("image: 'app:${V}', deploy: {resources: {limits: {cpus: '1'}}}", "1"),
        ("extra_hosts: ['db:${V}']", "10.9.8.7"),
        ("volumes: ['${V}:/data']", "/srv/bigbank"),
    ],
)
def test_a_value_of_any_form_is_replaced(keys: str, value: str) -> None:
    tab = played(keys, {"V": value})

    shared = tab.do("share")

    data = scenario_of_text(shared["file"]).data
    is_in_text = value in ("test", "env", "1")  # as a key, or as the number of managers
    assert (shared["replaced"], shared["kept"]) == (([], ["V"]) if is_in_text else (["V"], []))
    assert value.lower() not in str([data["env"], data["cluster"] if len(value) > 1 else ""]).lower()
    assert_same_run(tab, shared)


@pytest.mark.parametrize(
    ("keys", "value"),
    [
        (placed("node.role == ${V}"), "worker"),
        (placed("node.role == ${V}"), "manager"),
        (placed("node.role != ${V}"), "manager"),
        (placed("node.platform.os == ${V}"), "linux"),
        ("healthcheck: {test: 'true', interval: '${V}'}", "2s"),
        ("stop_grace_period: '${V}s'", "45"),
        ("deploy: {replicas: '${V}'}", "3"),
        ("deploy: {update_config: {order: '${V}'}}", "start-first"),
        ("deploy: {update_config: {failure_action: '${V}'}}", "rollback"),
        ("deploy: {restart_policy: {condition: '${V}'}}", "on-failure"),
        ("deploy: {endpoint_mode: '${V}'}", "dnsrr"),
        ("ports: ['${V}:80']", "8080"),
        ("logging: {driver: '${V}'}", "json-file"),
        ("image: '${V}:16'", "postgres"),
    ],
)
def test_a_value_that_decides_the_run_is_kept_and_listed(keys: str, value: str) -> None:
    tab = played(keys + ", working_dir: '/${W}'", {"V": value, "W": "bigbank"})

    shared = tab.do("share")

    assert (shared["replaced"], shared["kept"]) == (["W"], ["V"])
    assert scenario_of_text(shared["file"]).data["env"]["V"] == value
    assert_same_run(tab, shared)


def test_a_variable_keeps_a_name_that_contains_its_value() -> None:
    tab = played(placed("node.labels.a == ${EU_ZONE}"), {"EU_ZONE": "EU"})

    shared = tab.do("share")

    assert scenario_of_text(shared["file"]).data["env"] == {"EU_ZONE": "eu-zone"}
    assert_same_run(tab, shared)


def test_a_duration_that_matters_only_later_is_kept() -> None:
    tab = Tab(Playground(swarmsim.Scenario(**EXAMPLE)))
    tab.do("playground", text="services: {a: {image: a, stop_grace_period: $V}}", variables={"V": "3s"})

    assert tab.do("share")["kept"] == ["V"]


def test_a_variable_in_a_stacks_settings_is_replaced_in_the_nodes() -> None:
    tab = Tab(Playground(swarmsim.Scenario(**EXAMPLE)))
    text = """\
cluster: {managers: 1, nodes: {m1: {labels: {a: bigbank}}}}
env: {V: bigbank}
stack:
  file: a.yml
  content: {services: {web: {image: a}}}
  set: {services.web.deploy.placement.constraints: ["node.labels.a == ${V}"]}
"""
    tab.do("playground", text=text)
    tab.advance(15 * S)

    shared = tab.do("share")

    assert "bigbank" not in shared["file"]
    assert_same_run(tab, shared)


def test_each_deploy_of_another_value_still_replaces_the_tasks() -> None:
    tab = played("image: 'app:${V}'", {"V": "bigbank"})
    for value in ("bigbank-new", "bigbank"):
        tab.do("deploy", text="services: {worker: {image: 'app:${V}'}}", variables={"V": value})
        tab.advance(tab.session.simulation.now + 30 * S)

    shared = tab.do("share")

    assert "bigbank" not in shared["file"]
    assert_same_run(tab, shared)


@pytest.mark.parametrize("keep", [False, True])
def test_a_link_does_not_depend_on_secrets(keep: bool, tmp_path: Path) -> None:
    def link(secret: str) -> Any:
        (tmp_path / "a.env").write_text(f"C={secret}\n")
        (tmp_path / "a.txt").write_text(secret)
        (tmp_path / "a.yml").write_text(f"""\
services:
  web: {{image: 'web:$TAG', environment: {{A: {secret}, B: $B}}, env_file: a.env, secrets: [a], configs: [a]}}
secrets: {{a: {{file: a.txt}}}}
configs: {{a: {{file: a.txt}}}}
""")
        (tmp_path / "run.yaml").write_text(f"""\
cluster: {{managers: 1}}
env: {{TAG: first, B: {secret}}}
stack: a.yml
timeline:
  - {{at: 1s, api: POST /configs/create, body: {{Name: b, Data: '{b64encode(secret.encode()).decode()}'}}}}
  - {{at: 1s, api: POST /secrets/create, body: {{Name: c}}, secret_size: {len(secret)}}}
  - {{at: 2s, update: web, environment: {{D: {secret}}}}}
""")
        tab = Tab(Playground(swarmsim.load(tmp_path / "run.yaml")))
        tab.advance(10 * S)
        return {key: tab.do("share", keep=keep)[key] for key in ("file", "optional")}

    assert link("web") == link("a-much-longer-password")


@pytest.mark.parametrize("value", ["worker", "Worker"])
def test_a_secret_that_the_stack_has_as_another_word_is_listed_as_kept(value: str) -> None:
    shared = played("environment: {A: $V}", {"V": value}).do("share")

    assert (shared["replaced"], shared["kept"]) == ([], ["V"])
    assert shared["file"] == played("environment: {A: $V}", {"V": "hunter2"}).do("share")["file"]


def test_the_stand_in_of_an_unset_secret_is_not_listed_as_kept() -> None:
    assert played("environment: {DB_PASSWORD: $PASSWORD}", {}).do("share")["kept"] == []


@pytest.mark.parametrize(
    ("image", "value", "kept"),
    [("${V}", "10.9.8.7:5000/postgres:16", ["V"]), ("${V}/postgres:16", "10.9.8.7:5000", [])],
)
def test_a_known_image_keeps_its_name_but_not_its_registry(image: str, value: str, kept: list[str]) -> None:
    tab = played(f"image: '{image}'", {"V": value})

    shared = tab.do("share")

    assert shared["kept"] == kept
    assert "10.9.8.7" not in shared["file"]
    assert "/postgres:16" in shared["file"]
    assert_same_run(tab, shared)


def test_a_value_inside_a_longer_word_is_listed_as_kept() -> None:
    shared = played("image: 'app:${V}', hostname: thebigbankhost", {"V": "bigbank"}).do("share")

    assert (shared["replaced"], shared["kept"]) == ([], ["V"])
