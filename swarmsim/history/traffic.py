"""What decides how a request fares: load balancers' tables, containers, hosts and links, as the trace tells of them."""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Callable
from dataclasses import dataclass, field
from enum import StrEnum
from typing import NamedTuple

from ..api.values import Micros
from ..trace.events import (
    ClientStarted,
    ContainerBoots,
    ContainerExited,
    ContainerFailing,
    ContainerRecovered,
    ContainerStarted,
    EndpointDropped,
    EndpointLearned,
    FaultEnded,
    FaultStarted,
    HostCrashed,
    HostStarted,
    NodeLeft,
    ObjectChanged,
    PortBlocked,
)
from ..trace.recorder import Recorded, Trace

NEVER: Micros = 1 << 62
SIGKILLED = 137
#: What data between containers of two nodes goes to, by whether their network is encrypted.
CARRIERS = {False: "4789", True: "esp"}


class Fate(StrEnum):
    """What a client sees."""

    SERVED = "served"
    REFUSED = "refused"  # nobody listens there
    CUT = "cut"  # the connection was reset before the answer came
    TIMED_OUT = "timed out"  # nothing came back
    FAILED = "failed"  # the container took it and could not serve it


SERVED, REFUSED, CUT, TIMED_OUT, FAILED = Fate


@dataclass
class Container:
    """Of one task. `listens`: from when on its program accepts connections."""

    node: str
    started: Micros
    listens: Micros
    ended: Micros = NEVER
    failing: list[Micros] = field(default_factory=list)  # when it began to fail, when it recovered, and so on
    killed: bool = False  # it was told to stop, and killed at the end of its grace period


@dataclass
class Ways:
    """The ways between two sides, from `since` until `until`."""

    since: Micros
    until: Micros = NEVER
    nodes: frozenset[str] = frozenset()
    peers: frozenset[str] = frozenset()

    def between(self, a: str, b: str) -> bool:
        return (a in self.nodes and b in self.peers) or (b in self.nodes and a in self.peers)


@dataclass
class Closed(Ways):
    """A host that is off, or ways that are closed."""

    port: str = ""  # closed are only the ways to this port


@dataclass
class Tapped(Ways):
    """Somebody reads all that takes these ways. `seq`: of the event that says so."""

    seq: int = 0


class TableStep(NamedTuple):
    """A node's load balancer learns of a task, drops it, or is cleared."""

    at: Micros
    change: str
    task: str = ""


