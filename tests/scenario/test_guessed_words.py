"""A selector may be written as a Docker constraint, and a guessed verb leads to the one that fits its target."""

import json
from pathlib import Path

import pytest

from swarmsim.runner.run import run
from swarmsim.scenario.loader import Scenario
from swarmsim.trace.events import HostCrashed
from tests.support.command import Command

START = {
    "cluster": {"managers": 1, "workers": 2, "nodes": {"w1": {"labels": {"zone": "a"}}}},
    "services": {"web": {"image": "nginx:1.27"}},
    "duration": "11s",
}


@pytest.mark.parametrize(
    ("selector", "nodes"),
    [
        ("zone=a", ["w1"]),
        ("node.labels.zone == a", ["w1"]),
        ("node.labels.zone==a", ["w1"]),
        ("node.hostname == w2", ["w2"]),
        ("node.role == worker", ["w1", "w2"]),
    ],
)
def test_a_constraint_selects_the_nodes_that_meet_it(selector: str, nodes: list[str]) -> None:
    result = run(Scenario.from_data(START | {"timeline": [{"at": "10s", "crash": selector}]}, "guess.yaml"), 1)

    assert [recorded.event.node for recorded in result.trace.of(HostCrashed)] == nodes


@pytest.mark.parametrize(("target", "verb"), [("web.1", "unhealthy"), ("w1", "freeze")])
def test_hang_leads_to_the_verb_for_its_target(target: str, verb: str, command: Command) -> None:
    Path("guess.yaml").write_text(json.dumps(START | {"timeline": [{"at": "10s", "hang": target}]}))

    assert f"{verb}: {target}" in command("validate guess.yaml").text
