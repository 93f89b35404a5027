"""Resolves the node names in the `cluster` section: in `nodes`, `network.links` and `raft`."""

from collections import Counter

from swarmsim.world.sim.links import LinkOverride
from ..language.cluster_schema import MAX_NODES, ClusterConfig, HostConfig
from ..language.network_and_raft import resolve_link, resolve_spares
from ..language.problems import ProblemCollector
from ..language.selectors import KnownNames


def resolve_hosts(cluster: ClusterConfig, problems: ProblemCollector) -> list[HostConfig]:
    """Return the managers and then the workers, with `defaults` and `nodes` applied."""
    names = [*cluster.managers, *cluster.workers]
    for name, count in Counter(names).items():
        if count > 1:
            problems.add(("cluster",), f"two nodes are called `{name}`; names must be unique")
    if len(names) > MAX_NODES:
        problems.add(("cluster",), f"too many nodes ({len(names)}); the limit is {MAX_NODES}")
    hosts = {n: HostConfig(n, "manager").merged_with(cluster.defaults) for n in cluster.managers}
    hosts |= {n: HostConfig(n, "worker").merged_with(cluster.defaults) for n in cluster.workers}
    known = KnownNames(cluster.managers, cluster.workers)
    for selector, config in cluster.nodes.items():
        for name in problems.check(("cluster", "nodes", selector), known.name_or_range, selector) or ():
            hosts[name] = hosts[name].merged_with(config)
    return list(hosts.values())


def link_overrides(cluster: ClusterConfig, known: KnownNames, problems: ProblemCollector) -> tuple[LinkOverride, ...]:
    path = ("cluster", "network", "links")
    overrides = [problems.check((*path, i), resolve_link, link, known) for i, link in enumerate(cluster.network.links)]
    return tuple(filter(None, overrides))


def missing_entries(cluster: ClusterConfig, known: KnownNames, problems: ProblemCollector) -> dict[str, int]:
    """Resolve `raft.behind` into the number of entries that each named manager's log lacks at 0s."""
    behind: dict[str, int] = {}
    for selector, count in cluster.raft.behind.items():
        names = problems.check(("cluster", "raft", "behind", selector), _lagging_managers, selector, count, known)
        behind.update(dict.fromkeys(names or (), count))
    return behind


def _lagging_managers(selector: str, count: int, known: KnownNames) -> tuple[str, ...]:
    names = known.name_or_range(selector)
    workers = [name for name in names if name not in known.managers]
    if workers:
        raise ValueError(f"`behind`: `{workers[0]}` is a worker and has no log; write {known.managers[-1]}: 1")
    leader = known.managers[0]
    if count and leader in names:
        raise ValueError(f"`behind`: `{leader}` is the leader at 0s and has the whole log; choose another manager")
    return names


def given_logs(
    cluster: ClusterConfig, spare: tuple[str, ...], known: KnownNames, problems: ProblemCollector
) -> dict[str, tuple[int, ...]]:
    """Resolve `raft.logs` into the terms of each named server's log at 0s."""
    logs: dict[str, tuple[int, ...]] = {}
    for selector, terms in (cluster.raft.logs or {}).items():
        path = ("cluster", "raft", "logs", selector)
        for name in problems.check(path, known.name_or_range, selector) or ():
            if name in spare:
                problems.add(path, f"`logs`: `{name}` is a spare server and has no log; remove it here or from `spare`")
            elif name in logs:
                problems.add(path, f"`logs`: `{name}` has two logs; keep only one")
            logs[name] = terms
    return logs


def spare_managers(cluster: ClusterConfig, known: KnownNames, problems: ProblemCollector) -> tuple[str, ...]:
    selector = cluster.raft.spare
    if selector is None:
        return ()
    path = ("cluster", "raft", "spare")
    if not cluster.only:
        problems.add(path, "`spare` requires a Raft-only cluster; write only: raft, or add a host with `join`")
    return problems.check(path, resolve_spares, selector, known) or ()
