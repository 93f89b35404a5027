"""`swarmsim lab grade`."""

import csv
import json
from pathlib import Path
from xml.etree import ElementTree

import pytest

from swarmsim.cli.app import main
from swarmsim.lab.check import StageResult
from swarmsim.lab.grades import as_csv
from swarmsim.scenario.run_spec import RunSpec
from . import bugs


@pytest.fixture(autouse=True)
def in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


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
    assert "=formula.py: 0 of 1 stages (elections ERROR), 0 of 25 points\n    SyntaxError at " in printed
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


@pytest.mark.slow
@pytest.mark.parametrize(
    ("file", "source", "scores"),
    [
        ("raft.py", bugs.source("raft", *bugs.RAFT["term not restored"][1:]), [25, 25, 0, 0]),
        ("raft.py", bugs.source("reconciler"), [0] * 4),
        ("notes.txt", "", [0] * 4),
    ],
    ids=["two stages solved", "the other lab", "no solution"],
)
def test_gradescope_gets_a_score_and_an_explanation_for_any_submission(file, source, scores):
    Path(file).write_text(source)
    command = ["lab", "grade", "raft", ".", "--seeds", "1", "--gradescope", "results/results.json", "-j", "1"]

    assert (main(command), main(command)) == (1, 1)

    report = json.loads(Path("results/results.json").read_text())
    assert (report["score"], [test["score"] for test in report["tests"]]) == (sum(scores), scores)
    assert report["tests"][-1]["status"] == "failed"
    assert "raft.py" in report["tests"][-1]["output"]


@pytest.mark.slow
def test_grade_accepts_or_explains_files_as_students_save_them(capsys):
    Path("capital").mkdir()
    for name, encoding in {"capital/Raft.py": "utf-8", "notepad.py.txt": "utf-8", "wide.py": "utf-16"}.items():
        Path(name).write_text(bugs.source("raft"), encoding)

    main(["lab", "grade", "raft", ".", "--stage", "1", "--seeds", "1", "-j", "1"])

    printed = capsys.readouterr().out
    assert all(text in printed for text in ("capital: 1 of 1", "notepad.py.txt is not graded", "save it as UTF-8"))
