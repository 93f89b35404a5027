"""The checks and repairs that a new leader's orchestrators make at startup (SwarmKit orchestrator/taskinit/init.go)."""

import pytest

from swarmsim.api.objects import UpdateStatus
from swarmsim.api.specs import Global, GlobalJob, Replicated, ReplicatedJob
from swarmsim.api.states import NodeState, UpdateState
from swarmsim.swarm.manager.orchestrator import GlobalOrchestrator, JobsOrchestrator, ReplicatedOrchestrator
from .world import (
    ANY,
    FAILED,
    MS,
    READY,
    REMOVED,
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

ALL = (ReplicatedOrchestrator, GlobalOrchestrator, JobsOrchestrator)


@pytest.mark.parametrize("orchestrator", ALL)
def test_tasks_of_deleted_services_are_deleted_outright(orchestrator):
    """This includes running tasks. Tasks without a service id stay (SwarmKit TestInitializationTaskWithoutService)."""
    gone = service("gone")
    alone = task(gone, 7, RUNNING, id="alone").evolve(service_id="")
    leader = Leader(task(gone, 1, RUNNING), task(gone, 2, RUNNING, REMOVED), alone)

    leader.start(orchestrator)

    assert list(leader.store.tasks) == ["alone"]


@pytest.mark.parametrize("orchestrator", ALL)
def test_each_orchestrator_handles_only_its_own_mode(orchestrator):
    """At the start an orchestrator skips tasks whose service has another mode."""
    modes = {
        ReplicatedOrchestrator: (Global(), ReplicatedJob(), GlobalJob()),
        GlobalOrchestrator: (Replicated(), ReplicatedJob(), GlobalJob()),
        JobsOrchestrator: (Replicated(), Global()),
    }
    services = [service(type(mode).__name__, mode, iteration=0) for mode in modes[orchestrator]]
    leader = Leader(node("n1"), *services, *(task(s, 1, FAILED, READY, node="n1") for s in services))
    before = leader.store.index

    leader.start(orchestrator)
    leader.run_for(10 * SECOND)

    assert leader.store.index == before


def test_interrupted_restart_delays_are_resumed():
    """A waiting task waits only for the rest of its restart delay (SwarmKit TestInitializationDelayStart)."""
    web = service("web", Replicated(2), restart=policy(ANY, 400 * MS))
    leader = Leader(web)
    leader.run(1000 * MS)
    leader.fake.create(
        task(web, 1, READY, READY, at=700 * MS, id="waits"),
        task(web, 2, READY, READY, at=500 * MS, id="overdue"),
    )

    leader.start()
    assert leader.store.tasks["overdue"].desired_state is RUNNING
    leader.run(1100 * MS - 1)
    assert leader.store.tasks["waits"].desired_state is READY
    leader.run(1100 * MS)

    assert leader.store.tasks["waits"].desired_state is RUNNING


def test_a_resumed_delay_never_exceeds_the_restart_delay():
    """A status time that lies in the future does not make the restart delay longer."""
    web = service("web", restart=policy(ANY, 400 * MS))
    leader = Leader(web, task(web, 1, READY, READY, at=9 * SECOND, id="waits"))

    leader.start()
    leader.run(400 * MS)

    assert leader.store.tasks["waits"].desired_state is RUNNING


def test_a_new_leader_resumes_an_update_without_waiting_for_the_old_task():
    """The new task may run when its restart delay is over, although the old task never stops."""
    old = service("web", Replicated(2), restart=policy(ANY, 400 * MS))
    new = service("web", Replicated(2), "v:2", restart=policy(ANY, 400 * MS), spec_version=5)
    status = UpdateStatus(UpdateState.UPDATING, "update in progress", started_at=7)
    leader = Leader(
        new.evolve(previous_spec=old.spec, previous_spec_version=0, update_status=status),
        task(old, 1, RUNNING, SHUTDOWN, id="stuck"),
        task(new, 1, READY, READY, id="waiting"),
        task(old, 2, RUNNING, id="outdated"),
    )
    leader.run(100 * MS)

    leader.start()
    leader.run(400 * MS - 1)
    assert leader.store.tasks["waiting"].desired_state is READY
    leader.run(400 * MS)

    assert leader.store.tasks["waiting"].desired_state is RUNNING
    assert leader.store.tasks["outdated"].desired_state is SHUTDOWN
    assert leader.store.services["web"].update_status.started_at == 7


def test_an_update_with_no_outdated_tasks_left_is_completed_immediately():
    """No task is outdated any more, so there is no monitor period either."""
    new = service("web", image="v:2", spec_version=5)
    status = UpdateStatus(UpdateState.UPDATING, "update in progress", started_at=7)
    leader = Leader(new.evolve(update_status=status), task(new, 1, RUNNING))

    leader.start()

    assert leader.status("web") == (UpdateState.COMPLETED, "update completed")


def test_the_history_of_restarts_is_rebuilt_from_the_tasks():
    """All of a slot's tasks with the newest spec version, except the oldest, count as restarts.

    Max attempts is 3, and one of the three restarts is older than the window of 10 minutes, so one more is allowed
    (SwarmKit TestInitializationRestartHistory).
    """
    minute = 60 * SECOND
    agent = service("agent", Global(), restart=policy(ANY, 0, 3, 10 * minute), spec_version=2)
    leader = Leader(node("n1"), agent)
    for age, version in ((12, 2), (11, 2), (9, 2), (8, 2), (5, 1)):
        leader.run((20 - age) * minute)
        state, desired = (RUNNING, RUNNING) if age == 8 else (FAILED, SHUTDOWN)
        old_task = task(agent, 0, state, desired, "n1", id=f"age{age}", at=leader.fake.now, spec_version=version)
        leader.fake.create(old_task)
    leader.run(20 * minute)
    orchestrator = leader.start(GlobalOrchestrator)
    (history,) = orchestrator.restarts.history["agent"].values()
    assert [20 * minute - t for t in history.times] == [11 * minute, 9 * minute, 8 * minute]

    leader.report("age8", FAILED)

    assert len(leader.live("agent")) == 1


def test_rebuilt_restarts_within_the_window_use_up_the_attempts():
    """Max attempts is 2 and both restarts lie within the window, so the slot stays empty."""
    minute = 60 * SECOND
    agent = service("agent", Global(), restart=policy(ANY, 0, 2, 10 * minute), spec_version=2)
    leader = Leader(node("n1"), agent)
    for age in (12, 9, 8):
        leader.run((20 - age) * minute)
        state, desired = (RUNNING, RUNNING) if age == 8 else (FAILED, SHUTDOWN)
        leader.fake.create(task(agent, 0, state, desired, "n1", id=f"age{age}", at=leader.fake.now))
    leader.run(20 * minute)
    leader.start(GlobalOrchestrator)

    leader.report("age8", FAILED)

    assert not leader.live("agent")


def test_a_dead_nodes_tasks_found_at_the_start_are_restarted_before_services_are_reconciled():
    """A restart refills the slot after the restart delay; a reconcile would create a task without any delay."""
    web = service("web", restart=policy(ANY, 100 * MS))
    leader = Leader(web, node("n1", NodeState.DOWN), task(web, 1, RUNNING, node="n1"))
    leader.start()
    leader.fake.add_machine(Agents(leader, stop=None))

    leader.run_for(SECOND)

    assert leader.pairs("web") == ["RUNNING/RUNNING", "RUNNING/SHUTDOWN"]
