"""The restart supervisor: conditions, attempts, delays and waits (SwarmKit orchestrator/replicated/restart_test.go)."""

from dataclasses import replace

from swarmsim.api.objects import UpdateStatus
from swarmsim.api.specs import Replicated
from swarmsim.api.states import Availability, NodeState, UpdateState
from swarmsim.swarm.manager.orchestrator.restart import OLD_TASK_TIMEOUT
from swarmsim.trace.events import RestartRefused, RestartScheduled
from .world import (
    ANY,
    COMPLETE,
    FAILED,
    MS,
    NEW,
    NONE,
    ON_FAILURE,
    ORPHANED,
    READY,
    REJECTED,
    RUNNING,
    SECOND,
    SHUTDOWN,
    Agents,
    Leader,
    node,
    policy,
    service,
    task,
)


def running(replicas: int = 2, **restart) -> Leader:
    """Return a leader whose service has one running task in each slot."""
    web = service("web", Replicated(replicas), restart=policy(**restart))
    leader = Leader(web)
    leader.orchestrator = leader.start()
    for t in leader.tasks("web"):
        leader.report(t, RUNNING)
    return leader


def newest(leader: Leader, slot: int):
    return [t for t in leader.tasks("web") if t.slot == slot][-1]


def end_task(leader: Leader, slot: int, state) -> None:
    """Report the slot's newest task as RUNNING and then as ended in `state`."""
    if newest(leader, slot).status.state < RUNNING:
        leader.report(newest(leader, slot), RUNNING)
    leader.report(newest(leader, slot), state)


# -- conditions --
def test_condition_any_replaces_a_failed_task():
    """The restart delay is 0, so the new task may run at once (SwarmKit TestOrchestratorRestartOnAny)."""
    leader = running(condition=ANY)

    end_task(leader, 1, FAILED)

    assert leader.pairs("web") == ["FAILED/SHUTDOWN", "NEW/RUNNING", "RUNNING/RUNNING"]
    desired = [
        c.new.desired_state for _, changes in leader.fake.commits for c in changes if c.new.id == newest(leader, 1).id
    ]
    assert desired == [READY, RUNNING]


def test_condition_any_replaces_a_complete_task():
    """The task ended without an error and is replaced all the same."""
    leader = running(condition=ANY)

    end_task(leader, 2, COMPLETE)

    assert leader.pairs("web") == ["COMPLETE/SHUTDOWN", "NEW/RUNNING", "RUNNING/RUNNING"]


def test_condition_on_failure_replaces_a_failed_task():
    """The restart delay is 0, so the new task may run at once (SwarmKit TestOrchestratorRestartOnFailure)."""
    leader = running(condition=ON_FAILURE)

    end_task(leader, 1, FAILED)

    assert leader.pairs("web") == ["FAILED/SHUTDOWN", "NEW/RUNNING", "RUNNING/RUNNING"]


def test_condition_on_failure_leaves_a_complete_task_until_an_update_replaces_it():
    """A task that ended without an error is not restarted (SwarmKit TestOrchestratorRestartOnFailure)."""
    leader = running(condition=ON_FAILURE)

    end_task(leader, 2, COMPLETE)
    leader.run_for(100 * MS)
    assert leader.pairs("web") == ["COMPLETE/SHUTDOWN", "RUNNING/RUNNING"]
    leader.fake.add_machine(Agents(leader))
    leader.update("web", force=True)
    leader.run_for(SECOND)

    assert [t.desired_state for t in leader.tasks("web") if t.slot == 2] == [SHUTDOWN, RUNNING]


def test_condition_none_replaces_no_task_until_an_update_replaces_them_one_by_one():
    """The update has the default parallelism of 1 (SwarmKit TestOrchestratorRestartOnNone)."""
    leader = running(condition=NONE)
    end_task(leader, 1, FAILED)
    end_task(leader, 2, COMPLETE)
    assert leader.pairs("web") == ["COMPLETE/SHUTDOWN", "FAILED/SHUTDOWN"]
    assert [e.reason for e in leader.fake.events(RestartRefused)] == ["restart condition none"] * 2

    leader.update("web", force=True)
    (first,) = leader.live("web")
    assert first.desired_state is RUNNING  # nothing to wait for
    leader.report(first, RUNNING)

    assert sorted(t.slot for t in leader.live("web")) == [1, 2]


def test_the_default_policy_is_condition_any_with_a_five_second_delay():
    leader = Leader(service("web"))
    leader.start()

    leader.report(leader.tasks("web")[0], COMPLETE)
    leader.run_for(5 * SECOND - 1)
    assert newest(leader, 1).desired_state is READY
    leader.run_for(1)

    assert newest(leader, 1).desired_state is RUNNING
    assert leader.fake.events(RestartScheduled)[0].delay == 5 * SECOND


# -- delays --
def test_a_replacement_is_prepared_at_once_and_released_after_the_delay():
    """The desired state is READY at first and RUNNING 100 ms later (SwarmKit TestOrchestratorRestartDelay)."""
    leader = running(condition=ANY, delay=100 * MS)

    end_task(leader, 1, FAILED)
    assert leader.pairs("web") == ["FAILED/SHUTDOWN", "NEW/READY", "RUNNING/RUNNING"]
    leader.run_for(100 * MS - 1)
    assert newest(leader, 1).desired_state is READY
    leader.run_for(1)

    assert (newest(leader, 1).status.state, newest(leader, 1).desired_state) == (NEW, RUNNING)


