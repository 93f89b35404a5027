"""Computes the MANAGER STATUS of `docker node ls` at any time, also during a run.

The status is the leader's view: a member is reachable while its stream works (manager/state/raft `GetMemberlist`). It
is read from `ManagersListed`, which has the API's answer. Faults and connections give the reason. They also stand in
for that event before its first record, as in an older trace, and can then be up to three seconds early.
"""

from typing import TYPE_CHECKING

from swarmsim.api.values import Micros
from swarmsim.trace.events import ConnectionDelayed, FaultStarted, ManagersListed, OldAddressUsed
from swarmsim.trace.partitions import CONTROL
from swarmsim.trace.recorder import Recorded
from .leaderless import stalls_by_node
from .nodes import NodeHistory, RaftRole
from .step_function import Period, StepFunction, period_at

if TYPE_CHECKING:
    from . import History

#: Once a link has been blocked this long, the stream is closed and the peer is unreachable (raft/transport/peer.go).
STREAM_TIMEOUT: Micros = 2_000_000
#: The events that can change a status later, at a time that no event marks (see `delayed_change`).
DELAYED_EVENTS = (ConnectionDelayed, FaultStarted, OldAddressUsed)


def delayed_change(recorded: Recorded) -> Micros:
    """Return the time at which one of the `DELAYED_EVENTS` can change a status."""
    return recorded.at + (recorded.event.wait if type(recorded.event) is ConnectionDelayed else STREAM_TIMEOUT)


def _freezes(history: History) -> dict[str, list[Period]]:
    return stalls_by_node(history, with_disks=False)


def _listed_as_unreachable(history: History) -> StepFunction[tuple[str, ...] | None]:
    listed: StepFunction[tuple[str, ...] | None] = StepFunction(None)
    for recorded in history.trace.of(ManagersListed):
        listed.put(recorded.at, recorded.event.peers)
    return listed


def why_unreachable(history: History, member: NodeHistory, at: Micros) -> str:
    """Return the reason why the leader cannot reach a member, or "" if it can."""
    listed = history.derived(_listed_as_unreachable).at(at)
    leader, name = history.nodes.leader.at(at), member.name
    if name == leader or (listed is not None and name not in listed):
        return ""
    if not member.on.at(at) or (member.role.at(at) is RaftRole.NONE and not member.has_empty_log.at(at)):
        return f"no manager was running on {name}"
    freeze = period_at(history.derived(_freezes).get(name, []), at)
    if freeze is not None and at >= freeze.since + STREAM_TIMEOUT:
        return f"{name} was frozen"
    delays = (r for r in history.trace.of(ConnectionDelayed) if r.at <= at < r.at + r.event.wait)
    if any((r.event.node, r.event.peer) == (leader, name) for r in delays):
        return f"the leader {leader} was waiting to retry its connection to {name}"
    states = history.partitions.during(at - STREAM_TIMEOUT, at)
    if at >= STREAM_TIMEOUT and all(state.is_blocked(leader, name, CONTROL) for _, state in states):
        return f"the link from the leader {leader} to {name} was blocked"
    return "" if listed is None else f"{name} had not answered the leader in time"


def reachability_at(history: History, node: NodeHistory, at: Micros) -> str:
    """Return `reachable` or `unreachable`, or else words that say why the node has no status."""
    if not node.has_manager_status.at(at):
        return "not listed as a manager"
    leader = history.nodes.leader.at(at)
    if not leader or period_at(history.derived(_freezes).get(leader, []), at):
        return "unknown, because no leader answered"
    return "unreachable" if why_unreachable(history, node, at) else "reachable"


def reachability_of(history: History, node: NodeHistory) -> StepFunction[str]:
    """Return `reachability_at` over time, up to the end of the history."""
    inputs = (history.nodes.leader, node.has_manager_status, node.on, node.role, node.has_empty_log)
    times = {at for at, _ in history.partitions.changes}.union(*(each.times for each in inputs))
    times.update(at for r in history.trace.of(*DELAYED_EVENTS) for at in (r.at, delayed_change(r)))
    times.update(freeze.until for freezes in history.derived(_freezes).values() for freeze in freezes)
    times.update(history.derived(_listed_as_unreachable).times)
    steps = StepFunction("")
    for at in sorted(time for time in times if time <= history.end):
        steps.put(at, reachability_at(history, node, at))
    return steps
