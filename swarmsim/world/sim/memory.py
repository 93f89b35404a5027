"""The memory of one host, and the kernel's out-of-memory killer.

A container uses the amount in `x-sim: {memory: ...}`, and is killed if that exceeds its limit. Without that setting,
we assume that it uses its reservation, but at most its limit, because a reservation only matters to the scheduler.
If the containers use more than the host has, the kernel kills the largest until the rest fit. The swarm sees only exit
code 137: the node stays READY, and the scheduler still counts only reservations. Hosts have no swap.
"""

from swarmsim.api.specs import ResourceRequirements
from swarmsim.trace.events import OutOfMemory
from .container import Container, Runtime

_UNSET = ResourceRequirements()


class Memory:
    """The memory use of one host's containers. All sizes are in bytes."""

    def __init__(self, engine: Runtime) -> None:
        self.engine = engine
        self.total = 8 << 30
        self._shortages: dict[int, int] = {}  # the seq of each `memory` fault -> the capacity that it leaves
        self.killed_by: dict[int, None] = {}  # the seq of each `memory` fault that has killed a container
        self._used = 0  # by the running containers
        # Until a container declares its usage, only reservations count, and the scheduler makes sure that they fit.
        self._has_declared_usage = False

    def on_start(self, container: Container, seq: int) -> None:
        """Allocate the container's memory, right after its start has been reported."""
        self._used += _usage(container)
        self._has_declared_usage = self._has_declared_usage or bool(container.spec.spec.container.behaviour.memory)
        if self._has_declared_usage or self._shortages:
            self.engine.host.env.timeout(0).callbacks.append(lambda _: self._allocate(container, seq))

    def on_exit(self, container: Container) -> None:
        self._used -= _usage(container)

    def leak(self, container: Container, cause: int) -> None:
        """Kill a container that grows until it reaches its limit or fills the host."""
        limit = _limit(container)
        if 0 < limit <= self._capacity():
            self._kill(container, "limit", limit, cause)
        else:
            self._kill(container, "node", self._capacity(), cause)

    def shrink(self, capacity: int, cause: int) -> None:
        """Reduce the memory for all containers together to `capacity` bytes, until `restore(cause)` is called."""
        self._shortages[cause] = capacity
        self._reclaim(cause)

    def restore(self, cause: int) -> None:
        del self._shortages[cause]

    def _capacity(self) -> int:
        return min([self.total, *self._shortages.values()])

    def _allocate(self, container: Container, cause: int) -> None:
        """Kill a container that has just started if it exceeds its limit, and then kill others if the host is full."""
        if container.running and 0 < _limit(container) < _usage(container):
            self._kill(container, "limit", _limit(container), cause)
        # The cause is the latest `memory` fault, if there is one.
        self._reclaim(max(self._shortages, default=cause))

    def _reclaim(self, cause: int) -> None:
        """Kill containers until the rest fit. With a capacity of 0, even those that use no memory are killed."""
        capacity = self._capacity()
        if capacity and self._used <= capacity:
            return
        for container in sorted(self.engine.running(), key=self._score, reverse=True):
            self._kill(container, "node", capacity, cause)
            if capacity and self._used <= capacity:
                return

    def _score(self, container: Container) -> int:
        """Rank a container as Linux's `oom_badness` does. `oom_score_adj` is in thousandths of the host's memory."""
        adjustment = int(container.spec.spec.container.options.get("oom_score_adj", 0))
        return _usage(container) + adjustment * self.total // 1000

    def _kill(self, container: Container, scope: str, size: int, cause: int) -> None:
        """Kill a container for exceeding `size` bytes: its own limit (`scope` "limit") or the host's ("node")."""
        if scope == "node":
            self.killed_by.update({fault: None for fault, capacity in self._shortages.items() if capacity == size})
        container.out_of_memory = True
        event = OutOfMemory(container.node, container.task, container.name, container.service, scope, size)
        self.engine.kill(container.task, cause=self.engine.record(event, cause))


def _limit(container: Container) -> int:
    """Return the container's memory limit, or 0 if it has none."""
    return (container.spec.spec.resources or _UNSET).limits.memory_bytes


def _usage(container: Container) -> int:
    spec = container.spec.spec
    return spec.container.behaviour.memory or (spec.resources or _UNSET).assumed_memory
