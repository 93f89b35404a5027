"""`run` gives a stack file stand-ins that decide nothing. Every refusal is one error with a command that works."""

import re
from pathlib import Path

import pytest

from tests.support.command import Command, Ran

STACK = """\
services:
  web:
    image: site/web:${TAG}
    env_file: .env
  mailer:
    image: site/mailer:${TAG}
    env_file: .env
"""


def write_service(keys: str, rest: str = "") -> None:
    """Write a stack that does not load without stand-ins."""
    image = "" if keys.startswith("image") else "image: web, "
    Path("s.yml").write_text(f"services:\n  web: {{{image}env_file: .env, {keys}}}\n{rest}")


def offered_command(ran: Ran) -> str:
    assert ran.code == 2
    (line,) = re.findall(r"^ +swarmsim (.*)", ran.out + ran.err, re.MULTILINE)
    return str(line)


def digest(ran: Ran) -> str:
    return str(re.findall(r"digest (\w+)", ran.out)[0])


@pytest.mark.parametrize(("options", "code"), [("", 0), ("--missing site/web:tag", 1)])
def test_the_result_names_the_stand_ins_and_can_be_repeated(options: str, code: int, command: Command) -> None:
    Path("s.yml").write_text(STACK)

    ran = command(f"run s.yml -q {options}")

    *_, again, last = ran.out.splitlines()
    assert ran.code == code
    assert "--stand-in-env" in again
    assert digest(command(again.removeprefix("again: swarmsim ") + " -q")) == digest(ran)
    assert "stand-ins for TAG and .env" in last


@pytest.mark.parametrize(
    "keys",
    [
        "user: root",
        "image: '${REGISTRY}:${PORT}/site/web:v${TAG}'",
        "image: 'web@${DIGEST}'",
        "environment: {PASSWORD: '${X:?}'}",
        "volumes: ['/data:${X}']",
        "ports: ['${X}:80']",
        "deploy: {labels: {host: '${X}'}, replicas: '${X:-2}'}",
    ],
)
def test_a_variable_that_decides_nothing_gets_a_stand_in(keys: str, command: Command) -> None:
    write_service(keys)

    assert command("run s.yml -q").code == 0


@pytest.mark.parametrize(
    "keys",
    [
        "image: '${X}'",
        "image: '${X}:1'",
        "image: 'registry:5000/${X}:1'",
        "image: 'registry/${X}/web'",
        "image: 'web-${X}:1'",
        "deploy: {replicas: '${X}'}",
        "deploy: {mode: '${X}'}",
        "deploy: {placement: {constraints: ['node.role == ${X}']}}",
        "deploy: {resources: {limits: {memory: '${X}'}}}",
        "deploy: {restart_policy: {condition: '${X}'}}",
        "deploy: {update_config: {order: '${X}'}}",
        "volumes: ['${X}/data:/data']",
        "volumes: [{type: bind, source: '${X}', target: /data}]",
    ],
)
def test_a_variable_that_decides_the_result_stops_the_run(keys: str, command: Command) -> None:
    write_service(keys)

    ran = command("run s.yml -q")

    assert "the result depends on X," in ran.err
    assert command(offered_command(ran)).code == 0
    assert command("run s.yml -q --stand-in-env").code == 0


def test_the_report_warns_of_missing_files(command: Command) -> None:
    write_service("secrets: [key]", "secrets: {key: {file: absent.pem}}")

    assert "can hide a dependency: .env and absent.pem" in command("run s.yml --out ''").text


def test_a_volumes_driver_gets_no_stand_in(command: Command) -> None:
    write_service("volumes: ['data:/data']", "volumes: {data: {driver: '${X}'}}")

    assert "--env X=local" in offered_command(command("run s.yml -q"))


@pytest.mark.parametrize("constraint", ["${X}", "node.role == ${X}"])
def test_a_constraint_that_a_variable_leaves_empty_stops_the_run(constraint: str, command: Command) -> None:
    Path("s.yml").write_text("services: {a: {image: a, deploy: {placement: {constraints: ['" + constraint + "']}}}}")

    assert command(offered_command(command("run s.yml -q"))).code == 0


def test_a_file_that_docker_deploys_with_empty_variables_gets_no_stand_ins(command: Command) -> None:
    Path("s.yml").write_text("services: {a: {image: 'a${X}', user: $X}}")

    ran = command("run s.yml -q")

    assert ran.code == 0
    assert "stand-in" not in ran.out.splitlines()[-1]


@pytest.mark.parametrize(
    "line",
    [
        "run s.yml --strict",
        "run s.yml --set strict=true",
        "run s.yml --set 'expect=[{leader: any}]'",
        "validate s.yml",
        "test s.yml",
        "survive s.yml --seeds 1",
        "plan s.yml --from s.yml",
    ],
)
def test_a_check_refuses_with_one_error_and_its_own_command(line: str, command: Command) -> None:
    Path("s.yml").write_text(STACK)

    ran = command(line)

    assert offered_command(ran) == f"{line} --stand-in-env"
    assert len(re.findall(r"(s\.yml:|line )\d", ran.text)) == ran.text.count(".env") == 1


def test_the_offered_command_has_no_hidden_values(command: Command) -> None:
    write_service("environment: [A=$A, B=$B, C=$C]")

    ran = command("validate s.yml --env A=hunter2 --env=B=hunter2 --set env.C=hunter2")

    assert "hunter2" not in ran.text
    assert command(offered_command(ran)).code == 0


def test_stand_ins_do_not_hide_another_mistake(command: Command) -> None:
    Path("s.yml").write_text(STACK + "    portz: []\n")

    ran = command("run s.yml -q")

    assert ran.code == 2
    assert "portz" in ran.err
