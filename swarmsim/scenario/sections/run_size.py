"""Estimates the cost of a run before it starts. Rejects runs that are too large, and warns about slow ones.

Each task, including each replacement of a task that exited, costs about 1 ms and 11 KB
(docs/reference/benchmarks.md). The task limit is swarmsim's own; Docker has none. Idle time is free, except while a
manager is unavailable, because then every heartbeat is simulated.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from swarmsim.api.specs import (
    DEFAULT_RESTART_DELAY,
    Global,
    GlobalJob,
    Replicated,
    ReplicatedJob,
    RestartCondition,
    RestartPolicy,
    ServiceSpec,
)
from swarmsim.api.values import Micros, format_duration
from ..language.selectors import candidates
from ..steps.scale import Scale
from ..steps.update import Update

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ..language.cluster_schema import HostConfig
    from ..language.problems import ProblemCollector
    from ..language.resolved import TimelineEntry

#: Larger runs are rejected. A run with this number of tasks takes about 15 minutes and 11 GB.
MAX_TASKS = 1_000_000
#: A run with this number of tasks takes more than half a minute, and gets a warning.
SLOW_TASK_COUNT = 30_000
SECONDS_PER_TASK, KILOBYTES_PER_TASK = 0.001, 11
#: The minimum time to place a task and notify its node, because both are done in batches.
MIN_PLACEMENT_TIME: Micros = 100_000
#: While a manager is unavailable, a simulated hour takes SECONDS_PER_HOUR of real time. If that adds up to more than
#: SLOW_RUN_SECONDS, the run gets a warning.
SECONDS_PER_HOUR, SLOW_RUN_SECONDS = 0.4, 30
HOUR: Micros = 3_600_000_000


def _concurrent_tasks(spec: ServiceSpec, nodes: int) -> int:
    """Return the number of tasks that the service has at the same time."""
    match spec.mode:
        case Replicated(replicas=replicas):
            return replicas
        case ReplicatedJob(max_concurrent=concurrent, total_completions=total):
            return min(concurrent or total, total)
        case Global() | GlobalJob():
            return nodes


def _containers_per_slot(spec: ServiceSpec, duration: Micros) -> int:
    """Return how many containers each slot runs during `duration`, because they exit and are restarted."""
    behaviour = spec.task.container.behaviour
    policy = spec.task.restart or RestartPolicy()
    if behaviour.run is None or policy.max_attempts or isinstance(spec.mode, ReplicatedJob | GlobalJob):
        return 1
    restarts_on_failure = policy.condition is RestartCondition.ON_FAILURE and behaviour.exit
    if policy.condition is not RestartCondition.ANY and not restarts_on_failure:
        return 1
    delay = DEFAULT_RESTART_DELAY if policy.delay is None else policy.delay
    cycle = sum(behaviour.start) // 2 + behaviour.run[0] + delay  # many starts take their mean time
    return 1 + duration // max(MIN_PLACEMENT_TIME, cycle)


def check_size(
    services: Mapping[str, ServiceSpec],
    hosts: Sequence[HostConfig],
    timeline: Sequence[TimelineEntry],
    duration: Micros,
    problems: ProblemCollector,
) -> list[str]:
    """Record a problem if the run is too large, and return warnings if it is slow. `duration` is 0 if not set."""
    task_counts = {name: _concurrent_tasks(spec, len(hosts)) for name, spec in services.items()}
    # Count restarts only if the replicas alone are within the limit, so that the error names the right cause.
    if sum(task_counts.values()) <= MAX_TASKS:
        for name, spec in services.items():
            task_counts[name] *= _containers_per_slot(spec, duration)
        if sum(task_counts.values()) > MAX_TASKS:
            name = max(task_counts, key=lambda name: task_counts[name])
            hint = "or use a shorter duration, because these tasks keep exiting and restarting"
            problems.add(("duration",), f"{_too_many_message(name, task_counts[name])}, {hint}")
            return []
    peak_counts = dict(task_counts)
    for entry in timeline:
        replicas = _requested_replicas(entry)
        if replicas > MAX_TASKS:
            problems.add(entry.path, _too_many_message(f"`{entry.verb}`", replicas))
        service = entry.targets.get(entry.verb)
        if isinstance(service, str) and service in peak_counts:
            peak_counts[service] = max(peak_counts[service], min(replicas, MAX_TASKS))
    total = sum(task_counts.values())
    if total > MAX_TASKS:
        name = max(task_counts, key=lambda name: task_counts[name])
        problems.add(("services", name, "deploy", "replicas"), _too_many_message(name, total))
        return []
    total = sum(peak_counts.values())
    warnings = [_cost_warning(total)] if total >= SLOW_TASK_COUNT else []
    return warnings + _manager_outage_warnings(hosts, timeline, duration)


def _manager_outage_warnings(
    hosts: Sequence[HostConfig], timeline: Sequence[TimelineEntry], duration: Micros
) -> list[str]:
    """Return a warning if the timeline keeps a manager unavailable for long enough to make the run slow."""
    managers = {host.name for host in hosts if host.role == "manager"}
    for entry in timeline:
        if not entry.action.makes_unreachable or entry.targets.get(entry.verb) is None:
            continue
        length = min(duration, entry.duration_range[1] if entry.duration_range else duration)
        seconds = length / HOUR * SECONDS_PER_HOUR
        names = [name for name in candidates(entry.targets[entry.verb]) if name in managers]
        if names and len(managers) > 1 and seconds > SLOW_RUN_SECONDS:
            cause = f"{names[0]} is unavailable for {format_duration(length)}"
            return [f"{cause}, so every manager heartbeat is simulated: the run takes about {seconds / 60:.0f} min"]
    return []


def _requested_replicas(entry: TimelineEntry) -> int:
    """Return the replica count that an entry sets, or 0."""
    if isinstance(entry.action, Scale):
        return int(entry.action.replicas)
    deploy = entry.action.patch.get("deploy") if isinstance(entry.action, Update) else None
    replicas = deploy.get("replicas") if isinstance(deploy, dict) else None
    return replicas if isinstance(replicas, int) else 0


def _too_many_message(name: str, number: int) -> str:
    return f"{name}: {number:,} tasks are too many to simulate; the limit is {MAX_TASKS:,} in total".replace(",", " ")


def _cost_warning(number: int) -> str:
    minutes, megabytes = number * SECONDS_PER_TASK / 60, number * KILOBYTES_PER_TASK / 1000
    return f"{number:,} tasks: the run takes about {minutes:.1f} min and {megabytes:,.0f} MB".replace(",", " ")
