"""Defines the mutants of `swarmsim test --mutate` (docs/ci.md#find-expectations-that-cannot-fail).

A mutant is a deliberately broken swarm that responds differently to a scenario's timeline. No mutant adds a fault,
because enough faults make every expectation fail, and that would reveal nothing about the scenario.

The mutants break restarts, starts, stops, updates, placement, failure detection or elections, or disable one rule.
Others make the scenario's faults or commands ineffective, or drop its components and disabled rules.
"""

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial
from typing import Any

from swarmsim.components import ApiError, Dispatcher, NodeInfo, Outbox, Placement, RawNode, Task
from swarmsim.scenario.faults.base import Fault
from swarmsim.scenario.faults.eavesdrop import Eavesdrop
from swarmsim.scenario.loader import Scenario
from swarmsim.scenario.steps.base import Step

#: Returns the broken scenario, or None if the scenario has nothing that this mutant changes.
Mutant = Callable[[Scenario], Scenario | None]


class PlacesNothing(Placement):
    def choose(self, task: Task, nodes: Sequence[NodeInfo]) -> NodeInfo | None:
        return None


class PilesUp(Placement):
    def choose(self, task: Task, nodes: Sequence[NodeInfo]) -> NodeInfo | None:
        return nodes[0]


class RefusesAgents(Dispatcher):
    def _on_session_request(self, call: Any, request: Any, out: Outbox) -> None:
        raise ApiError("Unavailable", "no sessions are accepted")


class IgnoresHeartbeats(RefusesAgents):
    """A dispatcher whose sessions expire before their next heartbeat, and which accepts no new ones."""

    def grace(self, period: int) -> int:
        return period // 2


class NeverCampaigns(RawNode):
    def hup(self, transfer: bool) -> None:
        """Start no election except the one before `0s`."""
        if self.current_term <= 1:
            super().hup(transfer)


class TimesOutLate(RawNode):
    def election_ticks(self) -> tuple[int, int]:
        low, high = super().election_ticks()
        return 100 * low, 100 * high


class TimesOutEarly(RawNode):
    """A Raft server whose election timeout is about as short as the heartbeat interval."""

    def election_ticks(self) -> tuple[int, int]:
        return 1, self.config.heartbeat_tick + 1

    def in_lease(self) -> bool:
        return False


class StepsDownEarly(RawNode):
    """A leader that checks its quorum four times as often as it should."""

    def _tick_leader(self) -> None:
        self.election_elapsed += 3
        super()._tick_leader()


def _override_services(changes: Mapping[str, Any], scenario: Scenario) -> Scenario | None:
    """Apply `changes` to all services that a scenario can override: its own, and those of its first stack."""
    inline = scenario.data.get("services") or {}
    short_names = {name: scenario.stack.short_name(name) for name in scenario.services}
    # Only the services of the first stack have a short name.
    names = [short for name, short in short_names.items() if short != name or name in inline]
    return scenario.but(services=dict.fromkeys(names, changes)) if names else None


def _no_filters(scenario: Scenario) -> Scenario | None:
    """Remove the ports, placement rules and resources from the scenario's own services that have `deploy`."""
    inline = scenario.data.get("services") or {}
    cleared = {"ports": None, "deploy": {"placement": None, "resources": None}}
    changes = {name: cleared for name, keys in inline.items() if "deploy" in keys}
    return scenario.but(services=changes) if changes else None


def _with_heartbeat(period: str, scenario: Scenario) -> Scenario | None:
    if scenario.cluster.only:
        return None
    swarm = scenario.data["cluster"].get("swarm")
    ready = {"ready": False} if swarm == "none" else {}
    return scenario.but(cluster={"swarm": {**ready, "dispatcher_heartbeat": period}})


def _with_component(kind: type, scenario: Scenario) -> Scenario | None:
    if scenario.cluster.only and not issubclass(kind, RawNode):
        return None
    if issubclass(kind, Placement) and not scenario.services:
        return None
    return scenario.copy_with(components=(kind,))  # `expect` may name a service of the original components


def _without(rule: str, scenario: Scenario) -> Scenario | None:
    is_useless = rule in scenario.without or not scenario.services
    return None if is_useless else scenario.but(without=[*scenario.without, rule])


def _unmodified(scenario: Scenario) -> Scenario | None:
    return scenario.copy_with(without=(), components=()) if scenario.without or scenario.components else None


