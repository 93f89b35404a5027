"""`swarmsim lab start`, `check` and `grade`."""

import csv
from pathlib import Path
from xml.etree import ElementTree

import pytest

from swarmsim.cli.app import main
from swarmsim.cli.commands.lab import LabChoice
from swarmsim.lab import check
from swarmsim.lab.check import StageResult
from swarmsim.lab.grades import as_csv
from swarmsim.scenario.run_spec import RunSpec
from . import bugs


@pytest.fixture(autouse=True)
def in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.mark.parametrize("lab", [name.value for name in LabChoice])
def test_the_skeleton_fails_and_is_never_overwritten(lab, capsys):
    assert main(["lab", "start", lab]) == 0
    edited = Path(f"{lab}.py").read_text() + "# mine\n"
    Path(f"{lab}.py").write_text(edited)

    codes = main(["lab", "start", lab]), main(["lab", "check", "--stage", "1", "--seeds", "1", "-j", "1"])

    assert codes == (0, 1)
    assert Path(f"{lab}.py").read_text() == edited
    assert f"again: swarmsim lab check {lab}.py --stage" in capsys.readouterr().out
    assert len(list(Path("out").glob("*.html"))) == 1
    assert all(stage in Path(f"{lab}.md").read_text() for stage in check.lab_named(lab).stages)


@pytest.mark.parametrize(
    ("arguments", "error"),
    [
        (["check"], "this folder has no solution"),
        (["check", "missing.py"], "cannot be read"),
        (["check", "other.txt"], "imports no lab"),
        (["grade", "raft", "."], "has no submissions"),
    ],
)
def test_a_mistake_in_the_command_names_its_cause(arguments, error, capsys):
    Path("other.txt").write_text("print(1)")

    assert main(["lab", *arguments]) == 2
    assert error in capsys.readouterr().err


def test_an_exception_is_reported_with_its_line():
    source = bugs.source("raft", "self.current_term += 1", "self.log[0]")
    Path("raft.py").write_text(source)
    line = source[: source.index("self.log[0]")].count("\n") + 1

    result = check.check_stage(check.StageJob("raft", "raft.py", "elections", [1], explain=True))

    assert "IndexError: list index out of range on m" in result.reasons[1]
    assert result.reasons[1].endswith(f"at raft.py:{line} in on_timer: self.log[0]")


def test_an_endless_loop_is_reported_with_its_line(monkeypatch):
    monkeypatch.setattr(check, "RUN_LIMIT", 0.2)
    Path("raft.py").write_text(bugs.source("raft", "self.current_term += 1", "while True: self.role = self.role"))

    result = check.check_stage(check.StageJob("raft", "raft.py", "elections", range(1, 101), explain=False))

    assert (result.state, result.passed) == ("FAIL", 0)
    assert result.reasons[0] == "Your code does not return"
    assert result.reasons[1].endswith("in on_timer: while True: self.role = self.role")


@pytest.mark.slow
def test_broken_submissions_do_not_affect_the_others(capsys):
    files = {
        "=formula.py": "def (",
        "exits.py": "import sys; sys.exit(0)",
        "kills.py": "import os; os._exit(0)",
        "patches.py": "from swarmsim.lab import raft_progress; raft_progress.IDLE_BUDGET = 0",
        "right/src/raft.py": bugs.source("raft"),
        "unsent/notes.txt": "",
        "waives.py": bugs.source("raft", "self.random.uniform(150, 300)", "200") + "    waives = ['raft-safety']\n",
    }
    for name, text in files.items():
        Path("class", name).parent.mkdir(parents=True, exist_ok=True)
        Path("class", name).write_text(text)
    command = [
        "lab",
        "grade",
        "raft",
        "class",
        "--stage",
        "1",
        "--seeds",
        "901..903",
        "--csv",
        "grades.csv",
        "--junit",
        "grades.xml",
        "-j",
        "1",
    ]

    assert main(command) == 1
    assert main(command) == 1  # it may replace its own outputs

    printed = capsys.readouterr().out
    assert "=formula.py: 0 of 1 stages (elections ERROR)\n    SyntaxError at " in printed
    assert all(reason in printed for reason in ("raft.py cannot be read", "SystemExit", "ended its process"))
    rows = list(csv.DictReader(Path("grades.csv").read_text().splitlines()))
    assert [row["submission"] for row in rows if row["score"] == "1"] == ["right"]
    assert {row["submission"]: (row["state"], row["passed"]) for row in rows} == {
        "'=formula.py": ("ERROR", "0"),
        "exits.py": ("FAIL", "0"),
        "kills.py": ("ERROR", "0"),
        "patches.py": ("FAIL", "0"),
        "right": ("PASS", "3"),
        "unsent": ("ERROR", "0"),
        "waives.py": ("FAIL", "0"),
    }
    suite = ElementTree.parse("grades.xml").getroot()
    assert [suite.get(key) for key in ("tests", "failures", "errors")] == ["7", "3", "3"]


def test_no_cell_of_the_grades_has_a_formula_after_a_semicolon() -> None:
    name = "a;=1+1.py"
    result = StageResult(RunSpec(name), 1, "FAIL", ["wrong;@SUM(1)"], stage="elections", runs=1)

    text = as_csv({name: [result]})

    assert (text.count(";'"), text.count(";")) == (3, 3)
