"""The volume enforcer: evicts the tasks that use a drained cluster volume.

Follows SwarmKit's manager/orchestrator/volumeenforcer/volume_enforcer.go. A paused volume keeps its tasks.
"""

from swarmsim.api.objects import Task, Volume
from swarmsim.api.states import Availability, TaskState
from .enforcer import Enforcer


class VolumeEnforcer(Enforcer):
    watched = Volume
    message = "task rejected by volume enforcer"
    error = "attached to volume which is being drained"

    def _tasks_to_evict(self, volume: Volume, /) -> list[Task]:
        """Return the live tasks that use the volume, if it is drained (`rejectNoncompliantTasks`)."""
        if volume.spec.availability is not Availability.DRAIN:
            return []
        users = (t for t in self.store.tasks.values() if any(attached.id == volume.id for attached in t.volumes))
        return [task for task in users if self._may_evict(task)]

    def _may_evict(self, task: Task) -> bool:
        return task.desired_state <= TaskState.COMPLETE and task.status.state < TaskState.COMPLETE
