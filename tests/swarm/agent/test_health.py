"""Health checks: the engine's probes (moby daemon/health.go) and how the controller reacts (controller.go)."""

from collections.abc import Generator
from typing import Any

import hypothesis.strategies as st
import pytest
from hypothesis import given

from swarmsim.api.engine import WatchHealth
from swarmsim.api.health import Health, HealthVerdict, first_verdict, health_check
from swarmsim.api.messages import CreateService, RemoveService
from swarmsim.api.objects import Endpoint, NetworkAttachment
from swarmsim.api.specs import (
    ContainerBehaviour,
    ContainerSpec,
    EndpointSpec,
    HealthConfig,
    Replicated,
    RestartCondition,
    RestartPolicy,
    ServiceSpec,
    TaskSpec,
)
from swarmsim.swarm.gossip.messages import AddEndpoint
from swarmsim.trace.events import ContainerExited, ContainerStarted, ServiceChanged, TaskChanged
from swarmsim.world.cluster import Cluster, describe
from .world import MS, SECOND, Promise, S, Stop, Wait, World, task

CHECK = HealthConfig(("CMD", "true"), interval=SECOND)
UNHEALTHY = "task: non-zero exit (143): dockerexec: unhealthy container"


def checked(**fields: Any) -> Any:
    return task(healthcheck=CHECK, **fields)


@pytest.fixture
def world() -> World:
    """A task whose container has started, and whose health the test controls."""
    world = World(checked())
    world.watches: list[tuple[Health, Promise]] = []  # type: ignore[attr-defined]
    do = world.engine

    def execute(effect: Any) -> Any:
        if isinstance(effect.command, WatchHealth):
            promise = Promise()
            world.watches.append((effect.command.known, promise))  # type: ignore[attr-defined]
            return promise
        return do(effect)

    world.manager.on_execute = execute
    world.start()
    world.run(100 * MS)
    return world


def set_health(world: World, health: Health | None) -> None:
    known, promise = world.watches[-1]  # type: ignore[attr-defined]
    assert known is not health
    promise.keep(health)
    world.run(100 * MS)


def test_a_task_is_starting_until_its_container_is_healthy(world: World) -> None:
    """The task becomes RUNNING, and receives traffic, only once its container is healthy."""
    assert world.status().state is S.STARTING
    set_health(world, Health.HEALTHY)

    assert (world.status().state, world.status().message) == (S.RUNNING, "started")


def test_service_binding_is_activated_when_the_container_is_healthy() -> None:
    overlay = NetworkAttachment("ingress", ("10.0.0.5/24",))
    bound = checked(networks=(overlay,)).evolve(endpoint=Endpoint(EndpointSpec()))
    world = World(bound)
    watch = Promise()
    do = world.engine
    world.manager.on_execute = lambda effect: watch if isinstance(effect.command, WatchHealth) else do(effect)
    world.start()
    world.run(100 * MS)
    assert not [m for _, _, m in world.manager.sent if isinstance(m, AddEndpoint)]

    watch.keep(Health.HEALTHY)
    world.run(0)

    assert [m for _, _, m in world.manager.sent if isinstance(m, AddEndpoint)]


def test_a_container_that_is_unhealthy_from_the_start_is_shut_down(world: World) -> None:
    """The task is FAILED with the message `starting`, and its error names the cause."""
    world.engine.waiting["t1"] = []  # the container is running
    world.engine.broken[Wait] = 143  # type: ignore[assignment]
    set_health(world, Health.UNHEALTHY)

    assert world.reported()[-1] == (S.FAILED, "starting", UNHEALTHY)
    assert world.status().exit_code == 143
    assert world.engine.count(Stop) == [1]


def test_a_container_that_turns_unhealthy_is_shut_down(world: World) -> None:
    """The task fails at the first `unhealthy`; other events do not matter (moby TestHealthStates)."""
    set_health(world, Health.HEALTHY)
    world.engine.waiting["t1"] = []
    world.engine.broken[Wait] = 143  # type: ignore[assignment]
    set_health(world, Health.UNHEALTHY)

    assert world.reported()[-1] == (S.FAILED, "started", UNHEALTHY)
    assert world.engine.count(Stop) == [1]


