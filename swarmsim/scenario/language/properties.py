"""Lists what a scenario can name under `expect`: the properties of services, nodes and the leader, and the checks.

`PROPERTIES` is the only list of properties. The schema takes its keys from it, and
`analysis/checks/expectations/properties.py` has one judge for each `PropertyKind`.
"""

from enum import Enum, Flag, auto
from typing import NamedTuple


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
    STARTS_WITHOUT_DATA = auto()
    UPDATE_STATE = auto()
    SPEC_FIELD = auto()
    NODE_STATE = auto()
    REACHABILITY = auto()
    NODE_VIEW = auto()
    NODE_CONTAINERS = auto()
    LEADER = auto()
    LEADER_CHANGES = auto()
    TRACE_EVENTS = auto()
    RECOVERY_TIME = auto()
    UPTIME = auto()

    @property
    def is_counter(self) -> bool:
        """True if it counts events in a period, so that `within` does not apply to it."""
        of_services = (PropertyKind.EVENT_COUNT, PropertyKind.LOST_REQUESTS, PropertyKind.STARTS_WITHOUT_DATA)
        return self in (*of_services, PropertyKind.LEADER_CHANGES, PropertyKind.TRACE_EVENTS)

    @property
    def is_state(self) -> bool:
        """True if it has a value at every point in time, so that `when` can wait for it."""
        return not self.is_counter and self not in (PropertyKind.RECOVERY_TIME, PropertyKind.UPTIME)


class Need(Flag):
    """What a condition needs from the run. A run saves this work unless an expectation or a `when` needs it."""

    NOTHING = 0
    GOSSIP = auto()  # gossip is simulated
    GOSSIP_MEMBERS = auto()  # each node's list of peers is recorded
    ROUTES = auto()  # gossip is simulated if a route can be lost
    ELECTIONS = auto()  # elections that cannot succeed are simulated too
    MANAGER_LIST = auto()  # the managers' status in `docker node ls` is recorded
    LOG_HISTORY = auto()  # the history follows each server's log
    LAG_CHECK = auto()  # a `when` is also checked when a commit becomes a second old
    EXTRA_TIME = auto()  # the value can change in a swarm that has converged, so the run lasts five more minutes


class PropertyRow(NamedTuple):
    """The declaration of one property."""

    kind: PropertyKind
    description: str = ""  # for the reference and for editors
    noun: str = ""  # what it counts, in the singular; `{state}` is the expectation's `state`, `{s}` the plural's s
    value_type: str = "counts"  # a key of `_VALUE_FIELDS` in schema.py
    needs: Need = Need.NOTHING
    states: str = ""  # the name of the `impact.Kind` that its verdict states, so that the last line does not repeat it


