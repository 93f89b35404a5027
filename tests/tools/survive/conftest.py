"""Runs `swarmsim survive` and `swarmsim run` on a stack that a test describes."""

from __future__ import annotations

import json
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import pytest

from swarmsim.cli import app

NFS = {"driver_opts": {"type": "nfs", "device": ":/export", "o": "addr=10.0.0.9"}}
STATELESS = {"x-sim": {"role": "stateless"}}


@dataclass
class Surveyed:
    code: int
    lines: list[str]
    data: dict[str, Any]

    @property
    def text(self) -> str:
        """Without the line breaks."""
        return " ".join(" ".join(self.lines).split())

    @property
    def hits(self) -> dict[tuple[str, str], dict[str, Any]]:
        return hits_of(self.data)

    def impact(self, failure: str, service: str) -> dict[str, Any]:
        return next(row for row in self.data["failures"] if row["name"] == failure)["services"].get(service, {})


def hits_of(data: dict[str, Any]) -> dict[tuple[str, str], dict[str, Any]]:
    """By cause and service."""
    return {(one["cause"], hit["service"]): hit for one in data["findings"] for hit in one["services"]}


def write_stack(services: dict[str, Any], **top: Any) -> str:
    services = {name: {"image": f"{name}:1", **keys} for name, keys in services.items()}
    stack = {"services": services, "volumes": {"store": {}, "nfs": NFS}, **top}
    Path("site.yml").write_text(json.dumps(stack, indent=1))
    return "site.yml"


def on(*constraints: str, **deploy: Any) -> dict[str, Any]:
    return {"deploy": {"placement": {"constraints": list(constraints)}, **deploy}}


Survive = Callable[..., Surveyed]


@pytest.fixture
def survive(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]) -> Survive:
    """`survive(services or a file, "options", **top-level keys)`, with one seed unless the options name others."""
    monkeypatch.chdir(tmp_path)

    def call(stack: dict[str, Any] | str | Path, options: str = "", **top: Any) -> Surveyed:
        file = write_stack(stack, **top) if isinstance(stack, dict) else str(stack)
        code = app.main(["survive", file, "--seeds", "1", "--jobs", "1", "--json", "out.json", *options.split()])
        out, err = capsys.readouterr()
        assert code in (0, 1), out + err
        return Surveyed(code, out.splitlines(), json.loads(Path("out.json").read_text()))

    return call


@pytest.fixture
def run(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]) -> Callable[..., str]:
    """The report of `swarmsim run`, without the line breaks."""
    monkeypatch.chdir(tmp_path)

    def call(stack: dict[str, Any] | str, options: str = "", **top: Any) -> str:
        app.main(
            ["run", write_stack(stack, **top) if isinstance(stack, dict) else stack, "--out", "", *options.split()]
        )
        return " ".join("".join(capsys.readouterr()).split())

    return call
