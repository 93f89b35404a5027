"""Finds why a candidate got no vote from a server, and why a leader heard nothing from a node that was running.

A server that ignores a request records nothing at that time, so the reason comes from the faults, the connections and
the terms. If none of them explains the silence, no reason is given.
"""

from enum import Enum, auto
from typing import NamedTuple

from swarmsim.api.grouping import group_by
from swarmsim.api.values import Micros
from swarmsim.trace import events as ev
from swarmsim.trace.partitions import CONTROL
from swarmsim.trace.recorder import Recorded
from . import History
from .members import read_membership
from .step_function import Period

#: For this long after it last heard from a leader, a manager with the default ticks ignores requests for votes.
SWARM_LEASE: Micros = 10_000_000


class NoVote(Enum):
    """The reasons why a server's vote did not count for a candidate."""

    OFF = auto()
    CUT_OFF = auto()
    OLDER_LOG = auto()
    VOTED = auto()
    HAS_LEADER = auto()
    REFUSED = auto()
    TOO_LATE = auto()
    BACKOFF = auto()
    HEALTH_CHECK = auto()
    LEASE = auto()
    LATER_TERM = auto()
    UNKNOWN = auto()


_BY_RULE = {"older log": NoVote.OLDER_LOG, "has leader": NoVote.HAS_LEADER, "voted": NoVote.VOTED}


class MissingVote(NamedTuple):
    why: NoVote
    choice: str = ""  # for VOTED: another candidate, or `itself`


class Silences:
    """An index of the votes and the backoffs of a run."""

    def __init__(self, history: History) -> None:
        self._history = history
        trace = history.trace
        self.membership = read_membership(trace)
        answers = (r.event for r in trace.of(ev.VoteGranted, ev.VoteRefused))
        self._answers = {(e.node, e.candidate, e.term): e for e in answers if getattr(e, "rule", "") != "old term"}
        candidacies = (r.event for r in trace.of(ev.BecameCandidate))
        self._dropped = {(e.node, *request) for e in candidacies for request in e.dropped_requests}
        self._backoffs = group_by(trace.of(ev.ConnectionDelayed), lambda r: frozenset((r.event.node, r.event.peer)))

    def backoff(self, a: str, b: str, at: Micros) -> Recorded | None:
        """Return the `ConnectionDelayed` for which a connection between two managers waits, in either direction."""
        return next((r for r in self._backoffs.get(frozenset((a, b)), ()) if r.at <= at < r.at + r.event.wait), None)

    def missing_votes(self, candidacy: Recorded) -> dict[str, MissingVote]:
        """Return the reason for each member whose vote did not help in an election that the candidate did not win."""
        e: ev.BecameCandidate = candidacy.event
        group = self.membership.at(candidacy.at)
        answers = {name: self._answers.get((name, e.node, e.term)) for name in (*group.members, *group.outgoing)}
        granted = [name for name, answer in answers.items() if type(answer) is ev.VoteGranted]
        if group.is_quorum(granted):
            return {name: MissingVote(NoVote.TOO_LATE) for name in granted if name != e.node}
        missing = {}
        for name, answer in answers.items():
            if type(answer) is ev.VoteGranted or name == e.node or name not in self._history.nodes.by_name:
                continue
            missing[name] = MissingVote(self._why_no_answer(name, e, candidacy.at))
            # A request that had to wait for the end of a fault is refused only long after the candidate asked.
            if answer is not None and missing[name].why not in (NoVote.OFF, NoVote.CUT_OFF):
                choice = answer.why.partition("voted for ")[2]
                missing[name] = MissingVote(
                    _BY_RULE.get(answer.rule, NoVote.VOTED if choice else NoVote.REFUSED), choice
                )
        return missing

    def _why_no_answer(self, name: str, e: ev.BecameCandidate, at: Micros) -> NoVote:
        nodes = self._history.nodes
        voter = nodes.by_name[name]
        if not voter.on.at(at):
            return NoVote.OFF
        if self._history.partitions.at(at).block_between(e.node, name, CONTROL):
            return NoVote.CUT_OFF
        if self.backoff(e.node, name, at):
            return NoVote.BACKOFF
        if (name, e.node, e.term) in self._dropped:
            return NoVote.HEALTH_CHECK
        if voter.term.at(at) > e.term:
            return NoVote.LATER_TERM
        lease = 0 if self._history.is_raft_only else SWARM_LEASE
        leaders = (span for span in nodes.leader.spans(max(at - lease, 0), at + 1) if span[2])
        is_led = any(nodes.by_name[leader].term.at(since) == voter.term.at(at) for since, _, leader in leaders)
        return NoVote.LEASE if e.check_quorum and voter.role.at(at) and is_led else NoVote.UNKNOWN


def why_unheard(history: History, expiry: Recorded) -> Recorded | None:
    """Return the `ConnectionDelayed` or `SessionFailed` that kept a healthy node from the leader until `expiry`."""
    name, at = expiry.event.node, expiry.at
    node, leader = history.nodes.by_name.get(name), history.nodes.leader.at(at)
    if node is None or not node.on.at(at):
        return None
    if any(fault.lies_between(name, leader) for fault in history.partitions.at(at).faults):
        return None
    faults = (action for action in history.entries.actions if isinstance(action.event, ev.FaultStarted))
    if any(name in fault.nodes and fault.is_active_in(Period(at, at + 1)) for fault in faults):
        return None
    if backoff := history.derived(Silences).backoff(name, leader, at):
        return backoff
    changes = history.derived(_session_changes).get(name, [])
    last = next((r for r in reversed(changes) if r.seq < expiry.seq), None)
    return last if last and type(last.event) is ev.SessionFailed else None


def _session_changes(history: History) -> dict[str, list[Recorded]]:
    kinds = (ev.SessionFailed, ev.NodeRegistered, ev.NodeLeft, ev.NodeStopped, ev.ConnectionRefused, ev.HostCrashed)
    return group_by(history.trace.of(*kinds), lambda recorded: recorded.event.node)
