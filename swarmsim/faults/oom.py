"""The `oom` fault: containers run out of memory and are killed immediately (docs/scenarios.md#faults)."""

from __future__ import annotations

from typing import TYPE_CHECKING, ClassVar

from .base import Aim, Fault, Hit

if TYPE_CHECKING:
    from ..cluster import Cluster


class Oom(Fault):
    """Make the containers of tasks leak memory until the kernel kills them."""

    verb: ClassVar[str] = "oom"
    independent_of_gossip: ClassVar[bool] = True
    aims: ClassVar[dict[str, str]] = {"oom": "tasks"}
    generated: ClassVar[bool] = False  # the swarm sees only a failed task, and seeds must keep their scenarios

    oom: Aim

    def begin(self, cluster: Cluster, injection: Hit) -> None:
        for node, task, _ in injection.tasks:
            engine = cluster.engines[node]
            engine.memory.leak(engine.containers[task], injection.started)
