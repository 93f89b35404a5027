"""Defines Raft's data types: log entries, snapshots, persistent state, errors and the messages between servers.

Messages are immutable NamedTuples, so the sender, the network and the receiver can share one object. All start with
`src, dst, term`. The RPCs in Figures 2 and 13 of the Raft paper keep the paper's field names. The others (PreVote,
TimeoutNow, Heartbeat, ReadIndex) are named as in etcd's raftpb/raft.proto. "Thesis" refers to Ongaro's dissertation.
Server id 0 means "no server", and index 0 with term 0 is the empty prefix of every log.

Because messages are tuples, two messages of different classes may compare equal. Check the class first.

Read next: `state.py`, which defines a server's state.
"""

from collections.abc import Sequence
from enum import IntEnum
from typing import Any, NamedTuple

NONE = 0
"""The id that means "no server" (etcd: `None`)."""

NO_LIMIT = (1 << 64) - 1
"""The size limit that means "unlimited" (etcd: `noLimit`)."""


class RaftError(Exception):
    """The base class of errors for refused calls and messages. All other input is answered or silently ignored."""


class ProposalDropped(RaftError):
    """The error for a proposal that was not appended, and may be retried (etcd: `ErrProposalDropped`)."""


class LocalMessage(RaftError):
    """The error for a local-only message that came from another server (etcd: `ErrStepLocalMsg`)."""


class PeerNotFound(RaftError):
    """The error for a response from a server that is not in the configuration (etcd: `ErrStepPeerNotFound`)."""


class Compacted(RaftError):
    """The error for an index that has been compacted out of the log (etcd: `ErrCompacted`)."""


class SnapshotOutOfDate(RaftError):
    """The error for a snapshot that is no newer than the existing one (etcd: `ErrSnapOutOfDate`)."""


class EntryType(IntEnum):
    """The kind of a log entry, which determines how it is applied (etcd: `raftpb.EntryType`)."""

    NORMAL = 0
    CONF_CHANGE = 1
    CONF_CHANGE_V2 = 2


class Entry(NamedTuple):
    """A log entry (Raft section 5.3). `data` is opaque, and `size` is its length in bytes.

    A proposed entry gets its term and index from the leader. A CONF_CHANGE_V2 entry without data means "leave the joint
    configuration".
    """

    term: int = 0
    index: int = 0  # type: ignore[assignment]
    type: EntryType = EntryType.NORMAL
    data: Any = None
    size: int = 0


