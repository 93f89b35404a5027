"""An option without an effect gets a warning, and changes no exit code."""

from pathlib import Path

import pytest

from tests.support.command import Command

STACK = """\
services:
  api: {image: "registry.example.com/shop/api:${TAG:-1}", environment: {MODE: fast, PASSED: null}, env_file: bare.env}
"""


@pytest.fixture(autouse=True)
def stack(command: Command) -> None:
    Path("s.yml").write_text(STACK)
    Path("bare.env").write_text("BARE\n")


@pytest.mark.parametrize(
    ("options", "warning"),
    [
        ("--env TGA=hunter2", "--env TGA: the stack does not use this variable"),
        ("--env MODE=hunter2", "--env MODE: the stack does not use this variable"),
        ("--private-image registry.example", "--private-image registry.example matches no image"),
        ("--workers 2 --set cluster.workers=1", "--workers has no effect"),
        ("--managers 3 --set cluster.managers=1", "--managers has no effect"),
    ],
)
def test_an_unused_option_gets_a_warning_without_its_value(command: Command, options: str, warning: str) -> None:
    ran = command(f"validate s.yml {options}")

    assert ran.code == 0
    assert ran.err.startswith(f"warning: {warning}")
    assert "hunter2" not in ran.err


@pytest.mark.parametrize(
    "arguments",
    [
        "s.yml --env TAG=2 --env PASSED=1 --env BARE=1",
        "app.yml s.yml tiny.yaml --env TAG=2 --private-image registry.example.com/",
        "app.yml --deploy s.yml@10s --env TAG=2 --private-image registry.example.com/shop",
        "app.yml --with-stack s.yml --env TAG=2 --private-image registry.example.com/shop/api",
        "app.yml --env-file vars --private-image docker.io/library/api",
        "s.yml --managers 1 --set cluster.workers=1",
    ],
)
def test_an_option_that_any_file_uses_gets_no_warning(command: Command, arguments: str) -> None:
    ran = command(f"validate {arguments}")

    assert (ran.code, ran.err) == (0, "")


@pytest.mark.parametrize(
    "line",
    [
        "run s.yml -q",
        "why s.yml leader",
        "test s.yml -j 1",
        "plan s.yml --from s.yml --seeds 1 -j 1",
        "survive s.yml --failure off:m1 --seeds 1 -j 1 --fail-on none",
        "sweep s.yml --set cluster.workers=0,1 --seeds 1 -j 1 --out ''",
    ],
)
def test_each_command_warns_once_of_an_unused_variable(command: Command, line: str) -> None:
    ran = command(f"{line} --managers 1 --env TAG=2 --env OTHER=1")

    assert ran.code == 0
    assert [text.split()[2] for text in ran.err.splitlines() if text.startswith("warning: --env")] == ["OTHER:"]


def test_a_variable_that_only_the_starting_point_of_a_plan_uses_gets_no_warning(command: Command) -> None:
    Path("old.yml").write_text('services: {app: {image: "app:${TAG}"}}')
    Path("new.yml").write_text('services: {app: {image: "app:2"}}')

    ran = command("plan new.yml --from old.yml --env TAG=1 --managers 1 --workers 0")

    assert (ran.code, ran.err) == (0, "")
