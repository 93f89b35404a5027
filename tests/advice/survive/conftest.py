"""Runs `swarmsim survive` and `swarmsim run` on a stack that a test describes."""

import json
import pickle
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from pathlib import Path
from shlex import quote
from typing import Any

import pytest

from swarmsim.advice.survive import deployment, examination, runs, sensitivity
from tests.support.command import Command

NFS = {"driver_opts": {"type": "nfs", "device": ":/export", "o": "addr=10.0.0.9"}}
STATELESS = {"x-sim": {"role": "stateless"}}


@dataclass
class SurveyOutput:
    code: int
    lines: list[str]
    data: dict[str, Any]

    @property
    def text(self) -> str:
        """The output, without line breaks."""
        return " ".join(" ".join(self.lines).split())

    @property
    def repeat_command(self) -> str:
        """The command that repeats the worst finding."""
        return next(line.partition("again: ")[2] for line in self.lines if line.lstrip().startswith("again: "))

    @property
    def headlines(self) -> list[str]:
        return [line for line in self.lines if line.startswith(("error[", "warning[", "note["))]

    @property
    def findings(self) -> dict[tuple[str, str], dict[str, Any]]:
        return findings_of(self.data)

    def impact(self, failure: str, service: str) -> dict[str, Any]:
        return next(row for row in self.data["failures"] if row["name"] == failure)["services"].get(service, {})


def findings_of(data: dict[str, Any]) -> dict[tuple[str, str], dict[str, Any]]:
    """Return the affected services of all findings, by cause and service name."""
    return {(group["cause"], item["service"]): item for group in data["findings"] for item in group["services"]}


def write_stack(services: dict[str, Any], **top: Any) -> str:
    services = {name: {"image": f"{name}:1", **keys} for name, keys in services.items()}
    stack = {"services": services, "volumes": {"store": {}, "nfs": NFS}, **top}
    Path("site.yml").write_text(json.dumps(stack, indent=1))
    return "site.yml"


def on(*constraints: str, **deploy: Any) -> dict[str, Any]:
    return {"deploy": {"placement": {"constraints": list(constraints)}, **deploy}}


def skip_fixes(monkeypatch: pytest.MonkeyPatch) -> None:
    """From now on, `survive` reports its findings and its verdict without simulating fixes and alternatives."""
    monkeypatch.setattr(examination.Examination, "find_remedies", lambda *_, **__: None)
    monkeypatch.setattr(sensitivity, "alternatives", lambda _: {})


@pytest.fixture
def without_fixes(monkeypatch: pytest.MonkeyPatch) -> None:
    skip_fixes(monkeypatch)


@pytest.fixture
def in_process(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> None:
    """Run the trials in this process, unless the test uses `forking`. Forking pytest takes as long as a small run."""

    def serial_map(
        work: Callable[[Any], Any], items: Iterable[Any], *_: Any, prepare: Callable[[], None], **__: Any
    ) -> Iterator[Any]:
        prepare()
        for item in items:
            yield pickle.loads(pickle.dumps(work(item)))  # as from a worker

    if "forking" not in request.fixturenames:
        monkeypatch.setattr(runs, "ParallelMap", serial_map)
        monkeypatch.setattr(deployment, "_can_fork", lambda: False)


@pytest.fixture
def forking() -> None:
    """Let `survive` start its worker processes, and fork the runs from the deployment."""


Survive = Callable[..., SurveyOutput]


@pytest.fixture
def survive(command: Command, in_process: None) -> Survive:
    """`survive(services or a file, "options", **top-level keys)`, with one seed unless the options name others."""

    def call(stack: dict[str, Any] | str | Path, options: str = "", **top: Any) -> SurveyOutput:
        file = write_stack(stack, **top) if isinstance(stack, dict) else str(stack)
        code, out, err = command(f"survive {quote(file)} --seeds 1 --jobs 1 --json out.json {options}")
        assert code in (0, 1), out + err
        return SurveyOutput(code, out.splitlines(), json.loads(Path("out.json").read_text()))

    return call


@pytest.fixture
def run(command: Command) -> Callable[..., str]:
    """Provide a function that returns the report of `swarmsim run`, without line breaks."""

    def call(stack: dict[str, Any] | str, options: str = "", **top: Any) -> str:
        file = write_stack(stack, **top) if isinstance(stack, dict) else stack
        return command(f"run {quote(file)} --out '' {options}").text

    return call
