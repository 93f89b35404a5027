"""Packet delivery in a healthy network, under fault rules, and when a host dies (`sim.network`, `sim.links`)."""

import contextlib
from collections import Counter
from random import Random
from typing import Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from swarmsim.errors import ApiError
from swarmsim.machine import DATAGRAM, REPLY, STREAM, Address, Call, Disturbed, Handler, Outbox, Transport
from swarmsim.trace.events import FaultEnded, FaultStarted, HostCrashed, MessageDropped, RunEnded
from swarmsim.world.sim.links import (
    PORT_CONTROL,
    PORT_GOSSIP,
    RETRANSMIT_TIMEOUT,
    STALL_LIMIT,
    LinkOverride,
    NetworkLink,
    Normal,
)
from swarmsim.world.sim.rng import stream
from tests.world.sim.world import Script, Verdicts, World, always

B = Address("b", "x")
SECOND = 1_000_000


class Pair:
    """A world with two hosts, in which `a` sends to `b`."""

    def __init__(self, **settings: Any) -> None:
        self.world = World("a", "b", **settings)
        self.peer = Script()
        self.sender = self.world.run(Script()).out
        self.world.run(self.peer, "b")

    def send(self, message: Any, transport: Transport = STREAM) -> None:
        self.sender.now = self.world.env.now
        self.sender.send(B, message, transport)

    def send_at(self, at: int, message: Any, transport: Transport = STREAM) -> None:
        event = self.world.env.timeout(at - self.world.env.now)
        event.callbacks.append(lambda e: self.send(message, transport))

    def fault(self, name: str = "cut") -> int:
        return self.world.trace.record(FaultStarted(name, "partition", ("a",), (), None, ""), self.world.env.now, 0)


# ---- a healthy network ----
@pytest.mark.parametrize("transport", [STREAM, DATAGRAM])
def test_latency_is_drawn_from_an_inclusive_range(transport: Transport) -> None:
    """The distribution is uniform over whole microseconds, so exactly 3, 4 and 5 occur."""
    taken: Counter[int] = Counter()
    pair = Pair(latency=(3, 5))
    for i in range(300):
        pair.send_at(100 * i, i, transport)
    pair.world.until(100_000)

    for at, i in pair.peer.input_log:
        taken[at - 100 * i] += 1

    assert sorted(taken) == [3, 4, 5]
    assert min(taken.values()) > 60


def test_local_message_takes_an_event_but_no_time() -> None:
    world = World("a")
    other = Script()
    driver = world.run(Script())
    world.hosts["a"].spawn("y", other, {}, 0)

    driver.out.send(Address("a", "y"), "hello")
    before = list(other.input_log)
    world.until(0)

    assert before == []
    assert other.input_log == [(0, "hello")]


@settings(max_examples=40, deadline=None)
@given(st.integers(0, 10**6), st.lists(st.integers(0, 300), min_size=2, max_size=40))
def test_a_stream_arrives_in_order_even_when_a_later_packet_draws_a_shorter_delay(seed: int, pauses: list[int]) -> None:
    pair = Pair(seed=seed, latency=(10, 1_000))
    at = 0
    sent = []
    for i, pause in enumerate(pauses):
        at += pause
        sent.append(at)
        pair.send_at(at, i)
    pair.world.until(at + 10_000)

    assert pair.peer.received == list(range(len(pauses)))
    assert all(arrived - sent[i] >= 10 for arrived, i in pair.peer.input_log)


def test_datagrams_may_overtake_each_other() -> None:
    pair = Pair(latency=(10, 1_000))
    for i in range(50):
        pair.send(i, DATAGRAM)
    pair.world.until(10_000)

    assert sorted(pair.peer.received) == list(range(50))
    assert pair.peer.received != list(range(50))


