"""The data that a node starts from: its stored identity, a join request, or the state of a pre-formed cluster."""

from collections.abc import Mapping
from typing import NamedTuple

from swarmsim.api.objects import Certificate, EncryptionKey, Node
from swarmsim.api.records import dataclass
from swarmsim.api.states import Availability, NodeRole
from swarmsim.machine import Micros
from swarmsim.swarm.ca.access import Credentials
from swarmsim.swarm.raft.raft import RawNode


class Identity(NamedTuple):
    """A node's certificate and swarm membership, as stored on its disk."""

    node_id: str
    role: NodeRole
    managers: tuple[str, ...]
    #: 0 while the node is not a member of the Raft group.
    raft_id: int = 0
    first: bool = False  # whether this node founded the cluster
    issuer: str = ""  # the root CA that signed the node's certificate
    vouched_by: str = ""  # the root that cross-signed the issuer, if the certificate was issued during a rotation
    valid: tuple[Micros, Micros] = (0, 0)  # the start and end of the certificate's validity
    root: str = ""  # the root CA that the node trusts
    organisation: str = ""  # the cluster ID

    @property
    def credentials(self) -> Credentials | None:
        """The credentials for TLS handshakes, or None without a certificate (Raft-only servers have none)."""
        _, not_after = self.valid
        if not not_after:
            return None
        fields = (self.node_id, self.role, self.organisation, self.issuer, self.vouched_by, self.valid, self.root)
        return Credentials(*fields)

    def with_certificate(self, certificate: Certificate) -> Identity:
        return self._replace(
            role=certificate.role,
            issuer=certificate.issuer,
            vouched_by=certificate.vouched_by,
            organisation=certificate.organisation,
            valid=(certificate.not_before, certificate.not_after),
        )


class KeyEncryptionKey(NamedTuple):
    """The key that encrypts a manager's own key on disk (the KEK of SwarmKit's ca/keyreadwriter.go)."""

    #: Empty if autolock is off.
    key: str = ""
    version: int = 0  # the version of the cluster object that the key came from


class JoinOptions(NamedTuple):
    """The arguments of `docker swarm join --token TOKEN REMOTE`."""

    token: str
    remote: str
    availability: Availability = Availability.ACTIVE


@dataclass(frozen=True, slots=True)
class PreformedNode:
    """The initial state of a node in a pre-formed cluster, which is ready at time 0 without simulating joins."""

    node: Node
    sessions: Mapping[str, tuple[str, str]]  # host -> (session id, the manager that its agent is connected to)
    leader: str
    raft: RawNode | None
    on_ingress: tuple[str, ...]  # the nodes that have an address on the ingress network
    keys: tuple[EncryptionKey, ...]  # the encryption keys for gossip and the data plane
