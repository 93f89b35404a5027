"""Maps each cause of an outage to its fixes, and adapts them to the stack file."""

from collections.abc import Callable, Iterator
from dataclasses import replace

from swarmsim.advice.findings.excerpts import as_mapping
from swarmsim.api.findings import Cause
from swarmsim.scenario.compose import origin
from swarmsim.scenario.loader import Scenario
from swarmsim.scenario.workload.roles import roles
from ..trial import ServiceProblem
from . import data, releases, replicas, restarts, subnets
from .fix import Candidate, as_manual
from .fixer import ServiceFixer
from .managers import more_managers, spread_managers
from .room import with_room_needed

_SERVICE_FIXES: dict[Cause, Callable[[ServiceFixer], Iterator[Candidate]]] = {
    Cause.NO_ADDRESS: subnets.no_address,
    Cause.START_PERIOD: restarts.start_period,
    Cause.PEERS: restarts.peers,
    Cause.CLEAN_EXIT: restarts.clean_exit,
    Cause.JOB_REPEATS: ServiceFixer.own_advice,
    Cause.PORT_MOVES: replicas.port_moves,
    Cause.SHARED_STORAGE: replicas.shared_storage,
    Cause.NO_START: restarts.no_start,
    Cause.NO_ROUTE: ServiceFixer.own_advice,
    Cause.NO_RECOVERY: ServiceFixer.fallback_advice,
    Cause.CLUSTER_DOWN: replicas.cluster_down,
    Cause.PINNED: replicas.pinned,
    Cause.ONE_NODE: replicas.one_node,
    Cause.NO_ROOM: ServiceFixer.add_node,
    Cause.RESTART_POLICY: restarts.restart_policy,
    Cause.RESTART_DELAY: restarts.restart_delay,
    Cause.CRASH_LOOP: ServiceFixer.fallback_advice,
    Cause.NO_HEALTHCHECK: ServiceFixer.add_healthcheck,
    Cause.DEPENDENCY: replicas.dependency,
    Cause.ONE_REPLICA: replicas.one_replica,
    Cause.ONE_WRITER: replicas.one_writer,
    Cause.NOT_SPREAD: replicas.not_spread,
    Cause.STOP_FIRST: replicas.stop_first,
    Cause.SLOW_RECOVERY: restarts.slow_recovery,
    Cause.KILLED: restarts.killed,
    Cause.PROTECTION_LOST: ServiceFixer.undo_change,
    Cause.ENTRY_POINT_LOST: ServiceFixer.undo_change,
    Cause.LONGER_OUTAGE: ServiceFixer.undo_change,
    Cause.ASSUMED_TIMES: ServiceFixer.own_advice,
    Cause.DATA_MOVED: data.data_moved,
    Cause.EMPTY_VOLUME: data.empty_volume,
    Cause.ALREADY_BROKEN: ServiceFixer.own_advice,
    Cause.SPLIT_DATA: ServiceFixer.own_advice,
    Cause.TWO_WRITERS: data.two_writers,
    Cause.TWO_INSTANCES: data.two_instances,
    Cause.STALE_WRITER: data.stale_writer,
    Cause.NO_ROLLBACK: releases.no_rollback,
    Cause.SHORT_MONITOR: releases.short_monitor,
    Cause.UPDATE_STUCK: releases.update_stuck,
    Cause.ROLLED_BACK: ServiceFixer.own_advice,
    Cause.ROLLBACK_FAILS: releases.rollback_fails,
    Cause.SLOW_ROLLBACK: releases.slow_rollback,
}


def proposals(problem: ServiceProblem, original: Scenario, current: Scenario) -> Iterator[Candidate]:
    """Yield the fixes for a problem of `current`, which is the `original` stack plus the fixes applied so far."""
    if problem.cause in (Cause.QUORUM_LOST, Cause.NO_MANAGER):
        fixes = iter([more_managers(current, current.managers[-1])])
    elif problem.cause is Cause.QUORUM_IN_ZONE:
        fixes = iter([spread_managers(current, problem.subject)])
    elif not problem.service:  # it has left the file
        fixes = iter(())
    else:
        fixer = ServiceFixer(problem, original, current)
        fixes = (with_room_needed(fix, fixer) for fix in _SERVICE_FIXES[problem.cause](fixer))
    for fix in fixes:
        stack = original.stack.part_defining(problem.service)
        min_version = origin.required_version(stack, as_mapping(fix.settings)) if fix.is_written or fix.confirm else ""
        if min_version:
            fix = as_manual(replace(fix, change=f'{fix.change}, which needs version: "{min_version}"'))
        if fix.restarts and len(roles(original)[problem.service].group) > 1:  # the other members get the same fix
            fix = as_manual(fix) if fix.is_written else fix
            fix = replace(fix, confirm="; ".join(filter(None, ("you change one member per deploy", fix.confirm))))
        if stack.name != original.stack.name:
            fix = _in_another_stack(fix, stack.name)
        yield replace(fix, cause=problem.cause, service=problem.service)


def _in_another_stack(fix: Candidate, stack: str) -> Candidate:
    """Adapt a fix for a secondary stack, which the override does not cover. Only service keys can be tested there."""
    experiment = as_manual(fix).experiment if fix.is_written else fix.experiment
    if experiment is None or any(path[0] != "services" for path, _ in experiment.settings):
        return replace(fix, settings=(), experiment=None)
    other_settings = tuple((stack, setting) for setting in experiment.settings)
    return replace(fix, experiment=replace(experiment, settings=(), other_settings=other_settings))
