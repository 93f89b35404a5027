"""One reader of network faults says whether a packet arrives, and which nodes are cut off."""

import json
from typing import Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

import swarmsim
from swarmsim.trace.events import UNHASHED_FIELDS, FaultStarted, SwarmReady
from swarmsim.trace.partitions import CONTROL, VXLAN, Partitions
from swarmsim.trace.reader import read_trace
from swarmsim.trace.recorder import Trace
from tests.support.entries import fault_started

NODES = ("m1", "m2", "m3", "w1", "w2", "w3")
Side = tuple[str, ...]


def partitions(*cuts: tuple[Side, Side]) -> Partitions:
    trace = Trace()
    trace.record(SwarmReady("m1", NODES[:3], NODES[3:]), 0, 0)
    for i, (nodes, peers) in enumerate(cuts):
        trace.record(fault_started(f"p{i}", "partition", nodes, peers), 1, 0)
    return Partitions(trace)


def run(*timeline: dict[str, Any]) -> swarmsim.Result:
    entries = [{"at": "1s", "for": "2s", **entry} for entry in timeline]
    return swarmsim.run(swarmsim.Scenario(cluster={"managers": 1, "workers": 2}, timeline=entries, duration="5s"))


@pytest.mark.parametrize(
    ("cuts", "cut_off"),
    [
        ([(NODES[:3], NODES[3:])], NODES[3:]),
        ([(NODES[3:], NODES[:3])], NODES[3:]),
        ([(("m1", "m2"), NODES[2:])], ("m1", "m2")),
        ([(("w1",), NODES[:3])], ()),
        ([(("w1",), NODES[:3]), (("w2", "w3"), ("w1",))], ("w1",)),
    ],
    ids=["equal sides", "the other side is named", "a minority", "an indirect path", "two partial partitions"],
)
def test_nodes_outside_the_main_group_are_cut_off(cuts: list[tuple[Side, Side]], cut_off: Side) -> None:
    assert tuple(partitions(*cuts).now.cut_off) == cut_off


SIDES = st.permutations(NODES).flatmap(
    lambda order: st.tuples(st.integers(1, 3), st.integers(1, 5)).map(
        lambda sizes: (tuple(order[: sizes[0]]), tuple(order[sizes[0] : sum(sizes)]))
    )
)


@pytest.mark.slow
@settings(derandomize=True, deadline=None, max_examples=60)
@given(st.lists(SIDES, min_size=1, max_size=4))
def test_only_the_blocked_links_decide_who_is_cut_off(cuts: list[tuple[Side, Side]]) -> None:
    single_links = [((peer,), (node,)) for nodes, peers in cuts for node in nodes for peer in peers]

    assert partitions(*cuts).now.cut_off.keys() == partitions(*single_links).now.cut_off.keys()


def test_a_one_way_partition_stops_connections_both_ways_but_datagrams_only_one_way() -> None:
    reader = Partitions(run({"partition": "w1", "direction": "in"}).trace)
    during = reader.at(2_000_000)

    assert during.is_blocked("w1", "m1", CONTROL) and during.is_blocked("m1", "w1", VXLAN)
    assert not during.is_blocked("w1", "m1", VXLAN)
    assert not reader.at(3_000_000).is_blocked("m1", "w1", VXLAN)


@pytest.mark.parametrize(
    "entry",
    [
        {"partition": "w1", "direction": "out", "port": 4789},
        {"loss": "w1", "share": "100%", "direction": "in"},
        {"loss": "w1", "share": "10%"},
        {"delay": "w1", "by": "1s"},
    ],
)
def test_a_trace_without_direction_and_share_has_the_same_faults_and_digest(entry: dict[str, Any]) -> None:
    trace = run(entry).trace
    events = [json.loads(line) for line in trace.lines()]
    added = {kind.__name__: fields for kind, fields in UNHASHED_FIELDS.items()}
    lines = (json.dumps({k: v for k, v in e.items() if k not in added.get(e["ev"], ())}) for e in events)

    old = read_trace(lines, "old")

    assert "direction" in added["FaultStarted"]
    assert next(old.of(FaultStarted)).event.direction == next(trace.of(FaultStarted)).event.direction != ""
    assert Partitions(old).at(2_000_000).faults == Partitions(trace).at(2_000_000).faults
    assert old.run_digest == trace.digest()
