"""Derives the fields that traces of 0.4.0 and earlier lack from the texts that those releases wrote.

The reader adds them, so that no check or report has to read a text. Do not update these texts when a message changes.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from .events import CLIENT_ACTIONS, ClientSaid, ManagerStopped, StepSent


def _variant(e: StepSent) -> str:
    if e.verb == "create" and e.detail in ("network", "secret", "config"):
        return e.detail
    if e.verb == "label" and e.detail.startswith("without "):
        return "remove"
    if e.verb in ("leave", "update", "init_swarm") and e.detail in ("force", "force new cluster"):
        return "force"
    return ""


def _replicas(e: StepSent) -> int | None:
    count = e.detail.removeprefix("to ")
    return int(count) if e.verb == "scale" and count.isdecimal() else None


def _action(e: ClientSaid) -> str:
    return next((action for action, verb in CLIENT_ACTIONS.items() if e.kind and e.text.startswith(f"{verb} ")), "")


def _disk_problem(e: ManagerStopped) -> str:
    if e.why.endswith("no space left on device"):
        return "full"
    return "corrupt" if e.why.endswith("walpb: crc mismatch") else ""


#: For each event, the functions that compute a missing field from the other fields.
EARLIER_FIELDS: dict[type, dict[str, Callable[[Any], Any]]] = {
    StepSent: {"variant": _variant, "replicas": _replicas},
    ClientSaid: {"action": _action},
    ManagerStopped: {"disk_problem": _disk_problem},
}
