"""Defines the interface between `evaluation.evaluate` and the judges in `properties.JUDGES`."""

from abc import ABC, abstractmethod
from typing import NamedTuple

from swarmsim.analysis.history import History, View
from swarmsim.analysis.history.node_views import SUSPECT, Question
from swarmsim.analysis.history.nodes import NodeHistory
from swarmsim.analysis.history.services import ServiceHistory
from swarmsim.analysis.history.step_function import Period
from swarmsim.api.values import Micros
from swarmsim.scenario.language.properties import PROPERTIES
from swarmsim.text import format_run_time, format_seconds
from swarmsim.trace.recorder import Recorded
from ..related import Disturbance
from ..verdict import UNKNOWN, BoundExpectation, Counts, Explanation, State, format_counts
from .recoveries import RecoveryPeriod


class Answer(NamedTuple):
    """The result of judging one expectation."""

    state: State
    seen: str = ""  # for PASS and UNKNOWN: what was observed. A FAIL is worded by `Property.explain`
    failed_at: Micros = 0  # for FAIL: the time from which the failure was certain
    variant: str = ""  # for FAIL: distinguishes different failures of one expectation when a scenario is minimized
    undisturbed: bool = False  # for PASS: nothing happened that could have made the expectation fail
    deadline: Micros | None = None  # the time limit that was missed, or that a recovery met
    caveat: str = ""  # for PASS: what it leaves out, such as unreachable replicas or a leader that cannot commit
    caveat_kind: str = ""  # see `caveats`
    culprit: str = ""  # for FAIL: the service or node that failed, if the expectation covers several
    decision: int = 0  # for FAIL: the seq of the `TaskPlaced` that explains a wrong count in a place
    lacks_replicas: bool = False  # for FAIL: it failed for an outage that lasts until the end of the run
    other_culprits: tuple[str, ...] = ()  # for FAIL: the further nodes that failed
    late: tuple[RecoveryPeriod, ...] = ()  # for FAIL: the recoveries that missed their deadlines, in order
    too_soon_at: Micros | None = None  # for FAIL: when the condition became true, if that was before its range
    later_entries: tuple[Disturbance, ...] = ()  # for PASS: those that may hide a failure; see `hidden_effects`
    hidden_from: Micros | None = None  # for UNKNOWN: it fails if no entry begins from this time on
    sentence: str = ""  # for PASS: the measure and the limit
    exceeded_at: Micros | None = None  # for the FAIL of a count of events: when it became too high
    met_at: Micros | None = None  # for a PASS of a deadline: when the condition became true, unless it was already
    counted: tuple[Recorded, ...] = ()  # for a count of the trace's events

    def with_caveat(self, kind: str, text: str) -> Answer:
        return self._replace(seen=f"{self.seen}, but {text}", caveat=text, caveat_kind=kind)


class Gap(NamedTuple):
    """A period in which an expectation's condition did not hold, or the moment of an event that it counts."""

    since: Micros
    until: Micros
    label: str = ""  # the value and the length, such as `2 for 105.0 s`
    is_failure: bool = True  # from a judge: False if it cannot be the reason for a FAIL


class Property(ABC):
    """A property of a service, a node or the leader that an expectation can test."""

    @abstractmethod
    def judge(self, e: BoundExpectation, history: History, end: Micros) -> Answer:
        """Judge the expectation for a run that ended at `end`."""

    @abstractmethod
    def explain(self, e: BoundExpectation, answer: Answer, history: History) -> Explanation:
        """Explain an `answer` of FAIL. Import the modules of texts in this method, since passing runs need none."""

    @abstractmethod
    def gaps(self, e: BoundExpectation, history: History) -> list[Gap]:
        """Return the judged times at which the condition did not hold, for the expectation's row in a figure."""

    def period(self, e: BoundExpectation, history: History) -> Period:
        """Return the period that is judged. It has no length if only one moment counts."""
        return Period(e.from_, max(e.from_, history.end if e.until is None else e.until))


def service_in(e: BoundExpectation, history: History) -> ServiceHistory:
    """Return the expectation's service, or an empty one if it was never created."""
    return history.services.by_name.get(e.names[0]) or ServiceHistory(e.names[0])


def nodes_in(e: BoundExpectation, history: History) -> dict[str, NodeHistory]:
    """Return the expectation's nodes. A node that is not in the trace has no containers and no state."""
    return {name: history.nodes.by_name.get(name) or NodeHistory(name) for name in e.names}


def question_of(e: BoundExpectation) -> Question:
    return Question(e.seen_by, e.expected == SUSPECT)


def outage_view(e: BoundExpectation) -> View:
    """Return the view whose outages explain why a service has too few containers."""
    return View.REACHABLE if e.property == "serving" else View.AVAILABLE


def counts_of(e: BoundExpectation) -> Counts:
    """Return the range of numbers that the expectation allows."""
    assert isinstance(e.expected, tuple), f"`{e.text}` expects {e.expected!r}, which is not a range of numbers"
    return e.expected


def empty_period(e: BoundExpectation, end: Micros) -> Answer | None:
    """Return UNKNOWN if the run contains no instant between `from` and `until`."""
    if e.from_ > end:
        return Answer(UNKNOWN, f"the run ended at {format_seconds(end)}, before {format_seconds(e.from_)}")
    if e.until is not None and e.until <= e.from_:
        return Answer(UNKNOWN, f"the period from {format_seconds(e.from_)} to {format_seconds(e.until)} is empty")
    return None


def describe_start(e: BoundExpectation, history: History) -> str:
    """Say from when a duration is counted, unless that is the timeline's first entry, as a reader would assume."""
    first = next((action.at for action in history.entries.actions if action.label), 0)
    return "" if e.after is None or e.after == first else f", counted from {format_seconds(e.after)}"


def describe_wanted(e: BoundExpectation, measured: Counts | None = None) -> str:
    """Return the allowed or the `measured` numbers with the property's noun, such as `at least 3 serving tasks`."""
    counts = format_counts(measured or counts_of(e))
    noun = PROPERTIES[e.subject][e.property].noun
    assert noun, f"the row of `{e.property}` in `PROPERTIES` has no noun"
    template = noun if "{s}" in noun else noun + "{s}"
    return f"{counts} {template.format(state=e.state.lower(), s='' if counts.split()[-1] == '1' else 's')}"


def describe_timing(e: BoundExpectation) -> str:
    if e.is_moment:
        return f"at {format_seconds(e.after or 0)}"
    if e.within is not None:
        low, high = map(format_run_time, e.within)
        return f"within {low} to {high}" if e.within[0] else f"within {high}"
    if e.at_end:
        return "at the end"
    if e.until is not None:
        return f"from {format_seconds(e.from_)} to {format_seconds(e.until)}"
    return f"from {format_seconds(e.from_)} on" if e.from_ else "throughout"
