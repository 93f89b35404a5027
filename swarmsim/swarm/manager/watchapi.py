"""The watch API, which streams the changes to this manager's store, starting now or at an earlier version.

Follows SwarmKit's manager/watchapi. Every manager serves it locally, whether or not it is the leader. A stream starts
with an empty message, followed by one message for each commit with matching changes. A client can resume from the last
version that it received. A message has a version only if it comes from a single transaction on the leader
(`store.watch`), or was read from the log.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from swarmsim.api.messages import WatchedStoreChanged, WatchEntry, WatchEvent, WatchMessage, WatchRequest
from swarmsim.api.records import dataclass
from swarmsim.errors import ApiError
from swarmsim.machine import REPLY, Address, Call, Handler, Machine, Outbox
from ..store.actions import ActionKind, Change
from ..store.memory_store import MemoryStore
from ..store.watch import ChangesBetween, CommitEvent, Specifier, StoreWatch
from .controlapi.lookup import KINDS


@dataclass(slots=True)
class WatchStream:
    client: Address
    watch: StoreWatch
    include_old: bool


class WatchApi(Machine):
    """The watch server. `version()` returns the committed Raft index, and `changes_between` reads the log."""

    def __init__(self, store: MemoryStore, version: Callable[[], int], changes_between: ChangesBetween) -> None:
        self.store = store
        self.version = version
        self.changes_between = changes_between
        self._streams: list[WatchStream] = []

    def on_call(self, call: Call, out: Outbox) -> Handler:
        request = call.request
        assert type(request) is WatchRequest, f"the watch API got {request!r}"
        try:
            watch = self._open(request)
        except ApiError as error:
            out.fail(call, error)
            return None
        stream = WatchStream(call.src, watch, request.include_old_object)
        self._streams.append(stream)
        out.reply(call, WatchMessage((), None))
        self._send(stream, out)
        return None

    def _open(self, request: WatchRequest) -> StoreWatch:
        specifiers = [_specifier(entry) for entry in request.entries]
        queue = self.store.watchers
        if request.resume_from is None:
            return queue.open(specifiers)
        return queue.open_from(request.resume_from, self.version(), self.changes_between, specifiers)

    def on_message(self, src: Address, message: Any, out: Outbox) -> Handler:
        assert type(message) is WatchedStoreChanged, f"the watch API got {message!r}"
        for stream in self._streams:
            self._send(stream, out)
        return None

    def on_lost(self, node: str, out: Outbox) -> Handler:
        for stream in [s for s in self._streams if s.client.node == node]:
            self._close(stream)
        return None

    def on_stop(self, out: Outbox) -> None:
        for stream in list(self._streams):
            self._close(stream)

    def _close(self, stream: WatchStream) -> None:
        self.store.watchers.close(stream.watch)
        self._streams.remove(stream)

    def _send(self, stream: WatchStream, out: Outbox) -> None:
        """Send one message for each commit that has matching changes."""
        events: list[WatchEvent] = []
        for event in stream.watch.take():
            if isinstance(event, Change):
                events.append(WatchEvent(event.kind.name, event.new, event.old if stream.include_old else None))
            elif events:
                assert isinstance(event, CommitEvent), f"a watch saw {event!r}"
                out.send(stream.client, WatchMessage(tuple(events), event.version), REPLY)
                events = []


def _specifier(entry: WatchEntry) -> Specifier:
    kind = KINDS.get(entry.kind)
    if kind is None:
        raise ApiError("InvalidArgument", f"unrecognized object kind {entry.kind}")
    actions = tuple(action for action in ActionKind if not entry.actions or action.name in entry.actions)
    if not entry.ids:
        return Specifier(kind, actions)
    return Specifier(kind, actions, lambda obj: obj.id in entry.ids)
