"""Follows the services that a command deploys, to tell whether they are ready (docs/scripts.md#the-verdict).

A deployment is a change that the command made to a service's task template or replica count, or a new run of a job.

A service is ready if all its new tasks have run, are not rolled back, and do not crash before the exit or in the minute
after it.
"""

from collections.abc import Iterator
from dataclasses import dataclass
from typing import NamedTuple

from swarmsim.api.objects import Service
from swarmsim.api.specs import Global, Replicated, ReplicatedJob
from swarmsim.api.states import UPDATE_PAUSED, TaskState, UpdateState
from swarmsim.api.values import Micros
from swarmsim.swarm.manager.orchestrator.task import is_task_dirty
from swarmsim.text import format_length
from swarmsim.trace.events import ContainerExited, ServiceChanged, TaskChanged
from swarmsim.trace.recorder import Recorded
from ..serve.write_log import WriteLog

#: A command is not expected to foresee a crash that comes later than this after its exit.
CRASH_PERIOD: Micros = 60_000_000
_ROLLBACK_STATES = (UpdateState.ROLLBACK_STARTED, UpdateState.ROLLBACK_PAUSED, UpdateState.ROLLBACK_COMPLETED)


class Problem(NamedTuple):
    service: str  # empty if it concerns another kind of object
    kind: str
    text: str


@dataclass
class Deployment:
    """The latest version of a service that the command requested."""

    event: ServiceChanged
    previous: ServiceChanged | None  # the version that this one replaces
    has_run: bool = False  # the managers have seen all replicas of this version running at the same time
    looked_done: bool = False  # `has_run` was true, or the managers have reported the update as complete
    rolled_back: bool = False
    crashed_at: Micros = 0  # the first time that one of its containers crashed, if any
    is_removed: bool = False
    has_failed_task: bool = False
    is_abandoned: bool = False  # it was scaled to 0 before it had run

    def __str__(self) -> str:
        return f"{self.event.service} ({_tag(self.event)})"

    def is_undone_by(self, event: ServiceChanged) -> bool:
        """A client that sends the earlier tag again does not restore the same spec, as its digest may be missing."""
        previous = self.previous
        return previous is not None and (
            event.template == previous.template or _tag(event) == _tag(previous) != _tag(self.event)
        )


def _tag(event: ServiceChanged) -> str:
    return event.image.partition("@")[0]


