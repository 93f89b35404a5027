"""No value of a repeated option is dropped silently."""

import json
from pathlib import Path

import pytest

from tests.support.command import Command


@pytest.mark.parametrize("seeds", ["--seed 7 --seed 1", "--seed=1 --seeds 7", "--seeds 1,7,7"])
@pytest.mark.parametrize("line", ["test tiny.yaml", "sweep tiny.yaml -o ''"])
def test_every_seed_is_run(command: Command, line: str, seeds: str) -> None:
    assert command(f"{line} -j1 {seeds} --json r.json")[::2] == (0, "")

    assert [run["seed"] for run in json.loads(Path("r.json").read_text())["runs"]] == [1, 7]


@pytest.mark.parametrize(
    ("line", "expected"),
    [("explore app.yml", "2 generated scenarios"), ("survive app.yml --nodes hosts --failure gone:w1", "2 seeds")],
)
@pytest.mark.slow
def test_explore_and_survive_run_every_seed(command: Command, line: str, expected: str) -> None:
    assert expected in command(f"{line} -j1 --seed 1 --seed 7").out


def test_a_baseline_distinguishes_two_seeds_from_the_range_between_them(command: Command) -> None:
    line = "test tiny.yaml -j1 --baseline b.json"
    command(f"{line} --seed 1 --seed 3 --update-baseline")

    assert "write --seeds 1..1,3..3" in command(f"{line} --seeds 1..3").err
    assert command(f"{line} --seeds 1..1,3..3").code == 0


@pytest.mark.parametrize(
    ("line", "flag", "value"),
    [
        ("run tiny.yaml -q --json a --json=b", "--json", "b"),
        ("run tiny.yaml -q --seed 1 --seed 2", "--seed", "2"),
        ("test tiny.yaml -j2 --jobs 1", "--jobs", "1"),
        ("test tiny.yaml -j1 --seeds 1..2 --seeds 5", "--seeds", "5"),
    ],
)
def test_the_last_value_is_used_with_a_warning(command: Command, line: str, flag: str, value: str) -> None:
    code, _, err = command(line)

    assert (code, err) == (0, f"warning: {flag} is given more than once; only the last value, {value}, is used\n")
    assert not Path("a").exists()


def test_equal_values_and_repeatable_options_cause_no_warning(command: Command) -> None:
    assert command("run tiny.yaml -q --seed 2 --seed 2 --set duration=2s --set seed=3")[::2] == (0, "")
