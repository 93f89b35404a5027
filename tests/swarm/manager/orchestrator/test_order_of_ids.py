"""Random ids, not age, decide between tasks that compete for room, because SwarmKit's store lists objects by id.

The list then passes through a Go map, which keeps the first item first seven times out of eight.
"""

from swarmsim.api.specs import Global, Replicated, Resources
from swarmsim.api.states import Availability, TaskState
from swarmsim.swarm.manager.orchestrator import GlobalOrchestrator
from swarmsim.swarm.manager.scheduler import Scheduler
from .world import RUNNING, SECOND, Leader, node, service, task

OLD, NEW = (service(name, Replicated(1), reservations=Resources(memory_bytes=5 << 30)) for name in ("old", "new"))
SEEDS = range(40)


def test_a_drain_usually_replaces_the_task_with_the_lower_id_first():
    def replaced_first(seed: int) -> str:
        tasks = [task(OLD, 1, RUNNING, node="n1", id="b"), task(NEW, 1, RUNNING, node="n1", id="a")]
        leader = Leader(node("n1"), OLD, NEW, *tasks, seed=seed)
        leader.start()
        leader.change_node("n1", availability=Availability.DRAIN)
        return list(leader.store.tasks.values())[2].service_id

    assert [replaced_first(seed) for seed in SEEDS].count("new") > 28


def test_a_new_leader_usually_gives_the_last_place_to_the_waiting_task_with_the_lower_id():
    def placed(seed: int) -> str:
        tasks = [task(OLD, 1, TaskState.PENDING, id="b"), task(NEW, 1, TaskState.PENDING, id="a")]
        leader = Leader(node("n1"), OLD, NEW, *tasks, seed=seed)
        leader.start(Scheduler)
        leader.run_for(SECOND)
        (winner,) = leader.store.tasks_on_node("n1")
        return winner.service_id

    assert [placed(seed) for seed in SEEDS].count("new") > 28


def test_the_duplicate_global_task_with_the_lower_id_is_kept():
    agent = service("agent", Global())
    leader = Leader(node("n1"), agent, task(agent, 0, RUNNING, RUNNING, "n1", id="b"))
    leader.start(GlobalOrchestrator)
    leader.fake.create(task(agent, 0, RUNNING, RUNNING, "n1", id="a"))

    leader.change_node("n1")

    assert (leader.task_desired("a"), leader.task_desired("b")) == ("RUNNING", "SHUTDOWN")
