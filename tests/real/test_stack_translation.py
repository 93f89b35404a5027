"""A stack file runs on busybox after its translation, and a change remains a change. No daemon is started."""

from typing import Any

import pytest
from ruamel.yaml import YAML

from .engine import LabError
from .stack_translation import HOST_ROOT, Translation, translate


def translated(service: str, rest: str = "", **files: bytes) -> Translation:
    def read(path: str) -> bytes:
        if path not in files:
            raise FileNotFoundError(path)
        return files[path]

    return translate(f"services:\n  web: {{{service}}}\n{rest}", {"TAG": "2"}, read)


def web(service: str) -> Any:
    return YAML(typ="safe").load(translated(service).text)["services"]["web"]


@pytest.mark.parametrize(
    ("template", "first", "second"),
    [
        ("image: web@sha256:%s", "aa", "bb"),
        ("entrypoint: %s", "/start a", "/start b"),
        ("entrypoint: [%s]", "a", "b"),
        ("healthcheck: {test: %s}", "curl a", "curl b"),
        ("healthcheck: {test: [CMD, %s]}", "a", "b"),
        ("user: %s", "www", "nobody"),
        ("logging: {driver: gelf, options: {tag: %s}}", "a", "b"),
        ("deploy: {resources: {limits: {cpus: '%s'}}}", "0.5", "0.25"),
        ("volumes: ['%s:/data']", "/srv/a", "/srv/b"),
    ],
)
def test_a_change_of_a_translated_setting_remains_a_change(template: str, first: str, second: str) -> None:
    assert web(template % first) != web(template % second)
    assert web(template % first) != YAML(typ="safe").load(f"{{{template % first}}}")


def test_two_spellings_of_a_setting_remain_the_same_setting() -> None:
    limit = "deploy: {resources: {limits: {cpus: '%s'}}}"
    assert web(limit % "0.5") == web(limit % "0.50")
    shell_form = web("healthcheck: {test: [CMD-SHELL, curl a || exit 1]}")["healthcheck"]["test"]
    assert shell_form == ["CMD-SHELL", web("healthcheck: {test: curl a || exit 1}")["healthcheck"]["test"]]
    assert shell_form[1] == "true 'curl a || exit 1'"


def test_scalars_keep_their_spelling_and_variables() -> None:
    result = translated("image: 'web:${TAG}', secrets: [{mode: 0440}], environment: {A: no, B: 'no', C: }")
    assert {"mode: 0440", "A: no", 'B: "no"', "C:", 'image: "web:${TAG}"'} <= set(
        map(str.strip, result.text.splitlines())
    )
    assert result.images == ["web:2"]


def test_an_anchor_is_translated_once_for_each_service_and_own_keys_win() -> None:
    text = "services:\n  a: &a {image: a, healthcheck: {test: [CMD, x]}}\n  b: {image: b, <<: *a}\n"
    services = YAML(typ="safe").load(translate(text, {}, str.encode).text)["services"]
    assert services["b"] == {"image": "b", "healthcheck": {"test": ["CMD", "true", "x"]}}


def test_bind_mounts_stay_inside_the_lab_or_the_folder_of_the_recording() -> None:
    mounts = "['/:/host:ro', '../up:/up', './a:/a', 'data:/data', {type: bind, source: /name, target: /etc/hostname}]"
    assert translated(f"volumes: {mounts}").binds == {
        f"{HOST_ROOT}/": False,
        f"{HOST_ROOT}/parent/up": False,
        "./a": False,
        f"{HOST_ROOT}/name": True,
    }


def test_two_versions_of_a_file_get_two_names_and_a_missing_file_stays_missing() -> None:
    rest = "configs: {a: {file: conf}, b: {file: missing}}"
    old, new = translated("", rest, conf=b"1"), translated("", rest, conf=b"2")
    assert sorted((old.files | new.files).values()) == [b"1", b"2"]
    assert "file: missing" in new.text


def test_external_objects_and_required_node_labels_are_listed() -> None:
    constraints = "[node.labels.disk == ssd, node.labels.zone != a, node.role == manager]"
    rest = "networks: {a: {external: true, name: edge}, b: {}, host: {external: true}}\n"
    rest += "secrets: {s: {external: {name: t}}}"
    result = translated(f"deploy: {{placement: {{constraints: {constraints}}}}}", rest)
    assert result.externals == [("network", "edge"), ("secret", "t")]
    assert result.node_labels == {"disk": "ssd"}


def test_a_volume_on_a_file_server_becomes_local() -> None:
    text = translated("", "volumes: {a: {driver: cloud, driver_opts: {type: nfs}}}").text
    assert list(YAML(typ="safe").load(text)["volumes"]["a"]) == ["labels"]


@pytest.mark.parametrize("text", ["", "[a]", "a: b: c"])
def test_a_file_that_is_no_yaml_mapping_is_refused(text: str) -> None:
    with pytest.raises(LabError, match="the stack file is not"):
        translate(text, {}, str.encode)
