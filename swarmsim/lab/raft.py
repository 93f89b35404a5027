"""The interface of the Raft lab: Figure 2's messages, timers, a disk and a state machine. It has no Raft logic."""

from collections.abc import Sequence
from random import Random
from typing import Any, NamedTuple


class Command(NamedTuple):
    """A client's request. A retry has the same `client` and `number`."""

    client: str
    number: int
    op: str  # "append" or "get"
    key: str
    value: str = ""

    def __str__(self) -> str:
        return f"{self.key}+={self.value}" if self.op == "append" else f"get {self.key}"


class Entry(NamedTuple):
    """An entry of the log. Its `command` is None for a no-op."""

    term: int
    command: Command | None  # None: a no-op


class RequestVote(NamedTuple):
    """A candidate's request for a vote."""

    term: int
    candidate_id: str
    last_log_index: int
    last_log_term: int


class RequestVoteReply(NamedTuple):
    """The answer to a `RequestVote`."""

    term: int
    vote_granted: bool


class AppendEntries(NamedTuple):
    """A leader's request to store entries. Without entries, it is a heartbeat."""

    term: int
    leader_id: str
    prev_log_index: int
    prev_log_term: int
    entries: Sequence[Entry]
    leader_commit: int


class AppendEntriesReply(NamedTuple):
    """A reply is not paired with its request, so `match_index` can state how much of the log it confirms."""

    term: int
    success: bool
    match_index: int = 0


class InstallSnapshot(NamedTuple):
    """A leader's whole snapshot, in the optional stage. The answer is an `AppendEntriesReply`."""

    term: int
    leader_id: str
    last_included_index: int
    last_included_term: int
    data: Any


Message = RequestVote | RequestVoteReply | AppendEntries | AppendEntriesReply | InstallSnapshot


class RaftServer:
    """The base class of a student's `Server`. `me`, `peers` and `random` are set before `on_start`."""

    me: str
    peers: list[str]
    random: Random
    _host: Any

    # The student sets these, and the checker reads them.
    role: str
    current_term: int
    voted_for: str | None
    log: list[Entry]
    commit_index: int
    # Only the optional stage needs these.
    snapshot_index: int
    snapshot_term: int

    def on_start(self, saved: dict[str, Any]) -> None:
        """Handle a start, or a restart after a crash. `saved` holds the contents of the server's disk."""

    def on_timer(self, name: str) -> None:
        """Handle a timer that has expired."""

    def on_message(self, sender: str, message: Message) -> None:
        """Handle a message from another server."""

    def on_request(self, command: Command) -> None:
        """Handle a command from a client."""

    def on_compact(self) -> None:
        """Replace the applied entries by a snapshot. Only the optional stage calls this."""

    @property
    def now(self) -> float:
        """The simulated time in milliseconds."""
        return float(self._host.out.now / 1000)

    def send(self, to: str, message: Message) -> None:
        """Send a copy of the message. It may be lost, delayed or duplicated."""
        self._host.send(to, message)

    def set_timer(self, name: str, ms: float) -> None:
        """Call `on_timer(name)` once, after this time. Setting a running timer restarts it."""
        if not ms >= 1:
            raise ValueError(f"a timer takes milliseconds, at least 1, not {ms!r}")
        self._host.set_timer(name, round(ms * 1000))

    def cancel_timer(self, name: str) -> None:
        """Stop the timer with this name."""
        self._host.cancel_timer(name)

    def save(self, **values: Any) -> None:
        """Write copies of these values to the disk. Other keys keep their values."""
        self._host.save(values)

    def applied(self, index: int) -> None:
        """Report that the entry at this index is applied to the state machine now."""
        self._host.applied(index)

    def reply(self, command: Command, result: str) -> None:
        """Answer the client that sent the command."""
        self._host.reply(command, result)
