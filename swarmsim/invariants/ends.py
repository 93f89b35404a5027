"""How a run ends when all has healed: what it is compared by, and what must not be, whatever was drawn."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterator
from itertools import pairwise
from typing import NamedTuple

from ..api.specs import Global, Replicated
from ..api.states import Availability, NodeRole, NodeState, TaskState
from ..api.values import Micros
from ..checks.convergence import Convergence
from ..cluster import Cluster
from ..node.body import SwarmNode
from ..trace.events import (
    ContainerExited,
    FaultStarted,
    LeadershipEnded,
    LeadershipGained,
    LeaderUnknown,
    MembershipChanged,
    NewClusterForced,
    RoleTaken,
    ServiceChanged,
    SessionFailed,
    StepSent,
    TaskChanged,
)
from .conduct import UPDATES
from .endpoints import stale_endpoints
from .rest import behind, rested_until, unrest
from .result import Result

#: A task that changed within so long is on its way: its restart delay, its image and its start take less.
MOVING = 10_000_000
#: So long before it is a member again a manager may have asked for it.
ON_ITS_WAY = 1_000_000
#: What *convergence* may say in the end without a fault of anybody: what was asked for is not possible.
WISHES = re.compile(
    r"no suitable node|the update is paused|the update waits, without limit|will not be tried again"
    r"|a job waits for its node|its max-concurrent is 0|No such image|its task is (FAILED|REJECTED|COMPLETE)"
    r"|the one before was (FAILED|REJECTED)"
)


class End(NamedTuple):
    """How a swarm is when all has healed, without what chance decides."""

    nodes: tuple[tuple[str, NodeRole, NodeRole, NodeState, Availability], ...]
    members: tuple[str, ...]  # of the Raft group
    tasks: tuple[tuple[str, str, str], ...]  # service, slot or node, and where what is wanted there stands, or goes
    leads: bool


def end_of(result: Result) -> End:
    cluster, leader = result.cluster, result.cluster.leader()
    if leader is None:
        return End((), (), (), leads=False)
    store = cluster.store()
    nodes = store.nodes.values()
    names = {node.id: node.hostname for node in nodes}
    raft = cluster.nodes[leader].raft
    assert raft is not None, "a leader without a Raft member"
    moving = _moving(result)
    wanted = [task for task in store.tasks.values() if task.desired_state <= TaskState.RUNNING]
    states = {task.id: TaskState.RUNNING if task.id in moving else task.state for task in wanted}
    return End(
        tuple(sorted((n.hostname, n.role, n.spec.desired_role, n.status.state, n.spec.availability) for n in nodes)),
        tuple(sorted(raft.members())),
        tuple(sorted({(t.service_name, str(t.slot or names.get(t.node_id, "")), states[t.id].name) for t in wanted})),
        leads=True,
    )


def _moving(result: Result) -> set[str]:
    """Tasks that are on their way when the run ends: a service may fail and start again for ever."""
    return {r.event.task for r in result.trace.of(TaskChanged, ContainerExited) if r.at >= result.ended_at - MOVING}


# ---- one run ---------------------------------------------------------------------------------------------


def faults_of(result: Result) -> list[str]:
    """What must not be when all has healed, whatever was drawn."""
    found = [f"{v.name}: {v.seen}" for v in result.standard_verdicts if v.state == "FAIL" and v.name != "timeline"]
    if _has_early_certificates(result):
        return [text for text in found if not text.startswith(Convergence.name)]
    if result.cluster.leader() is None:
        return [*(text for text in found if not text.startswith(Convergence.name)), *_leaderless(result.cluster)]
    if _is_stuck(result) or _is_disowned(result):
        return [text for text in found if not text.startswith(Convergence.name)]
    rested = rested_until(result)
    if rested is not None:
        found += unrest(result, rested)
    found = [text for text in found if not (WISHES.search(text) or _is_known(text, result))]
    return [
        *found,
        *_nodes(result),
        *_tasks(result),
        *_history(result),
        *_stores(result, rested),
        *stale_endpoints(result),
    ]


def _is_known(text: str, result: Result) -> bool:
    """Is it what SwarmKit does, and leaves to its operators?"""
    return any(
        known(text, result)
        for known in (
            _waits,
            _joined_again,
            _has_ended,
            _fails,
            _is_needed,
            _runs_twice,
            _is_drained,
            _was_updated_twice,
        )
    )


def _was_updated_twice(text: str, result: Result) -> bool:
    """The same update once more clears the status of the first, which then cannot write that it is paused or complete.

    That write would have made the orchestrator look at the service again (updater.go `completeUpdate`).
    """
    slot = re.search(r"(\S+)\.\S+: (\d+ tasks are wanted|its task is not up to date)", text)
    changes = [r.event for r in result.trace.of(ServiceChanged) if slot is not None and r.event.service == slot[1]]
    cleared = (a.update in UPDATES and b.update is None and a.template == b.template for a, b in pairwise(changes))
    return any(cleared) and changes[-1].update is None


def _is_drained(text: str, result: Result) -> bool:
    """An update of a global service keeps to the nodes that it began with, and waits for one drained or removed since."""
    slot = re.search(r"(\S+)\.\S+: its task is PENDING(: 1 node not available| on \S+, which is gone)", text)
    changes = (r.event for r in result.trace.of(ServiceChanged))
    return slot is not None and any(e.service == slot[1] and e.update is not None for e in changes)


def _runs_twice(text: str, result: Result) -> bool:
    """Is it a job under a manager that leads for the second time, and has two orchestrators of jobs (moby#53632)?"""
    jobs = {r.event.service for r in result.trace.of(ServiceChanged) if r.event.mode.endswith("job")}
    led_before = any(r.event.node == result.cluster.leader() for r in result.trace.of(LeadershipEnded))
    has_quirk = "jobs-outlive-leadership" not in result.scenario.without
    return has_quirk and led_before and any(re.search(rf"(^|: ){re.escape(job)}[.:]", text) for job in jobs)


def _fails(text: str, result: Result) -> bool:
    """Does a container fail again and again? A job that does never ends."""
    slot = re.search(r"(\S+)\.\S+: its task is ", text)
    exits = result.trace.of(ContainerExited)
    return slot is not None and any(
        r.event.service == slot[1] and r.event.code and r.at >= result.ended_at - MOVING for r in exits
    )


def _has_ended(text: str, result: Result) -> bool:
    """Has its node ended, or gone? Who could not join stays in `docker node ls`."""
    named = re.search(r"(\S+) (is a manager, and no member of the Raft group|shall be a (worker|manager))", text)
    node = result.cluster.nodes[named[1]] if named is not None else None
    return node is not None and (node.error is not None or node.identity is None or _is_down_for_good(node, result))


def _is_down_for_good(node: SwarmNode, result: Result) -> bool:
    """Is it lost, and DOWN for that?"""
    known = result.cluster.store().nodes.get(node.identity.node_id) if node.identity is not None else None
    return (known is None or known.status.state is not NodeState.READY) and _is_lost(node.host.name, result)


def _is_needed(text: str, result: Result) -> bool:
    """Would the other managers have no majority without it, as when one of them is locked? Then it stays one."""
    demoted = re.search(r"(\S+) shall be a worker", text)
    cluster = result.cluster
    leader = cluster.nodes[cluster.leader() or ""].raft if demoted is not None else None
    if demoted is None or leader is None:
        return False
    left = [name for name in leader.members() if name != demoted[1]]
    return 2 * sum(cluster.hosts[name].up and cluster.nodes[name].raft is not None for name in left) <= len(left)


def _waits(text: str, result: Result) -> bool:
    """Does a task wait for a node that is lost, or for one that nobody ever was?

    A host that asks again, because its first certificate did not reach it, leaves a second node object behind.
    """
    found = re.search(r" on (\S+), which is ", text)
    node = result.cluster.nodes.get(found[1].partition("~")[0]) if found is not None else None
    if found is None or node is None:
        return False
    if node.identity is None:  # it has given up, and the managers wrote down its request after that
        return "which is UNKNOWN" in text
    ids = {n.id for n in result.cluster.store().nodes.values() if n.hostname == found[1]}
    return bool(ids - {node.identity.node_id}) or _is_lost(node.host.name, result)


def _joined_again(text: str, result: Result) -> bool:
    """SwarmKit lets a demoted manager join the Raft group again, as long as it has not got its worker's certificate.

    It waits 32 s for it (node.go `superviseManager`); without a leader nobody gives it one in that time.
    """
    member = re.search(r"(\S+) is a member of the Raft group, and no manager", text)
    if member is None:
        return False
    host = member[1]
    changes: dict[int, tuple[Micros, bool]] = {}  # by index: who starts again applies them anew
    for r in result.trace.of(MembershipChanged):
        if r.event.node != host:
            changes.setdefault(r.event.index, (r.at, host in r.event.members))
    joined = [at for (_, was), (at, is_member) in pairwise(changes.values()) if is_member and not was]
    asked = joined[-1] - ON_ITS_WAY if joined else 0
    roles = [r.event.role for r in result.trace.of(RoleTaken) if r.event.node == host and r.at <= asked]
    return bool(joined) and roles[-1:] in ([], [NodeRole.MANAGER])  # it began as one


def _is_stuck(result: Result) -> bool:
    """Have members that joined again and are managers no more taken the majority with them, though somebody leads?"""
    cluster = result.cluster
    rafts = [node.raft for name, node in cluster.nodes.items() if name == cluster.leader()]
    members = rafts[0].members() if rafts and rafts[0] is not None else ()
    gone = [name for name in members if cluster.hosts[name].up and cluster.nodes[name].raft is None]
    again = all(_joined_again(f"{name} is a member of the Raft group, and no manager", result) for name in gone)
    return bool(gone) and again and 2 * len(gone) >= len(members)


def _has_early_certificates(result: Result) -> bool:
    """Has a leader whose clock was ahead issued one that is not valid yet? Nobody accepts it until then."""
    identities = [node.identity for node in result.cluster.nodes.values() if node.identity is not None]
    early = any(identity.valid[0] > result.ended_at for identity in identities)
    return early and any(r.event.kind == "clock" for r in result.trace.of(FaultStarted))


def _is_disowned(result: Result) -> bool:
    """A new cluster may be forced on a manager that has not heard where tasks were put, and puts them elsewhere.

    What their first nodes say of them it refuses, and ends the session (dispatcher.go `UpdateTaskStatus`), each time.
    """
    refused = (r for r in result.trace.of(SessionFailed) if r.at >= result.ended_at - MOVING)
    return any(result.trace.of(NewClusterForced)) and any("not assigned this node" in r.event.why for r in refused)


def _leaderless(cluster: Cluster) -> Iterator[str]:
    """Those who were away when another joined, or were removed before it knew, may be no help to it in SwarmKit."""
    there = [name for name in cluster.nodes if cluster.hosts[name].up and name not in cluster.chronicle.former]
    rafts = {name: raft for name in there if (raft := cluster.nodes[name].raft) is not None}
    for name, raft in rafts.items():
        running = [m for m in raft.members() if m in rafts and {m, name} <= {*rafts[m].members()}]
        if name in running and 2 * len(running) > len(raft.members()):
            yield f"nobody leads, though {len(running)} of {len(raft.members())} members run"
            return


def _nodes(result: Result) -> Iterator[str]:
    cluster = result.cluster
    known = cluster.store().nodes
    for name, node in cluster.nodes.items():
        id = node.identity.node_id if node.identity is not None else ""
        if cluster.hosts[name].up and node.error is None and id in known:
            state = known[id].status.state
            if state is not NodeState.READY and not _is_lost(name, result):
                yield f"{name} is up, and {state.name}: {known[id].status.message}"


def _is_lost(name: str, result: Result) -> bool:
    """SwarmKit has no way back for a node that knows no manager, or whose own manager does not know who leads."""
    node, leader = result.cluster.nodes[name], result.cluster.leader()
    managers = {n.hostname for n in result.cluster.store().nodes.values() if n.role is NodeRole.MANAGER}
    if not managers & (set(node.remotes.weights) - {name}) or _has_no_log(node):
        return True
    if node.raft is not None and name not in managers and not node.raft.raw.promotable():
        return True  # demoted before its log made it a member: it asks for no votes, so nobody tells it
    if node.raft is None or not node.raft.group.members or leader in node.raft.members():
        return False
    return any(r.event.node == name for r in result.trace.of(LeaderUnknown))  # who joined after its log ends


def _has_no_log(node: SwarmNode) -> bool:
    """Has the power gone just after it had become a manager? Its log is empty, so it knows nobody, and asks nobody."""
    return node.raft is not None and not node.raft.group.members and not node.is_joining


def _tasks(result: Result) -> Iterator[str]:
    cluster, moving = result.cluster, _moving(result)
    store = cluster.store()
    running = {container.task for container in cluster.containers()}
    for task in store.tasks.values():
        node = store.nodes.get(task.node_id)
        if node is None or node.status.state is not NodeState.READY or task.id in moving:
            continue
        if task.state is TaskState.ASSIGNED:
            yield f"{task.service_name} is ASSIGNED on {node.hostname}, which is READY"
        if task.state is TaskState.RUNNING and task.id not in running:
            yield f"{task.service_name} is RUNNING on {node.hostname}, without a container"
        if task.state is TaskState.RUNNING and task.desired_state > TaskState.RUNNING:
            yield f"{task.service_name} on {node.hostname} shall stop, and runs"


def _history(result: Result) -> Iterator[str]:
    """Tasks that ended stay in the store as long as the swarm's limit allows (orchestrator/taskreaper)."""
    store = result.cluster.store()
    if store.cluster is None or any(r.event.verb == "update_swarm" for r in result.trace.of(StepSent)):
        return  # a new limit counts for what ends from then on
    moving = _moving(result)
    kept = Counter(
        (task.service_id, task.slot or task.node_id)
        for task in store.tasks.values()
        if task.service_id in store.services and task.state > TaskState.RUNNING and task.id not in moving
    )
    # The reaper looks at a slot when a task is created there; not for a new leader, nor for a new limit.
    led_since = max((r.at for r in result.trace.of(LeadershipGained)), default=0)
    for (name, slot), count in kept.items():
        service = store.services[name]
        if all(task.created_at < max(led_since, service.updated_at) for task in store.tasks_in_slot((name, slot))):
            continue
        attempts = service.spec.task.restart.max_attempts if service.spec.task.restart else 0
        limit = attempts + 1 if attempts else store.cluster.spec.task_history_limit
        if isinstance(service.spec.mode, Replicated | Global) and 0 <= limit < count:
            yield f"{service.spec.name}.{slot} has {count} ended tasks in the store, and {limit} are kept"


def _stores(result: Result, rested: Micros | None) -> Iterator[str]:
    """Members that lack what was committed long ago, though they know who leads."""
    cluster = result.cluster
    leader = cluster.leader()
    raft = cluster.nodes[leader].raft if leader else None
    members = raft.members() if raft is not None else ()
    for at in (result.ended_at, *(() if rested is None else (rested,))):
        for name, text in behind(result, at):
            own = cluster.nodes[name].raft if name in members and cluster.hosts[name].up else None
            if own is not None and leader in own.members() and not _is_lost(name, result):
                yield text


__all__ = ["End", "end_of", "faults_of"]
