"""Sessions and heartbeats (SwarmKit manager/dispatcher/dispatcher.go, nodes.go, period.go)."""

from random import Random

import pytest

from swarmsim.api.heartbeat import random_period
from swarmsim.api.messages import (
    AssignmentsRequest,
    HeartbeatRequest,
    MembersChanged,
    RemoveNode,
    SessionEnded,
    SessionMessage,
    SessionRequest,
    ToAgent,
    UpdateTaskStatusRequest,
    WakeAgent,
)
from swarmsim.api.objects import EncryptionKey, Node, NodeDescription
from swarmsim.api.specs import ClusterSpec, NodeSpec
from swarmsim.api.states import TaskState
from swarmsim.errors import ApiError
from swarmsim.machine import Address, Disturbed
from swarmsim.swarm.manager.controlapi import ControlApi
from swarmsim.swarm.manager.dispatcher.limits import RateLimit
from swarmsim.trace.events import NodeRegistered
from .world import DOWN, HOUR, MS, READY, SECOND, UNKNOWN, World, node, refusal, task

LEADER_CHANGE = 'Node moved to "unknown" state due to leadership change in cluster'


def test_a_node_that_registers_twice_gets_two_session_ids() -> None:
    """Each registration starts a new session (SwarmKit TestRegisterTwice)."""
    world = World(node("w1")).start()

    first, second = world.register(), world.register()

    assert first.session_id != second.session_id
    assert len(world.manager.events(NodeRegistered)) == 2


def test_the_fourth_registration_of_a_node_that_was_unknown_is_refused() -> None:
    """A known node can register three times within 8 s (SwarmKit TestRegisterExceedRateLimit)."""
    world = World(node("w1")).start()
    for _ in range(3):
        world.register()

    request = SessionRequest("w1", None, "")
    assert refusal(world, request) == ("Unavailable", "node w1 exceeded rate limit count of registrations")


def test_a_brand_new_nodes_first_registration_is_not_counted() -> None:
    """The node has no session entry yet, so four registrations pass and the fifth fails."""
    world = World().start()
    world.manager.create(node("w1", UNKNOWN))
    for _ in range(4):
        world.register()

    assert refusal(world, SessionRequest("w1", None, ""))[0] == "Unavailable"


def test_the_rate_limit_resets_after_eight_seconds() -> None:
    """The time counts from the last accepted attempt. Refused attempts do not extend it."""
    limit = RateLimit()
    assert [limit.allows(at * SECOND) for at in (0, 1, 2, 3, 9, 10)] == [True, True, True, False, False, False]
    assert limit.allows(10 * SECOND + 1)


def test_an_unknown_node_cannot_register() -> None:
    world = World().start()

    assert refusal(world, SessionRequest("ghost", None, "")) == ("NotFound", "node not found")


def test_a_registration_is_answered_when_the_node_is_ready_in_the_store() -> None:
    """The response waits for the next batch, at most 100 ms."""
    world = World(node("w1", UNKNOWN)).start()
    id = world.send(SessionRequest("w1", None, "", "10.1.1.1"), "w1")
    assert id not in world.manager.answers

    world.run(100 * MS)

    assert world.state("w1") == (READY, "")
    assert world.store.nodes["w1"].status.addr == "10.1.1.1"
    assert world.manager.answers[id].node.status.state is READY


def test_the_first_message_has_a_session_and_the_managers() -> None:
    """The first message also has the node's own object (SwarmKit TestSession)."""
    world = World(node("w1")).start()

    message = world.register()

    assert message.session_id
    assert message.managers == ("m1",)
    assert message.node.id == "w1"


def test_reconnecting_to_a_live_session_keeps_its_id_and_is_not_rate_limited() -> None:
    """Within the grace period, a reconnection writes READY again and does not restart the heartbeat timer."""
    world = World(node("w1")).start()
    session = world.register().session_id
    last_beat = world.dispatcher.sessions["w1"].pulse
    world.run(3 * SECOND)

    for _ in range(9):
        assert world.register(session=session, engine_version="29").session_id == session

    assert world.store.nodes["w1"].description.engine_version == "29"
    assert world.dispatcher.sessions["w1"].pulse == last_beat
    assert len(world.manager.events(NodeRegistered)) == 1


def test_a_heartbeat_is_answered_with_the_time_to_the_next() -> None:
    """A heartbeat without a valid session is refused (SwarmKit TestHeartbeat)."""
    world = World(node("w1")).start()
    world.register()

    assert refusal(world, HeartbeatRequest("w1", "")) == ("InvalidArgument", "session invalid")
    assert refusal(world, HeartbeatRequest("w1", "wrong")) == ("InvalidArgument", "session invalid")
    assert refusal(world, HeartbeatRequest("w9", "x")) == ("NotFound", "node not registered")
    assert 4_500 * MS <= world.beat().period <= 5_500 * MS
    assert world.state("w1")[0] is READY


