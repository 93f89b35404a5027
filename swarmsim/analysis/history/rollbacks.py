"""Explains a rollback that left a service's tasks as they were, because Swarm keeps only one previous spec."""

from swarmsim.api.states import UpdateState
from swarmsim.api.values import Micros
from swarmsim.text import format_seconds
from swarmsim.trace.events import ServiceChanged
from . import History
from .stages import Stage


def explain_useless_rollback(history: History, service: str, at: Micros) -> list[str]:
    """Return a sentence if the service's last change up to `at` is such a rollback."""
    writes = [r for r in history.trace.of(ServiceChanged) if r.event.service == service and r.at <= at]
    if len({write.event.template for write in writes}) < 2:
        return []
    commands = [write for write in writes if history.actions[write.seq].stage is Stage.API]
    if len(commands) < 2 or commands[-1].event.update is not UpdateState.ROLLBACK_STARTED:
        return []
    update, rollback = commands[-2:]
    if update.event.template != rollback.event.template:
        return []
    return [
        f"The rollback at {format_seconds(rollback.at)} kept the tasks' spec, with {rollback.event.image}: Swarm "
        f"stores only one previous spec, and the update at {format_seconds(update.at)} had overwritten it."
    ]
