"""A node joins gossip once, when its first session brings the keys (libnetwork agent.go `agentSetup`)."""

from typing import Any

import pytest

import swarmsim
from swarmsim.trace.events import EndpointLearned, NodeRegistered

SECOND = 1_000_000
#: After a retried join, the existing endpoints come with the next periodic sync.
SYNC = 31
WEB = {"image": "web:1", "ports": ["80:80"], "deploy": {"placement": {"constraints": ["node.hostname == m1"]}}}


def run(*timeline: dict[str, Any], seed: int = 1) -> swarmsim.Result:
    cluster = {"managers": 3, "workers": 1}
    scenario = swarmsim.Scenario(cluster=cluster, services={"web": WEB}, timeline=list(timeline), duration="200s")
    return swarmsim.run(scenario, seed=seed)


def seconds_until_w1_knows_the_task(result: swarmsim.Result) -> float:
    registered = next(r.at for r in result.trace.of(NodeRegistered) if r.event.node == "w1")
    learned = next(r.at for r in result.trace.of(EndpointLearned) if r.event.node == "w1" and r.at > registered)
    return (learned - registered) / SECOND


@pytest.mark.slow
def test_a_worker_that_registers_before_the_managers_refuses_clients_for_a_minute() -> None:
    """After a power failure of all nodes, two of five real runs had such a worker."""
    late = []
    for seed in range(1, 13):
        off = {"at": "5s", "crash": "nodes", "for": "30s"}
        result = run(off, {"at": "90s", "request": "web", "rate": "1/s", "to": "w1"}, seed=seed)
        (client,) = result.history.clients
        waited = seconds_until_w1_knows_the_task(result)
        late.append(waited >= 61)
        assert waited < 61 + SYNC
        assert client.lost or not late[-1]

    assert 1 <= sum(late) <= 8


def test_a_failed_join_is_tried_again_for_ten_seconds_of_each_minute() -> None:
    """networkdb cluster.go `rejoinClusterBootStrap`. The worker registers at 12 s."""
    took = []
    for blocked in (20, 71, 90):
        firewall = {"at": "6s", "partition": "w1", "port": 7946, "for": f"{blocked}s"}
        result = run({"at": "4s", "leave": "w1"}, firewall, {"at": "12s", "join": "w1"})
        took.append(seconds_until_w1_knows_the_task(result))

    assert [0 <= seconds - joined < SYNC for seconds, joined in zip(took, (61, 65, 121), strict=True)] == [True] * 3
