"""Explains a subject in a run, for `swarmsim why` and `swarmsim run --why`."""

from collections.abc import Sequence

from swarmsim.analysis.checks.verdict import Verdict
from swarmsim.analysis.history import History
from swarmsim.analysis.report.columns import wrap_each
from swarmsim.analysis.report.why import explain
from swarmsim.api.values import Micros
from swarmsim.text import join_and


def explain_subject(
    history: History, verdicts: Sequence[Verdict], stack: str, subject: str, at: Micros | None = None
) -> str:
    """If the subject is a check that failed on a state, not on an event, explain the first thing in that state."""
    failed = next((each for each in verdicts if each.name == subject and each.always and not each.passed), None)
    if failed is None or failed.broken or not failed.violations:
        return explain(history, verdicts, stack, subject, at)
    names = dict.fromkeys(violation.service or violation.node or "leader" for violation in failed.violations)
    first, *others = names
    sentences = [f"{failed.state}: {subject}: {failed.seen}"]
    if others:
        sentences.append(f"It also concerns {join_and(others, 6)}, about which you can ask too.")
    return "\n".join([explain(history, verdicts, stack, first, at), "", *wrap_each(sentences)])
