"""Generates timelines in which a node returns with a new identity or role, and a fault interrupts its return.

The node either leaves and joins again, or has its role changed while it is down. Its own state is then outdated, and so
is the other nodes' view of it.
"""

from swarmsim.scenario.language.selectors import NODE_OF_EVENT
from ..budget import ONE_OF_MANAGERS, ONE_OF_WORKERS
from .outage import ELECTION_TIME, FINAL_WAIT, OutageGenerator
from .sequence import Preview

DOWN_PROBABILITY = 0.5  # the node's role changes while it is down
MANAGER_PROBABILITY = 0.7  # the node is a manager
SAME_NODE_PROBABILITY = 0.6  # the interrupting fault is a partition of the returning node


class ReturningNodeGenerator(OutageGenerator):
    def fill(self, preview: Preview | None, file: str) -> None:
        now = self.end = self.start_time()
        managers = self.setup.managers
        node = self.rng.choice(managers if self.rng.random() < MANAGER_PROBABILITY else self.setup.workers or managers)
        return_at = now + ELECTION_TIME + self.random_time(1_000, ELECTION_TIME)
        if self.rng.random() < DOWN_PROBABILITY:
            self._try_add(now, {"crash": node, "for": f"{return_at - now}ms"}, file)
            self._try_add(now + ELECTION_TIME, {"demote" if node in managers else "promote": node}, file)
        else:
            self._rejoin(node, now, return_at, file)
        # Trigger the last fault by an event that a preview shows during the return. If there is none, use `return_at`.
        trigger = self._pick_trigger(preview(self.data), return_at - 1) if preview and self.data["timeline"] else None
        at, trigger_keys = trigger or (return_at, {})
        if self.rng.random() < SAME_NODE_PROBABILITY:
            fault = {"partition": node}
        else:
            fault = {"crash": self.rng.choice(("leader", "leader", NODE_OF_EVENT if trigger_keys else node))}
        self._try_add(at, {**trigger_keys, **fault, "for": self._capped(self.random_time(*FINAL_WAIT))}, file)
        self.add_probe()

    def _rejoin(self, node: str, now: int, return_at: int, file: str) -> None:
        """Make a worker leave and rejoin, or demote a manager and add a new host. The join goes via any manager."""
        is_manager = node in self.setup.managers
        self._try_add(now, {"demote" if is_manager else "leave": node}, file)
        if is_manager:
            selector = self.rng.choice((*ONE_OF_MANAGERS, *ONE_OF_WORKERS))
            at = self.random_time(now, return_at)
            self._add_random(self._allowed_verbs(["crash", "partition"]), at, file, selector)
        role, via = self.rng.choice(("worker", "manager")), self.rng.choice(self.setup.managers)
        self._try_add(return_at, {"join": "n1" if is_manager else node, "as": role, "via": via}, file)
