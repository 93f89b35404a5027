"""Defines a Raft server's state: the State box in Figure 2 of the Raft paper, plus etcd's additions.

| Figure 2                    | here                                        | survives a crash           |
|-----------------------------|---------------------------------------------|----------------------------|
| currentTerm, votedFor       | `current_term`, `voted_for`                 | yes, in HardState          |
| log[]                       | `log`                                       | yes, in Ready.entries      |
| commitIndex, lastApplied    | `log.commit_index`, `log.last_applied`      | commitIndex (not required) |
| nextIndex[], matchIndex[]   | `progress[id].next_index`, `.match_index`   | no                         |

`Server` is the base of a chain of subclasses, one per file: `membership`, `snapshot`, `heartbeat`, `replication`,
`election` and finally `raft`. Each rule is a method, so a subclass of RawNode can remove a rule by overriding it.

Read next: `election.py`.
"""

from collections.abc import Callable
from enum import IntEnum, StrEnum
from typing import Any, ClassVar, NamedTuple

from .config import Config
from .log import RaftLog
from .messages import (
    NO_LIMIT,
    NONE,
    AppendEntriesResponse,
    ConfState,
    HardState,
    Message,
    PreVoteResponse,
    ReadIndex,
    ReadState,
    RequestVoteResponse,
)
from .progress import Inflights, Progress


class Role(IntEnum):
    """The three states of Figure 4, and the pre-candidate state from section 9.6 of Ongaro's thesis."""

    FOLLOWER = 0
    PRE_CANDIDATE = 1
    CANDIDATE = 2
    LEADER = 3


FOLLOWER = Role.FOLLOWER
PRE_CANDIDATE = Role.PRE_CANDIDATE
CANDIDATE = Role.CANDIDATE
LEADER = Role.LEADER

Handler = Callable[[Any, Any], None]


class Refusal(StrEnum):
    """The rule by which a server refused its vote."""

    VOTED = "voted"
    OLDER_LOG = "older log"
    HAS_LEADER = "has leader"
    OLD_TERM = "old term"
    DEPOSED = "deposed"


class SoftState(NamedTuple):
    """The state that need not survive a crash. A Ready reports it when it changes (etcd: `SoftState`)."""

    leader_id: int = NONE
    role: Role = FOLLOWER


class PendingRead(NamedTuple):
    """A read that is waiting for a quorum. `index` is the commit index at the time of the request."""

    number: int
    index: int  # type: ignore[assignment]
    message: ReadIndex


class Server:
    """The state of Figure 2, and the queues of outgoing messages."""

    __slots__ = (
        "after_append",
        "conf",
        "config",
        "current_term",
        "election_elapsed",
        "handlers",
        "heartbeat_elapsed",
        "id",
        "is_learner",
        "lead_transferee",
        "leader_id",
        "log",
        "messages",
        "peers",
        "pending_conf_index",
        "pending_reads",
        "postponed_reads",
        "pre_vote_rounds",
        "progress",
        "randomized_election_timeout",
        "read_acks",
        "read_number",
        "read_states",
        "refusals",
        "role",
        "uncommitted_size",
        "voted_for",
        "votes",
    )

    HANDLERS: ClassVar[tuple[dict[type, Handler], ...]] = ()
    """For each role, the handler of each message class. Built from `raft.DISPATCH`, once per subclass."""

    def __init__(self, config: Config, log: RaftLog, hard_state: HardState) -> None:
        self.config = config
        self.id = config.id
        self.current_term = hard_state.current_term
        self.voted_for = hard_state.voted_for
        self.log = log
        self.role = FOLLOWER
        self.handlers = self.HANDLERS[FOLLOWER]
        self.leader_id = NONE
        self.lead_transferee = NONE  # the server to which leadership is being transferred
        self.election_elapsed = 0
        self.pre_vote_rounds = 0  # for the trace, since a further round changes neither the role nor the term
        self.heartbeat_elapsed = 0
        self.randomized_election_timeout = 0
        self.votes: dict[int, bool] = {}
        self.refusals: dict[int, tuple[Refusal, int]] = {}  # see `refuse_vote`
        self.conf = ConfState()
        self.progress: dict[int, Progress] = {}  # sorted by id
        self.peers: list[tuple[int, Progress]] = []  # `progress` without this server
        self.is_learner = False
        self.pending_conf_index = 0  # no membership change is accepted until this index is applied
        self.uncommitted_size = 0
        self.messages: list[Message] = []
        self.after_append: list[Message] = []  # responses that must wait until the log is durable
        self.pending_reads: list[PendingRead] = []
        self.postponed_reads: list[ReadIndex] = []  # reads that wait until an entry of this term is committed
        self.read_states: list[ReadState] = []
        self.read_acks: dict[int, int] = {}  # server id -> the highest read number that it has confirmed
        self.read_number = 0  # the number of the newest read

    def new_progress(self, next_index: int, is_learner: bool = False) -> Progress:
        """Return the progress record for a new member."""
        window = Inflights(self.config.max_inflight_msgs, self.config.max_inflight_bytes)
        return Progress(next_index, window, is_learner)

    def send(self, message: Message) -> None:
        """Queue a message to another server. It can be sent without waiting for the disk."""
        assert message.dst != self.id, f"a message to itself: {message!r}"
        self.messages.append(message)

    def send_after_append(self, message: AppendEntriesResponse | RequestVoteResponse | PreVoteResponse) -> None:
        """Queue a response that must not be sent until the current state is durable.

        See Raft section 5.6 and Figure 2 ("updated on stable storage before responding to RPCs"). A response to this
        server itself is handled in `advance`, so its own votes and acknowledgments also count only when durable.
        """
        self.after_append.append(message)

    def quorum_committed(self) -> int:
        """Return the highest index held by a majority of both the incoming and the outgoing voters (Figure 2: N)."""
        progress = self.progress
        committed = NO_LIMIT
        for voters in (self.conf.voters, self.conf.voters_outgoing):
            if voters:
                matches = sorted([progress[voter].match_index for voter in voters])
                committed = min(committed, matches[(len(matches) - 1) // 2])
        return committed
