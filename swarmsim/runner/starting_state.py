"""Brings a new cluster into the state of a scenario's `now` section, and then hands it to the orchestrators.

1. The orchestrators are stopped, and the services are created by the usual commands.
2. The running tasks are written to the store. The allocator, the scheduler and the agents handle them as always, but
   their containers need no time to start. Paused nodes are active meanwhile, so that they accept their tasks.
3. The other tasks, the update status and the nodes' states are written.
4. The orchestrators start. Like those of a new leader, they find everything in the store: they rebuild the restart
   history from the dead tasks, and resume restart delays and updates.

All of this takes less than a second of simulated time. Its end is the anchor `steady`, whether or not the swarm has
converged. From then on, nothing here takes part in the run.
"""

from collections.abc import Callable, Generator, Iterator
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, Any

import simpy

from swarmsim.api.constraints import node_matches
from swarmsim.api.ids import new_id
from swarmsim.api.mounts import local_data
from swarmsim.api.objects import Node, Service, Task, TaskStatus, UpdateStatus
from swarmsim.api.present import CURRENT, PREVIOUS, Activity, ServiceNow, TaskNow
from swarmsim.api.specs import Replicated, ReplicatedJob, RestartCondition
from swarmsim.api.states import UPDATE_IN_PROGRESS, UPDATE_PAUSED, Availability, NodeState, TaskState, UpdateState
from swarmsim.machine import SECOND, Batch, Machine, Micros
from swarmsim.swarm.manager.orchestrator.event_loop import EventLoop
from swarmsim.swarm.manager.orchestrator.task import constraints_of, delete_task, is_job, new_task, restart_condition
from swarmsim.swarm.manager.scheduler.scheduler import Scheduler
from swarmsim.swarm.store import Transaction
from swarmsim.trace.events import StateRestored, TaskNotPlaced
from swarmsim.world.sim import rng
from swarmsim.world.sim.known_failures import error_of

if TYPE_CHECKING:
    from swarmsim.scenario.loader import Scenario
    from swarmsim.world.cluster import Cluster

Waiting = Generator[simpy.Event, Any]
StoreChange = Callable[[Transaction], Any]

_ORCHESTRATORS = ("orchestrator", "global_orchestrator")
_JOBS_ORCHESTRATOR = "jobs_orchestrator"
#: Any later update gets a higher version, because that is an index of the Raft log. Older specs have none.
_SPEC_VERSIONS = {PREVIOUS: 1, CURRENT: 2}
_DROPPED_ERROR = "no suitable node (the scheduler no longer tries, because the service has changed)"
_POLL_INTERVAL: Micros = 50_000
#: In this time the allocator and the scheduler judge the waiting tasks, as the real ones have done long ago.
_SCHEDULING_TIME: Micros = 150_000
#: The longest wait for a leader, or for a node that has lost its manager to start the running tasks.
_LEADER_TIMEOUT: Micros = 60 * SECOND
#: The longest wait for running tasks that have no node yet. One that gets no address never makes progress.
_PROGRESS_TIMEOUT: Micros = 2 * SECOND


