"""Checks during a run that tasks are replaced, restarted and placed, and nodes marked DOWN, only for a valid reason.

The end state cannot show this: a service that was restarted a hundred times also runs in the end. In doubtful cases,
such as after a change of leader or on a node that was recently unreachable, no violation is reported.
"""

from bisect import bisect_right
from typing import ClassVar, NamedTuple

from swarmsim.api.constraints import node_matches
from swarmsim.api.objects import Service
from swarmsim.api.states import UPDATE_IN_PROGRESS, Availability, NodeState, TaskState
from swarmsim.api.values import Micros
from swarmsim.swarm.manager.orchestrator.task import constraints_of, restart_delay
from swarmsim.trace import events
from swarmsim.trace.recorder import Recorded
from ..active_faults import Disturbance
from ..time_limits import (
    HEARTBEAT_JITTER,
    MAX_WRITE_DELAY,
    OLD_TASK_TIMEOUT,
    SETTLE_TIME,
    TIME_MARGIN,
)
from .base import ObservedRun, RunMonitor

#: A node is ranked last after MAX_FAILURES failed tasks of a service within FAILURE_WINDOW (scheduler/nodeinfo.go).
MAX_FAILURES, FAILURE_WINDOW = 5, 300_000_000

#: After any of these a node may have to register again, or its messages may be late.
_DISTURBS_NODE = Disturbance.ANY_FAULT | Disturbance.HELD_MESSAGES | Disturbance.RECONNECTION
_DISTURBS_NODE |= Disturbance.STEP | Disturbance.NEW_LEADER

TOO_SOON = "{name} was restarted after {waited:.1f} s, though its restart delay is {delay:.1f} s"

ServiceSlot = tuple[str, int | str]  # (service, slot number or node)

EXPIRY = "a node misses its heartbeats"
UNKNOWN_EXPIRY = "a node does not register with a new leader"
REPLACED_ALIVE = "a task is replaced while it may still be running"
DELAYED = "a failed task waits for its restart delay"


class Successor(NamedTuple):
    """The circumstances under which a task replaced the task `old`."""

    old: str
    old_state: TaskState  # the old task's state at that time
    since: Micros  # when the old task ended, or else when it was replaced; a stalled leader writes late
    drained: bool  # whether the old task's node was drained
    waits: bool  # whether the new task must wait for the old task to stop, because the old node is not DOWN


