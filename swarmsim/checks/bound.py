"""The bound of *convergence*, part by part, and the quiet time (docs/checks.md, docs/scenarios.md#time).

The sum of the parts that the run's disturbances touched. A disturbance is an entry that begins or ends: a fault's
beginning and end, a step's sending and answer.
"""

from __future__ import annotations

from ..api.values import Micros, format_duration
from ..history.traffic import service_of
from ..trace.events import (
    HARMLESS,
    ClientSaid,
    ClusterChanged,
    ConnectionDelayed,
    ContainerBoots,
    ContainerFailing,
    EngineStarting,
    FaultEnded,
    FaultStarted,
    HeartbeatExpired,
    HostCrashed,
    HostsReady,
    NewClusterForced,
    NodeChanged,
    NodeLeft,
    RestartScheduled,
    ServiceChanged,
    StepAnswered,
    StepSent,
    SwarmReady,
)
from ..trace.recorder import Recorded
from .limits import LONGEST_WAIT, SWARMKIT, Limits
from .verdict import Handlers

SECOND: Micros = 1_000_000
MARGIN: Micros = 500_000
REGISTRATION: Micros = 30 * SECOND
MAX_STOPPING: Micros = 60 * SECOND
ALWAYS: Micros = 10 * SECOND
QUIET: Micros = 1 * SECOND
#: ca/renewer.go: the pauses between a node's requests for another certificate double up to that.
MAX_RENEWAL: Micros = 3_600 * SECOND


