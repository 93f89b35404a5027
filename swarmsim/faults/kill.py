"""The `kill` fault: containers exit with code 137, as after `docker kill` (docs/scenarios.md#faults)."""

from __future__ import annotations

from typing import TYPE_CHECKING, ClassVar

from .base import Aim, Fault, Hit

if TYPE_CHECKING:
    from ..cluster import Cluster

SIGKILLED = 137  # 128 + SIGKILL


class Kill(Fault):
    """Kill the containers of tasks (exit code 137)."""

    verb: ClassVar[str] = "kill"
    aims: ClassVar[dict[str, str]] = {"kill": "tasks"}
    independent_of_gossip: ClassVar[bool] = True

    kill: Aim

    def detail(self) -> str:
        return f"exit {SIGKILLED}"

    def begin(self, cluster: Cluster, injection: Hit) -> None:
        for node, task, _ in injection.tasks:
            cluster.engines[node].kill(task, code=SIGKILLED, cause=injection.started)
