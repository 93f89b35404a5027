"""What the parts of a swarm owe at every moment, whatever was drawn: replaced, restarted and placed with reason.

That all is well in the end does not show it: a service that was started a hundred times runs in the end, too. It is
judged from the trace alone, and in doubt (another leader, a node that was away lately) in favour of the swarm.
"""

from __future__ import annotations

from collections import Counter
from typing import NamedTuple

from ..api.states import Availability, NodeRole, NodeState, TaskState, UpdateState
from ..api.values import Micros
from ..checks.limits import Limits
from ..faults import BY_VERB as FAULTS_BY_VERB
from ..manager.orchestrator.task import restart_delay
from ..trace.events import (
    ClusterChanged,
    ConnectionDelayed,
    EngineStarting,
    FaultEnded,
    FaultStarted,
    HeartbeatExpired,
    LeadershipGained,
    ManagerStopped,
    NodeChanged,
    RestartScheduled,
    ServiceChanged,
    StepSent,
    SwarmReady,
    TaskChanged,
    TaskPlaced,
)
from ..trace.recorder import Recorded
from ..workload import BY_VERB
from .monitor import Monitor
from .stored import Stored
from .troubles import Troubles

#: After a disturbance a node may be DOWN for that long without anybody's fault.
CALM: Micros = 60_000_000
#: Messages may arrive this long after the end of a fault that `holds_messages`.
HELD_UP: Micros = 100_000_000
#: What happens in one moment may be decided by what was true just before.
MOMENT: Micros = 1_000_000
#: A heartbeat period may differ by this much from the configured one (dispatcher/nodes.go).
JITTER: Micros = 500_000
#: After a fault a write may wait so long behind those that have piled up.
QUEUED: Micros = 5_000_000
#: So long the successor of a task waits for it to stop at most (orchestrator/restart/restart.go).
WAITS: Micros = 60_000_000
#: The updater starts a task that has the new spec at once, whatever it waits for (update/updater.go `useExistingTask`).
UPDATES = (UpdateState.UPDATING, UpdateState.ROLLBACK_STARTED)
#: A node on which so many tasks of a service failed in that time comes last (scheduler/nodeinfo.go).
FAILURES, MONITORED = 5, 300_000_000

TOO_SOON = "{name} was restarted after {waited:.1f} s, though its restart delay is {delay:.1f} s"

Slot = tuple[str, int | str]  # service, and slot or node

# Situations.
EXPIRY = "a node misses its heartbeats"
UNKNOWN_EXPIRY = "a node does not register with a new leader"
REPLACED_ALIVE = "a task is replaced while it may still be running"
DELAYED = "a failed task waits for its restart delay"


class Successor(NamedTuple):
    """A task that takes the place of another, which was in this state when that was decided."""

    old: str
    was: TaskState
    since: Micros  # the old one ended, or the place was given on: a leader that hangs writes late what it decided
    drained: bool
    waits: bool  # for the old one to stop, whose node is not DOWN