class OrchestrationMonitor(RunMonitor):
    """A monitor of task replacements, restart delays, placements on failing nodes and heartbeat timeouts."""

    kinds: ClassVar[dict[str, str]] = {
        "healthy-task-replaced": "A task is replaced although it is running and up to date.",
        "restart-too-soon": "A task is restarted before its restart delay is over.",
        "restart-overlaps": "A task is restarted while the task that it replaces still runs.",
        "placed-on-failing-node": "A task goes to a node where its service keeps failing, although others are free.",
        "healthy-node-down": "A healthy node is marked DOWN.",
        "node-down-too-soon": "A node is marked DOWN before its heartbeat is overdue.",
        "heartbeat-period-ignored": "A node's timeout does not follow a new heartbeat period.",
    }

    situations = (EXPIRY, UNKNOWN_EXPIRY, REPLACED_ALIVE, DELAYED)

    def __init__(self, run: ObservedRun) -> None:
        super().__init__(run)
        self._services: dict[str, events.ServiceChanged] = {}
        self._nodes: dict[str, events.NodeChanged] = {}
        self._availability_since: dict[str, Micros] = {}  # when each node's availability last changed
        self._expired_at: dict[str, Micros] = {}  # when each node's heartbeat expired, by SwarmKit's own timeout
        self._tasks: dict[str, events.TaskChanged] = {}
        self._pending: dict[str, Micros] = {}  # when each task became PENDING
        self._placed_under: dict[str, int] = {}  # the spec version of each task's service when the task got a node
        self._ended_at: dict[str, Micros] = {}  # when each task ended
        self._last_created: dict[ServiceSlot, events.TaskChanged] = {}  # the latest task created in each slot
        self._last_shut_down: dict[ServiceSlot, events.TaskChanged] = {}  # the latest task shut down in each slot
        self._successors: dict[str, Successor] = {}
        self._failures: dict[tuple[str, int | None, str], list[Micros]] = {}  # by service, spec version and node
        self._to_replace: set[str] = set()  # tasks whose node was DOWN or drained, even if it has since returned
        self._leaders: list[str] = []  # all leaders so far
        self.handlers = {
            events.ServiceChanged: self._on_service_changed,
            events.NodeChanged: self._on_node_changed,
            events.TaskChanged: self._on_task_changed,
            events.TaskPlaced: self._on_task_placed,
            events.RestartScheduled: self._on_restart_scheduled,
            events.SwarmReady: lambda recorded: self._leaders.append(recorded.event.leader),
            events.HeartbeatExpired: self._on_heartbeat_expired,
            events.LeadershipGained: self._on_new_leader,
        }

    # -- tracking --
    def _on_service_changed(self, recorded: Recorded) -> None:
        """Forget the service's waiting tasks. After an update they may get another delay, or be started early."""
        name = recorded.event.service
        self._services[name] = recorded.event
        self._successors = {id: item for id, item in self._successors.items() if self._tasks[id].service != name}

    def _on_new_leader(self, recorded: Recorded) -> None:
        """Reset the state that a new leader lacks: pending restarts, and the counts of failures."""
        self._leaders.append(recorded.event.node)
        self._successors.clear()
        self._failures.clear()

    def _state_since(self, node: str) -> Micros:
        return self._faults.last(Disturbance.NODE_STATE, node)

    def _accepts_tasks(self, node: str, at: Micros) -> bool:
        """Return whether the node is READY and active, and has been for longer than `TIME_MARGIN`."""
        status = self._nodes.get(node)
        return (
            status is not None
            and status.action != "REMOVE"
            and (status.state, status.availability) == (NodeState.READY, Availability.ACTIVE)
            and at - max(self._state_since(node), self._availability_since[node]) > TIME_MARGIN
        )

    # -- nodes --
    def _on_node_changed(self, recorded: Recorded) -> None:
        e: events.NodeChanged = recorded.event
        if e.state is NodeState.DOWN or e.availability is Availability.DRAIN:
            self._to_replace.update(self._view.on_node[e.id])
        previous = self._nodes.get(e.id)
        if previous is None or previous.availability is not e.availability:
            self._availability_since[e.id] = recorded.at
        went_down = previous is not None and previous.state is not e.state and e.state is NodeState.DOWN
        if went_down and not self._faults.has_active_fault:
            decided_at = self._expired_at.pop(e.id, recorded.at)  # without a quorum, the write comes much later
            is_undisturbed = self._faults.is_quiet(_DISTURBS_NODE, decided_at - SETTLE_TIME, e.node)
            if is_undisturbed and e.node not in self._faults.off_nodes:
                template = "{node} was marked DOWN, though nothing was wrong with it"
                self.report("healthy-node-down", template, node=e.node)
        self._nodes[e.id] = e

    def _on_heartbeat_expired(self, recorded: Recorded) -> None:
        """Check that the dispatcher waited long enough (dispatcher/nodes.go).

        It waits three heartbeat periods, or six for a node that has not yet registered with a new leader. A leader that
        was frozen may use three for nodes that are UNKNOWN only to its successor, because it had sessions with them.
        """
        e: events.HeartbeatExpired = recorded.event
        period, _ = min(self._view.heartbeats)  # the shortest so far
        default_grace = self._scope.checks("heartbeat-period-ignored")  # a user's dispatcher may choose another
        extra_wait = 0 if default_grace else max(0, e.grace - 3 * period)
        self._expired_at[e.node] = recorded.at - extra_wait
        silent_since = recorded.at - e.silent
        is_unregistered = self._is_unregistered(e.node, silent_since)
        self.reach(EXPIRY)
        self.reach(UNKNOWN_EXPIRY, when=is_unregistered)
        # The minimum is one period less than the timeout, or lower still if the jitter is large against the period.
        periods = 5 if is_unregistered and silent_since > self._state_since(e.node) - TIME_MARGIN else 2
        minimum = min(periods * period, (periods + 1) * (period - HEARTBEAT_JITTER))
        if e.silent < (minimum if default_grace else min(e.grace, minimum)):
            template = "{node} was marked DOWN after only {seconds:.1f} s without a heartbeat"
            self.report("node-down-too-soon", template, node=e.node, seconds=e.silent / 1e6)
        elif self._faults.is_quiet(Disturbance.WRONG_CLOCK):
            self._check_current_period(e, silent_since)

    def _check_current_period(self, e: events.HeartbeatExpired, silent_since: Micros) -> None:
        """Check that a new period applies from a node's next heartbeat, and under later leaders."""
        period, since = self._view.heartbeats[-1]
        led_since = self._faults.last(Disturbance.NEW_LEADER)
        old_leader_may_differ = 0 < led_since <= since < led_since + SETTLE_TIME
        if not period or silent_since < since + MAX_WRITE_DELAY or old_leader_may_differ:
            return
        if not 3 * (period - HEARTBEAT_JITTER) <= e.grace <= 6 * (period + HEARTBEAT_JITTER):
            template = "{node} was marked DOWN after {seconds:.1f} s, though the heartbeat period is {period:g} s"
            self.report("heartbeat-period-ignored", template, node=e.node, seconds=e.grace / 1e6, period=period / 1e6)

    def _is_unregistered(self, name: str, silent_since: Micros) -> bool:
        """Return whether the current leader has marked the node UNKNOWN, and is waiting for it to register."""
        status = self._nodes.get(name)
        if status is None or status.state is not NodeState.UNKNOWN or status.message == "":
            return False  # a new leader sets a message when it marks a node UNKNOWN
        if sum(node.node == name for node in self._nodes.values()) != 1:
            return False  # the host has joined again
        if silent_since < self._faults.last(Disturbance.NEW_LEADER):
            return False  # an old leader that is cut off is timing the node
        return name not in self._leaders[-2:-1] or name in self._faults.off_nodes  # the old leader may expire itself

    # -- tasks --
    def _on_task_changed(self, recorded: Recorded) -> None:
        e: events.TaskChanged = recorded.event
        service = self._services.get(e.service)
        before = self._tasks.get(e.task)
        self._tasks[e.task] = e
        if service is None or service.mode not in ("replicated", "global"):
            return
        if e.now > TaskState.RUNNING and e.was is not e.now:
            self._ended_at[e.task] = recorded.at
        if e.now is TaskState.PENDING:
            self._pending.setdefault(e.task, recorded.at)
        elif e.now is TaskState.ASSIGNED:
            self._placed_under.setdefault(e.task, service.spec_version)
        slot = (e.service, e.slot or e.node)
        if e.action == "CREATE":
            self._last_created[slot] = e
            self._check_replacement(recorded, service, slot)
        elif before is not None and before.desired <= TaskState.RUNNING < e.desired:
            self._last_shut_down[slot] = e
            self._check_replacement(recorded, service, slot)
        elif before is not None and before.desired < TaskState.RUNNING <= e.desired:
            self._check_start(recorded, service)
        if e.now in (TaskState.FAILED, TaskState.REJECTED) and e.was is not e.now:
            self._failures.setdefault((e.service, e.spec_version, e.node), []).append(recorded.at)

    def _check_replacement(self, recorded: Recorded, service: events.ServiceChanged, slot: ServiceSlot) -> None:
        """Check a task that replaces another one with the same spec. Both are written in the same commit."""
        new, old = self._last_created.get(slot), self._last_shut_down.get(slot)
        if new is None or old is None or new.index != old.index or not new.template == old.template == service.template:
            return
        if self._view.is_by_component and old.now <= TaskState.RUNNING:
            return
        is_delayed = not self._faults.is_quiet(_DISTURBS_NODE, recorded.at - MAX_WRITE_DELAY, old.node)
        is_healthy = old.now is TaskState.RUNNING and self._accepts_tasks(old.node, recorded.at)
        is_healthy = is_healthy and old.task not in self._to_replace
        # A new placement outdates a task that had no node then, or whose node fails it (task.go `IsTaskDirty`).
        was_placed_late = self._placed_under.get(old.task, old.spec_version) != old.spec_version
        changed = self._service_with_new_placement(old)
        if is_healthy and not service.constraints and not is_delayed and not (changed and was_placed_late):
            self.report("healthy-task-replaced", "{name} was replaced, though it was running and up to date", old)
        node = self._nodes.get(old.node)
        drained = node is not None and node.availability is Availability.DRAIN
        waits = node is not None and node.state is not NodeState.DOWN
        self.reach(REPLACED_ALIVE, when=old.now <= TaskState.RUNNING)
        since = self._ended_at.get(old.task, recorded.at)
        stored = self._view.nodes.get(old.node)
        is_outdated = changed and stored and not node_matches(constraints_of(changed.spec.task.placement), stored)
        if not is_outdated:  # otherwise the updater, which has no delay, may have come first
            self._successors[new.task] = Successor(old.task, old.now, since, drained, waits)

    def _service_with_new_placement(self, e: events.TaskChanged) -> Service | None:
        task = self._view.tasks.get(e.task)
        service = self._view.services.get(task.service_id) if task is not None else None
        return service if task and service and task.spec.placement != service.spec.task.placement else None

    def _check_start(self, recorded: Recorded, service: events.ServiceChanged) -> None:
        """Check that a replacement waited for its restart delay, or for its predecessor to stop, before it started."""
        e: events.TaskChanged = recorded.event
        # During an update, a task with the new spec is started immediately (update/updater.go `useExistingTask`).
        successor = self._successors.pop(e.task, None)
        if (
            successor is None
            or service.update in UPDATE_IN_PROGRESS
            or not self._faults.is_quiet(Disturbance.WRONG_CLOCK)
        ):
            return
        if self._last_shut_down[e.service, e.slot or e.node].task != successor.old:
            return  # an updater has shut down the slot's other task, which it may also do after the update's end
        waited = recorded.at - successor.since
        if successor.old_state > TaskState.RUNNING:
            self.reach(DELAYED, when=not successor.drained)
            if not successor.drained and waited < 0.9 * service.restart_delay:
                self.report("restart-too-soon", TOO_SOON, e, waited=waited / 1e6, delay=service.restart_delay / 1e6)
        elif successor.waits and waited < OLD_TASK_TIMEOUT - TIME_MARGIN:  # the wait starts before its commit
            old = self._tasks[successor.old]
            node = self._nodes.get(old.node)
            is_ready = node is not None and node.state is NodeState.READY
            stayed_ready = is_ready and recorded.at - self._state_since(old.node) > TIME_MARGIN
            is_running = TaskState.ASSIGNED < old.now <= TaskState.RUNNING and old.action != "REMOVE"
            if stayed_ready and is_running and self._faults.is_quiet(_DISTURBS_NODE, recorded.at, old.node):
                self.report("restart-overlaps", "{name} was restarted while the previous task was still running", e)

    def _on_restart_scheduled(self, recorded: Recorded) -> None:
        """Check the restart delay of a task whose node is DOWN. It has not ended, so `_check_start` cannot time it."""
        e: events.RestartScheduled = recorded.event
        task = self._view.tasks.get(e.task)
        node = self._nodes.get(task.node_id) if task is not None else None
        is_moved = e.replacement in self._view.created_by_component
        if task is None or node is None or node.state is not NodeState.DOWN or is_moved:
            return
        was_active = self._availability_since[node.id] < self._state_since(node.id)  # before it went DOWN
        if node.availability is Availability.ACTIVE and was_active and e.delay < 0.9 * restart_delay(task):
            self.report("restart-too-soon", TOO_SOON, task, waited=e.delay / 1e6, delay=restart_delay(task) / 1e6)

    def _on_task_placed(self, recorded: Recorded) -> None:
        e: events.TaskPlaced = recorded.event
        task = self._tasks.get(e.task)
        service = self._services.get(task.service) if task is not None else None
        if task is None or service is None or service.constraints or service.mode != "replicated":
            return
        placed = self._view.tasks.get(e.task)
        if placed is None or (placed.spec.placement is not None and placed.spec.placement.preferences):
            return  # placement preferences take precedence
        refused = {name for _, _, names in e.refusals for name in names}
        if any(count > len(names) for _, count, names in e.refusals):
            return  # the event does not name all refused nodes
        if 0 < sum(nodes for *_, nodes in e.ranks) < len(self._view.nodes) - len(refused):
            return  # tasks of the same batch have filled the other nodes

        def keeps_failing(node: str, since: Micros, until: Micros) -> bool:
            times = self._failures.get((task.service, task.spec_version, node), [])
            return bisect_right(times, until) - bisect_right(times, since - FAILURE_WINDOW) >= MAX_FAILURES

        # The scheduler decided between `pending_since` and now, so both tests below use the times that favor it.
        pending_since = self._pending.get(e.task, 0)
        if not keeps_failing(e.node, recorded.at, pending_since):
            return
        open_nodes = (node for node in {*self._nodes} - refused if self._accepts_tasks(node, recorded.at))
        if any(not keeps_failing(node, pending_since, recorded.at) for node in open_nodes):
            template = "{name} was placed on {node}, where it keeps failing, though other nodes are free"
            self.report("placed-on-failing-node", template, task, node=e.node)
