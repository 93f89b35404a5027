"""Tracks the node ids of the Raft group's members, according to the latest change that a manager has applied.

The trace names members by host, but a host that joins again becomes a new node with a new id. A member is therefore
identified by the node id that its host had when the member was added.
"""

from swarmsim.api.states import NodeRole
from swarmsim.trace.events import NodeChanged
from .members import ConfigurationEvent, LatestMembership


class RaftMemberIds:
    """The node ids of the current Raft members. `id in members` tests for membership."""

    def __init__(self) -> None:
        self._members: list[tuple[str, str]] = []  # (host, node id), oldest first
        self._latest = LatestMembership()
        self._ids: dict[str, str] = {}  # host -> its current node id, if that differs from the host's name
        self._leaving: dict[str, bool] = {}  # node id -> whether it is demoted or removed

    def __contains__(self, id: str) -> bool:
        return any(member == id for _, member in self._members)

    def set_node_id(self, host: str, id: str) -> None:
        self._ids[host] = id

    def on_node_changed(self, e: NodeChanged) -> None:
        self._leaving[e.id] = e.action == "REMOVE" or e.desired_role is NodeRole.WORKER

    def on_configuration_changed(self, e: ConfigurationEvent) -> list[str]:
        """Apply a change, and return the hosts that it removes or adds."""
        removed, added = self._latest.apply(e)
        for host in removed:
            ids = [id for member_host, id in self._members if member_host == host]
            # Remove the host's identity that was demoted or removed, or else its oldest one.
            leaving = next((id for id in ids if self._leaving.get(id)), ids[0])
            self._members.remove((host, leaving))
        self._members += [(host, self._ids.get(host, host)) for host in added]
        return removed + added
