"""Forming and changing a swarm: init, join, promotion and demotion (SwarmKit node/, ca/, manager/)."""

from dataclasses import replace
from typing import Any

import pytest

import swarmsim
from swarmsim.api.messages import CreateService, GetNode, RemoveNode, UpdateNode
from swarmsim.api.objects import Node, Task
from swarmsim.api.specs import ContainerSpec, Replicated, ServiceSpec, TaskSpec
from swarmsim.api.states import NodeRole, NodeState, TaskState
from swarmsim.errors import ApiError
from swarmsim.swarm.raft import ConfChange, ConfChangeType
from swarmsim.swarm.store import MemoryStore
from swarmsim.trace.events import BecameLeader, MembershipChanged
from swarmsim.world.cluster import Cluster, describe
from swarmsim.world.node import JoinOptions

SECOND = 1_000_000


def ask(cluster: Cluster, request: Any, via: str | None = None) -> Any:
    """Send an operator's request and return its answer."""
    answer: list[Any] = []

    def client() -> Any:
        try:
            answer.append((yield from cluster.send(via, request)))
        except ApiError as error:
            answer.append(error)

    cluster.env.run(until=cluster.env.process(client()))
    if isinstance(answer[0], ApiError):
        raise answer[0]
    return answer[0]


def desire(cluster: Cluster, name: str, role: NodeRole) -> None:
    """Set the desired role, like `docker node promote` or `demote`."""
    node = ask(cluster, GetNode(name))
    ask(cluster, UpdateNode(node.id, node.version, replace(node.spec, desired_role=role)))


def members(cluster: Cluster, name: str) -> tuple[str, ...]:
    """Return the members of the Raft group as that manager sees them."""
    raft = cluster.nodes[name].raft
    assert raft is not None
    return tuple(sorted(raft.members()))


def run_for(cluster: Cluster, seconds: float) -> None:
    cluster.run(cluster.env.now + int(seconds * SECOND))


def plain(store: MemoryStore) -> dict[str, Any]:
    """Return the contents of a store without IDs, versions, times and secrets, which differ between swarms."""
    names = {network.id: network.name for network in store.networks.values()}
    without = {"serial": 0, "not_before": 0, "not_after": 0, "organisation": ""}
    nodes = [
        (
            *(n.id, n.spec, n.role, n.status, n.description, n.certificate.evolve(**without)),
            *((names[a.network_id], a.addresses) for a in n.attachments),
        )
        for n in store.nodes.values()
    ]
    networks = [(n.spec, n.subnet, n.gateway, n.vni, n.predefined) for n in store.networks.values()]
    cluster = store.cluster
    assert cluster is not None
    keys = [key.subsystem for key in cluster.network_keys]
    return {"nodes": nodes, "networks": networks, "cluster": cluster.spec, "keys": keys}


# ---- pre-formed and joined clusters ----


@pytest.mark.parametrize(("managers", "workers"), [(1, 2), (3, 2)])
def test_preformed_cluster_equals_one_that_joined_node_by_node(managers: int, workers: int) -> None:
    """A simulation can start with a pre-formed cluster, whose stores look as if each node had joined."""
    joined = Cluster.joined(describe(managers, workers))
    formed = Cluster(describe(managers, workers))

    run_for(joined, 2)
    run_for(formed, 2)

    assert joined.managers == formed.managers
    for name in formed.managers:
        assert plain(joined.store(name)) == plain(formed.store(name))
        assert members(joined, name) == members(formed, name)
    assert joined.leader() == formed.leader() == "m1"


def test_joined_cluster_runs_services_like_a_preformed_one() -> None:
    swarm = Cluster.joined(describe(3, 2))
    spec = ServiceSpec("web", TaskSpec(ContainerSpec("nginx")), Replicated(5))

    ask(swarm, CreateService(spec), via="m3")
    run_for(swarm, 5)

    assert len(swarm.containers("web")) == 5
    assert [len(swarm.engines[name].running()) for name in swarm.names] == [1] * 5


def test_every_new_manager_gets_the_whole_store() -> None:
    """A new manager is sent everything that was committed before (SwarmKit TestRaftNewNodeGetsData)."""
    swarm = Cluster.joined(describe(3, 0))

    run_for(swarm, 2)

    stores = [plain(swarm.store(name)) for name in swarm.managers]

    assert stores[0] == stores[1] == stores[2]
    assert len({swarm.store(name).index for name in swarm.managers}) == 1