class Bound:
    """Hears disturbances and services. `parts()`: the bound so far; `quiet`: the quiet time; `last` disturbance."""

    def __init__(self, limits: Limits = SWARMKIT) -> None:
        self.limits = limits
        self._own_delay: Micros = 0  # the longest restart delay that a component has chosen
        self._own_grace: Micros = 0  # and the longest grace
        self._restarted: set[str] = set()  # services
        self.last: Micros = 0
        self.disturbed = False  # by an entry, not only by what is created at 0s
        self.manager = self.node = self.stopping = self.fault = self.roles = False
        self._longest: Micros = 0  # of the faults that ended
        self._engine_start: Micros = 0  # the longest so far
        self._reconnected: Micros = 0  # when the last connection between managers that backs off is tried again
        self.updated: dict[str, None] = {}
        self.services: dict[str, ServiceChanged] = {}
        self.nodes = 0
        self._has_agents = False  # a Raft-only cluster has no node objects, and nobody to detect or register
        self._boots: dict[str, Micros] = {}  # by service: the longest time until a container accepted connections
        self._reactions: dict[str, Micros] = {}  # by needed service ("": a hang): the longest time to exit or be killed
        self.heartbeat: Micros = 5 * SECOND
        self.election_tick = 10
        self._managers: frozenset[str] = frozenset()
        self.handlers: Handlers = {
            SwarmReady: self._ready,
            HostsReady: self._hosts_ready,
            ClusterChanged: self._cluster,
            ServiceChanged: self._service,
            NodeChanged: self._node,
            FaultStarted: self._fault_started,
            FaultEnded: self._disturbance,
            HostCrashed: self._host_crashed,
            EngineStarting: self._engine_starting,
            ConnectionDelayed: self._connection_delayed,
            StepSent: self._step_sent,
            NewClusterForced: self._forced,
            NodeLeft: self._node_left,
            ClientSaid: self._client_said,
            StepAnswered: self._disturbance,
            ContainerBoots: self._booting,
            ContainerFailing: self._failing,
            RestartScheduled: self._restart,
            **({HeartbeatExpired: self._expired} if limits.grace is not None else {}),
        }

    # -- what happens --
    def _ready(self, recorded: Recorded) -> None:
        e: SwarmReady = recorded.event
        self.heartbeat, self.election_tick = e.heartbeat_period, e.election_tick
        self._managers = frozenset(e.managers)
        self.nodes = len(e.managers) + len(e.workers)
        self._has_agents = bool(e.workers)

    def _hosts_ready(self, recorded: Recorded) -> None:
        """Any of them may become a manager."""
        e: HostsReady = recorded.event
        self.heartbeat, self.election_tick = e.heartbeat_period, e.election_tick
        self._managers, self.nodes = frozenset(e.hosts), len(e.hosts)
        self._has_agents = True

    def _cluster(self, recorded: Recorded) -> None:
        """Nodes that have not heard of a shorter period yet keep to the longer one."""
        self.heartbeat = max(self.heartbeat, recorded.event.heartbeat_period)

    def _service(self, recorded: Recorded) -> None:
        if recorded.event.action != "REMOVE":
            self.services[recorded.event.service] = recorded.event

    def _node(self, recorded: Recorded) -> None:
        self._has_agents = True
        self.roles = self.roles or recorded.event.role is not recorded.event.desired_role

    def _restart(self, recorded: Recorded) -> None:
        self._restarted.add(service_of(recorded.event.name))
        if self.limits.own_restart_delay and recorded.event.delay <= LONGEST_WAIT:
            self._own_delay = max(self._own_delay, recorded.event.delay)

    def _booting(self, recorded: Recorded) -> None:
        service = recorded.event.name.partition(".")[0]
        self._boots[service] = max(self._boots.get(service, 0), recorded.event.takes)

    def _failing(self, recorded: Recorded) -> None:
        e: ContainerFailing = recorded.event
        self._reactions[e.needs] = max(self._reactions.get(e.needs, 0), e.within)

    def _expired(self, recorded: Recorded) -> None:
        if recorded.event.grace <= LONGEST_WAIT:
            self._own_grace = max(self._own_grace, recorded.event.grace)

    def _disturbance(self, recorded: Recorded) -> None:
        self.last = recorded.at
        if recorded.event.entry:
            self.disturbed = True

    def _fault_started(self, recorded: Recorded) -> None:
        self._disturbance(recorded)
        e: FaultStarted = recorded.event
        if e.kind in HARMLESS:
            return
        self.fault = True
        self.stopping = self.stopping or e.stops
        if e.tasks:
            return  # it hits containers, not nodes or links
        self._longest = max(self._longest, e.duration or 0)
        self.node = True
        self.manager = self.manager or not self._managers.isdisjoint((*e.nodes, *e.peers))

    def _host_crashed(self, recorded: Recorded) -> None:
        """Containers that outlive their engine are stopped before it takes part again."""
        self.stopping = self.stopping or recorded.event.how != "power"

    def _engine_starting(self, recorded: Recorded) -> None:
        self._engine_start = max(self._engine_start, recorded.event.takes)

    def _connection_delayed(self, recorded: Recorded) -> None:
        self._reconnected = max(self._reconnected, recorded.at + recorded.event.wait)

    def _step_sent(self, recorded: Recorded) -> None:
        self._disturbance(recorded)
        e: StepSent = recorded.event
        if e.entry:  # what is deployed at 0s stops nothing
            self.stopping = self.stopping or e.stops
        if e.updates:
            self.updated[e.target] = None

    def _node_left(self, recorded: Recorded) -> None:
        """As if it had gone off."""
        self.fault = self.node = True
        self.manager = self.manager or recorded.event.node in self._managers

    def _forced(self, recorded: Recorded) -> None:
        """All nodes have to find the new leader."""
        self.node = self.manager = True

    def _client_said(self, recorded: Recorded) -> None:
        """A deploy updates the services that are there already."""
        if recorded.event.kind == "service" and recorded.event.text.startswith("Updating"):
            self.updated[recorded.event.name] = None

    # -- the parts --
    @property
    def detection(self) -> Micros:
        return max(self._own_grace, self.limits.detection(self.heartbeat + MARGIN, self.manager))

    @property
    def quiet(self) -> Micros:
        """How long convergence must be kept: after a fault one detection time and half a second, else a second."""
        if not self.fault:
            return QUIET
        return self.detection + MARGIN

    def parts(self) -> list[tuple[str, Micros]]:
        """(name, microseconds) of every part that counts, in the order in which docs/checks.md has them."""
        services = self.services.values()
        out: list[tuple[str, Micros]] = []
        if self._engine_start:
            out.append(("engine start", self._engine_start))
        backoff = self._reconnected - self.last - self._engine_start
        if backoff > 0:
            out.append(("reconnection", backoff))
        if self.manager:
            out.append(("leader", 12 * self.election_tick * SECOND))
        if self.node and (self._has_agents or self.services):
            out += [("detection", self.detection), ("registration", REGISTRATION)]
        if self.roles and self._longest:  # who was cut off for long asks rarely
            out.append(("role", min(2 * self._longest, MAX_RENEWAL)))
        if self.stopping:
            grace = max((s.stop_grace for s in services), default=0)
            out.append(("stopping", _stopping(grace)))
        update = max((self._update(self.services[name]) for name in self.updated if name in self.services), default=0)
        if update:
            out.append(("update", update))
        jobs = max((_run(service) for service in services if service.mode.endswith("job")), default=0)
        if jobs:
            out.append(("jobs", jobs))
        if self._reactions:
            out.append(("applications", self._applications()))
        out.append(("restart delay", max([self._own_delay, *map(self._restart_delay, services)])))
        out.append(("pull and start", max((s.start_time for s in services), default=0)))
        return [*out, ("always", ALWAYS)]

    def _restart_delay(self, service: ServiceChanged) -> Micros:
        """A long delay counts only once a task may be waiting for it, or a daily cleanup would prolong every run."""
        may_wait = service.service in self.updated or service.service in self._restarted
        return service.restart_delay if may_wait or service.restart_delay <= LONGEST_WAIT else 0

    def _applications(self) -> Micros:
        """In the worst case the needed services form one chain, and each link is replaced once more."""
        replace = max(
            (_stopping(s.stop_grace) + s.restart_delay + s.start_time for s in self.services.values()), default=0
        )
        return sum(self._boots.get(needed, 0) + within + replace for needed, within in self._reactions.items())

    def _update(self, service: ServiceChanged) -> Micros:
        """Batches × (delay + monitor + stopping and starting one task)."""
        tasks = self.nodes if service.mode.startswith("global") else service.replicas
        batches = -(-tasks // service.parallelism) if service.parallelism else 1
        one = _stopping(service.stop_grace) + service.start_time
        delay = LONGEST_WAIT if self.limits.own_update_delay else service.update_delay
        return batches * (delay + service.monitor + one)

    @property
    def total(self) -> Micros:
        return sum(us for _, us in self.parts())

    def said(self) -> str:
        """`bound 64.7s = detection 16.5s + registration 30s + ...`."""
        parts = " + ".join(f"{name} {format_duration(us)}" for name, us in self.parts() if us)
        return f"bound {format_duration(self.total)} = {parts}"


def _run(job: ServiceChanged) -> Micros:
    """How long its containers run (x-sim `run`), one round after the other; 0 if they do not end by themselves."""
    if not job.run_time:
        return 0
    rounds = -(-job.completions // max(job.replicas, 1)) or 1
    return rounds * (job.start_time + job.run_time + MARGIN)


def _stopping(grace: Micros) -> Micros:
    """A second until the agent heeds it, two until the load balancers do, and the grace period."""
    return min(3 * SECOND + grace, MAX_STOPPING)
