"""The layer of `RaftNode` that serves Raft experiments: elections, raw entries, membership changes and reads.

A swarm never sends these requests. SwarmKit proposes only store transactions, changes one member at a time under its
own lock, and reads from the leader's store. Some Raft rules therefore matter only in Raft-only scenarios (`only:
raft`). Requests go straight to the Raft core, like calls to etcd's `Node`. The disk and network are the same as in a
swarm.
"""

from collections.abc import Callable, Collection, Sequence
from math import ceil
from typing import Any

from swarmsim.api.messages import (
    AskToRead,
    ChangeMembers,
    ProposeEntries,
    ResumeHeartbeats,
    SetElectionTimer,
    StartElection,
)
from swarmsim.errors import ApiError, LeadershipLost
from swarmsim.machine import OUT_OF_BAND, Address, Call, Micros, Outbox
from swarmsim.swarm.raft.membership import (
    ConfChange,
    ConfChangeError,
    ConfChangeSingle,
    ConfChangeType,
    ConfChangeV2,
    as_v2,
)
from swarmsim.swarm.raft.messages import RaftError, ReadState
from swarmsim.swarm.raft.raft import RawNode
from swarmsim.swarm.raft.state import LEADER
from swarmsim.trace.events import ReadAnswered, ReadAsked
from .applying import ApplyingLayer

EXPERIMENT_REQUESTS = (StartElection, SetElectionTimer, ProposeEntries, ChangeMembers, AskToRead)


class ExperimentsLayer(ApplyingLayer):
    def _serve_experiment(self, call: Call, request: Any, out: Outbox) -> None:
        """Serve one of `EXPERIMENT_REQUESTS`. Raise `LeadershipLost` if the request needs a leader."""
        if type(request) is AskToRead:
            self._read_count += 1
            read_id = out.now, self._read_count  # the time keeps IDs unique, because the count restarts with the node
            self._pending_reads[read_id] = call
            out.emit(ReadAsked(self.node, self._read_count))
            self._call_core(lambda raw: raw.read_index(read_id), out)
            return
        if type(request) is StartElection:
            self._call_core(RawNode.campaign, out)
            out.reply(call, 0)
            return
        if type(request) is SetElectionTimer:
            self._set_election_timer(request.remaining, out)
            out.reply(call, 0)
            return
        if not self.is_raft_leader:
            raise LeadershipLost
        if type(request) is ChangeMembers:
            self._propose_members(_conf_change(request, self.group.removed), out)
        else:
            for _ in range(request.entries):
                self._call_core(lambda raw: raw.propose(request.value, size=64), out)
        out.reply(call, self.raw.log.last_index)

    def _set_election_timer(self, remaining: Micros, out: Outbox) -> None:
        """Make the election timer expire after `remaining`. Its randomized length is kept for the next reset."""
        if self.raw.role is LEADER:
            raise ApiError("FailedPrecondition", "a leader has no election timer")

        def set_timer(raw: RawNode) -> None:
            raw.election_elapsed = raw.randomized_election_timeout - max(1, ceil(remaining / self.tick))

        self._call_core(set_timer, out)

    def _propose_members(self, change: ConfChange | ConfChangeV2, out: Outbox) -> None:
        """Propose a membership change, and raise `ApiError` with the reason if it is not allowed.

        etcd only logs "ignoring conf change" for a change that is not allowed now. A change that is never valid, such
        as removing every member, panics when it is applied, so etcd's callers must reject it first.
        """
        refusal = self.raw.refusal_of(as_v2(change))
        if not refusal:
            try:
                # Called only to check that the change is valid.
                self.raw.next_configuration(as_v2(change))
            except ConfChangeError as error:
                raise ApiError("FailedPrecondition", f"raft: {error}") from None
        # As in etcd, a refused change is still proposed, and becomes an empty entry.
        self._call_core(lambda raw: raw.propose_conf_change(change, size=64), out)
        if refusal:
            raise ApiError("FailedPrecondition", f"raft: ignoring conf change: {refusal}")

    def _call_core(self, operation: Callable[[RawNode], None], out: Outbox) -> None:
        self.now = out.now
        if self._skipping_since is not None:
            self._wake(out)  # the next heartbeats must not be skipped
            leader = self.group.host(self.raw.leader_id)
            if leader and leader != self.node:  # this member now needs the leader's heartbeats
                out.send(Address(leader, "raft"), ResumeHeartbeats(), OUT_OF_BAND)
        try:
            operation(self.raw)
        except RaftError:
            raise LeadershipLost from None
        self._process_ready(out)

    def _answer_reads(self, states: Sequence[ReadState], out: Outbox) -> None:
        for index, read_id in states:
            call = self._pending_reads.pop(read_id, None)
            if call is not None:
                _, read_number = read_id
                out.emit(ReadAnswered(self.node, read_number, index))
                out.reply(call, index)


def _conf_change(request: ChangeMembers, removed: Collection[int]) -> ConfChange | ConfChangeV2:
    """Return a simple change as in SwarmKit or, for several members, a joint change that ends automatically.

    Adding a removed member again also needs a joint change, because SwarmKit's rules forbid it.
    """
    changes = [ConfChangeSingle(ConfChangeType.ADD_NODE, id) for id, _ in request.add]
    changes += [ConfChangeSingle(ConfChangeType.REMOVE_NODE, id) for id in request.remove]
    members = dict(request.add)
    if len(changes) == 1 and changes[0].node_id not in removed:
        return ConfChange(*changes[0], context=members.get(changes[0].node_id))
    return ConfChangeV2(tuple(changes), context=members)