def test_a_wrong_token_is_refused_and_tried_five_times() -> None:
    """A wrong token is tried five times, two seconds apart, so the error shows after about ten seconds."""
    swarm = Cluster(describe(1, 0))
    swarm.add_host("w9")

    swarm_object = swarm.store().cluster
    assert swarm_object is not None

    swarm.nodes["w9"].join(JoinOptions(f"SWMTKN-1-{swarm_object.ca_digest}-{'x' * 25}", "m1"), 0)
    run_for(swarm, 9.5)
    early = swarm.nodes["w9"].error
    run_for(swarm, 2)

    assert early is None
    assert swarm.nodes["w9"].error is not None
    assert swarm.nodes["w9"].error.text == "A valid join token is necessary to join this cluster"
    assert "w9" not in swarm.store().nodes


def test_new_worker_of_a_preformed_cluster_is_ready_and_gets_tasks() -> None:
    """A new worker gets its share of the tasks of a new service."""
    swarm = Cluster(describe(1, 1))
    swarm.add_host("w9")

    swarm.join("w9")
    swarm.await_ready("w9")
    ask(swarm, CreateService(ServiceSpec("web", TaskSpec(ContainerSpec("nginx")), Replicated(3))))
    run_for(swarm, 5)

    assert [len(swarm.engines[name].running()) for name in ("m1", "w1", "w9")] == [1, 1, 1]
    assert swarm.workers == ["w1", "w9"]


# ---- promotion and demotion ------------------------------------------------------------------------------------


def test_a_promoted_worker_gets_a_managers_certificate_and_joins_the_group() -> None:
    """A promoted node's role changes immediately, but the Raft group grows only when the node joins it."""
    swarm = Cluster(describe(3, 1))

    desire(swarm, "w1", NodeRole.MANAGER)
    run_for(swarm, 0.2)
    role_first = swarm.store().nodes["w1"].role
    run_for(swarm, 10)

    assert role_first is NodeRole.MANAGER
    assert swarm.managers == ["m1", "m2", "m3", "w1"]
    assert members(swarm, "m1") == ("m1", "m2", "m3", "w1")
    assert plain(swarm.store("w1")) == plain(swarm.store("m1"))
    assert swarm.store().nodes["w1"].certificate.role is NodeRole.MANAGER


def test_a_demoted_manager_leaves_the_group_then_becomes_a_worker() -> None:
    """A demoted manager stops its Raft member and gets a worker's certificate."""
    swarm = Cluster(describe(3, 1))

    desire(swarm, "m3", NodeRole.WORKER)
    run_for(swarm, 1)
    group = members(swarm, "m1")
    run_for(swarm, 60)

    assert group == ("m1", "m2")
    node: Node = swarm.store().nodes["m3"]
    assert (node.role, node.certificate.role, node.status.state) == (NodeRole.WORKER, NodeRole.WORKER, NodeState.READY)
    assert swarm.managers == ["m1", "m2"]
    assert "raft" not in swarm.hosts["m3"].drivers


def test_demoted_leader_transfers_leadership_and_is_removed_by_its_successor() -> None:
    """The transfer avoids waiting for an election timeout."""
    swarm = Cluster(describe(3, 0))

    desire(swarm, "m1", NodeRole.WORKER)
    run_for(swarm, 3)
    led = [(r.event.node, r.at) for r in swarm.trace.of(BecameLeader) if r.at]
    run_for(swarm, 60)

    assert len(led) == 1
    assert led[0][1] < 1 * SECOND
    assert swarm.managers == ["m2", "m3"]
    assert swarm.leader() == led[0][0]
    assert swarm.store().nodes["m1"].role is NodeRole.WORKER


def test_a_demoted_manager_keeps_its_tasks() -> None:
    """A demotion does not touch the tasks that run on the node."""
    swarm = Cluster(describe(3, 0))
    ask(swarm, CreateService(ServiceSpec("web", TaskSpec(ContainerSpec("nginx")), Replicated(3))))
    run_for(swarm, 5)
    before = [t.id for t in swarm.store().tasks.values() if t.node_id == "m3"]

    desire(swarm, "m3", NodeRole.WORKER)
    run_for(swarm, 60)

    after = [t for t in swarm.store().tasks.values() if t.node_id == "m3"]
    assert [t.id for t in after] == before
    assert all(t.status.state is TaskState.RUNNING for t in after)


