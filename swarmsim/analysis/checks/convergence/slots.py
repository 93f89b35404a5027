"""Defines the state that the *convergence* check tracks per service and slot, and the kinds of problem it finds."""

from swarmsim.trace.events import ServiceChanged, TaskChanged
from swarmsim.trace.recorder import Recorded
from ..violation import SlotKey

#: The states of a slot. OK: it matches the spec. FAILING: it has a problem. EXCUSED: its restart policy left it
#: empty, or its problem is due to a paused update that the scenario expects.
OK, EXCUSED, UNUSED, FAILING = 0, 1, 2, 3

# The kinds of problem of a slot.
NO_TASK = "no-task"
JOB_NOT_STARTED = "job-not-started"
TOO_MANY = "too-many-tasks"
NOT_RUNNING = "task-not-running"
OUTDATED = "task-outdated"
NODE_NOT_READY = "task-on-unready-node"
NODE_EXCLUDED = "task-on-excluded-node"
NO_CONTAINER = "container-missing"
LEFT_EMPTY = "slot-left-empty"
# The kinds of problem of a service.
EXTRA_CONTAINERS = "extra-containers"
REPLICA_COUNT = "wrong-replica-count"
JOB_INCOMPLETE = "job-incomplete"
UPDATE_BLOCKED = "update-blocked"
BROKEN_RELEASE = "broken-release"
# The kinds of problem of the whole swarm.
NO_LEADER = "no-leader"
LATE = "late-recovery"
NEVER_RESTS = "never-rests"
ENDLESS_LOOP = "endless-loop"


class TrackedSlot:
    """One slot (for a global service, one node) with the tasks that should run in it and its running containers."""

    __slots__ = (
        "changed",
        "completed_iteration",
        "containers",
        "extra",
        "failure",
        "follows_failure",
        "had_task_end",
        "key",
        "must_run_job",
        "newest",
        "problem_kind",
        "refused",
        "removed",
        "service",
        "state",
        "tasks",
    )  # fmt: skip

    def __init__(self, service: TrackedService, key: SlotKey) -> None:
        self.service = service
        self.key = key
        self.tasks: dict[str, TaskChanged] = {}
        self.containers: dict[tuple[str, str], None] = {}  # (task, host); a forced new cluster may place a task twice
        self.refused = ""  # the reason why the restart policy leaves it empty
        self.newest: TaskChanged | None = None  # the last write of the task that was created last
        self.follows_failure = False  # whether that task replaces one with the same spec, which ended by itself
        self.had_task_end = False  # whether a task has ended in this slot
        self.removed = False  # whether a scale-down removed it, with no new task since
        self.failure = ""  # the state and error of the last task that ended with an error
        self.must_run_job = False  # for a global job: the node has been eligible since the service was last written
        self.completed_iteration: int | None = None  # the latest job iteration that completed in this slot
        self.state = UNUSED
        self.extra = 0  # the number of surplus containers on READY nodes
        self.problem_kind = ""
        self.changed: Recorded | None = None  # the last event about its tasks or containers


#: A slot and a version of its service's spec. SwarmKit counts restarts for each such pair.
SlotVersion = tuple[TrackedSlot, int | None]


class TrackedService:
    """One service, with its latest spec and its slots."""

    __slots__ = (
        "changed",
        "counts",
        "deleted_task",
        "event",
        "extra",
        "interrupted",
        "is_converged",
        "name",
        "slots",
        "unconfirmed_stops",
        "updating",
    )  # fmt: skip

    def __init__(self, name: str) -> None:
        self.name = name
        self.event: ServiceChanged | None = None  # None: removed, or not yet seen
        self.changed: Recorded | None = None  # the last event that changed what is desired
        self.slots: dict[SlotKey, TrackedSlot] = {}
        self.counts = [0, 0, 0, 0]  # the number of slots in each state, indexed by state
        self.extra = 0  # the number of surplus containers in all slots
        self.is_converged = True
        #: The slots that lack a container for a reason other than the container's own exit.
        self.interrupted: dict[TrackedSlot, None] = {}
        self.updating = False
        #: The tasks that were shut down before they ran, and whose agent has not confirmed that yet.
        self.unconfirmed_stops: dict[str, TaskChanged] = {}
        self.deleted_task = ""  # the last task that was deleted before it ran; a rolling update may wait for it

    @property
    def mode(self) -> str:
        return self.event.mode if self.event is not None else ""

    @property
    def is_exempt(self) -> bool:
        """True if its containers are meant to exit, so that they need not all be running at the same time.

        Each slot must still run once, and again if it loses its container in another way and its policy says so.
        """
        if self.event is None or not self.event.ends_alone or self.event.mode.endswith("job"):
            return False
        if self.event.mode == "replicated" and len(self.slots) < self.event.replicas:
            return False
        return not any(slot.state == FAILING for slot in self.interrupted)
