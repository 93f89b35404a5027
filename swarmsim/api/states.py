"""Defines the enums of the control plane, with SwarmKit's numbers (api/types.proto), and the legal task transitions.

SwarmKit compares task states numerically, so their order matters. REMOVE (800) is just above REJECTED (768), and is
only ever a desired state.
"""

from enum import IntEnum


class TaskState(IntEnum):
    """A task's observed or desired state. The observed state only increases."""

    NEW = 0
    PENDING = 64
    ASSIGNED = 192
    ACCEPTED = 256
    PREPARING = 320
    READY = 384
    STARTING = 448
    RUNNING = 512
    COMPLETE = 576
    SHUTDOWN = 640
    FAILED = 704
    REJECTED = 768
    REMOVE = 800
    ORPHANED = 832


class NodeState(IntEnum):
    """A node's state as seen by the managers (api/types.proto NodeStatus.State)."""

    UNKNOWN = 0
    DOWN = 1
    READY = 2
    DISCONNECTED = 3


class Availability(IntEnum):
    """The operator's setting for whether a node or volume accepts tasks (api/specs.proto NodeSpec, VolumeSpec)."""

    ACTIVE = 0
    PAUSE = 1
    DRAIN = 2


class NodeRole(IntEnum):
    WORKER = 0
    MANAGER = 1


class Membership(IntEnum):
    PENDING = 0
    ACCEPTED = 1


class IssuanceState(IntEnum):
    """State of a node's certificate (api/types.proto IssuanceStatus)."""

    UNKNOWN = 0
    RENEW = 1
    PENDING = 2
    ISSUED = 3
    FAILED = 4
    ROTATE = 5


class UpdateState(IntEnum):
    """State of a rolling update (api/types.proto UpdateStatus.UpdateState)."""

    UNKNOWN = 0
    UPDATING = 1
    PAUSED = 2
    COMPLETED = 3
    ROLLBACK_STARTED = 4
    ROLLBACK_PAUSED = 5
    ROLLBACK_COMPLETED = 6


#: The states in which an update or its rollback is still replacing tasks.
UPDATE_IN_PROGRESS = (UpdateState.UPDATING, UpdateState.ROLLBACK_STARTED)
#: The states in which an update or its rollback has stopped after a failure.
UPDATE_PAUSED = (UpdateState.PAUSED, UpdateState.ROLLBACK_PAUSED)


class PublishState(IntEnum):
    """A cluster volume's state on one node (api/types.proto VolumePublishStatus.State)."""

    PENDING_PUBLISH = 0
    PUBLISHED = 1
    PENDING_NODE_UNPUBLISH = 2  # waiting for the node's agent to unpublish it
    PENDING_UNPUBLISH = 3  # waiting for the driver's controller to unpublish it


class Component(IntEnum):
    """A part of the manager that writes tasks. `TRANSITIONS` lists the state changes that each may make."""

    ORCHESTRATOR = 0
    ALLOCATOR = 1
    SCHEDULER = 2
    DISPATCHER = 3  # writes the agents' reports to the store
    CONTROL_API = 4
    ENFORCER = 5
    REAPER = 6


_S = TaskState
_AGENT_STATES = (_S.ASSIGNED, _S.ACCEPTED, _S.PREPARING, _S.READY, _S.STARTING, _S.RUNNING)

# The dispatcher keeps only the last reported status of each 100 ms, so in the store a task may skip any number of the
# agent's states (dispatcher.go, `processUpdates`).
_REPORTED_TRANSITIONS = frozenset(
    (a, b) for a in _AGENT_STATES for b in (*_AGENT_STATES, _S.COMPLETE, _S.SHUTDOWN, _S.FAILED, _S.REJECTED) if b > a
)

#: The changes of observed state that each component may make (design/tla/Tasks.tla `Transitions`, extended to match
#: SwarmKit's code).
TRANSITIONS: dict[Component, frozenset[tuple[TaskState, TaskState]]] = {
    Component.ORCHESTRATOR: frozenset(),
    Component.ALLOCATOR: frozenset({(_S.NEW, _S.PENDING)}),
    # The shortcut PENDING -> SHUTDOWN is for an unplaceable task of an older spec version (scheduler.go).
    Component.SCHEDULER: frozenset({(_S.PENDING, _S.ASSIGNED), (_S.PENDING, _S.SHUTDOWN)}),
    # Tasks become ORPHANED when their node has been DOWN for 24 h (dispatcher.go moveTasksToOrphaned).
    Component.DISPATCHER: _REPORTED_TRANSITIONS | frozenset((s, _S.ORPHANED) for s in _AGENT_STATES),
    # Unfinished tasks become ORPHANED when their node is removed (controlapi/node.go orphanNodeTasks).
    Component.CONTROL_API: frozenset((s, _S.ORPHANED) for s in (_S.NEW, _S.PENDING, *_AGENT_STATES)),
    # The constraint enforcer's transaction checks only the desired state (constraint_enforcer.go), so it may overwrite
    # a final state that was written after it chose the task. ORPHANED -> REJECTED is the only decrease.
    Component.ENFORCER: frozenset((s, _S.REJECTED) for s in _S if s not in (_S.REJECTED, _S.REMOVE)),
    Component.REAPER: frozenset(),
}
