"""What one node's gossip holds: the member list, the queues, the probe, the tables. Rules are in the other
files.

memberlist.go `Memberlist`, networkdb.go `NetworkDB`. Timers' phases are fixed by the start instant of a
daemon, which is random for real daemons; here they are drawn when the machine starts.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Sequence
from dataclasses import dataclass, field
from enum import Enum
from functools import lru_cache
from hashlib import blake2b
from random import Random
from typing import Any, NamedTuple, Protocol

from ..machine import Micros, Outbox
from .awareness import Awareness
from .broadcast import Queue
from .config import GossipConfig
from .layered import Layered, Names, Shared
from .messages import EndpointRecord, Incarnation, NetworkEvent, Packet, Statement, TableEvent
from .suspicion import Suspicion


class MemberState(Enum):
    ALIVE = "alive"
    SUSPECT = "suspect"
    DEAD = "dead"
    LEFT = "left"


ALIVE, SUSPECT, DEAD, LEFT = MemberState


class Member(NamedTuple):
    """What this node believes of another (memberlist state.go `nodeState`).

    A belief that changes is replaced (`State.believe`): in a large cluster the nodes share what they all believe.
    """

    name: str
    incarnation: Incarnation
    state: MemberState
    changed_at: Micros
    alive_since: Micros  # whatever silenced it since then is to blame for a suspicion
    reported: bool = False  # a PeerSuspected or PeerDeclaredDead was emitted and no PeerRecovered since

    @property
    def live(self) -> bool:
        return self.state is ALIVE or self.state is SUSPECT


@lru_cache(maxsize=1 << 14)
def fingerprint(*what: object) -> int:
    """Of one fact; those of many are joined by exclusive or, so that the sum can follow each change."""
    return int.from_bytes(blake2b(" ".join(map(str, what)).encode(), digest_size=8).digest(), "big")


class Common:
    """What the nodes of a cluster that is handed over formed believe from the beginning: kept once, not by each."""

    def __init__(self) -> None:
        self._members: tuple[tuple[str, ...], Shared[Member]] = ((), Shared())
        self.networks: dict[str, Shared[Attachment]] = {}  # who is on each since time zero
        self.rumours: dict[Statement, None] = {}  # on their way to everybody, or there; since the last disturbance

    def members(self, names: tuple[str, ...]) -> Shared[Member]:
        """All alive since time zero."""
        if self._members[0] is not names:  # to compare ten thousand names for each of as many nodes takes seconds
            first = Incarnation(0, 1)
            members = {name: Member(name, first, ALIVE, 0, 0) for name in names}
            self._members = names, Shared(members, (fingerprint(name, *first) for name in names))
        return self._members[1]

    def attached(self, network: str, names: tuple[str, ...]) -> Shared[Attachment]:
        """All on that network since time zero."""
        found = self.networks.get(network)
        if found is None:
            on = dict.fromkeys(names, Attachment(0, False))
            found = self.networks[network] = Shared(on, (fingerprint(name, network, 0) for name in names))
        return found


class Balancer(Protocol):
    """What gossip asks of the node's load balancer; each call says whether traffic to the endpoint began or
    ended.
    """

    def learn(self, endpoint: EndpointRecord) -> bool: ...
    def disable(self, endpoint: EndpointRecord) -> bool: ...
    def drop(self, endpoint: EndpointRecord) -> bool: ...
    def clear(self) -> None: ...


class NoBalancer:
    """For a node whose traffic nobody looks at: all is news."""

    def learn(self, endpoint: EndpointRecord) -> bool:
        return True

    def disable(self, endpoint: EndpointRecord) -> bool:
        return True

    def drop(self, endpoint: EndpointRecord) -> bool:
        return not endpoint.disabled

    def clear(self) -> None:
        return None


@dataclass(slots=True)
class Probe:
    """A probe under way (memberlist state.go `probeNode`)."""

    seq: int
    target: str
    incarnation: Incarnation
    deadline: Micros
    indirect: bool = False
    helpers: int = 0  # who were asked to ping in our stead
    nacks: int = 0
    stream_answered: bool = False


@dataclass(slots=True)
class Helping:
    """An indirect ping that this node serves for another."""

    requester: str
    seq: int
    until: Micros


@dataclass(slots=True)
class Prober:
    """The round-robin list and where it stands. Only those whose turn matters have a place, drawn when it begins to."""

    length: int = 0  # 0 while nothing need be probed
    index: int = 0
    tick: int = 0  # the number of the tick at which place `index` has its turn
    places: dict[str, int] = field(default_factory=dict)
    taken: dict[int, str] = field(default_factory=dict)  # the same the other way round
    counted: int = 0  # the next tick; the health score has followed the probes of those before
    alone: bool = False  # there is nobody to probe
    current: Probe | None = None
    helping: dict[int, Helping] = field(default_factory=dict)


@dataclass(slots=True)
class OwnNetwork:
    """A network that this node is attached to (networkdb.go `thisNodeNetwork`)."""

    ltime: int
    in_sync: bool = False
    own: Queue = field(default_factory=Queue)
    relayed: Queue = field(default_factory=Queue)
    agreed: tuple[str, int] | None = None  # peer and digest at the last comparison without a difference
    unanswered: bool = False  # the last request to compare tables has had no answer yet


class Attachment(NamedTuple):
    """That a peer is on a network, or leaves it."""

    ltime: int
    leaving: bool


@dataclass(slots=True)
class Row:
    """A row of a table; `until` says when a tombstone may be forgotten."""

    event: TableEvent
    until: Micros


@dataclass(slots=True)
class NetworkDB:
    """networkdb.go `NetworkDB`: who is on which network, and each network's rows."""

    network_clock: int = 0
    table_clock: int = 0
    own: dict[str, OwnNetwork] = field(default_factory=dict)
    left: dict[str, int] = field(default_factory=dict)  # networks that this node has left -> when, by its clock
    attachments: dict[str, Layered[Attachment]] = field(default_factory=dict)  # network -> node -> it
    rows: dict[str, dict[str, Row]] = field(default_factory=dict)  # network -> key -> row
    digests: dict[str, int] = field(default_factory=dict)  # network -> of its visible rows
    early: dict[str, list[TableEvent]] = field(default_factory=dict)  # owner -> rows that await it
    early_events: dict[str, list[NetworkEvent]] = field(default_factory=dict)  # node -> what it joined or left


