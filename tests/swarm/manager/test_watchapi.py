"""The watch API (SwarmKit manager/watchapi), alone and on every manager of a swarm."""

from __future__ import annotations

from typing import Any

import pytest

from swarmsim.api.messages import (
    CreateNetwork,
    CreateSecret,
    WatchedStoreChanged,
    WatchEntry,
    WatchMessage,
    WatchRequest,
)
from swarmsim.api.specs import NetworkSpec, SecretSpec
from swarmsim.errors import ApiError
from swarmsim.machine import Address, Machine
from swarmsim.swarm.manager.watchapi import WatchApi
from swarmsim.swarm.store import Action, Transaction
from swarmsim.world.cluster import Cluster, describe
from tests.fake_manager import FakeManager
from tests.swarm.store.world import node, service
from tests.world.cluster.test_joining import ask, run_for

CLIENT = Address("client", "test")


class World:
    """A manager with the watch API, and a fake Raft log of its commits."""

    def __init__(self) -> None:
        self.manager = FakeManager()
        self.store = self.manager.store
        self.log: list[tuple[int, tuple[Action, ...]]] = []
        self.api = WatchApi(self.store, lambda: self.store.index, self.between)
        self.manager.add_machine(self.api)

    def between(self, after: int, last: int) -> list[tuple[int, tuple[Action, ...]]]:
        if after > last:
            raise ApiError("Unknown", "versions are out of order")
        return [entry for entry in self.log if after < entry[0] <= last]

    def commit(self, change: Any) -> None:
        """Apply a transaction and then notify the watch API, as the leader's Raft member does."""
        tx = Transaction(self.store, 0)
        change(tx)
        index = self.store.index + 1
        self.log.append((index, tuple(tx.actions)))
        self.store.apply(tx.actions, index, index)
        self.manager.send("watchapi", WatchedStoreChanged())

    def watch(self, *entries: WatchEntry, **fields: Any) -> Any:
        id = self.manager.request("watchapi", WatchRequest(entries, **fields), CLIENT)
        return self.manager.answers[id]

    def pushed(self) -> list[tuple[list[str], int | None]]:
        """Return the actions and the version of each message sent since the last call."""
        messages = [m for _, dst, m in self.manager.sent if dst == CLIENT]
        self.manager.sent.clear()
        return [([f"{e.action} {e.object.id}" for e in m.events], m.version) for m in messages]


@pytest.fixture
def world() -> World:
    return World()


def test_the_first_message_is_empty(world: World) -> None:
    """The empty message signals that the watch has started (SwarmKit TestWatch)."""
    assert world.watch(WatchEntry("node")) == WatchMessage((), None)
    assert world.pushed() == []


def test_a_client_receives_only_the_requested_kinds_and_actions(world: World) -> None:
    """Each commit makes one message with its version (SwarmKit TestWatch, TestWatchMultipleActions)."""
    world.watch(WatchEntry("node", ("CREATE", "REMOVE")), WatchEntry("service", ("UPDATE",)))

    world.commit(lambda tx: [tx.create(node("n1")), tx.create(node("n2")), tx.create(service("s1"))])
    world.commit(lambda tx: tx.update(tx.get(type(node("")), "n1")))
    world.commit(lambda tx: [tx.update(tx.get(type(service("")), "s1")), tx.delete(type(node("")), "n2")])

    assert world.pushed() == [(["CREATE n1", "CREATE n2"], 1), (["UPDATE s1", "REMOVE n2"], 3)]


def test_old_objects_are_included_on_request(world: World) -> None:
    """The old object is the one before the update (SwarmKit TestWatchIncludeOldObject)."""
    world.commit(lambda tx: tx.create(node("n1")))
    world.watch(WatchEntry("node"), include_old_object=True)
    world.watch(WatchEntry("node"))

    world.commit(lambda tx: tx.update(tx.get(type(node("")), "n1")))

    (event,), (plain,) = [m.events for _, dst, m in world.manager.sent if dst == CLIENT]
    assert (event.old_object.version, event.object.version) == (0, 1)
    assert (plain.old_object, plain.object.version) == (None, 1)


