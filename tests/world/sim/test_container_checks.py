"""A service that the managers accept but a real engine rejects does not run, even if it comes from a file."""

from typing import Any

import pytest

import swarmsim
from swarmsim.scenario.loader import Scenario

REJECTED = {
    "range of CPUs is from 0.01 to 2.00": {"deploy": {"resources": {"limits": {"cpus": "2.5"}}}},
    "Minimum memory limit allowed is 6MB": {"deploy": {"resources": {"limits": {"memory": "5M"}}}},
    "the working directory 'app' is invalid": {"working_dir": "app"},
    "invalid signal: SIGNOPE": {"stop_signal": "SIGNOPE"},
    'invalid CapAdd: unknown capability: "CAP_FLY"': {"cap_add": ["fly"]},
    'invalid IP address in add-host: "db"': {"extra_hosts": ["alias:db"]},
    "invalid isolation 'hyperv' on linux": {"isolation": "hyperv"},
    "destination can't be '/'": {"volumes": ["/srv:/"]},
    "must not set ReadOnly mode": {"volumes": [{"type": "volume", "target": "/a", "read_only": True}]},
}
ACCEPTED = {
    "deploy": {"resources": {"limits": {"cpus": "2", "memory": "6M"}}},
    "stop_signal": "rtmin+3",
    "cap_add": ["net_admin"],
    "cap_drop": ["ALL"],
    "extra_hosts": ["a:host-gateway", "b:::1"],
    "volumes": ["./data:/data"],
}


def run(**settings: Any) -> Any:
    cluster = {"managers": 1, "workers": 0, "defaults": {"cpus": 2}}
    return swarmsim.run(Scenario.from_data({"cluster": cluster, "duration": "10s", **settings}, "Scenario"))


def test_an_engine_creates_no_container_with_invalid_settings() -> None:
    services = {f"s{index}": {"image": "a:1", **keys} for index, keys in enumerate([*REJECTED.values(), ACCEPTED])}

    cluster = run(services=services).cluster

    assert [container.service for container in cluster.engines["m1"].running()] == [f"s{len(REJECTED)}"]
    for index, text in enumerate(REJECTED):
        assert any(text in t.status.err for t in cluster.store().tasks.values() if t.service_name == f"s{index}")


@pytest.mark.parametrize(("subnet", "exists"), [("10.5.0.0/24", True), ("10.5.0.7/24", False)])
def test_a_subnet_must_have_no_host_bits(subnet: str, exists: bool) -> None:
    networks = {"back": {"ipam": {"config": [{"subnet": subnet}]}}}

    result = run(services={"web": {"image": "a:1", "networks": ["back"]}}, networks=networks)

    assert result.passed is exists
