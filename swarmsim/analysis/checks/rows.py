"""Describes each verdict as a row on a time axis, for the figure and the HTML report.

A row has the periods that were judged, the *gaps* in them in which the condition did not hold, and the time of the
failure. The judge of each property supplies the first two, so no property has drawing code of its own.
"""

from collections.abc import Sequence
from typing import NamedTuple

from swarmsim.api.values import Micros
from swarmsim.scenario.language.properties import check_of
from swarmsim.text import strip_error, with_short_digests
from ..history import History
from ..history.step_function import Period
from .expectations.answer import Gap
from .expectations.counters import EventCount
from .expectations.properties import judge_of
from .result import RunResult
from .timeline import TimelineCheck
from .verdict import FAIL, BoundExpectation, Verdict

#: With more expectations, those that passed are only counted.
MAX_ROWS = 6
#: Of more gaps than this, a row keeps the longest.
MAX_GAPS = 200


class VerdictRow(NamedTuple):
    state: str  # PASS, FAIL or UNKNOWN; "" for a row that only counts others
    name: str
    result: str = ""  # the verdict's sentence, which a figure shows in place of the name
    judged: tuple[Period, ...] = ()  # a moment is a period without length
    gaps: tuple[Gap, ...] = ()  # those that failed come first, and then the longest
    deadlines: tuple[Micros, ...] = ()
    ended_at: Micros | None = None  # when it failed, or when the run ended without deciding it
    subject: str = ""  # as in `BoundExpectation`; "" for a built-in check
    property: str = ""
    names: tuple[str, ...] = ()
    has_caveat: bool = False
    has_condition: bool = False  # False for a check, and for a count, whose gaps are its events


def verdict_rows(result: RunResult) -> tuple[VerdictRow, ...]:
    """Return a row for each expectation, and for each built-in check that did not pass."""
    history, verdicts = result.history, result.verdicts
    own = [v for v in verdicts if (v.expectation and not v.always) or not v.passed]
    shown = own
    if len(own) > MAX_ROWS:
        shown = sorted((v for v in own if v.caveat or not v.passed), key=lambda v: (v.passed, v.state is not FAIL))
        shown = shown or own[: MAX_ROWS - 1]
    rows = []
    for verdict in shown:
        if (e := verdict.expectation) and e.subject not in ("violates", "convergence"):
            rows.append(_expectation_row(verdict, e, history))
        else:
            rows.append(_check_row(verdict, verdicts, history))
    if len(own) > len(shown):
        rows.append(VerdictRow("", f"and {len(own) - len(shown)} more that passed"))
    return tuple(rows)


def _plain_row(verdict: Verdict, history: History) -> VerdictRow:
    seen = verdict.seen.removeprefix(f"{verdict.violates}: ")
    result = ("" if verdict.caveat or verdict.violates else verdict.sentence) or f"{verdict.name}: {seen}"
    result = with_short_digests(strip_error(result if verdict.explanation is None else verdict.explanation.headline))
    is_refused = verdict.name == TimelineCheck.name and verdict.state is FAIL and verdict.violations
    times = (verdict.violations[0].at if is_refused else verdict.certain_at, verdict.at, history.end)
    ended_at = None if verdict.passed else next(at for at in times if at is not None)
    return VerdictRow(str(verdict.state), verdict.name, result, ended_at=ended_at, has_caveat=bool(verdict.caveat))


def _expectation_row(verdict: Verdict, e: BoundExpectation, history: History) -> VerdictRow:
    judged: list[Period] = []
    deadlines = set() if verdict.deadline is None else {verdict.deadline}
    has_failed: dict[Gap, bool] = {}
    for part in e.parts():
        if part.missing:
            continue
        judge = judge_of(part)
        judged.append(judge.period(part, history))
        if part.within is not None and part.after is not None and not part.is_moment:
            deadlines.add(part.after + part.within[1])
        is_failure = verdict.state is FAIL and (not e.batches or judge.judge(part, history, history.end).state is FAIL)
        for gap in judge.gaps(part, history):
            has_failed[gap] = has_failed.get(gap, False) or (is_failure and gap.is_failure)
    gaps = [gap._replace(until=min(gap.until, history.end), is_failure=failed) for gap, failed in has_failed.items()]
    gaps.sort(key=lambda gap: (not gap.is_failure, gap.since - gap.until))
    row = _plain_row(verdict, history)._replace(subject=e.subject, property=e.property, names=e.names)
    row = row._replace(has_condition=bool(judged) and not isinstance(judge_of(e), EventCount))
    return row._replace(judged=tuple(judged), gaps=tuple(gaps[:MAX_GAPS]), deadlines=tuple(sorted(deadlines)))


def _check_row(verdict: Verdict, verdicts: Sequence[Verdict], history: History) -> VerdictRow:
    """Return the row of a check, or of the expectation that it fails, with the first violation of each property."""
    check = next((other for other in verdicts if other.name == check_of(verdict.violates)), verdict)
    first = {broken.property: broken.at for broken in reversed(check.broken)}
    gaps = sorted(Gap(at, at, name) for name, at in first.items())
    if verdict.violates not in ("", check.name):  # it names one property of the check
        gaps = [gap._replace(label="") for gap in gaps if gap.label == verdict.violates]
    services = tuple(dict.fromkeys(problem.service for problem in check.violations if problem.service))
    return _plain_row(verdict, history)._replace(judged=(Period(0, history.end),), gaps=tuple(gaps), names=services)
