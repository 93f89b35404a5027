"""Replicated services have as many live slots as replicas (SwarmKit orchestrator/replicated)."""

import pytest

from swarmsim.api.specs import Replicated
from swarmsim.api.states import Availability, NodeState
from swarmsim.swarm.manager.orchestrator.slot import survivors_first
from swarmsim.trace.events import RestartScheduled
from .world import (
    ANY,
    FAILED,
    MS,
    NEW,
    NONE,
    READY,
    REMOVED,
    RUNNING,
    SHUTDOWN,
    Agents,
    Leader,
    cluster,
    node,
    policy,
    service,
    task,
)


def test_services_that_exist_at_the_start_get_their_tasks():
    """The orchestrator creates missing tasks when it starts (SwarmKit TestReplicatedOrchestrator)."""
    leader = Leader(service("web", Replicated(2)))

    leader.start()

    assert leader.pairs("web") == ["NEW/RUNNING"] * 2
    assert [t.slot for t in leader.tasks("web")] == [1, 2]


def test_a_new_service_gets_its_tasks_in_one_transaction():
    """The service is created while the orchestrator runs (SwarmKit TestReplicatedOrchestrator)."""
    leader = Leader(service("web", Replicated(2)))
    leader.start()

    leader.fake.create(service("second", Replicated(1)))

    assert leader.pairs("second") == ["NEW/RUNNING"]
    assert len(leader.fake.commits[-1][1]) == 1


def test_scaling_up_creates_tasks_and_scaling_down_marks_the_surplus_for_removal():
    """Surplus tasks get the desired state REMOVE (SwarmKit TestReplicatedOrchestrator)."""
    leader = Leader(service("web", Replicated(1)))
    leader.start()

    leader.update("web", replicas=3)
    assert leader.pairs("web") == ["NEW/RUNNING"] * 3
    leader.update("web", replicas=1)

    assert leader.pairs("web") == ["NEW/REMOVE", "NEW/REMOVE", "NEW/RUNNING"]


def test_a_live_task_that_is_deleted_is_recreated():
    """A new task takes the slot of the deleted one (SwarmKit TestReplicatedOrchestrator)."""
    leader = Leader(service("web", Replicated(2)))
    leader.start()
    first = leader.tasks("web")[0]

    leader.fake.delete(first)

    assert sorted(t.slot for t in leader.tasks("web")) == [1, 2]
    assert first.id not in leader.store.tasks


def seven_tasks() -> Leader:
    """Return a leader with one task on node1, two on node2, three on node3, and slot 6 still unassigned."""
    web = service("web", Replicated(7))
    placed = {1: "node1", 2: "node2", 3: "node2", 4: "node3", 5: "node3", 6: "", 7: "node3"}
    running = (1, 2, 4)
    tasks = [task(web, slot, RUNNING if slot in running else NEW, node=on) for slot, on in placed.items()]
    return Leader(web, *tasks, *(node(f"node{i}") for i in (1, 2, 3)))


def removed(leader: Leader) -> list[int]:
    return sorted(t.slot for t in leader.tasks("web", REMOVED))


def test_a_scale_down_takes_unassigned_tasks_first_then_those_on_crowded_nodes():
    """On a crowded node running tasks are kept before others (SwarmKit TestReplicatedScaleDown)."""
    leader = seven_tasks()
    leader.start()

    leader.update("web", replicas=6)
    assert removed(leader) == [6]
    leader.fake.delete(*leader.tasks("web", REMOVED))
    leader.update("web", replicas=4)

    assert removed(leader) == [5, 7]  # node3 keeps slot 4, which runs


def test_a_scale_down_keeps_the_running_task_on_each_node():
    """node2 has two tasks, and the running one is kept (SwarmKit TestReplicatedScaleDown)."""
    web = service("web", Replicated(4))
    placed = {1: ("node1", NEW), 2: ("node2", RUNNING), 3: ("node2", NEW), 4: ("node3", RUNNING)}
    tasks = [task(web, slot, state, node=on) for slot, (on, state) in placed.items()]
    leader = Leader(web, *tasks, *(node(f"node{i}") for i in (1, 2, 3)))
    leader.start()

    leader.update("web", replicas=2)

    assert removed(leader) == [1, 3]


