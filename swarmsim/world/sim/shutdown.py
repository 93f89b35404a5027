"""Stops one container as the engine does: SIGTERM, then SIGKILL, and then an error (moby daemon/stop.go, kill.go).

A container that hangs does not handle SIGTERM until it works again, so it uses up its grace period. If it also survives
SIGKILL, the engine gives up. The signals stay pending, and take effect when the container can receive them.
"""

from collections.abc import Callable

from swarmsim.api.engine import KILL_TIMEOUT, ContainerError
from swarmsim.api.values import Micros
from swarmsim.trace.events import ContainerNotKilled
from .clock import fire
from .container import Container, Runtime
from .driver import EffectFailure

#: The exit code after SIGKILL (128 + 9).
EXIT_KILLED = 137
NOT_KILLED = "cannot stop container: {name}: tried to kill container, but did not receive an exit event"


class Shutdown:
    """The time from SIGTERM until the container exits. A working program exits with `code` after `delay`."""

    def __init__(
        self, engine: Runtime, container: Container, code: int, delay: Micros, grace: Micros, cause: int
    ) -> None:
        self._engine = engine
        self._env = engine.host.env
        self._container = container
        self._code = code
        self._delay = delay
        self._cause = cause
        self._incarnation = engine.incarnation
        self._kill_at: Micros | None = self._env.now + grace  # None once SIGKILL is scheduled
        self._await_exit()
        if delay > grace:
            self._schedule_kill()

    def _after(self, delay: Micros, action: Callable[[], None]) -> None:
        self._env.timeout(delay).callbacks.append(lambda _: action() if self._container.running else None)

    def _await_exit(self) -> None:
        self._after(self._delay, self._exit)

    def _exit(self) -> None:
        """The program exits even if the engine has died meanwhile."""
        program = self._container.program
        if program is not None and program.hangs:
            program.on_resume.append(self._await_exit)
            self._schedule_kill()
        else:
            self._engine.end(self._container, self._code, "stopped", self._cause)

    def _schedule_kill(self) -> None:
        if self._kill_at is not None:
            self._after(self._kill_at - self._env.now, self._kill)
            self._kill_at = None

    def _kill(self) -> None:
        if self._incarnation == self._engine.incarnation:
            self._engine.end(self._container, EXIT_KILLED, "stopped", self._cause)
            if self._container.running:
                self._after(KILL_TIMEOUT, self._give_up)

    def _give_up(self) -> None:
        container = self._container
        if self._incarnation != self._engine.incarnation:
            return
        container.stopping = False
        event = ContainerNotKilled(container.node, container.task, container.name, container.service)
        seq = self._engine.record(event, self._cause)
        failure = EffectFailure(ContainerError(NOT_KILLED.format(name=f"{container.name}.{container.task}")))
        waiters, container.stop_waiters = container.stop_waiters, []
        for done in waiters:
            fire(done, failure, seq)
