"""The reachability graph agrees with the simulated network, and explains which nodes are cut off."""

import subprocess
import sys
from itertools import permutations
from typing import Any

import networkx
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

import swarmsim
from swarmsim.analysis.history import History
from swarmsim.analysis.report.causes import explain_causes
from swarmsim.analysis.report.partitions import explain_partitions
from swarmsim.analysis.report.tables import manager_status
from swarmsim.errors import SwarmsimError
from swarmsim.machine import DATAGRAM, REPLY, STREAM, Address, Transport
from swarmsim.runner.result import Result
from swarmsim.trace.events import HostCrashed, HostStarted
from swarmsim.trace.recorder import Trace
from swarmsim.world.sim.network import MESSAGE, Network, Packet
from tests.support.rows import rows

SECOND = 1_000_000
HOSTS = ["m1", "m2", "m3", "w1", "w2"]


def run(*timeline: dict[str, Any], duration: str = "5s", **cluster: Any) -> Result:
    entries = [{"at": "1s", **entry} for entry in timeline]
    cluster = cluster or {"managers": 3, "workers": 2}
    return swarmsim.run(swarmsim.Scenario(cluster=cluster, timeline=entries, duration=duration))


@st.composite
def faults(draw: st.DrawFn, hosts: list[str], ports: list[Any]) -> dict[str, Any]:
    order = draw(st.permutations(hosts))
    nodes, others = order[: (size := draw(st.integers(1, 2)))], order[size:]
    kind = draw(st.sampled_from(["partition", "partition", "partition", "loss", "delay", "crash"]))
    entry = {"at": f"{draw(st.integers(1, 3))}s", kind: nodes}
    optional: dict[str, Any] = {"for": draw(st.sampled_from([None, "1s", "2s"]))}
    if kind != "crash":
        optional["direction"] = draw(st.sampled_from([None, "in", "out"]))
        optional["peers"] = others[: draw(st.integers(0, len(others)))]
    optional["port"] = draw(st.sampled_from(ports)) if kind == "partition" else None
    optional |= {"loss": {"share": "100%"}, "delay": {"by": "10ms"}}.get(kind, {})
    return entry | {key: value for key, value in optional.items() if value}


def arrives(network: Network, src: str, dst: str, machine: str, transport: Transport) -> bool:
    """Send a packet through the simulated network of a finished run."""
    delivered: list[Packet] = []
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(network, "_schedule_arrival", lambda packet, delay: delivered.append(packet))
        patch.setattr(network, "ciphers", None)  # a packet that cannot be decrypted has still arrived
        network.carry(Packet(Address(src, machine), Address(dst, machine), MESSAGE, None, 0), transport)
    return bool(delivered) and network.hosts[src].up and network.hosts[dst].up


@settings(max_examples=40)
@given(
    st.lists(faults(HOSTS, [None, None, 2377, 7946, "7946/tcp", "7946/udp", 4789]), min_size=1, max_size=4),
    st.sampled_from(["1500ms", "2500ms", "3500ms", "4500ms"]),
)
@pytest.mark.slow
def test_edge_exists_exactly_when_the_simulated_network_delivers(timeline: list[dict[str, Any]], at: str) -> None:
    """The graph comes from the trace of the whole run, and the packets go through a run that stops at that time."""
    whole = run(*timeline)
    network = run(*(entry for entry in timeline if int(entry["at"][0]) <= int(at[0])), duration=at).cluster.network

    def connects(a: str, b: str, machine: str) -> bool:
        return arrives(network, a, b, machine, STREAM) and arrives(network, b, a, machine, REPLY)

    pairs = list(permutations(HOSTS, 2))
    udp = {(a, b) for a, b in pairs if arrives(network, a, b, "gossip", DATAGRAM)}
    tcp = {(a, b) for a, b in pairs if connects(a, b, "gossip")}
    assert set(whole.graph(at).edges) == {(a, b) for a, b in pairs if connects(a, b, "api")}
    assert set(whole.graph(at, "7946/udp").edges) == udp
    assert set(whole.graph(at, "7946/tcp").edges) == tcp
    assert set(whole.graph(at, 7946).edges) == tcp & udp


