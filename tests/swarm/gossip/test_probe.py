"""The failure detector (memberlist state.go `probeNode`)."""

import pytest

from swarmsim.machine import MILLISECOND, SECOND, Address, Disturbed, Transport
from swarmsim.swarm.gossip import GossipConfig
from swarmsim.swarm.gossip.membership import dead_node, suspect_node
from swarmsim.swarm.gossip.messages import Ack, Dead, Incarnation, IndirectPing, Ping, Suspect
from swarmsim.trace.events import PeerDeclaredDead, PeerRecovered, PeerSuspected
from .world import World, WorldOutbox

BORN = Incarnation(0, 1)


def replies(world: World, node: str, message: object) -> list[tuple[str, object]]:
    """Deliver a message from n000 to the node, and return the messages that the node sends immediately."""
    sent: list[tuple[str, object]] = []

    def carry(src: str, dst: str, message: object, transport: object, out: object) -> None:
        sent.append((dst, message))

    world.carry = carry  # type: ignore[method-assign]
    world.outs[node].now = world.now
    world.machines[node].on_message(Address("n000", "gossip"), message, world.outs[node])
    return sent


def test_a_ping_is_answered() -> None:
    """The answer carries the number of the ping."""
    world = World(2)

    assert replies(world, "n001", Ping(7, "n001", 0)) == [("n000", Ack(7))]


def test_a_ping_for_another_node_is_ignored() -> None:
    """The ping names another node, or another run of this one (in Docker each run has a name of its own)."""
    world = World(2)

    assert replies(world, "n001", Ping(7, "n009", 0)) == []
    assert replies(world, "n001", Ping(7, "n001", 5)) == []


def test_an_ack_carries_queued_statements() -> None:
    """Being carried by an ack counts as one transmission of the statement."""
    world = World(3)
    state = world.machines["n001"].state
    suspect_node(state, Suspect("n002", BORN, "x"), world.outs["n001"])

    assert replies(world, "n001", Ping(7, "n001", 0)) == [("n000", Ack(7, (Suspect("n002", BORN, "x"),)))]
    assert [item.transmits for item in state.queue.items] == [1]


def test_a_suspected_node_answers_with_a_refutation() -> None:
    """The ping carries the suspicion, and the accused queues an alive message with a higher incarnation."""
    world = World(2)

    replies(world, "n001", Ping(7, "n001", 0, (Suspect("n001", BORN, "n000"),)))

    (refutation,) = world.machines["n001"].state.queue.statements()
    assert refutation == ("n001", Incarnation(0, 2))


def test_an_indirect_ping_is_answered_with_the_sequence_number_of_the_requester() -> None:
    """The helper uses its own sequence number to ping the target."""
    world = World(3)
    world.machines["n000"].state.last_seq = 500

    asked = replies(world, "n001", IndirectPing(100, "n002", 0))
    ((_, ping),) = asked
    assert isinstance(ping, Ping)
    answered = replies(world, "n001", Ack(ping.seq))

    assert answered == [("n000", Ack(100))]


def test_a_silent_member_is_suspected_at_the_end_of_the_probe() -> None:
    """The node pings, tries three helpers and TCP after 500 ms, and suspects the member after a second."""
    world = World(6, seed=2)
    world.crash("n005")
    world.run_until(lambda: world.sent["Ping"] > 0, 10 * SECOND, MILLISECOND)
    started = world.now

    world.run_until(lambda: bool(world.seen(PeerSuspected)), 3 * SECOND, MILLISECOND)

    assert 999 * MILLISECOND <= world.now - started <= 1001 * MILLISECOND
    assert world.sent["IndirectPing"] == 3
    assert world.sent["StreamPing"] == 1


def test_datagram_loss_alone_causes_no_suspicion() -> None:
    """A ping over TCP still reaches the member."""
    world = World(4, loss=1.0)

    world.run(20 * SECOND)

    assert world.sent["StreamAck"] > 0
    assert not world.seen(PeerSuspected)


