"""A hostile world for Raft servers: the network loses, repeats and reorders, and disks lose unsynced writes.

`World` does one thing at a time (deliver a message, run a stage of a Ready, crash a server), and `safety.Safety` checks
the result. Nothing happens without a call, so a schedule is a list of calls; `settle` and `elect` abbreviate common
sequences. Both the Hypothesis state machine and the schedules in `test_ablation` use it.
"""

from collections import deque
from collections.abc import Sequence
from random import Random
from typing import Any

from swarmsim.errors import Panic
from swarmsim.swarm.raft import (
    ConfChange,
    ConfChangeV2,
    Config,
    ConfState,
    Entry,
    EntryType,
    HardState,
    Message,
    ProposalDropped,
    RaftError,
    RandomStream,
    RawNode,
    Ready,
    Role,
    Snapshot,
)
from swarmsim.swarm.raft.membership import ConfChangeTransition, ConfChangeType
from swarmsim.swarm.raft.messages import AppendEntries
from tests.swarm.raft.safety import Safety, View

AUTO = ConfChangeTransition.AUTO
MAX_PAST_MESSAGES = 256  # number of sent messages that are kept for repeated delivery
FIRST = 1  # all but spare servers begin with a snapshot at this index, of term 1


class Disk:
    """A write-ahead log. A crash may lose a suffix of the writes since the last sync."""

    def __init__(self, snapshot: Snapshot | None) -> None:
        self.snapshot = snapshot
        self.entries: list[Entry] = []
        self.hard_state = HardState(snapshot.term, 0, snapshot.index) if snapshot else HardState()
        self.unsynced: list[Any] = []

    def sync(self, count: int | None = None) -> None:
        """Make the first `count` unsynced writes durable, by default all."""
        now, self.unsynced = self.unsynced[:count], self.unsynced[count:] if count is not None else []
        for write in now:
            if isinstance(write, HardState):
                self.hard_state = write
            elif isinstance(write, Snapshot):
                self._snapshot(write)
            else:
                self.entries = [entry for entry in self.entries if entry.index < write.index] + [write]

    def _snapshot(self, snapshot: Snapshot) -> None:
        """Drop the entries that the snapshot covers, and keep later ones only if the log matches the snapshot."""
        same = any(e.index == snapshot.index and e.term == snapshot.term for e in self.entries)
        self.entries = [entry for entry in self.entries if same and entry.index > snapshot.index]
        self.snapshot = snapshot


class Node:
    """One server with its disk, its state machine, and the Ready it works on, stage by stage."""

    def __init__(self, id: int, disk: Disk, stream: RandomStream) -> None:
        self.id = id
        self.disk = disk
        self.stream = stream
        self.incarnation = 0
        self.raft: RawNode | None = None
        self.ready: Ready | None = None
        self.stages: list[str] = []
        self.applied = 0
        self.digest = 0
        self.conf = ConfState()


