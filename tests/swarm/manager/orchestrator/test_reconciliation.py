"""Reconciliation around deleted objects, and its order (SwarmKit's global.go, replicated/{services,tasks}.go)."""

import pytest

from swarmsim.api.objects import Endpoint, Service, Task
from swarmsim.api.specs import (
    EndpointSpec,
    Global,
    PortConfig,
    PublishMode,
    Replicated,
)
from swarmsim.api.states import Availability, TaskState
from swarmsim.swarm.manager.orchestrator import (
    GlobalOrchestrator,
)
from swarmsim.swarm.manager.orchestrator.task import set_desired_state
from swarmsim.trace.events import RestartScheduled
from .world import (
    FAILED,
    MS,
    REMOVED,
    RUNNING,
    SHUTDOWN,
    Leader,
    node,
    policy,
    service,
    task,
)

AGENT = service("agent", Global(), restart=policy(max_attempts=1))
WEB = service("web", Replicated(2))


def running_agent() -> Leader:
    leader = Leader(node("n1"), AGENT, task(AGENT, 0, RUNNING, node="n1"))
    leader.start(GlobalOrchestrator)
    return leader


def test_a_new_leader_restarts_a_global_task_that_has_failed() -> None:
    leader = Leader(node("n1"), AGENT, task(AGENT, 0, FAILED, node="n1"))

    leader.start(GlobalOrchestrator)

    assert leader.pairs("agent") == ["FAILED/SHUTDOWN", "NEW/RUNNING"]


def test_a_removed_node_gets_no_task_of_a_later_global_service() -> None:
    leader = running_agent()

    leader.fake.delete(node("n1"))
    leader.fake.create(service("later", Global()))

    assert leader.tasks("later") == []


def test_removing_a_node_leaves_the_tasks_of_a_removed_global_service_to_the_reaper() -> None:
    leader = running_agent()

    leader.fake.delete(AGENT)
    leader.fake.delete(node("n1"))

    assert leader.pairs("agent") == ["RUNNING/REMOVE"]


def test_removing_a_global_service_clears_its_restart_history() -> None:
    leader = running_agent()
    leader.report("agent.n1", FAILED)

    leader.fake.delete(AGENT)
    leader.fake.create(AGENT)

    assert len(leader.live("agent")) == 1


def test_a_failed_task_on_a_paused_node_is_only_removed_if_its_service_is_gone() -> None:
    leader = running_agent()
    leader.change_node("n1", availability=Availability.PAUSE)
    leader.fake.commits.clear()
    leader.fake.interfere = lambda tx: tx.delete(Service, "agent")

    leader.report("agent.n1", FAILED)

    written = [change.new for _, (change,) in leader.fake.commits]
    assert [each.desired_state for each in written if isinstance(each, Task)] == [RUNNING, REMOVED]


def test_the_replicated_orchestrator_ignores_a_deleted_global_task() -> None:
    leader = running_agent()
    leader.start()

    leader.fake.delete(*leader.tasks("agent"))

    assert leader.tasks("agent") == []


def test_a_failed_global_task_is_no_work_for_the_replicated_orchestrator() -> None:
    leader = Leader(node("n1"), AGENT, task(AGENT, 0, RUNNING, node="n1"))
    orchestrator = leader.start(name="orchestrator")
    leader.report("agent.n1", FAILED)
    _, changes = leader.fake.commits[-1]

    assert orchestrator.handle(changes, leader.fake.machines["orchestrator"]) is None


def test_a_service_that_is_created_and_removed_in_one_commit_gets_no_tasks() -> None:
    leader = Leader()
    leader.start()

    leader.fake.commit(lambda tx: [tx.create(WEB), tx.delete(Service, "web")])

    assert leader.tasks("web") == []


def test_without_scaling_dead_slots_are_deleted_before_the_update_starts() -> None:
    updated = service("web", Replicated(1), "v:2", spec_version=1)
    leader = Leader(updated, task(WEB, 1, RUNNING), task(WEB, 2, SHUTDOWN, SHUTDOWN), commit_latency=MS)

    orchestrator = leader.start()
    assert not orchestrator.updates.updates

    leader.run_for(MS)
    assert "web.2" not in leader.store.tasks
    assert "web" in orchestrator.updates.updates


def test_an_update_can_begin_with_any_slot() -> None:
    first_slots = set()
    for seed in range(8):
        leader = Leader(WEB, seed=seed)
        leader.start()
        leader.update(WEB, image="v:2")
        first_slots.add(leader.tasks("web")[-1].slot)

    assert first_slots == {1, 2}


def test_a_drain_usually_replaces_tasks_with_host_ports_in_the_order_of_their_ids() -> None:
    endpoint = Endpoint(EndpointSpec(), (PortConfig(target_port=80, publish_mode=PublishMode.HOST),))
    tasks = [task(WEB, slot, RUNNING, node="n1", id=id, endpoint=endpoint) for slot, id in [(1, "b"), (2, "a")]]
    replaced_first = []
    for seed in range(12):
        leader = Leader(node("n1"), WEB, *tasks, seed=seed)
        leader.start()
        leader.change_node("n1", availability=Availability.DRAIN)
        replaced_first.append(leader.fake.events(RestartScheduled)[0].task)

    assert replaced_first.count("a") > replaced_first.count("b")


@pytest.mark.parametrize("desired", [SHUTDOWN, REMOVED])
def test_a_desired_state_is_neither_lowered_nor_written_again(desired: TaskState) -> None:
    leader = Leader(task(WEB, desired=desired))
    before = leader.store.index

    leader.fake.commit(set_desired_state("web.1", SHUTDOWN, 0))

    assert leader.store.index == before