def test_a_node_without_heartbeats_is_down_after_three_periods() -> None:
    """A node that registers but sends no heartbeat is soon DOWN (SwarmKit TestHeartbeatTimeout)."""
    world = World(node("w1"), period=100 * MS).start()
    session = world.register().session_id
    grace = world.dispatcher.sessions["w1"].grace

    world.run(700 * MS)

    assert grace <= 600 * MS
    assert world.state("w1") == (DOWN, "heartbeat failure")
    assert refusal(world, HeartbeatRequest("w1", session)) == ("NotFound", "node not registered")


def test_the_grace_is_three_times_the_randomized_period() -> None:
    """The grace period is 13.5 to 16.5 s and changes with each heartbeat."""
    world = World(node("w1")).start()
    world.register()
    graces = []
    for _ in range(50):
        pulse = world.beat()
        graces.append(world.dispatcher.sessions["w1"].grace)
        assert graces[-1] == 3 * pulse.period

    assert 13_500 * MS <= min(graces) < 14 * SECOND
    assert 16 * SECOND < max(graces) <= 16_500 * MS


def test_random_periods_stay_within_epsilon() -> None:
    """A period varies by up to 0.5 s, or by its own length if that is shorter (SwarmKit TestPeriodChooser)."""
    rng = Random(1)
    draws = [random_period(5 * SECOND, rng) for _ in range(1024)]
    short = [random_period(100 * MS, rng) for _ in range(1024)]

    assert 4_500 * MS <= min(draws) < max(draws) <= 5_500 * MS
    assert 0 <= min(short) < max(short) <= 200 * MS


def test_a_session_with_timely_heartbeats_never_expires() -> None:
    """Heartbeats and registrations restart the timer (SwarmKit TestHeartbeatBeat, TestHeartbeatReactivate)."""
    world = World(node("w1")).start()
    world.register()
    for _ in range(6):
        world.beat()
        world.run(13 * SECOND)
    assert not world.expired()

    world.beat()
    world.run(17 * SECOND)
    assert len(world.expired()) == 1
    assert world.expired()[0].silent == world.expired()[0].grace

    world.register()
    world.run(17 * SECOND)
    assert len(world.expired()) == 2


def test_a_new_period_applies_from_the_next_heartbeat() -> None:
    """The period is set by `docker swarm update --dispatcher-heartbeat` (SwarmKit TestHeartbeatUpdate)."""
    world = World(node("w1")).start()
    world.register()
    before = world.dispatcher.sessions["w1"].grace
    cluster = world.store.cluster
    assert cluster is not None

    world.manager.write(cluster.evolve(spec=ClusterSpec(heartbeat_period=20 * SECOND)))
    assert world.dispatcher.sessions["w1"].grace == before

    assert 19_500 * MS <= world.beat().period <= 20_500 * MS


def test_a_new_leader_marks_all_nodes_unknown_but_those_that_are_down() -> None:
    """The status of an UNKNOWN node has SwarmKit's message about the change of leader."""
    world = World(node("w1"), node("w2", DOWN), node("w3", UNKNOWN)).start()
    world.run(SECOND)

    assert [world.state(f"w{i}") for i in (1, 2, 3)] == [(UNKNOWN, LEADER_CHANGE), (DOWN, ""), (UNKNOWN, LEADER_CHANGE)]
    assert list(world.dispatcher.down) == ["w2"]


def test_an_unknown_node_has_twice_the_grace_period() -> None:
    """After 27 to 33 s the node is DOWN, with a different message."""
    world = World(*(node(f"w{i}") for i in range(40))).start()
    world.run(26_900 * MS)
    assert not world.expired()

    world.run(6_300 * MS)

    assert len(world.expired()) == 40
    assert all(27 * SECOND <= e.silent <= 33 * SECOND for e in world.expired())
    assert world.state("w1") == (DOWN, 'heartbeat failure for node in "unknown" state')


def test_unknown_nodes_are_written_two_hundred_at_a_time() -> None:
    """The store splits a batch into transactions of at most 200 changes."""
    world = World(*(node(f"w{i}") for i in range(401))).start()

    assert [len(changes) for _, changes in world.manager.commits[1:]] == [200, 200, 1]


