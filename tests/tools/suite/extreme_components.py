"""The most extreme components that docs/components.md allows, and twins that each break one of its rules.

A twin is a subclass of the allowed component that it resembles, and differs from it only in the broken rule.
"""

from collections import Counter
from collections.abc import Iterator, Sequence
from contextlib import suppress
from functools import cached_property, partial
from math import ceil
from typing import Any

from swarmsim.api.specs import RestartCondition
from swarmsim.components import (
    ApiError,
    Availability,
    Dispatcher,
    Node,
    NodeInfo,
    NodeState,
    Orchestrator,
    Placement,
    Replicated,
    RestartSupervisor,
    Service,
    Task,
    TaskState,
    Updater,
    UpdateState,
)

Work = Iterator[Any]

SECOND = 1_000_000
#: The longest wait that the manual allows a component.
LIMIT = 360 * SECOND


# -- choose --
class FirstNode(Placement):
    """Puts everything on the node with the lowest name, however often tasks have failed there."""

    def choose(self, task: Task, nodes: Sequence[NodeInfo]) -> NodeInfo | None:
        return min(nodes, key=lambda node: node.node.hostname)


class LastNode(Placement):
    def choose(self, task: Task, nodes: Sequence[NodeInfo]) -> NodeInfo | None:
        return max(nodes, key=lambda node: node.node.hostname)


class EmptiestNode(Placement):
    """Spreads all tasks, without regard to their services and preferences."""

    def choose(self, task: Task, nodes: Sequence[NodeInfo]) -> NodeInfo | None:
        return min(nodes, key=lambda node: node.active)


class NeverShares(EmptiestNode):
    """Broken: leaves a task pending rather than give a node a second task of its service."""

    def choose(self, task: Task, nodes: Sequence[NodeInfo]) -> NodeInfo | None:
        free = [node for node in nodes if not node.active_by_service.get(task.service_id)]
        return super().choose(task, free) if free else None


class StickyZones(EmptiestNode):
    """Broken: a replica waits for the zone that it had first."""

    @cached_property
    def homes(self) -> dict[tuple[str, int], str | None]:
        return {}

    def choose(self, task: Task, nodes: Sequence[NodeInfo]) -> NodeInfo | None:
        home = self.homes.setdefault((task.service_id, task.slot), nodes[0].node.spec.labels.get("zone"))
        at_home = [node for node in nodes if node.node.spec.labels.get("zone") == home]
        return super().choose(task, at_home) if at_home else None


class KeepsHeadroom(EmptiestNode):
    """Broken: never gives away the last of a node's memory."""

    def choose(self, task: Task, nodes: Sequence[NodeInfo]) -> NodeInfo | None:
        wanted = task.spec.resources.reservations.memory_bytes if task.spec.resources else 0
        roomy = [node for node in nodes if node.memory_bytes > wanted]
        return super().choose(task, roomy) if roomy else None


# -- delay_of --
class ShortestDelay(RestartSupervisor):
    def delay_of(self, task: Task) -> Any:
        return super().delay_of(task)


class LongestDelay(RestartSupervisor):
    def delay_of(self, task: Task) -> Any:
        return max(super().delay_of(task), LIMIT)


class BackOff(RestartSupervisor):
    """Waits as Kubernetes does: 10 s, doubled for each restart of a slot, and at most five minutes."""

    cap = 300 * SECOND

    @cached_property
    def restarts(self) -> Counter[tuple[str, int | str]]:
        return Counter()

    def delay_of(self, task: Task) -> Any:
        slot = task.service_id, task.slot or task.node_id
        self.restarts[slot] += 1
        return max(super().delay_of(task), min(5 * SECOND * 2 ** self.restarts[slot], self.cap))


class FixedDelay(ShortestDelay):
    """Broken: waits 10 s even if the service asks for more."""

    def delay_of(self, task: Task) -> Any:
        return "10s"


class CappedDelay(LongestDelay):
    """Broken: applies the limit of six minutes to the service's own delay too."""

    def delay_of(self, task: Task) -> Any:
        return LIMIT


