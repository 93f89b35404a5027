"""`swarmsim plan` reports lost data exactly where a real deploy lost a marker file. No daemon is needed."""

import json
from typing import Any

import pytest

from swarmsim.cli import app
from .deploy_outcome import STACK
from .markers import CASES, CLUSTER, RECORDING, stack_files

REAL = json.loads(RECORDING.read_text(encoding="utf-8"))


@pytest.fixture(scope="module")
def findings(tmp_path_factory: pytest.TempPathFactory) -> list[dict[str, Any]]:
    folder = tmp_path_factory.mktemp("markers")
    for name, text in REAL["files"].items():
        (folder / name).write_text(text, encoding="utf-8")
    options = f"--stack {STACK} --managers {CLUSTER['managers']} --workers {CLUSTER['workers']} --seeds 1 --jobs 1"
    with pytest.MonkeyPatch.context() as patch:
        patch.chdir(folder)
        assert app.main(["plan", "new.yml", "--from", "old.yml", *options.split(), "--json", "plan.json"]) in (0, 1)
    return list(json.loads((folder / "plan.json").read_text(encoding="utf-8"))["findings"])


def test_the_recording_is_of_the_current_cases() -> None:
    assert REAL["files"] == stack_files(), "record again with `python -m tests.real.markers --dockerd PATH`"


def test_each_marker_was_written_and_each_container_replaced() -> None:
    for name, case in REAL["cases"].items():
        assert case["old"]["marker"], name
        assert case["old"]["container"] != case["new"]["container"], name


@pytest.mark.parametrize("name", CASES)
def test_the_plan_fails_exactly_if_the_marker_was_lost(name: str, findings: list[dict[str, Any]]) -> None:
    levels = [each["level"] for each in findings if each["rule"] == "empty-volume" and name in each["services"]]

    assert ("error" in levels) == (not REAL["cases"][name]["new"]["marker"])
