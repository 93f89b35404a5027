"""Implements cluster membership changes (Raft section 6; chapter 4 of Ongaro's thesis).

As in etcd, a change takes effect when its entry is *applied*; in the paper, it takes effect when appended. The leader
allows only one pending change at a time. C_old and C_new are the voters before and after a change, and a *joint*
configuration needs a majority of both. SwarmKit changes only one server at a time, and never uses joint configurations.

Follows etcd's confchange/confchange.go, confchange/restore.go, and `stepLeader` for MsgProp in raft.go. The leader's
reaction to a new configuration is in `RawNode.apply_conf_change`.
"""

from collections.abc import Callable, Iterable
from enum import Enum
from typing import NamedTuple

from .messages import ConfState, Entry, EntryType, RaftError
from .progress import Progress
from .state import Server


class ConfChangeType(Enum):
    """The kind of a single membership change (etcd: `raftpb.ConfChangeType`)."""

    ADD_NODE = "add"
    REMOVE_NODE = "remove"
    UPDATE_NODE = "update"
    ADD_LEARNER_NODE = "learner"


class ConfChangeTransition(Enum):
    """The choice of whether a change uses a joint configuration, and how that ends (etcd: `ConfChangeTransition`)."""

    AUTO = "auto"
    JOINT_IMPLICIT = "implicit"
    JOINT_EXPLICIT = "explicit"


class ConfChangeSingle(NamedTuple):
    type: ConfChangeType
    node_id: int


class ConfChangeV2(NamedTuple):
    """Any number of simultaneous changes. An empty list of changes ends the joint configuration."""

    changes: tuple[ConfChangeSingle, ...] = ()
    transition: ConfChangeTransition = ConfChangeTransition.AUTO
    context: object = None

    def leaves_joint(self) -> bool:
        return self.transition is ConfChangeTransition.AUTO and not self.changes

    def enters_joint(self) -> bool:
        return self.transition is not ConfChangeTransition.AUTO or len(self.changes) > 1


class ConfChange(NamedTuple):
    """A single change, in the form that SwarmKit proposes. The Raft core ignores `id` and `context`."""

    type: ConfChangeType
    node_id: int
    id: int = 0
    context: object = None


LEAVE_JOINT = ConfChangeV2()


def as_v2(change: ConfChange | ConfChangeV2 | None) -> ConfChangeV2:
    """Convert an entry's data to a `ConfChangeV2`. An entry without data ends the joint configuration."""
    if change is None:
        return LEAVE_JOINT
    if isinstance(change, ConfChangeV2):
        return change
    return ConfChangeV2((ConfChangeSingle(change.type, change.node_id),), context=change.context)


class ConfChangeError(RaftError):
    """The error for an impossible configuration change. `reason` is a machine-readable code."""

    def __init__(self, reason: str, text: str) -> None:
        self.reason = reason
        super().__init__(text)


ProgressById = dict[int, Progress]
NewProgress = Callable[[int, bool], Progress]  # creates a new member's record from (next_index, is_learner)


