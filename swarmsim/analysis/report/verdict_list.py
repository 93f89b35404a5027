"""Lists the verdicts of a report: the user's expectations, and then the checks that have something to say.

Without `--all`, up to eight verdicts get a line each.
"""

from swarmsim.text import count_of
from ..checks.conclusion import answering_pass, describe_pass, expectations_of
from ..checks.result import RunResult
from ..checks.verdict import PASS, Verdict
from .columns import page_width
from .failures import failures_to_print, verdict_block

MAX_VERDICTS, MAX_EXPLAINED = 8, 4


def verdict_list(result: RunResult, quiet: bool = False, has_times: bool = False) -> list[str]:
    """Return each verdict's lines. `quiet` keeps only the problems, and `has_times` says that the times are above."""
    blocks: dict[int, list[str]] = {}  # by the verdict's `id`, with the most important first
    for failure in [] if result.state == PASS else failures_to_print(result, has_times):
        headline = verdict_block(failure.verdict, [failure.explanation.headline], width=page_width())
        blocks[id(failure.verdict)] = failure.lines(page_width()) if len(blocks) < MAX_EXPLAINED else headline
    expectations, answer = expectations_of(result), answering_pass(result)
    for verdict in sorted(result.verdicts, key=lambda verdict: not verdict.caveat):
        if not (verdict.passed or verdict.is_cut_short):
            continue
        is_controller = result.restarts is not None and verdict.name == result.command_verdict.name
        is_usual = is_controller or verdict.violates or (verdict in expectations and verdict is not answer)
        if verdict.caveat or (is_controller and result.restarts) or (is_usual and not quiet):
            blocks[id(verdict)] = verdict_block(verdict, pass_texts(verdict), width=page_width())
    shown = list(blocks)[:MAX_VERDICTS]
    in_order = sorted(result.verdicts, key=lambda verdict: verdict not in expectations)
    lines = [line for verdict in in_order if id(verdict) in shown for line in blocks[id(verdict)]]
    if more := len(blocks) - len(shown):
        lines.append(f"--all lists {count_of(more, 'more verdict')}")
    return lines


def pass_texts(verdict: Verdict) -> list[str]:
    """Return the sentence of a verdict that has not failed, and what that leaves out."""
    if verdict.violates:
        return [describe_pass(verdict), verdict.seen]
    caveats = [f"But {verdict.caveat}."] if verdict.caveat and verdict.sentence else []
    return [describe_pass(verdict), *caveats, *verdict.details]
