"""Events of entries for traces made by hand, with the facts that each verb's class states about itself."""

from __future__ import annotations

from swarmsim.scenario import faults, steps
from swarmsim.trace.events import FaultEnded, FaultStarted, StepSent


def step_sent(entry: str, verb: str, target: str, detail: str = "", via: str = "m1") -> StepSent:
    step = steps.BY_VERB.get(verb, steps.Step)
    aims = getattr(step, "selector_fields", {})
    nodes = tuple(target.split(", ")) if aims.get(verb) in ("nodes", "host") else ()
    return StepSent(entry, verb, target, detail, via, nodes, step.stops_containers, step.starts_updates)


def fault_started(
    entry: str,
    kind: str,
    hit: tuple[str, ...],
    peers: tuple[str, ...] = (),
    duration: int | None = None,
    detail: str = "",
) -> FaultStarted:
    """`hit`: nodes, or the tasks of a fault that hits containers."""
    fault = faults.BY_VERB[kind]
    tasks = hit if fault.selector_fields[kind] == "tasks" else ()
    at_once = "for_" not in fault.model_fields
    about = detail, at_once, tasks, fault.stops_containers, fault.model_construct().crash_kind
    return FaultStarted(entry, kind, () if tasks else hit, peers, duration, *about)


def fault_ended(entry: str, kind: str, nodes: tuple[str, ...]) -> FaultEnded:
    return FaultEnded(entry, kind, nodes, faults.BY_VERB[kind].model_construct().crash_kind)
