"""Decides who reaches each container, following the docstrings of `trace.routes` and `analysis.history.routes`.

Encrypted networks are not handled, because no generated scenario has them.
"""

from typing import NamedTuple

from . import links
from .samples import Container, Gossip, Observed, Reach

HOST_VERBS = ("crash", "stop_engine", "freeze", "fail_tasks", "change_address", "registry", "disk")


class Faults(NamedTuple):
    """The effects of the faults that are active at one time."""

    cut_off: set[str]
    disturbed: set[str]
    losing_gossip: set[str]  # the nodes that lost gossip packets keep outside the main group
    blocked: set[links.Link]  # for overlay traffic
    gossip_blocked: set[links.Link]


def add_routes(seen: Observed) -> None:
    """Set `reach` for each sampled container, and add a sample wherever it changes."""
    edges = {0} | {time for entry in seen.entries.values() for time in (entry.began, entry.ended) if time is not None}
    edges.update(time for time, _ in seen.old_addresses)
    times, samples = [], []
    clients = seen.nodes[::-1]  # the nodes whose engine runs, with the best client first
    last_losing = dict.fromkeys(seen.nodes, -1)  # the last microsecond in which the node was in `losing_gossip`
    faults, gossip = Faults(set(), set(), set(), set(), set()), seen.gossip[min(seen.gossip)]
    starting: set[links.Link] = set()  # (client, node): the client started later, and they have not synced since
    started_at = dict.fromkeys(seen.nodes, 0)
    for time in sorted(time for time in {*seen.times, *seen.gossip, *edges} if time <= seen.end):
        last_losing |= dict.fromkeys(faults.losing_gossip, time - 1)
        faults = _faults(seen, time) if time in edges else faults
        last_losing |= dict.fromkeys(faults.losing_gossip, time)
        gossip = seen.gossip.get(time, gossip)
        for node in seen.nodes:
            if gossip[node].engine_runs and node not in clients:
                started_at[node] = time
                starting = {pair for pair in starting if node not in pair}
                starting |= {(node, other) for other in seen.nodes if _sync_soon(seen, node, other, time)}
        starting = {pair for pair in starting if _lack_addresses(*pair, gossip)}
        clients = [node for node in dict.fromkeys([*clients, *reversed(seen.nodes)]) if gossip[node].engine_runs]
        # The sort is stable, so a node that begins or ceases to work ends up where the working nodes meet the others.
        clients.sort(key=faults.disturbed.__contains__)
        sample = seen.at(time)
        containers = [c._replace(reach=_reach(c, clients, faults, gossip, last_losing)) for c in sample.containers]
        judges: dict[str, set[str]] = {}  # by service
        unanswered: dict[str, set[str]] = {}
        for container in (c for c in containers if c.serving and c.reach is Reach.NO_ROUTE):
            node, excused = container.node, starting - faults.gossip_blocked
            others = set(clients) - {node} - faults.cut_off
            missed_by = {other for other in others if _lacks_route(other, container, gossip, last_losing)}
            later = [other for other in others if started_at[other] > container.started_at]
            missed_by -= {other for other in later if (other, node) in excused}
            missed_by |= {other for other in others if (node, other) in faults.blocked}
            judges.setdefault(container.service, set()).update(others - faults.disturbed or others)
            unanswered.setdefault(container.service, missed_by).intersection_update(missed_by)
        answered = {service for service in judges if judges[service].isdisjoint(unanswered[service])}
        if answered != seen.answered_anyway[max(seen.answered_anyway)]:
            seen.answered_anyway[time] = answered
        sample = sample._replace(containers=containers)
        if not samples or sample != samples[-1]:
            times.append(time)
            samples.append(sample)
    seen.times, seen.samples = times, samples


def stays_without_route(service: str, seen: Observed, first: int, last: int) -> bool:
    """Return whether a container is unreachable at `last`, and gossip has hidden it from its clients since `first`.

    A later entry can reveal such a loss by taking away the only client that has a route, but it is not the cause.
    """
    earliest = max(time for time in seen.gossip if time <= first)
    states = [seen.gossip[time] for time in sorted(seen.gossip) if earliest <= time <= last]
    clients = {node for node in seen.nodes if states[-1][node].engine_runs} - links.cut_off(seen, last)
    for container in seen.at(last).containers:
        if container.service != service or container.started_at > first or container.reach is not Reach.NO_ROUTE:
            continue
        others = clients - {container.node}
        if all(_lack_addresses(client, container.node, gossip) for client in others for gossip in states):
            return True
    return False


def _faults(seen: Observed, time: int) -> Faults:
    on_links = links.active(seen, time, *links.LINK_VERBS)
    on_gossip = [entry for entry in on_links if links.port(entry) in ("", "7946")]
    stale = links.to_old_addresses(seen, time)
    cut_off, outside = links.cut_off(seen, time), links.outside_main_group(links.links(on_links, seen) | stale, seen)
    return Faults(
        cut_off,
        links.affected_nodes(seen, time, *HOST_VERBS) | cut_off | outside,
        links.outside_main_group(links.links(on_gossip, seen) | stale, seen),
        links.blocked(seen, time, "4789") | stale,
        links.blocked(seen, time, "7946") | stale,
    )


def _reach(
    container: Container, clients: list[str], faults: Faults, gossip: dict[str, Gossip], last_losing: dict[str, int]
) -> Reach:
    node = container.node
    if node in faults.cut_off:
        return Reach.CUT_OFF
    others = [other for other in clients if other != node]
    if others and faults.cut_off.issuperset(others):
        return Reach.SOME
    others = [other for other in others if other not in faults.cut_off]
    others = [other for other in others if other not in faults.disturbed] or others
    if not others:
        return Reach.ALL
    unblocked = [other for other in others if (node, other) not in faults.blocked]
    if 2 * len(unblocked) < len(others):
        return Reach.NO_ROUTE
    if _lacks_route(unblocked[0], container, gossip, last_losing):
        return Reach.NO_ROUTE
    return Reach.ALL if unblocked == others else Reach.SOME


def _sync_soon(seen: Observed, client: str, node: str, started_at: int) -> bool:
    """Return whether the two have each other's addresses within 5 s, or the run ends before then."""
    deadline = started_at + 5_000_000
    states = [gossip for time, gossip in seen.gossip.items() if started_at <= time <= deadline]
    return seen.end <= deadline or any(not _lack_addresses(client, node, gossip) for gossip in states)


def _lack_addresses(client: str, node: str, gossip: dict[str, Gossip]) -> bool:
    return node in gossip[client].missing_addresses or client in gossip[node].missing_addresses


def _lacks_route(client: str, container: Container, gossip: dict[str, Gossip], last_losing: dict[str, int]) -> bool:
    node = container.node
    if _lack_addresses(client, node, gossip) or (container.is_on_ingress and gossip[client].awaits_ingress):
        return True
    may_be_unknown = container.is_on_ingress and max(last_losing[node], last_losing[client]) >= container.started_at
    # The model lets a container come up while its engine is frozen. It then counts although nobody announces it.
    return may_be_unknown and container.task in gossip[node].tasks - gossip[client].tasks
