"""Measures outages from samples, following the docstrings of `downtime`, `replicas` and `starts` in `analysis.history`.

With `routed`, only the reachable tasks count. `registry` is not handled, because no generated scenario has it.
"""

from __future__ import annotations

from collections.abc import Mapping
from functools import lru_cache
from itertools import groupby
from typing import NamedTuple

from . import links
from .samples import Exit, Observed, Reach, Sample, Task

SECOND = 1_000_000
MEANT_TO_RUN = ("ready", "running")
NOT_ACCEPTED = ("new", "pending", "assigned")

Span = tuple[int, int]
Replica = tuple[str, int | str]  # the service, and the slot or node


class ServiceState(NamedTuple):
    """The state of a service from `time` until its next state."""

    time: int
    desired: int
    available: int
    answering: int  # the tasks that answer at least some working nodes
    lost: bool  # a replica is lost at `time`


def measures(service: str, seen: Observed, routed: bool = False) -> Mapping[str, int | None]:
    """Return microseconds, or None for "not measured". `down` and `degraded` are totals, as in `sweep`."""
    steps = _steps(service, seen, seen.end, routed)  # the end itself has no length
    spans = _outages(steps, seen)
    totals = {"down": 0, "degraded": 0, "recovery": 0}
    if not spans and any(entry.began is None for entry in seen.entries.values()):
        return dict.fromkeys(totals)
    for start, end in spans:
        empty = [(max(start, m.time), min(end, until)) for m, until in steps if m.desired and not m.answering]
        down = _merged([(since, until) for since, until in empty if since < until])
        edges = [start, *(edge for part in down for edge in part), end]
        others = [until - since for since, until in zip(edges[::2], edges[1::2], strict=True)]
        totals["down"] += sum(until - since for since, until in down)
        totals["degraded"] += sum(length for length in others if length >= 50_000 or not down)
        totals["recovery"] = max(totals["recovery"], end - start)
    return totals


@lru_cache(maxsize=16)
def outages(service: str, seen: Observed, routed: bool = False) -> list[Span]:
    """Return the service's outages. An outage that is not over when the run ends has the end `seen.end + 1`."""
    return _outages(_steps(service, seen, seen.end + 1, routed), seen)


def _steps(service: str, seen: Observed, end: int, routed: bool) -> list[tuple[ServiceState, int]]:
    """Return the states before `end`, each with the time at which it ends."""
    states = [state for state in _states(service, seen, routed) if state.time < end]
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


@lru_cache(maxsize=1)
def _measured_from(seen: Observed) -> int:
    """Return the start of the measurement. An outage that is over by this time is ignored."""
    began = [entry.began for entry in seen.entries.values() if entry.began is not None]
    first = min(began, default=seen.end)
    if seen.steady is None or seen.steady > first:
        return min(began, default=0)
    complete: dict[str, int] = {}  # a service that does not get its replicas before the first entry is left out
    for time, sample in seen.during(seen.steady, first):
        for name in seen.at(seen.steady).store.services.keys() - {"job"}:
            if len(_available(name, sample)) >= _desired(name, sample, True):
                complete.setdefault(name, time)
    return max(complete.values(), default=seen.steady)


@lru_cache(maxsize=8)
def _states(service: str, seen: Observed, routed: bool) -> list[ServiceState]:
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
    times |= {exit.overdue_at for exit in seen.exits if exit.finished and exit.overdue_at}
    states: list[ServiceState] = []
    was_available: set[str] = set()
    starting: set[str] = set()
    running: set[str] = set()
    interrupted: set[str] = set()
    finished: dict[Replica, Exit] = {}
    for time in sorted(time for time in times if time <= seen.end):
        sample = seen.at(time)
        away = links.cut_off(seen, time) | links.affected_nodes(seen, time, "crash", "stop_engine", "freeze")
        finished = _finished(service, seen, time, finished)
        local = _available(service, sample) | {exit.task for exit in finished.values()}
        available = local - {c.task for c in sample.containers if routed and c.reach is not Reach.ALL}
        answering = local - {c.task for c in sample.containers if routed and c.reach is Reach.NO_ROUTE}
        lost = time in overdue or (bool(states) and len(available) < states[-1].available)
        lost |= bool(local - available - was_available)
        was_available |= local
        tasks = [task for task in sample.store.tasks if task.service == service and task.id not in was_available]
        for task in tasks:
            if task.id not in interrupted and (task.id in starting or task.desired in MEANT_TO_RUN):
                died = task.id in running and not any(container.task == task.id for container in sample.containers)
                if died or _is_interrupted(task, sample, away, age=time - requested[task.id]):
                    interrupted.add(task.id)
                    lost = True
        starting = {task.id for task in tasks if task.desired in MEANT_TO_RUN}
        running = {container.task for container in sample.containers}
        desired = _desired(service, sample, had_tasks=any(since <= time for since in requested.values()))
        states.append(ServiceState(time, desired, len(available), len(answering), lost))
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


def _available(service: str, sample: Sample) -> set[str]:
    return {c.task for c in sample.containers if c.service == service and c.serving and c.reach is not Reach.CUT_OFF}


def _finished(service: str, seen: Observed, time: int, before: dict[Replica, Exit]) -> dict[Replica, Exit]:
    """Return the finished containers that count as available. `before` has those that counted until `time`."""
    sample, finished = seen.at(time), dict(before)
    for exit in seen.exits:
        if (exit.service, exit.time) == (service, time) and exit.finished:
            finished[_replica(seen.tasks[exit.task])] = exit
    running = {container.task for container in sample.containers}
    ended = {container.task for container in seen.at(time - 1).containers} - running
    answering = {container.task for container in sample.containers if container.serving}
    for replica, exit in list(finished.items()):
        tasks = [task for task in sample.store.tasks if _replica(task) == replica]
        took_over = any(_replica(seen.tasks[task]) == replica for task in (answering | ended) - {exit.task})
        has_started = any(task.id in running and task.desired in MEANT_TO_RUN for task in tasks)
        scaled_down = all(task.desired == "remove" for task in tasks)
        if took_over or scaled_down or (time == exit.overdue_at and not has_started):
            del finished[replica]
    return finished


def _replica(task: Task) -> Replica:
    return task.service, task.slot or task.node