def test_slots_with_several_tasks_are_removed_before_slots_on_crowded_nodes():
    """A scale-down keeps the slots at the front of this order, so the slot with two tasks goes first."""
    web = service("web")
    single = [task(web, 1, RUNNING, node="n1")]
    crowded = [task(web, 2, RUNNING, node="n1")]
    double = [task(web, 3, RUNNING, node="n2"), task(web, 3, NEW, id="twin")]

    assert survivors_first([double, crowded, single]) == [single, crowded, double]


def test_a_failed_task_found_at_the_start_is_restarted():
    """The new task waits for the restart delay (SwarmKit TestInitializationFailedTasks)."""
    web = service("web", Replicated(2), restart=policy(ANY, 100 * MS))
    leader = Leader(web, task(web, 1, FAILED), task(web, 2, RUNNING))

    leader.start()

    assert leader.pairs("web") == ["FAILED/SHUTDOWN", "NEW/READY", "RUNNING/RUNNING"]


def test_a_task_found_on_a_dead_node_at_the_start_is_restarted():
    """The task on the node that is DOWN gets a replacement (SwarmKit TestInitializationNodeDown)."""
    web = service("web", restart=policy(ANY, 100 * MS))
    leader = Leader(web, node("n1", NodeState.DOWN), task(web, 1, RUNNING, node="n1"))

    leader.start()

    assert leader.pairs("web") == ["NEW/READY", "RUNNING/SHUTDOWN"]


def drained_world() -> Leader:
    web = service("web", Replicated(6), restart=policy(NONE))
    nodes = [
        node("id1"),
        node("id2", NodeState.DOWN),
        node("id3", NodeState.UNKNOWN),
        node("id4", availability=Availability.PAUSE),
        node("id5", availability=Availability.DRAIN),
    ]
    tasks = [task(web, 1, id="t0"), *(task(web, i + 1, node=f"id{i}", id=f"t{i}") for i in range(1, 6))]
    return Leader(web, *nodes, *tasks)


def shut_down(leader: Leader) -> list[str]:
    return [t.id for t in leader.tasks("web", SHUTDOWN)]


def test_only_down_and_drained_nodes_lose_their_tasks():
    """Restart condition none forbids replacements (SwarmKit TestDrain)."""
    leader = drained_world()

    leader.start()

    assert shut_down(leader) == ["t2", "t5"]
    assert len(leader.tasks("web")) == 6


def test_a_task_that_appears_on_a_dead_node_is_shut_down_at_once():
    """The task is created on a node that is already DOWN (SwarmKit TestDrain)."""
    leader = drained_world()
    leader.start()

    leader.fake.create(task(leader.store.services["web"], 7, node="id2", id="newtask"))

    assert "newtask" in shut_down(leader)


def test_a_node_that_is_deleted_loses_its_tasks():
    """The node's tasks get the desired state SHUTDOWN (SwarmKit TestDrain)."""
    leader = drained_world()
    leader.start()

    leader.fake.delete(leader.store.nodes["id1"])

    assert "t1" in shut_down(leader)


def test_a_drained_nodes_tasks_move_without_restart_delay_once_they_have_stopped():
    """The old task stops after 300 ms, and the new one may run immediately."""
    web = service("web", restart=policy(ANY, 100 * MS))
    leader = Leader(web, node("n1"), node("n2"), task(web, 1, RUNNING, node="n1"))
    leader.start()

    leader.change_node("n1", availability=Availability.DRAIN)
    old, new = leader.tasks("web")
    leader.run_for(299 * MS)
    assert leader.task_desired(new.id) == "READY"
    leader.report(old, SHUTDOWN)

    assert leader.task_desired(new.id) == "RUNNING"
    assert leader.fake.events(RestartScheduled)[0].delay == 0


