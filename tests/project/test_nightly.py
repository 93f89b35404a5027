"""The cases of CI and of the nightly gate never change, each search has others, and the jobs leave no folder out."""

import os
import shlex
import subprocess
import sys
import time
from pathlib import Path
from typing import Any

import pytest
import yaml

from tests.support import nightly

ROOT = Path(__file__).parents[2]
NAMES = [f"case-{number}" for number in range(57)]
TEN_NIGHTS = range(20_003_000, 20_013_000, nightly.SEEDS_PER_NIGHT)
FAILING_SEARCH = """\
from hypothesis import Phase, given, settings, strategies
from tests.support import nightly

@settings(max_examples=nightly.size(5, 100), derandomize=True, phases=[Phase.generate])
@given(strategies.integers(0, 2**60))
def test_search(number):
    assert number < 2**10, f"drew {number}"
"""


@pytest.fixture(autouse=True)
def no_night(monkeypatch: pytest.MonkeyPatch) -> None:
    for name in nightly.VARIABLES:
        monkeypatch.delenv(name, raising=False)
    monkeypatch.setattr(nightly, "is_deselected", False)


def in_ci(parameters: list[Any]) -> list[object]:
    return [each for each in parameters if not hasattr(each, "marks")]


def at_night(parameters: list[Any]) -> list[object]:
    return [each.values[0] for each in parameters if hasattr(each, "marks")]


def ten_nights(monkeypatch: pytest.MonkeyPatch, cases: range | list[str]) -> list[list[Any]]:
    nights = []
    for first_case in TEN_NIGHTS:
        monkeypatch.setenv("SWARMSIM_FIRST_CASE", str(first_case))
        nights.append(at_night(nightly.first(3, cases)))
    return nights


@pytest.mark.parametrize("cases", [range(300), NAMES], ids=["seeds", "fixed"])
def test_the_sample_of_ci_does_not_depend_on_the_night(cases: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("SWARMSIM_FIRST_CASE", "20003000")

    assert in_ci(nightly.first(3, cases)) == list(cases[:3])
    assert in_ci(nightly.sample(3, cases)) == nightly.evenly_spaced(3, cases)


def test_without_a_first_case_a_list_runs_as_written() -> None:
    assert at_night(nightly.first(3, range(300))) == list(range(3, 300))


def test_each_night_has_a_tenth_as_many_seeds_and_all_are_new(monkeypatch: pytest.MonkeyPatch) -> None:
    nights = ten_nights(monkeypatch, range(303))

    assert nights == [list(range(first_case + 3, first_case + 33)) for first_case in TEN_NIGHTS]


def test_ten_nights_cover_a_fixed_list_once(monkeypatch: pytest.MonkeyPatch) -> None:
    nights = ten_nights(monkeypatch, NAMES)

    assert sorted(name for night in nights for name in night) == sorted(NAMES[3:])
    assert set(map(len, nights)) == {5, 6}


@pytest.mark.parametrize("cases", [range(300), NAMES], ids=["seeds", "fixed"])
def test_a_short_list_stays_as_written(cases: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    short = cases[: 3 + nightly.MAX_SHORT]

    assert ten_nights(monkeypatch, short) == [list(short[3:])] * 10


def test_a_test_can_keep_its_whole_list(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("SWARMSIM_FIRST_CASE", "5000")

    assert at_night(nightly.sample(1, range(300), keep_whole=True)) == list(range(5001, 5300))


def test_one_variable_keeps_all_lists_whole(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("SWARMSIM_FIRST_CASE", "5000")
    monkeypatch.setenv("SWARMSIM_FULL_LISTS", "1")

    assert at_night(nightly.first(3, range(300))) == list(range(5003, 5300))
    assert at_night(nightly.first(3, NAMES)) == NAMES[3:]


def first_case_of_make(target: str, **variables: str) -> int:
    environment = {"PATH": os.environ["PATH"], **variables}
    printed = subprocess.check_output(["make", "--dry-run", target], cwd=ROOT, env=environment, text=True)
    return int(printed.partition("SWARMSIM_FIRST_CASE=")[2].split()[0])


def test_the_search_derives_the_first_case_from_the_date_unless_it_is_set() -> None:
    before, derived, after = time.time(), first_case_of_make("search"), time.time()

    assert derived in {now // 86_400 * nightly.SEEDS_PER_NIGHT for now in (before, after)}
    assert first_case_of_make("search", SWARMSIM_FIRST_CASE="7") == 7


def test_the_gate_always_has_the_same_cases() -> None:
    assert first_case_of_make("nightly") == first_case_of_make("nightly", SWARMSIM_FIRST_CASE="7") == 0


def test_the_search_runs_only_the_cases_that_the_first_case_chooses(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("SWARMSIM_FIRST_CASE", "5000")

    assert nightly.first(3, range(300))[-1].marks == [pytest.mark.nightly, pytest.mark.search]
    assert nightly.first(3, range(9))[-1].marks == [pytest.mark.nightly]


def test_deselected_cases_are_not_created(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(nightly, "is_deselected", True)

    assert nightly.first(3, range(300)) == [0, 1, 2]


@pytest.mark.slow
def test_a_search_has_new_examples_each_night_and_its_failure_shows_how_to_repeat_it(tmp_path: Path) -> None:
    (tmp_path / "test_it.py").write_text(FAILING_SEARCH)

    def example(first_case: int) -> str:
        night = {"SWARMSIM_NIGHTLY": "1", "SWARMSIM_FIRST_CASE": str(first_case), "PYTHONPATH": str(ROOT)}
        line = [sys.executable, "-m", "pytest", "-p", "tests.conftest", "-m", "search", "test_it.py"]
        run = subprocess.run(line, cwd=tmp_path, env=os.environ | night, capture_output=True, text=True, check=False)
        repeat = f"SWARMSIM_NIGHTLY=1 SWARMSIM_FIRST_CASE={first_case} .venv/bin/pytest test_it.py::test_search"
        assert repeat in run.stdout.partition("found by the search")[2], run.stdout + run.stderr
        return run.stdout.partition("AssertionError: drew ")[2].split()[0]

    assert example(1000) != example(2000)


@pytest.mark.parametrize(("job", "key", "prefix"), [("ci", "part", "tests "), ("nightly", "folders", "")])
def test_the_last_job_of_a_matrix_ignores_exactly_the_folders_of_the_others(job: str, key: str, prefix: str) -> None:
    workflow = yaml.safe_load((ROOT / ".github/workflows/ci.yml").read_text(encoding="utf-8"))
    lines = workflow["jobs"][job]["strategy"]["matrix"][key]

    *others, last = (shlex.split(line.removeprefix(prefix)) for line in lines if line.startswith(prefix))

    assert last == ["tests", *(word for folders in others for folder in folders for word in ("--ignore", folder))]
