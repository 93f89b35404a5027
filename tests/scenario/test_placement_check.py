"""If no node meets a service's constraints, a warning says so and suggests an option that helps."""

from typing import Any

import pytest

from swarmsim.api.specs import ContainerSpec, Placement, Platform, ServiceSpec, TaskSpec
from swarmsim.scenario.deployment.placement_check import unmet_constraint_warnings
from swarmsim.scenario.language.cluster_schema import HostConfig
from swarmsim.scenario.loader import Scenario

HOSTS = [
    HostConfig("m1", "manager"),
    HostConfig("w1", "worker", labels={"zone": "a"}),
    HostConfig("w2", "worker", platform=Platform("linux", "aarch64"), engine_labels={"disk": "ssd"}),
]


def warnings_for(*constraints: str) -> list[str]:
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
def test_constraints_that_some_node_meets_cause_no_warning(constraints: tuple[str, ...]) -> None:
    assert warnings_for(*constraints) == []


def test_a_missing_label_is_reported_with_the_option_that_adds_it() -> None:
    assert warnings_for("node.labels.disk == ssd") == [
        "db fits no node of this cluster: node.labels.disk == ssd; write --label w1:disk=ssd"
    ]


def test_a_label_is_suggested_for_a_node_that_meets_the_other_constraints() -> None:
    warnings = warnings_for("node.role == manager", "node.labels.disk == ssd", "node.labels.zone == b")

    assert warnings[0].endswith("; write --label m1:disk=ssd --label m1:zone=b")


@pytest.mark.parametrize("constraint", ["node.hostname == db01", "node.labels.zone != ", "node.platform.os == windows"])
def test_nothing_is_advised_where_a_label_cannot_help(constraint: str) -> None:
    assert all("write" not in text for text in warnings_for(constraint))


def test_a_malformed_constraint_is_left_to_the_api() -> None:
    assert warnings_for("node.role = manager") == []


@pytest.mark.parametrize(
    ("constraint", "advice"),
    [
        ("server.type == front", "`server.type` is not a node attribute; write node.labels.server.type"),
        ("node.label.disk == ssd", "`node.label.disk` is not a node attribute; write node.labels.disk"),
        ("node.name == w1", "`node.name` is not a node attribute; write node.hostname"),
        ("node.platform.arch == amd64", "no engine reports its architecture as amd64; write x86_64"),
    ],
)
def test_a_constraint_that_can_never_match_is_reported_with_a_correction(constraint: str, advice: str) -> None:
    assert warnings_for(constraint)[0].endswith(f"; {advice}")


def scenario(**more: Any) -> Scenario:
    placement = {"constraints": ["node.labels.disk == ssd"]}
    return Scenario(
        cluster={"managers": 1, "workers": 1},
        services={"agent": {"image": "a:1", "deploy": {"mode": "global", "placement": placement}}},
        **more,
    )


def test_a_global_service_that_fits_no_node_causes_a_warning() -> None:
    """The service then has no desired tasks, so no later check would report it."""
    assert scenario().warnings == [
        "agent fits no node of this cluster: node.labels.disk == ssd; give one of them the label disk: ssd"
    ]


def test_a_label_that_is_added_later_prevents_the_warning() -> None:
    assert scenario(timeline=[{"at": "5s", "label": "w1", "labels": {"disk": "ssd"}}]).warnings == []
