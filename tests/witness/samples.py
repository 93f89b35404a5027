"""Defines what the sampler observes, and the naive judge reads."""

from bisect import bisect_right
from dataclasses import dataclass, field
from enum import Enum
from typing import Any, NamedTuple


class Reach(Enum):
    """The working nodes from which a request gets to a container."""

    ALL = "all"
    SOME = "some"  # the client has a route, but other nodes are blocked
    NO_ROUTE = "no route"
    CUT_OFF = "cut off"


class Gossip(NamedTuple):
    """What one node knows. While its engine is off, this is what it knew last."""

    engine_runs: bool
    missing_addresses: frozenset[str]  # the nodes whose overlay addresses it lacks
    tasks: frozenset[str]  # the tasks to which its ingress load balancer sends traffic
    awaits_ingress: bool = False  # it has not joined ingress yet, because a sync gets no answer


class Container(NamedTuple):
    task: str
    service: str
    slot: int
    node: str
    serving: bool  # it answers on its own node
    awaiting_health: bool  # it has a health check that has not passed yet
    failing: bool  # it hangs, or a service that it needs is unavailable
    version: int  # equal for containers of one service whose tasks have the same spec
    has_run_time: bool
    is_on_ingress: bool  # the only network that the client is sure to be on
    started_at: int
    reach: Reach = Reach.ALL  # set after the run, by `routes.add_routes`


class Exit(NamedTuple):
    """A container has reached the end of its `run` time."""

    time: int
    service: str
    version: int
    code: int
    task: str
    finished: bool  # it exited with 0, publishes no port, and is not restarted or is periodic
    overdue_at: int | None  # when its successor should have taken over; None if it is not restarted


class Task(NamedTuple):
    id: str
    service: str
    state: str
    desired: str
    node: str
    error: str
    slot: int


class Service(NamedTuple):
    replicas: int | None  # None unless it is replicated; 0 once it is removed
    update: str
    iteration: int | None
    completed: frozenset[str]  # the tasks of this iteration that have been seen COMPLETE
    constrained: bool
    spec: Any
    is_removed: bool = False


class Store(NamedTuple):
    nodes: dict[str, str]
    settings: dict[str, Any]  # the spec of each node
    services: dict[str, Service]
    tasks: list[Task]


class Sample(NamedTuple):
    containers: list[Container]  # only the running ones
    leader: str | None
    store: Store
    views: dict[str, dict[str, Any]] | None = None  # by node and property, if asked for; see `node_views`


class Entry(NamedTuple):
    data: dict[str, Any]
    began: int | None
    ended: int | None
    nodes: tuple[str, ...]
    refused: bool
    met_at: int | None  # when the runner found its `when` condition true
    releases: tuple[tuple[int, str], ...] = ()  # when a `recover` released each node; see `repairs`
    repaired_by: tuple[str, ...] = ()  # the entries that released those nodes

    @property
    def is_repair(self) -> bool:
        return "recover" in self.data or "heal" in self.data


@dataclass(eq=False)
class Observed:
    """`samples[i]` is the state at the end of every microsecond from `times[i]` until the next of the `times`."""

    nodes: list[str] = field(default_factory=list)  # in the order of the cluster
    times: list[int] = field(default_factory=list)
    samples: list[Sample] = field(default_factory=list)
    starts: list[tuple[int, str]] = field(default_factory=list)  # when a container started, and of which service
    elections: list[int] = field(default_factory=list)  # when a manager became leader
    entries: dict[str, Entry] = field(default_factory=dict)
    tasks: dict[str, Task] = field(default_factory=dict)  # the last state of every task, in the order of creation
    exits: list[Exit] = field(default_factory=list)
    #: The time and the task of each container that started and died within one microsecond, and is in no sample.
    instant_deaths: set[tuple[int, str]] = field(default_factory=set)
    #: By service and needed service: the times at which a container began to miss the needed one.
    missed_at: dict[tuple[str, str], list[int]] = field(default_factory=dict)
    failed_starts: list[tuple[int, str]] = field(
        default_factory=list
    )  # when `fail_tasks` failed a task, and its service
    committers: list[tuple[int, str | None]] = field(default_factory=list)  # each change of the leader that can commit
    gossip: dict[int, dict[str, Gossip]] = field(default_factory=dict)  # by the time of a change, and by node
    off: dict[int, set[str]] = field(default_factory=dict)  # the nodes that are off or frozen, by the time of a change
    old_addresses: list[tuple[int, set[str]]] = field(default_factory=list)  # each change of who advertises one
    #: By the time of a change: the services of which each client reaches a container that has no route from another.
    answered_anyway: dict[int, set[str]] = field(default_factory=lambda: {0: set()})
    steady: int | None = None
    gave_up: list[int] = field(default_factory=list)  # when the runner stopped waiting for `when` conditions
    end: int = 0  # the last microsecond of the run

    def actions(self) -> list[Entry]:
        """Return the faults and commands that began. A client's requests, `recover` and `heal` are neither."""
        begun = (entry for entry in self.entries.values() if entry.began is not None)
        return [entry for entry in begun if "request" not in entry.data and not entry.is_repair]

    def at(self, time: int) -> Sample:
        return self.samples[max(0, bisect_right(self.times, time) - 1)]

    def during(self, first: int, last: int) -> list[tuple[int, Sample]]:
        """Return the samples from `first` to `last` inclusive, each with the time from which it applies."""
        later = [(time, sample) for time, sample in zip(self.times, self.samples, strict=True) if first < time <= last]
        return [(first, self.at(first)), *later] if first <= last else []
