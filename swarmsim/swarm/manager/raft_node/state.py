"""The base layer of `RaftNode`: its fields, its queries, and how its Raft core is restored from disk."""

from collections import Counter
from collections.abc import Callable, Iterable
from dataclasses import replace
from functools import cache
from typing import Any

from swarmsim.api.specs import ClusterSpec
from swarmsim.machine import DATAGRAM, SECOND, STREAM, Call, Machine, Micros, Outbox
from swarmsim.swarm.raft.ablation import Difference, node_class
from swarmsim.swarm.raft.config import swarmkit
from swarmsim.swarm.raft.dialects import dialect
from swarmsim.swarm.raft.membership import ConfChange
from swarmsim.swarm.raft.messages import ConfState, HardState
from swarmsim.swarm.raft.paper import StartsEmpty, UsesLatestConfiguration
from swarmsim.swarm.raft.raft import RawNode
from swarmsim.swarm.raft.state import LEADER
from swarmsim.swarm.store.actions import Proposal
from swarmsim.swarm.store.memory_store import MemoryStore
from swarmsim.swarm.store.recorder import StoreRecorder
from ..component import WATCHES
from ..membership import Member, RaftMembership
from ..proposer import Proposer
from .storage import RaftStorage, Recovered

#: For a member that does not lead, a peer that has sent nothing for this long is inactive.
INACTIVE_AFTER: Micros = 3 * SECOND
#: How long a message to a silent peer takes to fail (raft.go `SendTimeout`).
FIRST_FAILURE_AFTER: Micros = 2 * SECOND


class RaftNodeState(Machine):
    """The state of a Raft member. `id` is its Raft ID, and `members` is the list that it received when it joined.

    The log on disk may have newer membership. `formed` is the ready-made core of a pre-formed cluster. `first` is true
    if this member founds a new cluster (`swarm init`).
    """

    def __init__(
        self,
        node: str,
        id: int,
        members: Iterable[tuple[int, Member]],
        store: MemoryStore,
        recorder: StoreRecorder,
        spec: ClusterSpec,
        storage: RaftStorage,
        formed: RawNode | None = None,
        first: bool = False,
        differences: tuple[Difference, ...] = (),
    ) -> None:
        self.node = node
        self.differences = differences  # the disabled Raft rules and the user's subclasses of the core
        self.id = id
        self.first = first
        self.group = RaftMembership(self, members)
        self.store = store
        self.recorder = recorder
        recorder.raft_hosts[id] = node
        self.spec = spec
        self.storage = storage
        self.tick: Micros = spec.raft.tick
        self.transport = DATAGRAM if spec.raft.datagrams else STREAM
        self.checks_candidates = spec.raft.rules == "swarmkit"  # whether a candidate must pass a health check
        self.proposer = Proposer(store, self._propose, lambda: self.now)
        self.watches = dict(WATCHES)  # what the components of this manager watch
        self.now: Micros = 0
        self.ticks_without_leader = 0
        self.leadership_signaled = False  # this member is the leader and has notified the manager
        self.formed = formed
        self.raw: RawNode = None  # type: ignore[assignment]  # the Raft core, which `on_start` creates
        self._out: Outbox = None  # type: ignore[assignment]
        self._processing_ready = False
        self._next_cause = 0  # the causing event of a proposal made while a Ready was being processed
        self._tick_pending = False
        self._last_tick: Micros = 0
        self._skipping_since: Micros | None = None  # while heartbeats are skipped, the time of the last real tick
        self._disturbed_at: Micros = -1  # when the last `Disturbed` message arrived, or -1
        self._woke_at: Micros = -1  # when it last stopped skipping heartbeats
        self._sleeping_followers: tuple[str, ...] = ()  # the hosts that this leader told to skip heartbeats
        self._absent: dict[int, str] = {}  # Raft ID -> host, for the members that were off when skipping began
        self._deferred_proposal: Proposal | None = None  # proposed if the leadership transfer fails
        self._pending_proposals: dict[int, tuple[Proposal, Callable[[int], None]]] = {}  # by `id(proposal)`
        self._last_contact: dict[int, Micros] = {}  # Raft ID -> when that peer's last message arrived
        self._assumes_active_until: Micros = 0  # until then, this former follower cannot know that a peer is silent
        self._disconnected: dict[int, Micros] = {}  # Raft ID -> when the connection to that peer broke
        self._called_at: dict[int, Micros] = {}  # Raft ID -> the start of the oldest call that may still be open
        self._last_observed: tuple[Any, int, int] = (None, 0, 0)  # (role, term, leader) as last traced
        self._last_traced_pre_vote = 0  # the number of that round
        self._term_raised_by: Any = None  # the last message that raised the term
        self._dropped_requests: list[tuple[str, int]] = []  # for `BecameCandidate`
        self._snapshot_index = 0
        self._campaign_when_able = formed is None  # raft.go: a lone member need not wait for a timeout
        self.is_member = formed is not None  # false while a new member replays the entries from before it joined
        self._removed = False
        self._ticks_compared = False  # whether the tick settings were compared with the cluster object's
        self._unlock_key = ""  # the last value seen in the store
        self._rotation_index: int | None = None  # during a key rotation, the last index written with the old key
        # Counts the replies that could not be sent to an unknown leader, by (term, store index).
        self._unanswered: Counter[tuple[int, int]] = Counter()
        self._last_traced_vote = (0, 0)  # (term, candidate)
        self._last_traced_conf: ConfState | None = None
        self._read_count = 0  # the number of reads that experiments have requested
        self._pending_reads: dict[tuple[Micros, int], Call] = {}
        self._unsynced_state: HardState | None = None  # a new commit index that is written with the next flush
        self._next_transfer_at: Micros = 0

    def _host_of_candidate(self, id: int) -> str:
        """Return the host to name in the trace. A candidate may have been removed, or not be in this member's log."""
        return self.group.host(id) or self.recorder.raft_hosts.get(id, "")

    def _propose(self, proposal: Proposal, cause: int, on_commit: Callable[[int], None]) -> None:
        raise NotImplementedError  # node.py

    def _process_ready(self, out: Outbox) -> None:
        raise NotImplementedError  # ready.py

    def propose_change(self, change: ConfChange, out: Outbox) -> None:
        raise NotImplementedError  # node.py

    def transfer(self, to: int, out: Outbox) -> None:
        raise NotImplementedError  # node.py

    # -- queries --
    @property
    def term(self) -> int:
        return self.raw.current_term

    @property
    def is_raft_leader(self) -> bool:
        return self.raw.role is LEADER

    @property
    def is_leader(self) -> bool:
        return self.leadership_signaled

    @property
    def is_writing(self) -> bool:
        return self._processing_ready

    def leader_host(self) -> str:
        """Return the leader's host, or "" if the leader is unknown or its connection is inactive."""
        leader = self.raw.leader_id
        if leader == self.id:
            return self.node if self.leadership_signaled else ""
        if not leader or not self.is_active(leader):
            return ""
        return self.group.host(leader)

    def members(self) -> tuple[str, ...]:
        """Return the hosts of all members."""
        return self.group.hosts()

    def can_remove(self, node_id: str) -> bool:
        return self.group.can_remove(node_id)

    def is_active(self, id: int) -> bool:
        """Return whether the peer is active, which it is until a call to it fails (transport/peer.go `run`).

        A follower only answers its leader, so it notices a silent peer only when its first vote request times out. By
        then it may already be the leader.
        """
        host = self.group.host(id)
        if self.raw.role is LEADER:
            return not self._out.is_slow(host) and self._last_call_succeeded(id)
        if id in self._disconnected or not self._out.can_send(host):
            return False
        if self._skipping_since is not None:
            return id not in self._absent
        if self.now < self._assumes_active_until:
            return True
        return id in self._last_contact and self.now - self._last_contact[id] <= INACTIVE_AFTER

    def _last_call_succeeded(self, id: int) -> bool:
        """A call succeeds once the peer has passed the message to Raft, even if Raft's response never comes."""
        accepted_at = self._out.accepted_at(self.id, id)
        if accepted_at < self._called_at.get(id, -1) and self._out.has_timed_out(self._called_at[id]):
            return False
        if id in self._disconnected:
            return accepted_at > self._disconnected[id]
        if id in self._last_contact:
            return True
        # Nothing has arrived from the peer since this member started, so a call may have failed at once.
        is_assumed = self.now < self._assumes_active_until
        return (accepted_at >= 0 or is_assumed) and self._out.can_send(self.group.host(id))