class StartingState:
    """The set-up of one run. Call `hold`, create the services, and call `restore`."""

    def __init__(self, scenario: Scenario, cluster: Cluster) -> None:
        self._now = scenario.now or {}
        self._cluster, self._env = cluster, cluster.env
        self._paused = [host.name for host in scenario.hosts if host.availability == "pause"]
        self._random = rng.stream(cluster.seed, "starting state")
        self._leader = ""
        has_job = any(state.completions for state in self._now.values())
        self._orchestrators = (*_ORCHESTRATORS, _JOBS_ORCHESTRATOR) if has_job else _ORCHESTRATORS
        self._in_flight: set[str] = set()  # the new tasks for which an update waits
        for name, service in self._now.items():
            for spec_name, failure in service.failures.items():
                cluster.known_failures.add(service.specs.get(spec_name) or scenario.services[name], failure)

    def hold(self) -> Waiting:
        """Wait for the nodes that are down to crash, and for a leader. Then stop its orchestrators."""
        yield self._env.timeout(1)
        while not self._has_working_leader() and self._env.now < _LEADER_TIMEOUT:
            yield self._env.timeout(_POLL_INTERVAL)
        if self._has_working_leader():
            self._leader = self._cluster.leader() or ""
            for name in self._orchestrators:
                self._cluster.hosts[self._leader].halt(name, 0)

    def _has_working_leader(self) -> bool:
        leader = self._cluster.leader()
        return leader is not None and _ORCHESTRATORS[0] in self._cluster.hosts[leader].drivers

    def restore(self) -> Generator[simpy.Event, Any, bool]:
        """Write the state and start the orchestrators. Return False if there is no leader to do that."""
        if not self._leader:
            return False
        cluster, store = self._cluster, self._cluster.store()
        down = [name for name, host in cluster.hosts.items() if not host.up]
        services = [service for service in store.services.values() if service.name in self._now or not is_job(service)]
        states = {service.id: self._now.get(service.name) or self._ordinary(service, down) for service in services}

        changes: list[StoreChange] = [partial(_mark_down, name) for name in down]
        changes += [partial(_set_availability, name, Availability.ACTIVE) for name in self._paused]
        for service in services:
            changes.append(partial(_set_spec, service.id, states[service.id]))
            changes += self._first_tasks(service, states[service.id])
        yield from self._write(changes)
        yield from self._wait_for_running_tasks()
        if changes := list(self._replacements_for_refused_tasks()):
            yield from self._write(changes)
            yield from self._wait_for_running_tasks()
        # A task that has found no place yet will be started like any other.
        unplaced = (id for id, task in store.tasks.items() if task.status.state < TaskState.ASSIGNED)
        cluster.known_failures.already_running.difference_update(unplaced)

        changes = [partial(_set_availability, name, Availability.PAUSE) for name in self._paused]
        for service in services:
            changes.append(partial(_set_update, service.id, states[service.id]))
            changes += self._other_tasks(service, states[service.id])
        yield from self._write(changes)
        yield self._env.timeout(_SCHEDULING_TIME)
        data = tuple(item for service in services for item in _data_elsewhere(service, states[service.id]))
        self._start_orchestrators(cluster.trace.record(StateRestored(data), self._env.now, 0))
        return True

    def _ordinary(self, service: Service, down: list[str]) -> ServiceNow:
        """Return the state of a service that the `now` section does not list: all its tasks run."""
        mode, task = service.spec.mode, service.spec.task
        if isinstance(mode, Replicated):
            return ServiceNow(tuple(TaskNow(slot) for slot in range(1, mode.replicas + 1)))
        nodes = (node for node in self._cluster.store().nodes.values() if node.id not in down)
        usable = (node for node in nodes if node.spec.availability is not Availability.DRAIN)
        matching = (node for node in usable if node_matches(constraints_of(task.placement), node))
        return ServiceNow(tuple(TaskNow(0, node.id) for node in matching))

    # -- tasks --
    def _first_tasks(self, service: Service, state: ServiceNow) -> Iterator[StoreChange]:
        """Yield the changes that create the running tasks, after the dead ones that have used up restart attempts."""
        for entry in state.tasks:
            policy = state.specs.get(entry.spec, service.spec).task.restart
            attempts = policy.max_attempts if policy and entry.activity is Activity.GIVEN_UP else entry.attempts
            if entry.activity in (Activity.RESTARTING, Activity.FAILING) and not _is_in_flight(state, entry):
                attempts -= 1  # the orchestrator makes the last of these restarts
            for _ in range(attempts):
                yield _creation(self._ended(self._task(service, state, entry), TaskState.FAILED, TaskState.SHUTDOWN))
            if entry.activity is Activity.RUNNING:
                task = self._task(service, state, entry)
                self._cluster.known_failures.already_running.add(task.id)
                yield _creation(task)

    def _other_tasks(self, service: Service, state: ServiceNow) -> Iterator[StoreChange]:
        """Yield the changes that create the tasks which do not run. The restart policy judges those that have ended."""
        for entry in (entry for entry in state.tasks if entry.activity is not Activity.RUNNING):
            task = self._task(service, state, entry)
            if _is_in_flight(state, entry):
                self._in_flight.add(task.id)
            elif entry.activity is not Activity.WAITING:
                is_periodic = entry.activity is Activity.RESTARTING and restart_condition(task) is RestartCondition.ANY
                is_complete = (is_periodic and not is_job(service)) or entry.activity is Activity.FINISHED
                task = self._ended(task, TaskState.COMPLETE if is_complete else TaskState.FAILED, task.desired_state)
            yield _creation(task)
            if entry.is_dropped:
                yield partial(self._drop, task)

    def _ended(self, task: Task, state: TaskState, desired: TaskState) -> Task:
        status = TaskStatus(state, "finished", "", task.status.timestamp, 0)
        if state is TaskState.FAILED:
            error, code = "it failed before the simulation began", 1
            if failure := self._cluster.known_failures.of(task, task.node_id):
                error, code = error_of(failure, task, task.node_id) or error, failure.exit or code
            status = TaskStatus(state, "started", error, task.status.timestamp, code)
        return task.evolve(status=status, desired_state=desired)

    def _drop(self, task: Task, tx: Transaction) -> None:
        """Keep a new task out of the scheduler's queue, with the error of its last attempt."""
        scheduler = self._cluster.hosts[self._leader].drivers["scheduler"].machine
        assert isinstance(scheduler, Scheduler), f"the scheduler is {scheduler!r}"
        scheduler.dropped.add(task.id)
        self._cluster.trace.record(TaskNotPlaced(task.id, task.name, _DROPPED_ERROR), self._env.now, 0)

    def _task(self, service: Service, state: ServiceNow, entry: TaskNow) -> Task:
        version: Any = 0 if entry.is_dropped else _SPEC_VERSIONS.get(entry.spec)
        source = service.evolve(spec=state.specs.get(entry.spec, service.spec), spec_version=version)
        swarm = self._cluster.store().cluster
        task = new_task(swarm, source, entry.slot, entry.node, self._env.now, new_id(self._random))
        if is_job(service):  # its slots begin with 0
            slot = max(0, entry.slot - 1)
            return task.evolve(slot=slot, desired_state=TaskState.COMPLETE, job_iteration=service.job_iteration)
        return task

    def _wait_for_running_tasks(self) -> Waiting:
        tasks = self._cluster.store().tasks
        waiting = sorted(self._cluster.known_failures.already_running)
        last_progress = self._env.now
        timeout = _PROGRESS_TIMEOUT
        while waiting and self._env.now - last_progress < timeout:
            yield self._env.timeout(_POLL_INTERVAL)
            remaining = [id for id in waiting if id in tasks and _is_on_its_way(tasks[id])]
            if len(remaining) < len(waiting):
                last_progress = self._env.now
            waiting = remaining
            is_assigned = any(tasks[id].status.state >= TaskState.ASSIGNED for id in waiting)
            timeout = _LEADER_TIMEOUT if is_assigned else _PROGRESS_TIMEOUT

    def _replacements_for_refused_tasks(self) -> Iterator[StoreChange]:
        """Let the scheduler place each replica that its node cannot take, as after an edit of the service."""
        for task in self._cluster.store().tasks.values():
            if task.slot and task.node_id and task.status.state is TaskState.PENDING and task.status.err:
                new = task.evolve(id=new_id(self._random), node_id="", status=TaskStatus(TaskState.NEW, "created"))
                self._cluster.known_failures.already_running.add(new.id)
                yield delete_task(task.id, 0)
                yield _creation(new.evolve(networks=(), endpoint=None))

    # -- the leader --
    def _write(self, changes: list[StoreChange]) -> Waiting:
        host = self._cluster.hosts[self._leader]
        client = host.drivers.get("client") or host.spawn("client", Machine(), {}, 0)
        yield host.performers[Batch](client, Batch(changes))

    def _start_orchestrators(self, cause: int) -> None:
        host, manager = self._cluster.hosts[self._leader], self._cluster.nodes[self._leader].manager.machine
        if manager is None or self._cluster.leader() != self._leader:
            return  # a new leader starts its own
        for name in (name for name in self._orchestrators if name not in host.drivers):
            orchestrator = manager.factory(name)
            assert isinstance(orchestrator, EventLoop), f"{name} is {orchestrator!r}"
            orchestrator.updates.in_flight = self._in_flight
            host.spawn(name, orchestrator, {}, cause)


