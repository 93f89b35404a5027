"""The rows of the form for nodes, and the cluster that they describe."""

from typing import Any

import pytest

from swarmsim.errors import SwarmsimError
from swarmsim.scenario.loader import Scenario
from swarmsim.tools.play.nodes import node_settings, read_rows, row_of, with_nodes, with_shared_defaults
from swarmsim.tools.play.pasted import MAX_NODES

M1 = {"name": "m1", "role": "manager"}


@pytest.mark.parametrize(
    ("typed", "keys"),
    [
        ({"labels": " disk = ssd, zone:a, url=a:b,"}, {"labels": {"disk": "ssd", "zone": "a", "url": "a:b"}}),
        ({"cpus": "0.5", "memory": " 3G "}, {"cpus": 0.5, "memory": "3G"}),
        ({"generic_resources": "gpu=2, fpga=1"}, {"generic_resources": ["gpu=2", "fpga=1"]}),
        ({"cpus": "", "memory": "", "labels": ""}, None),
    ],
)
def test_a_row_sets_only_the_properties_that_were_typed(typed: dict[str, str], keys: dict[str, Any] | None) -> None:
    assert node_settings(read_rows([M1 | typed])).get("m1") == keys


def test_an_empty_list_overrides_the_default_but_an_absent_one_does_not() -> None:
    (default,) = Scenario(cluster={"managers": 1, "defaults": {"generic_resources": ["gpu=2"]}}).hosts
    rows = read_rows(
        [M1 | {"generic_resources": ""}, M1 | {"name": "m2"}, row_of(default).model_dump() | {"name": "a"}]
    )
    assert node_settings(rows, default) == {"m1": {"generic_resources": []}}


@pytest.mark.parametrize("rows", [None, [], [M1 | {"role": "worker"}], [M1] * (MAX_NODES + 1), [M1 | {"cpus": "two"}]])
def test_rows_that_describe_no_swarm_are_refused(rows: Any) -> None:
    with pytest.raises(SwarmsimError):
        node_settings(read_rows(rows))


def test_the_largest_swarm_is_accepted() -> None:
    assert len(read_rows([M1] * MAX_NODES)) == MAX_NODES


def test_a_node_that_stays_keeps_only_the_properties_that_the_rows_do_not_have() -> None:
    keys = {"labels": {"disk": "ssd"}, "generic_resources": ["gpu=2"]}
    scenario = Scenario(cluster={"managers": 1, "workers": 2, "nodes": {"w1": keys, "w2": keys}})
    changed = with_nodes(scenario, read_rows([M1, {"name": "w1", "role": "worker", "cpus": "3"}]))
    assert changed.nodes == ["m1", "w1"]
    assert changed.data["cluster"]["nodes"] == {"w1": {"generic_resources": ["gpu=2"], "cpus": 3}}
    assert with_nodes(scenario, read_rows([M1])).nodes == ["m1"]


def test_what_all_nodes_share_becomes_the_default_except_labels() -> None:
    shared = {"cpus": 3, "labels": {"disk": "ssd"}}
    scenario = Scenario(cluster={"managers": 1, "workers": 1, "nodes": {"m1": shared | {"memory": "3G"}, "w1": shared}})
    assert with_shared_defaults(scenario).data["cluster"]["defaults"] == {"cpus": 3}
