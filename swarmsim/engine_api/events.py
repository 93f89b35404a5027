"""`docker events`: what each manager commits to its store (moby daemon/events.go). Containers have no events."""

from __future__ import annotations

import asyncio
from collections import deque
from collections.abc import AsyncGenerator, Callable
from contextlib import suppress
from typing import Any

from ..api import docker_json as dj
from ..api.docker_json.formats import given
from ..api.objects import Config, Network, Node, Secret, Service
from ..api.specs import Replicated
from ..node import SwarmNode
from ..store.actions import Change
from ..workload.api_filters import Filters, invalid
from .containers import no_statistics
from .protocol import Call, Routes, Stream, encode, unix_time

Event = dict[str, Any]

#: The daemon remembers this many events.
HISTORY = 256
#: A client that has not read this many events is disconnected.
MAX_BACKLOG = 10_000
_TYPES = {Node: "node", Service: "service", Network: "network", Secret: "secret", Config: "config"}
_ACTOR_FILTERS = (*_TYPES.values(), "daemon", "container", "volume", "plugin", "image")


class EventLog:
    """The events of one daemon. `now` returns the timestamp of the simulation's present."""

    def __init__(self, node: SwarmNode, now: Callable[[], int]) -> None:
        self.node = node
        self.now = now
        self.past: deque[Event] = deque(maxlen=HISTORY)
        self.followers: list[asyncio.Queue[Event]] = []
        node.on_commit = self._committed
        if node.store is not None:
            node.store.observer = self._committed

    def _committed(self, changes: list[Change]) -> None:
        for change in changes:
            new, kind = change.new, _TYPES.get(type(change.new))
            if kind is None or not self.node.registered:  # a manager that starts only reads its log again
                continue
            name = (new.description.hostname if new.description else "") if kind == "node" else new.name
            attributes = {"name": name}
            if change.kind.name == "UPDATE" and change.old is not None:
                before, after = _watched(change.old), _watched(new)
                for key, value in after.items():
                    if value and value != before[key]:
                        attributes |= given(**{f"{key}.old": before[key], f"{key}.new": value})
            id = dj.docker_id(new.id) if kind == "node" else new.id
            self.publish(kind, change.kind.name.lower(), id, attributes, "swarm")

    def publish(self, kind: str, action: str, id: str, attributes: dict[str, str], scope: str) -> None:
        at, actor = self.now(), {"ID": id, "Attributes": dict(sorted(attributes.items()))}
        event = {"Type": kind, "Action": action, "Actor": actor, "scope": scope, "time": at // 10**9, "timeNano": at}
        self.past.append(event)
        for queue in list(self.followers):
            if queue.full():
                self.followers.remove(queue)
            else:
                queue.put_nowait(event)


def _watched(obj: Any) -> dict[str, str]:
    """The values whose changes an event reports."""
    if isinstance(obj, Node):
        values = {"availability": obj.spec.availability, "desiredrole": obj.spec.desired_role, "role": obj.role}
        return {key: value.name.lower() for key, value in {**values, "state": obj.status.state}.items()}
    if isinstance(obj, Service):
        return {
            "image": obj.spec.task.container.image,
            "replicas": str(obj.spec.mode.replicas) if isinstance(obj.spec.mode, Replicated) else "",
            "updatestate": obj.update_status.state.name.lower() if obj.update_status else "",
        }
    return {}


def _matches(filters: Filters, event: Event) -> bool:
    actor = event["Actor"]
    return (
        filters.exact("type", event["Type"])
        and filters.exact("event", event["Action"])
        and filters.exact("scope", event["scope"])
        and filters.has_labels(actor["Attributes"])
        and all(filters.prefix(key, actor["ID"], actor["Attributes"]["name"]) for key in _ACTOR_FILTERS)
    )


async def events(call: Call) -> Stream:
    since, until, filters = unix_time(call.query, "since"), unix_time(call.query, "until"), Filters(call.query, None)
    if since is not None and until is not None and until < since:
        raise invalid(f"`since` time ({call.query['since']}) cannot be after `until` time ({call.query['until']})")
    if call.from_cli and call.query == {"filters": '{"type":{"container":true}}'}:
        call.connection.wants_statistics = True
        raise no_statistics()
    log = call.server.events[call.daemon.name]

    def wanted(event: Event) -> bool:
        in_time = (since is None or since <= event["timeNano"]) and (until is None or event["timeNano"] <= until)
        return in_time and _matches(filters, event)

    async def lines() -> AsyncGenerator[bytes, None]:
        queue: asyncio.Queue[Event] = asyncio.Queue(MAX_BACKLOG)
        past = [] if since is None and until is None else list(log.past)
        log.followers.append(queue)
        try:
            yield b""
            for event in filter(wanted, past):
                yield encode(event)
            with suppress(TimeoutError):
                while queue in log.followers or not queue.empty():
                    async with asyncio.timeout(None if until is None else (until - call.pacer.wall()) / 1e9):
                        event = await queue.get()
                    if wanted(event):
                        yield encode(event)
        finally:
            with suppress(ValueError):
                log.followers.remove(queue)

    return Stream(lines(), "application/json")


ROUTES: Routes = {"GET /events": events}
