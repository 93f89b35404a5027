"""Measures outages from samples, following the docstrings of `downtime` and `starts` in `analysis.history`.

`loss`, `registry` and non-job containers that exit with 0 are not handled, because no generated scenario has them.
"""

from __future__ import annotations

from collections.abc import Mapping
from functools import lru_cache
from itertools import groupby
from typing import NamedTuple

from .sampler import Observed, Sample, Task

SECOND = 1_000_000
MEANT_TO_RUN = ("ready", "running")
NOT_ACCEPTED = ("new", "pending", "assigned")

Span = tuple[int, int]


class ServiceState(NamedTuple):
    """The state of a service from `time` until its next state."""

    time: int
    desired: int
    available: int
    lost: bool  # a replica is lost at `time`


def measures(service: str, seen: Observed) -> Mapping[str, int | None]:
    """Return microseconds, or None for "not measured". `down` and `degraded` are totals, as in `sweep`."""
    steps = _steps(service, seen, seen.end)  # the end itself has no length
    spans = _outages(steps, seen)
    totals = {"down": 0, "degraded": 0, "recovery": 0}
    if not spans and any(entry.began is None for entry in seen.entries.values()):
        return dict.fromkeys(totals)
    for start, end in spans:
        empty = [(max(start, m.time), min(end, until)) for m, until in steps if m.desired and not m.available]
        down = _merged([(since, until) for since, until in empty if since < until])
        edges = [start, *(edge for part in down for edge in part), end]
        others = [until - since for since, until in zip(edges[::2], edges[1::2], strict=True)]
        totals["down"] += sum(until - since for since, until in down)
        totals["degraded"] += sum(length for length in others if length >= 50_000 or not down)
        totals["recovery"] = max(totals["recovery"], end - start)
    return totals


def outages(service: str, seen: Observed) -> list[Span]:
    """Return the service's outages. An outage that is not over when the run ends has the end `seen.end + 1`."""
    return _outages(_steps(service, seen, seen.end + 1), seen)


def _steps(service: str, seen: Observed, end: int) -> list[tuple[ServiceState, int]]:
    """Return the states before `end`, each with the time at which it ends."""
    states = [state for state in _states(service, seen) if state.time < end]
    return list(zip(states, [state.time for state in states[1:]] + [end], strict=True))


def _outages(steps: list[tuple[ServiceState, int]], seen: Observed) -> list[Span]:
    spans = []
    for is_short, group in groupby(steps, lambda step: step[0].available < step[0].desired):
        period = list(group)
        end = period[-1][1]
        losses = [state.time for state, _ in period if state.lost]
        if is_short and period[-1] is steps[-1]:
            spans.append((period[0][0].time, end))
        elif is_short and losses and end > _measured_from(seen):
            spans.append((losses[0], end))
    return _merged(spans)


def _merged(spans: list[Span]) -> list[Span]:
    merged: list[Span] = []
    for start, end in spans:
        merged.append((merged.pop()[0] if merged and start - merged[-1][1] < SECOND else start, end))
    return merged


def _measured_from(seen: Observed) -> int:
    """Return the start of the measurement. An outage that is over by this time is ignored."""
    began = [entry.began for entry in seen.entries.values() if entry.began is not None]
    first = min(began, default=seen.end)
    if seen.steady is None or seen.steady > first:
        return min(began, default=0)
    complete: dict[str, int] = {}  # a service that does not get its replicas before the first entry is left out
    for time, sample in seen.during(seen.steady, first):
        for name in seen.at(seen.steady).store.services.keys() - {"job"}:
            if len(_available(name, sample, set())) >= _desired(name, sample, True):
                complete.setdefault(name, time)
    return max(complete.values(), default=seen.steady)


