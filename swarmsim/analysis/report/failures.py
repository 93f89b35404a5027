"""Writes a block for each verdict that did not pass. `run`, `test`, JUnit and the pytest plugin all end on these."""

from __future__ import annotations

from typing import Any, NamedTuple

from swarmsim.blocks import Excerpt, block_lines, join_sections, paragraph
from swarmsim.scenario.files.writer import as_flow
from swarmsim.swarm.ablation import RULES
from swarmsim.text import join_and
from ..checks.explanations import explain_all
from ..checks.result import RunResult
from ..checks.verdict import Explanation, Verdict
from ..history.constraints import explain_unplaced_services
from .phrases import strip_error, with_short_digests
from .stopped_managers import stopped_managers

MAX_BLOCKS = 4  # without `--all`
MAX_SHARED_CAUSES = 2  # of each kind


class Failure(NamedTuple):
    verdict: Verdict
    explanation: Explanation
    excerpts: tuple[Excerpt, ...]

    def lines(self) -> list[str]:
        texts = (self.explanation.headline, *self.explanation.sentences)
        headline, *sentences = (with_short_digests(strip_error(text)) for text in texts)
        return block_lines(f"{self.verdict.state}: {headline}", self.excerpts, sentences)

    def to_json(self) -> dict[str, Any]:
        texts = {"headline": self.explanation.headline, "sentences": list(self.explanation.sentences)}
        return {"name": self.verdict.name, "state": str(self.verdict.state), "line": self.verdict.line, **texts}


def find_failures(result: RunResult) -> list[Failure]:
    """Return the verdicts that did not pass. The first one is the main one, and also has the causes that all share."""
    failures: list[Failure] = []
    for verdict, explanation in explain_all(result.verdicts, result.history):
        if not failures:
            explanation = explanation._replace(causes=(*explanation.causes, *_shared_causes(result, explanation)))
        failures.append(Failure(verdict, explanation, _excerpts(result.scenario, verdict.line)))
    return failures


def failure_lines(failures: list[Failure], everything: bool = False) -> list[str]:
    """Return the blocks with the main one last, because a terminal shows the end of a report."""
    shown, others = (failures, []) if everything else (failures[:MAX_BLOCKS], failures[MAX_BLOCKS:])
    names = join_and([f"`{failure.verdict.name}`" for failure in others], MAX_BLOCKS)
    rest = paragraph(f"`--all` explains {len(others)} more that did not pass: {names}") if others else []
    return join_sections([rest, *(failure.lines() for failure in reversed(shown))])


def _shared_causes(result: RunResult, main: Explanation) -> list[str]:
    """Name the stopped managers, the disabled rules, and the unmet constraints that `main` does not name."""
    managers = [manager.text for manager in stopped_managers(result.history)[:MAX_SHARED_CAUSES]]
    unplaced = [text for text in explain_unplaced_services(result.history).values() if text not in main.text]
    rules = [f"The rule `{name}` is turned off: {RULES[name].description}" for name in result.scenario.without]
    return [f"{text}." for text in (*managers, *unplaced[:MAX_SHARED_CAUSES], *rules)]


def _excerpts(scenario: Any, line: int) -> tuple[Excerpt, ...]:
    """Quote the expectation on that line. A timeline entry is only located, because it may contain a secret."""
    items = [scenario.data["expect"][e.index] for e in scenario.expect if e.line == line]
    text = f"- {as_flow(items[0])}" if len(items) == 1 else ""
    return (Excerpt(scenario.file, line, text),) if line else ()
