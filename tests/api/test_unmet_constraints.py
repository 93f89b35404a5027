"""The explanation of unmet constraints names what the nodes have instead, and only what is known of them."""

from __future__ import annotations

from swarmsim.api.constraints import NodeProperties
from swarmsim.api.states import NodeRole
from swarmsim.api.unmet_constraints import describe_unmet

DATABASE = "node.labels.database == true"


def node(name: str, role: NodeRole = NodeRole.WORKER, **labels: str) -> tuple[str, NodeProperties]:
    return name, NodeProperties(name, name, "", role, "", "", labels, {})


def test_a_misspelt_label_is_named_before_a_label_with_another_value() -> None:
    text = describe_unmet((DATABASE,), [node("w1", database="no"), node("w2", databse="true")])

    assert "`databse`" in text
    assert "w1" not in text


def test_a_misspelt_label_is_named_if_another_constraint_excludes_the_node_that_has_it_right() -> None:
    nodes = [node("m1", NodeRole.MANAGER, database="true"), node("w1", databse="true")]

    assert "`databse`" in describe_unmet((DATABASE, "node.role == worker"), nodes)


def test_a_property_that_is_not_recorded_is_not_reported() -> None:
    assert "w1" not in describe_unmet(("node.platform.arch == aarch64",), [node("w1")])
