"""Runs a command on a dump, and reads its JSON report."""

import json
from collections.abc import Callable
from pathlib import Path
from typing import Any, NamedTuple

import pytest

from tests.support.command import Command
from tests.tools.serve.conftest import isolated  # noqa: F401


class Answer(NamedTuple):
    code: int
    text: str  # the output, without line breaks
    data: Any  # the JSON report, or None

    @property
    def problem(self) -> Any:
        """The first problem of the service that `why` was asked about."""
        return self.data["services"][0]["problems"][0]

    @property
    def commands(self) -> list[str]:
        return [step["command"] for step in self.problem["next"]]

    def rules(self, level: str) -> list[str]:
        return [finding["rule"] for finding in self.data["findings"] if finding["level"] == level]


Ask = Callable[[str], Answer]


@pytest.fixture
def ask(command: Command) -> Ask:
    """`ask("why dump.json web --json")` also returns the JSON report."""

    def call(line: str) -> Answer:
        report = Path("report.json")
        report.unlink(missing_ok=True)
        ran = command(f"{line} {report}" if line.endswith("--json") else line)
        assert ran.code in (0, 1, 2), ran.text
        return Answer(ran.code, ran.text, json.loads(report.read_text()) if report.exists() else None)

    return call