def test_a_broken_stream_changes_nothing() -> None:
    """Only the heartbeat's timer makes a node DOWN; DISCONNECTED never occurs."""
    world = World(node("w1")).start()
    world.register()
    commits = len(world.manager.commits)

    world.dispatcher.on_lost("w1", world.manager.machines["dispatcher"])
    world.run(10 * SECOND)

    assert world.state("w1")[0] is READY
    assert len(world.manager.commits) == commits


def test_a_node_that_is_marked_down_keeps_the_description_of_a_waiting_registration() -> None:
    """`markNodeNotReady`: the timer expires between the registration and its batch, so DOWN is written."""
    world = World(node("w1")).start()
    world.register()
    entry = world.dispatcher.sessions["w1"]
    world.run(entry.pulse.at + entry.grace - 1 - world.now)
    id = world.send(SessionRequest("w1", NodeDescription("w1", engine_version="99"), ""), "w1")
    world.run(1)
    waiting, expired = id not in world.manager.answers, len(world.expired())

    world.run(100 * MS)

    assert (waiting, expired) == (True, 1)
    assert world.state("w1") == (DOWN, "heartbeat failure")
    assert world.store.nodes["w1"].description.engine_version == "99"


def test_a_session_message_is_sent_whenever_its_contents_change() -> None:
    """Each message has the current node object, managers and keys. A change of the node's status sends none."""
    world = World(node("w1"), node("w2")).start()
    world.register("w1")
    world.register("w2")
    world.manager.sent.clear()
    w1: Node = world.store.nodes["w1"]

    world.manager.write(w1.evolve(spec=w1.spec.__class__(labels={"a": "1"})))
    world.members = ("m1", "m2")
    world.manager.send("dispatcher", MembersChanged(world.members))
    cluster = world.store.cluster
    assert cluster is not None
    world.manager.write(cluster.evolve(network_keys=(EncryptionKey("gossip", 1, "k"),)))
    world.register("w1", session=world.dispatcher.sessions["w1"].id)

    contents = [(m.node.spec.labels, m.managers, len(m.network_keys)) for m in world.pushed("w1", SessionMessage)]
    assert contents == [({"a": "1"}, ("m1",), 0), ({"a": "1"}, ("m1", "m2"), 0), ({"a": "1"}, ("m1", "m2"), 1)]
    assert len(world.pushed("w2", SessionMessage)) == 2


def test_messages_go_through_the_manager_that_the_agent_is_connected_to() -> None:
    """When a session moves, its latest route is used."""
    world = World(node("w1")).start()
    session = world.register(via="m2").session_id
    world.manager.send("dispatcher", MembersChanged(("m1",)))
    world.register(session=session)
    world.manager.send("dispatcher", MembersChanged(("m1",)))

    routes = [(dst, type(m)) for _, dst, m in world.manager.sent]
    assert routes == [(Address("m2", "api"), ToAgent), (Address("w1", "agent"), SessionMessage)]


def test_a_dispatcher_that_stops_ends_all_streams() -> None:
    """Each stream gets a last message and then Aborted `node must disconnect`. Unregistered nodes have no stream."""
    world = World(node("w1"), node("w2")).start()
    first = world.register("w1")

    world.manager.stop("dispatcher")

    last, end = world.pushed("w1")
    assert (last.session_id, last.managers) == (first.session_id, first.managers)
    assert end == SessionEnded(first.session_id, "node must disconnect")
    assert world.pushed("w2") == []
    assert world.state("w1")[0] is READY


def test_tasks_are_orphaned_when_their_node_has_been_down_for_a_day() -> None:
    """For tasks from ASSIGNED to RUNNING only the state changes. The node's other tasks are rewritten unchanged."""
    tasks = [
        task("t1", TaskState.ASSIGNED),
        task("t2", TaskState.RUNNING),
        task("t3", TaskState.COMPLETE),
        task("t4", TaskState.RUNNING, node_id="w2"),
        task("t5", TaskState.PENDING),
    ]
    world = World(node("w1"), node("w2"), *tasks).start()
    world.register("w1")
    world.run(20 * SECOND)
    assert world.state("w1")[0] is DOWN
    before = {t.id: t.version for t in world.store.tasks.values()}

    world.run(24 * HOUR)

    states = {t.id: t.status.state.name for t in world.store.tasks.values()}
    assert states == {"t1": "ORPHANED", "t2": "ORPHANED", "t3": "COMPLETE", "t4": "RUNNING", "t5": "PENDING"}
    assert world.store.tasks["t2"].status.timestamp == 0
    assert sorted(id for id, version in before.items() if world.store.tasks[id].version != version) == [
        "t1",
        "t2",
        "t3",
        "t5",
    ]


