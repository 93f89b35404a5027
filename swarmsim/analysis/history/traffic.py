"""Reads the state that determines a request's result from the trace: load balancers, containers, hosts and links."""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Callable, Sequence
from dataclasses import field
from enum import StrEnum
from typing import NamedTuple

from swarmsim.api.records import dataclass
from swarmsim.api.values import Micros
from swarmsim.trace import events
from swarmsim.trace.recorder import Recorded, Trace

NEVER: Micros = 1 << 62
SIGKILL_EXIT_CODE = 137
#: The port or protocol of traffic between containers on different nodes, by whether their network is encrypted.
OVERLAY_PORTS = {False: "4789", True: "esp"}


class RequestResult(StrEnum):
    """The result of a request, as the client sees it."""

    SERVED = "served"
    REFUSED = "refused"  # nothing listens on the port
    CUT = "cut"  # the connection was reset before the answer came
    TIMED_OUT = "timed out"  # nothing came back
    FAILED = "failed"  # the container accepted the request but could not serve it


SERVED, REFUSED, CUT, TIMED_OUT, FAILED = RequestResult


@dataclass
class ContainerLifetime:
    """The lifetime of one task's container."""

    node: str
    started: Micros
    listens: Micros  # when its program starts to accept connections
    ended: Micros = NEVER
    failing: list[Micros] = field(default_factory=list)  # alternating times of failure and recovery
    killed: bool = False  # killed at the end of its stop grace period


@dataclass
class LinkPeriod:
    """The links between `nodes` and `peers`, from `since` until `until`."""

    since: Micros
    until: Micros = NEVER
    nodes: frozenset[str] = frozenset()
    peers: frozenset[str] = frozenset()

    def between(self, a: str, b: str) -> bool:
        return (a in self.nodes and b in self.peers) or (b in self.nodes and a in self.peers)


@dataclass
class BlockedPeriod(LinkPeriod):
    """A period in which links are blocked, or in which a host is off."""

    port: str = ""  # if set, only traffic to this port is blocked


@dataclass
class TappedPeriod(LinkPeriod):
    """A period in which an eavesdropper reads all traffic on the links."""

    seq: int = 0  # the event that started the fault


class TableStep(NamedTuple):
    """A change to a node's load balancer table: it learns a task, drops a task, or is cleared."""

    at: Micros
    change: str
    task: str = ""


