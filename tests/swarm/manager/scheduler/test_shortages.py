"""The resources that keep a pending task from the nodes that otherwise suit it."""

from typing import Any

import pytest

from swarmsim.api.states import Availability
from swarmsim.swarm.manager.scheduler.node_info import NodeInfo
from swarmsim.swarm.manager.scheduler.shortages import shortages
from swarmsim.swarm.store import MemoryStore
from .swarm import node, running, spec, task


@pytest.mark.parametrize(
    ("reserved", "nodes", "expected"),
    [
        ({}, [{"cpus": 0}], ()),
        ({"cpus": 4, "memory": 9}, [{"cpus": 4, "memory": 8}], (("memory", 9, 8),)),
        ({"cpus": 4}, [{"cpus": 1}, {"cpus": 3}, {"cpus": 2}], (("cpus", 4, 3),)),
        ({"cpus": 4, "memory": 9}, [{"memory": 8}, {"cpus": 3}], (("cpus", 4, 3), ("memory", 9, 8))),
        ({"cpus": 4}, [{"cpus": 1}, {"cpus": 3, "availability": Availability.DRAIN}], (("cpus", 4, 1),)),
        ({"cpus": 4, "constraints": ("node.id != n1",)}, [{"cpus": 1}, {"cpus": 3}], (("cpus", 4, 1),)),
        ({"kinds": "gpu=3"}, [{}], (("gpu", 3, 0),)),
        ({"kinds": "gpu=3"}, [{"kinds": "gpu=2"}], (("gpu", 3, 2),)),
        ({"kinds": "gpu=3"}, [{"kinds": "gpu=a,gpu=b"}], (("gpu", 3, 2),)),
    ],
)
def test_each_lacking_resource_has_the_most_that_a_suitable_node_has_free(
    reserved: dict[str, Any], nodes: list[dict[str, Any]], expected: Any
) -> None:
    infos = [NodeInfo(node(f"n{number}", **keys)) for number, keys in enumerate(nodes)]

    assert shortages(task("t", spec(**reserved)), infos, MemoryStore()) == expected


@pytest.mark.parametrize(("reserved", "expected"), [({"cpus": 1}, ("cpus", 1, 0)), ({"memory": 1}, ("memory", 1, 0))])
def test_an_overbooked_node_has_nothing_free_and_lacks_only_what_is_reserved(reserved: Any, expected: Any) -> None:
    info = NodeInfo(node("n", cpus=2, memory=2), running("old", "n", 1, spec(cpus=3, memory=3)))

    assert shortages(task("t", spec(**reserved)), [info], MemoryStore()) == (expected,)
