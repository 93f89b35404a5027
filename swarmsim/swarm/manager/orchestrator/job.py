"""The orchestrator for jobs: services whose tasks run to completion, a set number of times or once on each node.

Follows SwarmKit's manager/orchestrator/jobs/{orchestrator.go,replicated,global}. A job is reconciled when its service
changes and when one of its tasks ends. As in SwarmKit, node events are ignored. A node that joins, is drained or goes
down therefore has no effect until the job is reconciled for another reason. Each update of a job starts a new
*iteration*, which runs the job again.
"""

from itertools import islice

from swarmsim.api.constraints import node_matches
from swarmsim.api.ids import new_id
from swarmsim.api.objects import Node, Service, Task
from swarmsim.api.specs import ReplicatedJob
from swarmsim.api.states import Availability, NodeState, TaskState
from swarmsim.machine import Outbox
from swarmsim.swarm.store import MemoryStore, Transaction
from swarmsim.swarm.store.actions import REMOVE, UPDATE, Change
from .event_loop import EventLoop
from .job_progress import JobProgress
from .restart import PendingEvents, emit_events
from .signals import Work
from .task import (
    StoreChange,
    commit_changes,
    constraints_of,
    is_global_job,
    is_invalid_node,
    is_job,
    is_replicated_job,
    new_task,
    set_desired_state,
    set_service_tasks_remove,
)
from .task_init import check_tasks


class JobError(Exception):
    """A failure to reconcile a job, which SwarmKit only logs."""


class ReplicatedJobInitHandler:
    """The startup check for replicated jobs. It fixes nothing, because reconciliation does all the work."""

    def is_related(self, service: Service) -> bool:
        return is_replicated_job(service)

    def fix_task(self, task: Task, out: Outbox) -> StoreChange | None:
        return None


class GlobalJobInitHandler:
    """The startup check for global jobs. It shuts down tasks on nodes that are drained, down or deleted."""

    def __init__(self, store: MemoryStore) -> None:
        self.store = store

    def is_related(self, service: Service) -> bool:
        return is_global_job(service)

    def fix_task(self, task: Task, out: Outbox) -> StoreChange | None:
        if task.desired_state > TaskState.COMPLETE or not is_invalid_node(self.store.nodes.get(task.node_id)):
            return None
        return set_desired_state(task.id, TaskState.SHUTDOWN, out.cause)


