"""A link fault whose `peers` are its own nodes affects the links within that group, and no others."""

from typing import Any

import pytest

import swarmsim
from swarmsim.trace.events import EntryNotFired, FaultStarted
from swarmsim.trace.partitions import CONTROL, FaultyLinks, NetworkState

MANAGERS = ("m1", "m2", "m3")


def run(**fault: Any) -> swarmsim.Result:
    cluster = {"managers": 3, "workers": 1}
    return swarmsim.run(swarmsim.Scenario(cluster=cluster, timeline=[{"at": "1s", **fault}], duration="40s"))


@pytest.mark.parametrize("fault", [{"loss": "managers", "share": "100%"}, {"partition": "managers"}])
def test_managers_that_lose_the_links_among_them_have_no_leader(fault: dict[str, str]) -> None:
    result = run(**fault, peers="managers")

    (started,) = result.trace.of(FaultStarted)
    (rule,) = result.cluster.network.rules
    assert started.event.nodes == started.event.peers == MANAGERS
    assert rule.blocks("m1", "m2") and rule.blocks("m2", "m1")
    assert not rule.blocks("m1", "w1") and not rule.blocks("m1", "m1")
    assert not result.cluster.leader()


@pytest.mark.slow
@pytest.mark.parametrize(
    "fault",
    [
        {"loss": "nodes", "share": "5%"},
        {"partition": ["managers", "w1"]},
        {"delay": "nodes", "by": "50ms"},
        {"duplicate": "nodes", "share": "50%"},
        {"reorder": "nodes", "share": "50%", "by": "50ms"},
    ],
)
def test_without_other_nodes_a_fault_applies_to_the_links_within_the_group(fault: dict[str, Any]) -> None:
    result = run(**fault)

    assert result.digest == run(**fault, peers="nodes").digest
    assert not result.unused


def test_a_single_node_has_no_link_to_itself() -> None:
    assert len(list(run(loss="m1", peers="m1", share="50%").trace.of(EntryNotFired))) == 1


def test_each_member_of_the_group_is_a_side_of_its_own() -> None:
    links = FaultyLinks(1, frozenset(MANAGERS), frozenset(MANAGERS), True, True, 1)

    state = NetworkState([links], MANAGERS, MANAGERS)

    assert state.sides([*MANAGERS, "w1", "w2"]) == [["m1"], ["m2"], ["m3"], ["w1", "w2"]]
    assert list(state.cut_off) == ["m2", "m3"]
    assert not state.drops("m1", "m1", CONTROL)
