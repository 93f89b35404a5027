"""What must hold at the end of a run in which every fault has healed, beyond convergence."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator
from dataclasses import replace
from itertools import pairwise

from ..agent.agent import Agent
from ..api.objects import Secret
from ..api.states import NodeState, TaskState
from ..api.values import Micros
from ..checks.violation import Violation, violation
from ..cluster import Cluster
from ..history.short import outages
from ..trace.events import (
    ContainerExited,
    EntryNotFired,
    FaultStarted,
    LeaderUnknown,
    NodeChanged,
    StepAnswered,
    StepSent,
    TaskChanged,
)
from .endpoints import wrong_endpoints
from .leaks import leaks
from .logs import wrong_replays
from .placement import misplaced
from .rest import MEMBER_BEHIND, PROBE, at_rest, behind, creates_probe
from .result import Result
from .snapshot import MOVING, UNDISTURBED, Snapshot
from .updates import unfinished
from .volumes import kept_volumes

#: All other entries must have begun this long before it.
HEALS: Micros = 30_000_000

NODE_DOWN, NEVER_JOINED = "node-not-ready", "node-never-joined"


def moving_tasks(result: Result) -> set[str]:
    """Tasks that are on their way when the run ends: a service may fail and start again for ever."""
    return {r.event.task for r in result.trace.of(TaskChanged, ContainerExited) if r.at >= result.ended_at - MOVING}


def is_healed(end: Snapshot) -> bool:
    """Has the swarm had time to recover: is there a probe long after all else, or did all faults end long ago?"""
    begun = list(end.events(StepSent, FaultStarted))
    probes = [r for r in begun if creates_probe(r, end.result)]
    probes += [r for r in (*begun, *end.events(EntryNotFired)) if r.event.entry == PROBE]  # of a Raft-only cluster
    if probes and all(r is probes[-1] or r.at <= probes[-1].at - HEALS for r in begun):
        return True
    return not end.lasting_faults and end.last_disturbance <= end.at - UNDISTURBED


def end_problems(end: Snapshot) -> list[Violation]:
    """For a swarm that has a leader. Problems without a time of their own get that of the end."""
    result = end.result
    moving = moving_tasks(result)
    found = [
        *_tasks(result, moving),
        *misplaced(result, moving),
        *_secrets(result, moving),
        *leaks(result, moving),
        *kept_volumes(end.store, moving),
        *wrong_replays(result.cluster),
        *_unanswered(result),
        *unfinished(result),
        *_stores(end),
        *_copies(result.cluster),
        *wrong_endpoints(result),
        *_outages(result),
    ]
    return [problem if problem.at else replace(problem, at=end.at) for problem in found]


def absent_nodes(cluster: Cluster) -> Iterator[Violation]:
    """Hosts that are on, have neither left nor been removed, and are not READY. For a swarm that has a leader."""
    known = cluster.store().nodes
    for name, node in cluster.nodes.items():
        id = node.identity.node_id if node.identity is not None else ""
        if not cluster.hosts[name].up:
            continue
        if id in known and known[id].status.state is not NodeState.READY:
            message = str(node.error) if node.has_given_up else known[id].status.message
            facts = {"state": known[id].status.state.name, "message": message, "at": known[id].updated_at}
            yield violation(NODE_DOWN, "{node} is up but is {state}: {message}", node=name, **facts)
        elif not id and node.has_given_up:
            ready = {r.event.id for r in cluster.trace.of(NodeChanged) if r.event.state is NodeState.READY}
            for one in (one for one in known.values() if one.id.partition("~")[0] == name and one.id not in ready):
                template = "{node} is listed, but its host has given up joining: {error}"
                yield violation(NEVER_JOINED, template, node=one.id, error=str(node.error), at=one.updated_at)


def _tasks(result: Result, moving: set[str]) -> Iterator[Violation]:
    cluster = result.cluster
    store = cluster.store()
    running = {container.task for container in cluster.containers()}
    for task in store.tasks.values():
        node = store.nodes.get(task.node_id)
        if node is None or node.status.state is not NodeState.READY or task.id in moving:
            continue
        if task.state is TaskState.ASSIGNED:
            yield violation("task-not-delivered", "{name} is still ASSIGNED on {node}, which is READY", task)
        if task.state is TaskState.RUNNING and task.id not in running:
            yield violation("running-without-container", "{name} is RUNNING on {node}, without a container", task)
        if task.state is TaskState.RUNNING and task.desired_state > TaskState.COMPLETE:
            yield violation("task-not-stopped", "{name} on {node} should have stopped, but is still running", task)


def _secrets(result: Result, moving: set[str]) -> Iterator[Violation]:
    """A node has the secrets of the tasks that run there; that it has no others is the check *secrets stay*."""
    store = result.cluster.store()
    for container in result.cluster.containers() if store.secrets else ():
        task, driver = store.tasks.get(container.task), result.cluster.hosts[container.node].drivers.get("agent")
        if task is None or task.desired_state is not TaskState.RUNNING or task.id in moving:
            continue
        held = driver.machine.secrets if driver is not None and isinstance(driver.machine, Agent) else {}
        for secret in (store.by_name(Secret, wanted.name) for wanted in task.spec.container.secrets):
            if secret is not None and not {secret.id, f"{secret.id}.{task.id}"} & held.keys():  # a driver's: its own
                template = "{name} runs on {node}, which lacks its secret {secret}"
                yield violation("secret-missing", template, task, secret=secret.name)


def _unanswered(result: Result) -> Iterator[Violation]:
    """The first command, to a swarm that nothing has befallen, may be refused; it must not run into a time limit."""
    first = [r.event for r in result.trace.of(FaultStarted, StepSent, StepAnswered) if r.event.entry][:2]
    network = result.scenario.cluster.network
    if [*map(type, first)] != [StepSent, StepAnswered] or network.loss or result.scenario.ways:
        return
    sent, answer = first
    is_spare = any(name in result.scenario.spare for name in sent.nodes)
    if re.search("Timeout was reached|DeadlineExceeded", answer.error) and not is_spare:
        yield violation("command-timed-out", "`{verb}` timed out, though nothing was wrong", verb=answer.verb)


def _stores(end: Snapshot) -> Iterator[Violation]:
    """Members that lack what was committed long ago, though they know who leads."""
    cluster = end.cluster
    leader = cluster.leader()
    raft = cluster.nodes[leader].raft if leader else None
    members = raft.members() if raft is not None else ()
    terms = [node.raft.term for node in cluster.nodes.values() if node.raft is not None]
    if raft is not None and raft.term < max(terms):
        members = tuple(name for name in members if name != leader)  # it may have been replaced without a word
    for problem in (problem for now in (end, at_rest(end.result)) if now is not None for problem in behind(now)):
        own = cluster.nodes[problem.node].raft if problem.node in members and cluster.hosts[problem.node].up else None
        if own is not None and leader in own.members():
            yield problem
    if raft is not None and not cluster.spec.only:
        yield from _unable_to_answer(end, raft.term, members)


def _unable_to_answer(end: Snapshot, term: int, members: Collection[str]) -> Iterator[Violation]:
    """Members that do not know the leader. They are Reachable and may be READY, so nothing else shows it."""
    leader = end.cluster.leader()
    for name in dict.fromkeys(r.event.node for r in end.events(LeaderUnknown) if r.event.term == term):
        node = end.cluster.nodes[name]
        if name in members and node.host.up and node.raft is not None and leader not in node.raft.members():
            template = "{node} is a member of the Raft group, but cannot answer the leader"
            yield violation(MEMBER_BEHIND, template, node=name, at=end.at)


def _copies(cluster: Cluster) -> Iterator[Violation]:
    """Managers that have applied the same entries have the same store, by a snapshot or not."""
    leader, store = cluster.leader(), cluster.store()
    for name, node in cluster.nodes.items():
        if name == leader or node.raft is None or not cluster.hosts[name].up or name in cluster.chronicle.former:
            continue
        copy = cluster.store(name)
        if copy.index == store.index and copy.tables != store.tables:
            template = "{node} and {leader} have applied the same entries, but their stores differ"
            yield violation("stores-differ", template, node=name, leader=leader)


def _outages(result: Result) -> Iterator[Violation]:
    """Reports add them up."""
    for service in result.history.services.by_name.values():
        if any(one.until > later.since for one, later in pairwise(outages(service, result.ended_at))):
            template = "a period in which {service} was under-replicated is counted twice"
            yield violation("outage-counted-twice", template, service=service.name)


__all__ = ["absent_nodes", "end_problems", "is_healed"]
