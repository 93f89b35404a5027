"""A partition with two or more lists cuts the links between these groups."""

from itertools import combinations
from pathlib import Path
from typing import Any

import pytest

import swarmsim
from swarmsim.errors import ScenarioError
from swarmsim.runner.live import Simulation
from swarmsim.tools.explore.shrink import with_failures_written_out
from swarmsim.trace.events import FaultStarted
from swarmsim.trace.partitions import CONTROL, Partitions
from tests.support.command import Command

CLUSTER = {"managers": 3, "workers": 3}
THREE = [["m1", "w1"], ["m2", "m3"], ["w2"]]


def scenario(**entry: Any) -> swarmsim.Scenario:
    timeline = [{"at": "10s", **entry}]
    return swarmsim.Scenario(cluster=CLUSTER, timeline=timeline, expect=[{"leader_changes": 0}], duration="50s")


def test_only_the_links_between_different_groups_are_cut() -> None:
    result = swarmsim.run(scenario(partition=THREE))

    [rule], recorded = result.cluster.network.rules, Partitions(result.trace).now
    for a, b in combinations(result.cluster.names, 2):
        is_cut = b != "w3" and [a, b] not in THREE
        assert rule.blocks(a, b) == rule.blocks(b, a) == recorded.is_blocked(a, b, CONTROL) == is_cut, (a, b)
    assert set(result.history.entries.affected_nodes["partition"]) == {"m1", "m2", "m3", "w1", "w2"}


@pytest.mark.parametrize(
    ("groups", "state"),
    [
        ([["m1"], ["m2", "m3"]], "FAIL"),
        ([["leader"], ["followers"]], "FAIL"),
        ([["m1", "w1"], ["m2", "m3", "w2", "w3"]], "FAIL"),
        ([["m1", "m2"], ["m3", "workers"]], "PASS"),
    ],
)
def test_two_groups_are_a_partition_with_peers(groups: list[list[str]], state: str) -> None:
    result = swarmsim.run(scenario(partition=groups))

    assert result.verdicts[0].state == state
    assert result.digest == swarmsim.run(scenario(partition=groups[0], peers=groups[1])).digest
    assert not result.scenario.warnings


def test_the_report_names_the_nodes_in_no_group(command: Command) -> None:
    Path("cut.yaml").write_text(f"cluster: {CLUSTER}\ntimeline: [{{at: 10s, partition: {THREE}, for: 5s}}]")

    words = " ".join(command("run cut.yaml").out.replace("┊", "").replace("│", "").split())

    assert "partition into [m1, w1], [m2, m3], [w2] for 5 s; w3 is in no group and keeps its links" in words


def test_a_node_cannot_be_in_two_groups() -> None:
    with pytest.raises(ScenarioError, match="`m2` is in two groups"):
        scenario(partition=[["m2", "leader"], ["managers"]])


def test_groups_that_overlap_only_in_the_run_do_not_fire() -> None:
    result = swarmsim.run(scenario(partition=[["leader"], ["m1", "m2"]]))

    assert result.history.entries.not_fired == {"partition": "`m1` is in two groups at 10s"}
    assert not result.passed


def test_groups_cannot_be_split_into_batches() -> None:
    with pytest.raises(ScenarioError, match="remove `parallel`"):
        scenario(partition=THREE, parallel=1, every="5s")


@pytest.mark.parametrize(
    ("verb", "nodes", "keys", "warns"),
    [
        ("partition", [["m1", "m2", "m3"]], {}, False),
        ("partition", [["m1"], ["m2", "m3"]], {"peers": "w1"}, False),
        ("partition", ["m1", ["m2", "m3"]], {}, True),
        ("partition", [["m1"], ["m2", "m3"]], {"direction": "in"}, True),
        ("loss", [["m1"], ["m2", "m3"]], {"share": "10%"}, True),
    ],
)
def test_other_nested_lists_count_as_one(verb: str, nodes: Any, keys: dict[str, str], warns: bool) -> None:
    nested = scenario(**{verb: nodes}, **keys)

    assert swarmsim.run(nested).digest == swarmsim.run(scenario(**{verb: "managers"}, **keys)).digest
    assert any(f"write {verb}: [m1], peers: [m2, m3]" in str(text) for text in nested.warnings) == warns


def test_each_does_not_become_a_group() -> None:
    loaded = scenario(for_each=["w1", "w2"], parallel=2, do=[{"partition": ["each", ["m1"]], "for": "1s"}])

    assert not loaded.timeline[0].action.has_groups


def test_groups_with_a_rate_fail_together() -> None:
    result = swarmsim.run(scenario(partition=THREE, mtbf="10s", mttr="1s"))

    written = with_failures_written_out(result)["timeline"]
    assert written
    assert all(entry["partition"] == THREE for entry in written)


def test_a_live_partition_keeps_its_groups_in_the_export() -> None:
    simulation = Simulation(swarmsim.Scenario(cluster=CLUSTER))
    simulation.act({"partition": [["m1"], ["followers"], ["w1..w2"]]})
    simulation.advance(5_000_000)

    replayed = swarmsim.run(swarmsim.Scenario(**simulation.export().data))

    assert next(replayed.trace.of(FaultStarted)).event.groups == (("m1",), ("m2", "m3"), ("w1", "w2"))
    assert replayed.digest == simulation.result().digest
