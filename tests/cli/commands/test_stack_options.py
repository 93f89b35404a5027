"""Every command that takes a stack file takes the same options, and Python takes the same files."""

import re
from pathlib import Path
from typing import Any

import pytest

import swarmsim
from swarmsim.cli import app
from swarmsim.cli.commands.option_groups import FILE_OPTIONS
from swarmsim.errors import ScenarioError
from tests.support.command import Command
from tests.tools.play.played import played_out


@pytest.mark.parametrize("name", ["run", "why", "play", "validate", "test", "survive", "explore", "shrink"])
def test_a_command_has_all_stack_options(name: str) -> None:
    group: Any = app.root_command()

    assert set(FILE_OPTIONS) <= {param.name for param in group.commands[name].params}


@pytest.mark.parametrize("line", ["run -q --strict", "validate", "test -j1", "explore --seeds 1 -j1"])
def test_the_options_reach_the_stack_file(command: Command, line: str) -> None:
    assert command(f"{line} needs-tag.yml").code == 2
    assert command(f"{line} needs-tag.yml --env-file vars --managers 1 --workers 1").code == 0


def test_why_explains_the_same_run_as_run_with_the_same_options(command: Command) -> None:
    options = "--env TAG=1 --workers left,right --crash left@10s"

    explained = command(f"why needs-tag.yml left {options}")

    assert re.search(r" 10\.000 .*crash left", explained.out)
    causes = re.sub(r"^assumed: .*\n", "", explained.out)
    assert command(f"run needs-tag.yml {options} -q --why left").out.startswith(causes)


def test_play_starts_from_the_run_that_the_options_describe(command: Command, monkeypatch: pytest.MonkeyPatch) -> None:
    pytest.importorskip("swarmsim.tools.play.server")
    sessions: list[Any] = []
    monkeypatch.setattr("swarmsim.tools.play.server.serve", lambda session, *_: sessions.append(session))

    code = command("play needs-tag.yml --env TAG=1 --workers left,right --crash left@10s --without debounce").code

    played = played_out(sessions[0]).scenario
    assert (code, played.workers, played.without) == (0, ["left", "right"], ("debounce",))
    assert [entry.verb for entry in played.timeline] == ["crash"]


def test_shrink_saves_a_stack_and_its_options_as_a_standalone_failing_scenario(command: Command) -> None:
    options = "--env TAG=1 --managers 1 --workers 1 --missing api:1"

    shrunk = command(f"shrink needs-tag.yml {options} -o kept/small.yaml")

    assert shrunk.code == 0
    assert command("run kept/small.yaml -q").code == 1


@pytest.mark.parametrize(
    "line", ["explore --workers 2", "play --stand-in", "explore tiny.yaml --workers 2", "explore app.yml --deploy a@1s"]
)
def test_an_option_that_would_have_no_effect_is_refused(command: Command, line: str) -> None:
    assert command(line)[:2] == (2, "")


@pytest.mark.parametrize("name", ["validate", "test -j1"])
def test_commands_that_take_folders_also_take_shipped_names(command: Command, name: str) -> None:
    assert command(f"{name} one-vote").code == 0


@pytest.mark.parametrize("file", ["app.yml", "one-vote", "shop"])
def test_python_runs_stack_files_and_shipped_names_as_the_command_does(command: Command, file: str) -> None:
    printed = command(f"run {file} -q").out

    result = swarmsim.run(file)

    assert re.findall(r"digest (\w+)", printed) == [result.digest[:12]]
    assert printed.splitlines()[-2] == f"again: {result.again}"
    assert swarmsim.load(Path(file)).data == result.scenario.data


def test_python_reports_errors_according_to_the_kind_of_file(command: Command) -> None:
    Path("typo.yaml").write_text("clustr: {managers: 1}\n")

    with pytest.raises(ScenarioError, match="did you mean `cluster`"):
        swarmsim.load("typo.yaml")
    with pytest.raises(ScenarioError, match="TAG") as refused:
        swarmsim.load("needs-tag.yml")
    assert "cluster" not in str(refused.value)


def test_a_node_property_that_is_given_as_a_value_and_as_a_mapping_is_refused(command: Command) -> None:
    ran = command("run app.yml --node w1:labels=ssd --node w1:labels.disk=ssd")

    assert ran.code == 2
    assert "w1 is given both `labels` and `labels.disk`" in ran.err
