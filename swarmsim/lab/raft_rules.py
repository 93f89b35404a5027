"""The rules of the Raft lab as its reports name them, and the data on which they are checked.

They come from Figures 2 and 3 of the Raft paper, and from the handout. `tests/lab/rules.toml` has the table of each
rule, its check and a solution that breaks it.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Any, NamedTuple

from .calls import HandlerCall
from .raft import AppendEntries, AppendEntriesReply, Entry, Message, RequestVote, RequestVoteReply

# Checked in raft_elections.py
MONOTONIC = "currentTerm increases monotonically (Figure 2, State)"
NEWER_TERM = (
    "If a request or response has a term T > currentTerm: set currentTerm = T, convert to follower (section 5.1)"
)
OLDER_TERM = "Reply false if term < currentTerm (section 5.1)"
VOTED_FOR = "votedFor is the candidate that received this server's vote in the current term (Figure 2, State)"
ONE_VOTE = "A server votes for at most one candidate in a given term (section 5.2)"
UP_TO_DATE = "A voter denies its vote if its own log is more up-to-date than the candidate's (section 5.4.1)"
GRANT = "Grant the vote if votedFor is null or the candidate, and its log is up-to-date (Figure 2, RequestVote)"
CAMPAIGN = "To start an election: increment currentTerm, vote for self, ask all other servers (Figure 2, Candidates)"
MAJORITY = "A candidate becomes leader with votes from a majority of the servers for the same term (section 5.2)"
YIELD = "A candidate that gets AppendEntries from the new leader converts to follower (Figure 2, Candidates)"
KEEP_LEADING = "A leader stays leader until it learns of a newer term (Figure 4)"
ELECTION_SAFETY = "Election Safety: at most one leader can be elected in a given term (section 5.2)"

# Checked in raft_timing.py
TIMEOUT = "Without AppendEntries from the current leader or granting a vote, a timeout starts an election (section 5.2)"
LEADER_RESTARTS_TIMER = "AppendEntries from the current leader restarts the election timer (handout, stage 1)"
VOTE_RESTARTS_TIMER = "Granting a vote restarts the election timer (handout, stage 1)"
RANDOM_TIMEOUT = "Each election timeout is chosen at random from 150 to 300 ms (handout; section 5.2)"
HEARTBEATS = "A leader sends AppendEntries to each server upon election, and then every 50 ms (Figure 2, Leaders)"
RESPOND = "A server responds to every request from a candidate or leader (Figure 2, Followers)"

# Checked in raft_messages.py
MESSAGE_TERM = "A message carries its sender's currentTerm (Figure 2, Arguments and Results)"
VOTE_FIELDS = "A RequestVote names its candidate, and the index and term of its last entry (Figure 2, RequestVote)"
APPEND_FIELDS = "An AppendEntries describes its leader's log and commitIndex (Figure 2, AppendEntries, Arguments)"
SENDER_ROLE = "Only a candidate sends RequestVote, and only a leader sends AppendEntries (Figure 2)"

# Checked in raft_replication.py, for a follower
CONSISTENCY = "success is true if and only if the log has an entry at prevLogIndex with prevLogTerm (section 5.3)"
CONFLICT = "A follower deletes an entry only if it conflicts with a new one: same index, different terms (section 5.3)"
TRUNCATE = "If an entry conflicts with a new one, delete it and all that follow it (Figure 2, AppendEntries, step 3)"
APPEND_NEW = "Append any new entries not already in the log (Figure 2, AppendEntries, step 4)"
FOLLOWER_COMMIT = "Set commitIndex = min(leaderCommit, index of last new entry) (Figure 2, AppendEntries, step 5)"
REPLY_INDEX = "On success, a reply's match_index is prev_log_index + len(entries) of the request (handout)"
# ... for a leader
APPEND_COMMAND = "A leader, and no other server, appends a client's command with its current term (Figure 2, Leaders)"
APPEND_ONLY = "Leader Append-Only: a leader never overwrites or deletes entries in its log (section 5.3)"
REINITIALIZED = "nextIndex and matchIndex are reinitialized after election (Figure 2, State)"
MATCH_INDEX = "matchIndex is the highest entry known to be replicated, and increases monotonically (Figure 2, State)"
STALE_REPLY = "matchIndex is the highest entry known to be replicated; a reply of an older term says nothing about it"
NEXT_INDEX = "If AppendEntries succeeds, update nextIndex and matchIndex for the follower (Figure 2, Leaders)"
COMMIT = "An entry is committed once the leader has replicated it on a majority of the servers (section 5.3)"
OWN_TERM = "Only entries from the leader's current term are committed by counting replicas (section 5.4.2, Figure 8)"
# ... and when a command is not applied in time
SEND_ENTRIES = "If last log index >= nextIndex for a follower, send it the entries from there (Figure 2, Leaders)"
RETRY = "If AppendEntries fails because of log inconsistency, decrement nextIndex and retry (Figure 2, Leaders)"

# Checked in raft_checker.py
INITIAL = "A server starts as a follower with commitIndex 0, and at first with term 0 and no vote (Figure 2, State)"
PERSISTENT = "currentTerm, votedFor and log are updated on stable storage before responding (Figure 2, State)"
ADVANCE_COMMIT = "If a majority has matchIndex >= N, and N is of the current term: commitIndex = N (Figure 2, Leaders)"
COMMIT_MONOTONIC = "commitIndex increases monotonically (Figure 2, State)"
IN_ORDER = "If commitIndex > lastApplied: increment lastApplied, apply log[lastApplied] (section 5.3)"
APPLY_FIRST = "A server responds to a client after the entry is applied (Figure 2, Leaders)"
LOG_MATCHING = "Log Matching: logs with an entry of the same index and term are identical up to it (section 5.3)"
COMPLETENESS = "Leader Completeness: a committed entry is in the logs of the leaders of all higher terms (section 5.4)"
MACHINE_SAFETY = "State Machine Safety: no two servers apply different entries at the same index (section 5.4.3)"

_REQUESTS: dict[type, type] = {RequestVoteReply: RequestVote, AppendEntriesReply: AppendEntries}

Sent = list[tuple[str, Message]]  # (recipient, message) for each message that one handler call has sent
#: Reports a violation: `fail(rule, details, call, *effects)`. See `Submission.violation`.
Fail = Callable[..., None]


class ServerState(NamedTuple):
    """A copy of a server's state."""

    role: str = "follower"
    current_term: int = 0
    voted_for: str | None = None
    log: tuple[Entry, ...] = ()
    commit_index: int = 0