def test_each_direction_has_its_own_random_stream() -> None:
    """Traffic from b to a does not change the latencies from a to b."""

    def arrivals(chatter: bool) -> list[tuple[Any, ...]]:
        pair = Pair(latency=(10, 1_000))
        if chatter:
            back = pair.world.hosts["b"].drivers["x"].out
            for i in range(20):
                back.send(Address("a", "x"), i)
        for i in range(20):
            pair.send_at(5_000 * i, i)
        pair.world.until(200_000)
        return pair.peer.input_log

    assert arrivals(chatter=True) == arrivals(chatter=False)


# ---- link overrides ----
@pytest.mark.parametrize(
    ("direction", "peers", "concerned"),
    [
        ("both", None, ["ab", "ac", "ba", "ca"]),
        ("in", None, ["ba", "ca"]),
        ("out", None, ["ab", "ac"]),
        ("both", frozenset("b"), ["ab", "ba"]),
        ("out", frozenset("c"), ["ac"]),
    ],
)
def test_override_applies_between_its_nodes_and_their_peers(direction: str, peers: Any, concerned: Any) -> None:
    override = LinkOverride(frozenset("a"), peers, direction)

    assert [src + dst for src in "abc" for dst in "abc" if src != dst and override.applies_to(src, dst)] == concerned


def test_later_override_wins_and_unset_fields_use_the_defaults() -> None:
    world = World("a", "b", "c")
    slow = LinkOverride(frozenset("a"), None, latency=(7, 7), loss=0.1)
    world.network.overrides = (
        slow,
        LinkOverride(frozenset("a"), frozenset("b"), latency=(9, 9)),
        LinkOverride(frozenset("c"), None, loss=0.2),
    )

    links = {src + dst: world.network.link(src, dst) for src, dst in ("ab", "ac", "bc", "bb")}

    assert {name: (link.latency_min, link.loss) for name, link in links.items()} == {
        "ab": (9, 0.1),
        "ac": (7, 0.2),
        "bc": (500, 0.2),
        "bb": (500, 0.0),
    }


def test_normal_latency_is_centered_on_its_mean_and_never_negative() -> None:
    latencies = [Normal(100, 60).draw(stream(1, "latency", str(i))) for i in range(500)]

    assert min(latencies) >= 0
    assert 90 < sum(latencies) / 500 < 115
    assert 0.55 < sum(40 <= d <= 160 for d in latencies) / 500 < 0.8


# ---- loss ------------------------------------------------------------------------------------------------------
def test_lost_datagrams_vanish_and_are_counted() -> None:
    pair = Pair(loss=0.3)
    for i in range(1_000):
        pair.send(i, DATAGRAM)
    pair.world.until(10_000)

    assert 620 < len(pair.peer.received) < 780
    assert pair.world.trace.counts == {"datagram lost": 1_000 - len(pair.peer.received)}


def test_a_stream_loses_nothing_and_resends_after_200_ms_doubling() -> None:
    """As in RFC 6298, a lost packet is resent after a timeout that doubles. Later packets wait behind it."""
    pair = Pair(loss=0.5, latency=(1, 1))
    for i in range(200):
        pair.send_at(i * 100 * SECOND, i)
    pair.world.until(200 * 100 * SECOND)

    late = Counter(at - 1 - i * 100 * SECOND for at, i in pair.peer.input_log)

    assert pair.peer.received == list(range(200))
    assert sorted(late)[:4] == [0, RETRANSMIT_TIMEOUT, 3 * RETRANSMIT_TIMEOUT, 7 * RETRANSMIT_TIMEOUT]
    assert 70 < late[0] < 130


def test_a_stream_with_losses_keeps_its_order() -> None:
    pair = Pair(loss=0.5)
    for i in range(200):
        pair.send_at(i * 1_000, i)
    pair.world.until(100 * SECOND)

    assert pair.peer.received == list(range(200))


