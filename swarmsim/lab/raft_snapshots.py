"""Checks how a server compacts its log and installs its leader's snapshot (section 7 and Figure 13 of the paper).

The checker keeps whole logs, so the rules of Figure 2 apply unchanged. It never looks inside a snapshot: the results
that clients get show whether the data and the record of their requests are right.
"""

from collections.abc import Sequence

from . import raft_rules as rules
from .raft import AppendEntriesReply, Entry, InstallSnapshot
from .raft_replication import check_confirmation
from .raft_rules import Step, common_prefix_length, format_entry, format_log, term_at


def is_installed(step: Step) -> bool:
    """Return whether the call has adopted the snapshot that it received."""
    if type(step.received) is not InstallSnapshot:
        return False
    return step.old.snapshot_index < step.new.snapshot_index == step.received.last_included_index


def check_compaction(step: Step, applied_before: int, applied_after: int) -> None:
    """Check the position of a server's snapshot, given the last applied index before and after the call."""
    name, old, new = step.name, step.old, step.new
    index = new.snapshot_index
    if index < old.snapshot_index:
        details = f"{name} went back from a snapshot up to index {old.snapshot_index} to one up to {index}"
        step.fail(rules.NO_ROLLBACK, details, "snapshot_index")
    elif index > applied_after:
        details = f"{name} set snapshot_index to {index}, but has applied only up to index {applied_after}"
        step.fail(rules.ONLY_APPLIED, details, "snapshot_index")
    elif step.call.handler == "on_compact" and new.log[: len(old.log)] != old.log:
        details = f"after its snapshot up to index {index}, {name} has {format_log(new.log[index:])}"
        step.fail(rules.ONLY_APPLIED, f"{details} instead of {format_log(old.log[index:])}", "log")
    elif step.call.handler == "on_compact" and len(new.log) > len(old.log):
        details = f"{name} still has {format_entry(new.log[index])} in its log, which its snapshot covers"
        step.fail(rules.ONLY_APPLIED, details, "log", "snapshot_index")
    elif step.call.handler == "on_compact" and index < applied_before:
        details = f"{name} has applied up to index {applied_before}, but its snapshot_index is {index}"
        step.fail(rules.COMPACT, details, "snapshot_index")


def check_installation(step: Step, leader_log: Sequence[Entry]) -> None:
    """Check the handling of an InstallSnapshot from the current leader."""
    name, old, new = step.name, step.old, step.new
    _, leader, index, term, _ = step.received
    snapshot = f"the snapshot of {leader} up to index {index}"
    confirmations = [reply for reply in step.replies(AppendEntriesReply) if reply.success]
    kept = common_prefix_length(old.log, new.log)
    if new.commit_index < old.commit_index:
        details = f"{name} lowered its commit index from {old.commit_index} to {new.commit_index} for {snapshot}"
        step.fail(rules.NO_ROLLBACK, details, "commit_index")
    elif new.commit_index > max(old.commit_index, old.snapshot_index, index):
        details = f"{name} raised its commit index to {new.commit_index} for {snapshot}"
        step.fail(rules.FOLLOWER_COMMIT, details, "commit_index")
    if term_at(old.log, index) == term:
        if kept < common_prefix_length(old.log, leader_log):
            details = f"{name} deleted entry {kept + 1}, {format_entry(old.log[kept])}, for {snapshot}"
            step.fail(rules.KEEP_SUFFIX, details, "log")
        elif len(new.log) > kept:
            details = f"after {snapshot}, {name} has {format_log(new.log[kept:])} from index {kept + 1}"
            step.fail(rules.KEEP_SUFFIX, f"{details} instead of {format_log(old.log[kept:])}", "log", "snapshot_index")
    elif new.snapshot_index == index:
        if len(new.log) > index:
            details = f"{name} kept {format_log(new.log[index:])} after {snapshot}, whose last entry it did not have"
            step.fail(rules.INSTALL, details, "log", "snapshot_index")
    elif confirmations or new.log != old.log or new.commit_index > old.commit_index:
        details = f"{name} accepted {snapshot}, but its snapshot_index is {new.snapshot_index}"
        step.fail(rules.INSTALL, details, "log", *map(id, confirmations))
    for reply in confirmations:
        check_confirmation(step, reply, index, leader_log)
