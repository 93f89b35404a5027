"""Asks `run`, `plan`, `survive` and a baseline about the same change to one service."""

import json
from contextlib import redirect_stdout
from io import StringIO
from pathlib import Path
from typing import Any

import pytest

from swarmsim.cli import app
from tests.advice.plan.conftest import plan, plan_files
from tests.advice.survive.conftest import in_process, survive, without_fixes

__all__ = ["in_process", "plan", "plan_files", "survive", "without_fixes"]

NODES = "--managers 1 --workers 2"
VOLUMES = {
    "one": {},
    "two": {},
    "by-id": {"name": "rows-{{ .Task.ID }}"},
    "by-name": {"name": "{{.Task.Name}}"},
    "by-slot": {"name": "rows-{{.Task.Slot}}"},
    "nfs": {"driver_opts": {"type": "nfs", "device": ":/export", "o": "addr=10.0.0.9"}},
}


@pytest.fixture(autouse=True)
def _in_a_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def pinned(image: str, *mounts: Any, node: str = "w1", mode: str = "replicated", **keys: Any) -> dict[str, Any]:
    deploy = {"mode": mode, "placement": {"constraints": [f"node.hostname == {node}"]}}
    return {"image": image, "volumes": list(mounts), "deploy": deploy, **keys}


def call(arguments: str) -> tuple[int, str]:
    """Return a command's exit code, and its output without line breaks."""
    with redirect_stdout(StringIO()) as out:
        code = app.main(arguments.split())
    assert code in (0, 1), arguments
    return code, " ".join(out.getvalue().replace("│", "").split())


class Change:
    """Two versions of the service `db`. The deploy replaces its container even if they are the same."""

    def __init__(self, old: dict[str, Any], new: dict[str, Any] | None = None) -> None:
        for name, keys in (("old.yml", old), ("new.yml", {**(new or old), "labels": {"release": "2"}})):
            Path(name).write_text(json.dumps({"services": {"db": keys}, "volumes": VOLUMES}))

    def run(self) -> tuple[bool, str]:
        _, text = call(f"run old.yml --deploy new.yml@20s --stack s {NODES} --out= --all")
        return "data lost:" in text or "data left behind:" in text, text

    def plan(self) -> tuple[bool, str]:
        _, text = call(f"plan new.yml --from old.yml --stack s {NODES} --seeds 1 --jobs 1")
        return "error[empty-volume]" in text, text

    def survive(self) -> tuple[bool, str]:
        """Judge an update of the old version."""
        _, text = call(f"survive old.yml --failure update --stack s {NODES} --seeds 1 --jobs 1")
        return "error[empty-volume]" in text, text

    def baseline(self) -> tuple[bool, str]:
        Path("known.json").unlink(missing_ok=True)
        options = f"--failure deploy --baseline known.json --stack s {NODES} --seeds 1 --jobs 1"
        call(f"survive old.yml {options} --update-baseline")
        _, text = call(f"survive new.yml {options}")
        return "error[data-moved]" in text, text
