"""Samples the containers, the managers and the store of a running simulation, without reading the trace.

The samples cover every microsecond of the simulator's clock, so no answer depends on a sampling interval. That is
affordable because nothing changes between two events, except that a program begins to listen. A sample is therefore
taken only at those times, and is kept only if it differs from the previous one.

The runner supplies the anchors: the time of `steady`, and each entry's start, end and affected nodes.
"""

from __future__ import annotations

from bisect import bisect_right
from dataclasses import dataclass, field
from typing import Any, NamedTuple
from unittest.mock import patch

import swarmsim
from swarmsim.api.health import Health, health_check
from swarmsim.swarm.agent.service_binding import ServiceBinding
from swarmsim.world.sim.engine import Engine
from .leaderless import committer

STOPPED = ("shutdown", "remove")


class Container(NamedTuple):
    task: str
    service: str
    slot: int
    node: str
    serving: bool
    awaiting_health: bool  # it has a health check that has not passed yet
    failing: bool  # it hangs, or a service that it needs is unavailable
    version: int  # equal for containers of one service whose tasks have the same spec
    has_run_time: bool


class Exit(NamedTuple):
    """A container has reached the end of its `run` time."""

    time: int
    service: str
    version: int
    code: int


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


class Store(NamedTuple):
    nodes: dict[str, str]
    settings: dict[str, Any]  # the spec of each node
    services: dict[str, Service]
    tasks: list[Task]


class Sample(NamedTuple):
    containers: list[Container]  # only the running ones
    leader: str | None
    store: Store


class Entry(NamedTuple):
    data: dict[str, Any]
    began: int | None
    ended: int | None
    nodes: tuple[str, ...]
    refused: bool


@dataclass(eq=False)
class Observed:
    """`samples[i]` is the state at the end of every microsecond from `times[i]` until the next of the `times`."""

    times: list[int] = field(default_factory=list)
    samples: list[Sample] = field(default_factory=list)
    starts: list[tuple[int, str]] = field(default_factory=list)  # when a container started, and of which service
    elections: list[int] = field(default_factory=list)  # when a manager became leader
    entries: dict[str, Entry] = field(default_factory=dict)
    exits: list[Exit] = field(default_factory=list)
    #: By service and needed service: the times of the samples in which a container could not reach the needed one.
    missed_at: dict[tuple[str, str], list[int]] = field(default_factory=dict)
    committers: list[tuple[int, str | None]] = field(default_factory=list)  # each change of the leader that can commit
    steady: int | None = None
    end: int = 0  # the last microsecond of the run

    def at(self, time: int) -> Sample:
        return self.samples[max(0, bisect_right(self.times, time) - 1)]

    def during(self, first: int, last: int) -> list[tuple[int, Sample]]:
        """Return the samples from `first` to `last` inclusive, each with the time from which it applies."""
        later = [(time, sample) for time, sample in zip(self.times, self.samples, strict=True) if first < time <= last]
        return [(first, self.at(first)), *later] if first <= last else []


def observe(spec: dict[str, Any]) -> tuple[swarmsim.Result, Observed]:
    """Run a scenario whose entries all have names. Return swarmsim's result and the sampler's observations."""
    balanced: dict[str, bool] = {}

    def spy(method: Any, value: bool) -> Any:
        def call(binding: ServiceBinding, task: Any, out: Any) -> None:
            balanced[task.id] = value
            method(binding, task, out)

        return patch.object(ServiceBinding, method.__name__, call)

    def on_run_time_over(engine: Engine, event: Any, method: Any = Engine._on_run_time_over) -> None:
        container, code, _ = event.value
        if container.running:
            sampler.seen.exits.append(Exit(engine.env.now, container.service, sampler.version(container), code))
        method(engine, event)

    exits = patch.object(Engine, "_on_run_time_over", on_run_time_over)
    with spy(ServiceBinding.activate, True), spy(ServiceBinding.disable, False), exits:
        simulation = swarmsim.Simulation(swarmsim.Scenario(**spec), live=False, gossip=False)
        sampler = _Sampler(simulation.cluster, balanced)
        simulation.env.after_each_microsecond(sampler.after_microsecond)
        result = simulation.run_to_end()
    sampler.sample(result.ended_at)
    seen, timeline = sampler.seen, simulation.timeline
    seen.end, seen.steady = result.ended_at, timeline.steady_at
    written = {entry["name"]: entry for entry in spec.get("timeline", ())}
    for name, state in timeline.states.items():
        entry = written[name.partition("-")[0]]  # `e1-2` is the second repetition or batch of `e1`
        seen.entries[name] = Entry(
            entry, state.fired_at, state.ended_at, timeline.targets.get(name, ()), bool(state.error)
        )
    return result, seen


