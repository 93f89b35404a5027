"""Asks the simulated cluster whether it is at rest, so that a run without `duration` does not end too early.

The swarm is *at rest* when none of this work is under way, up to the limits below:

- In a Raft-only cluster, the leader has been dropped, or a heartbeat has yet to show whether a step has unseated it.
- An engine is starting.
- An agent is looking for a manager, and knows one that it can reach.
- An orchestrator has set a timer for a restart delay, or for the delay or the monitoring of an update.
- An agent is pulling, starting or stopping a task, or a container has yet to reach the end of its `run` time.

Work that repeats for ever does not count: heartbeats, elections without a quorum, the timers of a user's component, and
the exits and restarts of a slot that keeps being restarted. Nor does housekeeping that is hours or months away, which
rotates keys, renews certificates, and orphans the tasks of a node that has been DOWN for a day.
"""

from collections import Counter
from collections.abc import Iterator
from typing import TYPE_CHECKING, Any

from swarmsim.analysis.checks.convergence.retries import MAX_RETRIES
from swarmsim.analysis.history.traffic import service_of
from swarmsim.api.objects import Task
from swarmsim.api.specs import RestartCondition, RestartPolicy
from swarmsim.api.states import UPDATE_IN_PROGRESS, NodeRole, NodeState, TaskState
from swarmsim.api.values import Micros
from swarmsim.machine import SECOND
from swarmsim.swarm.ca.access import handshake
from swarmsim.trace.events import ContainerExited, RestartScheduled, ServiceChanged, SessionFailed, TaskChanged

if TYPE_CHECKING:
    from swarmsim.analysis.checks import ConvergenceBound
    from swarmsim.swarm.store import MemoryStore
    from swarmsim.world.cluster import Cluster

#: A manager may refuse an agent for good. Otherwise, this is enough for about 60 attempts to pick the right one.
MAX_RECONNECTION_TIME: Micros = 600 * SECOND
#: An agent that has lost more sessions than this since the last disturbance is going to lose the next one too.
MAX_LOST_SESSIONS = 10
#: The longest time that messages and writes take between two steps of a task.
MAX_GAP: Micros = SECOND // 2
#: A swarm never rests if it works for this long, and a service never does if one of its slots gets this many tasks.
MAX_WORK_TIME: Micros = 7 * 86_400 * SECOND
MAX_TASKS_PER_SLOT = MAX_RETRIES + 1
_ENDS = (TaskState.COMPLETE, TaskState.FAILED, TaskState.REJECTED)


