"""Describes the effect of the active partitions: which nodes have lost the quorum, and which are cut off.

A manager keeps the quorum if it is directly connected to a majority of the managers, or to a manager that is. A worker
needs a connection to one of those managers. On the other ports, the hosts outside the main group are *cut off* (see
`trace.partitions`). `m1↔m3` means that the two have no direct link, and `m1→m3` that only m3 can connect to m1.
"""

from collections.abc import Iterable

from swarmsim.api.values import Micros
from swarmsim.text import join_and, join_commas, natural_key
from swarmsim.trace.partitions import CONTROL
from ..history import History
from ..history.members import quorum_size
from ..history.reachability import PORTS, Split
from ..history.reasons import Reason
from .phrases import for_count

#: The maximum number of hosts, and of links, that one sentence names.
MAX_NAMES, MAX_LINKS = 5, 3


def explain_partitions(history: History, at: Micros) -> list[str]:
    """Return one sentence for each port that a partition affects at the time `at`."""
    if all(block.old_address for block in history.reachability.blocks.at(at)):
        return []  # `old_addresses` describes those
    splits = history.reachability.splits(at)
    texts = [_control_text(history, s, at) if s.port == CONTROL else _other_port_text(s) for s in splits]
    if splits[0].port != CONTROL:
        texts[-1] += f"; {'Raft is' if history.is_raft_only else 'Raft and heartbeats are'} not affected"
    elif all(block.port == CONTROL for block in history.reachability.blocks.at(at)) and not history.is_raft_only:
        texts[-1] += "; gossip and overlay traffic are not affected"
    return texts


def describe_cut_off_leader(history: History) -> list[str]:
    """Explain why replicas count as missing beside a leader that keeps its quorum, if the run ends in that state."""
    leader, at = history.nodes.leader.now, history.end
    cut_off = history.reachability.partitions.at(at).cut_off
    if leader not in cut_off or leader not in history.reachability.split(at).quorum:
        return []
    running = (task for task in history.replicas.tasks.values() if task.is_running)
    nodes = {task.node for task in running if task.status.now and task.status.now.reason is Reason.CUT_OFF}
    if not nodes:
        return []
    others = _names(name for name in history.nodes.hosts(at) if name not in cut_off)
    return [
        f"{leader} still leads, but the replicas that run on {_names(nodes)} do not count as available, "
        f"because the partition cuts them off from {others}"
    ]


def _control_text(history: History, split: Split, at: Micros) -> str:
    members = history.reachability.membership.at(at).members
    if not members:
        return _connectivity(split)
    kind = "server" if history.is_raft_only else "manager"
    if not split.quorum:
        parts = [f"no {kind} can reach a quorum ({quorum_size(len(members))} of {len(members)} {kind}s)"]
        parts += [f"{_names(split.cut_off)} cannot reach any {kind}"] if split.cut_off else []
    else:
        quorum_text = f"{_names(split.quorum)} {for_count(len(split.quorum), 'keeps', 'keep')} the quorum"
        if split.electable != split.quorum:
            quorum_text = f"only {_names(split.electable)} can reach a majority directly"
        without = f"{_names(split.cut_off)} cannot reach the quorum"
        node = "node" if all(host.on.at(at) for host in history.nodes.by_name.values()) else "running node"
        parts = [without if split.cut_off else f"every {node} can reach the {kind}s", quorum_text]
    both_ways = [(a, b) for a, b in split.missing if (a, b) not in split.one_way and (b, a) not in split.one_way]
    if both_ways:
        parts.append(f"blocked links: {_links([sorted(pair, key=natural_key) for pair in both_ways], '↔')}")
    if split.one_way:
        parts.append(f"blocked in one direction: {_links(split.one_way, '→')}")
    return "; ".join(parts)


def _other_port_text(split: Split) -> str:
    port = "ESP" if split.port == "esp" else f"port {split.port}"
    return f"{PORTS[split.port]} ({port}): {_connectivity(split)}"


def _connectivity(split: Split) -> str:
    if split.cut_off:
        text = f"{_names(split.cut_off)} {for_count(len(split.cut_off), 'is', 'are')} cut off"
        return text + (" (some links still work in one direction)" if split.one_way else "")
    return "no node is cut off" + (", but some links are blocked" if split.missing else "")


def _names(hosts: Iterable[str]) -> str:
    return join_and(sorted(hosts, key=natural_key), MAX_NAMES)


def _links(pairs: Iterable[Iterable[str]], arrow: str) -> str:
    return join_commas(sorted(map(arrow.join, pairs), key=natural_key), MAX_LINKS)
