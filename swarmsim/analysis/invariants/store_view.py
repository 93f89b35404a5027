"""Mirrors the store's objects as of the latest event, because events carry neither addresses nor whole specs."""

from collections import Counter, defaultdict
from collections.abc import Callable
from typing import Any

from swarmsim.api.objects import Network, Node, Service, Task, Volume
from swarmsim.api.states import Component, TaskState
from swarmsim.api.values import Micros
from swarmsim.swarm.store.recorder import StoreRecorder
from swarmsim.trace import events
from swarmsim.trace.recorder import Recorded
from ..checks.verdict import Handlers

#: A callback that gets the old and the new version of an object. A version that does not exist is None.
Watcher = Callable[[Any, Any], None]


class StoreView:
    """A copy of the store for the monitors. `watchers` are called before each write is applied to this copy."""

    def __init__(self, recorder: StoreRecorder) -> None:
        self.tasks: dict[str, Task] = {}
        self.services: dict[str, Service] = {}
        self.nodes: dict[str, Node] = {}
        self.networks: dict[str, Network] = {}
        self.volumes: dict[str, Volume] = {}
        self.on_node: defaultdict[str, dict[str, Task]] = defaultdict(dict)  # the tasks from ASSIGNED to RUNNING
        # node id -> the host ports that the scheduler may have given to two tasks; see `PlacementMonitor`
        self.unchecked_ports: defaultdict[str, set[tuple[str, int]]] = defaultdict(set)
        self.write_index: dict[str, int] = {}  # object id -> the Raft index of its last write
        self.created: dict[str, tuple[int, Micros]] = {}  # task id -> the Raft index and the time of its creation
        self.heartbeats: list[tuple[Micros, Micros]] = []  # each configured heartbeat period, and since when
        self.spec_index: dict[str, int] = {}  # service id -> the Raft index at which its spec was written
        self.newest: Counter[str] = Counter()  # service id -> the highest spec version that it has had
        self.shut_down: dict[str, Task] = {}  # tasks as they were when they were shut down, except by a move
        self.now: Micros = 0
        self.index = 0  # the Raft index of the current write
        self.previous_index = 0  # the index of the previous write, which may be in the same commit
        self.is_by_component = False  # whether one of the user's orchestrators made the current write
        self.created_by_component: set[str] = set()  # the objects that they have created, such as moved tasks
        self.overruled: set[str] = set()  # the tasks for which a user's supervisor overruled the restart policy
        self.chosen_delays: Counter[str] = Counter()  # a component's longest delay, by task id or updated service
        self.watchers: defaultdict[type, list[Watcher]] = defaultdict(list)
        self.watchers[Service].append(self._on_service)
        self.watchers[Task].append(self._on_task)
        self.progress_watchers: list[Watcher] = []  # get the writes that `watchers` do not: see `_on_task_changed`
        self.before_commit: Callable[[Micros], None] = lambda now: None
        self._recorder = recorder
        self.handlers: Handlers = {
            events.TaskChanged: self._on_task_changed,
            events.ServiceChanged: lambda r: self._write(r, Service, r.event.id, self.services),
            events.NodeChanged: lambda r: self._write(r, Node, r.event.id, self.nodes),
            events.ObjectChanged: self._on_object_changed,
            events.StoreTurnedBack: self._on_turned_back,
            **dict.fromkeys((events.SwarmReady, events.ClusterChanged), self._on_cluster_changed),
            events.DelayChosen: self._on_delay_chosen,
            events.RestartOverruled: lambda r: self.overruled.add(r.event.task),
        }

    @property
    def writer(self) -> str:
        """The name of the machine that made the current write."""
        return self._recorder.writers[self.index]

    def _on_service(self, old: Service | None, new: Service | None) -> None:
        if new is not None and (old is None or old.spec_version != new.spec_version):
            self.spec_index[new.id] = self.index
            self.newest[new.id] = max(self.newest[new.id], new.spec_version)

    def _on_task(self, old: Task | None, new: Task | None) -> None:
        if old is None and new is not None:
            self.created[new.id] = self.index, self.now
        elif old is not None and new is not None and old.desired_state < TaskState.SHUTDOWN <= new.desired_state:
            if new.state > TaskState.RUNNING or not self.is_by_component:
                self.shut_down[new.id] = new

    def _on_cluster_changed(self, recorded: Recorded) -> None:
        if not self.heartbeats or self.heartbeats[-1][0] != recorded.event.heartbeat_period:
            self.heartbeats.append((recorded.event.heartbeat_period, recorded.at))

    def _on_delay_chosen(self, recorded: Recorded) -> None:
        key = recorded.event.task or recorded.event.service
        self.chosen_delays[key] = max(self.chosen_delays[key], recorded.event.delay)

    def _on_turned_back(self, recorded: Recorded) -> None:
        """Drop the watchers, because their state is invalid after a rollback."""
        self.watchers.clear()
        self.progress_watchers.clear()

    def _on_task_changed(self, recorded: Recorded) -> None:
        e: events.TaskChanged = recorded.event
        # Many writes only report a step on the way to RUNNING, which few monitors care about.
        is_progress = e.component is Component.DISPATCHER and e.now < TaskState.RUNNING
        self._write(recorded, Task, e.task, self.tasks, is_progress)
        if e.task in self.tasks and TaskState.ASSIGNED <= e.now <= TaskState.RUNNING:
            self.on_node[e.node][e.task] = self.tasks[e.task]
        else:
            self.on_node[e.node].pop(e.task, None)

    def _on_object_changed(self, recorded: Recorded) -> None:
        if recorded.event.kind == "network":
            self._write(recorded, Network, recorded.event.id, self.networks)
        elif recorded.event.kind == "volume":
            self._write(recorded, Volume, recorded.event.id, self.volumes)

    def _write(
        self, recorded: Recorded, kind: type, id: str, objects: dict[str, Any], is_progress: bool = False
    ) -> None:
        if recorded.at != self.now:
            self.before_commit(recorded.at)
        self.now = recorded.at
        self.previous_index, self.index = self.index, recorded.event.index
        new = self._recorder.last_recorded(kind, id)
        if self._recorder.orchestrators:
            self.is_by_component = self.writer in self._recorder.orchestrators
            if self.is_by_component and id not in objects:
                self.created_by_component.add(id)
        watchers = self.progress_watchers if is_progress else self.watchers[kind]
        for watcher in watchers:
            watcher(objects.get(id), new)
        self.write_index[id] = self.index
        if new is None:
            objects.pop(id, None)
        else:
            objects[id] = new
