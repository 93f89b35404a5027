"""Work is pending exactly until a Ready hands it to the driver (etcd rawnode.go, `HasReady`)."""

from swarmsim.swarm.raft import ConfState, HardState, Snapshot
from swarmsim.swarm.raft.messages import InstallSnapshot
from tests.swarm.raft.network import entries, server


def test_one_unwritten_entry_is_pending_even_without_a_message() -> None:
    raft = server(log=[1])

    raft.log.append(entries(1, first=2))

    assert raft.has_ready()
    assert raft.ready().entries == entries(1, first=2)
    assert not raft.has_ready()


def test_snapshot_that_is_being_written_is_not_pending() -> None:
    raft = server(log=[1])
    snapshot = Snapshot(5, 1, ConfState((1, 2, 3)))
    raft.step(InstallSnapshot(2, 1, 1, snapshot))

    assert raft.ready().snapshot == snapshot

    assert not raft.has_ready()


def test_entry_that_is_being_applied_is_not_pending() -> None:
    raft = server(log=[1], hard=HardState(1, commit_index=1))
    assert raft.log.has_next_committed()

    raft.ready()

    assert not raft.log.has_next_committed()
