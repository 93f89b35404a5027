"""Traces each task through the stages of the control plane, from the write of its service to its container's exit."""

from bisect import bisect_left
from collections.abc import Mapping
from operator import attrgetter

from swarmsim.api.grouping import group_by
from swarmsim.api.states import TaskState
from swarmsim.trace import events as ev
from swarmsim.trace.recorder import Recorded, Trace
from .stages import Stage, StageAction, StoreChange

_SEQ = attrgetter("seq")
#: Events that name their task and are not writes to the store.
_TASK_EVENTS = (
    ev.TaskNotAllocated,
    ev.TaskNotPlaced,
    ev.RestartRefused,
    ev.TaskAccepted,
    ev.ContainerStarted,
    ev.ContainerHealthChanged,
    ev.ContainerExited,
)


class TaskPipeline:
    """The events on each task's path through the API, orchestrator, allocator, scheduler, dispatcher and agent.

    `steps` maps each task id to the seqs of its events, in order. `via` maps an event's seq to the step between that
    event and its recorded cause, if there is one. For example, the recorded cause of an agent's action is a write to
    the store, and `via` adds the dispatcher's message that carried the write.
    """

    def __init__(self, trace: Trace, actions: Mapping[int, StageAction]) -> None:
        self.steps: dict[str, list[int]] = {}
        self.via: dict[int, int] = {}
        self._trace = trace
        sent = list(trace.of(ev.AssignmentsSent))
        # By node: the dispatcher's messages, and the first message of each session.
        self._sent = group_by(sent, lambda r: r.event.node)
        self._complete = group_by((r for r in sent if r.event.complete), lambda r: r.event.node)
        self._read_writes(actions)
        for recorded in trace.of(*_TASK_EVENTS):
            self._read_event(recorded)
        self.steps = {task: sorted(set(seqs)) for task, seqs in self.steps.items()}

    def _read_writes(self, actions: Mapping[int, StageAction]) -> None:
        specs: dict[str, int] = {}  # service -> the latest write of its spec
        restarts = {r.event.replacement: r for r in self._trace.of(ev.RestartScheduled)}
        for recorded in self._trace.of(ev.ServiceChanged, ev.TaskChanged):
            e = recorded.event
            stage, change = actions[recorded.seq]
            if type(e) is ev.ServiceChanged:
                if stage is Stage.API or change is StoreChange.ROLLED_BACK:
                    specs[e.service] = recorded.seq
                continue
            restart = restarts.get(e.task)
            steps = self.steps.get(e.task)
            if steps is None:
                steps = self.steps[e.task] = [specs[e.service]] if e.service in specs else []
                if restart is not None:
                    steps.append(restart.seq)
            steps.append(recorded.seq)
            # A replacement task waits until the orchestrator releases it by raising its desired state.
            released = change is StoreChange.DESIRED_STATE and e.desired in (TaskState.RUNNING, TaskState.COMPLETE)
            if released and restart is not None and restart.cause == recorded.cause and restart.seq < recorded.seq:
                self.via[recorded.seq] = restart.seq
            concerns_agent = change in (StoreChange.ASSIGNED, StoreChange.DESIRED_STATE)
            if concerns_agent and TaskState.ASSIGNED <= e.now <= TaskState.RUNNING:
                sent = self._first_message(e.node, recorded.seq)
                if sent is not None:
                    steps.append(sent.seq)

    def _read_event(self, recorded: Recorded) -> None:
        e = recorded.event
        steps = self.steps.setdefault(e.task, [])
        steps.append(recorded.seq)
        cause = self._trace[recorded.cause] if recorded.cause else None
        if cause is not None and type(cause.event) is ev.ImagePulled:
            steps.append(cause.seq)
            recorded = cause  # the pull is the agent's first action after the write
            cause = self._trace[recorded.cause] if recorded.cause else None
        if cause is None or type(cause.event) is not ev.TaskChanged or cause.event.task != e.task:
            return
        if type(e) in (ev.TaskAccepted, ev.ContainerStarted, ev.ContainerExited):
            sent = self._delivered_message(e.node, cause.seq, recorded.seq)
            if sent is not None:
                self.via[recorded.seq] = sent.seq
                steps.append(sent.seq)

    def _first_message(self, node: str, write: int) -> Recorded | None:
        """Return the first message to the node that includes the write. A message's cause is the latest write in it."""
        sent = self._sent.get(node, [])
        later = (sent[i] for i in range(bisect_left(sent, write, key=_SEQ), len(sent)))
        return next((message for message in later if message.event.complete or message.cause >= write), None)

    def _delivered_message(self, node: str, write: int, action_seq: int) -> Recorded | None:
        """Return the message that the agent acted on. If it has opened a new session, earlier messages were lost."""
        complete = self._complete.get(node, [])
        last = bisect_left(complete, action_seq, key=_SEQ) - 1
        sent = complete[last] if last >= 0 and complete[last].seq > write else self._first_message(node, write)
        return sent if sent is not None and sent.seq < action_seq else None
