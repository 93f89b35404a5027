"""Checks that one server holds its elections at the right time, and does what it must do soon enough.

Students name their own timers, and some count ticks instead. So the verdict depends on when a server acts. Its timers
only help to explain a failure.
"""

from collections.abc import Sequence
from typing import NamedTuple

from swarmsim.api.values import Micros
from swarmsim.machine import MILLISECOND
from . import raft_rules as rules
from .calls import HandlerCall
from .raft import RequestVote, RequestVoteReply
from .raft_rules import FROM_LEADER, REPLY_TO, Fail, Step
from .rules import Rule

#: The handout's range of election timeouts. The upper limit has some slack for servers that count ticks.
SHORTEST_TIMEOUT, LONGEST_TIMEOUT = 150 * MILLISECOND, 330 * MILLISECOND
#: A timer of up to this length may be a tick. A server that counts ticks can be early by one of them.
LONGEST_TICK = 50 * MILLISECOND
#: A server may put off its work for `GRACE`, to do it in batches, but its first heartbeat only for `FIRST_HEARTBEAT`.
GRACE, FIRST_HEARTBEAT = 100 * MILLISECOND, 30 * MILLISECOND
#: This many equal timeouts in a row are not random. Even with only four values, chance gives one in 10^11.
EQUAL_TIMEOUTS = 20

_RESTARTS = {
    rules.LEADER_RESTARTS_TIMER: "it heard from the current leader",
    rules.VOTE_RESTARTS_TIMER: "it granted a vote",
    rules.TIMEOUT_RANGE: "it started or began an election",
}
#: The duties that a server keeps when its role or term changes.
_LASTING_DUTIES = rules.RESPOND, rules.REFUSE, rules.APPLY


class Duty(NamedTuple):
    deadline: Micros
    call: HandlerCall  # the call that gave rise to it
    text: str  # such as "applied entry 3"
    effect: object


