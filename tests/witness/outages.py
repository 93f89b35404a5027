"""Turns the replicas that `witness` saw into outages, following docs/measures.md.

The details are in the docstrings of `downtime` and `starts` in `analysis.history`. With `routed`, only the reachable
replicas count.
"""

from bisect import bisect_right
from collections.abc import Mapping
from functools import lru_cache
from itertools import groupby, pairwise
from typing import NamedTuple

from . import links
from .samples import Observed, Reach, Sample, Task
from .witness import MEANT_TO_RUN, SECOND, Census, censuses, replica_of

NOT_ACCEPTED = ("new", "pending", "assigned")

Span = tuple[int, int]


class ServiceState(NamedTuple):
    """The state of a service from `time` until its next state."""

    time: int
    is_complete: bool
    answers: bool
    lost: bool  # a replica is lost at `time`, or its start is interrupted


def measures(service: str, seen: Observed, routed: bool = False) -> Mapping[str, int | None]:
    """Return microseconds, or None for "not measured". `down` and `degraded` are totals, as in `sweep`."""
    steps = _steps(service, seen, seen.end, routed)  # the end itself has no length
    spans = _outages(steps, seen)
    totals = {"down": 0, "degraded": 0, "recovery": 0}
    if not spans and any(entry.began is None for entry in seen.entries.values()):
        return dict.fromkeys(totals)
    for start, end in spans:
        empty = [(max(start, m.time), min(end, until)) for m, until in steps if not m.answers]
        down = _merged([(since, until) for since, until in empty if since < until])
        down = [(since, until) for since, until in down if until != _usual_first_start(service, seen)]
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


@lru_cache(maxsize=16)
def without_absent_nodes(service: str, seen: Observed, routed: bool) -> tuple[list[Span], set[int]]:
    """Return the outages without the time in which only the replicas of absent nodes are missing, and their returns."""
    history, own = censuses(service, seen, routed), censuses(service, seen)
    spans = outages(service, seen, routed)
    edges = {time for entry in seen.entries.values() for time in (entry.began, entry.ended) if time is not None}
    edges |= {*seen.off, *(census.time for census in history), *(edge for span in spans for edge in span)}
    if not any(census.nodes for census in history):
        return spans, set()  # it is not global
    parts: list[Span] = []
    off: set[str] = set()
    returns, absent_before = set(), 0
    for time, until in pairwise(sorted({time for time in edges if time <= seen.end} | {seen.end + 1})):
        index = bisect_right(history, time, key=lambda census: census.time) - 1
        census = history[index]
        off = seen.off.get(time, off)
        away = off | links.cut_off(seen, time)
        absent = len((census.nodes - own[index].up) & away)
        if absent < absent_before:
            returns.add(time)
        absent_before = absent
        is_excused = 0 < len(census.up) < census.desired <= len(census.up) + absent
        if not is_excused and any(start <= time < end for start, end in spans):
            parts.append((parts.pop()[0] if parts and parts[-1][1] == time else time, until))
    return parts, returns


@lru_cache(maxsize=8)
def _usual_first_start(service: str, seen: Observed) -> int | None:
    """Return when the service first answered, unless an entry came earlier, or all that answered had been held up."""
    first = next((census for census in censuses(service, seen) if census.answers), None)
    if first is None or any(entry.began < first.time for entry in seen.actions()):
        return None
    _, interrupted = _interrupted_starts(service, seen, routed=False)
    tasks = {task.id: task for _, sample in seen.during(0, first.time) for task in sample.store.tasks}
    held_up = {replica_of(tasks[task]) for task in interrupted if task in tasks}
    return first.time if any(replica_of(tasks[task]) not in held_up for task in first.working) else None


def _steps(service: str, seen: Observed, end: int, routed: bool) -> list[tuple[ServiceState, int]]:
    """Return the states before `end`, each with the time at which it ends."""
    states = [state for state in _states(service, seen, routed) if state.time < end]
    return list(zip(states, [state.time for state in states[1:]] + [end], strict=True))


def _outages(steps: list[tuple[ServiceState, int]], seen: Observed) -> list[Span]:
    spans = []
    for is_short, group in groupby(steps, lambda step: not step[0].is_complete):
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
    began = [entry.began for entry in seen.actions()]
    first = min(began, default=seen.end)
    if seen.steady is None or seen.steady > first:
        return min(began, default=0)
    complete = [seen.steady]  # a service that does not get its replicas before the first entry is left out
    for name in seen.at(seen.steady).store.services.keys() - {"job"}:
        history = censuses(name, seen)
        since_steady = history[bisect_right(history, seen.steady, key=lambda census: census.time) - 1 :]
        complete += [census.time for census in since_steady if census.is_complete and census.time <= first][:1]
    return max(complete)


