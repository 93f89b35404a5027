"""Finds the blocked links and the nodes outside the main group, following the docstring of `trace.partitions`.

The faults are read from the scenario's entries, and not from the simulated network.
"""

from collections.abc import Iterable
from itertools import combinations

from .samples import Entry, Observed

LINK_VERBS = ("partition", "loss")

Link = tuple[str, str]


def active(seen: Observed, time: int, *verbs: str) -> list[Entry]:
    return [
        entry
        for entry in seen.entries.values()
        if any(verb in entry.data for verb in verbs)
        if entry.began is not None and entry.began <= time and (entry.ended is None or time < entry.ended)
    ]


def affected_nodes(seen: Observed, time: int, *verbs: str) -> set[str]:
    nodes: set[str] = set()
    for entry in active(seen, time, *verbs):
        nodes |= set(entry.nodes) - {node for since, node in entry.releases if since <= time}
    return nodes


def groups_of(entry: Entry) -> list[set[str]]:
    """Return the groups of a partition, or [] if it is not written with groups."""
    return [set(part) for part in entry.data.get("partition", ()) if isinstance(part, list)]


def sides(entry: Entry, seen: Observed) -> tuple[set[str], set[str]]:
    """Return the targets of a link fault and their peers. A generated `peers` is one node.

    If all the peers are targets themselves, the fault affects the links within that group.
    """
    peers = {entry.data["peers"]} if "peers" in entry.data else set(seen.nodes)
    return set(entry.nodes), peers - set(entry.nodes) or peers


def port(entry: Entry) -> str:
    """Return the number of the only port that the fault affects, or "" if it affects all ports."""
    return str(entry.data.get("port", "")).partition("/")[0]


def blocked(seen: Observed, time: int, number: str = "") -> set[Link]:
    """Return the links on which no packet to this port passes in at least one direction."""
    faults = [entry for entry in active(seen, time, *LINK_VERBS) if entry.data.get("share", "100%") == "100%"]
    return links([entry for entry in faults if port(entry) in ("", number)], seen)


def links(faults: Iterable[Entry], seen: Observed) -> set[Link]:
    """Return both directions of each faulty link, because every rule asks whether packets pass both ways."""
    found: set[Link] = set()
    for entry in faults:
        for targets, peers in combinations(groups_of(entry) or sides(entry, seen), 2):
            found |= {link for node in targets for peer in peers - {node} for link in ((node, peer), (peer, node))}
    return found


def to_old_addresses(seen: Observed, time: int) -> set[Link]:
    """Return the links of the nodes that advertise an address which they no longer have."""
    stale = next(nodes for since, nodes in reversed(seen.old_addresses) if since <= time)
    return {link for node in stale for peer in seen.nodes if peer != node for link in ((node, peer), (peer, node))}


def cut_off(seen: Observed, time: int) -> set[str]:
    return outside_main_group(blocked(seen, time), seen)


def outside_main_group(broken: set[Link], seen: Observed) -> set[str]:
    groups: list[set[str]] = []
    for node in seen.nodes:
        linked = [group for group in groups if any((node, member) not in broken for member in group)]
        groups = [group for group in groups if group not in linked] + [{node}.union(*linked)]

    def rank(group: set[str]) -> tuple[bool, int, int, int]:
        managers = sum(node.startswith("m") for node in group)
        return 2 * len(group) > len(seen.nodes), managers, len(group), -min(map(seen.nodes.index, group))

    return set(seen.nodes) - max(groups, key=rank)
