"""Derives the state of nodes, services and tasks over time from a run's trace, for checks, plots and the report.

    history = History(trace)                     # or `result.history`, which is built on first use
    history.nodes.by_name["m1"].role.at(at)      # every value that changes over time is a StepFunction
    history.replicas.of("web").counts[View.AVAILABLE].now
    history.nodes.leader.at(at)
    history.downtime["web"].outages

Read `step_function` first, then `History` below. Most of its attributes are computed by one module:

    nodes           each host's power, Raft role, term, state in the store and link faults; the current leader
    services        each service's desired, listed, running and serving replicas, its updates and its tasks
    needed_nodes    the nodes on which a global service needs a task
    members         the Raft configuration, including members that are gone but still count for the quorum
    tasks           every stored version of each task, and the node on which its container runs
    stages          the stage that made each write: API, orchestrator, allocator, scheduler or dispatcher
    pipeline        each task's path through those stages
    elections       the candidacies that were started by an election timeout
    reachability    which hosts can reach each other on each port, and which can reach the quorum
    manager_status  whether `docker node ls` shows a manager as reachable
    node_views      each node's effective role, its state in gossip, and whether its Raft log is caught up
    proposed_values the values in each Raft log, and those that the server knows to be committed
    beliefs         how many nodes believed that a node was alive, suspected it, or believed that it was dead
    entries         the start, end and target nodes of each fault and step
    replicas        the one record of whether each replica is available and reachable, with its `reasons` and `routes`
    downtime        the outages, and the time down, degraded or unreachable; `starts` finds interrupted starts
    paths           the time down of an entry point, which needs several services; see also `closed_entry_points`
    uptime          the share of the time without being down; `long_runs` says which reports lead with it
    down_causes     what kept a service or an entry point down at each moment; see `first_causes`, `node_faults`
    outage_records  each outage with a short cause, for tables and sums
    crash_loops     the periods in which a service's containers kept exiting
    leaderless      the periods in which no leader could commit a write
    missing         the replicas that a service lacked at a given time, and the phases of an outage
    absent_nodes    the periods in which a global service lacked only the replicas of nodes that were away
    outage_causes   what took a replica, and what kept it from coming back; `unsuitable` explains each node
    duplicates      the periods in which one replica had two containers
    constraints     the placement constraint because of which a task has no node
    expired_waits   the tasks that were started because their predecessor had not stopped within a minute
    images          different versions of an image that have the same name
    local_data      volumes and paths left behind when a task moved; `writers` finds concurrent writers
    edges           the calls that the specs break, the addresses that containers keep, and the routes back
    requests        clients and the results of their requests, computed from the state in `traffic`
    logs            the contents of each server's Raft log
    tasks_by_node   the number of starting, running and stopping tasks on each node
    places          the number of a service's containers on some nodes, or for each value of a label

The checks *raft safety*, *task transitions* and *convergence* read the trace independently, so that a bug in this
package cannot hide a violation from them.
"""

from bisect import bisect_right
from collections import Counter
from collections.abc import Callable, Hashable
from functools import cached_property
from typing import TYPE_CHECKING, Any, Protocol

from swarmsim.api.values import Micros
from swarmsim.trace import events
from swarmsim.trace.application import Application
from swarmsim.trace.partitions import Partitions
from swarmsim.trace.recorder import Recorded, Trace
from .crash_loops import CrashLoops
from .downtime import MIN_UPTIME, Downtime, ServiceOutage, read_downtime
from .entries import EntryHistory, TimelineAction
from .node_views import NodeViews
from .nodes import NodeHistories
from .proposed_values import ProposedValues
from .reachability import Reachability
from .reasons import View
from .replicas import Loss, Replicas
from .requests import ClientRequests, clients
from .services import ServiceHistories
from .starts import interruptions
from .step_function import FOREVER, Period, StepFunction, joint_spans, running_total
from .tasks import TaskHistories

if TYPE_CHECKING:
    from .duplicates import Duplicate
    from .elections import Timeout
    from .expired_waits import ExpiredWait
    from .images import ImageHistory
    from .local_data import LocalData
    from .logs import LogHistories
    from .pipeline import TaskPipeline
    from .places import PlaceQuery, Places
    from .stages import StageAction
    from .tasks_by_node import NodeTasks

