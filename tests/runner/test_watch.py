"""The end of a run that has no `duration` (docs/scenarios.md#time)."""

from __future__ import annotations

import swarmsim
from swarmsim.scenario.loader import Scenario


def test_an_update_that_never_ends_does_not_keep_the_run_going() -> None:
    """A job that is rolled back stays in ROLLBACK_STARTED, because no updater handles jobs."""
    scenario = Scenario(
        cluster={"managers": 1},
        services={"job": {"image": "a:1", "deploy": {"mode": "replicated-job"}, "x-sim": {"run": "5s"}}},
        timeline=[{"at": "20s", "update": "job", "force": True}, {"at": "40s", "rollback": "job"}],
    )

    result = swarmsim.run(scenario, seed=1)

    assert result.passed
    assert result.ended_at < 120_000_000
