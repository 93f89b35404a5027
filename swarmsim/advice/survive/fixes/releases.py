"""Proposes fixes for updates that get stuck, and for broken releases that are rolled back late or never.

A function that is named after a `Cause` yields the fixes for that cause, in the order in which they are tried.
"""

import re
from collections.abc import Iterator
from dataclasses import replace

from swarmsim.api.findings import Cause
from swarmsim.api.specs import FailureAction, RestartCondition, UpdateOrder
from swarmsim.machine import SECOND
from swarmsim.scenario.survival.failure_cases import LATE_CRASH_SECONDS
from .fix import Candidate, as_manual
from .fixer import ServiceFixer
from .restarts import restart_policy

_MIGRATION = re.compile(r"migrat|alembic|flyway|liquibase|db[ :](upgrade|push|prepare)", re.IGNORECASE)
_SURVIVES_OVERLAP = (
    "a short overlap is harmless: a rollback can start a replica while its old container is still stopping"
)
_DATA_WARNING = "a rollback does not undo changes to the data, and the old version may not start on them"
_WITH_ROLLBACK = Cause.SLOW_ROLLBACK, Cause.SHORT_MONITOR, Cause.ROLLBACK_FAILS
_READS_NEW_DATA = "the old version can read what the new one has written"
_KEEPS_RUNNING = (
    "it is not a one-off task, which needs failure_action: continue because Swarm takes its exit for a failed update"
)


def _may_convert_data(fixer: ServiceFixer) -> bool:
    """Return whether a new version can change stored data: it has some, or migrates a database when it starts."""
    container = fixer.current.container
    return fixer.role.keeps_data or bool(_MIGRATION.search(" ".join((*container.command, *container.args))))


def _conditions_for_rollback(fixer: ServiceFixer) -> list[str]:
    """Return what the user must confirm before Swarm may roll back more releases than it does now."""
    conditions = [_READS_NEW_DATA] if _may_convert_data(fixer) else []
    if not fixer.keeps_running or (fixer.may_be_one_off and not fixer.current.has_ports):
        conditions.append(_KEEPS_RUNNING)
    return conditions


def no_rollback(fixer: ServiceFixer) -> Iterator[Candidate]:
    if fixer.current.update.failure_action is not FailureAction.ROLLBACK:
        trade_off = _DATA_WARNING if _may_convert_data(fixer) else ""
        fix = fixer.set_key("deploy.update_config.failure_action", "rollback", trade_off, _WITH_ROLLBACK)
        if fixer.current.rollback.order is UpdateOrder.START_FIRST and not fixer.role.may_run_twice:
            fix = fix.together_with(fixer.set_key("deploy.rollback_config.order", "stop-first"))
        # A rollback starts while the update is already stopping the next slot's container, and does not wait for that.
        overlaps = fixer.current.replicas not in (0, 1) and not fixer.role.may_run_twice
        conditions = _conditions_for_rollback(fixer)
        conditions += [_SURVIVES_OVERLAP] if overlaps else []
        yield as_manual(fix, ", and that ".join(conditions)) if conditions else fix
    if fixer.current.update.max_failure_ratio:  # an override cannot set it to 0, because Docker's merge ignores a zero
        fix = as_manual(fixer.set_key("deploy.update_config.max_failure_ratio", 1e-6, introduces=_WITH_ROLLBACK))
        yield replace(fix, change="remove max_failure_ratio")
    yield from fixer.fallback_advice()


def short_monitor(fixer: ServiceFixer) -> Iterator[Candidate]:
    monitor = max(LATE_CRASH_SECONDS, max(fixer.behaviour.listen) // SECOND) + 30
    if (fixer.current.update.monitor or 0) < monitor * SECOND:
        trade_off = "an update is reported as complete only after `monitor` has passed"
        introduces = Cause.SLOW_ROLLBACK, Cause.NO_ROLLBACK, Cause.ROLLBACK_FAILS
        fix = fixer.set_key("deploy.update_config.monitor", f"{monitor}s", trade_off, introduces)
        # A longer period also rolls back a version that has already run long enough to convert the data, or to end.
        conditions = _conditions_for_rollback(fixer)
        yield as_manual(fix, ", and that ".join(conditions)) if conditions else fix
    yield from no_rollback(fixer)


def slow_rollback(fixer: ServiceFixer) -> Iterator[Candidate]:
    yield from fixer.use_start_first()
    yield from fixer.update_one_at_a_time()
    if (fixer.current.replicas or len(fixer.current.eligible)) > 1 and fixer.current.update.delay < 10 * SECOND:
        yield fixer.set_key("deploy.update_config.delay", "10s", "updates take longer")
    yield from fixer.add_replicas(2)
    if fixer.current.update.order is UpdateOrder.START_FIRST:
        if fixer.role.may_run_twice and fixer.current.rollback.order is UpdateOrder.STOP_FIRST:
            yield fixer.if_it_keeps_running(fixer.set_key("deploy.rollback_config.order", "start-first"))
        yield from fixer.add_healthcheck()
    yield fixer.advice("no setting avoids this outage; test images before you deploy them")


def update_stuck(fixer: ServiceFixer) -> Iterator[Candidate]:
    yield from fixer.use_stop_first()
    if fixer.current.replicas is not None:  # a global task must wait on its own node
        yield from fixer.add_node()
    yield from fixer.fallback_advice()


def rollback_fails(fixer: ServiceFixer) -> Iterator[Candidate]:
    if fixer.current.restart.max_attempts or fixer.current.restart.condition is RestartCondition.NONE:
        yield from restart_policy(fixer)
    if fixer.problem.subject == "paused" and fixer.current.rollback.failure_action is FailureAction.PAUSE:
        trade_off = "a rollback goes on although its tasks fail"
        yield fixer.set_key("deploy.rollback_config.failure_action", "continue", trade_off, (Cause.SLOW_ROLLBACK,))
    yield from fixer.fallback_advice()
