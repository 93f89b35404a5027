"""The first minute: `swarmsim` suggests what to try, and each command's help has an example that it accepts."""

import shlex

import pytest

from swarmsim.cli import app
from swarmsim.cli.commands.help_examples import EXAMPLES

COMMANDS = app.all_commands()


def test_without_arguments_there_are_three_commands_to_try(capsys: pytest.CaptureFixture[str]) -> None:
    app.main([])

    lines = capsys.readouterr().out.splitlines()

    assert [line.split()[1] for line in lines if line.startswith("  swarmsim ")] == ["run", "survive", "learn"]
    assert len(lines) < 10


@pytest.mark.parametrize("name", COMMANDS)
def test_the_help_has_an_example_that_the_command_accepts(capsys: pytest.CaptureFixture[str], name: str) -> None:
    arguments = shlex.split(EXAMPLES[name].removeprefix(name))

    COMMANDS[name].make_context(name, arguments)  # raises for an unknown option or a missing argument
    app.main([*name.split(), "--help"])

    assert f"Example:\n  swarmsim {EXAMPLES[name]}\n" in capsys.readouterr().out


def test_the_common_options_come_first(capsys: pytest.CaptureFixture[str]) -> None:
    app.main(["run", "--help"])

    options = capsys.readouterr().out.partition("Options:")[2]

    assert options.index("--crash") < options.index("--seed") < options.index("--record")
