"""`make bench` stores its figures for the manual. Nothing is timed here."""

import json
from pathlib import Path

import pytest

from swarmsim.cli.app import all_commands
from tests.benchmarks import bench, command_bench
from tests.benchmarks.command_bench import Case
from tests.benchmarks.measuring import process_seconds, table


def test_measuring_one_section_keeps_the_others(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    before = json.loads(bench.FIGURES.read_text(encoding="utf-8"))
    monkeypatch.setattr(bench, "FIGURES", tmp_path / "figures.json")
    bench.write(before)
    monkeypatch.setitem(bench.SECTIONS, "Raft", lambda repeats: table(["repeats"], [[str(repeats)]]))
    monkeypatch.setattr("sys.argv", ["bench.py", "--quick", "--only", "Raft"])

    bench.main()

    after = json.loads(bench.FIGURES.read_text(encoding="utf-8"))
    assert list(after) == list(bench.SECTIONS)
    assert after["Raft"]["rows"] == [["repeats"], ["3"]]
    assert after == before | {"Raft": after["Raft"]}


def test_a_full_run_keeps_the_figures_of_the_largest_swarm(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    before = json.loads(bench.FIGURES.read_text(encoding="utf-8"))
    monkeypatch.setattr(bench, "FIGURES", tmp_path / "figures.json")
    bench.write(before)
    for title in bench.SECTIONS:
        monkeypatch.setitem(bench.SECTIONS, title, lambda repeats: table(["measured again"], []))
    monkeypatch.setattr("sys.argv", ["bench.py"])

    bench.main()

    after = json.loads(bench.FIGURES.read_text(encoding="utf-8"))
    assert [title for title in before if after[title] == before[title]] == [bench.LARGEST]


def test_every_command_is_timed_or_left_out() -> None:
    timed = {case.command for case in command_bench.CASES}

    assert sorted([*timed, *command_bench.LEFT_OUT]) == sorted([*all_commands(), "swarmsim.run"])


def test_the_table_compares_the_sizes_and_the_verdicts(monkeypatch: pytest.MonkeyPatch) -> None:
    seconds = {("good", 0, 3): 1, ("good", 0, 30): 8, ("bad", 1, 3): 2, ("bad", 1, 30): 40, ("", 0, 3): 0.5}
    monkeypatch.setattr(command_bench, "CASES", [Case("run", "services", "good", "bad"), Case("new")])
    monkeypatch.setattr(command_bench, "write_inputs", lambda folder, size: None)
    monkeypatch.setattr(command_bench, "cost", lambda case, line, code, inputs, size: seconds[line, code, size])

    assert command_bench.rows(3).rows[1:] == [
        ["`run`", "passing", "services", "1.00", "8.00", "8.0", ""],
        ["`run`", "failing", "services", "2.00", "40.00", "20.0", "2.0, 5.0"],
        ["`new`", "", "", "0.50", "", "", ""],
    ]


def test_a_case_must_have_the_exit_code_that_it_claims(tmp_path: Path) -> None:
    case = Case("docs")

    command_bench.cost(case, "why", 0, tmp_path, 3)
    with pytest.raises(RuntimeError, match="exited with 0"):
        command_bench.cost(case, "why", 1, tmp_path, 3)


def test_an_exception_does_not_count_as_a_failing_verdict() -> None:
    process_seconds(["-c", "raise SystemExit(1)"], [1])
    with pytest.raises(RuntimeError, match="KeyError"):
        process_seconds(["-c", "{}[0]"], [1])
