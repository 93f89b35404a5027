"""What looks like a violation and has a reason, or is left to operators by SwarmKit, too: a file for each."""

from __future__ import annotations

from pathlib import Path

import pytest

import swarmsim

FILES = sorted(Path(__file__).with_name("no_fault").glob("*.yaml"))


@pytest.mark.parametrize("file", FILES, ids=lambda file: file.stem)
@pytest.mark.mostly_slow(keep_every=9)
def test_nobody_is_blamed(file: Path) -> None:
    result = swarmsim.run(file)

    assert result.scenario.by_invariants
    assert result.passed, result.verdicts
