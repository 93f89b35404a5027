"""Twenty components written from docs/components.md without knowledge of the checks: 15 with bugs and 5 correct ones.

Run one with `swarmsim explore --with-component tests.components.trial:NAME --seeds 1..150 --first`.

A model wrote them, and `explore` finds each bug within 42 runs. Of twenty more model-written components, it found 9 of
the 10 bugs within 100 seeds, and 7 of 3,000 runs with the correct ones failed. After corrections for these, it finds
all ten, and 1,280 new runs of the correct ones pass.
"""

from collections import Counter
from collections.abc import Generator, Sequence
from functools import cached_property
from typing import Any
from zlib import crc32

from swarmsim.components import (
    ApiError,
    Change,
    Dispatcher,
    NodeInfo,
    NodeState,
    Orchestrator,
    Outbox,
    Placement,
    RawNode,
    RestartSupervisor,
    Service,
    Task,
    TaskState,
    Updater,
)

SECOND = 1_000_000

Work = Generator[Any, Any]


def least_loaded(task: Task, nodes: Sequence[NodeInfo]) -> NodeInfo | None:
    return min(nodes, key=lambda node: (node.active_by_service.get(task.service_id, 0), node.active), default=None)


def is_running(task: Task) -> bool:
    return task.status.state is TaskState.RUNNING and task.desired_state is TaskState.RUNNING


def just_started(changes: tuple[Change, ...]) -> list[Task]:
    return [
        change.new
        for change in changes
        if type(change.new) is Task and is_running(change.new) and change.old is not None and not is_running(change.old)
    ]


def running_by_node(orchestrator: Orchestrator, service_id: str) -> dict[str, list[Task]]:
    """Return the running replicas of a service on each node that accepts tasks."""
    store = orchestrator.store
    tasks_on: dict[str, list[Task]] = {
        node.id: []
        for node in store.nodes.values()
        if node.status.state is NodeState.READY and node.spec.availability.name == "ACTIVE"
    }
    for task in store.tasks_of_service(service_id):
        if task.slot and is_running(task) and task.node_id in tasks_on:
            tasks_on[task.node_id].append(task)
    return tasks_on


def shut_down(task_id: str, out: Outbox) -> Work:
    def change(tx: Any) -> None:
        task = tx.get(Task, task_id)
        if task is not None and task.desired_state <= TaskState.RUNNING:
            tx.update(task.evolve(desired_state=TaskState.SHUTDOWN))

    yield out.update(change)


# -- components with bugs --
class StickySlots(Placement):
    """Bug: a slot returns to its previous node, and waits forever if that node is gone."""

    def __init__(self) -> None:
        self.home: dict[tuple[str, int], str] = {}

    def choose(self, task: Task, nodes: Sequence[NodeInfo]) -> NodeInfo | None:
        key = (task.service_id, task.slot)
        if key in self.home:
            return next((node for node in nodes if node.node.id == self.home[key]), None)
        chosen = least_loaded(task, nodes)
        if chosen is not None:
            self.home[key] = chosen.node.id
        return chosen


class LeakyQuota(Placement):
    """Bug: it allows 20 tasks per node but never counts down when a task ends, so idle nodes look full."""

    def __init__(self) -> None:
        self.placed: Counter[str] = Counter()

    def choose(self, task: Task, nodes: Sequence[NodeInfo]) -> NodeInfo | None:
        chosen = least_loaded(task, [node for node in nodes if self.placed[node.node.id] < 20])
        if chosen is not None:
            self.placed[chosen.node.id] += 1
        return chosen


class StaleCursor(Placement):
    """Bug: the round-robin index wraps after use, so it is out of range when the list of nodes shrinks."""

    cursor = 0

    def choose(self, task: Task, nodes: Sequence[NodeInfo]) -> NodeInfo | None:
        chosen = sorted(nodes, key=lambda node: node.node.hostname)[self.cursor]
        self.cursor = (self.cursor + 1) % len(nodes)
        return chosen


class SparesManagers(Placement):
    """Bug: it prefers workers but has no fallback, so a task that only fits on a manager never runs."""

    def choose(self, task: Task, nodes: Sequence[NodeInfo]) -> NodeInfo | None:
        return least_loaded(task, [node for node in nodes if node.node.role.name == "WORKER"])


class CountsRestarts(RestartSupervisor):
    """Shared by the restart policies below."""

    @cached_property
    def counts(self) -> Counter[tuple[str, int | str]]:
        return Counter()


class UncappedBackoff(CountsRestarts):
    """Bug: the delay doubles with each restart of the service, without a cap or a reset."""

    def delay_of(self, task: Task) -> int:
        key = (task.service_id, 0)
        self.counts[key] += 1
        return super().delay_of(task) << (self.counts[key] - 1)


class SymmetricJitter(RestartSupervisor):
    """Bug: jitter of 20% in both directions restarts some tasks before their restart delay is over."""

    def delay_of(self, task: Task) -> int:
        return super().delay_of(task) * (80 + crc32(task.id.encode()) % 41) // 100


class SharedAttempts(CountsRestarts):
    """Bug: `max_attempts` is counted per service, so one slot uses up the restarts of the others."""

    def delay_of(self, task: Task) -> int:
        self.counts[task.service_id, 0] += 1
        return super().delay_of(task)

    def refusal(self, task: Task, service: Service) -> str:
        policy = task.spec.restart
        if policy is not None and 0 < policy.max_attempts <= self.counts[task.service_id, 0]:
            return "no attempts left"
        return super().refusal(task, service)


class RejectionIsFinal(RestartSupervisor):
    """Bug: a rejected task is never retried, although the cause may be temporary or limited to one node."""

    def refusal(self, task: Task, service: Service) -> str:
        if task.status.state is TaskState.REJECTED:
            return "a rejected task would be rejected again"
        return super().refusal(task, service)