def test_a_client_may_ask_for_single_objects(world: World) -> None:
    """watchapi: filters of an entry."""
    world.watch(WatchEntry("node", ids=("n2",)))

    world.commit(lambda tx: [tx.create(node("n1")), tx.create(node("n2"))])

    assert world.pushed() == [(["CREATE n2"], 1)]


def test_a_client_can_resume_from_a_version(world: World) -> None:
    """An object's version is older than its commit, so that commit is sent again (SwarmKit TestWatchResumeFrom)."""
    for n in (1, 2, 3):
        world.commit(lambda tx, n=n: tx.create(node(f"n{n}")))

    world.watch(WatchEntry("node"), resume_from=world.store.nodes["n2"].version)
    world.commit(lambda tx: tx.create(node("n4")))

    assert world.pushed() == [(["CREATE n2"], 2), (["CREATE n3"], 3), (["CREATE n4"], 4)]


def test_invalid_watch_requests_are_refused(world: World) -> None:
    """An unknown kind of object is refused, and so is a version in the future (SwarmKit TestWatchFrom)."""
    assert str(world.watch(WatchEntry("pod")).text) == "unrecognized object kind pod"
    assert world.watch(WatchEntry("node"), resume_from=7).text == "versions are out of order"
    assert not world.store.watchers


def test_a_watch_ends_when_its_client_disconnects_or_the_manager_stops(world: World) -> None:
    world.watch(WatchEntry("node"))
    world.api.on_lost("other", world.manager.machines["watchapi"])
    assert world.store.watchers

    world.api.on_lost("client", world.manager.machines["watchapi"])
    assert not world.store.watchers

    world.watch(WatchEntry("node"))
    world.manager.stop("watchapi")
    assert not world.store.watchers


class Client(Machine):
    def __init__(self) -> None:
        self.received: list[Any] = []

    def on_message(self, src: Address, message: Any, out: Any) -> None:
        self.received.append(message)

    def watch(self, cluster: Cluster, manager: str, **fields: Any) -> None:
        driver = cluster.hosts[manager].spawn("watcher", self, {}, 0)
        entry = WatchEntry("network", ("CREATE",))

        def go(out: Any) -> Any:
            try:
                answer = yield out.call(Address(manager, "watchapi"), WatchRequest((entry,), **fields), 10**6)
            except ApiError as error:
                answer = error.text
            self.received.append(answer)

        driver.out.now = cluster.env.now
        driver.out.start(go(driver.out))


def test_every_manager_reports_changes_of_its_own_store() -> None:
    """Only the leader's messages have a version, because only the leader wrote the transaction itself."""
    cluster = Cluster(describe(3, 1))
    clients = {name: Client() for name in ("m1", "m2")}
    for name, client in clients.items():
        client.watch(cluster, name)
    run_for(cluster, 1)

    ask(cluster, CreateNetwork(NetworkSpec("net")))
    ask(cluster, CreateSecret(SecretSpec("s", data=b"1")))
    run_for(cluster, 1)

    for client in clients.values():
        first, second = client.received
        assert first == WatchMessage((), None)
        assert [e.object.name for e in second.events] == ["net"]
    leader, follower = clients["m1"].received[1], clients["m2"].received[1]
    assert cluster.leader() == "m1"
    assert leader.version is not None
    assert leader.version > leader.events[0].object.version, "an object has the version of before its commit"
    assert follower.version is None


def test_a_follower_replays_its_log() -> None:
    """Changes from before the log's first entry are refused (SwarmKit raft.go, ChangesBetween)."""
    cluster = Cluster(describe(3, 1))
    before = cluster.store("m2").index
    ask(cluster, CreateNetwork(NetworkSpec("net")))
    run_for(cluster, 1)
    late, early = Client(), Client()

    late.watch(cluster, "m2", resume_from=before)
    run_for(cluster, 1)
    assert [[e.object.name for e in m.events] for m in late.received] == [[], ["net"]]

    early.watch(cluster, "m3", resume_from=0)
    run_for(cluster, 1)
    assert early.received == ["requested index is unavailable due to compaction"]
