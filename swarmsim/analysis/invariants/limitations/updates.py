"""Lists the SwarmKit limitations that leave a rolling update unfinished.

Each predicate returns whether its limitation explains a problem; the table at the end describes them. They only explain
the outdated tasks and the status of the service that is being updated.
"""

from itertools import pairwise

from swarmsim.analysis.checks.convergence import slots
from swarmsim.analysis.checks.violation import Violation
from swarmsim.api.specs import UpdateOrder
from swarmsim.api.states import UPDATE_IN_PROGRESS, UPDATE_PAUSED, TaskState, UpdateState
from swarmsim.swarm.manager.orchestrator.task import only_placement_differs
from ..snapshot import TRANSITION_TIME, RunSnapshot
from ..update_failures import FAILED_UPDATE_KEPT
from .base import Limitation, derived_from

#: The problems of a slot with an outdated task, either alone or together with its replacement.
UNFINISHED = (slots.OUTDATED, slots.TOO_MANY)
PAUSED_UPDATE = "update-paused"


def _is_paused(problem: Violation, run: RunSnapshot) -> bool:
    spec = run.spec(problem)
    paused = spec is not None and spec.update in UPDATE_PAUSED
    return problem.kind in UNFINISHED and paused


def _waits_for_task(problem: Violation, run: RunSnapshot) -> bool:
    """Return whether the update waits for a task. That task is judged separately, so a real hang is reported."""
    if problem.kind == slots.UPDATE_BLOCKED:
        return True
    tracked = run.watch.services.get(problem.service)
    spec = run.spec(problem)
    if problem.kind not in UNFINISHED or tracked is None or spec is None:
        return False
    is_updating = run.is_updating(problem.service)
    if spec.update is None and not is_updating:
        return False
    tasks = [task for slot in tracked.slots.values() for task in slot.tasks.values()]
    # The updater also waits for a task that was shut down, if no agent can confirm that.
    stopping = tracked.unconfirmed_stops.values()
    tasks += [task for task in stopping if task.now < TaskState.ASSIGNED or not run.is_ready(task.node)]
    waiting = any(task.template == spec.template and task.now < TaskState.RUNNING for task in tasks)
    return waiting or (is_updating and bool(tracked.deleted_task))


def _is_retried(problem: Violation, run: RunSnapshot) -> bool:
    """Return whether a start-first update is still retrying: a task with the new spec has ended recently."""
    service, spec = run.service(problem), run.spec(problem)
    if problem.kind not in UNFINISHED or service is None or spec is None:
        return False
    configs = (service.spec.update, service.spec.rollback)
    starts_first = any(config is not None and config.order is UpdateOrder.START_FIRST for config in configs)
    since = run.at - spec.update_delay - spec.monitor - spec.start_time - 2 * TRANSITION_TIME
    since -= run.network_wait(problem, since)
    recent = (r.event for r in run.slot_changes(problem.service, None) if r.at >= since)
    failed = (e for e in recent if e.now > TaskState.RUNNING and e.desired <= TaskState.RUNNING)
    return starts_first and any(e.template == spec.template for e in failed)


def _was_repeated(problem: Violation, run: RunSnapshot) -> bool:
    """Return whether a second update with the same spec has cleared the status of an update in progress."""
    changes = [r.event for r in run.service_changes(problem)]
    if problem.kind not in UNFINISHED or changes[-1].update is not None:
        return False
    current = changes[-1].template
    cleared = [a.update for a, b in pairwise(changes) if b.update is None and a.template == b.template == current]
    if any(status in UPDATE_IN_PROGRESS for status in cleared):
        return True
    return UpdateState.ROLLBACK_COMPLETED in cleared and run.is_updating(problem.service)  # it was completed too early


def _keeps_old_ports(problem: Violation, run: RunSnapshot) -> bool:
    service, task = run.service(problem), run.task(problem)
    if problem.kind != slots.OUTDATED or service is None or task is None:
        return False
    return task.endpoint_spec != service.spec.endpoint and only_placement_differs(service.spec.task, task.spec)


_NOT_TWICE = "Do not roll back during a rollback, because that deploys the withdrawn spec again."

LIMITATIONS = (
    Limitation(
        PAUSED_UPDATE,
        "a failed update stays paused, and the remaining tasks keep the old version",
        "The service's update status is `paused` or `rollback_paused`.",
        "Fix the spec and update again, or run `docker service rollback`, as `failure_action: rollback` would. "
        f"{_NOT_TWICE} If the earlier spec works, `docker service update` resumes a paused rollback.",
        derived_from("`Run` in manager/orchestrator/update/updater.go returns at once for a paused update"),
        _is_paused,
        observed_on=("28.2.2", "20.10.24"),
    ),
    Limitation(
        "update-waits-forever",
        "an update waits without a time limit for a new task that cannot start",
        "The service has been updated, and one of its new tasks has not started or was deleted before it started. "
        "That task is judged separately.",
        f"Make room for the task, bring its node back, or run `docker service rollback`. {_NOT_TWICE}",
        derived_from("`updateTask` in manager/orchestrator/update/updater.go has no timeout"),
        _waits_for_task,
        observed_on=("28.2.2", "20.10.24"),
    ),
    Limitation(
        "start-first-retries-forever",
        "a start-first update whose new tasks fail starts over again and again",
        "The order is `start-first`, and a task with the new spec ended within the last round of the update. "
        "This happens with `failure_action: continue`.",
        f"Run `docker service rollback`, and avoid `failure_action: continue` with `start-first`. {_NOT_TWICE}",
        derived_from("`updateTask` in manager/orchestrator/update/updater.go keeps the old task if the new one fails"),
        _is_retried,
        observed_on=("28.2.2", "20.10.24"),
    ),
    Limitation(
        "update-misses-failure",
        "an update overlooks failed tasks, so a broken spec is neither paused nor rolled back",
        "More new tasks failed within `monitor` than `max_failure_ratio` allows, and the service still has their spec. "
        "They failed while the update was waiting for its last slots, or the leader changed, was frozen or had a "
        "wrong clock.",
        "Run `docker service rollback`. Make `monitor` longer than `delay` plus the time that one slot takes, and "
        f"check the tasks after an update instead of trusting its status. {_NOT_TWICE}",
        derived_from(
            "`Run` in manager/orchestrator/update/updater.go counts failures in memory, and reads none while it "
            "waits for its last workers"
        ),
        lambda problem, run: problem.kind == FAILED_UPDATE_KEPT and bool(problem.variant),
    ),
    Limitation(
        "update-repeated",
        "sending the same update twice loses its status, and tasks stay outdated",
        "An update to the current spec was under way when a second update with the same spec cleared its status.",
        "Run `docker service update --force`.",
        derived_from(
            "`completeUpdate` in manager/orchestrator/update/updater.go writes nothing once the status is gone"
        ),
        _was_repeated,
        observed_on=("28.2.2", "20.10.24"),
    ),
    Limitation(
        "ports-not-updated",
        "new ports do not reach a task whose spec differs only in its placement",
        "The task's ports differ from its service's, and the only other difference is the placement.",
        "Run `docker service update --force`.",
        derived_from("`IsTaskDirty` in manager/orchestrator/task.go returns before it compares the endpoints"),
        _keeps_old_ports,
        observed_on=("28.2.2", "20.10.24"),
    ),
)
