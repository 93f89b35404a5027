"""Lists what a scenario can name under `expect`: the properties of services, nodes and the leader, and the checks.

`PROPERTIES` is the only list of properties. The schema takes its keys from it, and
`analysis/checks/expectations/properties.py` has one judge for each `PropertyKind`.
"""

from enum import Enum, auto


class PropertyKind(Enum):
    """The way in which a property is measured and judged."""

    # These three read the attribute of `ServiceHistory` that has the same name as the property.
    CONTAINER_COUNT = auto()  # a number of containers, over time
    TASK_COUNT = auto()  # a number of tasks, over time
    EVENT_COUNT = auto()  # the times at which something happened

    SERVING_TASKS = auto()
    PENDING_TASKS = auto()
    TASKS_IN_STATE = auto()
    LOST_REQUESTS = auto()
    UPDATE_STATE = auto()
    NODE_STATE = auto()
    NODE_CONTAINERS = auto()
    LEADER = auto()
    LEADER_CHANGES = auto()
    RECOVERY_TIME = auto()

    @property
    def is_counter(self) -> bool:
        """True if it counts events in a period, so that `within` does not apply to it."""
        return self in (PropertyKind.EVENT_COUNT, PropertyKind.LOST_REQUESTS, PropertyKind.LEADER_CHANGES)

    @property
    def is_state(self) -> bool:
        """True if it has a value at every point in time, so that `when` can wait for it."""
        return not self.is_counter and self is not PropertyKind.RECOVERY_TIME


#: By subject, and then by the property's key. The key is "" where the subject's own value is the condition.
#: A property of a service takes COUNTS, unless `schema.py` declares another type for its key.
PROPERTIES = {
    "service": {
        "running": PropertyKind.CONTAINER_COUNT,
        "serving": PropertyKind.SERVING_TASKS,
        "pending": PropertyKind.PENDING_TASKS,
        "started": PropertyKind.EVENT_COUNT,
        "tasks": PropertyKind.TASKS_IN_STATE,
        "completed": PropertyKind.TASK_COUNT,
        "lost": PropertyKind.LOST_REQUESTS,
        "update": PropertyKind.UPDATE_STATE,
        "restored_within": PropertyKind.RECOVERY_TIME,
        "reachable_within": PropertyKind.RECOVERY_TIME,
    },
    "node": {"state": PropertyKind.NODE_STATE, "running": PropertyKind.NODE_CONTAINERS},
    "leader": {"": PropertyKind.LEADER, "restored_within": PropertyKind.RECOVERY_TIME},
    "leader_changes": {"": PropertyKind.LEADER_CHANGES},
}

#: The properties that limit the length of outages. Without a subject, they cover all services.
RECOVERY_KEYS = ("restored_within", "reachable_within")

#: The properties of a service that `nodes` and `per` can count by place, and the value of `per` that is no label.
PLACED_KEYS = ("running", "serving")
PER_NODE = "node"

#: The built-in checks, which `violates` can name.
CHECK_NAMES = (
    "convergence",
    "raft safety",
    "task transitions",
    "timeline",
    "secrets stay",
    "nothing in clear",
    "applications",
)
