"""Local health (memberlist awareness.go): a node that may itself be slow gives its peers more time."""

import pytest

from swarmsim.machine import MILLISECOND, SECOND
from swarmsim.swarm.gossip.awareness import Awareness
from swarmsim.swarm.gossip.config import GossipConfig
from swarmsim.swarm.gossip.membership import alive_node, dead_node, suspect_node
from swarmsim.swarm.gossip.messages import Ack, Alive, Dead, Incarnation, IndirectPing, Nack, Suspect
from swarmsim.trace.events import PeerSuspected
from .world import World

BORN = Incarnation(0, 1)


def health(world: World, node: str) -> int:
    state = world.machines[node].state
    state.catch_up(world.now)
    return state.awareness.score


def probe_of(world: World, node: str, target: str) -> tuple[int, int]:
    """Run until the node's next probe of the target has failed, and return the probe's start and end times."""
    prober = world.machines[node].state.prober

    def under_way() -> bool:
        return prober.current is not None and prober.current.target == target

    world.run_until(under_way, 60 * SECOND, MILLISECOND)
    started = world.now
    world.run_until(lambda: not under_way(), 60 * SECOND, MILLISECOND)
    return started, world.now


def test_the_score_stays_between_zero_and_the_maximum() -> None:
    """The time for a probe is multiplied by one more than the score."""
    awareness = Awareness(8)
    scores = []

    for delta in (0, -1, -10, 1, -1, 10, *[-1] * 8):
        awareness.change(delta)
        scores.append(awareness.score)
        assert awareness.scale_timeout(SECOND) == (awareness.score + 1) * SECOND

    assert scores == [0, 0, 0, 1, 0, 7, 6, 5, 4, 3, 2, 1, 0, 0]


def test_the_first_probe_of_a_dead_member_costs_three_points_and_a_longer_one_none() -> None:
    """The three helpers' nacks come just after the end of a probe of one second, and in time for any longer one."""
    world = World(5, seed=3)
    awareness = world.machines["n000"].state.awareness
    world.crash("n004")

    started, ended = probe_of(world, "n000", "n004")
    first = ended - started, awareness.score
    awareness.change(+4)
    started, ended = probe_of(world, "n000", "n004")

    assert first == (SECOND, 3)
    assert awareness.score > 0
    assert ended - started == (awareness.score + 1) * SECOND
    assert world.sent["Nack"] >= 3


@pytest.mark.parametrize("exact", [False, True])
def test_each_successful_probe_lowers_the_score_by_one(exact: bool) -> None:
    """This includes the probes that are skipped because the member is healthy."""
    world = World(5, exact=exact)
    world.run(10 * SECOND)
    world.machines["n000"].state.catch_up(world.now)
    world.machines["n000"].state.awareness.change(5)

    scores = []
    for _ in range(7):
        scores.append(health(world, "n000"))
        world.run(SECOND)

    assert scores == [5, 4, 3, 2, 1, 0, 0]


def test_the_score_does_not_improve_without_a_peer_to_probe() -> None:
    """An isolated node considers all others dead, and keeps its score until it finds a peer again."""
    world = World(4, seed=1)
    world.partition("n000")
    world.run(200 * SECOND)
    alone = [health(world, "n000")]
    world.run(100 * SECOND)
    alone.append(health(world, "n000"))

    world.heal()
    world.run(30 * SECOND)

    assert alone == [7, 7]
    assert health(world, "n000") == 0


def test_refuting_an_accusation_raises_the_score() -> None:
    """The accusation may have been justified. A replay of the node's own statement does not raise the score."""
    world = World(3)
    state, out = world.machines["n000"].state, world.outs["n000"]
    scores = []

    for number, kind in enumerate((Suspect, Dead), 1):
        rule = suspect_node if kind is Suspect else dead_node
        rule(state, kind("n000", Incarnation(0, number), "x"), out)
        scores.append(state.awareness.score)
    alive_node(state, Alive("n000", Incarnation(0, 9)), out)
    alive_node(state, Alive("n000", Incarnation(0, 9)), out)

    assert [*scores, state.awareness.score] == [1, 2, 3]
    assert state.queue.statements() == [Alive("n000", Incarnation(0, 10))]


def test_a_dead_helper_costs_a_point() -> None:
    """With a timeout far below the interval, nacks arrive in time. Only one of the two helpers sends one."""
    config = GossipConfig(probe_timeout=10 * MILLISECOND, probe_interval=200 * MILLISECOND)
    world = World(4, seed=5, config=config)
    world.crash("n002")
    world.crash("n003")

    probe_of(world, "n000", "n002")

    assert world.machines["n000"].state.awareness.score == 1
    assert world.seen(PeerSuspected, node="n000", peer="n002")


def test_a_helper_sends_a_nack_only_if_requested() -> None:
    """The nack carries the requester's sequence number, and a later ack is not forwarded."""
    world = World(3)
    sent: list[tuple[str, object]] = []
    world.carry = lambda src, dst, message, transport, out: sent.append((dst, message))  # type: ignore[method-assign]

    for seq, nack in ((100, True), (200, False)):
        world.send_from("n000", "n001", IndirectPing(seq, "n002", 0, nack))
    world.run(SECOND)
    helpers = [message.seq for dst, message in sent if dst == "n002"]  # type: ignore[attr-defined]
    world.send_from("n002", "n001", Ack(helpers[0]))

    assert [message for dst, message in sent if dst == "n000"] == [Nack(100)]


def test_timeouts_are_not_scaled_in_plain_swim() -> None:
    """With a maximum multiplier of one, each failed probe takes a second."""
    world = World(5, seed=2, config=GossipConfig(awareness_max_multiplier=1))
    world.crash("n004")

    took = [ended - started for started, ended in (probe_of(world, "n000", "n004") for _ in range(2))]

    assert [round(t / SECOND) for t in took] == [1, 1]
