"""Implements `RawNode`, a Raft server without a clock, network or disk, and dispatches messages to its handlers.

Every write to the managers' store, such as marking a node DOWN, is proposed as an entry of the log. It takes effect
once a majority of the managers have stored it. Without that majority, containers keep running, but none is replaced.

Follows etcd's rawnode.go, and `Step` in raft.go. A `RawNode` is not itself a machine. Its *driver*, which is the
machine `RaftNode` in `manager/raft_node`, arranges the I/O in this loop:

    raft.tick(); raft.step(message); raft.propose(data, size)       # inputs, in any order
    while raft.has_ready():
        ready = raft.ready()
        1. write ready.snapshot, ready.hard_state, ready.entries (flush if ready.must_sync)
        2. send ready.messages
        3. apply ready.snapshot, then ready.committed_entries; apply_conf_change for each membership entry
        4. raft.advance()

A message that arrives between `ready` and `advance` can be stepped immediately. Its results go into the next Ready.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any, NamedTuple

from swarmsim.errors import Panic
from .config import Config
from .election import Election
from .log import RaftLog
from .membership import ConfChange, ConfChangeType, ConfChangeV2, as_v2
from .messages import (
    LOCAL,
    NONE,
    RESPONSES,
    AppendEntries,
    AppendEntriesResponse,
    ConfState,
    Entry,
    EntryType,
    ForgetLeader,
    HardState,
    Heartbeat,
    HeartbeatResponse,
    InstallSnapshot,
    LocalMessage,
    Message,
    PeerNotFound,
    PreVote,
    PreVoteResponse,
    Propose,
    ReadIndex,
    ReadIndexResponse,
    ReadState,
    RequestVote,
    RequestVoteResponse,
    Snapshot,
    SnapshotStatus,
    TimeoutNow,
    TransferLeader,
    Unreachable,
    encoded_size,
    payload_size,
)
from .progress import Progress
from .state import LEADER, Handler, Role, SoftState


class HandlersByRole(NamedTuple):
    """The name of the method that handles a message in each role, or None if that role ignores the message."""

    follower: str | None
    pre_candidate: str | None
    candidate: str | None
    leader: str | None


def for_all_roles(method: str) -> HandlersByRole:
    return HandlersByRole(method, method, method, method)


DISPATCH: dict[type, HandlersByRole] = {
    RequestVote: for_all_roles("handle_request_vote"),
    PreVote: for_all_roles("handle_pre_vote"),
    RequestVoteResponse: HandlersByRole(None, None, "handle_vote_response", None),
    PreVoteResponse: HandlersByRole(None, "handle_pre_vote_response", None, None),
    AppendEntries: HandlersByRole("handle_append_entries", "concede", "concede", None),
    Heartbeat: HandlersByRole("handle_heartbeat", "concede", "concede", None),
    InstallSnapshot: HandlersByRole("handle_install_snapshot", "concede", "concede", None),
    AppendEntriesResponse: HandlersByRole(None, None, None, "handle_append_response"),
    HeartbeatResponse: HandlersByRole(None, None, None, "handle_heartbeat_response"),
    Propose: HandlersByRole("forward_proposal", "refuse_proposal", "refuse_proposal", "handle_propose"),
    TransferLeader: HandlersByRole("forward_transfer", None, None, "handle_transfer_leader"),
    TimeoutNow: HandlersByRole("handle_timeout_now", None, None, None),
    ForgetLeader: HandlersByRole("handle_forget_leader", None, None, None),
    ReadIndex: HandlersByRole("forward_read_index", None, None, "handle_read_index"),
    ReadIndexResponse: HandlersByRole("handle_read_index_response", None, None, None),
    Unreachable: HandlersByRole(None, None, None, "handle_unreachable"),
    SnapshotStatus: HandlersByRole(None, None, None, "handle_snapshot_status"),
}


def resolve_handlers(cls: type) -> tuple[dict[type, Handler], ...]:
    """Look up the methods of `DISPATCH` on `cls`, once per role, so that a subclass's overrides take effect."""
    return tuple(
        {kind: getattr(cls, row[role]) for kind, row in DISPATCH.items() if row[role] is not None}  # type: ignore[arg-type]
        for role in Role
    )


class Ready(NamedTuple):
    """The work that the driver must do now (etcd: `Ready`). A field is None or empty if there is no such work."""

    soft_state: SoftState | None
    hard_state: HardState | None
    read_states: Sequence[ReadState]
    entries: Sequence[Entry]
    snapshot: Snapshot | None
    committed_entries: Sequence[Entry]
    messages: Sequence[Message]
    must_sync: bool


