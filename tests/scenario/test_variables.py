"""One error lists all unset variables, and `--stand-in-env` gives them values with which the stack runs."""

from pathlib import Path
from typing import Any

import pytest

import swarmsim
from swarmsim.errors import ScenarioError


@pytest.fixture(autouse=True)
def in_empty_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def errors(text: str, **options: Any) -> list[str]:
    Path("s.yml").write_text(text)
    with pytest.raises(ScenarioError) as error:
        swarmsim.load("s.yml", **options)
    return str(error.value).splitlines()


def test_one_line_lists_the_unset_variables_of_all_files(monkeypatch: pytest.MonkeyPatch) -> None:
    Path("over.yml").write_text("services: {b: {user: '${OVER?}'}}")
    Path("next.yml").write_text("services: {a: {image: '${NEXT}'}}")
    Path("other.yml").write_text("services: {a: {image: a, deploy: {replicas: '${OTHER}'}}}")
    text = (
        "x-env: &env {URL: '${USER:?}:${PASSWORD:?}', LEVEL: '${LEVEL:-info}', MODE: '${GIVEN:?}', E: '${EMPTY:?}'}\n"
        "services:\n"
        "  a: {image: a, environment: *env}\n"
        "  b: {image: '${IMAGE}', environment: *env, command: echo $$HOME}\n"
    )

    monkeypatch.delenv("USER", raising=False)
    lines = errors(text, over="over.yml", deploy="next.yml@5s", with_stack="other.yml", env={"GIVEN": 1, "EMPTY": ""})

    assert lines == [
        "s.yml:1: variables USER, PASSWORD, EMPTY, OVER, IMAGE, NEXT, OTHER are not set; "
        "use --env-file FILE or --env USER=…, or add --stand-in-env to run with stand-in values"
    ]


def test_missing_files_are_listed_together_with_the_variables() -> None:
    Path("other.yml").write_text("services: {a: {image: a, env_file: other.env}}")
    text = (
        "services:\n"
        "  a: {image: 'a:${TAG:?}'}\n"
        "  b: {image: b, env_file: b.env, secrets: [key], configs: [site]}\n"
        "secrets: {key: {file: key.pem}}\n"
        "configs: {site: {file: site.conf}}\n"
    )

    (line,) = errors(text, with_stack="other.yml")

    expected = ["other.env", "variable TAG is not set", "b.env", "key.pem", "site.conf"]
    assert [part for part in expected if part in line] == expected
    assert len(swarmsim.load("s.yml", with_stack="other.yml", stand_in_env=True).services) == 3


def test_unset_variables_are_not_blamed_for_another_mistake() -> None:
    lines = errors("services:\n  a: {image: a, user: $USER}\n  b: {image: b, portz: []}\n")

    assert len(lines) == 1
    assert "portz" in lines[0]


def test_a_scenario_lists_the_variables_that_its_env_lacks() -> None:
    Path("shop.yml").write_text("services:\n  a: {image: '${A:?}'}\n  b: {image: '${B:?}:${C:?}'}\n")

    lines = errors("cluster: {managers: 1}\nstack: shop.yml\nenv: {B: b}\n")

    assert lines == ["shop.yml:2: variables A, C are not set; write env: {A: …}"]


def test_variables_that_may_be_empty_share_one_warning() -> None:
    Path("s.yml").write_text("services: {a: {image: a, environment: [A=$A, B=$B, 'C=${C:-1}']}}")

    (warning,) = swarmsim.load("s.yml").warnings

    assert warning.startswith("variables A, B are not set and default to an empty string")


#: Each name is used in one way only. `SHARED` has a default in one place.
EVERY_KIND_OF_KEY = """
services:
  a:
    image: ${REGISTRY}:${REGISTRY_PORT}/${APP}:${TAG}
    ports: ["${IP}:${PORT}:80/${PROTOCOL}", "${PORT_2}:${TARGET}", "80${DIGIT}:80", "${SHARED}:81"]
    volumes: ["${DATA}:${MOUNT}:${ACCESS}", "${ROOT}/logs:/logs", "data:/data"]
    networks: ["${NETWORK}"]
    secrets: [{source: "${SECRET}", mode: "${FILE_MODE}"}]
    env_file: ${ENV_FILE}
    environment: {PASSWORD: "${PASSWORD:?}", URL: "http://a:${SHARED:-8181}"}
    extra_hosts: ["db:${DB_IP}"]
    read_only: ${READ_ONLY}
    stop_grace_period: ${GRACE}
    stop_signal: ${SIGNAL}
    shm_size: ${SHM}
    ulimits: {nofile: "${FILES}"}
    logging: {driver: "${LOGGER}"}
    healthcheck: {test: "${CHECK}", interval: "${SECONDS}s", retries: "${RETRIES}"}
    deploy:
      mode: ${MODE}
      replicas: ${REPLICAS}
      endpoint_mode: ${ENDPOINT}
      restart_policy: {condition: "${CONDITION}", delay: "${DELAY}"}
      update_config: {order: "${ORDER}", failure_action: "${ACTION}", max_failure_ratio: "${RATIO}"}
      resources:
        limits: {cpus: "${CPUS}", memory: "${GIGABYTES}G"}
        reservations: {memory: "${MEMORY}"}
      placement:
        constraints: ["node.role == ${ROLE}", "node.labels.${STACK}.db == true", "${CONSTRAINT}"]
        preferences: [{spread: "${SPREAD}"}]
  b:
    image: ${IMAGE}@${DIGEST}
    ports: [{target: 80, published: "${PUBLISHED}", mode: "${PUBLISH_MODE}"}]
    deploy: {placement: {constraints: ["node.hostname == ${HOST}", "node.labels.zone == ${ZONE}"]}}
networks:
  back: {driver: "${DRIVER}", name: "${NETWORK_NAME}", ipam: {config: [{subnet: "${SUBNET}"}]}}
volumes:
  data: {name: "${VOLUME}", driver: "${VOLUME_DRIVER}"}
secrets:
  key: {file: "${KEY_FILE}", name: "key-${VERSION}"}
"""


def test_stand_in_values_suit_their_keys() -> None:
    Path("s.yml").write_text(EVERY_KIND_OF_KEY)

    scenario = swarmsim.load("s.yml", stand_in_env=True, env={"TAG": "1.4"})

    assert swarmsim.run(scenario).passed
    assert scenario.services["s_a"].task.container.image == "registry:5000/app:1.4"
    assert [part in scenario.warnings[0] for part in ("REPLICAS=1,", "SHARED=8181,", "PASSWORD,")] == [True] * 3
    assert "TAG" not in scenario.warnings[0]
