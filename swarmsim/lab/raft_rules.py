"""Checks a student's servers against the rules in Figure 2 of the Raft paper and the properties in Figure 3.

After every handler call, it looks at the messages and at the state that Figure 2 names. A run therefore stops at the
step that breaks a rule, long before the damage would show. It does not check how a server finds `next_index`, or when
it sends entries.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any, NamedTuple

from swarmsim.api.values import Micros
from .raft import AppendEntries, AppendEntriesReply, Entry, Message, RequestVote, RequestVoteReply

#: The longest election timeout of the handout, and some slack for servers that count ticks.
LONGEST_TIMEOUT: Micros = 330_000

ELECTION_SAFETY = "Election Safety: at most one leader can be elected in a given term (section 5.2)"
APPEND_ONLY = "Leader Append-Only: a leader never overwrites or deletes entries in its log (section 5.3)"
LOG_MATCHING = "Log Matching: logs with an entry of the same index and term are identical up to it (section 5.3)"
COMPLETENESS = "Leader Completeness: a committed entry is in the logs of the leaders of all higher terms (section 5.4)"
MACHINE_SAFETY = "State Machine Safety: no two servers apply different entries at the same index (section 5.4.3)"
ONE_VOTE = "A server votes for at most one candidate in a given term (section 5.2)"
MAJORITY = "A candidate becomes leader with votes from a majority of the servers for the same term (section 5.2)"
UP_TO_DATE = "A voter denies its vote if its own log is more up-to-date than the candidate's (section 5.4.1)"
MONOTONIC = "currentTerm increases monotonically (Figure 2, State)"
NEWER_TERM = (
    "If a request or response has a term T > currentTerm: set currentTerm = T, convert to follower (section 5.1)"
)
OLDER_TERM = "Reply false if term < currentTerm (section 5.1)"
STALE_REPLY = "matchIndex is the highest entry known to be replicated; a reply of an older term says nothing about it"
TIMEOUT = "Without AppendEntries from the current leader or granting a vote, a timeout starts an election (section 5.2)"
CONFLICT = "A follower deletes an entry only if it conflicts with a new one: same index, different terms (section 5.3)"
COMMIT = "An entry is committed once the leader has replicated it on a majority of the servers (section 5.3)"
OWN_TERM = "Only entries from the leader's current term are committed by counting replicas (section 5.4.2, Figure 8)"
FOLLOWER_COMMIT = "Set commitIndex = min(leaderCommit, index of last new entry) (Figure 2, AppendEntries, step 5)"
IN_ORDER = "If commitIndex > lastApplied: increment lastApplied, apply log[lastApplied] (section 5.3)"
PERSISTENT = "currentTerm, votedFor and log are updated on stable storage before responding (Figure 2, State)"


Sent = list[tuple[str, Message]]  # (recipient, message) for each message that one handler call has sent


class ServerState(NamedTuple):
    """A copy of a server's state."""

    role: str = "follower"
    current_term: int = 0
    voted_for: str | None = None
    log: tuple[Entry, ...] = ()
    commit_index: int = 0


def format_entry(entry: Entry) -> str:
    return f"{entry.command or 'no-op'} (term {entry.term})"


def common_prefix_length(log: Sequence[Entry], other: Sequence[Entry]) -> int:
    """Return the length of the longest common prefix of two logs."""
    return next((i for i, (a, b) in enumerate(zip(log, other, strict=False)) if a != b), min(len(log), len(other)))


def _last_term_and_index(log: Sequence[Entry]) -> tuple[int, int]:
    return (log[-1].term if log else 0), len(log)


def _is_acceptance(message: Message) -> bool:
    if type(message) is RequestVoteReply:
        return message.vote_granted
    return type(message) is AppendEntriesReply and message.success


