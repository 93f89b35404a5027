"""Checks how a follower handles AppendEntries, and what a leader concludes from the replies."""

from collections.abc import Sequence

from swarmsim.api.values import Micros
from swarmsim.machine import MILLISECOND
from . import raft_rules as rules
from .calls import HandlerCall
from .raft import AppendEntries, AppendEntriesReply, Entry
from .raft_rules import Step, common_prefix_length, format_entry, format_log, index_for, term_at
from .raft_timing import GRACE
from .rules import Rule


def check_follower(step: Step, leader_log: Sequence[Entry]) -> None:
    """Check the handling of an AppendEntries from the current leader."""
    name, old, new = step.name, step.old, step.new
    _, leader, prev, prev_term, entries, leader_commit = step.received
    last = prev + len(entries)
    own_term = term_at(old.log, prev)
    matches = own_term == prev_term
    replies = step.replies(AppendEntriesReply)
    is_refused = bool(replies) and not any(reply.success for reply in replies)
    # A follower no longer knows the terms within its snapshot, so it may treat such a request in any safe way.
    is_compacted = prev < old.snapshot_index
    for reply in replies:
        if bool(reply.success) != matches and not is_compacted:
            own = "no entry" if own_term is None else f"term {own_term}"
            details = f"{name} replied {reply.success} to prev_log_term = {prev_term}, and had {own} at index {prev}"
            step.fail(rules.ACCEPT if matches else rules.CONSISTENCY, details, id(reply))
    must_store = matches and not is_refused and not is_compacted
    if new.log is not old.log or (must_store and entries):
        _check_new_log(step, leader_log, matches)
    if new.commit_index > old.commit_index:
        check_follower_commit(step)
    if must_store and new.commit_index < min(leader_commit, last):
        details = f"{name} accepted an AppendEntries from {leader} with {_format_limits(step.received)}"
        step.fail(rules.SHARE_COMMIT, f"{details}, but its commit index is {new.commit_index}", "commit_index")
    for reply in replies:
        if reply.success and (reply.match_index != last or is_compacted):
            check_confirmation(step, reply, min(last, old.snapshot_index) if is_compacted else last, leader_log)


def check_confirmation(step: Step, reply: AppendEntriesReply, expected: int, leader_log: Sequence[Entry]) -> None:
    """Check a reply's `match_index`. It may exceed `expected` if the follower shares those entries with its leader."""
    details = f"{step.name} replied with match_index = {reply.match_index}"
    shared = common_prefix_length(step.new.log, leader_log)
    if reply.match_index > shared:
        step.fail(rules.REPLY_INDEX, f"{details}, but its log matches its leader's only up to {shared}", id(reply))
    elif reply.match_index < expected:
        step.fail(rules.CONFIRM_ALL, f"{details} instead of {expected}", id(reply))


def _check_new_log(step: Step, leader_log: Sequence[Entry], matches: bool) -> None:
    name, old, new = step.name, step.old.log, step.new.log
    _, leader, prev, _, entries, _ = step.received
    last, kept = prev + len(entries), common_prefix_length(old, new)
    if kept < common_prefix_length(old, leader_log):
        details = f"{name} deleted entry {kept + 1}, {format_entry(old[kept])}, which its leader {leader} has too"
        late = "; the AppendEntries ends before it, as a late one can" if last <= kept else ""
        return step.fail(rules.CONFLICT, details + late, "log")
    if not matches:
        if len(new) > kept:
            step.fail(rules.CONSISTENCY, f"{name} stored entries although its log does not match at {prev}", "log")
        return None
    agreed = prev + common_prefix_length(old[prev:], entries)
    expected = old if agreed == last else old[:prev] + entries
    if len(new) < last or new != expected[: len(new)]:
        wrong = common_prefix_length(new, expected)
        details = f"from index {wrong + 1}, {name} has {format_log(new[wrong:])}"
        rule = rules.TRUNCATE if agreed < min(last, len(old)) else rules.APPEND_NEW
        step.fail(rule, f"{details} instead of {format_log(expected[wrong:])}", "log")
    return None


def _format_limits(request: AppendEntries) -> str:
    last = request.prev_log_index + len(request.entries)
    return f"leader_commit = {request.leader_commit} and prev_log_index + len(entries) = {last}"


