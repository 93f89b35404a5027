"""Describes a decision of a user's component. A write is described by what it changed."""

from typing import Any

from swarmsim.api.states import TaskState
from swarmsim.api.values import format_duration
from swarmsim.swarm.manager.orchestrator.custom import Orchestrator
from swarmsim.trace import events
from swarmsim.trace.recorder import Recorded, Trace

#: The past tense of each verb of `ComponentCommand`.
_PAST_TENSE = {
    "scale": "scaled",
    "update": "updated",
    "rollback": "rolled back",
    "create": "created",
    "remove": "removed",
    "drain": "drained",
    "pause": "paused",
    "activate": "activated",
    "label": "changed the labels of",
    "promote": "promoted",
    "demote": "demoted",
}


def describe_decision(recorded: Recorded, kind: type, trace: Trace) -> str:
    """Return a phrase that completes "it ...", or "" if the event is not a decision."""
    match event := recorded.event:
        case events.ComponentCommand():
            return _command(event)
        case events.TaskChanged():
            return _task_change(event, _previous_write(recorded, "task", trace))
        case events.NodeChanged():
            return _node_change(event, _previous_write(recorded, "id", trace))
    return _manager_decision(event, kind) or _raft_decision(event)


def _command(event: events.ComponentCommand) -> str:
    phrase = f"{_PAST_TENSE[event.verb]} {event.target}"
    if event.verb == "scale":
        return f"{phrase} {event.detail}"
    return f"{phrase} ({event.detail})" if event.detail else phrase


def _manager_decision(event: object, kind: type) -> str:
    """Describe a decision about a placement, a restart or a node's session, or return ""."""
    match event:
        case events.TaskPlaced():
            return f"placed {event.name} on {event.node}"
        case events.TaskNotPlaced():
            return f"chose no node for {event.name}"
        case events.RestartScheduled() if issubclass(kind, Orchestrator):
            return f"moved {event.name}"
        case events.RestartScheduled():
            return f"delayed the restart of {event.name} by {format_duration(event.delay)}"
        case events.RestartRefused():
            return f"refused to restart {event.name}: {event.reason}"
        case events.HeartbeatExpired():
            return f"marked {event.node} DOWN after {event.silent / 1e6:.1f} s without a heartbeat"
        case events.NodeRegistered():
            return f"accepted a session of {event.node}"
    return ""


def _raft_decision(event: object) -> str:
    match event:
        case events.VoteGranted():
            return f"let {event.node} vote for {event.candidate} in term {event.term}"
        case events.BecameCandidate():
            return f"let {event.node} start an election in term {event.term}"
        case events.BecameLeader():
            return f"made {event.node} the leader of term {event.term}"
        case events.EntriesApplied():
            return f"let {event.node} apply the entries up to {event.first + len(event.terms) - 1}"
    return ""


def _previous_write(write: Recorded, id_field: str, trace: Trace) -> Any:
    """Return the event of the previous write to the same object, or None."""
    id = getattr(write.event, id_field)
    earlier = [r.event for r in trace.of(type(write.event)) if r.seq < write.seq and getattr(r.event, id_field) == id]
    return earlier[-1] if earlier else None


def _task_change(new: events.TaskChanged, old: events.TaskChanged | None) -> str:
    task = f"a task of {new.name}"
    if new.action == "REMOVE":
        return f"deleted {task}"
    if new.action == "CREATE" or old is None:
        return f"created {task}"
    changes = []
    if new.now is not old.now:
        changes.append(f"set the state of {task} to {new.now.name}")
    if new.desired is not old.desired:
        if old.desired <= TaskState.COMPLETE < new.desired:
            changes.append(f"stopped {task} (desired state {new.desired.name})")
        else:
            changes.append(f"set the desired state of {task} to {new.desired.name}")
    if new.node != old.node:
        changes.append(f"assigned {task} to {new.node or 'no node'}")
    if new.template != old.template:
        changes.append(f"changed the spec of {task}")
    return " and ".join(changes) or f"wrote {task} without changing its state"


def _node_change(new: events.NodeChanged, old: events.NodeChanged | None) -> str:
    """Describe what no `ComponentCommand` covers: a change outside the node's spec."""
    if new.action == "REMOVE":
        return f"deleted the node {new.node}"
    if old is None:
        return f"created the node {new.node}"
    if new.state is not old.state:
        return f"set the state of {new.node} to {new.state.name}"
    if new.role is not old.role:
        return f"set the role of {new.node} to {new.role.name.lower()}"
    return ""
