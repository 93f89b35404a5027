"""The check *task transitions*: each component makes only the changes to a task that it is responsible for.

The rules are `Transitions` and `Inv` in SwarmKit's design/tla/Tasks.tla. Observed and desired states only move forward,
and each change of the observed state belongs to one component (`api.states.TRANSITIONS`). REMOVE is never an observed
state, an assigned task has a node, every task has a service, and ids are unique.

SwarmKit's code allows more than that model, and so does this check:

- The orchestrators also delete tasks, of dead slots and of deleted services.
- The reaper queues a task that is shut down before it is assigned. It deletes the task up to 250 ms later, even if the
  scheduler has assigned it in the meantime (orchestrator/taskreaper, `tick`).
- The constraint enforcer rejects a task that it has selected even if the task has since ended or been orphaned, as long
  as its desired state is before SHUTDOWN.

The tasks that had ended before the run began (a scenario's `now` section) are created in their final state.
"""

from typing import NamedTuple

from swarmsim.api.states import TRANSITIONS, Component, TaskState
from swarmsim.api.values import Micros
from swarmsim.trace.events import StateRestored, StoreTurnedBack, TaskChanged
from swarmsim.trace.recorder import Recorded
from ..verdict import Handlers, Verdict, event_violation, verdict_from_violations
from ..violation import Violation

MAX_VIOLATIONS = 10

_NEVER_RAN_OR_ENDED = frozenset(s for s in TaskState if s < TaskState.ASSIGNED or s > TaskState.RUNNING)
#: The components that may create tasks.
CREATORS = frozenset({Component.ORCHESTRATOR})
#: The states in which each component may delete a task. Orchestrators delete even running tasks of dead slots.
DELETERS: dict[Component, frozenset[TaskState]] = {
    Component.REAPER: _NEVER_RAN_OR_ENDED,
    Component.ORCHESTRATOR: frozenset(TaskState),
}
_STORED_TASK = "a write starts from the stored task"


class Breach(NamedTuple):
    rule: str  # the same for all tasks, because it becomes part of the signature
    text: str


class TaskTransitions:
    """Each component makes only the task state transitions that it is responsible for.

    The allocator moves a task from NEW to PENDING, the scheduler to ASSIGNED, and the agent reports the later states.
    The constraint and volume enforcers may reject a task while its desired state is before SHUTDOWN. States only move
    forward, except that the constraint enforcer can turn ORPHANED into REJECTED.
    """

    name = "task transitions"

    def __init__(self) -> None:
        self.violations: list[Violation] = []
        self._tasks: dict[str, tuple[TaskState, TaskState]] = {}  # id -> (observed state, desired state)
        self._deleted: dict[str, None] = {}
        self._queued_for_reaper: dict[str, None] = {}  # tasks that the reaper may have queued for deletion
        self._rollback_index = 0  # the index at which the store was rolled back to an older state
        self.handlers: Handlers = {
            TaskChanged: self._on_task_changed,
            StoreTurnedBack: self._on_store_rolled_back,
            StateRestored: lambda recorded: self.violations.clear(),
        }

    def verdict(self, end: Micros) -> Verdict:
        return verdict_from_violations(self.name, self.violations)

    def _on_store_rolled_back(self, recorded: Recorded) -> None:
        self._rollback_index = recorded.event.index

    def _on_task_changed(self, recorded: Recorded) -> None:
        e: TaskChanged = recorded.event
        if e.index == self._rollback_index:  # accept the rolled-back state as it is
            self._tasks[e.task] = (e.now, e.desired)
            self._deleted.pop(e.task, None)
            if e.action == "REMOVE":
                del self._tasks[e.task]
            return
        if e.action == "UPDATE":
            problem = self._check_update(e)
            self._tasks[e.task] = (e.now, e.desired)
            if e.now < TaskState.ASSIGNED and e.desired > TaskState.RUNNING:
                self._queued_for_reaper[e.task] = None
        elif e.action == "CREATE":
            problem = self._check_create(e)
            self._tasks[e.task] = (e.now, e.desired)
        else:
            problem = self._check_remove(e)
            self._tasks.pop(e.task, None)
            self._queued_for_reaper.pop(e.task, None)
            self._deleted[e.task] = None
        if problem and len(self.violations) < MAX_VIOLATIONS:
            task = f"{e.name}#{e.generation}"
            rule, text = problem
            self.violations.append(event_violation(self.name, recorded.at, recorded.seq, text, rule, subject=task))

    def _check_create(self, e: TaskChanged) -> Breach | None:
        if e.task in self._tasks or e.task in self._deleted:
            return Breach("ids are unique", f"the id {e.task} is used a second time")
        if not e.service:
            return Breach("a task has a service", f"{_component_name(e)} created it without a service")
        if e.component not in CREATORS or e.now is not TaskState.NEW:
            return Breach("orchestrators create tasks in NEW", f"{_component_name(e)} created a task in {e.now.name}")
        return None

    def _check_update(self, e: TaskChanged) -> Breach | None:
        known = self._tasks.get(e.task)
        if known is None:
            return Breach(_STORED_TASK, f"{_component_name(e)} changed a task that is not in the store")
        was, desired = known
        if e.was is not was:
            claimed = e.was.name if e.was is not None else "nothing"
            return Breach(_STORED_TASK, f"it was {was.name}, and {_component_name(e)} changed it from {claimed}")
        if e.now is not was:
            allowed = (was, e.now) in TRANSITIONS[e.component]
            if e.now < was and not allowed:
                text = f"its state went back from {was.name} to {e.now.name} ({_component_name(e)})"
                return Breach("the state only moves forward", text)
            if e.now is TaskState.REMOVE:
                text = f"{_component_name(e)} set its state to REMOVE, which is valid only as a desired state"
                return Breach("REMOVE is only a desired state", text)
            if not allowed:
                move = f"moved it from {was.name} to {e.now.name}"
                text = f"{_component_name(e)} {move}, a transition that belongs to another component"
                return Breach("each transition has one owner", text)
            if e.component is Component.ENFORCER and desired >= TaskState.SHUTDOWN:
                text = f"{_component_name(e)} rejected it although its desired state was already {desired.name}"
                return Breach("a stopped task is not rejected", text)
            # A task can be shut down, rejected or orphaned before it has a node.
            if TaskState.ASSIGNED <= e.now < TaskState.REJECTED and not e.node and e.now is not TaskState.SHUTDOWN:
                return Breach("an assigned task has a node", f"it is {e.now.name} without a node")
        if e.desired < desired:
            text = f"its desired state went back from {desired.name} to {e.desired.name} ({_component_name(e)})"
            return Breach("the desired state only moves forward", text)
        return None

    def _check_remove(self, e: TaskChanged) -> Breach | None:
        if e.task not in self._tasks:
            return Breach(_STORED_TASK, f"{_component_name(e)} removed a task that is not in the store")
        if e.component is Component.REAPER and e.task in self._queued_for_reaper:
            return None
        if e.component not in DELETERS or e.now not in DELETERS[e.component]:
            return Breach("each deletion has an owner", f"{_component_name(e)} removed it in {e.now.name}")
        return None


def _component_name(e: TaskChanged) -> str:
    return f"the {e.component.name.lower().replace('_', ' ')}"
