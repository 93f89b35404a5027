"""Samples the containers, the managers, the store and gossip in a running simulation, without reading the trace.

The samples cover every microsecond of the simulator's clock, so no answer depends on a sampling interval. That is
affordable because nothing changes between two events, except that a program begins to listen. A sample is therefore
taken only at those times, and is kept only if it differs from the previous one.

The runner supplies the anchors: the time of `steady`, and each entry's start, end and affected nodes. It also
reports when it found a `when` condition true, which `triggers` checks against the samples.
"""

from functools import partial
from typing import Any
from unittest.mock import patch

import swarmsim
from swarmsim.api.health import Health, first_verdict, health_check
from swarmsim.runner import live
from swarmsim.runner.triggers import Triggers
from swarmsim.swarm.agent.service_binding import ServiceBinding
from swarmsim.world.sim.engine import Engine
from .leaderless import committer, has_committed
from .node_views import NodeViews
from .repairs import apply_repairs
from .routes import add_routes
from .samples import Container, Entry, Exit, Gossip, Observed, Sample, Service, Store, Task

SECOND = 1_000_000
STOPPED = ("shutdown", "remove")


def observe(spec: dict[str, Any], with_views: bool = False) -> tuple[swarmsim.Result, Observed]:
    """Run a scenario whose entries all have names. Return swarmsim's result and the sampler's observations."""
    balanced: dict[str, bool] = {}

    def spy(method: Any, value: bool) -> Any:
        def call(binding: ServiceBinding, task: Any, out: Any) -> None:
            balanced[task.id] = value
            method(binding, task, out)

        return patch.object(ServiceBinding, method.__name__, call)

    def on_run_time_over(engine: Engine, event: Any, method: Any = Engine._on_run_time_over) -> None:
        container, code, _ = event.value
        hangs = container.program is not None and container.program.hangs
        if container.running and not container.kill_blockers and not hangs:
            sampler.seen.exits.append(_exit(container, code, engine.env.now, sampler.version(container)))
        method(engine, event)

    def unblock(engine: Engine, container: Any, cause: int, method: Any = Engine.unblock) -> None:
        code, reason = container.pending_exit or (0, "")
        has_run_time = container.spec.spec.container.behaviour.run is not None  # otherwise it lacked a need
        if container.running and container.kill_blockers == 1 and reason == "exited" and has_run_time:
            sampler.seen.exits.append(_exit(container, code, engine.env.now, sampler.version(container)))
        method(engine, container, cause)

    def defect_failure(engine: Engine, task: Any, is_starting: bool, method: Any = Engine._defect_failure) -> Any:
        if failure := method(engine, task, is_starting):
            sampler.seen.failed_starts.append((engine.env.now, task.service_name))
        return failure

    exits = patch.multiple(Engine, _on_run_time_over=on_run_time_over, unblock=unblock, _defect_failure=defect_failure)

    # The forecast lets gossip go on after the end, so the last sample must come before it.
    def forecast_routes(cluster: Any, method: Any = live.forecast_routes) -> None:
        sampler.stop(cluster.env.now)
        method(cluster)

    def give_up(triggers: Any, bound: str, method: Any = Triggers.give_up) -> None:
        sampler.seen.gave_up.append(triggers.env.now)
        method(triggers, bound)

    forecast = patch.object(live, "forecast_routes", forecast_routes)
    timeouts = patch.object(Triggers, "give_up", give_up)
    with spy(ServiceBinding.activate, True), spy(ServiceBinding.disable, False), exits, forecast, timeouts:
        simulation = swarmsim.Simulation(swarmsim.Scenario(**spec), live=False, gossip=True)
        sampler = _Sampler(simulation.cluster, balanced)
        sampler.views = NodeViews(simulation.cluster) if with_views else None
        simulation.env.after_each_microsecond(sampler.after_microsecond)
        result = simulation.run_to_end()
    sampler.stop(result.ended_at)
    seen, timeline = sampler.seen, simulation.timeline
    seen.end, seen.steady = result.ended_at, timeline.steady_at
    written = {entry["name"]: entry for entry in spec.get("timeline", ())}
    for name, state in timeline.states.items():
        entry = written[name.partition("-")[0]]  # `e1-2` is the second repetition or batch of `e1`
        ended = None if "change_address" in entry else state.ended_at  # the new address stays
        nodes = timeline.targets.get(name, ())
        seen.entries[name] = Entry(entry, state.fired_at, ended, nodes, bool(state.error), state.met_at)
    apply_repairs(seen)
    add_routes(seen)
    return result, seen


