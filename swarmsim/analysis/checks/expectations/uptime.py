"""Judges `uptime`, a lower limit for a service, the leader or all entry points (docs/uptime.md#set-a-target).

The period begins at `steady` unless `from` is set. If nothing sets its end, the moment at which the run came to rest
must not decide the verdict. A subject that stays down then fails, and one that has recovered would meet any limit below
100% in a longer run, so it cannot fail. If its containers keep exiting, its uptime is not known.
"""

from collections.abc import Iterable, Iterator
from fractions import Fraction
from functools import partial

from swarmsim.analysis.history import History, View
from swarmsim.analysis.history.down_causes import unmet_needs
from swarmsim.analysis.history.downtime import MIN_UPTIME
from swarmsim.analysis.history.endings import finishes_with_code_0
from swarmsim.analysis.history.long_runs import services_by_downtime
from swarmsim.analysis.history.missing import shortfall
from swarmsim.analysis.history.paths import path_down, service_down
from swarmsim.analysis.history.reasons import Reason
from swarmsim.analysis.history.step_function import FOREVER, Period, joint_spans, merge_periods
from swarmsim.analysis.history.uptime import (
    LEADER,
    Subject,
    Uptime,
    down_periods,
    format_uptime,
    services_of,
    uptime_of,
)
from swarmsim.api.behaviour import all_dependencies
from swarmsim.api.values import UNITS, Micros
from swarmsim.text import count_of, format_rough, format_seconds, join_and
from swarmsim.trace.application import PathStep, RequestPath
from swarmsim.trace.events import RunEnded
from ..uptime_summary import describe_guesses, describe_longest, describe_lost_data, describe_with_stores, name_of
from ..verdict import FAIL, PASS, UNKNOWN, BoundExpectation, Explanation, State
from .answer import Answer, Gap, Property, empty_period
from .caveats import NOT_DESIRED, OTHER_SERVICE_DOWN, UNDECIDED, UNREACHABLE, UNSAFE_DATA

MAX_CAVEATS = 4
_ADD_AN_END = "add the period that the limit is for, such as `duration: 30d`"
_NO_FURTHER_TASK = (Reason.NOT_RESTARTED, Reason.NO_NODE, Reason.NO_ADDRESS, Reason.PENDING, Reason.NO_LEADER)


class UptimeLimit(Property):
    def judge(self, e: BoundExpectation, history: History, end: Micros) -> Answer:
        if history.measured_until <= e.from_ <= end:
            return Answer(UNKNOWN, f"uptime is measured only until {format_seconds(history.measured_until)}")
        limit = _Limit(e, history)
        if not limit.subjects:
            reason = "it has no uptime: it is a job, or it desired no replica in that period"
            return empty_period(e, end) or Answer(UNKNOWN, reason)
        if failed := limit.failed():
            culprit = failed[0] if isinstance(failed[0], str) else failed[0].service
            return Answer(
                FAIL, failed_at=min(end, limit.measure(failed[0]).period.until), variant="uptime", culprit=culprit
            )
        if e.until is not None and e.until > history.measured_until + 1:
            return Answer(UNKNOWN, f"uptime is measured only until {format_seconds(history.measured_until)}")
        if reason := history.why_not_measured or next(limit.doubts(), ""):
            return Answer(UNKNOWN, reason)
        worst = limit.subjects[0]
        is_tested = e.nothing_happens or limit.measure(worst).down or history.entries.actions
        name = "the leader" if worst == LEADER else name_of(worst)
        sentence = f"{name} had an uptime of {format_uptime(limit.measure(worst).percent)} (limit {e.expected})"
        answer = Answer(PASS, limit.describe(worst), undisturbed=not is_tested, sentence=sentence)
        if caveats := dict(limit.caveats()):
            kind = min(caveats.values(), key=lambda kind: kind == UNDECIDED)
            return answer.with_caveat(kind, "; ".join(list(caveats)[:MAX_CAVEATS]))
        return answer

    def explain(self, e: BoundExpectation, answer: Answer, history: History) -> Explanation:
        limit = _Limit(e, history)
        subject, *others = limit.failed()
        uptime = limit.measure(subject)
        outcome, allowance = f"had {format_uptime(uptime.percent)}", format_rough(limit.allowed(uptime))
        facts = [f"It was {_describe(uptime)}; the limit allows {allowance}."]
        if e.until is None and uptime.ends_down:
            outcome, facts = "stays down", ["The run has no `duration`, so this outage counts as endless."]
        remarks = [f"The limit is also missed by {join_and(list(map(name_of, others)))}."] if others else []
        if lost := limit.lost_data():
            remarks.append(f"In addition, {lost}.")
        name = "the leader" if subject == LEADER else name_of(subject)
        headline = f"expected {name} to have an uptime of {e.expected}, but it {outcome}"
        causes = describe_longest(history, subject, uptime, e.until is None)
        return Explanation(headline, tuple(facts), tuple(causes), remarks=tuple(remarks))

    def gaps(self, e: BoundExpectation, history: History) -> list[Gap]:
        limit = _Limit(e, history)
        down = [period for worst in limit.subjects[:1] for period in limit.measure(worst).down_periods]
        return [Gap(*period, f"down for {format_rough(period.length)}") for period in down]


