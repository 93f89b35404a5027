"""Formats the outcome of one run, or a tally of the outcomes of many runs (docs/checks.md#outcomes)."""

from collections.abc import Collection, Sequence

from swarmsim.api.grouping import group_by
from ..checks.expectations.evaluation import EXPECTATION
from ..checks.outcome import Finding, Judgement, Outcome, OutcomeTally
from ..checks.verdict import Verdict

#: The maximum number of problems that a report lists for one limitation or reason.
MAX_EXAMPLES = 3
_BRIEF_LABELS = {Outcome.UNSATISFIABLE: "the desired state cannot be reached"}


def outcome_lines(
    judgement: Judgement, verdicts: Sequence[Verdict], examples: int = MAX_EXAMPLES, in_blocks: Collection[Finding] = ()
) -> list[str]:
    """Return the outcome, then each reason with the problems it explains. The verdicts show the other problems.

    With fewer `examples`, the outcome has no line of its own.
    """
    is_brief = examples < MAX_EXAMPLES
    allowed = (finding for finding in judgement.findings if finding.outcome is not Outcome.VIOLATION)
    listed = (finding for finding in allowed if finding.problem.kind != EXPECTATION and finding not in in_blocks)
    explained = group_by(listed, lambda finding: (finding.outcome, finding.name, finding.reason))
    lines = [] if is_brief else [f"outcome: {judgement.summary}"]
    for (outcome, name, reason), findings in explained.items():
        hint = f" (swarmsim list limitations {name})" if outcome is Outcome.LIMITATION else ""
        texts = list(dict.fromkeys(finding.problem.text for finding in findings))
        heading = f"{_BRIEF_LABELS.get(outcome, outcome.label)} ({name})" if is_brief else f"  {name}"
        lines += [f"{heading}: {reason}{hint}", *(f"    {text}" for text in texts[:examples])]
        if len(texts) > examples > 0:
            lines[-1] += f" (and {len(texts) - examples} more)"
    # Name the component responsible for the first violation, unless the table of verdicts already does.
    shown = {problem for verdict in verdicts for problem in verdict.violations}
    shown.update(finding.problem for finding in in_blocks)
    blamed = [problem for problem in judgement.violations[:1] if problem.responsible and problem not in shown]
    return [*lines, *(f"  {problem.responsible}" for problem in blamed), *_disabled(judgement.disabled)]


def tally_lines(tally: OutcomeTally, command: str = "") -> list[str]:
    """Summarize many runs. If `command` (an `explore` command without seeds) is given, also list each reason."""
    if not tally.outcomes:
        return []
    lines = _disabled(tuple(tally.disabled))
    if command:
        for outcome in (Outcome.UNSATISFIABLE, Outcome.LIMITATION, Outcome.NOT_JUDGED):
            counts = [(name, runs) for (kind, name), runs in tally.names.most_common() if kind is outcome]
            lines += [f"{outcome.label}:"] if counts else []
            lines += [f"{runs:>6}  {name}, first with seed {tally.first_seed[outcome, name]}" for name, runs in counts]
        if seeds := [seed for (outcome, _), seed in tally.first_seed.items() if outcome.is_caveat]:
            strict_command = f"{command} --strict --seeds {seeds[0]}"
            lines.append(f"to get the scenario of a limitation or an unjudged run: {strict_command}")
    return [*lines, f"outcomes: {tally.line()}"]


def _disabled(invariants: tuple[str, ...]) -> list[str]:
    return [f"not checked: {text}" for text in invariants]