class Traffic:
    """Read from the trace once, for all clients."""

    def __init__(self, trace: Trace) -> None:
        self.containers: dict[str, Container] = {}  # by task
        self.tasks: dict[str, list[str]] = {}  # service -> its tasks whose containers ran
        self._ingress = ""  # the network's id
        self._networks: dict[str, dict[str, None]] = {}  # service -> those on which its tasks take traffic
        self._tables: dict[str, list[Recorded]] = {}  # node -> what changed its load balancer
        self._off: dict[str, list[Closed]] = {}  # hosts without power
        self._stopped: dict[str, list[Closed]] = {}  # hosts whose engine was shut down
        self._cuts: dict[str, list[Closed]] = {}  # links, by entry
        self._taps: dict[str, list[Tapped]] = {}  # by entry
        self._boots: dict[str, Micros] = {}
        self._failing: dict[str, list[Micros]] = {}  # by task; it may begin just before the container starts
        handlers: dict[type, Callable[[Recorded], None]] = {
            ObjectChanged: self._object,
            EndpointLearned: self._endpoint,
            EndpointDropped: self._endpoint,
            ContainerBoots: self._boots_first,
            ContainerStarted: self._started,
            ContainerExited: self._exited,
            ContainerFailing: self._fails_or_recovers,
            ContainerRecovered: self._fails_or_recovers,
            HostCrashed: self._crashed,
            HostStarted: self._host_started,
            NodeLeft: self._cleared,
            FaultStarted: self._fault,
            PortBlocked: self._one_port,
            FaultEnded: self._fault_ended,
        }
        for recorded in trace.of(*handlers):
            handlers[type(recorded.event)](recorded)

    # -- what happened --
    def _object(self, recorded: Recorded) -> None:
        e: ObjectChanged = recorded.event
        if e.kind == "network" and e.name == "ingress":
            self._ingress = e.id

    def _endpoint(self, recorded: Recorded) -> None:
        e: EndpointLearned | EndpointDropped = recorded.event
        self._tables.setdefault(e.node, []).append(recorded)
        self._networks.setdefault(service_of(e.name), {})[e.network] = None

    def _cleared(self, recorded: Recorded) -> None:
        self._tables.setdefault(recorded.event.node, []).append(recorded)

    def _boots_first(self, recorded: Recorded) -> None:
        self._boots[recorded.event.task] = recorded.event.takes

    def _started(self, recorded: Recorded) -> None:
        e: ContainerStarted = recorded.event
        listens = recorded.at + self._boots.get(e.task, 0)
        self.containers[e.task] = Container(e.node, recorded.at, listens, NEVER, self._failing.setdefault(e.task, []))
        self.tasks.setdefault(e.service, []).append(e.task)

    def _fails_or_recovers(self, recorded: Recorded) -> None:
        times = self._failing.setdefault(recorded.event.task, [])
        if len(times) % 2 == (type(recorded.event) is ContainerRecovered):
            times.append(recorded.at)

    def _exited(self, recorded: Recorded) -> None:
        e: ContainerExited = recorded.event
        container = self.containers[e.task]
        container.ended, container.killed = recorded.at, e.why == "stopped" and e.code == SIGKILLED

    def _crashed(self, recorded: Recorded) -> None:
        """What an engine that was killed has told the kernel stays in force until the next one starts."""
        e: HostCrashed = recorded.event
        if e.how == "power":
            self._off.setdefault(e.node, []).append(Closed(recorded.at))
        elif e.how == "stopped":
            self._stopped.setdefault(e.node, []).append(Closed(recorded.at))
            self._cleared(recorded)

    def _host_started(self, recorded: Recorded) -> None:
        self._cleared(recorded)
        for closed in (*self._off.get(recorded.event.node, ())[-1:], *self._stopped.get(recorded.event.node, ())[-1:]):
            closed.until = min(closed.until, recorded.at)

    def _fault(self, recorded: Recorded) -> None:
        """An answer needs both directions, so it does not matter which of them is closed."""
        e: FaultStarted = recorded.event
        if e.is_partition:
            closed = Closed(recorded.at, NEVER, frozenset(e.nodes), frozenset(e.peers))
            self._cuts.setdefault(e.entry, []).append(closed)
        elif e.kind == "eavesdrop":
            tapped = Tapped(recorded.at, NEVER, frozenset(e.nodes), frozenset(e.peers), recorded.seq)
            self._taps.setdefault(e.entry, []).append(tapped)

    def _one_port(self, recorded: Recorded) -> None:
        self._cuts[recorded.event.entry][-1].port = recorded.event.port

    def _fault_ended(self, recorded: Recorded) -> None:
        entry = recorded.event.entry
        for ways in (*self._cuts.get(entry, ())[-1:], *self._taps.get(entry, ())[-1:]):
            ways.until = recorded.at

    # -- what a node knows --
    def table(self, node: str, client: ClientStarted) -> list[TableStep]:
        """How what the node knows of the service changed."""
        if client.host_mode:
            return self._on_host(node, client.service)
        network, found = self._network(client), []
        for at, e in ((recorded.at, recorded.event) for recorded in self._tables.get(node, ())):
            if type(e) is not EndpointLearned and type(e) is not EndpointDropped:
                found.append(TableStep(at, "clear"))
            elif e.network == network and service_of(e.name) == client.service:
                found.append(TableStep(at, "learn" if type(e) is EndpointLearned else "drop", e.task))
        return found

    def _on_host(self, node: str, service: str) -> list[TableStep]:
        """A port in host mode leads to the container on that node, and to no other."""
        found = []
        for task in self.tasks.get(service, ()):
            container = self.containers[task]
            if container.node == node:
                found += [TableStep(container.started, "learn", task), TableStep(container.ended, "drop", task)]
        return sorted(found)

    def _network(self, client: ClientStarted) -> str:
        """A published port is on the ingress network, a service's name on one that both services have."""
        if not client.source:
            return self._ingress
        there = self._networks.get(client.service, {})
        return next((n for n in self._networks.get(client.source, {}) if n in there and n != self._ingress), "")

    # -- how a request fares --
    def is_off(self, node: str, at: Micros) -> bool:
        return any(closed.since <= at < closed.until for closed in self._off.get(node, ()))

    def has_failed(self, node: str, at: Micros) -> bool:
        """Is the node off, shut down or partitioned by itself, so that a load balancer in front would skip it?"""
        alone = (one for found in self._cuts.values() for one in found if not one.port and one.nodes == {node})
        periods = (
            *self._off.get(node, ()),
            *self._stopped.get(node, ()),
            *(one for one in alone if len(one.peers) > 1),
        )
        return any(closed.since <= at < closed.until for closed in periods)

    def fate(self, node: str, task: str, sent: Micros, client: ClientStarted) -> Fate:
        """Of a request that the node passed on to that task: what comes first, the answer or something else."""
        container, answered = self.containers[task], sent + client.takes
        silent = self._silent_from(node, container.node, sent, CARRIERS[client.encrypted])
        if silent <= sent:
            return TIMED_OUT
        if not container.listens <= sent < container.ended:
            return REFUSED
        if answered < min(silent, container.ended):
            return FAILED if bisect_right(container.failing, sent) % 2 else SERVED
        return CUT if container.ended < silent else TIMED_OUT

    def taps(self, node: str, task: str, sent: Micros, client: ClientStarted) -> list[Tapped]:
        """Who reads something of that request or its answer, on their way between two nodes.

        Nothing is said to a program that nobody reaches, or that does not listen.
        """
        container = self.containers[task]
        found = [one for taps in self._taps.values() for one in taps if one.between(node, container.node)]
        if not found or node == container.node or not container.listens <= sent < container.ended:
            return []
        silent = self._silent_from(node, container.node, sent, CARRIERS[client.encrypted])
        over = min(sent + client.takes, container.ended, silent)
        return [one for one in found if max(sent, one.since) < one.until and one.since <= over] if sent < silent else []

    def _silent_from(self, a: str, b: str, sent: Micros, carrier: str) -> Micros:
        """When one of the two is off, or the way between them closed, next; or since when it is."""
        closed = [one for name in {a: 0, b: 0} for one in self._off.get(name, ())]
        if a != b:
            cuts = (one for found in self._cuts.values() for one in found if one.port in ("", carrier))
            closed += [one for one in cuts if one.between(a, b)]
        return min((one.since for one in closed if sent < one.until), default=NEVER)

    def reaches_manager(self, node: str, manager: str, at: Micros) -> bool:
        return at < self._silent_from(node, manager, at, "2377")

    def link_changes(self) -> list[Micros]:
        """When a host went off or came back, and when a partition began or ended."""
        closed = (one for found in (*self._off.values(), *self._cuts.values()) for one in found)
        return [at for one in closed for at in (one.since, one.until) if at != NEVER]

    def changes(self, client: ClientStarted) -> set[Micros]:
        """All moments at which `fate` may become another for requests to the service.

        What happens hits the requests that are under way, too.
        """
        containers = [self.containers[task] for task in self.tasks.get(client.service, ())]
        every: list[list[Closed] | list[Tapped]] = [*self._off.values(), *self._cuts.values(), *self._taps.values()]
        ways = [one for found in every for one in found]
        times = [at for container in containers for at in (container.listens, container.ended, *container.failing)]
        times += [at for one in ways for at in (one.since, one.until)]
        return {*times, *(at - client.takes for at in times)}


def service_of(name: str) -> str:
    """`web` of `web.3`: services have no dot in their names."""
    return name.split(".", 1)[0]