class TimingChecks:
    """The checks for a server from its start to its crash."""

    def __init__(self, start: HandlerCall, peers: Sequence[str], fail: Fail) -> None:
        self.name, self.peers, self.fail = start.node, peers, fail
        self.duties: dict[tuple[Rule, object], Duty] = {}  # by rule and subject
        self._may_restart = start  # the last call that was allowed to restart the election timer
        self._must_restart = start, rules.TIMEOUT_RANGE  # the last call that had to, and the rule that says so
        self._last_message = start
        self._timers: dict[object, tuple[HandlerCall, Micros]] = {}  # running timer -> the call that set it, its length
        self._fired = self._last_set = start, 0
        self._equal_timeouts: dict[object, tuple[Micros, int]] = {}  # timer -> its last length, and how often in a row
        self._heartbeats: dict[str, HandlerCall] = {}  # peer -> the last call that sent it AppendEntries

    def on_timer_set(self, timer: object, length: Micros, call: HandlerCall) -> None:
        self._timers[timer] = call, length
        if length > LONGEST_TICK:
            self._last_set = call, length
            last_length, count = self._equal_timeouts.get(timer, (0, 0))
            self._equal_timeouts[timer] = length, count + 1 if length == last_length else 1
            call.mark("set_timer")

    def on_timer_ended(self, timer: object, has_fired: bool) -> None:
        if (setting := self._timers.pop(timer, None)) and has_fired:
            self._fired = setting

    def expect(self, rule: Rule, subject: object, step: Step, text: str, effect: object = None) -> None:
        """Require the server to do something within `GRACE`, or by the deadline that it already has for it."""
        limit = FIRST_HEARTBEAT if rule is rules.FIRST_HEARTBEAT else GRACE
        self.duties.setdefault((rule, subject), Duty(step.call.at + limit, step.call, text, effect))

    def check(self, step: Step) -> None:
        old, new, call, kind = step.old, step.new, step.call, type(step.received)
        if step.received is not None:
            self._last_message = call
        if new is not old and new[:2] != old[:2]:
            self._on_new_role_or_term(step)
        if kind in FROM_LEADER and step.received.term >= old.current_term:
            self._may_restart, self._must_restart = call, (call, rules.LEADER_RESTARTS_TIMER)
        elif kind is RequestVote and new.voted_for == step.sender and new[1:3] != old[1:3]:
            self._may_restart, self._must_restart = call, (call, rules.VOTE_RESTARTS_TIMER)
        expected = REPLY_TO.get(kind)
        for to, message in step.sent:
            sent_kind = type(message)
            if sent_kind in FROM_LEADER:
                self._heartbeats[to] = call
            elif type(message) is RequestVoteReply and message.vote_granted:
                self._may_restart = call
            if sent_kind is expected and to == step.sender:
                expected = None
            if self.duties:
                self._on_sent(to, sent_kind)
        if expected:
            has_voted = new.voted_for == step.sender and new[1:3] != old[1:3]
            is_refused = step.received.term < new.current_term or (kind is RequestVote and not has_voted)
            text = f"answered the {kind.__name__} from {step.sender}"
            self.expect(rules.REFUSE if is_refused else rules.RESPOND, (step.sender, expected), step, text)

    def _on_sent(self, to: str, kind: type) -> None:
        """Remove the duties that a message fulfills."""
        if kind in FROM_LEADER:
            self.duties.pop((rules.FIRST_HEARTBEAT, to), None)
        elif kind is RequestVote:
            self.duties.pop((rules.ASK_ALL, to), None)
        else:
            self.duties.pop((rules.RESPOND, (to, kind)), None)
            self.duties.pop((rules.REFUSE, (to, kind)), None)

    def _on_new_role_or_term(self, step: Step) -> None:
        self.duties = {key: duty for key, duty in self.duties.items() if key[0] in _LASTING_DUTIES}
        self._heartbeats = {}
        if step.old.role == "leader":
            self._may_restart = step.call
        if step.new.role == "candidate":
            self._check_timeout(step)
            self._may_restart, self._must_restart = step.call, (step.call, rules.TIMEOUT_RANGE)
            for peer in self.peers:
                self.expect(rules.ASK_ALL, peer, step, f"sent RequestVote to {peer}", "role")
        elif step.new.role == "leader":
            self._heartbeats = dict.fromkeys(self.peers, step.call)
            for peer in self.peers:
                self.expect(rules.FIRST_HEARTBEAT, peer, step, f"sent AppendEntries to {peer}", "role")

    def _check_timeout(self, step: Step) -> None:
        """Check that an election does not start too early, and that its timeout is not always the same."""
        (restart, rule), (setter, length) = self._must_restart, self._fired
        waited = step.call.at - restart.at
        if waited + (length if length <= LONGEST_TICK else 0) + MILLISECOND < SHORTEST_TIMEOUT:
            details = f"{self.name} started an election only {waited // MILLISECOND} ms after {_RESTARTS[rule]}"
            if step.call.handler != "on_timer":
                step.fail(rules.RANDOM_TIMEOUT, details, "current_term")
            else:
                self.fail(rules.TIMEOUT_RANGE if setter is restart else rule, details, restart, "set_timer")
        if step.call.handler == "on_timer" and setter is restart:
            _, count = self._equal_timeouts.get(step.call.arguments[0], (0, 0))
            if count >= EQUAL_TIMEOUTS:
                details = f"{self.name} set its election timer to {length // MILLISECOND} ms {count} times in a row"
                self.fail(rules.RANDOM_TIMEOUT, details, setter, "set_timer")

    def check_deadlines(self, role: str, now: Micros) -> None:
        for (rule, subject), duty in list(self.duties.items()):
            if now > duty.deadline:
                del self.duties[rule, subject]
                details = f"after {(now - duty.call.at) // MILLISECOND} ms, {self.name} has not {duty.text}"
                self.fail(rule, details, duty.call, duty.effect)
        if role == "leader":
            for peer, call in self._heartbeats.items():
                if now - call.at > GRACE:
                    details = f"{self.name} has sent no AppendEntries to {peer} for {(now - call.at) // MILLISECOND} ms"
                    self.fail(rules.HEARTBEATS, details, call, "set_timer")
        elif not self._timers:
            details = f"{self.name} is a {role} with no timer running, so it could wait for ever"
            self.fail(rules.TIMEOUT, details, self._may_restart)
        elif now - self._may_restart.at > LONGEST_TIMEOUT:
            self._report_missing_election(now)

    def _report_missing_election(self, now: Micros) -> None:
        waited = (now - self._may_restart.at) // MILLISECOND
        details = f"{self.name} has not heard a leader, voted or started an election for {waited} ms"
        call, length = self._last_set
        if self._last_set not in self._timers.values():
            details += "; its election timer is not running, or something else restarted it"
            self.fail(rules.TIMEOUT, details, max(self._may_restart, self._last_message, key=lambda call: call.at))
        elif call is self._may_restart or length > LONGEST_TIMEOUT:
            details += f"; it set a timer of {length // MILLISECOND} ms"
            self.fail(rules.TIMEOUT_RANGE, details, call, "set_timer")
        else:
            self.fail(rules.TIMEOUT, f"{details}; it restarted its timer for another reason", call, "set_timer")
