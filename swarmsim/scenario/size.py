"""How much a run will take: what grows without measure is refused, what takes minutes is told before it begins.

A task costs about a millisecond and 11 KB (docs/performance.md#what-runs-cost); so does each that replaces one which
has ended by itself. The limit is on what a file asks for; Docker itself has none. Quiet time costs nothing, but while a
manager is away every heartbeat is simulated.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ..api.specs import (
    DEFAULT_RESTART_DELAY,
    Global,
    GlobalJob,
    Replicated,
    ReplicatedJob,
    RestartCondition,
    RestartPolicy,
    ServiceSpec,
)
from ..api.values import Micros, format_duration
from ..workload.scale import Scale
from ..workload.update import Update
from .selectors import candidates

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from .problems import Problems
    from .schema import Entry, HostWords

#: So many tasks at once are refused: a run would take a quarter of an hour and 11 GB.
MAX_TASKS = 1_000_000
#: From so many on a run takes more than half a minute, and that is said.
MANY_TASKS = 30_000
SECONDS, KILOBYTES = 0.001, 11
#: To place a task and to tell its node of it takes as long at least, for both are done in batches.
PLACED: Micros = 100_000
#: Of an hour in which a manager is away; so many seconds of a run are told before it begins.
SECONDS_AN_HOUR, LONG = 0.4, 30
HOUR: Micros = 3_600_000_000


def _tasks(spec: ServiceSpec, nodes: int) -> int:
    """How many it has at once."""
    match spec.mode:
        case Replicated(replicas=replicas):
            return replicas
        case ReplicatedJob(max_concurrent=concurrent, total_completions=total):
            return min(concurrent or total, total)
        case Global() | GlobalJob():
            return nodes


def _lives(spec: ServiceSpec, duration: Micros) -> int:
    """How many containers each of its slots has in turn, because they end by themselves."""
    container, policy = spec.task.container.behaviour, spec.task.restart or RestartPolicy()
    again = policy.condition is RestartCondition.ANY or (
        policy.condition is RestartCondition.ON_FAILURE and container.exit
    )
    if container.run is None or not again or policy.max_attempts or isinstance(spec.mode, ReplicatedJob | GlobalJob):
        return 1
    delay = DEFAULT_RESTART_DELAY if policy.delay is None else policy.delay
    return 1 + duration // max(PLACED, container.run[0] + container.start[0] + delay)


def check_size(
    services: Mapping[str, ServiceSpec],
    hosts: Sequence[HostWords],
    timeline: Sequence[Entry],
    duration: Micros,
    problems: Problems,
) -> list[str]:
    """Note what is too much as a problem; gives a warning where the run will take long. `duration` 0: as needed."""
    found = {name: _tasks(spec, len(hosts)) for name, spec in services.items()}
    if sum(found.values()) <= MAX_TASKS:
        found = {name: number * _lives(services[name], duration) for name, number in found.items()}
        if sum(found.values()) > MAX_TASKS:
            name = max(found, key=lambda name: found[name])
            problems.add(
                ("duration",),
                (
                    f"{_too_many(name, found[name])}, or use a shorter duration, because these tasks keep "
                    "exiting and restarting"
                ),
            )
            return []
    at_most = dict(found)
    for entry in timeline:
        wanted = _later(entry)
        if wanted > MAX_TASKS:
            problems.add(("timeline", entry.index), _too_many(f"`{entry.verb}`", wanted))
        service = entry.aims.get(entry.verb)
        if isinstance(service, str) and service in at_most:
            at_most[service] = max(at_most[service], min(wanted, MAX_TASKS))
    total = sum(found.values())
    if total > MAX_TASKS:
        name = max(found, key=lambda name: found[name])
        problems.add(("services", name, "deploy", "replicas"), _too_many(name, total))
        return []
    total = sum(at_most.values())
    return [*([_cost(total)] if total >= MANY_TASKS else []), *_away(hosts, timeline, duration)]


def _away(hosts: Sequence[HostWords], timeline: Sequence[Entry], duration: Micros) -> list[str]:
    """For how long managers are away, as far as the file alone says, and what that takes."""
    managers = {host.name for host in hosts if host.role == "manager"}
    for entry in timeline:
        if entry.verb not in ("crash", "stop_engine", "partition", "freeze") or entry.aims.get(entry.verb) is None:
            continue
        length = min(duration, entry.lasts[1] if entry.lasts else duration)
        seconds = length / HOUR * SECONDS_AN_HOUR
        names = [name for name in candidates(entry.aims[entry.verb]) if name in managers]
        if names and len(managers) > 1 and seconds > LONG:
            away = f"{names[0]} is unavailable for {format_duration(length)}"
            return [f"{away}, so every manager heartbeat is simulated: the run takes about {seconds / 60:.0f} min"]
    return []


def _later(entry: Entry) -> int:
    """How many tasks an entry wants of a service."""
    if isinstance(entry.what, Scale):
        return int(entry.what.replicas)
    deploy = entry.what.patch.get("deploy") if isinstance(entry.what, Update) else None
    replicas = deploy.get("replicas") if isinstance(deploy, dict) else None
    return replicas if isinstance(replicas, int) else 0


def _too_many(who: str, number: int) -> str:
    return f"{who}: {number:,} tasks are too many to simulate; the limit is {MAX_TASKS:,} in total".replace(",", " ")


def _cost(number: int) -> str:
    minutes, megabytes = number * SECONDS / 60, number * KILOBYTES / 1000
    return f"{number:,} tasks: the run takes about {minutes:.1f} min and {megabytes:,.0f} MB".replace(",", " ")