class JobsOrchestrator(EventLoop):
    """The orchestrator for both replicated and global jobs."""

    def __init__(self, node: str, store: MemoryStore) -> None:
        super().__init__(node, store)
        self._progress: dict[str, JobProgress] = {}  # cached counts of replicated jobs, by service ID
        self.restarts.on_successor = self._count_successor

    # -- starting --
    def begin(self, out: Outbox) -> Work:
        cause = out.cause
        yield from check_tasks(self.store, ReplicatedJobInitHandler(), self.restarts, out)
        yield from check_tasks(self.store, GlobalJobInitHandler(self.store), self.restarts, out)
        for service in [s for s in self.store.services.values() if is_job(s)]:
            yield from self._reconcile(service.id, cause, out)

    # -- commits --
    def handle(self, changes: tuple[Change, ...], out: Outbox) -> Work | None:
        for change in changes:
            if type(change.new) is not Task:
                continue
            if change.kind is not UPDATE:
                self._invalidate_if_stale(change)
            elif change.old.status.state is TaskState.COMPLETE and change.new.status.state is not TaskState.COMPLETE:
                self._progress.pop(change.new.service_id, None)  # the constraint enforcer has overwritten a completion
        relevant = [change for change in changes if self._is_relevant(change)]
        return self._process_changes(relevant, out) if relevant else None

    def _invalidate_if_stale(self, change: Change) -> None:
        """Drop the cached counts if a task was deleted, or was created by another instance of this orchestrator."""
        task = change.new
        progress = self._progress.get(task.service_id)
        if progress is None:
            return
        if change.kind is REMOVE or (progress.in_current_iteration(task) and not progress.is_open(task.id)):
            del self._progress[task.service_id]

    def _is_relevant(self, change: Change) -> bool:
        obj = change.new
        if type(obj) is Service:
            return is_job(obj)
        if type(obj) is not Task or change.kind is not UPDATE or obj.status.state <= TaskState.RUNNING:
            return False
        return obj.desired_state <= TaskState.COMPLETE and is_job(self.store.services.get(obj.service_id))

    def _process_changes(self, changes: list[Change], out: Outbox) -> Work:
        """Handle a commit. A job is reconciled only once for all of its tasks that ended in the commit."""
        reconciled: dict[str, None] = {}
        for change in changes:
            obj = change.new
            if type(obj) is Task:
                if obj.service_id not in reconciled:
                    reconciled[obj.service_id] = None
                    yield from self._reconcile(obj.service_id, change.cause, out)
            elif change.kind is REMOVE:
                self._progress.pop(obj.id, None)
                yield from set_service_tasks_remove(self.store, obj.id, change.cause, out)
                self.restarts.forget_service(obj.id)
            else:
                yield from self._reconcile(obj.id, change.cause, out)

    # -- reconciling --
    def _reconcile(self, service_id: str, cause: int, out: Outbox) -> Work:
        service = self.store.services.get(service_id)
        if service is None:
            return
        events: PendingEvents = []
        try:
            if is_replicated_job(service):
                changes = self._reconcile_replicated(service, cause, events, out)
            elif is_global_job(service):
                changes = self._reconcile_global(service, cause, events, out)
            else:
                return
        except JobError:
            self._progress.pop(service_id, None)
            return  # nothing is created, restarted or removed
        yield from commit_changes(changes, cause, out)
        emit_events(events, out)

    def _reconcile_replicated(
        self, service: Service, cause: int, events: PendingEvents, out: Outbox
    ) -> list[StoreChange]:
        """Return the changes that a replicated job needs (jobs/replicated/reconciler.go `ReconcileService`)."""
        mode = service.spec.mode
        assert isinstance(mode, ReplicatedJob)
        progress, stale_tasks = self._count_tasks(service)
        slots = islice(progress.free_slots(), count_new_tasks(mode, progress.complete, progress.running))
        changes = [self._add_task(service, slot, "", cause, out) for slot in slots]
        changes += [self._restart(task, service, cause, events, out) for task in progress.failed]
        changes += [set_desired_state(task.id, TaskState.REMOVE, cause) for task in stale_tasks]
        return changes

    def _count_tasks(self, service: Service) -> tuple[JobProgress, list[Task]]:
        """Return the job's progress and, after a full scan, the unfinished tasks of other iterations."""
        progress = self._progress.get(service.id)
        if progress is not None and progress.service is service:
            progress.refresh(self.store)
            return progress, []
        progress = self._progress[service.id] = JobProgress.scan(service, self.store)
        other_tasks = [t for t in self.store.tasks_of_service(service.id) if not progress.in_current_iteration(t)]
        return progress, [task for task in other_tasks if task.status.state <= TaskState.RUNNING]

    def _count_successor(self, task: Task) -> None:
        """Add the replacement of a restarted task to its job's cached counts."""
        progress = self._progress.get(task.service_id)
        if progress is not None and progress.in_current_iteration(task):
            progress.add(task.id, task.slot)

    def _reconcile_global(self, service: Service, cause: int, events: PendingEvents, out: Outbox) -> list[StoreChange]:
        """Return the changes that a global job needs (jobs/global/reconciler.go `ReconcileService`)."""
        candidates, invalid = self._nodes_for(service)
        changes: list[StoreChange] = []
        busy_nodes: set[str] = set()  # the nodes that have a task of this iteration
        for task in self.store.tasks_of_service(service.id):
            if task.job_iteration != service.job_iteration:
                if task.desired_state < TaskState.REMOVE:
                    changes.append(set_desired_state(task.id, TaskState.REMOVE, cause))
                continue
            if task.desired_state > TaskState.COMPLETE:
                continue
            busy_nodes.add(task.node_id)
            if task.status.state > TaskState.COMPLETE:
                changes.append(self._restart(task, service, cause, events, out))
            elif task.node_id in invalid and task.status.state <= TaskState.RUNNING:
                changes.append(set_desired_state(task.id, TaskState.SHUTDOWN, cause))
        new = [self._add_task(service, 0, node_id, cause, out) for node_id in candidates if node_id not in busy_nodes]
        return new + changes

    def _restart(self, task: Task, service: Service, cause: int, events: PendingEvents, out: Outbox) -> StoreChange:
        """Return a change that restarts a task in the iteration of `service`, even if the job has changed by then."""

        def accepts(tx: Transaction, current: Task) -> Service | None:
            is_wanted = current.desired_state <= TaskState.COMPLETE and tx.get(Service, service.id) is not None
            return service if is_wanted else None

        return self.restarts.attempt(task.id, accepts, cause, events, out)

    def _nodes_for(self, service: Service) -> tuple[dict[str, None], dict[str, None]]:
        """Return the matching nodes that can get a task, and the matching nodes that tasks must leave."""
        constraints = constraints_of(service.spec.task.placement)
        candidates: dict[str, None] = {}
        invalid: dict[str, None] = {}
        for node in self.store.nodes.values():
            if not node_matches(constraints, node):
                continue
            if is_invalid_node(node):
                invalid[node.id] = None
            elif _accepts_tasks(node):
                candidates[node.id] = None
        return candidates, invalid

    def _add_task(self, service: Service, slot: int, node_id: str, cause: int, out: Outbox) -> StoreChange:
        id = new_id(out.rng)
        if not node_id:  # a replicated job
            self._progress[service.id].add(id, slot)
        fields = {"desired_state": TaskState.COMPLETE, "job_iteration": service.job_iteration}
        return lambda tx: tx.create(new_task(self.store.cluster, service, slot, node_id, tx.now, id, **fields), cause)


def count_new_tasks(mode: ReplicatedJob, complete: int, running: int) -> int:
    """Return the number of missing tasks, limited by `max_concurrent`. As in Go, the arithmetic is unsigned."""
    possible = (mode.max_concurrent - running) % 2**64
    missing = (mode.total_completions - complete - running) % 2**64
    count = min(possible, missing)
    if count > mode.total_completions:
        raise JobError(f"uint64 underflow, cannot create {count} tasks")
    return count


def _accepts_tasks(node: Node) -> bool:
    return node.spec.availability is Availability.ACTIVE and node.status.state is NodeState.READY