@pytest.mark.parametrize(("condition", "live"), [(NONE, 1), (ANY, 2)])
def test_scaling_down_and_quickly_up_again_loses_a_slot_if_the_policy_forbids_restarts(condition, live):
    """Like SwarmKit, a reconcile counts the stopping task as live if its policy forbids a restart."""
    leader = Leader(service("web", Replicated(2), restart=policy(condition)))
    leader.start()
    for t in leader.tasks("web"):
        leader.report(t, RUNNING)

    leader.update("web", replicas=1)
    leader.update("web", replicas=2)

    assert len(leader.live("web")) == live
    assert sorted(t.slot for t in leader.live("web")) == [1, 2][:live]


def test_a_dead_slot_loses_its_tasks_at_the_next_reconcile_even_while_they_run():
    """After a scale-down, the change of a label is enough for a reconcile, as in SwarmKit."""
    leader = Leader(service("web", Replicated(3)))
    leader.start()
    for t in leader.tasks("web"):
        leader.report(t, RUNNING)
    leader.update("web", replicas=1)
    assert leader.pairs("web") == ["RUNNING/REMOVE", "RUNNING/REMOVE", "RUNNING/RUNNING"]

    leader.update("web", labels={"a": "b"})

    assert leader.pairs("web") == ["RUNNING/RUNNING"]


def test_removing_a_service_marks_all_its_tasks_including_the_history():
    """All tasks get the desired state REMOVE, whatever it was before."""
    web = service("web", Replicated(2), restart=policy(ANY, 0, max_attempts=3))
    leader = Leader(web)
    orchestrator = leader.start()
    leader.report(leader.tasks("web")[0], FAILED)
    assert orchestrator.restarts.history

    leader.fake.delete(leader.store.services["web"])

    assert {t.desired_state for t in leader.tasks("web")} == {REMOVED}
    assert len(leader.tasks("web")) == 3
    assert not orchestrator.restarts.history


def test_only_the_history_of_a_refilled_slot_is_kept():
    """Slots 1 and 3 hold only old tasks; the one new task takes slot 1, so the old task of slot 3 is deleted."""
    web = service("web", Replicated(2), restart=policy(ANY))
    history = [task(web, slot, SHUTDOWN, SHUTDOWN) for slot in (1, 3)]
    leader = Leader(web, task(web, 2, RUNNING), *history)

    leader.start()

    assert sorted((t.slot, t.desired_state) for t in leader.tasks("web")) == [(1, RUNNING), (1, SHUTDOWN), (2, RUNNING)]


def test_a_restart_carries_the_cause_of_the_node_change():
    """The cause appears on the replaced task, the new task and the restart event."""
    web = service("web", Replicated(2), restart=policy(ANY, 10 * MS))
    leader = Leader(web, node("n1"), *(task(web, i, RUNNING, node="n1") for i in (1, 2)))
    leader.start()
    down = leader.store.nodes["n1"]
    down = down.evolve(status=down.status.evolve(state=NodeState.DOWN))

    leader.fake.commit(lambda tx: tx.update(down), cause=42)

    changes = leader.fake.commits[-1][1]
    assert len(changes) == 4
    assert {change.cause for change in changes} == {42}
    restarts = [r for r in leader.fake.trace if type(r.event) is RestartScheduled]
    assert [r.cause for r in restarts] == [42, 42]
    assert {r.event.reason for r in restarts} == {"n1 is down"}


def test_a_restart_reads_as_many_tasks_with_two_thousand_replicas_as_with_twenty():
    """A restart reads one task, not all tasks of the service."""
    costs = []
    for replicas in (20, 2_000):
        leader = Leader(cluster(), service("web", Replicated(replicas)))
        leader.start()
        leader.fake.add_machine(Agents(leader))
        leader.run_for(MS)
        victim = leader.tasks("web")[7]
        reads = count_reads(leader)
        leader.report(victim, FAILED)
        costs.append(reads())
    assert costs[0] == costs[1]
    assert READY in {t.desired_state for t in leader.tasks("web")}


def count_reads(leader: Leader):
    """Return a function that counts the tasks returned by the store's list methods from now on."""
    sizes: list[int] = []

    def counted(read):
        def counting(key):
            tasks = read(key)
            sizes.append(len(tasks))
            return tasks

        return counting

    for name in ("tasks_of_service", "tasks_on_node", "tasks_in_slot"):
        setattr(leader.store, name, counted(getattr(leader.store, name)))
    return lambda: sum(sizes)
