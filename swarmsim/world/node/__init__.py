"""The software that the Docker engine runs on one host in a swarm. Follows SwarmKit's node/node.go.

Read `supervisor` first. `Supervisor` obtains the node's certificate, and runs an agent and gossip. While the
certificate has the manager role, it also runs a manager: a Raft member, a proxy, the control API, and the `manager`
machine, which starts the leader-only components.

    swarm_node          the engine's commands for a node; creates the agent and gossip
    local_manager       creates and stops the manager's machines; `leader_components` creates those of the leader
    manager_storage     the Raft log and its keys on disk
    identity, context   the data that a node starts from, and the objects that all nodes share
    noderunner          restarts a node that has stopped
    raft_only           a node that runs only a Raft member
    guard, keyrings     check certificates and roles between hosts, and track the gossip keys of all hosts
    overlays            tracks the nodes on each overlay network, and the time that a join takes
    standstill          skips elections and attempts to connect where there can be no quorum

A manager starts from its Raft directory. If that is lost, the manager asks to join again. The other managers recognize
its node ID, so it gets its old Raft ID back, with an empty log. A node that lost its whole disk is no longer in a
swarm. If a manager cannot start, its whole node stops, including the agent.

As in SwarmKit, the Raft group can be left with a dead member in two ways:

- A promoted node loses power before its first log entry is on disk. It comes back with an empty log, knows no other
  member, and cannot answer the leader.
- A manager is demoted while it is partitioned, and finds a leader before it learns of the demotion. It joins under a
  new Raft ID, which is not removed when it gets a worker certificate (node.go `superviseManager` admits this).
"""

from .context import ClusterContext
from .guard import AccessGuard
from .identity import Identity, JoinOptions, KeyEncryptionKey, PreformedNode
from .keyrings import Keyrings
from .overlays import OverlayMembers
from .raft_only import RaftOnlyNode
from .supervisor import Supervisor
from .swarm_node import SWARM_STATE, SwarmNode

__all__ = [
    "SWARM_STATE",
    "PreformedNode",
    "AccessGuard",
    "ClusterContext",
    "Identity",
    "JoinOptions",
    "Keyrings",
    "KeyEncryptionKey",
    "OverlayMembers",
    "RaftOnlyNode",
    "Supervisor",
    "SwarmNode",
]
