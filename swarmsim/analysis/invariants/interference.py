"""Finds actions of a user's orchestrator that explain a problem: it has changed a node, or is moving a task."""

from __future__ import annotations

from swarmsim.api.states import TaskState
from swarmsim.api.values import Micros
from swarmsim.swarm.manager.orchestrator.custom import Orchestrator, move_reason
from swarmsim.trace.events import RestartScheduled
from ..checks import slots
from ..checks.violation import Violation
from .fit import nodes_that_fit
from .snapshot import TRANSITION_TIME, RunSnapshot


def _orchestrators(run: RunSnapshot) -> list[type]:
    return [kind for kind in run.result.scenario.components if issubclass(kind, Orchestrator)]


def is_being_moved(problem: Violation, run: RunSnapshot) -> bool:
    """Return whether the problem comes from a recent move, whose new task is starting or old task is stopping."""
    spec = run.spec(problem)
    reasons = {move_reason(kind) for kind in _orchestrators(run)}
    if spec is None or not reasons:
        return False
    since = run.at - spec.stop_grace - spec.start_time - TRANSITION_TIME
    moves = (r.event for r in run.events(RestartScheduled) if r.at >= since and r.event.reason in reasons)
    new = {move.replacement for move in moves} & {r.event.task for r in run.slot_changes(problem.service, None)}
    if problem.kind == slots.EXTRA_CONTAINERS:
        return bool(problem.facts["count"] <= len(new))
    return problem.kind == slots.NOT_RUNNING and problem.task in new


def withheld_node(problem: Violation, run: RunSnapshot) -> tuple[str, Micros] | None:
    """Return a node that would take the pending task if an orchestrator had not changed it, and the change's time."""
    task = run.task(problem)
    if problem.kind != slots.NOT_RUNNING or task is None or task.state is not TaskState.PENDING:
        return None
    changed = run.changed_nodes if _orchestrators(run) else {}
    fitting = nodes_that_fit(task, run.store, [node for node, _ in changed.values()])
    return min(((node.hostname, changed[node.id][1]) for node in fitting), key=lambda pair: pair[1], default=None)
