"""What load balancers owe when all has healed: traffic to containers that run, and none to those that ended."""

from __future__ import annotations

from collections.abc import Iterator

from ..api.objects import Task
from ..api.states import TaskState
from ..api.values import Micros
from ..checks.violation import Violation, violation
from ..trace.events import (
    ContainerExited,
    ContainerStarted,
    EndpointDropped,
    EndpointLearned,
    HostCrashed,
    RoleTaken,
)
from .result import Result

#: Three rounds of NetworkDB's bulk sync, which repairs what gossip lost.
REPAIRED: Micros = 90_000_000

# Kinds of violation. Their fact `host` is where the container runs or ran.
STALE, MISSING = "stale-endpoint", "missing-endpoint"


def wrong_endpoints(result: Result) -> Iterator[Violation]:
    """One violation for each endpoint that a node still has at the end of the run, or still lacks."""
    known: dict[str, dict[tuple[str, str], str]] = {}  # node -> task and network -> the task's name
    ids: dict[str, str] = {}
    for recorded in result.trace.of(EndpointLearned, EndpointDropped, HostCrashed, RoleTaken):
        e = recorded.event
        if type(e) is EndpointLearned:
            known.setdefault(e.node, {})[e.task, e.network] = e.name
        elif type(e) is EndpointDropped:
            known.get(e.node, {}).pop((e.task, e.network), None)
        elif type(e) is HostCrashed:
            known.pop(e.node, None)
        elif ids.get(e.node, e.node) != e.id:  # it has joined anew
            ids[e.node], known[e.node] = e.id, {}
    last = {r.event.task: r for r in result.trace.of(ContainerStarted, ContainerExited)}  # a task may start twice
    ended = {task for task, r in last.items() if type(r.event) is ContainerExited and r.at < result.ended_at - REPAIRED}
    for node, endpoints in known.items():
        for (task, _), name in endpoints.items():
            if task in ended and _takes_part(node, result):
                template = "{node} still sends traffic to {name}, whose container ended long ago"
                about = {"service": last[task].event.service, "task": task, "name": name, "at": last[task].at}
                yield violation(STALE, template, node=node, host=last[task].event.node, **about)
    settled = {
        r.event.task: r.event.node
        for r in last.values()
        if type(r.event) is ContainerStarted and r.at < result.ended_at - REPAIRED
    }
    yield from _missing(result, known, settled)


def _takes_part(name: str, result: Result) -> bool:
    node = result.cluster.nodes[name]
    return node.identity is not None and node.error is None


def _missing(
    result: Result, known: dict[str, dict[tuple[str, str], str]], settled: dict[str, str]
) -> Iterator[Violation]:
    """Nodes whose tasks have long been on one network know each other's. `settled`: such tasks, and their hosts."""
    store = result.cluster.store()
    on: dict[str, list[Task]] = {}
    for task in filter(None, map(store.tasks.get, settled)):
        if task.state is task.desired_state is TaskState.RUNNING and task.updated_at < result.ended_at - REPAIRED:
            for attachment in task.networks:
                on.setdefault(attachment.network_id, []).extend([task] if attachment.addresses else [])
    for network, tasks in on.items():
        for node in dict.fromkeys(settled[task.id] for task in tasks):
            lacks = [task for task in tasks if (task.id, network) not in known.get(node, {})]
            template = "{node} sends no traffic to {name}, which has long been running"
            yield from (violation(MISSING, template, task, node=node, host=settled[task.id]) for task in lacks)


__all__ = ["wrong_endpoints"]
