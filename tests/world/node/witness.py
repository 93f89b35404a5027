"""Who looks over the shoulder of a swarm: is any call answered that the caller's certificate does not allow?

The table is that of SwarmKit's generated wrappers (api/*.pb.go), written a second time: what the product refuses by, in
`ca.access`, must not judge itself.
"""

from __future__ import annotations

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
    "watchapi": MANAGER,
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
    """Sees every call between two hosts, and its answer."""

    def __init__(self, swarm: swarmsim.Cluster) -> None:
        self.swarm = swarm
        self.answered = 0
        self.wrong: list[str] = []
        self._objections: dict[Any, str] = {}  # against calls that are not answered yet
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
                        self.wrong.append(f"{packet.src.node} answered {packet.dst.node}: {objection}")
        self._carry(packet, transport)

    def objection(self, call: Call, callee: str) -> str:
        """What speaks against an answer; "": nothing."""
        request, shown = call.request, call.certificate
        if type(request) is messages.Forwarded:
            if shown is None or shown.role is not NodeRole.MANAGER:
                return "who passes a call on is no manager"
            request, shown = request.request, request.certificate
        if type(request) in WITHOUT_CERTIFICATE:
            return ""
        said = f"{type(request).__name__} of "
        node = self.swarm.nodes[callee]
        if shown is None:
            return f"{said}a stranger"
        if node.identity is not None and shown.organisation != node.identity.organisation:
            return f"{said}a node of another swarm"
        if shown.role not in ALLOWED.get(call.service, MANAGER):
            return f"{said}a {shown.role.name.lower()}, to {call.service}"
        cluster = node.store.cluster if node.store is not None else None
        if cluster is not None and shown.node_id in dict(cluster.blacklisted):
            return f"{said}{shown.node_id}, which was removed"
        return ""