def _with_entries(applies: Callable[[Any], bool], change: Callable[[Any], Any], scenario: Scenario) -> Scenario | None:
    """Apply `change` to the timeline entries that match `applies`.

    Each entry still starts, picks its targets and ends, so that anchors and `.target` keep working.
    """
    if not any(applies(entry.action) for entry in scenario.timeline):
        return None
    timeline = [replace(e, action=change(e.action)) if applies(e.action) else e for e in scenario.timeline]
    return scenario.copy_with(timeline=timeline)


def _is_fault(action: Any) -> bool:
    return isinstance(action, Fault)


def _is_command(action: Any) -> bool:
    """Return whether this is a step to disable. `create` and `request` stay, or expectations would fail trivially."""
    return isinstance(action, Step) and action.verb not in ("create", "request")


def _ignored(step: Step) -> Step:
    """Return a copy of the step that does nothing."""

    class Ignored(type(step)):  # type: ignore[misc]
        execute = Step.execute

        def send(self, cluster: Any, context: Any) -> Iterator[Any]:
            yield from ()

    ignored: Step = Ignored.model_construct(**dict(step))
    return ignored


def _harmless(fault: Fault) -> Fault:
    """Return a copy of the fault that only eavesdrops on its targets."""

    class Harmless(type(fault)):  # type: ignore[misc]
        verb = Eavesdrop.verb
        disturbs = Eavesdrop.disturbs
        pull_delay = Eavesdrop.pull_delay
        crash_kind = property(lambda self: "")
        begin = Eavesdrop.begin
        undo = Eavesdrop.undo
        why_no_effect = Eavesdrop.why_no_effect

    harmless: Fault = Harmless.model_construct(**dict(fault))
    return harmless


def _never_rejoining(scenario: Scenario) -> Scenario | None:
    """Let faults outlast their ends. Nothing else breaks the recovery that events and the views of nodes show."""
    expect = [e for e in scenario.expect if e.is_about_raft or e.property == "gossip" or e.subject == "event"]
    return _with_entries(_is_fault, _lasting, scenario.copy_with(expect=expect)) if expect else None


def _lasting(fault: Fault) -> Fault:
    class Lasting(type(fault)):  # type: ignore[misc]
        def undo(self, *arguments: Any) -> None:
            """Leave the fault in place."""

    lasting: Fault = Lasting.model_construct(**dict(fault))
    return lasting


def _for_counted_events(changes: Mapping[str, Any], scenario: Scenario) -> Scenario | None:
    """Change the services in a way that is only meant to break an upper limit on their events."""
    expect = [e for e in scenario.expect if e.subject == "event"]
    broken = _override_services(changes, scenario) if expect else None
    return broken and broken.copy_with(expect=[e for e in broken.expect if e.subject == "event"])


def _deploy_mutant(key: str, **settings: Any) -> Mutant:
    return partial(_override_services, {"deploy": {key: settings}})


#: Mutants are tried in this order. Cheap ones that break the most expectations come first.
MUTANTS: dict[str, Mutant] = {
    "unmodified SwarmKit": _unmodified,
    "no restarts": _deploy_mutant("restart_policy", condition="none"),
    "slow starts": partial(_override_services, {"x-sim": {"start": "100s"}}),
    "slow stops": partial(_override_services, {"x-sim": {"stop": "100s"}, "stop_grace_period": "100s"}),
    "faults have no effect": partial(_with_entries, _is_fault, _harmless),
    "nodes never rejoin": _never_rejoining,
    "slow elections": partial(_with_component, TimesOutLate),
    "no elections": partial(_with_component, NeverCampaigns),
    "no placement": partial(_with_component, PlacesNothing),
    "all tasks on one node": partial(_with_component, PilesUp),
    "no placement rules": _no_filters,
    "stuck update": _deploy_mutant("update_config", parallelism=1, delay="1h", monitor="1h"),
    "update of all tasks at once": _deploy_mutant("update_config", parallelism=0, order="stop-first"),
    "failed update continues": _deploy_mutant("update_config", failure_action="continue"),
    "slow failure detection": partial(_with_heartbeat, "10m"),
    "agents cannot connect": partial(_with_component, RefusesAgents),
    "heartbeats are ignored": partial(_with_component, IgnoresHeartbeats),
    "needless elections": partial(_with_component, TimesOutEarly),
    "leaders step down early": partial(_with_component, StepsDownEarly),
    **{
        f"without {rule}": partial(_without, rule)
        for rule in ("restart-delay", "stop-before-start", "max-attempts", "dirty-slots", "history-limit")
    },
    "containers ignore SIGTERM": partial(_for_counted_events, {"x-sim": {"stop": "24h"}}),
    "containers keep exiting": partial(_for_counted_events, {"x-sim": {"run": "5s", "exit": 1}}),
    "commands have no effect": partial(_with_entries, _is_command, _ignored),
}
