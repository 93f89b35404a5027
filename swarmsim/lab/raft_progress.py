"""Checks that a student's Raft servers make progress after the last fault has ended.

They must agree on a leader, apply one more command, answer all clients, and then send few messages while idle.
"""

from collections.abc import Callable
from functools import partial

from swarmsim.api.values import Micros
from swarmsim.machine import MILLISECOND, SECOND
from .raft import Command
from .raft_cluster import CLIENTS, POLL_INTERVAL, LabCluster, Process
from .raft_rules import ADVANCE_COMMIT, ANSWERED, APPLIED, BUDGET, ELECTED
from .rules import Rule

#: A leader is established when all servers have been in its term for longer than any election timeout.
ESTABLISHED_AFTER = 400 * MILLISECOND
ELECTION_LIMIT, APPLY_LIMIT, IDLE_TIME = 5 * SECOND, 10 * SECOND, 500 * MILLISECOND
#: A cluster may send `IDLE_BUDGET` messages per follower during `IDLE_TIME`, and `RUN_BUDGET` in a whole run.
IDLE_BUDGET, RUN_BUDGET = 40, 20_000


class ProgressCheck:
    """The check for one run. A method such as `_leader_problem` describes an unmet goal, or returns ""."""

    def __init__(self, cluster: LabCluster) -> None:
        self.cluster = cluster
        self.env = cluster.env
        self._leader: tuple[str, int] | None = None  # the name and term of the leader that all servers follow
        self._leader_since = self.env.now
        self._final_command_is_applied = False  # by any server

    def run(self) -> Process:
        cluster = self.cluster
        yield from self._wait(ELECTED, ELECTION_LIMIT, self._leader_problem)
        leader = self._leader
        if cluster.stage != "elections":
            yield from self._wait(ANSWERED, APPLY_LIMIT, self._answer_problem)
            command = cluster.request("append", "x", CLIENTS[0] if cluster.clients else "")
            cluster.actions[-1] += " (the final command of every run)"
            yield from self._wait(APPLIED, APPLY_LIMIT, partial(self._apply_problem, command))
            yield from self._wait(ANSWERED, APPLY_LIMIT, self._answer_problem)
        if cluster.stage == "snapshots":
            cluster.compact(list(cluster.running_servers()))
        count_before = cluster.message_count
        yield self.env.timeout(IDLE_TIME)
        sent = cluster.message_count - count_before
        allowed = IDLE_BUDGET * (len(cluster.names) - 1)
        if self._leader_problem() or self._leader != leader:
            cluster.fail(ELECTED, f"the leader lost its role although there was no fault: {self._format_roles()}")
        if sent > allowed:
            cluster.fail(BUDGET, f"the idle servers sent {sent} messages in 500 ms; the budget is {allowed}")

    def _wait(self, rule: Rule, limit: Micros, find_problem: Callable[[], str]) -> Process:
        """Wait until `find_problem` returns "", and report `rule` as broken if that takes longer than `limit`."""
        deadline = self.env.now + limit
        while problem := find_problem():
            if self.env.now >= deadline:
                self._fail(rule, f"after {limit // SECOND} s without new faults, {problem}")
                return
            yield self.env.timeout(POLL_INTERVAL)

    def _fail(self, rule: Rule, details: str) -> None:
        """Report a lack of progress, under the rule that is closest to the cause."""
        cluster = self.cluster
        if rule is not ELECTED and self._leader:
            leader = cluster.checker.leaders[self._leader[1]]
            if cause := leader.why_stuck(list(cluster.running_servers()), self.env.now - SECOND):
                cause_rule, reason, call = cause
                cluster.fail(
                    cause_rule, f"{details}: {reason}", call, cause_rule is not ADVANCE_COMMIT and "next_index"
                )
        # If only the followers lag, the stage's work is done nevertheless, and the run can go on.
        cluster.fail(rule, details, ends_run=not self._final_command_is_applied)

    def _format_roles(self) -> str:
        servers = self.cluster.running_servers()
        return ", ".join(f"{name} is {state.role} in term {state.current_term}" for name, state in servers.items())

    def _leader_problem(self) -> str:
        up = self.cluster.running_servers()
        (name,) = self.cluster.targets("leader")
        term = up[name].current_term
        followers = sum((state.role, state.current_term) == ("follower", term) for state in up.values())
        leader = (name, term) if up[name].role == "leader" and followers == len(up) - 1 else None
        if leader is None or leader != self._leader:
            self._leader, self._leader_since = leader, self.env.now
        if self.env.now - self._leader_since >= ESTABLISHED_AFTER:
            return ""
        return f"no leader has been followed by all running servers for 400 ms: {self._format_roles()}"

    def _apply_problem(self, command: Command) -> str:
        checker = self.cluster.checker
        index = next((i for i, (entry, _) in enumerate(checker.committed, 1) if entry.command == command), None)
        if index is None:
            return f"{command} is not committed"
        behind = [name for name in self.cluster.running_servers() if checker.last_applied[name] < index]
        self._final_command_is_applied = len(behind) < len(self.cluster.running_servers())
        return f"entry {index} is committed, but not applied on {', '.join(behind)}" if behind else ""

    def _answer_problem(self) -> str:
        cluster = self.cluster
        command = next((client.waiting[0] for client in cluster.clients.values() if client.waiting), None)
        if command is None:
            return ""
        (leader,) = cluster.targets("leader")
        _, term, _, log, commit, _ = cluster.checker.states[leader]
        index = next((i for i, entry in enumerate(log, 1) if entry.command == command), None)
        problem = f"{command.client} has no answer to {command}"
        if index is None:
            return f"{problem}, which is not in the log of {leader}"
        if index <= commit:
            was_answered = any(answered == command for _, answered, _ in cluster.replies)
            reason = "an answer was lost, and a retry needs an answer too" if was_answered else "no server has replied"
            return f"{problem}, which is committed at index {index}; {reason}"
        if log[-1].term < term:
            reason = f"cannot commit it at index {index} without an entry of its own term"
            return f"{problem}; {leader} does not append the retries, and {reason}"
        return f"{problem}, which is at index {index} but not committed"
