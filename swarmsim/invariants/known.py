"""Bad ends that are nobody's bug: SwarmKit comes to them, too, and leaves them to its operators."""

from __future__ import annotations

import re
from collections import Counter
from itertools import pairwise

from ..api.objects import Service, Task
from ..api.states import NodeRole, NodeState, TaskState
from ..api.values import Micros
from ..history.traffic import service_of
from ..manager.orchestrator.task import placement_alone_differs
from ..node.body import SwarmNode
from ..store import MemoryStore
from ..trace.events import (
    ContainerExited,
    FaultStarted,
    LeadershipEnded,
    LeadershipGained,
    LeaderUnknown,
    MembershipChanged,
    NewClusterForced,
    ObjectChanged,
    RestartRefused,
    RestartScheduled,
    RoleTaken,
    ServiceChanged,
    SessionFailed,
    TaskChanged,
    TaskNotPlaced,
)
from .conduct import UPDATES
from .result import Result
from .volumes import state_on

#: A task that changed within so long is on its way: its restart delay, its image and its start take less.
MOVING = 10_000_000
#: So long before it is a member again a manager may have asked for it.
ON_ITS_WAY = 1_000_000
#: What *convergence* may say in the end without a fault of anybody: what was asked for is not possible.
WISHES = re.compile(
    r"no suitable node|the update is paused|the update waits, without limit|will not be tried again"
    r"|a job waits for its node|its max-concurrent is 0|No such image|its task is (FAILED|REJECTED|COMPLETE)"
    r"|the one before was (FAILED|REJECTED)"
    r"|its task is PENDING(, to start later)?: (host-mode port|insufficient resources|cannot fulfill)"
)
#: What it says of a service whose update is not done.
OUTDATED = re.compile(r"(\S+)\.\S+: (\d+ tasks are wanted|its task is not up to date)")


def is_known(text: str, result: Result) -> bool:
    """Is it what SwarmKit does, and leaves to its operators?"""
    of_tasks = (_waits, _fails, _runs_twice, _was_reaped, _works_on, _is_used_up)
    of_objects = (_came_too_early, _lacks_network, _lacks_volume)
    of_updates = (_is_drained, _was_updated_twice, _is_tried_again, _is_left_outdated)
    of_roles = (_joined_again, _has_ended, _is_needed)
    cases = (*of_tasks, *of_objects, *of_updates, *of_roles)
    return bool(WISHES.search(text)) or any(known(text, result) for known in cases)


def _is_tried_again(text: str, result: Result) -> bool:
    """With start-first an old task stays if the new one fails. An update that goes on then begins anew, for ever."""
    slot = OUTDATED.search(text)
    lately = (r.event for r in result.trace.of(TaskChanged) if r.at >= result.ended_at - 3 * MOVING)
    return slot is not None and any(e.service == slot[1] and e.now >= TaskState.FAILED for e in lately)


def _works_on(text: str, result: Result) -> bool:
    """Is it a job whose containers never end, or of which some begin only when others have ended?"""
    slot = re.search(r"(\S+)\.\S+: its task is RUNNING$", text)
    if slot is None:
        return False
    endless = any(r.event.service == slot[1] and not r.event.run_time for r in result.trace.of(ServiceChanged))
    return endless or any(
        r.event.name.startswith(f"{slot[1]}.") for r in result.trace.of(TaskNotPlaced, RestartRefused)
    )


def _is_left_outdated(text: str, result: Result) -> bool:
    """New ports reach no task whose placement alone has changed (task.go `IsTaskDirty`).

    And an update that begins anew when it is complete may wait for a task without a node, as any other.
    """
    slot, store = OUTDATED.search(text), result.cluster.store()
    service = store.by_name(Service, slot[1]) if slot is not None else None
    if service is None:
        return False
    wanted = [task for task in store.tasks_of_service(service.id) if task.desired_state <= TaskState.RUNNING]
    complete = service.update_status is not None and service.update_status.completed_at is not None
    waits = complete and any(task.state is TaskState.PENDING and task.status.err for task in wanted)
    old_ports = [task for task in wanted if task.endpoint_spec != service.spec.endpoint]
    return waits or any(placement_alone_differs(service.spec.task, task.spec) for task in old_ports)