class _Limit:
    """One expectation in one run. `subjects` has those that it covers and that have an uptime, worst first."""

    def __init__(self, e: BoundExpectation, history: History) -> None:
        self._e, self._history = e, history
        self._uptime_of = partial(uptime_of, history, since=e.from_, until=FOREVER if e.until is None else e.until)
        self._share_down = 1 - Fraction(str(e.expected).removesuffix("%")) / 100
        subjects: list[Subject] = [LEADER]
        if e.subject == "service":
            subjects = [*(e.names or history.application.entry_points or services_by_downtime(history))]
        self.subjects = sorted(filter(self._uptime_of, subjects), key=lambda subject: self.measure(subject).percent)

    def measure(self, subject: Subject) -> Uptime:
        uptime = self._uptime_of(subject)
        assert uptime is not None, f"{subject} has no uptime"
        return uptime

    def allowed(self, uptime: Uptime) -> Micros:
        """Return the most time down that the limit allows, in the whole period even if the run ended earlier."""
        return int(((self._e.until or uptime.period.until) - uptime.period.since) * self._share_down)

    def failed(self) -> list[Subject]:
        return [subject for subject in self.subjects if self._state(_certain_part(self._history, subject)) is FAIL]

    def _state(self, subject: Subject, uptime: Uptime | None = None) -> State:
        uptime = uptime or self.measure(subject)
        is_met = uptime.down <= self.allowed(uptime)
        if self._e.until is not None or self._share_down == 1:
            return PASS if is_met else FAIL
        if not is_met and self._share_down == 0:
            return FAIL
        if _may_change(self._history, subject):
            return UNKNOWN
        if uptime.ends_down:
            last = down_periods(self._history, subject)[-1:]
            awaits_route = any(uptime.period.until < period.until < FOREVER for period in last)
            was_stopped = any(ended.event.why == "duration" for ended in self._history.trace.of(RunEnded))
            return UNKNOWN if awaits_route or was_stopped else FAIL
        return PASS if is_met else UNKNOWN

    def describe(self, subject: Subject) -> str:
        uptime = self.measure(subject)
        text = f"{format_uptime(uptime.percent)}, {_describe(uptime)}"
        return text if self._e.names else f"{name_of(subject)} had {text}"

    def doubts(self) -> Iterator[str]:
        """Yield the reasons why the limit, which no subject has failed, is not known to be met."""
        for subject in self.subjects:
            if isinstance(subject, RequestPath):
                yield from _why_not_measurable(self._history, subject)
        for subject in (subject for subject in self.subjects if self._state(subject) is not PASS):
            if guesses := self._decisive_guesses(subject):
                yield f"{self.describe(subject)}, but only {guesses}"
            else:
                yield f"{self.describe(subject)}, but that depends on when the run ended; {_ADD_AN_END}"

    def _decisive_guesses(self, subject: Subject) -> str:
        """Describe the guessed dependencies if one of them was down, and the limit is met without them."""
        if isinstance(subject, RequestPath) and self._state(subject.without_guesses()) is PASS:
            return describe_guesses(self._history, [subject])
        return ""

    def caveats(self) -> Iterator[tuple[str, str]]:
        """Yield the text and the kind of each fact that the PASS leaves out."""
        if unsafe := self._unsafe_data():
            yield unsafe, UNSAFE_DATA
        for subject in (subject for subject in self.subjects if subject != LEADER):
            for kind, text, state in self._stricter_measures(subject):
                if state is not PASS:
                    yield text, kind if state is FAIL else UNDECIDED

    def _stricter_measures(self, subject: Subject) -> Iterator[tuple[str, str, State]]:
        """Count more of the time as down. Yield the kind of caveat, its text, and the verdict with that measure."""
        history, own = self._history, self.measure(subject)
        name = "it" if self._e.names else name_of(subject)
        steps = subject.steps if isinstance(subject, RequestPath) else (PathStep((subject,)),)
        idle = path_down(steps, partial(_without_replica, history, own.period))
        uptime = Uptime(own.period, tuple(merge_periods([*idle, *own.down_periods])))
        text = f"{name} had no replica for another {format_rough(uptime.down - own.down)}"
        yield NOT_DESIRED, f"{text}: it was starting, finished or turned off", self._state(subject, uptime)
        if isinstance(subject, RequestPath):
            path = history.application.with_unnamed_stores(subject)
            text = f"{name} had {describe_with_stores(history, self.measure(path))}, which only `needs` can settle"
            yield OTHER_SERVICE_DOWN, text, self._state(path)
        elif subject in history.application.paths:
            yield from self._measures_of_clients(name, history.application.paths[subject])

    def _measures_of_clients(self, name: str, path: RequestPath) -> Iterator[tuple[str, str, State]]:
        history = self._history
        answering = path._replace(needs_routes=False)
        uptime, state = self.measure(answering), self._state(answering)
        others = [other for other in path.services if other != path.service and service_down(history, other, False)]
        text = f"counting the time without {join_and(others) or 'a quorum'}, {name} had {format_uptime(uptime.percent)}"
        if guesses := self._decisive_guesses(answering):
            text = f"{name} had {format_uptime(uptime.percent)} {guesses}"
        if uptime.down:
            yield OTHER_SERVICE_DOWN, text, state
        if state is not FAIL and (unreachable := self.measure(path).down) > uptime.down:
            yield UNREACHABLE, f"clients could not reach {name} for {format_rough(unreachable)}", self._state(path)

    def lost_data(self) -> str:
        services = self._concerned(self._history.application.starts_without_data)
        lost = describe_lost_data(self._history, services, Period(self._e.from_, self._e.until or FOREVER))
        return lost or self._unsafe_data()

    def _unsafe_data(self) -> str:
        unsafe = self._history.application.unsafe_data
        return "; ".join(unsafe[name] for name in self._concerned(unsafe))

    def _concerned(self, services: Iterable[str]) -> list[str]:
        """Return those of the services that the expectation's subject depends on."""
        if not self._e.names:
            return list(services)
        needed = services_of(self._history.application.paths.get(name_of(self.subjects[0]), self.subjects[0]))
        return [name for name in services if name in needed]


