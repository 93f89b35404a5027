"""A run begins in the state of the scenario's `now` section, and the managers act on it by their ordinary rules."""

from typing import Any

import pytest

import swarmsim
from swarmsim.errors import ScenarioError
from swarmsim.runner.result import Result
from swarmsim.scenario.loader import Scenario

PAUSED = {
    "update": "paused",
    "specs": {"previous": {"image": "web:1"}},
    "fails": {"current": {"how": "exit", "exit": 3}},
    "tasks": [{"slot": 1, "node": "w1", "spec": "previous"}, {"slot": 2, "state": "failing"}],
}
WEB = {"image": "web:2", "deploy": {"replicas": 2}}


def scenario(state: Any, *timeline: Any, web: Any = WEB, **keys: Any) -> Scenario:
    cluster = {"managers": 3, "workers": 1}
    return Scenario(cluster=cluster, services={"web": web}, now={"web": state}, timeline=list(timeline), **keys)


def serving(result: Result) -> list[str]:
    served = result.history.services.served
    tasks = (task for task, periods in served.items() if periods[-1].until is None)
    return sorted(result.history.tasks.by_id[task].last.image.partition("@")[0] for task in tasks)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("step", "images"),
    [
        ({"label": "w1", "labels": "a=b"}, ["web:1"]),
        ({"rollback": "web"}, ["web:1", "web:1"]),
        ({"update": "web", "image": "web:3"}, ["web:3", "web:3"]),
        ({"update": "web", "deploy": {"labels": {"a": "b"}}}, []),
        ({"drain": "w1"}, []),
        ({"crash": "leader"}, ["web:1"]),
    ],
)
def test_a_spec_fails_until_it_changes(step: Any, images: list[str]) -> None:
    result = swarmsim.run(scenario(PAUSED, {"at": "1s", **step}))

    assert (serving(result), result.passed) == (images, len(images) == 2)


def test_an_update_after_a_rollback_starts_from_the_previous_spec() -> None:
    steps = {"at": "1s", "rollback": "web"}, {"at": "30s", "update": "web", "environment": {"A": "b"}}

    assert serving(swarmsim.run(scenario(PAUSED, *steps))) == ["web:1", "web:1"]


def test_a_replica_that_is_missing_at_the_start_is_an_outage() -> None:
    steps = [{"at": "20s", "rollback": "web"}]

    assert not swarmsim.run(scenario(PAUSED, *steps, expect=[{"service": "web", "restored_within": "10s"}])).passed
    assert swarmsim.run(scenario(PAUSED, *steps, expect=[{"service": "web", "restored_within": "30s"}])).passed


def test_a_container_that_fails_only_after_minutes_does_not_pass() -> None:
    state = {"fails": {"current": {"how": "exit", "after": "5m"}}, "tasks": [{"slot": 1, "state": "failing"}]}

    assert swarmsim.run(scenario(state)).state == "FAIL"


@pytest.mark.parametrize(("attempts", "replicas"), [(1, 2), (2, 1)])
def test_used_attempts_count(attempts: int, replicas: int) -> None:
    web = {**WEB, "deploy": {"replicas": 2, "restart_policy": {"max_attempts": 2}}}
    state = {"tasks": [{"slot": 1, "attempts": attempts}]}

    assert len(serving(swarmsim.run(scenario(state, {"at": "1s", "kill": "web.1"}, web=web)))) == replicas


def test_an_update_keeps_waiting_for_its_pending_task() -> None:
    web = {**WEB, "deploy": {"replicas": 2, "resources": {"reservations": {"memory": "64g"}}}}
    tasks = [{"slot": 1, "state": "waiting"}, {"slot": 2, "spec": "previous"}]
    state = {"update": "updating", "specs": {"previous": {"image": "web:1", "deploy": {"replicas": 2}}}, "tasks": tasks}

    assert serving(swarmsim.run(scenario(state, web=web))) == ["web:1"]


def test_running_tasks_need_no_time_to_start_and_entries_wait_for_them() -> None:
    web = {**WEB, "healthcheck": {"test": "true", "start_period": "5m"}, "x-sim": {"listen": "2m", "pull": "1m"}}

    result = swarmsim.run(
        scenario({"update": "completed"}, {"at": "1ms", "name": "a", "label": "w1", "labels": "a=b"}, web=web)
    )

    assert result.history.entries.began["a"] == result.history.entries.steady_at < 1_000_000
    assert (result.passed, serving(result)) == (True, ["web:2", "web:2"])


def test_the_scheduler_places_a_replica_that_its_node_cannot_take() -> None:
    web = {**WEB, "deploy": {"replicas": 1, "placement": {"constraints": ["node.hostname == m2"]}}}

    result = swarmsim.run(scenario({"tasks": [{"slot": 1, "node": "w1"}]}, web=web))

    assert [container.node for container in result.cluster.containers()] == ["m2"]


def test_the_invariants_start_from_the_specs_and_say_so() -> None:
    judged = scenario(PAUSED, checks="invariants")

    assert swarmsim.run(judged).passed
    assert "This run starts from the specs instead" in judged.describe_now()


@pytest.mark.parametrize(
    ("state", "error"),
    [
        ({"tasks": [{"slot": 1, "spec": "old"}]}, "there is no spec `old`"),
        ({"tasks": [{"slot": 1, "node": "w9"}]}, "w9"),
        ({"tasks": [{"node": "w1"}]}, "`slot` is missing"),
        ({"tasks": [{"slot": 1, "state": "failing"}]}, "say how this task fails"),
        ({"tasks": [{"slot": 1, "state": "given-up"}]}, "restart_policy would restart it"),
        ({"specs": {"previous": {"imag": "web:1"}}}, "imag"),
        ({"specs": {"previous": {"deploy": {"mode": "global"}}}}, "cannot change its mode"),
        ({"update": "stuck"}, "stuck"),
        ("paused", "must be a mapping"),
    ],
)
def test_a_state_that_cannot_be_is_refused(state: Any, error: str) -> None:
    with pytest.raises(ScenarioError, match=error):
        scenario(state)
