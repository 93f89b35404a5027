"""Checks every handler call of a student's servers, so that a report names the step that breaks a rule.

The consequences of a violation are not reported. The checks therefore go from cause to effect: the state, then the
messages that were made from it, and then the properties of Figure 3, which hold if Figure 2 is followed.
"""

from collections.abc import Sequence
from typing import Any

from swarmsim.api.values import Micros
from . import raft_rules as rules
from .calls import HandlerCall
from .raft import AppendEntries, Command, Entry, InstallSnapshot, RequestVoteReply
from .raft_elections import ElectionChecks
from .raft_messages import check_messages
from .raft_replication import LeaderChecks, check_follower, check_follower_commit
from .raft_rules import Fail, ServerState, Step, common_prefix_length, format_entry, format_log, term_at
from .raft_snapshots import check_compaction, check_installation, is_installed
from .raft_timing import TimingChecks

PERSISTENT_FIELDS = ("current_term", "voted_for", "log")


class RaftChecker:
    """The checker for one run."""

    def __init__(self, names: Sequence[str], fail: Fail, stage: str) -> None:
        self.fail = fail
        self.states = dict.fromkeys(names, ServerState())
        self.last_applied = dict.fromkeys(names, 0)
        self.committed: list[tuple[Entry, int]] = []  # (entry, the term in which it was committed)
        self.leaders: dict[int, LeaderChecks] = {}  # by term
        self.timing: dict[str, TimingChecks] = {}  # by server
        self._elections = ElectionChecks(len(names))
        # A key-value service need not append a retry or a `get`.
        self._appends_all_commands = stage in ("replication", "persistence")
        self._has_snapshots = stage == "snapshots"
        # (index, term) -> ((command, the previous entry's term), the first server that stored the entry)
        self._entries: dict[tuple[int, int], tuple[Any, str]] = {}
        # The states that each server may restart with: the last one that others could observe, and all later ones.
        self._durable: dict[str, list[ServerState]] = {}

    def on_start(self, call: HandlerCall, state: ServerState) -> None:
        """Check that the server starts with one of the states that it may have saved."""
        name = call.node
        is_restart = name in self._durable
        allowed = self._durable.get(name, [ServerState()])
        known_commit = self.states[name].commit_index
        self._durable[name] = [state]
        self.states[name] = state
        self.last_applied[name] = state.snapshot_index
        for field in PERSISTENT_FIELDS:
            actual, before = getattr(state, field), getattr(allowed[-1], field)
            allowed = [candidate for candidate in allowed if getattr(candidate, field) == actual]
            if allowed:
                continue
            details = f"{name} started with {field} = {_format_value(actual)}"
            if is_restart:
                details += f", but before it had {_format_value(before)}"
                details += "; attributes and global variables do not survive, only save()"
            self.fail(rules.PERSISTENT if is_restart else rules.INITIAL, details, call, field, ends_run=is_restart)
            break
        if state.role != "follower":
            self.fail(rules.INITIAL, f"{name} started with role = {state.role!r}", call, "role", ends_run=True)
        if state.commit_index > state.snapshot_index:
            rule = rules.VOLATILE_COMMIT if state.commit_index <= known_commit else rules.INITIAL
            self.fail(rule, f"{name} started with commit_index = {state.commit_index}", call, "commit_index")

    def check_saved(self, step: Step, restart: HandlerCall, restarted: ServerState, has_saved: bool) -> None:
        """Compare the state after a call with the state that the server would restart with."""
        for field in PERSISTENT_FIELDS:
            actual, restored = (getattr(state, field) for state in (step.new, restarted))
            if actual == restored:
                continue
            details = f"{step.name} sent a message with {field} = {_format_value(actual)} in its state"
            details += f", but after a crash it would start with {_format_value(restored)}"
            if has_saved:  # either of two places may be wrong, and the saved values tell the student which
                details += f". The restart calls {restart}: either these values are wrong, or it misreads them"
            step.fail(rules.PERSISTENT, details + ("" if has_saved else "; this call saved nothing"), field)
        if restarted.snapshot_index < step.new.snapshot_index:
            details = f"{step.name} has a snapshot up to index {step.new.snapshot_index}"
            step.fail(
                rules.SAVE_SNAPSHOT, f"{details}, but would restart with snapshot_index = {restarted.snapshot_index}"
            )

    def check_timer(self, name: str, now: Micros) -> None:
        self.timing[name].check_deadlines(self.states[name].role, now)

    def on_handled(self, step: Step, applied: Sequence[int]) -> None:
        """Check a handler call that has returned."""
        name, old, new = step.name, step.old, step.new
        timing = self.timing[name]
        self.states[name] = new
        # A message or a commit makes the state observable, so a restart may no longer go back to an earlier one.
        if step.sent or new.commit_index > old.commit_index:
            self._durable[name] = [new]
        elif new is not old:
            self._durable[name].append(new)
        self._elections.check(step)
        if self._has_snapshots:
            self._check_snapshot(step, applied)
        if new.role == "leader":
            if new.current_term not in self.leaders:
                self.leaders[new.current_term] = LeaderChecks(step, timing.peers)
            self.leaders[new.current_term].check(step)
        elif type(step.received) is AppendEntries and step.received.term == new.current_term:
            check_follower(step, self.leaders[new.current_term].log)
        elif type(step.received) is InstallSnapshot and step.received.term == new.current_term:
            check_installation(step, self.leaders[new.current_term].log)
        elif new is not old:
            self._check_without_leader(step)
        if new.commit_index < old.commit_index:
            self._check_lower_commit(step)
        if step.sent:
            check_messages(step)
        timing.check(step)
        if new is not old:
            self._check_properties(step)
        for index in applied:
            self._check_applied(step, index)
        if new is not old or timing.duties or applied or new.role == "candidate" or step.call.handler == "on_request":
            self._update_duties(step, timing)

    def on_exception(self, step: Step) -> None:
        """Check a call that did not finish, for those mistakes that the rest of the call could not have made good."""
        if step.new.role == "leader" and step.old[:2] == step.new[:2]:
            self.leaders[step.new.current_term].check(step, is_finished=False)
            check_messages(step)
        elif step.is_elected and step.sent:
            check_messages(step)
        elif type(step.received) is AppendEntries and step.new.commit_index > step.old.commit_index:
            check_follower_commit(step)

    def check_answer(self, step: Step, command: Command) -> None:
        if command.op == "append" and all(entry.command != command for entry, _ in reversed(self.committed)):
            step.fail(rules.APPLY_FIRST, f"{step.name} answered {command}, which is not committed", command)

    def _check_snapshot(self, step: Step, applied: Sequence[int]) -> None:
        """Check a change of the server's snapshot. A snapshot from the leader takes the place of applying entries."""
        name, index = step.name, step.new.snapshot_index
        if is_installed(step) and (not applied or applied[0] > index):
            self.last_applied[name] = max(self.last_applied[name], index)
        check_compaction(step, self.last_applied[name], max([self.last_applied[name], *applied]))

    def _check_without_leader(self, step: Step) -> None:
        """Check a server that neither leads nor has just heard from its leader."""
        old, new = step.old, step.new
        server = f"{step.name}, {new.role} in term {new.current_term},"
        if new.log[: len(old.log)] != old.log:
            step.fail(rules.CONFLICT, f"{server} deleted entries without an AppendEntries from its leader", "log")
        elif len(new.log) > len(old.log):
            step.fail(rules.APPEND_COMMAND, f"{server} appended {format_entry(new.log[-1])}", "log")
        if new.commit_index > max(old.commit_index, len(self.committed)):
            details = f"{server} committed entry {new.commit_index}, which no leader has committed"
            step.fail(rules.COMMIT, details, "commit_index")

    def _check_lower_commit(self, step: Step) -> None:
        """The handout allows a lower commit index only as the result of Figure 2's `min`, under its condition."""
        request, index = step.received, step.new.commit_index
        may_set = type(request) is AppendEntries and request.leader_commit > step.old.commit_index
        if not may_set or index < min(request.leader_commit, request.prev_log_index + len(request.entries)):
            details = f"{step.name} lowered its commit index from {step.old.commit_index} to {index}"
            step.fail(rules.COMMIT_MONOTONIC, details, "commit_index")

    def _check_applied(self, step: Step, index: int) -> None:
        last, details = self.last_applied[step.name], f"{step.name} applied index {index}"
        if index != last + 1:
            step.fail(rules.IN_ORDER, f"{details}, but the next one to apply is {last + 1}", "applied")
        elif index > step.new.commit_index:
            step.fail(rules.IN_ORDER, f"{details}, but its commit index is {step.new.commit_index}", "applied")
        self.last_applied[step.name] = max(index, last + 1)
        self.timing[step.name].duties.pop((rules.APPLY, None), None)

    def _update_duties(self, step: Step, timing: TimingChecks) -> None:
        name, (role, term, _, log, commit, _) = step.name, step.new
        if self.last_applied[name] < commit:
            text = f"applied the committed entry {self.last_applied[name] + 1}"
            timing.expect(rules.APPLY, None, step, text, "commit_index")
        elif timing.duties:
            timing.duties.pop((rules.APPLY, None), None)
        if role == "candidate" and type(step.received) is RequestVoteReply and self._elections.has_majority(name, term):
            timing.expect(rules.WIN, None, step, f"become leader with {self._elections.format_votes(name, term)}")
        if role == "leader" and self._appends_all_commands:
            if step.call.handler == "on_request":
                (command,) = step.call.arguments
                timing.expect(rules.ACCEPT_COMMAND, command, step, f"appended {command}")
            for entry in log[len(step.old.log) :]:
                timing.duties.pop((rules.ACCEPT_COMMAND, entry.command), None)

    def _check_properties(self, step: Step) -> None:
        name, old, (_, term, _, log, commit, _) = step.name, step.old, step.new
        if step.is_elected:
            for index, (entry, commit_term) in enumerate(self.committed, 1):
                if commit_term < term and log[index - 1 : index] != (entry,):
                    details = f"{name} leads term {term} without the committed entry {index}, {format_entry(entry)}"
                    step.fail(rules.COMPLETENESS, details, "role")
        kept = len(log) if log is old.log else common_prefix_length(old.log, log)
        for index, entry in enumerate(log[kept:], kept + 1):
            content = entry.command, term_at(log, index - 1)
            first_content, holder = self._entries.setdefault((index, entry.term), (content, name))
            if first_content != content:
                difference = "its command" if first_content[0] != entry.command else "the entry before it"
                details = f"{name} stored an entry {index} of term {entry.term}, as {holder} did"
                step.fail(rules.LOG_MATCHING, f"{details}, but {difference} differs", "log")
        for i in range(old.commit_index, min(commit, len(self.committed))):
            if log[i : i + 1] != self.committed[i][:1]:
                details = f"{name} committed {format_log(log[i : i + 1])} at index {i + 1}"
                details += f", where {format_entry(self.committed[i][0])} was committed before"
                step.fail(rules.MACHINE_SAFETY, details, "commit_index")
        if commit > len(self.committed):  # whatever the followers have claimed
            holders = [server for server, state in self.states.items() if state.log[:commit] == log[:commit]]
            if 2 * len(holders) <= len(self.states):
                details = f"{name} committed entry {commit}, which is only on {', '.join(holders)}"
                step.fail(rules.COMMIT, details, "commit_index")
        self.committed += [(entry, term) for entry in log[len(self.committed) : commit]]


def _format_value(value: Any) -> str:
    return format_log(value) if type(value) is tuple else repr(value)
