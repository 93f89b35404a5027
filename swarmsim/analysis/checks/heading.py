"""Chooses the text above the figure of a run. It is apart from `plots`, so that it does not need matplotlib."""

from typing import NamedTuple

from swarmsim.text import capitalize_first, join_and
from .conclusion import conclude
from .reservations import qualifiers
from .result import RunResult
from .rows import VerdictRow, verdict_rows

MAX_ANSWER = 330  # characters, or about three lines


class Heading(NamedTuple):
    """The text above the panels, and the rows of the expectations."""

    question: str = ""
    facts: tuple[str, ...] = ()
    #: PASS, FAIL, UNKNOWN or "". The fact that equals it is highlighted.
    state: str = ""
    #: Paragraphs directly below the question, such as its answer.
    reasons: tuple[str, ...] = ()
    #: Further deadlines, in seconds. Each gets a row.
    deadlines: tuple[float, ...] = ()
    #: What the state alone would hide, such as an expected violation. With any of these, a PASS is not green.
    qualifiers: tuple[str, ...] = ()
    #: Further violations, as (seconds, label). Each gets a row.
    violations: tuple[tuple[float, str], ...] = ()
    #: The label of each of the `deadlines`. Without labels, only the times are shown.
    deadline_labels: tuple[str, ...] = ()
    #: The rows of the run's expectations and failed checks.
    rows: tuple[VerdictRow, ...] = ()


def make_heading(result: RunResult) -> Heading:
    """Return a heading with the scenario's question, the facts that identify the run, and its rows.

    A row whose sentence is the heading's answer keeps only its name.
    """
    name, question = result.scenario.name, capitalize_first(result.scenario.question)
    facts = (name, f"seed {result.seed}", result.state, f"digest {result.digest[:12]}")
    expected = dict.fromkeys(verdict.violates for verdict in result.verdicts if verdict.violates and verdict.passed)
    notes = (*([f"VIOLATED: {join_and(list(expected))}, as expected"] if expected else []), *qualifiers(result))
    answer = conclude(result).text(MAX_ANSWER)
    rows = tuple(row._replace(result="") if row.result in answer else row for row in verdict_rows(result))
    return Heading(
        question or name, facts if question else facts[1:], result.state, (answer,), qualifiers=notes, rows=rows
    )
