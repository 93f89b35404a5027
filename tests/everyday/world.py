"""Helpers that run a small scenario and inspect its result."""

from pathlib import Path
from typing import Any

import swarmsim
from swarmsim.analysis.report.page import full_lines
from swarmsim.runner.result import Result

SECOND = 1_000_000
SHIPPED = Path(__file__).parents[2] / "scenarios" / "everyday"


def on(node: str, **deploy: Any) -> dict[str, Any]:
    return {"placement": {"constraints": [f"node.hostname == {node}"]}, **deploy}


def service(deploy: dict[str, Any] | None = None, more: dict[str, Any] | None = None, **sim: Any) -> dict[str, Any]:
    return {"image": "app:1", "deploy": deploy or {}, "x-sim": {"start": "500ms", **sim}, **(more or {})}


def run(services: dict[str, Any], *timeline: dict[str, Any], **settings: Any) -> Result:
    settings = {"cluster": {"managers": 1, "workers": 2}, **settings}
    return swarmsim.run(swarmsim.Scenario(services=services, timeline=list(timeline), **settings))


def serving(result: Result, name: str, at: float | None = None) -> int:
    counts = result.history.services.by_name[name].serving
    return counts.now if at is None else counts.at(int(at * SECOND))


def times(result: Result, kind: type, **fields: Any) -> list[float]:
    records = result.trace.of(kind)
    return [r.at / SECOND for r in records if all(getattr(r.event, key) == value for key, value in fields.items())]


def verdict(result: Result, name: str = "applications") -> Any:
    return next(candidate for candidate in result.verdicts if candidate.name == name)


def page(result: Result) -> str:
    """Return the printed report as one line, so that line breaks do not matter."""
    return " ".join(word for line in full_lines(result) for word in line.text.split() if word not in "│┊")
