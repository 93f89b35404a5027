"""Defines the options of a Raft server, and the values that SwarmKit uses.

Follows `Config` in etcd's raft.go, without asynchronous storage writes, which SwarmKit does not use.
"""

from collections.abc import Callable
from enum import Enum
from typing import Protocol

from swarmsim.api.records import dataclass
from .messages import NO_LIMIT, Snapshot


class RandomStream(Protocol):
    """A source of randomness, such as `random.Random`. It is used only for election timeouts (Raft section 5.2)."""

    def randrange(self, n: int, /) -> int:
        """Return a uniformly distributed integer in range(n)."""


class ReadOnly(Enum):
    """The way in which a leader confirms its leadership before a read (thesis 6.4; etcd: `ReadOnlyOption`)."""

    SAFE = "safe"
    LEASE_BASED = "lease-based"


@dataclass(frozen=True, slots=True)
class Config:
    """The options of one server, named as in etcd's `Config`. Sizes are in bytes."""

    id: int
    rng: RandomStream
    election_tick: int = 10
    election_tick_most: int = 0  # the longest election timeout; 0 means 2 * election_tick - 1, as in etcd
    heartbeat_tick: int = 1
    max_size_per_msg: int = NO_LIMIT  # limits the entries in one AppendEntries; 0 means one entry per message
    max_committed_size_per_ready: int = 0  # limits the entries being applied; 0 means max_size_per_msg
    max_uncommitted_size: int = 0  # limits the payload of the leader's uncommitted entries; 0 means no limit
    max_inflight_msgs: int = 256  # limits the unacknowledged AppendEntries to one peer
    max_inflight_bytes: int = 0  # limits the payload of those messages; 0 means no limit
    check_quorum: bool = False
    pre_vote: bool = False
    read_only: ReadOnly = ReadOnly.SAFE
    disable_proposal_forwarding: bool = False
    disable_conf_change_validation: bool = False
    step_down_on_removal: bool = False
    #: Returns the snapshot to send, or None if none is available now. The default is the log's latest snapshot.
    snapshot_source: Callable[[], Snapshot | None] | None = None
    #: If true, send no entries until the leader knows where the peer's log matches (thesis 3.5; not in etcd).
    empty_probes: bool = False

    def __post_init__(self) -> None:
        """Validate the options (etcd raft.go, `Config.validate`)."""
        if self.id <= 0:
            raise ValueError(f"a server's id must be positive, got {self.id}")
        if self.heartbeat_tick < 1:
            raise ValueError(f"heartbeat_tick must be at least 1, got {self.heartbeat_tick}")
        if self.election_tick <= self.heartbeat_tick:
            raise ValueError(f"election_tick must exceed heartbeat_tick, got {self.election_tick}")
        if self.election_tick_most and self.election_tick_most < self.election_tick:
            raise ValueError(f"election_tick_most must be 0 or at least election_tick, got {self.election_tick_most}")
        if self.max_inflight_msgs < 1:
            raise ValueError(f"max_inflight_msgs must be at least 1, got {self.max_inflight_msgs}")
        if self.max_inflight_bytes and self.max_inflight_bytes < self.max_size_per_msg:
            raise ValueError("max_inflight_bytes must be 0 or at least max_size_per_msg")
        if self.read_only is ReadOnly.LEASE_BASED and not self.check_quorum:
            raise ValueError("lease-based reads need check_quorum")


def swarmkit(
    id: int,
    rng: RandomStream,
    *,
    election_tick: int = 10,
    heartbeat_tick: int = 1,
    snapshot_source: Callable[[], Snapshot | None] | None = None,
) -> Config:
    """Return the configuration of a SwarmKit manager, whose tick is one second.

    Follows `DefaultNodeConfig` and `NewNode` in SwarmKit's manager/state/raft/raft.go, which set only these options.
    Proposal forwarding stays enabled, because it is SwarmKit's `ProcessRaftMessage` that drops forwarded proposals.
    """
    return Config(
        id=id,
        rng=rng,
        election_tick=election_tick,
        heartbeat_tick=heartbeat_tick,
        max_size_per_msg=65535,
        max_inflight_msgs=256,
        check_quorum=True,
        pre_vote=False,
        snapshot_source=snapshot_source,
    )
