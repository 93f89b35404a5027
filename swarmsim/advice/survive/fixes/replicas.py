"""Proposes fixes for outages that are due to the number or placement of replicas, or to a dependency.

A function that is named after a `Cause` yields the fixes for that cause, in the order in which they are tried.
"""

from collections.abc import Iterator
from dataclasses import replace

from swarmsim.api.findings import Cause, WorkloadRole
from swarmsim.scenario.workload.data_risks import advice_for_replicas
from swarmsim.scenario.workload.facts import ServiceFacts
from swarmsim.scenario.workload.flaws import PORT_ADVICE
from swarmsim.scenario.workload.roles import replica_stem, roles
from swarmsim.text import join_and
from ..experiment import FixExperiment
from .data import shared_setting
from .fix import Candidate
from .fixer import ServiceFixer


def one_replica(fixer: ServiceFixer) -> Iterator[Candidate]:
    yield from fixer.add_replicas(2)
    if fixer.role.role is WorkloadRole.SINGLETON:
        yield fixer.advice("a singleton has no standby; x-sim: {accept: one-replica} accepts that", "deploy")
    if fixer.current.depends_on_its_node and not fixer.role.needs_one_writer:
        yield fixer.advice("move its data to shared storage, then run a second replica", "volumes")
    yield fixer.advice("run a second replica if the application allows it", "deploy.replicas")


def one_writer(fixer: ServiceFixer) -> Iterator[Candidate]:
    """Propose ways to shorten the unavoidable outage. With local data, do so only if the user accepts losing it."""
    if not fixer.current.local_data or fixer.original.accepts(Cause.EMPTY_VOLUME):
        yield from fixer.probe_sooner()
        if fixer.problem.subject != "update" and fixer.current.local_data:
            yield from fixer.restart_sooner()  # on shared storage, this would let a second writer start sooner
    yield fixer.advice("let the application replicate to a standby service with its own volume", "volumes")


def cluster_down(fixer: ServiceFixer) -> Iterator[Candidate]:
    """Propose ways to keep the quorum. Swarm updates all services in parallel, and waits only as configured."""
    if fixer.problem.subject != "update":
        yield from fixer.one_per_node(spare=0)
        yield fixer.advice("give each member a node and a zone of its own", "deploy.placement")
    elif len(fixer.role.group) > 1:
        yield fixer.advice("change one member per deploy, and wait until it has rejoined")
    else:
        yield from fixer.update_one_at_a_time()
        yield from fixer.add_healthcheck()
        yield fixer.advice("set update_config.delay to the time that a member needs to rejoin", "deploy")


def not_spread(fixer: ServiceFixer) -> Iterator[Candidate]:
    current, label = fixer.current, fixer.problem.subject  # `label` defines the zones; it is "" if no zone failed
    if fixer.role.is_single_database:
        yield fixer.advice(advice_for_replicas(current), "deploy.placement")
        return
    if label and current.replicas and f"node.labels.{label}" not in current.placement.preferences:
        fix = fixer.set_key("deploy.placement.preferences", [{"spread": f"node.labels.{label}"}])
        yield replace(fix, change=f"preferences: [spread: node.labels.{label}]")
    if not label:
        yield from fixer.one_per_node(spare=1)
        if len(current.eligible) > 2:  # one replica more than a majority of the managers
            yield from fixer.add_replicas(len(current.scenario.managers) // 2 + 2)
        if current.replicas and len(current.eligible) <= current.replicas:
            yield from fixer.fewer_per_node()
            yield from fixer.add_node()
            yield fixer.advice("set max_replicas_per_node, and update with stop-first", "deploy.placement")
    yield fixer.advice(f"allow nodes with another {label}" if label else "add replicas", "deploy.placement")


def stop_first(fixer: ServiceFixer) -> Iterator[Candidate]:
    yield from fixer.use_start_first()
    yield from fixer.update_one_at_a_time()
    yield from fixer.add_replicas(2)
    if max(fixer.behaviour.listen):
        yield from fixer.add_healthcheck()
    if fixer.role.role in (WorkloadRole.SINGLETON, WorkloadRole.JOB):
        yield fixer.advice("it must stop first; x-sim: {accept: stop-first} accepts that", "deploy")
    if fixer.current.has_host_port or fixer.current.uses_host_network:
        text = "two containers on a node cannot share a host port, so x-sim: {accept: stop-first} accepts the outage"
        yield fixer.advice(text, "ports")
    if not fixer.current.has_spare_room:
        yield fixer.advice("make room for a second container, then use order: start-first", "deploy.update_config")
    yield from fixer.fallback_advice()


def pinned(fixer: ServiceFixer) -> Iterator[Candidate]:
    if _has_standby(fixer):
        text = (
            "if the others hold copies of its data, let clients fail over to them, then write x-sim: {accept: pinned}"
        )
        yield fixer.advice(f"{text}; otherwise use shared storage", "deploy.placement.constraints")
        return
    if fixer.current.size > 1 and fixer.role.needs_one_writer:
        yield fixer.advice(advice_for_replicas(fixer.current), "deploy.placement")
        return
    change = "use shared storage, remove the constraint"
    if not fixer.original.placement.constraints:
        change = "use shared storage instead of pinning it"
    if fixer.current.seems_to_share_its_data:
        change = f"allow a second node that mounts its data, and write {shared_setting(fixer.current)}"
    experiment = FixExperiment(unconstrained=(fixer.name,), shared=(fixer.name,))
    trade_off = "the storage must be redundant, and keep a partitioned node from writing"
    yield Candidate(change, fixer.locate("deploy.placement.constraints"), (), experiment, trade_off)


def _has_standby(fixer: ServiceFixer) -> bool:
    """Return whether the same data store is also pinned to another node, under a name that suggests replication."""
    scenario = fixer.original.scenario
    family = [name for name, role in roles(scenario).items() if role.family and role.family == fixer.role.family]
    stems = {name: replica_stem(fixer.stack.short_name(name)) for name in family}
    peers = (ServiceFacts(scenario, name) for name in family if stems[name] == stems[fixer.name])
    return any(peer.is_confined and peer.data_sources and peer.eligible != fixer.original.eligible for peer in peers)


def one_node(fixer: ServiceFixer) -> Iterator[Candidate]:
    current = fixer.current
    unavailable = [host.name for host in current.matching if host not in current.eligible]
    if unavailable:
        for fix in fixer.add_node():
            yield replace(fix, change=f"make {unavailable[0]} available, or {fix.change}")
    if all(text.strip().lower().startswith("node.role") for text in current.placement.constraints):
        yield from fixer.add_node()
    change = f"allow a second node instead of only {join_and(current.placement.constraints)}"
    fix = Candidate(
        change, fixer.locate("deploy.placement.constraints"), (), FixExperiment(unconstrained=(fixer.name,))
    )
    paths = current.custom_host_paths
    yield replace(fix, confirm=f"the other node has {join_and(paths, 2)}") if paths else fix


def port_moves(fixer: ServiceFixer) -> Iterator[Candidate]:
    yield fixer.advice(PORT_ADVICE, "ports")


def shared_storage(fixer: ServiceFixer) -> Iterator[Candidate]:
    yield fixer.advice("replicas do not help; make the storage redundant, or accept shared-storage", "volumes")


def dependency(fixer: ServiceFixer) -> Iterator[Candidate]:
    needed = fixer.stack.short_name(fixer.problem.subject)
    yield fixer.advice(f"keep {needed} serving, or let the application do without it", "x-sim.needs")
