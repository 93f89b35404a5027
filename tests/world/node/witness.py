"""Detects calls in a swarm that are answered although the caller's certificate does not allow them.

The table comes from SwarmKit's generated wrappers (api/*.pb.go). It duplicates `ca.access` on purpose, so that the code
under test does not check itself.
"""

from typing import Any

import swarmsim
from swarmsim.api import messages
from swarmsim.api.states import NodeRole
from swarmsim.machine import Call, Transport
from swarmsim.world.sim.driver import EffectFailure
from swarmsim.world.sim.network import ANSWER, CALL, Packet

ANY_NODE = frozenset(NodeRole)
MANAGER = frozenset({NodeRole.MANAGER})
ALLOWED = {
    "dispatcher": ANY_NODE,
    "control": MANAGER,
    "controlapi": MANAGER,
    "membership": MANAGER,
    "raft": MANAGER,
    "api": MANAGER,  # health
}
WITHOUT_CERTIFICATE = (
    messages.GetRootCaCertificate,
    messages.IssueCertificate,
    messages.RenewCertificate,
    messages.CertificateStatus,
)


class Witness:
    """An observer of every call between two hosts, and of its answer."""

    def __init__(self, swarm: swarmsim.Cluster) -> None:
        self.swarm = swarm
        self.answered = 0
        self.violations: list[str] = []
        self._objections: dict[Any, str] = {}  # for calls that have not been answered yet
        self._carry = swarm.network.carry
        swarm.network.carry = self.carry  # type: ignore[method-assign]

    def carry(self, packet: Packet, transport: Transport) -> None:
        if packet.src.node != packet.dst.node:
            if packet.kind == CALL:
                self._objections[packet.src, packet.body.id] = self.objection(packet.body, packet.dst.node)
            elif packet.kind == ANSWER:
                id, answer = packet.body
                objection = self._objections.pop((packet.dst, id), "")
                if type(answer) is not EffectFailure:
                    self.answered += 1
                    if objection:
                        self.violations.append(f"{packet.src.node} answered {packet.dst.node}: {objection}")
        self._carry(packet, transport)

    def objection(self, call: Call, callee: str) -> str:
        """Return the reason why the call must not be answered, or "" if it is allowed."""
        request, certificate = call.request, call.certificate
        if type(request) is messages.Forwarded:
            if certificate is None or certificate.role is not NodeRole.MANAGER:
                return "who passes a call on is no manager"
            request, certificate = request.request, request.certificate
        if type(request) in WITHOUT_CERTIFICATE:
            return ""
        prefix = f"{type(request).__name__} of "
        node = self.swarm.nodes[callee]
        if certificate is None:
            return f"{prefix}a stranger"
        if node.identity is not None and certificate.organisation != node.identity.organisation:
            return f"{prefix}a node of another swarm"
        if certificate.role not in ALLOWED.get(call.service, MANAGER):
            return f"{prefix}a {certificate.role.name.lower()}, to {call.service}"
        cluster = node.store.cluster if node.store is not None else None
        if cluster is not None and certificate.node_id in dict(cluster.blacklisted):
            return f"{prefix}{certificate.node_id}, which was removed"
        return ""
