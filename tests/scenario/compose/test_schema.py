"""Schema validation of keys, types and versions, which runs before any value is interpreted."""

from pathlib import Path

import pytest

from swarmsim.scenario.compose import schema
from tests.scenario.compose.stack import error_text, load, problems, text_of

#: (service fragment, top-level text, the minor version that introduced the key)
KEYS_BY_VERSION = [
    ("secrets: []", "", 1),
    ("ports: [{target: 80}]", "", 2),
    ("volumes: [{type: volume, target: /a}]", "", 2),
    ("deploy: {endpoint_mode: vip}", "", 2),
    ("hostname: h", "networks: {n: {attachable: true}}", 2),
    ("configs: []", "", 3),
    ("deploy: {placement: {preferences: []}}", "", 3),
    ("credential_spec: {file: x}", "", 3),
    ("deploy: {update_config: {order: stop-first}}", "", 4),
    ("healthcheck: {start_period: 5s}", "", 4),
    ("hostname: h", "volumes: {v: {name: n}}", 4),
    ("hostname: h", "x-any: 1", 4),
    ("hostname: h", "networks: {n: {name: n}}", 5),
    ("deploy: {resources: {reservations: {generic_resources: []}}}", "", 5),
    ("isolation: default", "", 5),
    ("volumes: [{type: tmpfs, target: /a, tmpfs: {size: 1}}]", "", 6),
    ("deploy: {rollback_config: {}}", "", 7),
    ("init: true", "", 7),
    ("x-any: 1", "", 7),
    ("hostname: h", "networks: {n: {x-any: 1}}", 7),
    ("deploy: {placement: {max_replicas_per_node: 1}}", "", 8),
    ("deploy: {resources: {limits: {pids: 1}}}", "", 9),
    ("cgroupns_mode: host", "", 9),
    ("healthcheck: {start_interval: 5s}", "", 12),
    ("oom_score_adj: 5", "", 13),
    ("networks: {default: {driver_opts: {a: b}}}", "", 13),
]


@pytest.mark.parametrize(("fragment", "top", "minor"), KEYS_BY_VERSION)
def test_a_version_refuses_keys_of_later_versions(fragment: str, top: str, minor: int, tmp_path: Path) -> None:
    before = error_text(tmp_path, fragment, top, f"3.{minor - 1}")
    since = error_text(tmp_path, fragment, top, f"3.{minor}")

    assert "is not allowed" in before or "must be a" in before
    assert since == ""


@pytest.mark.parametrize("version", ["3", "", "3.0", "3.7", "3.13"])
def test_supported_versions_are_accepted(version: str, tmp_path: Path) -> None:
    assert load(tmp_path, f'version: "{version}"\nservices: {{a: {{image: i}}}}\n').services


@pytest.mark.parametrize("version", ['"2.4"', '"3.14"', '"4"', '"3.08"', "2.1", "", "x", "true", "[3]"])
def test_unsupported_versions_are_rejected(version: str, tmp_path: Path) -> None:
    """The rest of the file is not validated, because there is no schema for that version."""
    reported = problems(tmp_path, f"version: {version}\nservices: {{a: {{image: i, nonsense: 1}}}}\n")

    assert [p.text.split(":")[0] for p in reported] == ["unsupported Compose file version"]


# ---- messages --------------------------------------------------------------------------------------------

