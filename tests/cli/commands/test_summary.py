"""The summary of `swarmsim test` agrees with its exit code."""

import json
from pathlib import Path

from tests.support.command import Command


def test_an_expected_violation_is_counted_separately(command: Command) -> None:
    code, out, _ = command("test commit-new-only -j1 --json result.json")

    assert code == 0
    assert "outcomes: expected violation ×1\n" in out
    assert json.loads(Path("result.json").read_text())["expected"] == 1


def test_an_expected_violation_does_not_hide_another_one(command: Command) -> None:
    code, out, _ = command("test commit-new-only -j1 --set 'expect=[{violates: raft safety}, {leader_changes: 99}]'")

    assert code == 1
    assert "outcomes: violation ×1\n" in out