class RaftChecker:
    """The checker for one run. It calls `fail(rule, details)` for each violation."""

    def __init__(self, names: Sequence[str], fail: Callable[[str, str], None]) -> None:
        self.fail = fail
        self.states = dict.fromkeys(names, ServerState())
        self.last_applied = dict.fromkeys(names, 0)
        self.committed: list[tuple[Entry, int]] = []  # (entry, the term in which it was committed)
        self._leaders: dict[int, tuple[str, tuple[Entry, ...]]] = {}  # term -> leader and its latest log
        self._votes: dict[tuple[str, int], str] = {}  # (voter, term) -> candidate
        self._voters: dict[tuple[str, int], set[str]] = {}  # (candidate, term) -> the servers whose votes it got
        self._candidates: dict[tuple[str, int], tuple[int, int]] = {}  # (candidate, term) -> last term and index
        # (index, term) -> ((command, the previous entry's term), the first server that stored the entry)
        self._entries: dict[tuple[int, int], tuple[Any, str]] = {}
        self._timer_from: dict[str, Micros] = {}  # the latest time at which each election timer may have started
        # The states that each server may restart with: the last one that others could observe, and all later ones.
        self._durable = {name: [ServerState()] for name in names}

    def on_start(self, name: str, state: ServerState, now: Micros) -> None:
        """Check that the server starts with one of the states that it may have saved."""
        allowed = self._durable[name]
        for field in ("current_term", "voted_for", "log"):
            expected, actual = getattr(allowed[-1], field), getattr(state, field)
            allowed = [candidate for candidate in allowed if getattr(candidate, field) == actual]
            if not allowed:
                if field == "log":
                    expected, actual = (f"[{', '.join(map(format_entry, log))}]" for log in (expected, actual))
                details = f"{name} started with {field} = {actual}, but before it had {expected}"
                return self.fail(PERSISTENT, f"{details}; attributes and global variables do not survive, only save()")
        self._durable[name] = [state]
        self.states[name] = state._replace(role="follower", commit_index=0)
        self.last_applied[name] = 0
        self._timer_from[name] = now
        return None

    def check_timer(self, name: str, now: Micros) -> None:
        waited = now - self._timer_from[name]
        if waited > LONGEST_TIMEOUT and self.states[name].role != "leader":
            details = f"{name} has not heard a leader, voted or started an election for {waited // 1000} ms"
            self.fail(TIMEOUT, f"{details}; its election timer is not running, or something else restarted it")

    def on_handled(self, name: str, new: ServerState, sender: str, received: Any, sent: Sent, now: Micros) -> None:
        """Check a handler call that has returned. `received` is the message from `sender` that caused it, if any."""
        old = self.states[name]
        self.states[name] = new
        if received is not None:
            self._check_terms(name, old, new, sender, received, sent)
            if type(received) is RequestVoteReply and received.vote_granted:
                self._voters.setdefault((name, received.term), set()).add(sender)
        if old.role == "leader" or (type(received) is AppendEntries and received.term >= old.current_term):
            self._timer_from[name] = now
        for to, message in sent:
            if type(message) is RequestVote:
                if (name, message.term) not in self._candidates:
                    self._candidates[name, message.term] = _last_term_and_index(new.log)
                    self._record_vote(name, name, message.term, now)
            elif type(message) is RequestVoteReply and message.vote_granted:
                self._record_vote(name, to, message.term, now)
        # A message or a commit makes the state observable, so a restart may no longer go back to an earlier one.
        if sent or new.commit_index > old.commit_index:
            self._durable[name] = [new]
        elif new != old:
            self._durable[name].append(new)
        if new.current_term < old.current_term:
            self.fail(MONOTONIC, f"{name} went back from term {old.current_term} to term {new.current_term}")
        if new.role == "leader":
            self._check_leader(name, old, new)
        if new.log != old.log:
            self._check_log(name, old, new, received)
        if new.commit_index > old.commit_index:
            if type(received) is AppendEntries:
                self._check_follower_commit(name, new, sender, received)
            self._check_commit(name, old, new)

    def on_applied(self, name: str, index: int) -> None:
        last, state = self.last_applied[name], self.states[name]
        if index != last + 1:
            self.fail(IN_ORDER, f"{name} applied index {index}, but the next one to apply is {last + 1}")
        elif index > state.commit_index:
            self.fail(IN_ORDER, f"{name} applied index {index}, but its commit index is {state.commit_index}")
        self.last_applied[name] = index

    def _check_terms(
        self, name: str, old: ServerState, new: ServerState, sender: str, received: Message, sent: Sent
    ) -> None:
        if received.term == old.current_term:
            return
        kind = type(received).__name__
        details = f"{name}, in term {old.current_term}, got {kind} of term {received.term} from {sender}"
        if received.term > old.current_term:
            if (new.role, new.current_term) != ("follower", received.term):
                self.fail(NEWER_TERM, f"{details}, and is now {new.role} in term {new.current_term}")
        elif type(received) in (RequestVote, AppendEntries) and any(_is_acceptance(reply) for _, reply in sent):
            self.fail(OLDER_TERM, f"{details}, and accepted it")

    def _record_vote(self, name: str, candidate: str, term: int, now: Micros) -> None:
        self._timer_from[name] = now
        first_candidate = self._votes.setdefault((name, term), candidate)
        if first_candidate != candidate:
            self.fail(ONE_VOTE, f"{name} voted for {first_candidate} and for {candidate} in term {term}")
        voter_end = _last_term_and_index(self.states[name].log)
        candidate_end = self._candidates.get((candidate, term), voter_end)
        if candidate_end < voter_end:
            ends = [f"whose log ends at index {index} in term {last}" for last, index in (voter_end, candidate_end)]
            self.fail(UP_TO_DATE, f"{name}, {ends[0]}, voted for {candidate}, {ends[1]}")

    def _check_leader(self, name: str, old: ServerState, new: ServerState) -> None:
        term = new.current_term
        first_leader, _ = self._leaders.get(term, (name, ()))
        self._leaders[term] = name, new.log
        if first_leader != name:
            self.fail(ELECTION_SAFETY, f"{first_leader} and {name} both became leader in term {term}")
        if (old.role, old.current_term) == ("leader", term):
            if new.log[: len(old.log)] != old.log:
                index = common_prefix_length(old.log, new.log) + 1
                self.fail(APPEND_ONLY, f"the leader {name} removed its entry {index}")
            return
        voters = sorted({name, *self._voters.get((name, term), ())})
        if 2 * len(voters) <= len(self.states):
            votes = f"{len(voters)} of {len(self.states)} votes of that term ({', '.join(voters)})"
            self.fail(MAJORITY, f"{name} became leader in term {term} with {votes}")
        for index, (entry, commit_term) in enumerate(self.committed, 1):
            if commit_term < term and new.log[index - 1 : index] != (entry,):
                details = f"{name} leads term {term} without the committed entry {index}, {format_entry(entry)}"
                self.fail(COMPLETENESS, details)

    def _check_log(self, name: str, old: ServerState, new: ServerState, received: Any) -> None:
        kept = common_prefix_length(old.log, new.log)
        for index, entry in enumerate(new.log[kept:], kept + 1):
            previous_term = new.log[index - 2].term if index > 1 else 0
            content = entry.command, previous_term
            first_content, holder = self._entries.setdefault((index, entry.term), (content, name))
            if first_content != content:
                first_command, _ = first_content
                difference = "its command" if first_command != entry.command else "the entry before it"
                details = f"{name} stored an entry {index} of term {entry.term}, as {holder} did"
                self.fail(LOG_MATCHING, f"{details}, but {difference} differs")
        if kept < len(old.log):
            lost = old.log[kept]
            leader, log = self._leaders.get(new.current_term, ("", ()))
            if log[kept : kept + 1] == (lost,):
                details = f"{name} deleted entry {kept + 1}, {format_entry(lost)}, which its leader {leader} has too"
                if type(received) is AppendEntries and received.prev_log_index + len(received.entries) <= kept:
                    details += "; the AppendEntries ends before it, as a late one can"
                self.fail(CONFLICT, details)
            elif kept < len(self.committed) and self.committed[kept][0] == lost:
                self.fail(CONFLICT, f"{name} deleted the committed entry {kept + 1}, {format_entry(lost)}")

    def _check_follower_commit(self, name: str, new: ServerState, sender: str, received: AppendEntries) -> None:
        prev, prev_term = received.prev_log_index, received.prev_log_term
        last = prev + len(received.entries)
        details = f"{name} raised its commit index to {new.commit_index} for an AppendEntries from {sender}"
        if prev > len(new.log) or _last_term_and_index(new.log[:prev])[0] != prev_term:
            self.fail(FOLLOWER_COMMIT, f"{details} whose previous entry, {prev} of term {prev_term}, it lacks")
        elif new.commit_index > min(received.leader_commit, last):
            limits = f"leader_commit = {received.leader_commit} and prev_log_index + len(entries) = {last}"
            self.fail(FOLLOWER_COMMIT, f"{details} with {limits}")

    def _check_commit(self, name: str, old: ServerState, new: ServerState) -> None:
        index = new.commit_index
        highest_committed = len(self.committed)  # by any server
        if index > len(new.log):
            return self.fail(COMMIT, f"{name} set its commit index to {index}, but its log ends at {len(new.log)}")
        for i in range(old.commit_index, min(index, highest_committed)):
            if new.log[i] != self.committed[i][0]:
                details = f"{name} committed {format_entry(new.log[i])} at index {i + 1}"
                self.fail(MACHINE_SAFETY, f"{details}, where {format_entry(self.committed[i][0])} was committed before")
        if index <= highest_committed:
            return None
        entry = new.log[index - 1]
        holders = [server for server, state in self.states.items() if state.log[index - 1 : index] == (entry,)]
        details = f"{name}, {new.role} in term {new.current_term}, committed entry {index}, {format_entry(entry)}"
        if 2 * len(holders) <= len(self.states):
            self.fail(COMMIT, f"{details}, which is only on {', '.join(holders)}")
        elif new.role != "leader":
            self.fail(COMMIT, f"{details}, which no leader has committed")
        elif entry.term != new.current_term:
            self.fail(OWN_TERM, details)
        self.committed += [(new_entry, new.current_term) for new_entry in new.log[highest_committed:index]]
        return None
