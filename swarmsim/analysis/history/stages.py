"""Attributes each event to the stage that caused it: API, orchestrator, allocator, scheduler, dispatcher or agent.

The trace names the component that wrote a task. For services, nodes and other objects the writer is derived from the
fields that changed, because each field has one owner in SwarmKit. A write that changes no recorded field and has no
other evidence is credited to the store.
"""

from collections.abc import Iterable
from enum import IntEnum, StrEnum, auto
from typing import Any, NamedTuple

from swarmsim.api.states import Component, TaskState, UpdateState
from swarmsim.trace import events as ev
from swarmsim.trace.recorder import Recorded, Trace


class Stage(StrEnum):
    """The stages that a task passes through, from API to agent, and then the store's other writers."""

    API = "API"
    ORCHESTRATOR = "orchestrator"
    ALLOCATOR = "allocator"
    SCHEDULER = "scheduler"
    DISPATCHER = "dispatcher"
    AGENT = "agent"
    ENFORCER = "enforcer"
    REAPER = "task reaper"
    CA = "CA"
    ROLE_MANAGER = "role manager"
    STORE = "store"


class StoreChange(IntEnum):
    """The kind of change that a write to the store made."""

    CREATED = auto()
    DELETED = auto()
    SPEC = auto()
    STATE = auto()
    ASSIGNED = auto()  # a task got its node
    REPORTED = auto()  # a task's state, as its agent reported it
    DESIRED_STATE = auto()
    ALLOCATED = auto()
    ROLLED_BACK = auto()
    CERTIFICATE = auto()
    ROLE = auto()
    OTHER = auto()


class StageAction(NamedTuple):
    """The stage that caused an event, and its change. `change` is None if the event is not a write to the store."""

    stage: Stage
    change: StoreChange | None = None


_WRITERS = {
    Component.CONTROL_API: Stage.API,
    Component.ORCHESTRATOR: Stage.ORCHESTRATOR,
    Component.ALLOCATOR: Stage.ALLOCATOR,
    Component.SCHEDULER: Stage.SCHEDULER,
    Component.DISPATCHER: Stage.DISPATCHER,
    Component.ENFORCER: Stage.ENFORCER,
    Component.REAPER: Stage.REAPER,
}

#: Events that always come from the same stage.
_FIXED_ACTIONS: dict[type, StageAction] = {
    ev.RequestRefused: StageAction(Stage.API),
    ev.RestartScheduled: StageAction(Stage.ORCHESTRATOR),
    ev.RestartRefused: StageAction(Stage.ORCHESTRATOR),
    ev.RestartOverruled: StageAction(Stage.ORCHESTRATOR),
    ev.DelayChosen: StageAction(Stage.ORCHESTRATOR),
    ev.NodeNotAllocated: StageAction(Stage.ALLOCATOR),
    ev.TaskNotAllocated: StageAction(Stage.ALLOCATOR),
    ev.TaskPlaced: StageAction(Stage.SCHEDULER),
    ev.TaskNotPlaced: StageAction(Stage.SCHEDULER),
    ev.NodeRegistered: StageAction(Stage.DISPATCHER),
    ev.GraceChosen: StageAction(Stage.DISPATCHER),
    ev.HeartbeatExpired: StageAction(Stage.DISPATCHER),
    ev.AssignmentsSent: StageAction(Stage.DISPATCHER),
    ev.StatusOverwritten: StageAction(Stage.DISPATCHER),
    ev.SessionFailed: StageAction(Stage.AGENT),
    ev.TaskAccepted: StageAction(Stage.AGENT),
    ev.ImagePulled: StageAction(Stage.AGENT),
    ev.ContainerStarted: StageAction(Stage.AGENT),
}
_OBJECT_EVENTS = (ev.ServiceChanged, ev.NodeChanged, ev.ObjectChanged, ev.ClusterChanged)
_LIFECYCLE_CHANGES = {"CREATE": StoreChange.CREATED, "REMOVE": StoreChange.DELETED}
#: SwarmKit's status message for `docker service rollback` (controlapi/service.go).
_MANUAL_ROLLBACK = "manually requested rollback"


def read_actions(trace: Trace) -> dict[int, StageAction]:
    """Return the action behind each event that a stage caused, by seq."""
    reader = ActionReader(trace)
    reader.read(trace)
    return reader.actions


