"""Generates timelines in which a node returns with a new identity or role, and a fault interrupts its return.

The node either leaves and joins again, or has its role changed while it is down. Its own state is then outdated, and so
is the other nodes' view of it.
"""

from __future__ import annotations

from ..scenario.selectors import NODE_OF_EVENT
from .budget import ONE_OF_MANAGERS, ONE_OF_WORKERS
from .outage import AFTERWARDS, ELECTED, Outage
from .sequence import Look

#: The probabilities that the node is down while its role changes, that it is a manager, and that the fault targets it.
OFF, MANAGER, ITSELF = 0.5, 0.7, 0.6


class Comeback(Outage):
    def fill(self, preview: Look | None, file: str) -> None:
        now = self.end = self.begins()
        managers = self.start.managers
        node = self.dice.choice(managers if self.dice.random() < MANAGER else self.start.workers or managers)
        return_at = now + ELECTED + self.time(1_000, ELECTED)
        if self.dice.random() < OFF:
            self._try(now, {"crash": node, "for": f"{return_at - now}ms"}, file)
            self._try(now + ELECTED, {"demote" if node in managers else "promote": node}, file)
        else:
            self._joins(node, now, return_at, file)
        trigger = self._moment(preview(self.words), return_at - 1) if preview and self.words["timeline"] else None
        at, when = trigger or (return_at, {})
        if self.dice.random() < ITSELF:
            fault = {"partition": node}
        else:
            fault = {"crash": self.dice.choice(("leader", "leader", NODE_OF_EVENT if when else node))}
        self._try(at, {**when, **fault, "for": f"{int(min(self.time(*AFTERWARDS), self.budget.longest))}ms"}, file)
        self.add_probe()

    def _joins(self, node: str, now: int, return_at: int, file: str) -> None:
        """Make a worker leave and rejoin, or demote a manager and add a new host. The join goes via any manager."""
        is_manager = node in self.start.managers
        self._try(now, {"demote" if is_manager else "leave": node}, file)
        if is_manager:
            selector = self.dice.choice((*ONE_OF_MANAGERS, *ONE_OF_WORKERS))
            self._add_one(self._allowed(["crash", "partition"]), self.time(now, return_at), file, selector)
        role, via = self.dice.choice(("worker", "manager")), self.dice.choice(self.start.managers)
        self._try(return_at, {"join": "n1" if is_manager else node, "as": role, "via": via}, file)


__all__ = ["Comeback"]
