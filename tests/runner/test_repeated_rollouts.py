"""As on Docker, sending the same spec again replaces no task. A run says so, because its uptime then looks too good."""

import pytest

import swarmsim


@pytest.mark.parametrize("force", [False, True])
def test_a_repeated_update_gets_a_warning_unless_it_replaces_tasks(force: bool) -> None:
    update = {"at": "10s", "update": "web", "image": "web:2", "force": force, "every": "1m", "times": 3}
    scenario = swarmsim.Scenario(cluster={"managers": 1}, services={"web": {"image": "web:1"}}, timeline=[update])

    reasons = [item.reason for item in swarmsim.run(scenario).unused if item.kind == "rollout"]

    assert [reason.startswith("2 of its repetitions") for reason in reasons] == ([] if force else [True])
