"""Describes the state in which a swarm is *now*: what each slot's task does, and which specs are known to fail.

`scenario.docker_import.present` reads it from a real swarm, the `now` section of a scenario states it, and
`runner.starting_state` lets a simulation begin in it (docs/why.md#start-a-simulation-there).
"""

from collections.abc import Mapping, Sequence
from dataclasses import field, replace
from enum import StrEnum

from swarmsim.text import join_and
from .mounts import with_sorted_mounts
from .records import dataclass
from .specs import NO_RESOURCES, EndpointSpec, ServiceSpec, TaskSpec
from .states import UPDATE_IN_PROGRESS, UPDATE_PAUSED, UpdateState
from .values import Micros

#: The names of a service's own spec and of the one to which a rollback returns. Older specs may have any other name.
CURRENT, PREVIOUS = "current", "previous"
#: The summary names at most this many services, and as many nodes of each kind.
MAX_NAMED = 6
#: The variables that the container runtime itself reads.
_RUNTIME_ENV = ("PATH=", "NVIDIA_")


class Activity(StrEnum):
    """What the task of a slot is doing."""

    RUNNING = "running"
    WAITING = "waiting"  # for an address, for a node, or for its container to start
    RESTARTING = "restarting"  # it waits for its restart delay
    FAILING = "failing"  # it is restarted again and again
    GIVEN_UP = "given-up"  # it has failed, and its restart policy allows no further attempt
    FINISHED = "finished"  # it has exited with 0, and its restart policy does not restart that

    @property
    def has_ended(self) -> bool:
        return self in (Activity.GIVEN_UP, Activity.FINISHED)


class FailureKind(StrEnum):
    """The way in which the tasks of a spec fail."""

    IMAGE = "image"  # the node cannot get the image
    MOUNT = "mount"  # the node rejects a mount
    REJECTED = "rejected"  # the node rejects the task for another reason
    START = "start"  # the container cannot be started
    EXIT = "exit"  # the program exits
    UNHEALTHY = "unhealthy"  # Docker stops the container, because its health check fails

    @property
    def is_rejection(self) -> bool:
        return self in (FailureKind.IMAGE, FailureKind.MOUNT, FailureKind.REJECTED)

    @property
    def is_in_program(self) -> bool:
        return self in (FailureKind.EXIT, FailureKind.UNHEALTHY)


@dataclass(frozen=True)
class Failure:
    """How every new task of a spec fails."""

    kind: FailureKind
    exit: int = 1  # the container's exit code
    after: Micros = 1_000_000  # how long the container runs
    gets_ready: bool = False  # the container passes its health check first, so that its task is Running for a while
    nodes: tuple[str, ...] = ()  # the nodes on which it fails; empty if it fails on all

    def deciding_part(self, task: TaskSpec, endpoint: EndpointSpec | None) -> object:
        """Return the part of a spec that must change for this failure to go away.

        Placement, reservations, the restart policy and `--force` only decide where and when a container is started.
        """
        container = with_sorted_mounts(task).container
        if self.kind is FailureKind.IMAGE:
            return container.image.partition("@")[0]
        if self.kind is FailureKind.MOUNT:
            return container.mounts
        if not self.kind.is_in_program:  # no program has read the variables yet, but Docker has expanded templates
            env = tuple(text for text in container.env if text.startswith(_RUNTIME_ENV) or "{{" in text)
            container = replace(container, env=env)
        limits = task.resources.limits if task.resources else NO_RESOURCES
        ports = endpoint.ports if endpoint and not self.kind.is_in_program else ()
        return container, limits, task.networks, task.log_driver, ports


@dataclass(frozen=True)
class TaskNow:
    """A task that holds a slot. During a start-first update, a slot has two."""

    slot: int  # 0 in a global service, whose slots are its nodes
    node: str = ""  # "" if it has none, or if the scheduler is to choose
    activity: Activity = Activity.RUNNING
    spec: str = CURRENT
    attempts: int = 0  # the restarts of the slot that count towards `max_attempts`
    data_on: str = ""  # the node with the slot's local volumes, if this task does not run there
    is_dropped: bool = False  # it waits for a node, but the scheduler no longer tries (`pending-task-not-retried`)

    @property
    def place(self) -> int | str:
        return self.slot or self.node