@settings(max_examples=15)
@given(st.lists(faults(["s1", "s2", "s3", "s4"], [None]), min_size=1, max_size=3))
def test_in_a_raft_only_cluster_an_edge_is_a_one_way_message(timeline: list[dict[str, Any]]) -> None:
    result = run(*timeline, duration="3500ms", managers=["s1", "s2", "s3", "s4"], only="raft")
    network = result.cluster.network

    delivered = {(a, b) for a, b in permutations(network.hosts, 2) if arrives(network, a, b, "raft", STREAM)}

    assert set(result.graph().edges) == delivered


@pytest.mark.slow
@settings(max_examples=25)
@given(st.lists(faults([*HOSTS, "w3", "w4", "w5"], [None, 7946]), min_size=1, max_size=3))
def test_the_main_group_is_a_connected_part_of_the_full_graph(timeline: list[dict[str, Any]]) -> None:
    result = run(*timeline, duration="3500ms", managers=3, workers=5)
    graph = result.graph(port=7946)
    links = graph.subgraph(name for name, up in graph.nodes(data="up") if up).to_undirected(reciprocal=True)
    parts = list(networkx.connected_components(links))

    connected = set(links) - set(result.history.reachability.split(result.ended_at, "7946").cut_off)

    assert connected in parts
    assert all(part == connected for part in parts if 2 * len(part) > len(links))


@pytest.mark.parametrize(
    ("timeline", "expected"),
    [
        ([{"partition": ["m1", "w2"]}], ["m1 and w2 cannot reach the quorum; m2 and m3 keep the quorum"]),
        ([{"loss": "w1", "share": "100%"}], ["w1 cannot reach the quorum; m1, m2 and m3 keep the quorum"]),
        ([{"loss": "w1", "share": "10%"}], []),
        ([{"partition": "m1", "for": "1s"}], []),
        ([{"partition": "m1"}, {"crash": "m2"}], ["no manager can reach a quorum (2 of 3 managers)"]),
        ([{"partition": "m1"}, {"partition": "m2"}], ["no manager can reach a quorum (2 of 3 managers)"]),
        (
            [{"partition": "m1", "peers": "m3"}],
            ["every node can reach the managers; m1, m2 and m3 keep the quorum; blocked links: m1↔m3"],
        ),
        (
            [{"partition": "m3", "port": 7946}],
            ["gossip (port 7946): m3 is cut off; Raft and heartbeats are not affected"],
        ),
        (
            [{"partition": "m3"}, {"partition": "w1", "port": 4789}],
            [
                "m3 cannot reach the quorum; m1 and m2 keep the quorum",
                "overlay traffic (port 4789): m3 and w1 are cut off",
            ],
        ),
        (
            [{"partition": "workers", "port": 2377, "direction": "in"}],
            [
                "every node can reach the managers; m1, m2 and m3 keep the quorum; "
                "gossip and overlay traffic are not affected"
            ],
        ),
    ],
)
def test_a_partition_is_explained_by_its_effect(timeline: list[dict[str, Any]], expected: list[str]) -> None:
    assert explain_partitions(run(*timeline).history, 3 * SECOND) == expected


def test_only_the_center_of_a_star_topology_can_be_elected() -> None:
    spokes = ["m2", "m3", "m4", "m5"]
    result = run(*({"partition": name, "peers": spokes[i + 1 :]} for i, name in enumerate(spokes[:-1])), managers=5)

    assert "only m1 can reach a majority directly" in explain_partitions(result.history, 3 * SECOND)[0]


def test_the_quorum_follows_changes_of_the_membership() -> None:
    result = run({"demote": "m3"}, {"at": "20s", "partition": "m2"}, duration="25s")

    assert explain_partitions(result.history, 21 * SECOND) == ["no manager can reach a quorum (2 of 2 managers)"]