def _is_in_flight(state: ServiceNow, entry: TaskNow) -> bool:
    """Return whether an update still has to see this task start or fail. An earlier failure may still be unread."""
    is_undecided = entry.activity in (Activity.WAITING, Activity.FAILING)
    return is_undecided and state.update in UPDATE_IN_PROGRESS and entry.spec == CURRENT


def _is_on_its_way(task: Task) -> bool:
    return task.status.state < TaskState.RUNNING and not task.status.err


def _data_elsewhere(service: Service, state: ServiceNow) -> Iterator[tuple[str, str, tuple[str, ...]]]:
    for entry in (entry for entry in state.tasks if entry.data_on):
        if sources := local_data(service.spec.task.container):
            yield f"{service.name}.{entry.place}", entry.data_on, sources


# -- changes to the store --
def _creation(task: Task) -> StoreChange:
    return lambda tx: tx.create(task)


def _mark_down(name: str, tx: Transaction) -> None:
    if (node := tx.get(Node, name)) is not None:
        tx.update(node.evolve(status=node.status.evolve(state=NodeState.DOWN, message="heartbeat failure")))


def _set_availability(name: str, availability: Availability, tx: Transaction) -> None:
    if (node := tx.get(Node, name)) is not None:
        tx.update(node.evolve(spec=replace(node.spec, availability=availability)))


def _set_spec(service_id: str, state: ServiceNow, tx: Transaction) -> None:
    if (service := tx.get(Service, service_id)) is not None:
        spec = service.spec
        if state.max_concurrent and isinstance(spec.mode, ReplicatedJob):
            spec = replace(spec, mode=replace(spec.mode, max_concurrent=state.max_concurrent))
        tx.update(service.evolve(spec=spec, spec_version=_SPEC_VERSIONS[CURRENT]))


def _set_update(service_id: str, state: ServiceNow, tx: Transaction) -> None:
    service, previous = tx.get(Service, service_id), state.specs.get(PREVIOUS)
    if service is not None and (previous or state.update):
        message = "update paused due to a failure before the run" if state.update in UPDATE_PAUSED else "before the run"
        update = None if state.update is UpdateState.COMPLETED else state.update  # the managers never read that
        status = None if update is None else UpdateStatus(update, message, tx.now)
        version = None if previous is None else _SPEC_VERSIONS[PREVIOUS]
        tx.update(service.evolve(previous_spec=previous, previous_spec_version=version, update_status=status))
