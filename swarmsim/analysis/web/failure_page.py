"""Builds the HTML report for a run of a programming lab."""

from __future__ import annotations

from collections.abc import Sequence

from swarmsim.api.values import Micros
from swarmsim.trace.events import RunEnded
from swarmsim.trace.recorder import Trace
from ..checks.verdict import FAIL, PASS, Broken, Verdict
from ..history import History
from .data import Json, run_data
from .html import Page, render_report


def page_of_failure(trace: Trace, rule: str, observation: str, remarks: Sequence[str], picture: Json) -> Page:
    """Return a page that opens at the failure, which is the last event of the trace."""
    history, last = History(trace), trace.events[-1]
    violation = Broken(last.at, last.seq, rule, observation)
    verdicts = [Verdict(rule, FAIL, violation.describe(rule), broken=(violation,))]
    failure = {"failed": True, "mistake": f"The mistake: {observation}."}
    data = run_data(history, verdicts) | {"picture": picture | failure}
    return render_report(data, history, rule, [FAIL], verdicts, remarks, {})


def page_of_pass(trace: Trace, now: Micros, remarks: Sequence[str], picture: Json) -> Page:
    """End the trace of a run that broke no rule, and return its page."""
    trace.record(RunEnded("no rule was broken"), now, 0)
    history = History(trace)
    data = run_data(history, []) | {"picture": picture}
    return render_report(data, history, "This run broke no rule", [PASS], [], remarks, {})
