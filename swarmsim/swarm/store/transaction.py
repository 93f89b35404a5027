"""Collects and validates uncommitted changes to the store (SwarmKit manager/state/store/memory.go `tx`).

The leader calls a function with a `Transaction`. The collected actions are then proposed through Raft, and applied once
committed. A transaction reads its own writes. An error discards all changes. Error texts are SwarmKit's.
"""

from typing import Any

from swarmsim.api.objects import Config, Secret, Task
from swarmsim.errors import ApiError
from .actions import CREATE, REMOVE, UPDATE, Action
from .memory_store import UNIQUELY_NAMED_KINDS, MemoryStore, SlotKey, slot_key


class ExistsError(ApiError):
    def __init__(self) -> None:
        super().__init__("Unknown", "object already exists")


class NotExistError(ApiError):
    def __init__(self) -> None:
        super().__init__("Unknown", "object does not exist")


class NameConflictError(ApiError):
    def __init__(self) -> None:
        super().__init__("Unknown", "name conflicts with an existing object")


class SequenceError(ApiError):
    """The error for an object that has changed since the caller read it."""

    def __init__(self) -> None:
        super().__init__("Unknown", "update out of sequence")


class Transaction:
    """A set of changes to `store` that have not been proposed yet. `now` is used for `created_at` and `updated_at`."""

    def __init__(self, store: MemoryStore, now: int, cause: int = 0) -> None:
        self.store = store
        self.now = now
        self.cause = cause
        self.actions: list[Action] = []
        self.size = 0  # bytes of secret and config data; nothing else comes close to the size limit
        self._version = store.index  # the index at the start of the transaction (memory.go)
        self._written: dict[type, dict[str, Any]] = {}  # id -> object, or None when removed
        self._names: dict[type, dict[str, str]] = {}  # lowercase name -> id, for the objects in `_written`

    # -- reading: this transaction's writes take precedence --
    def get(self, kind: type, id: str) -> Any | None:
        written = self._written.get(kind)
        if written is not None and id in written:
            return written[id]
        return self.store.tables[kind].get(id)

    def by_name(self, kind: type, name: str) -> Any | None:
        """Return the object with this name, ignoring case."""
        written = self._written.get(kind, {})
        id = self._names.get(kind, {}).get(name.lower())
        if id is not None:
            return written[id]
        stored = self.store.by_name(kind, name)
        # If this transaction wrote the stored object, then it has renamed or removed it.
        return None if stored is None or stored.id in written else stored

    def all(self, kind: type) -> list[Any]:
        return self._merged(kind, list(self.store.tables[kind].values()), lambda obj: True)

    def tasks_of_service(self, service_id: str) -> list[Task]:
        stored = self.store.tasks_of_service(service_id)
        return self._merged(Task, stored, lambda t: t.service_id == service_id)

    def tasks_on_node(self, node_id: str) -> list[Task]:
        return self._merged(Task, self.store.tasks_on_node(node_id), lambda t: t.node_id == node_id)

    def tasks_in_slot(self, key: SlotKey) -> list[Task]:
        return self._merged(Task, self.store.tasks_in_slot(key), lambda t: slot_key(t) == key)

    def _merged(self, kind: type, stored: list[Any], matches: Any) -> list[Any]:
        """Overlay this transaction's writes on the `stored` objects, and return those that satisfy `matches`."""
        written = self._written.get(kind)
        if not written:
            return stored
        merged = [written.get(obj.id, obj) for obj in stored]
        stored_ids = {obj.id for obj in stored}
        merged += [obj for id, obj in written.items() if id not in stored_ids]
        return [obj for obj in merged if obj is not None and matches(obj)]

    # -- writing --
    def create(self, obj: Any, cause: int | None = None) -> Any:
        """Create an object and return the stored version.

        Raises `NameConflictError` or `ExistsError`, checked in that order, as in services.go.
        """
        kind = type(obj)
        if kind in UNIQUELY_NAMED_KINDS and self.by_name(kind, obj.name) is not None:
            raise NameConflictError
        if self.get(kind, obj.id) is not None:
            raise ExistsError
        new = obj.evolve(version=self._version, created_at=self.now, updated_at=self.now)
        return self._write(CREATE, kind, new, cause)

    def update(self, obj: Any, cause: int | None = None) -> Any:
        """Replace a stored object. `obj.version` must equal the stored version.

        Raises `NameConflictError`, `NotExistError` or `SequenceError`, checked in that order.
        """
        kind = type(obj)
        if kind in UNIQUELY_NAMED_KINDS:
            other = self.by_name(kind, obj.name)
            if other is not None and other.id != obj.id:
                raise NameConflictError
        old = self.get(kind, obj.id)
        if old is None:
            raise NotExistError
        if obj.version != old.version:
            raise SequenceError
        if kind is Task:
            _check_slot(old, obj)
        new = obj.evolve(version=self._version, updated_at=self.now)
        return self._write(UPDATE, kind, new, cause)

    def delete(self, kind: type, id: str, cause: int | None = None) -> None:
        """Remove an object, or raise `NotExistError`."""
        old = self.get(kind, id)
        if old is None:
            raise NotExistError
        self._write(REMOVE, kind, old, cause)
        self._written[kind][id] = None
        if kind in UNIQUELY_NAMED_KINDS:
            del self._names[kind][old.name.lower()]

    def _write(self, action: Any, kind: type, new: Any, cause: int | None) -> Any:
        written = self._written.setdefault(kind, {})
        if kind in UNIQUELY_NAMED_KINDS:
            self._rename(kind, written.get(new.id), new)
        written[new.id] = new
        if kind is Secret or kind is Config:
            self.size += len(new.spec.data)
        self.actions.append(Action(action, new, self.cause if cause is None else cause))
        return new

    def _rename(self, kind: type, old: Any, new: Any) -> None:
        """Update the name index. `old` is this transaction's previous write of the object, or None."""
        names = self._names.setdefault(kind, {})
        if old is not None:
            del names[old.name.lower()]
        names[new.name.lower()] = new.id


def _check_slot(old: Task, new: Task) -> None:
    """Assert that a task keeps its service and slot, because the store indexes tasks by them."""
    assert old.service_id == new.service_id, f"task {old.id} went from service {old.service_id} to {new.service_id}"
    assert old.slot == new.slot, f"task {old.id} went from slot {old.slot} to {new.slot}"
