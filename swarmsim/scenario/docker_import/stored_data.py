"""Finds the nodes on which a real service has written to its local volumes, from the tasks that a dump still lists."""

from __future__ import annotations

from collections.abc import Mapping
from functools import cached_property
from typing import TYPE_CHECKING

from swarmsim.api.mounts import local_data
from swarmsim.api.specs import Replicated
from swarmsim.api.values import Micros
from .task_endings import RealTask
from .task_records import parse_timestamp

if TYPE_CHECKING:
    from .present import PresentService

#: The first task of a slot is created within this time after its service, unless the service is scaled up later.
_FIRST_TASK: Micros = 60_000_000


class StoredData:
    """The data of one service. `rejoined` maps the old entry of a host that has joined again to its present name."""

    def __init__(self, service: PresentService, rejoined: Mapping[str, str]) -> None:
        self._service = service
        self._rejoined = rejoined

    def _writer(self, slot: list[RealTask]) -> RealTask | None:
        """Return the task that has the slot's data. One that crashed at once counts only if it had no other node."""
        if lasting := self._lasting(slot):
            return lasting[-1]
        containers = [task for task in slot if task.had_container]
        stayed = len({task.node for task in containers}) == 1 and (not self._service.may_move or self._is_whole(slot))
        return containers[-1] if stayed else None

    def _lasting(self, slot: list[RealTask]) -> list[RealTask]:
        return [task for task in slot if task.had_container and not self._is_crashing(task)]

    def copies_of(self, slot: list[RealTask]) -> list[str]:
        """Return the nodes on which the slot has written to its local volumes, from the oldest copy to the latest."""
        if not local_data(self._service.spec.task.container):
            return []
        nodes = [self._rejoined.get(task.record.node, task.node) for task in self._lasting(slot)]
        return [node for node in dict.fromkeys(reversed([*nodes, self.node_of(slot)])) if node][::-1]

    def _is_crashing(self, task: RealTask) -> bool:
        if task.has_crashed:
            return not task.has_lost_power or task.spec in self._service.crashes
        return task.spec in self._service.crashes and (task in self._service.looping or task.state == "starting")

    def _is_whole(self, slot: list[RealTask]) -> bool:
        """Return whether the dump still has the first task of the slot."""
        created, first = parse_timestamp(self._service.data.get("CreatedAt")), slot[0].record.created_at
        return created is None or first is None or first - created < _FIRST_TASK

    def node_of(self, slot: list[RealTask]) -> str:
        """Return the node that has the slot's data, even if it is down, or "" if that is not known."""
        writer = self._writer(slot)
        return "" if writer is None else self._rejoined.get(writer.record.node, writer.node)

    @cached_property
    def _present_slots(self) -> list[list[RealTask]]:
        """The service's present slots or, if it has none, its former ones."""
        holders = {task for _, task in self._service.holders}
        return [slot for slot in self._service.slots.values() if not holders or not holders.isdisjoint(slot)]

    def nodes(self) -> tuple[str, ...]:
        return tuple(dict.fromkeys(filter(None, map(self.node_of, self._present_slots))))

    @property
    def has_copies(self) -> bool:
        return any(len(self.copies_of(slot)) > 1 for slot in self._present_slots)

    @property
    def is_unlocated(self) -> bool:
        """Whether a slot may have written to a local volume, on a node that the dump does not show."""
        if not isinstance(self._service.spec.mode, Replicated) or not local_data(self._service.spec.task.container):
            return False
        slots = (slot for slot in self._present_slots if not self.node_of(slot))
        return any(any(task.had_container for task in slot) or not self._is_whole(slot) for slot in slots)
