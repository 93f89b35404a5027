"""Concludes a run with its answer and its impact, for the last line of a report, for `test` and for a figure.

The last line should stay under 200 characters, so a long answer is cut. Its verdict's own line has it in full.

The answer to a FAIL or an UNKNOWN is the sentence of the first such verdict. The impact names the worst two kinds
(`impact.Kind`) that the answer does not state. The line also names a service that clients could not reach, and a PASS
names any update that was rolled back or paused.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import NamedTuple

from swarmsim.blocks import one_line
from swarmsim.text import last_line, strip_error, with_short_digests
from ..history.long_runs import is_long
from .harms import HarmKind
from .impact import Impact, Kind, describe_impact
from .result import RunResult
from .uptime_summary import describe_lowest
from .verdict import HARM, PASS, UNKNOWN, Verdict

MAX_LINE, MIN_ANSWER = 199, 80
#: The impact that the sentence of an expectation states, if that expectation is about the whole run.
_STATED_BY = {
    "starts_without_data": Kind.DATA,
    "running": Kind.MISSING,
    "completed": Kind.MISSING,
    "lost": Kind.REQUESTS,
    "restored_within": Kind.FEWER,
}
#: The same for the first violation of the check *harm*.
_STATED_HARM = {
    HarmKind.NO_DATA: Kind.DATA,
    **dict.fromkeys((HarmKind.REPLICAS, HarmKind.CRASH_LOOP, HarmKind.COMPLETIONS), Kind.MISSING),
}
_ALL_PASSED = {0: "the built-in checks passed", 2: "both expectations were met"}


class Conclusion(NamedTuple):
    answer: str
    more: int = 0  # the further verdicts that have an explanation of their own
    impact: tuple[Impact, ...] = ()
    uptime: str = ""  # of a long run

    def text(self, width: int = MAX_LINE) -> str:
        """Return the answer and the impact. The answer ends at the last of its clauses that fits into the width."""
        facts = filter(None, [self.uptime, *map(str, self.impact)])
        rest = (f", and {self.more} more" if self.more else "") + "".join(f" · {fact}" for fact in facts)
        answer, room = one_line(self.answer), max(MIN_ANSWER, width - len(rest))
        if len(answer) > room:
            ends = [match.start() for match in re.finditer(r"[;:.,] | \(", answer[:room])]
            end = max(ends, default=0)
            answer = f"{answer[: end if end > room // 2 else room - 2]} …"
        return answer + one_line(rest)

    def line(self, start: str, *facts: str, code: int) -> str:
        """Return a command's last line, which begins with `start`."""
        width = MAX_LINE - len(last_line(start, *facts, code=code))
        return last_line(start + self.text(width), *facts, code=code)


def conclude(result: RunResult) -> Conclusion:
    history, expectations, more = result.history, expectations_of(result), 0
    verdict = expectations[0] if len(expectations) == 1 else None
    if result.state != PASS:
        from .explanations import explain_all

        (verdict, explanation), *others = explain_all(verdicts_to_explain(result), history)
        answer, more = explanation.headline, sum(not other.points_to for _, other in others)
    elif verdict is not None:
        answer = describe_pass(verdict)
    else:
        answer = _ALL_PASSED.get(len(expectations), f"all {len(expectations)} expectations were met")
    stated = [
        (_STATED_BY[e.property], e.target)
        for e in result.scenario.expect
        if verdict is not None and e.text == verdict.name and verdict.state is not UNKNOWN
        if e.property in _STATED_BY and not (e.after or e.from_ or e.until or e.nodes or e.per)
    ]
    if verdict is not None and verdict.name == HARM and verdict.violations:
        first, more = verdict.violations[0], more + len(verdict.details)
        stated += [(kind, first.service) for harm, kind in _STATED_HARM.items() if harm.value == first.kind]
    uptime = describe_lowest(history) if is_long(history) else ""
    return Conclusion(with_short_digests(strip_error(answer)), more, tuple(describe_impact(history, stated)), uptime)


def expectations_of(result: RunResult) -> list[Verdict]:
    texts = {expectation.text for expectation in result.scenario.expect}
    return [verdict for verdict in result.verdicts if verdict.name in texts]


def verdicts_to_explain(result: RunResult) -> Sequence[Verdict]:
    if result.restarts is not None and not result.command_verdict.passed:
        return [result.command_verdict]  # the others say nothing if the controller did not run properly
    return result.verdicts


def describe_pass(verdict: Verdict) -> str:
    """Return the measure and the limit."""
    return verdict.sentence or f"{verdict.name}: {verdict.seen}"
