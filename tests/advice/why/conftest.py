"""Runs a command in an empty folder."""

from __future__ import annotations

import json
import shlex
from collections.abc import Callable
from pathlib import Path
from typing import Any, NamedTuple

import pytest

from swarmsim.cli import app
from tests.tools.serve.conftest import isolated  # noqa: F401


class Ran(NamedTuple):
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


Command = Callable[[str], Ran]


@pytest.fixture
def command(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]) -> Command:
    """`command("why dump.json web --json")` also returns the JSON report."""
    monkeypatch.chdir(tmp_path)

    def call(line: str) -> Ran:
        report = Path("report.json")
        report.unlink(missing_ok=True)
        code = app.main([*shlex.split(line), *([report.name] if line.endswith("--json") else [])])
        text = " ".join("".join(capsys.readouterr()).split())
        assert code in (0, 1, 2), text
        return Ran(code, text, json.loads(report.read_text()) if report.exists() else None)

    return call
