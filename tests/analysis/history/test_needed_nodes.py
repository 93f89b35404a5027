"""The nodes on which a global service needs a task, after each sequence of changes."""

from typing import Any

import pytest

from swarmsim.analysis.history.needed_nodes import NeededNodes
from swarmsim.api.states import Availability, NodeState
from tests.analysis.checks.story import Story

W1 = Story().nodes["w1"]
#: The fields that each word changes. The other words are `start`, `stop`, `leave`, `drop` and `clear`.
CHANGES: dict[str, dict[str, Any]] = {
    "up": {"state": NodeState.READY},
    "unknown": {"state": NodeState.UNKNOWN},
    "down": {"state": NodeState.DOWN},
    "pause": {"availability": Availability.PAUSE},
    "drain": {"availability": Availability.DRAIN},
    "activate": {"availability": Availability.ACTIVE},
    "remove": {"action": "REMOVE"},
    "exclude": {"labels": (("agent", "no"),)},
    "nameless": {"hostname": ""},
    "rejoin": {"id": "w1~2"},
}


def after(words: str, desired_only: bool = False) -> NeededNodes:
    """Apply the words to the host w1, one at each microsecond. Changes that are joined by `+` are one write."""
    needed, node = NeededNodes(desired_only), W1
    for at, word in enumerate(words.split(), 1):
        if word in ("start", "stop"):
            needed.count_task(node.id, 1 if word == "start" else -1, at)
        elif word == "leave":
            needed.release(needed.ids_of("w1"), at)
        elif word in ("drop", "clear"):
            (needed.clear if word == "clear" else needed.drop_vacancies)(at)
        else:
            for part in word.split("+"):
                node = node._replace(**CHANGES[part])
            needed.check_node(node, ("node.labels.agent != no",), at)
    return needed


@pytest.mark.parametrize(
    ("words", "counts"),
    [
        ("up unknown", "11"),
        ("down up", "01"),
        ("nameless", "0"),
        ("pause activate drain", "010"),
        ("up exclude", "10"),
        ("up start pause", "111"),
        ("up start drain stop", "1110"),
        ("drain stop start", "001"),
        # A vacancy ends only with a command.
        ("up down drain", "110"),
        ("up down remove", "110"),
        ("up down exclude", "110"),
        ("up down leave", "110"),
        ("up start pause stop", "1111"),
        ("up down drain activate", "1101"),
        ("up down drain pause", "1100"),
        ("up down drop down", "1100"),
        ("up start clear", "110"),
        # The new node of a host takes the place of the old one, once it is eligible or drained.
        ("up down rejoin+up down", "1111"),
        ("up down rejoin+pause", "111"),
        ("up down rejoin+drain", "110"),
    ],
)
def test_a_node_is_needed_while_it_is_eligible_has_a_task_or_is_vacant(words: str, counts: str) -> None:
    needed = after(words)

    assert "".join(str(needed.count.at(at)) for at in range(1, len(counts) + 1)) == counts


@pytest.mark.parametrize(
    ("words", "is_vacant"), [("up down", True), ("up start pause stop", True), ("up drain", False)]
)
def test_the_managers_desire_no_task_on_a_vacant_node(words: str, is_vacant: bool) -> None:
    needed, desired = after(words), after(words, desired_only=True)

    assert (needed.includes("w1", 9), needed.had_vacancy) == (is_vacant, is_vacant)
    assert (desired.includes("w1", 9), desired.had_vacancy) == (False, False)


def test_a_constraint_that_cannot_be_parsed_is_ignored() -> None:
    needed = NeededNodes()

    needed.check_node(W1, ("nonsense",), 1)

    assert [needed.includes(name, 1) for name in ("w1", "w2")] == [True, False]
