"""Networks and table rows (libnetwork/networkdb), and their effect on the load balancer."""

import pytest

from swarmsim.machine import SECOND, Address, RecordingOutbox
from swarmsim.swarm.gossip import (
    AddEndpoint,
    DisableEndpoint,
    EndpointRecord,
    Gossip,
    GossipConfig,
    JoinNetwork,
    LeaveNetwork,
    RemoveEndpoint,
)
from swarmsim.swarm.gossip.messages import Alive, BulkSync, Dead, Incarnation, NetworkEvent, Packet, TableEvent
from swarmsim.swarm.gossip.network_db import rows_to_sync
from swarmsim.swarm.gossip.state import GossipState
from swarmsim.trace.events import EndpointDropped, EndpointLearned
from tests.swarm.gossip.load_balancer import LoadBalancer
from .world import World, drive, endpoint

RESIDUAL = 1800 * SECOND


class Node:
    """Node `me` on network `net`, with owner `b` on it, too."""

    def __init__(self, attached: bool = True, keeps: bool = False) -> None:
        self.balancer = LoadBalancer()
        self.machine = Gossip("me", ("b", "c"), GossipConfig(keeps_failed_entries=keeps), balancer=self.balancer)
        self.out = RecordingOutbox(Address("me", "gossip"))
        self.machine.on_start({}, self.out)
        drive(self.machine, self.out, "me", JoinNetwork("net"))
        if attached:
            self.receive(NetworkEvent("b", 0, "net", 1, False))

    @property
    def state(self) -> GossipState:
        return self.machine.state

    def receive(self, *parts: TableEvent | NetworkEvent | Dead) -> None:
        drive(self.machine, self.out, "c", Packet(parts))

    def watched(self) -> list[str]:
        """Return the load balancer's changes: `+task` for learned, `-task` for dropped."""
        signs = {EndpointLearned: "+", EndpointDropped: "-"}
        return [signs[type(event)] + event.task for event in self.out.events if type(event) in signs]

    def relayed(self) -> list[str]:
        return [s.key for s in self.state.db.joined["net"].relayed.statements() if isinstance(s, TableEvent)]


def row(key: str, ltime: int, deleting: bool = False, owner: str = "b", ip: str = "old") -> TableEvent:
    record = endpoint(key, "net")._replace(ip=ip)
    return TableEvent(owner, 0, ltime, "net", key, record, deleting, RESIDUAL if deleting else 0)


def test_outdated_row_events_are_ignored() -> None:
    """The row with the highest Lamport time counts, and only a visible change reaches the load balancer."""
    node = Node()

    node.receive(row("k", 4), row("k", 6, deleting=True), row("k", 8, deleting=True), row("k", 10, ip="new"))
    node.receive(row("l", 11, ip="b"), row("l", 10, ip="a"))
    node.receive(row("m", 16, deleting=True), row("m", 15), row("m", 18, deleting=True))

    assert node.watched() == ["+k", "-k", "+k", "+l"]
    rows = node.state.db.rows["net"]
    assert rows["l"].event.value.ip == "b"
    assert rows["k"].event.value.ip == "new"


def test_a_row_of_an_owner_that_is_not_on_the_network_is_refused() -> None:
    """A row is neither stored nor passed on while its owner is not known to be on the network."""
    node = Node(attached=False)

    node.receive(row("k", 4))

    assert not node.state.db.rows["net"]
    assert not node.relayed()


def test_a_planned_row_waits_for_its_owner_to_be_known() -> None:
    """Unlike in Docker, a planned row is sent only once, so it must be kept (see swarmsim.swarm.gossip)."""
    node = Node(attached=False)

    drive(node.machine, node.out, "b", Packet((row("k", 4),), relay=False, complete=True))
    before = node.watched()
    node.receive(NetworkEvent("b", 0, "net", 1, False))

    assert (before, node.watched()) == ([], ["+k"])


@pytest.mark.parametrize(
    ("by_sync", "residual", "relayed"),
    [(False, 1800, []), (True, 301, ["k"]), (True, 300, [])],
)
def test_deletion_of_an_unknown_row_is_relayed_only_after_a_bulk_sync(
    by_sync: bool, residual: int, relayed: list[str]
) -> None:
    """The deletion is always stored, but passed on only if it came by bulk sync and is kept for over 300 seconds."""
    node = Node()
    node.state.db.joined["net"].in_sync = True
    deletion = row("k", 4, deleting=True)._replace(residual=residual * SECOND)

    if by_sync:
        drive(node.machine, node.out, "b", BulkSync(1, {}, (deletion,), ()))
    else:
        node.receive(deletion)

    assert node.relayed() == relayed
    assert node.state.db.rows["net"]["k"].event.deleting


def test_a_lamport_clock_stays_ahead_of_received_times() -> None:
    """After a message with the same or a higher time the clock is one ahead of it; an older message changes nothing."""
    node = Node()
    db = node.state.db
    db.table_clock = 5

    seen = []
    for ltime in (3, 5, 9):
        node.receive(row(f"k{ltime}", ltime))
        seen.append(db.table_clock)

    assert seen == [5, 6, 10]


