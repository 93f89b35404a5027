"""Estimates the cost of a run before it starts. Rejects runs that are too large, and warns about slow ones.

Each task, including each replacement of a task that exited, costs about 1 ms and 11 KB
(docs/reference/benchmarks.md). The task limit is swarmsim's own; Docker has none. Idle time is free, except while
messages can be lost or late, because then every heartbeat is simulated.
"""

from collections import Counter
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
from swarmsim.api.values import Micros
from ..faults.base import LinkFault
from ..language.network_and_raft import timer_ticks
from ..language.selectors import candidates
from ..steps.scale import Scale
from ..steps.update import Update

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ..language.cluster_schema import ClusterConfig, HostConfig
    from ..language.problems import ProblemCollector
    from ..language.resolved import TimelineEntry

#: Larger runs are rejected. A run with this number of tasks takes about 15 minutes and 11 GB.
MAX_TASKS = 1_000_000
#: A run with this number of tasks takes more than half a minute, and gets a warning.
SLOW_TASK_COUNT = 30_000
SECONDS_PER_TASK, KILOBYTES_PER_TASK = 0.001, 11
#: The minimum time to place a task and notify its node, because both are done in batches.
MIN_PLACEMENT_TIME: Micros = 100_000
#: While heartbeats are not skipped, a simulated hour takes at least SECONDS_PER_HOUR of real time. If that adds up to
#: more than SLOW_RUN_SECONDS, the run gets a warning.
SECONDS_PER_HOUR, SLOW_RUN_SECONDS = 0.4, 30
#: With `probes: exact`, each heartbeat and probe takes at least this much real time.
SECONDS_PER_HEARTBEAT = 0.00002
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
    return [_cost_warning(total)] if total >= SLOW_TASK_COUNT else []


def heartbeat_warnings(
    cluster: ClusterConfig, managers: Sequence[str], timeline: Sequence[TimelineEntry], duration: Micros
) -> list[str]:
    """Return a warning if heartbeats cannot be skipped for long enough to make the run slow."""
    times, seconds_per_hour = Counter[str](), SECONDS_PER_HOUR
    duration = duration or max((entry.at.low for entry in timeline), default=0)
    if cluster.probes == "exact":
        times["`probes` is `exact`"] = duration
        ticks, _ = timer_ticks(cluster.raft, cluster.swarm.heartbeat_tick, cluster.swarm.election_tick)
        heartbeats = (len(managers) - 1) * HOUR / (ticks * cluster.raft.unit)
        seconds_per_hour = max(seconds_per_hour, heartbeats * SECONDS_PER_HEARTBEAT)
    if cluster.network.loss:
        times["the network loses packets"] = duration
    for entry in timeline:
        freezes_manager = entry.verb == "freeze" and not set(managers).isdisjoint(candidates(entry.targets["freeze"]))
        if freezes_manager or entry.verb == "slow" or isinstance(entry.action, LinkFault):
            times[f"`{entry.verb}` is active"] += _active_time(entry, duration)
    for cause, length in times.most_common(1):
        hours = min(length, duration) / HOUR
        if hours * seconds_per_hour > SLOW_RUN_SECONDS:
            cost = f"the run can take {hours * seconds_per_hour / 60:.0f} min or more"
            return [f"{cause} for about {hours:.0f} hours, in which every heartbeat is simulated: {cost}"]
    return []


def _active_time(entry: TimelineEntry, duration: Micros) -> Micros:
    length = sum(entry.duration_range) // 2 if entry.duration_range else duration - entry.at.low
    if entry.rate is None:
        return length
    return len(entry.rate.sources(entry.targets[entry.verb])) * length * duration // (entry.rate.mtbf + length)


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
