"""A stack file whose constraints a plain cluster cannot meet is told so, with the option that helps."""

from __future__ import annotations

from typing import Any

import pytest

from swarmsim.api.specs import ContainerSpec, Placement, Platform, ServiceSpec, TaskSpec
from swarmsim.scenario.loader import Scenario
from swarmsim.scenario.placement_check import unmet_constraint_warnings
from swarmsim.scenario.schema import HostConfig

HOSTS = [
    HostConfig("m1", "manager"),
    HostConfig("w1", "worker", labels={"zone": "a"}),
    HostConfig("w2", "worker", platform=Platform("linux", "aarch64"), engine_labels={"disk": "ssd"}),
]


def warned(*constraints: str) -> list[str]:
    spec = ServiceSpec("db", TaskSpec(ContainerSpec("postgres:15"), placement=Placement(constraints)))
    return unmet_constraint_warnings([spec], HOSTS)


@pytest.mark.parametrize(
    "constraints",
    [
        (),
        ("node.labels.zone == a",),
        ("node.role == manager",),
        ("node.hostname != m1",),
        ("node.labels.zone != b",),
        ("engine.labels.disk == ssd", "node.platform.arch == aarch64"),
    ],
)
def test_what_some_node_meets_is_not_told(constraints: tuple[str, ...]) -> None:
    assert warned(*constraints) == []


def test_a_label_that_no_node_has_comes_with_the_option_that_gives_it() -> None:
    assert warned("node.labels.disk == ssd") == [
        "db fits no node of this cluster: node.labels.disk == ssd; write --label w1:disk=ssd"
    ]


def test_a_label_goes_to_a_node_that_meets_the_other_constraints() -> None:
    told = warned("node.role == manager", "node.labels.disk == ssd", "node.labels.zone == b")

    assert told[0].endswith("; write --label m1:disk=ssd --label m1:zone=b")


@pytest.mark.parametrize("constraint", ["node.hostname == db01", "node.labels.zone != ", "node.platform.os == windows"])
def test_nothing_is_advised_where_a_label_cannot_help(constraint: str) -> None:
    assert all("write" not in text for text in warned(constraint))


def test_a_text_that_is_no_constraint_is_left_to_the_api() -> None:
    assert warned("node.role = manager") == []


@pytest.mark.parametrize(
    ("constraint", "instead"),
    [
        ("server.type == front", "`server.type` is not a node attribute; write node.labels.server.type"),
        ("node.label.disk == ssd", "`node.label.disk` is not a node attribute; write node.labels.disk"),
        ("node.name == w1", "`node.name` is not a node attribute; write node.hostname"),
        ("node.platform.arch == amd64", "no engine reports its architecture as amd64; write x86_64"),
    ],
)
def test_what_no_node_of_any_swarm_meets_comes_with_what_to_write(constraint: str, instead: str) -> None:
    assert warned(constraint)[0].endswith(f"; {instead}")


def scenario(**more: Any) -> Scenario:
    placement = {"constraints": ["node.labels.disk == ssd"]}
    return Scenario(
        cluster={"managers": 1, "workers": 1},
        services={"agent": {"image": "a:1", "deploy": {"mode": "global", "placement": placement}}},
        **more,
    )


def test_a_scenario_is_warned_of_a_global_service_that_fits_no_node() -> None:
    """Nothing is wanted of it then, so nothing says it later."""
    assert scenario().warnings == [
        "agent fits no node of this cluster: node.labels.disk == ssd; give one of them the label disk: ssd"
    ]


def test_nodes_that_get_their_labels_later_are_no_reason_to_warn() -> None:
    assert scenario(timeline=[{"at": "5s", "label": "w1", "labels": {"disk": "ssd"}}]).warnings == []
