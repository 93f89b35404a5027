"""Enforces mutual TLS and role-based authorization on the connections and calls between hosts.

Certificates are checked when a connection is opened. An agent opens one for each session. A manager connects to its
peers when it starts, and again when a blocked link reopens. An established connection outlives its certificates. A
failed one is retried with each message, because a clock may have been corrected or a certificate renewed. To save time,
messages are inspected only while two managers cannot connect.
"""

from collections.abc import Mapping
from typing import TYPE_CHECKING

from swarmsim.api.messages import Forwarded, GetRootCaCertificate, KeepAlive
from swarmsim.api.states import NodeRole
from swarmsim.errors import ApiError
from swarmsim.machine import Call
from swarmsim.swarm.ca.access import (
    NEW_CONNECTION_REQUESTS,
    Credentials,
    HandshakeFailure,
    authorize,
    caller_credentials,
    handshake,
)
from swarmsim.trace.events import ConnectionRefused
from ..sim.network import Network, Packet

if TYPE_CHECKING:
    from .swarm_node import SwarmNode


class AccessGuard:
    """The access checks of a whole cluster. `nodes` is a live mapping that grows with the cluster."""

    def __init__(self, network: Network, nodes: Mapping[str, SwarmNode]) -> None:
        self.network = network
        self.nodes = nodes
        network.backs_off = all(node.spec.raft.rules == "swarmkit" for node in nodes.values())
        self._last_refusal: dict[tuple[str, str], str] = {}  # (caller, callee) -> the last error in the trace

    def refusal(self, packet: Packet) -> ApiError | None:
        """Return the error with which a call is refused, or None if the call is allowed."""
        call: Call = packet.body
        caller, callee = packet.src.node, packet.dst.node
        if caller == callee and type(call.request) is not Forwarded:
            return None  # the call uses the local socket
        failure = self.connect_error(caller, callee, packet.cause)
        if failure is None and type(call.request) in NEW_CONNECTION_REQUESTS:
            failure = self._handshake(call.certificate, callee, caller)
        if failure is None and packet.dst.machine in self.network.hosts[callee].drivers:
            failure = self._authorize(call, callee)
        if failure is None:
            if self._last_refusal:
                self._last_refusal.pop((caller, callee), None)
            return None
        self._record_refusal(caller, callee, failure, packet.cause)
        return failure.error

    def must_dial(self, packet: Packet) -> bool:
        """Return whether the call must open a connection first. Health checks between managers reuse one."""
        request = type(packet.body.request)
        return request is GetRootCaCertificate or (request in NEW_CONNECTION_REQUESTS and request is not KeepAlive)

    def _handshake(self, client: Credentials | None, server: str, caller: str) -> HandshakeFailure | None:
        credentials = self.network.hosts[server].credentials
        if credentials is None:
            return None  # the server is not in a swarm, so nothing is listening
        return handshake(client, credentials, self.nodes[caller].wall_clock, self.nodes[server].wall_clock)

    def _authorize(self, call: Call, callee: str) -> HandshakeFailure | None:
        """Check that the caller may make this call. Return a refusal in the same form as a failed handshake."""
        callee_credentials: Credentials | None = self.network.hosts[callee].credentials
        store = self.nodes[callee].manager.store
        if callee_credentials is None or store is None:
            return None
        try:
            authorize(call, callee_credentials.organisation, store.cluster)
        except ApiError as error:
            credentials = caller_credentials(call)
            return HandshakeFailure(credentials.node_id if credentials is not None else "", error)
        return None

    # -- connections between managers --
    def connect(self, name: str, cause: int) -> None:
        """Try to connect a manager that has just started with each of the other managers."""
        for other in self.nodes:
            if other != name:
                self.reconnect(name, other, cause)
                self.network.peers.on_manager_start(name, other)
        self.network.peers.record_delays(cause)

    def reconnect(self, src: str, dst: str, cause: int) -> None:
        """Repeat the handshake between two managers, because the link between them has reopened."""
        if self._is_running_manager(src) and self._is_running_manager(dst):
            self._connect(src, dst, cause)

    def peer(self, src: str, dst: str) -> object:
        """Return the Raft node on `src` and the ID of its peer on `dst`, or None if they are not peers."""
        raft = self.nodes[src].manager.raft
        peer_id = None if raft is None else raft.group.find(dst)
        return (raft, peer_id) if peer_id else None

    def _is_running_manager(self, name: str) -> bool:
        credentials: Credentials | None = self.network.hosts[name].credentials
        return credentials is not None and credentials.role is NodeRole.MANAGER and self.nodes[name].runs_manager

    def connect_error(self, src: str, dst: str, cause: int) -> HandshakeFailure | None:
        """Return the reason why two managers cannot connect now, or None."""
        if (src, dst) in self.network.refused_pairs:
            self._connect(src, dst, cause)
        return self.network.refused_pairs.get((src, dst))

    def forget(self, name: str) -> None:
        """Discard the failed connections of a manager that has stopped."""
        for pair in [pair for pair in self.network.refused_pairs if name in pair]:
            del self.network.refused_pairs[pair]

    def _connect(self, src: str, dst: str, cause: int) -> None:
        """Try a handshake between two managers, and update `refused_pairs` for both directions."""
        if not (self.network.can_connect(src, dst) or self.network.can_connect(dst, src)):
            return  # `reconnect` is called when the link reopens
        failure = self._handshake(self.network.hosts[src].credentials, dst, src)
        directions = ((src, dst), (dst, src))
        if failure is None:
            for direction in directions:
                self.network.refused_pairs.pop(direction, None)
            return
        if (src, dst) not in self.network.refused_pairs:
            seq = self._record_refusal(src, dst, failure, cause)
            self.network.record_silence(src, seq, dst)
            self.network.record_silence(dst, seq, src)
        for direction in directions:
            self.network.refused_pairs[direction] = failure

    def _record_refusal(self, caller: str, callee: str, failure: HandshakeFailure, cause: int) -> int:
        """Record a refused connection in the trace, unless it repeats the last one. Return the resulting cause."""
        text = failure.error.text
        if self._last_refusal.get((caller, callee)) == text:
            return cause
        self._last_refusal[caller, callee] = text
        event = ConnectionRefused(caller, callee, text, failure.node_id)
        return self.network.trace.record(event, self.network.env.now, cause)