def test_a_replacement_that_is_rejected_while_it_waits_is_replaced_when_its_delay_is_over():
    """The next replacement then waits for a full delay of its own."""
    leader = running(replicas=1, condition=ANY, delay=500 * MS)
    end_task(leader, 1, FAILED)

    leader.run_for(100 * MS)
    leader.report(newest(leader, 1), REJECTED)
    leader.report(newest(leader, 1), REJECTED)
    leader.run(499 * MS)
    assert len(leader.tasks("web")) == 2
    leader.run(500 * MS)
    assert len(leader.tasks("web")) == 3
    assert newest(leader, 1).desired_state is READY
    leader.run(1000 * MS)

    assert newest(leader, 1).desired_state is RUNNING
    assert len(leader.tasks("web")) == 3


def test_a_waiting_task_that_is_deleted_is_not_released():
    """The delayed start is cancelled, and a new task fills the slot immediately."""
    leader = running(replicas=1, condition=ANY, delay=500 * MS)
    end_task(leader, 1, FAILED)
    waiting = newest(leader, 1)

    leader.fake.delete(waiting)

    assert waiting.id not in leader.orchestrator.restarts.delays
    assert [t.desired_state for t in leader.live("web")] == [RUNNING]


# -- waiting for the old task --
def task_on_n1(delay: int = 100 * MS, state=RUNNING) -> Leader:
    """Return a leader with a task on n1, which the test drains or removes, and a node n2 for the replacement."""
    web = service("web", restart=policy(ANY, delay))
    leader = Leader(web, node("n1"), node("n2"), task(web, 1, state, node="n1", id="old"))
    leader.orchestrator = leader.start()
    return leader


def test_a_successor_waits_for_the_old_task_to_stop_at_most_sixty_seconds():
    """The 60 seconds begin when the restart is scheduled."""
    leader = task_on_n1()
    leader.change_node("n1", availability=Availability.DRAIN)

    leader.run(OLD_TASK_TIMEOUT - 1)
    assert newest(leader, 1).desired_state is READY
    leader.run(OLD_TASK_TIMEOUT)

    assert newest(leader, 1).desired_state is RUNNING


def test_a_successor_of_a_task_on_a_dead_node_waits_only_for_the_delay():
    """If the node of the old task is DOWN, the new task does not wait for the old one to stop."""
    leader = task_on_n1()

    leader.change_node("n1", NodeState.DOWN)
    leader.run_for(99 * MS)
    assert newest(leader, 1).desired_state is READY
    leader.run_for(1 * MS)

    assert newest(leader, 1).desired_state is RUNNING
    assert leader.store.tasks["old"].desired_state is SHUTDOWN


def test_a_node_that_is_deleted_without_orphaning_its_tasks_makes_successors_wait_sixty_seconds():
    """The node is gone before the wait begins, so no event of the node can end the wait."""
    leader = task_on_n1()

    leader.fake.delete(leader.store.nodes["n1"])
    leader.run(OLD_TASK_TIMEOUT - 1)
    assert newest(leader, 1).desired_state is READY
    leader.run(OLD_TASK_TIMEOUT)

    assert newest(leader, 1).desired_state is RUNNING


def test_a_waiting_successor_is_released_when_the_old_node_goes_down_or_is_deleted():
    for how in ("down", "deleted"):
        leader = task_on_n1()
        leader.change_node("n1", availability=Availability.DRAIN)
        leader.run_for(SECOND)
        assert newest(leader, 1).desired_state is READY
        if how == "down":
            leader.change_node("n1", NodeState.DOWN)
        else:
            leader.fake.delete(leader.store.nodes["n1"])
        assert newest(leader, 1).desired_state is RUNNING, how


def test_deleting_the_old_task_does_not_release_its_successor():
    """The wait ends when the old task is reported as stopped, not when its object is deleted."""
    leader = task_on_n1()
    leader.change_node("n1", availability=Availability.DRAIN)
    leader.run_for(SECOND)

    leader.fake.delete(leader.store.tasks["old"])
    leader.run_for(SECOND)

    assert newest(leader, 1).desired_state is READY


def test_an_old_task_that_stops_before_the_delay_is_over_does_not_shorten_it():
    """The release time is max(delay, min(time when the old task stops, 60 s))."""
    leader = task_on_n1(delay=500 * MS)
    supervisor = leader.orchestrator.restarts
    old = leader.store.tasks["old"]
    new = task(leader.store.services["web"], 2, desired=READY, id="new")
    leader.fake.create(new)
    supervisor.delay_start(old, "new", 500 * MS, 0, 0, leader.fake.machines["replicatedorchestrator"])

    leader.run(100 * MS)
    leader.report(old, SHUTDOWN)
    leader.run(499 * MS)
    assert leader.store.tasks["new"].desired_state is READY
    leader.run(500 * MS)

    assert leader.store.tasks["new"].desired_state is RUNNING