class ActionReader:
    """An incremental version of `read_actions`, for a trace that is still growing."""

    def __init__(self, trace: Trace) -> None:
        self.actions: dict[int, StageAction] = {}
        self._trace = trace
        self._desired: dict[str, TaskState] = {}
        self._latest: dict[str, Any] = {}

    def read(self, events: Iterable[Recorded]) -> None:
        """Add the actions of the trace's next events to `actions`."""
        actions, desired, latest = self.actions, self._desired, self._latest
        for recorded in events:
            e = recorded.event
            if type(e) is ev.TaskChanged:
                actions[recorded.seq] = StageAction(_WRITERS[e.component], _task_change(e, desired.get(e.task)))
                desired[e.task] = e.desired
            elif type(e) in _FIXED_ACTIONS:
                actions[recorded.seq] = _FIXED_ACTIONS[type(e)]
            elif type(e) in _OBJECT_EVENTS:
                actions[recorded.seq] = _object_action(self._trace, recorded, latest.get(e.id))
                latest[e.id] = e


def _task_change(e: ev.TaskChanged, desired_before: TaskState | None) -> StoreChange:
    if e.action in _LIFECYCLE_CHANGES:
        return _LIFECYCLE_CHANGES[e.action]
    if e.was is e.now:
        return StoreChange.OTHER if e.desired is desired_before else StoreChange.DESIRED_STATE
    if e.now is TaskState.ASSIGNED:
        return StoreChange.ASSIGNED
    reported = e.component is Component.DISPATCHER and e.now is not TaskState.ORPHANED
    return StoreChange.REPORTED if reported else StoreChange.STATE


def _object_action(trace: Trace, recorded: Recorded, before: Any) -> StageAction:
    e = recorded.event
    if not recorded.at and not recorded.cause:  # the cluster starts with this object
        return StageAction(Stage.STORE, StoreChange.OTHER)
    if type(e) is ev.ServiceChanged:
        return _service_action(e, before)
    if type(e) is ev.NodeChanged:
        return _node_action(e, before)
    cause = trace[recorded.cause].event if recorded.cause else None
    if type(cause) in (ev.StepSent, ev.ClientSaid):
        return StageAction(Stage.API, _LIFECYCLE_CHANGES.get(e.action, StoreChange.SPEC))
    if type(e) is ev.ObjectChanged and e.kind == "network" and e.action == "UPDATE":
        return StageAction(Stage.ALLOCATOR, StoreChange.ALLOCATED)
    return StageAction(Stage.STORE, _LIFECYCLE_CHANGES.get(e.action, StoreChange.OTHER))


def _service_action(e: ev.ServiceChanged, before: ev.ServiceChanged | None) -> StageAction:
    if before is None or e.action in _LIFECYCLE_CHANGES:
        return StageAction(Stage.API, _LIFECYCLE_CHANGES.get(e.action, StoreChange.SPEC))
    if e.spec_version != before.spec_version:
        if e.update is UpdateState.ROLLBACK_STARTED and e.message != _MANUAL_ROLLBACK:
            return StageAction(Stage.ORCHESTRATOR, StoreChange.ROLLED_BACK)
        return StageAction(Stage.API, StoreChange.SPEC)
    if (e.update, e.message) != (before.update, before.message):
        if e.update is None:  # only an API call clears the update's status
            return StageAction(Stage.API, StoreChange.SPEC)
        return StageAction(Stage.ORCHESTRATOR, StoreChange.STATE)
    if e.ports != before.ports or e.update is None:
        return StageAction(Stage.ALLOCATOR, StoreChange.ALLOCATED)
    return StageAction(Stage.STORE, StoreChange.OTHER)


def _node_action(e: ev.NodeChanged, before: ev.NodeChanged | None) -> StageAction:
    if e.action == "REMOVE":
        return StageAction(Stage.API, StoreChange.DELETED)
    if before is None or e.action == "CREATE":
        return StageAction(Stage.CA, StoreChange.CREATED)
    if (e.availability, e.desired_role, e.labels) != (before.availability, before.desired_role, before.labels):
        return StageAction(Stage.API, StoreChange.SPEC)
    if (e.state, e.message, e.addr) != (before.state, before.message, before.addr):
        return StageAction(Stage.DISPATCHER, StoreChange.STATE)
    if e.role is not before.role:
        return StageAction(Stage.ROLE_MANAGER, StoreChange.ROLE)
    if e.certificate is not before.certificate:
        return StageAction(Stage.CA, StoreChange.CERTIFICATE)
    return StageAction(Stage.STORE, StoreChange.OTHER)