@dataclass(slots=True)
class State:
    """All of it. `uncertain`: hosts that are not known to be in order; None: no exchange with anybody is sure."""

    node: str
    peers: tuple[str, ...]
    common: Common
    config: GossipConfig
    exact: bool
    balancer: Balancer
    awareness: Awareness = field(init=False)
    me: Incarnation = field(default_factory=lambda: Incarnation(0, 1))
    leaving: bool = False
    members: Layered[Member] = field(default_factory=Layered)  # the others; written by `believe`
    odd: dict[str, None] = field(default_factory=dict)  # those that are not plainly alive
    uncertain: Collection[str] | None = ()
    suspicions: dict[str, Suspicion] = field(default_factory=dict)
    queue: Queue = field(default_factory=Queue)  # memberlist's own
    events: Queue = field(default_factory=Queue)  # the delegate's: network events
    prober: Prober = field(default_factory=Prober)
    db: NetworkDB = field(default_factory=NetworkDB)
    planned: list[tuple[Micros, int, str, Packet]] = field(default_factory=list)  # heap: at, order, to
    next_order: int = 0
    next_seq: int = 0
    probe_phase: Micros = 0
    gossip_phase: Micros = 0
    sync_phase: Micros = 0
    reconnect_phase: Micros = 0
    touched: bool = False  # the member list changed in this stimulus: who is to be probed must be asked again
    ticking: bool = False  # the gossip timer is set
    unsettled: bool = False  # something changed that this node and its neighbour have not compared yet
    syncing: bool = False  # the sync timer is set
    joining: bool = False  # no peer has answered yet
    join_started: Micros = 0
    reconnecting: bool = False
    bootstrap: tuple[str, ...] = ()
    rejoining: bool = False  # the rejoin timer is set
    alone_since: Micros | None = None
    agreed: tuple[str, Any] | None = None  # neighbour and digest at the last push/pull without one

    def __post_init__(self) -> None:
        self.awareness = Awareness(self.config.awareness_max_multiplier)

    # -- the member list --
    def believe(self, member: Member) -> Member:
        """The one place where a belief about another node changes."""
        known = self.members.find(member.name)
        assert known is None or member.incarnation.born >= known.incarnation.born, f"{known} became {member}"
        assert member.state is SUSPECT or member.name not in self.suspicions, f"a suspicion runs for {member}"
        self.members[member.name] = member
        if member.state is ALIVE:
            self.odd.pop(member.name, None)
        else:
            self.odd[member.name] = None
        return member

    def known(self, name: str, now: Micros) -> Member | None:
        """The record of `name`, unless it has been dead or gone so long that memberlist has reaped it."""
        member = self.members.find(name)
        return None if member is None or self.reaped(member, now) else member

    def reaped(self, member: Member, now: Micros) -> bool:
        return not member.live and now - member.changed_at > self.config.gossip_to_the_dead_time

    def count(self, now: Micros) -> int:
        """memberlist's n: all records that are not reaped, and itself."""
        return 1 + len(self.members) - sum(self.reaped(self.members[name], now) for name in self.odd)

    def live(self, name: str) -> bool:
        if name == self.node:
            return True
        member = self.members.find(name)
        return member is not None and member.live

    def doubts(self, name: str) -> bool:
        return self.uncertain is None or name in self.uncertain

    def calm(self) -> bool:
        """Nothing is wrong that could change the course of a rumour: whoever is in order is believed to be alive, and
        whoever is not is off, whatever is believed.
        """
        for name in self.odd:
            if self.members[name].state is not LEFT and not self.doubts(name):
                return False
        return self.uncertain is not None or len(self.odd) == len(self.members)

    def others(self, wanted: Callable[[Member], bool], but: str = "") -> Sequence[str]:
        """Those of whom `wanted` holds, in the order in which they became known. It holds for all that are alive."""
        members, places = self.members, self.members.common.places
        without = {places[name] for name in self.odd if name in places and not wanted(members[name])}
        without.update(places[name] for name in (self.node, but, *members.removed()) if name in places)
        more = [name for name in members.added() if name != but and wanted(members[name])]
        return Names(members.common.names, without, more)

    def live_others(self) -> Sequence[str]:
        return self.others(lambda member: member.live)

    def coming_probe(self, now: Micros) -> int:
        """The number of the first tick of the prober at or after now."""
        return -((self.probe_phase - now) // self.config.probe_interval)

    def catch_up(self, now: Micros) -> None:
        """The probes that were skipped until now would have succeeded, and each says that this node is in order."""
        prober = self.prober
        coming = max(prober.counted, self.coming_probe(now))
        if self.awareness.score and prober.current is None and not prober.alone:
            self.awareness.change(prober.counted - coming)
        prober.counted = coming
        prober.alone = len(self.odd) == len(self.members) and not any(self.live(name) for name in self.odd)

    def seq(self) -> int:
        self.next_seq += 1
        return self.next_seq


def sample(rng: Random, names: Sequence[str], k: int) -> list[str]:
    """Up to k distinct names (memberlist util.go `kRandomNodes`, as sampling without replacement)."""
    return rng.sample(names, k) if len(names) > k else rng.sample(names, len(names))


def until_tick(now: Micros, phase: Micros, interval: Micros) -> Micros:
    """How long until the next tick of a grid, strictly after now."""
    return interval - (now - phase) % interval


def watch(state: State, out: Outbox) -> None:
    """Ask again whether all is in order, of all at once."""
    state.uncertain = out.unwell()
