"""What *convergence* remembers about each service and slot, and the kinds of problem that it can find."""

from __future__ import annotations

from ..trace.events import ServiceChanged, TaskChanged
from ..trace.recorder import Recorded
from .violation import SlotKey

#: The states of a slot: it matches the spec; its restart policy left it empty; it is unused; it has a problem.
OK, EXCUSED, NOTHING, WRONG = 0, 1, 2, 3

# Kinds of problem of a slot.
NO_TASK = "no-task"
JOB_NOT_STARTED = "job-not-started"
TOO_MANY = "too-many-tasks"
NOT_RUNNING = "task-not-running"
OUTDATED = "task-outdated"
NODE_NOT_READY = "task-on-unready-node"
NODE_EXCLUDED = "task-on-excluded-node"
NO_CONTAINER = "container-missing"
LEFT_EMPTY = "slot-left-empty"
# Of a service.
EXTRA_CONTAINERS = "extra-containers"
REPLICA_COUNT = "wrong-replica-count"
JOB_INCOMPLETE = "job-incomplete"
# Of the swarm.
NO_LEADER = "no-leader"
LATE = "late-recovery"
ENDLESS_LOOP = "endless-loop"


class Slot:
    """The tasks that are wanted in one slot (a global service's: on one node), and its containers that run."""

    __slots__ = (
        "changed", "containers", "done", "extra", "failure", "key", "left", "owed", "refused", "removed", "service",
        "state", "tasks", "why",
    )  # fmt: skip

    def __init__(self, service: Watched, key: SlotKey) -> None:
        self.service = service
        self.key = key
        self.tasks: dict[str, TaskChanged] = {}
        self.containers: dict[tuple[str, str], None] = {}  # task and host; a forced new cluster may place a task twice
        self.refused = ""  # why the restart policy leaves it empty
        self.left = False  # a task has been here and ended
        self.removed = False  # a scale-down has given it up, and it has had no new task since
        self.failure = ""  # how the last one ended that said an error
        self.owed = False  # a global job's: was the node fit when the service was last written, and ever since?
        self.done: int | None = None  # the job iteration that is completed here
        self.state = NOTHING
        self.extra = 0
        self.why = ""  # the kind of its problem
        self.changed: Recorded | None = None  # the last event about its tasks or containers


class Watched:
    """One service: what is wanted, its slots, and how many of them are what."""

    __slots__ = (
        "changed", "counts", "event", "extra", "fine", "interrupted", "lost", "name", "slots", "unheard", "updating",
    )  # fmt: skip

    def __init__(self, name: str) -> None:
        self.name = name
        self.event: ServiceChanged | None = None  # None: removed, or not yet seen
        self.changed: Recorded | None = None  # the last event that changed what is desired
        self.slots: dict[SlotKey, Slot] = {}
        self.counts = [0, 0, 0, 0]
        self.extra = 0
        self.fine = True
        self.interrupted: dict[Slot, None] = {}  # slots that lack a container for another reason than its own exit
        self.updating = False
        self.unheard: dict[str, TaskChanged] = {}  # tasks that shall stop before they ran, and have not said so
        self.lost = ""  # the last task that was deleted before it ran: a rolling update may wait for it

    @property
    def mode(self) -> str:
        return self.event.mode if self.event is not None else ""

    @property
    def is_exempt(self) -> bool:
        """Do its containers exit by themselves? Then *convergence* does not require that all of them run at once.

        A slot that has lost its container in another way must still run again, if its restart policy says so.
        """
        if self.event is None or not self.event.ends_alone or self.event.mode.endswith("job"):
            return False
        return not any(slot.state == WRONG for slot in self.interrupted)