class Conduct(Monitor):
    """`moves`: an orchestrator of the user's may move tasks that run. `ranks`: SwarmKit chooses their nodes."""

    situations = (EXPIRY, UNKNOWN_EXPIRY, REPLACED_ALIVE, DELAYED)

    def __init__(self, troubles: Troubles, stored: Stored, moves: bool, ranks: bool, limits: Limits) -> None:
        super().__init__()
        self._troubles = troubles
        self._stored = stored
        self._moves = moves
        self._limits = limits
        self._services: dict[str, ServiceChanged] = {}
        self._nodes: dict[str, NodeChanged] = {}
        self._since: dict[str, Micros] = {}  # when a node came into its state
        self._open: dict[str, Micros] = {}  # and into its availability
        self._touched: dict[str, Micros] = {}  # until when a fault or a step befell the node
        self._given_up: dict[str, Micros] = {}  # when its heartbeat last expired, by SwarmKit's own limit
        self._tasks: dict[str, TaskChanged] = {}
        self._pending: dict[str, Micros] = {}  # when a task was given to the scheduler
        self._over: dict[str, Micros] = {}  # when a task ended
        self._begun: dict[Slot, TaskChanged] = {}  # the latest that was created
        self._ended: dict[Slot, TaskChanged] = {}  # and the latest that shall run no more
        self._successors: dict[str, Successor] = {}
        self._restarts: Counter[tuple[Slot, int | None]] = Counter()  # each version of a spec counts anew
        self._failures: dict[tuple[str, int | None, str], list[Micros]] = {}  # of a service's version on a node
        self._period: Micros = MONITORED  # between two heartbeats, the shortest that there was
        self._led_since: Micros = 0
        self._leader = self._led_before = ""
        self._clocks = False  # they differ, and delays with them
        self.handlers = {
            ServiceChanged: self._service,
            NodeChanged: self._node,
            TaskChanged: self._task,
            **({TaskPlaced: self._placed} if ranks else {}),
            **({RestartScheduled: self._scheduled} if limits.own_restart_delay else {}),
            SwarmReady: self._ready,
            ClusterChanged: self._cluster,
            HeartbeatExpired: self._expired,
            LeadershipGained: self._led,
            FaultStarted: self._fault,
            FaultEnded: self._fault_ended,
            EngineStarting: lambda recorded: self._touch(recorded.at + recorded.event.takes, (recorded.event.node,)),
            ConnectionDelayed: lambda r: self._touch(r.at + r.event.wait, (r.event.node, r.event.peer)),
            ManagerStopped: self._manager_stopped,
            StepSent: self._step,
        }

    # -- what is known --
    def _service(self, recorded: Recorded) -> None:
        """After an update a task that waits may have another delay, or be started by the updater."""
        name = recorded.event.service
        self._services[name] = recorded.event
        self._successors = {task: one for task, one in self._successors.items() if self._tasks[task].service != name}

    def _led(self, recorded: Recorded) -> None:
        """A new leader knows neither whom its predecessor waited for, nor how often anything failed.

        Every node must register with it, and may ask managers first that are off.
        """
        self._touch(recorded.at, tuple(self._nodes))
        self._led_since = recorded.at
        self._led_before, self._leader = self._leader, recorded.event.node
        self._successors.clear()
        self._restarts.clear()
        self._failures.clear()

    def _manager_stopped(self, recorded: Recorded) -> None:
        """A manager that cannot start ends its node's agent, too."""
        if recorded.event.with_node:
            self._touch(recorded.at, (recorded.event.node,))

    def _step(self, recorded: Recorded) -> None:
        e: StepSent = recorded.event
        of_all = BY_VERB[e.verb].aims[e.verb] == "cluster"
        self._touch(recorded.at, tuple(self._nodes) if of_all else e.nodes)

    def _fault(self, recorded: Recorded) -> None:
        """A worker may have been connected through any manager that goes off."""
        e: FaultStarted = recorded.event
        self._clocks = self._clocks or e.kind == "clock"
        managers = {node.node for node in self._nodes.values() if node.role is NodeRole.MANAGER}
        of_all = e.off and managers & {*e.nodes}
        self._touch(recorded.at, tuple(self._nodes) if of_all else (*e.nodes, *e.peers))

    def _fault_ended(self, recorded: Recorded) -> None:
        e: FaultEnded = recorded.event
        late = HELD_UP if FAULTS_BY_VERB[e.kind].holds_messages else 0
        self._touch(recorded.at + late, e.nodes if e.off else tuple(self._nodes))

    def _touch(self, at: Micros, nodes: tuple[str, ...]) -> None:
        self._touched.update({node: max(self._touched.get(node, 0), at) for node in nodes})

    def _is_late(self, node: str, at: Micros) -> bool:
        """May what happens now have been decided long ago, for messages are held up?"""
        return self._troubles.cuts > 0 or at < self._touched.get(node, -CALM)

    def _is_fit(self, node: str, at: Micros) -> bool:
        """Is it there and open for tasks, and has it been for a moment?"""
        known = self._nodes.get(node)
        return (
            known is not None
            and known.action != "REMOVE"
            and (known.state, known.availability) == (NodeState.READY, Availability.ACTIVE)
            and at - max(self._since[node], self._open[node]) > MOMENT
        )

    # -- nodes --
    def _node(self, recorded: Recorded) -> None:
        e: NodeChanged = recorded.event
        was = self._nodes.get(e.id)
        if was is None or was.state is not e.state:
            self._since[e.id] = recorded.at
        if was is None or was.availability is not e.availability:
            self._open[e.id] = recorded.at
        if was is not None and was.state is not e.state and e.state is NodeState.DOWN and not self._troubles.cuts:
            decided = self._given_up.pop(e.id, recorded.at)  # without a majority it is written much later
            if e.node not in self._troubles.off and decided - self._touched.get(e.node, -CALM) > CALM:
                self.report(
                    "healthy-node-down", "{node} was marked DOWN, though nothing was wrong with it", node=e.node
                )
        self._nodes[e.id] = e

    def _ready(self, recorded: Recorded) -> None:
        self._leader = recorded.event.leader
        self._cluster(recorded)

    def _cluster(self, recorded: Recorded) -> None:
        self._period = min(self._period, recorded.event.heartbeat_period)

    def _expired(self, recorded: Recorded) -> None:
        """dispatcher/nodes.go: three periods, and twice that for who has not registered with a new leader yet.

        A leader that was frozen gives nodes up that were UNKNOWN to its successor only: it heard them before that.
        """
        e: HeartbeatExpired = recorded.event
        longer = 0 if self._limits.grace is None else max(0, e.grace - 3 * self._period)  # than SwarmKit would wait
        self._given_up[e.node] = recorded.at - longer
        known = self._nodes.get(e.node)
        waits = known is not None and known.state is NodeState.UNKNOWN and known.message != ""  # it says: a new leader
        waits = waits and sum(node.node == e.node for node in self._nodes.values()) == 1  # else it has joined again
        waits = waits and recorded.at - e.silent >= self._led_since  # else its predecessor counts, who is cut off
        waits = waits and (e.node != self._led_before or e.node in self._troubles.off)  # and may give itself up
        self.reach(EXPIRY)
        self.reach(UNKNOWN_EXPIRY, when=waits)
        owed = 5 if waits and recorded.at - e.silent > self._since[e.node] - MOMENT else 2
        least = min(owed * self._period, (owed + 1) * (self._period - JITTER))  # jitter matters for short periods
        if e.silent < (least if self._limits.grace is None else min(e.grace, least)):
            template = "{node} was marked DOWN after only {seconds:.1f} s without a heartbeat"
            self.report("node-down-too-soon", template, node=e.node, seconds=e.silent / 1e6)

    # -- tasks --
    def _task(self, recorded: Recorded) -> None:
        e: TaskChanged = recorded.event
        service = self._services.get(e.service)
        before = self._tasks.get(e.task)
        self._tasks[e.task] = e
        if service is None or service.mode not in ("replicated", "global"):
            return
        if e.now > TaskState.RUNNING and e.was is not e.now:
            self._over[e.task] = recorded.at
        if e.now is TaskState.PENDING:
            self._pending.setdefault(e.task, recorded.at)
        slot = (e.service, e.slot or e.node)
        if e.action == "CREATE":
            if self._begun.get(slot, e).spec_version != e.spec_version:  # also one that a rollback brings back
                del self._restarts[slot, e.spec_version]
            self._begun[slot] = e
            self._pair(recorded, service, slot)
        elif before is not None and before.desired <= TaskState.RUNNING < e.desired:
            self._ended[slot] = e
            self._pair(recorded, service, slot)
        elif before is not None and before.desired < TaskState.RUNNING <= e.desired:
            self._starts(recorded, service)
        if e.now in (TaskState.FAILED, TaskState.REJECTED) and e.was is not e.now:
            self._failures.setdefault((e.service, e.spec_version, e.node), []).append(recorded.at)

    def _pair(self, recorded: Recorded, service: ServiceChanged, slot: Slot) -> None:
        """Does a task take the place of another that had the same spec? Both are written at once."""
        new, old = self._begun.get(slot), self._ended.get(slot)
        if new is None or old is None or new.index != old.index or not new.template == old.template == service.template:
            return
        if self._moves and old.now <= TaskState.RUNNING:
            return
        late = self._is_late(old.node, recorded.at - QUEUED)
        if old.now is TaskState.RUNNING and not (service.constraints or late) and self._is_fit(old.node, recorded.at):
            self.report("healthy-task-replaced", "{name} was replaced, though it was running and up to date", old)
        node = self._nodes.get(old.node)
        drained = node is not None and node.availability is Availability.DRAIN
        waits = node is not None and node.state is not NodeState.DOWN
        self.reach(REPLACED_ALIVE, when=old.now <= TaskState.RUNNING)
        self._successors[new.task] = Successor(old.task, old.now, self._over.get(old.task, recorded.at), drained, waits)
        self._restarts[slot, new.spec_version] += old.spec_version == new.spec_version  # else the updater may act
        policy = self._stored.tasks[new.task].spec.restart if new.task in self._stored.tasks else None
        has_window = policy is not None and bool(policy.window)  # `attempts` counts within it
        if 0 < service.max_attempts < self._restarts[slot, new.spec_version] and not has_window:
            self.report("too-many-restarts", "{name} was restarted more often than max_attempts allows", new)

    def _starts(self, recorded: Recorded, service: ServiceChanged) -> None:
        """A task that waited for its predecessor, or for its restart delay, waits no more."""
        e: TaskChanged = recorded.event
        one = self._successors.pop(e.task, None)
        if one is None or self._clocks or service.update in UPDATES:
            return
        waited = recorded.at - one.since
        if one.was > TaskState.RUNNING:
            self.reach(DELAYED, when=not one.drained)
            if not one.drained and waited < 0.9 * service.restart_delay:
                self.report("restart-too-soon", TOO_SOON, e, waited=waited / 1e6, delay=service.restart_delay / 1e6)
        elif one.waits and waited < WAITS:
            old = self._tasks[one.old]
            node = self._nodes.get(old.node)
            there = node is not None and node.state is NodeState.READY and recorded.at - self._since[old.node] > MOMENT
            runs = TaskState.ASSIGNED < old.now <= TaskState.RUNNING and old.action != "REMOVE"
            if there and runs and not self._is_late(old.node, recorded.at):
                self.report("restart-overlaps", "{name} was restarted while the previous task was still running", e)

    def _scheduled(self, recorded: Recorded) -> None:
        """The delay also applies to a task whose node is DOWN. That task has not ended, so `_starts` cannot time it."""
        e: RestartScheduled = recorded.event
        task = self._stored.tasks.get(e.task)
        node = self._nodes.get(task.node_id) if task is not None else None
        if task is None or node is None or node.state is not NodeState.DOWN or self._moves:
            return
        is_active = node.availability is Availability.ACTIVE and self._open[node.id] < self._since[node.id]
        if is_active and e.delay < 0.9 * restart_delay(task):
            self.report("restart-too-soon", TOO_SOON, task, waited=e.delay / 1e6, delay=restart_delay(task) / 1e6)

    def _placed(self, recorded: Recorded) -> None:
        e: TaskPlaced = recorded.event
        task = self._tasks.get(e.task)
        service = self._services.get(task.service) if task is not None else None
        if task is None or service is None or service.constraints or service.mode != "replicated":
            return
        placed = self._stored.tasks.get(e.task)
        if placed is None or (placed.spec.placement is not None and placed.spec.placement.preferences):
            return  # it is shared among zones first
        refused = {name for _, _, names in e.refusals for name in names}
        if any(count > len(names) for _, count, names in e.refusals):
            return  # who they are is not told
        if 0 < sum(nodes for *_, nodes in e.ranks) < len(self._stored.nodes) - len(refused):
            return  # tasks of the same batch have filled others

        def fails(node: str, since: Micros, until: Micros) -> bool:
            times = self._failures.get((task.service, task.spec_version, node), [])
            return sum(since - MONITORED < at <= until for at in times) >= FAILURES

        pending = self._pending.get(e.task, 0)  # the scheduler has decided at some time between then and now
        if fails(e.node, recorded.at, pending) and any(
            self._is_fit(node, recorded.at) and not fails(node, pending, recorded.at)
            for node in {*self._nodes} - refused
        ):
            self.report(
                "placed-on-failing-node",
                "{name} was placed on {node}, where it keeps failing, though other nodes are free",
                task,
                node=e.node,
            )


__all__ = ["Conduct"]