def test_an_unhealthy_container_that_exits_with_zero_is_complete(world: World) -> None:
    """Exit code 0 is not a failure, so a starting task becomes RUNNING and then COMPLETE."""
    world.engine.broken[Wait] = 0  # type: ignore[assignment]
    set_health(world, Health.UNHEALTHY)
    assert world.status().state is S.RUNNING
    set_health(world, None)

    assert [state for state, _, _ in world.reported()][-2:] == [S.RUNNING, S.COMPLETE]


@pytest.mark.parametrize(("code", "end"), [(0, (S.COMPLETE, "finished", "")), (3, (S.FAILED, "starting", ""))])
def test_exit_code_decides_the_state_after_an_early_exit(world: World, code: int, end: Any) -> None:
    """Exit code 0 counts as started; any other code fails the task, and the error names no cause."""
    world.engine.broken[Wait] = code  # type: ignore[assignment]
    set_health(world, None)
    if code == 0:
        set_health(world, None)

    err = f"task: non-zero exit ({code})" if code else ""
    assert world.reported()[-1] == (*end[:2], err)


def test_health_is_ignored_after_a_starting_task_is_shut_down(world: World) -> None:
    """The wait for health is cancelled, and the container is stopped a second later."""
    world.update(checked(desired=S.SHUTDOWN))
    world.run(900 * MS)
    assert (world.status().state, world.engine.count(Stop)) == (S.STARTING, [0])
    world.run(100 * MS)
    assert world.status().state is S.SHUTDOWN
    set_health(world, Health.UNHEALTHY)

    assert world.reported()[-1] == (S.SHUTDOWN, "shutdown", "")
    assert world.engine.count(Stop) == [1]


# ---- probes ----------------------------------------------------------------------------------------------------------


def test_only_a_health_config_with_a_test_enables_checking() -> None:
    """A config without a test only tunes the image's check (daemon/commit.go `merge`), and most images have none."""
    assert health_check(ContainerSpec("a")) is None
    assert health_check(ContainerSpec("a", healthcheck=HealthConfig(interval=SECOND))) is None
    assert health_check(ContainerSpec("a", healthcheck=CHECK)) == CHECK


def test_simulated_health_gives_the_image_its_own_check() -> None:
    """`x-sim: {health: ...}` enables the check, and `test: NONE` disables it."""
    own = ContainerBehaviour(health=(0, 0))

    assert health_check(ContainerSpec("a", behaviour=own)) == HealthConfig()
    assert health_check(ContainerSpec("a", healthcheck=HealthConfig(retries=5), behaviour=own)) == HealthConfig(
        retries=5
    )
    assert health_check(ContainerSpec("a", healthcheck=HealthConfig(("NONE",)), behaviour=own)) is None


def test_the_first_probe_comes_after_an_interval() -> None:
    """By default the interval is 30 s, and three failures make a container unhealthy."""
    assert first_verdict(HealthConfig(), 0) == HealthVerdict(30 * SECOND, Health.HEALTHY)
    assert first_verdict(HealthConfig(), 60 * SECOND + 1) == HealthVerdict(90 * SECOND, Health.HEALTHY)
    assert first_verdict(HealthConfig(), 90 * SECOND + 1) == HealthVerdict(90 * SECOND, Health.UNHEALTHY)


def test_failures_of_the_start_period_do_not_count() -> None:
    """Probes are also more frequent in the start period (every 5 s by default)."""
    check = HealthConfig(interval=10 * SECOND, start_period=12 * SECOND, retries=2)

    assert first_verdict(check, 0) == HealthVerdict(5 * SECOND, Health.HEALTHY)
    assert first_verdict(check, 11 * SECOND) == HealthVerdict(15 * SECOND, Health.HEALTHY)
    assert first_verdict(check, 16 * SECOND) == HealthVerdict(25 * SECOND, Health.HEALTHY)
    assert first_verdict(check, 26 * SECOND) == HealthVerdict(25 * SECOND, Health.UNHEALTHY)


