"""A container's state, and the part of the engine's interface that `program`, `memory` and `shutdown` use."""

from dataclasses import field
from typing import Any, Protocol

import simpy

from swarmsim.api.health import Health
from swarmsim.api.objects import Task
from swarmsim.api.records import dataclass
from swarmsim.api.specs import DurationRange
from swarmsim.api.values import Micros
from .host import Host


@dataclass(eq=False, slots=True)
class Container:
    """A task's container on a node."""

    task: str  # the task's ID
    name: str
    service: str
    slot: int
    node: str
    spec: Task  # the whole task from which it was created
    started_at: Micros | None = None
    #: None until the container has exited.
    exit_code: int | None = None
    created_at: Micros = 0
    ended_at: Micros = 0
    out_of_memory: bool = False  # the kernel killed it
    deleted: bool = False  # removed with `docker rm`
    version: str = ""  # `image@digest` that the tag resolved to on this host, if the spec has no digest
    stopping: bool = False  # the current engine process has asked it to stop
    signalled_at: Micros | None = None  # when it first got SIGTERM
    grace_until: Micros = 0  # when the grace period of its last stop is over
    adopted: bool = False  # started by an engine process that has since ended
    ended: simpy.Event | None = None  # fires with the exit code
    health: Health = Health.STARTING
    watchers: list[simpy.Event] = field(default_factory=list)  # fire with the new health, or None on exit
    start_event: int = 0  # the seq of its ContainerStarted
    incarnation: int = 0  # identifies the engine process that started it; only that process runs its health checks
    stop_exit: int | None = None  # its exit code when it is stopped, if that is not the one in its `x-sim`
    healthy_after: Micros = 0  # the time from its start until its health checks can succeed
    program: Any = None  # its `Program`, if it depends on other services or has been made to hang
    stop_waiters: list[simpy.Event] = field(default_factory=list)  # fire with a failure if the engine gives up
    kill_blockers: int = 0  # the number of `unkillable` faults that apply to it
    is_discarded: bool = False  # it could not be removed because of them
    pending_exit: tuple[int, str] | None = None  # the code and reason of the first exit that those faults prevented

    @property
    def running(self) -> bool:
        return self.started_at is not None and self.exit_code is None


class Runtime(Protocol):
    """Implemented by `engine.Engine`."""

    host: Host
    incarnation: int

    def running(self) -> list[Container]: ...

    def draw_duration(self, action: str, task: Task, times: DurationRange) -> Micros: ...

    def record(self, event: Any, cause: int) -> int: ...

    def is_probing(self, container: Container) -> bool: ...

    def set_health(self, container: Container, health: Health, cause: int) -> None: ...

    def end(self, container: Container, code: int, reason: str, cause: int) -> None: ...

    def kill(self, task_id: str, *, cause: int) -> None: ...
