"""The examples of a test do not depend on what was imported before it."""

import sys
from pathlib import Path
from tempfile import TemporaryDirectory
from types import ModuleType

import pytest
from hypothesis import given
from hypothesis import strategies as st

from tests.support.repeatable import hide_literals


def examples() -> list[list[int]]:
    drawn = []

    @given(st.lists(st.integers(), min_size=5))
    def draw(numbers: list[int]) -> None:
        drawn.append(numbers)

    draw()
    return drawn


@pytest.mark.slow
def test_a_newly_imported_module_changes_no_example(monkeypatch: pytest.MonkeyPatch) -> None:
    before = examples()

    with TemporaryDirectory() as folder:
        module = ModuleType("limits")
        module.__file__ = str(Path(folder, "limits.py"))
        Path(module.__file__).write_text("LIMITS = (48_611, 902_177)\n")
        monkeypatch.setitem(sys.modules, "limits", module)
        hide_literals()

        assert examples() == before
        assert module.__file__.endswith("limits.py")