class _Sampler:
    def __init__(self, cluster: Any, balanced: dict[str, bool]) -> None:
        self.cluster = cluster
        #: By task: True once its node adds it to the load balancers, and False once the node removes it.
        self.balanced = balanced
        self.stopped: set[str] = set()  # tasks that were shut down or removed
        self.stopped_early: set[str] = set()  # the stopped tasks whose container was not healthy yet
        self.stores: dict[str, Any] = {}  # by manager; a crashing one may have just applied a commit
        self.seen = Observed()
        self.listens_at: dict[str, int] = {}  # by task, for every container that has started
        self.terms = {(name, node.raft.term) for name, node in cluster.nodes.items() if name == cluster.leader()}
        self.specs: list[Any] = []  # by version
        self.versions: dict[str, int] = {}  # by task
        self.index = -1
        self.store = Store({}, {}, {}, [])

    def after_microsecond(self) -> None:
        now, next_event = self.cluster.env.now, self.cluster.env.peek()
        self.sample(now)
        for time in sorted(time for time in self.listens_at.values() if now < time < next_event):
            self.sample(time)

    def sample(self, now: int) -> None:
        containers = []
        for engine in self.cluster.engines.values():
            for container in engine.containers.values():
                if container.started_at is None:
                    continue
                if container.task not in self.listens_at:
                    listen = engine.draw_duration(
                        "listen", container.spec, container.spec.spec.container.behaviour.listen
                    )
                    self.listens_at[container.task] = container.started_at + listen
                    self.seen.starts.append((now, container.service))
                if container.exit_code is None:
                    containers.append(self._describe(container, now))
        leaders = []
        for name, node in self.cluster.nodes.items():
            if node.raft is None or not node.host.up:
                continue
            if node.raft.is_raft_leader:
                leaders.append((node.raft.term, name))
                if (name, node.raft.term) not in self.terms:
                    self.terms.add((name, node.raft.term))
                    self.seen.elections.append(now)
            self.stores[name] = node.store
        for store in self.stores.values():
            if store.index > self.index:
                self.index, self.store = store.index, _copy(store, self.store)
                self.stopped |= {task.id for task in self.store.tasks if task.desired in STOPPED}
        self.stopped_early |= self.stopped & {container.task for container in containers if container.awaiting_health}
        sample = Sample(containers, max(leaders)[1] if leaders else None, self.store)
        seen = self.seen
        if not seen.samples or (sample != seen.samples[-1] and now >= seen.times[-1]):
            seen.times.append(now)
            seen.samples.append(sample)
        leader = committer(self.cluster)
        if not seen.committers or leader != seen.committers[-1][1]:
            seen.committers.append((now, leader))

    def version(self, container: Any) -> int:
        if container.task not in self.versions:
            spec = container.service, container.spec.spec, container.spec.spec.container.behaviour
            if spec not in self.specs:
                self.specs.append(spec)
            self.versions[container.task] = self.specs.index(spec)
        return self.versions[container.task]

    def _describe(self, container: Any, now: int) -> Container:
        problems = container.program._problems if container.program else ()
        for needed in problems:
            self.seen.missed_at.setdefault((container.service, needed), []).append(now)
        checked = health_check(container.spec.spec.container) is not None
        serving = (
            now >= self.listens_at[container.task]
            and not problems
            and (container.health is Health.HEALTHY or not checked)
            and self.balanced.get(container.task, container.task not in self.stopped_early)
        )
        awaiting_health = checked and container.health is Health.STARTING
        return Container(
            container.task,
            container.service,
            container.slot,
            container.node,
            serving,
            awaiting_health,
            bool(problems),
            self.version(container),
            container.spec.spec.container.behaviour.run is not None,
        )


def _copy(store: Any, before: Store) -> Store:
    nodes = {node.description.hostname: node.status.state.name.lower() for node in store.nodes.values()}
    services = {name: service._replace(replicas=0) for name, service in before.services.items()}
    for service in store.services.values():
        known, placement = before.services.get(service.name), service.spec.task.placement
        completed = {
            task.id
            for task in store.tasks_of_service(service.id)
            if task.status.state.name == "COMPLETE" and task.job_iteration == service.job_iteration
        }
        services[service.name] = Service(
            getattr(service.spec.mode, "replicas", None),
            service.update_status.state.name.lower() if service.update_status else "none",
            service.job_iteration,
            frozenset(completed).union(known.completed if known and known.iteration == service.job_iteration else ()),
            bool(placement and any("node.labels" in constraint for constraint in placement.constraints)),
            service.spec,
        )
    tasks = [
        Task(
            task.id,
            task.service_name,
            task.status.state.name.lower(),
            task.desired_state.name.lower(),
            task.node_id,
            task.status.err,
            task.slot,
        )
        for task in store.tasks.values()
    ]
    return Store(nodes, {node.description.hostname: node.spec for node in store.nodes.values()}, services, tasks)
