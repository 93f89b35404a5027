"""Decides which invariants apply to a run with the user's components.

Each write is judged by its writer. An orchestrator's own writes are exempt from the rules that describe only SwarmKit's
choices, such as which task may be stopped. SwarmKit's writes stay fully checked, with the component's as given facts.
An invariant is left out only if a component makes every decision that it describes.

Besides the rules in docs/components.md#how-a-component-is-judged:

- Without `checks: invariants`, the usual convergence bound applies to an orchestrator's moves.
- An orchestrator that relabels a node that a pending task needs must undo that within six minutes. For a node that it
  pauses or drains, the six minutes start again when the node returns, and at an election.
- An updater's extra wait ends when no slot is left, so that it cannot hide a failure.
- A run that ends without a replica or a node for a waived reason is unsatisfiable (`declared-by-component`).
"""

from collections.abc import Iterator
from typing import Any, NamedTuple

from swarmsim.components.invariant import Invariant
from swarmsim.components.loader import base_of, name_of, user_attributes
from swarmsim.scenario.loader import Scenario
from swarmsim.swarm.manager.dispatcher import Dispatcher
from swarmsim.swarm.manager.orchestrator import ORCHESTRATORS
from swarmsim.swarm.manager.orchestrator.custom import Orchestrator
from swarmsim.swarm.manager.orchestrator.replicated import ReplicatedOrchestrator
from swarmsim.swarm.manager.orchestrator.restart import RestartSupervisor
from swarmsim.swarm.manager.orchestrator.task_reaper import TaskReaper
from swarmsim.swarm.manager.orchestrator.update import Updater
from swarmsim.swarm.manager.scheduler import Scheduler
from swarmsim.swarm.manager.scheduler.placement import Placement
from swarmsim.swarm.manager.scheduler.spread import Spread
from ..checks import CHECKS


class Takeover(NamedTuple):
    """The invariants that a subclass of `base` takes over, if it overrides any method other than the `hooks`."""

    base: type
    kinds: tuple[str, ...]
    reason: str
    hooks: tuple[str, ...] = ()  # these do not affect the invariants, or their decisions are traced


_SPREADING = ("placed-on-crowded-node", "wrong-node-count")
_RESTART_HOOKS = ("delay_of", "refusal", "record", "forget_service", "updatable", "successor")
_DELIVERY = ("agent-too-slow", "session-lost")
_TAKEOVERS = (
    Takeover(Placement, (*_SPREADING, "placed-on-failing-node"), "chooses nodes"),
    Takeover(Spread, _SPREADING, "chooses nodes"),
    Takeover(Scheduler, (*_SPREADING, "task-not-scheduled", "wrong-node-record"), "chooses nodes"),
    Takeover(RestartSupervisor, ("started-too-late",), "may set the pace", _RESTART_HOOKS),
    Takeover(Updater, ("update-too-slow",), "may set the pace", ("order", "delay_after")),
    Takeover(ReplicatedOrchestrator, ("started-too-late", "update-too-slow"), "may set the pace"),
    Takeover(Dispatcher, ("heartbeat-period-ignored",), "serves the agents"),
    Takeover(Dispatcher, _DELIVERY, "serves the agents", ("grace", "unknown_period")),
    Takeover(TaskReaper, ("history-too-short",), "deletes tasks"),
)
#: These violations fail a standard check, so a waiver must not hide them from the outcome.
_ALWAYS_CHECKED = frozenset(check.name.replace(" ", "-") for check in CHECKS)


class Scope(NamedTuple):
    """What the user's components change about the invariants of a run."""

    writers: frozenset[str]  # the machines that the components add or replace
    waived: frozenset[str]  # kinds of violation that a component declares to be intended
    unchecked: frozenset[str]  # the kinds, or single signatures, that the monitors do not report
    disabled: tuple[str, ...]  # descriptions of all these, for reports

    @classmethod
    def of(cls, scenario: Scenario) -> Scope:
        components = swarm_components(scenario)
        exemptions = [(kind, *exemption) for kind in components for exemption in _exemptions(kind)]
        return cls(
            writers=frozenset(filter(None, map(machine_of, components))),
            waived=frozenset(name for kind in components for name in _waivers(kind)),
            unchecked=frozenset(name for _, names, _ in exemptions for name in names),
            disabled=tuple(f"{', '.join(names)} ({name_of(kind)} {why})" for kind, names, why in exemptions),
        )

    def checks(self, *names: str) -> bool:
        return self.unchecked.isdisjoint(names)


def _exemptions(kind: type) -> Iterator[tuple[tuple[str, ...], str]]:
    """Yield the groups of invariants that are not checked with this component, each with the reason."""
    for takeover in _TAKEOVERS:
        if _overridden(kind, takeover.base).difference(takeover.hooks):
            yield takeover.kinds, takeover.reason
    if "refusal" in _overridden(kind, RestartSupervisor):
        yield ("too-many-restarts",), "decides when to restart"
    for name in _waivers(kind):
        yield (name,), "waives it"
    if "task-not-running" in _waivers(kind):
        yield ("capacity-unused",), "waives task-not-running"
    elif getattr(kind, "leaves_slots_empty", False):
        # With a restart supervisor, tasks must still be placed. With a placement, placed tasks must still start.
        variants = {RestartSupervisor: "/delayed", Placement: "/pending"}
        yield ("capacity-unused" + variants.get(base_of(kind), ""),), "leaves slots empty"


def _waivers(kind: type) -> list[str]:
    return [name for name in getattr(kind, "waives", ()) if name not in _ALWAYS_CHECKED]


def _overridden(kind: type, base: type) -> set[str]:
    """Return what the class overrides of `base`, if it is a subclass. `__init__` only adds state."""
    names = user_attributes(kind, base) if issubclass(kind, base) else ()
    return {name for name in names if hasattr(base, name) and name != "__init__"}


def swarm_components(scenario: Scenario) -> list[type]:
    """Return the user's components that change the swarm's behavior, as opposed to those that only check it."""
    return [kind for kind in scenario.components if not issubclass(kind, Invariant)]


def machine_of(kind: type) -> str:
    """Return the name of the machine that a component adds or replaces, or "" if it is only a part of one."""
    if issubclass(kind, Orchestrator):
        return kind.__name__
    machines: dict[str, Any] = {**ORCHESTRATORS, "scheduler": Scheduler, "dispatcher": Dispatcher}
    return next((name for name, base in machines.items() if issubclass(kind, base)), "")
