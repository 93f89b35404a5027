"""`make bench` stores its figures for the manual. Nothing is timed here."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from tests.benchmarks import bench
from tests.benchmarks.measuring import table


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
