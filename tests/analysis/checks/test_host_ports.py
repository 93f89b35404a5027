"""A service whose only ports are those of its hosts is reachable without the overlay network."""

from typing import Any

import pytest

import swarmsim

HOST_PORT = {"target": 80, "published": 80, "mode": "host"}


def verdict(fault: dict[str, Any], **keys: Any) -> Any:
    scenario = swarmsim.Scenario(
        cluster={"managers": 1, "workers": 2},
        services={"web": {"image": "web:1", "deploy": {"mode": "global"}, "ports": [HOST_PORT], **keys}},
        networks={"back": {}},
        timeline=[{"at": "10s", "partition": "w1", "for": "60s", **fault}],
        expect=[{"service": "web", "reachable_within": "30s"}],
    )
    return swarmsim.run(scenario).verdicts[0]


@pytest.mark.parametrize("port", [4789, 7946])
def test_a_host_port_needs_neither_the_overlay_nor_gossip(port: int) -> None:
    result = verdict({"port": port})

    assert result.state == "PASS"
    assert result.caveat == ""


@pytest.mark.parametrize("keys", [{"ports": [HOST_PORT, "81:81"]}, {"networks": ["back"]}], ids=["mesh", "network"])
def test_a_service_that_also_uses_an_overlay_network_needs_it(keys: Any) -> None:
    assert verdict({"port": 4789}, **keys).state == "FAIL"


def test_a_partition_of_all_ports_blocks_a_host_port() -> None:
    assert verdict({}).state == "FAIL"
