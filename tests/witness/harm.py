"""Finds lasting harm in the raw events of a long run, following the table in docs/checks.md#harm.

It needs no rule for what is still under way, because the run goes on long after its last fault: whatever was wrong
throughout the last `WINDOW` is lasting. The only services with data that matters are those whose image is `DATABASE`.
"""

from collections.abc import Iterator
from dataclasses import dataclass
from itertools import combinations
from typing import Any

from swarmsim.trace import events
from swarmsim.trace.recorder import Trace

Keys = dict[str, Any]
#: Longer than any restart delay and start, or any `run` time, of the generated scenarios.
WINDOW = 100_000_000
DATABASE = "postgres"
#: For each kind of harm, the properties in `expect` and the names in `x-sim.accept` that can accept it.
ACCEPTED_BY = {
    "too-few-replicas": {"running", "serving", "restart-policy", "clean-exit", "no-recovery"},
    "crash-loop": {"running", "serving", "crash-loop"},
    "no-task": {"running", "serving", "completed", "no-start"},
    "too-few-completions": {"completed", "restart-policy"},
    "unreachable": {"serving", "lost", "no-route"},
    "leader-cannot-commit": set(),
    "started-without-data": {"starts_without_data", "empty-volume"},
    "two-writers": {"two-writers"},
    "split-data": {"split-data"},
}


@dataclass
class Container:
    service: str
    replica: str
    node: str
    start: int
    end: int
    exit: events.ContainerExited | None = None


class Ending:
    """The containers of a run, and the faults that it ends with."""

    def __init__(self, trace: Trace, end: int) -> None:
        self.trace, self.since = trace, end - WINDOW
        by_task = {}
        for recorded in trace.of(events.ContainerStarted, events.ContainerExited):
            e = recorded.event
            if isinstance(e, events.ContainerStarted):
                by_task[e.task] = Container(e.service, e.name, e.node, recorded.at, end)
            else:
                by_task[e.task].end, by_task[e.task].exit = recorded.at, e
        self.containers = list(by_task.values())
        self.gone: set[str] = set()  # the nodes that are off, frozen or cut off
        self.without_routes: set[str] = set()
        started_at = {recorded.event.node: recorded.at for recorded in trace.of(events.HostStarted)}
        for at, fault in ((r.at, r.event) for r in trace.of(events.FaultStarted) if not r.event.duration):
            if fault.kind == "change_address":  # an engine reads its address when it starts
                self.without_routes.update(node for node in fault.nodes if started_at.get(node, 0) < at)
            elif fault.detail in ("port 4789", "port 7946"):
                self.without_routes.update(fault.nodes)
            elif fault.kind in ("crash", "partition", "freeze"):
                self.gone.update(fault.nodes)
        self.nodes = {recorded.event.node: recorded.event for recorded in trace.of(events.NodeChanged)}

    def of(self, service: str) -> list[Container]:
        return [container for container in self.containers if container.service == service]

    def tasks(self, service: str) -> list[events.TaskChanged]:
        return [recorded.event for recorded in self.trace.of(events.TaskChanged) if recorded.event.service == service]


def find_harm(data: Keys, trace: Trace, end: int) -> set[tuple[str, str]]:
    """Return the kind and the service of each harm."""
    ending, found = Ending(trace, end), set()
    for name, spec in {r.event.service: r.event for r in trace.of(events.ServiceChanged)}.items():
        keys = data["services"][name]
        kinds = list(_data_harm(ending, name, "volumes" in keys)) if keys["image"].startswith(DATABASE) else []
        if not ending.tasks(name):
            kinds.append("no-task")
        elif spec.mode.endswith("job"):
            kinds += ["too-few-completions"] * _lacks_completions(ending, spec)
        else:
            kinds += _outages(ending, spec)
        found |= {(kind, name) for kind in kinds}
    managers = {name for name, node in ending.nodes.items() if node.role.name == "MANAGER"}
    if 2 * len(managers - ending.gone) <= len(managers):
        found.add(("leader-cannot-commit", ""))
    return found


def may_accept(data: Keys, kind: str, service: str) -> bool:
    """Return whether the file has a line that is about this harm."""
    names = {key for item in data.get("expect", ()) if item.get("service") == service for key in item}
    names |= set(data["services"].get(service, {}).get("x-sim", {}).get("accept", ()))
    return bool(names & ACCEPTED_BY[kind])


def _lacks_completions(ending: Ending, spec: events.ServiceChanged) -> bool:
    tasks = ending.tasks(spec.service)
    completed = {task.name for task in tasks if task.now.name == "COMPLETE"}
    return len(completed) < (spec.completions or len({task.name for task in tasks}))


def _outages(ending: Ending, spec: events.ServiceChanged) -> Iterator[str]:
    containers = ending.of(spec.service)
    recent = [c for c in containers if c.end > ending.since and c.node not in ending.gone]
    if any(c.exit and c.exit.code for c in recent):
        yield "crash-loop"
    if any(c.node in ending.without_routes for c in recent) and spec.ports:
        yield "unreachable"
    last = {container.replica: container for container in containers}.values()
    versions = (r.event for r in ending.trace.of(events.ServiceChanged) if r.event.service == spec.service)
    is_one_off = spec.condition != "any" and not spec.ports and all(version.ends_alone for version in versions)
    finished = [c for c in last if is_one_off and c.exit and (c.exit.why, c.exit.code) == ("exited", 0)]
    active = {name for name, node in ending.nodes.items() if node.availability.name == "ACTIVE"} - ending.gone
    working = [c for c in (*recent, *finished) if spec.mode != "global" or c.node in active]
    if len({container.replica for container in working}) < (len(active) if spec.mode == "global" else spec.replicas):
        yield "too-few-replicas"


def _data_harm(ending: Ending, service: str, has_volume: bool) -> Iterator[str]:
    """A container that outlives its node's time as DOWN is a second writer, but one that `survive` only warns of."""
    downs = [r for r in ending.trace.of(events.NodeChanged) if r.event.state.name == "DOWN"]
    for first, second in combinations(ending.of(service), 2):
        shares_volume = has_volume and first.node == second.node
        is_stale = any(down.event.node == first.node and first.start < down.at < second.start for down in downs)
        if shares_volume and second.start < first.end and not (is_stale and first.replica == second.replica):
            yield "two-writers"
        elif not shares_volume and first.replica == second.replica:
            yield "started-without-data"
        elif not shares_volume and second.start < first.end:
            yield "split-data"