class TooLongDelay(LongestDelay):
    """Broken: waits seven minutes."""

    def delay_of(self, task: Task) -> Any:
        return max(super().delay_of(task), LIMIT + 60 * SECOND)


class UncappedBackOff(BackOff):
    """Broken: the eighth wait is longer than twenty minutes."""

    cap = 10**18


class HastyAfterSuccess(ShortestDelay):
    """Broken: does not wait after an exit with code 0."""

    def delay_of(self, task: Task) -> Any:
        return 0 if task.state is TaskState.COMPLETE else super().delay_of(task)


class HastyOnPausedNode(ShortestDelay):
    """Broken: skips the delay on a paused node, as SwarmKit does only on a drained one."""

    def delay_of(self, task: Task) -> Any:
        node = self.store.nodes.get(task.node_id)
        return 0 if node and node.spec.availability is Availability.PAUSE else super().delay_of(task)


# -- refusal --
class AlwaysRestarts(RestartSupervisor):
    def refusal(self, task: Task, service: Service) -> str:
        return ""


class RestartsByPolicy(RestartSupervisor):
    def refusal(self, task: Task, service: Service) -> str:
        return super().refusal(task, service)


class GivesUp(RestartsByPolicy):
    """Broken: restarts a slot at most ten times."""

    limit = 10

    @cached_property
    def restarts(self) -> Counter[tuple[str, int | str]]:
        return Counter()

    def refusal(self, task: Task, service: Service) -> str:
        slot = task.service_id, task.slot or task.node_id
        self.restarts[slot] += 1
        return "it failed too often" if self.restarts[slot] > self.limit else super().refusal(task, service)


class GivesUpLate(GivesUp):
    """Broken: restarts a slot at most 64 times."""

    limit = 64


class LeavesSuccess(RestartsByPolicy):
    """Broken: does not replace a task that exited with code 0. Each subclass leaves out another case instead."""

    def refusal(self, task: Task, service: Service) -> str:
        return "it is not worth it" if self.leaves(task, service) else super().refusal(task, service)

    def leaves(self, task: Task, service: Service) -> bool:
        return task.state is TaskState.COMPLETE


class LeavesRejected(LeavesSuccess):
    def leaves(self, task: Task, service: Service) -> bool:
        return task.state is TaskState.REJECTED


class LeavesUnhealthy(LeavesSuccess):
    def leaves(self, task: Task, service: Service) -> bool:
        return "unhealthy" in task.status.err


class LeavesJobs(LeavesSuccess):
    def leaves(self, task: Task, service: Service) -> bool:
        return task.job_iteration is not None


class LeavesMovedOnFailure(LeavesSuccess):
    def leaves(self, task: Task, service: Service) -> bool:
        policy = task.spec.restart
        return bool(policy and policy.condition is RestartCondition.ON_FAILURE and task.state is TaskState.RUNNING)


class LeavesOnPausedNode(LeavesSuccess):
    def leaves(self, task: Task, service: Service) -> bool:
        node = self.store.nodes.get(task.node_id)
        return node is not None and node.spec.availability is Availability.PAUSE


class LeavesInPausedUpdate(LeavesSuccess):
    def leaves(self, task: Task, service: Service) -> bool:
        is_paused = service.update_status is not None and service.update_status.state is UpdateState.PAUSED
        return is_paused and task.spec != service.spec.task


class IgnoresWindow(LeavesSuccess):
    """Broken: counts the attempts before the window too."""

    def leaves(self, task: Task, service: Service) -> bool:
        limit = task.spec.restart.max_attempts if task.spec.restart else 0
        return 0 < limit < sum(other.slot == task.slot for other in self.store.tasks_of_service(service.id))


# -- order and delay_after --
class LowestSlotFirst(Updater):
    def order(self, slots: list[Any]) -> list[Any]:
        return sorted(slots, key=lambda slot: (slot[0].slot, slot[0].node_id))


class HighestSlotFirst(LowestSlotFirst):
    def order(self, slots: list[Any]) -> list[Any]:
        return super().order(slots)[::-1]


