"""Checks the conditions, other than convergence, that must hold at the end of a run once all faults have ended.

The *probe* is the last entry of a generated scenario. It creates a service to test whether the swarm still works.
"""

import re
from collections.abc import Collection, Iterator
from dataclasses import replace

from swarmsim.api.objects import Secret
from swarmsim.api.states import NodeState, TaskState
from swarmsim.api.values import Micros
from swarmsim.swarm.agent.agent import Agent
from swarmsim.trace.events import (
    ContainerExited,
    EntryNotFired,
    FaultStarted,
    LeaderUnknown,
    NodeChanged,
    StepAnswered,
    StepSent,
    TaskChanged,
)
from swarmsim.world.cluster import Cluster
from ..checks.violation import Violation, violation
from .last_pause import MEMBER_BEHIND, PROBE, creates_probe, lagging_members, snapshot_at_pause
from .result import FinishedRun
from .snapshot import RECOVERY_TIME, TRANSITION_TIME, RunSnapshot

#: The swarm counts as healed if all other entries started at least this long before the probe.
MIN_TIME_BEFORE_PROBE: Micros = 30_000_000

NODE_DOWN, NEVER_JOINED = "node-not-ready", "node-never-joined"


def tasks_in_transition(result: FinishedRun) -> set[str]:
    """Return the tasks that changed shortly before the end. They are exempt, because a service may restart forever."""
    since = result.ended_at - TRANSITION_TIME
    return {r.event.task for r in result.trace.of(TaskChanged, ContainerExited) if r.at >= since}


def is_healed(final: RunSnapshot) -> bool:
    """Return whether the swarm has had time to recover: there is a late probe, or all faults ended long ago.

    A problem at the end is a violation only if the swarm had time to recover, and is otherwise "not judged". It had
    time if the last fault or command ended at least 90 s earlier, or if the last entry creates a service named `probe`
    at least 30 s after the others. In a Raft-only cluster, that entry itself is named `probe`. For convergence, it is
    enough that its bound has passed.
    """
    entries = list(final.events(StepSent, FaultStarted))
    probes = [r for r in entries if creates_probe(r, final.result)]
    probes += [r for r in (*entries, *final.events(EntryNotFired)) if r.event.entry == PROBE]  # in a Raft-only cluster
    if probes and all(r is probes[-1] or r.at <= probes[-1].at - MIN_TIME_BEFORE_PROBE for r in entries):
        return True
    return not final.lasting_faults and final.last_disturbance <= final.at - RECOVERY_TIME


def end_problems(final: RunSnapshot) -> list[Violation]:
    """Return the violated end conditions of a swarm with a leader. Their time defaults to the end of the run.

    - Services have converged, and every node that is up is READY. No task is stuck, is PENDING although it fits a node,
      or lacks its secrets.
      Typical kinds are `task-not-running`, `slot-left-empty`, `wrong-replica-count` and `late-recovery`.
    - No READY node is still paused or drained by a component six minutes later (`node-left-unavailable`).
    - Every manager has applied what was committed, and has the same store. Changes can be replayed from the leader's
      log up to its last entry, and a request for later changes is rejected.
    - Every update has ended, unless it waits for a task.
    - Old tasks are deleted, and their addresses, subnets, ports and volumes are released.
    - The load balancers list every running container and none that has exited. A node that has returned to gossip has
      150 s to catch up. If gossip has lost a node's join of a network, or an endpoint fits no packet, syncs must pass
      it on at least every 90 s.
    """
    from . import endpoints, ingress, leaks, log_replay
    from .monitors import placement, updates, volumes

    result = final.result
    exempt = tasks_in_transition(result)
    problems = [
        *_check_tasks(result, exempt),
        *placement.check_final_placement(result, exempt),
        *_check_secrets(result, exempt),
        *leaks.check_leftovers(result, exempt),
        *leaks.check_task_history(result, exempt),
        *leaks.check_allocations(result, exempt),
        *volumes.check_volumes_released(final.store, exempt),
        *ingress.check_ingress(final.store.networks.values()),
        *log_replay.check_log_replay(result.cluster),
        *_check_first_command(result),
        *updates.check_updates_ended(final),
        *_check_members_caught_up(final),
        *_check_stores_equal(result.cluster),
        *(endpoints.check_endpoints(result) if result.scenario.checks_endpoints else ()),
    ]
    return [problem if problem.at else replace(problem, at=final.at) for problem in problems]


def absent_nodes(cluster: Cluster) -> Iterator[Violation]:
    """Yield the hosts that are on and still in the swarm, but not READY. The swarm must have a leader."""
    stored = cluster.store().nodes
    for name, node in cluster.nodes.items():
        id = node.identity.node_id if node.identity is not None else ""
        if not cluster.hosts[name].up:
            continue
        if id in stored and stored[id].status.state is not NodeState.READY:
            message = str(node.error) if node.has_given_up else stored[id].status.message
            facts = {"state": stored[id].status.state.name, "message": message, "at": stored[id].updated_at}
            yield violation(NODE_DOWN, "{node} is up but is {state}: {message}", node=name, **facts)
        elif not id and node.has_given_up:
            ready = {r.event.id for r in cluster.trace.of(NodeChanged) if r.event.state is NodeState.READY}
            # A host that joins again gets a node id such as `w1~2`.
            for entry in (n for n in stored.values() if n.id.partition("~")[0] == name and n.id not in ready):
                template = "{node} is listed, but its host has given up joining: {error}"
                yield violation(NEVER_JOINED, template, node=entry.id, error=str(node.error), at=entry.updated_at)


