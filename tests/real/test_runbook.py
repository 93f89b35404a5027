"""Compares the example `maintenance` with a recording of Docker 29.7.2."""

import pytest

from .agreement import RECORDINGS, agreements


@pytest.mark.slow
def test_draining_and_rebooting_each_worker_goes_as_on_real_docker() -> None:
    [result] = agreements([RECORDINGS / "runbooks" / "maintenance.yaml"])

    assert result.differences == {}
    assert [duration.is_within for duration in result.durations] == [True] * 6