def encoded_size(entries: Sequence[Entry]) -> int:
    """Return the entries' size in etcd's wire format, which counts toward the limits per message and per Ready."""
    total = 0
    for term, index, _, _, size in entries:
        # Each number is a varint, with 7 bits per byte and at least one byte. The type and the field tags take 4 bytes.
        total += 4 + ((term.bit_length() + 6) // 7 or 1) + ((index.bit_length() + 6) // 7 or 1)
        if size:
            total += 1 + (size.bit_length() + 6) // 7 + size
    return total


def payload_size(entries: Sequence[Entry]) -> int:
    """Return the size of the entries' data, which counts toward the limits on uncommitted and in-flight bytes."""
    total = 0
    for entry in entries:
        total += entry.size
    return total


class ConfState(NamedTuple):
    """A cluster configuration (Raft section 6). The ids in each tuple are sorted."""

    voters: tuple[int, ...] = ()
    voters_outgoing: tuple[int, ...] = ()  # C_old while the configuration is joint, and empty otherwise
    learners: tuple[int, ...] = ()
    learners_next: tuple[int, ...] = ()  # outgoing voters that become learners when the joint configuration ends
    auto_leave: bool = False  # whether the leader ends the joint configuration automatically


class Snapshot(NamedTuple):
    """The state machine and configuration as of lastIncludedIndex and lastIncludedTerm (Raft section 7)."""

    index: int  # type: ignore[assignment]
    term: int
    conf_state: ConfState
    data: Any = None
    size: int = 0


class HardState(NamedTuple):
    """The state that must survive a crash, apart from the log and snapshot: Figure 2's term and vote, and commitIndex.

    Losing `commit_index` is harmless, so changing only that field needs no flush (etcd: `MustSync`).
    """

    current_term: int = 0
    voted_for: int = NONE
    commit_index: int = 0


class Propose(NamedTuple):
    """A client's command, sent to the leader (etcd: MsgProp). Its term is 0."""

    src: int
    dst: int
    term: int
    entries: tuple[Entry, ...]


class AppendEntries(NamedTuple):
    """The AppendEntries RPC of Figure 2. As in etcd, heartbeats are a separate message."""

    src: int
    dst: int
    term: int
    prev_log_index: int
    prev_log_term: int
    entries: tuple[Entry, ...]
    leader_commit: int


class AppendEntriesResponse(NamedTuple):
    """The response to AppendEntries. On success, the logs match up to `index`. On failure, `index` was rejected.

    After a rejection, `reject_hint` and `log_term` identify the follower's last entry whose term is not above the
    rejected term. This is etcd's version of the optimization in Raft section 5.3.
    """

    src: int
    dst: int
    term: int
    index: int  # type: ignore[assignment]
    success: bool = True
    reject_hint: int = 0
    log_term: int = 0


class RequestVote(NamedTuple):
    """The RequestVote RPC of Figure 2. `transfer` is set if the leader requested the election (thesis 3.10)."""

    src: int
    dst: int
    term: int
    last_log_index: int
    last_log_term: int
    transfer: bool = False


class RequestVoteResponse(NamedTuple):
    """The response to RequestVote. A granted vote has the request's term, and a refusal has the voter's term."""

    src: int
    dst: int
    term: int
    vote_granted: bool


class PreVote(NamedTuple):
    """A poll of whether the sender would get a vote in the future `term` (thesis 9.6; etcd: MsgPreVote)."""

    src: int
    dst: int
    term: int
    last_log_index: int
    last_log_term: int
    transfer: bool = False


class PreVoteResponse(NamedTuple):
    """The response to PreVote. It is like RequestVoteResponse, but does not commit the voter to anything."""

    src: int
    dst: int
    term: int
    vote_granted: bool


class Heartbeat(NamedTuple):
    """The leader's heartbeat (etcd: MsgHeartbeat). `context` is the number of the newest pending read, or 0."""

    src: int
    dst: int
    term: int
    leader_commit: int
    context: int = 0


class HeartbeatResponse(NamedTuple):
    src: int
    dst: int
    term: int
    context: int = 0


class InstallSnapshot(NamedTuple):
    """The InstallSnapshot RPC of Figure 13, sent in a single chunk. The response is an AppendEntriesResponse."""

    src: int
    dst: int
    term: int
    snapshot: Snapshot


class TimeoutNow(NamedTuple):
    """The leader's request that its successor start an election immediately (thesis 3.10)."""

    src: int
    dst: int
    term: int


class TransferLeader(NamedTuple):
    """A request to make `src` the leader (etcd: MsgTransferLeader). Followers forward it to the leader."""

    src: int
    dst: int
    term: int = 0


class ForgetLeader(NamedTuple):
    """A request that a follower forget its current leader (etcd: MsgForgetLeader)."""

    src: int
    dst: int
    term: int = 0


class ReadIndex(NamedTuple):
    """A request for the index that must be applied before `request` can be served (thesis 6.4). Its term is 0."""

    src: int
    dst: int
    term: int
    request: Any


class ReadIndexResponse(NamedTuple):
    src: int
    dst: int
    term: int
    index: int  # type: ignore[assignment]
    request: Any


class Unreachable(NamedTuple):
    """A local report that the last message to `src` could not be delivered (etcd: MsgUnreachable)."""

    src: int
    dst: int
    term: int = 0


class SnapshotStatus(NamedTuple):
    """A local report of whether a snapshot was delivered to `src` (etcd: MsgSnapStatus)."""

    src: int
    dst: int
    term: int
    ok: bool


class Hup(NamedTuple):
    """A local request to start an election (etcd: MsgHup). `tick` and `campaign` call the handler directly."""

    src: int
    dst: int
    term: int = 0


class Beat(NamedTuple):
    """A local request to send heartbeats (etcd: MsgBeat). `tick` calls the handler directly."""

    src: int
    dst: int
    term: int = 0


class CheckQuorum(NamedTuple):
    """A local request to check that a quorum is active (etcd: MsgCheckQuorum). `tick` calls the handler directly."""

    src: int
    dst: int
    term: int = 0


Message = (
    Propose
    | AppendEntries
    | AppendEntriesResponse
    | RequestVote
    | RequestVoteResponse
    | PreVote
    | PreVoteResponse
    | Heartbeat
    | HeartbeatResponse
    | InstallSnapshot
    | TimeoutNow
    | TransferLeader
    | ForgetLeader
    | ReadIndex
    | ReadIndexResponse
    | Unreachable
    | SnapshotStatus
    | Hup
    | Beat
    | CheckQuorum
)

LOCAL: frozenset[type] = frozenset({Hup, Beat, CheckQuorum, Unreachable, SnapshotStatus})
"""The message types that are never accepted from another server (etcd: `IsLocalMsg`)."""

RESPONSES: frozenset[type] = frozenset(
    {AppendEntriesResponse, RequestVoteResponse, PreVoteResponse, HeartbeatResponse, ReadIndexResponse}
)
"""The message types that are accepted only from members (etcd: `IsResponseMsg`)."""


class ReadState(NamedTuple):
    """A confirmed read: `request` is linearizable once `index` has been applied (etcd: `ReadState`)."""

    index: int  # type: ignore[assignment]
    request: Any