def test_packet_loss_does_not_change_latencies() -> None:
    """Losses use their own random stream, so the remaining packets arrive at the same times as without loss."""
    lossless, lossy = Pair(latency=(10, 1_000)), Pair(latency=(10, 1_000), loss=0.4)
    for pair in (lossless, lossy):
        for i in range(100):
            pair.send_at(5_000 * i, i, DATAGRAM)
        pair.world.until(1_000_000)

    assert set(lossy.peer.input_log) < set(lossless.peer.input_log)


def test_loss_rng_is_created_only_when_needed() -> None:
    """A random stream takes two kilobytes, and a large swarm has many links."""
    created: list[Random] = []

    def make_rng() -> Random:
        created.append(stream(1, "loss"))
        return created[-1]

    link = NetworkLink("a", "b", stream(1, "latency"), make_rng, (1, 1), 0.0)
    link.draw_latency()
    before = len(created)
    passed = [link.passes(0.5) for _ in range(20)]

    expected = stream(1, "loss")
    assert (before, len(created)) == (0, 1)
    assert passed == [expected.random() >= 0.5 for _ in range(20)]


def test_stream_is_retransmitted_at_most_six_times() -> None:
    """The timeout of 200 ms is doubled five times before the sender stops waiting."""
    link = NetworkLink("a", "b", stream(1, "latency"), lambda: stream(1, "loss"), (1, 1), 0.0)

    assert link.draw_retransmit_delay(1.0) == RETRANSMIT_TIMEOUT * (2**6 - 1)
    assert link.draw_retransmit_delay(0.0) == 0


# ---- rules -----------------------------------------------------------------------------------------------------
def test_first_rule_that_drops_a_packet_wins() -> None:
    """The trace names that rule, and later rules are not consulted."""
    pair = Pair()
    first, second, third = always("delay", 5), always("drop", "second"), always("drop", "third")
    for rule in (first, second, third):
        pair.world.network.install(rule)

    pair.send("x")
    pair.world.until(10_000)

    assert [r.event.why for r in pair.world.trace.of(MessageDropped)] == ["second"]
    assert (first.asked, second.asked, third.asked) == (1, 1, 0)
    assert [m for m in pair.peer.received if m == "x"] == []


def test_delays_add_up_and_losses_combine() -> None:
    """docs/scenarios.md#timeline: faults overlap freely."""
    pair = Pair(latency=(100, 100))
    for rule in (always("delay", 1_000), always("delay", 200), always("lose", 0.5), always("lose", 0.5)):
        pair.world.network.install(rule)
    for i in range(1_000):
        pair.send(i, DATAGRAM)
    pair.world.until(10_000)

    arrived = [at for at, message in pair.peer.input_log if isinstance(message, int)]

    assert set(arrived) == {1_300}
    assert 190 < len(arrived) < 310


@pytest.mark.parametrize(
    ("transport", "acknowledged", "received"),
    [(DATAGRAM, True, ["to a"]), (STREAM, True, []), (STREAM, False, ["to a"])],
)
def test_a_rule_for_one_direction_stops_the_other_only_where_acknowledgements_are_needed(
    transport: Transport, acknowledged: bool, received: list[str]
) -> None:
    world = World("a", "b")
    world.network.needs_acks = acknowledged
    a, b = Script(), Script()
    da, db = world.run(a), world.run(b, "b")
    world.network.install(Verdicts(lambda src, dst, stream: ("drop", "in") if dst == "b" else None))

    da.out.send(B, "to b", transport)
    db.out.send(Address("a", "x"), "to a", transport)
    world.until(10_000)

    assert a.received == received
    assert b.received == []


def test_stalled_reply_resumes_although_a_firewall_blocks_new_connections() -> None:
    pair = Pair()
    partition = always("drop", "partition")
    firewall = Verdicts(lambda src, dst, stream: ("drop", "firewall") if dst == "b" else None)
    firewall.port = PORT_CONTROL
    for rule in (partition, firewall):
        pair.world.network.install(rule)
    pair.send("request", STREAM)
    pair.send("reply", REPLY)

    pair.world.network.remove(partition)
    pair.world.until(1_000)
    behind_the_firewall = pair.peer.received
    pair.world.network.remove(firewall)
    pair.world.until(2_000)

    assert behind_the_firewall == ["reply"]
    assert pair.peer.received == ["reply", "request"]


