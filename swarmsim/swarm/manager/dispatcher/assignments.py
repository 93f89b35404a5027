"""Tracks the tasks, secrets, configs and volumes that one node must be sent on its assignments stream.

Follows SwarmKit's manager/dispatcher/assignments.go. The first message is COMPLETE, and later ones are INCREMENTAL.
Secrets and configs are a task's *dependencies*. They are sent ahead of the task, and removed when the last task that
uses them ends. A secret is sent again with each new task, but a config only with the first. Updates to either are never
sent. A cluster volume is sent with its secrets once it is published on the node. It is removed when the node must
release it, and its secrets stay until the node has done so.
"""

from __future__ import annotations

from dataclasses import replace
from typing import Any

from swarmsim.api.csi import VolumeAssignment
from swarmsim.api.messages import AssignmentsMessage
from swarmsim.api.objects import Config, Secret, Task, Volume, VolumePublishStatus
from swarmsim.api.states import PublishState, TaskState
from swarmsim.swarm.store.memory_store import MemoryStore
from ..secret_drivers import NO_DRIVERS, DriverError, SecretDrivers, fetch_secret_value

ASSIGNED, RUNNING = TaskState.ASSIGNED, TaskState.RUNNING

Dependency = tuple[type, str]  # (Secret or Config, id)


