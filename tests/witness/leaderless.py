"""Finds the periods without a leader that can commit, following the docstring of `analysis.history.leaderless`.

Raft membership changes are not handled, because no generated scenario has them.
"""

from typing import Any, NamedTuple


class Leaderless(NamedTuple):
    start: int
    end: int  # one microsecond after the run, if it is not over by then
    same_leader: bool  # the leader from before the period commits again after it


def periods(committers: list[tuple[int, str | None]], end: int) -> list[Leaderless]:
    """`committers` has each change of the leader that can commit, and `end` is the run's last microsecond."""
    changes = [(0, None), *committers, (end + 1, None)]
    return [
        Leaderless(start, until, before is not None and before == after)
        for (_, before), (start, leader), (until, after) in zip(changes, changes[1:], changes[2:], strict=False)
        if leader is None
    ]


def committer(cluster: Any) -> str | None:
    """Return the leader that can currently commit in the live cluster, or None."""
    members = [name for name in cluster.nodes if name.startswith("m")]
    working = {name: cluster.nodes[name].raft for name in members if _works(cluster.nodes[name])}
    for leader, raft in working.items():
        if raft.is_raft_leader:
            storing = [
                name for name in working if working[name].term <= raft.term and _connected(cluster, leader, name)
            ]
            if 2 * len(storing) > len(members):
                return leader
    return None


def has_committed(cluster: Any, leader: str) -> bool:
    """Return whether the leader has committed an entry of its own term."""
    raw = cluster.nodes[leader].raft.raw
    return bool(raw.log.term(raw.log.commit_index) == raw.current_term)


def _works(node: Any) -> bool:
    frozen = node.host.throttle is not None and node.host.throttle.frozen
    cannot_write = any(fault.kind in ("stalled", "full") for fault in node.host.disk._faults)
    return node.host.up and node.raft is not None and not frozen and not cannot_write


def _connected(cluster: Any, first: str, second: str) -> bool:
    peers = cluster.network.peers
    for pair in ((first, second), (second, first)) if first != second else ():
        # A manager that restarts has new connections, but the old one stays in `down` until it is next looked up.
        backs_off = pair in peers.down and peers.down[pair].peer == peers.peer(*pair)
        if backs_off or peers.blocking_rules(*pair):
            return False
    return True
