"""The selection of `make test` follows from the recorded times, and leaves no test out of CI."""

from __future__ import annotations

from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from tests.support import cpu_times

ROOT = Path(__file__).parents[2]


@pytest.fixture
def file(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> Path:
    """Provide the only test file of a project in which the budget is one second."""
    monkeypatch.setattr(cpu_times, "ROOT", tmp_path)
    monkeypatch.setattr(cpu_times, "FILE", tmp_path / "times.json")
    monkeypatch.setattr(cpu_times, "BUDGETS", {("a.py",): 1.0})
    (tmp_path / "a.py").write_text("def test_a(): ...")
    return tmp_path / "a.py"


def kept_cases(count: int, parameter: str = "text") -> list[int]:
    """Return the cases of `test_a` that stay in `make test`."""
    slow: list[int] = []
    items: list[Any] = [
        SimpleNamespace(
            nodeid=f"a.py::test_a[{case}]",
            callspec=SimpleNamespace(params={parameter: case}),
            get_closest_marker=lambda name: None,
            add_marker=lambda marker, case=case: slow.append(case),
        )
        for case in range(count)
    ]
    cpu_times.mark_slow_cases(items)
    return [case for case in range(count) if case not in slow]


@pytest.mark.parametrize(("seconds", "kept"), [(0.9, [0, 1, 2]), (2.9, [0, 1, 2]), (3.1, [])])
def test_a_handwritten_table_runs_whole_or_not_at_all(seconds: float, kept: list[int], file: Path) -> None:
    cpu_times.write({"a.py::test_a": seconds})

    assert kept_cases(3) == kept


def test_seeds_are_sampled_to_fit_the_budget(file: Path) -> None:
    cpu_times.write({"a.py::test_a": 3.0})

    assert kept_cases(9, "seed") == [0, 3, 6]


def test_a_file_that_has_changed_runs_whole(file: Path) -> None:
    cpu_times.write({"a.py::test_a": 30.0})

    file.write_text("def test_a(): pass")

    assert kept_cases(3) == [0, 1, 2]


def test_a_guard_runs_whatever_it_costs(file: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    cpu_times.write({"a.py::test_a": 30.0})
    monkeypatch.setattr(cpu_times, "ALWAYS", ("a.py",))

    assert kept_cases(3) == [0, 1, 2]


def test_the_shards_have_every_test_once_and_about_the_same_time(monkeypatch: pytest.MonkeyPatch) -> None:
    seconds = {"a.py::test_1": 5.0, "a.py::test_2": 4.0, "b.py::test_1": 6.0, "c.py::test_1": 3.0}
    monkeypatch.setattr(cpu_times, "read", lambda: seconds)
    items: list[Any] = [SimpleNamespace(nodeid=f"{name}[case]") for name in (*seconds, "new.py::test_1")]

    first, second = ([item.nodeid[0] for item in cpu_times.in_shard(items, number, 2)] for number in (1, 2))

    assert first == ["a", "a", "n"]
    assert second == ["b", "c"]


@pytest.mark.parametrize("test", cpu_times.ALWAYS)
def test_each_test_that_always_runs_exists(test: str) -> None:
    path, _, name = test.partition("::")

    assert (ROOT / path).is_dir() or f"def {name}" in (ROOT / path).read_text(encoding="utf-8")