class DeploymentTracker:
    def __init__(self, log: WriteLog) -> None:
        self.log, self.cluster = log, log.simulation.cluster
        self.current: dict[str, Deployment] = {}  # by the service's name
        self.latest = {recorded.event.service: recorded.event for recorded in log.simulation.trace.of(ServiceChanged)}
        self.has_replaced_a_failure = False  # the command gave up a version whose tasks failed, for a third one
        self._templates: dict[str, str] = {}  # the template of each task, by task ID
        self._store_version: object = None
        log.simulation.trace.listeners.append(self._on_event)

    def _on_event(self, recorded: Recorded) -> None:
        event = recorded.event
        if type(event) is ServiceChanged:
            self._on_service_changed(event)
        elif type(event) is TaskChanged and event.service in self.current:
            self._templates[event.task] = event.template
            deployment = self.current[event.service]
            if event.now in (TaskState.FAILED, TaskState.REJECTED) and event.template == deployment.event.template:
                deployment.has_failed_task = True
        elif type(event) is ContainerExited and event.why == "exited" and event.code and event.service in self.current:
            deployment = self.current[event.service]
            # Only a program that `x-sim` makes exit can crash. Other containers exit because they were stopped.
            can_crash = deployment.event.ends_alone and not deployment.event.mode.endswith("job")
            if can_crash and self._templates.get(event.task) == deployment.event.template:
                deployment.crashed_at = deployment.crashed_at or recorded.at

    def _on_service_changed(self, event: ServiceChanged) -> None:
        name = event.service
        before, self.latest[name] = self.latest.get(name), event
        deployment = self.current.get(name)
        actions = [item.action for item in self.log.writes if item.kind == "service" and item.name in (name, "")]
        if not actions:  # a step of the scenario made this change
            return
        if event.action == "REMOVE":
            if deployment:
                deployment.is_removed = True
        elif before is None or before.id != event.id:
            self.current[name] = Deployment(event, None)
        elif before.template != event.template:
            is_rolling_back = event.update in _ROLLBACK_STATES
            # If the command itself goes back from a version that worked, that is a new deployment and not a failure.
            if deployment and (is_rolling_back or deployment.is_undone_by(event)):
                is_automatic = is_rolling_back and actions[-1] != "rollback"
                if is_automatic or deployment.crashed_at or not deployment.has_run:
                    deployment.rolled_back = True
                    return
            self.has_replaced_a_failure |= bool(deployment and (deployment.has_failed_task or deployment.crashed_at))
            self.current[name] = Deployment(event, before)
        elif (before.replicas, before.iteration) != (event.replicas, event.iteration):
            if deployment:
                deployment.is_abandoned = event.mode == "replicated" and not (event.replicas or deployment.has_run)
            deployment = self.current.setdefault(name, Deployment(event, None))
            deployment.event, deployment.has_run, deployment.looked_done = event, False, False

    def observe(self) -> None:
        """Update each deployment's progress. Call this before each request, and while the swarm settles."""
        store = self.cluster.store()
        if self._store_version == (store, store.index):
            return
        self._store_version = store, store.index
        for name, deployment in self.current.items():
            service = store.by_name(Service, name)
            is_decided = deployment.has_run or deployment.rolled_back
            if service is None or is_decided or service.spec_version < deployment.event.spec_version:
                continue
            running, desired, outdated = self._count_tasks(service)
            is_complete = service.update_status is not None and service.update_status.state is UpdateState.COMPLETED
            deployment.has_run = running >= desired and not outdated
            deployment.looked_done |= deployment.has_run or (is_complete and not outdated)

    def _count_tasks(self, service: Service) -> tuple[int, int, int]:
        """Count the up-to-date tasks that are running or complete, the desired tasks, and the outdated tasks."""
        store, mode = self.cluster.store(), service.spec.mode
        done, desired_slots, outdated = set[int | str](), set[int | str](), 0
        for task in store.tasks_of_service(service.id):
            is_desired = task.desired_state <= TaskState.COMPLETE
            if not isinstance(mode, Replicated | Global):
                if is_desired and task.job_iteration == service.job_iteration:
                    desired_slots.add(task.node_id)
                    if task.state is TaskState.COMPLETE:
                        done.add(task.id)
            elif is_task_dirty(service, task, store.nodes.get(task.node_id)):
                if is_desired and task.state <= TaskState.RUNNING:
                    outdated += 1
            else:
                if is_desired:
                    desired_slots.add(task.slot or task.node_id)
                if task.state is TaskState.COMPLETE or (is_desired and task.state is TaskState.RUNNING):
                    done.add(task.slot or task.node_id)
        if isinstance(mode, Replicated | ReplicatedJob):
            return len(done), mode.replicas if isinstance(mode, Replicated) else mode.total_completions, outdated
        return len(done), max(len(desired_slots), 1), outdated

    def _progress(self, name: str) -> str:
        service = self.cluster.store().by_name(Service, name)
        running, desired, outdated = (0, 0, 0) if service is None else self._count_tasks(service)
        return f"{running} of {desired} tasks" + (f", and {outdated} of the old version" if outdated else "")

    def unfinished(self) -> dict[str, str]:
        """Return the progress of each deployment that is not ready yet."""
        self.observe()
        waiting = (name for name, item in self.current.items() if not (item.looked_done or item.is_removed))
        return {name: self._progress(name) for name in waiting}

    @property
    def is_paused(self) -> bool:
        return any(self.latest[name].update in UPDATE_PAUSED for name in self.current)

    def failures(self, exited_at: Micros, with_removed: bool, has_reported: bool) -> Iterator[Problem]:
        for name, deployment in self.current.items():
            if deployment.is_removed and not with_removed:
                continue
            if deployment.rolled_back:
                yield Problem(name, "rolled-back", f"the update of {deployment} was rolled back")
            elif 0 < deployment.crashed_at <= exited_at + CRASH_PERIOD:
                after_exit = deployment.crashed_at - exited_at
                delay = f" {format_length(after_exit)} later" if after_exit > 0 else ""
                yield Problem(name, "crashes", f"the containers of {deployment} crash{delay}")
            elif deployment.is_abandoned and (deployment.has_failed_task or has_reported):
                yield Problem(name, "incomplete", f"{deployment} had not run successfully when it was scaled to 0")
            elif not deployment.has_run and deployment.is_removed:
                yield Problem(name, "incomplete", f"{deployment} had not run successfully when it was removed")
            elif not deployment.has_run:
                is_paused = self.latest[name].update in UPDATE_PAUSED
                reason = "its update is paused" if is_paused else "it never ran completely"
                yield Problem(name, "incomplete", f"{deployment} has {self._progress(name)}: {reason}")