def _exit(container: Any, code: int, now: int, version: int) -> Exit:
    task = container.spec
    policy = task.spec.restart
    condition = policy.condition.name if policy else "ANY"
    has_ports = bool(task.endpoint and task.endpoint.ports)
    if code or condition != "ANY" or task.job_iteration is not None:
        return Exit(now, container.service, version, code, container.task, not (code or has_ports), None)
    delay = policy.delay if policy and policy.delay is not None else 5 * SECOND
    periodic = delay >= 60 * SECOND and not has_ports
    behaviour, check = task.spec.container.behaviour, health_check(task.spec.container)
    start_time = behaviour.pull[1] + behaviour.start[1]
    if check:
        start_time += first_verdict(check, (behaviour.health or behaviour.listen)[1]).after
    overdue_at = now + delay + start_time + SECOND
    return Exit(now, container.service, version, code, container.task, periodic, overdue_at)


class _Sampler:
    def __init__(self, cluster: Any, balanced: dict[str, bool]) -> None:
        self.cluster = cluster
        #: By task: True once its node adds it to the load balancers, and False once the node removes it.
        self.balanced = balanced
        self.stopped: set[str] = set()  # tasks that were shut down or removed
        self.is_unproven = False  # the leader is new, and has not committed an entry of its term
        self.stopped_early: set[str] = set()  # the stopped tasks whose container was not healthy yet
        self.stores: dict[str, Any] = {}  # by manager; a crashing one may have just applied a commit
        self.seen = Observed(list(cluster.nodes), old_addresses=[(0, set())])
        self.advertised = {name: node.host_addr for name, node in cluster.nodes.items()}
        self.started: set[str] = set()  # the hosts whose engine has initialized since the last sample
        for host in cluster.hosts.values():
            host.restore = partial(self._restore, host.name, host.restore)
        self.gossip = dict.fromkeys(cluster.nodes, Gossip(True, frozenset(), frozenset()))
        self.views: NodeViews | None = None
        self.is_over = False
        self.listens_at: dict[str, int] = {}  # by task, for every container that has started
        self.terms = {(name, node.raft.term) for name, node in cluster.nodes.items() if name == cluster.leader()}
        self.specs: list[Any] = []  # by version
        self.versions: dict[str, int] = {}  # by task
        self.problems: dict[str, set[str]] = {}  # by task, in the last sample
        self.index = -1
        self.store = Store({}, {}, {}, [])

    def _restore(self, name: str, restore: Any, cause: int) -> Any:
        self.started.add(name)
        return restore(cause)

    def after_microsecond(self) -> None:
        now, next_event = self.cluster.env.now, self.cluster.env.peek()
        self.sample(now)
        timers = [*self.listens_at.values(), *(self.views.due_at.values() if self.views else ())]
        for time in sorted(time for time in timers if now < time < next_event):
            self.sample(time)

    def stop(self, now: int) -> None:
        self.sample(now)
        self.is_over = True

    def sample(self, now: int) -> None:
        if self.is_over:
            return
        self._sample_gossip(now)
        off = {name for name, host in self.cluster.hosts.items() if host._recorded_crash}  # until it has initialized
        off |= {name for name, host in self.cluster.hosts.items() if host.throttle and host.throttle.frozen}
        if off != next(reversed(self.seen.off.values()), set()):
            self.seen.off[now] = off
        self._sample_addresses(now)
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
                    if container.exit_code is not None:
                        self.seen.instant_deaths.add((now, container.task))
                if container.exit_code is None:
                    containers.append(self._describe(container, now))
        leaders = []
        for name, node in self.cluster.nodes.items():
            if node.raft is None or not node.host.up:
                continue
            # A manager learns of a new role only after its Raft log is saved, which a stalled disk can delay.
            role, term, _ = node.raft._last_observed
            if role.name == "LEADER":
                leaders.append((term, name))
                if (name, term) not in self.terms:
                    self.terms.add((name, term))
                    self.seen.elections.append(now)
            self.stores[name] = node.store
        for store in self.stores.values():
            if store.index > self.index:
                self.index, self.store = store.index, _copy(store, self.store)
                self.seen.tasks |= {task.id: task for task in self.store.tasks}
                self.stopped |= {task.id for task in self.store.tasks if task.desired in STOPPED}
        self.stopped_early |= self.stopped & {container.task for container in containers if container.awaiting_health}
        views = self.views.sample(now) if self.views else None
        sample = Sample(containers, max(leaders)[1] if leaders else None, self.store, views)
        seen = self.seen
        earlier_leader = seen.samples[-1].leader if seen.samples else None
        if not seen.samples or (sample != seen.samples[-1] and now >= seen.times[-1]):
            seen.times.append(now)
            seen.samples.append(sample)
        leader = committer(self.cluster)
        if not seen.committers or leader != seen.committers[-1][1]:
            if leader is None and self.is_unproven and len(seen.committers) > 1 and seen.committers[-2][1] is None:
                seen.committers.pop()
            else:
                seen.committers.append((now, leader))
            self.is_unproven = leader is not None and leader != earlier_leader
        if leader is not None and has_committed(self.cluster, leader):
            self.is_unproven = False

    def _sample_addresses(self, now: int) -> None:
        """An engine reads its address each time that it has initialized, except on m1, which founded the swarm."""
        stale = set()
        for name, node in self.cluster.nodes.items():
            is_off = node.host.starting is not None or not self.cluster.network.has_power(name)
            is_unread = is_off and name not in self.seen.old_addresses[-1][1]
            if name != "m1" and (name in self.started or is_unread):
                self.advertised[name] = node.host_addr
            if self.advertised[name] != node.host_addr:
                stale.add(name)
        self.started.clear()
        if stale != self.seen.old_addresses[-1][1]:
            self.seen.old_addresses.append((now, stale))

    def _sample_gossip(self, now: int) -> None:
        gossip = {}
        for name, host in self.cluster.hosts.items():
            if "gossip" not in host.drivers:
                gossip[name] = self.gossip[name]._replace(engine_runs=False)
                continue
            state = host.drivers["gossip"].machine.state
            rows = [row.event for table in state.db.rows.values() for row in table.values() if not row.event.deleting]
            rows = [row for row in rows if row.value.ingress_ports]
            tasks = [row.value.task_id for row in rows if not row.value.disabled and state.is_live(row.owner)]
            unknown = [other for other in self.seen.nodes if other != name and not self._knows(state, other)]
            missing = frozenset([*state.db.missing_addresses, *unknown])
            gossip[name] = Gossip(True, missing, frozenset(tasks), state.db.withheld is not None)
        if gossip != self.gossip or not self.seen.gossip:
            self.gossip = self.seen.gossip[now] = gossip

    def _knows(self, state: Any, other: str) -> bool:
        """Return whether a node has heard of the other's engine since that last started."""
        member, driver = state.members.find(other), self.cluster.hosts[other].drivers.get("gossip")
        return member is not None and (
            driver is None or member.incarnation.born == driver.machine.state.incarnation.born
        )

    def version(self, container: Any) -> int:
        if container.task not in self.versions:
            spec = container.service, container.spec.spec, container.spec.spec.container.behaviour
            if spec not in self.specs:
                self.specs.append(spec)
            self.versions[container.task] = self.specs.index(spec)
        return self.versions[container.task]

    def _describe(self, container: Any, now: int) -> Container:
        problems = container.program._problems if container.program else ()
        for needed in sorted({*problems} - self.problems.get(container.task, set())):
            self.seen.missed_at.setdefault((container.service, needed), []).append(now)
        self.problems[container.task] = {*problems}
        checked = health_check(container.spec.spec.container) is not None
        serving = (
            now >= self.listens_at[container.task]
            and not problems
            and (container.health is Health.HEALTHY or not checked)
            and self.balanced.get(container.task, container.task not in self.stopped_early)
        )
        awaiting_health = checked and container.health is Health.STARTING
        ports = container.spec.endpoint.ports if container.spec.endpoint else ()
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
            any(port.publish_mode.name == "INGRESS" for port in ports),
            container.started_at,
        )


def _copy(store: Any, before: Store) -> Store:
    nodes = {node.description.hostname: node.status.state.name.lower() for node in store.nodes.values()}
    services = {name: service._replace(replicas=0, is_removed=True) for name, service in before.services.items()}
    for service in store.services.values():
        known, placement = before.services.get(service.name), service.spec.task.placement
        services[service.name] = Service(
            getattr(service.spec.mode, "replicas", None),
            service.update_status.state.name.lower() if service.update_status else "none",
            service.job_iteration,
            known.completed if known and known.iteration == service.job_iteration else frozenset(),
            bool(placement and any("node.labels" in constraint for constraint in placement.constraints)),
            service.spec,
        )
    for task in store.tasks.values():  # a task can still complete after its job was removed
        job = services.get(task.service_name)
        if job and task.status.state.name == "COMPLETE" and task.job_iteration == job.iteration:
            services[task.service_name] = job._replace(completed=job.completed | {task.id})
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
