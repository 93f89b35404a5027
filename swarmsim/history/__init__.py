"""The one reading of a run: what was so when, derived from its trace. Checks, figures and the report all ask it.

    history = History(trace)                     # or `result.history`: built once, when first asked for
    history.nodes.by_name["m1"].role.at(at)      # a StepFunction for everything that changes over time
    history.services.by_name["web"].serving.now
    history.nodes.leader.at(at)
    history.downtime["web"].outages

    nodes           on or off, part in the Raft group, term, state in the store, links; who leads
    services        wanted, listed by the store, running, serving; updates, tasks by state
    members         members of the Raft group that are gone and still count
    tasks           a task's life in the store, and where its container runs
    stages          which stage made each write: API, orchestrator, allocator, scheduler, dispatcher
    pipeline        each task's way through the stages
    elections       which candidacies began with an election timeout
    reachability    who can reach whom on which port, as a networkx graph; who is cut off by a partition
    entries         faults and steps: when, and whom they hit
    short           when fewer tasks of a service served than it had before; `starts` finds interrupted starts
    downtime        how long each service was down or degraded: the figures that every report shows
    crash_loops     when a service's containers kept exiting with an error
    leaderless      when no leader could commit a write
    missing         why a service lacked replicas at a given time
    images          versions of images that have the same name
    data            volumes and paths that stayed behind when a task moved; `writers` finds two tasks on one
    requests        clients, and how their requests fared; `traffic` has what decides about that
    logs            what each server's Raft log held
    tasks_by_node   what the tasks of each node are doing
    step_function   a value over time

The checks *raft safety*, *task transitions* and *convergence* judge a run by readings of their own, so that a mistake
here cannot hide one there.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import cached_property

from ..api.values import Micros
from ..trace.events import ClusterChanged, FaultEnded, FaultStarted, HostsReady, StepAnswered, StepSent, SwarmReady
from ..trace.recorder import Recorded, Trace
from .crash_loops import CrashLoops
from .data import Data, read_data
from .downtime import Downtime, Period, read_downtime, read_unreachable
from .elections import Timeout, read_timeouts
from .entries import Entries
from .images import Images, read_images
from .leaderless import periods_without_leader
from .logs import Logs
from .nodes import Nodes
from .pipeline import Pipeline
from .reachability import Reachability
from .requests import Client, clients
from .services import Services
from .short import Outage, outages
from .stages import Action, read_actions
from .step_function import StepFunction
from .tasks import Tasks
from .tasks_by_node import NodeTasks, tasks_by_node

#: A chain of causes ends at what an entry of the timeline did.
_ENTRIES = (FaultStarted, FaultEnded, StepSent)


class History:
    """All that the trace tells so far; `hear` takes one more event, for who follows a run as it goes."""

    def __init__(self, trace: Trace) -> None:
        self.trace = trace
        self.end: Micros = 0  # the time of the last event
        self.ready: SwarmReady | HostsReady | None = None
        self.heartbeat: StepFunction[Micros] = StepFunction(5_000_000)  # how often the dispatcher wants to hear agents
        self.nodes = Nodes()
        self.services = Services()
        self.tasks = Tasks(self.services)
        self.entries = Entries()
        self._hears: dict[type, list[Callable[[Recorded], None]]] = {
            SwarmReady: [self._ready],
            HostsReady: [self._ready],
            ClusterChanged: [self._cluster],
        }
        for subject in (self.nodes, self.services, self.tasks, self.entries):
            for kind, handler in subject.handlers.items():
                self._hears.setdefault(kind, []).append(handler)
        for recorded in trace:
            self.hear(recorded)

    def hear(self, recorded: Recorded) -> None:
        if recorded.at != self.end:
            self.services.advance(recorded.at)
        for handler in self._hears.get(type(recorded.event), ()):
            handler(recorded)
        self.end = recorded.at

    def _ready(self, recorded: Recorded) -> None:
        self.ready = recorded.event
        self.heartbeat = StepFunction(recorded.event.heartbeat_period)

    def _cluster(self, recorded: Recorded) -> None:
        if recorded.event.heartbeat_period > 0:  # the dispatcher ignores 0
            self.heartbeat.put(recorded.at, recorded.event.heartbeat_period)

    @cached_property
    def only_raft(self) -> bool:
        """Is it a Raft-only cluster?"""
        return self.trace.is_raft_alone()

    @cached_property
    def logs(self) -> Logs:
        return Logs(self.trace, self.end)

    @cached_property
    def actions(self) -> dict[int, Action]:
        """The stage behind each event that has one, and what it changed, by seq."""
        return read_actions(self.trace)

    @cached_property
    def pipeline(self) -> Pipeline:
        return Pipeline(self.trace, self.actions)

    @cached_property
    def election_timeouts(self) -> dict[int, Timeout]:
        """By the seq of the candidacy that each one started."""
        return read_timeouts(self.trace)

    @cached_property
    def reachability(self) -> Reachability:
        return Reachability(self.trace, self.nodes)

    @cached_property
    def tasks_by_node(self) -> dict[str, NodeTasks]:
        return tasks_by_node(self.trace)

    @cached_property
    def outages(self) -> dict[str, list[Outage]]:
        """When each service had lost serving tasks, as the first baseline files measured it. See `downtime`."""
        return {name: outages(service, self.end) for name, service in self.services.by_name.items()}

    @cached_property
    def downtime(self) -> dict[str, Downtime]:
        """For each service, how long it was down and how long it was degraded."""
        return read_downtime(self, self.end)

    @cached_property
    def crash_loops(self) -> CrashLoops:
        return CrashLoops(self)

    @cached_property
    def without_leader(self) -> list[Period]:
        """The periods in which no leader could commit a write."""
        return periods_without_leader(self)

    @cached_property
    def unreachable(self) -> dict[str, StepFunction[int]]:
        """For each service, how many of its serving tasks are on nodes that a partition has cut off."""
        return read_unreachable(self)

    @cached_property
    def why_not_measured(self) -> str:
        """Why the absence of an outage proves nothing in this run; "" if it does."""
        for entry in self.entries.not_fired:
            return f"`{entry}` did not fire"
        accepted = {one.cause for one in self.trace.of(StepAnswered) if not one.event.error}
        for one in self.trace.of(StepSent):
            e: StepSent = one.event
            if e.verb in ("create", "deploy") and one.seq not in accepted and e.target not in self.services.by_name:
                return f"`{e.verb} {e.target}` did not succeed"
        return ""

    @cached_property
    def data(self) -> Data:
        """Where tasks keep what only one node has, and what stayed on a node when its task moved."""
        return read_data(self.trace)

    @cached_property
    def images(self) -> Images:
        """Which services got another version of an image under the same name, and which version each task runs."""
        return read_images(self.trace, self.roots)

    @cached_property
    def clients(self) -> list[Client]:
        """Who sent requests, and how they fared."""
        return clients(self.trace, self.end, self.nodes.leader)

    @property
    def worst_outage(self) -> tuple[str, Outage] | None:
        """The service and the time in which it missed most: how long, times the share of its tasks that was missing."""
        found = [(name, outage) for name, downtime in self.downtime.items() for outage in downtime.outages]
        return max(found, key=lambda one: one[1].length * (1 - one[1].lowest / one[1].wanted), default=None)

    @property
    def longest_outage(self) -> float | None:
        """The longest time that a service was short, in seconds; None where none was."""
        return max((one.longest / 1e6 for one in self.downtime.values() if one.outages), default=None)

    @cached_property
    def roots(self) -> list[int]:
        """For each seq that of what it came of in the end: an entry's beginning or end, or the first of its chain."""
        roots = [0]
        for recorded in self.trace.events:
            first = type(recorded.event) in _ENTRIES or not recorded.cause
            roots.append(recorded.seq if first else roots[recorded.cause])
        return roots

    def root(self, seq: int) -> Recorded:
        return self.trace[self.roots[seq]]


def read(source: Trace | History) -> History:
    """The history of a trace; a history is given back as it is."""
    return source if isinstance(source, History) else History(source)


__all__ = ["Downtime", "History", "Outage", "StepFunction", "outages", "read"]
