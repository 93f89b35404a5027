"""Compares the wait for silent members of an overlay network with recordings of Docker 29.7.2."""

from pathlib import Path

import pytest

from tests.support import nightly
from .agreement import RECORDINGS, agreements

FILES = sorted((RECORDINGS / "network-sync").glob("*.yaml"))


@pytest.mark.slow
@pytest.mark.parametrize("file", nightly.sample(2, FILES), ids=lambda file: file.stem)
def test_first_task_on_a_network_starts_as_late_as_on_real_docker(file: Path) -> None:
    [result] = agreements([file])

    assert result.differences == {}
    assert "tasks settled" in {duration.kind for duration in result.durations}
    assert [duration for duration in result.durations if not duration.is_within] == []
