"""An upper limit on a count is UNKNOWN if, and only if, the run ended while the next such event was due."""

from typing import Any

import pytest

import swarmsim
from swarmsim.runner.result import Result

RESTARTS = {"event": "RestartScheduled", "service": "web", "count": 0}
LOOP = {"run": "2s", "exit": 1}
LOST_WORKER = [{"at": "10s", "crash": "w1"}]


def state(count: dict[str, Any], web: dict[str, Any] | None = None, other: Any = None, **keys: Any) -> str:
    services = {
        "web": {"image": "web:1", "x-sim": web or {}, "deploy": {"placement": {"constraints": ["node.role==worker"]}}},
        "other": {"image": "other:1", "x-sim": other or {}},
    }
    scenario = {"cluster": {"managers": 3, "workers": 1}, "services": services, "expect": [count], **keys}
    result = swarmsim.run(swarmsim.Scenario(**scenario))
    return next(str(v.state) for v in result.verdicts if v.name == result.scenario.expect[0].text)


@pytest.mark.parametrize("web", [{"run": "20s", "exit": 0}, {"run": "15m", "exit": 1}, {"run": "30d", "exit": 1}])
def test_a_container_that_is_due_to_exit_leaves_its_restarts_unknown(web: Any) -> None:
    assert state(RESTARTS, web) == "UNKNOWN"


@pytest.mark.parametrize("event", ["RestartScheduled", "ContainerStarted", "ContainerExited"])
def test_a_limit_that_a_crash_loop_has_yet_to_reach_is_unknown(event: str) -> None:
    assert state({"event": event, "service": "web", "count": "..500"}, LOOP) == "UNKNOWN"


def test_the_next_attempt_of_a_task_that_cannot_start_is_due() -> None:
    assert state({**RESTARTS, "count": "..500"}, {"fail": "pull"}) == "UNKNOWN"


@pytest.mark.slow
def test_a_far_exit_is_due_beside_a_crash_loop() -> None:
    assert state(RESTARTS, {"run": "30d", "exit": 1}, LOOP) == "UNKNOWN"


@pytest.mark.parametrize(
    "count",
    [
        {"event": "RestartScheduled", "service": "other", "count": 0},
        {"event": "ContainerExited", "service": "web", "code": 137, "count": 0},
        {"event": "OutOfMemory", "count": 0},
        {"event": "ContainerStarted", "service": "web", "count": "1.."},
        {**RESTARTS, "until": "10s"},
    ],
)
def test_a_count_passes_if_only_other_events_are_due(count: dict[str, Any]) -> None:
    assert state(count, {"run": "20s", "exit": 0}) == "PASS"


@pytest.mark.parametrize(("duration", "expected"), [("10s", "PASS"), ("1m", "FAIL")])
def test_a_duration_decides_the_count(duration: str, expected: str) -> None:
    assert state(RESTARTS, {"run": "20s", "exit": 0}, duration=duration) == expected


@pytest.mark.slow
@pytest.mark.parametrize(("crashed", "expected"), [(["m1", "m2"], "UNKNOWN"), (["m1"], "PASS")])
def test_elections_without_a_quorum_are_always_due(crashed: list[str], expected: str) -> None:
    assert state({"event": "BecameCandidate", "count": "..500"}, timeline=[{"at": "10s", "crash": crashed}]) == expected


@pytest.mark.slow
@pytest.mark.parametrize(
    ("fields", "expected"), [({"now": "ORPHANED", "count": 0}, "UNKNOWN"), ({"count": "..99"}, "PASS")]
)
def test_housekeeping_is_due_only_for_a_count_that_names_it(fields: dict[str, Any], expected: str) -> None:
    assert state({"event": "TaskChanged", **fields}, timeline=LOST_WORKER) == expected


def test_a_run_at_rest_is_not_repeated(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(Result, "_with_duration", lambda *_: pytest.fail("repeated"))

    assert state(RESTARTS, timeline=[{"at": "10s", "scale": "web", "replicas": 2}]) == "PASS"
