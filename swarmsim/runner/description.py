"""Converts a scenario's `cluster:` section to the `ClusterDescription` from which a cluster is built."""

from collections.abc import Mapping
from dataclasses import replace

from swarmsim.analysis.history import History
from swarmsim.analysis.history.long_runs import LONG_RUN
from swarmsim.api.objects import NodeCsiInfo
from swarmsim.api.specs import ClusterSpec, ServiceSpec
from swarmsim.api.states import Availability
from swarmsim.api.values import Micros
from swarmsim.components.invariant import Invariant
from swarmsim.scenario.faults.base import Fault, has_effect
from swarmsim.scenario.language.cluster_schema import CSI, HostConfig
from swarmsim.scenario.language.network_and_raft import timer_ticks
from swarmsim.scenario.language.properties import Need
from swarmsim.scenario.loader import Scenario
from swarmsim.swarm.gossip.config import GossipConfig
from swarmsim.swarm.manager.key_manager import ROTATION_INTERVAL
from swarmsim.trace.application import PathStep
from swarmsim.trace.disturbs import Disturbs, Effect
from swarmsim.trace.routes import MAX_GOSSIPED_PORTS
from swarmsim.world.cluster import ENGINE_START_TIME, FSYNC_TIME, ClusterDescription, HostSpec
from swarmsim.world.sim.links import Normal

#: A lesson's steps and facts are tied to the clock, so its assumed times must not change when the defaults are fitted
#: to new recordings.
LESSON_CONTAINER_TIME = (500_000, 500_000)
LESSON_ENGINE_START_TIME = (1_000_000, 6_000_000)

_TOPICS = {"gossip": Need.GOSSIP, "caught_up": Need.LOG_HISTORY, "term": Need.ELECTIONS}


def needs_gossip(scenario: Scenario) -> bool:
    """Return True if simulating gossip could change the verdicts, or any event that is not gossip itself."""
    return observes_gossip(scenario) or (_uses_routes(scenario) and may_lose_routes(scenario))


def _uses_routes(scenario: Scenario) -> bool:
    """Return True if an expectation, a condition, an uptime or a container's `needs` depends on routes."""
    if Need.ROUTES in scenario.needs:
        return True
    limits_uptime = any(e.property == "uptime" and e.subject == "service" for e in scenario.expect)
    if limits_uptime and uptime_counts_routes(scenario):
        return True
    if _reports_uptime(scenario) and _has_entry_points(scenario):
        return True
    # A step or the settings of a user's command can also give a service its `needs`.
    return any(spec.task.container.behaviour.needs for spec in _all_specs(scenario)) or _has_key(scenario.data, "needs")


def uptime_counts_routes(scenario: Scenario) -> bool:
    """Return False if nodes only crash at a rate and nothing is published. Such a year is faster without gossip."""
    others = (
        entry for entry in scenario.timeline if not (entry.rate and has_effect(entry.action, Effect.CRASHES_ENGINE))
    )
    return (
        not scenario.has_rates or any(not entry.action.keeps_routes for entry in others) or _has_entry_points(scenario)
    )


def _reports_uptime(scenario: Scenario) -> bool:
    ends = (entry.at.high + max(entry.duration_range or [0]) for entry in scenario.timeline)
    return scenario.has_rates or (scenario.duration or max(ends, default=0)) >= LONG_RUN


def _has_entry_points(scenario: Scenario) -> bool:
    from swarmsim.scenario.workload.proxies import routes_of

    return any(spec.ports or any(routes_of(spec)) for spec in _all_specs(scenario))


def quorums_for_needs(scenario: Scenario) -> dict[str, PathStep]:
    """Return the cluster of each member, if some service may list a whole cluster in its `needs`."""
    if all(len(spec.task.container.behaviour.needs) < 2 for spec in _all_specs(scenario)):
        return {}
    from swarmsim.scenario.workload.facts import versions
    from swarmsim.scenario.workload.roles import roles

    quorums = {}
    for version in versions(scenario):
        for name, role in roles(version).items():
            if len(role.group) > 1:
                quorums[name] = PathStep(role.group, role.group.members_needed(len(role.group)))
    return quorums


def _all_specs(scenario: Scenario) -> list[ServiceSpec]:
    return [*scenario.services.values(), *(spec for stack in scenario.deploys.values() for spec in stack.services)]


