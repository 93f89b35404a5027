"""Builds step and fault events for handwritten traces, taking each verb's properties from its class."""

from __future__ import annotations

from swarmsim.scenario import faults, steps
from swarmsim.trace.events import FaultEnded, FaultStarted, StepSent


def step_sent(entry: str, verb: str, target: str, detail: str = "", via: str = "m1") -> StepSent:
    step = steps.BY_VERB.get(verb, steps.Step)
    selector_fields = getattr(step, "selector_fields", {})
    nodes = tuple(target.split(", ")) if selector_fields.get(verb) in ("nodes", "host") else ()
    return StepSent(entry, verb, target, detail, via, nodes, step.stops_containers, step.starts_updates)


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
    return event._replace(direction="both", share_ppm=1_000_000) if kind == "partition" and not detail else event


def fault_ended(entry: str, kind: str, nodes: tuple[str, ...]) -> FaultEnded:
    return FaultEnded(entry, kind, nodes, faults.BY_VERB[kind].model_construct().crash_kind)
