"""Forwarding calls to the leader (SwarmKit protobuf/plugin/raftproxy, manager/state/raft/raft.go `LeaderConn`)."""

from typing import Any

import pytest

from swarmsim.api.messages import (
    AssignmentsRequest,
    Forwarded,
    GetNode,
    HeartbeatRequest,
    KeepAlive,
    SessionEnded,
    SessionMessage,
    SessionRequest,
    ToAgent,
)
from swarmsim.errors import ApiError
from swarmsim.machine import Address, Call, SendRequest
from swarmsim.swarm.manager.proxy import NO_LEADER, Proxy
from tests.support.fake_manager import FakeManager

SECOND = 1_000_000
REFUSED = ApiError("Unavailable", "connection error: m2 refused the connection")


class Raft:
    """A fake of this manager's view of the leader."""

    def __init__(self, leader: str = "m2", ticks_without_leader: int = 0) -> None:
        self.leader = leader
        self.ticks_without_leader = ticks_without_leader

    def leader_host(self) -> str:
        return self.leader

    @property
    def is_leader(self) -> bool:
        return self.leader == "m1"


class World:
    """The proxy of m1. The other managers respond with the items of `answers`, in order."""

    def __init__(self, raft: Raft, *answers: Any) -> None:
        self.raft = raft
        self.manager = FakeManager()
        self.proxy = Proxy("m1", raft)
        self.manager.add_machine(self.proxy, "api")
        self.answers = list(answers)
        self.requests: list[tuple[int, str, Any]] = []
        self.manager.on_request = self._answer

    def _answer(self, effect: SendRequest) -> Any:
        self.requests.append((self.manager.now, str(effect.dst), effect.request))
        return self.answers.pop(0)

    def call(self, service: str, request: Any, seconds: float = 20) -> int:
        """Send a request from w1 to m1's `service`, and return the id of the call."""
        self.manager._calls += 1
        out = self.manager.machines["api"]
        deadline = self.manager.now + int(seconds * SECOND)
        out.inbox.append(("call", Call(Address("w1", "agent"), self.manager._calls, request, deadline, service)))
        self.manager.serve(out)
        return self.manager._calls

    def answered(self, id: int) -> Any:
        answer = self.manager.answers.get(id, "nothing yet")
        return answer.text if isinstance(answer, ApiError) else answer


@pytest.mark.parametrize("way", ["control -> controlapi", "dispatcher -> dispatcher", "ca -> ca"])
def test_a_request_goes_to_the_leader_and_the_answer_comes_back(way: str) -> None:
    """The forwarded request carries the identity of the caller."""
    service, _, machine = way.split()
    world = World(Raft(), "answer")

    id = world.call(service, GetNode("w1"))

    assert world.answered(id) == "answer"
    assert world.requests == [(0, f"m2/{machine}", Forwarded(GetNode("w1"), "w1"))]


def test_a_request_is_forwarded_at_most_once() -> None:
    """This happens when two managers disagree about who the leader is."""
    world = World(Raft("m3"))

    id = world.call("dispatcher", Forwarded(GetNode("w1"), "w1"))

    assert world.answered(id) == "more than one redirect to leader from: w1"
    assert world.manager.answers[id].code == "ResourceExhausted"


def test_a_leader_refuses_calls_until_its_dispatcher_has_started() -> None:
    """Direct and forwarded calls both get Aborted `dispatcher is stopped`."""
    world = World(Raft("m1"))

    for request in (HeartbeatRequest("w1", "s"), Forwarded(HeartbeatRequest("w1", "s"), "w1")):
        id = world.call("dispatcher", request)
        assert world.answered(id) == "dispatcher is stopped"
        assert world.manager.answers[id].code == "Aborted"


def test_a_call_waits_for_a_leader() -> None:
    """The proxy checks for a leader once per second."""
    world = World(Raft(""), "answer")
    id = world.call("control", GetNode("w1"))
    world.manager.run_for(2 * SECOND + 1)
    assert world.answered(id) == "nothing yet"

    world.raft.leader = "m3"
    world.manager.run_for(SECOND)

    assert world.answered(id) == "answer"
    assert world.requests[0][:2] == (3 * SECOND, "m3/controlapi")