class ShortestPause(Updater):
    def delay_after(self, slot: Any) -> Any:
        return self.config.delay


class LongestPause(Updater):
    def delay_after(self, slot: Any) -> Any:
        return max(self.config.delay, LIMIT)


class Canary(HighestSlotFirst):
    """Watches the first new task for at least 30 s."""

    def order(self, slots: list[Any]) -> list[Any]:
        slots = super().order(slots)
        self.first = slots[0]
        return slots

    def delay_after(self, slot: Any) -> Any:
        return max(self.config.delay, 30 * SECOND) if slot is self.first else self.config.delay


class ShortCanary(Canary):
    """Broken: the 30 s also replace a longer delay."""

    def delay_after(self, slot: Any) -> Any:
        return "30s" if slot is self.first else self.config.delay


class CappedPause(LongestPause):
    """Broken: applies the limit of six minutes to the service's own delay too."""

    def delay_after(self, slot: Any) -> Any:
        return LIMIT


class TooLongPause(LongestPause):
    """Broken: waits seven minutes."""

    def delay_after(self, slot: Any) -> Any:
        return max(self.config.delay, LIMIT + 60 * SECOND)


class GrowingPause(ShortestPause):
    """Broken: doubles its pause after each slot, so the seventh is longer than eight minutes."""

    pause = 4 * SECOND

    def delay_after(self, slot: Any) -> Any:
        self.pause *= 2
        return max(self.config.delay, self.pause)


class HastyRollback(ShortestPause):
    """Broken: waits at most a minute in a rollback."""

    def delay_after(self, slot: Any) -> Any:
        status = self.store.services[slot[0].service_id].update_status
        is_rollback = status is not None and status.state is UpdateState.ROLLBACK_STARTED
        return min(self.config.delay, 60 * SECOND) if is_rollback else self.config.delay


# -- grace --
class ShortestGrace(Dispatcher):
    """Tolerates a heartbeat that is one second late."""

    def grace(self, period: int) -> Any:
        return period + SECOND


class TwoPeriods(Dispatcher):
    def grace(self, period: int) -> Any:
        return 2 * period


class SixPeriods(Dispatcher):
    def grace(self, period: int) -> Any:
        return min(6 * period, LIMIT)


class LongestGrace(Dispatcher):
    def grace(self, period: int) -> Any:
        return LIMIT


class FixedGrace(TwoPeriods):
    """Broken: ignores the heartbeat period, so a node with a longer one is marked DOWN."""

    def grace(self, period: int) -> Any:
        return "15s"


class CappedGrace(TwoPeriods):
    """Broken: waits at most 90 s, even if the heartbeat period is longer."""

    def grace(self, period: int) -> Any:
        return min(super().grace(period), 90 * SECOND)


class TooLongGrace(LongestGrace):
    """Broken: waits seven minutes."""

    def grace(self, period: int) -> Any:
        return LIMIT + 60 * SECOND


# -- begin and handle --
def is_settled(service: Service) -> bool:
    """Return whether the service has replicas, and no update that a command would disturb."""
    status = service.update_status
    is_updated = status is None or status.state in (UpdateState.COMPLETED, UpdateState.ROLLBACK_COMPLETED)
    return is_updated and isinstance(service.spec.mode, Replicated)


def returned_nodes(changes: Any) -> list[Node]:
    """Return the nodes that were DOWN before these changes, and are READY after them."""
    updates = (change for change in changes if isinstance(change.new, Node) and change.old is not None)
    return [c.new for c in updates if (c.old.status.state, c.new.status.state) == (NodeState.DOWN, NodeState.READY)]


class Scaler(Orchestrator):
    """Gives a service that gets requests one replica for every 50 per second, from 2 to 8."""

    owns: Sequence[str] = ("replicas",)

    def begin(self, out: Any) -> None:
        out.start(self.loop(out))

    def loop(self, out: Any) -> Work:
        while True:
            yield out.sleep("15s")
            for service in list(self.store.services.values()):
                if self.load(service) and is_settled(service):
                    wanted = self.wanted(service.spec.mode.replicas, self.load(service))
                    if wanted != service.spec.mode.replicas:
                        with suppress(ApiError):
                            yield from self.api.scale(service, wanted, out)

    def wanted(self, replicas: int, load: float) -> int:
        return min(max(ceil(load / 50), 2), 8)


