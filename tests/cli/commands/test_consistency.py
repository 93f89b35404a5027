"""An option means the same in every command, and is accepted wherever it has a meaning."""

from __future__ import annotations

import json
import re
from pathlib import Path
from typing import Any

import pytest

from swarmsim.cli import app
from swarmsim.cli.commands.output import divert_text
from swarmsim.scenario.options.overrides import OPTIONS, STACK_OPTIONS, flags
from .conftest import Command

OPTIONS_OF = {
    name: {flag: param for param in command.params if param.param_type_name == "option" for flag in param.opts}
    for name, command in app.all_commands().items()
}
#: Aliases that an earlier release defined, or that take a single value where the option takes a range.
ALIASES = {("shrink", "--save"), *((name, "--seed") for name, options in OPTIONS_OF.items() if "--seeds" in options)}
#: Options that do not apply, because these commands generate the failures themselves.
INAPPLICABLE_OPTIONS = {"explore": {"--crash", "--request", "--failure"}, "survive": {"--crash", "--missing"}}
FILE_COMMANDS = ("run", "test", "validate", "survive", "explore", "shrink", "sweep", "diff", "why", "play", "serve")


def test_a_flag_takes_the_same_kind_of_value_in_every_command() -> None:
    kinds: dict[str, set[object]] = {}
    for name, options in OPTIONS_OF.items():
        for flag, option in options.items():
            if (name, flag) not in ALIASES:
                kinds.setdefault(flag, set()).add(option.is_flag or option.metavar)

    assert {flag: value_kinds for flag, value_kinds in kinds.items() if len(value_kinds) > 1} == {}
    assert [kinds[flag] for flag in ("--out", "--output")] == [{"DIR"}, {"FILE"}]


@pytest.mark.parametrize("name", FILE_COMMANDS)
def test_a_command_that_runs_a_file_takes_every_applicable_override(name: str) -> None:
    missing = {flag for field in OPTIONS for flag in flags(field)} - OPTIONS_OF[name].keys()

    assert missing == INAPPLICABLE_OPTIONS.get(name, set())


@pytest.mark.parametrize("name", OPTIONS_OF)
def test_every_output_option_supports_standard_output_and_force(name: str) -> None:
    inputs = {"--rubric", *(flag for field in OPTIONS for flag in flags(field))}
    outputs = [option for flag, option in OPTIONS_OF[name].items() if option.metavar == "FILE" and flag not in inputs]

    assert all(option.callback.__wrapped__ is divert_text for option in outputs)
    assert ("--force" in OPTIONS_OF[name]) == bool(outputs or name in ("new", "inject"))


@pytest.mark.parametrize("name", OPTIONS_OF)
def test_an_option_is_not_parsed_as_the_value_of_another_option(command: Command, name: str) -> None:
    for flag in (flag for flag, option in OPTIONS_OF[name].items() if not option.is_flag):
        code, _, err = command(f"{name} {flag} --force")

        assert (code, f"{flag} needs a value" in err) == (2, True)


@pytest.mark.parametrize("name", FILE_COMMANDS)
def test_the_stack_options_have_their_own_heading(command: Command, name: str) -> None:
    section = command(f"{name} --help").out.partition("\nOptions for stack files:\n")[2]

    assert re.findall(r"(?m)^  (?:-\w, )?(--[\w-]+)", section) == [flags(field)[-1] for field in STACK_OPTIONS]


def test_help_lists_each_command_once_under_its_audience(command: Command) -> None:
    out = command("--help").out

    assert re.findall(r"(?m)^(\w.*):$", out) == ["Options", *app.COMMANDS]
    listed = re.findall(r"(?m)^  ([a-z]+)  ", out)
    assert listed == [name for summaries in app.COMMANDS.values() for name in summaries]


def test_the_test_command_applies_an_override_as_run_does(command: Command) -> None:
    options = "late.yaml --without one-vote --crash m1@2s+1s"

    (run,) = json.loads(command(f"test {options} --seed 3 -j1 --json -").out)["runs"]

    assert run["digest"][:12] in command(f"run {options} --seed 3 -q").out
    assert run["digest"][:12] not in command("run late.yaml --seed 3 -q").out


@pytest.mark.parametrize(
    "line", ["late.yaml", "app.yml --crash w1@2s --strict", "tiny.yaml --set 'expect=[{leader_changes: 2}]'"]
)
def test_run_writes_the_same_record_as_test(command: Command, line: str) -> None:
    ran, tested = command(f"run {line} -q --json -"), command(f"test {line} -j1 --json -")

    record = json.loads(ran.out)
    del record["causes"]  # only `run` looks for them

    assert (ran.code, [record]) == (tested.code, json.loads(tested.out)["runs"])


def test_survive_runs_with_a_component(command: Command) -> None:
    Path("index.yml").write_text("services:\n  api: {image: api, deploy: {replicas: 6}}\n")
    line = "survive index.yml --failure gone --managers 1 --workers 1 --seeds 1 -j1 --json -"

    def lowest(options: str) -> int:
        return int(min(failure["lowest"] for failure in json.loads(command(f"{line} {options}").out)["failures"]))

    Path("first_node_index.py").write_text("INDEX = -1\n")
    assert (lowest(""), lowest("--with-component first_node:First")) == (3, 0)


def test_play_without_a_file_takes_overrides(command: Command, monkeypatch: pytest.MonkeyPatch) -> None:
    sessions: list[Any] = []
    monkeypatch.setattr("swarmsim.tools.play.server.serve", lambda session, *_: sessions.append(session))

    assert command("play --raft --managers 9 --without one-vote").code == 0
    assert command("play --workers a,b").code == 0

    raft, swarm = (session.scenario for session in sessions)
    assert (len(raft.managers), raft.data["without"], list(swarm.workers)) == (9, ["one-vote"], ["a", "b"])
    assert raft.question == "how do nine Raft servers agree?"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("line", "file"),
    [
        ("run tiny.yaml -q --out out", "out/tiny-1.svg"),
        ("run tiny.yaml -q --figure a.png", "a.png"),
        ("sweep tiny.yaml --seeds 1 -j1 --out there", "there/tiny-sweep.svg"),
        ("shrink fails.yaml --out there/", "there/fails.small.yaml"),
        ("shrink fails.yaml --out small.yaml", "small.yaml"),
        ("shrink fails.yaml --output small.yaml", "small.yaml"),
    ],
)
def test_out_names_a_folder_and_output_a_file(command: Command, line: str, file: str) -> None:
    Path("fails.yaml").write_text("cluster: {managers: 1}\nduration: 1s\nexpect: [{leader_changes: 3}]\n")

    assert (command(line).code, Path(file).is_file()) == (0, True)


def test_why_and_run_why_give_the_causes_and_the_placement(command: Command) -> None:
    explanation = command("why app.yml api.1").out

    assert "because the scheduler assigns" in explanation
    assert "\nplacement:\n" in explanation
    assert command("run app.yml -q --why api.1").out.startswith(explanation)
