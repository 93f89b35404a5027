"""The orchestrators, which decide which tasks should exist. Follows SwarmKit's manager/orchestrator.

An orchestrator compares services with their tasks. It creates tasks and changes their *desired* state, and the
allocator, scheduler and dispatcher then act on them. Read `replicated` first, then `restart` and `update`. Six machines
run on the leader:

    replicated            services with a number of replicas
    global_service        services with one task on each node
    job                   replicated and global jobs; `job_progress` counts a replicated job's tasks
    task_reaper           deletes removed tasks once they have stopped, and old task history
    constraint_enforcer   evicts tasks from a node that no longer meets their requirements
    volume_enforcer       evicts tasks that use a drained cluster volume

The two enforcers share the base class in `enforcer`. The first three machines share these modules:

    event_loop            the loop over commits; `custom` extends it for users' orchestrators
    component_api         their commands; `component_outbox` and `direct_writes` check their other writes
    restart               decides whether a dead task is replaced, and when the replacement starts
    update                rolling updates and rollbacks
    task_init             the repairs that a new leader makes at startup
    task, slot            creating tasks, finding outdated ones, and choosing the slots that survive a scale-down
    signals               lets a handler wait for another handler of the same machine

Where SwarmKit depends on Go's map order or on random IDs, the order is drawn from the machine's random stream. This
applies to nodes, services, the slots of an update and the restarts in a commit. Where the order of tasks decides which
one is kept or gets scarce resources, tasks are sorted by ID, as in SwarmKit. The differences from SwarmKit are:

* Ties in a scale-down keep their order even with more than twelve slots (`slot.survivors_first`).
* When a node is reconciled, each global service is judged by its own update status (`global_service`).
* Goroutines take no time, so the winners of the races after a new task fails are drawn at random (`update`).
* Three other races have a fixed outcome:
  1. A failed task is restarted before its update is paused. The other order has the same result.
  2. An updater exits before the reconciliation that its last write triggers, as it usually does in SwarmKit.
  3. Failures during an update's last batch are evaluated once that batch is running. As in all recordings, the
     resulting rollback is written before tasks that fail in the same commit are restarted (`event_loop`).
* Tasks of one job that end in the same commit trigger one reconciliation instead of one each, with the same result.
"""

from collections.abc import Callable

from swarmsim.machine import Machine
from swarmsim.swarm.store import MemoryStore
from .constraint_enforcer import ConstraintEnforcer
from .global_service import GlobalOrchestrator
from .job import JobsOrchestrator
from .replicated import ReplicatedOrchestrator
from .task_reaper import TaskReaper
from .volume_enforcer import VolumeEnforcer

#: This package's machines, by their component names in swarm/manager/component.py.
ORCHESTRATORS: dict[str, Callable[[str, MemoryStore], Machine]] = {
    "constraint_enforcer": ConstraintEnforcer,
    "volume_enforcer": VolumeEnforcer,
    "task_reaper": TaskReaper,
    "orchestrator": ReplicatedOrchestrator,
    "jobs_orchestrator": JobsOrchestrator,
    "global_orchestrator": GlobalOrchestrator,
}

__all__ = [
    "ORCHESTRATORS",
    "ConstraintEnforcer",
    "GlobalOrchestrator",
    "JobsOrchestrator",
    "ReplicatedOrchestrator",
    "TaskReaper",
    "VolumeEnforcer",
]