class FlappingScaler(Scaler):
    """Broken: its thresholds are so close that some loads fit no number of replicas."""

    def wanted(self, replicas: int, load: float) -> int:
        if load > 50 * replicas:
            return min(replicas + 1, 8)
        return max(replicas - 1, 1) if load < 45 * replicas else replicas


class ScalerWithoutOwns(Scaler):
    """Broken: overrides the operator's `scale` without declaring that."""

    owns = ()


class RevivesPausedUpdate(Orchestrator):
    """Broken: gives a service a replica if it is scaled to zero while its update is paused."""

    def handle(self, changes: Any, out: Any) -> Work:
        for change in changes:
            status = change.old.update_status if isinstance(change.old, Service) else None
            if status and status.state is UpdateState.PAUSED and change.new.spec.mode == Replicated(0):
                yield from self.api.scale(change.new, 1, out)


class Mover(Orchestrator):
    """Moves tasks to a node that has returned, for as long as they arrive there and it lacks its share."""

    def handle(self, changes: Any, out: Any) -> Work:
        for node in returned_nodes(changes):
            yield from self.fill(node.id, out)

    def fill(self, node_id: str, out: Any) -> Work:
        yield out.sleep("10s")
        for service_id in list(self.store.services):
            while task := self.surplus_task(service_id, node_id):
                replacement = yield from self.move(task, out)
                if replacement is None or not self.has_helped(replacement, node_id):
                    break

    def surplus_task(self, service_id: str, node_id: str) -> Task | None:
        service = self.store.services.get(service_id)
        tasks = [task for task in self.store.tasks_of_service(service_id) if task.desired_state is TaskState.RUNNING]
        if service is None or not is_settled(service) or any(task.state is not TaskState.RUNNING for task in tasks):
            return None
        counts = Counter(task.node_id for task in tasks)
        return next((task for task in tasks if counts[task.node_id] > counts[node_id] + 1), None)

    def has_helped(self, replacement: Task, node_id: str) -> bool:
        return replacement.node_id == node_id


class MovesInPausedUpdate(Mover):
    """Broken: also fills a new node with the tasks of a service whose update is paused."""

    def handle(self, changes: Any, out: Any) -> Work:
        for change in changes:
            if type(change.new) is Node and change.old is None:
                yield from self.fill(change.new.id, out)

    def surplus_task(self, service_id: str, node_id: str) -> Task | None:
        tasks = [task for task in self.store.tasks_of_service(service_id) if task.state is TaskState.RUNNING]
        counts = Counter(task.node_id for task in tasks)
        return next((task for task in tasks if counts[task.node_id] > counts[node_id] + 1), None)


class EndlessMover(Mover):
    """Broken: does not notice that a constraint keeps the tasks off the node."""

    def has_helped(self, replacement: Task, node_id: str) -> bool:
        return True


class Quarantine(Orchestrator):
    """Drains a node that has returned, for almost six minutes. A label tells the next leader about it."""

    availability = Availability.DRAIN
    period = LIMIT - 10 * SECOND

    def begin(self, out: Any) -> None:
        for node in self.store.nodes.values():
            if "quarantine" in node.spec.labels:
                out.start(self.release(node.id, out))

    def handle(self, changes: Any, out: Any) -> Work:
        for node_id in self.suspects(changes):
            yield out.update(partial(self.confine, node_id=node_id))
            out.start(self.release(node_id, out))

    def suspects(self, changes: Any) -> list[str]:
        return [node.id for node in returned_nodes(changes)]

    def confine(self, tx: Any, node_id: str) -> None:
        node = tx.get(Node, node_id)
        if node is not None and self.may_confine(node):
            labels = {**node.spec.labels, "quarantine": "yes"}
            tx.update(node.evolve(spec=node.spec.evolve(availability=self.availability, labels=labels)))

    def may_confine(self, node: Node) -> bool:
        return node.spec.availability is Availability.ACTIVE

    def release(self, node_id: str, out: Any) -> Work:
        def activate(tx: Any) -> None:
            node = tx.get(Node, node_id)
            if node is not None and "quarantine" in node.spec.labels:
                labels = {key: value for key, value in node.spec.labels.items() if key != "quarantine"}
                is_ours = node.spec.availability is self.availability
                availability = Availability.ACTIVE if is_ours else node.spec.availability
                tx.update(node.evolve(spec=node.spec.evolve(availability=availability, labels=labels)))

        yield out.sleep(self.period)
        yield out.update(activate)


