"""Lets clients watch the store for changes, starting now or at an earlier version.

Follows SwarmKit's `WatchFrom` in manager/state/store/memory.go, watch/queue and api/storeobject.go. For each commit, a
watch receives the changes that match one of its specifiers, and then a `CommitEvent` even if nothing matched. Past
changes come from the uncompacted part of the Raft log, which does not contain the objects' previous states.
Leader-only components do not use watches; they receive `Committed` messages (`manager.component`).
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterable, Sequence
from typing import Any, NamedTuple

from .actions import Action, ActionKind, Change


class CommitEvent(NamedTuple):
    """The end of a commit. `version` is None for a batch, a snapshot, or another manager's transaction."""

    version: int | None


class Specifier(NamedTuple):
    """A filter for changes to one kind of object, optionally with a predicate on the object."""

    kind: type
    actions: tuple[ActionKind, ...] = tuple(ActionKind)
    predicate: Callable[[Any], bool] | None = None

    def matches(self, change: Change) -> bool:
        if type(change.new) is not self.kind or change.kind not in self.actions:
            return False
        return self.predicate is None or self.predicate(change.new)


Event = Change | CommitEvent
#: Returns (index, actions) for each Raft entry whose index is in (first argument, second argument]. Raises `ApiError`.
ChangesBetween = Callable[[int, int], Sequence[tuple[int, Sequence[Action]]]]


class StoreWatch:
    """A queue of matching changes. As in SwarmKit, it grows without limit until the events are taken."""

    def __init__(self, specifiers: Iterable[Specifier]) -> None:
        self._specifiers = tuple(specifiers)
        self.events: deque[Event] = deque()

    def on_commit(self, changes: Iterable[Change], version: int | None) -> None:
        self.events += [c for c in changes if any(s.matches(c) for s in self._specifiers)]
        self.events.append(CommitEvent(version))

    def take(self) -> list[Event]:
        """Remove and return all queued events."""
        events = list(self.events)
        self.events.clear()
        return events


class WatchQueue:
    """The open watches of one store. The object is falsy if there are none."""

    def __init__(self) -> None:
        self._watches: dict[StoreWatch, None] = {}

    def __bool__(self) -> bool:
        return bool(self._watches)

    def open(self, specifiers: Iterable[Specifier]) -> StoreWatch:
        """Open a watch that starts with the next commit."""
        watch = StoreWatch(specifiers)
        self._watches[watch] = None
        return watch

    def open_from(
        self, version: int, current: int, changes_between: ChangesBetween, specifiers: Iterable[Specifier]
    ) -> StoreWatch:
        """Open a watch that starts just after `version`. Raises `ApiError` if that part of the log is compacted."""
        past_commits = changes_between(version, current)
        watch = self.open(specifiers)
        for index, actions in past_commits:
            watch.on_commit([Change(a.kind, None, a.new, a.cause) for a in actions], index)
        return watch

    def close(self, watch: StoreWatch) -> None:
        self._watches.pop(watch, None)

    def publish(self, changes: Sequence[Change], version: int | None) -> None:
        for watch in self._watches:
            watch.on_commit(changes, version)