#: The start and end of timeline entries. A chain of causes is not followed beyond these events.
_ENTRY_EVENTS = (events.FaultStarted, events.FaultEnded, events.StepSent, events.ComponentCommand)


class History:
    """The history of the events in a trace. To follow a live run, pass each new event to `on_event`."""

    def __init__(self, trace: Trace, desired_only: bool = False) -> None:
        self.trace = trace
        self._desired_only = desired_only
        self.end: Micros = 0  # the time of the last event
        self.seq = 0  # its number
        self._replicas: Replicas | None = None
        self._derived: dict[Hashable, Any] = {}  # see `derived`
        self._derived_seq = 0
        self.ready: events.SwarmReady | events.HostsReady | None = None
        self.heartbeat: StepFunction[Micros] = StepFunction(5_000_000)  # the agents' heartbeat period
        self.nodes = NodeHistories()
        self.services = ServiceHistories(desired_only)
        self.tasks = TaskHistories(self.services)
        self.entries = EntryHistory()
        #: Repeats the run, and lets no entry begin from the given time on. Returns None if that cannot be done.
        self.without_entries_from: Callable[[Micros], History | None] = lambda at: None
        #: Repeats a run that had no `duration` with this one. It is None if the run had one, or cannot be repeated.
        self.with_duration: Callable[[Micros], History] | None = None
        self.places: dict[PlaceQuery, Places] = {}  # filled by `places.places_of`
        self._handlers: dict[type, list[Callable[[Recorded], None]]] = {
            events.SwarmReady: [self._on_ready],
            events.HostsReady: [self._on_ready],
            events.ClusterChanged: [self._on_cluster_changed],
        }
        for subject in (self.nodes, self.services, self.tasks, self.entries):
            for kind, handler in subject.handlers.items():
                self._handlers.setdefault(kind, []).append(handler)
        for recorded in trace:
            self.on_event(recorded)

    def on_event(self, recorded: Recorded) -> None:
        if recorded.at != self.end:
            self.services.advance(recorded.at)
        for handler in self._handlers.get(type(recorded.event), ()):
            handler(recorded)
        self.end, self.seq = recorded.at, recorded.seq

    def advance(self, to: Micros) -> None:
        """Let time pass in a live run. Programs may begin to accept connections, which no event marks."""
        assert to >= self.end, f"the history is already at {self.end}, after {to}"
        self.services.advance(to)
        self.end = to

    def as_of(self, at: Micros) -> History:
        """Return the history that a run would have if it had ended at that time."""
        trace = self.trace.copy()
        trace.describe_application = self.trace.describe_application
        trace.truncate(bisect_right(trace.events, at, key=lambda recorded: recorded.at))
        history = History(trace, self._desired_only)
        history.advance(at)
        return history

    @property
    def as_desired(self) -> History:
        """The history in which a global service needs only the tasks that the managers desire (see `needed_nodes`)."""
        has_vacancies = any(service.needed_nodes.had_vacancy for service in self.services.by_name.values())
        return self.derived(_as_desired) if has_vacancies else self

    def _on_ready(self, recorded: Recorded) -> None:
        self.ready = recorded.event
        self.heartbeat = StepFunction(recorded.event.heartbeat_period)

    def _on_cluster_changed(self, recorded: Recorded) -> None:
        if recorded.event.heartbeat_period > 0:  # the dispatcher ignores 0
            self.heartbeat.put(recorded.at, recorded.event.heartbeat_period)

    def asks_about(self, topic: str) -> bool:
        """Return whether an expectation or a `when` of the run is about the topic (see `SwarmReady`)."""
        return self.ready is not None and topic in self.ready.topics

    @cached_property
    def is_raft_only(self) -> bool:
        return self.trace.is_raft_only()

    @cached_property
    def application(self) -> Application:
        return self.trace.describe_application()

    @cached_property
    def logs(self) -> LogHistories:
        from .logs import LogHistories

        return LogHistories(self.trace, self.end)

    @cached_property
    def actions(self) -> dict[int, StageAction]:
        """The stage that caused each event and the change that it made, by the event's seq."""
        from .stages import read_actions

        return read_actions(self.trace)

    @cached_property
    def pipeline(self) -> TaskPipeline:
        from .pipeline import TaskPipeline

        return TaskPipeline(self.trace, self.actions)

    @cached_property
    def election_timeouts(self) -> dict[int, Timeout]:
        """The expired election timeouts, by the seq of the candidacy that each one started."""
        from .elections import read_timeouts

        return read_timeouts(self.trace)

    @cached_property
    def partitions(self) -> Partitions:
        """The network faults over time. Unlike `reachability`, this follows a live run."""
        partitions = Partitions(self.trace)
        for kind in Partitions.EVENTS:
            self._handlers.setdefault(kind, []).append(partitions.on_event)
        return partitions

    @cached_property
    def node_views(self) -> NodeViews:
        return self._following(NodeViews(self))

    @cached_property
    def proposed_values(self) -> ProposedValues:
        return self._following(ProposedValues())

    def _following[Views: (NodeViews, ProposedValues)](self, views: Views) -> Views:
        for recorded in self.trace.of(*views.handlers):
            views.handlers[type(recorded.event)](recorded)
        for kind, handler in views.handlers.items():  # follow a live run
            self._handlers.setdefault(kind, []).append(handler)
        return views

    @cached_property
    def reachability(self) -> Reachability:
        return Reachability(self.trace, self.nodes)

    @cached_property
    def tasks_by_node(self) -> dict[str, NodeTasks]:
        from .tasks_by_node import tasks_by_node

        return tasks_by_node(self.trace)

    @property
    def replicas(self) -> Replicas:
        """The record of each replica. It is computed on first use, and then follows a live run."""
        if self._replicas is None:
            self._replicas = Replicas(self)
        self._replicas.catch_up()
        return self._replicas

    def derived[T](self, compute: Callable[..., T], *arguments: Hashable) -> T:
        """Return `compute(self, *arguments)`, which is computed again only if a live run has gone on."""
        if self._derived_seq != self.seq:
            self._derived, self._derived_seq = {}, self.seq
        if (compute, arguments) not in self._derived:
            self._derived[compute, arguments] = compute(self, *arguments)
        result: T = self._derived[compute, arguments]
        return result

    def interruptions(self, view: View) -> dict[str, list[Loss]]:
        """Return the interrupted starts of each service, in order."""
        return self.derived(interruptions, view)

    @cached_property
    def downtime(self) -> dict[str, Downtime]:
        """The time that each service was down or degraded, by service name."""
        return read_downtime(self, self.end)

    @cached_property
    def unreachable(self) -> dict[str, Downtime]:
        """The same for a client on another node: *down* is the time unreachable, and *degraded* partly unreachable.

        If the run skipped gossip, only blocked overlay traffic can make these times differ from `downtime`.
        """
        return read_downtime(self, self.end, View.REACHABLE)

    def availability(self, service: str, view: View) -> Downtime:
        assert view is not View.SERVING, "`serving` is a count, and has no outages"
        return (self.downtime if view is View.AVAILABLE else self.unreachable)[service]

    def without_route(self, service: str) -> StepFunction[int]:
        """Return the number of containers that answer on their own node, but are cut off or have no route."""
        count = StepFunction(0)
        counts = self.services.by_name[service].serving, self.replicas.of(service).counts[View.SERVING]
        for at, _, (answering, serving) in joint_spans(0, self.end + 1, *counts):
            count.put(at, answering - serving)
        return count

    def is_longer_unreachable(self, service: str) -> bool:
        """Return whether the service was unreachable for at least a second longer than it was down."""
        seen, own = self.unreachable[service], self.downtime[service]
        return seen.total_down - own.total_down >= MIN_UPTIME or seen.ends_down > own.ends_down

    @cached_property
    def crash_loops(self) -> CrashLoops:
        return CrashLoops(self)

    @property
    def measured_until(self) -> Micros:
        """The end of the run, without the time that it added to recover from its last failures with a rate."""
        return self.entries.failures_ended_at or self.end

    @cached_property
    def without_leader(self) -> list[Period]:
        """The periods in which no leader could commit a write."""
        from .leaderless import periods_without_leader

        return periods_without_leader(self)

    @cached_property
    def leader_answers(self) -> StepFunction[bool]:
        """Whether a command such as `docker service ls` gets an answer."""
        from .leaderless import leader_answers

        return leader_answers(self)

    @cached_property
    def why_not_measured(self) -> str:
        """The reason why the absence of an outage proves nothing in this run, or "" if there is none."""
        if not_fired := list(self.entries.not_fired):
            return f"`{not_fired[0]}` did not fire"
        accepted = {answer.cause for answer in self.trace.of(events.StepAnswered) if not answer.event.error}
        for step in self.trace.of(events.StepSent):
            e: events.StepSent = step.event
            if e.verb in ("create", "deploy") and step.seq not in accepted and e.target not in self.services.by_name:
                return f"`{e.verb} {e.target}` did not succeed"
        return ""

    @cached_property
    def data(self) -> LocalData:
        """The location of the tasks' node-local data, and the data that was left behind when a task moved."""
        from .local_data import read_data

        return read_data(self.trace)

    @cached_property
    def duplicates(self) -> list[Duplicate]:
        """The periods in which a replica had two containers."""
        from .duplicates import read_duplicates

        return read_duplicates(self)

    @cached_property
    def hosts_on(self) -> StepFunction[int]:
        """The number of hosts whose engine runs."""
        changes: Counter[Micros] = Counter()
        for node in self.nodes.by_name.values():
            for since, until, is_on in node.on.spans(node.since, FOREVER):
                changes[since] += is_on
                changes[until] -= is_on
        return running_total(changes)

    @cached_property
    def expired_waits(self) -> list[ExpiredWait]:
        """The tasks that started while their predecessor still ran, because the wait for it expired."""
        from .expired_waits import read_expired_waits

        return read_expired_waits(self.trace, self.tasks, self.nodes)

    @cached_property
    def images(self) -> ImageHistory:
        """The changes of digest under an unchanged image name, and the digest that each task's tag resolved to."""
        from .images import read_images

        return read_images(self.trace, self.roots)

    @cached_property
    def clients(self) -> list[ClientRequests]:
        """The simulated clients, with the results of their requests."""
        return clients(self.trace, self.end, self.nodes.leader)

    @property
    def worst_outage(self) -> tuple[str, ServiceOutage] | None:
        """The service name and outage with the highest product of duration and fraction of replicas missing."""
        candidates = [(name, outage) for name, downtime in self.downtime.items() for outage in downtime.outages]
        return max(candidates, key=lambda pair: pair[1].length * (1 - pair[1].lowest / pair[1].desired), default=None)

    @property
    def longest_outage(self) -> float | None:
        """The length of the longest outage of any service in seconds, or None if there was no outage."""
        return max((downtime.longest / 1e6 for downtime in self.downtime.values() if downtime.outages), default=None)

    @cached_property
    def roots(self) -> list[int]:
        """The seq of each event's root cause: an entry's start or end, a component's command, or an uncaused event."""
        roots = [0]
        for recorded in self.trace.events:
            is_root = type(recorded.event) in _ENTRY_EVENTS or not recorded.cause
            roots.append(recorded.seq if is_root else roots[recorded.cause])
        return roots

    def root(self, seq: int) -> Recorded:
        return self.trace[self.roots[seq]]

    def entry_event(self, seq: int) -> Recorded:
        """Return the root cause of an event, looking past a component's commands, which may react to an entry."""
        root = self.root(seq)
        while isinstance(root.event, events.ComponentCommand) and root.cause:
            root = self.root(root.cause)
        return root

    def entry_behind(self, seq: int) -> TimelineAction | None:
        """Return the entry to whose start or end the recorded causes of an event lead."""
        root = self.entry_event(seq)
        if root.seq in self.entries.parts:
            return self.entries.parts[root.seq]
        # The end of a fault is caused by its start.
        return self.entries.by_seq.get(root.cause if isinstance(root.event, events.FaultEnded) else root.seq)


def _as_desired(history: History) -> History:
    return History(history.trace, desired_only=True)


class HasTrace(Protocol):
    """A `Result`, a `Cluster` or a `History`."""

    @property
    def trace(self) -> Trace: ...


TraceSource = Trace | HasTrace


def read(source: TraceSource) -> History:
    """Return the history of a trace. A `History` is returned unchanged."""
    if isinstance(source, History):
        return source
    return History(source if isinstance(source, Trace) else source.trace)


__all__ = ["Downtime", "History", "ServiceOutage", "StepFunction", "TraceSource", "View", "read"]
