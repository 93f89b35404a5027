"""Checks that a task gets only cluster volumes that it may use, keeps them while it runs, and then releases them."""

from collections.abc import Collection, Iterator
from typing import ClassVar

from swarmsim.analysis.checks.violation import Violation, violation
from swarmsim.api.objects import Task, Volume
from swarmsim.api.states import Availability, PublishState, TaskState
from swarmsim.swarm.manager.scheduler.volumes import cluster_mounts
from swarmsim.swarm.store import MemoryStore
from swarmsim.trace.events import TaskPlaced
from swarmsim.trace.recorder import Recorded
from ..fit import DEFAULT_PLACEMENT, volume_users, why_unusable
from .base import ObservedRun, RunMonitor

SHARED = "a task gets a volume that another task is using"
TOPOLOGY = "a task gets a volume that has a topology"
CLOSED = "a volume is paused or drained while it is in use"


class VolumeMonitor(RunMonitor):
    kinds: ClassVar[dict[str, str]] = {
        "placed-without-volume": "A task is placed without its cluster volume.",
        "unusable-volume": "A task gets a volume against its scope, sharing or topology.",
        "volume-not-published": "A placed task's volume is not marked to be published.",
        "volume-taken-away": "A task loses a volume that it uses.",
    }

    situations = (SHARED, TOPOLOGY, CLOSED)

    def __init__(self, run: ObservedRun) -> None:
        super().__init__(run)
        run.view.watchers[Task].append(self._on_task)
        run.view.watchers[Volume].append(self._on_volume)
        self.handlers = {TaskPlaced: self._on_task_placed}

    def _on_task(self, old: Task | None, task: Task | None) -> None:
        if old is None or task is None or old.volumes:
            return
        if not task.volumes:
            if task.status.state is TaskState.ASSIGNED and old.state is TaskState.PENDING and _must_get_volumes(old):
                self.report("placed-without-volume", "{name} was placed on {node} without its cluster volumes", task)
            return
        view = self._view
        node = view.nodes.get(task.node_id)
        for attachment, mount in zip(task.volumes, cluster_mounts(task), strict=True):
            volume = view.volumes[attachment.id]
            self.reach(SHARED, when=volume_users(volume, view.tasks.values()))
            self.reach(TOPOLOGY, when=volume.info is not None and volume.info.topologies)
            if node is not None and (why := why_unusable(volume, mount, node, view.tasks.values())):
                template = "{name} on {node} was given the volume {volume}, {why}"
                self.report("unusable-volume", template, task, node=node.hostname, volume=volume.name, why=why)

    def _on_task_placed(self, recorded: Recorded) -> None:
        """Check that a task's volumes are marked for publishing in the same commit that places the task."""
        view = self._view
        task = view.tasks.get(recorded.event.task)
        if task is not None and view.write_index[task.id] == view.index:
            for volume in (view.volumes.get(attachment.id) for attachment in task.volumes):
                if volume is not None and state_on(volume, task.node_id) is None:
                    template = "{name} was placed, but its volume {volume} was not marked to be published"
                    self.report("volume-not-published", template, task, volume=volume.name)

    def _on_volume(self, old: Volume | None, volume: Volume | None) -> None:
        if old is None or volume is None:
            return
        for task in volume_users(volume, self._view.tasks.values()):
            was_active = old.spec.availability is Availability.ACTIVE
            self.reach(CLOSED, when=was_active and volume.spec.availability is not Availability.ACTIVE)
            change = state_on(old, task.node_id), state_on(volume, task.node_id)
            if change == (PublishState.PUBLISHED, PublishState.PENDING_NODE_UNPUBLISH):
                template = "the volume {volume} was taken away from {name}"
                self.report("volume-taken-away", template, task, volume=volume.name)


def _must_get_volumes(task: Task) -> bool:
    """Return whether the scheduler checks all volumes of a pending task just before it places the task.

    Its filter is content with one of several volumes, and does not run again for the first node of each label value.
    """
    count = len(cluster_mounts(task))
    return count > 0 if task.node_id else count == 1 and not (task.spec.placement or DEFAULT_PLACEMENT).preferences


def state_on(volume: Volume, node_id: str) -> PublishState | None:
    return next((status.state for status in volume.publish_status if status.node_id == node_id), None)


def check_volumes_released(store: MemoryStore, exempt: Collection[str]) -> Iterator[Violation]:
    """Yield a violation for each volume that stays published on a node without users, or in use after a drain.

    This is checked at the end of a run. `exempt` holds the tasks that changed shortly before then. Volumes may stay
    published on their nodes.
    """
    exempt_nodes = {task.node_id for id in exempt if (task := store.tasks.get(id)) is not None and task.volumes}
    for volume in store.volumes.values():
        users = volume_users(volume, store.tasks.values())
        needed = exempt_nodes | {task.node_id for task in users}
        for status in volume.publish_status:
            if status.state is PublishState.PUBLISHED and status.node_id not in needed:
                template = "the volume {volume} stays published on {node}, where no task uses it"
                yield violation("volume-not-released", template, node=status.node_id, volume=volume.name)
        if volume.spec.availability is not Availability.DRAIN:
            continue
        for task in users:
            if task.desired_state is TaskState.RUNNING:
                template = "{name} still uses the volume {volume}, which is drained"
                yield violation("drained-volume-in-use", template, task, volume=volume.name)
