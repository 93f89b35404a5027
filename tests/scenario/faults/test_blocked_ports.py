"""A firewall that blocks one of Docker's ports, with the symptoms that people report (docs/reference/faults.md)."""

from typing import Any

import pytest

import swarmsim
from swarmsim.analysis.history.requests import ClientRequests
from swarmsim.analysis.history.traffic import SERVED
from swarmsim.api.states import NodeState
from swarmsim.trace.events import BecameCandidate, ConnectionRefused, HostCrashed, PeerDeclaredDead


def run(*timeline: dict[str, Any], replicas: int = 2, duration: str = "90s") -> Any:
    """Run a service on two workers. The manager is drained and gets no task."""
    scenario = swarmsim.Scenario(
        cluster={"managers": 1, "workers": 2, "nodes": {"m1": {"availability": "drain"}}},
        services={"web": {"image": "web:1", "ports": ["80:80"], "deploy": {"replicas": replicas}}},
        timeline=list(timeline),
        duration=duration,
    )
    return swarmsim.run(scenario, seed=1)


def lost(client: ClientRequests) -> set[str]:
    return {str(outcome) for outcome, count in client.counts.items() if count and outcome != "served"}


def test_without_gossip_a_published_port_answers_on_some_nodes_only() -> None:
    """The node stays READY, but never learns where the only task runs."""
    requests = [{"at": "20s", "request": "web", "rate": "10/s", "to": node} for node in ("w1", "w2")]

    result = run({"at": "0s", "partition": "w1", "port": 7946}, *requests, replicas=1, duration="60s")

    (container,) = result.cluster.containers()
    lost_by_node = {client.event.nodes[0]: lost(client) for client in result.history.clients}
    other = {"w1": "w2", "w2": "w1"}[container.node]
    assert lost_by_node == {container.node: set(), other: {"refused"}}
    assert result.history.nodes.by_name["w1"].state.values == [NodeState.READY]


def test_with_port_2377_blocked_a_node_is_down_but_its_containers_serve() -> None:
    result = run({"at": "20s", "partition": "w1", "port": 2377}, {"at": "20s", "request": "web", "rate": "10/s"})

    assert result.history.nodes.by_name["w1"].state.at(60_000_000) is NodeState.DOWN
    assert not list(result.trace.of(PeerDeclaredDead, HostCrashed))
    assert lost(result.history.clients[0]) == set()


@pytest.mark.parametrize(("port", "reconnects"), [(7946, False), (2377, True)])
def test_managers_reconnect_only_after_the_manager_port_was_blocked(port: int, reconnects: bool) -> None:
    """A manager whose certificate has expired by its own clock keeps using its existing connections."""
    clock, firewall = {"at": "10s", "clock": "m3", "ahead": "200d"}, {"at": "20s", "partition": "m3", "port": port}
    scenario = swarmsim.Scenario(
        cluster={"managers": 3, "workers": 0}, timeline=[clock, {**firewall, "for": "20s"}], duration="60s"
    )

    result = swarmsim.run(scenario, seed=1)

    assert bool(list(result.trace.of(ConnectionRefused))) is reconnects


def test_a_host_that_cannot_reach_the_managers_port_never_joins() -> None:
    leaves, blocked = {"at": "10s", "leave": "w2"}, {"at": "20s", "partition": "w2", "port": 2377}

    result = run(leaves, blocked, {"at": "21s", "join": "w2", "refused": "Timeout was reached before node joined"})

    assert not [verdict for verdict in result.verdicts if verdict.name == "timeline" and not verdict.passed]
    assert result.history.nodes.by_name["w2"].state.now is NodeState.DOWN


def test_without_vxlan_the_swarm_looks_healthy_but_requests_to_the_other_node_time_out() -> None:
    request = {"at": "20s", "request": "web", "rate": "10/s", "to": "w1"}

    result = run({"at": "10s", "partition": "w1", "port": 4789}, request)

    (client,) = result.history.clients
    assert lost(client) == {"timed out"}
    assert client.counts["served"] == client.counts["timed out"]
    assert result.history.downtime["web"].outages == ()


def unserved(client: ClientRequests) -> int:
    return client.sent - client.counts[SERVED]


def test_without_gossip_datagrams_other_nodes_learn_of_a_new_task_late() -> None:
    """Other nodes learn of the task in the full sync every 30 s. The task's own node knows immediately."""
    requests = [{"at": "20s", "request": "web", "rate": "10/s", "to": node} for node in ("w1", "w2")]
    replaced = {"at": "40s", "kill": "web.1"}

    result = run({"at": "0s", "partition": "w1", "port": "7946/udp"}, *requests, replaced, replicas=1, duration="120s")

    (container,) = result.cluster.containers()
    unserved_by_node = {client.event.nodes[0]: unserved(client) for client in result.history.clients}
    late = unserved_by_node.pop("w1" if container.node == "w2" else "w2")
    assert 10 * 5 < unserved_by_node.popitem()[1] < 10 * 7  # the restart delay plus the start time
    assert 10 * 8 < late < 10 * 37


def test_without_gossip_streams_a_restarted_node_does_not_catch_up() -> None:
    crash = {"at": "30s", "crash": "w1", "for": "30s"}
    request = {"at": "90s", "request": "web", "rate": "10/s", "to": "w1"}

    result = run({"at": "20s", "partition": "w1", "port": "7946/tcp"}, crash, request, duration="100s")

    assert {container.node for container in result.cluster.containers()} == {"w2"}
    assert result.history.nodes.by_name["w1"].state.now is NodeState.READY
    assert lost(result.history.clients[0]) == {"refused"}


@pytest.mark.parametrize(("port", "silent"), [("esp", "db-safe"), (4789, "db-open")])
def test_encrypted_networks_use_esp_and_other_networks_use_vxlan(port: Any, silent: str) -> None:
    def pinned(node: str, network: str) -> dict[str, Any]:
        place = {"constraints": [f"node.hostname == {node}"]}
        return {"image": "i", "networks": [network], "deploy": {"placement": place}}

    services = {}
    requests: list[dict[str, Any]] = []
    for name in ("safe", "open"):
        services |= {f"app-{name}": pinned("w1", name), f"db-{name}": pinned("w2", name)}
        requests.append({"at": "20s", "request": f"db-{name}", "from": f"app-{name}", "rate": "10/s"})
    scenario = swarmsim.Scenario(
        cluster={"managers": 1, "workers": 2},
        networks={"safe": {"driver_opts": {"encrypted": "true"}}, "open": {}},
        services=services,
        timeline=[{"at": "10s", "partition": "w1", "port": port}, *requests],
        duration="40s",
    )

    clients = swarmsim.run(scenario, seed=1).history.clients

    assert {client.event.service: lost(client) for client in clients} == {
        "db-safe": set(),
        "db-open": set(),
        silent: {"timed out"},
    }


def test_a_reset_worker_connection_causes_no_election_among_idle_managers() -> None:
    """Only m2 sees the reset. That must not wake m2 while the leader is skipping heartbeats."""
    firewall = {"at": "10s", "partition": "w1", "peers": "m1", "port": 2377}
    scenario = swarmsim.Scenario(
        cluster={"managers": 2, "workers": 1},
        timeline=[firewall, {"at": "20s", "stop_engine": "w1", "for": "5s"}],
        duration="2m",
    )

    result = swarmsim.run(scenario, seed=1)

    assert not list(result.trace.of(BecameCandidate))
