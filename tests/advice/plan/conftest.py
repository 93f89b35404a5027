"""Runs `swarmsim plan` on two versions of a stack that a test describes."""

from __future__ import annotations

import json
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import pytest

from swarmsim.cli import app

ONE_NODE = "--managers 1 --workers 0"
NFS = {"driver_opts": {"type": "nfs", "device": ":/export", "o": "addr=10.0.0.9"}}
POSTGRES = {"image": "postgres:16", "volumes": ["rows:/var/lib/postgresql/data"]}
Services = dict[str, dict[str, Any]]


@dataclass
class Planned:
    code: int
    text: str  # the output, without line breaks
    data: dict[str, Any]  # empty if the input was refused

    @property
    def actions(self) -> dict[str, str]:
        return {name: service["action"] for name, service in self.data["services"].items()}

    def rules(self, level: str = "error") -> list[str]:
        return [finding["rule"] for finding in self.data["findings"] if finding["level"] == level]

    def keys(self, service: str) -> list[str]:
        return [change["key"] for change in self.data["services"][service]["changes"]]

    def assumes(self, text: str) -> bool:
        return any(text in sentence for sentence in self.data["assumptions"])


def write(path: str, services: Services, **top: Any) -> str:
    services = {name: {"image": f"{name}:1", **keys} for name, keys in services.items()}
    stack = {"services": services, "volumes": {"rows": {}, "more": {}, "nfs": NFS}, **top}
    Path(path).write_text(json.dumps(stack, indent=1))
    return path


def on(*constraints: str, **deploy: Any) -> dict[str, Any]:
    return {"deploy": {"placement": {"constraints": list(constraints)}, **deploy}}


Command = Callable[[str], Planned]
PlanChange = Callable[..., Planned]


@pytest.fixture
def command(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]) -> Command:
    """`command("new.yml --from old.yml")` plans in an empty folder, with one seed unless the options name others."""
    monkeypatch.chdir(tmp_path)

    def call(options: str) -> Planned:
        report = Path("plan.json")
        report.unlink(missing_ok=True)
        seeds = [] if "--seeds" in options else ["--seeds", "1"]
        code = app.main(["plan", *options.split(), *seeds, "--jobs", "1", "--json", str(report)])
        text = " ".join("".join(capsys.readouterr()).split())
        assert code in (0, 1, 2), text
        return Planned(code, text, json.loads(report.read_text()) if code < 2 else {})

    return call


@pytest.fixture
def plan(command: Command) -> PlanChange:
    """`plan(old services, new services, "options", **top-level keys of both files)`, for the stack `site`."""

    def call(old: Services, new: Services, options: str = ONE_NODE, **top: Any) -> Planned:
        return command(f"{write('site.yml', new, **top)} --from {write('old.yml', old, **top)} {options}")

    return call
