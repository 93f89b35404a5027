"""An explanation is about the time in which the condition was broken, or it is left out."""

from typing import Any

import pytest

import swarmsim
from swarmsim.analysis.checks.verdict import Explanation, Verdict

Data = dict[str, Any]

UPDATE = {"at": "30s", "update": "app", "image": "app:2"}
COMPLETED = {"service": "app", "update": "completed", "within": "1m", "after": "update"}


def verdict(timeline: list[Data], expect: Data, deploy: Data, workers: int = 2, **app: Any) -> Verdict:
    services = {"app": {"image": "app:1", "deploy": {"replicas": 3} | deploy} | app}
    cluster = {"managers": 3, "workers": workers}
    scenario = swarmsim.Scenario(cluster=cluster, services=services, timeline=timeline, expect=[expect])
    return swarmsim.run(scenario, seed=1).verdicts[0]


def explanation(timeline: list[Data], expect: Data, deploy: Data, workers: int = 2) -> Explanation:
    found = verdict(timeline, expect, deploy, workers).explanation
    assert found is not None
    return found


def test_a_late_update_is_explained_neither_by_its_pace_nor_by_its_command() -> None:
    failure = explanation([UPDATE], COMPLETED, {"update_config": {"delay": "40s"}})

    assert failure.headline.endswith("but it was `updating`")
    assert (len(failure.facts), failure.causes) == (1, ())


def test_a_short_break_is_not_explained_by_the_rest_of_the_outage() -> None:
    timeline = [{"at": "10s", "crash": "m1", "for": "3m"}, {"at": "1m", "crash": "m2", "for": "1m"}]

    failure = explanation(timeline, {"service": "app", "running": "5..", "from": "steady"}, {"replicas": 6}, workers=3)

    [loss] = failure.causes
    assert "`crash m1`" in loss
    assert "`crash m2`" in loss
    assert "leader" not in failure.text


def test_crashes_after_the_monitor_period_give_the_lowest_count_and_the_setting() -> None:
    update = UPDATE | {"x-sim": {"run": "10s", "exit": 1}}
    deploy = {"update_config": {"delay": "10s", "failure_action": "rollback"}}

    failure = explanation([update], {"service": "app", "running": "2..", "from": "steady"}, deploy)

    assert failure.headline.endswith("but it had 0")
    assert "monitor: 5s" in failure.text
    assert "restart delay" not in failure.text


def test_a_paused_update_has_one_sentence_on_when_and_why() -> None:
    deploy = {"placement": {"constraints": ["node.role == worker"]}}

    failure = explanation([{"at": "20s", "disk": "w1", "is": "full"}, UPDATE], COMPLETED, deploy, workers=1)

    [sentence] = failure.sentences
    assert failure.headline == "expected the update of app to be `completed` within 60 s, but it was `paused`"
    assert sentence.startswith("Swarm paused it at 30.")
    assert "w1 rejected app." in sentence
    assert sentence.endswith('"… no space left on device".')


def test_a_missing_rollback_is_explained_only_by_the_monitor_period() -> None:
    update = UPDATE | {"x-sim": {"run": "40s", "exit": 1}}
    expect = COMPLETED | {"update": "rollback_completed", "within": "2m"}

    failure = explanation([update], expect, {"update_config": {"failure_action": "rollback"}})

    [sentence] = failure.sentences
    assert failure.headline.endswith("but it completed and was not rolled back")
    assert "monitor: 5s" in sentence


@pytest.mark.parametrize(("since", "until", "is_down"), [("70s", "100s", True), ("50s", "59s", False)])
def test_running_containers_pass_but_say_if_none_serves(since: str, until: str, is_down: bool) -> None:
    update = UPDATE | {"at": "60s", "x-sim": {"health": "never"}}
    expect = {"service": "app", "running": 3, "from": since, "until": until}
    check = {"test": ["CMD", "true"], "interval": "30s"}

    passed = verdict([update], expect, {"update_config": {"parallelism": 0}}, healthcheck=check)

    assert (passed.state, passed.caveat) == ("PASS", "")
    assert ("none serving" in passed.sentence) == is_down
