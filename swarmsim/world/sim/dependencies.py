"""Tracks whether the services that containers need (`x-sim: {needs: ...}`) are available to them.

A need is met while at least one container of the needed service accepts connections, is in the load balancers, has no
problem of its own, and is not behind a partition. A job meets a need once one of its containers has exited with 0.
Services that need each other (*peers*) recover together as soon as none of them has another problem. A container with a
health check is not in DNS until it is healthy, so peers whose checks need each other never recover (moby#35451).

The state is derived from the trace, starting with the first container that has a need. Other runs have no overhead.

A service that needs itself needs another of its replicas. A service of another stack is written with its full name,
such as `data_db`. A service's own `needs` override those that `--depends-on-as-needs` derives.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable
from typing import NamedTuple

import simpy

from swarmsim.api.behaviour import dependency_cycles
from swarmsim.trace.events import (
    ContainerBoots,
    ContainerExited,
    ContainerFailing,
    ContainerHealthChanged,
    ContainerRecovered,
    ContainerStarted,
    EndpointDropped,
    FaultEnded,
    FaultStarted,
    PortBlocked,
    ServiceChanged,
)
from swarmsim.trace.recorder import Recorded, Trace
from .program import Program

VXLAN_PORT = "4789"


class _Provider(NamedTuple):
    """A running container that others may need."""

    service: str
    node: str


class _Partition(NamedTuple):
    """An active partition. Its direction does not matter, because a request needs both directions."""

    seq: int  # the seq of its FaultStarted event
    nodes: frozenset[str]
    peers: frozenset[str]


#: A node's position in each partition, as (is in `nodes`, is in `peers`). Nodes on the same side reach the same nodes.
_Side = tuple[tuple[bool, bool], ...]


def _reaches(a: _Side, b: _Side) -> bool:
    """Return whether nodes on these two sides can communicate, which means that no partition separates them."""
    for (a_in_nodes, a_in_peers), (b_in_nodes, b_in_peers) in zip(a, b, strict=True):
        if (a_in_nodes and b_in_peers) or (b_in_nodes and a_in_peers):
            return False
    return True


class Dependencies:
    """The availability of needed services across the whole cluster."""

    def __init__(self, env: simpy.Environment, trace: Trace) -> None:
        self.env = env
        self.trace = trace
        self._dependents: dict[str, dict[str, Program]] = {}  # needed service -> task -> its program
        self._providers: dict[str, _Provider] = {}  # by task
        self._obstacles: dict[str, set[str]] = {}  # task -> the reasons why it is not serving
        self._serving: dict[str, dict[str, str]] = {}  # service -> task -> node
        self._sides: dict[str, Counter[_Side]] = {}  # service -> how many of those tasks are on each side
        self._services: dict[str, ServiceChanged] = {}
        self._finished: set[str] = set()  # the jobs with a container that exited with 0
        self._reasons: dict[str, int] = {}  # service -> the last event that explains its state
        self._boots: dict[str, Recorded] = {}  # by task
        self._partitions: dict[str, _Partition] = {}  # by timeline entry
        self._needs: dict[str, set[str]] = {}  # service -> the services that its containers have needed
        self._peers: list[str] = []  # the services on a dependency cycle, which includes those that need themselves
        self._changed: dict[str, int] = {}  # service to recheck -> the event that changed it
        self._handlers: dict[type, Callable[[Recorded], None]] = {
            ServiceChanged: self._on_service_changed,
            ContainerBoots: self._on_boot,
            ContainerStarted: self._on_start,
            ContainerExited: self._on_exit,
            ContainerHealthChanged: lambda r: self._set_obstacle(r, "health", r.event.health != "healthy"),
            ContainerFailing: lambda r: self._set_obstacle(r, "failing", True),
            ContainerRecovered: lambda r: self._set_obstacle(r, "failing", False),
            EndpointDropped: self._on_endpoint_dropped,
            FaultStarted: self._on_fault_started,
            PortBlocked: self._on_port_blocked,
            FaultEnded: self._on_fault_ended,
        }

    def add(self, program: Program, cause: int) -> None:
        """Register a container with needs that is about to start."""
        # The first such container: catch up on the trace so far, and follow it from now on.
        if not self._dependents:
            for recorded in self.trace.of(*self._handlers):
                self._on_event(recorded)
            self.trace.listeners.append(self._on_event)
        known = self._needs.setdefault(program.container.service, set())
        needed = dict(program.behaviour.needs)
        if not known.issuperset(needed):
            known.update(needed)
            self._peers = [name for cycle in dependency_cycles(self._needs) for name in cycle]
        for service, _ in program.behaviour.needs:
            self._dependents.setdefault(service, {})[program.container.task] = program
            self._check(program, service, self._unavailable_cause(service) or cause)

    def _unavailable_cause(self, service: str) -> int:
        """Return the event that made the service unavailable. If it is serving somewhere, that is a partition."""
        if self._serving.get(service) and self._partitions:
            return max(partition.seq for partition in self._partitions.values())
        return self._reasons.get(service, 0)

    def _check(self, program: Program, service: str, cause: int) -> None:
        side = self._side(program.container.node)
        met = service in self._finished or any(_reaches(side, other) for other in self._sides.get(service, ()))
        self._notify(program, service, met, cause)

    def _notify(self, program: Program, service: str, met: bool, cause: int) -> None:
        if met and program.has_problem(service):
            program.recover(service, service, cause)
        elif not met and not program.has_problem(service):
            program.fail(service, service, dict(program.behaviour.needs)[service], cause)

    def _side(self, node: str) -> _Side:
        return tuple((node in partition.nodes, node in partition.peers) for partition in self._partitions.values())

    def _schedule_recheck(self, service: str, cause: int) -> None:
        """Recheck the service later in this microsecond, because a trace listener must not record events."""
        if self._dependents.get(service):
            if not self._changed:
                self.env.timeout(0).callbacks.append(self._recheck)
            self._changed[service] = cause

    def _recheck(self, _: object) -> None:
        changed, self._changed = self._changed, {}
        for service, cause in changed.items():
            if service not in self._peers:
                for program in self._dependents[service].values():
                    self._check(program, service, cause)
        if self._peers:
            self._check_peers(max(changed.values()))

    def _check_peers(self, cause: int) -> None:
        """Decide which needs are met among the services on dependency cycles.

        Start by assuming that a container is serving if its only problem is a missing peer. Then drop the containers
        with an unmet need from these `candidates`, until none is left to drop.
        """
        programs = {task: program for service in self._peers for task, program in self._dependents[service].items()}
        candidates: dict[str, tuple[str, _Side]] = {}  # task -> its service and its side
        for task, provider in self._providers.items():
            is_failing_peer = provider.service in self._peers and self._obstacles.get(task) == {"failing"}
            lacks_only_peers = is_failing_peer and task in programs and programs[task].has_only_problems(self._peers)
            if lacks_only_peers or task in self._serving.get(provider.service, ()):
                candidates[task] = provider.service, self._side(provider.node)
        counts = Counter(candidates.values())

        def is_met(task: str, service: str) -> bool:
            side = self._side(programs[task].container.node)
            for (other_service, other_side), count in counts.items():
                if other_service != service:
                    continue
                own_count = 1 if candidates.get(task) == (service, other_side) else 0  # it cannot serve itself
                if count > own_count and _reaches(side, other_side):
                    return True
            return service in self._finished

        needs = [(task, service) for service in self._peers for task in self._dependents[service]]
        while lacking := {task: None for task, service in needs if task in candidates and not is_met(task, service)}:
            counts.subtract(candidates.pop(task) for task in lacking)
        for task, service in needs:
            self._notify(programs[task], service, is_met(task, service), cause)

    # -- trace events --
    def _on_event(self, recorded: Recorded) -> None:
        handler = self._handlers.get(type(recorded.event))
        if handler is not None:
            handler(recorded)

    def _on_service_changed(self, recorded: Recorded) -> None:
        e: ServiceChanged = recorded.event
        self._services[e.service] = e
        self._reasons.setdefault(e.service, recorded.seq)

    def _on_boot(self, recorded: Recorded) -> None:
        self._boots[recorded.event.task] = recorded

    def _on_start(self, recorded: Recorded) -> None:
        e: ContainerStarted = recorded.event
        self._providers[e.task] = _Provider(e.service, e.node)
        boot = self._boots.pop(e.task, None)
        remaining = 0 if boot is None else boot.at + boot.event.takes - self.env.now
        if boot is not None and remaining > 0:
            self._set_obstacle(boot, "booting", True)
            self.env.timeout(remaining).callbacks.append(lambda _: self._set_obstacle(boot, "booting", False))
        else:
            self._update(e.task, recorded.seq)

    def _on_exit(self, recorded: Recorded) -> None:
        e: ContainerExited = recorded.event
        service = self._services.get(e.service)
        runs_to_completion = service is not None and (service.mode.endswith("job") or service.condition != "any")
        if runs_to_completion and e.why == "exited" and not e.code:
            self._finished.add(e.service)
            self._schedule_recheck(e.service, recorded.seq)
        self._set_obstacle(recorded, "exited", True)
        del self._providers[e.task], self._obstacles[e.task]
        for dependents in self._dependents.values():
            dependents.pop(e.task, None)

    def _on_endpoint_dropped(self, recorded: Recorded) -> None:
        provider = self._providers.get(recorded.event.task)
        if provider is not None and provider.node == recorded.event.node:
            self._set_obstacle(recorded, "withdrawn", True)

    def _set_obstacle(self, recorded: Recorded, obstacle: str, present: bool) -> None:
        task = recorded.event.task
        if present:
            self._obstacles.setdefault(task, set()).add(obstacle)
        elif task in self._obstacles:
            self._obstacles[task].discard(obstacle)
        self._update(task, recorded.seq)

    def _update(self, task: str, seq: int) -> None:
        """Update whether the task is serving, and recheck its dependents if that can affect them."""
        provider = self._providers.get(task)
        if provider is None:
            return
        service = self._services.get(provider.service)
        is_job = service is not None and service.mode.endswith("job")
        serving = self._serving.setdefault(provider.service, {})
        sides = self._sides.setdefault(provider.service, Counter())
        side, side_count_before = self._side(provider.node), len(sides)
        if task in serving:
            sides[side] -= 1
        if is_job or self._obstacles.get(task):
            serving.pop(task, None)
        else:
            serving[task] = provider.node
            sides[side] += 1
        if not sides[side]:
            del sides[side]
        if not side_count_before or not serving:  # the service was unavailable, or is now
            self._reasons[provider.service] = seq
        if side_count_before != len(sides) or provider.service in self._peers:
            self._schedule_recheck(provider.service, seq)

    def _on_fault_started(self, recorded: Recorded) -> None:
        e: FaultStarted = recorded.event
        if e.is_partition:
            self._partitions[e.entry] = _Partition(recorded.seq, frozenset(e.nodes), frozenset(e.peers))
            self._links_changed(recorded.seq)

    def _on_port_blocked(self, recorded: Recorded) -> None:
        """Forget a partition that blocks only one port, unless that port carries the containers' traffic."""
        if recorded.event.port.partition("/")[0] != VXLAN_PORT:
            self._partitions.pop(recorded.event.entry, None)
            self._count_sides()

    def _on_fault_ended(self, recorded: Recorded) -> None:
        if self._partitions.pop(recorded.event.entry, None) is not None:
            self._links_changed(recorded.seq)
        # A hang may have ended. That records no event if the container also lacks a peer, so recheck all peers.
        for service in self._peers:
            self._schedule_recheck(service, recorded.seq)

    def _count_sides(self) -> None:
        self._sides = {service: Counter(map(self._side, tasks.values())) for service, tasks in self._serving.items()}

    def _links_changed(self, cause: int) -> None:
        self._count_sides()
        for service in self._dependents:
            self._schedule_recheck(service, cause)
