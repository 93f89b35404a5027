"""Typical mistakes of students, each as one replacement in a reference solution."""

import tomllib
from pathlib import Path

from swarmsim.lab import raft_rules, reconciler_rules, rules

TABLE = tomllib.loads(Path(__file__).with_name("rules.toml").read_text(encoding="utf-8"))
#: By name: the stage that must find it, the correct text and the wrong text.
RAFT, RECONCILER = (
    {name: (row["stage"], row["right"], row["wrong"]) for name, row in TABLE[lab].items()}
    for lab in ("raft", "reconciler")
)


def rule_of(row: dict[str, str]) -> rules.Rule:
    return (vars(rules) | vars(raft_rules) | vars(reconciler_rules))[row["rule"]]


def solution(name: str) -> Path:
    return Path(__file__).with_name(f"{name}_solution.py")


def source(name: str, right: str = "", wrong: str = "") -> str:
    text = solution(name).read_text(encoding="utf-8")
    assert not right or text.count(right) == 1, right
    return text.replace(right, wrong)


def raft_with(bug: str) -> str:
    """Return the Raft solution that has this bug."""
    stage, right, wrong = RAFT[bug]
    return source("raft_snapshot" if stage == "snapshots" else "raft", right, wrong)
