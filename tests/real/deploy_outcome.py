"""Decides from two inspections of a swarm what a deploy did to each service. It performs no I/O."""

from collections.abc import Collection
from typing import Any

#: The output of `docker inspect`, by the kind of object: `node`, `service`, `task` and so on.
Inspection = dict[str, list[Any]]

STACK = "lab"
_ENDED = ("complete", "failed", "rejected", "shutdown", "orphaned")
_UPDATING = ("updating", "rollback_started")


def _tasks(swarm: Inspection, service: Any) -> list[Any]:
    return [task for task in swarm["task"] if task["ServiceID"] == service["ID"]]


def _update_state(service: Any) -> str | None:
    state: str | None = service.get("UpdateStatus", {}).get("State")
    return state


def _is_unplaceable(task: Any) -> bool:
    return task["Status"]["State"] == "pending" and "Err" in task["Status"] and task["DesiredState"] != "shutdown"


def _is_at_rest(task: Any) -> bool:
    state = task["Status"]["State"]
    is_running = state == "running" and task["DesiredState"] in ("running", "complete")
    return (
        is_running
        or state in _ENDED
        or _is_unplaceable(task)
        or (state, task["DesiredState"]) == ("pending", "shutdown")
    )


def is_settled(swarm: Inspection) -> bool:
    """Return True if no task is starting or stopping, and each update has ended or waits for a task without a node."""
    updating = [service for service in swarm["service"] if _update_state(service) in _UPDATING]
    return all(map(_is_at_rest, swarm["task"])) and all(any(map(_is_unplaceable, _tasks(swarm, s))) for s in updating)


def outcomes(before: Inspection, after: Inspection, in_file: Collection[str]) -> dict[str, dict[str, Any]]:
    """Return the outcome for each service of the stack, by its name in the file.

    `errors` has the scheduler's reasons for tasks without a node. On a settled swarm, such a service hangs.
    """
    old, new = _stack_services(before), _stack_services(after)
    result = {}
    for name in sorted(old | new):
        tasks = _tasks(after, new[name]) if name in new else []
        if name not in old:
            action = "created"
        elif name not in new:
            action = "removed"
        elif name not in in_file:
            action = "orphaned"
        elif _has_successor(_tasks(before, old[name]), tasks):
            action = "replaced"
        else:
            action = "unchanged" if old[name]["Spec"] == new[name]["Spec"] else "updated"
        result[name] = {
            "action": action,
            "running": sum(task["Status"]["State"] == "running" for task in tasks),
            "update": _update_state(new.get(name, {})),
            "errors": sorted({task["Status"]["Err"] for task in tasks if _is_unplaceable(task)}),
        }
    return result


def _stack_services(swarm: Inspection) -> dict[str, Any]:
    return {
        service["Spec"]["Name"].removeprefix(f"{STACK}_"): service
        for service in swarm["service"]
        if service["Spec"]["Labels"].get("com.docker.stack.namespace") == STACK
    }


def _has_successor(old_tasks: list[Any], tasks: list[Any]) -> bool:
    """Return True if a new task took the slot of an old one. The slot of a global task is its node."""
    slots = {task["ID"]: task.get("Slot") or task.get("NodeID") for task in (*old_tasks, *tasks)}
    old_ids = {task["ID"] for task in old_tasks}
    return not {slots[id] for id in old_ids}.isdisjoint(slot for id, slot in slots.items() if id not in old_ids)
