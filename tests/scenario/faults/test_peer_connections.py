"""A connection between managers stays down until TCP retransmits or gRPC dials again, also after the fault."""

from typing import Any

import pytest

import swarmsim
from swarmsim.analysis.report.tables import manager_status
from swarmsim.trace.events import BecameFollower, BecameLeader, ConnectionDelayed, NodeChanged, SessionFailed

SECOND = 1_000_000
FAULT_START = 5


def run(*timeline: dict[str, Any], duration: int | None, seed: int = 1, **cluster: Any) -> Any:
    keys = {"duration": f"{duration}s"} if duration else {}
    settings = {"managers": 3, "workers": 0, **cluster}
    return swarmsim.run(swarmsim.Scenario(cluster=settings, timeline=list(timeline), **keys), seed=seed)


def fault(seconds: float, **keys: Any) -> dict[str, Any]:
    return {"at": f"{FAULT_START}s", "for": f"{seconds}s", **keys}


def next_retry(seconds: int, seed: int = 1, **keys: Any) -> float:
    """Return the time of the leader's next connection attempt to m2 after the fault, in seconds from its start."""
    result = run(fault(seconds, **keys), duration=FAULT_START + seconds + 8, seed=seed)
    delays = [r.at + r.event.wait for r in result.trace.of(ConnectionDelayed) if r.event[:2] == ("m1", "m2")]
    return delays[-1] / SECOND - FAULT_START if delays else seconds


@pytest.mark.parametrize("verb", ["crash", "partition"])
@pytest.mark.parametrize(("seconds", "earliest", "latest"), [(15, 26, 28), (31, 52, 56)])
def test_the_retransmission_timeout_doubles_while_the_peer_is_silent(
    verb: str, seconds: int, earliest: int, latest: int
) -> None:
    assert earliest <= next_retry(seconds, **{verb: "m2"}) <= latest


def test_the_timeout_stops_doubling_when_arp_fails() -> None:
    """ARP fails before or after the retransmission at 53 s. Otherwise the next ones would be at 105 and 210 s."""
    after_a_minute = [next_retry(60, seed, crash="m2") for seed in range(1, 7)]

    assert {78 <= at <= 85 for at in after_a_minute} == {True, False}
    assert all(78 <= at <= 85 or 104 <= at <= 111 for at in after_a_minute)
    assert 130 <= next_retry(120, crash="m2") <= 166


@pytest.mark.parametrize("keys", [{"stop_engine": "m2"}, {"crash": "m2", "how": "process"}], ids=["stopped", "killed"])
def test_a_follower_whose_kernel_stayed_up_is_dialled_before_its_election_timeout(keys: dict[str, Any]) -> None:
    for seed in range(1, 4):
        result = run(fault(30, **keys), duration=70, seed=seed)
        followed = [r for r in result.trace.of(BecameFollower) if r.event.node == "m2" and r.at > FAULT_START * SECOND]

        assert [r.event.leader for r in followed] == ["m1"]
        assert not list(result.trace.of(BecameLeader))


@pytest.mark.slow
def test_a_follower_that_returns_from_a_power_loss_deposes_the_leader() -> None:
    """The run continues until the connection works, although the swarm converged earlier."""
    elected = [list(run(fault(28, crash="m2"), duration=None, seed=seed).trace.of(BecameLeader)) for seed in (1, 2, 3)]

    assert all(elections and elections[0].at > (FAULT_START + 52) * SECOND for elections in elected)


def test_a_run_without_duration_waits_for_the_connection() -> None:
    result = run(fault(31, crash="m2"), duration=None, swarm={"dispatcher_heartbeat": "1s"})

    assert result.ended_at > (FAULT_START + 52) * SECOND


@pytest.mark.parametrize("keys", [{"direction": "in"}, {"direction": "in", "port": 2377}], ids=["all", "port"])
def test_a_peer_that_receives_nothing_resets_the_connection_if_its_own_packets_pass(keys: dict[str, Any]) -> None:
    """The leader then dials: a SYN at least every 8 s, and a pause of at most 9.6 s between dials."""
    assert next_retry(35, partition="m2", **keys) < 45


@pytest.mark.parametrize(("after", "reachable"), [(12, False), (15, True)])
def test_a_manager_is_unreachable_until_the_leaders_connection_works(after: int, reachable: bool) -> None:
    result = run(fault(8, partition="m2"), duration=FAULT_START + after, swarm={"election_tick": 20})

    assert dict(result.cluster.nodes["m1"].raft.group.statuses())["m2"] is reachable
    assert (manager_status(result.history, "m2") == "Reachable") is reachable


def test_a_manager_that_joins_again_gets_a_new_connection() -> None:
    result = run(
        fault(28, crash="m3"),
        {"at": "40s", "leave": "m3", "force": True},
        {"at": "42s", "join": "m3", "as": "manager"},
        duration=48,
    )

    assert result.cluster.nodes["m3"].raft.raw.leader_id == result.cluster.nodes["m1"].raft.id


@pytest.mark.parametrize("cluster", [{"only": "raft"}, {"raft": {"rules": "paper"}}], ids=["raft only", "paper"])
def test_without_swarmkits_transport_a_returning_follower_reconnects_immediately(cluster: dict[str, Any]) -> None:
    result = run(fault(30, crash="m2"), duration=60, **cluster)

    assert not list(result.trace.of(ConnectionDelayed, BecameLeader))


def test_a_manager_without_a_log_is_ready_and_reachable() -> None:
    """The first session goes to another manager, and the transport accepts messages that Raft cannot answer."""
    timeline = {"at": "1s", "promote": "w1"}, {"at": "1930ms", "crash": "w1", "for": "10s"}
    result = run(*timeline, duration=50, managers=2, workers=1)

    assert not result.cluster.nodes["w1"].raft.group.members
    assert dict(result.cluster.nodes["m1"].raft.group.statuses())["w1"]
    assert manager_status(result.history, "w1") == "Reachable"
    assert result.history.nodes.by_name["w1"].state.now.name == "READY"


def test_a_manager_without_a_log_is_a_limitation_although_it_is_ready() -> None:
    timeline = [{"at": "1s", "promote": "w1"}, {"at": "1930ms", "crash": "w1", "for": "10s"}]
    scenario = swarmsim.Scenario(cluster={"managers": 2, "workers": 1}, timeline=timeline, checks="invariants")
    result = swarmsim.run(scenario)

    assert result.history.nodes.by_name["w1"].state.now.name == "READY"
    assert result.outcome.value == "limitation"


def test_a_worker_gets_a_session_within_a_second_of_the_end_of_a_partition() -> None:
    """The worker is still dialling, and sends a SYN every second."""
    result = run(fault(11, partition="w1"), duration=30, managers=1, workers=1)
    (failed,) = result.trace.of(SessionFailed)
    *_, resumed = result.trace.of(NodeChanged)

    assert failed.at < (FAULT_START + 11) * SECOND < resumed.at < (FAULT_START + 12.2) * SECOND
