"""The `unlock_swarm` step: `docker swarm unlock`, run on a manager's own engine (docs/scenarios.md#steps)."""

from __future__ import annotations

from typing import TYPE_CHECKING, ClassVar

from ..api import messages
from .base import Aim, Asking, DirectStep, Order, Text

if TYPE_CHECKING:
    from ..cluster import Cluster


class UnlockSwarm(DirectStep):
    """Unlock locked managers, with the correct key or with the key shown by an `unlock_key` entry."""

    verb: ClassVar[str] = "unlock_swarm"
    aims: ClassVar[dict[str, str]] = {"unlock_swarm": "nodes"}

    unlock_swarm: Aim
    key: Text | None = None

    def detail(self, context: Order) -> str:
        if self.key in context.book.printed:
            return f"key of {self.key}"
        return "another key" if self.key else ""

    def ask(self, cluster: Cluster, context: Order) -> Asking:
        from .daemon import Daemon

        for name in context.targets:
            correct_key = messages.UnlockKey(cluster.nodes[name].lock.key, 0).human_readable
            key = context.book.printed.get(self.key, self.key) if self.key is not None else correct_key
            yield from Daemon(cluster, name, context.cause).unlock(key)