class RestlessRebalancer(Orchestrator):
    """Bug: a difference of one task counts as imbalance, so replicas that do not divide evenly move forever."""

    def handle(self, changes: tuple[Change, ...], out: Outbox) -> Work:
        for service_id in dict.fromkeys(task.service_id for task in just_started(changes)):
            loads = sorted(running_by_node(self, service_id).values(), key=len)
            if loads and len(loads[-1]) > len(loads[0]):
                yield from self.move(loads[-1][0], out)


class DuplicateRemover(Orchestrator):
    """Bug: it stops all but one task of a slot, and forgets that all tasks of a global service have slot 0."""

    def handle(self, changes: tuple[Change, ...], out: Outbox) -> Work:
        for started in just_started(changes):
            same_slot = [t for t in self.store.tasks_of_service(started.service_id) if t.slot == started.slot]
            for task in sorted(filter(is_running, same_slot), key=lambda t: t.created_at)[:-1]:
                yield from shut_down(task.id, out)


class PendingCleaner(Orchestrator):
    """Bug: it shuts down tasks that fit on no node and assumes that they are replaced, so their slots stay empty."""

    def handle(self, changes: tuple[Change, ...], out: Outbox) -> Work:
        for change in changes:
            task = change.new
            if type(task) is Task and task.status.state is TaskState.PENDING and "no suitable node" in task.status.err:
                yield from shut_down(task.id, out)


class DelaySplitAcrossBatch(Updater):
    """Bug: it divides the delay among the slots of a batch, so updates with parallelism above 1 go too fast."""

    def delay_after(self, slot: list[Task]) -> int:
        return self.config.delay // max(self.config.parallelism, 1)


class RollbackAtUpdatePace(Updater):
    """Bug: it reads the delay from `update_config` even during a rollback, which ignores `rollback_config`."""

    def delay_after(self, slot: list[Task]) -> int:
        config = self.service.spec.update
        return config.delay if config is not None else 0


class HardCodedGrace(Dispatcher):
    """Bug: the grace is a constant 15 s, so healthy nodes go DOWN when the heartbeat period is longer."""

    def grace(self, period: int) -> int:
        return 15 * SECOND


class LongestLogWins(RawNode):
    """Bug: a vote compares only the length of the logs, so a stale leader can overwrite committed entries."""

    __slots__ = ()

    def log_is_up_to_date(self, m: Any) -> bool:
        return bool(m.last_log_index >= self.log.last_index)


# -- correct components --
class RendezvousHashing(Placement):
    """Correct: each slot prefers the same node every time, and falls back on any other suitable node."""

    def choose(self, task: Task, nodes: Sequence[NodeInfo]) -> NodeInfo | None:
        return max(nodes, key=lambda node: crc32(f"{task.service_name}/{task.slot}/{node.node.hostname}".encode()))


class CappedBackoff(CountsRestarts):
    """Correct: each restart of a slot adds a doubling wait of at most 60 s, which a task that lasted 10 min resets."""

    def delay_of(self, task: Task) -> int:
        key = (task.service_id, task.slot or task.node_id)
        if task.updated_at - task.created_at > 600 * SECOND:
            self.counts[key] = 0
        self.counts[key] += 1
        return super().delay_of(task) + min(SECOND << (self.counts[key] - 1), 60 * SECOND)


class PeriodicRebalancer(Orchestrator):
    """Correct: every 30 s it moves one task of each uneven, settled service, and does not repeat a futile move."""

    def begin(self, out: Outbox) -> Work:
        out.start(self.patrol(out))
        yield from ()

    def handle(self, changes: tuple[Change, ...], out: Outbox) -> None:
        return None

    def patrol(self, out: Outbox) -> Work:
        futile: set[tuple[str, tuple[str, ...]]] = set()
        while True:
            yield out.sleep(30 * SECOND)
            for service_id in list(self.store.services):
                on = running_by_node(self, service_id)
                key = (service_id, tuple(sorted(on)))
                loads = sorted(on.values(), key=len)
                if not on or key in futile or len(loads[-1]) < len(loads[0]) + 2 or not self.is_settled(service_id):
                    continue
                try:
                    moved = yield from self.move(loads[-1][0], out)
                except ApiError:
                    break
                if moved is not None and len(on.get(moved.node_id, loads[-1])) + 2 > len(loads[-1]):
                    futile.add(key)

    def is_settled(self, service_id: str) -> bool:
        status = self.store.services[service_id].update_status
        if status is not None and not status.state.name.endswith("COMPLETED"):
            return False
        live = [task for task in self.store.tasks_of_service(service_id) if task.desired_state <= TaskState.RUNNING]
        return all(is_running(task) for task in live)


class BrokenFirstSlowStart(Updater):
    """Correct: slots that do not run are updated first, and the first three are followed by 30, 15 and 7.5 s extra."""

    updated = 0

    def order(self, slots: list[list[Task]]) -> list[list[Task]]:
        return sorted(slots, key=lambda slot: (any(map(is_running, slot)), -slot[0].slot))

    def delay_after(self, slot: list[Task]) -> int:
        extra = (30 * SECOND) >> self.updated if self.updated < 3 else 0
        self.updated += 1
        return self.config.delay + extra


class AdaptiveGrace(Dispatcher):
    """Correct: each node that is already DOWN adds a period to the grace, up to nine in all, to damp mass failures."""

    def grace(self, period: int) -> int:
        down = sum(node.status.state is NodeState.DOWN for node in self.store.nodes.values())
        return super().grace(period) + period * min(down, 6)
