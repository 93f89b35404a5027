"""Collects the parts of the printed report that need the scenario, as plain data for the HTML report and the trace.

Nothing is worded here. The other parts, such as a verdict that passed, follow from the verdicts and the events.
"""

from collections.abc import Sequence
from pathlib import Path
from typing import NamedTuple

from swarmsim.blocks import Excerpt
from swarmsim.text import capitalize_first
from ..checks.explanations import explain_all
from ..checks.result import RunResult
from ..checks.verdict import Verdict
from ..data.lost_data import find_missing_data
from ..history import History
from ..history.long_runs import is_long
from .columns import unwrapped
from .failures import Failure, failures_to_print
from .page import facts, footer_lines, harm_lines, header_lines


class Explained(NamedTuple):
    """The block of a verdict that did not pass."""

    position: int  # among the run's verdicts
    texts: tuple[str, ...]  # the headline, and then the sentences
    excerpts: tuple[Excerpt, ...]


class Answer(NamedTuple):
    failures: tuple[Explained, ...] = ()  # the main one comes first
    last_line: str = ""
    assumed: tuple[str, ...] = ()  # the header, without the question and the facts
    harm: tuple[str, ...] = ()  # what happened to each service, with "Where the time went"


def answer_of(result: RunResult) -> Answer:
    failures = [] if result.state == "PASS" else failures_to_print(result, has_times=not is_long(result.history))
    title = (capitalize_first(result.scenario.question), " · ".join(facts(result)))
    with unwrapped():
        return Answer(
            _explained(failures, result.verdicts),
            footer_lines(result, None)[-1].text,
            tuple(line.text for line in header_lines(result) if line.text not in title),
            tuple(line.text for line in harm_lines(result, find_missing_data(result), is_brief=True)),
        )


def answer_from_verdicts(verdicts: Sequence[Verdict], history: History) -> Answer:
    """Explain the verdicts of a run that has no scenario: a lab's run, or a trace that does not record its answer."""
    return Answer(_explained([Failure(*pair, ()) for pair in explain_all(verdicts, history)], verdicts))


def _explained(failures: Sequence[Failure], verdicts: Sequence[Verdict]) -> tuple[Explained, ...]:
    positions = {id(verdict): position for position, verdict in enumerate(verdicts)}
    blocks = []
    for verdict, explanation, excerpts, *_ in failures:
        quoted = tuple(e._replace(file=Path(e.file).name) for e in excerpts)  # a page does not depend on its folder
        blocks.append(Explained(positions[id(verdict)], (explanation.headline, *explanation.sentences), quoted))
    return tuple(blocks)
