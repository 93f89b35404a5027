"""Decides which bad last state of a service an expectation accepts. Checks and advice all ask here.

An expectation accepts nothing, unless it is about the whole service and names the state in which that service ends.
"""

from collections.abc import Iterable, Sequence
from enum import Enum, auto

from swarmsim.api.findings import Cause
from swarmsim.api.states import UPDATE_PAUSED
from ..history import History
from ..history.endings import work_at_end
from ..history.services import ServiceHistory
from ..history.step_function import FOREVER
from .harms import Harm, HarmKind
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
    if not lasts_to_the_end(e):
        return None
    if e.property == "pending" and e.expected[0] > 0:
        return LastState.PENDING
    if e.property in (("completed",) if service.is_job else ("running", "serving")):
        work = work_at_end(history, service.name)
        if work.is_short and _allows(e, work.done):
            return LastState.SHORT
    return None


def accepts_harm(expectations: Sequence[BoundExpectation], harm: Harm, history: History) -> bool:
    """Return whether an expectation limits this harm, so that its own verdict decides."""
    own = [e for e in expectations if e.names == (harm.service,) and not (e.missing or e.nodes is not None or e.per)]
    if harm.kind is HarmKind.NO_DATA:
        return any(e.property == "starts_without_data" and e.from_ <= harm.at < (e.until or FOREVER) for e in own)
    if harm.kind.is_about_data:
        return False
    if any(e.waived and (e.waived_for is None or harm.service in (*e.waived_for, "")) for e in expectations):
        return True
    if harm.kind is HarmKind.NODE:
        return any(
            e.subject == "node" and harm.other in e.names and e.property == "state" and lasts_to_the_end(e)
            for e in expectations
        )
    if harm.kind is HarmKind.BROKEN_CALL:
        own += [e for e in expectations if e.names == (harm.other,) and e.property == "lost"]
    if harm.kind in (HarmKind.UNREACHABLE, HarmKind.BROKEN_CALL):
        properties: tuple[str, ...] = ("serving",)
        if any(e.property == "lost" and e.until is None and e.expected[1] is None for e in own):
            return True
    else:
        waits = (LastState.PENDING,) if Cause.NO_RECOVERY in harm.causes else ()
        if harm.service in services_accepted(history, own, LastState.PAUSED, *waits):
            return True
        properties = ("completed",) if harm.kind is HarmKind.COMPLETIONS else ("running", "serving")
    return any(e.property in properties and lasts_to_the_end(e) and _allows(e, harm.lowest) for e in own)


def accepts_stop(expectations: Sequence[BoundExpectation], kind: str, name: str) -> bool:
    """Return whether an expectation lets this service end without replicas, or this node end drained."""
    own = [e for e in expectations if e.subject == kind and name in e.names and lasts_to_the_end(e)]
    if kind == "node":
        return any(e.property == "availability" and e.expected == "drain" for e in own)
    counts = (e for e in own if e.nodes is None and not e.per and e.property in ("running", "serving"))
    return any(_allows(e, 0) for e in counts)


def lasts_to_the_end(e: BoundExpectation) -> bool:
    return e.until is None and e.must_last and not e.is_moment


def _allows(e: BoundExpectation, count: int) -> bool:
    """An upper limit alone, such as `..2`, says nothing about too few."""
    low, high = e.expected
    return bool(low <= count and (low > 0 or high in (0, None)))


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
