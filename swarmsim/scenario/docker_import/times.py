"""Estimates how long each service's containers take to start and to stop, from the tasks of a real swarm.

This is the one estimator behind `plan`, `import` and `times` (docs/times.md). `task_records.py` puts the timestamps on
one clock, `samples.py` subtracts the waits, and this module turns the samples into `x-sim: {measured: ...}`.

A task with a health check is running only after a probe has passed. Its time is therefore split into `listen`, which is
known only to lie between that probe and the one before it, and `start`, which is the rest. With the same health check,
the simulation then takes as long as the real tasks did. With another one, it shows the effect of that change.
"""

from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import Any

from swarmsim.api.docker_json.shapes import Json
from swarmsim.api.grouping import group_by
from swarmsim.api.health import first_verdict, health_check, last_passing_probe
from swarmsim.api.specs import DEFAULT_BEHAVIOUR, DurationRange
from swarmsim.api.values import Micros, format_duration
from swarmsim.machine import SECOND
from swarmsim.text import count_of, format_range, join_and
from ..compose.measured import TOO_LONG, WITH_PULL, WITH_WAIT
from .inspect_output import InspectedObjects
from .samples import PULL, DiscardedStart, NotUsed, ServiceSamples, Start, Stop, SwarmHistory
from .task_records import TaskRecords

#: Times are rounded to this unit, because a node reports its tasks ten times a second.
_UNIT: Micros = 100_000
#: An engine starts a container within this time. A longer rest means that the probe was a later one.
_MAX_ENGINE_START: Micros = 3 * SECOND


@dataclass(frozen=True)
class Measurement:
    """The measured times of one service."""

    keys: dict[str, Any]  # the value of `measured` in `x-sim`; empty if nothing could be measured
    not_used: Counter[NotUsed]  # the number of tasks by reason


@dataclass(frozen=True)
class SwarmTimes:
    services: dict[str, Measurement]  # by full name
    clock_errors: dict[str, Micros]  # how far each wrong clock is behind the leader's, by host name

    def notes(self, names: dict[str, str]) -> Iterator[str]:
        """Describe the timestamps that were corrected or not used. `names` maps the services to the names to show."""
        for host, error in self.clock_errors.items():
            amount = f"{format_range([abs(error)])} {'behind' if error > 0 else 'ahead of'}"
            yield f"the clock of {host} is {amount} the leader's, so its times were corrected"
        for why in NotUsed:
            counts = {
                shown: self.services[name].not_used[why] for name, shown in names.items() if name in self.services
            }
            if services := [shown for shown, count in counts.items() if count]:
                total = sum(counts.values())
                tasks = f"{count_of(total, 'task')} of {join_and(services, 6)} {'was' if total == 1 else 'were'}"
                yield f"{tasks} not used to measure times, because {why}"


def measure_times(inspected: InspectedObjects, records: TaskRecords | None = None) -> SwarmTimes:
    """Measure the times of all services. Pass the `records` of the tasks if they have been read already."""
    nodes = inspected.objects["node"]
    records = records or TaskRecords(inspected.objects["task"], nodes)
    swarm = SwarmHistory(records, nodes)
    by_service = group_by(records.tasks, lambda task: task.data["ServiceID"])
    services = {}
    for service in filter(_keeps_running, inspected.objects["service"]):
        samples = ServiceSamples(service, by_service.get(service["ID"], ()), swarm)
        services[service["Spec"].get("Name", "")] = _measurement(samples)
    hosts = {node.get("ID", ""): node["Description"].get("Hostname", "a node") for node in nodes}
    errors = {hosts.get(node, "a removed node"): error for node, error in records.clock_errors.items() if error}
    return SwarmTimes(services, dict(sorted(errors.items())))


def _keeps_running(service: Json) -> bool:
    return {"ReplicatedJob", "GlobalJob"}.isdisjoint(service["Spec"].get("Mode") or ())


def _measurement(samples: ServiceSamples) -> Measurement:
    """Use the starts that include a stop only if nothing else is known, because the stop would count twice."""
    exact, not_used = [start for start in samples.starts if not start.with_stop], Counter(samples.not_used.values())
    if samples.starts and not (exact or samples.stops):
        discarded = _discarded_keys(samples.discarded, samples.starts)
        return Measurement(_start_keys(samples.starts) | {"with_stop": True} | discarded, not_used)
    not_used += Counter({NotUsed.NO_HISTORY: len(samples.starts) - len(exact)})
    discarded = _discarded_keys(samples.discarded, exact)
    return Measurement(_start_keys(exact) | discarded | _stop_keys(samples.stops), not_used)


def _discarded_keys(discarded: Sequence[DiscardedStart], used: Sequence[Start]) -> dict[str, Any]:
    """Keep the longest discarded start of each kind, if it is longer than the start that is simulated.

    A start that is used shows that the others did include a pull, and that a very long one is not the usual case.
    """
    simulated = PULL + max((start.time for start in used), default=max(DEFAULT_BEHAVIOUR.start))
    keys = {}
    for key, time in sorted(discarded, key=lambda start: start.time):
        if time > simulated and not (used and key == WITH_PULL):
            keys[WITH_WAIT if used and key == TOO_LONG else key] = _format((time, time))
    return keys


def _start_keys(starts: Sequence[Start]) -> dict[str, Any]:
    if not starts:
        return {}
    # During an update, the tasks can have different health checks. Use the most common one.
    check, _ = Counter(health_check(start.container) for start in starts).most_common(1)[0]
    starts = sorted((start for start in starts if health_check(start.container) == check), key=lambda s: s.time)
    shortest, longest = starts[0].time, starts[-1].time
    if check is None:
        return {"start": _format((shortest, longest)), "starts": len(starts)}
    first = last_passing_probe(check, shortest)
    if shortest - first > _MAX_ENGINE_START:  # the node had the image, so too much was subtracted
        first = last_passing_probe(check, shortest + starts[0].assumed_pull)
    least_rest = max(0, shortest - first)
    last = max(first, last_passing_probe(check, longest - least_rest))
    earliest = last_passing_probe(check, first - 1) + 1 if first > first_verdict(check, 0).after else 0
    listen = min(first, -(-earliest // _UNIT) * _UNIT), last
    start = least_rest, max(least_rest, longest - last)
    return {"start": _format(start), "listen": _format(listen, unit=1), "starts": len(starts)}


def _stop_keys(stops: Sequence[Stop]) -> dict[str, Any]:
    if not stops:
        return {}
    if all(stop.was_killed for stop in stops):
        return {"stop": "never", "stops": len(stops)}
    times = [stop.time for stop in stops]
    return {"stop": _format((min(times), max(times))), "stops": len(stops)}


def _format(times: DurationRange, unit: Micros = _UNIT) -> str:
    return "..".join(dict.fromkeys(format_duration(round(time / unit) * unit) for time in times))
