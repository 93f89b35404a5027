"""Tracks the members of the Raft group, and serves requests to join, to leave and to transfer leadership.

Follows SwarmKit's manager/state/raft/raft.go (`Join`, `Leave`, `removeMember`, `TransferLeadership`) and
membership/cluster.go. Only the leader changes the membership, one change at a time. Each `RaftNode` owns one
`RaftMembership`, and passes it the requests of the gRPC service with that name.
"""

from collections import deque
from collections.abc import Callable, Generator, Iterable
from typing import Any, NamedTuple, Protocol

from swarmsim.api.messages import JoinRequest, JoinResponse, KeepAlive, LeaveRequest, TransferLeadership
from swarmsim.errors import ApiError, LeadershipLost, dial_error
from swarmsim.machine import MILLISECOND, SECOND, Address, Call, Micros, Outbox
from ..raft.membership import ConfChange, ConfChangeType, ConfChangeV2
from ..raft.messages import NONE
from ..raft.raft import RawNode
from .scheduler.node_set import GO_MAP_GROUP

DIAL_BACK_TIMEOUT: Micros = 5 * SECOND
TRANSFER_TIMEOUT: Micros = 25 * SECOND
TRANSFER_POLL_INTERVAL: Micros = 100 * MILLISECOND
CHANGE_POLL_INTERVAL: Micros = 10 * MILLISECOND

VALID_CHANGE_TYPES = (ConfChangeType.ADD_NODE, ConfChangeType.REMOVE_NODE, ConfChangeType.UPDATE_NODE)

CANNOT_REMOVE = "raft: member cannot be removed, because removing it may result in loss of quorum"
UNREACHABLE = "could not connect to prospective new cluster member using its advertised address"
DIAL_TIMED_OUT = "context deadline exceeded while waiting for connections to become ready"  # grpc-go `pick`


class Member(NamedTuple):
    """A manager in the Raft group. It is stored as the context of the log entry that added the manager."""

    node_id: str
    host: str


class MembershipSnapshot(NamedTuple):
    """The membership data in a snapshot, in addition to the Raft core's own configuration."""

    members: tuple[tuple[int, Member], ...]
    removed: tuple[tuple[int, str], ...]


class PendingChange(NamedTuple):
    raft_id: int  # the member that is being added, updated or removed
    call: Call
    make_response: Callable[[], Any]


class RaftMember(Protocol):
    """The part of `raft_node.RaftNode` that this module uses."""

    id: int
    raw: RawNode

    @property
    def is_leader(self) -> bool: ...

    def is_active(self, id: int) -> bool: ...

    def propose_change(self, change: ConfChange, out: Outbox) -> None: ...

    def transfer(self, to: int, out: Outbox) -> None: ...


