"""The page of a run of a programming lab, which was stopped at a failure."""

from __future__ import annotations

from collections.abc import Sequence

from ..checks.verdict import FAIL, Broken, Verdict
from ..history import History
from ..trace.recorder import Trace
from .data import Plain, run_data
from .html import Page, _written


def page_of_failure(trace: Trace, rule: str, seen: str, remarks: Sequence[str], picture: Plain) -> Page:
    """It opens at the trace's last event, which is the failure."""
    history, last = History(trace), trace.events[-1]
    broken = Broken(last.at, last.seq, rule, seen)
    verdicts = [Verdict(rule, FAIL, broken.said(rule), broken=(broken,))]
    data = run_data(history, verdicts) | {"picture": picture | {"failed": True, "mistake": f"The mistake: {seen}."}}
    return _written(data, history, rule, [FAIL], verdicts, remarks, {})
