"""Which commands test the cause of a failure, and how they show it."""

import json
import re
import subprocess
import sys
from html import unescape
from pathlib import Path

import pytest

from swarmsim.runner.causes import CauseSearch
from swarmsim.scenario.run_spec import RunSpec
from swarmsim.tools.suite import runs
from swarmsim.tools.suite.results import FileReport
from tests.support.command import Command

CULPRIT = "{at: 10s, partition: w1}"
SCENARIO = f"""\
cluster: {{managers: 1, workers: 2}}
services: {{web: {{image: "web:1"}}}}
timeline:
  - {CULPRIT}
  - {{at: 40s, update: web, image: "web:2", environment: {{PASSWORD: hunter2}}}}
expect:
  - {{node: w1, state: ready, at: 60s}}
"""
QUOTED = f" 4 | - {CULPRIT}"
BRIEF = "It passes without line 4 (partition w1)."


@pytest.fixture(autouse=True)
def scenario(tmp_path: Path) -> None:
    (tmp_path / "a.yaml").write_text(SCENARIO, encoding="utf-8")


def passes_without(file: str) -> list[list[list[str]] | None]:
    return [failure["passes_without"] for failure in json.loads(Path(file).read_text(encoding="utf-8"))["failures"]]


def test_run_shows_the_cause_in_every_report(command: Command) -> None:
    ran = command("run a.yaml --quiet --json a.json --html a.html --junit a.xml")

    assert ran.out.count(BRIEF) == 1
    assert QUOTED not in ran.out
    assert passes_without("a.json") == [[["partition"]]]
    assert BRIEF in unescape(re.sub("<[^>]+>", "", Path("a.html").read_text(encoding="utf-8")))
    assert BRIEF in Path("a.xml").read_text(encoding="utf-8")


def test_all_quotes_the_entry(command: Command) -> None:
    assert QUOTED in command("run a.yaml --all --out ''").out.splitlines()


@pytest.mark.parametrize(
    ("option", "step"), [("--quiet", "without line 5 (update web"), ("--all", " 5 | - {at: 40s, update: web")]
)
def test_a_quoted_step_shows_no_secret(command: Command, option: str, step: str) -> None:
    ran = command(f"run a.yaml {option} --out '' --set 'expect=[{{service: web, image: \"web:1\"}}]'")

    assert step in ran.out
    assert "hunter2" not in ran.out


def test_test_finds_the_cause_once_for_a_group_of_seeds(command: Command) -> None:
    ran = command("test a.yaml --seeds 1..4 --jobs 1 --junit a.xml")

    assert ran.out.count(BRIEF) == 1
    assert Path("a.xml").read_text(encoding="utf-8").count(BRIEF) == 1


@pytest.mark.parametrize("line", ["sweep a.yaml --seeds 1..2 --jobs 1 --out ''", "why a.yaml w1"])
def test_other_commands_test_no_cause(command: Command, monkeypatch: pytest.MonkeyPatch, line: str) -> None:
    monkeypatch.delattr(CauseSearch, "cause_of")

    assert command(line).code in (0, 1)


def test_beyond_the_limit_the_printed_why_command_finds_the_cause(
    command: Command, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(CauseSearch.__init__, "__defaults__", (1, lambda runs: None))

    brief = command("run a.yaml --quiet --seed 4")
    ran = command("run a.yaml --all --out '' --json a.json --seed 4")
    [why] = [line.strip() for line in ran.out.splitlines() if "swarmsim why" in line]

    assert "passes without" not in brief.out
    assert passes_without("a.json") == [None]
    assert QUOTED in command(why.removeprefix("swarmsim ")).out.splitlines()


def test_pytest_shows_the_cause(tmp_path: Path) -> None:
    arguments = [sys.executable, "-m", "pytest", "-p", "no:cacheprovider", "a.yaml"]

    assert BRIEF in subprocess.run(arguments, cwd=tmp_path, capture_output=True, text=True, check=False).stdout


@pytest.mark.parametrize(
    ("option", "count"),
    [("", 4), ("--quiet", 4), ("--all", 6), ("--json a", 6), ("--junit a", 6), ("--html a", 6), ("--trace a", 6)],
)
def test_run_tests_only_the_causes_that_it_prints_or_saves(
    command: Command, monkeypatch: pytest.MonkeyPatch, option: str, count: int
) -> None:
    names: list[str] = []
    cause_of = CauseSearch.cause_of
    monkeypatch.setattr(CauseSearch, "cause_of", lambda search, name: names.append(name) or cause_of(search, name))
    expect = [{"node": "w1", "state": "ready", "at": f"{at}s"} for at in range(60, 66)]

    command(f"run a.yaml --out '' --set 'expect={json.dumps(expect)}' {option}")

    assert len(names) == count


def test_test_shares_the_repetitions_between_the_seeds_of_a_file(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    searches: list[CauseSearch] = []
    cause_of = CauseSearch.cause_of
    monkeypatch.setattr(CauseSearch, "cause_of", lambda search, name: searches.append(search) or cause_of(search, name))
    monkeypatch.setattr(runs, "ParallelMap", lambda work, items, *_, **__: map(work, items))
    monkeypatch.setattr(runs, "_loaded", [])
    spec = RunSpec(str(tmp_path / "a.yaml"))
    records = [runs.run_one(spec, seed) for seed in (1, 2)]

    runs.add_causes([FileReport(spec.file, [record]) for record in records], jobs=1)

    assert all(BRIEF in "".join(record.blocks) for record in records)
    assert [search.runs for search in searches] == [7, 4]
