"""`swarmsim lab start` and `check`."""

import json
import subprocess
import sys
from pathlib import Path

import pytest

from swarmsim.cli.app import main
from swarmsim.cli.commands.lab_files import LabChoice
from swarmsim.lab import check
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


@pytest.mark.parametrize(("seeds", "score"), [("3", None), ("2..51", None), ("1..51", 1)])
def test_only_the_whole_check_gives_a_score(seeds, score, capsys):
    Path("reconciler.py").write_text(bugs.source("reconciler"))

    assert main(["lab", "check", "--stage", "1", "--seeds", seeds, "-j", "1", "--json", "report.json"]) == 0

    assert ("score: 1 of 1 stages" in capsys.readouterr().out) is bool(score)
    [report] = json.loads(Path("report.json").read_text())["submissions"]
    assert (report["score"], report["points"]) == (score, score and 25)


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
@pytest.mark.parametrize(("lab", "line"), [("raft", "self.current_term += 1"), ("reconciler", "live = []")])
def test_watch_writes_the_animation_and_prints_of_a_passing_run(lab, line):
    Path(f"{lab}.py").write_text(bugs.source(lab, line, f"{line}; print('my own words')"))
    command = ["lab", "check", "--stage", "1", "--seeds", "1", "-j", "1"]

    assert (main(command), Path("out").exists()) == (0, False)
    assert main([*command, "--watch"]) == 0

    page, log = sorted(Path("out").iterdir())
    assert "This run broke no rule" in page.read_text()
    assert "my own words" in log.read_text()


@pytest.mark.parametrize("stop", ["breakpoint()", "import pdb; pdb.set_trace()"])
def test_a_breakpoint_is_skipped_without_debug(stop):
    Path("raft.py").write_text(bugs.source("raft", "self.current_term += 1", f"self.current_term += 1; {stop}"))

    result = check.check_stage(check.StageJob("raft", "raft.py", "elections", [1], explain=True))

    assert (result.state, result.skipped_breakpoint) == ("PASS", True)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("replacement", "typed", "expected"),
    [
        (("self.current_term += 1", "self.current_term += 1; breakpoint()"), "p self.role\nq\n", "(Pdb) 'candidate'"),
        (bugs.RAFT["vote not recorded"][1:], "s\ns\np m\nc\n", "(Pdb) RequestVote(term=1"),
    ],
    ids=["her breakpoint", "the call that fails"],
)
def test_debug_stops_in_pdb(replacement, typed, expected):
    Path("raft.py").write_text(bugs.source("raft", *replacement))
    command = [sys.executable, "-m", "swarmsim", "lab", "check", "--stage", "1", "--seeds", "1", "--debug"]

    process = subprocess.run(command, input=typed, capture_output=True, text=True, check=False)

    assert expected in process.stdout
    assert "BdbQuit" not in process.stdout + process.stderr


@pytest.mark.slow
@pytest.mark.parametrize("loop", ["while True: x = 1", "while True: __import__('time').sleep(1)"])
def test_a_loop_outside_the_class_or_around_sleep_is_reported_with_its_line(monkeypatch, loop):
    monkeypatch.setattr(check, "RUN_LIMIT", 0.2)
    Path("raft.py").write_text(bugs.source("raft") + loop)

    result = check.check_stage(check.StageJob("raft", "raft.py", "elections", [1], explain=False))

    assert result.reasons[1].endswith(loop)


def test_a_solution_can_pickle_its_own_classes():
    Path("raft.py").write_text(bugs.source("raft", "self.save(", "self.save(cls=__import__('pickle').dumps(Server), "))

    assert check.check_stage(check.StageJob("raft", "raft.py", "persistence", [1], explain=False)).reasons == []
