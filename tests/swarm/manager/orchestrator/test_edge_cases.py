"""Edge cases of the orchestrators: boundaries, combinations and states that the tests of each rule do not cover."""

from collections import deque
from dataclasses import replace

import pytest

from swarmsim.api.objects import Service, UpdateStatus
from swarmsim.api.specs import (
    FailureAction,
    Global,
    Placement,
    Platform,
    Replicated,
    ReplicatedJob,
    Resources,
    RestartPolicy,
    UpdateConfig,
    UpdateOrder,
)
from swarmsim.api.states import Availability, NodeState, UpdateState
from swarmsim.swarm.manager.orchestrator import ConstraintEnforcer, GlobalOrchestrator, JobsOrchestrator, TaskReaper
from swarmsim.swarm.manager.orchestrator.restart import _restarts_within
from swarmsim.swarm.manager.orchestrator.slot import survivors_first
from swarmsim.swarm.manager.orchestrator.task import is_task_dirty, restart_condition
from .world import (
    ANY,
    ASSIGNED,
    COMPLETE,
    FAILED,
    MS,
    NEW,
    NONE,
    ON_FAILURE,
    ORPHANED,
    PENDING,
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

PAUSE, ROLLBACK = FailureAction.PAUSE, FailureAction.ROLLBACK


def web(replicas: int = 1, *tasks, more: tuple = (), **spec) -> Leader:
    """Return a leader with the service `web`. Each of `tasks` is (slot, observed state, desired state, node)."""
    of = service("web", Replicated(replicas), **spec)
    web_tasks = [
        task(of, slot, state, desired, on, id=f"t{i}") for i, (slot, state, desired, on) in enumerate(tasks, 1)
    ]
    leader = Leader(of, *web_tasks, *more)
    leader.orchestrator = leader.start()
    return leader


def desired_of(leader: Leader, *ids: str) -> list[str]:
    return [leader.task_desired(id) for id in ids]


# -- restart policy --
def test_the_restart_condition_defaults_to_any_only_without_a_policy():
    assert restart_condition(task(service("web"))) is ANY
    assert restart_condition(task(service("web", restart=RestartPolicy(NONE)))) is NONE


@pytest.mark.parametrize("end", [SHUTDOWN, FAILED, REJECTED, ORPHANED])
def test_on_failure_replaces_every_task_that_did_not_complete(end):
    leader = web(1, (1, RUNNING, RUNNING, ""), restart=policy(ON_FAILURE))

    leader.report("t1", end)

    assert leader.pairs("web") == sorted([f"{end.name}/SHUTDOWN", "NEW/RUNNING"])


@pytest.mark.parametrize("condition", [NONE, ON_FAILURE, ANY])
@pytest.mark.parametrize("how", ["drain", "down", "removed"])
def test_a_task_on_a_lost_node_is_replaced_unless_the_condition_is_none(condition, how):
    leader = web(1, (1, RUNNING, RUNNING, "w1"), more=(node("w1"),), restart=policy(condition, SECOND))

    if how == "drain":
        leader.change_node("w1", availability=Availability.DRAIN)
    elif how == "down":
        leader.change_node("w1", NodeState.DOWN)
    else:
        leader.fake.delete(leader.store.nodes["w1"])

    expected = ["RUNNING/SHUTDOWN"] if condition is NONE else ["NEW/READY", "RUNNING/SHUTDOWN"]
    assert leader.pairs("web") == expected


def test_restarts_at_the_edges_of_the_window_do_not_count():
    """A restart exactly one window ago is forgotten, and a restart at the current time is ignored."""
    times = deque([100, 200, 300])

    assert _restarts_within(times, ended_at=300, window=200) == 1
    assert list(times) == [200, 300]
    assert _restarts_within(deque([101, 299]), ended_at=300, window=200) == 2


def test_the_window_is_counted_back_from_the_leaders_time_of_the_report():
    """The agent's clock is far off, so the test shows that the time when the leader applied the report is used."""
    leader = web(1, (1, RUNNING, RUNNING, ""), restart=policy(ANY, 0, 1, 10 * SECOND))
    leader.run_for(SECOND)
    leader.report("t1", FAILED)
    (second,) = leader.live("web")
    leader.run_for(SECOND)
    late = leader.store.tasks[second.id].status.evolve(
        state=FAILED, timestamp=10**12, applied_at=leader.fake.now, applied_by="m1"
    )

    leader.fake.write(leader.store.tasks[second.id].evolve(status=late))

    assert leader.live("web") == []


def test_the_old_task_keeps_its_policy_and_the_replacement_gets_the_new_one():
    """The new task is made from the service's current spec, with the new max attempts."""
    leader = web(1, (1, RUNNING, RUNNING, ""), restart=policy(ANY))
    leader.update("web", restart=policy(ANY, 0, 1), update=UpdateConfig(failure_action=PAUSE))

    (successor,) = leader.live("web")
    assert successor.spec.restart.max_attempts == 1
    assert leader.store.tasks["t1"].spec.restart.max_attempts == 0


# -- delayed starts --
def test_a_second_delayed_start_takes_over_the_waiters_of_the_first():
    """The task ends before its release. The handler that waits to restart it then waits for the new delay."""
    leader = web(1, (1, RUNNING, RUNNING, ""), restart=policy(ANY, 500 * MS))
    leader.report("t1", FAILED)
    (waiting,) = leader.live("web")
    leader.run_for(100 * MS)
    leader.report(waiting, REJECTED)
    out = next(iter(leader.fake.machines.values()))

    leader.orchestrator.restarts.delay_start(None, waiting.id, 200 * MS, leader.fake.now, 0, out)
    leader.run(299 * MS)
    assert len(leader.tasks("web")) == 2
    leader.run(300 * MS)

    assert len(leader.tasks("web")) == 3
    assert leader.task_desired(waiting.id) == "SHUTDOWN"


def test_an_ended_task_on_a_drained_node_is_replaced_immediately():
    """A drain skips the restart delay, and a task that has ended needs no waiting."""
    drained = node("w1", availability=Availability.DRAIN)
    leader = web(1, (1, FAILED, RUNNING, "w1"), more=(drained,), restart=policy(ANY, 5 * SECOND))

    assert leader.pairs("web") == ["FAILED/SHUTDOWN", "NEW/RUNNING"]


def test_a_task_on_a_down_node_is_replaced_after_the_delay_without_waiting_for_it_to_stop():
    """Unlike a drain, a node going DOWN keeps the restart delay and skips the wait for the old task."""
    leader = web(1, (1, RUNNING, RUNNING, "w1"), more=(node("w1", NodeState.DOWN),), restart=policy(ANY, 700 * MS))

    leader.run_for(699 * MS)
    assert leader.pairs("web") == ["NEW/READY", "RUNNING/SHUTDOWN"]
    leader.run_for(MS)

    assert leader.pairs("web") == ["NEW/RUNNING", "RUNNING/SHUTDOWN"]


# -- reconcile and scale-down --
def test_a_scale_down_removes_the_highest_of_equal_slots_first():
    of = service("web", Replicated(3))
    slots = [[task(of, n, RUNNING, node=f"w{n}")] for n in (3, 1, 2)]

    assert [slot[0].slot for slot in survivors_first(slots)] == [1, 2, 3]


def test_a_scale_down_removes_unassigned_slots_first_and_then_slots_with_several_tasks():
    of = service("web", Replicated(3))
    double = [task(of, 1, NEW, node="w1"), task(of, 1, RUNNING, node="w2", id="b")]
    alone, unassigned = [task(of, 2, READY, node="w1")], [task(of, 3, RUNNING)]

    assert [slot[0].slot for slot in survivors_first([alone, double, unassigned])] == [2, 1, 3]


def test_a_scale_down_prefers_to_keep_the_running_task_of_each_node():
    """The running task ranks first on its node regardless of its slot, like the only task of another node."""
    of = service("web", Replicated(3))
    slots = [[task(of, 1, READY, node="w1")], [task(of, 2, RUNNING, node="w1")], [task(of, 3, ASSIGNED, node="w2")]]

    assert [slot[0].slot for slot in survivors_first(slots)] == [2, 3, 1]


def test_the_history_of_a_removed_slot_is_deleted_at_a_later_reconcile():
    leader = web(2, (1, RUNNING, RUNNING, ""), (2, RUNNING, RUNNING, ""), (2, FAILED, SHUTDOWN, ""))

    leader.update("web", replicas=1)
    assert desired_of(leader, "t1", "t2", "t3") == ["RUNNING", "REMOVE", "SHUTDOWN"]
    leader.update("web", labels={"a": "b"})

    assert [t.id for t in leader.tasks("web")] == ["t1"]


def test_scaling_to_zero_removes_all_tasks():
    leader = web(2, (1, RUNNING, RUNNING, "w1"), (2, NEW, RUNNING, ""), more=(node("w1"),))

    leader.update("web", replicas=0)

    assert desired_of(leader, "t1", "t2") == ["REMOVE", "REMOVE"]


def test_new_tasks_run_at_once_even_with_a_restart_delay():
    leader = web(1, (1, RUNNING, RUNNING, ""), restart=policy(ANY, 5 * SECOND))

    leader.update("web", replicas=3)

    assert leader.pairs("web") == ["NEW/RUNNING", "NEW/RUNNING", "RUNNING/RUNNING"]


def test_deleting_the_task_of_a_removed_slot_triggers_no_reconcile():
    leader = web(2, (1, RUNNING, RUNNING, ""), (2, RUNNING, RUNNING, ""), restart=policy(NONE))
    leader.update("web", replicas=1)
    before = len(leader.fake.commits)

    leader.fake.delete(leader.store.tasks["t2"])

    assert len(leader.fake.commits) == before + 1


# -- updates --
def update_of(replicas: int, start_outcome, condition=NONE, **config) -> Leader:
    leader = Leader(service("web", Replicated(replicas), restart=policy(condition), update=UpdateConfig(**config)))
    leader.orchestrator = leader.start()
    leader.fake.add_machine(Agents(leader, start_outcome=start_outcome))
    leader.run_for(SECOND)
    leader.update("web", image="v:2")
    return leader


@pytest.mark.parametrize("end", [COMPLETE, SHUTDOWN, FAILED, REJECTED, ORPHANED])
def test_any_end_state_within_the_monitor_period_is_a_failure(end):
    leader = update_of(
        2, lambda t: end if t.spec.container.image == "v:2" else RUNNING, parallelism=1, delay=SECOND, monitor=SECOND
    )

    leader.run_for(5 * SECOND)

    assert leader.status("web")[0] is UpdateState.PAUSED


def test_the_failure_ratio_is_compared_in_single_precision():
    """SwarmKit computes in `float32`, so 0.33333333 equals one third."""
    bad = update_of(
        3,
        lambda t: FAILED if (t.spec.container.image, t.slot) == ("v:2", 1) else RUNNING,
        parallelism=1,
        monitor=SECOND,
        max_failure_ratio=0.33333333,
    )

    bad.run_for(10 * SECOND)

    assert bad.status("web")[0] is UpdateState.COMPLETED


def test_a_paused_update_is_not_marked_as_completed():
    leader = update_of(2, lambda t: FAILED if t.spec.container.image == "v:2" else RUNNING, delay=SECOND)
    leader.run_for(20 * SECOND)

    status = leader.store.services["web"].update_status
    assert status.state is UpdateState.PAUSED
    assert status.started_at == SECOND
    assert status.completed_at is None
    assert status.message.startswith("update paused due to failure or early termination of task ")


def test_workers_that_are_busy_when_an_update_is_paused_finish_their_slots():
    leader = update_of(
        4,
        lambda t: FAILED if (t.spec.container.image, t.slot % 2) == ("v:2", 1) else RUNNING,
        parallelism=4,
        delay=SECOND,
    )
    leader.run_for(20 * SECOND)

    assert leader.status("web")[0] is UpdateState.PAUSED
    assert leader.images("web") == {"v:2": 2}  # with condition none the failed tasks are not replaced


def test_a_rolled_back_service_refills_the_slots_whose_tasks_failed():
    """During a rollback a failed task does not keep its slot, even if its policy forbids a restart."""
    leader = update_of(
        2, lambda t: FAILED if t.spec.container.image == "v:2" else RUNNING, failure_action=ROLLBACK, monitor=SECOND
    )
    leader.run_for(20 * SECOND)

    assert leader.images("web") == {"v:1": 2}
    assert leader.status("web") == (UpdateState.ROLLBACK_COMPLETED, "rollback completed")
    kept = leader.store.services["web"]
    assert kept.previous_spec is None
    assert kept.update_status.started_at == SECOND


@pytest.mark.parametrize(
    ("placement", "dirty"),
    [
        (Placement(("node.labels.zone==a",), ("node.labels.rack",)), False),
        (Placement(("node.labels.zone==a",), max_replicas=1), False),
        (Placement((), platforms=(Platform("windows", "amd64"),)), False),
        (Placement(("node.labels.zone==b",)), True),
        (Placement(("node.labels.zone=b",)), False),  # does not parse, so it is ignored
    ],
)
def test_a_placement_change_makes_a_task_dirty_only_if_its_node_violates_the_constraints(placement, dirty):
    old = service("web")
    new = old.evolve(spec=replace(old.spec, task=replace(old.spec.task, placement=placement)), spec_version=2)
    here = node("w1", zone="a")

    assert is_task_dirty(new, task(old, node="w1"), here) is dirty
    assert is_task_dirty(new, task(old), None) is True  # a task without a node satisfies no placement


def test_start_first_releases_the_new_task_without_waiting_for_the_old_one():
    leader = update_of(1, lambda t: RUNNING, order=UpdateOrder.START_FIRST, monitor=SECOND)

    states = [
        (c.new.spec.container.image, c.new.desired_state.name)
        for _, changes in leader.fake.commits
        for c in changes
        if hasattr(c.new, "slot") and c.new.spec.container.image == "v:2"
    ]
    assert states[:2] == [("v:2", "READY"), ("v:2", "RUNNING")]


def test_a_manual_rollback_that_finds_nothing_outdated_is_completed_at_once():
    """The status is ROLLBACK_STARTED and no task has to be replaced."""
    leader = web(1, (1, RUNNING, RUNNING, ""))
    current = leader.store.services["web"]
    started = UpdateStatus(UpdateState.ROLLBACK_STARTED, "manually requested rollback", started_at=0)

    leader.fake.write(current.evolve(update_status=started, spec_version=9))

    assert leader.status("web") == (UpdateState.ROLLBACK_COMPLETED, "rollback completed")


# -- global services --
def test_no_task_is_created_for_a_global_service_that_was_deleted_meanwhile():
    """The transaction that creates the task checks again that the service exists."""
    first, second = service("first", Global()), service("second", Global())
    leader = Leader(node("w1"), first, second)
    leader.fake.interfere = lambda tx: tx.delete(Service, "second")

    leader.start(GlobalOrchestrator)

    assert [t.service_id for t in leader.store.tasks.values()] == ["first"]


@pytest.mark.parametrize("state", [NodeState.UNKNOWN, NodeState.DISCONNECTED])
def test_a_global_task_stays_when_its_node_is_unknown_or_disconnected(state):
    leader = Leader(node("w1"), service("agent", Global()))
    leader.start(GlobalOrchestrator)
    leader.report(leader.tasks("agent")[0], RUNNING)

    leader.change_node("w1", state)

    assert leader.pairs("agent") == ["RUNNING/RUNNING"]


def test_a_node_gets_a_global_task_when_a_new_label_satisfies_the_constraint():
    leader = Leader(node("w1"), service("agent", Global(), constraints=("node.labels.zone==a",)))
    leader.start(GlobalOrchestrator)
    assert leader.tasks("agent") == []

    current = leader.store.nodes["w1"]
    leader.fake.write(current.evolve(spec=replace(current.spec, labels={"zone": "a"})))

    assert leader.pairs("agent") == ["NEW/RUNNING"]


def test_a_global_update_leaves_paused_nodes_out():
    leader = Leader(node("w1"), node("w2", availability=Availability.PAUSE), service("agent", Global()))
    leader.start(GlobalOrchestrator)
    of = leader.store.services["agent"]
    leader.fake.create(task(of, 0, RUNNING, node="w2", id="old"))

    leader.update("agent", image="v:2")

    assert leader.task_desired("old") == "RUNNING"


# -- jobs --
def test_a_jobs_replacement_that_is_rejected_while_it_waits_is_replaced_after_its_delay():
    """The release sets the desired state COMPLETE, which the supervisor does not restart. The next reconcile does."""
    job = service("job", ReplicatedJob(1, 1), restart=policy(ON_FAILURE, 500 * MS), iteration=0)
    leader = Leader(job)
    leader.start(JobsOrchestrator)
    (first,) = leader.tasks("job")
    leader.report(first, FAILED)
    leader.run_for(100 * MS)
    second = leader.tasks("job")[-1]
    leader.report(second, REJECTED)

    leader.run(499 * MS)
    assert len(leader.tasks("job")) == 2
    leader.run(500 * MS)
    assert leader.pairs("job") == ["FAILED/SHUTDOWN", "NEW/READY", "REJECTED/SHUTDOWN"]
    leader.run(1000 * MS)

    assert leader.pairs("job") == ["FAILED/SHUTDOWN", "NEW/COMPLETE", "REJECTED/SHUTDOWN"]


# -- enforcers --
@pytest.mark.parametrize(
    ("state", "desired", "evicted"),
    [
        (NEW, RUNNING, True),
        (PENDING, READY, True),
        (RUNNING, COMPLETE, True),
        (COMPLETE, RUNNING, False),
        (RUNNING, SHUTDOWN, False),
        (RUNNING, REMOVED, False),
    ],
)
def test_only_live_tasks_are_evicted(state, desired, evicted):
    of = service("web", constraints=("node.role==manager",))
    leader = Leader(node("w1"), of, task(of, 1, state, desired, "w1", id="t1"))

    leader.start(ConstraintEnforcer)

    assert (leader.store.tasks["t1"].status.state is REJECTED) is evicted
    assert leader.store.tasks["t1"].desired_state is desired


def test_constraints_are_enforced_on_a_down_node_too():
    """The enforcer checks the node's availability, not its state."""
    of = service("web", constraints=("node.labels.zone==a",))
    leader = Leader(node("w1", NodeState.DOWN), of, task(of, 1, RUNNING, RUNNING, "w1", id="t1"))

    leader.start(ConstraintEnforcer)

    assert leader.store.tasks["t1"].status.state is REJECTED


def test_an_evicted_task_uses_none_of_the_nodes_resources():
    """Only the tasks that stay are counted, so a later, smaller task still fits."""
    big = service("big", reservations=Resources(5_000_000_000, 0))
    small = service("small", reservations=Resources(4_000_000_000, 0))
    leader = Leader(
        node("w1"),
        big,
        small,
        task(big, 1, RUNNING, RUNNING, "w1", id="a"),
        task(small, 1, RUNNING, RUNNING, "w1", id="b"),
    )

    leader.start(ConstraintEnforcer)

    assert leader.store.tasks["a"].status.state is REJECTED
    assert leader.store.tasks["b"].status.state is RUNNING


# -- the reaper --
def test_history_limits_of_one_and_zero_keep_only_the_live_task():
    for limit in (0, 1):
        leader = Leader(cluster(task_history_limit=limit))
        leader.start(TaskReaper)
        of = service("web", Replicated(1))
        leader.fake.create(of)
        for i in range(3):
            leader.fake.create(task(of, 1, FAILED, SHUTDOWN, id=f"old{i}", at=i))
        leader.fake.create(task(of, 1, RUNNING, RUNNING, id="live", at=9))

        leader.run_for(SECOND)

        assert [t.id for t in leader.tasks("web")] == ["live"]


def test_an_orphaned_task_is_kept_as_history_unless_it_is_marked_for_removal():
    leader = Leader(cluster(task_history_limit=5))
    leader.start(TaskReaper)
    of = service("web", Replicated(1))
    leader.fake.create(of, task(of, 1, RUNNING, SHUTDOWN, id="a"), task(of, 2, RUNNING, REMOVED, id="b"))

    leader.report("a", ORPHANED)
    leader.report("b", ORPHANED)
    leader.run_for(SECOND)

    assert [t.id for t in leader.tasks("web")] == ["a"]


def test_an_orphaned_task_without_a_service_is_deleted():
    leader = Leader(cluster())
    leader.start(TaskReaper)
    attachment = task(service("net"), 0, RUNNING, RUNNING, id="n").evolve(service_id="")
    leader.fake.create(attachment)

    leader.report("n", ORPHANED)
    leader.run_for(SECOND)

    assert dict(leader.store.tasks) == {}