def test_a_failed_nodes_rows_are_rejected_until_its_networks_are_known_again() -> None:
    node = Node()
    node.receive(row("k", 4), Dead("b", Incarnation(0, 1), "c"))

    node.receive(_alive("b", 2), row("k", 4))
    before = node.watched()
    node.receive(NetworkEvent("b", 0, "net", 1, False), row("k", 4))

    assert (before, node.watched()) == (["+k", "-k"], ["+k", "-k", "+k"])


def test_a_failed_nodes_rows_are_hidden_and_come_back_with_it() -> None:
    """Changes that arrive meanwhile are stored, and show when the node is back (moby#53142)."""
    node = Node(keeps=True)
    node.receive(row("k", 4), row("l", 5), row("m", 6))

    node.receive(Dead("b", Incarnation(0, 1), "c"))
    hidden = node.watched()[3:]
    node.receive(row("k", 7, ip="new"), row("l", 8, deleting=True))
    meanwhile = node.watched()[6:]
    drive(node.machine, node.out, "c", Packet((_alive("b", 2),)))

    assert hidden == ["-k", "-l", "-m"]
    assert meanwhile == []
    assert node.watched()[6:] == ["+k", "+m"]
    assert node.state.db.rows["net"]["k"].event.value.ip == "new"


def _alive(name: str, number: int, born: int = 0) -> Alive:
    return Alive(name, Incarnation(born, number))


def test_hidden_rows_are_reaped_after_half_an_hour() -> None:
    """The rows of a failed node do not come back with it after 30 minutes."""
    node = Node(keeps=True)
    node.receive(row("k", 4))
    node.receive(Dead("b", Incarnation(0, 1), "c"))

    node.out.now = 1801 * SECOND
    drive(node.machine, node.out, "c", Packet((_alive("b", 2),)))

    assert node.watched() == ["+k", "-k"]
    assert not node.state.db.rows["net"]


def test_a_new_run_of_the_owner_has_none_of_the_old_rows() -> None:
    """A restarted daemon is a new member, so the rows and networks of its last run are removed."""
    node = Node()
    node.receive(row("k", 4))

    drive(node.machine, node.out, "c", Packet((_alive("b", 1, born=9),)))

    assert node.watched() == ["+k", "-k"]
    assert all("b" not in on for on in node.state.db.attachments.values())


def test_leaving_a_network_removes_its_rows() -> None:
    """The rows of an owner that leaves are removed; a node that leaves itself forgets all rows of the network."""
    node = Node()
    node.receive(row("k", 4))

    node.receive(NetworkEvent("b", 0, "net", 2, True))
    after_owner_left = node.watched()
    node.receive(NetworkEvent("b", 0, "net", 3, False), row("k", 5))
    drive(node.machine, node.out, "me", LeaveNetwork("net"))

    assert after_owner_left == ["+k", "-k"]
    assert node.watched() == ["+k", "-k", "+k", "-k"]
    assert not node.balancer.destinations("net", "10.0.0.5")


@pytest.mark.parametrize("exact", [False, True])
def test_a_node_that_rejoins_immediately_loses_its_old_rows(exact: bool) -> None:
    """Leaving a network deletes the node's rows at its peers, even if it rejoins before they learn that it left."""
    world = World(5, exact=exact)
    for name in world.names:
        world.send_local(name, JoinNetwork("back"))
    world.send_local("n000", AddEndpoint(endpoint("old", "back")))
    world.run(60 * SECOND)
    before = [world.rows(name, "back") for name in world.names]

    world.send_local("n000", LeaveNetwork("back"))
    world.send_local("n000", JoinNetwork("back"))
    world.send_local("n000", AddEndpoint(endpoint("new", "back")))
    world.run(60 * SECOND)

    assert before == [{"old"}] * 5
    assert [world.rows(name, "back") for name in world.names] == [{"new"}] * 5


@pytest.mark.parametrize(("back", "watched"), [(True, ["+k", "-k", "+k"]), (False, ["+k", "-k"])])
def test_a_row_deleted_by_a_leave_is_learned_again_only_if_its_owner_is_back(back: bool, watched: list[str]) -> None:
    """A leave that arrives late deletes rows that were written after it, so it must leave no tombstones."""
    node = Node()
    node.receive(row("k", 4))

    node.receive(NetworkEvent("b", 0, "net", 2, True))
    if back:
        node.receive(NetworkEvent("b", 0, "net", 3, False))
    drive(node.machine, node.out, "c", BulkSync(1, {}, (row("k", 4),), ()))

    assert node.watched() == watched


def test_a_lost_leave_is_repeated_at_the_next_push_pull() -> None:
    """Each push/pull still lists the networks that the node has left."""
    world = World(5, seed=1)
    for name in world.names:
        world.send_local(name, JoinNetwork("back"))
    world.send_local("n000", AddEndpoint(endpoint("t", "back")))
    world.run(60 * SECOND)

    world.partition("n000")
    world.send_local("n000", LeaveNetwork("back"))
    world.run(3 * SECOND)
    lost = world.rows("n001", "back")
    world.heal()
    world.run(120 * SECOND)

    assert lost == {"t"}
    assert [world.rows(name, "back") for name in world.names] == [set()] * 5


