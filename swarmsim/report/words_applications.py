"""Timeline lines about what goes on inside containers: missing dependencies, hangs, memory, denied pulls, proxies."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from ..api.values import format_size
from ..history import History
from ..trace.events import (
    ConnectionsIdle,
    ContainerFailing,
    ContainerHealthChanged,
    ContainerRecovered,
    OutOfMemory,
    ProxyListsTasks,
    PullDenied,
)
from ..trace.recorder import Recorded
from .lines import Group
from .phrases import both, exact, names_of, spread


def momentary(history: History) -> set[int]:
    """Failures that end in the microsecond in which they begin, as when services start together: their events."""
    began: dict[str, Recorded] = {}
    found: set[int] = set()
    for recorded in history.trace.of(ContainerFailing, ContainerRecovered):
        if type(recorded.event) is ContainerFailing:
            began.setdefault(recorded.event.task, recorded)
        elif (first := began.pop(recorded.event.task)).at == recorded.at:
            found |= {first.seq, recorded.seq}
    return found


def line_key(event: Any) -> str | None:
    """Events of one class share a line if their keys are equal. None: the event is not worth a line."""
    match event:
        case ContainerFailing():
            return f"{event.service} {event.needs} {event.reaction}"
        case ContainerRecovered():
            return f"{event.service} {event.needs}"
        case ContainerHealthChanged():
            return event.service if event.health == "unhealthy" else None
        case OutOfMemory():
            return f"{event.service} {event.scope} {event.size}"
        case PullDenied():
            return f"{event.image} {event.why}"
    return str(event.entry)


def _subject(group: Group[Any], one: str, several: str) -> str:
    """`api.1 fails`, `api.1 and api.2 fail`."""
    return f"{names_of(group)} {several if len({note.what.name for note in group.notes}) > 1 else one}"


def _repeated(group: Group[Any]) -> str:
    often = len(group.notes) > len({note.what.name for note in group.notes})
    return (f", {len(group.notes)} times" if often else "") + spread(group)


def failing(group: Group[ContainerFailing], history: History) -> list[str]:
    e = group.first
    if e.needs:
        what = "requests and health probes" if e.reaction == "unhealthy" else "requests"
        return [f"{_subject(group, 'fails', 'fail')} {what}: {e.needs} is not serving{_repeated(group)}"]
    noticed = "no health check will notice" if e.reaction == "fail" else "requests and health probes fail"
    return [f"{_subject(group, 'hangs', 'hang')}: {noticed}{_repeated(group)}"]


def recovered(group: Group[ContainerRecovered], history: History) -> list[str]:
    why = f": {group.first.needs} is serving" if group.first.needs else ""
    return [f"{_subject(group, 'recovers', 'recover')}{why}{_repeated(group)}"]


def unhealthy(group: Group[ContainerHealthChanged], history: History) -> list[str]:
    return [f"{_subject(group, 'is', 'are')} declared unhealthy{_repeated(group)}"]


def out_of_memory(group: Group[OutOfMemory], history: History) -> list[str]:
    e = group.first
    why = f"over the memory limit of {format_size(e.size)}"
    if e.scope == "node":
        why = f"out of memory on {both([note.what.node for note in group.notes])}"
    return [f"the kernel kills {names_of(group)}: {why}{_repeated(group)}"]


def pull_denied(group: Group[PullDenied], history: History) -> list[str]:
    e = group.first
    nodes = both([note.what.node for note in group.notes])
    line = f"the registry denies {nodes} the image {e.image.partition('@')[0]}: {e.why}{spread(group)}"
    return [line] if group.again else [line, "nodes get credentials only from a command with --with-registry-auth"]


def proxy(group: Group[ProxyListsTasks], history: History) -> list[str]:
    e = group.first
    return [
        f"{e.proxy} bypasses the virtual IP: it lists the tasks of {e.service} every {exact(e.refresh)}",
        "with Traefik, the label traefik.swarm.lbswarm=true avoids that",
    ]


def idle(group: Group[ConnectionsIdle], history: History) -> list[str]:
    return [f"the load balancer silently drops connections that are idle for {exact(group.first.limit)}"]


WORDS: dict[type, Callable[[Group[Any], History], list[str]]] = {
    ContainerFailing: failing,
    ContainerRecovered: recovered,
    ContainerHealthChanged: unhealthy,
    OutOfMemory: out_of_memory,
    PullDenied: pull_denied,
    ProxyListsTasks: proxy,
    ConnectionsIdle: idle,
}
