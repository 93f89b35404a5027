"""Computes the convergence bound and the quiet time (docs/checks.md, docs/scenarios.md#time).

The *bound* is the time that the swarm may take to converge after the last disturbance. It is the sum of the parts that
apply to the run, such as the time to detect a failed node. The *quiet time* is how long the swarm must then stay
converged. A *disturbance* is the start or end of a fault, or the sending of a step or its answer. A
component's command is one too, unless the component never stops (`activity`).
"""

from collections import Counter
from collections.abc import Callable
from functools import partial
from math import ceil
from typing import NamedTuple

from swarmsim.analysis.history.traffic import service_of
from swarmsim.api.engine import KILL_TIMEOUT
from swarmsim.api.values import Micros, format_duration
from swarmsim.trace import events
from swarmsim.trace.disturbs import Disturbs, Effect
from swarmsim.trace.recorder import Recorded
from ..verdict import Handlers, merge_handlers
from .activity import ComponentActivity
from .failed_attempts import ATTACHMENT_TIMEOUT, FailedAttempts
from .limits import MAX_COMPONENT_WAIT, SWARMKIT_LIMITS, TimeLimits, allowed_grace, detection_time
from .network_syncs import MAX_TASKS, NetworkSyncs
from .retries import MAX_RETRIES, Retries
from .slow_pulls import SlowPulls
from .slow_stops import SIGNAL_DELAY, SlowStops

SECOND: Micros = 1_000_000
MARGIN: Micros = 500_000  # an allowance for jitter and for messages in flight
REGISTRATION_TIME: Micros = 30 * SECOND
#: The managers wait at most this long for a task to stop (restart.go `defaultOldTaskTimeout`).
MAX_STOP_TIME: Micros = 60 * SECOND
ELECTION_TIMEOUTS = 12  # how many of them may pass until there is a leader
LOST_ELECTIONS = 3  # after this many terms with an outdated candidate, assume that only one manager can win
BASE_BOUND: Micros = 10 * SECOND
MIN_QUIET_TIME: Micros = 1 * SECOND
#: The backoff between a node's requests for a new certificate doubles up to this limit (ca/renewer.go).
MAX_RENEWAL_BACKOFF: Micros = 3_600 * SECOND


class Part(NamedTuple):
    """The description of a part of the bound, for the reference."""

    applies: str
    duration: str


PARTS = {
    "engine start": Part("an engine starts again", "the longest time that one took"),
    "reconnection": Part(
        "a connection between managers backs off",
        "the backoff that is left after the last fault or command and the engine's start, usually under 55s",
    ),
    "leader": Part(
        "the cluster starts without a leader, or a fault or command disturbs a manager's engine or links, "
        "such as `crash`, `demote` or `campaign`. If a role changes, a fault of any node counts",
        f"{ELECTION_TIMEOUTS} × the shortest election timeout in whole seconds, or × half the longest if that is more. "
        "What is left of a `set_timer` is added",
    ),
    "lost elections": Part(
        f"`leader` applies, and since the last fault or command, candidates of {LOST_ELECTIONS} terms were refused for "
        "an older log",
        "those election timeouts again for each other manager, because the one that can win must time out first",
    ),
    "detection": Part(
        "a fault disturbs a node's engine or links, except in a Raft-only cluster; `leave` counts too",
        f"3 × (`dispatcher_heartbeat` + {format_duration(MARGIN)}), and twice that if a manager was affected",
    ),
    "registration": Part("`detection` applies", format_duration(REGISTRATION_TIME)),
    "withheld node": Part("a component has drained or paused a node", format_duration(MAX_COMPONENT_WAIT)),
    "role": Part(
        "a role changes, and a fault may make the node's requests for a certificate back off",
        f"twice the longest fault, at most {format_duration(MAX_RENEWAL_BACKOFF)}",
    ),
    "stopping": Part(
        "a command or fault can stop tasks, such as `scale`, `update`, `drain`, `partition` or a killed engine",
        f"{format_duration(SIGNAL_DELAY)} + the longest `stop_grace_period`, at most {format_duration(MAX_STOP_TIME)}. "
        "A container with a grace period above 10s may use all of it, whatever stops it",
    ),
    "kill": Part("a container is `unkillable`", f"{format_duration(KILL_TIMEOUT)}, also for each batch of an update"),
    "failed attempts": Part(
        "a node cannot start a task that another host could, or gets no address on the task's network",
        "the time from the last fault or command until one restart delay after the last such failure, counting five "
        f"for each slot and node. A task waits {format_duration(ATTACHMENT_TIMEOUT)} more for an address",
    ),
    "retries": Part(
        f"the tasks of a service with a `max_attempts` of at most {MAX_RETRIES} keep failing",
        "the time from the last fault or command until one restart delay after the last attempt that the policy grants",
    ),
    "slow pull": Part(
        "a node accepts a task during a `registry` fault",
        "the time that the fault adds to a pull, also for each batch of an update",
    ),
    "update": Part(
        "a service is updated",
        "batches × (delay + monitor + stopping and starting one task). "
        "A rollback gets that time from its own start, with `rollback_config`. "
        f"Stopping a global task that is still pending takes {format_duration(MAX_STOP_TIME)}",
    ),
    "jobs": Part(
        "a job's containers exit by themselves",
        f"rounds × (pull and start + `x-sim: run` + {format_duration(MARGIN)}), "
        "with one more round after a refused restart, and for each task of any job that was placed after waiting "
        "for a suitable node",
    ),
    "applications": Part(
        "a container fails its requests",
        "for each needed service that was unavailable: its `listen` time + the time until its dependents exit or "
        "become unhealthy + the time to replace one task",
    ),
    "network sync": Part(
        "a node joins an overlay network, and a member does not answer",
        f"the time after the last disturbance in which tasks waited for that, up to {MAX_TASKS} tasks per replica",
    ),
    "restart delay": Part(
        "always",
        f"the longest of all services. One above {format_duration(MAX_COMPONENT_WAIT)} counts only after its service "
        f"was updated or had a task restarted. One above {format_duration(BASE_BOUND)} counts twice if a task was lost "
        "while it waited, because its replacement is created only after that wait",
    ),
    "pull and start": Part("always", "the longest of all services"),
    "always": Part("always", format_duration(BASE_BOUND)),
}