def test_a_service_task_is_added_disabled_and_removed() -> None:
    """The load balancer gives the task weight 1 when it is added, 0 when it is disabled, and forgets it in the end."""
    node = Node()
    weights = []

    def now() -> None:
        weights.append(node.balancer.destinations("net", "10.0.0.5").get("k"))

    for message in (
        AddEndpoint(endpoint("k", "net")),
        DisableEndpoint("k", "net"),
        AddEndpoint(endpoint("k", "net")),
        DisableEndpoint("k", "net"),
        RemoveEndpoint("k", "net"),
    ):
        drive(node.machine, node.out, "me", message)
        now()

    assert weights == [1, 0, 1, 0, None]
    assert node.watched() == ["+k", "-k", "+k", "-k"]


def test_a_tombstone_ignores_updates_and_deletions() -> None:
    node = Node()
    drive(node.machine, node.out, "me", AddEndpoint(endpoint("k", "net")))
    drive(node.machine, node.out, "me", RemoveEndpoint("k", "net"))
    before = node.state.db.rows["net"]["k"].event

    drive(node.machine, node.out, "me", DisableEndpoint("k", "net"))
    drive(node.machine, node.out, "me", RemoveEndpoint("k", "net"))

    assert node.state.db.rows["net"]["k"].event == before


def test_rows_reach_the_members_of_their_network_only() -> None:
    world = World(3)
    for name in ("n000", "n001"):
        world.send_local(name, JoinNetwork("back"))
    world.run(5 * SECOND)

    world.send_local("n000", AddEndpoint(endpoint("t", "back")))
    world.run(5 * SECOND)
    created = world.rows("n001", "back"), world.rows("n002", "back")
    world.send_local("n000", RemoveEndpoint("t", "back"))
    world.run(5 * SECOND)

    assert created == ({"t"}, set())
    assert world.rows("n001", "back") == set()


def test_a_node_that_joins_a_network_gets_its_rows_at_once() -> None:
    """The rows come by bulk sync, without waiting for gossip."""
    world = World(4)
    for name in world.names[:3]:
        world.send_local(name, JoinNetwork("back"))
    for i, name in enumerate(world.names[:3]):
        world.send_local(name, AddEndpoint(endpoint(f"t{i}", "back")))
    world.run(60 * SECOND)

    world.send_local("n003", JoinNetwork("back"))
    took = world.run_until(lambda: len(world.rows("n003", "back")) == 3, SECOND)

    assert took < SECOND // 10


@pytest.mark.parametrize("exact", [False, True])
def test_a_write_immediately_after_a_join_is_repaired_by_gossip(exact: bool) -> None:
    """Nodes that have not received the join yet refuse the row, and accept it when gossip repeats it."""
    world = World(10, seed=3, exact=exact)
    for name in world.names[1:]:
        world.send_local(name, JoinNetwork("back"))
    world.run(40 * SECOND)

    world.send_local("n000", JoinNetwork("back"))
    world.send_local("n000", AddEndpoint(endpoint("t", "back")))

    def all_know() -> bool:
        return all("t" in world.rows(name, "back") for name in world.names)

    assert world.run_until(all_know, 30 * SECOND) < 5 * SECOND


def test_the_record_of_a_dnsrr_service_has_no_virtual_ip() -> None:
    record: EndpointRecord = endpoint("k", "net", vip="")
    balancer = LoadBalancer()

    balancer.learn(record)

    assert balancer.pick("net", "web") == record


def test_a_hidden_row_can_be_replaced_but_not_removed_by_another_node() -> None:
    """A failed owner's row does not exist for other nodes. The new row is later, so the old one does not return."""
    node = Node(keeps=True)
    node.receive(row("k", 4), row("l", 5))
    node.receive(Dead("b", Incarnation(0, 1), "c"))

    drive(node.machine, node.out, "me", RemoveEndpoint("l", "net"))
    drive(node.machine, node.out, "me", AddEndpoint(endpoint("k", "net")._replace(ip="mine")))
    drive(node.machine, node.out, "c", Packet((_alive("b", 2), row("k", 4))))

    rows = node.state.db.rows["net"]
    assert (rows["k"].event.owner, rows["k"].event.value.ip) == ("me", "mine")
    assert (rows["l"].event.owner, rows["l"].event.deleting) == ("b", False)
    assert node.watched() == ["+k", "+l", "-k", "-l", "+k", "+l"]


def test_tombstones_carry_their_remaining_time_and_expire_after_half_an_hour() -> None:
    node = Node()
    node.receive(row("k", 4), row("k", 5, deleting=True))

    left = []
    for minutes in (0, 10, 29, 30):
        rows = rows_to_sync(node.state, "net", minutes * 60 * SECOND)
        left.append([event.residual // SECOND // 60 for event in rows])

    assert left == [[30], [20], [1], []]
    assert not node.state.db.rows["net"]
