"""Jobs run a number of tasks to completion, or one on every node (SwarmKit orchestrator/jobs)."""

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from swarmsim.api.specs import Driver, GlobalJob, ReplicatedJob
from swarmsim.api.states import Availability, NodeState
from swarmsim.swarm.manager.orchestrator import JobsOrchestrator
from swarmsim.swarm.manager.orchestrator.job import JobError, count_new_tasks
from swarmsim.swarm.manager.orchestrator.job_progress import JobProgress
from swarmsim.swarm.store.actions import CREATE
from .world import (
    ANY,
    COMPLETE,
    FAILED,
    MS,
    NONE,
    ON_FAILURE,
    ORPHANED,
    READY,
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


def batch(concurrent: int = 10, total: int = 30, name: str = "batch", **kwargs):
    return service(name, ReplicatedJob(concurrent, total), iteration=kwargs.pop("iteration", 0), **kwargs)


def global_job(name: str = "each", **kwargs):
    return service(name, GlobalJob(), iteration=kwargs.pop("iteration", 0), **kwargs)


def job_task(of, slot: int, state=RUNNING, desired=COMPLETE, node: str = "", iteration: int = 0):
    return task(of, slot, state, desired, node, id=f"{of.id}.{node or slot}.{iteration}", job_iteration=iteration)


def started(*objects) -> Leader:
    leader = Leader(*objects)
    leader.orchestrator = leader.start(JobsOrchestrator)
    return leader


def created_tasks(leader: Leader, service: str = "batch"):
    """Return the tasks that the orchestrator created."""
    return [
        c.new
        for _, changes in leader.fake.commits[1:]
        for c in changes
        if c.kind is CREATE and getattr(c.new, "service_id", "") == service
    ]


# -- replicated jobs --
def test_a_replicated_job_starts_as_many_tasks_as_may_run_at_once():
    """Ten of thirty may run at once; they take slots 0 to 9 and the cluster's log driver."""
    leader = started(cluster(log_driver=Driver("syslog")), batch())

    assert len(leader.tasks("batch")) == 10
    assert sorted(t.slot for t in leader.tasks("batch")) == list(range(10))
    assert {(t.desired_state, t.job_iteration, t.log_driver.name) for t in leader.tasks("batch")} == {
        (COMPLETE, 0, "syslog")
    }


def test_new_tasks_fill_the_gaps_between_used_slots():
    """Six tasks run and ten may, so four are created in the lowest free slots."""
    job = batch()

    leader = started(job, *(job_task(job, slot) for slot in (0, 2, 4, 6, 8, 10)))

    assert sorted(t.slot for t in created_tasks(leader)) == [1, 3, 5, 7]


def test_a_replicated_job_that_has_enough_running_starts_none():
    """Ten tasks run already, and no more than ten may run at once."""
    job = batch()

    leader = started(job, *(job_task(job, slot) for slot in range(10)))

    assert not created_tasks(leader)


def test_failed_tasks_count_as_running_and_are_restarted():
    """Ten tasks may run at once: five failed ones are restarted and five new ones are created."""
    job = batch(restart=policy(ON_FAILURE, SECOND))
    complete = [job_task(job, slot, COMPLETE) for slot in range(10)]
    failed = [job_task(job, slot, FAILED) for slot in range(10, 15)]

    leader = started(job, *complete, *failed)

    created = created_tasks(leader)
    assert sorted(t.slot for t in created if t.desired_state is COMPLETE) == list(range(15, 20))
    assert sorted(t.slot for t in created if t.desired_state is READY) == list(range(10, 15))
    assert all(leader.store.tasks[t.id].desired_state is SHUTDOWN for t in failed)


def test_a_replicated_job_starts_no_more_than_are_missing():
    """Twenty of thirty tasks are complete, so ten are created."""
    job = batch()

    leader = started(job, *(job_task(job, slot, COMPLETE) for slot in range(20)))

    assert sorted(t.slot for t in created_tasks(leader)) == list(range(20, 30))


def test_a_replicated_job_that_is_done_starts_nothing():
    """All thirty tasks are complete."""
    job = batch()

    leader = started(job, *(job_task(job, slot, COMPLETE) for slot in range(30)))

    assert not created_tasks(leader)


def test_too_many_running_tasks_are_an_underflow_and_nothing_is_done():
    """SwarmKit subtracts unsigned numbers here: more tasks run than the job wants in total."""
    job = batch(10, 20)
    stuck = [job_task(job, slot, FAILED if slot == 3 else RUNNING) for slot in range(30)]

    leader = started(job, *stuck)

    with pytest.raises(JobError, match="underflow"):
        count_new_tasks(job.spec.mode, 0, 30)
    assert leader.pairs("batch").count("FAILED/COMPLETE") == 1
    assert not created_tasks(leader)


def test_a_negative_count_is_ignored_in_favor_of_the_other_count():
    """SwarmKit's numbers are unsigned, so a negative one becomes huge and the smaller one of the two counts."""
    assert count_new_tasks(ReplicatedJob(2, 10), complete=4, running=5) == 1
    assert count_new_tasks(ReplicatedJob(5, 4), complete=4, running=3) == 2


def test_slot_zero_is_used_when_no_slot_is_free():
    """The total was lowered while higher slots were in use. When no slot is free, SwarmKit returns slot 0."""
    job = batch(9, 3)
    leader = Leader(job, job_task(job, 7, COMPLETE), job_task(job, 8, COMPLETE))

    slots = JobProgress.scan(leader.store.services["batch"], leader.store).free_slots()

    assert [next(slots) for _ in range(5)] == [0, 1, 2, 0, 0]


def test_a_new_iteration_removes_unfinished_tasks_and_starts_over():
    """Finished tasks of the old iteration stay."""
    leader = started(batch())
    done = leader.tasks("batch")[0]
    leader.report(done, RUNNING)
    leader.report(done, COMPLETE)

    leader.update("batch", force=True)

    old = [t for t in leader.tasks("batch") if t.job_iteration == 0]
    new = [t for t in leader.tasks("batch") if t.job_iteration == 1]
    assert leader.store.tasks[done.id].desired_state is COMPLETE
    assert {t.desired_state for t in old if t.id != done.id} == {REMOVED}
    assert sorted(t.slot for t in new) == list(range(10))
    assert {t.desired_state for t in new} == {COMPLETE}


def test_a_job_runs_all_its_slots_to_completion_and_again_when_it_is_run_again():
    """The job wants five completions and runs at most two tasks at once."""
    leader = started(batch(2, 5))
    leader.fake.add_machine(Agents(leader, run=100 * MS))
    max_running = 0
    for _ in range(100):
        leader.run_for(10 * MS)
        max_running = max(max_running, sum(t.status.state is RUNNING for t in leader.tasks("batch")))

    assert sorted(t.slot for t in leader.tasks("batch")) == [0, 1, 2, 3, 4]
    assert leader.pairs("batch") == ["COMPLETE/COMPLETE"] * 5
    assert max_running == 2
    leader.update("batch", force=True)

    assert sorted(t.slot for t in leader.tasks("batch") if t.job_iteration == 1) == [0, 1]
    assert len(leader.tasks("batch")) == 7


def test_exhausted_attempts_are_bypassed_when_a_sibling_finishes():
    """Restart condition none forbids a restart, but the next reconcile creates a new task, as in SwarmKit."""
    leader = started(batch(2, 2, restart=policy(NONE)))
    first, second = leader.tasks("batch")
    for t in (first, second):
        leader.report(t, RUNNING)

    leader.report(first, FAILED)
    leader.run_for(SECOND)
    assert leader.pairs("batch") == ["FAILED/SHUTDOWN", "RUNNING/COMPLETE"]
    leader.report(second, COMPLETE)

    assert sorted((t.slot, t.desired_state) for t in leader.tasks("batch")) == [
        (0, COMPLETE),
        (0, SHUTDOWN),
        (1, COMPLETE),
    ]


def test_a_failing_task_stalls_a_job_that_runs_one_at_a_time():
    """The restart condition is none, and no other task ends and triggers a reconcile."""
    leader = started(batch(1, 3, restart=policy(NONE)))

    leader.report(leader.tasks("batch")[0], FAILED)
    leader.run_for(3600 * SECOND)

    assert leader.pairs("batch") == ["FAILED/SHUTDOWN"]


def test_a_service_that_is_written_unchanged_bypasses_exhausted_attempts():
    """The write triggers a reconcile, which creates a new task for the empty slot, as in SwarmKit."""
    leader = started(batch(1, 1, restart=policy(ON_FAILURE, max_attempts=1)))
    for _ in range(2):
        leader.report(leader.tasks("batch")[-1], FAILED)
    assert leader.pairs("batch") == ["FAILED/SHUTDOWN"] * 2

    leader.fake.write(leader.store.services["batch"])

    assert leader.pairs("batch") == ["FAILED/SHUTDOWN"] * 2 + ["NEW/COMPLETE"]


def test_condition_any_means_on_failure_for_jobs():
    """A complete task of a job is never restarted, whatever its restart policy says."""
    leader = started(batch(1, 1, restart=policy(ANY)))

    leader.report(leader.tasks("batch")[0], FAILED)
    assert len(leader.tasks("batch")) == 2
    leader.report(leader.tasks("batch")[1], COMPLETE)
    leader.run_for(SECOND)

    assert leader.pairs("batch") == ["COMPLETE/COMPLETE", "FAILED/SHUTDOWN"]


def test_each_replacement_of_a_job_waits_and_then_runs_to_completion():
    """Max attempts is 3 and every task fails, so there are four tasks in total."""
    leader = started(batch(1, 1, restart=policy(ON_FAILURE, 100 * MS, 3)))
    leader.fake.add_machine(Agents(leader, run=10 * MS, run_outcome=lambda t: FAILED))

    leader.run_for(10 * SECOND)

    assert leader.pairs("batch") == ["FAILED/SHUTDOWN"] * 4
    replacement = leader.tasks("batch")[1]
    desired = [c.new.desired_state for _, changes in leader.fake.commits for c in changes if c.new.id == replacement.id]
    assert list(dict.fromkeys(desired)) == [READY, COMPLETE, SHUTDOWN]
    assert replacement.job_iteration == 0


JOB_VERBS = ["ready", "run", "complete", "fail", "wait", "touch", "again", "remove"]
JOB_STEPS = st.lists(
    st.tuples(st.sampled_from(JOB_VERBS), st.integers(0, 30)),
    max_size=60,
)


@pytest.mark.slow
@settings(max_examples=60, deadline=None)
@given(
    JOB_STEPS,
    st.sampled_from([0, 3 * MS]),
    st.sampled_from([NONE, ON_FAILURE]),
    st.integers(0, 2),
    st.integers(1, 5),
    st.booleans(),
)
def test_the_incremental_count_equals_a_full_scan(steps, latency, condition, attempts, concurrent, another):
    """At every reconcile, the count from the open tasks is compared with a simple scan of all tasks.

    If `another` is true, the orchestrator of an earlier leadership runs concurrently.
    """
    leader = Leader(batch(concurrent, 7, restart=policy(condition, 50 * MS, attempts)), commit_latency=latency)
    orchestrator = leader.start(JobsOrchestrator)
    count, compared = orchestrator._count_tasks, []

    def checked(job):
        progress, others = count(job)
        scanned = JobProgress.scan(job, leader.store)
        assert (progress.complete, progress.running) == (scanned.complete, scanned.running)
        assert [t.id for t in progress.failed] == [t.id for t in scanned.failed]
        assert held_slots(progress) == held_slots(scanned)
        compared.append(job)
        return progress, others

    orchestrator._count_tasks = checked
    if another:
        leader.start(JobsOrchestrator, "jobs_orchestrator.2")
    for verb, i in steps:
        job_step(leader, verb, i)
    job_step(leader, "touch", 0)
    leader.run_for(SECOND)
    assert compared


def held_slots(progress: JobProgress) -> dict[int, int]:
    """Return the slots that are held by a task in the store."""
    return {slot for slot in range(10) if progress._holders.get(slot)}


def job_step(leader: Leader, verb: str, i: int) -> None:
    while leader.fake.busy:
        leader.run_for(MS)
    store = leader.store
    if verb == "wait":
        leader.run_for(i * 3 * MS)
    elif verb == "touch":
        leader.fake.write(store.services["batch"])
    elif verb == "again":
        leader.update("batch", force=True)
    else:
        tasks = [t for t in store.tasks.values() if t.status.state <= RUNNING]
        if not tasks:
            return
        target = tasks[i % len(tasks)]
        if verb == "remove":
            leader.fake.delete(target)
        else:
            state = {"ready": READY, "run": RUNNING, "complete": COMPLETE, "fail": FAILED}[verb]
            if state > target.status.state:
                leader.report(target, state)


# -- global jobs --
def nodes(*others):
    return [node(f"node{i}") for i in (1, 2, 3)] if not others else list(others)


def task_nodes(leader: Leader) -> list[str]:
    return sorted(t.node_id for t in created_tasks(leader, "each"))


def test_a_global_job_runs_once_on_each_node():
    """The tasks have slot 0 and the desired state COMPLETE."""
    leader = started(*nodes(), global_job())

    assert task_nodes(leader) == ["node1", "node2", "node3"]
    assert {(t.slot, t.desired_state) for t in leader.tasks("each")} == {(0, COMPLETE)}


def test_a_node_whose_task_runs_or_is_complete_gets_no_other():
    """Only node3 has no task yet."""
    job = global_job()

    leader = started(*nodes(), job, job_task(job, 0, RUNNING, node="node1"), job_task(job, 0, COMPLETE, node="node2"))

    assert task_nodes(leader) == ["node3"]


def test_failed_tasks_of_a_global_job_are_restarted():
    """The tasks of node1 and node2 failed; node3 gets its first task."""
    job = global_job(restart=policy(ON_FAILURE, SECOND))
    failed = [job_task(job, 0, FAILED, node=f"node{i}") for i in (1, 2)]

    leader = started(*nodes(), job, *failed)

    assert sorted((t.node_id, t.desired_state) for t in created_tasks(leader, "each")) == [
        ("node1", READY),
        ("node2", READY),
        ("node3", COMPLETE),
    ]


def test_a_global_job_uses_only_active_nodes_and_stops_its_tasks_on_drained_ones():
    """Node1 is drained and node2 is paused, so only node3 gets a task."""
    job = global_job()
    three = nodes(
        node("node1", availability=Availability.DRAIN), node("node2", availability=Availability.PAUSE), node("node3")
    )

    leader = started(*three, job, job_task(job, 0, RUNNING, node="node1"))

    assert task_nodes(leader) == ["node3"]
    assert leader.pairs("each") == ["NEW/COMPLETE", "RUNNING/SHUTDOWN"]


def test_a_global_job_skips_down_unknown_and_non_matching_nodes():
    """A node must be READY and satisfy the job's constraints."""
    some = nodes(node("a", NodeState.DOWN), node("b", NodeState.UNKNOWN), node("c"), node("d", zone="z"))

    assert task_nodes(started(*some, global_job())) == ["c", "d"]
    assert task_nodes(started(*some, global_job(constraints=("node.labels.zone==z",)))) == ["d"]


def test_a_new_iteration_of_a_global_job_removes_all_old_tasks():
    """Finished tasks are removed too, unlike those of a replicated job."""
    leader = started(*nodes(), global_job())
    first = leader.tasks("each")[0]
    leader.report(first, RUNNING)
    leader.report(first, COMPLETE)

    leader.update("each", force=True)

    assert {t.desired_state for t in leader.tasks("each") if t.job_iteration == 0} == {REMOVED}
    assert sorted(t.node_id for t in leader.tasks("each", COMPLETE)) == ["node1", "node2", "node3"]
    assert {t.job_iteration for t in leader.tasks("each", COMPLETE)} == {1}


def test_a_new_leader_shuts_down_tasks_on_down_nodes_and_leaves_stopped_tasks_alone():
    """Node2 is DOWN, so its task gets the desired state SHUTDOWN."""
    job = global_job()
    stopped = job_task(job, 0, SHUTDOWN, SHUTDOWN, "node1")
    lost = job_task(job, 0, RUNNING, COMPLETE, "node2")
    leader = Leader(node("node1"), node("node2", NodeState.DOWN), job, stopped, lost)
    before = leader.store.tasks[stopped.id]

    leader.start(JobsOrchestrator)

    assert leader.store.tasks[stopped.id] is before
    assert leader.store.tasks[lost.id].desired_state is SHUTDOWN


def test_global_jobs_ignore_node_changes_until_the_next_reconcile():
    """A node joins and another is drained, but the job reacts only to the write of its service, as in SwarmKit."""
    leader = started(node("node1"), global_job())
    leader.report(leader.tasks("each")[0], RUNNING)
    written = leader.store.index

    leader.fake.create(node("node2"))
    leader.change_node("node1", availability=Availability.DRAIN)
    assert leader.store.index == written + 2
    leader.fake.write(leader.store.services["each"])

    assert sorted((t.node_id, t.desired_state) for t in leader.tasks("each")) == [
        ("node1", SHUTDOWN),
        ("node2", COMPLETE),
    ]


def test_max_attempts_are_not_enforced_for_global_jobs():
    """SwarmKit records restarts with the node's id and looks them up without it, so it finds none."""
    leader = started(node("node1"), global_job(restart=policy(ON_FAILURE, max_attempts=1)))

    for _ in range(5):
        leader.report(leader.tasks("each")[-1], FAILED)

    assert len(leader.tasks("each")) == 6


# -- the orchestrator --
def test_each_job_is_reconciled_at_the_start_and_an_error_in_one_does_not_stop_the_others():
    """The job `bad` has more running tasks than it wants in total, which is an error."""
    bad = batch(1, 1, "bad")
    stuck = [job_task(bad, slot) for slot in range(3)]
    good = [batch(2, 2, f"r{i}") for i in range(3)]
    everywhere = [global_job(f"g{i}") for i in range(3)]

    leader = started(node("node1"), bad, *stuck, *good, *everywhere)

    assert [len(leader.tasks(f"r{i}")) for i in range(3)] == [2, 2, 2]
    assert [len(leader.tasks(f"g{i}")) for i in range(3)] == [1, 1, 1]
    assert len(leader.tasks("bad")) == 3


def test_jobs_that_are_created_later_are_reconciled():
    """The replicated job wants five completions and may run three tasks at once."""
    leader = started(node("node1"))

    leader.fake.create(batch(3, 5), global_job())

    assert [t.desired_state for t in leader.tasks("batch")] == [COMPLETE] * 3
    assert [t.desired_state for t in leader.tasks("each")] == [COMPLETE]


@pytest.mark.parametrize(
    ("state", "reconciled"), [(RUNNING, False), (COMPLETE, True), (FAILED, True), (ORPHANED, True)]
)
def test_a_job_is_reconciled_when_one_of_its_tasks_ends(state, reconciled):
    """A task that becomes RUNNING is no reason for a reconcile."""
    job = batch(2, 3, restart=policy(NONE))
    leader = started(job)
    (first, *_) = leader.tasks("batch")
    leader.orchestrator._reconcile = lambda *args: seen.append(args[0]) or iter(())
    seen: list[str] = []

    leader.report(first, state)

    assert seen == (["batch"] if reconciled else [])


def test_a_stopped_orchestrator_does_not_reconcile():
    """A job that is created after the stop gets no tasks."""
    leader = started()
    leader.fake.stop("jobsorchestrator")

    leader.fake.create(batch())

    assert not leader.tasks("batch")


def test_removing_a_job_marks_all_its_tasks_for_removal():
    """The job's restart history is forgotten too."""
    leader = started(batch(2, 3, restart=policy(ON_FAILURE, max_attempts=3)))
    leader.report(leader.tasks("batch")[0], REJECTED)
    assert leader.orchestrator.restarts.history

    leader.fake.delete(leader.store.services["batch"])

    assert {t.desired_state for t in leader.tasks("batch")} == {REMOVED}
    assert not leader.orchestrator.restarts.history


def test_a_completed_task_that_the_enforcer_marks_as_rejected_is_run_again():
    leader = started(batch(1, 1, restart=policy(ON_FAILURE, 0)))
    (first,) = leader.tasks("batch")
    leader.report(first, COMPLETE)
    leader.run_for(SECOND)

    leader.report(first, REJECTED)
    leader.run_for(SECOND)

    assert leader.pairs("batch") == ["NEW/COMPLETE", "REJECTED/SHUTDOWN"]
