"""A container, and what the engine lets the parts that act on containers do (`program`, `memory`)."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Any, Protocol

import simpy

from ..api.health import Health
from ..api.objects import Task
from ..api.specs import Times
from ..api.values import Micros
from .host import Host


@dataclass(eq=False, slots=True)
class Container:
    """A task's container on a node. `exit_code` None while it has not ended."""

    task: str
    name: str
    service: str
    slot: int
    node: str
    spec: Task
    started_at: Micros | None = None
    exit_code: int | None = None
    created_at: Micros = 0
    ended_at: Micros = 0
    out_of_memory: bool = False  # the kernel killed it
    deleted: bool = False  # by `docker rm`
    version: str = ""  # what the image's tag meant here, where no digest says it
    stopping: bool = False  # it was told to, by this engine
    adopted: bool = False  # it was started by an engine that died since
    ended: simpy.Event | None = None  # fires with the exit code
    health: Health = Health.STARTING
    watchers: list[simpy.Event] = field(default_factory=list)  # fire when the health changes, or with None at the end
    start_event: int = 0  # the seq of its ContainerStarted
    life: int = 0  # of the engine that started it, which alone probes it
    able: Micros = 0  # how long after its start its health probes can succeed
    program: Any = None  # its `Program`, if it has needs, or has been made to hang

    @property
    def running(self) -> bool:
        return self.started_at is not None and self.exit_code is None


class Runtime(Protocol):
    """Implemented by `engine.Engine`."""

    host: Host

    def running(self) -> list[Container]: ...

    def draw(self, what: str, task: Task, times: Times) -> Micros: ...

    def record(self, event: Any, cause: int) -> int: ...

    def probes(self, container: Container) -> bool: ...

    def set_health(self, container: Container, health: Health, cause: int) -> None: ...

    def end(self, container: Container, code: int, why: str, cause: int) -> None: ...

    def kill(self, task_id: str, *, cause: int) -> None: ...
