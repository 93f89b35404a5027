"""Reads each node's `role`, `gossip` and `caught_up` from the simulated machines. None means that no value holds."""

from typing import Any

SECOND = 1_000_000


class NodeViews:
    def __init__(self, cluster: Any) -> None:
        self.cluster = cluster
        self.due_at: dict[int, int] = {}  # by log index: when every manager must have applied it

    def sample(self, now: int) -> dict[str, dict[str, Any]]:
        nodes = self.cluster.nodes
        applied = {name: node.store.index for name, node in nodes.items() if self._runs(name, "raft")}
        for index in applied.values():
            self.due_at.setdefault(index, now + SECOND if now else 0)
        due = max(index for index, time in self.due_at.items() if time <= now)
        views = {}
        for name, node in nodes.items():
            role = node.identity.role.name.lower() if node.identity else None
            caught_up = applied.get(name, -1) >= due if role == "manager" else None
            views[name] = {"role": role, "gossip": self._belief(name), "caught_up": caught_up}
        return views

    def _runs(self, name: str, machine: str) -> bool:
        host = self.cluster.hosts[name]
        return host.up and not host.is_frozen and machine in host.drivers

    def _belief(self, name: str) -> str | None:
        hosts = self.cluster.hosts
        others = [other for other in hosts if other != name and self._runs(other, "gossip")]
        records = [hosts[other].drivers["gossip"].machine.state.members.find(name) for other in others]
        if not records or (hosts[name].up and not any(records)):
            return None
        beliefs = {"alive" if record and record.live else "dead" for record in records}
        return beliefs.pop() if len(beliefs) == 1 else None