class AssignmentSet:
    """The assignments of one node, and the changes to them that have not been sent yet."""

    def __init__(self, store: MemoryStore, node_id: str = "", drivers: SecretDrivers = NO_DRIVERS) -> None:
        self._store = store
        self._node_id = node_id
        self._drivers = drivers
        self._tasks: dict[str, Task] = {}
        self._task_dependencies: dict[str, list[Dependency]] = {}  # task ID -> its dependencies when it was added
        self._users: dict[Dependency, dict[str, None]] = {}  # dependency -> tasks (and volumes) that use it
        self._driver_secrets: dict[Dependency, Secret] = {}  # values from secret drivers, until they are sent
        self._volumes: dict[str, PublishState] = {}  # the volumes that were sent to the node
        self._volume_changes: dict[str, tuple[VolumeAssignment, bool]] = {}  # True to send, False to remove
        self._sequence = 0
        self._results_in = ""  # the previous message's ID, which is empty before the first message
        self._task_changes: dict[str, tuple[Task | None, int]] = {}  # (task or None if removed, causing event)
        self._dependency_changes: dict[Dependency, bool] = {}  # True to send, False to remove
        self.modifications = 0  # the number of changes since the last message, even if they cancel out

    def add_or_update(self, task: Task, cause: int) -> bool:
        """Record that a task on this node was written, and return whether the node must be notified."""
        modified = self._add_or_update(task, cause)
        self.modifications += modified
        return modified

    def _add_or_update(self, task: Task, cause: int) -> bool:
        if task.status.state < ASSIGNED:
            return False
        previous = self._tasks.get(task.id)
        self._tasks[task.id] = task
        if previous is not None and task.status.state > ASSIGNED and _equal_stable(previous, task):
            return self._release(task) if task.status.state > RUNNING else False
        if previous is None and task.status.state <= RUNNING:
            self._add_dependencies(task)
        self._task_changes[task.id] = (task, cause)
        return True

    def remove(self, task: Task, cause: int) -> bool:
        """Record that a task on this node was deleted, and return whether the node must be notified."""
        if self._tasks.pop(task.id, None) is None:
            return False
        self._release(task)
        self._task_dependencies.pop(task.id, None)
        self._task_changes[task.id] = (None, cause)
        self.modifications += 1
        return True

    def _dependencies(self, task: Task) -> list[Dependency]:
        """Return the task's secrets and configs. An unknown ID is included, but an unknown name is skipped."""
        spec = task.spec.container
        dependencies: list[Dependency] = []
        for kind, references in ((Secret, spec.secrets), (Config, spec.configs)):
            for reference in references:
                obj: Any = None if reference.id else self._store.by_name(kind, reference.name)
                if reference.id or obj is not None:
                    dependencies.append((kind, reference.id or obj.id))
        return dependencies

    def _add_dependencies(self, task: Task) -> None:
        """Register the task as a user of each dependency, and send those that exist (`addTaskDependencies`)."""
        keys: list[Dependency] = []
        for key in self._dependencies(task):
            secret: Secret | None = self._store.secrets.get(key[1]) if key[0] is Secret else None
            keys.append(key)
            if secret is None:
                self._add_user(key, task.id)
                continue
            self._users.setdefault(key, {})[task.id] = None
            key_to_send = key if secret.spec.driver is None else self._fetch_from_driver(secret, task)
            if key_to_send is not None:
                self._dependency_changes[key_to_send] = True
                if key_to_send != key:
                    self._users[key_to_send] = {task.id: None}
                    keys.append(key_to_send)
        if keys:
            self._task_dependencies[task.id] = keys

    def _add_user(self, key: Dependency, user: str) -> None:
        users = self._users.setdefault(key, {})
        if not users and self._store.get(*key) is not None:
            self._dependency_changes[key] = True
        users[user] = None

    def _fetch_from_driver(self, secret: Secret, task: Task) -> Dependency | None:
        """Get the secret's value for a task from its driver (`assignSecret`). Return its key, or None on failure.

        A value that must not be reused gets its own ID, `<secret ID>.<task ID>`.
        """
        try:
            value = fetch_secret_value(secret, task, self._drivers)
        except DriverError:
            return None
        id = f"{secret.id}.{task.id}" if value.do_not_reuse else secret.id
        spec = replace(secret.spec, data=value.data)
        self._driver_secrets[Secret, id] = secret.evolve(id=id, spec=spec, internal=value.do_not_reuse)
        return Secret, id

    def _release(self, task: Task) -> bool:
        """Remove each dependency that has no other user, even if it was never sent (`releaseTaskDependencies`)."""
        keys = self._task_dependencies.get(task.id) or self._dependencies(task)
        return sum([self._remove_user(key, task.id) for key in keys]) > 0

    def _remove_user(self, key: Dependency, user: str) -> bool:
        users = self._users.get(key, {})
        users.pop(user, None)
        if users:
            return False
        self._users.pop(key, None)
        self._dependency_changes[key] = False
        return True

    # -- cluster volumes --
    def update_volume(self, volume: Volume) -> bool:
        """Record that a volume was written, and return whether the node must be notified (`addOrUpdateVolume`)."""
        modified = self._update_volume(volume)
        self.modifications += modified
        return modified

    def _update_volume(self, volume: Volume) -> bool:
        status = next((s for s in volume.publish_status if s.node_id == self._node_id), None)
        previous = self._volumes.get(volume.id)
        if status is None or status.state < PublishState.PUBLISHED or status.state is previous:
            return False
        secrets: list[Dependency] = [(Secret, ref.secret) for ref in volume.spec.secrets]
        if status.state is PublishState.PENDING_UNPUBLISH:  # the node has released the volume
            if previous is None:
                return False
            del self._volumes[volume.id]
            return sum([self._remove_user(key, volume.id) for key in secrets]) > 0
        self._volumes[volume.id] = status.state
        for key in secrets:
            if key[1] in self._store.secrets:
                self._add_user(key, volume.id)
        self._volume_changes[volume.id] = (_assignment(volume, status), status.state is PublishState.PUBLISHED)
        return True

    def message(self, complete: bool) -> AssignmentsMessage:
        """Return the next message of the stream, with all pending changes, and clear them."""
        applies_to, self._sequence = self._results_in, self._sequence + 1
        self._results_in = str(self._sequence)
        self.modifications = 0
        changed, self._task_changes = self._task_changes, {}
        new, self._dependency_changes = self._dependency_changes, {}
        tables: Any = self._store.tables
        driver_secrets, self._driver_secrets = self._driver_secrets, {}
        volumes, self._volume_changes = self._volume_changes, {}
        sent = [driver_secrets.get(key) or tables[key[0]].get(key[1]) for key, add in new.items() if add]
        return AssignmentsMessage(
            complete,
            applies_to,
            self._results_in,
            tuple((task, cause) for task, cause in changed.values() if task is not None),
            tuple(s for s in sent if isinstance(s, Secret)),
            tuple(c for c in sent if isinstance(c, Config)),
            tuple(id for id, (task, _) in changed.items() if task is None),
            tuple(id for (kind, id), add in new.items() if not add and kind is Secret),
            tuple(id for (kind, id), add in new.items() if not add and kind is Config),
            tuple(volume for volume, add in volumes.values() if add),
            tuple(volume for volume, add in volumes.values() if not add),
        )


def _assignment(volume: Volume, status: VolumePublishStatus) -> VolumeAssignment:
    """Return a volume's assignment, including the publish context that the driver returned for this node."""
    assert volume.info is not None, f"volume {volume.id} is published before it is made"
    assert volume.spec.driver is not None, f"volume {volume.id} has no driver"
    return VolumeAssignment(
        volume.id,
        volume.info.volume_id,
        volume.spec.driver.name,
        volume.info,
        status.context,
        tuple((ref.key, ref.secret) for ref in volume.spec.secrets),
    )


def _equal_stable(a: Task, b: Task) -> bool:
    """Return whether two tasks are equal apart from status and metadata (api/equality `TasksEqualStable`)."""
    return (
        a.desired_state == b.desired_state
        and (a.spec is b.spec or a.spec == b.spec)
        and a.networks == b.networks
        and a.endpoint == b.endpoint
        and a.node_id == b.node_id
    )
