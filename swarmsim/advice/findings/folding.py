"""Sums up the findings that hold only on the less likely shape of the swarm (`scenario/workload/shapes.py`)."""

from __future__ import annotations

from collections.abc import Sequence

from swarmsim.scenario.workload.shapes import Shape
from swarmsim.text import join_and
from .finding import Finding, counts

#: The words that introduce the findings of each shape when it is folded.
HEADINGS = {Shape.SEVERAL: "If you add nodes", Shape.ONE_NODE: "If you have only one node"}


def folded_line(shape: Shape, folded: Sequence[Finding]) -> str:
    """Name every finding that would be an error, or else the worst warning, and count the other warnings."""
    if not folded:
        return f"{HEADINGS[shape]}: no further findings."
    if folded[0].level == "note":
        return f"{HEADINGS[shape]}: only {counts(folded)}: {join_and([finding.code for finding in folded], 4)}."
    named = [finding for finding in folded if finding.level == "error"] or folded[:1]
    parts = [f"{finding.message} ({finding.level}[{finding.code}])" for finding in named]
    if others := [finding for finding in folded[len(named) :] if finding.level == "warning"]:
        parts.append(f"also {counts(others)}: {join_and([finding.code for finding in others], 4)}")
    return f"{HEADINGS[shape]}: {'; '.join(parts)}. --all has the details."


def folded_errors(shape: Shape, folded: Sequence[Finding]) -> str:
    """Return a remark for the verdict, such as `1 error if you add nodes`, or ""."""
    errors = counts(finding for finding in folded if finding.level == "error")
    return f"{errors} {HEADINGS[shape].lower()}" if errors else ""
