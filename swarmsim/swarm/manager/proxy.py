"""Forwards API requests from a follower to the leader, so that every manager can serve every API.

Follows SwarmKit's protobuf/plugin/raftproxy and manager/state/raft/raft.go `LeaderConn`. A request is forwarded at most
once. A call that finds no connection is retried once, unless it opens a stream. A call whose connection breaks after it
was sent fails, although the leader may have executed it. After more than ten ticks without a leader, requests fail
immediately. The proxy also relays the dispatcher's messages to the agents connected here.
"""

from collections.abc import Generator, Mapping
from typing import Any, Protocol

from swarmsim.api.messages import AssignmentsRequest, Forwarded, KeepAlive, SessionEnded, SessionRequest, ToAgent
from swarmsim.errors import ApiError
from swarmsim.machine import REPLY, SECOND, Address, Call, Handler, Machine, Micros, Outbox

NO_LEADER = (
    "The swarm does not have a leader. It's possible that too few managers are online. "
    "Make sure more than half of the managers are online."
)
LEADER_POLL_INTERVAL: Micros = SECOND
RETRY_POLL_INTERVAL: Micros = SECOND // 2
LOST_QUORUM_TICKS = 10

#: Requests that open a stream. The proxy leaves retrying them to the client.
STREAM_REQUESTS = (SessionRequest, AssignmentsRequest)

#: gRPC service -> the machine that serves it on the leader.
SERVED_BY = {"control": "controlapi", "dispatcher": "dispatcher", "ca": "ca", "membership": "raft"}


class LeaderSource(Protocol):
    """The part of the manager's Raft node that the proxy uses."""

    ticks_without_leader: int

    def leader_host(self) -> str:
        """Return the leader's host, or "" if the leader is unknown or unreachable."""


class NoRaftNode:
    """A stand-in for the Raft node while a manager is joining or shutting down. It never has a leader."""

    ticks_without_leader = 0

    def leader_host(self) -> str:
        return ""


class Proxy(Machine):
    def __init__(self, node: str, raft: LeaderSource) -> None:
        self.node = node
        self.raft = raft
        self._relays: dict[str, str] = {}  # agent's host -> the leader to which its session is forwarded
        self.waiting: dict[tuple[Address, int], Call] = {}  # the calls that are waiting for a leader

    def adopt_sessions(self, sessions: Mapping[str, tuple[str, str]], leader: str) -> None:
        """Start relaying the sessions of a pre-formed cluster whose agents are connected to this manager."""
        if leader != self.node:
            self._relays = {host: leader for host, (_, manager) in sessions.items() if manager == self.node}

    def on_call(self, call: Call, out: Outbox) -> Handler:
        if type(call.request) is KeepAlive:
            out.reply(call, True)  # this manager listens, though its Raft member may not have started yet
        elif type(call.request) is Forwarded:
            out.fail(call, self._misdirected_error(call))
        else:
            out.start(self._forward_and_reply(call, out))
        return None

    def _misdirected_error(self, call: Call) -> ApiError:
        """Return the error for a forwarded call, when this manager is not the leader or is still starting as one."""
        if self.raft.leader_host() == self.node:
            return ApiError("Aborted", f"{call.service} is stopped")
        return ApiError("ResourceExhausted", f"more than one redirect to leader from: {call.src.node}")

    def _forward_and_reply(self, call: Call, out: Outbox) -> Generator[Any, Any]:
        try:
            answer = yield from self._forward_with_retry(call, out)
        except ApiError as error:
            out.fail(call, error)
            return
        out.reply(call, answer)

    def _forward_with_retry(self, call: Call, out: Outbox) -> Generator[Any, Any, Any]:
        leader = yield from self._await_leader(call, out)
        try:
            return (yield from self._forward(leader, call, out))
        except ApiError as error:
            if "connection error" not in error.text or type(call.request) in STREAM_REQUESTS:
                raise
        leader = yield from self._await_healthy_leader(call, out)
        return (yield from self._forward(leader, call, out))

    def _await_healthy_leader(self, call: Call, out: Outbox) -> Generator[Any, Any, str]:
        """Poll every 500 ms after a failure to connect, until a leader's Raft member passes a health check."""
        while True:
            yield out.sleep(RETRY_POLL_INTERVAL)
            leader = yield from self._await_leader(call, out)
            if leader == self.node:
                return leader
            try:
                yield out.call(Address(leader, "raft"), KeepAlive(), max(call.deadline - out.now, 1))
                return leader
            except ApiError:
                if out.now >= call.deadline:
                    raise ApiError("DeadlineExceeded", "context deadline exceeded") from None

    def _forward(self, leader: str, call: Call, out: Outbox) -> Generator[Any, Any, Any]:
        served_by = SERVED_BY[call.service]
        # The call reached the proxy only because the local machine for its service is not running.
        if leader == self.node and served_by == call.service:
            raise ApiError("Aborted", f"{served_by} is stopped")
        request = Forwarded(call.request, call.src.node, call.certificate)
        timeout = max(call.deadline - out.now, 1)
        answer = yield out.call(Address(leader, served_by), request, timeout)
        if type(call.request) is SessionRequest:
            self._relays[call.src.node] = leader
        return answer

    def _await_leader(self, call: Call, out: Outbox) -> Generator[Any, Any, str]:
        """Wait for a leader until the call's deadline. Fail immediately if the quorum is considered lost."""
        while True:
            leader = self.raft.leader_host()
            if leader:
                return leader
            if self.raft.ticks_without_leader > LOST_QUORUM_TICKS:
                raise ApiError("Unknown", NO_LEADER)
            is_last_poll = out.now + LEADER_POLL_INTERVAL > call.deadline
            self.waiting[call.src, call.id] = call
            yield out.sleep(max(call.deadline - out.now, 0) if is_last_poll else LEADER_POLL_INTERVAL)
            self.waiting.pop((call.src, call.id), None)
            if is_last_poll:
                raise ApiError("DeadlineExceeded", "context deadline exceeded")

    def on_message(self, src: Address, message: Any, out: Outbox) -> Handler:
        if type(message) is ToAgent:
            out.send(Address(message.node, "agent"), message.message, REPLY)
        return None

    def on_lost(self, node: str, out: Outbox) -> Handler:
        """End the sessions that were forwarded to a leader whose connection was reset."""
        for agent in [agent for agent, leader in self._relays.items() if leader == node]:
            del self._relays[agent]
            out.send(Address(agent, "agent"), SessionEnded("", "connection reset"), REPLY)
        self._relays.pop(node, None)
        return None
