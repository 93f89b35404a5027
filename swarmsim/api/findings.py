"""Lists the causes of harm and of the findings of `survive`, and the roles that a service can have.

A service names them in `x-sim`: `accept` tolerates findings, and `role` declares a service's role.
"""

import re
from collections.abc import Container
from enum import StrEnum
from typing import Any

from swarmsim.text import describe_value, suggest


class WorkloadRole(StrEnum):
    STATELESS = "stateless"
    SINGLETON = "singleton"
    STATEFUL = "stateful"
    MEMBER = "member"
    JOB = "job"
    UNKNOWN = "unknown"


class Category(StrEnum):
    OUTAGE = "outage"
    DATA = "data"
    QUORUM = "quorum"
    RELEASE = "release"


class Cause(StrEnum):
    """The cause of a finding. Its string value is the name that `accept` uses."""

    category: Category
    summary: str

    def __new__(cls, key: str, category: Category = Category.OUTAGE, summary: str = "") -> Cause:
        cause = str.__new__(cls, key)
        cause._value_, cause.category, cause.summary = key, category, summary
        return cause

    def is_among(self, accepted: Container[str]) -> bool:
        return self in accepted or self.category in accepted

    ALREADY_BROKEN = "already-broken", Category.OUTAGE, "lacks replicas before any failure"
    NO_ADDRESS = "no-address", Category.OUTAGE, "the network runs out of addresses"
    START_PERIOD = "start-period", Category.OUTAGE, "killed as unhealthy while still starting"
    PEERS = "peers", Category.OUTAGE, "peers wait for each other to become healthy"
    NO_START = "no-start", Category.OUTAGE, "does not start"
    NO_ROUTE = "no-route", Category.OUTAGE, "a name or a route does not lead to it"
    NO_RECOVERY = "no-recovery", Category.OUTAGE, "does not recover"
    NO_MANAGER = "no-manager", Category.OUTAGE, "no manager can replace lost tasks"
    CLUSTER_DOWN = "cluster-down", Category.OUTAGE, "a cluster loses its quorum"
    PINNED = "pinned", Category.OUTAGE, "pinned to the node with its data"
    ONE_NODE = "one-node", Category.OUTAGE, "the constraints allow only one node"
    NO_ROOM = "no-room", Category.OUTAGE, "no other node has room"
    RESTART_POLICY = "restart-policy", Category.OUTAGE, "the restart policy gives up"
    RESTART_DELAY = "restart-delay", Category.OUTAGE, "long restart delay"
    CRASH_LOOP = "crash-loop", Category.OUTAGE, "the containers keep crashing"
    DEPENDENCY = "dependency", Category.OUTAGE, "down with a service that it needs"
    ONE_REPLICA = "one-replica", Category.OUTAGE, "only one replica"
    ONE_WRITER = "one-writer", Category.OUTAGE, "only one replica can have the data"
    NOT_SPREAD = "not-spread", Category.OUTAGE, "all replicas can fail together"
    STOP_FIRST = "stop-first", Category.OUTAGE, "updates stop the old task first"
    SLOW_RECOVERY = "slow-recovery", Category.OUTAGE, "degraded for longer than --within"
    KILLED = "killed", Category.OUTAGE, "killed before it has shut down"
    PORT_MOVES = "port-moves", Category.OUTAGE, "a host-mode port changes its address"
    SHARED_STORAGE = "shared-storage", Category.OUTAGE, "down while its shared storage is away"
    CLEAN_EXIT = "clean-exit", Category.OUTAGE, "on-failure does not restart after exit code 0"
    JOB_REPEATS = "job-repeats", Category.OUTAGE, "a job is restarted forever"
    NO_HEALTHCHECK = "no-healthcheck", Category.OUTAGE, "no health check in the file"
    PROTECTION_LOST = "protection-lost", Category.OUTAGE, "a setting that protected it is gone or weaker"
    ENTRY_POINT_LOST = "entry-point-lost", Category.OUTAGE, "a port or a route no longer answers"
    LONGER_OUTAGE = "longer-outage", Category.OUTAGE, "a failure case takes longer than in the baseline"
    ASSUMED_TIMES = "assumed-times", Category.OUTAGE, "the limit is met only with assumed times"
    DATA_MOVED = "data-moved", Category.DATA, "the data is in another place than in the baseline"
    EMPTY_VOLUME = "empty-volume", Category.DATA, "a new task starts empty"
    SPLIT_DATA = "split-data", Category.DATA, "each node has a database of its own"
    TWO_WRITERS = "two-writers", Category.DATA, "two writers on one volume"
    TWO_INSTANCES = "two-instances", Category.DATA, "a singleton runs twice"
    STALE_WRITER = "stale-writer", Category.DATA, "a replaced container still writes"
    QUORUM_LOST = "quorum-lost", Category.QUORUM, "losing one manager loses the quorum"
    QUORUM_IN_ZONE = "quorum-in-zone", Category.QUORUM, "losing one zone loses the quorum"
    NO_ROLLBACK = "no-rollback", Category.RELEASE, "no rollback"
    SHORT_MONITOR = "short-monitor", Category.RELEASE, "no rollback after monitor ends"
    UPDATE_STUCK = "update-stuck", Category.RELEASE, "an update never finishes"
    ROLLED_BACK = "rolled-back", Category.RELEASE, "an image that works is rolled back"
    ROLLBACK_FAILS = "rollback-fails", Category.RELEASE, "the rollback does not restore the service"
    SLOW_ROLLBACK = "slow-rollback", Category.RELEASE, "outage before the rollback"


#: The causes that compare a stack with its earlier version.
LOSSES = (Cause.PROTECTION_LOST, Cause.ENTRY_POINT_LOST)
#: The keys of a service whose weakening is a lost protection (see `advice/findings/protections.py`).
PROTECTIVE_KEYS = (
    "healthcheck", "healthcheck.interval", "healthcheck.timeout", "healthcheck.retries", "stop_grace_period",
    "deploy.replicas", "deploy.placement.preferences", "deploy.placement.max_replicas_per_node",
    "deploy.placement.constraints", "deploy.restart_policy.condition", "deploy.restart_policy.max_attempts",
    "deploy.update_config.order", "deploy.update_config.parallelism", "deploy.update_config.delay",
    "deploy.update_config.monitor", "deploy.update_config.failure_action",
)  # fmt: skip
ACCEPTABLE = (*map(str, Category), *map(str, Cause), *PROTECTIVE_KEYS)
ENTRY_POINT_PATTERN = r"^(port \d+(/(udp|sctp))?|route( \S+)?)$"


def read_accepted(value: Any) -> tuple[str, ...]:
    """Parse `x-sim: {accept: ...}`: categories, causes, and the settings and entry points that may be lost."""
    names = value if isinstance(value, list | tuple) else [value]
    for name in names:
        if name not in ACCEPTABLE and not re.match(ENTRY_POINT_PATTERN, str(name)):
            hint = suggest(str(name), ACCEPTABLE, "write outage, data, release, or a cause from --all")
            raise ValueError(f"{describe_value(name)} is not a category or cause of findings; {hint}")
    return tuple(names)


def read_role(value: Any) -> WorkloadRole:
    """Parse `x-sim: {role: ...}`."""
    if value not in list(WorkloadRole):
        raise ValueError(f"{describe_value(value)} is not a role; write one of {', '.join(WorkloadRole)}")
    return WorkloadRole(value)
