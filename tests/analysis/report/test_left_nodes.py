"""The report describes a node that has left the swarm as it was at each time."""

import json
from pathlib import Path
from typing import Any

import pytest

from tests.support.command import Command

LEAVE = {"leave": "m2", "force": True}
JOIN, REMOVE = {"join": "w1"}, {"remove_node": "w1"}


def report(command: Command, *steps: dict[str, Any], managers: int = 1) -> str:
    cluster = {"managers": managers, "workers": 1, "nodes": {"w1": {"labels": {"tier": "app"}}}}
    web = {"image": "web:1", "deploy": {"placement": {"constraints": ["node.labels.tier == app"]}}}
    timeline = [{"at": f"{10 + 40 * i}s", **step} for i, step in enumerate(steps)]
    Path("s.yaml").write_text(json.dumps({"cluster": cluster, "services": {"web": web}, "timeline": timeline}))
    return command("run s.yaml --output=").text


def leaderless(text: str) -> str:
    return text.rpartition("had no working leader")[2].partition("=")[0]


@pytest.mark.parametrize("verb", ["crash", "stop_engine", "freeze", "partition"])
def test_a_fault_of_a_manager_that_has_left_does_not_cost_the_quorum(command: Command, verb: str) -> None:
    causes = leaderless(report(command, LEAVE, {verb: "m2"}, {"scale": "web", "replicas": 2}, managers=2))

    assert "leave m2" in causes
    assert verb not in causes


def test_a_leave_and_the_crash_of_another_manager_are_both_named(command: Command) -> None:
    steps = LEAVE, {"crash": "m2"}, {"crash": "m3"}, {"scale": "web", "replicas": 2}

    causes = leaderless(report(command, *steps, managers=3))

    assert [entry in causes for entry in ("leave m2", "crash m2", "crash m3")] == [True, False, True]


@pytest.mark.parametrize(("steps", "has_rejoined"), [([REMOVE, JOIN], False), ([JOIN, REMOVE], True)])
def test_a_rejoined_node_is_named_only_once_it_exists(command: Command, steps: Any, has_rejoined: bool) -> None:
    text = report(command, {"leave": "w1"}, *steps)

    assert ("removes the old node w1" if has_rejoined else "removes node w1") in text
    assert ("the node that rejoined" in text) is has_rejoined
    assert "m1 and w1 are excluded" in text
