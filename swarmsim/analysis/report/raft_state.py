"""Shows the in-memory state of each Raft server of a live cluster: its role, term, vote and log."""

from itertools import groupby
from typing import TYPE_CHECKING, NamedTuple

from .tables import format_table

if TYPE_CHECKING:
    from swarmsim.swarm.raft.raft import RawNode
    from swarmsim.world.cluster import Cluster

#: The table shows the end of a log as at most this many ranges, each with the entries of one term.
MAX_LOG_RANGES = 6


class LogEntry(NamedTuple):
    index: int  # type: ignore[assignment]
    term: int
    committed: bool  # as far as this server knows


class ServerView(NamedTuple):
    """A server by name. `raft` is None while the host is off or its Raft member is not running."""

    name: str
    raft: RawNode | None


def list_servers(cluster: Cluster) -> list[ServerView]:
    views = []
    for name in cluster.managers:
        member = cluster.nodes[name].raft
        running = member is not None and "raft" in cluster.hosts[name].drivers
        views.append(ServerView(name, getattr(member, "raw", None) if running else None))
    return views


def log_of(raft: RawNode) -> list[LogEntry]:
    log = raft.log
    return [LogEntry(e.index, e.term, e.index <= log.commit_index) for e in log.entries_from(log.first_index)]


def server_table(cluster: Cluster) -> str:
    names = {node.identity.raft_id: name for name, node in cluster.nodes.items() if node.identity is not None}
    rows = [_row(server, names) for server in list_servers(cluster)]
    return "\n".join(format_table(("SERVER", "ROLE", "TERM", "VOTED FOR", "COMMITTED", "LOG"), rows))


def _row(server: ServerView, names: dict[int, str]) -> tuple[str, ...]:
    raft = server.raft
    if raft is None:
        return (server.name, "off", "", "", "", "")
    vote = names.get(raft.voted_for, f"server {raft.voted_for}") if raft.voted_for else ""
    role = raft.role.name.lower().replace("_", "-")
    return (server.name, role, str(raft.current_term), vote, str(raft.log.commit_index), _log_summary(raft))


def _log_summary(raft: RawNode) -> str:
    """Summarize a log: `snapshot to 1, 2..4 in term 1, 5 in term 2`."""
    parts = [f"snapshot to {raft.log.first_index - 1}"] if raft.log.first_index > 1 else []
    for term, entries in groupby(log_of(raft), key=lambda entry: entry.term):
        first, *rest = (entry.index for entry in entries)
        parts.append(f"{first}..{rest[-1]} in term {term}" if rest else f"{first} in term {term}")
    return ", ".join(parts if len(parts) <= MAX_LOG_RANGES else ["…", *parts[-MAX_LOG_RANGES:]])
