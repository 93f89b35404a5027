"""Tracks each service over time: its desired replicas, its state in the store, and its containers.

`serving` and `served` look at each container on its own node, and ignore partitions and routes. To know whether a
replica is available or reachable, read `replicas`, which builds on them.

A container answers while Docker sends it traffic. That starts when it runs and has passed its health check, if any. It
ends when the container exits or when its own node removes it from the load balancers, 2 s before an orderly stop. It
does not answer while it is failing, because it hangs or misses a service that it needs, or before its program accepts
connections (`x-sim: {listen}`).

A task without a network, or whose engine is stopped, serves until its container exits. A task that is shut down while
its container waits to become healthy serves only if its node still adds it to the load balancers, as a partitioned node
does.
"""

from bisect import bisect_right
from collections.abc import Callable, Iterable, Iterator, Sequence
from heapq import heappop, heappush
from typing import NamedTuple

from swarmsim.api.states import UPDATE_IN_PROGRESS, TaskState, UpdateState
from swarmsim.api.values import Micros
from swarmsim.trace import events
from swarmsim.trace.recorder import Recorded
from .needed_nodes import NeededNodes
from .step_function import FOREVER, StepFunction, running_total

Handler = Callable[[Recorded], None]


class ReplicaLevel(NamedTuple):
    """The numbers of serving and desired replicas from `at` on. `seq` identifies the event that changed them."""

    at: Micros
    seq: int
    serving: int
    desired: int


class PendingPeriod(NamedTuple):
    """A period in which a task that should run had no node, with its error. `end` is None if it has not ended."""

    start: Micros
    end: Micros | None
    error: str


class ServingPeriod(NamedTuple):
    """A period in which one task served. `until` is None if it has not ended."""

    service: str
    node: str
    since: Micros
    until: Micros | None


class CountChange(NamedTuple):
    """A container that began (+1) or ceased (-1) to be counted as running, or as serving."""

    at: Micros
    node: str
    task: str
    change: int