@lru_cache(maxsize=8)
def _states(service: str, seen: Observed, routed: bool) -> list[ServiceState]:
    history = censuses(service, seen, routed)
    losses = {now.time for before, now in pairwise(history) if before.up - now.up}
    losses |= {now.time for before, now in pairwise(history) if _returns_empty(service, before, now, seen)}
    losses |= _interrupted_starts(service, seen, routed)[0]
    states = []
    for time in sorted(time for time in losses.union(census.time for census in history) if time <= seen.end):
        census = history[bisect_right(history, time, key=lambda census: census.time) - 1]
        states.append(ServiceState(time, census.is_complete, census.answers, time in losses))
    return states


def _returns_empty(service: str, before: Census, now: Census, seen: Observed) -> bool:
    """Return whether a node that once had a replica of a global service lacks it as it returns, or is needed again."""
    was, is_now = (seen.at(census.time).store.nodes for census in (before, now))
    nodes = [node for node in now.nodes - now.up if was[node] == "down"]
    nodes = [node for node in nodes if is_now[node] != "down" or node not in before.nodes]
    earlier = (task for _, sample in seen.during(0, before.time) for task in sample.store.tasks) if nodes else ()
    return any(task.service == service and task.node in nodes for task in earlier)


def _requests(service: str, seen: Observed) -> tuple[dict[str, int], set[int]]:
    """Return when each task was requested, and the times at which one that was requested 2 s earlier did not exist."""
    requested: dict[str, int] = {}
    overdue: set[int] = set()
    slots: set[int | str] = set()
    replicas, scaled_at = 0, 0
    nodes: frozenset[str] = frozenset()
    needed_since: dict[int | str, int] = {}  # the nodes of a global service that have not got their task yet
    for census in censuses(service, seen):
        if census.desired != replicas:
            replicas, scaled_at = census.desired, census.time
        needed_since |= dict.fromkeys(census.nodes - nodes, census.time)
        nodes = census.nodes
        for task in seen.at(census.time).store.tasks:
            if task.service != service or task.id in requested:
                continue
            if task.slot:  # the first task of a slot was requested by the `create` or `scale`
                requested[task.id] = census.time if task.slot in slots else scaled_at
            else:
                requested[task.id] = needed_since.pop(task.node, census.time)
            slots.add(replica_of(task))
            if requested[task.id] + 2 * SECOND < census.time:
                overdue.add(requested[task.id] + 2 * SECOND)
    return requested, overdue


def _interrupted_starts(service: str, seen: Observed, routed: bool) -> tuple[set[int], set[str]]:
    """Return the times at which something got in the way of a task that had never worked, and those tasks."""
    requested, results = _requests(service, seen)
    history = {census.time: census for census in censuses(service, seen)}
    times = {*history, *seen.off, *(time + 2 * SECOND for time in requested.values())}
    times |= {time for entry in seen.entries.values() for time in (entry.began, entry.ended) if time is not None}
    has_worked: set[str] = set()
    starting: set[str] = set()
    running: set[str] = set()
    assigned: set[str] = set()
    interrupted: set[str] = set()
    off: set[str] = set()  # a node that restarts is still off after its fault has ended
    for time in sorted(time for time in times if time <= seen.end):
        off = seen.off.get(time, off)
        sample = seen.at(time)
        away = off | links.cut_off(seen, time) | links.affected_nodes(seen, time, "crash", "stop_engine", "freeze")
        no_registry = links.affected_nodes(seen, time, "registry")
        working = history[time].working if time in history else frozenset()
        if routed and any(c.task in working - has_worked and c.reach is not Reach.ALL for c in sample.containers):
            results.add(time)
        has_worked |= working
        tasks = [task for task in sample.store.tasks if task.service == service and task.id not in has_worked]
        for task in tasks:
            if task.id not in interrupted and (task.id in starting or task.desired in MEANT_TO_RUN):
                has_died = task.id in running and not any(container.task == task.id for container in sample.containers)
                has_died |= (time, task.id) in seen.instant_deaths
                lacks_registry = task.node in no_registry and task.id not in assigned
                if has_died or lacks_registry or _is_interrupted(task, sample, away, age=time - requested[task.id]):
                    interrupted.add(task.id)
                    results.add(time)
        starting = {task.id for task in tasks if task.desired in MEANT_TO_RUN}
        running = {container.task for container in sample.containers}
        assigned |= {task.id for task in tasks if task.node}
    return results, interrupted


def _is_interrupted(task: Task, sample: Sample, away: set[str], age: int) -> bool:
    service = sample.store.services[task.service]
    is_updating = service.update in ("updating", "rollback_started")
    return (
        task.node in away
        or task.state in ("failed", "rejected")
        or any(container.task == task.id and container.failing for container in sample.containers)
        or (task.desired == "shutdown" and (service.replicas is not None or is_updating))
        or (task.state in NOT_ACCEPTED and age >= 2 * SECOND)
    )