@lru_cache(maxsize=4)
def _states(service: str, seen: Observed) -> list[ServiceState]:
    requested: dict[str, int] = {}
    overdue: set[int] = set()  # the times at which a task that was requested 2 s earlier does not exist yet
    slots, replicas, scaled_at = {0}, 0, 0
    for time, sample in seen.during(0, seen.end):
        stored = sample.store.services.get(service)
        if stored and stored.replicas != replicas:
            replicas, scaled_at = stored.replicas, time
        for task in sample.store.tasks:
            if task.service == service and task.id not in requested:
                # The first task of a slot was requested by the `create` or `scale`.
                requested[task.id] = time if task.slot in slots else scaled_at
                slots.add(task.slot)
                if requested[task.id] + 2 * SECOND < time:
                    overdue.add(requested[task.id] + 2 * SECOND)
    times = {0, *seen.times, *(time + 2 * SECOND for time in requested.values())}
    times |= {time for entry in seen.entries.values() for time in (entry.began, entry.ended) if time is not None}
    states: list[ServiceState] = []
    was_available: set[str] = set()
    starting: set[str] = set()
    running: set[str] = set()
    for time in sorted(time for time in times if time <= seen.end):
        sample, cut_off = seen.at(time), _cut_off(seen, time)
        away = cut_off | _affected_nodes(seen, time, "crash", "stop_engine", "freeze")
        available = _available(service, sample, cut_off)
        was_available |= available
        tasks = [task for task in sample.store.tasks if task.service == service and task.id not in was_available]
        lost = time in overdue or (bool(states) and len(available) < states[-1].available)
        for task in tasks:
            if task.id in starting or task.desired in MEANT_TO_RUN:
                lost |= task.id in running and not any(container.task == task.id for container in sample.containers)
                lost |= _is_interrupted(task, sample, away, age=time - requested[task.id])
        starting = {task.id for task in tasks if task.desired in MEANT_TO_RUN}
        running = {container.task for container in sample.containers}
        desired = _desired(service, sample, had_tasks=any(since <= time for since in requested.values()))
        states.append(ServiceState(time, desired, len(available), lost))
    return states


def _is_interrupted(task: Task, sample: Sample, away: set[str], age: int) -> bool:
    service = sample.store.services[task.service]
    return (
        (task.node in away and task.state not in ("new", "pending"))
        or task.state in ("failed", "rejected")
        or any(container.task == task.id and container.failing for container in sample.containers)
        or (task.desired == "shutdown" and (service.replicas is not None or service.update == "updating"))
        or (task.state in NOT_ACCEPTED and age >= 2 * SECOND)
    )


def _desired(service: str, sample: Sample, had_tasks: bool) -> int:
    stored = sample.store.services.get(service)
    if stored is None or stored.replicas is not None:
        return stored.replicas if stored else 0
    nodes = {task.node for task in sample.store.tasks if task.service == service and task.desired in MEANT_TO_RUN}
    return max(len(nodes), int(had_tasks))


def _available(service: str, sample: Sample, cut_off: set[str]) -> set[str]:
    return {c.task for c in sample.containers if c.service == service and c.serving and c.node not in cut_off}


def _active(seen: Observed, time: int, *verbs: str) -> list:
    return [
        entry
        for entry in seen.entries.values()
        if any(verb in entry.data for verb in verbs)
        if entry.began is not None and entry.began <= time and (entry.ended is None or time < entry.ended)
    ]


def _affected_nodes(seen: Observed, time: int, *verbs: str) -> set[str]:
    return {node for entry in _active(seen, time, *verbs) for node in entry.nodes}


def _cut_off(seen: Observed, time: int) -> set[str]:
    nodes, cut_off = set(seen.at(0).store.nodes), set()
    blocked: set[tuple[str, str]] = set()  # from a named node to a peer, by the partitions that divide only some nodes
    for entry in _active(seen, time, "partition"):
        named = set(entry.nodes)
        peers = {entry.data["peers"]} if "peers" in entry.data else nodes - named
        if named | peers == nodes:
            cut_off |= named if len(named) <= len(peers) else peers
        else:
            blocked |= {(node, other) for node in named for other in peers}
    groups = _groups(sorted(nodes - cut_off), blocked) if blocked else []
    groups.sort(key=lambda group: (-len(group), len(group & {node for node, _ in blocked})))
    return cut_off.union(*groups[1:])


def _groups(nodes: list[str], blocked: set[tuple[str, str]]) -> list[set[str]]:
    """Split the nodes into groups that have no link between them."""
    groups: list[set[str]] = []
    for node in nodes:
        linked = [group for group in groups if any(not blocked & {(node, member), (member, node)} for member in group)]
        groups = [group for group in groups if group not in linked] + [{node}.union(*linked)]
    return groups
