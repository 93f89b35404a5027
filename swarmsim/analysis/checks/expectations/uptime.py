"""Judges `uptime`, a lower limit for a service or the leader. The period begins at `steady` unless `from` is set."""

from __future__ import annotations

from fractions import Fraction

from swarmsim.analysis.history import History, View
from swarmsim.analysis.history.leaderless import faults_behind
from swarmsim.analysis.history.step_function import FOREVER, joint_spans, subtract_periods
from swarmsim.analysis.history.uptime import LEADER, Uptime, format_uptime, uptime_of
from swarmsim.api.values import Micros
from swarmsim.text import count_of
from swarmsim.trace.events import PortBlocked
from ..verdict import FAIL, PASS, UNKNOWN, BoundExpectation, Explanation, format_length, format_seconds
from .answer import Answer, Property, empty_period
from .cause_texts import because_of
from .caveats import NOT_DESIRED, UNREACHABLE


class UptimeLimit(Property):
    def judge(self, e: BoundExpectation, history: History, end: Micros) -> Answer:
        uptime = _measure(e, history)
        if history.measured_until <= e.from_ <= end:
            return Answer(UNKNOWN, f"uptime is measured only until {format_seconds(history.measured_until)}")
        if uptime is None:
            reason = "it has no uptime: it is a job, or it desired no replica in that period"
            return empty_period(e, end) or Answer(UNKNOWN, reason)
        if uptime.down > _allowed(e, uptime):
            return Answer(FAIL, failed_at=uptime.period.until, variant="uptime")
        if e.until is not None and e.until > history.measured_until + 1:
            return Answer(UNKNOWN, f"uptime is measured only until {format_seconds(history.measured_until)}")
        if history.why_not_measured:
            return Answer(UNKNOWN, history.why_not_measured)
        is_tested = e.nothing_happens or uptime.down or history.entries.actions
        answer = Answer(PASS, f"{format_uptime(uptime.percent)}, {_describe(uptime)}", undisturbed=not is_tested)
        if e.subject == "service" and (caveat := _describe_uncounted(e, uptime, history)):
            return answer.with_caveat(NOT_DESIRED, caveat)
        if e.subject == "service" and (unreachable := _time_behind_blocked_ports(e, uptime, history)):
            return answer.with_caveat(UNREACHABLE, f"clients could not reach it for {format_length(unreachable)}")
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
    counts = history.replicas.of(e.names[0]).counts[View.AVAILABLE], history.services.by_name[e.names[0]].running
    without = sum(until - since for since, until, numbers in joint_spans(*uptime.period, *counts) if not all(numbers))
    if without <= _allowed(e, uptime):
        return ""
    return (
        f"it had no replica for another {format_length(without - uptime.down)}: it was starting, finished or turned off"
    )


def _time_behind_blocked_ports(e: BoundExpectation, uptime: Uptime, history: History) -> Micros:
    """Return the time unreachable if it exceeds the limit. Without a blocked port, gossip may have been skipped."""
    if not any(history.trace.of(PortBlocked)):
        return 0
    reachable = subtract_periods([uptime.period], history.unreachable[e.names[0]].down_periods)
    unreachable = uptime.period.length - sum(period.length for period in reachable)
    return unreachable if unreachable > _allowed(e, uptime) else 0


def _describe(uptime: Uptime) -> str:
    if not uptime.down:
        return f"never down in {format_length(uptime.period.length)}"
    times = count_of(len(uptime.down_periods), "outage")
    return f"down for {format_length(uptime.down)} of {format_length(uptime.period.length)}, in {times}"
