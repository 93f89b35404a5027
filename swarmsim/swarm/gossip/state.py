"""The data of one node's gossip: its member list, queues, prober and tables. The other files hold the rules.

Follows memberlist.go `Memberlist` and networkdb.go `NetworkDB`.
"""

from collections.abc import Callable, Collection, Sequence
from dataclasses import field
from enum import Enum
from functools import lru_cache
from hashlib import blake2b
from random import Random
from typing import Any, NamedTuple, Protocol

from swarmsim.api.records import dataclass
from swarmsim.machine import Micros, Outbox
from swarmsim.trace.events import EndpointLearned, Event
from .awareness import Awareness
from .broadcast import Queue
from .config import GossipConfig
from .layered import LayeredTable, NameList, SharedTable
from .messages import EndpointRecord, Incarnation, NetworkEvent, Packet, Statement, TableEvent
from .suspicion import Suspicion


class MemberState(Enum):
    ALIVE = "alive"
    SUSPECT = "suspect"
    DEAD = "dead"
    LEFT = "left"


ALIVE, SUSPECT, DEAD, LEFT = MemberState


class GossipMember(NamedTuple):
    """This node's record of another node (memberlist state.go `nodeState`).

    Records are replaced rather than changed (`GossipState.set_member`), so that nodes can share identical ones.
    """

    name: str
    incarnation: Incarnation
    state: MemberState
    changed_at: Micros
    alive_since: Micros  # the search for the fault that caused a suspicion starts at this time
    reported: bool = False  # the trace has a PeerSuspected or PeerDeclaredDead for it, and no later PeerRecovered

    @property
    def live(self) -> bool:
        return self.state is ALIVE or self.state is SUSPECT


@lru_cache(maxsize=1 << 14)
def fingerprint(*parts: object) -> int:
    """Hash one fact. A digest is the XOR of many fingerprints, so it can be updated incrementally."""
    return int.from_bytes(blake2b(" ".join(map(str, parts)).encode(), digest_size=8).digest(), "big")


class SharedGossipState:
    """The initial state of all nodes in a pre-formed cluster, stored once instead of once per node."""

    def __init__(self) -> None:
        self._names: tuple[str, ...] = ()  # the names for which `_members` was built
        self._members: SharedTable[GossipMember] = SharedTable()
        self.networks: dict[str, SharedTable[Attachment]] = {}  # the nodes on each network at time zero
        self.rumours: dict[Statement, None] = {}  # the statements whose delivery to all nodes is already planned

    def members(self, names: tuple[str, ...]) -> SharedTable[GossipMember]:
        """Return the table in which all of `names` are alive since time zero."""
        if self._names is not names:  # comparing 10,000 names for each of 10,000 nodes would take seconds
            first = Incarnation(0, 1)
            members = {name: GossipMember(name, first, ALIVE, 0, 0) for name in names}
            self._names = names
            self._members = SharedTable(members, (fingerprint(name, *first) for name in names))
        return self._members

    def attached(self, network: str, names: tuple[str, ...]) -> SharedTable[Attachment]:
        """Return the table in which all of `names` are on the network since time zero."""
        table = self.networks.get(network)
        if table is None:
            attachments = dict.fromkeys(names, Attachment(0, False))
            table = self.networks[network] = SharedTable(attachments, (fingerprint(name, network, 0) for name in names))
        return table


class Balancer(Protocol):
    """The node's load balancer. A method that returns True has started or stopped traffic to the endpoint."""

    def learn(self, endpoint: EndpointRecord) -> bool: ...
    def disable(self, endpoint: EndpointRecord) -> bool: ...
    def drop(self, endpoint: EndpointRecord) -> bool: ...
    def clear(self) -> None: ...


class NoBalancer:
    """A stand-in for a node whose traffic is not tracked. It reports every update as a change."""

    def learn(self, endpoint: EndpointRecord) -> bool:
        return True

    def disable(self, endpoint: EndpointRecord) -> bool:
        return True

    def drop(self, endpoint: EndpointRecord) -> bool:
        return not endpoint.disabled

    def clear(self) -> None:
        pass


@dataclass(slots=True)
class Probe:
    """A probe in progress (memberlist state.go `probeNode`)."""

    seq: int
    target: str
    incarnation: Incarnation
    deadline: Micros
    asked_helpers: bool = False
    helper_count: int = 0  # the number of nodes asked for an indirect ping
    nacks: int = 0
    stream_answered: bool = False


@dataclass(slots=True)
class IndirectProbe:
    """An indirect ping that this node serves for another."""

    requester: str
    seq: int
    until: Micros


@dataclass(slots=True)
class Prober:
    """The round-robin probe list. A member gets a random position in it only once it needs a probe."""

    length: int = 0  # 0 while no member needs a probe
    index: int = 0  # the next position to probe
    tick: int = 0  # the tick at which position `index` has its turn
    positions: dict[str, int] = field(default_factory=dict)
    names_by_position: dict[int, str] = field(default_factory=dict)  # the inverse of `positions`
    next_unscored_tick: int = 0  # the first tick whose probe is not yet counted in the health score
    alone: bool = False  # there is no live member to probe
    current: Probe | None = None
    helping: dict[int, IndirectProbe] = field(default_factory=dict)


