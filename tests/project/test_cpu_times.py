"""The selection of `make test` follows from the recorded times, and leaves no test out of CI."""

from __future__ import annotations

import json
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from tests.support import cpu_times

ROOT = Path(__file__).parents[2]


def kept_cases(seconds: float | None, count: int, monkeypatch: pytest.MonkeyPatch, folder: Path) -> list[int]:
    """Return the cases that stay in `make test`, of a function whose budget is one second."""
    monkeypatch.setattr(cpu_times, "FILE", folder / "times.json")
    monkeypatch.setattr(cpu_times, "BUDGETS", {("tests/",): 1.0})
    cpu_times.write({"tests/a.py::test_a": seconds} if seconds else {})
    slow: list[int] = []
    items: list[Any] = [
        SimpleNamespace(
            nodeid=f"tests/a.py::test_a[{case}]",
            stash=pytest.Stash(),
            get_closest_marker=lambda name: None,
            add_marker=lambda marker, case=case: slow.append(case),
        )
        for case in range(count)
    ]
    cpu_times.mark_slow_cases(items)
    return [case for case in range(count) if case not in slow]


@pytest.mark.parametrize(
    ("seconds", "count", "kept"), [(None, 3, [0, 1, 2]), (0.9, 3, [0, 1, 2]), (3.0, 9, [0, 3, 6]), (1.5, 1, [])]
)
def test_a_function_keeps_the_cases_that_fit_its_budget(
    seconds: float | None, count: int, kept: list[int], monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    assert kept_cases(seconds, count, monkeypatch, tmp_path) == kept


def test_the_shards_have_every_test_once_and_about_the_same_time(monkeypatch: pytest.MonkeyPatch) -> None:
    seconds = {"a.py::test_1": 5.0, "a.py::test_2": 4.0, "b.py::test_1": 6.0, "c.py::test_1": 3.0}
    monkeypatch.setattr(cpu_times, "read", lambda: seconds)
    items: list[Any] = [SimpleNamespace(nodeid=f"{name}[case]") for name in (*seconds, "new.py::test_1")]

    first, second = ([item.nodeid[0] for item in cpu_times.in_shard(items, number, 2)] for number in (1, 2))

    assert first == ["a", "a", "n"]
    assert second == ["b", "c"]


@pytest.mark.parametrize("test", cpu_times.MAIN_PATHS)
def test_each_main_path_names_a_test_that_exists_and_fits_its_budget(test: str) -> None:
    file, _, name = test.partition("::")

    assert f"def {name}" in (ROOT / file).read_text(encoding="utf-8")
    assert name not in json.loads(cpu_times.FILE.read_text(encoding="utf-8")).get(file, {})