def _is_used_up(text: str, result: Result) -> bool:
    """A slot without attempts stays empty, whatever has ended its last task (restart.go `UpdatableTasksInSlot`)."""
    empty = re.search(r"(\S+?)(\.\S+: no task|: \d+ of \d+ slots are filled)$", text)
    if empty is None:
        return False
    limits = (r.event.max_attempts for r in result.trace.of(ServiceChanged) if r.event.service == empty[1])
    restarts = _most_restarts(empty[1], result)
    return any(0 < limit <= restarts for limit in limits)


def _most_restarts(service: str, result: Result) -> int:
    """In one slot. A new leader takes all tasks of a spec but the first for restarts (init.go `CheckTasks`)."""
    restarts: Counter[str] = Counter()
    created: Counter[tuple[str, int | None]] = Counter()
    for e in (r.event for r in result.trace.of(TaskChanged, RestartScheduled, LeadershipGained)):
        if isinstance(e, LeadershipGained):
            restarts |= Counter({slot: count - 1 for (slot, _), count in created.items()})
        elif isinstance(e, RestartScheduled):
            restarts[e.name] += 1
        elif e.action == "CREATE":
            created[e.name, e.spec_version] += 1
    return max((count for slot, count in restarts.items() if service_of(slot) == service), default=0)


def _came_too_early(text: str, result: Result) -> bool:
    """A task that the allocator met amid an update of its service waits five minutes (`retryInterval`)."""
    waits = re.search(r"service (\S+) to which task \S+ belongs has pending allocations", text)
    service = result.cluster.store().services.get(waits[1]) if waits is not None else None
    return service is not None and service.previous_spec is not None and service.endpoint is not None


def _lacks_network(text: str, result: Result) -> bool:
    """The engine may find a network just before it is removed; SwarmKit then takes the service without it."""
    slot = re.search(r"(\S+)\.\S+: its task is NEW", text) or OUTDATED.search(text)
    service = result.cluster.store().by_name(Service, slot[1]) if slot is not None else None
    if service is None:
        return False
    earlier = (r.event for r in result.trace.of(ObjectChanged) if r.event.index < service.version)
    last = {e.name: e.action for e in earlier if e.kind == "network"}
    return any(last.get(one.target) == "REMOVE" for one in service.spec.task.networks)


def _lacks_volume(text: str, result: Result) -> bool:
    """A task waits for ever for a volume that its node cannot mount, or that was on its way out when it was placed."""
    slot, store = re.search(r"(\S+): its task is PREPARING", text), result.cluster.store()
    if slot is None:
        return False
    waiting = (task for task in store.tasks.values() if task.name == slot[1] and task.state is TaskState.PREPARING)
    return not all(_can_mount(task, given.id, store) for task in waiting for given in task.volumes)


def _can_mount(task: Task, volume_id: str, store: MemoryStore) -> bool:
    node, volume = store.nodes.get(task.node_id), store.volumes.get(volume_id)
    if node is None or node.description is None or volume is None or volume.spec.driver is None:
        return False
    has_plugin = any(about.plugin == volume.spec.driver.name for about in node.description.csi)
    return has_plugin and state_on(volume, node.id) is not None


def _was_reaped(text: str, result: Result) -> bool:
    """With a history of one the reaper may delete a rejected task before it is restarted; global.go does not notice."""
    slot = re.search(r"(\S+): no task$", text)
    changes = (r.event for r in result.trace.of(TaskChanged) if slot is not None and r.event.name == slot[1])
    return any(e.action == "REMOVE" and e.desired <= TaskState.RUNNING < e.now for e in changes)


def _was_updated_twice(text: str, result: Result) -> bool:
    """The same update once more clears the status of the first, which then cannot write that it is paused or complete.

    That write would have made the orchestrator look at the service again (updater.go `completeUpdate`).
    """
    slot = OUTDATED.search(text)
    changes = [r.event for r in result.trace.of(ServiceChanged) if slot is not None and r.event.service == slot[1]]
    cleared = (a.update in UPDATES and b.update is None and a.template == b.template for a, b in pairwise(changes))
    return any(cleared) and changes[-1].update is None


def _is_drained(text: str, result: Result) -> bool:
    """An update of a global service keeps to the nodes that it began with, even if one is drained or removed."""
    slot = re.search(r"(\S+)\.\S+: its task is PENDING(: 1 node not available| on \S+, which is gone)", text)
    changes = (r.event for r in result.trace.of(ServiceChanged))
    return slot is not None and any(e.service == slot[1] and e.update is not None for e in changes)