def test_a_demotion_that_would_lose_the_quorum_is_refused() -> None:
    """With one of three managers down, a healthy one cannot be demoted, but the one that is down can."""
    swarm = Cluster(describe(3, 0))
    swarm.hosts["m3"].crash("process", 0)
    run_for(swarm, 5)

    with pytest.raises(ApiError, match="this would result in a loss of quorum"):
        desire(swarm, "m2", NodeRole.WORKER)
    desire(swarm, "m3", NodeRole.WORKER)
    run_for(swarm, 10)

    assert members(swarm, "m1") == ("m1", "m2")


def test_a_promoted_node_that_was_demoted_before_is_a_new_member() -> None:
    """A Raft id that was removed is never used again."""
    swarm = Cluster(describe(3, 1))
    old = swarm.nodes["m3"].identity
    desire(swarm, "m3", NodeRole.WORKER)
    run_for(swarm, 60)

    desire(swarm, "m3", NodeRole.MANAGER)
    run_for(swarm, 20)

    new = swarm.nodes["m3"].identity
    assert old is not None
    assert new is not None
    assert swarm.managers == ["m1", "m2", "m3"]
    assert new.raft_id not in (0, old.raft_id)
    assert members(swarm, "m1") == ("m1", "m2", "m3")


def test_a_member_whose_node_object_is_removed_by_force_leaves_the_group() -> None:
    """A manager must be demoted before `docker node rm`; then its Raft member is removed with its node object."""
    swarm = Cluster(describe(3, 0))

    with pytest.raises(ApiError, match="must be demoted to worker before removal"):
        ask(swarm, RemoveNode("m3", force=True))
    desire(swarm, "m3", NodeRole.WORKER)
    ask(swarm, RemoveNode("m3", force=True))
    run_for(swarm, 10)

    assert members(swarm, "m1") == ("m1", "m2")


def test_removed_member_that_is_still_a_manager_rejoins_after_32_seconds() -> None:
    """A removed member waits 16 s for a worker's certificate, asks for one, and waits 16 s more before it joins."""
    swarm = Cluster(describe(3, 0))
    swarm.run(SECOND)
    old = swarm.nodes["m3"].identity
    assert old is not None
    raft = swarm.nodes["m1"].raft
    assert raft is not None
    raft.propose_change(ConfChange(ConfChangeType.REMOVE_NODE, old.raft_id), swarm.hosts["m1"].drivers["raft"].out)

    run_for(swarm, 31)
    while_it_waits = members(swarm, "m1")
    run_for(swarm, 9)

    new = swarm.nodes["m3"].identity
    assert while_it_waits == ("m1", "m2")
    assert members(swarm, "m1") == ("m1", "m2", "m3")
    assert new is not None
    assert new.raft_id not in (0, old.raft_id)


def test_single_manager_leads_again_immediately_after_a_restart() -> None:
    """The only member of a Raft group campaigns without waiting for an election timeout."""
    swarm = Cluster(describe(1, 1))
    swarm.run(SECOND)
    swarm.hosts["m1"].crash("process", 0)
    swarm.run(3 * SECOND)

    swarm.hosts["m1"].start(0)
    run_for(swarm, 1)

    assert swarm.leader() == "m1"


def test_every_member_records_a_membership_change() -> None:
    swarm = Cluster(describe(3, 1))

    desire(swarm, "w1", NodeRole.MANAGER)
    run_for(swarm, 10)

    recorders = [r.event.node for r in swarm.trace.of(MembershipChanged) if len(r.event.members) == 4]
    assert sorted(recorders) == ["m1", "m2", "m3", "w1"]


def test_a_task_object_is_shared_by_all_stores() -> None:
    """Objects are immutable, so the managers' stores need no copies."""
    swarm = Cluster(describe(3, 0))
    ask(swarm, CreateService(ServiceSpec("web", TaskSpec(ContainerSpec("nginx")), Replicated(1))))
    run_for(swarm, 5)

    tasks: list[Task] = [next(iter(swarm.store(name).tasks.values())) for name in swarm.managers]
    assert tasks[0] is tasks[1] is tasks[2]


def test_a_token_outlives_the_last_manager() -> None:
    """The operator still has the token, but the swarm is gone, so the join fails."""
    scenario = swarmsim.Scenario(
        cluster={"managers": 1},
        timeline=[
            {"at": "1s", "leave": "m1", "force": True},
            {"at": "10s", "join": "w1", "via": "m1", "refused": "connection refused"},
        ],
        expect=[{"convergence": "waived"}],
    )

    assert swarmsim.run(scenario, seed=1).passed
