"""Provides the state of a run at one point in time, with the queries that are used to explain a problem."""

from collections.abc import Iterator
from dataclasses import replace
from functools import cached_property, partial
from itertools import takewhile
from operator import attrgetter, gt

from swarmsim.api.grouping import group_by
from swarmsim.api.objects import Node, Service, Task
from swarmsim.api.states import UPDATE_PAUSED, NodeState, TaskState
from swarmsim.api.values import Micros
from swarmsim.swarm.store import MemoryStore
from swarmsim.trace.disturbs import Effect
from swarmsim.trace.events import (
    BecameLeader,
    DelayChosen,
    FaultEnded,
    FaultStarted,
    LeadershipGained,
    MembershipChanged,
    NetworkSyncAwaited,
    NetworkSyncEnded,
    NewClusterForced,
    NodeChanged,
    OldAddressUsed,
    RestartScheduled,
    ServiceChanged,
    StepSent,
    SwarmReady,
    TaskChanged,
)
from swarmsim.trace.recorder import Recorded
from swarmsim.world.node.swarm_node import SwarmNode
from ..checks import ConvergenceWatch
from ..checks.convergence.failed_attempts import FailedAttempts
from ..checks.convergence.limits import MAX_COMPONENT_WAIT
from ..checks.convergence.network_syncs import NetworkSyncs
from ..checks.convergence.slots import NOT_RUNNING
from ..checks.violation import SlotKey, Violation
from .active_faults import ActiveFaults, Disturbance
from .fit import takes_tasks
from .result import FinishedRun

#: A task that changed this recently may still be in transition: restart delay, pull and start usually take less.
TRANSITION_TIME: Micros = 10_000_000
#: A swarm that has a leader and is undisturbed for this long has had time to fix whatever it can.
RECOVERY_TIME: Micros = 90_000_000


