"""A full network is blamed on a node that is DOWN only if that node's tasks hold some of its addresses."""

from typing import Any

import pytest

import swarmsim
from swarmsim.analysis.report.failures import find_failures


def run(*timeline: dict[str, Any], managers: int = 1, **deploy: Any) -> swarmsim.Result:
    scenario = swarmsim.Scenario(
        cluster={"managers": managers, "workers": 3 - managers},
        networks={"app": {"ipam": {"config": [{"subnet": "10.9.0.0/28"}]}}, "other": {}},
        services={
            "web": {"image": "web:1", "networks": ["app"], "deploy": {"replicas": 9, **deploy}},
            "agent": {"image": "agent:1", "networks": ["other"], "deploy": {"mode": "global"}},
        },
        timeline=[{"at": f"{10 + 30 * i}s", **entry} for i, entry in enumerate(timeline)],
    )
    return swarmsim.run(scenario, gossip=False)


@pytest.mark.parametrize(("node", "managers", "before"), [("w1", 1, []), ("m3", 3, [{"demote": "m3"}])])
def test_removing_the_dead_node_is_advised_and_helps(node: str, managers: int, before: list[dict[str, str]]) -> None:
    text = find_failures(run({"crash": node}, managers=managers))[0].explanation.text

    assert f"3 tasks on {node} (Down). `docker node rm {node}` frees them" in text
    assert ("Demote" in text) == bool(before)
    assert run({"crash": node}, *before, {"remove_node": node}, managers=managers).passed


@pytest.mark.parametrize(
    ("crash", "constraints"), [({"for": "25s"}, []), ({}, ["node.hostname != w1"])], ids=["back", "other network"]
)
def test_a_node_that_holds_no_stale_address_is_not_blamed(crash: dict[str, str], constraints: list[str]) -> None:
    result = run({"crash": "w1", **crash}, {"scale": "web", "replicas": 14}, placement={"constraints": constraints})

    assert "no-address-left" in result.judgement.summary
    assert "node rm" not in find_failures(result)[0].explanation.text
