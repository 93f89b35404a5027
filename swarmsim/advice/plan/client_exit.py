"""Predicts the exit code of `docker stack deploy --detach=false`, which is all that most pipelines look at.

Follows `ServiceProgress` in docker/cli cli/command/service/progress/progress.go. The client waits for each service in
turn, and reports an error only for a paused update or a paused rollback. It is content with a completed update even if
the tasks fail, and otherwise waits until all tasks have run for the `monitor` period, also those of a rollback.
"""

from __future__ import annotations

from collections.abc import Iterable

from swarmsim.analysis.history.services import ServiceHistory
from swarmsim.api.specs import DEFAULT_MONITOR, Global, ServiceSpec
from swarmsim.api.states import UPDATE_PAUSED, UpdateState


def exit_code_for(spec: ServiceSpec, service: ServiceHistory, is_working: bool) -> int | None:
    """Return the result of the wait for one service, or None if it may never end or depends on the client's timing.

    `is_working` says that the service ends with all its tasks, and that they do not crash.
    """
    behaviour, state = spec.task.container.behaviour, service.update.now
    if state in UPDATE_PAUSED:
        # The client may have moved on by the time that a container exits after the `monitor` period.
        monitor = (spec.update and spec.update.monitor) or DEFAULT_MONITOR
        if behaviour.run is not None and max(behaviour.run) >= monitor:
            return None
        return 1
    if state is UpdateState.COMPLETED:
        return 0
    if not is_working:
        return None
    if service.is_job:
        return 0 if service.completed.now and not behaviour.exit else None
    if state is UpdateState.ROLLBACK_COMPLETED:
        return 0
    has_no_node = isinstance(spec.mode, Global) and not service.listed.now
    if state is not None or behaviour.run is not None or has_no_node:
        return None
    return 0


def combined(codes: Iterable[int | None]) -> int | None:
    """Return the exit code after all waits. The client goes on to the next service after an error."""
    results = set(codes)
    return None if None in results else int(1 in results)
