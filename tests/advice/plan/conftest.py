"""Runs `swarmsim plan` on two versions of a stack that a test describes."""

import json
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import pytest

from tests.support.command import Command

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


PlanFiles = Callable[[str], Planned]
PlanChange = Callable[..., Planned]


@pytest.fixture
def plan_files(command: Command) -> PlanFiles:
    """`plan_files("new.yml --from old.yml")` plans in an empty folder, with one seed unless the options name others."""

    def call(options: str) -> Planned:
        report = Path("plan.json")
        report.unlink(missing_ok=True)
        seeds = "" if "--seeds" in options else "--seeds 1"
        ran = command(f"plan {options} {seeds} --jobs 1 --json {report}")
        assert ran.code in (0, 1, 2), ran.text
        return Planned(ran.code, ran.text, json.loads(report.read_text()) if ran.code < 2 else {})

    return call


@pytest.fixture
def plan(plan_files: PlanFiles) -> PlanChange:
    """`plan(old services, new services, "options", **top-level keys of both files)`, for the stack `site`."""

    def call(old: Services, new: Services, options: str = ONE_NODE, **top: Any) -> Planned:
        return plan_files(f"{write('site.yml', new, **top)} --from {write('old.yml', old, **top)} {options}")

    return call