def _runs_twice(text: str, result: Result) -> bool:
    """Is it a job, and has a manager led for a second time, with two orchestrators of jobs (moby#53632)?"""
    jobs = {r.event.service for r in result.trace.of(ServiceChanged) if r.event.mode.endswith("job")}
    gained = {r.event.node: r.seq for r in result.trace.of(LeadershipGained)}
    led_before = any(r.seq < gained.get(r.event.node, 0) for r in result.trace.of(LeadershipEnded))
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
    return (known is None or known.status.state is not NodeState.READY) and is_lost(node.host.name, result)


def _is_needed(text: str, result: Result) -> bool:
    """Would the other managers have no majority without it, as when one of them is locked? Then it stays one."""
    demoted = re.search(r"(\S+) shall be a worker", text)
    cluster = result.cluster
    leader = cluster.nodes[cluster.leader() or ""].raft if demoted is not None else None
    if demoted is None or leader is None:
        return False
    left = [name for name in leader.members() if name != demoted[1]]
    there = [cluster.nodes[name] for name in left if cluster.hosts[name].up]
    return 2 * sum(node.raft is not None and not _has_no_log(node) for node in there) <= len(left)


def _waits(text: str, result: Result) -> bool:
    """Does a task wait for a node that is lost, or for one that nobody ever was?

    A host that asks again, because its first certificate did not reach it, leaves a second node object behind.
    """
    found = re.search(r" on (\S+), which is ", text)
    node = result.cluster.nodes.get(found[1].partition("~")[0]) if found is not None else None
    if found is None or node is None:
        return False
    if node.identity is None or node.error is not None:  # it has given up before it ever registered
        return "which is UNKNOWN" in text or (node.identity is not None and is_lost(node.host.name, result))
    ids = {n.id for n in result.cluster.store().nodes.values() if n.hostname == found[1]}
    return bool(ids - {node.identity.node_id}) or is_lost(node.host.name, result)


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


def is_stuck(result: Result) -> bool:
    """Have members that joined again and are managers no more taken the majority with them, though somebody leads?"""
    cluster = result.cluster
    rafts = [node.raft for name, node in cluster.nodes.items() if name == cluster.leader()]
    members = rafts[0].members() if rafts and rafts[0] is not None else ()
    gone = [name for name in members if cluster.hosts[name].up and cluster.nodes[name].raft is None]
    again = all(_joined_again(f"{name} is a member of the Raft group, and no manager", result) for name in gone)
    return bool(gone) and again and 2 * len(gone) >= len(members)


def has_early_certificates(result: Result) -> bool:
    """Has a leader whose clock was ahead issued one that is not valid yet? Nobody accepts it until then."""
    identities = [node.identity for node in result.cluster.nodes.values() if node.identity is not None]
    early = any(identity.valid[0] > result.ended_at for identity in identities)
    return early and any(r.event.kind == "clock" for r in result.trace.of(FaultStarted))


def is_disowned(result: Result) -> bool:
    """A new cluster may be forced on a manager that has not heard where tasks were put, and puts them elsewhere.

    What their first nodes say of them it refuses, and ends the session (dispatcher.go `UpdateTaskStatus`), each time.
    """
    refused = (r for r in result.trace.of(SessionFailed) if r.at >= result.ended_at - MOVING)
    return any(result.trace.of(NewClusterForced)) and any("not assigned this node" in r.event.why for r in refused)


def is_lost(name: str, result: Result) -> bool:
    """SwarmKit has no way back for a node that knows no manager, or whose own manager does not know who leads."""
    node, leader = result.cluster.nodes[name], result.cluster.leader()
    managers = {n.hostname for n in result.cluster.store().nodes.values() if n.role is NodeRole.MANAGER}
    if not (result.scenario.cluster.only or managers & (set(node.remotes.weights) - {name})) or _has_no_log(node):
        return True
    if node.raft is not None and name not in managers and not node.raft.raw.promotable():
        return True  # demoted before its log made it a member: it asks for no votes, so nobody tells it
    if node.raft is None or not node.raft.group.members or leader in node.raft.members():
        return False
    return any(r.event.node == name for r in result.trace.of(LeaderUnknown))  # who joined after its log ends


def _has_no_log(node: SwarmNode) -> bool:
    """Has the power gone just after it had become a manager? Its log is empty, so it knows nobody, and asks nobody."""
    return node.raft is not None and not node.raft.group.members and not node.is_joining


__all__ = ["MOVING", "has_early_certificates", "is_disowned", "is_known", "is_lost", "is_stuck"]