class PausingQuarantine(Quarantine):
    availability = Availability.PAUSE


class FailureQuarantine(PausingQuarantine):
    """Pauses a node once, when the third task has failed on it."""

    @cached_property
    def failures(self) -> Counter[str]:
        return Counter()

    def suspects(self, changes: Any) -> list[str]:
        suspects = []
        for old, new in ((change.old, change.new) for change in changes if isinstance(change.new, Task)):
            if old is not None and old.state < new.state is TaskState.FAILED:
                self.failures[new.node_id] += 1
                if self.failures[new.node_id] == 3:
                    suspects.append(new.node_id)
        return suspects


class LongQuarantine(Quarantine):
    """Broken: drains the node for seven minutes."""

    period = LIMIT + 60 * SECOND


class GrowingQuarantine(Quarantine):
    """Broken: doubles the time whenever a node returns, which makes eight minutes the fifth time."""

    period = 15 * SECOND

    def release(self, node_id: str, out: Any) -> Work:
        self.period *= 2
        yield from super().release(node_id, out)


class EndlessQuarantine(PausingQuarantine):
    """Broken: never activates the node."""

    def release(self, node_id: str, out: Any) -> Work:
        yield from ()


class CarelessQuarantine(Quarantine):
    """Broken: also takes over a node that the operator has drained or paused, and so activates it later."""

    def may_confine(self, node: Node) -> bool:
        return True


class SlowStarter(Orchestrator):
    """Gives a node a new label every minute, and comes to rest just within 15 minutes."""

    minutes = 14

    def begin(self, out: Any) -> None:
        out.start(self.loop(out))

    def loop(self, out: Any) -> Work:
        for minute in range(self.minutes):
            yield out.sleep("1m")
            node = self.store.nodes[min(self.store.nodes)]
            with suppress(ApiError):
                yield from self.api.set_labels(node, self.labels(node, minute), out)

    def labels(self, node: Node, minute: int) -> dict[str, str]:
        return {**node.spec.labels, f"step{minute}": "done"}


class EndlessStarter(SlowStarter):
    """Broken: goes on for a day."""

    minutes = 24 * 60


class LabelEraser(SlowStarter):
    """Broken: its labels replace the operator's."""

    def labels(self, node: Node, minute: int) -> dict[str, str]:
        return {f"step{minute}": "done"}


class Restorer(Orchestrator):
    """Broken: 30 s after the operator has changed a service's image, it restores the previous one."""

    def handle(self, changes: Any, out: Any) -> None:
        for change in changes:
            is_update = isinstance(change.new, Service) and change.old is not None
            if is_update and change.old.spec.task != change.new.spec.task and self.dislikes(change.new):
                out.start(self.restore(change.old, out))

    def dislikes(self, service: Service) -> bool:
        return service.update_status is None

    def restore(self, old: Service, out: Any) -> Work:
        yield out.sleep("30s")
        if service := self.store.services.get(old.id):
            with suppress(ApiError):
                yield from self.api.update(service, service.spec.evolve(task=old.spec.task), out)


class RollbackRestorer(Restorer):
    """Broken: does the same after a rollback, and only then."""

    def dislikes(self, service: Service) -> bool:
        return not super().dislikes(service)
