"""Warns about nodes on which the memory limits of the running containers add up to more than the node has.

The scheduler counts only reservations, so the placement is correct, but the containers may grow until the node is full.
"""

from collections import Counter
from collections.abc import Iterator
from typing import Any

from swarmsim.api.specs import ServiceSpec
from swarmsim.api.values import format_size
from swarmsim.errors import ScenarioError
from swarmsim.scenario.steps.update import Update
from swarmsim.text import format_seconds, join_and
from swarmsim.trace.events import ContainerExited, ContainerStarted, StepSent
from swarmsim.trace.recorder import Trace


def overcommitted(scenario: Any, trace: Trace) -> list[str]:
    """Return one warning about the most overcommitted node, or none if the limits always fit."""
    memory = {host.name: host.memory for host in scenario.hosts}
    limits = {name: _limit(spec) for name, spec in scenario.services.items()}
    entries = {entry.label: entry for entry in scenario.timeline}
    running: dict[str, int] = {}  # task -> its limit
    sums: Counter[str] = Counter()
    peaks: dict[str, int] = {}  # overcommitted node -> its highest sum
    peak_times: dict[str, int] = {}
    for recorded in trace.of(StepSent, ContainerStarted, ContainerExited):
        event = recorded.event
        if type(event) is StepSent:
            specs = _specs_sent(scenario, entries.get(event.entry), event.target)
            limits |= {spec.name: _limit(spec) for spec in specs}
        elif type(event) is ContainerExited:
            sums[event.node] -= running.pop(event.task, 0)
        elif event.node in memory:
            running[event.task] = limits.get(event.service, 0)
            sums[event.node] += running[event.task]
            if sums[event.node] > peaks.get(event.node, memory[event.node]):
                peaks[event.node] = sums[event.node]
                peak_times[event.node] = recorded.at
    if not peaks:
        return []
    node = max(peaks, key=lambda name: peaks[name] / memory[name])
    total = peaks.pop(node)
    others = f" (likewise {join_and(list(peaks))})" if peaks else ""
    return [
        f"at {format_seconds(peak_times[node])} the memory limits on {node} add up to {format_size(total)}, and it has "
        f"{format_size(memory[node])}{others}; the scheduler counts only reservations, so set those too"
    ]


def _specs_sent(scenario: Any, entry: Any, target: str) -> Iterator[ServiceSpec]:
    """Yield the service specs that a timeline entry sends, if it can change memory limits."""
    if entry is None:
        return
    if entry.label in scenario.deploys:
        yield from scenario.deploys[entry.label].services
    elif isinstance(entry.action, Update) and "resources" in (entry.action.patch.get("deploy") or {}):
        for stack in (scenario.stack, *scenario.deploys.values()):
            try:
                yield stack.update(target, entry.action.patch)
            except ScenarioError:
                continue  # the service belongs to another stack
            return


def _limit(spec: ServiceSpec) -> int:
    return spec.task.resources.limits.memory_bytes if spec.task.resources else 0
