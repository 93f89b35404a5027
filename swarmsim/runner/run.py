"""From a `Scenario` and a seed to a `Result`: builds the cluster, starts the timeline, runs, judges the trace.

File and seed decide everything. A run ends at its `duration`, or when all is decided (docs/scenarios.md#time).
"""

from __future__ import annotations

import time
from collections.abc import Callable, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING

import simpy

from ..api.objects import NodeCsiInfo
from ..api.specs import ClusterSpec
from ..api.states import Availability
from ..api.values import Micros
from ..cluster import FSYNC, Cluster, ClusterDescription, HostSpec
from ..components.named import blaming
from ..scenario.loader import Scenario
from ..scenario.opening import load
from ..scenario.physics import numbers
from ..scenario.schema import CSI, EventAwaited, HostWords
from ..trace.events import BY_GOSSIP, RunEnded
from ..trace.recorder import Recorded, Trace
from ..workload.request import Request
from .collector import collecting_seldom
from .result import Result
from .timeline import Timeline
from .watch import Watch

if TYPE_CHECKING:
    pass


#: The faults under which gossip moves nothing else.
APART = (
    "ca", "corrupt", "crash", "disk", "eavesdrop", "kill", "loss", "partition", "registry", "stop_engine", "wipe",
)  # fmt: skip

#: Why a run ended that `until` has ended.
ENOUGH = "enough was seen"


def run(
    scenario: Scenario | str,
    seed: int | None = None,
    *,
    verbose: bool = False,
    until: Callable[[Recorded], bool] | None = None,
    hear: Callable[[Recorded], None] | None = None,
    components: Sequence[type | str] = (),
    gossip: bool = True,
) -> Result:
    """Run a scenario, or whatever `load` takes, under a seed: its own unless another is given.

    `components` are classes of one's own, in the place of SwarmKit's or beside it (`swarmsim.components`).

    `until` is told of each event, and ends the run by giving True: for who measures, and has seen enough. `hear` is
    only told of each event: for who shows how far the run is.

    `gossip=False` is for many runs: what nodes tell one another about their health and endpoints is left out unless the
    scenario depends on it. That takes a third less time, and changes neither verdicts nor digest.
    """
    if not isinstance(scenario, Scenario):
        scenario = load(scenario)
    if components:
        scenario = scenario.using(components)
    with collecting_seldom(), blaming(scenario.components):
        return _run(scenario, scenario.seed if seed is None else seed, verbose, until, hear, gossip)


def _run(
    scenario: Scenario,
    seed: int,
    verbose: bool,
    until: Callable[[Recorded], bool] | None,
    hear: Callable[[Recorded], None] | None,
    gossip: bool,
) -> Result:
    from ..checks import Bound, ConvergenceWatch
    from .loops import LoopWatch
    from .triggers import Triggers

    began = time.perf_counter()
    trace = Trace(verbose=verbose)
    if hear is not None:
        trace.listeners.append(hear)
    cluster = Cluster(replace(describe(scenario), gossip=gossip or needs_gossip(scenario)), seed, trace)
    timeline = Timeline(scenario, cluster, seed)
    watch = Watch(scenario, cluster, timeline, ConvergenceWatch(), Bound())
    if any(entry.when is not None for entry in scenario.timeline):
        timeline.triggers = Triggers(scenario, cluster)
    timeline.start()
    watch.start()
    LoopWatch(cluster.env, trace)
    enough = [] if until is None else [until]
    observer = None
    if scenario.by_invariants:
        from ..invariants import Observer

        observer = Observer(scenario, cluster.chronicle)
        enough.append(observer.hear)
    if not enough:
        ended_at, why = _carry_out(scenario, cluster, watch)
    else:
        ended_at, why = _carry_out_until(scenario, cluster, watch, enough)
    timeline.close(ended_at)
    trace.record(RunEnded(why), ended_at, 0)
    misconduct, wrong = ((), 0) if observer is None else (observer.found(), observer.wrong_event)
    return Result(scenario, seed, trace, ended_at, why, cluster, time.perf_counter() - began, misconduct, wrong, run)


