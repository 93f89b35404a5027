"""Decides which services wait for a `create` entry, and rejects the entries that could never create theirs."""

from collections.abc import Container

from ..language.problems import ProblemCollector
from ..language.resolved import TimelineEntry
from ..language.time_refs import Anchorable, AnchorResolver


def deferred_services(timeline: list[TimelineEntry], anchors: AnchorResolver) -> list[str]:
    """Return the services that do not exist at 0s. One that is removed before all its `create` entries does exist."""
    deferred = []
    for entry in timeline:
        if entry.verb == "create" and not entry.live:
            service = entry.targets["create"]
            if not any(_removes(other, service) and _precedes(other, entry, anchors) for other in timeline):
                deferred.append(service)
    return deferred


def check_creations(
    timeline: list[TimelineEntry], defined: Container[str], has_own_logic: bool, problems: ProblemCollector
) -> None:
    """Check the `create` entries. With `has_own_logic`, a user's orchestrator or command may remove any service."""
    seen: dict[str, TimelineEntry] = {}
    for entry in timeline:
        service = entry.targets.get("create")
        if service is None:
            continue
        path = (*entry.path, "create")
        if service not in defined:
            hint = "define it under services:, or remove this entry"
            problems.add(path, f"`create`: {service} is already created by a `deploy`; {hint}")
        elif service in seen and not has_own_logic:
            if not any(_removes(other, service) or getattr(other.action, "prune", False) for other in timeline):
                hint = "to create it again, `remove` it first"
                problems.add(path, f"`create`: {service} is already created by `{seen[service].label}`; {hint}")
        seen[service] = entry


def _removes(entry: TimelineEntry, service: str) -> bool:
    if entry.live or getattr(entry.action, "refused", None):
        return False
    if entry.verb == "remove_stack":
        return service.startswith(f"{entry.targets['remove_stack']}_")
    return entry.targets.get("remove") == service


def _precedes(a: TimelineEntry, b: TimelineEntry, anchors: AnchorResolver) -> bool:
    """Return whether `a` starts before `b`. If only the run can show that, go by the order in the file."""
    if _waits_for(a, b, anchors):
        return False
    if _waits_for(b, a, anchors):
        return True
    if a.when is None and b.when is None and a.at.anchor == b.at.anchor and a.at.low != b.at.low:
        return a.at.low < b.at.low
    return a.path < b.path


def _waits_for(entry: Anchorable, other: Anchorable, anchors: AnchorResolver) -> bool:
    while entry.label != other.label and entry.at.entry is not None:
        entry = anchors.find(str(entry.at.anchor))
    return entry.label == other.label
