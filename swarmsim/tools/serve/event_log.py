"""Records a daemon's events for `docker events`: changes that its manager commits, and activity on its host.

Follows daemon/events.go in moby.
"""

import asyncio
from collections import deque
from itertools import takewhile
from typing import Any

from swarmsim.api import docker_json as dj
from swarmsim.api.docker_json.formats import omit_empty
from swarmsim.api.objects import Config, Network, Node, Secret, Service
from swarmsim.api.specs import Replicated
from swarmsim.api.values import Micros
from swarmsim.swarm.store.actions import Change
from swarmsim.world.node import SwarmNode
from .pacer import Pacer

DaemonEvent = dict[str, Any]
Subscriber = asyncio.Queue[DaemonEvent]

#: The number of past events that a daemon keeps.
MAX_PAST_EVENTS = 256
OBJECT_TYPES = {Node: "node", Service: "service", Network: "network", Secret: "secret", Config: "config"}


class EventLog:
    """The recent events of one daemon, and their subscribers."""

    def __init__(self, node: SwarmNode, pacer: Pacer) -> None:
        self.node = node
        self.pacer = pacer
        self.past: deque[DaemonEvent] = deque(maxlen=MAX_PAST_EVENTS)
        self.subscribers: list[Subscriber] = []
        self.published_count = 0  # includes the empty events of `end_streams`, which also wake a client
        self.stats_candidates: list[Subscriber] = []  # subscribers with the same filter as `docker stats`
        self.stats_subscriber: Subscriber | None = None  # the latest candidate confirmed as `docker stats`
        node.manager.on_commit = self._on_commit
        if node.store is not None:
            node.store.observer = self._on_commit

    def now(self) -> int:
        return self.pacer.timestamp(self.pacer.simulation.now)

    def _is_replaying(self) -> bool:
        """Return whether a starting manager is applying what its own disk has as committed, which causes no events.

        The changes that it missed while it was down come from the leader, and do cause events. A new manager is silent
        until it has caught up with its own joining.
        """
        raft = self.node.raft
        assert raft is not None, "a store changed without a Raft member"
        recovered = raft.storage.recovered
        if recovered.is_empty:
            return not (self.node.registered and raft.is_member)
        snapshot_index = recovered.snapshot.index if recovered.snapshot else 0
        return raft.store.index <= max(recovered.hard_state.commit_index, snapshot_index)

    def _on_commit(self, changes: list[Change]) -> None:
        if self._is_replaying():
            return
        for change in changes:
            new, kind = change.new, OBJECT_TYPES.get(type(change.new))
            if kind is None:
                continue
            if kind == "node":
                hostname = new.description.hostname if new.description else ""
                id, name = dj.docker_id(new.id), dj.node_spec_to_json(new.spec).get("Name") or hostname
            else:
                id, name = new.id, new.name
            attributes = {"name": name}
            if change.kind.name == "UPDATE" and change.old is not None:
                before, after = _reported_fields(change.old), _reported_fields(new)
                for key, value in after.items():
                    if value and value != before[key]:
                        attributes |= omit_empty(**{f"{key}.old": before[key], f"{key}.new": value})
            # The leader set these times, perhaps long ago. Only a removal has the local time (`eventTimestamp`).
            at = {"CREATE": new.created_at, "UPDATE": new.updated_at}.get(change.kind.name, self.pacer.simulation.now)
            # A paused clock gives a write the simulated time at which the pause began. Take the next microsecond, or
            # the event would be older on the wall clock than its request, and `since` would miss it.
            if self.pacer.epoch is None and at < self.pacer.simulation.now:
                at += 1
            self.publish(kind, change.kind.name.lower(), id, attributes, at)

    def past_since(self, since: int) -> list[DaemonEvent]:
        """Return the past events that follow the last one from before the timestamp `since`.

        A swarm event that arrived late therefore hides the newer events before it (events.go `loadBufferedEvents`).
        """
        newest_first = list(takewhile(lambda event: event["timeNano"] >= since, reversed(self.past)))
        return newest_first[::-1]

    def end_streams(self) -> None:
        """End all streams without an error, after the events that they still have to send."""
        while self.subscribers:
            queue = self.subscribers.pop()
            self.published_count += 1
            if not queue.full():
                queue.put_nowait({})

    def end_stats_stream(self) -> None:
        """End the event stream of `docker stats`. An empty event wakes up its handler."""
        queue = self.stats_subscriber
        if queue is not None and queue in self.subscribers and not queue.full():
            self.subscribers.remove(queue)
            queue.put_nowait({})

    def publish(self, kind: str, action: str, id: str, attributes: dict[str, str], at: Micros | None = None) -> None:
        """Publish a local event that happens now, or a swarm event that happened at the time `at`."""
        scope, timestamp = ("local", self.now()) if at is None else ("swarm", self.pacer.timestamp(at))
        actor = {"ID": id, "Attributes": dict(sorted(attributes.items()))}
        event: DaemonEvent = {"Type": kind, "Action": action, "Actor": actor, "scope": scope}
        event |= {"time": timestamp // 10**9, "timeNano": timestamp}
        if kind in ("container", "image"):  # legacy fields from API 1.21
            event |= omit_empty(status=action, id=id, **{"from": attributes.get("image")})
        self.past.append(event)
        self.published_count += 1
        for queue in list(self.subscribers):
            # Drop a client that has fallen too far behind.
            if queue.full():
                self.subscribers.remove(queue)
            else:
                queue.put_nowait(event)


def _reported_fields(obj: Any) -> dict[str, str]:
    """Return the fields whose old and new values appear in an update event."""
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
