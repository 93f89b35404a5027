"""The base class of orchestrators, which processes the store's commits one at a time.

In SwarmKit, the loop, each delayed start and each rolling update is a goroutine with its own watch. Delayed starts
and updates keep running while the loop waits for a write, or for a canceled update to stop. Here the loop therefore
runs as a concurrent handler with a backlog of commits, while the restart and update supervisors see each commit
immediately.
"""

from collections import deque
from collections.abc import Container, Mapping
from typing import Any, ClassVar

from swarmsim.api.messages import Committed
from swarmsim.api.objects import Task
from swarmsim.machine import Address, Handler, Machine, Outbox
from swarmsim.swarm.store import MemoryStore
from swarmsim.swarm.store.actions import Change
from .restart import RestartSupervisor
from .signals import Work, run_with_signals
from .update import Updater, UpdateSupervisor


class EventLoop(Machine):
    """A leader-only orchestrator. Subclasses implement `begin` and `handle`."""

    # The classes of the parts. `swarmsim.swarm.ablation` can substitute others.
    restart_supervisor: ClassVar[type[RestartSupervisor]] = RestartSupervisor
    updater: ClassVar[type[Updater]] = Updater

    def __init__(self, node: str, store: MemoryStore) -> None:
        self.node = node
        self.store = store
        self.restarts = self.restart_supervisor(store)
        self.updates = UpdateSupervisor(store, self.restarts, self.updater)
        self._backlog: deque[tuple[Change, ...]] = deque()
        self._busy = False

    def begin(self, out: Outbox) -> Work | None:
        """Repair the state that the previous leader left, then reconcile everything."""
        raise NotImplementedError

    def handle(self, changes: tuple[Change, ...], out: Outbox) -> Work | None:
        """Process a commit's changes, and return the resulting work, or None if there is none."""
        raise NotImplementedError

    # -- incoming events --
    def on_start(self, saved: Mapping[Any, Any], out: Outbox) -> Handler:
        self._start_loop(self.begin(out), out)
        return None

    def on_message(self, src: Address, message: Any, out: Outbox) -> Handler:
        assert isinstance(message, Committed), f"an orchestrator got {message!r}"
        for change in message.changes:
            self.restarts.follow(change, out)
        # Updaters and the loop race to write. The winner decides which spec the replacement of a failed task gets.
        updater_first: Container[str] = ()  # service IDs
        if self.updates.updates:
            updater_first = self.updates.ahead_of_restarts(message.changes, out)
        if updater_first:
            for change in message.changes:
                if _service_of(change) in updater_first:
                    self.updates.follow(change, out)
        self._handle_or_queue(message.changes, out)
        if self.updates.updates:
            for change in message.changes:
                if _service_of(change) not in updater_first:
                    self.updates.follow(change, out)
        return None

    def _handle_or_queue(self, changes: tuple[Change, ...], out: Outbox) -> None:
        if self._busy:
            self._backlog.append(changes)
            return
        work = self.handle(changes, out)
        if work is not None:
            self._start_loop(work, out)

    def on_timer(self, name: Any, out: Outbox) -> Handler:
        if name[0] == "start":  # the name is ("start", task ID) or ("update", ...)
            self.restarts.on_timer(name[1], out)
        else:
            self.updates.on_timer(name, out)
        return None

    # -- the loop --
    def _start_loop(self, work: Work | None, out: Outbox) -> None:
        self._busy = True
        out.start(run_with_signals(self._loop(work, out), out))

    def _loop(self, work: Work | None, out: Outbox) -> Work:
        if work is not None:
            yield from work
        while self._backlog:
            next_work = self.handle(self._backlog.popleft(), out)
            if next_work is not None:
                yield from next_work
        self._busy = False


def _service_of(change: Change) -> str:
    return change.new.service_id if type(change.new) is Task else ""
