"""The baselines that the releases from 0.4.0 on wrote for a shipped example are still compared."""

from pathlib import Path

import pytest

from tests.support.command import Command

BASELINES = (Path(__file__).parent / "testdata" / "released-baselines.jsonl").read_text().splitlines()


@pytest.mark.parametrize("baseline", BASELINES, ids=range(len(BASELINES)))
def test_unchanged_example_passes_against_the_baseline_of_a_release(baseline: str, command: Command) -> None:
    Path("times.json").write_text(baseline)

    assert command("test worker-crash --jobs 1 --baseline times.json").code == 0
