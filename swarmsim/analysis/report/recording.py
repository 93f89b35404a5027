"""Exports a trace in the format of a recording of a real cluster, for `swarmsim run FILE --record OUT.jsonl`.

A recording contains the changes on the store's watch stream, and marks for faults and steps. An object gets a line
whenever one of the exported fields changes. `t` is the number of seconds since all nodes were ready.

A crash is the mark `stop-node`, and its end is `start-node`. The field `how` is `power`, `process`, or `graceful` for
an engine that shut down cleanly. A step is marked before it takes effect.
"""

import json
from collections.abc import Iterator
from typing import Any

from swarmsim.trace import events as ev
from swarmsim.trace.recorder import Recorded, Trace

_MARK_BY_VERB = {"activate": "active", "remove_node": "remove-node", "remove_stack": "remove-stack"}
_STOP_METHODS = {"engine": "process", "stopped": "graceful"}


def lines(trace: Trace, name: str) -> Iterator[str]:
    """Yield the lines of the recording, each a JSON object."""
    last_written: dict[tuple[str, str], dict[str, Any]] = {}
    # A task keeps the ID from its first line, because the name in the ID can change: a job's task in slot 0 gets its
    # node's name only later.
    first_ids: dict[tuple[str, str], str] = {}
    for recorded in trace:
        for fields in _to_records(recorded, name):
            identity = fields.pop("_ident", None)  # (kind, key) of the store's object; marks have none
            if identity is not None:
                if "id" in fields:
                    fields["id"] = first_ids.setdefault(identity, fields["id"])
                if recorded.at == 0 and identity[0] == "node":
                    continue  # a recording starts when all nodes are ready, so it has only later changes to nodes
                if _is_unchanged(last_written.get(identity), fields):
                    continue
                last_written[identity] = fields
            yield json.dumps({"t": round(recorded.at / 1e6, 6), **fields})


def _is_unchanged(before: dict[str, Any] | None, now: dict[str, Any]) -> bool:
    """Return whether a record adds nothing to the object's previous one.

    A change of the action from CREATE to UPDATE does not count, nor does a certificate that stops being PENDING.
    """
    if before is None or now["action"] == "REMOVE":
        return False
    ignored = {"action", "cert"} if before.get("cert") == "PENDING" else {"action"}
    return all(before.get(key) == now.get(key) for key in (before.keys() | now.keys()) - ignored)


def _to_records(recorded: Recorded, name: str) -> Iterator[dict[str, Any]]:
    event = recorded.event
    kind = type(event)
    if kind is ev.TaskChanged:
        yield _task_record(event)
    elif kind is ev.NodeChanged:
        yield _node_record(event)
    elif kind is ev.ServiceChanged:
        yield _service_record(event)
    elif kind is ev.StepSent:
        yield from _step_marks(event)
    elif kind is ev.FaultStarted and event.off:
        for node in event.nodes:
            yield {"ev": "mark", "what": "stop-node", "node": node, "how": _STOP_METHODS.get(event.off, event.off)}
    elif kind is ev.FaultEnded and event.off:
        for node in event.nodes:
            yield {"ev": "mark", "what": "start-node", "node": node}
    elif kind is ev.SwarmReady:
        sizes = {"managers": len(event.managers), "workers": len(event.workers)}
        yield {"ev": "start", "scenario": name, "leader": event.leader, **sizes}
    elif kind is ev.RunEnded:
        yield {"ev": "mark", "what": "end"}


def _task_record(event: ev.TaskChanged) -> dict[str, Any]:
    fields = {
        "_ident": ("task", event.task),
        "ev": "task",
        "id": f"{event.name}#{event.generation}",
        "svc": event.service,
        "slot": event.slot,
        "node": event.node,
        "state": event.now.name,
        "desired": event.desired.name,
        "action": event.action,
        "msg": event.message,
    }
    return {**fields, "err": event.error} if event.error else fields


def _node_record(event: ev.NodeChanged) -> dict[str, Any]:
    fields = {
        "_ident": ("node", event.id),
        "ev": "node",
        "node": event.node,
        "action": event.action,
        "state": event.state.name,
        "avail": event.availability.name,
        "role": event.role.name,
        "desired_role": event.desired_role.name,
        "cert": event.certificate.name,
    }
    return {**fields, "msg": event.message} if event.message else fields


def _service_record(event: ev.ServiceChanged) -> dict[str, Any]:
    fields = {
        "_ident": ("service", event.service),
        "ev": "service",
        "svc": event.service,
        "action": event.action,
        "replicas": event.replicas if event.mode == "replicated" else 0,
    }
    if event.update is not None:
        fields |= {"update": event.update.name, "msg": event.message}
    return fields


def _step_marks(event: ev.StepSent) -> Iterator[dict[str, Any]]:
    mark = _MARK_BY_VERB.get(event.verb, event.verb)
    if event.nodes:
        if event.verb == "label" and event.variant == "remove":
            mark = "unlabel"
        for node in event.nodes:
            yield {"ev": "mark", "what": mark, "node": node}
    elif event.verb == "create" and event.variant:
        return
    elif event.verb == "scale":
        yield {"ev": "mark", "what": mark, "svc": event.target, "replicas": event.replicas}
    elif event.verb in ("deploy", "remove_stack"):
        yield {"ev": "mark", "what": mark, "stack": event.target}
    elif event.verb.endswith(("_network", "_volume")):
        yield {"ev": "mark", "what": mark, event.verb.partition("_")[2]: event.target}
    else:
        rerun = event.verb == "update" and event.variant == "force"
        yield {"ev": "mark", "what": "rerun" if rerun else mark, "svc": event.target}
