"""Builds the sequence diagram of a task's way through the five stages, from the steps that `--pipeline` prints.

The trace has a write at the time of its commit, which is also when the next stage sees it. An agent's report has no
time of its own, so it is drawn with its write.
"""

from collections.abc import Iterator

from swarmsim.api.states import TaskState
from swarmsim.api.values import Micros
from swarmsim.text import format_seconds
from swarmsim.trace import events as ev
from swarmsim.trace.recorder import Recorded
from ..history import History
from ..history.stages import Stage, StoreChange
from ..history.tasks import TaskHistory, with_readable_name
from .sequence_rows import Arrow, Diagram, Note, Row

CLIENT, STORE = "client", "Raft store"
LINES = [CLIENT, Stage.API, STORE, Stage.ORCHESTRATOR, Stage.ALLOCATOR, Stage.SCHEDULER, Stage.DISPATCHER, Stage.AGENT]
MAX_LEADERS = 2  # an earlier new leader is shown only if one of its stages took the task up
_CAPTION = (
    "Dashed: a stage sees a change in the store. A write is drawn when Raft commits it. "
    "Only the agent's last report is shown."
)
#: The stage that watches the store for tasks in each state.
_WATCHERS = {TaskState.NEW: Stage.ALLOCATOR, TaskState.PENDING: Stage.SCHEDULER}
#: The writes of other objects that can make a stage write the task.
_RELATED = {Stage.ORCHESTRATOR: (ev.NodeChanged, ev.TaskChanged), Stage.SCHEDULER: (ev.NodeChanged,)}
_AGENT_NOTES = {
    ev.TaskAccepted: "accepts it",
    ev.ImagePulled: "has the image",
    ev.ContainerStarted: "starts it",
    ev.ContainerHealthChanged: "health: {0.health}",
    ev.ContainerExited: "exit code {0.code}",
}


def task_diagram(history: History, task: str, start: Micros = 0, end: Micros | None = None) -> Diagram:
    """Return the diagram of the latest task of this name, or of this service, that was created in the period."""
    named = [t for t in history.tasks.by_id.values() if task in (t.last.name, t.last.service, _name(history, t.last))]
    in_period = [t for t in named if start <= t.created_at and (end is None or t.created_at <= end)]
    if not in_period:
        when = f" in this period. The last one was created at {named[-1].created_at / 1e6:.3f} s" if named else ""
        return Diagram(f"{task} and the five stages", LINES, [], f"No task {task} was created{when}.")
    creation = _Creation(history, in_period[-1])
    name = _name(history, creation.last)
    title = f"{name} reaches {creation.last.now.name}. No stage calls the next: each reacts to the store"
    rows = [row for seq in sorted({*creation.steps, *creation.seen_by}) for row in creation.rows(history.trace[seq])]
    rows.sort(key=lambda row: row.time)  # a command is sent some time before its write
    return Diagram(title, LINES, _with_leader_changes(history, rows), _CAPTION)


def _name(history: History, task: ev.TaskChanged) -> str:
    return str(with_readable_name(task, history).name)


def _with_leader_changes(history: History, rows: list[Row]) -> list[Row]:
    """Add the changes of leader. A new leader's stages get no earlier events: they find their work in the store."""
    gains = [gain for gain in history.trace.of(ev.LeadershipGained) if rows[0].time <= gain.at <= rows[-1].time]
    shown, moved = {gain.seq: gain for gain in gains[-MAX_LEADERS:]}, list[Row]()
    for i, row in enumerate(rows):
        if isinstance(row, Arrow) and row.dashed:
            later = (r for r in rows[i + 1 :] if (r.line if isinstance(r, Note) else r.source) in row.targets)
            reaction = next(later, row)
            if gain := next((g for g in reversed(gains) if row.time <= g.at < reaction.time), None):
                shown[gain.seq] = gain
                label = f"{gain.event.node} reads the store: {row.label.removeprefix('sees ')}"
                row = row._replace(time=gain.at, label=label)
        moved.append(row)
    notes, ends = list[Row](), list(history.trace.of(ev.HostCrashed, ev.LeadershipEnded))
    for gain in shown.values():
        earlier = [(g.seq, g.event.node) for g in history.trace.of(ev.LeadershipGained) if g.seq < gain.seq]
        since, old = max(earlier, default=(0, getattr(history.ready, "leader", "")))
        if end := next((e for e in ends if since < e.seq < gain.seq and e.event.node == old), None):
            how = "goes down" if type(end.event) is ev.HostCrashed else "steps down"
            notes.append(Note(end.at, STORE, f"the leader {old} {how}", "off"))
        notes.append(Note(gain.at, STORE, f"new leader {gain.event.node} starts its stages", "good"))
    # Of the rows of one moment, a note about the old leader is the last, and one about the new leader the first.
    return sorted([*moved, *notes], key=lambda row: (row.time, {"good": -1, "off": 1}.get(row.tone, 0)))