def test_a_node_that_returns_keeps_its_tasks() -> None:
    """A registration removes the node from the list of down nodes."""
    world = World(node("w1"), task("t1", TaskState.RUNNING)).start()
    world.register()
    world.run(20 * SECOND)
    world.run(23 * HOUR)
    assert world.state("w1")[0] is DOWN

    world.register()
    world.manager.disturbed = False
    world.beat(skipping=True)
    world.run(3 * HOUR)

    assert world.state("w1")[0] is READY
    assert world.store.tasks["t1"].status.state is TaskState.RUNNING


def test_a_new_leader_gives_a_node_that_is_down_another_day() -> None:
    """The 24-hour timer restarts."""
    world = World(node("w1", DOWN), task("t1", TaskState.RUNNING)).start()
    world.run(24 * HOUR - 1)
    assert world.store.tasks["t1"].status.state is TaskState.RUNNING

    world.run(2)
    assert world.store.tasks["t1"].status.state is TaskState.ORPHANED


REMOVED = ("PermissionDenied", "Permission denied: node w1 was removed from swarm")


def remove(world: World, name: str) -> None:
    world.manager.add_machine(ControlApi("m1", world.store, lambda: ("m1",), lambda host: True), "controlapi")
    id = world.manager.request("controlapi", RemoveNode(name, force=True))
    assert not isinstance(world.manager.answers[id], ApiError), world.manager.answers[id]


def test_all_requests_of_a_removed_node_are_refused() -> None:
    """Every request of a removed node gets the same error (SwarmKit TestManager)."""
    world = World(node("w1")).start()
    session = world.register().session_id
    remove(world, "w1")

    for request in (
        HeartbeatRequest("w1", session),
        SessionRequest("w1", None, session),
        AssignmentsRequest("w1", session),
        UpdateTaskStatusRequest("w1", session, ()),
    ):
        assert refusal(world, request) == REMOVED
    world.run(30 * SECOND)
    assert not world.expired()


# ---- skipped heartbeats -----------------------------------------------------------------------------------------


@pytest.fixture
def skipping() -> World:
    """Return a world in which w1 and the dispatcher have agreed that w1's next heartbeats are skipped."""
    world = World(node("w1"), node("w2")).start()
    world.register("w1")
    world.register("w2")
    world.manager.disturbed = False
    assert world.beat("w1", skipping=True).skipping
    return world


def test_a_node_that_skips_heartbeats_does_not_expire(skipping: World) -> None:
    skipping.run(HOUR)

    assert [e.node for e in skipping.expired()] == ["w2"]


def test_a_disturbance_does_not_renew_a_session_that_is_not_skipping(skipping: World) -> None:
    """Only sessions that skip heartbeats are fast-forwarded to the current time."""
    for _ in range(8):
        skipping.run(3 * SECOND)
        skipping.manager.disturbed = True
        skipping.manager.send("dispatcher", Disturbed(""))

    assert "w2" in [e.node for e in skipping.expired()]


def test_a_disturbance_of_another_worker_does_not_end_skipping(skipping: World) -> None:
    """A disturbance concerns one host, and a worker's session depends only on that worker and the managers."""
    skipping.manager.disturbed = True
    skipping.manager.send("dispatcher", Disturbed("w2"))
    assert skipping.dispatcher.sessions["w1"].skips_heartbeats

    skipping.manager.send("dispatcher", Disturbed("m1"))
    assert not skipping.dispatcher.sessions["w1"].skips_heartbeats
    skipping.run(17 * SECOND)
    assert "w1" in [e.node for e in skipping.expired()]


def test_heartbeats_are_not_skipped_while_the_network_is_disturbed() -> None:
    """The response must refuse the skipping, or the agent would stop sending heartbeats anyway."""
    world = World(node("w1")).start()
    world.register()

    assert not world.beat(skipping=True).skipping


def test_a_heartbeat_sent_before_a_disturbance_does_not_start_skipping() -> None:
    """The sender may have lost power since then, so its session must expire if no further heartbeat arrives."""
    world = World(node("w1")).start()
    world.register()
    world.manager.disturbed = False
    beat = HeartbeatRequest("w1", world.dispatcher.sessions["w1"].id, skipping=True, at=world.now)

    world.run(100 * MS)
    world.manager.send("dispatcher", Disturbed("w1"))

    assert not world.answer(beat, "w1").skipping
    world.run(17 * SECOND)
    assert [e.node for e in world.expired()] == ["w1"]


