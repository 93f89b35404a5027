"""The task reaper: what is deleted, when, and how much history stays (SwarmKit orchestrator/taskreaper)."""

import pytest

from swarmsim.api.specs import Global, Replicated, ReplicatedJob
from swarmsim.swarm.manager.orchestrator import JobsOrchestrator, ReplicatedOrchestrator, TaskReaper
from swarmsim.swarm.store.actions import REMOVE
from .world import (
    ANY,
    COMPLETE,
    FAILED,
    MS,
    NEW,
    NONE,
    ORPHANED,
    PENDING,
    REJECTED,
    REMOVED,
    RUNNING,
    SECOND,
    SHUTDOWN,
    Agents,
    Leader,
    cluster,
    node,
    policy,
    service,
    task,
)


def world(limit: int, *objects, orchestrator=None) -> Leader:
    leader = Leader(cluster(task_history_limit=limit), *objects)
    leader.reaper = leader.start(TaskReaper)
    if orchestrator:
        leader.orchestrator = leader.start(orchestrator)
    return leader


def deletions(leader: Leader) -> list[int]:
    """Return the times at which tasks were deleted, in milliseconds."""
    return [w // MS for w, changes in leader.fake.commits for c in changes if c.kind is REMOVE]


# -- starting --
def test_removable_tasks_are_deleted_at_startup_and_history_is_kept():
    """Tasks with the desired state REMOVE go unless they are assigned and have not ended (SwarmKit TestTaskReaperInit).

    Tasks without a service go only if they are ORPHANED.
    """
    clean, gone = service("clean", Replicated(2)), service("gone")
    kept = [
        task(clean, 1, RUNNING, id="clean1"),
        task(clean, 2, RUNNING, id="clean2"),
        task(clean, 1, FAILED, SHUTDOWN, id="history"),
        task(clean, 1, ORPHANED, SHUTDOWN, id="orphan"),
        task(gone, 1, RUNNING, REMOVED, id="still running"),
        task(gone, 1, RUNNING, id="attached").evolve(service_id=""),
    ]
    deleted = [
        task(gone, 1, COMPLETE, REMOVED, id="done"),
        task(gone, 1, NEW, REMOVED, id="never begun"),
        task(gone, 1, ORPHANED, RUNNING, id="lost").evolve(service_id=""),
    ]

    leader = world(2, clean, *kept, *deleted)

    assert list(leader.store.tasks) == [t.id for t in kept]


# -- history --
def test_history_beyond_the_limit_is_deleted_oldest_first():
    """The limit is 2 and each of two replicas fails twice, so 4 of 6 tasks stay (SwarmKit TestTaskHistory)."""
    leader = world(2, service("web", Replicated(2), restart=policy(ANY)), orchestrator=ReplicatedOrchestrator)
    originals = [t.id for t in leader.tasks("web")]
    for _ in range(2):
        for t in leader.live("web"):
            leader.report(t, RUNNING)
            leader.report(t, FAILED)
        leader.run_for(SECOND)

    assert len(leader.tasks("web")) == 4
    assert not set(originals) & set(leader.store.tasks)
    assert leader.pairs("web") == ["FAILED/SHUTDOWN"] * 2 + ["NEW/RUNNING"] * 2


@pytest.mark.parametrize(
    ("limit", "attempts", "left"),
    [(5, 0, 5), (1, 0, 1), (0, 0, 1), (-1, 0, 9), (5, 1, 2), (-1, 2, 3)],
)
def test_the_limit_counts_all_tasks_of_the_slot_and_max_attempts_overrides_it(limit, attempts, left):
    """Eight tasks failed and one runs. If max attempts is set, the limit is max attempts + 1."""
    web = service("web", restart=policy(ANY, max_attempts=attempts))
    failed = [task(web, 1, FAILED, SHUTDOWN, id=f"f{i}", at=i) for i in range(8)]
    leader = world(limit, web)

    leader.fake.create(*failed, task(web, 1, RUNNING, id="lives", at=99))
    leader.run_for(SECOND)

    assert list(leader.store.tasks) == [f"f{i}" for i in range(9 - left, 8)] + ["lives"]


def test_a_global_service_has_a_history_limit_per_node():
    web = service("web", Global())
    leader = world(1, web, node("n1"), node("n2"))
    tasks = [task(web, 0, FAILED, SHUTDOWN, n, id=f"{n}.{i}", at=i) for n in ("n1", "n2") for i in range(2)]

    leader.fake.create(*tasks, task(web, 0, RUNNING, node="n1", id="n1.live", at=9))
    leader.run_for(SECOND)

    assert list(leader.store.tasks) == ["n2.1", "n1.live"]


def test_finished_tasks_of_jobs_stay():
    """The history limit does not apply to jobs."""
    leader = world(1, service("job", ReplicatedJob(5, 5), iteration=0), orchestrator=JobsOrchestrator)
    leader.fake.add_machine(Agents(leader, run=MS))

    leader.run_for(10 * SECOND)

    assert leader.pairs("job") == ["COMPLETE/COMPLETE"] * 5
    assert not leader.reaper.dirty


@pytest.mark.parametrize(
    ("state", "deleted_if_live", "deleted_if_stopping"),
    [
        (NEW, False, True),
        (PENDING, False, True),
        (RUNNING, False, False),
        (COMPLETE, True, True),
        (FAILED, True, True),
        (REJECTED, True, True),
        (REMOVED, True, True),
        (ORPHANED, True, True),
    ],
)
def test_a_limit_of_zero_deletes_tasks_that_ended_or_will_never_start(state, deleted_if_live, deleted_if_stopping):
    """A task that never started is deleted only if it is meant to stop (SwarmKit TestTickHistoryCleanup)."""
    web = service("web")
    for desired, deleted in ((RUNNING, deleted_if_live), (SHUTDOWN, deleted_if_stopping)):
        leader = world(0, web)
        leader.fake.create(task(web, 1, state, desired, id="t"))
        leader.run_for(SECOND)
        assert ("t" not in leader.store.tasks) == deleted, desired
        assert not leader.reaper.dirty


def test_a_slot_stays_dirty_while_it_has_several_live_tasks():
    """The reaper checks the slot again at its next tick, which needs a new event (SwarmKit TestTick)."""
    web = service("web")
    leader = world(1, web)
    leader.fake.create(task(web, 1, RUNNING, id="a", at=1), task(web, 1, RUNNING, SHUTDOWN, id="b", at=2))
    leader.run_for(SECOND)
    assert list(leader.reaper.dirty) == [("web", 1, "")]

    leader.report("b", SHUTDOWN)
    leader.run_for(SECOND)

    assert list(leader.store.tasks) == ["a"]
    assert not leader.reaper.dirty


def test_a_slot_whose_service_does_not_exist_is_forgotten():
    """The reaper does not check the slot again and deletes nothing (SwarmKit TestTick)."""
    leader = world(1)

    leader.fake.create(task(service("gone"), 1, FAILED, SHUTDOWN, id="t"))
    leader.run_for(SECOND)

    assert list(leader.store.tasks) == ["t"]
    assert not leader.reaper.dirty


def test_a_slot_without_tasks_is_forgotten():
    """The reaper does not check the slot again (SwarmKit TestTick)."""
    web = service("web")
    leader = world(0, web)
    new_task = task(web, 1, NEW, id="t")
    leader.fake.create(new_task)
    leader.fake.delete(new_task)

    leader.run_for(SECOND)

    assert not leader.reaper.dirty


def test_a_new_history_limit_applies_from_the_next_tick():
    """The reaper reads the limit from each update of the cluster object."""
    web = service("web")
    leader = world(5, web)
    leader.fake.write(cluster(task_history_limit=1))

    leader.fake.create(*(task(web, 1, FAILED, SHUTDOWN, id=f"f{i}", at=i) for i in range(3)))
    leader.run_for(SECOND)

    assert list(leader.store.tasks) == ["f2"]


# -- removal --
def test_tasks_of_a_removed_service_are_deleted_when_they_have_stopped():
    """This holds even though the limit -1 keeps all history (SwarmKit TestTaskStateRemoveOnServiceRemoval)."""
    leader = world(-1, service("web", Replicated(2)), orchestrator=ReplicatedOrchestrator)
    for t in leader.tasks("web"):
        leader.report(t, RUNNING)

    leader.fake.delete(leader.store.services["web"])
    leader.run_for(SECOND)
    assert leader.pairs("web") == ["RUNNING/REMOVE"] * 2
    for t in leader.tasks("web"):
        leader.report(t, SHUTDOWN)
    leader.run_for(SECOND)

    assert not leader.store.tasks


def test_stopped_tasks_of_a_removed_service_are_deleted_without_a_report():
    """The tasks are already COMPLETE (SwarmKit TestServiceRemoveDeadTasks)."""
    web = service("web", Replicated(2), restart=policy(NONE))
    leader = world(-1, web, orchestrator=ReplicatedOrchestrator)
    for t in leader.tasks("web"):
        leader.report(t, COMPLETE)

    leader.fake.delete(leader.store.services["web"])
    leader.run_for(SECOND)

    assert not leader.store.tasks


# -- ticks --
def test_one_tick_runs_250_ms_after_the_first_event():
    """Later events do not postpone the tick (SwarmKit TestTaskReaperBatching)."""
    web = service("web", Replicated(9))
    leader = world(5, web, *(task(web, i, SHUTDOWN, SHUTDOWN, id=f"t{i}") for i in range(1, 5)))

    def remove(id: str) -> None:
        leader.fake.write(leader.store.tasks[id].evolve(desired_state=REMOVED))

    remove("t1")
    leader.run(200 * MS)
    remove("t2")
    leader.run(1000 * MS)
    assert deletions(leader) == [250, 250]
    remove("t3")
    leader.run(2000 * MS)

    assert deletions(leader) == [250, 250, 1250]


def test_more_than_a_thousand_tasks_are_deleted_without_waiting():
    """The reaper deletes 1001 tasks at once instead of after 250 ms (SwarmKit TestTaskReaperBatching)."""
    web = service("web", Replicated(2000))
    tasks = [task(web, i, SHUTDOWN, SHUTDOWN, id=f"t{i}") for i in range(1, 1003)]
    leader = world(5, web, *tasks)
    leader.run(100 * MS)

    leader.fake.write(*(t.evolve(desired_state=REMOVED) for t in tasks[:1001]))
    assert len(leader.store.tasks) == 1
    assert deletions(leader) == [100] * 1001
    leader.run(SECOND)
    leader.fake.write(tasks[1001].evolve(desired_state=REMOVED))
    leader.run(2 * SECOND)

    assert deletions(leader)[-1] == 1250


def test_each_deletion_carries_the_cause_of_its_tasks_removal():
    """One tick handles many tasks, each with a different cause."""
    web = service("web", Replicated(2))
    leader = world(5, web, *(task(web, i, SHUTDOWN, SHUTDOWN, id=f"t{i}") for i in (1, 2)))
    for i in (1, 2):
        doomed = leader.store.tasks[f"t{i}"].evolve(desired_state=REMOVED)
        leader.fake.commit(lambda tx, doomed=doomed: tx.update(doomed), cause=10 * i)

    leader.run(SECOND)

    removals = [c for _, changes in leader.fake.commits for c in changes if c.kind is REMOVE]
    assert {c.new.id: c.cause for c in removals} == {"t1": 10, "t2": 20}
