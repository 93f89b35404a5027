"""What a scenario says about its cluster, in the form that `swarmsim.cluster` takes."""

from __future__ import annotations

from dataclasses import replace

from ..api.objects import NodeCsiInfo
from ..api.specs import ClusterSpec
from ..api.states import Availability
from ..cluster import ENGINE_START, FSYNC, ClusterDescription, HostSpec
from ..faults import Fault
from ..scenario.loader import Scenario
from ..scenario.physics import numbers
from ..scenario.schema import CSI, EventAwaited, HostWords
from ..trace.events import BY_GOSSIP
from ..workload.request import Request

#: The entries that need a registry which tells versions of an image apart by their digests.
USE_DIGESTS = ("push", "registry")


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
        or any(isinstance(one.what, Fault) and not one.what.independent_of_gossip for one in scenario.timeline)
        or any(isinstance(one.when, EventAwaited) and one.when.event in by_gossip for one in scenario.timeline)
    )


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
    runs_docker = not words.only and words.raft.rules == "swarmkit"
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
        private_images=words.private_images,
        digests=words.digests
        or bool(words.images or words.private_images)
        or any(one.verb in USE_DIGESTS for one in scenario.timeline),
        bare=not words.swarm.ready,
        engine_start=words.engine_start or (ENGINE_START if runs_docker else (0, 0)),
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
        images=h.images,
        plugins=tuple(plugin for plugin in h.plugins if plugin[0] != CSI),
        csi=tuple(NodeCsiInfo(name, topology=dict(h.labels) or None) for kind, name in h.plugins if kind == CSI),
    )
