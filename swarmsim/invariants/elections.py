"""What elections owe, beside safety: a leader that gets on, and none without need (Raft thesis 6.2, 6.4 and 9).

`raft safety` says of each event whether it may be; here is what must not go on for long, or happen while all is well.
"""

from __future__ import annotations

from ..api.values import Micros
from ..scenario.physics import numbers
from ..scenario.schema import ClusterWords
from ..trace.events import (
    BecameCandidate,
    BecameFollower,
    BecameLeader,
    BecamePreCandidate,
    EntriesApplied,
    FaultEnded,
    FaultStarted,
    HostCrashed,
    ManagerStopped,
    MembershipChanged,
    NodeLeft,
    SteppedDown,
    StepSent,
    SwarmReady,
    VoteGranted,
)
from ..trace.recorder import Recorded
from .contact import Contact
from .monitor import Monitor

#: SwarmKit's longest election timeout.
TIMEOUT: Micros = 20_000_000
#: What is on its way when a leader is cut off.
MOMENT: Micros = 1_000_000
#: So many elections in a row have no winner only if chance has no part in them.
TIES = 7

# Situations.
DEAF_LEADER = "a leader loses contact with its majority"
RIVALS = "two candidates campaign in the same term"
TWO_LEADERS = "a leader is elected while the previous one still leads"
SECOND_TERM = "a former leader is elected again"