@dataclass(slots=True)
class OwnNetwork:
    """A network that this node is attached to (networkdb.go `thisNodeNetwork`)."""

    ltime: int  # the Lamport time of joining
    in_sync: bool = False  # the initial rows have been fetched, or there was no peer to ask
    written: Queue = field(default_factory=Queue)  # this node's own rows that it must still gossip
    relayed: Queue = field(default_factory=Queue)  # other nodes' rows that it must still pass on
    agreed: tuple[str, int] | None = None  # peer and digest at the last comparison without a difference
    unanswered: bool = False  # the last request to compare tables has had no answer yet


class Attachment(NamedTuple):
    """A peer's membership in a network."""

    ltime: int
    leaving: bool


@dataclass(slots=True)
class TableRow:
    """A row of an endpoint table. A tombstone can be deleted at the time `until`."""

    event: TableEvent
    until: Micros


@dataclass(slots=True)
class NetworkDB:
    """The nodes and the endpoint rows of each network (networkdb.go `NetworkDB`)."""

    network_clock: int = 0
    table_clock: int = 0
    joined: dict[str, OwnNetwork] = field(default_factory=dict)
    left: dict[str, int] = field(default_factory=dict)  # network that this node has left -> Lamport time of leaving
    attachments: dict[str, LayeredTable[Attachment]] = field(default_factory=dict)  # network -> node -> attachment
    rows: dict[str, dict[str, TableRow]] = field(default_factory=dict)  # network -> key -> row
    digests: dict[str, int] = field(default_factory=dict)  # network -> digest of its visible rows
    missing_addresses: dict[str, None] = field(default_factory=dict)  # members whose overlay addresses are not known
    #: While the node waits to join ingress: by task, what its load balancer will learn afterwards. Otherwise None.
    withheld: dict[str, EndpointLearned] | None = None
    #: (network, node) -> when a push/pull last brought a join that gossip had not. Only the checks read it.
    synced_at: dict[tuple[str, str], Micros] = field(default_factory=dict)
    #: (key, network) of a row that fits no packet -> when this node got its latest version. Only the checks read it.
    large_rows: dict[tuple[str, str], Micros] = field(default_factory=dict)
    # Rows and events that arrived before their node was known, by that node:
    early_rows: dict[str, list[TableEvent]] = field(default_factory=dict)
    early_events: dict[str, list[NetworkEvent]] = field(default_factory=dict)