def test_a_member_that_a_helper_can_reach_is_not_suspected() -> None:
    """Only one link is cut, for datagrams and streams alike, so a helper still reaches the member (SWIM, section 4)."""
    world = World(5)
    world.cut = lambda a, b: {a, b} == {"n000", "n001"}
    world.disturb()

    world.run(60 * SECOND)

    assert world.sent["IndirectPing"] > 0
    assert not world.seen(PeerSuspected)


def test_a_member_that_returns_within_its_suspicion_refutes_it() -> None:
    """A member that was cut off briefly is suspected but never declared dead."""
    world = World(5, seed=2)
    world.partition("n004")
    world.run_until(lambda: bool(world.seen(PeerSuspected, peer="n004")), 20 * SECOND)

    world.heal()
    world.run(60 * SECOND)

    assert not world.seen(PeerDeclaredDead, peer="n004")
    assert all(world.sees_all_alive(name) for name in world.names)
    accusers = [event.node for _, event in world.seen(PeerSuspected, peer="n004")]
    assert [event.node for _, event in world.seen(PeerRecovered, peer="n004")] == accusers
    assert not world.pending()


def test_an_isolated_node_declares_deaths_later_than_the_majority() -> None:
    """No peer confirms the suspicions of an isolated node, so their timeouts are six times as long."""
    world = World(10, seed=1)
    world.partition("n000")

    world.run(100 * SECOND)

    by_many = min(at for at, _ in world.seen(PeerDeclaredDead, peer="n000"))
    by_one = min(at for at, _ in world.seen(PeerDeclaredDead, node="n000"))
    assert by_many < 12 * SECOND
    assert by_one > 24 * SECOND


def test_a_graceful_leave_is_not_a_failure() -> None:
    """The other nodes record that the node left, and none declares it dead."""
    world = World(4)
    leaver = world.machines["n003"]

    leaver.on_stop(world.outs["n003"])
    del world.machines["n003"], world.outs["n003"]
    world.run(60 * SECOND)

    assert all(world.view(name)["n003"] == "left" for name in world.machines)
    assert not world.seen(PeerDeclaredDead)


@pytest.mark.parametrize("way", ["cut", "not tried"])
def test_without_tcp_a_member_that_gets_no_datagrams_is_suspected(way: str) -> None:
    """The fallback ping over TCP is either cut off or disabled by the setting."""
    world = World(4, config=GossipConfig(stream_pings=way == "cut"), loss=1.0)
    if way == "cut":
        world.cut = lambda a, b: "n003" in (a, b)

    world.run(20 * SECOND)

    assert world.seen(PeerSuspected, peer="n003")
    assert bool(world.sent["StreamPing"]) == (way == "cut")


def test_each_member_has_one_turn_in_a_round_and_each_round_its_own_order() -> None:
    """The list is shuffled when it ends (state.go `resetNodes`)."""
    world = World(9, seed=2, exact=True)
    carry, asked = world.carry, []

    def record(src: str, dst: str, message: object, transport: Transport, out: WorldOutbox) -> None:
        if src == "n000" and isinstance(message, Ping):
            asked.append(dst)
        carry(src, dst, message, transport, out)

    world.carry = record  # type: ignore[method-assign]
    world.run(40 * SECOND)

    ends = [i for i in range(1, 9) if len(set(asked[i : i + 8])) == len(set(asked[i + 8 : i + 16])) == 8]
    assert ends, "no place in which two rounds begin"
    first, second = asked[ends[0] : ends[0] + 8], asked[ends[0] + 8 : ends[0] + 16]
    assert sorted(first) == sorted(second) == sorted(world.names[1:])
    assert first != second


def test_the_turn_of_a_dead_member_goes_to_the_next() -> None:
    """A node that considers half of its peers dead still probes one peer each second."""
    world = World(8, seed=1, exact=True)
    state, out = world.machines["n000"].state, world.outs["n000"]
    world.run(3 * SECOND)
    for name in world.names[4:]:
        dead_node(state, Dead(name, BORN, "x"), out, relay=False)
    world.carry, asked = (lambda src, dst, message, transport, out: None), []  # type: ignore[method-assign]

    for _ in range(6):
        state.prober.current = None
        state.members_changed = True
        world.send_local("n000", Disturbed(""))
        world.run(SECOND)
        asked.append(state.prober.current)

    assert None not in asked
