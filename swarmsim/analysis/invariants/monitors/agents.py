"""Checks that a connected agent promptly accepts, starts and stops its tasks, reports exits and releases volumes.

The end state cannot show this, because the next assignment or session repairs a lost message.
"""

from typing import ClassVar

from swarmsim.api.objects import Task, Volume
from swarmsim.api.states import Component, NodeState, PublishState, TaskState
from swarmsim.api.values import Micros
from swarmsim.trace import events
from swarmsim.trace.recorder import Recorded
from ..active_faults import Disturbance
from ..time_limits import MAX_WRITE_DELAY, SETTLE_TIME, TIME_MARGIN
from .base import ObservedRun
from .containers import agent_on
from .deadlines import Deadline, DeadlineMonitor

#: An agent pauses for 1 s after a cancelled operation, and for 2 s before it stops a container. Batches add 0.2 s.
REACTION_TIME: Micros = 4_000_000

TOO_SLOW = "agent-too-slow"
_NOT_ACCEPTED = TOO_SLOW, "{name} stayed ASSIGNED for {seconds:.0f} s, though {node} is connected"
_NOT_STARTED = TOO_SLOW, "{node} has not started {name} {seconds:.0f} s after it should run"
_NOT_STOPPED = TOO_SLOW, "{name} still runs on {node} {seconds:.0f} s after it should stop"
_NOT_REPORTED = TOO_SLOW, "{name} has not ended {seconds:.0f} s after its container on {node} exited"
_NOT_RELEASED = TOO_SLOW, "{node} has not released the volume {volume} after {seconds:.0f} s"


class AgentMonitor(DeadlineMonitor):
    kinds: ClassVar[dict[str, str]] = {
        "agent-too-slow": "An agent takes more than about 5 s, or that long after a container's grace period.",
        "session-lost": "An agent's session fails before any fault.",
    }

    def __init__(self, run: ObservedRun) -> None:
        super().__init__(run)
        self._running: set[str] = set()  # the tasks whose container runs
        self._contact_at: dict[str, Micros] = {}  # by host: it has reached the leader at that time or later
        self._manager_stopped = False  # a manager that leaves or forces a new cluster ends its sessions
        self.handlers = {
            events.TaskChanged: self._on_task_changed,
            events.ContainerStarted: lambda recorded: self._running.add(recorded.event.task),
            events.ContainerExited: self._on_container_exited,
            events.NodeRegistered: self._on_registered,
            events.SessionFailed: self._on_session_failed,
            events.StepSent: self._on_step,
        }
        run.view.watchers[Task].append(self._on_task)
        run.view.watchers[Volume].append(self._on_volume)

    def applies(self, deadline: Deadline) -> bool:
        return self._is_connected(deadline.node_id)

    def _is_connected(self, node_id: str) -> bool:
        node = self._view.nodes.get(node_id)
        if node is None or node.status.state is not NodeState.READY:
            return False
        if not self._faults.is_quiet(Disturbance.FAULT, self._view.now - SETTLE_TIME):
            return False  # a connection may still wait to send lost packets again
        agent = agent_on(self._cluster, node.hostname)
        has_session = agent is not None and agent.node_id == node.id and bool(agent.manager)
        return has_session and max(self._contact_at.get(node.hostname, 0), 0) > self._idle.last_disruption

    def _on_step(self, recorded: Recorded) -> None:
        e: events.StepSent = recorded.event
        if e.verb == "init_swarm" or (e.verb == "leave" and not set(e.nodes).isdisjoint(self._cluster.managers)):
            self._manager_stopped = True

    def _on_registered(self, recorded: Recorded) -> None:
        self._contact_at[recorded.event.node] = recorded.at - TIME_MARGIN - self._idle.commit_time

    def _on_session_failed(self, recorded: Recorded) -> None:
        e: events.SessionFailed = recorded.event
        is_undisturbed = self._idle.last_disruption < 0 <= self._idle.idle_at and self._idle.commit_time < TIME_MARGIN
        if is_undisturbed and not self._manager_stopped and self._is_connected(e.node):
            self.report(
                "session-lost", "{node} lost its session, though nothing was wrong: {why}", node=e.node, why=e.why
            )

    def _expect(self, problem: tuple[str, str], task: Task, now: Micros, extra: Micros = 0) -> None:
        allowed = REACTION_TIME + self._idle.commit_time + extra
        self.deadlines.setdefault((problem, task.id), Deadline(problem, task, allowed, now, task.node_id))

    def _on_task_changed(self, recorded: Recorded) -> None:
        e: events.TaskChanged = recorded.event
        is_deleted = e.action == "REMOVE"
        if e.component is Component.DISPATCHER:
            self._contact_at[e.node] = max(self._contact_at.get(e.node, 0), recorded.at - MAX_WRITE_DELAY)
        if self.deadlines and (e.now is not e.was or is_deleted):
            self.deadlines.pop((_NOT_ACCEPTED, e.task), None)
            self.deadlines.pop((_NOT_STARTED, e.task), None)
        if is_deleted or e.now > TaskState.RUNNING:
            self.deadlines.pop((_NOT_REPORTED, e.task), None)
        elif e.now is TaskState.ASSIGNED:
            self._expect(_NOT_ACCEPTED, self._view.tasks[e.task], recorded.at)
        elif e.now is TaskState.READY and TaskState.RUNNING <= e.desired <= TaskState.COMPLETE:
            self._expect(_NOT_STARTED, self._view.tasks[e.task], recorded.at)

    def _on_task(self, old: Task | None, new: Task | None) -> None:
        if old is not None and old.id in self._running and (new is None or new.desired_state > TaskState.COMPLETE):
            self._expect(_NOT_STOPPED, old, self._view.now, old.spec.container.stop_grace)

    def _on_container_exited(self, recorded: Recorded) -> None:
        id = recorded.event.task
        self._running.discard(id)
        if (_NOT_STOPPED, id) in self.deadlines:
            self._idle.advance(recorded.at)
            del self.deadlines[_NOT_STOPPED, id]
        task = self._view.tasks.get(id)
        if task is not None and task.state is TaskState.RUNNING:  # in an earlier state, a new agent may start it again
            self._expect(_NOT_REPORTED, task, recorded.at)

    def _on_volume(self, old: Volume | None, new: Volume | None) -> None:
        if old is None:
            return
        for status in old.publish_status:
            self.deadlines.pop((old.id, status.node_id), None)
        if new is None:
            return
        for status in new.publish_status:
            if status.state is PublishState.PENDING_NODE_UNPUBLISH:
                # A node handles its volumes one at a time.
                allowed = REACTION_TIME + self._idle.commit_time + len(self._view.volumes) * TIME_MARGIN
                deadline = Deadline(_NOT_RELEASED, old, allowed, self._view.now, status.node_id)
                self.deadlines[old.id, status.node_id] = deadline
