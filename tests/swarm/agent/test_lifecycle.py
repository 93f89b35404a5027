"""How an agent starts, describes its node, and gives up (SwarmKit agent/agent.go, node/node.go)."""

import pytest

from swarmsim.api.messages import AgentFailed, CertificateReplaced, SessionEnded, SessionRequest
from swarmsim.api.objects import NodeCsiInfo, NodeDescription
from swarmsim.errors import ApiError
from swarmsim.machine import Address, Machine
from swarmsim.swarm.agent.session import FirstSessionTracker
from tests.world.sim.world import World as Hosts
from .world import REFUSED, SECOND, World

UNTRUSTED = ApiError("Internal", 'connection error: desc = "transport: x509: certificate signed by unknown authority"')


class Listener(Machine):
    """A fake supervisor that records the messages it receives."""

    def __init__(self) -> None:
        self.received: list[object] = []

    def on_message(self, src: Address, message: object, out: object) -> None:
        self.received.append(message)


class LimitedTracker:
    """A session tracker that gives up when the `limit`-th session is closed."""

    def __init__(self, limit: int) -> None:
        self.limit = limit
        self.sessions = self.closures = 0
        self.error = ApiError("Unknown", "enough")

    def established(self) -> None:
        self.sessions += 1

    def failed(self, error: ApiError) -> None:
        assert error == REFUSED

    def closed(self) -> ApiError | None:
        self.closures += 1
        return self.error if self.closures >= self.limit else None


def sessions(world: World) -> list[tuple[int, str, str]]:
    """Return (time, offered session ID, hostname) for each session request."""
    return [(at, r.session_id, r.description.hostname) for at, _, r in world.requests(SessionRequest)]


# -- the node's description --


def test_only_a_new_certificate_issuer_reopens_the_session() -> None:
    """A new issuer of the TLS certificate restarts the session at once."""
    world = World().start()
    world.manager.send("agent", CertificateReplaced("root-1"))
    world.run(SECOND)
    world.manager.send("agent", CertificateReplaced("root-1"))
    world.run(SECOND)
    assert len(sessions(world)) == 2

    world.manager.send("agent", CertificateReplaced("root-2"))
    world.run(0)

    assert len(sessions(world)) == 3
    assert [r.description.tls_issuer for _, _, r in world.requests(SessionRequest)] == ["", "root-1", "root-2"]


def test_descriptions_are_compared_by_value() -> None:
    """Missing and empty lists are equal; CSI plugins and their topology count (SwarmKit TestNodeDescriptionsEqual)."""
    plain = NodeDescription("w1")
    with_csi = plain.evolve(csi=(NodeCsiInfo("csi", "n1", {"zone": "Z1"}),))

    assert plain == NodeDescription("w1", engine_labels={}, csi=())
    assert with_csi != plain
    assert with_csi != plain.evolve(csi=(NodeCsiInfo("csi", "n1", {"zone": "Z2"}),))
    assert with_csi == plain.evolve(csi=(NodeCsiInfo("csi", "n1", {"zone": "Z1"}),))


# -- starting and stopping --
def test_an_agent_cannot_be_started_twice() -> None:
    """A second start is an error, and stopping an agent that does not run does nothing (SwarmKit TestAgentStartStop).

    SwarmKit's agent returns both errors itself. Here the agent is a machine, which its host starts and stops.
    """
    host = Hosts("w1").hosts["w1"]
    agent = World().agent
    host.halt("agent", 0)
    assert host.drivers == {}

    host.spawn("agent", agent, {}, 0)

    with pytest.raises(AssertionError, match="w1/agent runs already"):
        host.spawn("agent", agent, {}, 0)
    host.halt("agent", 0)
    assert host.drivers == {}


# -- giving up --
def test_an_agent_ends_when_its_tracker_gives_up() -> None:
    """The tracker gives up after three failed sessions (SwarmKit TestAgentExitsBasedOnSessionTracker)."""
    tracker, listener = LimitedTracker(3), Listener()
    world = World()
    world.agent.tracker = tracker
    world.on_session = lambda manager, request: REFUSED
    world.manager.add_machine(listener, "node")
    world.start()

    world.run(3600 * SECOND)

    assert len(sessions(world)) == 3
    assert tracker.sessions == 0
    assert listener.received == [AgentFailed(tracker.error)]


def test_the_tracker_may_give_up_after_an_established_session() -> None:
    """The agent asks its tracker after every session, even one that was established (SwarmKit agent.go)."""
    tracker, listener = LimitedTracker(1), Listener()
    tracker.failed = lambda error: None  # type: ignore[method-assign]
    world = World()
    world.agent.tracker = tracker
    world.manager.add_machine(listener, "node")
    world.start()

    world.push(SessionEnded("s1", "node must disconnect"))
    world.run(3600 * SECOND)

    assert len(sessions(world)) == 1
    assert listener.received[-1] == AgentFailed(tracker.error)


@pytest.mark.parametrize(
    ("error", "fatal"),
    [
        (UNTRUSTED, True),
        (ApiError("Unavailable", UNTRUSTED.text), False),
        (ApiError("Internal", "stream terminated"), False),
        (REFUSED, False),
    ],
)
def test_only_an_untrusted_certificate_stops_a_new_node(error: ApiError, fatal: bool) -> None:
    """After its first session a node never gives up (SwarmKit node.go, firstSessionErrorTracker)."""
    tracker = FirstSessionTracker()
    assert tracker.closed() is None

    tracker.failed(error)

    assert tracker.closed() == (error if fatal else None)
    tracker.established()
    assert tracker.closed() is None, "one that had a session goes on trying"
