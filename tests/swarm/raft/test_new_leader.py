"""The state in which a leader starts its term (etcd raft.go, `becomeLeader`)."""

from swarmsim.swarm.raft import ProgressState, Role
from tests.swarm.raft.network import grant, pump, server, ticks


def test_new_leader_has_a_whole_election_timeout_to_hear_from_a_quorum() -> None:
    raft = server(check_quorum=True, election_tick=10)
    raft.campaign()
    pump(raft)
    ticks(raft, 9)
    grant(raft, 2)

    ticks(raft, 9)
    assert raft.soft_state().role is Role.LEADER
    raft.tick()
    assert raft.role is Role.FOLLOWER


def test_new_leader_probes_its_peers_but_not_itself() -> None:
    raft = server()
    raft.campaign()
    pump(raft)

    grant(raft, 2)

    states = {id: record.state for id, record in raft.status().progress.items()}
    assert states == {1: ProgressState.REPLICATE, 2: ProgressState.PROBE, 3: ProgressState.PROBE}
