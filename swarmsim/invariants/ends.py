"""How a run ends when all has healed: what it is compared by, and what must not be, whatever was drawn."""

from __future__ import annotations

import re
from collections.abc import Iterator
from itertools import pairwise
from typing import NamedTuple

from ..agent.agent import Agent
from ..api.objects import Secret
from ..api.states import Availability, NodeRole, NodeState, TaskState
from ..api.values import Micros
from ..checks.convergence import Convergence
from ..cluster import Cluster
from ..history.short import outages
from ..raft.quorum import VoteResult, joint_vote
from ..trace.events import (
    ContainerExited,
    FaultStarted,
    StepAnswered,
    StepSent,
    TaskChanged,
)
from .endpoints import wrong_endpoints
from .known import MOVING, has_early_certificates, is_disowned, is_known, is_lost, is_stuck
from .leaks import leaks
from .logs import wrong_replays
from .placement import misplaced
from .rest import behind, rested_until, unrest
from .result import Result
from .updates import unfinished
from .volumes import kept_volumes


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
    unsafe = [text for text in found if not text.startswith(Convergence.name)]
    if has_early_certificates(result):
        return unsafe
    if result.cluster.leader() is None:
        return [*unsafe, *_leaderless(result.cluster)]
    if is_stuck(result) or is_disowned(result):
        return unsafe
    rested = rested_until(result)
    if rested is not None:
        found += unrest(result, rested)
    found = [text for text in found if not is_known(text, result)]
    moving = _moving(result)
    return [
        *found,
        *_nodes(result),
        *_tasks(result, moving),
        *misplaced(result, moving),
        *_secrets(result, moving),
        *leaks(result, moving),
        *kept_volumes(result.cluster.store(), moving),
        *wrong_replays(result.cluster),
        *_unanswered(result),
        *unfinished(result),
        *_stores(result, rested),
        *_copies(result.cluster),
        *wrong_endpoints(result),
        *_outages(result),
    ]


def _leaderless(cluster: Cluster) -> Iterator[str]:
    """Those who were away when another joined, or were removed before it knew, may be no help to it in SwarmKit."""
    there = [name for name in cluster.nodes if cluster.hosts[name].up and name not in cluster.chronicle.former]
    rafts = {name: raft for name in there if (raft := cluster.nodes[name].raft) is not None}
    ends = {name: (raft.raw.log.last_term(), raft.raw.log.last_index) for name, raft in rafts.items()}
    for name, raft in rafts.items():
        running = [m for m in raft.members() if m in rafts and {m, name} <= {*rafts[m].members()}]
        running = [m for m in running if ends[m] <= ends[name]]  # who has more gives it no vote
        conf = raft.raw.conf
        votes = {id: raft.group.host(id) in running for id in (*conf.voters, *conf.voters_outgoing)}
        if name in running and joint_vote(conf.voters, conf.voters_outgoing, votes) is VoteResult.WON:
            yield f"nobody leads, though {len(running)} of {len(raft.members())} members run"
            return


def _nodes(result: Result) -> Iterator[str]:
    cluster = result.cluster
    known = cluster.store().nodes
    for name, node in cluster.nodes.items():
        id = node.identity.node_id if node.identity is not None else ""
        if cluster.hosts[name].up and node.error is None and id in known:
            state = known[id].status.state
            if state is not NodeState.READY and not is_lost(name, result):
                yield f"{name} is up, and {state.name}: {known[id].status.message}"


def _tasks(result: Result, moving: set[str]) -> Iterator[str]:
    cluster = result.cluster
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
        if task.state is TaskState.RUNNING and task.desired_state > TaskState.COMPLETE:
            yield f"{task.service_name} on {node.hostname} shall stop, and runs"


def _secrets(result: Result, moving: set[str]) -> Iterator[str]:
    """A node has the secrets of the tasks that run there; that it has no others is the check *secrets stay*."""
    store = result.cluster.store()
    for container in result.cluster.containers() if store.secrets else ():
        task, driver = store.tasks.get(container.task), result.cluster.hosts[container.node].drivers.get("agent")
        if task is None or task.desired_state is not TaskState.RUNNING or task.id in moving:
            continue
        held = driver.machine.secrets if driver is not None and isinstance(driver.machine, Agent) else {}
        for secret in (store.by_name(Secret, wanted.name) for wanted in task.spec.container.secrets):
            if secret is not None and not {secret.id, f"{secret.id}.{task.id}"} & held.keys():  # a driver's: its own
                yield f"{task.name} runs on {container.node}, which lacks its secret {secret.name}"


def _unanswered(result: Result) -> Iterator[str]:
    """The first command, to a swarm that nothing has befallen, may be refused; it must not run into a time limit."""
    first = [r.event for r in result.trace.of(FaultStarted, StepSent, StepAnswered) if r.event.entry][:2]
    network = result.scenario.cluster.network
    if [*map(type, first)] != [StepSent, StepAnswered] or network.loss or result.scenario.ways:
        return
    sent, answer = first
    is_spare = any(name in result.scenario.spare for name in sent.nodes)
    if re.search("Timeout was reached|DeadlineExceeded", answer.error) and not is_spare:
        yield f"`{answer.verb}` timed out, though nothing was wrong"


def _stores(result: Result, rested: Micros | None) -> Iterator[str]:
    """Members that lack what was committed long ago, though they know who leads."""
    cluster = result.cluster
    leader = cluster.leader()
    raft = cluster.nodes[leader].raft if leader else None
    members = raft.members() if raft is not None else ()
    terms = [node.raft.term for node in cluster.nodes.values() if node.raft is not None]
    if raft is not None and raft.term < max(terms):
        members = tuple(name for name in members if name != leader)  # it may have been replaced without a word
    for at in (result.ended_at, *(() if rested is None else (rested,))):
        for name, text in behind(result, at):
            own = cluster.nodes[name].raft if name in members and cluster.hosts[name].up else None
            if own is not None and leader in own.members() and not is_lost(name, result):
                yield text


def _copies(cluster: Cluster) -> Iterator[str]:
    """Managers that have applied the same entries have the same store, by a snapshot or not."""
    leader, store = cluster.leader(), cluster.store()
    for name, node in cluster.nodes.items():
        if name == leader or node.raft is None or not cluster.hosts[name].up or name in cluster.chronicle.former:
            continue
        copy = cluster.store(name)
        if copy.index == store.index and copy.tables != store.tables:
            yield f"{name} and {leader} have applied the same entries, and their stores differ"


def _outages(result: Result) -> Iterator[str]:
    """Reports add them up."""
    for service in result.history.services.by_name.values():
        if any(one.until > later.since for one, later in pairwise(outages(service, result.ended_at))):
            yield f"a time in which {service.name} was short is counted twice"


__all__ = ["End", "end_of", "faults_of"]
