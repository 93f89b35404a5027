"""Runs the dispatcher on a fake manager. The tests send the agents' requests themselves."""

from typing import Any

from swarmsim.api.messages import (
    AssignmentsRequest,
    Forwarded,
    HeartbeatRequest,
    SessionRequest,
    UpdateTaskStatusRequest,
)
from swarmsim.api.objects import Cluster, Config, Node, NodeDescription, NodeStatus, Secret, Task, TaskStatus
from swarmsim.api.specs import ClusterSpec, ConfigSpec, ContainerSpec, FileReference, NodeSpec, SecretSpec, TaskSpec
from swarmsim.api.states import NodeState, TaskState
from swarmsim.errors import ApiError
from swarmsim.machine import Address, Micros
from swarmsim.swarm.manager.dispatcher import Dispatcher
from swarmsim.trace.events import HeartbeatExpired
from tests.support.fake_manager import FakeManager

MS: Micros = 1_000
SECOND: Micros = 1_000_000
HOUR: Micros = 3_600 * SECOND

READY, DOWN, UNKNOWN = NodeState.READY, NodeState.DOWN, NodeState.UNKNOWN


def node(id: str, state: NodeState = READY) -> Node:
    return Node(id, NodeSpec(), status=NodeStatus(state), description=NodeDescription(id))


def task(
    id: str,
    state: TaskState = TaskState.ASSIGNED,
    node_id: str = "w1",
    secrets: tuple[str, ...] = (),
    configs: tuple[str, ...] = (),
    desired: TaskState = TaskState.RUNNING,
) -> Task:
    container = ContainerSpec(
        "busybox",
        secrets=tuple(FileReference(name, name) for name in secrets),
        configs=tuple(FileReference(name, name) for name in configs),
    )
    return Task(id, "web", TaskSpec(container), TaskStatus(state), desired, 1, node_id)


def secret(name: str) -> Secret:
    return Secret(f"id-{name}", SecretSpec(name, data=b"1"))


def config(name: str) -> Config:
    return Config(f"id-{name}", ConfigSpec(name, data=b"1"))


class World:
    """The dispatcher of m1. Heartbeats are not skipped unless a test sets `manager.disturbed` to False."""

    def __init__(self, *objects: Any, period: Micros = 5 * SECOND, seed: int = 0) -> None:
        self.manager = FakeManager(seed=seed)
        self.manager.disturbed = True
        self.store = self.manager.store
        self.members = ("m1",)
        cluster = Cluster("c", ClusterSpec(heartbeat_period=period))
        self.manager.create(cluster, *objects)
        self.dispatcher = Dispatcher("m1", self.store, lambda: self.members)

    def start(self) -> World:
        self.manager.add_machine(self.dispatcher)
        return self

    @property
    def now(self) -> Micros:
        return self.manager.now

    def run(self, duration: Micros) -> None:
        self.manager.run_for(duration)

    def send(self, request: Any, host: str, via: str = "") -> int:
        """Send the request and return its id, under which the response will appear in `manager.answers`."""
        if via:
            return self.manager.request("dispatcher", Forwarded(request, host), Address(via, "api"))
        return self.manager.request("dispatcher", request, Address(host, "agent"))

    def answer(self, request: Any, host: str, via: str = "") -> Any:
        """Send the request, wait for a batch if necessary, and return the response or raise the error."""
        id = self.send(request, host, via)
        if id not in self.manager.answers:
            self.run(100 * MS)
        answer = self.manager.answers[id]
        if isinstance(answer, Exception):
            raise answer
        return answer

    def register(self, host: str = "w1", session: str = "", via: str = "", **fields: Any) -> Any:
        description = NodeDescription(host).evolve(**fields)
        return self.answer(SessionRequest(host, description, session), host, via)

    def beat(self, host: str = "w1", session: str = "", skipping: bool = False) -> Any:
        session = session or self.dispatcher.sessions[host].id
        return self.answer(HeartbeatRequest(host, session, skipping, self.now), host)

    def assignments(self, host: str = "w1") -> Any:
        return self.answer(AssignmentsRequest(host, self.dispatcher.sessions[host].id), host)

    def report(self, host: str, *updates: tuple[str, TaskState], session: str | None = None) -> Any:
        session = self.dispatcher.sessions[host].id if session is None else session
        statuses = tuple((id, TaskStatus(state, state.name.lower(), timestamp=self.now), 0) for id, state in updates)
        return self.answer(UpdateTaskStatusRequest(host, session, statuses), host)

    def pushed(self, host: str, *kinds: type) -> list[Any]:
        """Return the messages sent to the host's agent, directly or through a manager."""
        messages = [getattr(m, "message", m) for _, dst, m in self.manager.sent if self._goes_to(dst, m, host)]
        return [m for m in messages if not kinds or type(m) in kinds]

    def _goes_to(self, dst: Address, message: Any, host: str) -> bool:
        return dst == Address(host, "agent") or (dst.machine == "api" and message.node == host)

    def state(self, host: str) -> tuple[NodeState, str]:
        status = self.store.nodes[host].status
        return status.state, status.message

    def expired(self) -> list[HeartbeatExpired]:
        return self.manager.events(HeartbeatExpired)


def refusal(world: World, request: Any, host: str = "w1") -> tuple[str, str]:
    """Return the code and message of the error with which the request is refused."""
    try:
        answer = world.answer(request, host)
    except ApiError as error:
        return error.code, error.text
    raise AssertionError(f"{request} was answered with {answer}")
