"""What is not in order though nothing has happened for long: the next command may mend it, and hide it.

A message that was lost is often made good by the one after it, and who sleeps in error is woken by whatever happens.
So it is looked before the last command of a run, which comes long after all else, and once more at the end.
"""

from __future__ import annotations

from collections.abc import Iterator

from ..api.states import NodeState
from ..api.values import Micros
from ..checks import ConvergenceWatch
from ..trace.events import (
    BecameCandidate,
    EntriesApplied,
    FaultEnded,
    FaultStarted,
    LeadershipGained,
    NewClusterForced,
    NodeRegistered,
    ServiceChanged,
    SnapshotInstalled,
    StepAnswered,
    StepSent,
    TaskChanged,
)
from .conduct import HELD_UP, HOLD_UP
from .result import Result

#: So long after the last disturbance all shall be in order.
REST: Micros = 60_000_000
#: What shows that packets were held up for longer than a fault lasted.
LATE = (BecameCandidate, LeadershipGained, NodeRegistered)
#: What *convergence* says of a job that takes long.
AT_WORK = "its task is RUNNING"
#: A follower hears with the next heartbeat what is committed: so old a write must be everywhere.
SPREAD: Micros = 5_000_000


def rested_until(result: Result) -> Micros | None:
    """When the last command came, if nothing had happened for long, and no new cluster has begun."""
    steps = [r for r in result.trace.of(StepSent) if r.event.entry]
    if not steps or any(result.trace.of(NewClusterForced)):
        return None
    happened = result.trace.of(FaultStarted, FaultEnded, StepSent, StepAnswered, *LATE)
    before = max((r.at for r in happened if r.seq < steps[-1].seq), default=0)
    if any(r.event.kind in HOLD_UP and steps[-1].at < r.at + HELD_UP for r in result.trace.of(FaultEnded)):
        return None
    return steps[-1].at if steps[-1].at - before >= REST else None


def unrest(result: Result, at: Micros) -> Iterator[str]:
    """What was not as it should be at that moment, as the checks see it."""
    watch = ConvergenceWatch()
    for recorded in result.trace:
        if recorded.at >= at:
            break
        watch.feed(recorded)
    reasons = watch.reasons()
    busy = {r.event.service for r in result.trace.of(TaskChanged) if at - REST < r.at < at}
    again = {r.event.service for r in result.trace.of(ServiceChanged) if at - REST < r.at < at}  # its update began anew
    rolling = tuple(name + end for name in busy if watch.services[name].updating or name in again for end in ".:")
    for text in (text for text in reasons if not text.startswith(rolling)):
        service = text.partition(": ")[0]
        if not text.endswith(AT_WORK) and not any(
            other.startswith(f"{service}.") for other in reasons
        ):  # else its slots say why
            yield text
    now = result.cluster.store().nodes
    for node in watch.nodes.values():
        if node.state is not NodeState.READY and node.id in now and now[node.id].status.state is NodeState.READY:
            yield f"{node.node} was {node.state.name}, and came back only when something else happened"


def behind(result: Result, at: Micros) -> Iterator[tuple[str, str]]:
    """Who has not applied at that moment what others had long before, and what to say of it."""
    applied: dict[str, int] = {}
    old = 0
    for recorded in result.trace.of(EntriesApplied, SnapshotInstalled, NewClusterForced):
        e = recorded.event
        if recorded.at >= at:
            break
        if type(e) is NewClusterForced:
            old = 0  # the log goes on from what this manager had
            continue
        applied[e.node] = e.index if type(e) is SnapshotInstalled else e.first + len(e.terms) - 1
        if recorded.at < at - SPREAD:
            old = max(old, applied[e.node])
    for name, index in applied.items():
        if index < old:
            yield name, f"{name} has applied {index}, and {old} was committed long ago"


__all__ = ["behind", "rested_until", "unrest"]