#: (service fragment, top-level text, Docker's message, our advice)
ERRORS = [
    ("foo: 1", "", "services.a Additional property foo is not allowed", "so remove it"),
    ("imgae: i", "", "services.a Additional property imgae is not allowed", "did you mean image?"),
    ("VOLUMES: []", "", "services.a Additional property VOLUMES is not allowed", "did you mean volumes?"),
    ("X-SIM: {}", "", "services.a Additional property X-SIM is not allowed", "did you mean x-sim?"),
    ("scale: 3", "", "services.a Additional property scale is not allowed", "write deploy: {replicas: …}"),
    ("mem_reservation: 1g", "", "Additional property mem_reservation is not allowed", "reservations: {memory: 512M}"),
    ("profiles: [a]", "", "services.a Additional property profiles is not allowed", "docker stack does not support it"),
    ("deploy: {x-any: 1}", "", "services.a.deploy Additional property x-any is not allowed", ""),
    ("healthcheck: {interval:5s}", "", "Additional property interval:5s is not allowed", "a space is missing"),
    ("ports: [{target: 80, published: '80'}]", "", "services.a.ports.0.published must be a integer", "without quotes"),
    ("ports: 80", "", "services.a.ports must be a list", ""),
    ("ports: [null]", "", "services.a.ports.0 must be a number", ""),
    ('ports: ["80:"]', "", "services.a.ports.0 Does not match format 'ports'", '"8080:80"'),
    ("ports: ['80', '80']", "", "services.a.ports array items[0,1] must be unique", "write it once"),
    ("extra_hosts: ['a:1', b, 'a:1']", "", "services.a.extra_hosts array items[0,2] must be unique", ""),
    ("command: 5", "", "services.a.command must be a string", 'write "5"'),
    ("command: [a, 5]", "", "services.a.command.1 must be a string", ""),
    ("environment: [A=1, A=1]", "", "services.a.environment array items[0,1] must be unique", ""),
    ("environment: {1: a}", "", "json: unsupported type: map[interface {}]interface {}", 'write "1"'),
    ("labels: {a: .nan}", "", "json: unsupported value: NaN", "quotes"),
    ("depends_on: {b: {condition: c}}", "", "services.a.depends_on must be a list", "write [b]"),
    ("volumes: [{source: v, target: /t}]", "", "services.a.volumes.0 type is required", ""),
    ("volumes: [{type: tmpfs, tmpfs: {size: -1}}]", "", "size Must be greater than or equal to 0", ""),
    ("ulimits: {nofile: {soft: 1}}", "", "services.a.ulimits.nofile hard is required", ""),
    ("pid: 5", "", "services.a.pid must be a string or null", ""),
    ("hostname: h", "foo: 1", "(root) Additional property foo is not allowed", ""),
    ("hostname: h", "name: x", "(root) Additional property name is not allowed", ""),
    ("hostname: h", "networks: {n: {enable_ipv6: true}}", "networks.n Additional property enable_ipv6", ""),
    ("hostname: h", "networks: {n: {external: 'true'}}", "networks.n.external must be a boolean or mapping", ""),
    ("hostname: h", "volumes: {a b: }", "volumes Additional property a b is not allowed", "names may contain only"),
    ("hostname: h", "volumes: {a: 5}", "volumes.a must be a mapping or null", ""),
    ("hostname: h", "secrets: {s: }", "secrets.s must be a mapping", ""),
    ("hostname: h", "secrets: {s: {environment: X}}", "secrets.s Additional property environment", ""),
    ("hostname: h", "configs: {c: {content: x}}", "configs.c Additional property content is not allowed", ""),
]


@pytest.mark.parametrize(("fragment", "top", "docker", "advice_part"), ERRORS)
def test_an_error_has_cause_and_advice(fragment: str, top: str, docker: str, advice_part: str, tmp_path: Path) -> None:
    reported = problems(tmp_path, text_of(fragment, top))

    assert len(reported) == 1
    cause, _, advice = reported[0].text.partition("; ")
    assert docker in cause
    assert advice_part in advice
    assert advice


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("", "top-level object must be a mapping"),
        ("# nothing\n", "top-level object must be a mapping"),
        ("[a]\n", "top-level object must be a mapping"),
        ("services:\n", "services must be a mapping"),
        ("services: {a: }\n", "services.a must be a mapping"),
        ("services: {a b: {image: i}}\n", "services Additional property a b is not allowed"),
    ],
)
def test_a_file_with_the_wrong_structure_is_rejected(text: str, expected: str, tmp_path: Path) -> None:
    assert expected in "\n".join(p.text for p in problems(tmp_path, text))


def test_null_bodies_of_networks_and_volumes_are_accepted(tmp_path: Path) -> None:
    assert load(tmp_path, text_of("networks: [n]\nvolumes: ['data:/d']", "networks: {n: }\nvolumes: {data: }")).networks


def test_all_schema_problems_are_reported_together_in_line_order(tmp_path: Path) -> None:
    text = "services:\n  a:\n    image: 5\n    foo: 1\n  b: []\nnetworks:\n  n: {bar: 1}\nbaz: 1\n"

    assert [p.line for p in problems(tmp_path, text)] == [3, 4, 5, 7, 8]


def test_all_problems_after_schema_validation_are_reported_together(tmp_path: Path) -> None:
    """These problems come from decoding, merging and converting."""
    text = (
        'services:\n  a:\n    image: a b\n    command: "\'"\n    volumes:\n    - nothing:/v\n    networks: [m]\n'
        "    env_file: [missing.env]\n    deploy:\n      mode: bogus\n      replicas: -1\n"
    )

    assert [p.line for p in problems(tmp_path, text)] == [3, 4, 6, 7, 8, 10, 11]


def test_every_unsupported_or_deprecated_key_is_in_the_schema() -> None:
    assert {*schema.UNSUPPORTED, *schema.DEPRECATED} <= schema.SERVICE.keys.keys()


def test_no_forbidden_key_is_in_the_schema() -> None:
    assert not {*schema.FORBIDDEN} & schema.SERVICE.keys.keys()


@pytest.mark.slow
def test_a_long_list_is_checked_for_duplicates_quickly(tmp_path: Path) -> None:
    hosts = ", ".join(f"h{i}" for i in range(5_000))

    assert load(tmp_path, text_of(f"cap_add: [{hosts}]")).services
