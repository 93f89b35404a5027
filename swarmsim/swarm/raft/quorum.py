"""Computes majorities, including those of a joint configuration (Raft section 6).

Follows etcd's quorum/majority.go and quorum/joint.go. A joint configuration has two *halves*, the incoming and the
outgoing voters. An empty half agrees to everything, so a normal configuration is a joint one without outgoing voters.
"""

from collections.abc import Mapping, Sequence
from enum import Enum

UNBOUNDED = (1 << 64) - 1
"""The commit index of an empty half, which therefore never limits the other half (etcd: math.MaxUint64)."""


class VoteResult(Enum):
    PENDING = "pending"
    LOST = "lost"
    WON = "won"


def majority_committed(voters: Sequence[int], acked: Mapping[int, int]) -> int:
    """Return the highest index that a majority has acknowledged. A voter that has not responded counts as 0."""
    if not voters:
        return UNBOUNDED
    indexes = sorted([acked.get(voter, 0) for voter in voters])
    return indexes[(len(indexes) - 1) // 2]


def joint_committed(voters: Sequence[int], outgoing: Sequence[int], acked: Mapping[int, int]) -> int:
    """Return the highest index that a majority of each half has acknowledged."""
    return min(majority_committed(voters, acked), majority_committed(outgoing, acked))


def majority_vote(voters: Sequence[int], votes: Mapping[int, bool]) -> VoteResult:
    """Return WON if a majority voted yes, LOST if the missing votes cannot make a majority, and otherwise PENDING."""
    if not voters:
        return VoteResult.WON
    yes = missing = 0
    for voter in voters:
        vote = votes.get(voter)
        if vote is None:
            missing += 1
        elif vote:
            yes += 1
    needed = len(voters) // 2 + 1
    if yes >= needed:
        return VoteResult.WON
    return VoteResult.PENDING if yes + missing >= needed else VoteResult.LOST


def joint_vote(voters: Sequence[int], outgoing: Sequence[int], votes: Mapping[int, bool]) -> VoteResult:
    """Return LOST if either half is lost, WON if both are won, and otherwise PENDING."""
    halves = (majority_vote(voters, votes), majority_vote(outgoing, votes))
    if VoteResult.LOST in halves:
        return VoteResult.LOST
    return VoteResult.PENDING if VoteResult.PENDING in halves else VoteResult.WON
