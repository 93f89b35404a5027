"""Says why nodes do not meet placement constraints, for a run and for a real swarm. Docker's error only counts them."""

import re
from collections.abc import Mapping, Sequence
from itertools import combinations
from typing import NamedTuple

from swarmsim.text import closest_match, join_and
from .constraints import Constraint, NodeProperties, is_known_key, matches, parse_constraints

#: A label's value is quoted only if it is this plain, because labels sometimes hold credentials.
_PLAIN_VALUE = re.compile(r"[\w.-]{0,16}")
_SIMILARITY = 0.8
_MAX_REMARKS = 3
_PROPERTY_NAMES = {
    "node.id": "id",
    "node.hostname": "hostname",
    "node.role": "role",
    "node.ip": "address",
    "node.platform.os": "operating system",
    "node.platform.arch": "architecture",
}

#: Nodes with the names that a report gives them.
NamedNodes = Sequence[tuple[str, NodeProperties]]


class Difference(NamedTuple):
    """What a node has in place of what a constraint asks for."""

    text: str = ""  # a clause such as "the label is called `databse`", or "" if there is nothing to add
    is_near_miss: bool = False  # the node has a label that was probably meant to meet the constraint


def smallest_unmet(constraints: tuple[str, ...], nodes: NamedNodes) -> tuple[str, ...]:
    """Return one constraint that no node meets, or else two that none meets together, or else all of them."""
    subsets = (subset for size in (1, 2) for subset in combinations(constraints, size))
    return next((subset for subset in subsets if not _matching(subset, nodes)), constraints)


def describe_unmet(constraints: tuple[str, ...], nodes: NamedNodes) -> str:
    """Say why none of the nodes meets all the constraints, and what those have that come close."""
    if unmet := [text for text in constraints if not _matching((text,), nodes)]:
        return "; ".join(_describe_one(text, nodes) for text in unmet)
    constraints = smallest_unmet(constraints, nodes)
    parts = [f"`{text}` matches {join_and(_matching((text,), nodes))}" for text in constraints]
    parts += [remark for text in constraints for remark in _remarks(text, nodes, only_near_misses=True)]
    return f"no node meets {'both' if len(constraints) == 2 else 'all'} constraints: {'; '.join(parts)}"


def _matching(constraints: tuple[str, ...], nodes: NamedNodes) -> list[str]:
    return [name for name, node in nodes if matches(parse_constraints(constraints), node)]


def _describe_one(text: str, nodes: NamedNodes) -> str:
    key, is_equal, _ = parse_constraints((text,))[0]
    unmet = f"the constraint `{text}` cannot be met"
    if not is_known_key(key):
        return f"{unmet}, because `{key}` is not a node attribute"
    noun = _PROPERTY_NAMES.get(key.lower(), "engine label" if key.lower().startswith("engine.") else "label")
    remarks = _remarks(text, nodes, only_near_misses=True) or _remarks(text, nodes, only_near_misses=False)
    return "; ".join([f"{unmet}, because {'no' if is_equal else 'every'} node has this {noun}", *remarks])


def _remarks(text: str, nodes: NamedNodes, only_near_misses: bool) -> list[str]:
    """Return a clause for each group of nodes that differ from the constraint in the same way."""
    (constraint,), groups = parse_constraints((text,)), dict[str, list[str]]()
    for name, node in nodes:
        unmet = Difference() if matches([constraint], node) else difference(constraint, node)
        if unmet.text and (unmet.is_near_miss or not only_near_misses):
            groups.setdefault(unmet.text, []).append(name)
    return [f"on {join_and(names)}, {clause}" for clause, names in groups.items()][:_MAX_REMARKS]


def label_of(constraint: Constraint) -> tuple[str, str]:
    """Return `node` or `engine`, and the name of the label that the constraint tests. Both are "" for other keys."""
    match = re.fullmatch(r"(?i)(node|engine)\.labels\.(.+)", constraint.key)
    return (match[1].lower(), match[2]) if match else ("", "")


def difference(constraint: Constraint, node: NodeProperties) -> Difference:
    """Describe the node's side of an unmet constraint. A joining node, or one in an old trace, may lack properties."""
    kind, name = label_of(constraint)
    if not is_known_key(constraint.key):
        return Difference(f"`{constraint.key}` is not a node attribute")
    if not constraint.equal:
        return Difference()
    if constraint.key.lower() == "node.platform.arch" and node.arch:
        return Difference(f"the node reports `{node.arch}`")
    if constraint.key.lower() == "node.hostname" and _is_similar(constraint.value, node.hostname):
        return Difference("the node's name is only similar")
    if not kind:
        return Difference()
    own, other = (node.labels, node.engine_labels) if kind == "node" else (node.engine_labels, node.labels)
    return _near_label(constraint, name, own) or _label_of_other_kind(constraint, kind, name, other)


def _near_label(constraint: Constraint, name: str, labels: Mapping[str, str]) -> Difference | None:
    if name in labels:
        is_typo = _is_similar(constraint.value, labels[name]) and not re.search(r"\d", constraint.value)
        shown = f"`{labels[name]}`" if _PLAIN_VALUE.fullmatch(labels[name]) else "another one"
        return Difference(f"the label's value is {shown}", is_typo)
    for key in (key for key, value in labels.items() if constraint.matches(value.strip("\"' "))):
        if key.lower() in (constraint.key.lower(), f"labels.{name}".lower()):
            return Difference(f"the label is called `{key}`, and the prefix belongs only in the constraint", True)
        if _is_similar(name, key) and not re.search(r"\d", name):
            return Difference(f"the label is called `{key}`", True)
    return None


def _label_of_other_kind(constraint: Constraint, kind: str, name: str, labels: Mapping[str, str]) -> Difference:
    if name in labels and constraint.matches(labels[name]):
        return Difference(
            f"`{name}` is a label of the {'engine' if kind == 'node' else 'node'}, not of the {kind}", True
        )
    return Difference()


def _is_similar(text: str, other: str) -> bool:
    return bool(closest_match(text.lower(), [other.lower()], _SIMILARITY))