class ConvergenceBound:
    """A listener that computes the bound (`total`, `parts()`) and the `quiet_time` from the events so far."""

    def __init__(self, limits: TimeLimits = SWARMKIT_LIMITS) -> None:
        self.limits = limits
        self._component_delay: Micros = 0  # the longest restart delay that a user's component has chosen
        self._update_delays: dict[str, Micros] = {}  # the same for the delays of each service's updates
        self._component_grace: Micros = 0  # the longest heartbeat timeout that a user's component has chosen
        self._restarted: set[str] = set()  # services that had a task restarted
        self._not_restarted: set[str] = set()  # services whose policy has refused a restart
        self._unplaced: set[str] = set()  # the tasks that wait for a suitable node
        self._placed_late: Counter[str] = Counter()  # by service: how many tasks got a node after such a wait
        self.last_disturbance: Micros = 0  # the time of the last disturbance
        self.disturbed = False  # whether a timeline entry has fired; the setup at 0s does not count
        self.affects_manager = self.affects_node = self.stops_tasks = self.has_fault = self.changes_role = False
        self._longest_fault: Micros = 0  # the longest duration of a fault of nodes or links
        self._open_since: dict[int, Micros] = {}  # by seq: when each such fault without a known duration began
        self._engine_start: Micros = 0  # the longest time that an engine has taken to start
        self._reconnected_at: Micros = 0  # when the last backoff between two managers ends
        self.updated: dict[str, None] = {}  # the services that a command has updated
        self.services: dict[str, events.ServiceChanged] = {}
        self._rollbacks: dict[str, events.ServiceChanged] = {}  # each service's last rollback, described as an update
        self._rollback_at: Micros = 0  # when the last rollback began
        self.node_count = 0
        self._has_agents = False  # a Raft-only cluster has no agents to detect or register
        self._boots: dict[str, Micros] = {}  # by service: the longest time until a container accepted connections
        #: The longest time that a failing container takes to exit, by the service that it needs ("" if it hangs).
        self._reactions: dict[str, Micros] = {}
        self.heartbeat: Micros = 5 * SECOND
        self.election_tick = 10
        self._managers: frozenset[str] = frozenset()
        self.may_elect = False  # whether the start or a step can cause an election
        self.timers_until: Micros = 0  # when the last election timer that a step has set expires
        self._lost_terms: set[int] = set()  # since the last disturbance: the terms with an outdated candidate
        self._slow_stops = SlowStops()
        self._slow_pulls = SlowPulls()
        self._attempts = FailedAttempts()
        self._retries = Retries()
        self._withheld: set[str] = set()  # the nodes that a component has drained or paused
        self._kill_time: Micros = 0  # how long the engine may try to kill a container
        self._network_syncs = NetworkSyncs()
        self.activity = ComponentActivity()
        self.handlers: Handlers = {
            events.SwarmReady: self._on_swarm_ready,
            events.HostsReady: self._on_hosts_ready,
            events.ClusterChanged: self._on_cluster_changed,
            events.ServiceChanged: self._on_service_changed,
            events.NodeChanged: self._on_node_changed,
            events.FaultStarted: self._on_fault_started,
            events.FaultEnded: self._on_fault_ended,
            events.HostCrashed: self._on_host_crashed,
            events.EngineStarting: self._on_engine_starting,
            events.ConnectionDelayed: self._on_connection_delayed,
            events.VoteRefused: self._on_vote_refused,
            events.StepSent: self._on_step_sent,
            events.ComponentCommand: self._on_component_command,
            events.ClientStarted: self.activity.on_client_started,
            events.NewClusterForced: self._on_new_cluster_forced,
            events.NodeLeft: self._on_node_left,
            events.ClientSaid: self._on_client_output,
            events.StepAnswered: self._on_disturbance,
            events.ContainerBoots: self._on_container_boots,
            events.ContainerFailing: self._on_container_failing,
            events.NetworkSyncAwaited: self._network_syncs.on_awaited,
            events.NetworkSyncEnded: self._network_syncs.on_ended,
            events.RestartScheduled: self._on_restart_scheduled,
            events.RestartRefused: self._on_restart_refused,
            events.TaskNotPlaced: self._on_task_not_placed,
            events.TaskPlaced: self._on_task_placed,
            events.DelayChosen: self._on_delay_chosen,
            events.GraceChosen: self._on_grace_chosen,
        }
        merged = merge_handlers([self, self._slow_stops, self._slow_pulls, self._attempts, self._retries])
        self.handlers = {kind: own[0] if len(own) == 1 else partial(_call_each, own) for kind, own in merged.items()}

    # -- event handlers --
    def _on_swarm_ready(self, recorded: Recorded) -> None:
        e: events.SwarmReady = recorded.event
        self.heartbeat, self.election_tick = e.heartbeat_period, e.election_tick
        self._managers = frozenset(e.managers)
        self.may_elect = not e.leader
        self.node_count = len(e.managers) + len(e.workers)
        self._has_agents = bool(e.workers)

    def _on_hosts_ready(self, recorded: Recorded) -> None:
        """Treat every host as a manager, because any of them may become one."""
        e: events.HostsReady = recorded.event
        self.heartbeat, self.election_tick = e.heartbeat_period, e.election_tick
        self._managers = frozenset(e.hosts)
        self.may_elect = True
        self.node_count = len(e.hosts)
        self._has_agents = True

    def _on_cluster_changed(self, recorded: Recorded) -> None:
        """Keep the longest heartbeat period, because a node uses the old period until it receives the new one."""
        self.heartbeat = max(self.heartbeat, recorded.event.heartbeat_period)

    def _on_service_changed(self, recorded: Recorded) -> None:
        if recorded.event.action != "REMOVE":
            self.services[recorded.event.service] = recorded.event
        if recorded.event.rollback_pace:
            parallelism, delay, monitor = recorded.event.rollback_pace
            rollback = recorded.event._replace(parallelism=parallelism, update_delay=delay, monitor=monitor)
            self._rollbacks[rollback.service] = rollback
            self._rollback_at = recorded.at

    def _on_node_changed(self, recorded: Recorded) -> None:
        self._has_agents = True
        self.changes_role = self.changes_role or recorded.event.role is not recorded.event.desired_role

    def _on_vote_refused(self, recorded: Recorded) -> None:
        if recorded.event.rule == "older log":
            self._lost_terms.add(recorded.event.term)

    def _on_restart_scheduled(self, recorded: Recorded) -> None:
        self._restarted.add(service_of(recorded.event.name))

    def _on_restart_refused(self, recorded: Recorded) -> None:
        self._not_restarted.add(service_of(recorded.event.name))

    def _on_task_not_placed(self, recorded: Recorded) -> None:
        self._unplaced.add(recorded.event.task)

    def _on_task_placed(self, recorded: Recorded) -> None:
        if recorded.event.task in self._unplaced:
            self._unplaced.remove(recorded.event.task)
            self._placed_late[service_of(recorded.event.name)] += 1

    def _on_delay_chosen(self, recorded: Recorded) -> None:
        e: events.DelayChosen = recorded.event
        if e.delay > MAX_COMPONENT_WAIT:
            return
        if e.task:
            self._component_delay = max(self._component_delay, e.delay)
        else:
            self._update_delays[e.service] = max(self._update_delays.get(e.service, 0), e.delay)

    def _on_container_boots(self, recorded: Recorded) -> None:
        service = service_of(recorded.event.name)
        self._boots[service] = max(self._boots.get(service, 0), recorded.event.takes)

    def _on_container_failing(self, recorded: Recorded) -> None:
        e: events.ContainerFailing = recorded.event
        self._reactions[e.needs] = max(self._reactions.get(e.needs, 0), e.within)

    def _on_grace_chosen(self, recorded: Recorded) -> None:
        self._component_grace = max(self._component_grace, allowed_grace(recorded.event))

    def _on_disturbance(self, recorded: Recorded) -> None:
        self.last_disturbance = recorded.at
        self._retries.on_disturbance()
        self._lost_terms.clear()
        if self.activity.counts:
            self.activity.end_series()
        if recorded.event.entry:
            self.disturbed = True

    def _on_fault_ended(self, recorded: Recorded) -> None:
        self._on_disturbance(recorded)
        if recorded.cause in self._open_since:
            self._longest_fault = max(self._longest_fault, recorded.at - self._open_since[recorded.cause])

    def _on_fault_started(self, recorded: Recorded) -> None:
        self._on_disturbance(recorded)
        e: events.FaultStarted = recorded.event
        if e.disturbs is Disturbs.NOTHING:
            return
        self.has_fault = True
        self.stops_tasks = self.stops_tasks or e.stops
        if e.effect is Effect.BLOCKS_KILLS:
            self._kill_time = KILL_TIMEOUT
        if not e.disturbs.affects_nodes:
            return
        self._longest_fault = max(self._longest_fault, e.duration or 0)
        if e.duration is None:
            self._open_since[recorded.seq] = recorded.at
        self.affects_node = True
        self.affects_manager = self.affects_manager or not self._managers.isdisjoint((*e.nodes, *e.peers))

    def _on_host_crashed(self, recorded: Recorded) -> None:
        """Allow time to stop containers that outlive their engine, which must happen before the node rejoins."""
        self.stops_tasks = self.stops_tasks or recorded.event.how != "power"

    def _on_engine_starting(self, recorded: Recorded) -> None:
        self._engine_start = max(self._engine_start, recorded.event.takes)

    def _on_connection_delayed(self, recorded: Recorded) -> None:
        """Ignore a backoff that no disturbance explains, such as that of a manager that keeps restarting."""
        if recorded.at <= self.last_disturbance + self._engine_start + max(self._election_time, MAX_STOP_TIME):
            self._reconnected_at = max(self._reconnected_at, recorded.at + recorded.event.wait)

    def _on_step_sent(self, recorded: Recorded) -> None:
        self._on_disturbance(recorded)
        e: events.StepSent = recorded.event
        if e.entry:  # the deployment at 0s stops no tasks
            self.stops_tasks = self.stops_tasks or e.stops
        if e.updates:
            self.updated[e.target] = None
        self.may_elect = self.may_elect or (e.disturbs.affects_nodes and not self._managers.isdisjoint(e.nodes))
        self.timers_until = max(self.timers_until, recorded.at + e.timer)

    def _on_component_command(self, recorded: Recorded) -> None:
        # A run without a duration ends during a pause of this length, so a component cannot prolong it forever.
        self.activity.on_command(recorded, long_pause=max(MAX_COMPONENT_WAIT, self.total + self.quiet_time))
        if self.activity.is_endless and not self.limits.may_never_rest:
            return
        e: events.ComponentCommand = recorded.event
        if e.verb in ("drain", "pause"):
            self._withheld.add(e.target)
        elif e.verb == "activate":
            self._withheld.discard(e.target)
        self.last_disturbance = recorded.at
        self.disturbed = True
        self.stops_tasks = self.stops_tasks or e.stops
        if e.updates:
            self.updated[e.target] = None

    def _on_node_left(self, recorded: Recorded) -> None:
        """Treat a node that leaves like one that was turned off."""
        self.has_fault = self.affects_node = True
        self.affects_manager = self.affects_manager or recorded.event.node in self._managers

    def _on_new_cluster_forced(self, recorded: Recorded) -> None:
        """Allow time for all nodes to find the new leader."""
        self.affects_node = self.affects_manager = True

    def _on_client_output(self, recorded: Recorded) -> None:
        """Record the existing services that a stack deploy updates."""
        if recorded.event.kind == "service" and recorded.event.action == "UPDATE":
            self.updated[recorded.event.name] = None

    # -- the parts --
    @property
    def _election_time(self) -> Micros:
        return ELECTION_TIMEOUTS * max(self.election_tick * SECOND, self.limits.longest_election_timeout // 2)

    @property
    def detection(self) -> Micros:
        return max(self._component_grace, detection_time(self.heartbeat + MARGIN, self.affects_manager))

    @property
    def withheld_time(self) -> Micros:
        return MAX_COMPONENT_WAIT if self._withheld else 0

    @property
    def quiet_time(self) -> Micros:
        """The time for which convergence must last: the detection time plus 0.5 s after a fault, otherwise 1 s."""
        if not self.has_fault:
            return MIN_QUIET_TIME
        return self.detection + MARGIN

    def parts(self) -> list[tuple[str, Micros]]:
        """Return (name, microseconds) for every part that applies, in the order of `PARTS`."""
        services = self.services.values()
        return [
            *self._node_parts(),
            *self._task_parts(),
            *self._service_parts(),
            ("restart delay", max([self._component_delay, *map(self._restart_delay, services)])),
            ("pull and start", max((s.start_time for s in services), default=0)),
            ("always", BASE_BOUND),
        ]

    def _node_parts(self) -> list[tuple[str, Micros]]:
        """Return the parts for getting a leader, and for every node to be back in its role or marked DOWN."""
        parts: list[tuple[str, Micros]] = []
        if self._engine_start:
            parts.append(("engine start", self._engine_start))
        backoff = self._reconnected_at - self.last_disturbance - self._engine_start
        if backoff > 0:
            parts.append(("reconnection", backoff))
        if self.affects_manager or self.may_elect or (self.changes_role and self.affects_node):
            timers = max(0, self.timers_until - self.last_disturbance)
            parts.append(("leader", self._election_time + timers))
            if len(self._lost_terms) >= LOST_ELECTIONS:
                parts.append(("lost elections", (len(self._managers) - 1) * self._election_time))
        if self.affects_node and (self._has_agents or self.services):
            parts += [("detection", self.detection), ("registration", REGISTRATION_TIME)]
        if self.withheld_time:
            parts.append(("withheld node", self.withheld_time))
        if self.changes_role and self._longest_fault:  # a node that was cut off for long has a long backoff
            parts.append(("role", min(2 * self._longest_fault, MAX_RENEWAL_BACKOFF)))
        return parts

    def _task_parts(self) -> list[tuple[str, Micros]]:
        """Return the parts for tasks that are slow to stop or to start."""
        parts: list[tuple[str, Micros]] = []
        stopping = max(map(self._slow_stops.time_for, self.services), default=0)
        if self.stops_tasks:
            longest_grace = max((service.stop_grace for service in self.services.values()), default=0)
            stopping = max(stopping, _stop_time(longest_grace))
        if stopping:
            parts.append(("stopping", stopping))
        if self._kill_time:
            parts.append(("kill", self._kill_time))
        if self._attempts.until > self.last_disturbance:
            parts.append(("failed attempts", self._attempts.until - self.last_disturbance))
        if (retries := self._retries.until - max(self.last_disturbance, self._attempts.until)) > 0:
            parts.append(("retries", retries))
        if self._slow_pulls.longest:
            parts.append(("slow pull", self._slow_pulls.longest))
        return parts

    def _service_parts(self) -> list[tuple[str, Micros]]:
        """Return the parts for updates, for jobs, and for services that wait for another service or a network."""
        services = self.services.values()
        parts: list[tuple[str, Micros]] = []
        updated = [self.services[name] for name in self.updated if name in self.services]
        update = max(map(self._update_time, updated), default=0)
        for name, rollback in self._rollbacks.items():
            if rollback.template == self.services[name].template:
                update = max(update, max(0, self._rollback_at - self.last_disturbance) + self._update_time(rollback))
        if update:
            parts.append(("update", update))
        jobs = [service for service in services if service.mode.endswith("job") and service.run_time]
        if jobs:
            parts.append(("jobs", max(map(self._job_duration, jobs)) + sum(map(self._late_rounds, jobs))))
        if self._reactions:
            parts.append(("applications", self._applications_time()))
        if self._network_syncs.waits and (waited := self._network_syncs.time_after(self.last_disturbance)):
            parts.append(("network sync", waited))
        return parts

    def _restart_delay(self, service: events.ServiceChanged) -> Micros:
        """Return the service's restart delay. A long delay counts only once a task may be waiting for it.

        Otherwise a service such as a daily cleanup would prolong every run.
        """
        may_wait = service.service in self.updated or service.service in self._restarted
        longest = max(service.restart_delay, self._component_delay)
        if longest > BASE_BOUND and service.service in self._retries.delayed_twice:
            return 2 * longest  # `BASE_BOUND` has room for a shorter one
        return service.restart_delay if may_wait or service.restart_delay <= MAX_COMPONENT_WAIT else 0

    def _applications_time(self) -> Micros:
        """Return the worst case, in which the dependencies form one chain and each service is replaced once more."""
        services = self.services.values()
        replace_time = max((_stop_time(s.stop_grace) + s.restart_delay + s.start_time for s in services), default=0)
        return sum(self._boots.get(needed, 0) + within + replace_time for needed, within in self._reactions.items())

    def _job_duration(self, job: events.ServiceChanged) -> Micros:
        """Return how long a job's containers run (x-sim `run`), round after round."""
        rounds = ceil(job.completions / max(job.replicas, 1)) or 1
        if job.service in self._not_restarted:
            rounds += 1  # the orchestrator fills the slot all the same, when another task completes
        return rounds * _round_time(job)

    def _late_rounds(self, job: events.ServiceChanged) -> Micros:
        """Return the time for tasks that waited for room. Tasks that fail and wait again cannot add time forever."""
        tasks = self.node_count if job.mode.startswith("global") else job.completions
        return min(self._placed_late[job.service], tasks) * _round_time(job)

    def _update_time(self, service: events.ServiceChanged) -> Micros:
        """Return batches × (delay + monitor + the time to stop and start one task)."""
        tasks = self.node_count if service.mode.startswith("global") else service.replicas
        batches = ceil(tasks / service.parallelism) if service.parallelism else 1
        # The old tasks may have a longer grace period than the new spec.
        slow_stop = min(self._slow_stops.time_for(service.service), MAX_STOP_TIME)
        slow_stop = max(slow_stop, self._slow_stops.unassigned_wait(service.service, MAX_STOP_TIME))
        per_task = max(_stop_time(service.stop_grace), slow_stop) + self._kill_time + service.start_time
        per_task += self._slow_pulls.longest
        delay = max(service.update_delay, self._update_delays.get(service.service, 0))
        return batches * (delay + service.monitor + per_task)

    @property
    def total(self) -> Micros:
        return sum(dict(self.parts()).values())

    @property
    def possible_second_delay(self) -> Micros:
        """How much `total` may still grow, because the loss of a waiting task shows only when its delay is over."""
        delays = (restart.delay for task, restart in self._retries.waiting.items() if task in self._retries.disturbed)
        return max((delay for delay in delays if delay > BASE_BOUND), default=0)

    def describe(self) -> str:
        """Return a text such as `bound 64.7s = detection 16.5s + registration 30s + ...`."""
        parts = " + ".join(f"{name} {format_duration(us)}" for name, us in self.parts() if us)
        return f"bound {format_duration(self.total)} = {parts}"


def _round_time(job: events.ServiceChanged) -> Micros:
    return job.start_time + job.run_time + MARGIN


def _stop_time(grace: Micros) -> Micros:
    """Return the time that any task is given to stop. `SlowStops` allows more for a container that needs it."""
    return min(SIGNAL_DELAY + grace, MAX_STOP_TIME)


def _call_each(handlers: list[Callable[[Recorded], None]], recorded: Recorded) -> None:
    for handler in handlers:
        handler(recorded)
