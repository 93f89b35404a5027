"""Watching the store (SwarmKit manager/state/store/memory.go `WatchFrom`, watch/)."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

import pytest

from swarmsim.api.objects import Node, Service
from swarmsim.errors import ApiError
from swarmsim.swarm.store import Action, MemoryStore
from swarmsim.swarm.store.actions import CREATE, REMOVE, UPDATE, Change
from swarmsim.swarm.store.watch import CommitEvent, Specifier, StoreWatch
from .world import node, service

NODE_CREATES = Specifier(Node, (CREATE,))
SERVICE_CREATES = Specifier(Service, (CREATE,))


class Log:
    """A store with a Raft log of its transactions. The versions are 3, 6, 9 ..., as in SwarmKit's mock."""

    def __init__(self) -> None:
        self.store = MemoryStore()
        self.entries: list[tuple[int, tuple[Action, ...]]] = []
        self.compacted = 0

    def commit(self, *actions: tuple[Any, Any]) -> None:
        index = self.store.index + 3
        entry_actions = tuple(Action(kind, obj, 0) for kind, obj in actions)
        self.entries.append((index, entry_actions))
        self.store.apply(entry_actions, index, index)

    def between(self, after: int, last: int) -> Sequence[tuple[int, Sequence[Action]]]:
        if after > last:
            raise ApiError("Unknown", "versions are out of order")
        if after < self.compacted:
            raise ApiError("Unknown", "requested index is unavailable due to compaction")
        return [entry for entry in self.entries if after < entry[0] <= last]

    def watch_from(self, version: int, *specifiers: Specifier) -> StoreWatch:
        return self.store.watchers.open_from(version, self.store.index, self.between, specifiers)


@pytest.fixture
def five() -> Log:
    """Five transactions, each of which creates a node and a service."""
    log = Log()
    for n in range(1, 6):
        log.commit((CREATE, node(f"id{n}")), (CREATE, service(f"id{n}")))
    return log


def take_events(watch: StoreWatch) -> list[str | int | None]:
    """Take the watch's events, and return the ID for each change and the version for each commit."""
    return [e.new.id if isinstance(e, Change) else e.version for e in watch.take()]


def test_a_future_version_is_refused(five: Log) -> None:
    """The store has not reached version 5000 yet (TestWatchFrom)."""
    with pytest.raises(ApiError, match="versions are out of order"):
        five.watch_from(5000, NODE_CREATES)

    assert not five.store.watchers


def test_past_changes_are_replayed_before_new_ones(five: Log) -> None:
    """A watch from version 10 first gets nodes 4 and 5 with their commits, then what is new (TestWatchFrom)."""
    watch = five.watch_from(10, NODE_CREATES)
    assert take_events(watch) == ["id4", 12, "id5", 15]

    five.commit((CREATE, node("id6")), (CREATE, service("id6")))

    assert take_events(watch) == ["id6", 18]


def test_each_watch_sees_only_matching_changes(five: Log) -> None:
    """A watch for services from version 13 gets service 5 and its commit, but no nodes (TestWatchFrom)."""
    assert take_events(five.watch_from(13, SERVICE_CREATES)) == ["id5", 15]
    assert take_events(five.watch_from(15, SERVICE_CREATES)) == []
    assert take_events(five.watch_from(13, NODE_CREATES, SERVICE_CREATES)) == ["id5", "id5", 15]


def test_a_commit_without_matching_changes_is_still_reported(five: Log) -> None:
    """Each transaction sends its commit event, even if none of its changes matches (TestWatchFrom)."""
    watch = five.watch_from(15, NODE_CREATES)

    five.commit((CREATE, service("other")))
    five.commit((UPDATE, node("id1")))
    five.commit((REMOVE, node("id1")))

    assert take_events(watch) == [18, 21, 24]


def test_a_compacted_version_cannot_be_watched(five: Log) -> None:
    """The log no longer holds the changes since that version."""
    five.compacted = 6

    with pytest.raises(ApiError, match="compaction"):
        five.watch_from(5, NODE_CREATES)
    assert take_events(five.watch_from(6, NODE_CREATES)) == ["id3", 9, "id4", 12, "id5", 15]


def test_replayed_changes_have_no_old_object(five: Log) -> None:
    """memory.go `changelistBetweenVersions`: events are made of store actions, which have the new object only."""
    five.commit((UPDATE, node("id1").evolve(version=15)))
    past = five.watch_from(15, Specifier(Node))
    live = five.store.watchers.open([Specifier(Node)])
    five.commit((UPDATE, node("id1").evolve(version=18)))

    replayed, _, seen, _ = past.take()

    assert isinstance(replayed, Change)
    assert replayed.old is None
    assert isinstance(seen, Change)
    assert seen.old.version == 15
    assert isinstance(live.take()[0], Change)


def test_a_specifier_can_filter_by_a_predicate(five: Log) -> None:
    """Predicates correspond to the event checks in api/storeobject.go."""
    watch = five.watch_from(0, Specifier(Node, (CREATE,), lambda obj: obj.id in ("id2", "id4")))

    assert [e for e in take_events(watch) if isinstance(e, str)] == ["id2", "id4"]


def test_a_closed_watch_receives_no_events(five: Log) -> None:
    watch = five.store.watchers.open([NODE_CREATES])
    five.store.watchers.close(watch)
    five.store.watchers.close(watch)

    five.commit((CREATE, node("id6")))

    assert take_events(watch) == []
    assert not five.store.watchers


def test_batches_followers_and_snapshots_have_no_version(five: Log) -> None:
    """Each sends one commit event without a version."""
    watch = five.store.watchers.open([NODE_CREATES])

    five.store.apply([Action(CREATE, node("id6"), 0)], 18)
    other = MemoryStore()
    other.apply([Action(CREATE, node("id7"), 0)], 20)
    five.store.restore(other.save())

    assert [e for e in watch.take() if isinstance(e, CommitEvent)] == [CommitEvent(None), CommitEvent(None)]