class ServiceHistory:
    """The history of one service name. If the service is recreated, the tasks of its predecessor are not counted."""

    def __init__(self, name: str, desired_only: bool = False) -> None:
        self.name = name
        self.event: events.ServiceChanged | None = None  # the latest write
        self.events: list[Recorded] = []
        self.stored: StepFunction[bool] = StepFunction(False)  # whether it is in the store, and thus listed by docker
        self.levels: list[ReplicaLevel] = []
        self.running: StepFunction[int] = StepFunction(0)  # the number of its containers
        self.running_changes: list[CountChange] = []
        self.serving: StepFunction[int] = StepFunction(0)  # tasks that get traffic
        self.desired: StepFunction[int] = StepFunction(0)
        self.listed: StepFunction[int] = StepFunction(0)  # RUNNING in the store, as `docker service ls` counts
        self.started: list[Micros] = []  # the start times of its containers
        self.update: StepFunction[UpdateState | None] = StepFunction(None)
        self.tasks_in: dict[TaskState, StepFunction[int]] = {}  # tasks in the store, by observed state
        self.completed: StepFunction[int] = StepFunction(0)  # completed tasks of a job's current iteration
        self.tasks: set[str] = set()  # by id
        self.former_tasks: set[str] = set()  # tasks of removed services with the same name
        self.needed_nodes = NeededNodes(desired_only)  # empty unless the service is global
        self._pending: list[PendingPeriod] = []
        self._waiting: dict[str, tuple[Micros, str]] = {}  # task without a node -> (since, error)

    @property
    def mode(self) -> str:
        return self.event.mode if self.event is not None else ""

    @property
    def removed(self) -> bool:
        return self.event is not None and self.event.action == "REMOVE"

    @property
    def is_job(self) -> bool:
        return self.mode.endswith("job")

    @property
    def used_to_keep_running(self) -> bool:
        """True if it has had a version whose containers do not exit by themselves."""
        return any(not write.event.ends_alone for write in self.events)

    def at(self, time: Micros) -> ReplicaLevel:
        """Return the level at the end of the microsecond `time`."""
        i = bisect_right(self.levels, time, key=lambda level: level.at)
        return self.levels[i - 1] if i else ReplicaLevel(0, 0, 0, 0)

    def spec_at(self, seq: int) -> events.ServiceChanged | None:
        """Return the stored version of the service as of the event `seq`."""
        i = bisect_right(self.events, seq, key=lambda recorded: recorded.seq)
        return self.events[i - 1].event if i else None

    def spec_at_time(self, time: Micros) -> events.ServiceChanged:
        """Return the stored version of the service at `time`, by which it must have been created."""
        spec: events.ServiceChanged = next(write.event for write in reversed(self.events) if write.at <= time)
        return spec

    def is_updating(self, seq: int) -> bool:
        """Return whether an update or rollback was in progress as of the event `seq`."""
        spec = self.spec_at(seq)
        return spec is not None and spec.update in UPDATE_IN_PROGRESS

    def pending(self, error: str = "") -> StepFunction[int]:
        """Return the number of tasks over time that should run, have no node, and have `error` in their status."""
        changes: dict[Micros, int] = {}
        ongoing = [PendingPeriod(since, None, text) for since, text in self._waiting.values()]
        for start, end, text in (*self._pending, *ongoing):
            if error in text:
                changes[start] = changes.get(start, 0) + 1
                if end is not None:
                    changes[end] = changes.get(end, 0) - 1
        return running_total(changes)

    # -- event handlers --
    def on_service_changed(self, recorded: Recorded, nodes: Iterable[events.NodeChanged]) -> None:
        e: events.ServiceChanged = recorded.event
        if e.action == "CREATE" and self.removed:
            self._reset(recorded.at)
        if e.mode == "global" and (self.event is None or self.removed or self.event.constraints != e.constraints):
            for node in nodes:
                self.needed_nodes.check_node(node, e.constraints, recorded.at)
        if self.event is None or self.event.iteration != e.iteration:
            self.completed.put(recorded.at, 0)
        self.event = e
        self.events.append(recorded)
        self.update.put(recorded.at, e.update)
        self.stored.put(recorded.at, e.action != "REMOVE")
        self._record_level(recorded)

    def on_node_changed(self, recorded: Recorded) -> None:
        assert self.event is not None, f"{self.name} is not in the store"
        self.needed_nodes.check_node(recorded.event, self.event.constraints, recorded.at)
        self._record_level(recorded)

    def on_node_left(self, recorded: Recorded) -> None:
        self.needed_nodes.release(self.needed_nodes.ids_of(recorded.event.node), recorded.at)
        self._record_level(recorded)

    def on_state_restored(self, recorded: Recorded) -> None:
        """Forget the nodes that are DOWN in a `now` section, because their replicas were lost before the run."""
        self.needed_nodes.drop_vacancies(recorded.at)
        self._record_level(recorded)

    def _reset(self, at: Micros) -> None:
        """Forget the tasks of the removed service, because a new one is created under its name."""
        self.former_tasks |= self.tasks
        last_changes = {change.task: change for change in self.running_changes}
        self.running_changes += [last._replace(at=at, change=-1) for last in last_changes.values() if last.change > 0]
        self.tasks.clear()
        self.needed_nodes.clear(at)
        for since, error in self._waiting.values():
            self._pending.append(PendingPeriod(since, at, error))
        self._waiting.clear()
        for count in (self.running, self.serving, self.listed, self.completed, *self.tasks_in.values()):
            count.put(at, 0)

    def count_container(self, recorded: Recorded, change: int) -> None:
        if recorded.event.task in self.former_tasks:
            return
        self.running.put(recorded.at, self.running.now + change)
        self.running_changes.append(CountChange(recorded.at, recorded.event.node, recorded.event.task, change))
        assert self.running.now >= 0, f"{self.running.now} containers of {self.name} run at {recorded.at}"
        if change > 0:
            self.started.append(recorded.at)

    def count_serving(self, recorded: Recorded, change: int) -> None:
        if recorded.event.task in self.former_tasks:
            return
        self.serving.put(recorded.at, self.serving.now + change)
        self._record_level(recorded)

    def on_task_changed(self, recorded: Recorded, before: events.TaskChanged | None) -> None:
        """Update the counts after a write to a task. `before` is the task's previous version in the store."""
        e: events.TaskChanged = recorded.event
        if e.task in self.former_tasks:
            return
        if before is None:
            self.tasks.add(e.task)
        was = None if before is None or before.action == "REMOVE" else before.now
        now = None if e.action == "REMOVE" else e.now
        if was is not now:
            self._count_state_change(recorded.at, e, was, now)
        if self.mode == "global" and should_run(e) != should_run(before):
            self.needed_nodes.count_task(e.node, 1 if should_run(e) else -1, recorded.at)
            self._record_level(recorded)
        self._track_pending(recorded.at, e)

    def _count_state_change(
        self, at: Micros, e: events.TaskChanged, was: TaskState | None, now: TaskState | None
    ) -> None:
        for state, change in ((was, -1), (now, 1)):
            if state is not None:
                count = self.tasks_in.get(state)
                if count is None:
                    count = self.tasks_in[state] = StepFunction(0)
                count.put(at, count.now + change)
                if state is TaskState.RUNNING:
                    self.listed.put(at, count.now)
        if now is TaskState.COMPLETE and e.iteration is not None and self.event is not None:
            if e.iteration == self.event.iteration:
                self.completed.put(at, self.completed.now + 1)

    def _track_pending(self, at: Micros, e: events.TaskChanged) -> None:
        is_pending = e.now < TaskState.ASSIGNED and should_run(e)
        if e.task in self._waiting:
            since, error = self._waiting[e.task]
            if is_pending and error == e.error:
                return
            del self._waiting[e.task]
            self._pending.append(PendingPeriod(since, at, error))
        if is_pending:
            self._waiting[e.task] = (at, e.error)

    def _record_level(self, recorded: Recorded) -> None:
        """Append a level if this event changed the serving or desired count. A job has a desired count of 0.

        A global service that has had tasks needs at least one, so that it counts as down when its last node is gone.
        """
        desired = 0
        if self.event is not None and not self.removed and not self.is_job:
            desired = self.event.replicas
            if self.mode == "global":
                desired = max(self.needed_nodes.count.now, 1 if self.tasks else 0)
        level = ReplicaLevel(recorded.at, recorded.seq, self.serving.now, desired)
        if not self.levels or (self.levels[-1].serving, self.levels[-1].desired) != (level.serving, desired):
            self.levels.append(level)
            self.desired.put(recorded.at, desired)