class Traffic:
    """The state of load balancers, containers, hosts and links over time. It is read once and shared by all clients."""

    def __init__(self, trace: Trace) -> None:
        self.containers: dict[str, ContainerLifetime] = {}  # by task
        self.tasks: dict[str, list[str]] = {}  # service -> its tasks whose containers ran
        self._ingress = ""  # the ingress network's id
        self._networks: dict[str, dict[str, None]] = {}  # service -> networks on which its tasks take traffic
        self._tables: dict[str, list[Recorded]] = {}  # node -> the events that changed its load balancer
        self._off: dict[str, list[BlockedPeriod]] = {}  # hosts without power
        self._stopped: dict[str, list[BlockedPeriod]] = {}  # hosts whose engine was shut down
        self._cuts: dict[str, list[BlockedPeriod]] = {}  # blocked links, by timeline entry
        self._taps: dict[str, list[TappedPeriod]] = {}  # by entry
        # Task -> the time that its program needs until it listens.
        self._boots: dict[str, Micros] = {}
        self._failing: dict[str, list[Micros]] = {}  # by task; may begin just before the container starts
        handlers: dict[type, Callable[[Recorded], None]] = {
            events.ObjectChanged: self._on_object_changed,
            events.EndpointLearned: self._on_endpoint_changed,
            events.EndpointDropped: self._on_endpoint_changed,
            events.ContainerBoots: self._on_container_boots,
            events.ContainerStarted: self._on_container_started,
            events.ContainerExited: self._on_container_exited,
            events.ContainerFailing: self._on_failing_or_recovered,
            events.ContainerRecovered: self._on_failing_or_recovered,
            events.HostCrashed: self._on_host_crashed,
            events.HostStarted: self._on_host_started,
            events.NodeLeft: self._clear_table,
            events.FaultStarted: self._on_fault_started,
            events.PortBlocked: self._on_port_blocked,
            events.FaultEnded: self._on_fault_ended,
        }
        for recorded in trace.of(*handlers):
            handlers[type(recorded.event)](recorded)

    # -- event handlers --
    def _on_object_changed(self, recorded: Recorded) -> None:
        e: events.ObjectChanged = recorded.event
        if e.kind == "network" and e.name == "ingress":
            self._ingress = e.id

    def _on_endpoint_changed(self, recorded: Recorded) -> None:
        e: events.EndpointLearned | events.EndpointDropped = recorded.event
        self._tables.setdefault(e.node, []).append(recorded)
        self._networks.setdefault(service_of(e.name), {})[e.network] = None

    def _clear_table(self, recorded: Recorded) -> None:
        self._tables.setdefault(recorded.event.node, []).append(recorded)

    def _on_container_boots(self, recorded: Recorded) -> None:
        self._boots[recorded.event.task] = recorded.event.takes

    def _on_container_started(self, recorded: Recorded) -> None:
        e: events.ContainerStarted = recorded.event
        listens = recorded.at + self._boots.get(e.task, 0)
        failing = self._failing.setdefault(e.task, [])
        self.containers[e.task] = ContainerLifetime(e.node, recorded.at, listens, failing=failing)
        self.tasks.setdefault(e.service, []).append(e.task)

    def _on_failing_or_recovered(self, recorded: Recorded) -> None:
        times = self._failing.setdefault(recorded.event.task, [])
        expected = events.ContainerFailing if len(times) % 2 == 0 else events.ContainerRecovered
        if type(recorded.event) is expected:  # the two alternate, so a repetition is ignored
            times.append(recorded.at)

    def _on_container_exited(self, recorded: Recorded) -> None:
        e: events.ContainerExited = recorded.event
        container = self.containers[e.task]
        container.ended = recorded.at
        container.killed = e.why == "stopped" and e.code == SIGKILL_EXIT_CODE

    def _on_host_crashed(self, recorded: Recorded) -> None:
        """Record that a host went down. If only the engine was killed, its kernel rules stay until it restarts."""
        e: events.HostCrashed = recorded.event
        if e.how == "power":
            self._off.setdefault(e.node, []).append(BlockedPeriod(recorded.at))
        elif e.how == "stopped":
            self._stopped.setdefault(e.node, []).append(BlockedPeriod(recorded.at))
            self._clear_table(recorded)

    def _on_host_started(self, recorded: Recorded) -> None:
        self._clear_table(recorded)
        for period in (*self._off.get(recorded.event.node, ())[-1:], *self._stopped.get(recorded.event.node, ())[-1:]):
            period.until = min(period.until, recorded.at)

    def _on_fault_started(self, recorded: Recorded) -> None:
        """Record a partition or a tap. A request needs both directions, so a partition's direction is ignored."""
        e: events.FaultStarted = recorded.event
        if e.is_partition:
            period = BlockedPeriod(recorded.at, NEVER, frozenset(e.nodes), frozenset(e.peers))
            self._cuts.setdefault(e.entry, []).append(period)
        elif e.kind == "eavesdrop":
            tapped = TappedPeriod(recorded.at, NEVER, frozenset(e.nodes), frozenset(e.peers), recorded.seq)
            self._taps.setdefault(e.entry, []).append(tapped)

    def _on_port_blocked(self, recorded: Recorded) -> None:
        self._cuts[recorded.event.entry][-1].port = recorded.event.port

    def _on_fault_ended(self, recorded: Recorded) -> None:
        entry = recorded.event.entry
        for period in (*self._cuts.get(entry, ())[-1:], *self._taps.get(entry, ())[-1:]):
            period.until = recorded.at

    # -- load balancer tables --
    def table_changes(self, node: str, client: events.ClientStarted) -> list[TableStep]:
        """Return the changes to the node's table of tasks for the client's service."""
        if client.host_mode:
            return self._host_mode_table(node, client.service)
        network = self._network(client)
        steps = []
        for at, e in ((recorded.at, recorded.event) for recorded in self._tables.get(node, ())):
            if type(e) not in (events.EndpointLearned, events.EndpointDropped):
                steps.append(TableStep(at, "clear"))
            elif e.network == network and service_of(e.name) == client.service:
                steps.append(TableStep(at, "learn" if type(e) is events.EndpointLearned else "drop", e.task))
        return steps

    def _host_mode_table(self, node: str, service: str) -> list[TableStep]:
        """Return the table for a port in host mode, which leads only to the container on the same node."""
        steps = []
        for task in self.tasks.get(service, ()):
            container = self.containers[task]
            if container.node == node:
                steps += [TableStep(container.started, "learn", task), TableStep(container.ended, "drop", task)]
        return sorted(steps)

    def _network(self, client: events.ClientStarted) -> str:
        """Return the network that requests use: ingress for a published port, or else one that both services use."""
        if not client.source:
            return self._ingress
        targets = self._networks.get(client.service, {})
        return next((n for n in self._networks.get(client.source, {}) if n in targets and n != self._ingress), "")

    # -- results of requests --
    def is_off(self, node: str, at: Micros) -> bool:
        return any(period.since <= at < period.until for period in self._off.get(node, ()))

    def has_failed(self, node: str, at: Micros) -> bool:
        """Return whether the node is off, shut down or isolated, so that an external load balancer would skip it."""
        full_cuts = (cut for cuts in self._cuts.values() for cut in cuts if not cut.port)
        isolations = (cut for cut in full_cuts if cut.nodes == {node} and len(cut.peers) > 1)
        periods = (*self._off.get(node, ()), *self._stopped.get(node, ()), *isolations)
        return any(period.since <= at < period.until for period in periods)

    def request_result(self, node: str, task: str, sent: Micros, client: events.ClientStarted) -> RequestResult:
        """Return the result of a request that `node` forwarded to `task`. A failure before the answer loses it."""
        container = self.containers[task]
        answered_at = sent + client.takes
        unreachable_at = self._unreachable_from(node, container.node, sent, OVERLAY_PORTS[client.encrypted])
        if unreachable_at <= sent:
            return TIMED_OUT
        if not container.listens <= sent < container.ended:
            return REFUSED
        if answered_at < min(unreachable_at, container.ended):
            is_failing = bisect_right(container.failing, sent) % 2 == 1
            return FAILED if is_failing else SERVED
        return CUT if container.ended < unreachable_at else TIMED_OUT

    def taps(self, node: str, task: str, sent: Micros, client: events.ClientStarted) -> list[TappedPeriod]:
        """Return the taps that see part of the request or its answer between two nodes.

        No data is sent to a program that is unreachable or not listening.
        """
        container = self.containers[task]
        matching = [tap for taps in self._taps.values() for tap in taps if tap.between(node, container.node)]
        if not matching or node == container.node or not container.listens <= sent < container.ended:
            return []
        unreachable_at = self._unreachable_from(node, container.node, sent, OVERLAY_PORTS[client.encrypted])
        end = min(sent + client.takes, container.ended, unreachable_at)
        if sent >= unreachable_at:
            return []
        return [tap for tap in matching if max(sent, tap.since) < tap.until and tap.since <= end]

    def _unreachable_from(self, a: str, b: str, sent: Micros, port: str) -> Micros:
        """Return the start of the current or next period in which either host is off or their link is blocked."""
        blocked = [period for name in dict.fromkeys((a, b)) for period in self._off.get(name, ())]
        if a != b:
            cuts = (period for periods in self._cuts.values() for period in periods if period.port in ("", port))
            blocked += [period for period in cuts if period.between(a, b)]
        return min((period.since for period in blocked if sent < period.until), default=NEVER)

    def reaches_manager(self, node: str, manager: str, at: Micros) -> bool:
        return at < self._unreachable_from(node, manager, at, "2377")

    def link_changes(self) -> list[Micros]:
        """Return the times at which a host went off or came back, or a partition began or ended."""
        blocked = (period for periods in (*self._off.values(), *self._cuts.values()) for period in periods)
        return [at for period in blocked for at in (period.since, period.until) if at != NEVER]

    def changes(self, client: events.ClientStarted) -> set[Micros]:
        """Return all times at which the result of `request_result` may change for requests to the client's service.

        Each change also affects the requests in flight, so its time minus the duration of a request is included.
        """
        containers = [self.containers[task] for task in self.tasks.get(client.service, ())]
        groups: list[Sequence[LinkPeriod]] = [*self._off.values(), *self._cuts.values(), *self._taps.values()]
        all_periods = [period for periods in groups for period in periods]
        times = [at for container in containers for at in (container.listens, container.ended, *container.failing)]
        times += [at for period in all_periods for at in (period.since, period.until)]
        return {*times, *(at - client.takes for at in times)}


def service_of(name: str) -> str:
    """Return the service of a task name: `web` for `web.3`. Service names contain no dot."""
    return name.split(".", 1)[0]