def _certain_part(history: History, subject: Subject) -> Subject:
    """Leave out the dependencies that are guessed, or that only some of the stack files have."""
    if not isinstance(subject, RequestPath):
        return subject
    path, changing = subject.without_guesses(), history.application.changing_needs.get(subject.service, ())
    return path._replace(steps=tuple(step for step in path.steps if set(step.services).isdisjoint(changing)))


def _why_not_measurable(history: History, path: RequestPath) -> Iterator[str]:
    """Yield the reasons why clients may have been without an answer for longer than the path's uptime says."""
    for name in history.application.changing_needs.get(path.service, ()):
        if name in history.downtime and service_down(history, name, name in path.over_routes):
            yield f"{name} was down, and {path.name} needs it in only some of the stack files"


def _without_replica(history: History, period: Period, name: str) -> list[Period]:
    """Return the times without a replica, including those that are no outage."""
    if name not in history.services.by_name:
        return [period]
    counts = history.replicas.of(name).counts[View.AVAILABLE], history.services.by_name[name].running
    return [Period(since, until) for since, until, numbers in joint_spans(*period, *counts) if not all(numbers)]


def _may_change(history: History, subject: Subject) -> bool:
    """Return whether the subject may yet go down or come back after the end of the run, without a further entry."""
    if any(action.ended_at is None and getattr(action.event, "duration", None) for action in history.entries.actions):
        return True  # the run was stopped before a repair
    needs = history.derived(unmet_needs)
    names = {name for own in services_of(subject) for name in (own, *all_dependencies(needs, own))}
    return any(_keeps_restarting(history, name) for name in names if name in history.downtime)


def _keeps_restarting(history: History, name: str) -> bool:
    """Return whether the service has containers ahead that serve for a second or more, and then may exit."""
    spec, missing = history.services.by_name[name].event, shortfall(history, name, history.end)
    reasons = {group.status.reason for group in missing.groups} if missing else set()
    if spec is None or (missing and not missing.available and reasons.issubset(_NO_FURTHER_TASK)):
        return False
    if spec.ends_alone:
        crashes = history.crash_loops.final_version_crashes(name) or not finishes_with_code_0(spec)
        return crashes and spec.run_time >= MIN_UPTIME
    if not history.downtime[name].ends_down:
        return any(loop.until == FOREVER for loop in history.crash_loops.of(name))
    return Reason.RESTART_DELAY in reasons


def _describe(uptime: Uptime) -> str:
    if not uptime.down:
        return f"never down in {_length(uptime)}"
    times = count_of(len(uptime.down_periods), "outage")
    return f"down for {format_rough(uptime.down)} of {_length(uptime)}, in {times}"


def _length(uptime: Uptime) -> str:
    """Round the measured period, so that a year that is measured from `steady` still reads as 365 d."""
    length, minute = uptime.period.length, UNITS["m"]
    return format_rough(length if length < UNITS["h"] else round(length / minute) * minute)
