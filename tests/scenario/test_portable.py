"""A scenario that is given to someone else carries its stack files, and has no secrets."""

import json
from pathlib import Path
from typing import Any

import pytest

from swarmsim.scenario.portable import latest_contents, unread_files, with_contents, with_stack_items, without_secrets

Keys = dict[str, Any]


def stack(**keys: Any) -> Keys:
    return {"services": {"web": keys}}


def carrying(content: Any, **top: Any) -> Keys:
    return {"stack": {"file": "a.yml", "content": content}, **top}


def reduced(content: Keys) -> Any:
    return without_secrets(carrying(content))["stack"]["content"]


def test_a_stack_that_is_only_named_becomes_a_mapping_in_a_copy() -> None:
    data = {"stack": "a.yml", "stacks": ["b.yml", {"file": "c.yml", "name": "c"}]}
    stacks = [{"file": "b.yml"}, {"file": "c.yml", "name": "c"}]
    assert with_stack_items(data) == {"stack": {"file": "a.yml"}, "stacks": stacks}
    assert data["stack"] == "a.yml"


def test_each_file_is_copied_without_its_folder_unless_it_has_a_copy(tmp_path: Path) -> None:
    (tmp_path / "sub").mkdir()
    for name in "ab":
        (tmp_path / "sub" / f"{name}.yml").write_text(f"name: {name}")
    copied = {"deploy": "gone.yml", "content": {}}
    data = {"stack": "sub/a.yml", "timeline": [{"deploy": ["sub/a.yml", "sub/b.yml"]}, copied]}
    both = {"deploy": ["a.yml", "b.yml"], "content": [{"name": "a"}, {"name": "b"}]}
    assert with_contents(data, str(tmp_path / "test.yaml")) == carrying({"name": "a"}, timeline=[both, copied])


def test_the_last_version_of_a_file_counts_and_one_that_is_read_has_no_content() -> None:
    timeline = [{"deploy": "a.yml", "content": {"version": 2}}, {"deploy": "b.yml"}]
    assert latest_contents(carrying({"version": 1}, timeline=timeline)) == {"a.yml": {"version": 2}, "b.yml": None}


@pytest.mark.parametrize(
    ("copy", "on_disk", "is_unread"),
    [
        (stack(image="a"), None, False),
        (stack(image="a"), stack(image="a"), False),
        (stack(image="a"), stack(image="b"), True),
        (stack(image="a"), ["no stack"], True),
        (stack(environment={"A": "1"}), stack(environment={"A": "2"}), True),
        (stack(environment={"A": "HIDDEN_A"}), stack(environment={"A": "2"}), False),
        (stack(environment={"A": "HIDDEN_A_2"}), stack(environment={"A": "2"}), False),
        (stack(environment={"A": "HIDDEN_A"}), stack(environment={"B": "2"}), True),
    ],
)
def test_a_file_is_unread_if_it_differs_from_its_copy_in_a_visible_value(
    copy: Keys, on_disk: Any, is_unread: bool, tmp_path: Path
) -> None:
    if on_disk is not None:
        (tmp_path / "a.yml").write_text(json.dumps(on_disk))
    assert unread_files(carrying(copy), str(tmp_path / "test.yaml")) == (("a.yml",) if is_unread else ())


@pytest.mark.parametrize(
    ("key", "value", "expected"),
    [
        ("command", "serve --key x", ["HIDDEN_command"]),
        ("command", ["CMD", "x"], ["HIDDEN_command"]),
        ("command", ["--providers.swarm=true", "--key=x"], ["--providers.swarm=true", "HIDDEN_command"]),
        ("healthcheck", {"test": "check x"}, {"test": ["CMD", "HIDDEN_test"]}),
        ("healthcheck", {"test": ["CMD-SHELL", "x"]}, {"test": ["CMD-SHELL", "HIDDEN_test"]}),
        ("environment", ["A=x", "B", "C=", "D=$D"], ["A=HIDDEN_A", "B", "C=", "D=$D"]),
        ("environment", {"A": "${A:-x}", "B": "true"}, {"A": "HIDDEN_A", "B": "HIDDEN_B"}),
        ("environment", {"type": "x", "o": "ro"}, {"type": "HIDDEN_type", "o": "HIDDEN_o"}),
        ("environment", ["A: x y"], ["A_HIDDEN_A"]),
        ("labels", {"owner": "x"}, {"owner": "HIDDEN_owner"}),
        ("driver_opts", {"o": "addr=nas,password=x,rw"}, {"o": "addr=nas,rw,HIDDEN_options"}),
        ("driver_opts", {"device": "me:x@y@nas:/"}, {"device": "HIDDEN_user@nas:/"}),
        ("logging", {"options": {"token": "x"}}, {"options": {"token": "HIDDEN_token"}}),
        ("build", "https://me:x@host/app", "https://HIDDEN_user@host/app"),
        ("deploy", {"replicas": 2, "x-note": "x"}, {"replicas": 2}),
        ("x-note", "x", "HIDDEN_x_note"),
    ],
)
def test_a_value_that_could_be_a_secret_gets_a_placeholder(key: str, value: Any, expected: Any) -> None:
    assert reduced(stack(**{key: value})) == stack(**{key: expected})