def test_api_removal_of_a_node_restarts_its_orphans_after_the_delay():
    """One transaction marks the tasks ORPHANED and deletes the node, so only the restart delay is left."""
    leader = task_on_n1()
    old = leader.store.tasks["old"]

    def remove_node(tx):
        tx.update(old.evolve(status=old.status.evolve(state=ORPHANED)))
        tx.delete(type(leader.store.nodes["n1"]), "n1")

    leader.fake.commit(remove_node)
    leader.run_for(99 * MS)
    assert newest(leader, 1).desired_state is READY
    leader.run_for(1 * MS)

    assert newest(leader, 1).desired_state is RUNNING
    assert len(leader.tasks("web")) == 2


# -- attempts --
def test_max_attempts_counts_the_replacements_of_each_slot():
    """Max attempts is 1: the second failure of a slot is final (SwarmKit TestOrchestratorRestartMaxAttempts)."""
    leader = running(condition=ANY, max_attempts=1)

    for slot in (1, 2, 1, 2):
        end_task(leader, slot, FAILED)
    leader.run_for(200 * MS)

    assert leader.pairs("web") == ["FAILED/SHUTDOWN"] * 4
    assert [e.reason for e in leader.fake.events(RestartRefused)] == ["max attempts 1 used up"] * 2


def test_an_update_resets_the_attempts_of_each_slot():
    """Restarts are counted per spec version (SwarmKit TestOrchestratorRestartMaxAttempts)."""
    leader = running(condition=ANY, max_attempts=1)
    for slot in (1, 2, 1, 2):
        end_task(leader, slot, FAILED)

    leader.update("web", image="v:2")
    first = leader.live("web")
    assert len(first) == 1
    leader.report(first[0], RUNNING)
    assert len(leader.live("web")) == 2
    leader.run_for(6 * SECOND)
    for slot in (1, 2, 1, 2):
        end_task(leader, slot, FAILED)
    leader.run_for(SECOND)

    assert leader.pairs("web") == ["FAILED/SHUTDOWN"] * 8


def test_attempts_are_counted_within_the_window_only():
    """Max attempts is 1 within 1 second (SwarmKit TestOrchestratorRestartWindow)."""
    leader = running(condition=ANY, max_attempts=1, window=SECOND)
    for slot in (1, 2):
        end_task(leader, slot, FAILED)

    leader.run_for(100 * MS)
    end_task(leader, 1, FAILED)
    leader.run_for(SECOND)
    end_task(leader, 2, FAILED)

    assert [t.desired_state for t in leader.tasks("web") if t.slot == 1] == [SHUTDOWN, SHUTDOWN]
    assert [t.desired_state for t in leader.tasks("web") if t.slot == 2] == [SHUTDOWN, SHUTDOWN, RUNNING]


def test_moving_off_a_down_node_counts_as_an_attempt():
    """Max attempts is 1: the replacement for the dead node uses it up, so the next failure is final."""
    web = service("web", restart=policy(ANY, max_attempts=1))
    leader = Leader(web, node("n1"), node("n2"), task(web, 1, RUNNING, node="n1"))
    leader.start()

    leader.change_node("n1", NodeState.DOWN)
    end_task(leader, 1, FAILED)

    assert len(leader.tasks("web")) == 2
    assert not leader.live("web")


def test_exhausted_attempts_do_not_let_a_reconcile_refill_the_slot():
    """A slot whose last task must not be restarted counts as live, although nothing runs in it."""
    leader = running(replicas=1, condition=ANY, max_attempts=1)
    for _ in range(2):
        end_task(leader, 1, FAILED)

    leader.update("web", labels={"touched": "yes"})

    assert not leader.live("web")


def test_a_restart_uses_the_services_current_spec():
    """While an update is paused, a failed old task is replaced by one with the new image, as in SwarmKit."""
    leader = running(condition=ANY)
    web = leader.store.services["web"]
    newer = replace(web.spec, task=replace(web.spec.task, container=replace(web.spec.task.container, image="v:2")))
    leader.fake.write(web.evolve(spec=newer, spec_version=9, update_status=UpdateStatus(UpdateState.PAUSED)))
    end_task(leader, 1, FAILED)

    assert newest(leader, 1).spec.container.image == "v:2"
    assert newest(leader, 2).spec.container.image == "v:1"


def test_an_old_spec_version_in_the_history_does_not_count_against_the_new_one():
    """The first restart with a new spec version resets the count of its slot."""
    leader = running(replicas=1, condition=ANY, max_attempts=2)
    for _ in range(2):
        end_task(leader, 1, FAILED)
    history = leader.orchestrator.restarts.history["web"]
    assert [h.total for h in history.values()] == [2]

    old = newest(leader, 1)
    leader.update("web", image="v:2")
    leader.report(old, SHUTDOWN)
    leader.report(newest(leader, 1), RUNNING)
    leader.run_for(6 * SECOND)
    end_task(leader, 1, FAILED)

    assert [h.total for h in leader.orchestrator.restarts.history["web"].values()] == [1]
    assert len(leader.live("web")) == 1
