"""An orchestrator of one's own, which runs on the leader beside the swarm's.

Not part of SwarmKit (docs/components.md).
"""

from __future__ import annotations

from collections.abc import Generator
from typing import Any

from ...api.objects import Service, Task
from ...api.states import TaskState
from ...api.values import Micros
from ...machine import Outbox
from ...store import Transaction
from ...store.actions import Change
from ...trace.events import RestartScheduled
from .event_loop import EventLoop
from .restart import task_name
from .update import shut_down
from .waiting import Work

POLL: Micros = 1_000_000  # how often `move` looks whether the successor runs


class Orchestrator(EventLoop):
    """Hears of every commit that changes tasks, services or nodes, one after the other, while its manager leads."""

    def begin(self, out: Outbox) -> Work | None:
        """What to do first, when its manager becomes the leader."""
        yield from ()
        return None

    def handle(self, changes: tuple[Change, ...], out: Outbox) -> Work | None:
        """What to do about a commit. Later commits wait until it is done; `self.store` shows how things are now."""
        raise NotImplementedError

    def move(self, task: Task, out: Outbox) -> Generator[Any, Any, Task | None]:
        """Stop a task and let the scheduler find a node for its successor; waits until that runs, or is given up.

        Gives the successor, or None if there was nothing to move any more.
        """
        moved: list[Task] = []

        def change(tx: Transaction) -> None:
            moved.clear()
            old: Task | None = tx.get(Task, task.id)
            service: Service | None = tx.get(Service, task.service_id)
            if old is None or service is None or old.desired_state is not TaskState.RUNNING:
                return
            successor = self.restarts.successor(tx, service, old, out)
            tx.create(successor)
            moved.append(successor)
            self.restarts.delay_start(shut_down(tx, [old]), successor.id, 0, tx.now, tx.cause, out)

        yield out.update(change)
        if not moved:
            return None
        name = task_name(task, self.store.nodes.get(task.node_id))
        out.emit(RestartScheduled(task.id, moved[0].id, name, 0, moved_by(type(self))))
        while True:
            now: Task | None = self.store.tasks.get(moved[0].id)
            if now is None or now.status.state >= TaskState.RUNNING or now.desired_state > TaskState.RUNNING:
                return now
            yield out.sleep(POLL)


def moved_by(kind: type) -> str:
    """The `reason` of the event that records a move."""
    return f"moved by {kind.__name__}"
