"""When a leader proposes to leave a joint configuration by itself (etcd raft.go, `appliedTo`)."""

from swarmsim.swarm.raft import (
    ConfChange,
    ConfChangeSingle,
    ConfChangeTransition,
    ConfChangeType,
    ConfChangeV2,
    ConfState,
    EntryType,
)
from tests.swarm.raft.network import ack, leader, pump


def test_leader_proposes_nothing_more_while_its_proposal_to_leave_is_pending() -> None:
    raft = leader(conf=ConfState((1, 2), voters_outgoing=(1, 2, 3), auto_leave=True))
    raft.propose(b"x")

    for index in (1, 2):
        ack(raft, 2, index)
        pump(raft)

    assert raft.last_applied == 2
    assert [entry.type for entry in raft.log.entries_from(3)] == [EntryType.CONF_CHANGE_V2]


def test_removed_leader_does_not_propose_to_leave() -> None:
    """In etcd the proposal is dropped, and the driver sees no error."""
    raft = leader(peers_match=True, disable_conf_change_validation=True)
    raft.propose_conf_change(ConfChange(ConfChangeType.REMOVE_NODE, 1))
    add = ConfChangeSingle(ConfChangeType.ADD_NODE, 4)
    raft.propose_conf_change(ConfChangeV2((add,), ConfChangeTransition.JOINT_IMPLICIT))

    ack(raft, 2)
    pump(raft)

    assert raft.conf == ConfState((2, 3, 4), voters_outgoing=(2, 3), auto_leave=True)
    assert raft.log.last_index == 3
