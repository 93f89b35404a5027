"""Detects a pending task that is blocked by the old task in its own slot.

A start-first update stops the old task only after the new one runs, and has no timeout. If both need the same host
port, or more memory together than the node has, the update hangs forever. SwarmKit reports only "no suitable node".
"""

from collections.abc import Mapping

from swarmsim.api.objects import Task
from swarmsim.api.states import TaskState
from swarmsim.swarm.store import MemoryStore
from swarmsim.swarm.store.memory_store import slot_key
from .filters import requirements_of
from .node_info import NodeInfo
from .pipeline import PASSED, FilterPipeline


def blocked_on_node(task: Task, infos: Mapping[str, NodeInfo], store: MemoryStore) -> str:
    """Return the hostname of the node that would accept `task` if its slot's old task were not there, or ""."""
    pipeline = FilterPipeline(requirements_of(task, store))
    for old in store.tasks_in_slot(slot_key(task)):
        info = infos.get(old.node_id)
        if info is None or old.id == task.id or old.id not in info.tasks or old.desired_state > TaskState.RUNNING:
            continue
        without_old = NodeInfo(info.node, [other for other in info.tasks.values() if other.id != old.id])
        without_old.volumes = info.volumes
        if pipeline.process(without_old) == PASSED:
            return info.node.hostname
    return ""
