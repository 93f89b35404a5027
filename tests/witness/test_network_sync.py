"""Compares the two judges on runs in which a task waits for a sync with a silent member of its network."""

from random import Random

import pytest

from swarmsim.trace.events import IngressAwaited, NetworkSyncAwaited
from tests.support import nightly
from .compare import answers, disagreements
from .judge import Keys
from .sampler import observe


def start_beside_silent_node(seed: int) -> Keys:
    rng = Random(seed)
    fault = rng.choice([{"crash": "w1"}, {"freeze": "w1"}, {"partition": "w1"}, {"partition": "w1", "port": 7946}])
    services: Keys = {
        name: {"image": f"{name}:1", "networks": ["net"], "deploy": {"placement": {"constraints": [constraint]}}}
        for name, constraint in (("web", "node.hostname != w1"), ("db", "node.hostname == w1"))
    }
    if seed % 2:
        services["db"]["ports"] = ["5432:5432"]
    timeline = [
        {"at": "10s", **fault, "for": f"{rng.randint(5, 50)}s", "name": "e1"},
        {"at": "11s", "scale": "web", "replicas": rng.randint(2, 4), "name": "e2"},
    ]
    cluster = {"managers": 1, "workers": 3}
    return {"seed": seed, "cluster": cluster, "networks": {"net": {}}, "services": services, "timeline": timeline}


@pytest.mark.parametrize("seed", nightly.first(5, range(1, 21)))
def test_judges_agree_while_a_task_waits_for_a_network_sync(seed: int) -> None:
    result, _ = observe(start_beside_silent_node(seed))

    assert any(result.trace.of(NetworkSyncAwaited))
    assert not disagreements(seed, answers(seed, start_beside_silent_node))


def reboot_quickly(seed: int) -> Keys:
    rng = Random(seed)
    web = {"image": "web:1", "ports": ["80:80"], "deploy": {"replicas": rng.randint(1, 3)}}
    timeline = [{"at": "10s", "crash": "w1", "for": f"{rng.randint(100, 600)}ms", "name": "e1"}]
    cluster = {"managers": 1, "workers": 1 + seed % 2, "engine_start": "100ms"}
    return {"seed": seed, "cluster": cluster, "services": {"web": web, "db": {"image": "db:1"}}, "timeline": timeline}


@pytest.mark.parametrize("seed", nightly.first(4, range(1, 21)))
def test_judges_agree_while_a_node_waits_for_its_old_name(seed: int) -> None:
    result, _ = observe(reboot_quickly(seed))

    assert any(result.trace.of(IngressAwaited))
    assert not disagreements(seed, answers(seed, reboot_quickly))
