"""Builds step and fault events for handwritten traces, taking each verb's properties from its class."""

from swarmsim.scenario import faults, steps
from swarmsim.trace.earlier_fields import EARLIER_FIELDS
from swarmsim.trace.events import FaultEnded, FaultStarted, StepSent


def completed[Event: (StepSent, FaultStarted, FaultEnded)](event: Event, *fields: str) -> Event:
    """Derive these fields from the event's verb and text."""
    for field in fields:
        event = event._replace(**{field: EARLIER_FIELDS[type(event)][field](event)})
    return event


def step_sent(entry: str, verb: str, target: str, detail: str = "", via: str = "m1") -> StepSent:
    step = steps.BY_VERB.get(verb, steps.Step)
    selector_fields = getattr(step, "selector_fields", {})
    nodes = tuple(target.split(", ")) if selector_fields.get(verb) in ("nodes", "host") else ()
    event = StepSent(entry, verb, target, detail, via, nodes, step.stops_containers, step.starts_updates)
    return completed(event, "declared")


def fault_started(
    entry: str,
    kind: str,
    targets: tuple[str, ...],
    peers: tuple[str, ...] = (),
    duration: int | None = None,
    detail: str = "",
) -> FaultStarted:
    """Build the event. `targets` are node names, or task names if the fault applies to containers."""
    fault = faults.BY_VERB[kind]
    tasks = targets if fault.selector_fields[kind] == "tasks" else ()
    is_instantaneous = "for_" not in fault.model_fields
    properties = detail, is_instantaneous, tasks, fault.stops_containers, fault.model_construct().crash_kind
    event = FaultStarted(entry, kind, () if tasks else targets, peers, duration, *properties)
    return completed(event, *EARLIER_FIELDS[FaultStarted])


def fault_ended(entry: str, kind: str, nodes: tuple[str, ...]) -> FaultEnded:
    fault = faults.BY_VERB[kind]
    return FaultEnded(entry, kind, nodes, fault.model_construct().crash_kind, declared_effect=fault.effect.value)
