"""Fakes for the tests of the Raft core: a fixed random stream, ready-made servers and an in-memory network.

`server` builds one server, and `leader` one that has just won an election. `pump` runs a server's Readies and returns
the messages sent. `Network` connects several servers, and drops the messages selected by `cut` and `ignore`.
"""

from collections.abc import Iterable, Sequence
from typing import Any

from swarmsim.swarm.raft import (
    Config,
    ConfState,
    Entry,
    EntryType,
    HardState,
    Message,
    RawNode,
    ReadState,
    Ready,
    Role,
    Snapshot,
)
from swarmsim.swarm.raft.messages import AppendEntries, AppendEntriesResponse, RequestVote, RequestVoteResponse


class FixedRandom:
    """A random stream that always gives the same number: 0 makes the shortest election timeout."""

    def __init__(self, value: int = 0) -> None:
        self.value = value

    def randrange(self, n: int, /) -> int:
        return min(self.value, n - 1)


def entries(*terms: int, first: int = 1) -> list[Entry]:
    """Return entries of these terms, with consecutive indexes."""
    return [Entry(term, index) for index, term in enumerate(terms, first)]


def terms(raft: RawNode) -> list[int]:
    """Return the log as a list of terms."""
    log = raft.log
    return [entry.term for entry in log.entries_from(log.first_index)]


def server(
    id: int = 1,
    voters: Sequence[int] = (1, 2, 3),
    log: Sequence[int] = (),
    hard: HardState | None = None,
    conf: ConfState | None = None,
    cls: type[RawNode] = RawNode,
    random_value: int = 0,
    base: tuple[int, int] = (0, 0),
    **options: Any,
) -> RawNode:
    """Return a server whose durable log has these terms, after a snapshot at `base`, an (index, term)."""
    config = Config(id=id, rng=FixedRandom(random_value), **options)
    start = Snapshot(*base, conf or ConfState(tuple(voters)))
    term = max(log, default=base[1])
    hard = hard or HardState(term, 0, base[0])
    return cls(config, hard, start, entries(*log, first=base[0] + 1))


def run_ready(raft: RawNode) -> Ready:
    """Take one Ready, apply it and advance."""
    ready = raft.ready()
    for entry in ready.committed_entries:
        if entry.type is not EntryType.NORMAL:
            raft.apply_conf_change(entry.data)
    raft.advance()
    return ready


def pump(raft: RawNode) -> list[Any]:
    """Run all Readies, and return the messages sent, in order."""
    sent: list[Any] = []
    while raft.has_ready():
        sent += run_ready(raft).messages
    return sent


def leader(peers_match: bool = False, **kwargs: Any) -> RawNode:
    """Return a newly elected leader. With `peers_match`, its peers have acknowledged its whole log."""
    raft = server(**kwargs)
    raft.campaign()
    pump(raft)
    for voter in raft.voter_ids():
        if voter != raft.id and raft.role is Role.CANDIDATE:
            grant(raft, voter)
    pump(raft)
    assert raft.role is Role.LEADER
    if peers_match:
        for peer, _ in raft.peers:
            ack(raft, peer)
        pump(raft)
    return raft


def ack(raft: RawNode, peer: int, index: int | None = None) -> None:
    """Deliver `peer`'s acknowledgment of the log up to `index`, by default the whole log."""
    last = raft.log.last_index if index is None else index
    raft.step(AppendEntriesResponse(peer, raft.id, raft.current_term, last))


def grant(raft: RawNode, voter: int, granted: bool = True) -> None:
    """Deliver `voter`'s answer to a vote request in the current term."""
    raft.step(RequestVoteResponse(voter, raft.id, raft.current_term, granted))


def refuse(raft: RawNode, peer: int, index: int, hint: int = 0, log_term: int = 0) -> None:
    raft.step(AppendEntriesResponse(peer, raft.id, raft.current_term, index, False, hint, log_term))


def append(raft: RawNode, prev: tuple[int, int], new: Sequence[int] = (), commit: int = 0, **kw: int) -> None:
    """Deliver entries of terms `new` after `prev`, an (index, term); by default from 2, in the current term."""
    src, term = kw.get("src", 2), kw.get("term", raft.current_term)
    raft.step(AppendEntries(src, raft.id, term, *prev, tuple(entries(*new, first=prev[0] + 1)), commit))


def ask_vote(raft: RawNode, src: int, term: int, last: tuple[int, int] = (99, 99), transfer: bool = False) -> None:
    """Deliver a vote request from `src`, whose last entry is at `last`, an (index, term)."""
    raft.step(RequestVote(src, raft.id, term, *last, transfer))


def ticks(raft: RawNode, count: int) -> None:
    for _ in range(count):
        raft.tick()


def only(messages: Iterable[Message], kind: type, dst: int | None = None) -> list[Any]:
    """Return the messages of one class, optionally only those to `dst`."""
    return [m for m in messages if type(m) is kind and (dst is None or m.dst == dst)]


class Network:
    """Connected servers. Messages between the pairs in `cut`, or of the classes in `ignore`, are lost."""

    def __init__(self, *servers: RawNode) -> None:
        self.servers = {raft.id: raft for raft in servers}
        self.cut: set[tuple[int, int]] = set()
        self.ignore: set[type] = set()
        self.applied: dict[int, list[Entry]] = {id: [] for id in self.servers}
        self.reads: dict[int, list[ReadState]] = {id: [] for id in self.servers}

    def __getitem__(self, id: int) -> RawNode:
        return self.servers[id]

    def add(self, raft: RawNode) -> None:
        self.servers[raft.id] = raft
        self.applied[raft.id], self.reads[raft.id] = [], []

    def isolate(self, id: int) -> None:
        for other in self.servers:
            self.cut |= {(id, other), (other, id)}

    def heal(self) -> None:
        self.cut.clear()
        self.ignore.clear()

    def settle(self) -> None:
        """Run Readies and deliver messages until nothing happens; a Ready's snapshot becomes the log."""
        busy = True
        while busy:
            busy = False
            for id, raft in sorted(self.servers.items()):
                while raft.has_ready():
                    busy = True
                    ready = run_ready(raft)
                    self.applied[id] += ready.committed_entries
                    self.reads[id] += ready.read_states
                    for m in ready.messages:
                        self._deliver(m)

    def _deliver(self, m: Message) -> None:
        if (m.src, m.dst) not in self.cut and type(m) not in self.ignore and m.dst in self.servers:
            self.servers[m.dst].step(m)

    def campaign(self, id: int) -> None:
        self[id].campaign()
        self.settle()

    def propose(self, id: int, data: bytes = b"x") -> None:
        self[id].propose(data, len(data))
        self.settle()

    def beat(self, id: int, rounds: int = 1) -> None:
        """Send rounds of heartbeats from a leader without advancing its clock."""
        for _ in range(rounds):
            self[id].broadcast_heartbeat()
            self.settle()

    def roles(self) -> list[Role]:
        return [raft.role for _, raft in sorted(self.servers.items())]


def cluster(size: int = 3, **options: Any) -> Network:
    """Return a network of voters 1 to `size`, with empty logs."""
    voters = tuple(range(1, size + 1))
    return Network(*(server(id, voters, **options) for id in voters))