@dataclass(frozen=True)
class ServiceNow:
    """The state of one service. `tasks` has at least one item for each replica whose state is known."""

    tasks: tuple[TaskNow, ...] = ()
    specs: Mapping[str, ServiceSpec] = field(default_factory=dict)  # by name, without the current one
    failures: Mapping[str, Failure] = field(default_factory=dict)  # by the name of the spec
    update: UpdateState | None = None
    unknown_slots: int = 0  # the replicas for which a dump has no task; `tasks` lacks them
    completions: int = 0  # of a job, the number of tasks that have to finish
    max_concurrent: int = 0  # of a replicated job, if its Compose keys do not give it

    @property
    def desired(self) -> int:
        return len({task.place for task in self.tasks})

    @property
    def running(self) -> int:
        return len({task.place for task in self.tasks if task.activity is Activity.RUNNING})

    @property
    def running_specs(self) -> set[str]:
        return {task.spec for task in self.tasks if task.activity is Activity.RUNNING}

    @property
    def spec_with_data(self) -> str:
        """The spec that has written the data. An update of which no task runs has not got to it yet."""
        if CURRENT in self.running_specs or not self.is_mid_update:
            return CURRENT
        has_stopped = self.update in (UpdateState.UPDATING, UpdateState.PAUSED) and PREVIOUS in self.specs
        return min(self.running_specs, default=PREVIOUS if has_stopped else CURRENT)

    @property
    def is_down(self) -> bool:
        return bool(self.tasks) and not self.running

    @property
    def is_finished(self) -> bool:
        return bool(self.tasks) and all(task.activity is Activity.FINISHED for task in self.tasks)

    @property
    def is_mid_update(self) -> bool:
        """Whether an update is in progress or paused, or has left old tasks behind."""
        return self.update in (*UPDATE_IN_PROGRESS, *UPDATE_PAUSED) or any(task.spec != CURRENT for task in self.tasks)

    @property
    def is_wrong(self) -> bool:
        """Whether a task is not as its spec says, or the last update has not succeeded."""
        is_as_specified = all(task.activity is Activity.RUNNING and task.spec == CURRENT for task in self.tasks)
        return not is_as_specified or self.update in _UPDATE_TEXTS

    @property
    def is_ordinary(self) -> bool:
        """Whether creating the service anew gives the same state."""
        return not (self.is_wrong or self.failures or any(task.attempts for task in self.tasks))

    @property
    def severity(self) -> tuple[bool, bool, bool]:
        """A sort key; greater is worse."""
        is_short = self.running < self.desired and not self.is_finished
        return self.is_down and is_short, is_short, self.is_mid_update

    def describe(self, name: str) -> str:
        """Return a text such as `app 1/2, update paused`."""
        state = self._worst_activity()
        remark = _UPDATE_TEXTS.get(self.update) or state or ("with an old spec" if self.is_mid_update else "")
        if state and self.update is UpdateState.ROLLBACK_COMPLETED:  # that may be long ago
            remark = state
        if not remark and CURRENT in self.failures:
            remark = "but new tasks fail"
        if self.completions:
            finished = sum(task.activity is Activity.FINISHED for task in self.tasks)
            return f"{name} {finished}/{self.completions} completed" + (f", {remark}" if remark else "")
        running = "?" if self.unknown_slots and not self.tasks else self.running
        return f"{name} {running}/{self.desired + self.unknown_slots}" + (f", {remark}" if remark else "")

    def _worst_activity(self) -> str:
        activities = {task.activity for task in self.tasks}
        worst = next((activity for activity in _ACTIVITY_TEXTS if activity in activities), None)
        if worst is Activity.WAITING and any(task.activity is worst and not task.node for task in self.tasks):
            return "pending"
        return "" if worst is None else _ACTIVITY_TEXTS[worst]


_UPDATE_TEXTS: Mapping[UpdateState | None, str] = {
    UpdateState.UPDATING: "updating",
    UpdateState.PAUSED: "update paused",
    UpdateState.ROLLBACK_STARTED: "rolling back",
    UpdateState.ROLLBACK_PAUSED: "rollback paused",
    UpdateState.ROLLBACK_COMPLETED: "rolled back",
}
_ACTIVITY_TEXTS = {
    Activity.FAILING: "failing",
    Activity.GIVEN_UP: "no longer restarted",
    Activity.WAITING: "waiting",
    Activity.RESTARTING: "restarting",
    Activity.FINISHED: "finished",
}


def describe_now(services: Mapping[str, ServiceNow], others: Mapping[str, Sequence[str]]) -> str:
    """Return the first line of a report. `others` has further names by their state, such as `down` nodes."""
    wrong = [name for name, service in services.items() if service.is_wrong or CURRENT in service.failures]
    wrong.sort(key=lambda name: services[name].severity, reverse=True)
    parts = [services[name].describe(name) for name in wrong[:MAX_NAMED]]
    if len(wrong) > MAX_NAMED:
        parts.append(f"{len(wrong) - MAX_NAMED} more with a problem")
    for state, names in others.items():
        if names:
            parts.append(f"{join_and(names, MAX_NAMED)} {'is' if len(names) == 1 else 'are'} {state}")
    return f"Now: {'; '.join(parts) or 'the managers see nothing wrong'}."
