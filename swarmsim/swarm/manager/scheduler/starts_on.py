"""`x-sim: {starts_on: [...]}`: the nodes on which the first tasks of a service run, as in an imported swarm.

This is not part of SwarmKit. It only sets up the starting state: the node must pass all filters, and replacements are
placed by the scheduler as usual.
"""

from swarmsim.api.objects import Task
from swarmsim.swarm.store.memory_store import MemoryStore, slot_key


def first_node(task: Task, store: MemoryStore) -> str | None:
    """Return the node listed for the task's slot, if this is the first attempt to place the slot's first task."""
    nodes = task.spec.container.behaviour.starts_on
    if not 1 <= task.slot <= len(nodes) or task.status.err or task.job_iteration is not None:
        return None
    service = store.services.get(task.service_id)
    if service is None or service.previous_spec is not None:
        return None
    return nodes[task.slot - 1] if len(store.tasks_in_slot(slot_key(task))) == 1 else None
