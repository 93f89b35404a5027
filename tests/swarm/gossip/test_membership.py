"""How statements change a member's record (memberlist state.go `aliveNode`, `suspectNode`, `deadNode`)."""

from swarmsim.machine import SECOND, Address, RecordingOutbox
from swarmsim.swarm.gossip import Gossip
from swarmsim.swarm.gossip.layered import LayeredTable
from swarmsim.swarm.gossip.membership import alive_node, dead_node, suspect_node
from swarmsim.swarm.gossip.messages import Alive, Dead, Incarnation, Suspect
from swarmsim.swarm.gossip.push_pull import make_message
from swarmsim.swarm.gossip.remote_state import PushPull, RemoteState
from swarmsim.swarm.gossip.state import ALIVE, DEAD, LEFT, SUSPECT, GossipMember, GossipState, MemberState, sample
from swarmsim.trace.events import AddressesDropped, PeerDeclaredDead, PeerRecovered, PeerSuspected
from .world import drive


def at(number: int, born: int = 0) -> Incarnation:
    return Incarnation(born, number)


def node(*peers: str, state: MemberState = ALIVE, number: int = 1) -> tuple[GossipState, RecordingOutbox]:
    """Return the node `me`, with each peer in the given state."""
    machine, out = Gossip("me", peers), RecordingOutbox(Address("me", "gossip"))
    machine.on_start({}, out)
    for peer in peers:
        machine.state.set_member(GossipMember(peer, at(number), state, 0, 0))
    out.timers.clear()
    return machine.state, out


def test_an_unknown_member_is_added_and_passed_on() -> None:
    """A new member is stored as alive, and the statement is queued for other nodes."""
    state, out = node()

    alive_node(state, Alive("test", at(1)), out)

    assert state.members["test"].state is ALIVE
    assert state.queue.statements() == [Alive("test", at(1))]


def test_a_suspected_member_needs_a_newer_incarnation() -> None:
    """The same incarnation does not end a suspicion; a higher one does."""
    state, out = node("test", state=SUSPECT)

    alive_node(state, Alive("test", at(1)), out)
    before = state.members["test"].state
    alive_node(state, Alive("test", at(2)), out)

    assert (before, state.members["test"].state) == (SUSPECT, ALIVE)
    assert len(state.queue) == 1


def test_statements_about_unknown_members_are_ignored() -> None:
    """A suspicion or a death of an unknown member is neither stored nor passed on."""
    state, out = node()

    suspect_node(state, Suspect("test", at(1), "x"), out)
    dead_node(state, Dead("test", at(1), "x"), out)

    assert not state.members
    assert not state.queue


def test_an_unrefuted_suspicion_ends_in_death() -> None:
    """When the suspicion times out, the member is declared dead and the statement is queued for other nodes."""
    state, out = node("test")
    machine = Gossip("me", ("test",))
    machine.state = state

    drive_suspicion(state, out)
    out.now += out.timers[("suspect", "test")]
    machine.on_timer(("suspect", "test"), out)

    assert state.members["test"].state is DEAD
    assert state.queue.statements() == [Dead("test", at(1), "me")]
    suspected = PeerSuspected("me", "test", is_hearsay=True)
    assert out.events == [suspected, PeerDeclaredDead("me", "test"), AddressesDropped("me", "test")]


def drive_suspicion(state: GossipState, out: RecordingOutbox) -> None:
    suspect_node(state, Suspect("test", at(1), "x"), out)
    assert state.members["test"].state is SUSPECT


def test_an_old_accusation_is_ignored() -> None:
    """A suspicion with a lower incarnation than the known one is ignored."""
    state, out = node("test", number=10)

    suspect_node(state, Suspect("test", at(1), "x"), out)

    assert state.members["test"].state is ALIVE
    assert not state.queue


def test_a_node_refutes_accusations_against_itself() -> None:
    """A node that is called suspect or dead answers that it is alive, with a higher incarnation than the accuser's."""
    state, out = node()
    state.incarnation = at(2)

    suspect_node(state, Suspect("me", at(2), "x"), out)
    first = state.queue.statements()
    dead_node(state, Dead("me", at(7), "x"), out)

    assert first == [Alive("me", at(3))]
    assert state.queue.statements() == [Alive("me", at(8))]


def test_a_node_refutes_a_newer_incarnation_of_itself() -> None:
    """A node that receives a higher incarnation of itself answers with one that is higher still."""
    state, out = node()

    alive_node(state, Alive("me", at(2)), out)

    assert state.queue.statements() == [Alive("me", at(3))]


def test_a_dead_member_neither_dies_again_nor_is_revived_by_a_replay() -> None:
    """A member dies only once, and an alive message with the known incarnation does not revive it."""
    state, out = node("test", number=10)

    dead_node(state, Dead("test", at(10), "x"), out)
    dead_node(state, Dead("test", at(12), "x"), out)
    alive_node(state, Alive("test", at(10)), out)

    assert state.members["test"].state is DEAD
    assert state.members["test"].incarnation == at(10)
    assert out.events == [PeerDeclaredDead("me", "test"), AddressesDropped("me", "test")]


