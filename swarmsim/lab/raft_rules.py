"""The rules of the Raft lab as its reports name them, and the data on which they are checked.

They come from Figures 2, 3 and 13 of the Raft paper, and from the handout. Where one sentence of the paper can be
broken in an unsafe way and in a way that only wastes time, there are two rules. `tests/lab/rules.toml` has a solution
that breaks each rule.

A verdict depends only on the documented interface. Rules about the optional attributes are therefore all warnings.
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import partial
from typing import Any, NamedTuple

from .calls import HandlerCall
from .raft import AppendEntries, AppendEntriesReply, Entry, InstallSnapshot, Message, RequestVote, RequestVoteReply
from .rules import ERRORS, WARNINGS, Rule, RuleGroup, Severity

SAFE_ELECTIONS = RuleGroup("election-safety", Severity.SAFETY)
SAFE_LOG = RuleGroup("log-safety", Severity.SAFETY)
SAFE_DISK = RuleGroup("disk-safety", Severity.SAFETY)
SAFE_RESULTS = RuleGroup("client-safety", Severity.SAFETY)
SAFE_SNAPSHOTS = RuleGroup("snapshot-safety", Severity.SAFETY)
ELECTION_PROGRESS = RuleGroup("election-progress", Severity.PROGRESS, included_in=Severity.STALL)
LOG_PROGRESS = RuleGroup("log-progress", Severity.PROGRESS, included_in=Severity.STALL)
SNAPSHOT_PROGRESS = RuleGroup("snapshot-progress", Severity.PROGRESS, included_in=Severity.STALL)
STALLS = RuleGroup("stalls", Severity.STALL)
_SAFETY_GROUPS = SAFE_ELECTIONS, SAFE_LOG, SAFE_DISK, SAFE_RESULTS, SAFE_SNAPSHOTS
GROUPS = *_SAFETY_GROUPS, ERRORS, STALLS, ELECTION_PROGRESS, LOG_PROGRESS, SNAPSHOT_PROGRESS

# -- election-safety --
_rule = partial(Rule, SAFE_ELECTIONS)
MONOTONIC = _rule("currentTerm increases monotonically (Figure 2, State)", ends_run=True)
NEWER_TERM = _rule(
    "If a request or response has a term T > currentTerm: set currentTerm = T, convert to follower (section 5.1)",
    ends_run=True,
)
OLDER_TERM = _rule("Reply false if term < currentTerm (section 5.1)", ends_run=True)
VOTED_FOR = _rule("votedFor is the candidate that received this server's vote in the current term (Figure 2, State)")
ONE_VOTE = _rule("A server votes for at most one candidate in a given term (section 5.2)")
UP_TO_DATE = _rule("A voter denies its vote if its own log is more up-to-date than the candidate's (section 5.4.1)")
CAMPAIGN = _rule("To start an election: increment currentTerm, and vote for self (Figure 2, Candidates)")
MAJORITY = _rule("A candidate becomes leader with votes from a majority of the servers for the same term (section 5.2)")
MESSAGE_TERM = _rule("A message carries its sender's currentTerm (Figure 2, Arguments and Results)", ends_run=True)
VOTE_FIELDS = _rule("A RequestVote names its candidate, and the index and term of its last entry (Figure 2)")
SENDER_ROLE = _rule("Only a leader sends AppendEntries or InstallSnapshot (Figure 2)", ends_run=True)

# -- log-safety --
_rule = partial(Rule, SAFE_LOG)
APPEND_FIELDS = _rule("An AppendEntries describes its leader's log and commitIndex (Figure 2, AppendEntries)")
CONSISTENCY = _rule("Reply false unless the log has an entry at prevLogIndex with prevLogTerm (section 5.3)")
CONFLICT = _rule(
    "A follower deletes an entry only if it conflicts with a new one: same index, other term (section 5.3)"
)
TRUNCATE = _rule("If an entry conflicts with a new one, delete it and all that follow it (Figure 2, AppendEntries)")
APPEND_NEW = _rule("Append any new entries not already in the log (Figure 2, AppendEntries, step 4)")
FOLLOWER_COMMIT = _rule(
    "Set commitIndex = min(leaderCommit, index of last new entry) (Figure 2, AppendEntries, step 5)"
)
REPLY_INDEX = _rule("A reply's match_index confirms only entries that are known to match the leader's (handout)")
APPEND_COMMAND = _rule("Only a leader appends a client's command, and with its current term (Figure 2, Leaders)")
APPEND_ONLY = _rule("Leader Append-Only: a leader never overwrites or deletes entries in its log (section 5.3)")
COMMIT = _rule("An entry is committed once the leader has replicated it on a majority of the servers (section 5.3)")
OWN_TERM = _rule("Only entries from the leader's current term are committed by counting replicas (section 5.4.2)")
IN_ORDER = _rule("If commitIndex > lastApplied: increment lastApplied, apply log[lastApplied] (section 5.3)")

# The properties of Figure 3 hold if all servers follow Figure 2, so a broken one is usually a consequence.
_rule = partial(Rule, ends_run=True, causes=_SAFETY_GROUPS)
ELECTION_SAFETY = _rule(SAFE_ELECTIONS, "Election Safety: at most one leader is elected in a given term (section 5.2)")
LOG_MATCHING = _rule(SAFE_LOG, "Log Matching: logs with an entry of the same index and term are identical up to it")
COMPLETENESS = _rule(
    SAFE_LOG, "Leader Completeness: a committed entry is in the logs of all later leaders (section 5.4)"
)
MACHINE_SAFETY = _rule(SAFE_LOG, "State Machine Safety: no two servers apply different entries at the same index")

# -- disk-safety --
_rule = partial(Rule, SAFE_DISK)
INITIAL = _rule("A server starts as a follower with commitIndex 0, and at first with term 0 and no vote (Figure 2)")
PERSISTENT = _rule("currentTerm, votedFor and log are updated on stable storage before responding (Figure 2, State)")

# -- client-safety --
_rule = partial(Rule, SAFE_RESULTS, causes=(SAFE_LOG, SAFE_SNAPSHOTS))
APPLY_FIRST = _rule("A server responds to a client after the entry is applied (Figure 2, Leaders)")
LINEARIZABLE = _rule(
    "Linearizability: an operation appears to execute once, between its call and its response (section 8)",
    ends_run=True,
)

# -- snapshot-safety --
_rule = partial(Rule, SAFE_SNAPSHOTS, ends_run=True)
SNAPSHOT_POSITION = _rule("A snapshot has the index and term of the last entry that it replaces (section 7)")
ONLY_APPLIED = _rule("A snapshot replaces applied entries only, and the log keeps all later ones (section 7)")
NO_ROLLBACK = _rule("A snapshot that covers only applied entries does not set a server back (handout, stage 5)")
KEEP_SUFFIX = _rule("If the log has the snapshot's last entry, retain the entries that follow it (Figure 13, step 6)")
INSTALL = _rule("If the log lacks the snapshot's last entry, replace the entire log by the snapshot (Figure 13)")

# -- stalls --
_rule = partial(Rule, STALLS, ends_run=True)
ELECTED = _rule("Progress: once a majority can communicate, it elects a leader and keeps it (section 5.2)")
ANSWERED = _rule("Progress: once a majority can communicate, every client gets an answer (section 8)")
SEND_ENTRIES = _rule("If last log index >= nextIndex for a follower, send it the entries from there (Figure 2)")
RETRY = _rule("If AppendEntries fails because of log inconsistency, decrement nextIndex and retry (Figure 2, Leaders)")
SEND_SNAPSHOT = _rule("A follower that needs discarded entries gets the snapshot, and goes on from it (section 7)")
FLOOD = _rule("Message budget: the servers do not flood the network (handout, stage 1)")
APPLIED = Rule(
    STALLS, "Progress: once a majority can communicate, all servers commit and apply a command (section 5.3)"
)

# -- election-progress --
_rule = partial(Rule, ELECTION_PROGRESS)
IGNORED_TERM = _rule("A server does not ignore a message with a newer term (section 5.1)")
FREE_VOTE = _rule("votedFor is None in a new term, until the server grants its vote (Figure 2, State)")
GRANT = _rule("Grant the vote if votedFor is null or the candidate, and its log is up-to-date (Figure 2, RequestVote)")
ASK_ALL = _rule("A candidate, and no other server, asks all other servers for their votes (Figure 2, Candidates)")
WHOLE_LOG = _rule("A RequestVote does not understate its candidate's log (Figure 2, RequestVote)")
WIN = _rule("A candidate with votes from a majority of the servers becomes leader (Figure 2, Candidates)")
YIELD = _rule("A candidate that gets AppendEntries from the new leader converts to follower (Figure 2, Candidates)")
KEEP_LEADING = _rule("A leader stays leader until it learns of a newer term (Figure 4)")
TIMEOUT = _rule("Without AppendEntries from the current leader or granting a vote, a timeout starts an election")
LEADER_RESTARTS_TIMER = _rule("AppendEntries from the current leader restarts the election timer (handout, stage 1)")
VOTE_RESTARTS_TIMER = _rule("Granting a vote restarts the election timer (handout, stage 1)")
RANDOM_TIMEOUT = _rule("An election starts after a timeout that is chosen at random each time (section 5.2)")
HEARTBEATS = _rule("A leader sends AppendEntries to each server every 50 ms (Figure 2, Leaders)")
RESPOND = _rule("A server responds to its leader, and to the candidate that gets its vote (Figure 2, Followers)")
BUDGET = _rule("Message budget: an idle leader sends little more than a heartbeat every 50 ms")

# -- log-progress --
_rule = partial(Rule, LOG_PROGRESS)
ACCEPT = _rule("Reply true if the log has an entry at prevLogIndex with prevLogTerm (Figure 2, AppendEntries)")
CONFIRM_ALL = _rule("On success, a reply's match_index is prev_log_index + len(entries) of the request (handout)")
SHARE_COMMIT = _rule("The leader sends its commitIndex, and a follower raises its own to match (Figure 2)")
ACCEPT_COMMAND = _rule("A leader appends every command that it receives (Figure 2, Leaders)")
ADVANCE_COMMIT = _rule(
    "If a majority has confirmed N, and N is of the current term: commitIndex = N (Figure 2, Leaders)"
)
APPLY = _rule("Every server applies each entry that it knows to be committed (Figure 2, All Servers)")

# -- snapshot-progress --
_rule = partial(Rule, SNAPSHOT_PROGRESS)
COMPACT = _rule("on_compact replaces all applied entries by a snapshot (handout, stage 5)", ends_run=True)
SAVE_SNAPSHOT = _rule("A snapshot replaces its entries on the disk too (section 7)")

# -- warnings: departures that do no harm, unless another rule is broken as a result --
_rule = partial(Rule, WARNINGS)
REFUSE = _rule("A server that refuses a request says so, in a reply with its currentTerm (Figure 2, Results)")
KEEP_VOTE = _rule("votedFor does not change within a term, not even to its leader (Figure 2, State)")
NEXT_TERM = _rule("An election increments currentTerm by one (Figure 2, Candidates)")
TIMEOUT_RANGE = _rule("Election timeouts are from 150 to 300 ms (handout; section 5.2)")
FIRST_HEARTBEAT = _rule("A leader sends AppendEntries to each server upon election (Figure 2, Leaders)")
COMMIT_MONOTONIC = _rule("commitIndex increases monotonically (Figure 2, State)")
VOLATILE_COMMIT = _rule("commitIndex is volatile, and starts at 0 (Figure 2, State)")
ON_ALL_SERVERS = _rule("A leader waits for an entry of its own term, even if all servers have an older one (Figure 2)")
# ... and those that only the optional attributes show
REINITIALIZED = _rule("nextIndex and matchIndex are reinitialized after election (Figure 2, State)")
MATCH_INDEX = _rule("matchIndex is the highest entry known to be replicated, and increases monotonically (Figure 2)")
STALE_REPLY = _rule(
    "matchIndex is the highest entry known to be replicated; a reply of an older term says nothing of it"
)
NEXT_INDEX = _rule("If AppendEntries succeeds, update nextIndex and matchIndex for the follower (Figure 2, Leaders)")

RULES = [rule for rule in globals().values() if isinstance(rule, Rule)]

#: The requests that only a leader sends, and the reply to each kind of request.
FROM_LEADER = AppendEntries, InstallSnapshot
REPLY_TO: dict[type, type] = {RequestVote: RequestVoteReply, **dict.fromkeys(FROM_LEADER, AppendEntriesReply)}

Sent = list[tuple[str, Message]]  # (recipient, message) for each message that one handler call has sent
#: Reports a violation: `fail(rule, details, call, *effects)`. See `LabCluster.fail`.
Fail = Callable[..., None]


class ServerState(NamedTuple):
    """A copy of a server's state."""

    role: str = "follower"
    current_term: int = 0
    voted_for: str | None = None
    #: The whole log. The checker fills in the entries that the server has replaced by a snapshot.
    log: tuple[Entry, ...] = ()
    commit_index: int = 0
    snapshot_index: int = 0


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

    def fail(self, rule: Rule, details: str, *effects: object) -> None:
        """Report a violation. An effect is an attribute that was changed, or the `id` of a message that was sent."""
        self.report(rule, details, self.call, *effects)

    @property
    def is_elected(self) -> bool:
        return self.new.role == "leader" and self.old[:2] != self.new[:2]

    def is_delayed_reply(self, to: str, message: Message) -> bool:
        """Return whether the message answers a request of an earlier call."""
        if type(message) in REPLY_TO:
            return False
        return to != self.sender or REPLY_TO.get(type(self.received)) is not type(message)

    def replies(self, kind: type) -> list[Any]:
        return [message for to, message in self.sent if type(message) is kind and to == self.sender]


def index_for(server: Any, attribute: str, peer: str) -> int | None:
    """Return the `next_index` or `match_index` of a peer, if the server stores it as the handout suggests."""
    indexes = vars(server).get(attribute)  # a property is not called, because it could fail or change the run
    index = dict.get(indexes, peer) if isinstance(indexes, dict) else None
    return index if type(index) is int else None


def format_entry(entry: Entry) -> str:
    return f"{entry.command or 'no-op'} (term {entry.term})"


def format_log(log: Sequence[Entry]) -> str:
    return f"[{', '.join(map(format_entry, log))}]"


def term_at(log: Sequence[Entry], index: int) -> int | None:
    """Return the term of an entry, 0 for index 0, or None if the log has no such index."""
    if 0 < index <= len(log):
        return log[index - 1].term
    return 0 if index == 0 else None


def common_prefix_length(log: Sequence[Entry], other: Sequence[Entry]) -> int:
    """Return the length of the longest common prefix of two logs."""
    return next((i for i, (a, b) in enumerate(zip(log, other, strict=False)) if a != b), min(len(log), len(other)))
