"""Sums up the findings that hold only on the less likely shape of the swarm (`scenario/workload/shapes.py`)."""

from __future__ import annotations

from collections.abc import Sequence

from swarmsim.scenario.workload.shapes import Shape
from swarmsim.text import join_and
from .diagnostic import Diagnostic, counts

#: The words that introduce the findings of each shape when it is folded.
HEADINGS = {Shape.SEVERAL: "If you add nodes", Shape.ONE_NODE: "If you have only one node"}


def folded_line(shape: Shape, folded: Sequence[Diagnostic]) -> str:
    """Name every finding that would be an error, or else the worst warning, and count the other warnings."""
    if not folded:
        return f"{HEADINGS[shape]}: no further findings."
    if folded[0].level == "note":
        return f"{HEADINGS[shape]}: only {counts(folded)}: {join_and([diagnostic.code for diagnostic in folded], 4)}."
    named = [diagnostic for diagnostic in folded if diagnostic.level == "error"] or folded[:1]
    parts = [f"{diagnostic.message} ({diagnostic.level}[{diagnostic.code}])" for diagnostic in named]
    if others := [diagnostic for diagnostic in folded[len(named) :] if diagnostic.level == "warning"]:
        parts.append(f"also {counts(others)}: {join_and([diagnostic.code for diagnostic in others], 4)}")
    return f"{HEADINGS[shape]}: {'; '.join(parts)}. --all has the details."


def folded_errors(shape: Shape, folded: Sequence[Diagnostic]) -> str:
    """Return a remark for the verdict, such as `1 error if you add nodes`, or ""."""
    errors = counts(diagnostic for diagnostic in folded if diagnostic.level == "error")
    return f"{errors} {HEADINGS[shape].lower()}" if errors else ""