def test_a_skipping_node_is_woken_when_the_period_changes(skipping: World) -> None:
    """Only the answer to a heartbeat brings the new period."""
    cluster = skipping.store.cluster
    assert cluster is not None
    session = skipping.dispatcher.sessions["w1"].id
    skipping.run(HOUR)

    skipping.manager.write(cluster.evolve(spec=ClusterSpec(heartbeat_period=SECOND)))

    assert skipping.pushed("w1", WakeAgent) == [WakeAgent(session)]
    assert skipping.pushed("w2", WakeAgent) == []
    last = skipping.dispatcher.sessions["w1"].pulse
    assert skipping.now - last.period < last.at <= skipping.now


def test_a_skipping_node_is_woken_when_it_is_removed(skipping: World) -> None:
    """The node must send a heartbeat and have it refused, as it would within 5.5 s without skipping."""
    remove(skipping, "w1")

    assert len(skipping.pushed("w1", WakeAgent)) == 1


def test_the_stream_of_a_node_that_is_down_ends_with_its_next_event() -> None:
    """dispatcher.go `Session`: after each event the session is looked up; the write of DOWN is such an event."""
    world = World(node("w1"), node("w2")).start()
    session = world.register("w1").session_id
    world.register("w2")

    world.run(17 * SECOND)

    assert world.state("w1") == (DOWN, "heartbeat failure")
    assert world.pushed("w1", SessionEnded) == [SessionEnded(session, "node not registered")]
    world.manager.write(world.store.nodes["w1"].evolve(spec=NodeSpec({"a": "b"})))
    assert len(world.pushed("w1", SessionEnded)) == 1


def test_only_a_registration_that_succeeds_takes_a_node_from_the_down_list() -> None:
    """dispatcher.go `markNodeReady` does this after the batch. A node marked DOWN meanwhile is not orphaned later."""
    world = World(node("w1", DOWN)).start()
    assert list(world.dispatcher.down) == ["w1"]

    world.send(SessionRequest("w1", NodeDescription("w1"), ""), "w1")
    assert list(world.dispatcher.down) == ["w1"]
    world.run(100 * MS)
    assert list(world.dispatcher.down) == []


@pytest.mark.parametrize("latency", [0, SECOND])
def test_registrations_that_wait_are_refused_when_the_dispatcher_stops(latency: int) -> None:
    """dispatcher.go `Stop` wakes every call that waits for a batch, even if the batch is already in progress."""
    world = World(node("w1", DOWN)).start()
    world.manager.commit_latency = latency
    id = world.send(SessionRequest("w1", NodeDescription("w1"), ""), "w1")
    world.run(100 * MS if latency else 0)

    world.manager.stop("dispatcher")

    answer = world.manager.answers[id]
    assert (answer.code, answer.text) == ("Aborted", "dispatcher is stopped")


def test_a_late_registration_wakes_the_agent_whose_session_it_replaces(skipping: World) -> None:
    """The agent abandoned that request and registered again. Its next heartbeat must be sent so that it is refused."""
    session = skipping.dispatcher.sessions["w1"].id

    skipping.register("w1", session="")

    assert skipping.pushed("w1", WakeAgent) == [WakeAgent(session)]
    assert refusal(skipping, HeartbeatRequest("w1", session)) == ("InvalidArgument", "session invalid")


def test_a_registration_that_races_with_the_expiry_of_its_session_is_refused() -> None:
    """Otherwise DOWN would be written last, and a node with a session would stay DOWN. The agent registers again."""
    world = World(node("w1")).start()
    first = world.register()
    expiry = world.dispatcher.sessions["w1"].pulse.at + world.dispatcher.sessions["w1"].grace
    world.run(expiry - world.now - 1)

    assert refusal(world, SessionRequest("w1", NodeDescription("w1"), first.session_id)) == (
        "InvalidArgument",
        "session invalid",
    )
    assert world.state("w1")[0] is DOWN
    world.register("w1", session=first.session_id)
    assert world.state("w1")[0] is READY


def test_a_late_request_for_an_abandoned_stream_is_canceled() -> None:
    """The agent is connected elsewhere by then, so messages must not follow the route of the late request."""
    world = World(node("w1")).start()
    id = world.register().session_id
    world.answer(SessionRequest("w1", None, id, stream=2), "w1", via="m2")
    world.answer(AssignmentsRequest("w1", id, stream=3), "w1", via="m2")
    open_ = world.dispatcher.sessions["w1"].assignments

    assert refusal(world, SessionRequest("w1", None, id, stream=1)) == ("Canceled", "context canceled")
    assert refusal(world, AssignmentsRequest("w1", id, stream=1)) == ("Canceled", "context canceled")

    session = world.dispatcher.sessions["w1"]
    assert (session.via, session.assignments) == ("m2", open_)