def test_duplicated_datagram_arrives_twice_and_stream_message_once() -> None:
    """TCP throws a second copy away."""
    pair = Pair(latency=(100, 100))
    pair.world.network.install(always("duplicate", 50))

    pair.send("udp", DATAGRAM)
    pair.send("tcp", STREAM)
    pair.world.until(10_000)

    assert [d for d in pair.peer.input_log if d[1] in ("udp", "tcp")] == [(100, "udp"), (100, "tcp"), (150, "udp")]


def test_packet_dropped_by_a_later_rule_is_not_duplicated() -> None:
    pair = Pair()
    pair.world.network.install(always("duplicate", 50))
    pair.world.network.install(always("drop", "cut"))

    pair.send("udp", DATAGRAM)
    pair.world.until(10_000)

    assert [m for m in pair.peer.received if m == "udp"] == []


def test_copies_of_a_datagram_are_lost_independently() -> None:
    pair = Pair()
    pair.world.network.install(always("duplicate", 50))
    pair.world.network.install(always("lose", 0.5))
    for i in range(400):
        pair.send(i, DATAGRAM)
    pair.world.until(10_000)

    times = Counter(message for message in pair.peer.received if isinstance(message, int))

    assert set(times.values()) == {1, 2}
    assert 70 < sum(n == 2 for n in times.values()) < 130


# ---- partitions ------------------------------------------------------------------------------------------------
def test_first_packet_dropped_by_a_partition_is_recorded_with_its_cause() -> None:
    """One event is recorded each time a link is blocked, not one per packet."""
    pair = Pair()
    fault = pair.fault()
    rule = always("drop", "cut", fault)
    pair.world.network.install(rule)
    for i in range(5):
        pair.send(i, DATAGRAM)
    pair.world.network.remove(rule)
    pair.send("through")
    again = always("drop", "again", pair.fault("again"))
    pair.world.network.install(again)
    pair.send("lost", DATAGRAM)

    dropped = [(r.event, r.cause) for r in pair.world.trace.of(MessageDropped)]

    assert dropped == [(MessageDropped("a", "b", "cut"), fault), (MessageDropped("a", "b", "again"), again.cause)]