_SERVICE_PROPERTIES = {
    "running": PropertyRow(
        PropertyKind.CONTAINER_COUNT,
        "The containers that really run. `docker service ls` can differ, because it also counts the tasks of a dead "
        "node.",
        noun="running container",
        states="MISSING",
    ),
    "serving": PropertyRow(
        PropertyKind.SERVING_TASKS,
        "The tasks that get traffic and can answer it: the container runs, accepts connections, is not failing, has "
        "passed its health check if it has one, and a client on another node has a route to it.",
        noun="serving task",
        needs=Need.ROUTES,
    ),
    "pending": PropertyRow(
        PropertyKind.PENDING_TASKS,
        "The tasks that should run but are still NEW or PENDING, including those of a global service.",
        noun="pending task",
    ),
    "started": PropertyRow(PropertyKind.EVENT_COUNT, "Counts the containers that started to run.", "container start"),
    "tasks": PropertyRow(
        PropertyKind.TASKS_IN_STATE, "The tasks that the managers have stored with the given `state`.", "{state} task"
    ),
    "completed": PropertyRow(
        PropertyKind.TASK_COUNT,
        "The tasks of a job's current iteration that became COMPLETE, even if they were deleted later.",
        noun="completed task",
        states="MISSING",
    ),
    "lost": PropertyRow(
        PropertyKind.LOST_REQUESTS,
        "Counts the requests to the service that were not served, in the whole run.",
        noun="lost request",
        states="REQUESTS",
    ),
    "starts_without_data": PropertyRow(
        PropertyKind.STARTS_WITHOUT_DATA,
        "Counts the containers that started without the data of their predecessor, for example on another node.",
        noun="start{s} without data",
        states="DATA",
    ),
    "update": PropertyRow(
        PropertyKind.UPDATE_STATE,
        "The state of its rolling update. A removed service keeps its last state.",
        value_type="update state",
        states="PAUSED",
    ),
    "image": PropertyRow(PropertyKind.SPEC_FIELD, "The image in its spec, not in its tasks.", value_type="image"),
    "labels": PropertyRow(PropertyKind.SPEC_FIELD, "Some of its `deploy.labels`.", value_type="service labels"),
    "restored_within": PropertyRow(
        PropertyKind.RECOVERY_TIME,
        "Every outage of the service ends within this time of its beginning.",
        value_type="duration",
        states="FEWER",
        needs=Need.ROUTES,
    ),
    "reachable_within": PropertyRow(
        PropertyKind.RECOVERY_TIME,
        "Like `restored_within`, but a replica counts only while a client on another node gets an answer from it.",
        value_type="duration",
        needs=Need.ROUTES,
    ),
    "uptime": PropertyRow(
        PropertyKind.UPTIME,
        "The lowest share of the time in which the service is not down. `from` is `steady` by default.",
        value_type="percentage",
    ),
}
_NODE_PROPERTIES = {
    "state": PropertyRow(
        PropertyKind.NODE_STATE, "The node's state, as the managers have stored it.", value_type="node state"
    ),
    "running": PropertyRow(PropertyKind.NODE_CONTAINERS, "The containers that run on the node.", "running container"),
    "availability": PropertyRow(PropertyKind.SPEC_FIELD, "The availability in its spec.", value_type="availability"),
    "labels": PropertyRow(PropertyKind.SPEC_FIELD, "Some of its labels; `null` means absent.", value_type="labels"),
    "reachability": PropertyRow(
        PropertyKind.REACHABILITY,
        "A manager's status in `docker node ls`. The leader is `reachable`. Neither value holds for a worker, or while "
        "there is no leader.",
        value_type="status",
        needs=Need.MANAGER_LIST,
    ),
    "role": PropertyRow(
        PropertyKind.NODE_VIEW,
        "The role that has taken effect, not the one that was asked for. A promoted node is a manager once it takes "
        "part in Raft. Neither value holds for a node outside the swarm, or in the middle of a demotion. "
        "`leader`, `follower` and `candidate` are what a running Raft server itself believes, so two can be `leader` "
        "at once. A pre-candidate is a follower.",
        value_type="role",
        needs=Need.EXTRA_TIME,
    ),
    "gossip": PropertyRow(
        PropertyKind.NODE_VIEW,
        "What all other running nodes believe. Neither value holds while they disagree, if there is no such node, or "
        "for a node outside the swarm. A node that has just started does not yet believe that any other is alive. "
        "`suspect` needs only one node that suspects it, and a suspected node is still `alive`.",
        value_type="belief",
        needs=Need.GOSSIP | Need.GOSSIP_MEMBERS | Need.EXTRA_TIME,
    ),
    "caught_up": PropertyRow(
        PropertyKind.NODE_VIEW,
        "Whether a manager is running, and has applied every entry that was committed at least a second ago. Neither "
        "value holds for a worker. It also works with `only: raft`.",
        value_type="boolean",
        needs=Need.LOG_HISTORY | Need.LAG_CHECK | Need.EXTRA_TIME,
    ),
    "term": PropertyRow(
        PropertyKind.NODE_VIEW,
        "The server's own Raft term. No term holds for a worker, or a server that is off.",
        needs=Need.ELECTIONS | Need.EXTRA_TIME,
    ),
    "log": PropertyRow(
        PropertyKind.NODE_VIEW,
        "With `only: raft`, the exact list of proposed values on the server's disk, in order, including those in its "
        "snapshot. Raft's own entries do not count. A `propose` without a `value` adds `entry`. Values are "
        "compared as they are spelled, so `1.10` is not `1.1`.",
        value_type="values",
        needs=Need.LOG_HISTORY | Need.EXTRA_TIME,
    ),
    "committed": PropertyRow(
        PropertyKind.NODE_VIEW,
        "The part of its `log` that the server knows to be committed. A server that is off keeps its last list.",
        value_type="values",
        needs=Need.LOG_HISTORY | Need.EXTRA_TIME,
    ),
}
_LEADER_PROPERTIES = {
    "": PropertyRow(PropertyKind.LEADER, value_type="nodes", states="LEADERLESS"),
    "restored_within": PropertyRow(
        PropertyKind.RECOVERY_TIME,
        "With `leader: any`, every period without a leader that can commit ends within this time.",
        value_type="duration",
    ),
    "uptime": PropertyRow(
        PropertyKind.UPTIME,
        "With `leader: any`, the lowest share of the time in which a leader can commit.",
        value_type="percentage",
    ),
}

#: By subject, and then by the property's key. The key is "" where the subject's own value is the condition.
PROPERTIES = {
    "service": _SERVICE_PROPERTIES,
    "node": _NODE_PROPERTIES,
    "leader": _LEADER_PROPERTIES,
    "leader_changes": {"": PropertyRow(PropertyKind.LEADER_CHANGES, noun="leader change")},
    "event": {"": PropertyRow(PropertyKind.TRACE_EVENTS, noun="event")},
}

#: The properties that limit the length of outages. Without a subject, they cover all services.
RECOVERY_KEYS = ("restored_within", "reachable_within")
#: The properties that need no subject.
SUBJECTLESS_KEYS = (*RECOVERY_KEYS, "uptime")

#: The properties of a node that only managers have.
MANAGER_KEYS = ("reachability", "caught_up")
#: The properties that list proposed values, and the values of `role` that are about Raft.
LOG_KEYS = ("log", "committed")
RAFT_ROLES = ("leader", "follower", "candidate")

#: The properties of a service that `nodes` and `per` can count by place, and the value of `per` that is no label.
PLACED_KEYS = ("running", "serving")
PER_NODE = "node"

#: The properties of the check `raft safety`, which `violates` can name. The first five are Figure 3 of the Raft paper.
RAFT_PROPERTIES = (
    "election safety", "leader append-only", "log matching", "leader completeness", "state machine safety",
    "terms never go back", "a vote survives a crash", "committed is durable", "what is durable survives a crash",
    "a leader has a majority", "one vote a term", "voted for a log that is behind", "a log has no gaps",
    "terms in a log only grow", "a log is cut where entries differ", "a leader has every entry of its term",
    "entries are applied in order", "committed is on a majority", "a leader commits by entries of its own term",
    "members change one at a time", "linearizable reads",
)  # fmt: skip


def check_of(violated: str) -> str:
    """Return the name of the check that a value of `violates` is about."""
    return "raft safety" if violated in RAFT_PROPERTIES else violated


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