@dataclass(slots=True)
class Step:
    """What one handler call did. `new is old` if the state is unchanged, and likewise for their logs."""

    name: str
    call: HandlerCall
    old: ServerState
    new: ServerState
    sender: str
    received: Any  # the message from `sender`, or None
    sent: Sent
    server: Any  # the student's object
    report: Fail

    def fail(self, rule: str, details: str, *effects: object) -> None:
        """Report a violation. An effect is an attribute that was changed, or the `id` of a message that was sent."""
        self.report(rule, details, self.call, *effects)

    @property
    def is_elected(self) -> bool:
        return self.new.role == "leader" and self.old[:2] != self.new[:2]

    def is_delayed_reply(self, to: str, message: Message) -> bool:
        """Return whether the message answers a request of an earlier call."""
        request = _REQUESTS.get(type(message))
        return request is not None and (to != self.sender or type(self.received) is not request)

    def replies(self, kind: type) -> list[Any]:
        return [message for to, message in self.sent if type(message) is kind and to == self.sender]


def index_for(server: Any, attribute: str, peer: str) -> int | None:
    """Return the `next_index` or `match_index` of a peer, if the server stores it as the handout suggests."""
    indexes = getattr(server, attribute, None)
    index = indexes.get(peer) if isinstance(indexes, dict) else None
    return index if type(index) is int else None


def format_entry(entry: Entry) -> str:
    return f"{entry.command or 'no-op'} (term {entry.term})"


def format_log(log: Sequence[Entry]) -> str:
    return f"[{', '.join(map(format_entry, log))}]"


def term_at(log: Sequence[Entry], index: int) -> int | None:
    """Return the term of an entry, 0 for index 0, or None if the log has no such index."""
    return log[index - 1].term if 0 < index <= len(log) else None if index else 0


def common_prefix_length(log: Sequence[Entry], other: Sequence[Entry]) -> int:
    """Return the length of the longest common prefix of two logs."""
    return next((i for i, (a, b) in enumerate(zip(log, other, strict=False)) if a != b), min(len(log), len(other)))
