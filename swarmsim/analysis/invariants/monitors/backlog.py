"""Checks that an idle leader has no work left, other than work that waits for a timer or a node.

The check runs just before each command and fault, because those often repair such a mistake by chance.

It is skipped on a network with `loss` or `links`, and after a fault that holds up messages or delays work.
"""

from collections.abc import Iterator
from typing import ClassVar

from swarmsim.analysis.checks.violation import Violation, violation
from swarmsim.api.objects import Node, Service, Task
from swarmsim.api.specs import Global, GlobalJob, PublishMode, ResolutionMode
from swarmsim.api.states import Availability, NodeState, TaskState
from swarmsim.api.values import Micros
from swarmsim.swarm.manager.allocator.allocator import Allocator
from swarmsim.swarm.manager.scheduler import Scheduler
from swarmsim.swarm.manager.scheduler.volumes import cluster_mounts
from swarmsim.swarm.store import MemoryStore
from swarmsim.trace import events
from swarmsim.trace.recorder import Recorded
from ..fit import nodes_that_fit
from ..leader_caches import check_allocator_cache, check_scheduler_cache, check_scheduler_queue
from .base import ObservedRun, RunMonitor

IS_IDLE = "a leader is idle before a command or fault"
NEW_LEADER = "a new leader has rebuilt its records while ended tasks are in the store"
WAITING = "a task waits for a node while the leader is idle"
SERVICE_GONE = "a service that has tasks is removed"
NODE_GONE = "a node that has global tasks is removed"


