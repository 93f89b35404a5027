"""Finds the resources that a pending task lacks, for reports. SwarmKit's error says only "insufficient resources"."""

from collections.abc import Iterable, Iterator

from swarmsim.api.objects import Task
from swarmsim.swarm.store import MemoryStore
from .filters import requirements_of, resources
from .node_info import NodeInfo, reservations
from .pipeline import PASSED, FilterPipeline


def shortages(task: Task, nodes: Iterable[NodeInfo], store: MemoryStore) -> tuple[tuple[str, int, int], ...]:
    """Return the value of `TaskNotPlaced.lacks`."""
    if resources(task, store) is None:
        return ()
    pipeline = FilterPipeline(requirements_of(task, store))
    most_free: dict[tuple[str, int], int] = {}
    for info in (info for info in nodes if pipeline.node_verdict(info) == PASSED):
        for name, reserved, free in _amounts(task, info):
            if free < reserved:
                most_free[name, reserved] = max(free, most_free.get((name, reserved), 0))
    return tuple((name, reserved, free) for (name, reserved), free in sorted(most_free.items()))


def never_suitable(task: Task, nodes: Iterable[NodeInfo], store: MemoryStore) -> Iterator[str]:
    """Yield the IDs of the unavailable nodes that would refuse the task even if they were available and empty."""
    for info in nodes:
        if not info.ready:
            empty = NodeInfo(info.node)
            empty.ready, empty.volumes = True, info.volumes
            if FilterPipeline(requirements_of(task, store)).process(empty) != PASSED:
                yield info.node.id


def _amounts(task: Task, info: NodeInfo) -> Iterator[tuple[str, int, int]]:
    reserved = reservations(task)
    yield "cpus", reserved.nano_cpus, max(0, info.nano_cpus)
    yield "memory", reserved.memory_bytes, max(0, info.memory_bytes)
    for request in reserved.generic:
        free = info.generic.get(request.kind, 0)
        yield request.kind, request.count, free if isinstance(free, int) else len(free)
