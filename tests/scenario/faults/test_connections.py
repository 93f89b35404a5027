"""A connection needs packets in both directions, and a firewall looks at the direction in which it was opened."""

from typing import Any

import pytest

import swarmsim
from swarmsim.api.states import NodeState
from swarmsim.trace.events import (
    AssignmentsSent,
    BecameCandidate,
    BecameLeader,
    EndpointLearned,
    NodeRegistered,
    PeerSuspected,
    RoleTaken,
    SessionFailed,
    StepAnswered,
)

SECOND = 1_000_000
CREATE = {"at": "40s", "create": "web"}


def run(*timeline: dict[str, Any], managers: int = 1, duration: str = "70s", seed: int = 1, **cluster: Any) -> Any:
    scenario = swarmsim.Scenario(
        cluster={"managers": managers, "workers": 2, **cluster},
        services={"web": {"image": "web:1", "ports": ["80:80"], "deploy": {"mode": "global"}}},
        timeline=list(timeline),
        duration=duration,
    )
    return swarmsim.run(scenario, seed=seed)


def states(result: Any, node: str) -> list[NodeState]:
    return list(result.history.nodes.by_name[node].state.values)


def hosts_with_containers(result: Any) -> set[str]:
    return {container.node for container in result.cluster.containers()}


@pytest.mark.slow
@pytest.mark.parametrize(
    "fault",
    [
        {"partition": "w2", "direction": "in"},
        {"partition": "w2", "direction": "out"},
        {"partition": "w2", "direction": "out", "port": 2377},
        {"partition": "m1", "peers": "w2", "direction": "in", "port": 2377},
        {"loss": "w2", "direction": "in", "share": "100%"},
        {"loss": "w2", "direction": "out", "share": "100%"},
        {"delay": "w2", "direction": "in", "by": "6s"},
    ],
    ids=str,
)
def test_a_worker_that_cannot_open_a_connection_stays_down_and_gets_no_task(fault: dict[str, Any]) -> None:
    result = run({"at": "1s", **fault}, CREATE)

    assert states(result, "w2") == [NodeState.READY, NodeState.DOWN]
    assert not list(result.trace.of(NodeRegistered))
    assert {r.event.node for r in result.trace.of(AssignmentsSent)} == {"m1", "w1"}


def test_a_link_that_loses_every_packet_in_one_direction_carries_no_connection() -> None:
    result = run(CREATE, network={"links": [{"nodes": "w2", "direction": "in", "loss": "100%"}]})

    assert states(result, "w2") == [NodeState.READY, NodeState.DOWN]