def probe_by_probe(check: HealthConfig, ready_at: int) -> HealthVerdict:
    """Run the loop of daemon/health.go, as a reference implementation. Probes succeed from `ready_at` on."""
    interval, start_interval = check.interval or 30 * SECOND, check.start_interval or 5 * SECOND
    period, retries = check.start_period or 0, check.retries or 3
    at = streak = 0
    while True:
        at += interval if at >= period else start_interval
        if at >= ready_at:
            return HealthVerdict(at, Health.HEALTHY)
        if at >= period:
            streak += 1
        if streak >= retries:
            return HealthVerdict(at, Health.UNHEALTHY)


times = st.none() | st.integers(0, 12)


@given(times, times, times, st.integers(0, 4), st.integers(0, 60))
def test_the_verdict_agrees_with_probing(
    interval: Any, start_interval: Any, period: Any, retries: int, ready_at: int
) -> None:
    check = HealthConfig((), interval, None, period, start_interval, retries)

    assert first_verdict(check, ready_at) == probe_by_probe(check, ready_at)


# ---- in a cluster ----------------------------------------------------------------------------------------------------


def run(health: tuple[int, int], seconds: float, **settings: Any) -> Cluster:
    """Run a service with one task, whose container passes probes from `health` after its start."""
    behaviour = ContainerBehaviour((0, 0), (100 * MS, 100 * MS), (200 * MS, 200 * MS), health=health)
    container = ContainerSpec("busybox", healthcheck=CHECK, behaviour=behaviour, **settings)
    restart = RestartPolicy(RestartCondition.ANY, delay=SECOND)
    cluster = Cluster(describe(1, 1), 1)

    def client() -> Generator[Any, Any]:
        request = CreateService(ServiceSpec("web", TaskSpec(container, restart=restart), Replicated(1)))
        yield from cluster.send(None, request)

    cluster.env.process(client())
    cluster.run(int(seconds * SECOND))
    return cluster


def states(cluster: Cluster) -> list[tuple[str, str]]:
    return [(r.event.now.name, r.event.error) for r in cluster.trace.of(TaskChanged) if r.event.generation == 1]


def test_a_service_runs_when_its_containers_are_healthy() -> None:
    """Healthy from 2.5 s after the start on: the third probe is the first to succeed."""
    cluster = run((2_500 * MS, 2_500 * MS), 10)
    (started,) = cluster.trace.of(ContainerStarted)
    running = next(r for r in cluster.trace.of(TaskChanged) if r.event.now is S.RUNNING)

    assert 3 * SECOND <= running.at - started.at <= 3_200 * MS
    assert states(cluster)[-1] == ("RUNNING", "")


def test_a_container_that_never_gets_healthy_is_replaced_again_and_again() -> None:
    """After three failed probes the container gets SIGTERM, and the task fails with Docker's error text."""
    cluster = run((60 * SECOND, 60 * SECOND), 12)
    exits = [(r.event.code, r.event.why) for r in cluster.trace.of(ContainerExited)]

    assert set(exits) == {(143, "stopped")}
    assert len(exits) >= 2
    assert ("FAILED", UNHEALTHY) in states(cluster)
    assert "RUNNING" not in [state for state, _ in states(cluster)]


def test_a_container_that_ignores_sigterm_is_killed_after_its_grace() -> None:
    """The exit code is 137, and the kill comes no sooner than the service's grace period."""
    behaviour = ContainerBehaviour((0, 0), (0, 0), (600 * SECOND, 600 * SECOND))
    container = ContainerSpec("busybox", behaviour=behaviour, stop_grace_period=3 * SECOND)
    cluster = Cluster(describe(1, 1), 1)
    spec = ServiceSpec("web", TaskSpec(container), Replicated(1))

    def client() -> Generator[Any, Any]:
        yield from cluster.send(None, CreateService(spec))
        yield cluster.env.timeout(5 * SECOND)
        yield from cluster.send(None, RemoveService("web"))

    cluster.env.process(client())
    cluster.run(20 * SECOND)

    (exited,) = cluster.trace.of(ContainerExited)
    assert (exited.event.code, exited.event.why) == (137, "stopped")
    assert 9 * SECOND <= exited.at <= 9_500 * MS


def test_start_time_bound_includes_the_health_check() -> None:
    """`ServiceChanged.start_time` is the longest time for the pull, the start and the first health verdict."""
    cluster = run((2_500 * MS, 2_500 * MS), 1)
    changed = next(r.event for r in cluster.trace.of(ServiceChanged))

    assert changed.start_time == 3_100 * MS
