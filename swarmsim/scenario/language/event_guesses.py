"""Finds the event and the fields that a guessed name such as `TaskCreated` stands for."""

from collections.abc import Mapping
from typing import Any

from swarmsim.api.states import TaskState
from .event_fields import KINDS

_OF_VERB: dict[str, dict[str, str]] = {
    "created": {"event": "TaskChanged", "action": "CREATE"},
    "removed": {"event": "TaskChanged", "action": "REMOVE"},
    "restarted": {"event": "RestartScheduled"},
    "stopped": {"event": "ContainerExited"},
    "killed": {"event": "ContainerExited", "why": "killed"},
}
_SYNONYMS = {
    "new": "created",
    "deleted": "removed",
    "replaced": "restarted",
    "rescheduled": "restarted",
    "allocated": "pending",
    "scheduled": "assigned",
    "completed": "complete",
}


def corrected(data: Mapping[Any, Any]) -> dict[Any, Any] | None:
    """Return an expectation or a condition on an unknown event of a task, rewritten for the event that exists."""
    name = str(data["event"])
    if not name.startswith("Task") or not (meant := _meaning(name.removeprefix("Task"))):
        return None
    return meant | {"name" if key == "task" else key: value for key, value in data.items() if key != "event"}


def _meaning(word: str) -> dict[str, Any]:
    if f"Container{word}" in KINDS:
        return {"event": f"Container{word}"}
    verb = _SYNONYMS.get(word.lower(), word.lower())
    if verb in _OF_VERB or verb.upper() not in TaskState.__members__:
        return _OF_VERB.get(verb, {})
    # A task is written again while it stays in a state, so only `was` makes each one count once.
    earlier = [state.name for state in TaskState if state < TaskState[verb.upper()]]
    return {"event": "TaskChanged", "was": earlier, "now": verb.upper()}
