"""Holds the tables and indexes of a manager's store (SwarmKit manager/state/store/memory.go and its table files).

Readers use attributes and methods directly. The only writes are committed actions (`apply`) and snapshots (`restore`).
Iteration is in order of creation, so nothing depends on hashing. SwarmKit's store instead lists objects in the order
of their random ids; readers whose result depends on that order use `api.ids.by_id`.
"""

from collections.abc import Callable, Iterable, Iterator
from typing import Any

from swarmsim.api.objects import Cluster, Config, Network, Node, Secret, Service, Task, Volume
from swarmsim.api.states import Component
from .actions import CREATE, REMOVE, UPDATE, Action, ActionKind, Change

Tables = dict[type, dict[str, Any]]

#: The kinds of objects whose names are unique, ignoring case. Hostnames and task names are not unique.
UNIQUELY_NAMED_KINDS = (Service, Network, Secret, Config, Cluster, Volume)

SlotKey = tuple[str, int | str]


def slot_key(task: Task) -> SlotKey:
    """Return (service, slot) for a replicated task, or (service, node) for a global one (orchestrator/slot.go)."""
    return (task.service_id, task.slot or task.node_id)


#: A callback for each commit, for use outside the simulation. It causes no simulated message.
CommitObserver = Callable[[list[Change]], None]


class MemoryStore:
    """All objects of the cluster, as of Raft index `index`."""

    def __init__(self) -> None:
        self.index = 0
        self.tasks: dict[str, Task] = {}
        self.services: dict[str, Service] = {}
        self.nodes: dict[str, Node] = {}
        self.networks: dict[str, Network] = {}
        self.secrets: dict[str, Secret] = {}
        self.configs: dict[str, Config] = {}
        self.clusters: dict[str, Cluster] = {}
        self.volumes: dict[str, Volume] = {}
        self.tables: Tables = {
            Task: self.tasks,
            Service: self.services,
            Node: self.nodes,
            Network: self.networks,
            Secret: self.secrets,
            Config: self.configs,
            Cluster: self.clusters,
            Volume: self.volumes,
        }
        self.observer: CommitObserver | None = None
        self._names: dict[type, dict[str, str]] = {kind: {} for kind in UNIQUELY_NAMED_KINDS}
        self._by_service: dict[str, dict[str, None]] = {}
        self._by_node: dict[str, dict[str, None]] = {}
        self._by_slot: dict[SlotKey, dict[str, None]] = {}

    # -- reading --
    @property
    def cluster(self) -> Cluster | None:
        """The cluster object, which is named "default", or None until the first leader has written it."""
        return next(iter(self.clusters.values()), None)

    def get(self, kind: type, id: str) -> Any | None:
        return self.tables[kind].get(id)

    def by_name(self, kind: type, name: str) -> Any | None:
        """Return the object with this name, ignoring case."""
        id = self._names[kind].get(name.lower())
        return None if id is None else self.tables[kind][id]

    def tasks_of_service(self, service_id: str) -> list[Task]:
        return [self.tasks[i] for i in self._by_service.get(service_id, ())]

    def tasks_on_node(self, node_id: str) -> list[Task]:
        return [self.tasks[i] for i in self._by_node.get(node_id, ())]

    def tasks_in_slot(self, key: SlotKey) -> list[Task]:
        return [self.tasks[i] for i in self._by_slot.get(key, ())]

    # -- writing: only changes that Raft has committed --
    def apply(self, actions: Iterable[Action], index: int) -> list[Change]:
        """Apply the actions of the entry at `index`, and return the changes in order."""
        assert index > self.index, f"the store went back: {self.index} -> {index}"
        changes = [self._apply_one(kind, new, cause) for kind, new, cause in actions]
        self.index = index
        if self.observer is not None:
            self.observer(changes)
        return changes

    def _apply_one(self, kind: ActionKind, new: Any, cause: int) -> Change:
        table = self.tables[type(new)]
        old = table.get(new.id)
        if kind is REMOVE:
            if old is not None:
                del table[new.id]
                self._unindex(old)
            return Change(kind, old, old or new, cause)
        if old is None:
            self._index(new)
        # A task's index entries change only with its node.
        elif type(new) is not Task or old.node_id != new.node_id:
            self._reindex(old, new)
        table[new.id] = new
        return tuple.__new__(Change, (kind, old, new, cause))  # twice as fast as `Change(…)`

    def _index(self, obj: Any) -> None:
        if type(obj) is Task:
            self._by_service.setdefault(obj.service_id, {})[obj.id] = None
            self._by_slot.setdefault(slot_key(obj), {})[obj.id] = None
            if obj.node_id:
                self._by_node.setdefault(obj.node_id, {})[obj.id] = None
        elif type(obj) in self._names:
            self._names[type(obj)][obj.name.lower()] = obj.id

    def _unindex(self, obj: Any) -> None:
        if type(obj) is Task:
            _discard(self._by_service, obj.service_id, obj.id)
            _discard(self._by_slot, slot_key(obj), obj.id)
            if obj.node_id:
                _discard(self._by_node, obj.node_id, obj.id)
        elif type(obj) in self._names:
            names, key = self._names[type(obj)], obj.name.lower()
            if names.get(key) == obj.id:  # after a swap or a snapshot, another object may already have the name
                del names[key]

    def _reindex(self, old: Any, new: Any) -> None:
        """Update the indexes after a task was assigned to a node, or another object was possibly renamed."""
        if type(new) is Task or (type(new) in self._names and old.name != new.name):
            self._unindex(old)
            self._index(new)

    # -- snapshots --
    def save(self) -> tuple[int, tuple[Any, ...]]:
        """Return (index, objects) for a Raft snapshot. This is cheap, because the objects are not copied."""
        return self.index, tuple(obj for table in self.tables.values() for obj in table.values())

    def restore(self, saved: tuple[int, tuple[Any, ...]]) -> list[Change]:
        """Replace the content of the store with a snapshot (memory.go `Restore`), and return the changes.

        For each kind of object, updates and creations come first, in the snapshot's order, and then deletions.
        """
        index, objects = saved
        saved_tables: Tables = {kind: {} for kind in self.tables}
        for obj in objects:
            saved_tables[type(obj)][obj.id] = obj
        changes: list[Change] = []
        for kind, table in self.tables.items():
            saved_table = saved_tables[kind]
            changes += [self._apply_one(UPDATE if id in table else CREATE, obj, 0) for id, obj in saved_table.items()]
            removed = [obj for id, obj in table.items() if id not in saved_table]
            changes += [self._apply_one(REMOVE, obj, 0) for obj in removed]
        self.index = index
        if self.observer is not None:
            self.observer(changes)
        return changes

    def objects(self) -> Iterator[Any]:
        for table in self.tables.values():
            yield from table.values()


def _discard(index: dict[Any, dict[str, None]], key: Any, id: str) -> None:
    ids = index[key]
    del ids[id]
    if not ids:
        del index[key]


#: The component that each machine's transactions are attributed to (the rows of `api.states.TRANSITIONS`).
COMPONENT_BY_MACHINE = {
    "allocator": Component.ALLOCATOR,
    "scheduler": Component.SCHEDULER,
    "dispatcher": Component.DISPATCHER,
    "controlapi": Component.CONTROL_API,
    "constraint_enforcer": Component.ENFORCER,
    "volume_enforcer": Component.ENFORCER,
    "task_reaper": Component.REAPER,
}