def test_a_call_fails_at_its_callers_deadline() -> None:
    """The deadline is 5 s for an agent's session and 20 s for an operator's command."""
    world = World(Raft(""))
    id = world.call("dispatcher", SessionRequest("w1", None, ""), seconds=5)
    world.manager.run_for(5 * SECOND - 1)
    assert world.answered(id) == "nothing yet"

    world.manager.run_for(1)

    assert world.answered(id) == "context deadline exceeded"


def test_calls_are_refused_immediately_after_ten_ticks_without_a_leader() -> None:
    """`lostQuorumTimeout` also applies to calls that are already waiting."""
    world = World(Raft("", ticks_without_leader=10))
    early = world.call("control", GetNode("w1"))
    assert world.answered(early) == "nothing yet"

    world.raft.ticks_without_leader = 11
    late = world.call("control", GetNode("w1"))
    assert world.answered(late) == NO_LEADER

    world.manager.run_for(SECOND)
    assert world.answered(early) == NO_LEADER
    assert world.manager.answers[early].code == "Unknown"


def test_a_call_is_retried_once_if_it_finds_no_connection() -> None:
    """The proxy probes every 500 ms until a leader responds, and then retries the call exactly once."""
    world = World(Raft(), REFUSED, REFUSED, True, "answer")
    id = world.call("control", GetNode("w1"))
    world.manager.run_for(SECOND)

    assert world.answered(id) == "answer"
    assert [(at, dst) for at, dst, _ in world.requests] == [
        (0, "m2/controlapi"),
        (SECOND // 2, "m2/raft"),
        (SECOND, "m2/raft"),
        (SECOND, "m2/controlapi"),
    ]
    assert world.requests[1][2] == KeepAlive()


def test_a_second_failure_to_connect_is_reported_to_the_client() -> None:
    world = World(Raft(), REFUSED, True, REFUSED)
    id = world.call("control", GetNode("w1"))
    world.manager.run_for(5 * SECOND)

    assert world.answered(id) == REFUSED.text


def test_any_other_error_is_reported_to_the_client() -> None:
    world = World(Raft(), ApiError("NotFound", "node w1 not found"))

    assert world.answered(world.call("control", GetNode("w1"))) == "node w1 not found"


@pytest.mark.parametrize("request_", [SessionRequest("w1", None, ""), AssignmentsRequest("w1", "s")])
def test_streams_are_not_retried(request_: Any) -> None:
    """An error ends the client's stream."""
    world = World(Raft(), REFUSED)

    assert world.answered(world.call("dispatcher", request_)) == REFUSED.text


def test_dispatcher_messages_are_relayed_to_the_agent() -> None:
    world = World(Raft())
    message = SessionMessage("s", None, (), (), "")

    world.manager.send("api", ToAgent("w1", message), Address("m2", "dispatcher"))

    assert world.manager.sent == [(Address("m1", "api"), Address("w1", "agent"), message)]


def test_losing_the_leader_ends_the_sessions_that_were_forwarded_to_it() -> None:
    """Losing another manager ends no session."""
    world = World(Raft(), "session", "session")
    world.call("dispatcher", SessionRequest("w1", None, ""))
    out = world.manager.machines["api"]

    world.proxy.on_lost("m3", out)
    assert not world.manager.sent
    world.proxy.on_lost("m2", out)
    world.proxy.on_lost("m2", out)

    ended = SessionEnded("", "connection reset")
    assert world.manager.sent == [(Address("m1", "api"), Address("w1", "agent"), ended)]


def test_the_proxy_adopts_the_sessions_of_a_preformed_cluster() -> None:
    world = World(Raft())
    world.proxy.adopt_sessions({"w1": ("s1", "m1"), "w2": ("s2", "m2"), "m1": ("s3", "m1")}, "m2")

    world.proxy.on_lost("m2", world.manager.machines["api"])

    assert [str(dst) for _, dst, _ in world.manager.sent] == ["w1/agent", "m1/agent"]


def test_the_proxy_answers_keep_alive_calls() -> None:
    """The leader dials back to a manager that wants to join."""
    world = World(Raft(""))

    assert world.answered(world.call("raft", KeepAlive())) is True