class RaftMembership:
    """The members by Raft ID, and the removed IDs, which may never be used again."""

    def __init__(self, raft: RaftMember, members: Iterable[tuple[int, Member]]) -> None:
        self.raft = raft
        self.members: dict[int, Member] = dict(members)
        self.removed: dict[int, str] = {}  # Raft ID -> the host that the member was on
        self._requests: deque[tuple[Call, Any]] = deque()
        self._serving = False
        self._pending_change: PendingChange | None = None

    # -- queries --
    def host(self, id: int) -> str:
        member = self.members.get(id)
        return member.host if member is not None else ""

    def hosts(self) -> tuple[str, ...]:
        """Return the hosts of the current members."""
        return tuple([member.host for member in self.current_members()])

    def current_members(self) -> tuple[Member, ...]:
        """Return the members that are in the Raft core's current configuration."""
        return tuple([self.members[id] for id in self.raft.raw.progress if id in self.members])

    def node_ids(self) -> tuple[str, ...]:
        return tuple(member.node_id for member in self.current_members())

    def find(self, host: str) -> int:
        """Return the Raft ID of the newest member on a host. A host that lost its disk and rejoined has two IDs."""
        return next((id for id in reversed(self.members) if self.members[id].host == host), NONE)

    def _raft_id_of(self, node_id: str) -> int:
        return next((id for id, member in self.members.items() if member.node_id == node_id), NONE)

    def can_remove(self, node_id: str) -> bool:
        """Return whether the remaining reachable members would form a quorum (raft.go `CanRemoveMember`).

        This takes a node ID, because a host that left and rejoined has two members until the old one is removed.
        """
        ids = [id for id in self.raft.raw.progress if id in self.members]
        remaining = [id for id in ids if self.members[id].node_id != node_id]
        reachable = [id for id in remaining if id == self.raft.id or self.raft.is_active(id)]
        new_quorum = (len(ids) - 1) // 2 + 1
        return len(reachable) >= new_quorum

    def statuses(self) -> tuple[tuple[str, bool], ...]:
        """Return each member's node ID, and whether this manager can reach it (raft.go `GetMemberlist`)."""
        ids = [id for id in self.raft.raw.progress if id in self.members]
        return tuple((self.members[id].node_id, id == self.raft.id or self.raft.is_active(id)) for id in ids)

    # -- snapshots and applied entries --
    def save(self) -> MembershipSnapshot:
        return MembershipSnapshot(tuple(self.members.items()), tuple(self.removed.items()))

    def restore(self, group: MembershipSnapshot) -> None:
        self.members = dict(group.members)
        self.removed = dict(group.removed)

    def apply(self, change: ConfChange | ConfChangeV2 | None) -> list[int]:
        """Apply a committed change, and return the IDs that it removes. None ends a joint configuration."""
        if not isinstance(change, ConfChange):
            return self._apply_joint(change)
        removed_ids = [change.node_id] if change.type is ConfChangeType.REMOVE_NODE else []
        if self.refusal(change):
            return removed_ids
        if removed_ids:
            self.removed[change.node_id] = self.host(change.node_id)
            self.members.pop(change.node_id, None)
        else:
            assert isinstance(change.context, Member), f"not a member: {change.context!r}"
            self.members[change.node_id] = change.context
        return removed_ids

    def _apply_joint(self, change: ConfChangeV2 | None) -> list[int]:
        """Apply a joint-consensus change, which SwarmKit never proposes.

        A removed member stays until the joint configuration ends. Servers in a Raft-only cluster keep their IDs, so a
        removed server may be added again.
        """
        if change is not None and isinstance(change.context, dict):
            self.members |= change.context
            self.removed = {id: host for id, host in self.removed.items() if id not in change.context}
        removed_ids = [id for id in self.members if id not in self.raft.raw.progress]
        for id in removed_ids:
            self.removed[id] = self.members.pop(id).host
        return removed_ids

    def refusal(self, change: ConfChange) -> str:
        """Return why the change is invalid, or "" (membership/cluster.go `ValidateConfigurationChange`)."""
        if change.node_id in self.removed:
            return "membership: node was removed during cluster lifetime"
        is_member = change.node_id in self.members
        if change.type is ConfChangeType.ADD_NODE and is_member:
            return "membership: can't add node to cluster, node id is a duplicate"
        if change.type in (ConfChangeType.REMOVE_NODE, ConfChangeType.UPDATE_NODE) and not is_member:
            return "membership: member not found in cluster list"
        if change.type not in VALID_CHANGE_TYPES:
            return "membership: ConfChange type should be either AddNode, RemoveNode or UpdateNode"
        if change.type is not ConfChangeType.REMOVE_NODE and not isinstance(change.context, Member):
            return "membership: cannot unmarshal configuration change"
        return ""

    def on_change_applied(self, change: ConfChange | ConfChangeV2 | None, out: Outbox) -> None:
        """Reply to the call that is waiting for this change, if there is one."""
        pending = self._pending_change
        if pending is not None and isinstance(change, ConfChange) and change.node_id == pending.raft_id:
            self._pending_change = None
            out.reply(pending.call, pending.make_response())

    def on_leadership_lost(self, out: Outbox) -> None:
        """Fail the call that is waiting for a change, although the change may still commit."""
        if self._pending_change is not None:
            out.fail(self._pending_change.call, LeadershipLost())
            self._pending_change = None

    # -- requests --
    def serve(self, call: Call, request: Any, out: Outbox) -> None:
        """Queue a membership request. Requests are served one at a time (raft.go `membershipLock`)."""
        self._requests.append((call, request))
        if not self._serving:
            out.start(self._serve(out))

    def _serve(self, out: Outbox) -> Generator[Any, Any]:
        self._serving = True
        while self._requests:
            call, request = self._requests.popleft()
            try:
                yield from self._handle_request(call, request, out)
            except ApiError as error:
                out.fail(call, error)
        self._serving = False

    def _handle_request(self, call: Call, request: Any, out: Outbox) -> Generator[Any, Any]:
        if type(request) is TransferLeadership:
            yield from self._transfer(call, out)
            out.reply(call, None)
            return
        if not self.raft.is_leader:
            raise LeadershipLost
        if type(request) is JoinRequest:
            yield from self._join(call, request, out)
        else:
            assert type(request) is LeaveRequest, f"RaftMembership has no {request!r}"
            yield from self._leave(call, request, out)

    def _join(self, call: Call, request: JoinRequest, out: Outbox) -> Generator[Any, Any]:
        """Dial the node back, then add it. A known node gets its old ID, and its address is updated if necessary."""
        try:
            yield out.call(Address(request.addr, "api"), KeepAlive(), DIAL_BACK_TIMEOUT)
        except ApiError as error:
            timed_out = error.code == "DeadlineExceeded"
            reason = ApiError(error.code, DIAL_TIMED_OUT) if timed_out else dial_error(error, request.addr)
            raise ApiError(error.code, f"{UNREACHABLE}: {reason}") from None
        member = Member(request.node_id, request.addr)
        id = self._raft_id_of(request.node_id)
        if id != NONE and self.members[id] == member:
            out.reply(call, JoinResponse(id, tuple(self.members.items())))
            return
        kind = ConfChangeType.ADD_NODE if id == NONE else ConfChangeType.UPDATE_NODE
        id = self._new_raft_id(out) if id == NONE else id
        change = ConfChange(kind, id, context=member)
        yield from self._propose_and_wait(call, change, lambda: JoinResponse(id, tuple(self.members.items())), out)

    def _new_raft_id(self, out: Outbox) -> int:
        """Return a random Raft ID that has never been used."""
        while True:
            id = out.rng.getrandbits(63)
            if id != NONE and id not in self.members and id not in self.removed:
                return id

    def _leave(self, call: Call, request: LeaveRequest, out: Outbox) -> Generator[Any, Any]:
        id = self._raft_id_of(request.node_id)
        if id == NONE:
            raise ApiError("Unknown", "raft: member unknown")
        if not self.can_remove(request.node_id):
            raise ApiError("Unknown", CANNOT_REMOVE)
        yield from self._propose_and_wait(call, ConfChange(ConfChangeType.REMOVE_NODE, id), lambda: None, out)

    def _propose_and_wait(
        self, call: Call, change: ConfChange, make_response: Callable[[], Any], out: Outbox
    ) -> Generator[Any, Any]:
        """Propose a change, and block later requests until it is applied or the call fails."""
        self._pending_change = PendingChange(change.node_id, call, make_response)
        self.raft.propose_change(change, out)
        while self._pending_change is not None:
            if out.now > call.deadline:
                self._pending_change = None
                raise ApiError("DeadlineExceeded", "context deadline exceeded")
            yield out.sleep(CHANGE_POLL_INTERVAL)

    def _transfer(self, call: Call, out: Outbox) -> Generator[Any, Any]:
        """Transfer leadership, and wait until another member is the leader (raft.go `TransferLeadership`)."""
        raft = self.raft
        if not raft.is_leader:
            raise LeadershipLost
        peer = self.pick_active(out)
        if peer == NONE:
            raise ApiError("Unknown", "raft: no elected cluster leader")
        raft.transfer(peer, out)
        deadline = min(out.now + TRANSFER_TIMEOUT, call.deadline)
        while raft.raw.leader_id in (NONE, raft.id):
            if out.now >= deadline:
                raise ApiError("DeadlineExceeded", "context deadline exceeded")
            yield out.sleep(TRANSFER_POLL_INTERVAL)

    def pick_active(self, out: Outbox) -> int:
        """Return an active peer, or NONE.

        Despite its name, transport.go `longestActive` returns the first active peer in a Go map. The iteration starts
        at a random one of eight places, and from an empty place it wraps around to the peer that was added first.
        """
        raft = self.raft
        peers = [id for id in raft.raw.progress if id != raft.id and raft.is_active(id)]
        if not peers:
            return NONE
        any_peer = int(out.rng.choice(peers))
        oldest = next((id for id in self.members if id in peers), any_peer)
        wraps_around = out.stream(f"transfer/{out.address}/{out.now}").randrange(GO_MAP_GROUP) >= len(peers)
        return oldest if wraps_around else any_peer