class Changer:
    """A working copy of a configuration. Each operation returns the next configuration and its progress records."""

    __slots__ = (
        "auto_leave",
        "incoming",
        "learners",
        "learners_next",
        "new_progress",
        "next_index",
        "outgoing",
        "records",
    )

    def __init__(self, conf: ConfState, records: ProgressById, new_progress: NewProgress, last_index: int) -> None:
        self.incoming = set(conf.voters)
        self.outgoing = set(conf.voters_outgoing)
        self.learners = set(conf.learners)
        self.learners_next = set(conf.learners_next)
        self.auto_leave = conf.auto_leave
        self.records = {id: record.copy() for id, record in records.items()}
        self.new_progress = new_progress
        self.next_index = max(last_index, 1)

    def result(self) -> tuple[ConfState, ProgressById]:
        """Return the sorted configuration and its records, after checking them like etcd's `checkInvariants`."""
        voters = self.incoming | self.outgoing
        assert not self.learners & voters, f"learners that vote: {sorted(self.learners & voters)}"
        assert self.learners_next <= self.outgoing, "a learner-to-be must be an outgoing voter"
        assert self.outgoing or not self.learners_next, "learners_next without a joint configuration"
        assert self.outgoing or not self.auto_leave, "auto_leave without a joint configuration"
        records = {id: self.records[id] for id in sorted(voters | self.learners)}
        incoming, outgoing, learners, learners_next = (
            tuple(sorted(ids)) for ids in (self.incoming, self.outgoing, self.learners, self.learners_next)
        )
        return ConfState(incoming, outgoing, learners, learners_next, self.auto_leave), records

    def simple(self, changes: Iterable[ConfChangeSingle]) -> tuple[ConfState, ProgressById]:
        """Add or remove at most one voter, so that the old and new majorities overlap (thesis 4.1)."""
        self.step(changes)
        return self.result()

    def step(self, changes: Iterable[ConfChangeSingle]) -> None:
        """Apply a simple change without computing the result, so that more changes can follow."""
        if self.outgoing:
            raise ConfChangeError("simple-in-joint", "can't apply simple config change in joint config")
        before = set(self.incoming)
        self._apply(changes)
        if not self.changes_one_voter(before, self.incoming):
            raise ConfChangeError("too-many-voters-changed", "more than one voter changed")

    def changes_one_voter(self, before: set[int], after: set[int]) -> bool:
        """Return whether at most one voter differs, which makes majorities overlap without a joint configuration."""
        return len(before ^ after) <= 1

    def enter_joint(self, auto_leave: bool, changes: Iterable[ConfChangeSingle]) -> tuple[ConfState, ProgressById]:
        """Go from C_old to the joint configuration C_old,new (Raft section 6)."""
        if self.outgoing:
            raise ConfChangeError("already-joint", "config is already joint")
        if not self.incoming:
            raise ConfChangeError("zero-voters-joint", "can't make a zero-voter config joint")
        self.outgoing = set(self.incoming)
        self._apply(changes)
        self.auto_leave = auto_leave
        return self.result()

    def leave_joint(self) -> tuple[ConfState, ProgressById]:
        """Go from the joint configuration C_old,new to C_new (Raft section 6)."""
        if not self.outgoing:
            raise ConfChangeError("not-joint", "can't leave a non-joint config")
        for id in sorted(self.learners_next):
            self.learners.add(id)
            self.records[id].is_learner = True
        for id in sorted(self.outgoing - self.incoming - self.learners):
            del self.records[id]
        self.learners_next = set()
        self.outgoing = set()
        self.auto_leave = False
        return self.result()

    def _apply(self, changes: Iterable[ConfChangeSingle]) -> None:
        """Apply the changes to C_new, in order (etcd: `Changer.apply`)."""
        for kind, id in changes:
            if id == 0:
                continue  # in etcd, the application cancels a change by zeroing its id
            if kind is ConfChangeType.ADD_NODE:
                self._make_voter(id)
            elif kind is ConfChangeType.ADD_LEARNER_NODE:
                self._make_learner(id)
            elif kind is ConfChangeType.REMOVE_NODE:
                self._remove(id)
        if not self.incoming:
            raise ConfChangeError("no-voters-left", "removed all voters")

    def _make_voter(self, id: int) -> None:
        """Add a new voter, or promote a learner (etcd: `makeVoter`)."""
        record = self.records.get(id)
        if record is None:
            self.records[id] = self.new_progress(self.next_index, False)
        else:
            record.is_learner = False
            self.learners.discard(id)
            self.learners_next.discard(id)
        self.incoming.add(id)

    def _make_learner(self, id: int) -> None:
        """Add a new learner, or demote a voter (thesis 4.2.1; etcd: `makeLearner`)."""
        record = self.records.get(id)
        if record is None:
            self.records[id] = self.new_progress(self.next_index, True)
            self.learners.add(id)
            return
        if record.is_learner:
            return
        self._remove(id)
        self.records[id] = record
        # A server cannot be both learner and voter, so an outgoing voter waits until the joint configuration ends.
        if id in self.outgoing:
            self.learners_next.add(id)
        else:
            record.is_learner = True
            self.learners.add(id)

    def _remove(self, id: int) -> None:
        """Remove a server from C_new, but keep its record for as long as it is in C_old (etcd: `remove`)."""
        if id not in self.records:
            return
        self.incoming.discard(id)
        self.learners.discard(id)
        self.learners_next.discard(id)
        if id not in self.outgoing:
            del self.records[id]