def required_replicas(levels: Sequence[ReplicaLevel]) -> Iterator[tuple[ReplicaLevel, int]]:
    """Yield each level with its required replicas: the most that have served so far, capped at the desired number."""
    required = 0
    for level in levels:
        required = min(level.desired, max(required, level.serving))
        yield level, required


def should_run(e: events.TaskChanged | None) -> bool:
    """Return whether the task is in the store with a desired state before SHUTDOWN."""
    return e is not None and e.action != "REMOVE" and e.desired < TaskState.SHUTDOWN


class ServiceHistories:
    """The history of all services by name, in order of creation."""

    def __init__(self, desired_only: bool = False) -> None:
        self._desired_only = desired_only
        self.by_name: dict[str, ServiceHistory] = {}
        self.served: dict[str, list[ServingPeriod]] = {}  # by task
        self._nodes: dict[str, events.NodeChanged] = {}  # by id: the latest write
        self._global: dict[str, ServiceHistory] = {}  # the global services in the store
        self._awaiting_health: set[str] = set()  # tasks whose health check has no result yet
        self._shut_down: set[str] = set()  # tasks that should stop, whether or not their container has started
        self._running: dict[str, events.ContainerStarted] = {}  # by task
        self._routed: set[str] = set()  # tasks that get traffic
        self._failing: set[str] = set()  # tasks whose containers fail any request that they get
        self._booting: dict[str, Micros] = {}  # task that accepts no connections yet -> the duration of its boot
        self._boot_ends: list[tuple[Micros, int, Recorded]] = []  # a heap of (end of the boot, seq, start event)
        self.handlers: dict[type, Handler] = {
            events.ServiceChanged: self._on_service_changed,
            events.NodeChanged: self._on_node_changed,
            events.NodeLeft: self._on_node_left,
            events.StateRestored: self._on_state_restored,
            events.ContainerBoots: self._on_container_boots,
            events.ContainerStarted: self._on_container_started,
            events.ContainerExited: self._on_container_exited,
            events.ContainerHealthChanged: self._on_health_changed,
            events.ContainerFailing: self._on_container_failing,
            events.ContainerRecovered: self._on_container_recovered,
            events.EndpointDropped: self._on_endpoint_dropped,
            events.EndpointLearned: self._on_endpoint_learned,
            events.TaskChanged: self._on_task_changed,
        }

    def get(self, name: str) -> ServiceHistory:
        service = self.by_name.get(name)
        if service is None:
            service = self.by_name[name] = ServiceHistory(name, self._desired_only)
        return service

    def _on_service_changed(self, recorded: Recorded) -> None:
        service = self.get(recorded.event.service)
        service.on_service_changed(recorded, self._nodes.values())
        if service.mode == "global" and not service.removed:
            self._global[service.name] = service
        else:
            self._global.pop(service.name, None)

    def _on_node_changed(self, recorded: Recorded) -> None:
        self._nodes[recorded.event.id] = recorded.event
        for service in self._global.values():
            service.on_node_changed(recorded)

    def _on_node_left(self, recorded: Recorded) -> None:
        for service in self._global.values():
            service.on_node_left(recorded)

    def _on_state_restored(self, recorded: Recorded) -> None:
        for service in self._global.values():
            service.on_state_restored(recorded)

    @property
    def next_boot_end(self) -> Micros:
        """The time at which the next program begins to accept connections, or `FOREVER`. No event marks that time."""
        return self._boot_ends[0][0] if self._boot_ends else FOREVER

    def advance(self, to: Micros) -> None:
        """Mark the programs that finish booting by `to` as listening. Their start event is used as the cause."""
        while self._boot_ends and self._boot_ends[0][0] <= to:
            at, _, started = heappop(self._boot_ends)
            if started.event.task in self._booting:
                del self._booting[started.event.task]
                self._update_serving(started._replace(at=at))

    def _on_container_boots(self, recorded: Recorded) -> None:
        self._booting[recorded.event.task] = recorded.event.takes

    def _on_container_started(self, recorded: Recorded) -> None:
        e: events.ContainerStarted = recorded.event
        self.get(e.service).count_container(recorded, 1)
        self._running[e.task] = e
        if e.task in self._booting:
            heappush(self._boot_ends, (recorded.at + self._booting[e.task], recorded.seq, recorded))
        if e.task not in self._awaiting_health:
            self._routed.add(e.task)
        self._update_serving(recorded)

    def _on_container_exited(self, recorded: Recorded) -> None:
        e: events.ContainerExited = recorded.event
        self.get(e.service).count_container(recorded, -1)
        self._routed.discard(e.task)
        self._update_serving(recorded)
        self._running.pop(e.task, None)
        self._awaiting_health.discard(e.task)
        self._booting.pop(e.task, None)
        self._failing.discard(e.task)

    def _on_container_failing(self, recorded: Recorded) -> None:
        self._failing.add(recorded.event.task)
        self._update_serving(recorded)

    def _on_container_recovered(self, recorded: Recorded) -> None:
        self._failing.discard(recorded.event.task)
        self._update_serving(recorded)

    def _on_health_changed(self, recorded: Recorded) -> None:
        e: events.ContainerHealthChanged = recorded.event
        if e.health == "starting":
            self._awaiting_health.add(e.task)
        elif e.health == "healthy" and e.task in self._awaiting_health:
            self._awaiting_health.remove(e.task)
            if e.task not in self._shut_down:
                self._routed.add(e.task)
                self._update_serving(recorded)

    def _on_task_changed(self, recorded: Recorded) -> None:
        """Remember tasks that should stop. Even if such a task becomes healthy, it is not added to load balancers."""
        e: events.TaskChanged = recorded.event
        if e.desired >= TaskState.SHUTDOWN:
            self._shut_down.add(e.task)

    def _on_endpoint_learned(self, recorded: Recorded) -> None:
        """Route a task that its own node announces. A partitioned node does so even if the task was shut down."""
        e: events.EndpointLearned = recorded.event
        if e.task not in self._routed and e.task in self._running and self._running[e.task].node == e.node:
            self._routed.add(e.task)
            self._update_serving(recorded)

    def _on_endpoint_dropped(self, recorded: Recorded) -> None:
        """Stop routing a task when its own node drops it. The other nodes follow shortly afterwards, by gossip."""
        e: events.EndpointDropped = recorded.event
        if e.task in self._routed and self._running[e.task].node == e.node:
            self._routed.discard(e.task)
            self._update_serving(recorded)

    def _update_serving(self, recorded: Recorded) -> None:
        """Record that the event's task has started or stopped serving, if it has."""
        task = recorded.event.task
        is_serving = task in self._routed and task not in self._failing and task not in self._booting
        periods = self.served.get(task)
        if periods and periods[-1].until is None:
            if not is_serving:
                periods[-1] = periods[-1]._replace(until=recorded.at)
                self.get(periods[-1].service).count_serving(recorded, -1)
        elif is_serving:
            started = self._running[task]
            self.served.setdefault(task, []).append(ServingPeriod(started.service, started.node, recorded.at, None))
            self.get(started.service).count_serving(recorded, 1)
