"""Predicts how `docker stack deploy --detach=false` ends, which is all that most pipelines look at.

Follows `ServiceProgress` in docker/cli cli/command/service/progress/progress.go. The client waits for each service in
turn, and reports an error only for a paused update or a paused rollback. It is content with a completed update even if
the tasks fail, and otherwise waits until all tasks have run for the `monitor` period, also those of a rollback.
"""

from swarmsim.analysis.history.services import ServiceHistory
from swarmsim.api.specs import (
    Global,
    Replicated,
    ReplicatedJob,
    RestartCondition,
    RestartPolicy,
    ServiceSpec,
    monitor_period,
)
from swarmsim.api.states import UPDATE_PAUSED, UpdateState
from swarmsim.api.values import Micros

#: The exit codes that the wait for one service can give, or `WAITS`. There are several if it depends on timing.
Endings = set[int | None]
WAITS = None


def endings_for(spec: ServiceSpec, service: ServiceHistory, start: Micros, is_working: bool) -> Endings:
    """`start` is when the deploy began. `is_working` says that the service ends with all its tasks, and none crash."""
    behaviour, state = spec.task.container.behaviour, service.update.now
    outlasts = [time >= monitor_period(spec.update) for time in behaviour.run or ()]
    if state in UPDATE_PAUSED:
        return {0, 1} if any(outlasts) else {1}  # the client may have moved on by the time that a container exits
    if state is UpdateState.COMPLETED or spec.mode in (Replicated(0), ReplicatedJob(0, 0)):
        return {0}
    if service.is_job:
        return {0} if is_working and service.completed.now and not behaviour.exit else {WAITS}
    if isinstance(spec.mode, Global) and not service.desired.now:
        return {WAITS}
    if state not in (None, UpdateState.ROLLBACK_COMPLETED):
        return {WAITS}
    if not outlasts or (state is UpdateState.ROLLBACK_COMPLETED and service.serving.now):
        return {0} if is_working else {WAITS}
    has_run = service.serving.now or service.serving.times[-1] >= start
    if not has_run or not any(outlasts):
        return {WAITS}
    return {0} if all(outlasts) and is_always_restarted(spec) else {0, WAITS}


def is_always_restarted(spec: ServiceSpec) -> bool:
    policy, fails = spec.task.restart or RestartPolicy(), spec.task.container.behaviour.exit != 0
    applies = policy.condition is RestartCondition.ANY or (fails and policy.condition is RestartCondition.ON_FAILURE)
    return applies and not policy.max_attempts
