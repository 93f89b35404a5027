"""Containers that ignore SIGTERM because they hang, or even survive SIGKILL. The times are those of Docker 29.7.2."""

from typing import Any

import pytest

from swarmsim.api.states import TaskState
from swarmsim.runner.result import Result
from swarmsim.trace.events import ContainerExited, ContainerNotKilled, ContainerStarted, TaskChanged
from .world import page, run, service, serving, times, verdict

UPDATE = {"at": "20s", "update": "db", "image": "app:2"}
STUCK = {"at": "19s", "unkillable": "db"}
CHECK = {"healthcheck": {"test": ["CMD", "probe"], "interval": "2s", "timeout": "1s", "retries": 2}}
#: The agent sends SIGTERM one second after the update.
SIGTERM = 21


def alone(*timeline: dict[str, Any], more: dict[str, Any] | None = None, **settings: Any) -> Result:
    db = service(more={"volumes": ["data:/data"], **(more or {})}, stop="2s", accept="two-writers")
    return run({"db": db}, *timeline, cluster={"managers": 1}, volumes={"data": {}}, **settings)


def first_task(result: Result) -> TaskChanged:
    changes = [recorded.event for recorded in result.trace.of(TaskChanged)]
    return [e for e in changes if e.task == changes[0].task][-1]


def near(*seconds: float) -> Any:
    return pytest.approx(list(seconds), abs=0.3)


@pytest.mark.parametrize(
    ("hang", "after", "was_killed"),
    [
        ({"at": "19s"}, 10, True),
        ({"at": "22s"}, 10, True),
        ({"at": "19s", "for": "6s"}, 6, False),
        ({"at": "19s", "for": "11s"}, 10, True),
        ({"at": "10s", "for": "5s"}, 2, False),
    ],
    ids=["before", "while it stops", "resumes", "resumes too late", "over"],
)
def test_a_container_handles_sigterm_only_while_it_does_not_hang(hang: Any, after: int, was_killed: bool) -> None:
    result = alone({"unhealthy": "db", **hang}, UPDATE)

    assert times(result, ContainerExited) == near(SIGTERM + after)
    assert (first_task(result).now, bool(times(result, ContainerExited, code=137))) == (TaskState.SHUTDOWN, was_killed)
    assert result.passed


@pytest.mark.parametrize("grace", [2, 10, 30])
def test_docker_gives_up_14_s_after_the_grace_period_and_starts_a_second_writer(grace: int) -> None:
    result = alone(STUCK | {"for": "2m"}, UPDATE, more={"stop_grace_period": f"{grace}s"}, checks="invariants")

    old = first_task(result)
    assert times(result, ContainerNotKilled) == near(SIGTERM + grace + 14)
    assert times(result, ContainerStarted)[1] < SIGTERM + grace + 15
    assert (old.now, times(result, ContainerExited, code=137)) == (TaskState.FAILED, [139])
    assert old.error == f"cannot stop container: db.1.{old.task}: " + (
        "tried to kill container, but did not receive an exit event"
    )
    assert "two writers on one volume: the old and the new db.1 on m1" in page(result)
    assert "Docker could not kill db.1 on m1, which `docker service ls` does not show" in page(result)
    assert result.passed


@pytest.mark.parametrize(
    "command", [UPDATE, {"at": "20s", "remove": "db"}, {"at": "20s", "scale": "db", "replicas": 0}]
)
def test_a_container_that_never_ends_fails_convergence_without_blaming_the_swarm(command: Any) -> None:
    result = alone(STUCK, command)

    assert verdict(result, "convergence").state == "FAIL"
    assert {finding.name for finding in result.judgement.findings} == {"cannot-be-killed"}
    assert alone(STUCK, command, checks="invariants").judgement.outcome.name == "UNSATISFIABLE"


def test_a_container_that_ends_before_docker_gives_up_is_shut_down() -> None:
    result = alone(STUCK | {"for": "20s"}, UPDATE)

    assert (first_task(result).now, times(result, ContainerExited, code=137)) == (TaskState.SHUTDOWN, [39])
    assert "two writers" not in page(result)


def test_a_container_that_got_no_signal_works_again() -> None:
    result = alone(STUCK | {"for": "20s"})

    assert (serving(result, "db", 30), serving(result, "db"), times(result, ContainerExited)) == (0, 1, [])


def test_a_kill_takes_effect_when_the_last_fault_ends() -> None:
    result = alone(STUCK | {"for": "20s"}, STUCK | {"for": "30s"}, {"at": "20s", "kill": "db"})

    assert (times(result, ContainerExited), serving(result, "db")) == ([49], 1)


def test_a_health_check_cannot_replace_an_unkillable_container() -> None:
    result = alone(STUCK, more=CHECK)

    assert (first_task(result).now, len(times(result, ContainerStarted))) == (TaskState.RUNNING, 1)
    assert verdict(result).state == "FAIL"


def test_an_update_replaces_an_unhealthy_unkillable_container_at_once() -> None:
    result = alone(STUCK, UPDATE | {"at": "60s"}, more=CHECK)

    assert first_task(result).error == "task: non-zero exit (-1): dockerexec: unhealthy container"
    assert 60 < times(result, ContainerStarted)[1] < 64


@pytest.mark.parametrize(
    ("repair", "helps"),
    [({"crash": "m1"}, True), ({"crash": "m1", "how": "process"}, False), ({"stop_engine": "m1"}, False)],
)
def test_only_a_reboot_removes_an_unkillable_container(repair: Any, helps: bool) -> None:
    result = alone(STUCK, UPDATE, {"at": "60s", **repair, "for": "5s"}, duration="5m")

    assert (serving(result, "db"), result.passed) == (1, helps)
    assert len(result.history.tasks.containers) == (1 if helps else 2)
    assert ("still lists the container" in page(result)) is not helps


@pytest.mark.parametrize("restart", [{"stop_engine": "w1"}, {"crash": "w1", "how": "process"}])
def test_a_run_waits_for_an_engine_that_tries_to_stop_an_unkillable_container(restart: Any) -> None:
    result = run({"db": service(starts_on=["w1"])}, STUCK, {"at": "20s", **restart, "for": "30s"})

    assert (result.passed, {finding.name for finding in result.judgement.findings}) == (False, {"cannot-be-killed"})


def test_the_report_does_not_say_that_an_unkillable_container_has_stopped() -> None:
    assert "stops db.1" not in page(alone(STUCK, {"at": "20s", "remove": "db"}))
