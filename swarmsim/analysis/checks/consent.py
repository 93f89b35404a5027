"""Decides which bad last state of a service an expectation accepts. Checks, warnings and advice all ask here.

An expectation accepts nothing, unless it is about the whole service and names the state in which that service ends.
"""

from __future__ import annotations

from collections.abc import Iterable
from enum import Enum, auto

from swarmsim.api.states import UPDATE_PAUSED
from ..history import History
from ..history.endings import work_at_end
from ..history.services import ServiceHistory
from .verdict import BoundExpectation


class LastState(Enum):
    PAUSED = auto()  # its update or rollback
    SHORT = auto()  # of replicas, or of a job's completions
    PENDING = auto()  # some of its tasks


def services_accepted(history: History, expectations: Iterable[BoundExpectation], *states: LastState) -> set[str]:
    """Return the services that end in one of these states, and have an expectation that accepts it."""
    return {e.names[0] for e in expectations if accepted_state(e, history) in states}


def accepted_state(e: BoundExpectation, history: History) -> LastState | None:
    service = history.services.by_name.get(e.names[0]) if e.subject == "service" and e.names else None
    if service is None or e.missing or e.nodes is not None or e.per:
        return None
    if e.property == "update":
        return LastState.PAUSED if _is_about_last_pause(e, service) else None
    if e.until is not None or not e.must_last or e.is_moment:
        return None
    if e.property == "pending" and e.expected[0] > 0:
        return LastState.PENDING
    if e.property in (("completed",) if service.is_job else ("running", "serving")):
        work, (low, high) = work_at_end(history, service.name), e.expected
        # An upper limit alone, such as `..2`, says nothing about too few.
        if work.is_short and low <= work.done and (low > 0 or high in (0, None)):
            return LastState.SHORT
    return None


def _is_about_last_pause(e: BoundExpectation, service: ServiceHistory) -> bool:
    """Return whether the update ends paused, and that pause is the first one in the expectation's period."""
    if e.expected not in ("paused", "rollback_paused") or service.update.now not in UPDATE_PAUSED:
        return False
    if e.at_end:
        return True
    e = e.parts()[-1]
    start = e.from_ if e.after is None else e.after
    deadline = e.until if e.within is None else start + e.within[1]
    changes = zip(service.update.times, service.update.values, strict=True)
    *earlier, last = (at for at, state in changes if state in UPDATE_PAUSED)
    return all(at < start for at in earlier) and (deadline is None or last <= deadline)
