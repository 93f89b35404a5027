"""Counts the tasks of a replicated job incrementally, from one reconciliation to the next.

SwarmKit scans all tasks of a job whenever one of them ends, which takes quadratic time for a large job. A finished task
stays finished, so this module rechecks only the *open* (unfinished) tasks of the current iteration, with the same
results. `scan` does the full count, and is used when the service has changed.
"""

from collections.abc import Iterator
from heapq import heappop, heappush

from swarmsim.api.objects import Service, Task
from swarmsim.api.specs import ReplicatedJob
from swarmsim.api.states import TaskState
from swarmsim.swarm.store import MemoryStore


class JobProgress:
    """The complete, running and failed tasks of a job's current iteration, and its free slots.

    It becomes invalid if the service changes, or if a task is deleted, is rejected after completing, or is created by
    another orchestrator.
    """

    def __init__(self, service: Service) -> None:
        mode = service.spec.mode
        assert isinstance(mode, ReplicatedJob)
        self.service = service
        self.complete = 0
        self.running = 0  # includes failed tasks, which will be restarted
        self.failed: list[Task] = []
        self._open: dict[str, int] = {}  # task ID -> slot, including tasks that are not committed yet
        self._holders: dict[int, int] = {}  # slot -> the number of open or complete tasks in it
        self._free_slots = list(range(mode.total_completions))  # a heap that may also contain occupied slots

    @classmethod
    def scan(cls, service: Service, store: MemoryStore) -> JobProgress:
        """Count all tasks of the job, as jobs/replicated/reconciler.go `ReconcileService` does."""
        progress = cls(service)
        for task in store.tasks_of_service(service.id):
            if progress.in_current_iteration(task):
                progress.add(task.id, task.slot)
        progress.refresh(store)
        return progress

    def in_current_iteration(self, task: Task) -> bool:
        return task.job_iteration == self.service.job_iteration

    def is_open(self, task_id: str) -> bool:
        return task_id in self._open

    def add(self, task_id: str, slot: int) -> None:
        """Count a task that has been created, or is about to be."""
        self._open[task_id] = slot
        self._holders[slot] = self._holders.get(slot, 0) + 1

    def refresh(self, store: MemoryStore) -> None:
        """Update the counts from the current state of the open tasks."""
        self.running = 0
        self.failed = []
        for task_id in list(self._open):
            task = store.tasks.get(task_id)
            if task is None:
                continue  # not committed yet
            if task.status.state is TaskState.COMPLETE:
                self.complete += 1
                del self._open[task_id]
            elif task.desired_state > TaskState.COMPLETE:
                self._release_slot(task_id)
            else:
                self.running += 1
                if task.status.state > TaskState.COMPLETE:
                    self.failed.append(task)

    def _release_slot(self, task_id: str) -> None:
        """Free the slot of a task that was shut down before it completed."""
        slot = self._open.pop(task_id)
        self._holders[slot] -= 1
        if not self._holders[slot]:
            heappush(self._free_slots, slot)

    def free_slots(self) -> Iterator[int]:
        """Yield the free slots in ascending order. The caller must `add` a task to each slot that it takes.

        Then yield slot 0 forever, as SwarmKit does. The free slots run out only if `total_completions` was lowered.
        """
        while self._free_slots:
            slot = heappop(self._free_slots)
            if not self._holders.get(slot):
                yield slot
        while True:
            yield 0
