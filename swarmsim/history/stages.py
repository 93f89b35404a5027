"""Attributes each event to the stage that caused it: API, orchestrator, allocator, scheduler, dispatcher or agent.

The trace names the component that wrote a task. For services, nodes and other objects the writer is derived from the
fields that changed, because each field has one owner in SwarmKit. A write that changes no recorded field and has no
other evidence is credited to the store.
"""

from __future__ import annotations

from collections.abc import Iterable
from enum import IntEnum, StrEnum, auto
from typing import Any, NamedTuple

from ..api.states import Component, TaskState, UpdateState
from ..trace import events as ev
from ..trace.recorder import Recorded, Trace


class Stage(StrEnum):
    """The five stages and the agent, in order, and then the other components that write to the store."""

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


class Change(IntEnum):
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


class Action(NamedTuple):
    """The stage that caused an event, and its change. `change` is None if the event is not a write to the store."""

    stage: Stage
    change: Change | None = None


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
_FIXED: dict[type, Action] = {
    ev.RequestRefused: Action(Stage.API),
    ev.RestartScheduled: Action(Stage.ORCHESTRATOR),
    ev.RestartRefused: Action(Stage.ORCHESTRATOR),
    ev.NodeNotAllocated: Action(Stage.ALLOCATOR),
    ev.TaskNotAllocated: Action(Stage.ALLOCATOR),
    ev.TaskPlaced: Action(Stage.SCHEDULER),
    ev.TaskNotPlaced: Action(Stage.SCHEDULER),
    ev.NodeRegistered: Action(Stage.DISPATCHER),
    ev.HeartbeatExpired: Action(Stage.DISPATCHER),
    ev.AssignmentsSent: Action(Stage.DISPATCHER),
    ev.SessionFailed: Action(Stage.AGENT),
    ev.TaskAccepted: Action(Stage.AGENT),
    ev.ImagePulled: Action(Stage.AGENT),
    ev.ContainerStarted: Action(Stage.AGENT),
}
_OBJECTS = (ev.ServiceChanged, ev.NodeChanged, ev.ObjectChanged, ev.ClusterChanged)
_LIFE = {"CREATE": Change.CREATED, "REMOVE": Change.DELETED}
#: SwarmKit's status message for `docker service rollback` (controlapi/service.go).
_MANUAL_ROLLBACK = "manually requested rollback"


def read_actions(trace: Trace) -> dict[int, Action]:
    """Return the action behind each event that a stage caused, by seq."""
    reader = ActionReader(trace)
    reader.read(trace)
    return reader.found


class ActionReader:
    """An incremental version of `read_actions`, for a trace that is still growing."""

    def __init__(self, trace: Trace) -> None:
        self.found: dict[int, Action] = {}
        self._trace = trace
        self._desired: dict[str, TaskState] = {}
        self._latest: dict[str, Any] = {}

    def read(self, events: Iterable[Recorded]) -> None:
        """Add the actions of the trace's next events to `actions`."""
        actions, desired, latest = self.found, self._desired, self._latest
        for recorded in events:
            e = recorded.event
            if type(e) is ev.TaskChanged:
                actions[recorded.seq] = Action(_WRITERS[e.component], _task_change(e, desired.get(e.task)))
                desired[e.task] = e.desired
            elif type(e) in _FIXED:
                actions[recorded.seq] = _FIXED[type(e)]
            elif type(e) in _OBJECTS:
                actions[recorded.seq] = _object_action(self._trace, recorded, latest.get(e.id))
                latest[e.id] = e


def _task_change(e: ev.TaskChanged, desired_before: TaskState | None) -> Change:
    if e.action in _LIFE:
        return _LIFE[e.action]
    if e.was is e.now:
        return Change.OTHER if e.desired is desired_before else Change.DESIRED_STATE
    if e.now is TaskState.ASSIGNED:
        return Change.ASSIGNED
    reported = e.component is Component.DISPATCHER and e.now is not TaskState.ORPHANED
    return Change.REPORTED if reported else Change.STATE


def _object_action(trace: Trace, recorded: Recorded, before: Any) -> Action:
    e = recorded.event
    if not recorded.at and not recorded.cause:  # the cluster starts with this object
        return Action(Stage.STORE, Change.OTHER)
    if type(e) is ev.ServiceChanged:
        return _service_action(e, before)
    if type(e) is ev.NodeChanged:
        return _node_action(e, before)
    cause = trace[recorded.cause].event if recorded.cause else None
    if type(cause) in (ev.StepSent, ev.ClientSaid):
        return Action(Stage.API, _LIFE.get(e.action, Change.SPEC))
    if type(e) is ev.ObjectChanged and e.kind == "network" and e.action == "UPDATE":
        return Action(Stage.ALLOCATOR, Change.ALLOCATED)
    return Action(Stage.STORE, _LIFE.get(e.action, Change.OTHER))


def _service_action(e: ev.ServiceChanged, before: ev.ServiceChanged | None) -> Action:
    if before is None or e.action in _LIFE:
        return Action(Stage.API, _LIFE.get(e.action, Change.SPEC))
    if e.spec_version != before.spec_version:
        if e.update is UpdateState.ROLLBACK_STARTED and e.message != _MANUAL_ROLLBACK:
            return Action(Stage.ORCHESTRATOR, Change.ROLLED_BACK)
        return Action(Stage.API, Change.SPEC)
    if (e.update, e.message) != (before.update, before.message):
        return Action(Stage.ORCHESTRATOR, Change.STATE) if e.update is not None else Action(Stage.API, Change.SPEC)
    if e.ports != before.ports or e.update is None:
        return Action(Stage.ALLOCATOR, Change.ALLOCATED)
    return Action(Stage.STORE, Change.OTHER)


def _node_action(e: ev.NodeChanged, before: ev.NodeChanged | None) -> Action:
    if e.action == "REMOVE":
        return Action(Stage.API, Change.DELETED)
    if before is None or e.action == "CREATE":
        return Action(Stage.CA, Change.CREATED)
    if (e.availability, e.desired_role, e.labels) != (before.availability, before.desired_role, before.labels):
        return Action(Stage.API, Change.SPEC)
    if (e.state, e.message, e.addr) != (before.state, before.message, before.addr):
        return Action(Stage.DISPATCHER, Change.STATE)
    if e.role is not before.role:
        return Action(Stage.ROLE_MANAGER, Change.ROLE)
    if e.certificate is not before.certificate:
        return Action(Stage.CA, Change.CERTIFICATE)
    return Action(Stage.STORE, Change.OTHER)
