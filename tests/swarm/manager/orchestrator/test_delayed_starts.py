"""Whether a task is replaced and when its replacement is released (SwarmKit's restart.go and taskinit/init.go)."""

from typing import Any

import pytest

from swarmsim.api.objects import Task
from swarmsim.api.specs import (
    ReplicatedJob,
)
from swarmsim.api.states import Availability, NodeState
from swarmsim.machine import Micros
from swarmsim.swarm.manager.orchestrator import (
    ReplicatedOrchestrator,
)
from swarmsim.swarm.manager.orchestrator.restart import RestartSupervisor, start_now
from swarmsim.swarm.manager.orchestrator.slot import SlotTuple
from swarmsim.trace.events import DelayChosen, RestartOverruled
from .world import (
    ANY,
    COMPLETE,
    FAILED,
    MS,
    READY,
    RUNNING,
    SECOND,
    SHUTDOWN,
    Leader,
    node,
    policy,
    service,
    task,
)

WEB = service("web", restart=policy(delay=5 * SECOND))


def draining() -> tuple[Leader, RestartSupervisor, Any]:
    """Return a leader on which a replacement waits for web.1 to stop, its supervisor, and its outbox."""
    leader = Leader(node("n1", availability=Availability.DRAIN), WEB, task(WEB, 1, RUNNING, node="n1"))
    restarts = leader.start(name="orchestrator").restarts
    return leader, restarts, leader.fake.machines["orchestrator"]


def test_a_second_delayed_start_cancels_the_first() -> None:
    leader, restarts, out = draining()
    (first,) = restarts.delays.values()

    restarts.delay_start(None, first.task_id, 10 * SECOND, 0, 0, out)
    assert first.done.fired

    leader.report("web.1", SHUTDOWN)
    leader.change_node("n1", NodeState.DOWN)
    assert leader.task_desired(first.task_id) == "READY"

    leader.run(10 * SECOND)
    assert leader.task_desired(first.task_id) == "RUNNING"


def test_a_release_stops_the_timeout_for_the_old_task() -> None:
    leader, _, out = draining()
    assert out.timers

    leader.report("web.1", SHUTDOWN)

    assert not out.timers


@pytest.mark.parametrize("delay", [60 * SECOND, 90 * SECOND])
def test_the_minute_for_the_old_task_runs_during_the_restart_delay(delay: Micros) -> None:
    leader, restarts, out = draining()
    old, new = leader.tasks("web")
    restarts.delay_start(old, new.id, delay, 0, 0, out)
    seen = []
    for time in (delay - 1, delay):
        leader.fake.at(time, lambda: seen.append(leader.task_desired(new.id)))

    leader.run(delay)

    assert seen == ["READY", "RUNNING"]


def test_a_task_is_not_released_twice() -> None:
    leader = Leader(task(WEB, desired=RUNNING))
    before = leader.store.index

    leader.fake.commit(start_now("web.1"))

    assert leader.store.index == before


# -- the policy --
def test_a_completed_job_task_is_not_restarted_even_with_the_condition_any() -> None:
    job = service("job", ReplicatedJob(), restart=policy(ANY))
    restarts = RestartSupervisor(Leader().store)

    assert restarts.refusal(task(job, 1, COMPLETE), job)
    assert not restarts.refusal(task(job, 1, FAILED), job)


@pytest.mark.parametrize(("earlier", "current", "is_refused"), [(1, 1, True), (0, 1, False), (1, 0, False)])
def test_max_attempts_0_neither_counts_nor_limits_restarts(earlier: int, current: int, is_refused: bool) -> None:
    before, web = (service("web", restart=policy(max_attempts=limit)) for limit in (earlier, current))
    restarts = RestartSupervisor(Leader().store)

    restarts.record(before, SlotTuple(1, ""), task(before), 0)

    assert bool(restarts.refusal(task(web, 1, FAILED), web)) == is_refused


# -- a new leader --
def test_a_new_leader_releases_a_task_at_once_if_its_delay_has_just_ended() -> None:
    leader = Leader(WEB, task(WEB, 1, READY, READY), task(service("removed")), commit_latency=MS)
    leader.run(5 * SECOND)

    leader.start()
    leader.run_for(MS)  # only the commit of the repairs

    assert leader.task_desired("web.1") == "RUNNING"


def test_a_new_leader_resumes_the_delay_of_a_task_that_has_completed() -> None:
    leader = Leader(WEB, task(WEB, 1, COMPLETE, READY))

    leader.start()
    assert leader.pairs("web") == ["COMPLETE/READY"]

    leader.run(5 * SECOND)
    assert leader.pairs("web") == ["COMPLETE/SHUTDOWN", "NEW/READY"]


def test_a_new_leader_does_not_delay_a_task_that_was_released_in_the_meantime() -> None:
    leader = Leader(WEB, task(WEB, 1, READY, READY))
    leader.fake.interfere = start_now("web.1")

    assert not leader.start().restarts.delays


# -- a user's supervisor --
def supervised(first: Task, **methods: Any) -> Leader:
    class Custom(ReplicatedOrchestrator):
        restart_supervisor = type("Restarts", (RestartSupervisor,), methods)

    leader = Leader(WEB, first)
    leader.start(Custom)
    return leader


@pytest.mark.parametrize("first", [task(WEB, 1, FAILED), task(WEB, 1, READY, READY)], ids=["restart", "new leader"])
def test_a_delay_is_recorded_only_if_a_component_chose_to_wait(first: Task) -> None:
    leader = supervised(first, delay_of=lambda self, task: "7s")

    assert leader.fake.events(DelayChosen) == [("web", leader.live("web")[0].id, 7 * SECOND)]
    assert not supervised(first, delay_of=lambda self, task: 0).fake.events(DelayChosen)
    assert not supervised(first).fake.events(DelayChosen)


def test_a_delay_that_was_probably_meant_as_seconds_gets_a_warning() -> None:
    with pytest.warns(UserWarning, match="the number 7 means microseconds"):
        supervised(task(WEB, 1, FAILED), delay_of=lambda self, task: 7)


@pytest.mark.parametrize(("refusal", "overruled"), [("never", ["web.1"]), ("", [])])
def test_only_a_decision_against_the_policy_is_recorded_as_overruled(refusal: str, overruled: list[str]) -> None:
    leader = supervised(task(WEB, 1, FAILED), refusal=lambda self, task, service: refusal)

    assert [event.task for event in leader.fake.events(RestartOverruled)] == overruled