def restore_configuration(
    conf: ConfState, new_progress: NewProgress, last_index: int
) -> tuple[ConfState, ProgressById]:
    """Rebuild a stored configuration by replaying changes that lead to it (etcd confchange/restore.go)."""
    add, learn = ConfChangeType.ADD_NODE, ConfChangeType.ADD_LEARNER_NODE
    incoming = [ConfChangeSingle(add, id) for id in conf.voters]
    incoming += [ConfChangeSingle(learn, id) for id in (*conf.learners, *conf.learners_next)]
    initial = [ConfChangeSingle(add, id) for id in conf.voters_outgoing] if conf.voters_outgoing else incoming
    changer = Changer(ConfState(), {}, new_progress, last_index)
    for change in initial:
        changer.step((change,))
    if not conf.voters_outgoing:
        return changer.result()
    removals = [ConfChangeSingle(ConfChangeType.REMOVE_NODE, id) for id in conf.voters_outgoing]
    return changer.enter_joint(conf.auto_leave, removals + incoming)


class Membership(Server):
    """The rules for accepting membership changes on the leader, and for installing a configuration on any server."""

    __slots__ = ()

    def change_is_pending(self) -> bool:
        """Return whether an earlier change may not have been applied yet (thesis 4.1; etcd: `pendingConfIndex`)."""
        return self.pending_conf_index > self.log.last_applied

    def first_pending_conf_index(self) -> int:
        """Return the index that a new leader must apply before it accepts a change: the end of its inherited log.

        Any inherited entry may be a change, and is committed only together with an entry of the new term. This is
        etcd's form of Ongaro's 2015 correction: no change is allowed until an entry of the leader's term is committed.
        """
        return self.log.last_index

    def refusal_of(self, change: ConfChangeV2) -> str:
        """Return the reason why a change cannot be proposed now, or "" (etcd raft.go, `stepLeader`, `failedCheck`)."""
        joint = bool(self.conf.voters_outgoing)
        if self.change_is_pending():
            return f"possible unapplied conf change at index {self.pending_conf_index}"
        if joint and change.changes:
            return "must transition out of joint config first"
        if not joint and not change.changes:
            return "not in joint state; refusing empty conf change"
        return ""

    def admit(self, entry: Entry, index: int) -> Entry:
        """Return the entry to append at `index` for a proposal. A refused membership change becomes an empty entry."""
        if entry.type is EntryType.NORMAL:
            return entry
        if self.refusal_of(as_v2(entry.data)) and not self.config.disable_conf_change_validation:
            return Entry()
        self.pending_conf_index = index
        return entry

    def next_configuration(self, change: ConfChangeV2) -> tuple[ConfState, ProgressById]:
        """Return the configuration and records that result from a change (etcd raft.go, `applyConfChange`)."""
        changer = Changer(self.conf, self.progress, self.new_progress, self.log.last_index)
        if change.leaves_joint():
            return changer.leave_joint()
        if change.enters_joint():
            auto_leave = change.transition is not ConfChangeTransition.JOINT_EXPLICIT
            return changer.enter_joint(auto_leave, change.changes)
        return changer.simple(change.changes)

    def configuration_at(self, index: int) -> ConfState:
        """Return the configuration as of `index`, the last applied entry. In etcd, that is the one in force."""
        return self.conf

    def install_configuration(self, conf: ConfState, records: ProgressById) -> None:
        """Install a configuration. This is the part of etcd's `switchToConfig` that applies to every role."""
        self.conf = conf
        self.progress = records
        self.peers = [(id, record) for id, record in records.items() if id != self.id]
        own_progress = records.get(self.id)
        self.is_learner = own_progress is not None and own_progress.is_learner

    def restore_members(self, conf: ConfState) -> None:
        """Install the configuration of a snapshot."""
        restored, records = restore_configuration(conf, self.new_progress, self.log.last_index)
        self.install_configuration(restored, records)