def recover(
    recovered: Recovered, id: int, rng: Any, spec: ClusterSpec, differences: tuple[Difference, ...] = ()
) -> RawNode:
    """Create a Raft core from the state that was recovered from disk."""
    settings = spec.raft
    config = replace(
        swarmkit(id, rng, election_tick=spec.election_tick, heartbeat_tick=spec.heartbeat_tick),
        election_tick_most=settings.election_tick_most,
        check_quorum=settings.check_quorum,
        pre_vote=settings.pre_vote,
        empty_probes=settings.empty_probes,
    )
    if not settings.batch:
        config = replace(config, max_size_per_msg=0, max_committed_size_per_ready=config.max_size_per_msg)
    options: tuple[type[RawNode], ...] = (StartsEmpty,) if settings.starts_empty else ()
    if settings.latest_configuration:
        options += (UsesLatestConfiguration,)
    # mypy takes a tuple of classes for unhashable.
    core_class = _core_class(settings.rules, settings.candidate_ticks, settings.backoff, differences, options)  # type: ignore[arg-type]
    return core_class(config, hard_state=recovered.hard_state, snapshot=recovered.snapshot, entries=recovered.entries)


@cache
def _core_class(
    rules: str,
    candidate_ticks: tuple[int, int] | None,
    backoff: bool,
    differences: tuple[Difference, ...],
    options: tuple[type[RawNode], ...],
) -> type[RawNode]:
    """Return the core class that combines a Raft dialect and its options with the disabled or overridden rules."""
    dialect_class, modified_class = dialect(rules, candidate_ticks, backoff), node_class(differences)
    if options:
        dialect_class = node_class((*options, dialect_class))
    if modified_class is RawNode:
        return dialect_class
    if dialect_class is RawNode:
        return modified_class
    return type(modified_class.__name__, (modified_class, dialect_class), {"__slots__": ()})