class World:
    def __init__(
        self,
        voters: Sequence[int] = (1, 2, 3),
        *,
        spare: Sequence[int] = (),
        core: type[RawNode] = RawNode,
        seed: int = 0,
        stream: RandomStream | None = None,
        learners: Sequence[int] = (),
        **options: Any,
    ) -> None:
        self.core = core
        self.options = options
        self.safety = Safety()
        self.in_flight: list[Message] = []
        self.past: deque[Message] = deque(maxlen=MAX_PAST_MESSAGES)
        self.pace: dict[int, int | None] = {}  # maximum number of Readys that a server handles at a time
        self.echoes = False  # whether `pass_on` repeats its first message at the end
        self.keep: int | None = None  # maximum number of entries delivered per AppendEntries
        self.cut: set[tuple[int, int]] = set()
        self.reads = 0
        snapshot = Snapshot(FIRST, 1, ConfState(tuple(voters), (), tuple(learners)), (FIRST, 0))
        self.safety.begin(FIRST, 1, 0)
        self.nodes: dict[int, Node] = {}
        for id in (*voters, *learners, *spare):
            disk = Disk(None if id in spare else snapshot)
            self.nodes[id] = Node(id, disk, stream or Random(f"{seed} {id}"))
            self.restart(id)

    def __getitem__(self, id: int) -> RawNode:
        raft = self.nodes[id].raft
        assert raft is not None, f"{id} is down"
        return raft

    # -- servers --
    def up(self) -> list[int]:
        return [id for id, node in self.nodes.items() if node.raft is not None]

    def down(self) -> list[int]:
        return [id for id, node in self.nodes.items() if node.raft is None]

    def leaders(self) -> list[int]:
        return [id for id in self.up() if self[id].role is Role.LEADER]

    def leader(self) -> int:
        """Return the leader of the highest term, or 0."""
        return max(((self[id].current_term, id) for id in self.leaders()), default=(0, 0))[1]

    def check_server(self, id: int) -> None:
        """Check the safety properties on a server's current state."""
        node, raft = self.nodes[id], self[id]
        log = raft.log
        view = View(
            id,
            node.incarnation,
            raft.role is Role.LEADER,
            raft.current_term,
            raft.commit_index,
            log.first_index,
            log.term(log.first_index - 1) or 0,
            log.entries_from(log.first_index),
        )
        self.safety.check_server(view)

    # -- crashing and starting --
    def crash(self, id: int, lose: bool = False, torn: int = 0) -> None:
        """Power a server off. With `lose`, or during a write, only the first `torn` unsynced writes survive."""
        node = self.nodes[id]
        if "write" in node.stages and node.ready is not None:
            node.disk.unsynced += writes_of(node.ready)
            node.disk.sync(torn)
        node.disk.sync(torn if lose else None)
        node.disk.unsynced = []
        node.raft = node.ready = None
        node.stages = []
        self.safety.on_crash(id)

    def restart(self, id: int) -> None:
        """Start a server from its disk, with its state machine restored from the snapshot."""
        node, disk = self.nodes[id], self.nodes[id].disk
        node.incarnation += 1
        config = Config(id=id, rng=node.stream, snapshot_source=lambda: self.newest(id), **self.options)
        node.raft = self.core(config, disk.hard_state, disk.snapshot, disk.entries)
        node.applied, node.digest = disk.snapshot.data if disk.snapshot else (0, 0)
        node.conf = disk.snapshot.conf_state if disk.snapshot else ConfState()
        self.check_server(id)

    # -- the Ready cycle --
    def busy(self) -> list[int]:
        """Return the servers that have work to do."""
        return [id for id in self.up() if self.nodes[id].stages or self[id].has_ready()]

    def stage(self, id: int) -> None:
        """Run the next stage of the current Ready (write, send, apply, advance), or take a new Ready."""
        node = self.nodes[id]
        if not node.stages:
            node.ready = self[id].ready()
            first = ["write", "send"] if self[id].persists_before_sending() else ["send", "write"]
            node.stages = ["take", *first, "apply", "advance"]
        stage = node.stages.pop(0)
        if stage != "take":
            getattr(self, f"_{stage}")(node, self[id], node.ready)
        self.check_server(id)

    def run(self, id: int) -> None:
        """Run the remaining stages of the current Ready, or all stages of a new one."""
        self.stage(id)
        while self.nodes[id].stages:
            self.stage(id)

    def work(self, id: int) -> None:
        """Run all pending Readys, or as many as the server's pace allows."""
        done, pace = 0, self.pace.get(id)
        while done != pace and (self.nodes[id].stages or self[id].has_ready()):
            self.run(id)
            done += 1

    def answer(self, id: int) -> None:
        """Run stages until the messages are sent."""
        while self.nodes[id].stages or self[id].has_ready():
            self.stage(id)
            if "send" not in self.nodes[id].stages:
                return

    def _write(self, node: Node, raft: RawNode, ready: Ready) -> None:
        node.disk.unsynced += writes_of(ready)
        if ready.must_sync or ready.snapshot is not None:
            node.disk.sync()

    def _send(self, node: Node, raft: RawNode, ready: Ready) -> None:
        self.in_flight += ready.messages
        self.past += ready.messages
        for read in ready.read_states:
            self.safety.on_read_answered(node.id, read.request, read.index)

    def _apply(self, node: Node, raft: RawNode, ready: Ready) -> None:
        if ready.snapshot is not None:
            node.applied, node.digest = ready.snapshot.data
            node.conf = ready.snapshot.conf_state
            self.safety.restored(node.id, node.applied, node.digest)
        for entry in ready.committed_entries:
            if entry.type is not EntryType.NORMAL and is_possible(node.conf, entry.data):
                node.conf = raft.apply_conf_change(entry.data)
            node.digest = self.safety.apply(node.id, node.digest, entry)
            node.applied = entry.index

    def _advance(self, node: Node, raft: RawNode, ready: Ready) -> None:
        raft.advance()
        node.ready = None

    # -- the network --
    def deliver(self, position: int = 0) -> None:
        """Deliver the message at `position`, or drop it if its destination is unreachable."""
        m = self.in_flight.pop(position)
        if isinstance(m, AppendEntries) and self.keep is not None:
            m = m._replace(entries=m.entries[: self.keep])
        node = self.nodes.get(m.dst)
        if node is None or node.raft is None or (m.src, m.dst) in self.cut:
            return
        try:
            node.raft.step(m)
        except RaftError:
            pass
        except Panic:
            if self.core is RawNode:
                raise
            self.crash(m.dst)  # possible without a rule: the process dies, as etcd's does, and restarts
            self.restart(m.dst)
            return
        self.check_server(m.dst)

    def arrive(self, *messages: Message) -> None:
        """Deliver these messages now, whether or not they were in flight."""
        for m in messages:
            self.in_flight.insert(0, m)
            self.deliver(0)

    def take(self, src: int, dst: int) -> list[Message]:
        """Remove and return the messages in flight from `src` to `dst`, to lose or delay them."""
        taken = [m for m in self.in_flight if m.src == src and m.dst == dst]
        self.in_flight = [m for m in self.in_flight if m.src != src or m.dst != dst]
        return taken

    def take_all(self, dst: int) -> list[Message]:
        """Remove and return the messages in flight to `dst`."""
        taken = [m for m in self.in_flight if m.dst == dst]
        self.in_flight = [m for m in self.in_flight if m.dst != dst]
        return taken

    def pass_on(self, src: int, dst: int) -> None:
        """Deliver all messages in flight from `src` to `dst`."""
        messages = self.take(src, dst)
        self.arrive(*messages, *(messages[:1] if self.echoes else ()))

    def lose_all(self) -> None:
        """Drop all messages in flight."""
        self.in_flight = []

    def duplicate(self, position: int = 0) -> None:
        self.in_flight.append(self.in_flight[position])

    def isolate(self, *ids: int) -> None:
        """Cut all links between these servers and the others."""
        for a in self.nodes:
            for b in self.nodes:
                if (a in ids) != (b in ids):
                    self.cut.add((a, b))

    def heal(self) -> None:
        self.cut.clear()

    def settle(self, *ids: int, rounds: int = 40) -> None:
        """Let these servers (default: all) exchange messages until they are idle."""
        only = set(ids or self.nodes)
        for _ in range(rounds):
            for id in self.up():
                if id in only:
                    self.work(id)
            arriving = [m for m in self.in_flight if m.src in only and m.dst in only]
            if not arriving:
                return
            self.in_flight = [m for m in self.in_flight if m.src not in only or m.dst not in only]
            self.arrive(*arriving)

    def talk(self, id: int, others: Sequence[int], back: bool = True) -> None:
        """Run `id` and deliver its messages to `others`. With `back`, also deliver and process their replies."""
        self.settle(id)
        for other in others:
            self.pass_on(id, other)
            if back:
                self.settle(other)
                self.pass_on(other, id)
        if back:
            self.settle(id)

    # -- stimuli --
    def tick(self, id: int, count: int = 1) -> None:
        for _ in range(count):
            self[id].tick()
            self.check_server(id)

    def campaign(self, id: int) -> None:
        self[id].campaign()
        self.check_server(id)

    def elect(self, id: int, *voters: int, tries: int = 5) -> bool:
        """Let `id` campaign among only these voters, in a new term for each try, and return whether it won.

        The winner has written its first entry, and its messages are in flight.
        """
        for _ in range(tries):
            self.in_flight = [m for m in self.in_flight if id not in (m.src, m.dst)]
            self.campaign(id)
            self.talk(id, voters)
            if self[id].role is Role.LEADER:
                return True
        return False

    def propose(self, id: int, data: Any, size: int = 1) -> bool:
        try:
            self[id].propose(data, size)
        except ProposalDropped:
            return False
        finally:
            self.check_server(id)
        return True

    def change(self, id: int, change: ConfChange | ConfChangeV2) -> bool:
        try:
            self[id].propose_conf_change(change, 6)
        except ProposalDropped:
            return False
        finally:
            self.check_server(id)
        return True

    def read(self, id: int) -> None:
        """Ask for a linearizable read; the answer comes in a Ready of this server."""
        self.reads += 1
        self.safety.on_read_requested(self.reads)
        self[id].read_index(self.reads)
        self.check_server(id)

    def newest(self, id: int) -> Snapshot | None:
        """Return a snapshot of what the server has applied, for a leader to send to lagging peers."""
        node = self.nodes[id]
        term = self[id].log.term(node.applied)
        return None if term is None else Snapshot(node.applied, term, node.conf, (node.applied, node.digest))

    def snapshot(self, id: int, keep: int = 0) -> None:
        """Snapshot what the server has applied, and drop all but `keep` entries before the snapshot."""
        node, raft = self.nodes[id], self[id]
        newest = raft.log.snapshot
        if node.applied <= (newest.index if newest else 0) or raft.log.term(node.applied) is None:
            return
        snapshot = raft.create_snapshot(node.applied, node.conf, (node.applied, node.digest))
        node.disk.unsynced.append(snapshot)
        node.disk.sync()
        if raft.log.first_index <= node.applied - keep:
            raft.compact(node.applied - keep)
        self.check_server(id)


def writes_of(ready: Ready) -> list[Any]:
    """Return the disk writes of a Ready, in order: snapshot, entries, hard state."""
    first = [] if ready.snapshot is None else [ready.snapshot]
    last = [] if ready.hard_state is None else [ready.hard_state]
    return [*first, *ready.entries, *last]


def is_possible(conf: ConfState, change: ConfChange | ConfChangeV2 | None) -> bool:
    """Return whether a committed change can be applied and leaves a voter. Every server decides the same way."""
    singles = () if change is None else getattr(change, "changes", (change,))
    if conf.voters_outgoing or not singles:
        leaves = not singles and getattr(change, "transition", AUTO) is AUTO
        return bool(conf.voters_outgoing) and leaves  # a joint configuration can only be left
    voters = set(conf.voters)
    for single in singles:
        if single.type is ConfChangeType.ADD_NODE:
            voters.add(single.node_id)
        elif single.type is not ConfChangeType.UPDATE_NODE:
            voters.discard(single.node_id)
    return bool(voters)
