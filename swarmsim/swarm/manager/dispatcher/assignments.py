"""Tracks the tasks, secrets, configs and volumes that one node must be sent on its assignments stream.

Follows SwarmKit's manager/dispatcher/assignments.go. The first message is COMPLETE, and later ones are INCREMENTAL.
Secrets and configs are a task's *dependencies*. They are sent ahead of the task, and removed when the last task that
uses them ends. A secret is sent again with each new task, but a config only with the first. Updates to either are never
sent. A cluster volume is sent with its secrets once it is published on the node. It is removed when the node must
release it, and its secrets stay until the node has done so.
"""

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
        self._volume_changes: dict[str, tuple[VolumeAssignment, bool]] = {}  # by ID; True to send, False to remove
        self._sequence = 0  # the number of messages so far, which is also the last message's ID
        self._task_changes: dict[str, tuple[Task | None, int]] = {}  # (task or None if removed, causing event)
        self._dependency_changes: dict[Dependency, bool] = {}  # True to send, False to remove
        self.modifications = 0  # the number of changes since the last message, even if they cancel out

    def add_or_update(self, task: Task, cause: int) -> bool:
        """Record that a task on this node was written, and return whether the node must be notified."""
        modified = self._add_or_update(task, cause)
        if modified:
            self.modifications += 1
        return modified

    def _add_or_update(self, task: Task, cause: int) -> bool:
        if task.status.state < ASSIGNED:
            return False
        previous = self._tasks.get(task.id)
        self._tasks[task.id] = task
        if previous is not None and task.status.state > ASSIGNED and _equal_stable(previous, task):
            # Only the status changed, which the agent itself reported.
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
            kind, id = key
            secret: Secret | None = self._store.secrets.get(id) if kind is Secret else None
            keys.append(key)
            # A config, or a secret that does not exist.
            if secret is None:
                self._add_user(key, task.id)
                continue
            self._users.setdefault(key, {})[task.id] = None
            key_to_send = key if secret.spec.driver is None else self._fetch_from_driver(secret, task)
            if key_to_send is not None:
                self._dependency_changes[key_to_send] = True
                # A value for this task only, which has its own ID.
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
        """Remove the dependencies that only this task uses, and return whether there were any.

        They are removed even if they were never sent (`releaseTaskDependencies`).
        """
        keys = self._task_dependencies.get(task.id) or self._dependencies(task)
        removed = [self._remove_user(key, task.id) for key in keys]
        return any(removed)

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
        if modified:
            self.modifications += 1
        return modified

    def _update_volume(self, volume: Volume) -> bool:
        status = next((s for s in volume.publish_status if s.node_id == self._node_id), None)
        previous = self._volumes.get(volume.id)
        if status is None or status.state < PublishState.PUBLISHED or status.state is previous:
            return False
        secret_ids = [ref.secret for ref in volume.spec.secrets]
        if status.state is PublishState.PENDING_UNPUBLISH:  # the node has released the volume
            if previous is None:
                return False
            del self._volumes[volume.id]
            removed = [self._remove_user((Secret, id), volume.id) for id in secret_ids]
            return any(removed)
        self._volumes[volume.id] = status.state
        for id in secret_ids:
            if id in self._store.secrets:
                self._add_user((Secret, id), volume.id)
        self._volume_changes[volume.id] = (_assignment(volume, status), status.state is PublishState.PUBLISHED)
        return True

    def message(self, complete: bool) -> AssignmentsMessage:
        """Return the next message of the stream, with all pending changes, and clear them."""
        applies_to = str(self._sequence) if self._sequence else ""
        self._sequence += 1
        self.modifications = 0
        tasks, self._task_changes = self._task_changes, {}
        dependencies, self._dependency_changes = self._dependency_changes, {}
        driver_secrets, self._driver_secrets = self._driver_secrets, {}
        volumes, self._volume_changes = self._volume_changes, {}
        keys_to_send = [key for key, send in dependencies.items() if send]
        objects = [driver_secrets.get((kind, id)) or self._store.tables[kind].get(id) for kind, id in keys_to_send]
        return AssignmentsMessage(
            complete,
            applies_to,
            results_in=str(self._sequence),
            tasks=tuple((task, cause) for task, cause in tasks.values() if task is not None),
            secrets=tuple(obj for obj in objects if isinstance(obj, Secret)),
            configs=tuple(obj for obj in objects if isinstance(obj, Config)),
            removed_tasks=tuple(id for id, (task, _) in tasks.items() if task is None),
            removed_secrets=tuple(id for (kind, id), send in dependencies.items() if not send and kind is Secret),
            removed_configs=tuple(id for (kind, id), send in dependencies.items() if not send and kind is Config),
            volumes=tuple(volume for volume, send in volumes.values() if send),
            removed_volumes=tuple(volume for volume, send in volumes.values() if not send),
        )


def _assignment(volume: Volume, status: VolumePublishStatus) -> VolumeAssignment:
    """Return a volume's assignment, including the publish context that the driver returned for this node."""
    assert volume.info is not None, f"volume {volume.id} is published before it is made"
    assert volume.spec.driver is not None, f"volume {volume.id} has no driver"
    secrets = tuple((ref.key, ref.secret) for ref in volume.spec.secrets)
    info = volume.info
    return VolumeAssignment(volume.id, info.volume_id, volume.spec.driver.name, info, status.context, secrets)


def _equal_stable(a: Task, b: Task) -> bool:
    """Return whether two tasks are equal apart from status and metadata (api/equality `TasksEqualStable`)."""
    if a.desired_state != b.desired_state or a.node_id != b.node_id:
        return False
    same_spec = a.spec is b.spec or a.spec == b.spec
    return same_spec and a.networks == b.networks and a.endpoint == b.endpoint
