"""What experiments ask of a Raft member itself: an election, entries, another configuration, a read.

No manager of a swarm is asked any of it, for SwarmKit proposes transactions of its store, changes one member at a time
behind a lock of its own, and reads from the leader's store. So some rules of Raft show only here (`only: raft`). What
is asked goes straight to the core, as a call of etcd's `Node` would; driver, disk and network are the swarm's.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Sequence
from math import ceil
from typing import Any

from ...api.messages import AskToRead, ChangeMembers, ProposeEntries, SetElectionTimer, StartElection, WakeUp
from ...errors import ApiError, LeadershipLost
from ...machine import ASIDE, Address, Call, Micros, Outbox
from ...raft.membership import ConfChange, ConfChangeError, ConfChangeSingle, ConfChangeType, ConfChangeV2, as_v2
from ...raft.messages import RaftError, ReadState
from ...raft.raft import RawNode
from ...raft.state import LEADER
from ...trace.events import ReadAnswered, ReadAsked
from .applying import Applying

REQUESTS = (StartElection, SetElectionTimer, ProposeEntries, ChangeMembers, AskToRead)


class Experiments(Applying):
    def _experiment(self, call: Call, request: Any, out: Outbox) -> None:
        """Serve one of `REQUESTS`. Raises `LeadershipLost` where it is the leader's to serve."""
        if type(request) is AskToRead:
            self._reads += 1
            asked = out.now, self._reads  # who restarts counts anew, and may be answered what it asked before
            self._reading[asked] = call
            out.emit(ReadAsked(self.node, self._reads))
            self._ask(lambda raw: raw.read_index(asked), out)
            return
        if type(request) is StartElection:
            self._ask(RawNode.campaign, out)
            out.reply(call, 0)
            return
        if type(request) is SetElectionTimer:
            self._set_election_timer(request.left, out)
            out.reply(call, 0)
            return
        if not self.is_raft_leader:
            raise LeadershipLost
        if type(request) is ChangeMembers:
            self._propose_members(_change(request, self.group.removed), out)
        else:
            for _ in range(request.entries):
                self._ask(lambda raw: raw.propose(request.value, size=64), out)
        out.reply(call, self.raw.log.last_index)

    def _set_election_timer(self, left: Micros, out: Outbox) -> None:
        """The timeout keeps its random length, so the timer runs as usual once something has restarted it."""
        if self.raw.role is LEADER:
            raise ApiError("FailedPrecondition", "a leader has no election timer")

        def set_timer(raw: RawNode) -> None:
            raw.election_elapsed = raw.randomized_election_timeout - max(1, ceil(left / self.tick))

        self._ask(set_timer, out)

    def _propose_members(self, change: ConfChange | ConfChangeV2, out: Outbox) -> None:
        """etcd tells nobody that a change may not be made now: it logs "ignoring conf change", and why.

        One that can never be made (it leaves nobody) panics when it is applied, so whoever runs etcd refuses it.
        """
        why = self.raw.refusal_of(as_v2(change))
        if not why:
            try:
                self.raw.next_configuration(as_v2(change))
            except ConfChangeError as error:
                raise ApiError("FailedPrecondition", f"raft: {error}") from None
        self._ask(lambda raw: raw.propose_conf_change(change, size=64), out)
        if why:
            raise ApiError("FailedPrecondition", f"raft: ignoring conf change: {why}")

    def _ask(self, stimulus: Callable[[RawNode], None], out: Outbox) -> None:
        self.now = out.now
        if self._dozing_since is not None:
            self._wake(out)  # what follows must not be skipped
            leader = self.group.host(self.raw.leader_id)
            if leader and leader != self.node:  # whose heartbeats this member needs now
                out.send(Address(leader, "raft"), WakeUp(), ASIDE)
        try:
            stimulus(self.raw)
        except RaftError:
            raise LeadershipLost from None
        self._pump(out)

    def _reads_answered(self, states: Sequence[ReadState], out: Outbox) -> None:
        for index, asked in states:
            call = self._reading.pop(asked, None)
            if call is not None:
                out.emit(ReadAnswered(self.node, asked[1], index))
                out.reply(call, index)


def _change(request: ChangeMembers, removed: Collection[int]) -> ConfChange | ConfChangeV2:
    """One change in SwarmKit's own form; several in etcd's, and their joint configuration is left by itself.

    In SwarmKit's nobody comes back who was removed.
    """
    changes = [ConfChangeSingle(ConfChangeType.ADD_NODE, id) for id, _ in request.add]
    changes += [ConfChangeSingle(ConfChangeType.REMOVE_NODE, id) for id in request.remove]
    members = dict(request.add)
    if len(changes) == 1 and changes[0].node_id not in removed:
        return ConfChange(*changes[0], context=members.get(changes[0].node_id))
    return ConfChangeV2(tuple(changes), context=members)