def _check_tasks(result: FinishedRun, exempt: set[str]) -> Iterator[Violation]:
    cluster = result.cluster
    store = cluster.store()
    running = {container.task for container in cluster.containers()}
    for task in store.tasks.values():
        node = store.nodes.get(task.node_id)
        if node is None or node.status.state is not NodeState.READY or task.id in exempt:
            continue
        if task.state is TaskState.ASSIGNED:
            yield violation("task-not-delivered", "{name} is still ASSIGNED on {node}, which is READY", task)
        if task.state is TaskState.RUNNING and task.id not in running:
            yield violation("running-without-container", "{name} is RUNNING on {node}, without a container", task)
        if task.state is TaskState.RUNNING and task.desired_state > TaskState.COMPLETE:
            yield violation("task-not-stopped", "{name} on {node} should have stopped, but is still running", task)


def _check_secrets(result: FinishedRun, exempt: set[str]) -> Iterator[Violation]:
    """Check that each node has the secrets of its running tasks. *secrets stay* checks that it has no others."""
    store = result.cluster.store()
    if not store.secrets:
        return
    for container in result.cluster.containers():
        task = store.tasks.get(container.task)
        driver = result.cluster.hosts[container.node].drivers.get("agent")
        if task is None or task.desired_state is not TaskState.RUNNING or task.id in exempt:
            continue
        held = driver.machine.secrets if driver is not None and isinstance(driver.machine, Agent) else {}
        for secret in (store.by_name(Secret, reference.name) for reference in task.spec.container.secrets):
            # A secret driver issues a separate secret for each task.
            if secret is not None and not {secret.id, f"{secret.id}.{task.id}"} & held.keys():
                template = "{name} runs on {node}, which lacks its secret {secret}"
                yield violation("secret-missing", template, task, secret=secret.name)


def _check_first_command(result: FinishedRun) -> Iterator[Violation]:
    """Check that the first command, sent before any fault, does not time out. It may be refused."""
    first = [r.event for r in result.trace.of(FaultStarted, StepSent, StepAnswered) if r.event.entry][:2]
    network = result.scenario.cluster.network
    is_answered_first = [type(event) for event in first] == [StepSent, StepAnswered]
    if not is_answered_first or network.loss or result.scenario.link_overrides:
        return
    sent, answer = first
    is_spare = any(name in result.scenario.spare for name in sent.nodes)
    if re.search("Timeout was reached|DeadlineExceeded", answer.error) and not is_spare:
        yield violation("command-timed-out", "`{verb}` timed out, though nothing was wrong", verb=answer.verb)


def _check_members_caught_up(final: RunSnapshot) -> Iterator[Violation]:
    """Check that members which know the leader have applied the entries that were committed long ago."""
    cluster = final.cluster
    leader = cluster.leader()
    raft = cluster.nodes[leader].raft if leader else None
    members = raft.members() if raft is not None else ()
    terms = [node.raft.term for node in cluster.nodes.values() if node.raft is not None]
    if raft is not None and raft.term < max(terms):
        # The leader may have been replaced without noticing.
        members = tuple(name for name in members if name != leader)
    snapshots = [snapshot for snapshot in (final, snapshot_at_pause(final.result)) if snapshot is not None]
    for problem in (problem for snapshot in snapshots for problem in lagging_members(snapshot)):
        if problem.node not in members or not cluster.hosts[problem.node].up:
            continue  # only the members that run at the end are judged, also for what they lacked at the pause
        peer = cluster.nodes[problem.node].raft
        if peer is not None and leader in peer.members():
            yield problem
    is_raft_only = cluster.spec.only
    if raft is not None and not is_raft_only:
        yield from _check_members_know_leader(final, raft.term, members)


def _check_members_know_leader(final: RunSnapshot, term: int, members: Collection[str]) -> Iterator[Violation]:
    """Check that all members know the leader. A member that does not is still listed as Reachable."""
    leader = final.cluster.leader()
    for name in dict.fromkeys(r.event.node for r in final.events(LeaderUnknown) if r.event.term == term):
        node = final.cluster.nodes[name]
        if name in members and node.host.up and node.raft is not None and leader not in node.raft.members():
            template = "{node} is a member of the Raft group, but cannot answer the leader"
            yield violation(MEMBER_BEHIND, template, node=name, at=final.at)


def _check_stores_equal(cluster: Cluster) -> Iterator[Violation]:
    """Check that managers that have applied the same entries have the same store, with or without a snapshot."""
    leader = cluster.leader()
    store = cluster.store()
    for name, node in cluster.nodes.items():
        is_running_manager = node.raft is not None and cluster.hosts[name].up
        if name == leader or not is_running_manager or name in cluster.store_recorder.former_managers:
            continue
        copy = cluster.store(name)
        if copy.index == store.index and copy.tables != store.tables:
            template = "{node} and {leader} have applied the same entries, but their stores differ"
            yield violation("stores-differ", template, node=name, leader=leader)