def partitioned(until: int) -> Pair:
    """Partition a pair from time 0 to `until`, and send a stream message and a datagram every 500 ms."""
    pair = Pair(latency=(100, 100))
    rule = always("drop", "cut", pair.fault())
    pair.world.network.install(rule)
    pair.world.env.timeout(until).callbacks.append(lambda e: pair.world.network.remove(rule))
    for i in range(12):
        pair.send_at(i * SECOND // 2, f"s{i}")
        pair.send_at(i * SECOND // 2, f"d{i}", DATAGRAM)
    pair.world.until(10 * SECOND)
    return pair


def test_stream_stalls_during_a_partition_and_resumes_in_order() -> None:
    pair = partitioned(until=1_250_000)

    streams = [(at, message) for at, message in pair.peer.input_log if str(message).startswith("s")]

    assert [message for _, message in streams] == [f"s{i}" for i in range(12)]
    assert streams[:4] == [(1_250_100, "s0"), (1_250_100, "s1"), (1_250_100, "s2"), (1_500_100, "s3")]


def test_stream_drops_messages_that_stalled_for_two_seconds() -> None:
    """The stall watchdog of a Raft stream (transport/peer.go)."""
    pair = partitioned(until=3 * SECOND)

    streams = [message for message in pair.peer.received if str(message).startswith("s")]

    assert STALL_LIMIT == 2 * SECOND
    assert streams == [f"s{i}" for i in range(2, 12)]


def test_pushed_session_messages_stall_as_long_as_tcp_retransmits() -> None:
    """No deadline recovers a lost push: an agent with working heartbeats never asks for its assignments again."""
    link = Pair().world.network.link("a", "b")
    link.stall(0, "a call")
    link.stall(0, "assignments", pushed=True)

    assert link.release(60 * SECOND) == ["assignments"]
    assert link.release(60 * SECOND) == []


def test_datagrams_dropped_by_a_partition_are_lost() -> None:
    pair = partitioned(until=1_250_000)

    assert [message for message in pair.peer.received if str(message).startswith("d")] == [
        f"d{i}" for i in range(3, 12)
    ]


def test_a_long_partition_keeps_no_more_than_two_seconds_of_a_stream() -> None:
    pair = Pair()
    pair.world.network.install(always("drop", "cut"))
    for i in range(600):
        pair.send_at(i * SECOND // 10, i)
    pair.world.until(60 * SECOND)

    assert len(pair.world.network.link("a", "b").stalled) == 20 + 1


def test_link_stays_blocked_until_all_rules_are_removed() -> None:
    pair = Pair()
    first, second = always("drop", "one"), always("drop", "two")
    pair.world.network.install(first)
    pair.world.network.install(second)
    pair.send("x")
    pair.world.network.remove(first)
    pair.world.until(1_000)
    before = "x" in pair.peer.received
    pair.world.network.remove(second)
    pair.world.until(3_000)

    assert not before
    assert "x" in pair.peer.received


def test_rule_for_another_port_does_not_block_a_link() -> None:
    """Messages that stalled at a partition do not wait for a firewall that blocks only gossip."""
    pair = Pair()
    partition, firewall = always("drop", "cut"), always("drop", "blocked")
    firewall.port = PORT_GOSSIP
    pair.world.network.install(partition)
    pair.send("x")
    pair.world.network.install(firewall)
    pair.world.until(1_000)
    before = "x" in pair.peer.received
    pair.world.network.remove(partition)
    pair.world.until(3_000)

    assert not before
    assert "x" in pair.peer.received


def test_stalled_message_is_lost_when_its_sender_crashes() -> None:
    """A sender that has lost power cannot retransmit."""
    pair = Pair()
    rule = always("drop", "cut")
    pair.world.network.install(rule)
    pair.send("x")
    pair.world.until(1_000)
    pair.world.hosts["a"].crash("power", 0)
    pair.world.network.remove(rule)
    pair.world.until(5_000)

    assert "x" not in pair.peer.received


def test_stalled_message_is_lost_when_its_receiver_restarts() -> None:
    pair = Pair()
    rule = always("drop", "cut")
    pair.world.network.install(rule)
    pair.send("x")
    pair.world.until(1_000)
    pair.world.hosts["b"].crash("power", 0)
    pair.world.hosts["b"].start(0)
    pair.world.network.remove(rule)
    pair.world.until(5_000)

    assert "x" not in pair.peer.received


# ---- a process dies ----------------------------------------------------------------------------------------------
def lost(script: Script) -> list[tuple[Any, ...]]:
    return [entry for entry in script.input_log if entry[1] == "lost"]


def test_a_process_that_dies_resets_its_connections() -> None:
    """Every other host sees the reset after the one-way latency, with the crash as its cause."""
    world = World("a", "b", "c", latency=(10, 1_000))
    notified: list[tuple[int, int]] = []

    class Notes(Script):
        def on_lost(self, node: str, out: Outbox) -> Handler:
            notified.append((out.now, out.cause))
            return super().on_lost(node, out)

    for name in "abc":
        world.run(Notes(), name)
    crashed = world.hosts["a"].crash("process", 0)
    world.until(5_000)

    assert [cause for _, cause in notified] == [crashed, crashed]
    assert all(10 <= at <= 1_000 for at, _ in notified)


def test_an_engine_that_is_killed_resets_its_connections_too() -> None:
    pair = Pair()

    pair.world.hosts["a"].crash("engine", 0)
    pair.world.until(5_000)

    assert lost(pair.peer) == [(500, "lost", "a")]
    assert pair.world.hosts["a"].refuses_connections


def test_a_power_loss_is_silent() -> None:
    pair = Pair()

    pair.world.hosts["a"].crash("power", 0)
    pair.world.until(5_000)

    assert lost(pair.peer) == []


def test_host_resets_its_old_connections_after_a_power_loss() -> None:
    """Its kernel does not know these connections, and answers their packets with a reset."""
    pair = Pair()
    host = pair.world.hosts["a"]

    host.crash("power", 0)
    pair.world.until(5_000)
    host.start(0)
    pair.world.until(10_000)

    assert lost(pair.peer) == [(5_501, "lost", "a")]


def test_restarted_process_does_not_reset_connections_again() -> None:
    pair = Pair()
    host = pair.world.hosts["a"]

    host.crash("process", 0)
    pair.world.until(5_000)
    host.start(0)
    pair.world.until(10_000)

    assert lost(pair.peer) == [(500, "lost", "a")]


def test_reset_arrives_after_earlier_stream_messages() -> None:
    """As in TCP, data in flight arrives first, even if the reset draws a shorter latency."""
    for seed in range(20):
        pair = Pair(seed=seed, latency=(10, 1_000))
        for i in range(5):
            pair.send(i)
        pair.world.hosts["a"].crash("process", 0)
        pair.world.until(5_000)

        assert [e[1] for e in pair.peer.input_log if not isinstance(e[1], Disturbed)] == [0, 1, 2, 3, 4, "lost"]


def test_reset_is_blocked_by_partitions_and_delayed_like_other_packets() -> None:
    world = World("a", "b", "c", latency=(100, 100))
    b, c = Script(), Script()
    world.run(Script())
    world.run(b, "b")
    world.run(c, "c")
    world.network.install(Verdicts(lambda src, dst, stream: ("drop", "cut") if dst == "b" else ("delay", 5_000)))

    world.hosts["a"].crash("process", 0)
    world.until(50_000)

    assert lost(b) == []
    assert lost(c) == [(5_100, "lost", "a")]


def test_blocked_reset_arrives_when_the_partition_ends() -> None:
    """The reset is not sent if its host has lost power by then."""
    pair, other = Pair(), Pair()
    for each in (pair, other):
        cut, late = always("drop", "cut"), always("drop", "late")
        each.world.network.install(cut)
        each.world.network.install(late)
        each.world.hosts["a"].crash("process", 0)
        each.world.until(10_000)
        each.world.network.remove(cut)  # the other rule still blocks the link
        each.world.until(20_000)
        assert lost(each.peer) == []
        if each is other:
            each.world.hosts["a"].stay_off("power")
        each.world.network.remove(late)
        each.world.until(30_000)

    assert lost(pair.peer) == [(20_501, "lost", "a")]
    assert lost(other.peer) == []


def test_a_host_whose_process_is_dead_refuses_connections() -> None:
    """The kernel still answers, unlike on a host without power."""
    answers: list[Any] = []
    world = World("a", "b", latency=(100, 100))

    def ask(message: Any, out: Outbox) -> Any:
        if isinstance(message, Disturbed):
            return
        try:
            yield out.call(B, "?", 10_000)
        except ApiError as error:
            answers.append((message, error.text, out.now))

    world.run(Script(message=ask))
    world.run(Script(), "b")
    world.hosts["b"].crash("process", 0)
    world.until(5_000)
    world.deliver("process")
    world.until(9_000)
    world.hosts["b"].start(0)
    world.hosts["b"].crash("power", 0)
    world.deliver("power")
    world.until(50_000)

    assert answers == [
        ("process", "connection error: b refused the connection", 5_001 + 200),
        ("power", "context deadline exceeded", 9_001 + 10_000),
    ]


def test_a_refusal_was_caused_by_the_crash() -> None:
    world = World("a", "b")

    def ask(message: Any, out: Outbox) -> Any:
        try:
            yield out.call(B, "?", 10_000)
        except ApiError as error:
            out.emit(RunEnded(error.text))

    world.run(Script(message=ask))
    crashed = world.hosts["b"].crash("process", 0)
    world.deliver("go")
    world.until(5_000)

    assert [r.cause for r in world.trace.of(RunEnded)] == [crashed]


def test_messages_to_a_crashed_host_are_lost_silently() -> None:
    pair = Pair()
    pair.world.hosts["b"].crash("process", 0)
    pair.send("x")
    pair.world.until(1_000)
    pair.world.hosts["b"].start(0)
    pair.world.until(5_000)

    assert "x" not in pair.peer.received


def test_message_in_flight_is_delivered_to_a_restarted_host() -> None:
    """Unlike in TCP, a packet does not remember which incarnation of the host it was sent to."""
    pair = Pair(latency=(1_000, 1_000))
    pair.send("x")
    pair.world.hosts["b"].crash("power", 0)
    pair.world.hosts["b"].start(0)
    pair.world.until(5_000)

    assert "x" in pair.peer.received


# ---- sleeping machines and quiet links ----
def test_sleeping_machines_are_notified_of_every_change_with_its_cause() -> None:
    world = World("a", "b", "c")
    notified: list[tuple[str, int]] = []

    def note(message: Any, out: Outbox) -> Handler:
        notified.append((message.node, out.cause))
        return None

    world.run(Script(message=note))
    world.network.sleepers[Address("a", "x")] = None
    started = world.trace.record(FaultStarted("f", "loss", ("b",), (), None, ""), 0, 0)
    rule = always("lose", 0.1, started)
    world.network.install(rule)
    ended = world.trace.record(FaultEnded("f", "loss", ("b",)), 0, started)
    world.network.remove(rule, ended)
    crashed = world.hosts["b"].crash("power", started)
    up = world.hosts["b"].start(crashed)

    assert notified == [("", started), ("", ended), ("b", crashed), ("b", up)]


def test_only_running_registered_sleepers_are_notified() -> None:
    world = World("a", "b", "c")
    a, b = Script(), Script()
    world.run(a)
    world.run(b, "b")
    world.network.sleepers[Address("a", "x")] = None
    world.network.sleepers[Address("c", "x")] = None  # nothing runs there

    world.network.install(always("lose", 0.1))
    world.hosts["a"].crash("power", 0)
    world.network.install(always("lose", 0.1))

    assert a.received == [Disturbed("")]
    assert b.received == []


def test_link_is_quiet_only_without_rules_loss_and_crashed_ends() -> None:
    world = World("a", "b", "c")
    quiet = world.network.is_quiet
    rule = always("lose", 0.0)

    results = [quiet("a", "b")]
    world.network.install(rule)
    results.append(quiet("a", "b"))
    world.network.remove(rule)
    world.hosts["c"].crash("power", 0)
    results += [quiet("a", "b"), quiet("a", "c")]
    world.network.exact = True
    results.append(quiet("a", "b"))

    assert results == [True, False, True, False, False]
    assert not World("a", "b", loss=0.1).network.is_quiet("a", "b")


def test_rule_disturbs_only_the_affected_hosts_at_its_port() -> None:
    """Managers keep skipping heartbeats while a worker is cut off."""
    world = World("m1", "m2", "w1")
    network = world.network
    firewall = always("drop", "firewall")
    firewall.affects = lambda nodes: "w1" in nodes  # type: ignore[method-assign]

    results = []
    for port in (0, 2377, 7946):
        firewall.port = port
        network.install(firewall)
        results.append(
            (network.is_quiet("m1", "m2"), network.is_quiet("m1", "w1"), network.disturbed_for_gossip("m1") is None)
        )
        network.remove(firewall)

    assert results == [(True, False, True), (True, False, False), (True, True, True)]


def test_outbox_is_not_quiet_if_its_own_host_is_down() -> None:
    world = World("a", "b")
    driver = world.run(Script())

    assert driver.out.quiet("b")
    world.hosts["a"].set_up(False)
    assert not driver.out.quiet("b")


# ---- causes of silence ----
def test_silence_towards_another_host_is_the_fallback_cause() -> None:
    """A worker's heartbeats go through m2, so the packet was lost on the link to m2."""
    world = World("m1", "m2", "w1")
    world.network.record_silence("w1", 7, "m2")

    assert world.network.silence_cause("w1", "m1", 0) == 7
    assert world.network.silence_cause("w1", "m1", 1) == 0


def test_latest_silence_towards_the_listener_is_the_cause() -> None:
    world = World("m1", "m2", "w1")
    for seq, by in ((5, "m1"), (6, "m1"), (7, "m2")):
        world.network.record_silence("w1", seq, by)

    assert world.network.silence_cause("w1", "m1", 0) == 6


@pytest.mark.parametrize(
    ("node_up", "way_open", "since", "expected_cause"),
    [
        (True, True, 10, 7),  # the silence started within the period
        (True, True, 11, 0),  # the silence has ended
        (False, True, 11, 7),  # the node is still off
        (True, False, 11, 0),  # the link is blocked, but that did not cause the recorded silence
    ],
)
def test_a_silence_that_began_earlier_counts_while_it_lasts(
    node_up: bool, way_open: bool, since: int, expected_cause: int
) -> None:
    world = World("m1", "w1")
    world.env.run(10)
    world.network.record_silence("w1", 7)
    world.hosts["w1"].set_up(node_up)
    world.network.link("w1", "m1").blocked = not way_open

    assert world.network.silence_cause("w1", "m1", since) == expected_cause


@pytest.mark.parametrize(("way_open", "since", "expected_cause"), [(True, 10, 7), (True, 11, 0), (False, 11, 7)])
def test_blocked_link_is_the_cause_while_it_stays_blocked(way_open: bool, since: int, expected_cause: int) -> None:
    world = World("m1", "w1")
    world.env.run(10)
    world.network.record_silence("w1", 7, "m1")
    world.network.link("w1", "m1").blocked = not way_open

    assert world.network.silence_cause("w1", "m1", since) == expected_cause


def test_blame_sets_the_cause_of_later_events() -> None:
    world = World("a", "b")
    root = world.trace.record(RunEnded("root"), 0, 0)

    def blames(message: Any, out: Outbox) -> Handler:
        out.blame("b", 0)
        out.emit(RunEnded("because of b"))
        return None

    world.run(Script(message=blames))
    world.deliver("nothing yet", cause=root)
    crashed = world.hosts["b"].crash("power", 0)
    world.deliver("now", cause=root)

    assert [(r.cause, type(r.event)) for r in world.trace][1:] == [
        (root, RunEnded),
        (0, HostCrashed),
        (crashed, RunEnded),
    ]


def test_call_carries_its_deadline_and_target_machine() -> None:
    """A manager's proxy serves calls for machines that do not run there, and passes the deadline on."""
    world = World("a", "b")
    seen: list[Call] = []

    def keep(call: Call, out: Outbox) -> Handler:
        seen.append(call)
        return None

    def ask(message: Any, out: Outbox) -> Any:
        with contextlib.suppress(ApiError):
            yield out.call(Address("b", "dispatcher"), "?", 7_000)

    world.run(Script(message=ask))
    world.hosts["b"].spawn("api", Script(call=keep), {}, 0)
    world.hosts["b"].proxy = "api"
    world.deliver("go")
    world.until(20_000)

    assert [(c.src, c.deadline, c.service) for c in seen] == [(Address("a", "x"), 7_000, "dispatcher")]
