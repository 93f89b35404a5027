"""Checks the messages that a handler has sent, so that a wrong field is blamed on the sender.

A handler may send first and update its state afterwards, so the messages are compared with its state when it returns.
"""

from . import raft_rules as rules
from .raft import AppendEntries, InstallSnapshot, RequestVote
from .raft_rules import FROM_LEADER, REPLY_TO, Step, format_log, term_at
from .rules import Rule

#: The rule that a message breaks, and the end of a sentence that says how.
Problem = tuple[Rule, str]


def check_messages(step: Step) -> None:
    role, term = step.new[:2]
    for to, message in step.sent:
        problem: Problem | None
        if message.term != term:
            if message.term < term and step.is_delayed_reply(to, message):
                continue
            is_refusal = type(message) not in REPLY_TO and not message[1]
            rule = rules.REFUSE if is_refusal and message.term < term else rules.MESSAGE_TERM
            problem = rule, f"with term = {message.term}, but its current_term is {term}"
        elif type(message) in FROM_LEADER and role != "leader" and step.old[:2] != ("leader", term):
            problem = rules.SENDER_ROLE, f"as a {role}"
        elif type(message) is AppendEntries:
            problem = _append_problem(step, message)
        elif type(message) is RequestVote:
            problem = _vote_problem(step, message)
        elif type(message) is InstallSnapshot:
            problem = _snapshot_problem(step, message)
        else:
            continue
        if problem:
            step.fail(problem[0], f"{step.name} sent {type(message).__name__} to {to} {problem[1]}", id(message))


def _vote_problem(step: Step, message: RequestVote) -> Problem | None:
    _, candidate, index, term = message
    log = step.new.log
    last_term = log[-1].term if log else 0
    if candidate != step.name:
        return rules.VOTE_FIELDS, f"with candidate_id = {candidate!r} instead of {step.name!r}"
    rule = rules.VOTE_FIELDS if (term, index) > (last_term, len(log)) else rules.WHOLE_LOG
    if index != len(log):
        return rule, f"with last_log_index = {index} instead of {len(log)}"
    if term != last_term:
        return rule, f"with last_log_term = {term} instead of {last_term}"
    if step.new.role != "candidate":
        return rules.ASK_ALL, f"as a {step.new.role}"
    return None


def _append_problem(step: Step, message: AppendEntries) -> Problem | None:
    _, leader, prev, prev_term, entries, commit = message
    log, last = step.new.log, prev + len(entries)
    rule = rules.APPEND_FIELDS
    if leader != step.name:
        return rule, f"with leader_id = {leader!r}"
    if not 0 <= prev <= len(log):
        return rule, f"with prev_log_index = {prev}, which must be from 0 to its last index, {len(log)}"
    if prev_term != term_at(log, prev):
        return rule, f"with prev_log_term = {prev_term}, but its log has term {term_at(log, prev)} at index {prev}"
    if entries != log[prev:last]:
        following = f"{format_log(log[prev:last])} after prev_log_index = {prev}"
        return rule, f"with entries = {format_log(entries)}, but its log has {following}"
    # A leader may limit `leader_commit` to the end of the message, because the follower does that anyway.
    if not min(step.old.commit_index, last) <= commit <= step.new.commit_index:
        rule = rule if commit > step.new.commit_index else rules.SHARE_COMMIT
        return rule, f"with leader_commit = {commit}, but its commit_index is {step.new.commit_index}"
    return None


def _snapshot_problem(step: Step, message: InstallSnapshot) -> Problem | None:
    _, leader, index, term, _ = message
    state, rule = step.new, rules.SNAPSHOT_POSITION
    committed = max(state.commit_index, state.snapshot_index)
    if leader != step.name:
        return rule, f"with leader_id = {leader!r}"
    if not 0 <= index <= committed:
        return rule, f"with last_included_index = {index}, but its committed entries end at {committed}"
    if term != term_at(state.log, index):
        return rule, f"with last_included_term = {term}, but entry {index} has term {term_at(state.log, index)}"
    return None
