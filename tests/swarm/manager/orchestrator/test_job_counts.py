"""Which tasks a job counts, restarts and stops (SwarmKit's jobs/replicated and jobs/global, reconciler.go)."""

from typing import Any

import pytest

from swarmsim.api.objects import TaskStatus
from swarmsim.api.specs import (
    GlobalJob,
    ReplicatedJob,
)
from swarmsim.api.states import Availability, TaskState
from swarmsim.swarm.manager.orchestrator import (
    JobsOrchestrator,
)
from swarmsim.trace.events import RestartScheduled
from .world import (
    COMPLETE,
    FAILED,
    NEW,
    NONE,
    RUNNING,
    Leader,
    node,
    policy,
    service,
    task,
)

JOB = service("job", ReplicatedJob(max_concurrent=2, total_completions=5), iteration=1)
GLOBAL_JOB = service("job", GlobalJob(), iteration=1)
TWO_RUNNING = [task(JOB, slot, RUNNING, COMPLETE, job_iteration=1) for slot in (0, 1)]


def started(*objects: Any) -> Leader:
    leader = Leader(*objects)
    leader.start(JobsOrchestrator)
    return leader


def open_slots(leader: Leader) -> list[int]:
    return sorted(t.slot for t in leader.tasks("job") if t.state <= RUNNING)


def test_the_slot_of_a_deleted_task_is_filled_again() -> None:
    leader = started(JOB, *TWO_RUNNING)
    first, second = leader.tasks("job")

    leader.fake.delete(second)
    leader.report(first, COMPLETE)

    assert open_slots(leader) == [1, 2]


def test_the_slot_of_a_task_that_was_not_restarted_is_filled_again() -> None:
    leader = started(service("job", JOB.spec.mode, restart=policy(NONE), iteration=1))
    first, second = leader.tasks("job")

    leader.report(second, FAILED)
    leader.report(first, COMPLETE)

    assert open_slots(leader) == [1, 2]


def test_a_task_from_another_writer_counts_toward_max_concurrent() -> None:
    leader = started(JOB, *TWO_RUNNING)

    leader.fake.create(task(JOB, 4, NEW, COMPLETE, job_iteration=1))
    leader.report(leader.tasks("job")[0], COMPLETE)

    assert open_slots(leader) == [1, 4]


@pytest.mark.parametrize(("end", "slots"), [(COMPLETE, [2, 3]), (FAILED, [0, 2])])
def test_max_concurrent_holds_if_a_task_ends_while_another_is_created(end: TaskState, slots: list[int]) -> None:
    leader = started(JOB, *TWO_RUNNING)
    first, second = leader.tasks("job")
    leader.fake.interfere = lambda tx: tx.update(second.evolve(status=TaskStatus(COMPLETE)))

    leader.report(first, end)

    assert open_slots(leader) == slots


def test_the_restart_of_a_job_task_is_recorded() -> None:
    leader = started(JOB, task(JOB, 1, FAILED, COMPLETE, job_iteration=1))

    assert [event.task for event in leader.fake.events(RestartScheduled)] == ["job.1"]


@pytest.mark.parametrize(("state", "desired"), [(RUNNING, "REMOVE"), (COMPLETE, "COMPLETE")])
def test_a_task_of_an_earlier_iteration_is_removed_unless_it_has_ended(state: TaskState, desired: str) -> None:
    leader = started(JOB, task(JOB, 1, state, COMPLETE, job_iteration=0))

    assert leader.task_desired("job.1") == desired


def test_an_earlier_iteration_is_removed_once_the_count_no_longer_underflows() -> None:
    job = service("job", ReplicatedJob(1, 1), iteration=1)
    too_many = [task(job, slot, RUNNING, COMPLETE, job_iteration=1) for slot in (1, 2)]
    leader = started(job, *too_many, task(job, 0, RUNNING, COMPLETE, id="earlier", job_iteration=0))
    assert leader.task_desired("earlier") == "COMPLETE"

    leader.report("job.1", COMPLETE)

    assert leader.task_desired("earlier") == "REMOVE"


def test_a_new_leader_shuts_down_a_global_job_task_whose_node_is_gone() -> None:
    leader = started(GLOBAL_JOB, task(GLOBAL_JOB, 0, RUNNING, COMPLETE, "gone", job_iteration=1))

    assert leader.pairs("job") == ["RUNNING/SHUTDOWN"]


def test_a_global_job_task_that_completes_on_a_drained_node_is_left_alone() -> None:
    leader = started(GLOBAL_JOB, node("n1"))

    leader.change_node("n1", availability=Availability.DRAIN)
    leader.report(leader.tasks("job")[0], COMPLETE)

    assert leader.pairs("job") == ["COMPLETE/COMPLETE"]
