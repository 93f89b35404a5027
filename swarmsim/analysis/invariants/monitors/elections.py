"""Checks that leaders make progress and that there are no needless elections (Raft thesis 6.2, 6.4 and 9).

The check `raft safety` judges each event separately. This monitor looks for states that last too long, and for events
that must not happen in a healthy cluster.
"""

from typing import ClassVar

from swarmsim.api.values import Micros
from swarmsim.scenario.language.network_and_raft import timer_ticks
from swarmsim.trace import events
from swarmsim.trace.recorder import Recorded
from ..active_faults import Disturbance
from .base import ObservedRun, RunMonitor

#: SwarmKit's longest election timeout.
MAX_TIMEOUT: Micros = 20_000_000
#: An allowance for messages that are in flight when a leader is cut off.
IN_FLIGHT_TIME: Micros = 1_000_000
#: This many split votes in a row only happen if the election timeouts are not random.
MAX_SPLIT_VOTES = 7

ISOLATED_LEADER = "a leader loses contact with its majority"
RIVALS = "two candidates campaign in the same term"
TWO_LEADERS = "a leader is elected while the previous one still leads"
SECOND_TERM = "a former leader is elected again"


class ElectionMonitor(RunMonitor):
    kinds: ClassVar[dict[str, str]] = {
        "leader-without-majority": "A leader does not step down after losing its majority.",
        "leader-commits-nothing": "A leader commits nothing in its term.",
        "vote-against-leader": "A server grants a vote while it is in contact with its leader.",
        "no-pre-vote": "A server raises the term without asking whether it could win.",
        "campaign-during-change": "Two servers ask for votes while they apply a membership change.",
        "split-votes": "Elections keep ending in split votes.",
    }

    situations = (ISOLATED_LEADER, RIVALS, TWO_LEADERS, SECOND_TERM)

    def __init__(self, run: ObservedRun) -> None:
        super().__init__(run)
        cluster = run.scenario.cluster
        self._raft = cluster.raft
        self._is_raft_only = bool(cluster.only)  # without SwarmKit, leadership is never transferred
        # The longest election timeout.
        self._timeout = cluster.raft.election[1] if cluster.raft.election else MAX_TIMEOUT
        ticks = timer_ticks(cluster.raft, cluster.swarm.heartbeat_tick, cluster.swarm.election_tick)
        # `_heartbeat` is the heartbeat interval, and `_lease` is the election timeout.
        self._heartbeat, self._lease = (count * cluster.raft.unit for count in ticks)
        self._faults.after_fault.append(self._update_isolated)
        self._groups: dict[str, tuple[str, ...]] = {}  # each member's view of the Raft members
        self._latest_group: tuple[int, tuple[str, ...]] = (0, ())  # the latest membership change: (index, members)
        self._leaders: dict[str, tuple[int, Micros]] = {}  # current leader -> (term, since when)
        self._led_until: dict[str, Micros] = {}  # former leader -> when it stopped leading
        self._isolated: dict[str, Micros] = {}  # leader cut off from a majority -> since when
        self._leader_of: dict[str, str] = {}  # node -> the leader that it follows
        self._lost_leader: dict[str, tuple[int, str]] = {}  # node -> (seq of the term change, its leader until then)
        self._pre_voting: dict[str, None] = {}  # nodes that are in a pre-vote
        self._applying: dict[tuple[str, Micros], int] = {}  # (node, time) -> the membership change it applied then
        self._early_candidates: dict[int, str] = {}  # change -> the first node to campaign while applying it
        self._uncommitted: dict[str, None] = {}  # leaders that have not yet committed an entry of their own term
        self._term = 0  # the highest term so far
        self._candidates: dict[int, set[str]] = {}  # by term, since the last leader was elected
        self.handlers = {
            events.SwarmReady: self._on_swarm_ready,
            events.MembershipChanged: self._on_membership_changed,
            events.BecamePreCandidate: self._on_pre_candidate,
            events.BecameCandidate: self._on_candidate,
            events.BecameLeader: self._on_leader,
            events.BecameFollower: self._on_follower,
            events.VoteGranted: self._on_vote_granted,
            events.SteppedDown: self._on_stopped,
            events.HostCrashed: self._on_stopped,
            events.NodeLeft: self._on_stopped,
            events.ManagerStopped: self._on_stopped,
            events.EntriesApplied: self._on_entries_applied,
            events.StepSent: self._on_step_sent,
            events.FaultStarted: self._check_leaders,
            events.FaultEnded: self._on_fault_ended,
        }

    def _on_swarm_ready(self, recorded: Recorded) -> None:
        e: events.SwarmReady = recorded.event
        self._groups = dict.fromkeys(e.managers, e.managers)
        self._latest_group = 0, e.managers
        self._leaders = {e.leader: (0, recorded.at)} if e.leader else {}
        self._leader_of = dict.fromkeys(e.managers, e.leader)

    def _on_membership_changed(self, recorded: Recorded) -> None:
        e: events.MembershipChanged = recorded.event
        # A node without a leader has just started. It is only replaying its log, which does not count as applying.
        if self._leader_of.get(e.node):
            self._applying[e.node, recorded.at] = e.index
        self._groups[e.node] = () if e.outgoing else e.members  # joint configurations are not checked
        self._latest_group = max(self._latest_group, (e.index, (*e.members, *e.outgoing)))
        self._update_isolated(recorded.at)

    def _is_healthy(self, at: Micros) -> bool:
        """Return whether there has been no fault for two election timeouts, and no delayed work is in flight."""
        healed = self._faults.is_quiet(Disturbance.ANY_FAULT | Disturbance.NODE_OFF, at - 2 * self._timeout)
        return healed and self._faults.is_quiet(Disturbance.SLOW_WORK, at - MAX_TIMEOUT)

    def _on_step_sent(self, recorded: Recorded) -> None:
        self._check_leaders(recorded)
        # A step may make its nodes campaign in this microsecond, which must not count as `campaign-during-change`.
        for node in recorded.event.nodes:
            self._applying.pop((node, recorded.at), None)

    # -- faults --
    def _on_fault_ended(self, recorded: Recorded) -> None:
        self._check_leaders(recorded)
        self._candidates.clear()

    def _update_isolated(self, at: Micros) -> None:
        """Update the set of leaders that cannot receive messages from a majority."""
        for node in self._leaders:
            members = self._groups.get(node, ())
            reachable = sum(name == node or self._faults.can_receive(node, name) for name in members)
            if node in members and 2 * reachable <= len(members):
                self.reach(ISOLATED_LEADER, when=node not in self._isolated)
                self._isolated.setdefault(node, at)
            else:
                self._isolated.pop(node, None)

    def _check_leaders(self, recorded: Recorded) -> None:
        """Check that no leader lasts long without a majority (CheckQuorum) or without committing an entry."""
        if self._raft.check_quorum:  # without it, an isolated leader never steps down
            for node, since in self._isolated.items():
                isolated_for = recorded.at - since
                is_overdue = isolated_for > 2.5 * self._lease + IN_FLIGHT_TIME
                if is_overdue and self._faults.was_only_partitioned(node, since - 2 * MAX_TIMEOUT):
                    template = "{node} stayed leader for {seconds:.0f} s without a majority"
                    self.report("leader-without-majority", template, node=node, seconds=isolated_for / 1e6)
        for node in self._uncommitted:
            term, since = self._leaders[node]
            if term < self._term:
                continue  # servers in a later term may not consider it a member, and ignore it
            if self._is_healthy(recorded.at) and recorded.at - since > self._timeout:
                self.report("leader-commits-nothing", "{node} leads, and has committed nothing in its term", node=node)

    # -- elections --
    def _on_pre_candidate(self, recorded: Recorded) -> None:
        self._pre_voting[recorded.event.node] = None
        self._leader_of.pop(recorded.event.node, None)

    def _on_candidate(self, recorded: Recorded) -> None:
        e: events.BecameCandidate = recorded.event
        self._term = max(self._term, e.term)
        had_pre_vote = e.node in self._pre_voting
        self._clear_role(e.node, recorded.at)
        # Restore the flag, because the node's next pre-vote records no event if it succeeds immediately.
        if had_pre_vote:
            self._pre_voting[e.node] = None
        # Every member tries to campaign while it applies the leader's removal, and Raft must refuse. A single
        # candidate at that moment proves nothing, because its election timer may have run out.
        if change := self._applying.get((e.node, recorded.at)):
            rival = self._early_candidates.setdefault(change, e.node)
            if rival != e.node:
                template = "{rival} and {node} both asked for votes while they applied a membership change"
                self.report("campaign-during-change", template, node=e.node, rival=rival)
        if self._raft.pre_vote and self._is_raft_only and not had_pre_vote and len(self._groups.get(e.node, ())) > 1:
            self.report("no-pre-vote", "{node} raised the term without asking whether it could win", node=e.node)
        if not self._faults.is_quiet(Disturbance.FAULT, recorded.at - MAX_TIMEOUT):
            return  # connections that lost many packets stall for a while
        _, members = self._latest_group
        if e.node not in members:  # a server may not know that it was removed, and then campaigns forever
            return
        if {*self._groups.get(e.node, ())} != {*members}:  # its list of members is out of date
            return
        self._candidates.setdefault(e.term, set()).add(e.node)
        self.reach(RIVALS, when=len(self._candidates[e.term]) > 1)
        if all(len(self._candidates.get(e.term - back, ())) > 1 for back in range(MAX_SPLIT_VOTES)):
            template = "{count} elections in a row had no winner, because the vote was split"
            self.report("split-votes", template, node=e.node, count=MAX_SPLIT_VOTES)

    def _on_vote_granted(self, recorded: Recorded) -> None:
        """Check that a server in contact with its leader ignores vote requests, including their term."""
        e: events.VoteGranted = recorded.event
        term_change_seq, leader = self._lost_leader.pop(e.node, (0, ""))
        is_checked = self._raft.check_quorum and self._is_raft_only
        if not is_checked or not leader or term_change_seq != recorded.cause:
            return
        led_until = recorded.at if leader in self._leaders else self._led_until.get(leader, 0)
        are_members = {leader, e.node} <= {*self._groups.get(leader, ())}
        in_lease = are_members and recorded.at - led_until < self._lease - 2 * self._heartbeat
        is_undisturbed = self._faults.is_link_undisturbed(e.node, leader, recorded.at - 2 * MAX_TIMEOUT)
        if in_lease and is_undisturbed and leader not in (e.node, e.candidate):
            template = "{node} voted for {candidate}, though it heard its leader {leader}"
            self.report("vote-against-leader", template, node=e.node, candidate=e.candidate, leader=leader)

    def _on_leader(self, recorded: Recorded) -> None:
        e: events.BecameLeader = recorded.event
        self._clear_role(e.node, recorded.at)
        self.reach(TWO_LEADERS, when=self._leaders)
        self.reach(SECOND_TERM, when=e.node in self._led_until)
        self._leaders[e.node] = (e.term, recorded.at)
        if e.term > 1 or self._raft.start != "empty":  # otherwise it adds no empty entry, and has nothing to commit
            self._uncommitted[e.node] = None
        self._candidates.clear()
        self._update_isolated(recorded.at)

    def _on_follower(self, recorded: Recorded) -> None:
        e: events.BecameFollower = recorded.event
        leader = self._leader_of.get(e.node, "")
        self._clear_role(e.node, recorded.at)
        self._leader_of[e.node] = e.leader
        if not e.leader:
            self._lost_leader[e.node] = recorded.seq, leader

    def _on_stopped(self, recorded: Recorded) -> None:
        self._clear_role(recorded.event.node, recorded.at)

    def _clear_role(self, node: str, at: Micros) -> None:
        if node in self._leaders:
            self._led_until[node] = at
        tables = self._leaders, self._isolated, self._uncommitted, self._leader_of, self._lost_leader, self._pre_voting
        for table in tables:
            table.pop(node, None)

    def _on_entries_applied(self, recorded: Recorded) -> None:
        e: events.EntriesApplied = recorded.event
        if e.node in self._uncommitted:
            term, _ = self._leaders[e.node]
            if e.terms[-1] == term:
                del self._uncommitted[e.node]