def test_a_dead_member_recovers_with_a_newer_incarnation() -> None:
    state, out = node("test")
    dead_node(state, Dead("test", at(1), "x"), out)

    alive_node(state, Alive("test", at(2)), out)

    assert state.members["test"].state is ALIVE
    assert out.events[-1] == PeerRecovered("me", "test")


def test_a_reaped_record_is_readmitted_at_any_incarnation_of_its_run() -> None:
    """A member is forgotten 30 seconds after its death, so a statement with its old incarnation counts again."""
    state, out = node("test", number=5)
    dead_node(state, Dead("test", at(5), "x"), out)
    assert state.member_count(out.now) == 2
    out.now = 31 * SECOND
    assert state.member_count(out.now) == 1

    alive_node(state, Alive("test", at(5)), out)

    assert state.members["test"].state is ALIVE


def test_statements_about_the_previous_run_of_a_daemon_are_ignored() -> None:
    """Follows `purgeReincarnation` in networkdb."""
    state, out = node("test", number=9)

    alive_node(state, Alive("test", at(1, born=5)), out)
    suspect_node(state, Suspect("test", at(9), "x"), out)
    dead_node(state, Dead("test", at(9), "x"), out)

    assert state.members["test"].state is ALIVE
    assert state.members["test"].incarnation == at(1, born=5)


def push_pull_from_x(*members: GossipMember, reply: bool) -> PushPull:
    """Return a push/pull in which node x describes itself and these members."""
    known = LayeredTable[GossipMember]()
    known.update((member.name, member) for member in members)
    return PushPull(1, RemoteState("x", at(1), known, {}, {}, {}), reply, join=False)


def test_a_push_pull_turns_dead_into_suspect_but_keeps_left() -> None:
    """In a push/pull, a member listed as dead is only suspected, but one listed as left is recorded as left."""
    machine, out = Gossip("me", ("a", "b")), RecordingOutbox(Address("me", "gossip"))
    machine.on_start({}, out)

    drive(
        machine,
        out,
        "x",
        push_pull_from_x(GossipMember("a", at(1), DEAD, 0, 0), GossipMember("b", at(1), LEFT, 0, 0), reply=True),
    )

    assert machine.state.members["a"].state is SUSPECT
    assert machine.state.members["b"].state is LEFT


def test_a_push_pull_is_answered_with_the_state_before_the_merge() -> None:
    """The answer does not contain the changes that the request has just brought."""
    machine, out = Gossip("me", ("a",)), RecordingOutbox(Address("me", "gossip"))
    machine.on_start({}, out)
    before = make_message(machine.state, out, reply=True, join=False)

    drive(machine, out, "x", push_pull_from_x(reply=False))

    assert ("send", Address("x", "gossip"), before) in out.effects
    assert machine.state.members["x"].state is ALIVE


def thirds() -> tuple[GossipState, RecordingOutbox]:
    """Return the node `me` with 90 peers: a third alive, a third suspected and a third dead."""
    state, out = node(*(f"n{i}" for i in range(90)))
    for i in range(90):
        state.set_member(GossipMember(f"n{i}", at(1), (ALIVE, SUSPECT, DEAD)[i % 3], 0, 0))
    return state, out


def test_helpers_are_sampled_from_the_alive_members() -> None:
    """Helpers are distinct and exclude the node and the target. If there are too few members, all are used."""
    state, out = thirds()
    alive = state.others(lambda member: member.state is ALIVE, exclude="n0")

    draws = [sample(out.rng, alive, 3) for _ in range(20)]

    assert all(len(set(draw)) == 3 for draw in draws)
    assert {int(name[1:]) % 3 for draw in draws for name in draw} == {0}
    assert len(set(map(tuple, draws))) > 1
    assert sorted(sample(out.rng, ["n3", "n6"], 3)) == ["n3", "n6"]
    assert sample(out.rng, [], 3) == []


def test_gossip_reaches_dead_members_for_30_seconds_and_left_members_never() -> None:
    """A member that was wrongly declared dead gets a chance to refute it."""
    machine, out = Gossip("me", ("a", "dead", "left")), RecordingOutbox(Address("me", "gossip"))
    machine.on_start({}, out)
    state = machine.state
    dead_node(state, Dead("dead", at(1), "x"), out)
    dead_node(state, Dead("left", at(1), "left"), out)

    recipients = []
    for now in (0, 29, 31):
        out.now = now * SECOND
        out.effects.clear()
        alive_node(
            state, Alive("me", state.incarnation._replace(number=state.incarnation.number + 1)), out
        )  # triggers a refutation
        state.uncertain = None
        machine.on_timer("gossip", out)
        recipients.append({effect[1].node for effect in out.effects if effect[0] == "send"})

    assert recipients == [{"a", "dead"}, {"a", "dead"}, {"a"}]
