"""Chooses the text above the figure of a run. It is apart from `plots`, so that it does not need matplotlib."""

from __future__ import annotations

from typing import NamedTuple

from swarmsim.text import capitalize_first
from .result import RunResult
from .verdict import count_checks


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


def make_heading(result: RunResult) -> Heading:
    """Return a heading with the scenario's question, the facts that identify the run, and its failed checks."""
    name = result.scenario.name
    checks = count_checks(result.verdicts, result.state)
    facts = (name, f"seed {result.seed}", result.state, checks, f"digest {result.digest[:12]}")
    reasons = []
    if result.state != "PASS":
        from .explanations import explain_all

        explained = explain_all(result.verdicts, result.history)
        reasons = [f"{verdict.state}: {explanation.text}" for verdict, explanation in explained]
    reasons += [f"PASS {verdict.name}: {verdict.seen}" for verdict in result.verdicts if verdict.caveat]
    deadlines = tuple(v.deadline / 1e6 for v in result.verdicts if v.deadline is not None)
    return Heading(capitalize_first(result.scenario.question) or name, facts, result.state, tuple(reasons), deadlines)
