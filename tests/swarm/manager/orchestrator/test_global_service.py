"""Global services run one task on every eligible node (SwarmKit orchestrator/global/global_test.go)."""

import pytest

from swarmsim.api.specs import Global, UpdateConfig
from swarmsim.api.states import Availability, NodeState, UpdateState
from swarmsim.swarm.manager.orchestrator import GlobalOrchestrator
from swarmsim.trace.events import RestartScheduled
from .world import (
    ANY,
    COMPLETE,
    FAILED,
    MS,
    NEW,
    NONE,
    ON_FAILURE,
    READY,
    REJECTED,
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

ACTIVE, PAUSE, DRAIN = Availability.ACTIVE, Availability.PAUSE, Availability.DRAIN


def agent(name: str = "service1", delay: int = 50 * MS, condition=ANY, **kwargs):
    return service(name, Global(), restart=policy(condition, delay), **kwargs)


def started(*objects) -> Leader:
    leader = Leader(*(objects or (node("nodeid1"), agent())))
    leader.orchestrator = leader.start(GlobalOrchestrator)
    return leader


def running(*objects) -> Leader:
    leader = started(*objects)
    for t in list(leader.store.tasks.values()):
        leader.report(t, RUNNING)
    return leader


def on(leader: Leader, node_id: str, service_id: str = "service1") -> list[str]:
    """Return `OBSERVED/DESIRED` for each of the service's tasks on the node, oldest first."""
    tasks = leader.store.tasks_in_slot((service_id, node_id))
    return [f"{t.status.state.name}/{t.desired_state.name}" for t in tasks]


# -- nodes --
def test_each_node_gets_a_task_bound_to_it():
    """A node that joins later gets one too (SwarmKit TestAddNode)."""
    leader = started()
    assert on(leader, "nodeid1") == ["NEW/RUNNING"]

    leader.fake.create(node("nodeid2"))

    assert on(leader, "nodeid2") == ["NEW/RUNNING"]
    assert {t.slot for t in leader.tasks("service1")} == {0}


def test_the_tasks_of_a_node_that_is_deleted_are_deleted():
    """The tasks are deleted immediately and are not shut down first (SwarmKit TestDeleteNode)."""
    leader = started()

    leader.fake.delete(leader.store.nodes["nodeid1"])

    assert not leader.store.tasks


def test_a_drained_node_loses_its_task_and_gets_a_new_one_when_it_is_active_again():
    """An update of the service creates no task on a drained node (SwarmKit TestNodeAvailability)."""
    leader = running()

    leader.change_node("nodeid1", availability=DRAIN)
    assert on(leader, "nodeid1") == ["RUNNING/SHUTDOWN"]
    written = leader.store.index
    leader.update("service1", force=True)
    leader.run_for(100 * MS)
    assert leader.store.index == written + 1
    leader.change_node("nodeid1", availability=ACTIVE)

    assert on(leader, "nodeid1") == ["RUNNING/SHUTDOWN", "NEW/RUNNING"]
    assert not leader.fake.events(RestartScheduled)


def test_a_paused_node_keeps_its_task_and_catches_up_at_once_when_it_is_active_again():
    """An update of the service skips a paused node (SwarmKit TestNodeAvailability).

    Later its task is replaced without regard to the update's delay, and no update status appears.
    """
    leader = running(node("nodeid1"), agent(update=UpdateConfig(1, 3600 * SECOND)))
    leader.change_node("nodeid1", availability=PAUSE)
    written = leader.store.index

    leader.update("service1", force=True)
    leader.run_for(100 * MS)
    assert leader.store.index == written + 1
    leader.change_node("nodeid1", availability=ACTIVE)

    assert on(leader, "nodeid1") == ["RUNNING/SHUTDOWN", "NEW/RUNNING"]
    assert leader.status("service1") is None


def test_a_task_that_fails_on_a_paused_node_is_shut_down_without_a_successor():
    """A paused node takes no new tasks, not even to replace its own."""
    leader = running()
    leader.change_node("nodeid1", availability=PAUSE)

    leader.report(leader.tasks("service1")[0], FAILED)
    leader.run_for(SECOND)

    assert on(leader, "nodeid1") == ["FAILED/SHUTDOWN"]


def test_a_down_node_loses_its_task_and_an_update_creates_no_new_one():
    """The node gets a new task when it is READY again (SwarmKit TestNodeState)."""
    leader = running()

    leader.change_node("nodeid1", NodeState.DOWN)
    assert on(leader, "nodeid1") == ["RUNNING/SHUTDOWN"]
    leader.update("service1", force=True)
    leader.run_for(SECOND)
    assert on(leader, "nodeid1") == ["RUNNING/SHUTDOWN"]
    leader.change_node("nodeid1", NodeState.READY)

    assert on(leader, "nodeid1") == ["RUNNING/SHUTDOWN", "NEW/RUNNING"]


def test_a_node_of_unknown_state_gets_a_task_and_a_paused_one_gets_none():
    """The orchestrator leaves out only nodes that are DOWN, drained or paused."""
    leader = started(node("far", NodeState.UNKNOWN), node("still", availability=PAUSE), agent())

    assert on(leader, "far") == ["NEW/RUNNING"]
    assert on(leader, "still") == []


@pytest.mark.parametrize("how", ["drain", "down"])
def test_with_condition_none_a_stopped_task_does_not_come_back_with_its_node(how):
    """The stopped task counts as up to date, so only a change of the spec replaces it, as in SwarmKit."""
    leader = running(node("nodeid1"), agent(condition=NONE))
    there_and_back = (
        [{"availability": DRAIN}, {"availability": ACTIVE}]
        if how == "drain"
        else [{"state": NodeState.DOWN}, {"state": NodeState.READY}]
    )

    for change in there_and_back:
        leader.change_node("nodeid1", **change)
    leader.report(leader.tasks("service1")[0], SHUTDOWN)
    assert on(leader, "nodeid1") == ["SHUTDOWN/SHUTDOWN"]
    leader.update("service1", image="v:2")

    assert on(leader, "nodeid1") == ["SHUTDOWN/SHUTDOWN", "NEW/RUNNING"]


def test_orphans_of_a_node_removed_over_the_api_are_deleted():
    """One transaction ends the node's tasks and deletes the node."""
    leader = running()
    old = leader.tasks("service1")[0]

    def remove_node(tx):
        tx.update(old.evolve(status=old.status.evolve(state=REJECTED)))
        tx.delete(type(leader.store.nodes["nodeid1"]), "nodeid1")

    leader.fake.commit(remove_node)
    leader.run_for(SECOND)

    assert not leader.store.tasks


# -- services --
def test_a_new_global_service_gets_its_tasks():
    """A second service gets its own task on the same node (SwarmKit TestAddService)."""
    leader = started()

    leader.fake.create(agent("service2"))

    assert on(leader, "nodeid1", "service2") == ["NEW/RUNNING"]


def test_removing_a_service_marks_its_tasks_for_removal():
    """The tasks get the desired state REMOVE and stay in the store for now (SwarmKit TestDeleteService)."""
    leader = running()

    leader.fake.delete(leader.store.services["service1"])

    assert on(leader, "nodeid1") == ["RUNNING/REMOVE"]


def test_a_deleted_task_is_not_recreated_before_the_next_reconcile():
    """An update of the service triggers a reconcile (SwarmKit TestRemoveTask)."""
    leader = running()

    leader.fake.delete(leader.tasks("service1")[0])
    leader.run_for(SECOND)
    assert on(leader, "nodeid1") == []
    leader.update("service1", labels={"a": "b"})

    assert on(leader, "nodeid1") == ["NEW/RUNNING"]


def test_constraints_select_the_nodes_and_a_node_that_stops_matching_loses_its_task():
    """A constraint that does not parse is ignored."""
    leader = running(node("a", zone="1"), node("b", zone="2"), agent(constraints=("node.labels.zone==1",)))
    assert (on(leader, "a"), on(leader, "b")) == (["RUNNING/RUNNING"], [])

    leader.update("service1", constraints=("node.labels.zone==2",))
    assert (on(leader, "a"), on(leader, "b")) == (["RUNNING/SHUTDOWN"], ["NEW/RUNNING"])
    leader.update("service1", constraints=("nonsense",))
    leader.run_for(SECOND)

    assert on(leader, "a")[-1] == "NEW/RUNNING"


def test_a_task_rejected_because_its_node_changed_is_shut_down_without_a_successor():
    """The constraint enforcer rejects the task; its node no longer matches, so no new task is created."""
    leader = running(node("a", zone="1"), agent(constraints=("node.labels.zone==1",)))
    leader.fake.write(node("a", zone="9"))
    assert on(leader, "a") == ["RUNNING/RUNNING"]  # the constraint enforcer handles this

    leader.report(leader.tasks("service1")[0], REJECTED)
    leader.run_for(SECOND)

    assert on(leader, "a") == ["REJECTED/SHUTDOWN"]


def test_a_global_service_is_updated_node_by_node():
    """The updater is the one for replicated services, with a node in the place of a slot."""
    leader = running(node("a"), node("b"), agent(update=UpdateConfig(1, 0, monitor=0)))
    leader.fake.add_machine(Agents(leader, stop=100 * MS))

    leader.update("service1", image="v:2")
    assert sorted([on(leader, "a"), on(leader, "b")]) == [["RUNNING/RUNNING"], ["RUNNING/SHUTDOWN", "NEW/READY"]]
    leader.run_for(2 * SECOND)

    assert leader.images("service1") == {"v:2": 2}
    assert {t.node_id for t in leader.live("service1")} == {"a", "b"}
    assert leader.status("service1") == (UpdateState.COMPLETED, "update completed")


# -- failures --
def test_a_failed_task_is_replaced_on_its_node_after_the_delay():
    """The restart delay is 50 ms (SwarmKit TestTaskFailure)."""
    leader = running()

    leader.report(leader.tasks("service1")[0], FAILED)
    assert on(leader, "nodeid1") == ["FAILED/SHUTDOWN", "NEW/READY"]
    leader.run_for(50 * MS)

    assert on(leader, "nodeid1") == ["FAILED/SHUTDOWN", "NEW/RUNNING"]
    assert leader.fake.events(RestartScheduled)[0].name == "service1.nodeid1"


def test_with_condition_none_a_failed_task_is_not_replaced_until_an_update():
    """The update changes nothing but the force-update counter (SwarmKit TestTaskFailure)."""
    leader = running(node("nodeid1"), agent(condition=NONE))

    leader.report(leader.tasks("service1")[0], FAILED)
    leader.run_for(SECOND)
    assert on(leader, "nodeid1") == ["FAILED/SHUTDOWN"]
    leader.update("service1", force=True)

    assert on(leader, "nodeid1") == ["FAILED/SHUTDOWN", "NEW/RUNNING"]


def test_with_condition_on_failure_a_complete_task_is_not_replaced():
    """Restart conditions mean the same as for replicated services."""
    leader = running(node("nodeid1"), agent(condition=ON_FAILURE))

    leader.report(leader.tasks("service1")[0], COMPLETE)
    leader.run_for(SECOND)

    assert on(leader, "nodeid1") == ["COMPLETE/SHUTDOWN"]


# -- starting --
def test_a_rejected_task_found_at_the_start_is_replaced():
    """The new task waits on the same node for the restart delay (SwarmKit TestInitializationRejectedTasks)."""
    web = agent()

    leader = started(node("nodeid1"), web, task(web, 0, REJECTED, READY, "nodeid1"))

    assert on(leader, "nodeid1") == ["REJECTED/SHUTDOWN", "NEW/READY"]


def test_a_duplicate_task_on_a_node_is_shut_down_at_startup():
    """Two tasks of one service run on the same node (SwarmKit TestInitializationExtraTask)."""
    web = agent()
    twins = [task(web, 0, RUNNING, node="nodeid1", id=id) for id in ("one", "two")]

    leader = started(node("nodeid1"), web, *twins)
    leader.run_for(SECOND)

    assert sorted(on(leader, "nodeid1")) == ["RUNNING/RUNNING", "RUNNING/SHUTDOWN"]


def test_converged_services_are_left_alone_and_a_failure_affects_only_its_own_service():
    """Only the service whose task failed gets a new task (SwarmKit TestInitializationMultipleServices)."""
    first, second = agent(), agent("service2")
    tasks = [task(s, 0, RUNNING, node="nodeid1") for s in (first, second)]
    leader = Leader(node("nodeid1"), first, second, *tasks)
    before = leader.store.index
    leader.start(GlobalOrchestrator)
    leader.run_for(100 * MS)
    assert leader.store.index == before

    leader.report("service2.nodeid1", FAILED)

    assert on(leader, "nodeid1", "service2") == ["FAILED/SHUTDOWN", "NEW/READY"]
    assert on(leader, "nodeid1") == ["RUNNING/RUNNING"]


def test_a_task_on_a_node_that_does_not_exist_is_shut_down_at_the_start():
    """No other task is created for it (SwarmKit TestInitializationTaskOnNonexistentNode)."""
    web = agent()

    leader = started(web, task(web, 0, RUNNING, node="nowhere"))

    assert on(leader, "nowhere") == ["RUNNING/SHUTDOWN"]
    assert len(leader.store.tasks) == 1


def test_a_task_that_never_ran_is_marked_for_removal_with_its_service():
    """A task that is still NEW gets the desired state REMOVE when its service is deleted."""
    leader = started()
    assert leader.tasks("service1")[0].status.state is NEW

    leader.fake.delete(leader.store.services["service1"])

    assert leader.tasks("service1")[0].desired_state is REMOVED
