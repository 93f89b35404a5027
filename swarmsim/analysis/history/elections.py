"""Finds the candidacies that were started by an election timeout, and what each server was waiting for.

The trace links a candidacy directly to the event that silenced the leader. A server does not see that event, only the
absence of heartbeats. Candidacies started by a `campaign` step, a leadership transfer or a successful pre-vote are not
timeouts. If the trace is ambiguous, no timeout is reported.
"""

from collections.abc import Iterator
from itertools import zip_longest
from typing import Any, NamedTuple

from swarmsim.api.grouping import group_by
from swarmsim.api.values import Micros
from swarmsim.trace import events as ev
from swarmsim.trace.recorder import Recorded, Trace
from .members import read_membership

#: Events that can only cause a candidacy through an expired timer.
_TIMEOUT_CAUSES = (
    ev.HostCrashed,
    ev.MessageDropped,
    ev.FaultStarted,
    ev.ProcessPanicked,
    ev.ManagerStopped,
    ev.NodeStopped,
    ev.NodeLeft,
    ev.BecameCandidate,
    ev.BecamePreCandidate,
    ev.BecameFollower,
    ev.BecameLeader,
    ev.RaftRestarted,
)
_ROLE_EVENTS = (ev.BecameCandidate, ev.BecamePreCandidate, ev.BecameFollower, ev.BecameLeader, ev.RaftRestarted)


class Timeout(NamedTuple):
    """An election timeout that expired."""

    node: str
    leader: str = ""  # the leader that the server followed, if it knew one
    silent: Micros = 0  # a lower bound for the time without a heartbeat, or 0 if unknown
    failed_term: int = 0  # the term of the server's own election that produced no leader


def read_timeouts(trace: Trace) -> dict[int, Timeout]:
    """Return the timeouts, by the seq of the candidacy that each one started."""
    timeouts: dict[int, Timeout] = {}
    previous: dict[str, Any] = {}  # server -> the event that gave it its role
    campaigning: set[str] = set()  # targets of a `campaign` step; a slow disk can delay their candidacy
    membership = read_membership(trace)
    for recorded in trace.of(ev.SwarmReady, ev.StepSent, *_ROLE_EVENTS):
        e = recorded.event
        if type(e) is ev.SwarmReady:
            previous = {name: ev.BecameFollower(name, 0, e.leader) for name in e.managers if name != e.leader}
            continue
        if type(e) is ev.StepSent:
            campaigning.update(e.nodes if e.verb == "campaign" else ())
            continue
        before = previous.get(e.node)
        if recorded.at:
            previous[e.node] = e
        if type(e) not in (ev.BecameCandidate, ev.BecamePreCandidate) or not recorded.cause:
            continue
        cause = trace[recorded.cause]
        won_pre_vote = type(before) is ev.BecamePreCandidate and type(e) is ev.BecameCandidate
        is_only_member = membership.at(recorded.at).members == (e.node,)  # it need not wait for a timeout
        waited = isinstance(cause.event, _TIMEOUT_CAUSES) and cause.at < recorded.at
        needs_no_timeout = won_pre_vote or is_only_member or e.node in campaigning
        if waited and not needs_no_timeout:
            timeouts[recorded.seq] = _timeout(recorded, cause, before)
        campaigning.discard(e.node)
    return timeouts


def _timeout(candidacy: Recorded, cause: Recorded, before: Any) -> Timeout:
    node, e = candidacy.event.node, cause.event
    if type(before) is ev.BecameCandidate:
        return Timeout(node, failed_term=before.term)
    leader = before.leader if type(before) is ev.BecameFollower else ""
    crashed = type(e) is ev.HostCrashed and e.node == leader
    dropped = type(e) is ev.MessageDropped and (e.src, e.dst) == (leader, node)
    return Timeout(node, leader, candidacy.at - cause.at if crashed or dropped else 0)


def failed_pre_votes(trace: Trace) -> Iterator[Recorded]:
    """Yield each start of a pre-vote that did not lead to an election."""
    if not any(trace.of(ev.BecamePreCandidate)):
        return
    changes = trace.of(ev.BecamePreCandidate, ev.BecameCandidate, ev.BecameFollower, ev.RaftRestarted)
    for own in group_by(changes, lambda recorded: recorded.event.node).values():
        for recorded, following in zip_longest(own, own[1:]):
            has_won = following is not None and type(following.event) is ev.BecameCandidate
            if type(recorded.event) is ev.BecamePreCandidate and not has_won:
                yield recorded
