"""Runs that look like violations but are legitimate, or that SwarmKit also leaves to operators: one file each."""

from pathlib import Path

import pytest

import swarmsim

FILES = sorted(Path(__file__).with_name("false_alarms").glob("*.yaml"))


@pytest.mark.parametrize("file", FILES, ids=lambda file: file.stem)
def test_legitimate_run_passes_the_invariants(file: Path) -> None:
    result = swarmsim.run(file)

    assert result.scenario.by_invariants
    assert result.passed, result.verdicts
