"""Finds the nodes on which a real service has written to its local volumes, from the tasks that a dump still lists."""

from collections.abc import Container, Mapping
from dataclasses import dataclass

from swarmsim.api.mounts import local_data
from swarmsim.api.specs import Replicated, ServiceSpec
from swarmsim.api.values import Micros
from .task_endings import AT_ONCE, RealTask

#: The first task of a slot is created within this time after its service, unless the service is scaled up later.
_FIRST_TASK: Micros = 60_000_000


@dataclass(frozen=True, kw_only=True)
class StoredData:
    """Locates the data of one service's slots. A slot is a list of tasks, oldest first."""

    spec: ServiceSpec
    created_at: Micros | None  # of the service
    update_started_at: Micros | None  # of its last update, if it has a status
    may_move: bool  # whether the scheduler has, or had before the last update, another node for a task
    failing_specs: Container[str]  # by name
    looping: Container[RealTask]  # the tasks that run, but are part of a crash loop
    rejoined: Mapping[str, str]  # the old entries of the hosts that have joined again -> their present names

    def _writer(self, slot: list[RealTask]) -> RealTask | None:
        """Return the task that has the slot's data. One that crashed at once counts only if it had no other node."""
        if lasting := self.lasting(slot):
            return lasting[-1]
        containers = [task for task in slot if task.had_container]
        stayed = len({task.node for task in containers}) == 1 and (not self.may_move or self._is_whole(slot))
        return containers[-1] if stayed else None

    def lasting(self, slot: list[RealTask]) -> list[RealTask]:
        """Return the tasks whose containers did more than crash, and so may have written data."""
        return [task for task in slot if task.had_container and not self._is_crashing(task)]

    def copies_of(self, slot: list[RealTask]) -> list[str]:
        """Return the nodes on which the slot has written to its local volumes, from the oldest copy to the latest."""
        if not local_data(self.spec.task.container):
            return []
        nodes = [self.rejoined.get(task.record.node, task.node) for task in self.lasting(slot)]
        return [node for node in dict.fromkeys(reversed([*nodes, self.node_of(slot)])) if node][::-1]

    def possible_copies(self, slot: list[RealTask]) -> list[str]:
        """Return `copies_of`, after the other nodes on which a container may have written before it crashed.

        One that crashed at once has written nothing. But if it is the oldest that Docker has kept, and its spec works
        elsewhere, the crash loop may have pushed the slot's writer on that node out of the history.
        """
        copies, tasks = self.copies_of(slot), [task for task in slot if task.had_container]
        writers = [task for task in tasks if (task.lifetime or 0) > AT_ONCE]
        if not self._is_whole(slot):
            writers += [task for task in tasks[:1] if task.spec not in self.failing_specs]
        nodes = (self.rejoined.get(task.record.node, task.node) for task in writers)
        return [*(node for node in nodes if node and node not in copies), *copies]

    def _is_crashing(self, task: RealTask) -> bool:
        if task.has_crashed:
            return not task.has_lost_power or task.spec in self.failing_specs
        return task.spec in self.failing_specs and (task in self.looping or task.state == "starting")

    def _is_whole(self, slot: list[RealTask]) -> bool:
        """Return whether the dump still has the first task of the slot."""
        created, first = self.created_at, slot[0].record.created_at
        if first is not None and self.update_started_at is not None and first > self.update_started_at:
            return False  # the update has replaced a task that is no longer listed
        return created is None or first is None or first - created < _FIRST_TASK

    def node_of(self, slot: list[RealTask]) -> str:
        """Return the node that has the slot's data, even if it is down, or "" if that is not known."""
        writer = self._writer(slot)
        return "" if writer is None else self.rejoined.get(writer.record.node, writer.node)

    def is_unlocated(self, slot: list[RealTask]) -> bool:
        """Return whether the slot may have written to a local volume, on a node that the dump does not show."""
        if not isinstance(self.spec.mode, Replicated) or not local_data(self.spec.task.container) or self.node_of(slot):
            return False
        return any(task.had_container for task in slot) or not self._is_whole(slot)
