"""`strict: true`, the last line of `test`, and baselines whose faults no longer hit."""

import json
from pathlib import Path

import pytest

from tests.support.command import Command

AGENT = """\
cluster: {managers: 1, workers: 2}
services: {agent: {image: "agent:1", deploy: {mode: global}}}
timeline: [{at: 10s, crash: w1}]
"""
PINNED = """\
cluster: {managers: 1, workers: 2}
services: {web: {image: "web:1", deploy: {placement: {constraints: [node.hostname == w1]}}}}
timeline: [{at: 10s, crash: %s, for: 10s}]
"""


@pytest.mark.parametrize(("key", "code"), [("", 0), ("strict: false", 0), ("strict: true", 1), ("strict: yes", 2)])
@pytest.mark.parametrize("verb", ["run", "test"])
def test_the_key_strict_fails_a_caveat(command: Command, verb: str, key: str, code: int) -> None:
    Path("agent.yaml").write_text(f"{AGENT}expect: [{{restored_within: 30s}}]\n{key}\n")

    assert command(f"{verb} agent.yaml --quiet").code == code


def test_the_last_line_counts_the_files_that_passed_with_a_caveat(command: Command) -> None:
    Path("agent.yaml").write_text(f"{AGENT}expect: [{{restored_within: 30s}}]\n")
    Path("pinned.yaml").write_text(PINNED % "w1")

    ran = command("test agent.yaml pinned.yaml --quiet --jobs 1")

    assert ran.out.splitlines()[-1].startswith("PASS: 2 passed (1 with a caveat)")


def test_a_new_scenario_is_strict_and_passes(command: Command) -> None:
    command("new first.yaml")

    assert "\nstrict: true" in Path("first.yaml").read_text()
    assert command("test first.yaml --seeds 1..3 --jobs 1").code == 0


@pytest.mark.parametrize(("option", "code"), [("", 0), ("--strict", 1)])
def test_a_baseline_notices_that_its_fault_no_longer_hits(command: Command, option: str, code: int) -> None:
    Path("pinned.yaml").write_text(PINNED % "w1")
    command("test pinned.yaml --baseline times.json --update-baseline")
    assert "still hits" not in command(f"test pinned.yaml --baseline times.json {option}").out
    Path("pinned.yaml").write_text(PINNED % "w2")

    ran = command(f"test pinned.yaml --baseline times.json {option}")

    assert ran.code == code
    assert "web: no outage, but " in ran.out


def test_a_baseline_that_ended_an_outage_when_the_node_was_marked_down_is_compared_in_that_way(
    command: Command,
) -> None:
    Path("agent.yaml").write_text(AGENT)
    lists = {"measured as downtime": ["agent.yaml"], "interrupted starts": ["agent.yaml"]}
    old = {"seconds short": {"agent.yaml": {"agent": 14.6}}, **lists}

    Path("times.json").write_text(json.dumps(old))
    assert command("test agent.yaml --baseline times.json").code == 0
    Path("times.json").write_text(json.dumps(old | {"vacant nodes": ["agent.yaml"]}))
    assert command("test agent.yaml --baseline times.json").code == 1
