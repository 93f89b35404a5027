"""Gossip's messages: between nodes (memberlist net.go, networkdb.proto), and from a host's agent to its gossip.

Sizes are estimates of the encoded bytes. They matter only when a packet would exceed 1400 bytes.
"""

from collections.abc import Mapping
from typing import NamedTuple

from swarmsim.api.specs import PortConfig
from swarmsim.machine import Micros


class Incarnation(NamedTuple):
    """The version of a statement about a member. `born` is the start time of the member's daemon.

    Docker generates a random NodeID whenever the agent starts, so a restarted daemon is a new member at the old
    address, and the old member has left (networkdb `purgeReincarnation`). Here the node keeps its name, and `born`
    takes the place of the new ID: any statement about a later run overrides those about earlier runs.
    """

    born: Micros
    number: int


class EndpointRecord(NamedTuple):
    """A task's endpoint on one network: a row of NetworkDB's `endpoint_table` (libnetwork agent.proto).

    `ingress_ports` are set only in the ingress network's record.
    """

    task_id: str
    name: str
    network_id: str
    service_id: str
    service_name: str
    vip: str
    ip: str
    ingress_ports: tuple[PortConfig, ...] = ()
    disabled: bool = False


# ---- from the agent of the same host -------------------------------------------------------------------
class JoinCluster(NamedTuple):
    """The keys and the list of managers have arrived with the first session (libnetwork agent.go `agentSetup`)."""

    managers: tuple[str, ...]


class JoinNetwork(NamedTuple):
    """This node has joined `network_id`. `formed` lists the network's nodes in a pre-formed cluster."""

    network_id: str
    formed: tuple[str, ...] = ()


class LeaveNetwork(NamedTuple):
    network_id: str


class AddEndpoint(NamedTuple):
    """A task on this node accepts traffic (libnetwork `EnableService`). After a disable, this restores weight 1."""

    endpoint: EndpointRecord


class DisableEndpoint(NamedTuple):
    """A task is about to stop, so new connections must avoid it (libnetwork `DisableService`)."""

    task_id: str
    network_id: str


class RemoveEndpoint(NamedTuple):
    task_id: str
    network_id: str


# ---- statements: the facts that are gossiped ---------------------------------------------------------
class Alive(NamedTuple):
    node: str
    incarnation: Incarnation


class Suspect(NamedTuple):
    node: str
    incarnation: Incarnation
    accuser: str


class Dead(NamedTuple):
    """A member is dead. If it left gracefully, `accuser` is the member itself."""

    node: str
    incarnation: Incarnation
    accuser: str


class NetworkEvent(NamedTuple):
    """A node joined or left a network. This is gossiped to the whole cluster in memberlist's packets."""

    node: str
    born: Micros
    network: str
    ltime: int  # the Lamport time
    leaving: bool


class TableEvent(NamedTuple):
    """A row was created, updated or deleted (`deleting`). This is gossiped to the nodes on its network."""

    owner: str
    born: Micros
    ltime: int
    network: str
    key: str
    value: EndpointRecord
    deleting: bool
    residual: Micros  # the remaining time for which a tombstone must be kept


class NodeAddresses(NamedTuple):
    """A node's rows in the table of overlay addresses (see `addresses`)."""

    owner: str
    born: Micros
    network: str


Statement = Alive | Suspect | Dead | NetworkEvent | TableEvent | NodeAddresses

_SIZES: dict[type, int] = {Alive: 90, Suspect: 55, Dead: 55, NetworkEvent: 50, NodeAddresses: 180}


def size(statement: Statement) -> int:
    """Estimate the size of a statement in bytes, without its overhead in a compound packet."""
    if isinstance(statement, TableEvent):
        value = statement.value
        names = len(value.name) + len(value.service_name) + len(value.task_id) + len(value.service_id)
        return 90 + names + 12 * len(value.ingress_ports)
    return _SIZES[type(statement)]


# ---- between nodes, datagrams --------------------------------------------------------------------------
class Packet(NamedTuple):
    """A compound of statements.

    `relay` is False for a *planned rumour*, which its origin sends to all recipients directly (see `spread`).
    `complete` means that the rumour reaches every node, so no sync is needed afterwards. Docker sends no empty
    packets. Here, one tells the recipient that there is a row which only syncs can bring.
    """

    parts: tuple[Statement, ...]
    relay: bool = True
    complete: bool = False


class Ping(NamedTuple):
    """A direct probe. `born` identifies the daemon run, so a restarted daemon does not answer for its predecessor."""

    seq: int
    target: str
    born: Micros
    parts: tuple[Statement, ...] = ()


class IndirectPing(NamedTuple):
    """A request to probe `target` on the sender's behalf. `nack` asks for a `Nack` if the target does not answer.

    memberlist always asks for a nack. Here it is omitted if it would arrive after the end of the probe.
    """

    seq: int
    target: str
    born: Micros
    nack: bool = False
    parts: tuple[Statement, ...] = ()


class Ack(NamedTuple):
    seq: int
    parts: tuple[Statement, ...] = ()


class Nack(NamedTuple):
    """A helper's reply that the target did not answer. It shows that the prober's own network works."""

    seq: int
    parts: tuple[Statement, ...] = ()


# ---- between nodes, streams ----------------------------------------------------------------------------
class StreamPing(NamedTuple):
    """The TCP fallback of a probe."""

    seq: int
    target: str
    born: Micros


class StreamAck(NamedTuple):
    seq: int


class BulkSyncRequest(NamedTuple):
    """A request to compare tables, with a digest for each network that both nodes are on.

    `rows` holds the sender's rows if it does not expect an answer to get through.
    """

    clock: int
    digests: Mapping[str, int]
    rows: tuple[TableEvent, ...] = ()
    wanted: tuple[str, ...] = ()  # the nodes whose addresses the sender lacks
    addresses: tuple[NodeAddresses, ...] = ()


class BulkSync(NamedTuple):
    """The rows of the networks whose digests differed."""

    clock: int
    digests: Mapping[str, int]
    rows: tuple[TableEvent, ...]
    answer: tuple[str, ...]  # the networks whose rows the sender requests in return
    wanted: tuple[str, ...] = ()
    addresses: tuple[NodeAddresses, ...] = ()
