"""Defines the commands that an agent sends to its node's container engine with `out.execute(...)`.

They follow `Controller` in SwarmKit's agent/exec/controller.go. `sim.engine` executes them, and simulates their timing.
"""

from typing import NamedTuple

from .health import Health
from .objects import Task
from .values import Micros

#: After SIGKILL, the engine waits 10 s for the exit, 2 s after a second signal, and 2 s more (moby daemon/kill.go).
KILL_TIMEOUT: Micros = 14_000_000


class Prepare(NamedTuple):
    """A command to create the container, first pulling the image if necessary. May raise `ContainerError`."""

    task: Task


class Start(NamedTuple):
    """A command that returns when the container runs, or `STARTED_BEFORE` if it ever ran before (`ErrTaskStarted`)."""

    task: Task


STARTED_BEFORE = "started before"


class Wait(NamedTuple):
    """A command that returns the container's exit code as soon as the container has exited."""

    task: Task


class WatchHealth(NamedTuple):
    """A command that returns the container's health once it differs from `known`, or None once it has exited."""

    task: Task
    known: Health


class Stop(NamedTuple):
    """A command to stop the container within its grace period. Returns the exit code, or None if it never ran.

    Raises `ContainerError` if the container still runs `KILL_TIMEOUT` after that.
    """

    task: Task


class Remove(NamedTuple):
    """A command to remove the container. Returns immediately."""

    task_id: str


class ContainerError(Exception):
    """A permanent failure of a command. The text becomes the task's `err`."""

    def __init__(self, text: str, exit_code: int | None = None) -> None:
        self.text = text
        self.exit_code = exit_code
        super().__init__(text)
