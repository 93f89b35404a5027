"""The rollback of an unhealthy release has the endings that were recorded on real engines."""

from collections import Counter

import pytest

import swarmsim
from swarmsim.api.states import UpdateState
from swarmsim.machine import SECOND

DEPLOY = {"replicas": 3, "restart_policy": {"delay": "20s"}, "update_config": {"failure_action": "rollback"}}
WEB = {"image": "web:1", "healthcheck": {"test": ["CMD", "check"], "interval": "2s"}, "deploy": DEPLOY}
RELEASE = {"at": "10s", "update": "web", "image": "web:2", "x-sim": {"listen": "10m"}}


def ending(seed: int) -> str:
    cluster = {"managers": 1, "workers": 2}
    scenario = swarmsim.Scenario(cluster=cluster, services={"web": WEB}, timeline=[RELEASE], checks="invariants")
    result = swarmsim.run(scenario, seed)
    web = result.history.services.by_name["web"]
    assert (result.passed, web.update.now, web.serving.now) == (True, UpdateState.ROLLBACK_COMPLETED, 3)
    if any(level.serving == 1 for level in web.levels if level.at > 10 * SECOND):
        return "second replica stopped"
    early_by = web.serving.times[-1] - web.update.times[-1]
    assert early_by < 0 or 20 * SECOND < early_by < 25 * SECOND  # the restart delay, a start and a probe
    return "completed first" if early_by > 0 else "replica first"


def test_the_default_seeds_of_plan_and_survive_include_a_rollback_that_completes_early() -> None:
    assert "completed first" in map(ending, (1, 2, 3))


@pytest.mark.nightly
def test_each_ending_is_about_as_frequent_as_on_real_engines() -> None:
    real = {"completed first": 8 / 15, "replica first": 5 / 15, "second replica stopped": 2 / 15}

    counts = Counter(map(ending, range(1, 301)))

    assert {name: count / 300 for name, count in counts.items()} == pytest.approx(real, abs=0.1)