def test_a_handshake_takes_two_round_trips_before_the_request_is_sent() -> None:
    restart = {"at": "5s", "crash": "w2", "how": "process", "for": "1s"}
    delay = {"at": "1s", "delay": "w2", "direction": "in", "by": "1s"}

    plain, delayed = (
        next(iter(run(*timeline).trace.of(NodeRegistered))).at for timeline in ([restart], [delay, restart])
    )

    assert delayed - plain == pytest.approx(2 * SECOND, abs=SECOND // 5)


def test_a_worker_is_ready_again_when_a_one_way_partition_ends() -> None:
    result = run({"at": "1s", "partition": "w2", "direction": "in", "for": "30s"}, CREATE)

    assert states(result, "w2") == [NodeState.READY, NodeState.DOWN, NodeState.READY]
    assert hosts_with_containers(result) == {"m1", "w1", "w2"}


@pytest.mark.parametrize("managers", [1, 3])
@pytest.mark.parametrize(
    "firewall",
    [{"partition": "workers", "direction": "in"}, {"partition": "managers", "peers": "workers", "direction": "out"}],
    ids=str,
)
def test_workers_need_no_open_port_2377(firewall: dict[str, Any], managers: int) -> None:
    """Replies and assignments come from that port, even when a follower forwards them."""
    result = run({"at": "1s", "port": 2377, **firewall}, CREATE, managers=managers)

    assert not list(result.trace.of(SessionFailed))
    assert {"w1", "w2"} <= hosts_with_containers(result)


def test_a_worker_behind_a_firewall_notices_immediately_that_its_manager_was_killed() -> None:
    firewall = {"at": "1s", "partition": "workers", "direction": "in", "port": 2377}

    result = run(firewall, {"at": "10s", "crash": "m1", "how": "process"}, duration="11s")

    assert {r.event.node for r in result.trace.of(SessionFailed)} == {"w1", "w2"}


@pytest.mark.parametrize(
    ("fault", "role", "certified", "joins"),
    [
        ({"port": 2377}, "worker", True, True),
        ({"port": 2377}, "manager", True, False),  # the leader connects back to a new manager
        ({}, "worker", False, False),
    ],
)
def test_joining_with_incoming_packets_blocked_depends_on_role_and_port(
    fault: dict[str, Any], role: str, certified: bool, joins: bool
) -> None:
    leave, blocked = {"at": "1s", "leave": "w2"}, {"at": "5s", "partition": "w2", "direction": "in", **fault}

    result = run(leave, blocked, {"at": "10s", "join": "w2", "as": role})

    (answer,) = (r.event for r in result.trace.of(StepAnswered) if r.event.verb == "join")
    assert bool(list(result.trace.of(RoleTaken))) is certified
    assert (not answer.error) is joins


@pytest.mark.parametrize("seed", [1, 2, 3])
def test_followers_campaign_if_the_leader_receives_no_packets(seed: int) -> None:
    """The leader's heartbeats are not acknowledged, so they stop long before it steps down."""
    result = run({"at": "1s", "partition": "m1", "direction": "in"}, managers=3, duration="21s", seed=seed)

    assert {r.event.node for r in result.trace.of(BecameCandidate)} & {"m2", "m3"}


def test_a_follower_that_cannot_connect_to_the_leader_gets_heartbeats_but_forwards_no_request() -> None:
    firewall = {"at": "1s", "partition": "m3", "direction": "out", "port": 2377}

    result = run(firewall, {**CREATE, "via": "m3"}, managers=3)

    (answer,) = result.trace.of(StepAnswered)
    assert not list(result.trace.of(BecameCandidate))
    assert answer.event.error
    assert not result.history.tasks.by_id


def test_a_follower_that_accepts_no_connection_campaigns_without_deposing_the_leader() -> None:
    """A vote request counts only if its sender passes a health check."""
    result = run({"at": "1s", "partition": "m3", "direction": "in", "port": 2377}, managers=3)

    assert {r.event.node for r in result.trace.of(BecameCandidate)} == {"m3"}
    assert not list(result.trace.of(BecameLeader))


@pytest.mark.parametrize(("tcp", "suspected"), [("in", False), ("out", True)])
def test_the_tcp_fallback_of_a_probe_is_answered_on_the_connection_of_the_prober(tcp: str, suspected: bool) -> None:
    no_udp = {"at": "1s", "partition": "w2", "port": "7946/udp", "name": "udp"}

    result = run(no_udp, {"at": "1s", "partition": "w2", "port": "7946/tcp", "direction": tcp}, duration="5s")

    assert ("w2" in {r.event.node for r in result.trace.of(PeerSuspected)}) is suspected


def test_a_node_that_accepts_no_gossip_still_announces_its_own_endpoints() -> None:
    """A bulk sync carries the sender's rows, and is answered on a new connection, which this firewall blocks."""
    no_udp = {"at": "42s", "partition": "w2", "port": "7946/udp", "for": "2500ms", "name": "udp"}
    no_tcp = {"at": "1s", "partition": "w2", "port": "7946/tcp", "direction": "in"}

    result = run(no_udp, no_tcp, CREATE, duration="5m")

    owner = {container.task: container.node for container in result.cluster.containers()}
    learned = {(r.event.node, owner[r.event.task]) for r in result.trace.of(EndpointLearned)}
    assert ("m1", "w2") in learned
    assert ("w2", "m1") not in learned
