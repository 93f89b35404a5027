"""Chooses the text above the figure of a run. It is apart from `plots`, so that it does not need matplotlib."""

from __future__ import annotations

from typing import NamedTuple

from swarmsim.text import capitalize_first
from .reservations import qualifiers
from .result import RunResult
from .verdict import Verdict, count_checks


class Heading(NamedTuple):
    """The text above the panels, and the deadlines that it refers to."""

    question: str = ""
    facts: tuple[str, ...] = ()
    #: PASS, FAIL, UNKNOWN or "". The fact that equals it is highlighted.
    state: str = ""
    #: One text for each check that did not pass.
    reasons: tuple[str, ...] = ()
    #: The deadlines, in seconds. They are marked in the panels.
    deadlines: tuple[float, ...] = ()
    #: What the state alone would hide, such as an expected violation. With any of these, a PASS is not green.
    qualifiers: tuple[str, ...] = ()
    #: The violations to mark in the panels, as (seconds, label).
    violations: tuple[tuple[float, str], ...] = ()
    #: The label of each of the `deadlines`. Without labels, only the times are shown.
    deadline_labels: tuple[str, ...] = ()


def make_heading(result: RunResult) -> Heading:
    """Return a heading with the scenario's question, the facts that identify the run, and its failed checks."""
    name = result.scenario.name
    checks = count_checks(result.verdicts, result.state, [e.text for e in result.scenario.expect])
    facts = (name, f"seed {result.seed}", result.state, checks, f"digest {result.digest[:12]}")
    reasons = []
    if result.state != "PASS":
        from .explanations import explain_all

        explained = explain_all(result.verdicts, result.history)
        reasons = [f"{verdict.state}: {explanation.text}" for verdict, explanation in explained]
    reasons += [f"PASS {verdict.name}: {verdict.seen}" for verdict in result.verdicts if verdict.caveat]
    deadlines = tuple(v.deadline / 1e6 for v in result.verdicts if v.deadline is not None)
    labels = tuple(v.deadline_label for v in result.verdicts if v.deadline is not None)
    expected = {verdict.violates: verdict.seen for verdict in result.verdicts if verdict.violates and verdict.passed}
    notes = (*(f"VIOLATED: {check}, as expected: {seen}" for check, seen in expected.items()), *qualifiers(result))
    violations = tuple(mark for v in result.verdicts if v.broken or v.name in expected for mark in _marks(v))
    question = capitalize_first(result.scenario.question) or name
    return Heading(question, facts, result.state, tuple(reasons), deadlines, notes, violations, labels)


def _marks(verdict: Verdict) -> list[tuple[float, str]]:
    """Return the time in seconds and a label for the first violation of each of a check's first three properties."""
    places = [(b.at, b.property) for b in verdict.broken] or [(v.at, verdict.name) for v in verdict.violations]
    first = {name: at for at, name in sorted(places, reverse=True)}
    return sorted((at / 1e6, f"violated: {name}") for name, at in first.items())[:3]
