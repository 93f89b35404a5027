"""What stands between hosts: no connection without certificates that pass, no call that a role may not make.

Of a whole cluster. In the good case it costs nothing: a message is looked at only while two managers cannot connect. A
connection is judged when it is made: an agent's with each session, a manager's to its peers when it begins, and when a
way between them opens again that was closed. One that stands outlives the certificates that it was made with; one that
could not be made is tried again with each message, for clocks are set and certificates renewed.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING

from ..api.messages import Forwarded, GetRootCaCertificate, KeepAlive
from ..api.states import NodeRole
from ..ca.access import OPENING, Credentials, Mistrust, authorize, caller, handshake
from ..errors import ApiError
from ..machine import Call
from ..sim.network import Network, Packet
from ..trace.events import ConnectionRefused

if TYPE_CHECKING:
    from .body import SwarmNode


class Guard:
    """`nodes` grows with the cluster."""

    def __init__(self, network: Network, nodes: Mapping[str, SwarmNode]) -> None:
        self.network = network
        self.nodes = nodes
        network.backs_off = all(node.spec.raft.rules == "swarmkit" for node in nodes.values())
        self._told: dict[tuple[str, str], str] = {}  # who was refused by whom, and why, as it was told last

    def refusal(self, packet: Packet) -> ApiError | None:
        """Why a call is not served; None: it is."""
        call: Call = packet.body
        host, callee = packet.src.node, packet.dst.node
        if host == callee and type(call.request) is not Forwarded:
            return None  # by the local socket
        wrong = self.parted(host, callee, packet.cause)
        if wrong is None and type(call.request) in OPENING:
            wrong = self._handshake(call.certificate, callee, host)
        if wrong is None and packet.dst.machine in self.network.hosts[callee].drivers:
            wrong = self._allowed(call, callee)
        if wrong is None:
            if self._told:
                self._told.pop((host, callee), None)
            return None
        self._tell(host, callee, wrong, packet.cause)
        return wrong.error

    def dials(self, packet: Packet) -> bool:
        """Does this call have to open a connection first? Health checks between managers use an existing one."""
        request = type(packet.body.request)
        return request is GetRootCaCertificate or (request in OPENING and request is not KeepAlive)

    def _handshake(self, client: Credentials | None, server: str, host: str) -> Mistrust | None:
        shown = self.network.hosts[server].credentials
        if shown is None:
            return None  # it is in no swarm: nobody listens there
        return handshake(client, shown, self.nodes[host].wall_clock, self.nodes[server].wall_clock)

    def _allowed(self, call: Call, callee: str) -> Mistrust | None:
        own: Credentials | None = self.network.hosts[callee].credentials
        store = self.nodes[callee].store
        if own is None or store is None:
            return None
        try:
            authorize(call, own.organisation, store.cluster)
        except ApiError as error:
            shown = caller(call)
            return Mistrust(shown.node_id if shown is not None else "", error)
        return None

    # -- managers among themselves --
    def connect(self, name: str, cause: int) -> None:
        """A manager dials its peers, or they dial it: from now on these connections stand, or do not."""
        for other in self.nodes:
            if other != name:
                self.reconnect(name, other, cause)
                self.network.peers.started(name, other)
        self.network.peers.record_delays(cause)

    def reconnect(self, src: str, dst: str, cause: int) -> None:
        """The way between two hosts is open again."""
        if self._is_peer(src) and self._is_peer(dst):
            self._connect(src, dst, cause)

    def peer(self, src: str, dst: str) -> object:
        """The Raft node on `src` and the ID of its peer on `dst`."""
        raft = self.nodes[src].raft
        id = raft is not None and raft.group.find(dst)
        return (raft, id) if id else None

    def _is_peer(self, name: str) -> bool:
        shown: Credentials | None = self.network.hosts[name].credentials
        return shown is not None and shown.role is NodeRole.MANAGER and self.nodes[name].runs_manager

    def parted(self, src: str, dst: str, cause: int) -> Mistrust | None:
        """Why two managers cannot connect now."""
        if (src, dst) in self.network.apart:
            self._connect(src, dst, cause)
        return self.network.apart.get((src, dst))

    def forget(self, name: str) -> None:
        """Its manager has ended: there is nothing to connect with."""
        for pair in [pair for pair in self.network.apart if name in pair]:
            del self.network.apart[pair]

    def _connect(self, one: str, other: str, cause: int) -> None:
        if not (self.network.open(one, other) or self.network.open(other, one)):
            return  # later
        wrong = self._handshake(self.network.hosts[one].credentials, other, one)
        ways = ((one, other), (other, one))
        if wrong is None:
            for way in ways:
                self.network.apart.pop(way, None)
            return
        if ways[0] not in self.network.apart:
            seq = self._tell(one, other, wrong, cause)
            self.network.silence(one, seq, other)
            self.network.silence(other, seq, one)
        for way in ways:
            self.network.apart[way] = wrong

    def _tell(self, host: str, callee: str, wrong: Mistrust, cause: int) -> int:
        """What is refused again for the same reason is told once."""
        text = wrong.error.text
        if self._told.get((host, callee)) == text:
            return cause
        self._told[host, callee] = text
        return self.network.trace.record(
            ConnectionRefused(host, callee, text, wrong.node_id), self.network.env.now, cause
        )


__all__ = ["Guard"]
