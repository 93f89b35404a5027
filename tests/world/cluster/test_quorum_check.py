"""The leader of a pre-formed cluster starts at a random point between two quorum checks."""

import pytest

import swarmsim
from swarmsim.trace.events import BecameFollower


@pytest.mark.slow
def test_the_seed_decides_whether_an_isolated_leader_steps_down_after_10_or_20_seconds() -> None:
    scenario = swarmsim.Scenario(
        cluster={"managers": 2, "workers": 0}, timeline=[{"at": "5s", "partition": ["m1"]}], duration="30s"
    )
    waits = []
    for seed in range(1, 21):
        followers = swarmsim.run(scenario, seed).trace.of(BecameFollower)
        waits.append(next(record.at for record in followers if record.at and record.event.node == "m1") / 1e6 - 5)

    assert 9 <= min(waits) < 12
    assert 18 < max(waits) <= 20
