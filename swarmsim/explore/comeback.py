"""The timeline of a node that comes back as another than it was, and of a fault in the middle of that.

It has left and joins again, or its role was changed while it was off. Then what it remembers is wrong, and so is what
others remember of it.
"""

from __future__ import annotations

from ..scenario.selectors import NODE_OF_EVENT
from .budget import ONE_OF_MANAGERS, ONE_OF_WORKERS
from .outage import AFTERWARDS, ELECTED, Outage
from .sequence import Look

#: How often the node is off while its role changes; a manager; hit by the fault itself.
OFF, MANAGER, ITSELF = 0.5, 0.7, 0.6


class Comeback(Outage):
    def fill(self, look: Look | None, file: str) -> None:
        now = self.end = self.begins()
        managers = self.start.managers
        node = self.dice.choice(managers if self.dice.random() < MANAGER else self.start.workers or managers)
        back = now + ELECTED + self.time(1_000, ELECTED)
        if self.dice.random() < OFF:
            self._try(now, {"crash": node, "for": f"{back - now}ms"}, file)
            self._try(now + ELECTED, {"demote" if node in managers else "promote": node}, file)
        else:
            self._joins(node, now, back, file)
        moment = self._moment(look(self.words), back - 1) if look and self.words["timeline"] else None
        at, when = moment or (back, {})
        if self.dice.random() < ITSELF:
            fault = {"partition": node}
        else:
            fault = {"crash": self.dice.choice(("leader", "leader", NODE_OF_EVENT if when else node))}
        self._try(at, {**when, **fault, "for": f"{int(min(self.time(*AFTERWARDS), self.budget.longest))}ms"}, file)
        self.add_probe()

    def _joins(self, node: str, now: int, back: int, file: str) -> None:
        """A worker leaves and joins again; a manager is demoted, and a new host joins. It may ask anybody."""
        is_manager = node in self.start.managers
        self._try(now, {"demote" if is_manager else "leave": node}, file)
        if is_manager:
            anybody = self.dice.choice((*ONE_OF_MANAGERS, *ONE_OF_WORKERS))
            self._add_one(self._allowed(["crash", "partition"]), self.time(now, back), file, anybody)
        role, via = self.dice.choice(("worker", "manager")), self.dice.choice(self.start.managers)
        self._try(back, {"join": "n1" if is_manager else node, "as": role, "via": via}, file)


__all__ = ["Comeback"]