def _has_key(data: object, key: str) -> bool:
    if isinstance(data, Mapping):
        return key in data or _has_key(list(data.values()), key)
    return isinstance(data, list | tuple) and any(_has_key(item, key) for item in data)


def _reads_gossip_members(scenario: Scenario) -> bool:
    """Return True if an expectation, a trigger or a lesson needs the `PeersListed` events."""
    return Need.GOSSIP_MEMBERS in scenario.needs or _has_key(scenario.data.get("x-lesson"), "gossip")


def _asks_about(scenario: Scenario) -> tuple[str, ...]:
    """Return the topics of the expectations and triggers. The run or the report then has more of them."""
    return tuple(topic for topic, need in _TOPICS.items() if need in scenario.needs)


def observes_gossip(scenario: Scenario) -> bool:
    """Return True if the run depends on gossip even while no route is lost.

    Gossip decides where load balancers send requests, a condition may be about gossip, and a user's component may
    inspect anything. Some faults also let gossip traffic affect other traffic, because they draw a random number per
    packet, or queue all of a host's packets together.
    """
    has_own_invariant = any(issubclass(kind, Invariant) for kind in scenario.components)
    is_inspected = scenario.checks_endpoints and (scenario.components or scenario.by_invariants)
    if has_own_invariant or is_inspected or scenario.cluster.probes == "exact" or _reads_gossip_members(scenario):
        return True
    if Need.GOSSIP in scenario.needs:
        return True
    for entry in scenario.timeline:
        is_sensitive_fault = isinstance(entry.action, Fault) and not entry.action.independent_of_gossip
        if entry.verb == "request" or is_sensitive_fault:
            return True
    return False


def may_lose_routes(scenario: Scenario) -> bool:
    """Return True if gossip must be simulated to measure the time in which services are unreachable."""
    if _loses_routes_without_faults(scenario):
        return True
    for entry in scenario.timeline:
        # A host that loses power for good has no tasks left to reach.
        is_final = entry.verb == "crash" and getattr(entry.action, "how", "") == "power" and not entry.duration_range
        if not is_final and not entry.action.keeps_routes:
            return True
    return False


def expects_missing_routes(scenario: Scenario) -> bool:
    """Return True if the file alone shows that gossip may not restore the routes.

    A node rejoins only through the managers that it knew at its start, so a change of members can split gossip.
    """
    entries = [entry for entry in scenario.timeline if not entry.action.keeps_routes]
    changes_members = any(not entry.is_fault and entry.action.disturbs is Disturbs.ENGINE for entry in entries)
    is_endless = any(not (entry.has_end or has_effect(entry.action, Effect.CRASHES_ENGINE)) for entry in entries)
    is_impaired = bool(scenario.without and may_lose_routes(scenario)) or _loses_routes_without_faults(scenario)
    return changes_members or is_endless or is_impaired


def may_end_without_routes(scenario: Scenario, history: History) -> bool:
    """Return False if gossip, which the run has skipped, would restore every route, however soon the run ends.

    Nodes find each other again through the managers. That fails if a fault other than a crash is not over, or was so
    long that a node has missed two gossip keys. It can also fail if a manager restarts and cannot reach the others.
    """
    harmless = {entry.label for entry in scenario.timeline if entry.action.keeps_routes or not entry.is_fault}
    faults = [action for action in history.entries.actions if action.label not in harmless]
    for fault in (fault for fault in faults if fault.effect is not Effect.CRASHES_ENGINE):
        if fault.ended_at is None or fault.verb == "change_address" or fault.ended_at - fault.at >= ROTATION_INTERVAL:
            return True
    managers = set(scenario.managers)
    crashes = {fault.effect is Effect.CRASHES_ENGINE for fault in faults if managers.intersection(fault.nodes)}
    return crashes == {True, False} or expects_missing_routes(scenario)


def _loses_routes_without_faults(scenario: Scenario) -> bool:
    if scenario.cluster.network.loss or scenario.link_overrides or not scenario.cluster.swarm.ready:
        return True
    return any(len(spec.ports) > MAX_GOSSIPED_PORTS for spec in _all_specs(scenario))