class _Creation:
    """The steps of a task until it runs, fails or is given up, and the writes to which its stages reacted."""

    def __init__(self, history: History, task: TaskHistory) -> None:
        self.history = history
        ends = (w for w in task.events if w.event.now >= TaskState.RUNNING or w.event.desired > TaskState.COMPLETE)
        created, end = task.events[0], next(ends, None)
        self.last: ev.TaskChanged = (end or task.events[-1]).event
        self.restart = history.tasks.restarts.get(self.last.task)
        steps = history.pipeline.steps[self.last.task]
        own = [history.trace[seq] for seq in steps if created.seq <= seq and (end is None or seq <= end.seq)]
        reports = [s.seq for s in own if self._change(s) is StoreChange.REPORTED]
        refusals = [s.seq for s in own if type(s.event) in (ev.TaskNotAllocated, ev.TaskNotPlaced)]
        repeats = {*reports[:-1], *refusals[:-1]}
        own = [s for s in own if s.seq not in repeats and self._change(s) is not StoreChange.OTHER]
        self.steps = [s.seq for s in own]
        self.last_of_agent = max(reports + [s.seq for s in own if type(s.event) is ev.TaskAccepted], default=0)
        #: The stage that reacted to each write, by the write's seq.
        self.seen_by: dict[int, str] = {}
        latest = created  # the latest of the task's writes that is not a report
        for step in own:
            if cause := self._related_cause(step):
                self.seen_by.setdefault(cause.seq, history.actions[step.seq].stage)
            elif step is created and not self.restart:
                self.seen_by[steps[0]] = Stage.ORCHESTRATOR  # the write of the service
            if type(step.event) is ev.AssignmentsSent:
                self.seen_by[latest.seq] = Stage.DISPATCHER
            elif self._change(step) not in (None, StoreChange.REPORTED):
                latest = step
                if step.event.now in _WATCHERS and step.event.was is not step.event.now:
                    self.seen_by[step.seq] = _WATCHERS[step.event.now]

    def _change(self, step: Recorded) -> StoreChange | None:
        action = self.history.actions.get(step.seq)
        return action.change if action else None

    def _related_cause(self, step: Recorded) -> Recorded | None:
        """Return the write of the task's node, or of its slot's old task or that task's node, that led to a write.

        The recorded cause is the last write of a Raft entry, which may be about another task or node.
        """
        if not step.cause or not self._change(step):
            return None
        cause = self.history.trace[step.cause].event
        if type(cause) not in _RELATED.get(self.history.actions[step.seq].stage, ()):
            return None
        entry = (w for w in self.history.trace.of(type(cause)) if w.event.index == cause.index)
        if type(cause) is ev.TaskChanged:
            return next((w for w in entry if w.event.name == self.last.name and w.event.task != self.last.task), None)
        old_node = self.history.tasks.by_id[self.restart.task].last.node if self.restart else ""
        return next((w for w in entry if w.event.node in (step.event.node, old_node)), None)

    def rows(self, step: Recorded) -> Iterator[Row]:
        e, at = step.event, step.at
        if self._change(step):
            yield from self._write_rows(step)
        elif type(e) is ev.AssignmentsSent:
            lost = (Stage.AGENT,) if self._is_lost(step) else ()
            yield Arrow(at, Stage.DISPATCHER, (Stage.AGENT,), f"sends it to {e.node}", lost)
        elif type(e) is ev.RestartScheduled and e.delay and e.replacement == self.last.task:
            yield Note(at, Stage.ORCHESTRATOR, f"restart delay: {format_seconds(e.delay)}", "doubt")
        elif type(e) in (ev.TaskNotAllocated, ev.TaskNotPlaced):
            yield Note(at, self.history.actions[step.seq].stage, e.explanation, "bad")
        elif type(e) in _AGENT_NOTES:
            yield Note(at, Stage.AGENT, _AGENT_NOTES[type(e)].format(e))

    def _is_lost(self, sent: Recorded) -> bool:
        """Return whether the agent never took the task, or did nothing more with it and lost its session."""
        expired = (r.seq for r in self.history.trace.of(ev.HeartbeatExpired) if r.event.node == sent.event.node)
        return not self.last_of_agent or self.last_of_agent < sent.seq < max(expired, default=0)

    def _write_rows(self, write: Recorded) -> Iterator[Row]:
        e, at, (stage, change) = write.event, write.at, self.history.actions[write.seq]
        label, cause = self._label(e, change), self.history.trace[write.cause or write.seq]
        if stage is Stage.API and type(cause.event) is ev.StepSent:
            yield Arrow(cause.at, CLIENT, (stage,), f"{cause.event.verb} {cause.event.target}")
        if change is StoreChange.REPORTED and e.task == self.last.task:
            if e.error:
                yield Note(at, Stage.AGENT, e.error, "bad")
            yield Arrow(at, Stage.AGENT, (stage,), f"reports {e.now.name}")
        if stage in LINES:
            yield Arrow(at, stage, (STORE,), f"writes {label}")
        else:
            yield Note(at, STORE, f"the {stage} writes {label}")
        if write.seq in self.seen_by:
            yield Arrow(at, STORE, (self.seen_by[write.seq],), f"sees {label}", dashed=True)

    def _label(self, e: ev.ServiceChanged | ev.NodeChanged | ev.TaskChanged, change: StoreChange | None) -> str:
        if isinstance(e, ev.ServiceChanged):
            return f"service {e.service}"
        if isinstance(e, ev.NodeChanged):
            return f"{e.node} {e.state.name}" if change is StoreChange.STATE else f"node {e.node}"
        if e.task != self.last.task:
            return f"old task {e.now.name}"
        if change is StoreChange.DESIRED_STATE:
            return f"desired state {e.desired.name}"
        return f"ASSIGNED to {e.node}" if change is StoreChange.ASSIGNED else f"task {e.now.name}"