class BacklogMonitor(RunMonitor):
    kinds: ClassVar[dict[str, str]] = {
        "ended-task-ignored": "A task has ended, and was neither restarted nor given up.",
        "task-not-moved": "A task stays on a node that is drained, DOWN or removed.",
        "task-not-scheduled": "A pending task fits a node, or is missing from the scheduler's queue.",
        "task-not-allocated": "The allocator has overlooked a waiting task.",
        "outdated-task-pending": "A task that an update replaced is still pending.",
        "task-not-deleted": "A removed task that does not run is still in the store.",
        "task-outlives-service": "A task is kept although its service was removed.",
        "task-outlives-node": "A task is kept although its node was removed.",
        "task-outlives-job-run": "A task is kept although its job was started again.",
        "wrong-ports": "A service does not publish the ports of its spec.",
        "virtual-ip-leaked": "A service keeps a virtual IP that it does not need.",
        "wrong-node-record": "The scheduler's record of a node differs from the store.",
        "address-leaked": "The allocator holds an address that nothing uses.",
        "address-not-recorded": "The allocator has no record of an address that is in use.",
        "port-leaked": "The allocator holds a port that nothing uses.",
        "port-not-recorded": "The allocator has no record of a port that is in use.",
    }

    situations = (IS_IDLE, NEW_LEADER, WAITING, SERVICE_GONE, NODE_GONE)

    def __init__(self, run: ObservedRun) -> None:
        super().__init__(run)
        self._led_from = 0  # the index of the last write before this leader took over
        self._checked_index = 0  # the index at which the store was last checked
        self._abandoned: dict[str, Micros] = {}  # global task -> the time of its node's removal
        self._declined: set[str] = set()  # the tasks that a user's placement has left without one of the suitable nodes
        self.handlers = {
            events.StepSent: self._check,
            events.FaultStarted: self._check,
            events.FaultEnded: self._check,
            events.LeadershipGained: self._on_new_leader,
        }
        if not self._scope.checks("placed-on-failing-node"):  # a user's placement chooses the nodes
            self.handlers[events.TaskNotPlaced] = self._on_task_not_placed
        run.view.watchers[Service].append(self._on_service)
        run.view.watchers[Node].append(self._on_node)

    def _on_new_leader(self, recorded: Recorded) -> None:
        self._led_from = self._view.index
        # Only the leader that saw a node's removal deletes its tasks. Excuse those that it may have been busy with.
        self._abandoned = {id: at for id, at in self._abandoned.items() if at <= self._idle.idle_at}

    def _on_task_not_placed(self, recorded: Recorded) -> None:
        e: events.TaskNotPlaced = recorded.event
        self._declined.discard(e.task)
        if sum(count for _, count, _ in e.refusals) < len(self._view.nodes):
            self._declined.add(e.task)

    def _on_service(self, old: Service | None, new: Service | None) -> None:
        if new is None:
            self.reach(SERVICE_GONE, old is not None and any(t.service_id == old.id for t in self._view.tasks.values()))

    def _on_node(self, old: Node | None, new: Node | None) -> None:
        if old is not None and new is None:
            services = {id for id, service in self._view.services.items() if isinstance(service.spec.mode, Global)}
            tasks = {t.id for t in self._view.tasks.values() if t.node_id == old.id and t.service_id in services}
            self.reach(NODE_GONE, tasks)
            self._abandoned |= dict.fromkeys(tasks, self._view.now)

    def _check(self, recorded: Recorded) -> None:
        view = self._view
        leader = self._cluster.leader()
        if leader is None or self._checked_index == view.index or not self._idle.is_idle(recorded.at):
            return
        self._checked_index = view.index
        self.reach(IS_IDLE)
        store = self._cluster.store()
        self.reach(NEW_LEADER, self._led_from and any(task.state > TaskState.RUNNING for task in store.tasks.values()))
        for task in store.tasks.values():
            self.violations += self._check_task(task, store)
        for driver in self._cluster.hosts[leader].drivers.values():
            if isinstance(driver.machine, Scheduler):
                self.violations += check_scheduler_cache(driver.machine, store, self._view)
                self.violations += check_scheduler_queue(driver.machine, store, self._view.newest)
            elif isinstance(driver.machine, Allocator):
                self.violations += check_allocator_cache(driver.machine, store)
                allocated = (s for s in store.services.values() if s.id not in driver.machine.unallocated_services)
                self.violations += (problem for service in allocated for problem in _check_endpoint(service, store))

    def _check_task(self, task: Task, store: MemoryStore) -> Iterator[Violation]:
        service, node, state = store.services.get(task.service_id), store.nodes.get(task.node_id), task.status.state
        is_with_agent = TaskState.ASSIGNED <= state <= TaskState.RUNNING
        if task.desired_state is TaskState.REMOVE:
            if not is_with_agent:
                template = "{name} was removed and does not run, but is still in the store"
                yield violation("task-not-deleted", template, task)
        elif service is None:
            if task.service_id:
                yield violation("task-outlives-service", "{name} was kept, though its service was removed", task)
        elif task.id in self._abandoned:
            yield violation("task-outlives-node", "{name} was kept, though its node was removed", task)
        elif task.job_iteration not in (None, service.job_iteration) and (
            state <= TaskState.RUNNING or isinstance(service.spec.mode, GlobalJob)
        ):
            yield violation("task-outlives-job-run", "{name} was kept, though its job has been started again", task)
        elif state is TaskState.PENDING:
            yield from self._check_pending_task(task, service, store)
        elif task.desired_state is TaskState.RUNNING and state > TaskState.RUNNING:
            yield violation("ended-task-ignored", "{name} has ended, and was neither restarted nor given up", task)
        elif task.desired_state is TaskState.RUNNING and is_with_agent:
            if node is None or node.status.state is NodeState.DOWN or node.spec.availability is Availability.DRAIN:
                yield violation("task-not-moved", "{name} was left on {node}, which is drained, DOWN or removed", task)

    def _check_pending_task(self, task: Task, service: Service, store: MemoryStore) -> Iterator[Violation]:
        """Check a PENDING task. A task of an older spec is not retried, but may be shut down (`noSuitableNode`)."""
        version = task.spec_version or 0
        is_declined = task.id in self._declined and not task.node_id  # a placement is not asked about global tasks
        if task.desired_state > TaskState.COMPLETE:
            # Whether the current leader wrote the task, and did so after the service's spec changed.
            is_rewritten = self._view.write_index[task.id] > max(self._led_from, self._view.spec_index[service.id])
            is_outdated = version < service.spec_version
            if is_rewritten and is_outdated and not task.node_id and task.updated_at > self._idle.last_disruption:
                yield violation("outdated-task-pending", "{name} was replaced by an update, but is still PENDING", task)
        elif version >= self._view.newest[service.id] and not cluster_mounts(task) and not is_declined:
            self.reach(WAITING)
            for node in nodes_that_fit(task, store):
                # A stopping task no longer counts for `max_replicas`, but only its end wakes the scheduler.
                if all(other.desired_state <= TaskState.COMPLETE for other in self._view.on_node[node.id].values()):
                    template = "{name} is PENDING, though it fits {free}"
                    yield violation("task-not-scheduled", template, task, free=node.hostname)
                    return


def _check_endpoint(service: Service, store: MemoryStore) -> Iterator[Violation]:
    """Check that a service has the ports of its spec, and virtual IPs only on the networks that it needs."""
    spec, endpoint = service.spec.endpoint, service.endpoint
    desired = spec.ports if spec is not None else ()
    actual = endpoint.ports if endpoint is not None else ()
    numbers = {(port.protocol, port.published_port) for port in actual}
    is_renumbered = any(port.published_port and (port.protocol, port.published_port) not in numbers for port in desired)
    missing = {(p.publish_mode, p.target_port) for p in desired} - {(p.publish_mode, p.target_port) for p in actual}
    if len(desired) != len(actual) or missing or is_renumbered:
        yield violation("wrong-ports", "{service} does not publish the ports of its spec", service=service.name)
    if endpoint is None:
        return
    targets = {attachment.target for attachment in service.spec.task.networks}
    is_routed = any(port.publish_mode is PublishMode.INGRESS for port in desired)
    for network_id, _ in endpoint.virtual_ips:
        network = store.networks.get(network_id)
        if network is None:
            continue  # the addresses of a removed network have gone with it
        is_used = bool(targets & {network.id, network.name}) or (network.spec.ingress and is_routed)
        if not is_used or (spec is not None and spec.mode is ResolutionMode.DNSRR):
            template = "{service} keeps a virtual IP on {network}, which it does not need"
            yield violation("virtual-ip-leaked", template, service=service.name, network=network.name)