def check_follower_commit(step: Step) -> None:
    _, leader, prev, prev_term, entries, leader_commit = step.received
    if step.new.commit_index <= step.new.snapshot_index:
        return
    details = f"{step.name} raised its commit index to {step.new.commit_index} for an AppendEntries from {leader}"
    if term_at(step.old.log, prev) != prev_term:
        details += f" whose previous entry, {prev} of term {prev_term}, it lacks"
        step.fail(rules.FOLLOWER_COMMIT, details, "commit_index")
    elif step.new.commit_index > min(leader_commit, prev + len(entries)):
        step.fail(rules.FOLLOWER_COMMIT, f"{details} with {_format_limits(step.received)}", "commit_index")
    elif step.new.commit_index > len(step.new.log):
        step.fail(rules.FOLLOWER_COMMIT, f"{details} before it had stored the entries", "commit_index")


class LeaderChecks:
    """The checks for the leader of one term. Its `next_index` and `match_index`, if it has them, only give warnings."""

    def __init__(self, election: Step, peers: Sequence[str]) -> None:
        self.name, self.log = election.name, election.new.log
        self._confirmed = dict.fromkeys(peers, 0)  # the highest index in each peer's replies of this term
        self._match_index = dict.fromkeys(peers, 0)  # the student's values
        self._latest = dict.fromkeys(peers, 0)  # the index in each peer's latest reply, which may be a late one
        self._committable = 0, 0  # an index that the latest replies confirm, and since when
        self.last_replies: dict[str, Step] = {}
        self._lengths = [(election.call.at, len(self.log))]  # when the log reached each length
        self._first_new = len(election.old.log) + 1
        for peer in peers:
            match, following = (index_for(election.server, key, peer) for key in ("match_index", "next_index"))
            details = f"{self.name} became leader in term {election.new.current_term} with"
            if match is not None and match > 0:
                details += f" match_index[{peer!r}] = {match} instead of 0"
                election.fail(rules.REINITIALIZED, details, "match_index", "role")
            elif following is not None and self._is_wrong_start(election, peer, following):
                details += f" next_index[{peer!r}] = {following} instead of its last index + 1 = {self._first_new}"
                election.fail(rules.REINITIALIZED, details, "next_index", "role")

    def _is_wrong_start(self, election: Step, peer: str, next_index: int) -> bool:
        """Accept a `next_index` that counts from 0, unless a message shows that it does not."""
        starts = [m.prev_log_index + 1 for to, m in election.sent if to == peer and type(m) is AppendEntries]
        lowest = self._first_new if next_index in starts else self._first_new - 1
        return not lowest <= next_index <= len(self.log) + 1

    def check(self, step: Step, is_finished: bool = True) -> None:
        old, new = step.old, step.new
        if new.log is not old.log:
            self.log = new.log
            self._lengths.append((step.call.at, len(new.log)))
            if (kept := common_prefix_length(old.log, new.log)) < len(old.log):
                step.fail(rules.APPEND_ONLY, f"the leader {self.name} removed its entry {kept + 1}", "log")
            for entry in new.log[kept:]:
                if entry.term != new.current_term:
                    details = f"{self.name}, in term {new.current_term}, appended {format_entry(entry)}"
                    step.fail(rules.APPEND_COMMAND, details, "log")
        if type(step.received) is AppendEntriesReply:
            self._check_reply(step, is_finished)
        else:
            for peer in self._confirmed:
                self._check_match_index(step, peer)
        if new.commit_index > max(old.commit_index, new.snapshot_index):
            self._check_commit(step)

    def _check_reply(self, step: Step, is_finished: bool) -> None:
        peer, reply = step.sender, step.received
        if reply.term == step.new.current_term:
            self.last_replies[peer] = step
            if reply.success and reply.match_index > self._confirmed[peer]:
                self._confirmed[peer] = reply.match_index
            self._latest[peer] = reply.match_index if reply.success else 0
            if is_finished and step.new.commit_index < len(step.new.log):
                self._check_commit_in_time(step)
        if self._check_match_index(step, peer) and is_finished:
            match, following = self._match_index[peer], index_for(step.server, "next_index", peer)
            if following is not None and following < match:
                details = f"{self.name} raised match_index[{peer!r}] to {match}, but next_index is {following}"
                step.fail(rules.NEXT_INDEX, details, "next_index", "match_index")

    def _check_commit_in_time(self, step: Step) -> None:
        """Check that an entry is committed if replies keep confirming it. A leader may forget the earlier replies."""
        index = sorted(self._latest.values())[len(self._latest) // 2]  # with the leader, a majority has it
        earlier, since = self._committable
        if not max(step.new.commit_index, self._first_new - 1) < earlier <= index:
            self._committable = index, step.call.at
        elif step.call.at - since > GRACE:
            details = (
                f"{self._holders(earlier)[1]} have confirmed entry {earlier}, but {self.name} has not committed it"
            )
            step.fail(rules.ADVANCE_COMMIT, f"{details} after {(step.call.at - since) // MILLISECOND} ms")

    def _check_match_index(self, step: Step, peer: str) -> bool:
        """Check a change of the peer's match index, and return whether there was one."""
        before, match = self._match_index[peer], index_for(step.server, "match_index", peer)
        if match is None or max(match, 0) == before:
            return False
        self._match_index[peer] = match
        term = step.new.current_term
        details = f"{self.name}, in term {term}, changed match_index[{peer!r}] from {before} to {match}"
        if type(step.received) is AppendEntriesReply and step.received.term < term:
            step.fail(rules.STALE_REPLY, f"{details} for a reply of term {step.received.term}", "match_index")
        elif match < before:
            step.fail(rules.MATCH_INDEX, f"{details}; messages can arrive late or twice", "match_index")
        elif match > self._confirmed[peer]:
            details += f", but {peer} has confirmed only index {self._confirmed[peer]} in this term"
            step.fail(rules.MATCH_INDEX, details, "match_index")
        return True

    def _holders(self, index: int) -> tuple[bool, str]:
        """Return whether the leader knows that a majority has the entry, and the servers that it knows of."""
        holders = sorted([self.name, *(peer for peer, last in self._confirmed.items() if last >= index)])
        size = len(self._confirmed) + 1
        return 2 * len(holders) > size, f"{len(holders)} of {size} servers ({', '.join(holders)})"

    def _check_commit(self, step: Step) -> None:
        _, term, _, log, index, _ = step.new
        if index > len(log):
            details = f"{self.name} set its commit index to {index}, but its log ends at {len(log)}"
            return step.fail(rules.COMMIT, details, "commit_index")
        details = f"{self.name}, leader in term {term}, committed entry {index}, {format_entry(log[index - 1])}"
        is_majority, holders = self._holders(index)
        if not is_majority:
            step.fail(rules.COMMIT, f"{details}, which only {holders} have confirmed in this term", "commit_index")
        elif log[index - 1].term != term:
            is_on_all = min(self._confirmed.values()) >= index
            step.fail(rules.ON_ALL_SERVERS if is_on_all else rules.OWN_TERM, details, "commit_index")
        return None

    def why_stuck(self, running: Sequence[str], since: Micros) -> tuple[Rule, str, HandlerCall] | None:
        """Return the rule, details and call that explain why the entries from before `since` are still not applied."""
        last = max((length for at, length in self._lengths if at <= since), default=0)
        for peer, step in self.last_replies.items():
            if peer not in running or step.call.at < since:
                continue
            if self._confirmed[peer] < min(last, step.new.snapshot_index):
                details = f"{peer} has confirmed only index {self._confirmed[peer]}"
                details += f", and the snapshot of {self.name} ends at {step.new.snapshot_index}"
                return rules.SEND_SNAPSHOT, details, step.call
            if self._confirmed[peer] < last:
                if not step.received.success:
                    return rules.RETRY, f"{peer} still refuses the AppendEntries of {self.name}", step.call
                details = f"{self.name} does not send entry {self._confirmed[peer] + 1} to {peer}"
                return rules.SEND_ENTRIES, details, step.call
            is_majority, holders = self._holders(last)
            if is_majority and step.new.commit_index < last >= self._first_new:
                details = f"{holders} have confirmed entry {last}, but {self.name} does not commit it"
                return rules.ADVANCE_COMMIT, details, step.call
        return None
