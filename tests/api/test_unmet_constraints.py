"""The explanation of unmet constraints names what the nodes have instead, and only what is known of them."""

import pytest

from swarmsim.api.constraints import NodeProperties, parse_constraints
from swarmsim.api.states import NodeRole
from swarmsim.api.unmet_constraints import describe_unmet, difference, smallest_unmet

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


@pytest.mark.parametrize(
    ("constraint", "labels", "engine_labels", "named", "is_near_miss"),
    [
        ("node.labels.disk == nvme", {"disk": "nvmee"}, {}, "`nvmee`", True),
        ("node.labels.disk == nvme", {"disk": "hdd"}, {}, "`hdd`", False),
        ("node.labels.rack == rack-11", {"rack": "rack-12"}, {}, "`rack-12`", False),
        ("node.labels.key == a", {"key": "x" * 16}, {}, "x" * 16, False),
        ("node.labels.key == a", {"key": "x" * 17}, {}, "another", False),
        ("node.labels.key == a", {"key": "me:secret"}, {}, "another", False),
        ("node.labels.disk == ssd", {"node.labels.disk": "ssd"}, {}, "prefix", True),
        ("node.labels.disk == ssd", {"labels.disk": "'ssd'"}, {}, "prefix", True),
        ("node.labels.disk == ssd", {"disks": "ssd"}, {}, "`disks`", True),
        ("node.labels.disk == ssd", {"disks": "hdd", "zone": "ssd"}, {}, "", False),
        ("node.labels.shard1 == a", {"shard2": "a"}, {}, "", False),
        ("node.labels.disk == ssd", {}, {"disk": "ssd"}, "of the engine, not", True),
        ("engine.labels.disk == ssd", {"disk": "ssd"}, {}, "of the node, not", True),
        ("node.labels.disk == ssd", {}, {"disk": "hdd"}, "", False),
        ("node.labels.disk != ssd", {"disk": "ssd"}, {}, "", False),
        ("node.label.disk == ssd", {"disk": "ssd"}, {}, "`node.label.disk`", False),
        ("node.platform.arch == amd64", {}, {}, "`x86_64`", False),
        ("node.hostname == wroker-a", {}, {}, "similar", False),
        ("node.hostname == db", {}, {}, "", False),
        ("node.id == wroker-a", {}, {}, "", False),
    ],
)
def test_a_near_miss_is_a_label_that_was_probably_meant_to_meet_the_constraint(
    constraint: str, labels: dict[str, str], engine_labels: dict[str, str], named: str, is_near_miss: bool
) -> None:
    properties = NodeProperties("id", "worker-a", "", NodeRole.WORKER, "linux", "x86_64", labels, engine_labels)

    found = difference(parse_constraints((constraint,))[0], properties)

    assert (bool(found.text), found.is_near_miss) == (bool(named), is_near_miss)
    assert named in found.text


@pytest.mark.parametrize(
    ("nodes", "unmet"), [(["ab"], "c"), (["a", "bc"], "ab"), (["ab", "bc"], "ac"), (["ab", "bc", "ac"], "abc")]
)
def test_the_fewest_constraints_that_no_node_meets_are_named(nodes: list[str], unmet: str) -> None:
    """Each letter is a constraint, and each node is named after those that it meets."""
    constraints = {letter: f"node.labels.{letter} == yes" for letter in "abc"}
    named = [node(name, NodeRole.WORKER, **dict.fromkeys(name, "yes")) for name in nodes]

    text = describe_unmet(tuple(constraints.values()), named)

    assert smallest_unmet(tuple(constraints.values()), named) == tuple(constraints[letter] for letter in unmet)
    assert "".join(letter for letter in "abc" if constraints[letter] in text) == unmet
    assert ("both" in text) == (len(unmet) == 2)


@pytest.mark.parametrize(
    ("constraint", "reason"),
    [
        ("node.role == manager", "no node has this role"),
        ("node.role != worker", "every node has this role"),
        ("engine.labels.disk == ssd", "this engine label"),
        ("node.labels.disk == ssd", "this label"),
        ("node.disk == ssd", "not a node attribute"),
    ],
)
def test_the_reason_names_the_kind_of_property(constraint: str, reason: str) -> None:
    assert describe_unmet((constraint,), [node("w1")]).endswith(reason)


def test_nodes_that_differ_alike_are_grouped_and_three_groups_are_named() -> None:
    text = describe_unmet((DATABASE,), [node(f"w{n}", database=value) for n, value in enumerate("aabcd", 1)])

    assert "w1 and w2" in text
    assert "w4" in text
    assert "w5" not in text
