"""Lists the leader-only components: the order in which they start and stop, and the objects that they watch.

Follows SwarmKit's manager/manager.go `becomeLeader` and `becomeFollower`. Each component is a state machine with its
own SimPy process. It receives one `Committed` message for each commit that changes an object it watches.
"""

from swarmsim.api.objects import Cluster, Network, Node, Service, Task, Volume

START_ORDER = (
    "key_manager",
    "dispatcher",
    "ca",
    "allocator",
    "scheduler",
    "constraint_enforcer",
    "volume_enforcer",
    "task_reaper",
    "orchestrator",
    "jobs_orchestrator",
    "global_orchestrator",
    "role_manager",
    "csi",
)

#: The jobs orchestrator is missing, as it is in SwarmKit (github:moby/moby#53632). It keeps running until the manager
#: stops, although its writes fail. A manager that becomes the leader again therefore runs two of them.
STOP_ORDER = (
    "dispatcher",
    "ca",
    "allocator",
    "constraint_enforcer",
    "volume_enforcer",
    "orchestrator",
    "global_orchestrator",
    "task_reaper",
    "scheduler",
    "role_manager",
    "key_manager",
    "csi",
)

#: The types of objects that each component watches.
WATCHES: dict[str, frozenset[type]] = {
    "dispatcher": frozenset({Task, Node, Cluster, Volume}),
    "ca": frozenset({Node, Cluster}),
    "allocator": frozenset({Task, Service, Node, Network}),
    "scheduler": frozenset({Task, Service, Node, Volume}),
    "constraint_enforcer": frozenset({Node}),
    "volume_enforcer": frozenset({Volume}),
    "task_reaper": frozenset({Task, Service, Cluster}),
    "orchestrator": frozenset({Task, Service, Node}),
    "jobs_orchestrator": frozenset({Task, Service}),
    "global_orchestrator": frozenset({Task, Service, Node}),
    "role_manager": frozenset({Node}),
    "key_manager": frozenset({Cluster}),
    "csi": frozenset({Volume, Node}),
}
