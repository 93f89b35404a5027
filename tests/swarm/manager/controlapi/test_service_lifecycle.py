"""A service from creation to removal in a whole cluster: the five stages, and the writes that each one proposes."""

from collections.abc import Generator
from itertools import groupby, pairwise
from typing import Any

import pytest

from swarmsim.api.messages import CreateNetwork, CreateSecret, CreateService, RemoveService
from swarmsim.api.objects import Service, Task
from swarmsim.api.specs import (
    ContainerBehaviour,
    ContainerSpec,
    EndpointSpec,
    FileReference,
    NetworkAttachmentConfig,
    NetworkSpec,
    PortConfig,
    Replicated,
    SecretSpec,
    ServiceSpec,
    TaskSpec,
)
from swarmsim.api.states import Component, TaskState
from swarmsim.errors import ApiError
from swarmsim.trace.events import AssignmentsSent, ContainerExited, ContainerStarted, TaskChanged
from swarmsim.world.cluster import Cluster, describe

SECOND = 1_000_000
S = TaskState


def web(replicas: int = 4, **behaviour: Any) -> ServiceSpec:
    """Return a service spec with a network, a secret and a published port."""
    times = {"pull": (200_000, 200_000), "start": (100_000, 100_000), "stop": (300_000, 300_000)} | behaviour
    container = ContainerSpec("busybox", secrets=(FileReference("key", "key"),), behaviour=ContainerBehaviour(**times))
    task = TaskSpec(container, networks=(NetworkAttachmentConfig("net"),))
    ports = (PortConfig(target_port=80, published_port=8080),)
    return ServiceSpec("web", task, Replicated(replicas), endpoint=EndpointSpec(ports=ports))


def send(cluster: Cluster, *requests: Any, via: str | None = None) -> list[Any]:
    answers: list[Any] = []

    def client() -> Generator[Any, Any]:
        for request in requests:
            try:
                answers.append((yield from cluster.send(via, request)))
            except ApiError as error:
                answers.append(error)

    cluster.env.run(until=cluster.env.process(client()))
    return answers


@pytest.fixture(scope="module")
def lifecycle() -> tuple[Cluster, int]:
    """Create a service at 1 s, remove it, and run until it is gone. Return the cluster and the time of removal."""
    cluster = Cluster(describe(3, 3), 1)
    cluster.run(SECOND)
    requests = (CreateNetwork(NetworkSpec("net")), CreateSecret(SecretSpec("key", data=b"1")), CreateService(web()))
    answers = send(cluster, *requests, via="m2")
    assert not [a for a in answers if isinstance(a, ApiError)]
    cluster.run(20 * SECOND)
    removal = int(cluster.env.now)
    send(cluster, RemoveService("web"), via="m3")
    cluster.run(removal + 20 * SECOND)
    return cluster, removal


def writes(lifecycle: tuple[Cluster, int], task: str | None = None) -> list[TaskChanged]:
    cluster, removal = lifecycle
    changes = [r.event for r in cluster.trace.of(TaskChanged) if r.at < removal]
    return [e for e in changes if task in (None, e.task)]


def test_each_stage_writes_its_own_task_states(lifecycle: tuple[Cluster, int]) -> None:
    """The orchestrator writes NEW, the allocator PENDING, the scheduler ASSIGNED, the dispatcher all later states."""
    for task in {e.task: None for e in writes(lifecycle)}:
        path = [(e.component, e.now) for e in writes(lifecycle, task)]
        assert path[:3] == [
            (Component.ORCHESTRATOR, S.NEW),
            (Component.ALLOCATOR, S.PENDING),
            (Component.SCHEDULER, S.ASSIGNED),
        ]
        assert {component for component, _ in path[3:]} == {Component.DISPATCHER}
        states = [state for _, state in path]
        assert states == sorted(states)
        assert states[-1] is S.RUNNING


def test_each_stage_proposes_once_for_all_tasks(lifecycle: tuple[Cluster, int]) -> None:
    """Each stage writes up to 200 tasks in one proposal; the dispatcher stores reports at most every 100 ms."""
    for component in (Component.ORCHESTRATOR, Component.ALLOCATOR, Component.SCHEDULER):
        indexes = {e.index for e in writes(lifecycle) if e.component is component}
        assert len(indexes) == 1, component
    cluster, removal = lifecycle
    reports = [r for r in cluster.trace.of(TaskChanged) if r.event.component is Component.DISPATCHER]
    batches = [at for at, _ in groupby(r.at for r in reports if r.at < removal)]
    assert all(b - a >= 100_000 for a, b in pairwise(batches))