class RestWatch:
    """The wait for a swarm that is still working. `until` is the time at which to ask it again."""

    def __init__(self, cluster: Cluster, bound: ConvergenceBound) -> None:
        self.until: Micros = 0
        self._cluster = cluster
        self._bound = bound
        self._since: Micros = -1  # when the run would have ended without this wait

    def extend(self, now: Micros) -> bool:
        """Move `until` past `now` and return True if the swarm is not at rest."""
        is_waiting = self._since > self._bound.last_disturbance
        waited = now - self._since if is_waiting else 0
        if waited > MAX_WORK_TIME:
            return False
        if not (self._may_lose_leader() or self._is_node_returning() or self._has_work_on_services()):
            return False
        self._since = now - waited
        self.until = now + max(SECOND, waited // 8)  # a long wait thus needs few questions
        return True

    def _may_lose_leader(self) -> bool:
        cluster, leader = self._cluster, self._cluster.leader()
        waited = cluster.env.now - self._bound.last_disturbance
        if not cluster.spec.only or leader is None or not self._bound.may_elect or waited > self._bound.total:
            return False
        raft, swarm = cluster.nodes[leader].raft, cluster.spec.swarm
        assert raft is not None, f"{leader} leads without a Raft member"
        return waited < swarm.heartbeat_tick * swarm.raft.tick or leader not in raft.members()

    def _is_node_returning(self) -> bool:
        cluster = self._cluster
        if any(host.starting is not None for host in cluster.hosts.values()):
            return True
        leader = cluster.leader()
        if leader is None or cluster.env.now > self._bound.last_disturbance + MAX_RECONNECTION_TIME:
            return False
        stored = cluster.store(leader).nodes
        lost_sessions = Counter(e.node for e in self._events_since(self._bound.last_disturbance, SessionFailed))
        for name, node in cluster.nodes.items():
            agent = node.agent
            if agent is None or agent.node_id not in stored or lost_sessions[name] > MAX_LOST_SESSIONS:
                continue
            if agent.manager and stored[agent.node_id].status.state is NodeState.READY:
                continue
            is_demoted = node.raft is None and stored[agent.node_id].role is NodeRole.WORKER
            known = [name] if agent.local_manager() and not is_demoted else agent.remotes.weights
            if any(self._grants_session(manager, name, leader) for manager in known):
                return True
        return False

    def _grants_session(self, manager: str, name: str, leader: str) -> bool:
        """Return whether the agent on the host `name` can reach the leader through this manager."""
        server, client = self._cluster.nodes[manager], self._cluster.nodes[name]
        if server.raft is None or leader not in server.raft.members():
            return False
        if not (
            self._cluster.network.can_connect(name, manager) and self._cluster.network.can_connect(manager, leader)
        ):
            return False
        return handshake(client.host.credentials, server.host.credentials, client.wall_clock, server.wall_clock) is None

    def _has_work_on_services(self) -> bool:
        tasks = list(self._tasks_in_progress())
        updating: list[str] = []
        in_motion: set[str] = set()
        if leader := self._cluster.leader():
            store = self._cluster.store(leader)
            tasks += self._tasks_between_steps(store)
            updating += self._services_being_written(leader)
            drivers = self._cluster.hosts[leader].drivers.values()
            for timer in (name for driver in drivers for name in driver.timer_names()):
                match timer:
                    case ("start", task_id) if task_id in store.tasks:
                        tasks.append(store.tasks[task_id])
                    case ("update", service_id, *_) if service_id in store.services:
                        # A start-first update whose tasks fail starts over for ever, with the status COMPLETED.
                        status = store.services[service_id].update_status
                        if status is None or status.state in UPDATE_IN_PROGRESS:
                            updating.append(store.services[service_id].spec.name)
            in_motion = self._starting_or_stopping(tasks, store)
        if not tasks and not updating:
            return False
        changes = self._events_since(self._bound.last_disturbance, TaskChanged)
        created = Counter(e.name for e in changes if e.action == "CREATE")
        endless = {service_of(slot) for slot, count in created.items() if count > MAX_TASKS_PER_SLOT}
        ends = Counter(e.name for e in changes if e.now in _ENDS and e.was is not e.now)
        working = [task for task in tasks if not _repeats_for_ever(task, ends[task.name], task.id in in_motion)]
        return any(service not in endless for service in (*updating, *(service_of(task.name) for task in working)))

    def _starting_or_stopping(self, tasks: list[Task], store: MemoryStore) -> set[str]:
        """Return the IDs of the tasks that start or stop for another reason than the exit of a container."""
        exited = {e.task for e in self._events_since(0, ContainerExited) if e.why == "exited"}
        restarts = {e.replacement for e in self._events_since(0, RestartScheduled) if e.task in exited}
        ids = set()
        for task in tasks:
            stored, node = store.tasks.get(task.id), store.nodes.get(task.node_id)
            if stored is not None and stored.desired_state <= TaskState.COMPLETE:
                if stored.state < TaskState.RUNNING and task.id not in restarts:
                    ids.add(task.id)
            elif stored is None or stored.state <= TaskState.RUNNING:
                if node is not None and node.status.state is not NodeState.DOWN:  # otherwise it cannot be told to stop
                    ids.add(task.id)
        return ids

    def _events_since(self, since: Micros, *kinds: type) -> list[Any]:
        return [recorded.event for recorded in self._cluster.trace.of(*kinds) if recorded.at >= since]

    def _services_being_written(self, leader: str) -> list[str]:
        """Return the services that have just changed, as at the end of a rollback, if the leader is still writing."""
        raft = self._cluster.nodes[leader].raft
        assert raft is not None, f"{leader} leads without a Raft member"
        if not raft.proposer.is_locked:
            return []
        return [e.service for e in self._events_since(self._cluster.env.now - MAX_GAP, ServiceChanged)]

    def _tasks_in_progress(self) -> Iterator[Task]:
        for name, engine in self._cluster.engines.items():
            yield from engine.tasks_in_progress()
            agent = self._cluster.nodes[name].agent
            # A frozen agent never sees that a container has started.
            if agent is not None and agent.manager and not self._cluster.hosts[name].is_frozen:
                managed = agent.worker.tasks.values()
                yield from (each.task for each in managed if each.status.state is TaskState.STARTING)

    def _tasks_between_steps(self, store: MemoryStore) -> Iterator[Task]:
        """Yield the desired tasks for which only a message or a write is under way."""
        for e in self._events_since(self._cluster.env.now - MAX_GAP, TaskChanged, ContainerExited):
            task = store.tasks.get(e.task)
            if task is None or task.desired_state > TaskState.COMPLETE:
                continue
            if type(e) is ContainerExited or task.state is not task.desired_state:
                yield task


def _repeats_for_ever(task: Task, ends: int, is_in_motion: bool) -> bool:
    """Return whether the task's work is part of an endless series of restarts.

    `ends` counts the slot's tasks that have ended by themselves. `is_in_motion` is true while the task starts or stops
    for another reason than an exit, such as a command.
    """
    policy, behaviour = task.spec.restart or RestartPolicy(), task.spec.container.behaviour
    if policy.condition is RestartCondition.NONE:
        return ends > 1  # a job's orchestrator fills the slot all the same
    outlives_window = behaviour.run is not None and 0 < (policy.window or 0) <= min(behaviour.run)
    if 0 < policy.max_attempts <= MAX_RETRIES and not outlives_window:
        return ends > policy.max_attempts + 1  # the `window` has forgotten some attempts
    restarts_after_success = policy.condition is RestartCondition.ANY and task.job_iteration is None
    if behaviour.run is not None and (behaviour.exit or restarts_after_success) and not is_in_motion:
        return True
    return ends > 1
