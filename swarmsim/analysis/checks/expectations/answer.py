"""Defines the interface between `expectations.evaluate` and the judges in `properties.JUDGES`."""

from __future__ import annotations

from abc import ABC, abstractmethod
from typing import NamedTuple

from swarmsim.analysis.history import History
from swarmsim.analysis.history.services import ServiceHistory
from swarmsim.analysis.history.step_function import Period
from swarmsim.api.values import Micros
from ..verdict import UNKNOWN, BoundExpectation, Counts, State, format_seconds


class Answer(NamedTuple):
    """The result of judging one expectation."""

    state: State
    seen: str  # a description of what was observed, as the report prints it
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
    #: For FAIL: the recoveries that missed their deadlines, in order, each with its service or "" for the leader.
    late: tuple[tuple[str, Period], ...] = ()

    def with_caveat(self, kind: str, text: str) -> Answer:
        return self._replace(seen=f"{self.seen}, but {text}", caveat=text, caveat_kind=kind)


class Property(ABC):
    """A property of a service, a node or the leader that an expectation can test."""

    @abstractmethod
    def judge(self, e: BoundExpectation, history: History, end: Micros) -> Answer:
        """Judge the expectation for a run that ended at `end`."""


def service_in(e: BoundExpectation, history: History) -> ServiceHistory:
    """Return the expectation's service, or an empty one if it was never created."""
    return history.services.by_name.get(e.names[0]) or ServiceHistory(e.names[0])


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
