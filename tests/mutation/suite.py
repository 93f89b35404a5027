"""The regression suite as tests for `--tests`: one for each file, judged as `swarmsim test` judges it with one seed.

pytest collects this file only if it is named. The scenarios are loaded once, before the search forks for each mistake.
"""

import pytest

import swarmsim
from swarmsim.scenario.files import shipped

SCENARIOS = {shipped.name_in_suite(file): swarmsim.load(file) for file in sorted(shipped.SUITE.rglob("*.yaml"))}


@pytest.mark.parametrize("name", SCENARIOS)
def test_the_file_passes(name: str) -> None:
    state = swarmsim.run(SCENARIOS[name], gossip=False).state

    assert state == "PASS"