@pytest.mark.parametrize(
    "keys",
    [
        {"command": ""},
        {"healthcheck": {"test": " "}},
        {"command": "--providers.docker --entrypoints.web.address=:80"},
        {"healthcheck": {"test": ["NONE"], "interval": "2s"}},
        {"environment": {"A": None, "B": "${B}"}},
        {"labels": {"backup": "True", "traefik.docker.network": "front", "caddy.swarm.network": "front"}},
        {"driver_opts": {"type": "nfs", "o": "addr=nas,ro", "device": ":/export", "encrypted": "yes"}},
        {"x-sim": {"run": "1s", "labels": {"a": "b"}}},
    ],
)
def test_a_value_that_the_run_needs_or_that_reveals_nothing_stays(keys: Keys) -> None:
    assert reduced(stack(**keys)) == stack(**keys)


def test_the_anchors_at_the_top_of_a_file_are_dropped() -> None:
    assert reduced({"x-common": {"key": "x"}, "version": "3.8"}) == {"version": "3.8"}


def test_values_that_differ_get_placeholders_that_differ() -> None:
    timeline = [{"update": "web", "environment": {"A": value}} for value in "xyxz"]
    hidden = [entry["environment"]["A"] for entry in without_secrets({"timeline": timeline})["timeline"]]
    assert hidden == ["HIDDEN_A", "HIDDEN_A_2", "HIDDEN_A", "HIDDEN_A_3"]


@pytest.mark.parametrize(
    ("path", "value", "expected"),
    [
        ("services.web.environment.A", "x", "HIDDEN_A"),
        ("services.web.deploy.labels.a.b", "x", "HIDDEN_a_b"),
        ("services.web.command", "run x", ["HIDDEN_command"]),
        ("services.web.environment", {"A": "x"}, {"A": "HIDDEN_A"}),
        ("services.labels.deploy.replicas", 2, 2),
    ],
)
def test_a_setting_is_hidden_like_the_key_that_it_sets(path: str, value: Any, expected: Any) -> None:
    assert without_secrets({"stack": {"file": "a.yml", "set": {path: value}}})["stack"]["set"] == {path: expected}


@pytest.mark.parametrize(
    ("body", "expected"),
    [
        ({"Spec": {"Env": ["A=x"], "Image": "a"}}, {"Spec": {"Env": ["A=HIDDEN_A"], "Image": "a"}}),
        ('{"Args": ["x"]}', {"Args": ["HIDDEN_command"]}),
    ],
)
def test_the_body_of_a_request_is_hidden_like_a_service(body: Any, expected: Keys) -> None:
    timeline = [{"api": "POST /services/create", "body": body}, {"api": "GET /nodes"}]
    assert [entry.get("body") for entry in without_secrets({"timeline": timeline})["timeline"]] == [expected, None]


@pytest.mark.parametrize(
    ("keys", "stays"),
    [
        ({"image": "web:$V"}, True),
        ({"deploy": {"placement": {"constraints": ["node.hostname == $V"]}}}, True),
        ({"deploy": {"replicas": "$V"}, "environment": {"A": "$V"}}, True),
        ({"environment": {"A": "$V"}, "image": "web:$OTHER"}, False),
    ],
)
def test_a_variable_stays_only_if_it_decides_the_run(keys: Keys, stays: bool) -> None:
    data = carrying(stack(**keys), env={"V": "37"})
    assert (without_secrets(data)["env"]["V"] == "37") is stays


@pytest.mark.parametrize("key", ["Env", "env", "ENV", "args", "data"])
def test_a_request_is_hidden_in_any_case_of_its_keys(key: str) -> None:
    entry = {"api": "POST /services/create", "body": {"spec": {key: ["KEY=hunter2"]}}}

    assert "hunter2" not in json.dumps(without_secrets({"timeline": [entry]}))
