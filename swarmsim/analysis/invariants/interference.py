"""Finds actions of a user's orchestrator that explain a problem: it has changed a node, or is moving a task."""

from collections.abc import Iterator
from dataclasses import replace
from itertools import pairwise

from swarmsim.api.states import Availability, NodeState, TaskState
from swarmsim.api.values import Micros
from swarmsim.trace.events import LeadershipGained, NodeChanged, TaskChanged
from swarmsim.trace.recorder import Recorded
from ..checks.convergence import slots
from ..checks.convergence.activity import MAX_ACTIVE_TIME
from ..checks.convergence.limits import MAX_COMPONENT_WAIT
from ..checks.violation import Violation, violation
from .fit import nodes_that_fit
from .snapshot import TRANSITION_TIME, RunSnapshot

NODE_LEFT_UNAVAILABLE = "node-left-unavailable"


def _task_writes(run: RunSnapshot) -> Iterator[Recorded]:
    recorder = run.cluster.store_recorder
    return (r for r in run.events(TaskChanged) if recorder.writers[r.event.index] in recorder.orchestrators)


def is_being_moved(problem: Violation, run: RunSnapshot) -> bool:
    """Return whether the problem comes from a recent move, whose new task is starting or old task is stopping."""
    spec = run.spec(problem)
    if spec is None:
        return False
    since = run.at - spec.stop_grace - spec.start_time - TRANSITION_TIME
    since -= run.network_wait(problem, since)
    recent = (r.event for r in _task_writes(run) if r.at >= since)
    new = {e.task for e in recent if e.action == "CREATE" and e.service == problem.service}
    if problem.kind == slots.EXTRA_CONTAINERS:
        return bool(problem.facts["count"] <= len(new))
    return problem.kind == slots.NOT_RUNNING and problem.task in new


def is_own_disturbance(problem: Violation, run: RunSnapshot) -> bool:
    """Return whether the swarm converged late only because an orchestrator moved tasks again, within its limits."""
    if problem.kind != slots.LATE or problem.at > run.last_disturbance + MAX_ACTIVE_TIME:
        return False
    if any(expectation.bound is not None for expectation in run.result.scenario.expect):
        return False
    since = run.last_disturbance  # when the swarm was last disturbed, by an entry, a command or a move
    for write in (r for r in _task_writes(run) if run.last_disturbance < r.at <= problem.at):
        if RunSnapshot(run.result, write).watch.converged:
            since = write.at
        elif write.at - since > MAX_COMPONENT_WAIT:
            return False
    return since > run.last_disturbance and problem.at - since <= MAX_COMPONENT_WAIT


def withheld_node(problem: Violation, run: RunSnapshot) -> tuple[str, Micros] | None:
    """Return a node that would take the pending task if an orchestrator had not changed it, and the change's time."""
    task = run.stuck_task(problem, TaskState.PENDING)
    if task is None:
        return None
    changed = run.changed_nodes if run.cluster.store_recorder.orchestrators else {}
    fitting = nodes_that_fit(task, run.store, [node for node, _ in changed.values()])
    return min(((node.hostname, changed[node.id][1]) for node in fitting), key=lambda pair: pair[1], default=None)


def unavailable_nodes(run: RunSnapshot) -> Iterator[Violation]:
    """Yield the READY nodes that an orchestrator keeps paused or drained.

    Each problem dates from the change, the node's return or the last election, whichever is latest.
    """
    if not run.cluster.store_recorder.orchestrators:
        return
    for id, (original, _) in run.changed_nodes.items():
        if original.spec.availability is not Availability.ACTIVE or not run.is_ready(id) or run.accepts_tasks(id):
            continue
        writes = list(pairwise(r for r in run.events(NodeChanged) if r.event.id == id))
        change = [new for old, new in writes if old.event.availability is Availability.ACTIVE][-1]
        returns = (new for old, new in writes if old.event.state is not NodeState.READY)
        since = max(r.at for r in (change, *returns, *run.events(LeadershipGained)))
        name = change.event.node
        state = "paused" if change.event.availability is Availability.PAUSE else "drained"
        template = "{node} is READY but still takes no tasks, although no command has paused or drained it"
        problem = violation(NODE_LEFT_UNAVAILABLE, template, node=name, at=since, cause=change.seq)
        yield replace(problem, decision=f"at {change.at / 1e6:.3f} s it {state} {name} (event {change.seq})")
