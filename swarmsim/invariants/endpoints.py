"""What load balancers owe when all has healed: no traffic to containers that ended long ago."""

from __future__ import annotations

from collections.abc import Iterator

from ..api.values import Micros
from ..trace.events import (
    ContainerExited,
    ContainerStarted,
    EndpointDropped,
    EndpointLearned,
    HostCrashed,
    ManagerStopped,
    NodeLeft,
    NodeStopped,
)
from .result import Result

#: Three rounds of NetworkDB's bulk sync, which repairs what gossip lost.
REPAIRED: Micros = 90_000_000


def stale_endpoints(result: Result) -> Iterator[str]:
    """One line for each that a node still has at the end of the run."""
    known: dict[str, dict[tuple[str, str], str]] = {}  # node -> task and network -> the task's name
    for recorded in result.trace.of(
        EndpointLearned, EndpointDropped, HostCrashed, NodeLeft, NodeStopped, ManagerStopped
    ):
        e = recorded.event
        if type(e) is EndpointLearned:
            known.setdefault(e.node, {})[e.task, e.network] = e.name
        elif type(e) is EndpointDropped:
            known.get(e.node, {}).pop((e.task, e.network), None)
        elif type(e) is not ManagerStopped or e.with_node:
            known.pop(e.node, None)
    last = {r.event.task: r for r in result.trace.of(ContainerStarted, ContainerExited)}  # a task may start twice
    ended = {task for task, r in last.items() if type(r.event) is ContainerExited and r.at < result.ended_at - REPAIRED}
    for node, endpoints in known.items():
        for (task, _), name in endpoints.items():
            if task in ended:
                yield f"{node} still sends traffic to {name}, whose container ended long ago"


__all__ = ["stale_endpoints"]