@dataclass(slots=True)
class GossipState:
    """The complete gossip state of one node."""

    node: str
    peers: tuple[str, ...]
    shared: SharedGossipState
    config: GossipConfig
    exact: bool  # simulate every probe and packet, without shortcuts
    balancer: Balancer
    awareness: Awareness = field(init=False)
    incarnation: Incarnation = field(default_factory=lambda: Incarnation(0, 1))
    leaving: bool = False
    members: LayeredTable[GossipMember] = field(default_factory=LayeredTable)  # the other nodes; see `set_member`
    not_alive: dict[str, None] = field(default_factory=dict)  # members that are suspected, dead or have left
    uncertain: Collection[str] | None = ()  # hosts that a fault may keep from answering; None means all hosts
    suspicions: dict[str, Suspicion] = field(default_factory=dict)
    queue: Queue = field(default_factory=Queue)  # statements about members that are still to be gossiped
    network_events: Queue = field(default_factory=Queue)  # joins and leaves of networks that are still to be gossiped
    prober: Prober = field(default_factory=Prober)
    db: NetworkDB = field(default_factory=NetworkDB)
    #: The packets of planned rumours (see `spread`), as a heap of (time, order, peer, packet).
    planned: list[tuple[Micros, int, str, Packet]] = field(default_factory=list)
    next_order: int = 0  # breaks ties in `planned`
    last_seq: int = 0  # the sequence number of the last ping
    #: Each periodic timer ticks at its phase, plus any multiple of its interval.
    probe_phase: Micros = 0
    gossip_phase: Micros = 0
    sync_phase: Micros = 0  # for the two kinds of sync, the phase is also the first tick
    bulk_sync_phase: Micros = 0
    reconnect_phase: Micros = 0
    members_changed: bool = False  # the member list has just changed, so the timers must be rechecked
    gossip_timer_set: bool = False
    sync_timer_set: bool = False
    reconnect_timer_set: bool = False
    rejoin_timer_set: bool = False
    needs_sync: bool = False  # something changed that this node and its neighbour have not compared yet
    repairs_until: Micros = 0  # until then, no periodic sync is skipped (see `repair`)
    dialing: GossipMember | None = None  # the failed peer that has not answered the last attempt to reconnect
    is_dial_blocked: bool = False  # that attempt was made during a network fault, so TCP may still be retrying
    joining: bool = False  # no peer has answered yet
    join_started: Micros = 0
    bootstrap: tuple[str, ...] = ()  # the managers through which this node joins and rejoins
    alone_since: Micros | None = None  # the time since which reconnecting has found no live peer
    agreed: tuple[str, Any] | None = None  # neighbour and digest at the last push/pull without a difference
    last_digest: tuple[object, int] = (None, 0)  # the inputs and the result of `push_pull.digest`
    _live_others: tuple[object, Sequence[str]] = (None, ())  # a version of `members`, and its live members

    def __post_init__(self) -> None:
        self.awareness = Awareness(self.config.awareness_max_multiplier)

    # -- the member list --
    def set_member(self, member: GossipMember) -> GossipMember:
        """Store a member's record. All changes to records go through this method."""
        known = self.members.find(member.name)
        assert known is None or member.incarnation.born >= known.incarnation.born, f"{known} became {member}"
        assert member.state is SUSPECT or member.name not in self.suspicions, f"a suspicion runs for {member}"
        self.members[member.name] = member
        if member.state is ALIVE:
            self.not_alive.pop(member.name, None)
        else:
            self.not_alive[member.name] = None
        return member

    def find_member(self, name: str, now: Micros) -> GossipMember | None:
        """Return the record of `name`, or None if there is none or memberlist would have reaped it."""
        member = self.members.find(name)
        return None if member is None or self.is_reaped(member, now) else member

    def is_reaped(self, member: GossipMember, now: Micros) -> bool:
        return not member.live and now - member.changed_at > self.config.gossip_to_the_dead_time

    def member_count(self, now: Micros) -> int:
        """Return memberlist's n: the number of unreaped records, plus one for this node."""
        return 1 + len(self.members) - sum(self.is_reaped(self.members[name], now) for name in self.not_alive)

    def is_live(self, name: str) -> bool:
        if name == self.node:
            return True
        member = self.members.find(name)
        return member is not None and member.live

    def is_peer(self, network: str, name: str) -> bool:
        """Return whether another node is live, and known to be on the network."""
        attached, member = self.db.attachments.get(network), self.members.find(name)
        if attached is None or member is None or not member.live:
            return False
        attachment = attached.find(name)
        return attachment is not None and not attachment.leaving

    def is_uncertain(self, name: str) -> bool:
        return self.uncertain is None or name in self.uncertain

    def start_repairs(self, now: Micros) -> None:
        """Sync with random partners for a while, as Docker always does (see `repair`)."""
        self.repairs_until, self.needs_sync = now + self.config.repair_time, True

    def is_stable(self) -> bool:
        """Return whether no fault can change how a rumour spreads.

        That is the case if all healthy nodes are known to be alive, and all other nodes are off.
        """
        for name in self.not_alive:
            if self.members[name].state is not LEFT and not self.is_uncertain(name):
                return False
        return self.uncertain is not None or len(self.not_alive) == len(self.members)

    def others(self, accept: Callable[[GossipMember], bool], exclude: str = "") -> Sequence[str]:
        """Return the members that satisfy `accept`, oldest record first. `accept` must hold for all ALIVE members."""
        members, positions = self.members, self.members.common.positions
        omitted = {positions[name] for name in self.not_alive if name in positions and not accept(members[name])}
        omitted.update(positions[name] for name in (self.node, exclude, *members.removed()) if name in positions)
        extra = [name for name in members.added() if name != exclude and accept(members[name])]
        return NameList(members.common.names, omitted, extra)

    def live_others(self) -> Sequence[str]:
        version, names = self._live_others
        if version is not self.members.version:
            names = self.others(lambda member: member.live)
            self._live_others = self.members.version, names
        return names

    def next_probe_tick(self, now: Micros) -> int:
        """Return the number of the first probe tick at or after `now`."""
        interval = self.config.probe_interval
        return (now - self.probe_phase + interval - 1) // interval

    def catch_up(self, now: Micros) -> None:
        """Improve the health score for the probes that were skipped until now, which would all have succeeded."""
        prober = self.prober
        next_tick = max(prober.next_unscored_tick, self.next_probe_tick(now))
        if self.awareness.score and prober.current is None and not prober.alone:
            skipped_probes = next_tick - prober.next_unscored_tick
            self.awareness.change(-skipped_probes)
        prober.next_unscored_tick = next_tick
        none_alive = len(self.not_alive) == len(self.members)  # suspected members are not ALIVE, but still live
        prober.alone = none_alive and not any(self.is_live(name) for name in self.not_alive)

    def new_seq(self) -> int:
        self.last_seq += 1
        return self.last_seq


def sample(rng: Random, names: Sequence[str], k: int) -> list[str]:
    """Choose up to k distinct names (memberlist util.go `kRandomNodes`, as sampling without replacement)."""
    return rng.sample(names, k) if len(names) > k else rng.sample(names, len(names))


def until_tick(now: Micros, phase: Micros, interval: Micros) -> Micros:
    """Return the time until the next tick that is strictly after `now`."""
    return interval - (now - phase) % interval


def refresh_uncertain(state: GossipState, out: Outbox) -> None:
    """Ask the simulator which hosts may not answer."""
    state.uncertain = out.disturbed_hosts()


def record_aside(event: Event, out: Outbox) -> None:
    """Record an event without making it the cause of the machine's next effects."""
    cause = out.cause
    out.emit(event)
    out.cause = cause
