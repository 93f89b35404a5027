"""Slots: the positions of a service's replicas. A slot holds the current task and the tasks that it replaced.

Follows SwarmKit's manager/orchestrator/slot.go and replicated/slot.go. A replicated service numbers its slots from 1,
and a replicated job from 0. A global service has one slot per node.
"""

from random import Random
from typing import NamedTuple

from swarmsim.api.objects import Service, Task
from swarmsim.api.states import TaskState
from .task import is_global, is_global_job

Slot = list[Task]


class SlotTuple(NamedTuple):
    """The key of a slot within its service: either a slot number or a node ID."""

    slot: int
    node_id: str


def slot_tuple(service: Service, task: Task) -> SlotTuple:
    if is_global(service) or is_global_job(service):
        return SlotTuple(0, task.node_id)
    return SlotTuple(task.slot, "")


def by_slot(tasks: list[Task]) -> dict[int, Slot]:
    slots: dict[int, Slot] = {}
    for task in tasks:
        slots.setdefault(task.slot, []).append(task)
    return slots


def shuffled[T](items: list[T], rng: Random) -> list[T]:
    """Return a shuffled copy, which models iterating over a Go map with random IDs as keys."""
    order = list(items)
    rng.shuffle(order)
    return order


def survivors_first(slots: list[Slot]) -> list[Slot]:
    """Sort slots so that a scale-down removes the last ones (replicated.go `reconcile`, slot.go `slotsByIndex`).

    Slots without a node or with several tasks are removed first. Next come slots on the most crowded nodes, slots that
    are not running, and the highest numbers. SwarmKit's second sort is not stable, so with more than twelve slots it
    breaks ties arbitrarily. This sort is stable.
    """
    order = sorted(slots, key=lambda slot: (not _is_running(slot), slot[0].slot))
    on_node: dict[str, int] = {}  # node ID -> the number of its slots so far
    ranked: list[tuple[bool, int, Slot]] = []  # (has no single node, position among its node's slots, slot)
    for slot in order:
        node = slot[0].node_id if len(slot) == 1 else ""
        if node:
            on_node[node] = on_node.get(node, 0) + 1
        ranked.append((not node, on_node.get(node, 0), slot))
    return [slot for _, _, slot in sorted(ranked, key=lambda entry: entry[:2])]


def _is_running(slot: Slot) -> bool:
    return any(task.status.state is TaskState.RUNNING for task in slot)