class RunSnapshot:
    """The state at the end of a run or, given `before` and the `store` of that time, just before that event."""

    def __init__(self, result: FinishedRun, before: Recorded | None = None, store: MemoryStore | None = None) -> None:
        self.result = result
        self.cluster = result.cluster
        self.at = result.ended_at if before is None else before.at
        self.store = result.cluster.store() if store is None else store
        self._end = len(result.trace) + 1 if before is None else before.seq

    def events(self, *kinds: type) -> Iterator[Recorded]:
        # `(seq,)` sorts just before the `Recorded` with that `seq`.
        return takewhile(partial(gt, (self._end,)), self.result.trace.of(*kinds))

    @cached_property
    def watch(self) -> ConvergenceWatch:
        watch = ConvergenceWatch()
        for recorded in self.events(*watch.event_types):
            watch.on_event(recorded)
        return watch

    @cached_property
    def failed_attempts(self) -> FailedAttempts:
        return self._replay(FailedAttempts())

    @cached_property
    def faults(self) -> ActiveFaults:
        return self._replay(ActiveFaults())

    def _replay[Listener: (FailedAttempts, ActiveFaults)](self, listener: Listener) -> Listener:
        for recorded in self.events(*listener.handlers):
            listener.handlers[type(recorded.event)](recorded)
        return listener

    @property
    def had_swarm(self) -> bool:
        """False if the hosts began outside any swarm and none of them has created one."""
        return any(self.events(SwarmReady, BecameLeader))

    # -- the subject of a problem --
    def service(self, problem: Violation) -> Service | None:
        service: Service | None = self.store.by_name(Service, problem.service)
        return service

    def task(self, problem: Violation) -> Task | None:
        return self.store.tasks.get(problem.task)

    def stuck_task(self, problem: Violation, *states: TaskState) -> Task | None:
        """Return the problem's task if it does not run because it is in one of these states."""
        task = self.task(problem)
        return task if problem.kind == NOT_RUNNING and task is not None and task.state in states else None

    def spec(self, problem: Violation) -> ServiceChanged | None:
        """Return the latest event about the problem's service, or None if the service has been removed."""
        tracked = self.watch.services.get(problem.service)
        return tracked.event if tracked is not None else None

    def network_wait(self, problem: Violation, since: Micros) -> Micros:
        """Return how long network syncs have delayed a task of the problem's service that waited after `since`."""
        return self._network_syncs.longest_of(problem.service, since)

    @cached_property
    def _network_syncs(self) -> NetworkSyncs:
        syncs = NetworkSyncs()
        for recorded in self.events(NetworkSyncAwaited, NetworkSyncEnded):
            (syncs.on_awaited if type(recorded.event) is NetworkSyncAwaited else syncs.on_ended)(recorded)
        return syncs

    def delayed_until(self, service: str, task: str = "") -> Micros:
        """Return the end of the delays that a component chose for the task or else the service's update, or 0."""
        chosen = (r for r in self.events(DelayChosen) if (r.event.service, r.event.task) == (service, task))
        return max((r.at + r.event.delay for r in chosen if r.event.delay <= MAX_COMPONENT_WAIT), default=0)

    def is_updating(self, service: str) -> bool:
        """Return whether an updater is at work on the service, even if the status says that it has completed.

        `completeUpdate` in SwarmKit's update/updater.go does not check which spec it completes, so its write can end a
        rollback that has only just been requested. And an updater that finds outdated slots after a completed update
        leaves the status as it is. Such an updater shows itself by creating a task or choosing a delay. It runs until
        it writes a status or the leader changes.
        """
        tracked = self.watch.services[service]
        if tracked.updating or tracked.event is None or tracked.event.update in UPDATE_PAUSED:
            return tracked.updating
        ends = [r.seq for r in self.events(ServiceChanged) if r.event.service == service and r.event.update is not None]
        if not ends:
            return False
        since = max(ends + [r.seq for r in self.events(LeadershipGained)])
        if any(r.seq > since and (r.event.service, r.event.task) == (service, "") for r in self.events(DelayChosen)):
            return True
        recorder = self.cluster.store_recorder
        restarts = {r.event.replacement for r in self.events(RestartScheduled)}
        changes = (r.event for r in self.slot_changes(service, None) if r.seq > since)
        created = (e for e in changes if e.action == "CREATE" and e.desired is TaskState.READY)
        return any(e.task not in restarts and recorder.writers[e.index] not in recorder.orchestrators for e in created)

    def desired_tasks(self, service: Service) -> list[Task]:
        return [task for task in self.store.tasks_of_service(service.id) if task.desired_state <= TaskState.COMPLETE]

    def service_changes(self, problem: Violation) -> list[Recorded]:
        return [r for r in self.events(ServiceChanged) if r.event.service == problem.service]

    def task_changes(self, problem: Violation) -> list[Recorded]:
        """Return the writes to the tasks in the problem's slot or, if it has no slot, to all tasks of its service."""
        return self.slot_changes(problem.service, problem.slot)

    def slot_changes(self, service: str, slot: SlotKey | None) -> list[Recorded]:
        changes = self._task_changes.get(service, [])
        if slot is None:
            return changes
        return [r for r in changes if (r.event.node if isinstance(slot, str) else r.event.slot) == slot]

    @cached_property
    def _task_changes(self) -> dict[str, list[Recorded]]:
        return group_by(self.events(TaskChanged), lambda recorded: recorded.event.service)

    def host(self, problem: Violation) -> SwarmNode | None:
        """Return the host of the problem's node. A host that joins again gets a node ID such as `w1~2`."""
        return self.cluster.nodes.get(problem.node.partition("~")[0])

    def is_ready(self, node_id: str) -> bool:
        node = self.store.nodes.get(node_id)
        return node is not None and node.status.state is NodeState.READY

    def accepts_tasks(self, node_id: str) -> bool:
        return takes_tasks(self.store.nodes.get(node_id))

    @cached_property
    def changed_nodes(self) -> dict[str, tuple[Node, Micros]]:
        """The nodes whose availability or labels changed without a command: id -> (original node, time of change)."""
        # Node id -> its state as of the last command, or else as first seen.
        commanded: dict[str, NodeChanged] = {}
        changed: dict[str, Micros] = {}
        for recorded in self.events(NodeChanged, NewClusterForced):
            e = recorded.event
            if isinstance(e, NewClusterForced):  # the store may have gone back to an older state
                commanded.clear()
                changed.clear()
                continue
            before = commanded.setdefault(e.id, e)
            if recorded.cause and isinstance(step := self.result.trace[recorded.cause].event, StepSent):
                # A command about labels or roles does not approve of a component's pause or drain.
                is_kept = step.verb in ("label", "promote", "demote")
                before = commanded[e.id] = e._replace(availability=before.availability) if is_kept else e
            if (before.availability, before.labels) == (e.availability, e.labels):
                changed.pop(e.id, None)
            else:
                changed.setdefault(e.id, recorded.at)
        nodes = self.store.nodes
        return {id: (_restored(nodes[id], commanded[id]), at) for id, at in changed.items() if id in nodes}

    # -- disturbances --
    @cached_property
    def lasting_faults(self) -> list[FaultStarted]:
        """The faults that have not been undone. Some, such as a wiped disk, never are.

        A changed address counts for as long as the old one is used.
        """
        stale = {self.result.trace[r.cause].event.entry for r in self._stale_uses}
        lasting: dict[str, FaultStarted] = {}
        for event in (r.event for r in self.events(FaultStarted, FaultEnded)):
            if isinstance(event, FaultEnded) and event.remaining:
                lasting[event.entry] = lasting[event.entry]._replace(nodes=event.remaining)
            elif isinstance(event, FaultEnded):
                lasting.pop(event.entry, None)
            elif not event.tasks and (event.effect is not Effect.CHANGES_ADDRESS or event.entry in stale):
                lasting[event.entry] = event
        return list(lasting.values())

    @property
    def stale_addresses(self) -> list[OldAddressUsed]:
        return [recorded.event for recorded in self._stale_uses]

    @cached_property
    def _stale_uses(self) -> list[Recorded]:
        """The latest event about each former address that is still in use."""
        latest = {r.event.address: r for r in self.events(OldAddressUsed)}
        return [r for r in latest.values() if r.event.peers or r.event.is_listed]

    @property
    def last_disturbance(self) -> Micros:
        return max(self.faults.last(Disturbance.ANY_FAULT | Disturbance.STEP | Disturbance.COMPONENT_COMMAND), 0)

    def was_left_unfixed(self, problem: Violation, until: Micros) -> bool:
        """Return whether the problem existed at the end of a long undisturbed period with a leader, before `until`."""
        kinds = Disturbance.ANY_FAULT | Disturbance.NODE_OFF | Disturbance.COMMAND | Disturbance.LEADER_CHANGE
        leader = self.result.history.nodes.leader
        faults = ActiveFaults()
        period_end = None
        for recorded in takewhile(lambda r: r.at <= until, self.events(*faults.handlers)):
            was_quiet = faults.is_quiet(kinds, recorded.at - RECOVERY_TIME) and recorded.at >= RECOVERY_TIME
            faults.handlers[type(recorded.event)](recorded)
            # A membership change at `until` ends the last period.
            is_last = recorded.at == until and type(recorded.event) is MembershipChanged
            if was_quiet and (is_last or faults.last(kinds) == recorded.at) and leader.at(recorded.at - 1):
                period_end = recorded
        if period_end is None:
            return False
        earlier = RunSnapshot(self.result, period_end).watch.problems()
        identity = attrgetter("kind", "service", "slot", "node")
        return identity(problem) in map(identity, earlier)


def _restored(node: Node, commanded: NodeChanged) -> Node:
    return node.evolve(spec=replace(node.spec, availability=commanded.availability, labels=dict(commanded.labels)))
