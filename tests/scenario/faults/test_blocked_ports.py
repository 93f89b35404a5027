"""A firewall that blocks one of Docker's ports, with the symptoms that people report (docs/scenarios.md#faults)."""

from __future__ import annotations

from typing import Any

import pytest

import swarmsim
from swarmsim.analysis.history.requests import ClientRequests
from swarmsim.analysis.history.traffic import SERVED
from swarmsim.api.states import NodeState
from swarmsim.trace.events import BecameCandidate, ConnectionRefused, HostCrashed, PeerDeclaredDead


def run(*timeline: dict[str, Any], replicas: int = 2, duration: str = "90s") -> Any:
    """Two workers with a task each; the manager has none."""
    scenario = swarmsim.Scenario(
        cluster={"managers": 1, "workers": 2, "nodes": {"m1": {"availability": "drain"}}},
        services={"web": {"image": "web:1", "ports": ["80:80"], "deploy": {"replicas": replicas}}},
        timeline=list(timeline),
        duration=duration,
    )
    return swarmsim.run(scenario, seed=1)


def lost(client: ClientRequests) -> set[str]:
    return {str(fate) for fate, count in client.counts.items() if count and fate != "served"}


def test_without_gossip_a_published_port_answers_on_some_nodes_only() -> None:
    """The node stays READY, and nobody tells it where the only task runs."""
    asked = [{"at": "20s", "request": "web", "rate": "10/s", "to": node} for node in ("w1", "w2")]

    result = run({"at": "0s", "partition": "w1", "port": 7946}, *asked, replicas=1, duration="60s")

    (container,) = result.cluster.containers()
    found = {client.event.nodes[0]: lost(client) for client in result.history.clients}
    other = {"w1": "w2", "w2": "w1"}[container.node]
    assert found == {container.node: set(), other: {"refused"}}
    assert result.history.nodes.by_name["w1"].state.values == [NodeState.READY]


def test_without_the_port_of_the_managers_a_node_is_down_though_its_containers_serve() -> None:
    result = run({"at": "20s", "partition": "w1", "port": 2377}, {"at": "20s", "request": "web", "rate": "10/s"})

    assert result.history.nodes.by_name["w1"].state.at(60_000_000) is NodeState.DOWN
    assert not list(result.trace.of(PeerDeclaredDead, HostCrashed))
    assert lost(result.history.clients[0]) == set()


@pytest.mark.parametrize(("port", "made_anew"), [(7946, False), (2377, True)])
def test_managers_connect_anew_only_after_their_own_port_was_blocked(port: int, made_anew: bool) -> None:
    """One whose certificate has run out by its own clock goes on with the connections that it has."""
    clock, firewall = {"at": "10s", "clock": "m3", "ahead": "200d"}, {"at": "20s", "partition": "m3", "port": port}
    scenario = swarmsim.Scenario(
        cluster={"managers": 3, "workers": 0}, timeline=[clock, {**firewall, "for": "20s"}], duration="60s"
    )

    result = swarmsim.run(scenario, seed=1)

    assert bool(list(result.trace.of(ConnectionRefused))) is made_anew


def test_a_host_that_cannot_reach_the_managers_port_never_joins() -> None:
    leaves, blocked = {"at": "10s", "leave": "w2"}, {"at": "20s", "partition": "w2", "port": 2377}

    result = run(leaves, blocked, {"at": "21s", "join": "w2", "refused": "Timeout was reached before node joined"})

    assert not [verdict for verdict in result.verdicts if verdict.name == "timeline" and not verdict.passed]
    assert result.history.nodes.by_name["w2"].state.now is NodeState.DOWN


def test_without_vxlan_all_looks_well_and_requests_to_the_other_node_time_out() -> None:
    request = {"at": "20s", "request": "web", "rate": "10/s", "to": "w1"}

    result = run({"at": "10s", "partition": "w1", "port": 4789}, request)

    (client,) = result.history.clients
    assert lost(client) == {"timed out"}
    assert client.counts["served"] == client.counts["timed out"]
    assert result.history.outages["web"] == []


def unserved(client: ClientRequests) -> int:
    return client.sent - client.counts[SERVED]


def test_without_the_datagrams_of_gossip_the_others_learn_late_of_a_new_task() -> None:
    """They do when they compare all that they know, every 30 s; the task's own node knows at once."""
    asked = [{"at": "20s", "request": "web", "rate": "10/s", "to": node} for node in ("w1", "w2")]
    replaced = {"at": "40s", "kill": "web.1"}

    result = run({"at": "0s", "partition": "w1", "port": "7946/udp"}, *asked, replaced, replicas=1, duration="120s")

    (container,) = result.cluster.containers()
    found = {client.event.nodes[0]: unserved(client) for client in result.history.clients}
    late = found.pop("w1" if container.node == "w2" else "w2")
    assert 10 * 5 < found.popitem()[1] < 10 * 7  # the restart delay, and what a start takes
    assert 10 * 8 < late < 10 * 37


def test_without_the_streams_of_gossip_a_node_that_was_away_does_not_learn_what_it_missed() -> None:
    crash = {"at": "30s", "crash": "w1", "for": "30s"}
    request = {"at": "90s", "request": "web", "rate": "10/s", "to": "w1"}

    result = run({"at": "20s", "partition": "w1", "port": "7946/tcp"}, crash, request, duration="100s")

    assert {container.node for container in result.cluster.containers()} == {"w2"}
    assert result.history.nodes.by_name["w1"].state.now is NodeState.READY
    assert lost(result.history.clients[0]) == {"refused"}


@pytest.mark.parametrize(("port", "silent"), [("esp", "db-safe"), (4789, "db-open")])
def test_data_on_an_encrypted_network_goes_as_esp_and_other_data_by_vxlan(port: Any, silent: str) -> None:
    def pinned(node: str, network: str) -> dict[str, Any]:
        place = {"constraints": [f"node.hostname == {node}"]}
        return {"image": "i", "networks": [network], "deploy": {"placement": place}}

    services = {}
    asked: list[dict[str, Any]] = []
    for name in ("safe", "open"):
        services |= {f"app-{name}": pinned("w1", name), f"db-{name}": pinned("w2", name)}
        asked.append({"at": "20s", "request": f"db-{name}", "from": f"app-{name}", "rate": "10/s"})
    scenario = swarmsim.Scenario(
        cluster={"managers": 1, "workers": 2},
        networks={"safe": {"driver_opts": {"encrypted": "true"}}, "open": {}},
        services=services,
        timeline=[{"at": "10s", "partition": "w1", "port": port}, *asked],
        duration="40s",
    )

    found = swarmsim.run(scenario, seed=1).history.clients

    assert {client.event.service: lost(client) for client in found} == {
        "db-safe": set(),
        "db-open": set(),
        silent: {"timed out"},
    }


def test_managers_sleep_on_together_when_a_worker_is_lost_to_one_of_them() -> None:
    """Its connections are reset, and m2 alone hears of it: that must not wake m2 while the leader sleeps."""
    firewall = {"at": "10s", "partition": "w1", "peers": "m1", "port": 2377}
    scenario = swarmsim.Scenario(
        cluster={"managers": 2, "workers": 1},
        timeline=[firewall, {"at": "20s", "stop_engine": "w1", "for": "5s"}],
        duration="2m",
    )

    result = swarmsim.run(scenario, seed=1)

    assert not list(result.trace.of(BecameCandidate))
