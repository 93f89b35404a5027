"""An error in a file gives the line and the cause, but never a value that may be a secret."""

from __future__ import annotations

from pathlib import Path

import pytest

import swarmsim
from swarmsim.errors import ScenarioError
from swarmsim.scenario.compose import load_stack
from swarmsim.scenario.compose.env_file import shell_variables

SECRET = "7531tulip"
SERVICE = "services:\n  db:\n    image: db\n"
INVALID_YAML = [
    "*{0}", "&{0} [*{0}]", "!!binary {0}", "!{0}!x", "!{0}%zz", "%{0}", "@{0}", "`{0}", ">{0}", "|{0}", "'{0}",
    "{{{{{0}}}}}", "[{0}", "a: {0}", '"\\x{0}\\q"',
]  # fmt: skip


def assert_hidden(error: ScenarioError, line: int) -> None:
    (problem,) = error.problems
    assert problem.line == line
    assert SECRET[:4] not in problem.text and SECRET[4:] not in problem.text


def stack_error(folder: Path, text: str) -> ScenarioError:
    (folder / "shop.yml").write_text(text)
    with pytest.raises(ScenarioError) as raised:
        load_stack([str(folder / "shop.yml")], name="shop", env={})
    return raised.value


def scenario_error(folder: Path, text: str) -> ScenarioError:
    (folder / "test.yaml").write_text(f"cluster: {{managers: 1}}\n{text}")
    with pytest.raises(ScenarioError) as raised:
        swarmsim.load(folder / "test.yaml")
    return raised.value


@pytest.mark.parametrize("value", INVALID_YAML)
def test_invalid_yaml_is_not_quoted(tmp_path: Path, value: str) -> None:
    pair = f"PASSWORD: {value.format(SECRET)}\n"

    assert_hidden(stack_error(tmp_path, f"{SERVICE}    environment:\n      {pair}"), 5)
    assert_hidden(scenario_error(tmp_path, f"env:\n  {pair}"), 3)


@pytest.mark.parametrize(
    "text", ["env: {{PASSWORD: !{0} }}", "env: !!{0}", "env: !<{0}>", "env: PASSWORD={0}", "PASSWORD={0}: x"]
)
def test_invalid_variables_of_a_scenario_are_not_quoted(tmp_path: Path, text: str) -> None:
    assert_hidden(scenario_error(tmp_path, text.format(SECRET)), 2)


@pytest.mark.parametrize(
    "setting",
    [
        "    command: serve --password {0}$",
        "    labels: {{token: '${{{0}'}}",
        "    healthcheck: {{test: 'ping -p {0}$'}}",
        "    logging: {{options: {{token: '${{{0}!}}'}}}}",
        "    environment: [PASSWORD={0}: x]",
        "    environment: [{{{0}}}]",
        "volumes: {{data: {{driver_opts: {{o: 'password={0}$'}}}}}}",
        "x-password: {0}$",
        "    PASSWORD={0}: x",
    ],
)
def test_an_invalid_setting_that_may_hold_a_secret_is_not_quoted(tmp_path: Path, setting: str) -> None:
    assert_hidden(stack_error(tmp_path, SERVICE + setting.format(SECRET)), 4)


@pytest.mark.parametrize("line", ["PASSWORD {0}", "PASSWORD: {0}==", "my {0}=x", "={0}"])
def test_an_invalid_line_of_an_env_file_is_not_quoted(tmp_path: Path, line: str) -> None:
    (tmp_path / "db.env").write_text(f"USER=db\n{line.format(SECRET)}\n")

    in_stack = stack_error(tmp_path, f"{SERVICE}    env_file: db.env\n")
    with pytest.raises(ScenarioError, match="on line 2") as as_option:
        shell_variables(str(tmp_path / "db.env"))

    assert "on line 2" in str(in_stack)
    assert_hidden(in_stack, 4)
    assert_hidden(as_option.value, 0)


def test_an_env_file_that_is_given_as_a_scenario_is_not_quoted(tmp_path: Path) -> None:
    (tmp_path / "db.env").write_text(f"PASSWORD={SECRET}\n")

    with pytest.raises(ScenarioError, match="must be a mapping") as raised:
        swarmsim.load(tmp_path / "db.env")

    assert SECRET not in str(raised.value)
