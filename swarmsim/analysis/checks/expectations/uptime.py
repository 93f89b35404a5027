"""Judges `uptime`, a lower limit for a service or the leader. The period begins at `steady` unless `from` is set."""

from __future__ import annotations

from fractions import Fraction

from swarmsim.analysis.history import History, View
from swarmsim.analysis.history.leaderless import faults_behind
from swarmsim.analysis.history.step_function import FOREVER
from swarmsim.analysis.history.uptime import LEADER, Uptime, format_uptime, uptime_of
from swarmsim.api.values import Micros
from swarmsim.text import count_of
from ..verdict import FAIL, PASS, UNKNOWN, BoundExpectation, Explanation, format_length, format_seconds
from .answer import Answer, Property, empty_period
from .cause_texts import because_of
from .caveats import NOT_DESIRED


class UptimeLimit(Property):
    def judge(self, e: BoundExpectation, history: History, end: Micros) -> Answer:
        uptime = _measure(e, history)
        if uptime is None:
            reason = "it has no uptime: it is a job, or it desired no replica in that period"
            return empty_period(e, history.measured_until - 1) or Answer(UNKNOWN, reason)
        if uptime.down > _allowed(e, uptime):
            return Answer(FAIL, failed_at=uptime.period.until, variant="uptime")
        if e.until is not None and e.until > end + 1:
            return Answer(UNKNOWN, f"the run ended at {format_seconds(end)}, before {format_seconds(e.until)}")
        if history.why_not_measured:
            return Answer(UNKNOWN, history.why_not_measured)
        is_tested = e.nothing_happens or uptime.down or history.entries.actions
        answer = Answer(PASS, f"{format_uptime(uptime.percent)}, {_describe(uptime)}", undisturbed=not is_tested)
        if e.subject == "service" and (caveat := _describe_uncounted(e, uptime, history)):
            return answer.with_caveat(NOT_DESIRED, caveat)
        return answer

    def explain(self, e: BoundExpectation, answer: Answer, history: History) -> Explanation:
        from .state_texts import explain_shortfall

        uptime = _measure(e, history)
        assert uptime is not None, f"`{e.text}` failed without a measure"
        longest = max(uptime.down_periods, key=lambda period: period.length)
        worst = f"The longest outage began at {format_seconds(longest.since)}, and took {format_length(longest.length)}"
        if e.subject == "leader":
            name, causes = "the leader", [f"{worst}{because_of(faults_behind(history, [longest]))}."]
        else:
            name = e.names[0]
            causes = [f"{worst}.", *explain_shortfall(history, name, longest.until - 1, View.AVAILABLE)]
        headline = f"expected {name} to have an uptime of {e.expected}, but it had {format_uptime(uptime.percent)}"
        fact = f"It was {_describe(uptime)}; the limit allows {format_length(_allowed(e, uptime))}."
        return Explanation(headline, (fact,), tuple(causes))


def _measure(e: BoundExpectation, history: History) -> Uptime | None:
    name = LEADER if e.subject == "leader" else e.names[0]
    return uptime_of(history, name, e.from_, FOREVER if e.until is None else e.until)


def _allowed(e: BoundExpectation, uptime: Uptime) -> Micros:
    """Return the most time down that the limit allows, in the whole period even if the run ended earlier."""
    length = (e.until or uptime.period.until) - uptime.period.since
    return int(length * (1 - Fraction(str(e.expected).removesuffix("%")) / 100))


def _describe_uncounted(e: BoundExpectation, uptime: Uptime, history: History) -> str:
    """Name the time without a replica that is no outage, if the limit would not allow it."""
    spans = history.replicas.of(e.names[0]).counts[View.AVAILABLE].spans(*uptime.period)
    without = sum(until - since for since, until, available in spans if not available)
    if without <= _allowed(e, uptime):
        return ""
    return f"it had no replica for another {format_length(without - uptime.down)}, while it was starting or turned off"


def _describe(uptime: Uptime) -> str:
    if not uptime.down:
        return f"never down in {format_length(uptime.period.length)}"
    times = count_of(len(uptime.down_periods), "outage")
    return f"down for {format_length(uptime.down)} of {format_length(uptime.period.length)}, in {times}"
