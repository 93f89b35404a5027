"""Finds the damage that a script has done itself, which no fault excuses (docs/scripts.md#the-verdict)."""

from collections.abc import Iterator

from swarmsim.analysis.checks import ScenarioBinding
from swarmsim.analysis.checks.consent import accepts_stop
from swarmsim.analysis.checks.violation import Violation, violation
from swarmsim.analysis.history import History
from swarmsim.api.states import Availability
from swarmsim.trace.events import NodeChanged, ServiceChanged, StepSent
from .records import FinishedCommand
from .swarm_state import Fact, State

DAMAGE_VIOLATION = "own-damage"


def own_damage(done: FinishedCommand, goal: State | None) -> Iterator[Violation]:
    """Yield what a script that reported failure has stopped, unless its goal or `expect` has that too."""
    if not done.exit_code or done.is_swarm_dissolved:
        return
    simulation, wanted = done.server.simulation, goal or State(done.state.initial, done.state.initial)
    for kind, name in _stopped_by_command(done):
        if kind == "node":
            is_damage = done.was_answered and Fact(kind, name, "Availability", "drain") not in wanted.final
            is_damage &= name not in done.down_at_start
            what = f"left {name} drained"
        else:
            should_run = Fact(kind, name) in wanted.final and not wanted.is_at_zero(name)
            has_run = name in done.initially_running and not done.deployments.latest[name].ends_alone
            is_damage = has_run and should_run and not is_failed_canary(done, name)
            what = f"left {name} at 0 replicas" if done.state.is_at_zero(name) else f"removed {name}"
        if is_damage:
            expectations = ScenarioBinding(simulation.scenario, History(simulation.trace)).expectations()
            if not accepts_stop(expectations, kind, name):
                text = "exited with code {code}, and {what}. If that is intended, state it with `expect`"
                service = name if kind == "service" else ""
                yield violation(DAMAGE_VIOLATION, text, service=service, variant=kind, code=done.exit_code, what=what)


def is_failed_canary(done: FinishedCommand, name: str) -> bool:
    """Return whether the service's rollout failed, and another service still runs its earlier image."""
    written = [write.name for write in done.log.writes if write.kind == "service"]
    # After a fault, the script may see an error although the rollout never began, or went well.
    was_interrupted = done.had_faults and len(written) > 1 and set(written) == {name}
    failed = {problem.service for problem in done.deployments.failures(done.ended_at, True, True)}
    image = next(fact.value for fact in done.state.initial if fact[:3] == ("service", name, "Image"))
    others = {container.service for container in done.server.simulation.cluster.containers()} - {name}
    has_twin = any(Fact("service", other, "Image", image) in done.state.final for other in others)
    return has_twin and (was_interrupted or name in failed)


def _stopped_by_command(done: FinishedCommand) -> list[tuple[str, str]]:
    """Return the kind and name of each object that has been removed, at 0 or drained since a request of the command."""
    trace, entries = done.server.simulation.trace, done.server.simulation.timeline.states
    sent = (r for r in trace.of(StepSent) if r.at >= done.started_at and r.event.entry in entries)
    requests = {r.seq for r in sent if entries[r.event.entry].entry.verb == "api"}
    causes: dict[tuple[str, str], int] = {}
    for recorded in trace.of(ServiceChanged, NodeChanged):
        event = recorded.event
        if isinstance(event, ServiceChanged):
            key = "service", event.service
            is_stopped = event.action == "REMOVE" or (event.mode, event.replicas) == ("replicated", 0)
        else:
            key, is_stopped = (
                ("node", event.node),
                event.action != "REMOVE" and event.availability is Availability.DRAIN,
            )
        if is_stopped:
            causes.setdefault(key, recorded.cause)
        else:
            causes.pop(key, None)
    return [key for key, cause in causes.items() if cause in requests]
