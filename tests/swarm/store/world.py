"""A store and its proposer, over a fake Raft that commits when the test calls `commit`."""

from collections.abc import Callable
from typing import Any

from swarmsim.api.objects import Cluster, Config, Network, Node, Secret, Service, Task, TaskStatus, Volume
from swarmsim.api.specs import (
    ClusterSpec,
    ConfigSpec,
    ContainerSpec,
    NetworkSpec,
    NodeSpec,
    SecretSpec,
    ServiceSpec,
    TaskSpec,
    VolumeSpec,
)
from swarmsim.api.states import TaskState
from swarmsim.errors import LeadershipLost
from swarmsim.swarm.manager.proposer import Proposer
from swarmsim.swarm.store import Change, MemoryStore, Proposal

SPEC = TaskSpec(ContainerSpec("busybox"))


def service(id: str, name: str = "") -> Service:
    return Service(id, ServiceSpec(name or id, SPEC))


def node(id: str) -> Node:
    return Node(id, NodeSpec())


def task(id: str, service_id: str = "web", slot: int = 1, node_id: str = "") -> Task:
    return Task(id, service_id, SPEC, TaskStatus(TaskState.NEW), TaskState.RUNNING, slot, node_id)


def network(id: str, name: str = "") -> Network:
    return Network(id, NetworkSpec(name or id))


def secret(id: str, name: str = "") -> Secret:
    return Secret(id, SecretSpec(name or id, data=b"1"))


def config(id: str, name: str = "") -> Config:
    return Config(id, ConfigSpec(name or id, data=b"1"))


def volume(id: str, name: str = "") -> Volume:
    return Volume(id, VolumeSpec(name or id))


def cluster(id: str, name: str = "") -> Cluster:
    return Cluster(id, ClusterSpec(name or id))


class Leader:
    """A leader whose proposals wait in `proposed` until `commit`. `commits` holds the changes of each commit."""

    def __init__(self) -> None:
        self.store = MemoryStore()
        self.now = 0
        self.proposed: list[tuple[Proposal, Callable[[int], None]]] = []
        self.commits: list[list[Change]] = []
        self.proposer = Proposer(self.store, self._propose, lambda: self.now)
        self.proposer.on_leadership_gained()
        self.stepped_down = False
        self.results: dict[str, Any] = {}

    def _propose(self, proposal: Proposal, cause: int, on_commit: Callable[[int], None]) -> None:
        if self.stepped_down:
            raise LeadershipLost
        self.proposed.append((proposal, on_commit))

    def update(self, writer: str, change: Callable[[Any], Any]) -> None:
        """Ask for one transaction; its result or error appears in `results`."""
        self.proposer.update(writer, change, 0, self._keep(writer))

    def batch(self, writer: str, changes: list[Callable[[Any], Any]]) -> None:
        self.proposer.batch(writer, changes, 0, self._keep(writer))

    def _keep(self, writer: str) -> Callable[[Any, Exception | None, int], None]:
        def done(result: Any, error: Exception | None, cause: int) -> None:
            assert writer not in self.results, f"{writer} was answered twice"
            self.results[writer] = error if error is not None else result

        return done

    def commit(self) -> None:
        """Commit and apply the oldest proposal."""
        proposal, on_commit = self.proposed.pop(0)
        self.commits.append(self.store.apply(proposal.actions, self.store.index + 1))
        on_commit(0)

    def commit_all(self) -> None:
        while self.proposed:
            self.commit()

    def create(self, *objects: Any) -> None:
        self.results.pop("create", None)
        self.update("create", lambda tx: [tx.create(o) for o in objects])
        self.commit_all()
        if isinstance(self.results["create"], Exception):
            raise self.results["create"]
