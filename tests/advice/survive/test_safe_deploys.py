"""`survive --fix` writes a change only if deploying it over the running stack is safe."""

import json
from pathlib import Path
from typing import Any

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from swarmsim.cli import app
from swarmsim.scenario.options.settings import merged
from tests.support import nightly
from .conftest import Survive, on

ON_FAILURE = {"deploy": {"restart_policy": {"condition": "on-failure"}}}
POSTGRES = {"image": "postgres:16"}
PEERS = {"image": "etcd:3", "environment": {"ETCD_INITIAL_CLUSTER": "kv1=kv1:2380,kv2=kv2:2380,kv3=kv3:2380"}}
MEMBERS = {f"kv{n}": PEERS | {"volumes": ["store:/data"]} | on(f"node.hostname == w{n}") for n in (1, 2, 3)}


def plan_of_the_override(options: str = "") -> dict[str, Any]:
    command = f"plan site.yml -c fix.yml --from site.yml --jobs 1 --json plan.json {options}"
    assert app.main(command.split()) in (0, 1)
    return json.loads(Path("plan.json").read_text())


@pytest.mark.parametrize(
    ("services", "harm"),
    [
        ({"db": POSTGRES}, "db loses its data"),
        ({"db": POSTGRES | {"volumes": ["/srv/db:/var/lib/postgresql/data"]}}, "db can restart on another node"),
        (MEMBERS, "one member per deploy"),
        ({"web": {"ports": ["80:80"], "volumes": ["/srv/a.conf:/a.conf:ro"]}}, "to a node without /srv/a.conf"),
        ({"mq": {"image": "rabbitmq:4", "volumes": ["store:/data"]} | on("node.hostname == w1")}, "mq loses its data"),
    ],
)
def test_a_fix_whose_restart_does_harm_is_manual(survive: Survive, services: dict[str, Any], harm: str) -> None:
    services = {name: merged(keys, ON_FAILURE) for name, keys in services.items()}
    output = survive(services, "--failure clean-exit --fix fix.yml")
    (fix,) = output.findings["clean-exit", next(iter(services))]["fixes"]
    assert fix["written"] is False
    assert harm in fix["confirm"]
    assert "condition" not in Path("fix.yml").read_text()


def test_a_fix_whose_restart_is_safe_is_written_with_its_downtime(survive: Survive) -> None:
    db = merged(POSTGRES | {"volumes": ["store:/var/lib/postgresql/data"]} | on("node.hostname == w1"), ON_FAILURE)
    output = survive({"db": db | {"x-sim": {"start": "500ms", "stop": "500ms"}}}, "--failure clean-exit --fix fix.yml")
    assert "condition: any" in Path("fix.yml").read_text()
    for text in (output.text, Path("fix.yml").read_text(), output.data["fixed"]["deploy"]):
        assert "Deploying it restarts db (down for 3." in text


@pytest.mark.parametrize(
    ("keys", "harm"),
    [
        ({"ports": ["80", "443"]}, "alters this service's ports"),
        ({"volumes": ["/etc/z:/z:ro", "/data"]}, "any override restarts it"),
    ],
)
def test_a_service_that_any_override_would_harm_is_not_named(survive: Survive, keys: Any, harm: str) -> None:
    deploy = {"replicas": 2, "update_config": {"parallelism": 0, "failure_action": "rollback"}}
    output = survive({"app": {"image": "nginx:1", "deploy": deploy} | keys}, "--failure missing-image --fix fix.yml")
    assert harm in output.findings["slow-rollback", "app"]["fixes"][0]["confirm"]
    assert plan_of_the_override()["services"]["app"]["action"] == "unchanged"


def test_a_change_for_a_note_is_explained_although_the_note_is_hidden(survive: Survive) -> None:
    web = {"image": "nginx", "ports": ["80:80"]} | ON_FAILURE
    output = survive({"web": web}, "--managers 1 --workers 1 --fix fix.yml")
    assert "[clean-exit]:" not in output.text
    assert "also written: condition: any for web" in output.text


@pytest.mark.parametrize("replicas", [1, 3])
def test_shared_storage_for_several_writers_must_be_confirmed(survive: Survive, replicas: int) -> None:
    output = survive(
        {"app": {"volumes": ["store:/data"], "deploy": {"replicas": replicas}}}, "--workers 3 --failure update"
    )
    assert ("empty-volume", "app") in output.findings
    assert ("its replicas may write to the same files" in output.text) == (replicas > 1)


KINDS = [
    {"image": "nginx:1"},
    {"image": "redis:7"},
    POSTGRES,
    POSTGRES | {"volumes": ["store:/var/lib/postgresql/data"]},
    POSTGRES | {"volumes": ["/srv/db:/var/lib/postgresql/data"]},
    {"volumes": ["store:/data"]},
    {"volumes": ["nfs:/data"]},
    {"volumes": ["/data"]},
    POSTGRES | {"volumes": ["/etc/b:/b:ro", "/etc/a:/a:ro"]},
    {"x-sim": {"role": "member"}, "volumes": ["store:/data"], "deploy": {"replicas": 3}},
]
SETTINGS = [
    ON_FAILURE,
    {"deploy": {"restart_policy": {"max_attempts": 1}}},
    {"deploy": {"replicas": 2}},
    {"deploy": {"update_config": {"order": "start-first"}}},
    {"deploy": {"update_config": {"parallelism": 0}}},
    {"deploy": {"placement": {"max_replicas_per_node": 1}}},
    on("node.hostname == w1"),
    on("node.role == worker"),
    {"ports": [{"target": 80, "published": 80, "mode": "host"}]},
    {"healthcheck": {"test": "true"}},
    {"x-sim": {"stop": "20s"}},
]
SERVICES = st.tuples(st.sampled_from(KINDS), st.lists(st.sampled_from(SETTINGS), min_size=1, max_size=3))


@settings(
    max_examples=nightly.size(1, 15), suppress_health_check=[HealthCheck.function_scoped_fixture, HealthCheck.too_slow]
)
@given(st.lists(SERVICES, min_size=1, max_size=3), st.booleans(), st.sampled_from(["", "--managers 1 --workers 3"]))
def test_deploying_any_override_harms_no_data_loses_no_quorum_and_finishes(
    survive: Survive, drawn: list[Any], has_cluster: bool, nodes: str
) -> None:
    services = {name: merged(keys, ON_FAILURE) for name, keys in MEMBERS.items()} if has_cluster else {}
    for name, (keys, changes) in zip(("one", "two", "three"), drawn, strict=False):
        for change in changes:
            keys = merged(keys, change)
        services[name] = keys
    Path("fix.yml").unlink(missing_ok=True)
    output = survive(services, f"--fix fix.yml {nodes}")
    if Path("fix.yml").exists():
        assert [f for f in plan_of_the_override(nodes)["findings"] if f["level"] == "error"] == []
    else:
        assert not output.data["comes_up"]


def test_the_json_calls_a_fix_written_if_it_is_safe_only_with_the_others(survive: Survive) -> None:
    app = {"ports": ["80:80"], "volumes": ["store:/app/data"], "x-sim": {"role": "stateful"}} | ON_FAILURE

    output = survive({"app": app}, "--managers 3 --workers 1 --failure clean-exit --failure gone --fix fix.yml")

    (fix,) = output.findings["clean-exit", "app"]["fixes"]
    assert "condition: any" in Path("fix.yml").read_text()
    assert (fix["after"], fix["written"]) == (None, True)
