"""The order in which the scheduler has met the nodes breaks ties between them."""

import swarmsim
from swarmsim.swarm.manager.scheduler import Scheduler


def node_order(seed: int, restarts: int) -> tuple[str, ...]:
    timeline = [{"at": f"{1 + 15 * n}s", "crash": "m1", "for": "1s"} for n in range(restarts)]
    result = swarmsim.run(swarmsim.Scenario(cluster={"managers": 1, "workers": 2}, timeline=timeline), seed)
    scheduler = result.cluster.hosts["m1"].drivers["scheduler"].machine
    assert isinstance(scheduler, Scheduler)
    return tuple(info.node.hostname for info in scheduler.nodes.order)


def test_the_first_leader_lists_the_nodes_as_they_joined() -> None:
    assert {node_order(seed, restarts=0) for seed in range(1, 4)} == {("m1", "w1", "w2")}


def test_a_new_leader_can_list_any_node_first() -> None:
    assert {node_order(seed, restarts=1)[0] for seed in range(1, 11)} == {"m1", "w1", "w2"}


def test_all_later_leaders_list_the_nodes_in_the_same_order() -> None:
    assert all(node_order(seed, restarts=1) == node_order(seed, restarts=2) for seed in range(1, 4))