def needs_gossip(scenario: Scenario) -> bool:
    """Can it be seen in the verdicts, or in anything but gossip itself?

    Requests go where load balancers send them, an entry may wait for an event of gossip, and components of one's own
    may look at all there is. Most faults befall each way and port for itself; others draw for each packet, or make all
    that a host hears wait in one line, so that gossip moves the rest.
    """
    by_gossip = {kind.__name__ for kind in BY_GOSSIP}
    return (
        bool(scenario.components)
        or scenario.by_invariants
        or scenario.cluster.probes == "exact"
        or any(isinstance(one.what, Request) for one in scenario.timeline)
        or any(one.is_fault and one.verb not in APART for one in scenario.timeline)
        or any(isinstance(one.when, EventAwaited) and one.when.event in by_gossip for one in scenario.timeline)
    )


def _carry_out(scenario: Scenario, cluster: Cluster, watch: Watch) -> tuple[Micros, str]:
    env = cluster.env
    if scenario.duration is None:
        why = str(env.run(until=watch.ended))
        return env.now, why
    # SimPy stops before what is scheduled at `until`: one microsecond more sees the last one whole.
    loop = env.run(until=scenario.duration + 1)
    return (scenario.duration, "duration") if loop is None else (env.now, str(loop))


def _carry_out_until(
    scenario: Scenario, cluster: Cluster, watch: Watch, conditions: Sequence[Callable[[Recorded], bool]]
) -> tuple[Micros, str]:
    env = cluster.env
    enough = simpy.Event(env)

    def hear(recorded: Recorded) -> None:
        for holds in conditions:
            if not enough.triggered and holds(recorded):
                enough.succeed()

    for recorded in list(cluster.trace):  # what happened before anybody listened
        hear(recorded)
    cluster.trace.listeners.append(hear)
    over = watch.ended if scenario.duration is None else simpy.Timeout(env, scenario.duration + 1)
    seen = env.run(until=simpy.AnyOf(env, [enough, over]))
    if isinstance(seen, str):
        return env.now, seen  # an endless loop
    if enough.triggered or scenario.duration is None:
        return env.now, ENOUGH if enough.triggered else str(watch.ended.value)
    return scenario.duration, "duration"


def describe(scenario: Scenario) -> ClusterDescription:
    """`cluster:` as `swarmsim.cluster` takes it."""
    words = scenario.cluster
    beat, election = numbers(words.raft, words.swarm.heartbeat_tick, words.swarm.election_tick)
    swarm = ClusterSpec(
        task_history_limit=words.swarm.task_history_limit,
        heartbeat_period=words.swarm.dispatcher_heartbeat,
        node_cert_expiry=words.swarm.cert_expiry,
        default_addr_pool=words.swarm.default_addr_pool,
        subnet_size=words.swarm.default_addr_pool_mask_length,
        heartbeat_tick=beat,
        election_tick=election,
        snapshot_interval=words.swarm.snapshot_interval,
        keep_old_snapshots=words.swarm.keep_old_snapshots,
        log_entries_for_slow_followers=words.swarm.log_entries_for_slow_followers,
        autolock=words.swarm.autolock,
        raft=words.raft.spec(scenario.behind, scenario.spare),
    )
    like = HostWords("", "worker").under(words.defaults)
    newcomer = replace(_host(replace(like, labels={})), availability=Availability.ACTIVE)
    network = words.network
    return ClusterDescription(
        tuple(map(_host, scenario.hosts)),
        network.latency,
        network.loss,
        swarm,
        words.raft.fsync or FSYNC,
        probes=words.probes,
        newcomer=newcomer,
        without=scenario.without,
        components=scenario.components,
        ways=scenario.ways,
        only=words.only or "",
        images=words.images,
        digests=bool(words.images) or any(one.verb in ("push", "registry") for one in scenario.timeline),
        bare=not words.swarm.ready,
    )


def _host(h: HostWords) -> HostSpec:
    return HostSpec(
        h.name,
        h.role,
        h.cpus,
        h.memory,
        h.labels,
        Availability[h.availability.upper()],
        platform=h.platform,
        generic=h.generic_resources,
        engine_labels=h.engine_labels,
        plugins=tuple(plugin for plugin in h.plugins if plugin[0] != CSI),
        csi=tuple(NodeCsiInfo(name, topology=dict(h.labels) or None) for kind, name in h.plugins if kind == CSI),
    )


__all__ = ["Result", "Scenario", "load", "run"]