def test_assignments_are_sent_after_100_ms_without_changes(lifecycle: tuple[Cluster, int]) -> None:
    cluster, removal = lifecycle
    assigned = min(r.at for r in cluster.trace.of(TaskChanged) if r.event.now is S.ASSIGNED)
    sent = [r.at for r in cluster.trace.of(AssignmentsSent) if r.at < removal]

    assert assigned + 100_000 <= min(sent) < assigned + 300_000


def test_all_replicas_are_started(lifecycle: tuple[Cluster, int]) -> None:
    cluster, removal = lifecycle

    started = [r.event.name for r in cluster.trace.of(ContainerStarted) if r.at < removal]
    assert sorted(started) == [f"web.{i}" for i in (1, 2, 3, 4)]


def test_a_service_is_deleted_immediately_and_its_tasks_when_they_have_stopped(lifecycle: tuple[Cluster, int]) -> None:
    """Containers stop three seconds late: one until the agent acts on the request, and two for the load balancers."""
    cluster, removal = lifecycle
    changes = [r for r in cluster.trace.of(TaskChanged) if r.at >= removal]
    first = {r.event.task: r for r in reversed(changes)}
    assert all(r.event.desired is S.REMOVE and r.at < removal + SECOND for r in first.values())
    exits = [r for r in cluster.trace.of(ContainerExited) if r.at >= removal]
    assert [r.event.why for r in exits] == ["stopped"] * 4
    assert all(3_300_000 <= r.at - removal <= 3_900_000 for r in exits)
    ends = {r.event.task: (r.event.action, r.event.now) for r in changes}
    assert set(ends.values()) == {("REMOVE", S.SHUTDOWN)}

    store = cluster.store()
    assert (store.tasks, store.services) == ({}, {})
    assert not cluster.containers()


def test_nodes_release_their_addresses_on_a_removed_services_network(lifecycle: tuple[Cluster, int]) -> None:
    """A node's address on a network is released with its last task there."""
    cluster, _ = lifecycle
    store = cluster.store()
    ingress = next(n.id for n in store.networks.values() if n.spec.ingress)

    assert {a.network_id for n in store.nodes.values() for a in n.attachments} == {ingress}


def test_a_node_holds_a_secret_only_while_a_task_uses_it() -> None:
    """A secret is sent with the first task that uses it and removed after the last one."""
    cluster = Cluster(describe(1, 2), 1)
    send(cluster, CreateNetwork(NetworkSpec("net")), CreateSecret(SecretSpec("key", data=b"1")))
    assert not any(_secrets(cluster, n) for n in cluster.names)
    send(cluster, CreateService(web(1)))
    cluster.run(10 * SECOND)
    (holder,) = {t.node_id for t in cluster.store().tasks.values()}
    assert [n for n in cluster.names if _secrets(cluster, n)] == [holder]

    send(cluster, RemoveService("web"))
    cluster.run(20 * SECOND)

    assert not any(_secrets(cluster, n) for n in cluster.names)


def _secrets(cluster: Cluster, name: str) -> list[str]:
    agent: Any = cluster.hosts[name].drivers["agent"].machine
    return list(agent.secrets)


def test_sixty_replicas_run_on_six_nodes() -> None:
    """A service of 60 replicas runs on three managers and three workers (SwarmKit TestServiceCreate)."""
    cluster = Cluster(describe(3, 3), 4)
    send(cluster, CreateNetwork(NetworkSpec("net")), CreateSecret(SecretSpec("key", data=b"1")), CreateService(web(60)))
    cluster.run(15 * SECOND)

    tasks = cluster.store().tasks.values()
    assert [t.status.state for t in tasks] == [S.RUNNING] * 60
    assert all(isinstance(t, Task) and t.networks for t in tasks)
    assert isinstance(cluster.store().by_name(Service, "web"), Service)
    assert len(cluster.containers("web")) == 60
