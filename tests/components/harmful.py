"""Components that converge but may cause harm before they do, and correct ones that resemble them."""

from collections.abc import Sequence
from dataclasses import replace
from typing import Any

from swarmsim.components import (
    Availability,
    Change,
    Node,
    NodeInfo,
    Orchestrator,
    Outbox,
    Placement,
    RestartSupervisor,
    Task,
    TaskState,
)
from .trial import SECOND, Work, is_running, least_loaded


class Maintenance(Orchestrator):
    """An orchestrator that calls `work` once, a minute after its manager has become the leader."""

    def begin(self, out: Outbox) -> Work:
        out.start(self.later(out))
        yield from ()

    def handle(self, changes: tuple[Change, ...], out: Outbox) -> None:
        return None

    def later(self, out: Outbox) -> Work:
        yield out.sleep(60 * SECOND)
        yield from self.work(out)

    def work(self, out: Outbox) -> Work:
        raise NotImplementedError

    def replicas(self) -> list[Task]:
        return [task for task in self.store.tasks.values() if task.slot and is_running(task)]

    def workers(self) -> list[str]:
        return [node.id for node in self.store.nodes.values() if node.role.name == "WORKER"]

    def set_availability(self, ids: Sequence[str], availability: Availability, out: Outbox) -> Work:
        def change(tx: Any) -> None:
            for node in filter(None, (tx.get(Node, id) for id in ids)):
                tx.update(node.evolve(spec=replace(node.spec, availability=availability)))

        yield out.update(change)


# -- components with bugs --
class RecyclesAllAtOnce(Maintenance):
    """Bug: it starts all moves concurrently."""

    def work(self, out: Outbox) -> Work:
        for task in self.replicas():
            out.start(self.move(task, out))
        yield from ()


class RecyclesOnATimer(Maintenance):
    """Bug: it assumes that a task starts within a second."""

    def work(self, out: Outbox) -> Work:
        for task in self.replicas():
            out.start(self.move(task, out))
            yield out.sleep(SECOND)


class RecyclesByRemoving(Maintenance):
    """Bug: it removes every task, and only then touches the services so that their slots are filled again."""

    def work(self, out: Outbox) -> Work:
        def change(tx: Any) -> None:
            for task in self.replicas():
                tx.update(task.evolve(desired_state=TaskState.REMOVE))
            for service in self.store.services.values():
                tx.update(service)

        yield out.update(change)


class DrainsAllWorkers(Maintenance):
    """Bug: it patches all workers in the same maintenance window."""

    def work(self, out: Outbox) -> Work:
        yield from self.set_availability(self.workers(), Availability.DRAIN, out)
        yield out.sleep(20 * SECOND)
        yield from self.set_availability(self.workers(), Availability.ACTIVE, out)


class WaitsForItsNode(Placement):
    """Bug: a slot waits for its previous node although others are free. It runs again when that node is back."""

    def __init__(self) -> None:
        self.home: dict[tuple[str, int], str] = {}

    def choose(self, task: Task, nodes: Sequence[NodeInfo]) -> NodeInfo | None:
        best = least_loaded(task, nodes)
        assert best is not None
        home = self.home.setdefault((task.service_id, task.slot), best.node.id)
        return next((node for node in nodes if node.node.id == home), None)


class WrongUnit(RestartSupervisor):
    """Bug: a factor of 100 turns five seconds into more than eight minutes."""

    def delay_of(self, task: Task) -> int:
        return 100 * super().delay_of(task)


# -- correct components --
class RecyclesOneByOne(Maintenance):
    def work(self, out: Outbox) -> Work:
        for task in self.replicas():
            yield from self.move(task, out)


class DrainsOneWorkerAtATime(Maintenance):
    def work(self, out: Outbox) -> Work:
        for id in self.workers():
            if id not in self.store.nodes or self.store.nodes[id].spec.availability is not Availability.ACTIVE:
                continue
            yield from self.set_availability([id], Availability.DRAIN, out)
            yield out.sleep(20 * SECOND)
            yield from self.set_availability([id], Availability.ACTIVE, out)
            yield out.sleep(20 * SECOND)


class Cautious(RestartSupervisor):
    """Allowed, but worse than SwarmKit: it waits 20 s longer before each restart."""

    def delay_of(self, task: Task) -> int:
        return super().delay_of(task) + 20 * SECOND


class LeastLoaded(Placement):
    """As good as SwarmKit, but breaks ties differently."""

    def choose(self, task: Task, nodes: Sequence[NodeInfo]) -> NodeInfo | None:
        return least_loaded(task, nodes[::-1])