class Elections(Monitor):
    situations = (DEAF_LEADER, RIVALS, TWO_LEADERS, SECOND_TERM)

    def __init__(self, cluster: ClusterWords) -> None:
        super().__init__()
        self._raft = cluster.raft
        self._alone = bool(cluster.only)  # no manager hands its leadership over
        self._timeout = cluster.raft.election[1] if cluster.raft.election else TIMEOUT
        ticks = numbers(cluster.raft, cluster.swarm.heartbeat_tick, cluster.swarm.election_tick)
        self._beat, self._lease = (count * cluster.raft.unit for count in ticks)
        self._contact = Contact()
        self._groups: dict[str, tuple[str, ...]] = {}  # who belongs to the group, as each member knows it
        self._latest: tuple[int, tuple[str, ...]] = (0, ())  # the last change, and who belongs to it since
        self._leads: dict[str, tuple[int, Micros]] = {}  # in which term, and since when
        self._led: dict[str, Micros] = {}  # until when
        self._deaf: dict[str, Micros] = {}  # leaders that hear no majority, since when
        self._follows: dict[str, str] = {}
        self._left: dict[str, tuple[int, str]] = {}  # whom it followed until that event told it of a later term
        self._asked: dict[str, None] = {}  # who asks whether it could win
        self._applying: dict[tuple[str, Micros], int] = {}  # who applied a change of members when, and its index
        self._hasty: dict[int, str] = {}  # who first asked for votes while it applied that change
        self._idle: dict[str, None] = {}  # leaders that have committed nothing of their own
        self._term = 0  # the latest
        self._faults = 0  # under way
        self._cuts = 0  # those of them that are more than a server that is off
        self._disturbed: Micros = -2 * TIMEOUT
        self._whole: Micros = -2 * TIMEOUT  # since when every server that is on hears the others
        self._candidates: dict[int, set[str]] = {}  # since there was a leader
        self.handlers = {
            SwarmReady: self._ready,
            MembershipChanged: self._changed,
            BecamePreCandidate: self._asks,
            BecameCandidate: self._campaigns,
            BecameLeader: self._wins,
            BecameFollower: self._follow,
            VoteGranted: self._votes,
            SteppedDown: self._ends,
            HostCrashed: self._ends,
            NodeLeft: self._ends,
            ManagerStopped: self._ends,
            EntriesApplied: self._applies,
            StepSent: self._step,
            FaultStarted: self._fault,
            FaultEnded: self._fault_ended,
        }

    def _ready(self, recorded: Recorded) -> None:
        e: SwarmReady = recorded.event
        self._groups = dict.fromkeys(e.managers, e.managers)
        self._latest = 0, e.managers
        self._leads = {e.leader: (0, recorded.at)} if e.leader else {}
        self._follows = dict.fromkeys(e.managers, e.leader)

    def _changed(self, recorded: Recorded) -> None:
        e: MembershipChanged = recorded.event
        if self._follows.get(e.node):  # else it has just started, and applies its log again
            self._applying[e.node, recorded.at] = e.index
        self._groups[e.node] = () if e.outgoing else e.members  # of two halves nothing is said
        self._latest = max(self._latest, (e.index, (*e.members, *e.outgoing)))
        self._listen(recorded.at)

    def _is_calm(self, at: Micros) -> bool:
        """Has nothing been wrong for two election timeouts, and has all arrived that was held up?"""
        healed = not self._faults and at - self._disturbed > 2 * self._timeout
        return healed and not self._contact.has_delayed(at - TIMEOUT)

    def _step(self, recorded: Recorded) -> None:
        self._looks(recorded)
        for node in recorded.event.nodes:  # it has done with applying, and may be told to ask for votes
            self._applying.pop((node, recorded.at), None)

    # -- faults --
    def _fault(self, recorded: Recorded) -> None:
        self._looks(recorded)
        self._contact.begins(recorded)
        self._faults += not recorded.event.at_once
        self._cuts += not (recorded.event.at_once or recorded.event.off)
        self._disturbed = recorded.at
        self._listen(recorded.at)

    def _fault_ended(self, recorded: Recorded) -> None:
        e: FaultEnded = recorded.event
        self._looks(recorded)
        self._contact.ends(recorded)
        self._faults -= 1
        self._cuts -= not e.off
        self._whole = self._whole if e.off else recorded.at
        self._disturbed = recorded.at
        self._candidates.clear()
        self._listen(recorded.at)

    def _listen(self, at: Micros) -> None:
        """Which leaders hear no majority from now on?"""
        for node in self._leads:
            members = self._groups.get(node, ())
            heard = sum(name == node or self._contact.hears(node, name) for name in members)
            if node in members and 2 * heard <= len(members):
                self.reach(DEAF_LEADER, when=node not in self._deaf)
                self._deaf.setdefault(node, at)
            else:
                self._deaf.pop(node, None)

    def _looks(self, recorded: Recorded) -> None:
        """What must not last: a leader without a majority (CheckQuorum), and one without an entry of its own."""
        for node, since in self._deaf.items() if self._raft.check_quorum else ():
            alone = recorded.at - since
            if alone > 2.5 * self._lease + MOMENT and self._contact.is_clean(node, since - 2 * TIMEOUT):
                template = "{node} stayed leader for {seconds:.0f} s without a majority"
                self.report("leader-without-majority", template, node=node, seconds=alone / 1e6)
        for node in self._idle:
            if self._leads[node][0] < self._term:
                continue  # those of a later term may take it for no member, and tell it nothing
            if self._is_calm(recorded.at) and recorded.at - self._leads[node][1] > self._timeout:
                self.report("leader-commits-nothing", "{node} leads, and has committed nothing in its term", node=node)

    # -- elections --
    def _asks(self, recorded: Recorded) -> None:
        self._asked[recorded.event.node] = None
        self._follows.pop(recorded.event.node, None)

    def _campaigns(self, recorded: Recorded) -> None:
        e: BecameCandidate = recorded.event
        self._term = max(self._term, e.term)
        asked = e.node in self._asked
        self._lead_no_more(e.node, recorded.at)
        if asked:  # who asks again and is answered at once is not told to ask
            self._asked[e.node] = None
        change = self._applying.get((e.node, recorded.at))
        if change and (rival := self._hasty.setdefault(change, e.node)) != e.node:
            template = "{rival} and {node} both asked for votes while they applied a membership change"
            self.report("campaign-during-change", template, node=e.node, rival=rival)
        if self._raft.pre_vote and self._alone and not asked and len(self._groups.get(e.node, ())) > 1:
            self.report("no-pre-vote", "{node} raised the term without asking whether it could win", node=e.node)
        if self._cuts or recorded.at - self._whole < TIMEOUT:  # streams that lost much stall for a while
            return
        if e.node not in self._latest[1]:  # who was removed may not know it, and asks for ever
            return
        if {*self._groups.get(e.node, ())} != {*self._latest[1]}:  # it asks other servers than its rivals do
            return
        self._candidates.setdefault(e.term, set()).add(e.node)
        self.reach(RIVALS, when=len(self._candidates[e.term]) > 1)
        if all(len(self._candidates.get(e.term - back, ())) > 1 for back in range(TIES)):
            template = "{count} elections in a row had no winner, because the vote was split"
            self.report("split-votes", template, node=e.node, count=TIES)

    def _votes(self, recorded: Recorded) -> None:
        """Who hears its leader does not even learn of the term in which another asks for its vote."""
        e: VoteGranted = recorded.event
        told, leader = self._left.pop(e.node, (0, ""))
        if not (self._raft.check_quorum and self._alone and leader) or told != recorded.cause:
            return
        led = recorded.at if leader in self._leads else self._led.get(leader, 0)
        hears = {leader, e.node} <= {*self._groups.get(leader, ())} and recorded.at - led < self._lease - 2 * self._beat
        calm = self._contact.is_calm(e.node, leader, recorded.at - 2 * TIMEOUT)
        if hears and calm and leader not in (e.node, e.candidate):
            template = "{node} voted for {candidate}, though it heard its leader {leader}"
            self.report("vote-against-leader", template, node=e.node, candidate=e.candidate, leader=leader)

    def _wins(self, recorded: Recorded) -> None:
        e: BecameLeader = recorded.event
        self._lead_no_more(e.node, recorded.at)
        self.reach(TWO_LEADERS, when=self._leads)
        self.reach(SECOND_TERM, when=e.node in self._led)
        self._leads[e.node] = (e.term, recorded.at)
        self._idle[e.node] = None
        self._candidates.clear()
        self._listen(recorded.at)

    def _follow(self, recorded: Recorded) -> None:
        e: BecameFollower = recorded.event
        leader = self._follows.get(e.node, "")
        self._lead_no_more(e.node, recorded.at)
        self._follows[e.node] = e.leader
        if not e.leader:
            self._left[e.node] = recorded.seq, leader

    def _ends(self, recorded: Recorded) -> None:
        self._lead_no_more(recorded.event.node, recorded.at)

    def _lead_no_more(self, node: str, at: Micros) -> None:
        if node in self._leads:
            self._led[node] = at
        for known in (self._leads, self._deaf, self._idle, self._follows, self._left, self._asked):
            known.pop(node, None)

    def _applies(self, recorded: Recorded) -> None:
        e: EntriesApplied = recorded.event
        if e.node in self._idle and e.terms[-1] == self._leads[e.node][0]:
            del self._idle[e.node]


__all__ = ["Elections"]
