"""Forms a cluster node by node, as an operator does."""

from swarmsim.api.states import NodeRole, NodeState
from swarmsim.machine import SECOND
from swarmsim.world.cluster import Cluster, ClusterDescription

POLL_INTERVAL = 10_000


def joined_cluster(spec: ClusterDescription) -> Cluster:
    """Build a cluster with `docker swarm init` and `join`, waiting for each node to be READY in turn."""
    cluster = Cluster(spec, formed=False)
    first = next(host_spec.name for host_spec in spec.hosts if host_spec.role == "manager")
    cluster.nodes[first].init(0)
    await_ready(cluster, first)
    for host_spec in spec.hosts:
        if host_spec.name != first:
            cluster.join(host_spec.name, host_spec.role)
            await_ready(cluster, host_spec.name)
    return cluster


def await_ready(cluster: Cluster, name: str) -> None:
    """Advance the simulation until the node is READY and, if it is a manager, a member of the Raft group."""
    limit = cluster.env.now + 60 * SECOND
    while not is_ready(cluster, name):
        assert cluster.env.now < limit, f"{name} is not READY after 60 s"
        cluster.run(cluster.env.now + POLL_INTERVAL)


def is_ready(cluster: Cluster, name: str) -> bool:
    leader = cluster.leader()
    if leader is None:
        return False
    node = cluster.store(leader).nodes.get(name)
    if node is None or node.status.state is not NodeState.READY or not node.attachments:
        return False
    raft = cluster.nodes[leader].raft
    assert raft is not None, f"{leader} leads without a Raft member"
    return node.role is NodeRole.WORKER or name in raft.members()
