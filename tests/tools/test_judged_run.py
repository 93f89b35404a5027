"""The check of `--failure` applies wherever the option does. `tests/laws/test_every_way.py` has the main commands."""

from pathlib import Path

import pytest

import swarmsim
from tests.support.command import Command

#: It accepts all harm, so that only the check of `--failure` fails.
SHRINK = "shrink db.yml --failure update --set checks=invariants"


@pytest.fixture(autouse=True)
def stack(command: Command) -> None:
    db = "{image: 'postgres:16', volumes: ['rows:/var/lib/postgresql/data'], x-sim: {starts_on: w1}}"
    Path("db.yml").write_text(f"services: {{db: {db}}}\nvolumes: {{rows: {{}}}}")


def test_the_python_tools_see_the_lost_data() -> None:
    scenario = swarmsim.load("db.yml", failure="update")

    grid = swarmsim.run_grid(scenario, {"cluster.workers": [1]}, [1], jobs=1)

    assert [run["state"] for run in grid.runs()] == ["FAIL"]
    assert swarmsim.crash_points(scenario).state == "FAIL"


def test_a_grid_can_vary_the_entries_of_a_failure() -> None:
    Path("db.yml").write_text("services: {web: {image: 'web:1'}}")

    grid = swarmsim.run_grid(swarmsim.load("db.yml", failure="off:w1"), {"timeline.0.for": ["1s"]}, [1], jobs=1)

    assert [run["state"] for run in grid.runs()] == ["PASS"]


def test_python_takes_strict_as_the_commands_do() -> None:
    result = swarmsim.run("update-paused", 1, strict=True)

    assert swarmsim.run("update-paused", 1).passed
    assert (result.state, result.again) == ("FAIL", "swarmsim run update-paused --strict --seed 1")


def test_a_shrunk_file_fails_with_the_printed_command(command: Command) -> None:
    again = "run db.small.yaml --failure update --seed 1"

    assert f"again: swarmsim {again}" in command(f"{SHRINK} --crash w1@1s+1s").out
    assert command(f"{again} --quiet").text.startswith("FAIL survives update")


@pytest.mark.parametrize(
    ("option", "message"), [("--regression", "a regression test would pass"), ("--set duration=5m", "could not take")]
)
def test_shrink_writes_no_file_that_would_not_repeat_the_failure(command: Command, option: str, message: str) -> None:
    ran = command(f"{SHRINK} {option}")

    assert ran.code == 2
    assert message in ran.text
    assert not list(Path().rglob("*.yaml"))
