"""Turns docstrings and rows into Markdown."""

import inspect
import re
from collections.abc import Iterable, Sequence

_CITATION = re.compile(r"\bdocs/((?:reference/)?([\w-]+)\.md(?:#[\w-]+)?)")


def linked(text: str) -> str:
    """Turn each citation of a page, such as docs/running.md, into a link."""
    return _CITATION.sub(r"[\2](../\1)", text)


def docstring(thing: object) -> str:
    return linked(inspect.cleandoc(thing.__doc__ or ""))


def summary(thing: object) -> str:
    """Return the first paragraph of a docstring, on one line."""
    return " ".join(docstring(thing).partition("\n\n")[0].split())


def details(thing: object) -> str:
    """Return a docstring without its first paragraph, which is often for maintainers."""
    return docstring(thing).partition("\n\n")[2]


def table(header: Sequence[str], rows: Iterable[Sequence[str]]) -> str:
    """Return a table, or an empty string if there are no rows."""
    lines = [_row(row) for row in rows]
    return "\n".join([_row(header), "|---" * len(header) + "|", *lines]) if lines else ""


def _row(cells: Sequence[str]) -> str:
    return "| " + " | ".join(" ".join(cell.split()).replace("|", "\\|") for cell in cells) + " |"