class Status(NamedTuple):
    """A copy of a server's state, for inspection (etcd: `Status`). `progress` is empty except on the leader."""

    id: int
    hard_state: HardState
    soft_state: SoftState
    applied: int
    lead_transferee: int
    conf_state: ConfState
    progress: dict[int, Progress]


@dataclass(eq=False, repr=False, slots=True)
class _OnAdvance:
    """The work that the last Ready contained, which `advance` marks as done (etcd: `stepsOnAdvance`)."""

    to_self: list[Message]
    term: int
    last_index: int  # 0 if no entries were unstable
    last_term: int
    snapshot_index: int  # 0 if there was no snapshot
    applied_index: int  # 0 if there was nothing to apply
    applied_size: int
    applied_payload: int


class RawNode(Election):
    """One Raft server. The package's docstring lists its calls, and this module's shows the driver's loop."""

    __slots__ = ("_on_advance", "_reported_hard", "_reported_leader", "_reported_role")

    def __init_subclass__(cls) -> None:
        super().__init_subclass__()
        cls.HANDLERS = resolve_handlers(cls)

    def __init__(
        self,
        config: Config,
        hard_state: HardState = HardState(),  # noqa: B008
        snapshot: Snapshot | None = None,
        entries: Sequence[Entry] = (),
        applied: int = 0,
    ) -> None:
        """Start with an empty state, or with the state that was read from disk (etcd raft.go, `newRaft`).

        `applied` is the last index that the application knows it has applied. Committed entries after that index, or
        after the snapshot, are delivered again. A HardState that is older than the snapshot is raised to match it.
        """
        limit = config.max_committed_size_per_ready or config.max_size_per_msg
        log = RaftLog(snapshot, entries, limit)
        commit = hard_state.commit_index
        if commit > log.last_index:
            raise Panic(f"{config.id:x} state.commit {commit} is out of range [{log.commit_index}, {log.last_index}]")
        super().__init__(config, log, hard_state)
        log.commit_to(hard_state.commit_index)
        if snapshot is not None:
            self.restore_members(snapshot.conf_state)
        if applied:
            log.applied_to(applied, 0)
        self.become_follower(self.current_term, NONE)
        self._on_advance: _OnAdvance | None = None
        self._reported_hard = self.hard_state()
        self._reported_leader = self.leader_id
        self._reported_role = self.role

    def bootstrap(self, peers: Sequence[tuple[int, Any]]) -> None:
        """Start a new cluster with these (id, context) members (etcd bootstrap.go; SwarmKit: `StartNode`).

        Each member is added by a committed entry, which takes effect immediately. The driver later applies it again.
        """
        assert peers, "must provide at least one peer to Bootstrap"
        assert self.log.last_index == 0, "can't bootstrap a server that has a log"
        self._reported_hard = HardState()
        self.become_follower(1, NONE)
        add = ConfChangeType.ADD_NODE
        changes = [ConfChange(add, id, context=context) for id, context in peers]
        entries = [Entry(1, i, EntryType.CONF_CHANGE, change) for i, change in enumerate(changes, 1)]
        self.log.append(entries)
        self.log.commit_to(len(entries))
        for change in changes:
            self.apply_conf_change(change)

    # -- state --
    @property
    def commit_index(self) -> int:
        return self.log.commit_index

    @property
    def last_applied(self) -> int:
        return self.log.last_applied

    def hard_state(self) -> HardState:
        return HardState(self.current_term, self.voted_for, self.log.commit_index)

    def soft_state(self) -> SoftState:
        return SoftState(self.leader_id, self.role)

    def status(self) -> Status:
        progress = {id: record.copy() for id, record in self.progress.items()} if self.role is LEADER else {}
        hard, soft = self.hard_state(), self.soft_state()
        return Status(self.id, hard, soft, self.log.last_applied, self.lead_transferee, self.conf, progress)

    # -- inputs --
    def step(self, m: Message) -> None:
        """Handle a message from another server. Raises LocalMessage, PeerNotFound or ProposalDropped."""
        kind = type(m)
        if kind in RESPONSES:
            if m.src not in self.progress:
                raise PeerNotFound(f"{kind.__name__} from {m.src}, which is not a member")
        elif kind in LOCAL:
            raise LocalMessage(f"{kind.__name__} came from outside")
        self._step(m)

    def _step(self, m: Message) -> None:
        if m.term != self.current_term and not self.pass_term_gate(m):
            return
        handler = self.handlers.get(type(m))
        if handler is not None:
            handler(self, m)

    def campaign(self) -> None:
        """Start an election now."""
        self.hup(transfer=False)

    def propose(self, data: Any, size: int = 0) -> None:
        """Propose appending `data` to the log, or raise ProposalDropped. An accepted proposal may still be lost."""
        self._step(Propose(self.id, NONE, 0, (Entry(data=data, size=size),)))

    def propose_conf_change(self, change: ConfChange | ConfChangeV2, size: int = 0) -> None:
        """Propose a membership change. If the change is not allowed now, it silently becomes an empty entry."""
        kind = EntryType.CONF_CHANGE if isinstance(change, ConfChange) else EntryType.CONF_CHANGE_V2
        self._step(Propose(NONE, NONE, 0, (Entry(type=kind, data=change, size=size),)))

    def transfer_leader(self, to: int) -> None:
        """Ask the leader to transfer leadership to the server `to`. This can be called on any server."""
        self._step(TransferLeader(to, NONE))

    def forget_leader(self) -> None:
        """Forget the current leader."""
        self._step(ForgetLeader(self.id, self.id))

    def read_index(self, request: Any) -> None:
        """Request a ReadState for `request`. The request may be lost."""
        self._step(ReadIndex(NONE, NONE, 0, request))

    def report_unreachable(self, peer: int) -> None:
        """Report that the last message to `peer` could not be delivered."""
        self._step(Unreachable(peer, self.id))

    def report_snapshot(self, peer: int, ok: bool) -> None:
        """Report whether the snapshot was delivered to `peer`."""
        self._step(SnapshotStatus(peer, self.id, 0, ok))

    # -- messages from other terms (Raft section 5.1) --
    def pass_term_gate(self, m: Message) -> bool:
        """Return whether a message from another term should be handled. Term 0 means that the message has no term."""
        if m.term == 0:
            return True
        return self.admit_earlier_term(m) if m.term < self.current_term else self.admit_later_term(m)

    def admit_later_term(self, m: Message) -> bool:
        """Move to the message's later term and return True, unless it is a vote request that the lease forbids."""
        kind = type(m)
        is_vote_request = kind is RequestVote or kind is PreVote
        if is_vote_request and not m.transfer and self.in_lease():  # type: ignore[union-attr]
            return False
        if kind is PreVote or (kind is PreVoteResponse and m.vote_granted):  # type: ignore[union-attr]
            return True  # pre-votes refer to a term that has not started yet
        self.step_down_on_higher_term(m)
        return True

    def step_down_on_higher_term(self, m: Message) -> None:
        """Follow Figure 2: "if RPC contains term T > currentTerm: set currentTerm = T, convert to follower"."""
        is_from_leader = isinstance(m, AppendEntries | Heartbeat | InstallSnapshot)
        self.become_follower(m.term, m.src if is_from_leader else NONE)

    def admit_earlier_term(self, m: Message) -> bool:
        """Reject a message from an earlier term (Figure 2, rule 1 of AppendEntries and RequestVote)."""
        self.answer_stale(m)
        return False

    def answer_stale(self, m: Message) -> None:
        """Respond to a message from an earlier term. The paper always does, but etcd only if silence would do harm.

        With CheckQuorum or PreVote, a server whose term is ahead of the leader's cannot get votes. Its response makes
        the leader step down, so that a new leader is elected in a term that all servers accept.
        """
        kind = type(m)
        is_from_leader = kind is Heartbeat or kind is AppendEntries
        if is_from_leader and (self.config.check_quorum or self.config.pre_vote):
            self.send_after_append(AppendEntriesResponse(self.id, m.src, self.current_term, 0))
        elif kind is PreVote:
            self.send_after_append(PreVoteResponse(self.id, m.src, self.current_term, False))

    # -- membership --
    def apply_conf_change(self, change: ConfChange | ConfChangeV2 | None) -> ConfState:
        """Apply the data of a committed membership entry. To cancel the change, do not call this method.

        Raises ConfChangeError if the change is impossible, which the driver must treat as a panic.
        """
        conf, records = self.next_configuration(as_v2(change))
        self.install_configuration(conf, records)
        if self.role is LEADER:
            self._lead_configuration()
        return conf

    def _lead_configuration(self) -> None:
        """React to a new configuration as the leader (etcd raft.go, `switchToConfig`)."""
        if self.id not in self.progress or self.is_learner:
            # A removed leader continues without counting itself until C_new is committed (Raft section 6).
            if self.config.step_down_on_removal:
                self.become_follower(self.current_term, NONE)
            return
        if self.maybe_commit():
            self.broadcast_append()
        else:
            for peer, record in self.peers:
                self.send_append(peer, record, even_if_empty=False)
        if self.lead_transferee not in (*self.conf.voters, *self.conf.voters_outgoing):
            self.lead_transferee = NONE

    def _applied_to(self, index: int, size: int) -> None:
        """Mark entries as applied, and then leave a joint configuration if that is due (etcd: `appliedTo`)."""
        self.log.applied_to(max(index, self.log.last_applied), size)
        if self.conf.auto_leave and self.role is LEADER and self.log.last_applied >= self.pending_conf_index:
            leave = Entry(type=EntryType.CONF_CHANGE_V2)
            if self.lead_transferee == NONE and self.id in self.progress:
                self.handle_propose(Propose(self.id, NONE, 0, (leave,)))

    # -- Ready --
    def persists_before_sending(self) -> bool:
        """Return whether the driver must persist a Ready before sending its messages (Figure 2, Persistent state)."""
        return True

    def has_ready(self) -> bool:
        """Return whether the driver has any work to do."""
        log = self.log
        if self.messages or self.after_append or log.next_to_write <= log.last_index:
            return True
        if log.applying < log.commit_index and log.has_next_committed():
            return True
        if self.leader_id != self._reported_leader or self.role is not self._reported_role:
            return True
        if self._hard_state_changed() or self.read_states:
            return True
        return log.unstable_snapshot is not None and not log.snapshot_being_written

    def _hard_state_changed(self) -> bool:
        term, vote, commit = self._reported_hard
        return self.log.commit_index != commit or self.current_term != term or self.voted_for != vote

    def ready(self) -> Ready:
        """Return the pending work. The driver must call `advance` before it calls `ready` again."""
        assert self._on_advance is None, "a second Ready before advance"
        log = self.log
        entries = log.next_unstable() if log.next_to_write <= log.last_index else ()
        committed = log.next_committed() if log.applying < log.commit_index else ()
        snapshot = log.next_unstable_snapshot()
        soft = hard = None
        must_sync = bool(entries)
        if self.leader_id != self._reported_leader or self.role is not self._reported_role:
            soft = SoftState(self.leader_id, self.role)
            self._reported_leader, self._reported_role = soft
        if self._hard_state_changed():
            hard = self.hard_state()
            old = self._reported_hard
            if hard.current_term != old.current_term or hard.voted_for != old.voted_for:
                must_sync = True
            self._reported_hard = hard
        messages = self.messages
        to_self: list[Message] = []
        for m in self.after_append:
            queue = to_self if m.dst == self.id else messages
            queue.append(m)
        fields = soft, hard, self.read_states or (), entries, snapshot, committed, messages, must_sync
        ready = tuple.__new__(Ready, fields)  # twice as fast as `Ready(…)`
        self._accept(ready, to_self)
        return ready

    def _accept(self, ready: Ready, to_self: list[Message]) -> None:
        """Mark the work in `ready` as in progress (etcd rawnode.go, `acceptReady`)."""
        log = self.log
        self.messages = []
        if self.after_append:
            self.after_append = []
        if self.read_states:
            self.read_states = []
        unstable = log.unstable_from <= log.last_index
        log.accept_unstable()
        applied = size = payload = 0
        if ready.committed_entries:
            applied = ready.committed_entries[-1].index
            size = encoded_size(ready.committed_entries)
            payload = payload_size(ready.committed_entries)
            log.accept_applying(applied, size)
        self._on_advance = _OnAdvance(
            to_self,
            self.current_term,
            log.last_index if unstable else 0,
            log.last_term() if unstable else 0,
            ready.snapshot.index if ready.snapshot is not None else 0,
            applied,
            size,
            payload,
        )

    def advance(self) -> None:
        """Report that the last Ready has been persisted and applied (etcd rawnode.go, `Advance`).

        The server's own votes and acknowledgments are handled first, while their entries are still marked as unstable.
        """
        done = self._on_advance
        assert done is not None, "advance without a Ready"
        self._on_advance = None
        for m in done.to_self:
            self._step(m)
        # A write from an earlier term does not prove that the log is durable, because of this sequence:
        # 1. Leader A's entry is written to disk.  2. Leader B replaces it.  3. A is elected again and restores it.
        if done.last_index and done.term == self.current_term:
            self.log.stable_to(done.last_index, done.last_term)
        if done.snapshot_index:
            self.log.stable_snapshot_to(done.snapshot_index)
            self._applied_to(done.snapshot_index, 0)
        if done.applied_index:
            self._applied_to(done.applied_index, done.applied_size)
            self.uncommitted_size = max(0, self.uncommitted_size - done.applied_payload)


RawNode.HANDLERS = resolve_handlers(RawNode)
