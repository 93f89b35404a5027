"""Renders measured figures. Measuring is slow, so they are read from data files beside the code that measures them."""

import tomllib
from collections.abc import Iterator, Sequence
from pathlib import Path

from .markdown import table

TESTS = Path(__file__).parents[2] / "tests"


def measured_table(title: str, method: str, rows: Sequence[Sequence[str]], note: str = "") -> list[str]:
    """Return the blocks of one section. The first row is the header."""
    return [f"## {title}", method, table(rows[0], rows[1:]), note]


def other_figures(folder: Path) -> Iterator[str]:
    for title, section in tomllib.loads((folder / "other_figures.toml").read_text(encoding="utf-8")).items():
        yield from measured_table(title, **section)