def test_the_timeline_and_why_explain_a_partition() -> None:
    result = run({"partition": ["m1", "w2"]}, duration="30s")
    sentence = "m1 and w2 cannot reach the quorum; m2 and m3 keep the quorum"

    why = explain_causes(result.history, result.verdicts, "leader")

    assert sentence in "\n".join(rows(result))
    assert f"    1.000  because {sentence}" in why
    assert why[-1] == f"network at 30.0 s: {sentence}"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("settings", "status"),
    [
        ({}, "Unreachable"),
        ({"direction": "out"}, "Unreachable"),
        ({"port": 2377, "direction": "in"}, "Unreachable"),
        ({"port": 2377, "direction": "out"}, "Reachable"),
        ({"port": 7946}, "Reachable"),
        ({"at": "4s"}, "Reachable"),
    ],
)
def test_a_manager_is_unreachable_once_the_leader_cannot_connect_to_it(settings: dict[str, Any], status: str) -> None:
    assert manager_status(run({"partition": "m3", **settings}).history, "m3") == status


def test_overlay_traffic_needs_power_but_no_engine() -> None:
    result = run({"crash": "w1"}, {"crash": "w2", "how": "process"})

    assert dict(result.graph(port=4789).nodes(data="up")) == {name: name != "w1" for name in HOSTS}
    assert (result.graph(port=4789).degree["w2"], result.graph().degree["w2"]) == (6, 0)


def test_a_graph_takes_seconds_or_a_duration_and_refuses_other_times_and_ports() -> None:
    result = run({"partition": "w1", "for": "2s"})

    assert [result.graph(at).has_edge("w1", "m1") for at in (0, 1, "2999ms", 3.0)] == [True, False, False, True]
    assert result.graph().nodes["m1"] == {"up": True, "role": "leader"}
    for at, port, message in [(6, 2377, "ends at 5"), (-1, 2377, "ends at 5"), ("2", 2377, "2s"), (1, 80, "4789")]:
        with pytest.raises(SwarmsimError, match=message):
            result.graph(at, port)


@pytest.mark.slow
def test_the_reports_of_a_run_without_a_partition_do_not_import_networkx() -> None:
    code = """
import sys, swarmsim
from swarmsim.analysis.report.causes import explain_causes
timeline = [{"at": "1s", "crash": "m1"}, {"at": "2s", "loss": "m2", "share": "5%"}]
result = swarmsim.run(swarmsim.Scenario(cluster={"managers": 3}, timeline=timeline, duration="5s"))
swarmsim.story(result), result.html(), result.plot(), explain_causes(result.history, result.verdicts, "m1")
assert "networkx" not in sys.modules
"""

    assert subprocess.run([sys.executable, "-c", code], check=False).returncode == 0


@pytest.mark.parametrize(("how", "has_power"), [("power", False), ("process", True), ("stopped", True)])
def test_a_host_whose_engine_is_off_has_power_unless_it_lost_that(how: str, has_power: bool) -> None:
    trace = Trace()
    for at, event in enumerate([HostCrashed("w1", "power"), HostStarted("w1"), HostCrashed("w1", how)], 1):
        trace.record(event, 10 * at, 0)

    nodes = History(trace).nodes

    times = (9, 10, 19, 20, 30)
    assert [nodes.by_name["w1"].on.at(at) for at in times] == [True, False, False, True, False]
    assert [nodes.off.has_power("w1", at) for at in times] == [True, False, False, True, has_power]


@pytest.mark.parametrize("first", [{}, {"for": "1s"}], ids=["engine is dead", "engine stops its old containers"])
@pytest.mark.parametrize("second", [{"crash": "w1"}, {"crash": "w1", "how": "process"}, {"stop_engine": "w1"}], ids=str)
def test_a_fault_turns_off_a_host_whose_engine_is_not_up(first: dict[str, str], second: dict[str, str]) -> None:
    scenario = swarmsim.Scenario(
        cluster={"managers": 1, "workers": 1, "engine_start": "1s"},
        services={"web": {"image": "web", "deploy": {"mode": "global"}, "x-sim": {"stop": "9s"}}},
        timeline=[{"at": "10s", "crash": "w1", "how": "process", "name": "first", **first}, {"at": "14s", **second}],
        duration="20s",
    )

    nodes = swarmsim.run(scenario).history.nodes

    assert not nodes.by_name["w1"].on.at(14 * SECOND)
    assert nodes.off.has_power("w1", 14 * SECOND - 1)
    assert nodes.off.has_power("w1", 14 * SECOND) is (second != {"crash": "w1"})
