"""What a user's orchestrator has done that explains a problem: it has closed a node, or it is moving a task."""

from __future__ import annotations

from dataclasses import replace

from ..api.objects import Node
from ..api.states import TaskState
from ..api.values import Micros
from ..checks import slots
from ..checks.violation import Violation
from ..manager.orchestrator.beside import Orchestrator, moved_by
from ..trace.events import NewClusterForced, NodeChanged, RestartScheduled, StepSent
from .placement import nodes_that_fit
from .snapshot import MOVING, Snapshot


def _orchestrators(now: Snapshot) -> list[type]:
    return [kind for kind in now.result.scenario.components if issubclass(kind, Orchestrator)]


def is_being_moved(problem: Violation, now: Snapshot) -> bool:
    """Is it about a move that is too recent to be over: the new task is starting, or the old one is stopping?"""
    spec, reasons = now.spec(problem), {moved_by(kind) for kind in _orchestrators(now)}
    if spec is None or not reasons:
        return False
    since = now.at - spec.stop_grace - spec.start_time - MOVING
    moves = (r.event for r in now.events(RestartScheduled) if r.at >= since and r.event.reason in reasons)
    new = {move.replacement for move in moves} & {r.event.task for r in now.slot_changes(problem.service, None)}
    if problem.kind == slots.EXTRA_CONTAINERS:
        return bool(problem.facts["count"] <= len(new))
    return problem.kind == slots.NOT_RUNNING and problem.task in new


def withheld_node(problem: Violation, now: Snapshot) -> tuple[str, Micros] | None:
    """A node that would take the problem's pending task if an orchestrator had not changed it, and since when."""
    task = now.task(problem)
    if problem.kind != slots.NOT_RUNNING or task is None or task.state is not TaskState.PENDING:
        return None
    changed = _changed_nodes(now) if _orchestrators(now) else {}
    fitting = nodes_that_fit(task, now.store, [node for node, _ in changed.values()])
    return min(((node.hostname, changed[node.id][1]) for node in fitting), key=lambda one: one[1], default=None)


def _changed_nodes(now: Snapshot) -> dict[str, tuple[Node, Micros]]:
    """Nodes whose availability or labels no command has asked for: as they were before, and when they changed."""
    asked: dict[str, NodeChanged] = {}
    changed: dict[str, Micros] = {}
    for recorded in now.events(NodeChanged, NewClusterForced):
        e = recorded.event
        if isinstance(e, NewClusterForced):  # the store may have gone back to an older state
            asked.clear()
            changed.clear()
            continue
        if recorded.cause and isinstance(now.result.trace[recorded.cause].event, StepSent):
            asked[e.id] = e
        before = asked.setdefault(e.id, e)
        if (before.availability, before.labels) == (e.availability, e.labels):
            changed.pop(e.id, None)
        else:
            changed.setdefault(e.id, recorded.at)
    nodes = now.store.nodes
    return {id: (_restored(nodes[id], asked[id]), at) for id, at in changed.items() if id in nodes}


def _restored(node: Node, asked: NodeChanged) -> Node:
    return node.evolve(spec=replace(node.spec, availability=asked.availability, labels=dict(asked.labels)))
