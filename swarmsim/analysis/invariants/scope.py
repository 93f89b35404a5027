"""Decides which invariants and time limits apply to a run, given what the user's components override.

Besides the rules in docs/components.md#how-a-component-is-judged:

- A placement need not avoid the nodes on which a service fails.
- In an undisturbed swarm, an orchestrator must not replace the same tasks again and again (`never-rests`), and must be
  done within 15 minutes (`late-recovery`). Without `checks: invariants`, the usual convergence bound applies instead.
- An orchestrator that relabels a node that a pending task needs must undo that within six minutes. One that pauses or
  drains a node must activate it within six minutes of that, of the node's return or of the last election
  (`node-left-unavailable`).
- An updater's extra wait ends when no slot is left, so that it cannot hide a failure.
- The invariants use the grace period that a dispatcher returns, up to six minutes.
- A run that ends without a replica or a node for a waived reason is unsatisfiable (`declared-by-component`).
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, NamedTuple

from swarmsim.api.values import Micros
from swarmsim.components.invariant import Invariant
from swarmsim.components.loader import name_of
from swarmsim.scenario.loader import Scenario
from swarmsim.swarm.manager.dispatcher import Dispatcher
from swarmsim.swarm.manager.orchestrator import ORCHESTRATORS
from swarmsim.swarm.manager.orchestrator.custom import Orchestrator
from swarmsim.swarm.manager.orchestrator.restart import RestartSupervisor
from swarmsim.swarm.manager.orchestrator.task_reaper import TaskReaper
from swarmsim.swarm.manager.orchestrator.update import Updater
from swarmsim.swarm.manager.scheduler import Scheduler
from swarmsim.swarm.manager.scheduler.placement import Placement
from swarmsim.swarm.manager.scheduler.spread import Spread
from swarmsim.swarm.raft.raft import RawNode
from swarmsim.swarm.store import MemoryStore
from ..checks import CHECKS
from ..checks.limits import TimeLimits

_STOP_REASON_KINDS = (
    "stopped-without-reason, evicted-without-reason, wrong-task-scaled-down, created-for-unavailable-node"
)
_DELIVERY_KINDS = "agent-too-slow, session-lost, heartbeat-period-ignored"
#: These violations fail a standard check, so a waiver must not hide them from the outcome.
_ALWAYS_CHECKED = frozenset(check.name.replace(" ", "-") for check in CHECKS)


class Scope(NamedTuple):
    """The assumptions about the swarm's behavior that still hold with the user's components loaded."""

    default_spread: bool  # tasks are spread as SwarmKit spreads them
    default_ranking: bool  # SwarmKit ranks the nodes, so it avoids those on which a service fails
    may_move_tasks: bool  # a user's orchestrator may move running tasks
    default_restarts: bool  # SwarmKit decides whether a task is restarted
    waived: frozenset[str]  # kinds of violation that a component declares to be intended
    limits: TimeLimits
    disabled: tuple[str, ...]  # descriptions of the disabled invariants, for reports
    must_place: bool  # a task must get a node that has room for it
    must_start: bool  # a task that has a node must be started
    writers: frozenset[str]  # the machines that a component adds or replaces
    default_pace: bool  # SwarmKit decides when tasks are released and slots are updated
    default_delivery: bool  # SwarmKit carries assignments and reports between the store and the agents
    default_history: bool  # SwarmKit decides which old tasks are deleted

    @classmethod
    def of(cls, scenario: Scenario) -> Scope:
        components = swarm_components(scenario)
        spreading = [kind for kind in components if issubclass(kind, Placement | Spread | Scheduler)]
        ranking = [kind for kind in components if issubclass(kind, Placement)]
        moving = [kind for kind in components if issubclass(kind, Orchestrator)]
        refusing = _overriding(components, RestartSupervisor, "refusal")
        pacing = [kind for kind in components if not issubclass(kind, Placement | Spread | Dispatcher | RawNode)]
        delivering = [kind for kind in components if issubclass(kind, Dispatcher)]
        reaping = [kind for kind in components if issubclass(kind, TaskReaper)]
        claimed = ((kind, name) for kind in components for name in getattr(kind, "waives", ()))
        waived = [(kind, name) for kind, name in claimed if name not in _ALWAYS_CHECKED]
        disabled = (
            *(f"placed-on-crowded-node, wrong-node-count ({name_of(kind)} chooses nodes)" for kind in spreading),
            *(f"placed-on-failing-node ({name_of(kind)} chooses nodes)" for kind in ranking),
            *(f"task-not-scheduled, wrong-node-record ({name_of(kind)} chooses nodes)" for kind in spreading),
            *(f"{_STOP_REASON_KINDS} ({name_of(kind)} may move tasks)" for kind in moving),
            *(f"healthy-task-replaced ({name_of(kind)} may move tasks)" for kind in moving),
            *(f"restart-against-policy ({name_of(kind)} decides on restarts)" for kind in refusing),
            *(f"started-too-late, update-too-slow ({name_of(kind)} may set the pace)" for kind in pacing),
            *(f"{_DELIVERY_KINDS} ({name_of(kind)} serves the agents)" for kind in delivering),
            *(f"history-too-short ({name_of(kind)} deletes tasks)" for kind in reaping),
            *(f"{name} ({name_of(kind)} waives it)" for kind, name in waived),
        )
        waived_names = frozenset(name for _, name in waived)
        leaving_empty = [kind for kind in components if getattr(kind, "leaves_slots_empty", False)]
        disabled += tuple(f"capacity-unused ({name_of(kind)} leaves slots empty)" for kind in leaving_empty)
        may_wait = "task-not-running" in waived_names
        # If only restart supervisors leave slots empty, tasks must still be placed. If only placements do, placed tasks
        # must still start.
        must_place = not may_wait and all(issubclass(kind, RestartSupervisor) for kind in leaving_empty)
        must_start = not may_wait and all(issubclass(kind, Placement) for kind in leaving_empty)
        return cls(
            default_spread=not spreading,
            default_ranking=not ranking,
            may_move_tasks=bool(moving),
            default_restarts=not refusing,
            waived=waived_names,
            limits=limits_of(scenario),
            disabled=disabled,
            must_place=must_place,
            must_start=must_start,
            writers=frozenset(filter(None, map(machine_of, components))),
            default_pace=not pacing,
            default_delivery=not delivering,
            default_history=not reaping,
        )


def swarm_components(scenario: Scenario) -> list[type]:
    """Return the user's components that change the swarm's behavior, as opposed to those that only check it."""
    return [kind for kind in scenario.components if not issubclass(kind, Invariant)]


def machine_of(kind: type) -> str:
    """Return the name of the machine that a component adds or replaces, or "" if it is only a part of one."""
    if issubclass(kind, Orchestrator):
        return kind.__name__
    machines: dict[str, Any] = {**ORCHESTRATORS, "scheduler": Scheduler, "dispatcher": Dispatcher}
    return next((name for name, base in machines.items() if issubclass(kind, base)), "")


def limits_of(scenario: Scenario) -> TimeLimits:
    components = swarm_components(scenario)
    dispatchers = _overriding(components, Dispatcher, "grace") + _overriding(components, Dispatcher, "unknown_period")
    return TimeLimits(
        grace=_grace_function(dispatchers) if dispatchers else None,
        own_restart_delay=bool(_overriding(components, RestartSupervisor, "delay_of")),
        may_never_rest=any("never-rests" in getattr(kind, "waives", ()) for kind in components),
        own_update_delay=bool(_overriding(components, Updater, "delay_after")),
    )


def _overriding(components: list[type], base: type, method: str) -> list[type]:
    subclasses = (kind for kind in components if issubclass(kind, base))
    return [kind for kind in subclasses if getattr(kind, method) is not getattr(base, method)]


def _grace_function(dispatchers: list[type]) -> Callable[[Micros], tuple[Micros, Micros]]:
    """Return a function that queries a spare dispatcher for its timeouts, so that the queries cannot affect the run."""
    combined = type("Spare", tuple(dict.fromkeys(dispatchers)), {})  # a subclass of all the user's dispatchers
    spare: Dispatcher = combined("", MemoryStore(), tuple)

    def grace(period: Micros) -> tuple[Micros, Micros]:
        try:
            return spare.grace(period), spare.grace(spare.unknown_period(period))
        except Exception:  # it needs a real swarm; the timeouts that it uses during the run still count
            return 0, 0

    return grace