def _has_slow_network(scenario: Scenario, raft_margin: Micros) -> bool:
    """Return True if latency alone may make a heartbeat late, or a probe whose result the file may ask about.

    `probes: lazy` would skip these as certain to succeed. `raft_margin` is the election timeout less one heartbeat.
    """
    margin = raft_margin
    sees_probes = _reads_gossip_members(scenario) or any(e.subject == "event" for e in scenario.expect)
    if sees_probes and not scenario.cluster.only:
        margin = min(margin, GossipConfig().probe_timeout)
    latencies = filter(None, (scenario.cluster.network.latency, *(link.latency for link in scenario.link_overrides)))
    longest = max(each.mean + 6 * each.deviation if isinstance(each, Normal) else each[1] for each in latencies)
    return 2 * longest >= margin


def has_only_raft_timers(scenario: Scenario) -> bool:
    """Return True if only an election timer can end a silence: nothing is retried by TCP, or lost or late by chance."""
    config, raft = scenario.cluster, scenario.cluster.raft
    if not (config.only and raft.election and raft.heartbeat) or raft.transport != "datagrams" or raft.backoff:
        return False
    has_other_fault = {e.verb for e in scenario.timeline if e.is_fault} - {"crash", "partition", "recover", "heal"}
    has_loss = config.network.loss or any(link.loss for link in scenario.link_overrides)
    margin = raft.election[0] - raft.heartbeat - 2 * (raft.fsync or FSYNC_TIME)[1]
    return not (has_other_fault or has_loss or _has_slow_network(scenario, margin))


def describe(scenario: Scenario) -> ClusterDescription:
    config = scenario.cluster
    heartbeat, election = timer_ticks(config.raft, config.swarm.heartbeat_tick, config.swarm.election_tick)
    swarm = ClusterSpec(
        task_history_limit=config.swarm.task_history_limit,
        heartbeat_period=config.swarm.dispatcher_heartbeat,
        node_cert_expiry=config.swarm.cert_expiry,
        default_addr_pool=config.swarm.default_addr_pool,
        subnet_size=config.swarm.default_addr_pool_mask_length,
        heartbeat_tick=heartbeat,
        election_tick=election,
        snapshot_interval=config.swarm.snapshot_interval,
        keep_old_snapshots=config.swarm.keep_old_snapshots,
        log_entries_for_slow_followers=config.swarm.log_entries_for_slow_followers,
        autolock=config.swarm.autolock,
        raft=config.raft.spec(scenario.behind, scenario.spare, scenario.logs),
    )
    template = HostConfig("", "worker").merged_with(config.defaults)
    newcomer = replace(_host_spec(replace(template, labels={})), availability=Availability.ACTIVE)
    network = config.network
    runs_docker = not config.only and config.raft.rules == "swarmkit"
    is_lesson = "x-lesson" in scenario.data
    engine_start = LESSON_ENGINE_START_TIME if is_lesson else ENGINE_START_TIME
    has_digest_step = any(entry.action.uses_digests for entry in scenario.timeline)
    return ClusterDescription(
        tuple(map(_host_spec, scenario.hosts)),
        network.latency,
        network.loss,
        swarm,
        config.raft.fsync or FSYNC_TIME,
        probes="exact" if _has_slow_network(scenario, (election - heartbeat) * swarm.raft.tick) else config.probes,
        requires_spec_versions=scenario.by_invariants,
        keeps_failed_entries=config.failed_node_entries == "keep",
        records_members=_reads_gossip_members(scenario),
        topics=_asks_about(scenario),
        newcomer=newcomer,
        without=scenario.without,
        components=tuple(cls for cls in scenario.components if not issubclass(cls, Invariant)),
        ways=scenario.link_overrides,
        only=bool(config.only),
        images=config.images,
        private_images=config.private_images,
        digests=config.digests or bool(config.images or config.private_images) or has_digest_step,
        bare=not config.swarm.ready,
        engine_start=config.engine_start or (engine_start if runs_docker else (0, 0)),
        assumed_container_time=LESSON_CONTAINER_TIME if is_lesson else None,
    )


def _host_spec(host: HostConfig) -> HostSpec:
    return HostSpec(
        host.name,
        host.role,
        host.cpus,
        host.memory,
        host.labels,
        Availability[host.availability.upper()],
        platform=host.platform,
        generic=host.generic_resources,
        engine_labels=host.engine_labels,
        images=host.images,
        plugins=tuple(plugin for plugin in host.plugins if plugin[0] != CSI),
        csi=tuple(NodeCsiInfo(name, topology=dict(host.labels) or None) for kind, name in host.plugins if kind == CSI),
    )
