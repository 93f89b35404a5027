"""Checks the messages that a handler has sent, so that a wrong field is blamed on the sender and never delivered.

A handler may send first and update its state afterwards, so the messages are compared with its state when it returns.
"""

from __future__ import annotations

from . import raft_rules as rules
from .raft import AppendEntries, RequestVote
from .raft_rules import Step, format_log, term_at


def check_messages(step: Step) -> None:
    role, term = step.new[:2]
    for to, message in step.sent:
        if message.term != term:
            if message.term < term and step.is_delayed_reply(to, message):
                continue
            rule, problem = rules.MESSAGE_TERM, f"with term = {message.term}, but its current_term is {term}"
        elif type(message) is AppendEntries:
            rule, problem = rules.APPEND_FIELDS, _append_problem(step, message)
            if role != "leader" and step.old[:2] != ("leader", term):
                rule, problem = rules.SENDER_ROLE, f"as a {role}"
        elif type(message) is RequestVote:
            rule, problem = rules.VOTE_FIELDS, _vote_problem(step, message)
            if role != "candidate":
                rule, problem = rules.SENDER_ROLE, f"as a {role}"
        else:
            continue
        if problem:
            step.fail(rule, f"{step.name} sent {type(message).__name__} to {to} {problem}", id(message))


def _vote_problem(step: Step, message: RequestVote) -> str:
    log = step.new.log
    expected = message.term, step.name, len(log), term_at(log, len(log))
    for field, actual, right in zip(message._fields, message, expected, strict=True):
        if actual != right:
            return f"with {field} = {actual!r} instead of {right!r}"
    return ""


def _append_problem(step: Step, message: AppendEntries) -> str:
    _, leader, prev, prev_term, entries, commit = message
    log, last = step.new.log, prev + len(entries)
    if leader != step.name:
        return f"with leader_id = {leader!r}"
    if not 0 <= prev <= len(log):
        return f"with prev_log_index = {prev}, which must be from 0 to its last index, {len(log)}"
    if prev_term != term_at(log, prev):
        return f"with prev_log_term = {prev_term}, but its log has term {term_at(log, prev)} at index {prev}"
    if entries != log[prev:last]:
        following = format_log(log[prev:last])
        return f"with entries = {format_log(entries)}, but its log has {following} after prev_log_index = {prev}"
    # A leader may limit `leader_commit` to the end of the message, because the follower does that anyway.
    if not min(step.old.commit_index, last) <= commit <= step.new.commit_index:
        return f"with leader_commit = {commit}, but its commit_index is {step.new.commit_index}"
    return ""
