"""The container engine of a host: pulls, starts, runs, stops, kills and crashes (`sim.engine`)."""

from dataclasses import replace
from typing import Any

import pytest

from swarmsim.api.engine import STARTED_BEFORE, ContainerError, Prepare, Remove, Start, Stop, Wait
from swarmsim.api.objects import Task, TaskStatus
from swarmsim.api.specs import ContainerBehaviour, ContainerSpec, HealthConfig, Mount, TaskSpec
from swarmsim.api.states import TaskState
from swarmsim.machine import Handler, Outbox
from swarmsim.trace.events import ContainerExited, ContainerHealthChanged, ContainerStarted, HostStarted, ImagePulled
from swarmsim.world.sim.engine import Engine
from tests.world.sim.world import Script, World

SECOND = 1_000_000


def task(id: str, image: str = "nginx", grace: int | None = None, **behaviour: Any) -> Task:
    behaviour = {"start": (500_000, 500_000), "stop": (500_000, 500_000), **behaviour}
    spec = TaskSpec(ContainerSpec(image, stop_grace_period=grace, behaviour=ContainerBehaviour(**behaviour)))
    return Task(id, "web", spec, TaskStatus(TaskState.ASSIGNED), TaskState.RUNNING, slot=1, service_name="web")


class Docker:
    """One host with an engine. Each request runs in its own handler, and answers are recorded with their times."""

    def __init__(self, seed: int = 1, name: str = "a") -> None:
        self.world = World(name, seed=seed)
        self.host = self.world.hosts[name]
        self.engine = Engine(self.host)
        self.answers: list[tuple[Any, ...]] = []
        self.world.run(Script(message=self._ask), name)
        self._numbers = 0

    def _ask(self, message: Any, out: Outbox) -> Handler:
        out.start(self._execute(*message, out))
        return None

    def _execute(self, label: str, commands: tuple[Any, ...], out: Outbox) -> Any:
        for command in commands:
            try:
                answer = yield out.execute(command)
                self.answers.append((label, type(command).__name__, answer, out.now))
            except ContainerError as error:
                self.answers.append((label, type(command).__name__, error.text, out.now))

    def ask(self, *commands: Any, label: str = "", cause: int = 0) -> None:
        self.host.wake("x", (label, commands), cause)

    def ask_at(self, at: int, *commands: Any, label: str = "") -> None:
        event = self.world.env.timeout(at - self.world.env.now)
        event.callbacks.append(lambda e: self.ask(*commands, label=label))

    def happened(self) -> list[tuple[int, Any]]:
        return [(r.at, r.event) for r in self.world.trace]

    def times(self, kind: type) -> list[int]:
        return [r.at for r in self.world.trace.of(kind)]


# ---- pulls ---------------------------------------------------------------------------------------------------
def test_concurrent_tasks_share_one_image_pull() -> None:
    docker = Docker()
    for i in (1, 2, 3):
        docker.ask_at(i * 100_000, Prepare(task(f"t{i}", pull=(SECOND, SECOND))), label=f"t{i}")
    docker.ask_at(5 * SECOND, Prepare(task("late")), label="late")
    docker.world.until(9 * SECOND)

    assert docker.times(ImagePulled) == [1_100_000]
    assert [(label, at) for label, _, _, at in docker.answers] == [
        ("t1", 1_100_000),
        ("t2", 1_100_000),
        ("t3", 1_100_000),
        ("late", 5 * SECOND),
    ]


def test_different_images_are_pulled_separately() -> None:
    docker = Docker()
    docker.ask(Prepare(task("t1", "nginx")))
    docker.ask(Prepare(task("t2", "redis")))
    docker.world.until(9 * SECOND)

    assert [r.event.image for r in docker.world.trace.of(ImagePulled)] == ["nginx", "redis"]


def test_failed_pull_fails_all_waiting_tasks_and_leaves_no_image() -> None:
    docker = Docker()
    docker.ask(Prepare(task("t1", "nginx:typo", pull=(SECOND, SECOND), fail="pull")))
    docker.ask(Prepare(task("t2", "nginx:typo", fail="pull")))
    docker.world.until(9 * SECOND)

    error = "manifest for nginx:typo not found: manifest unknown: manifest unknown"
    assert docker.answers == [("", "Prepare", error, SECOND)] * 2
    assert docker.times(ImagePulled) == []
    assert docker.engine.containers == {}


def test_pull_failure_is_ignored_if_the_node_has_the_image() -> None:
    docker = Docker()
    docker.ask(Prepare(task("t1")), Prepare(task("t2", fail="pull")))
    docker.world.until(9 * SECOND)

    assert [answer for _, _, answer, _ in docker.answers] == [None, None]


@pytest.mark.parametrize(
    ("container", "command"),
    [
        ({"command": ("serve", "now")}, "serve"),
        ({"args": ("-v",)}, "-v"),
        ({"image": "registry:5000/team/api:2@sha256:ab"}, "api"),
    ],
)
def test_a_container_that_cannot_be_started_never_runs(container: dict[str, Any], command: str) -> None:
    """The error has a prefix from each layer between the engine and the command."""
    docker = Docker()
    broken = task("t1", fail="start")
    broken = broken.evolve(spec=replace(broken.spec, container=replace(broken.spec.container, **container)))
    docker.ask(Prepare(broken), Start(broken))
    docker.world.until(9 * SECOND)

    text = (
        "starting container failed: failed to create task for container: failed to create shim task: OCI runtime "
        "create failed: runc create failed: unable to start container process: "
        f'exec: "{command}": executable file not found in $PATH: unknown'
    )
    assert docker.answers[-1] == ("", "Start", text, 2_500_000)
    assert docker.times(ContainerStarted) == []


def test_a_bind_mount_whose_source_a_node_lacks_is_refused_there() -> None:
    """The check happens when the container is created, after the pull. A missing parent folder also counts."""
    text = 'invalid mount config for type "bind": bind source path does not exist: /srv/data'
    answers = {}
    for name, path in (("a", "/srv"), ("b", "/srv"), ("a", "/srv/data/"), ("a", "/srv/d"), ("a", ".")):
        docker = Docker(name=name)
        t = task("t1", missing=(("a", (path,)),))
        mounts = (Mount("volume", "/v", "srv"), Mount("bind", "/data", "/srv/data"))
        docker.ask(Prepare(t.evolve(spec=replace(t.spec, container=replace(t.spec.container, mounts=mounts)))))
        docker.world.until(9 * SECOND)
        answers[name, path] = docker.answers

    assert answers == {
        ("a", "/srv"): [("", "Prepare", text, 2 * SECOND)],
        ("b", "/srv"): [("", "Prepare", None, 2 * SECOND)],
        ("a", "/srv/data/"): [("", "Prepare", text, 2 * SECOND)],
        ("a", "/srv/d"): [("", "Prepare", None, 2 * SECOND)],
        ("a", "."): [("", "Prepare", None, 2 * SECOND)],
    }


@pytest.mark.parametrize("how", ["power", "process"])
def test_an_image_is_kept_through_a_crash(how: str) -> None:
    docker = Docker()
    docker.ask(Prepare(task("t1")))
    docker.world.until(3 * SECOND)
    docker.host.crash(how, 0)
    docker.host.start(0)
    docker.ask(Prepare(task("t2")))
    docker.world.until(9 * SECOND)

    assert docker.times(ImagePulled) == [2 * SECOND]
    assert docker.answers[-1][3] == 3 * SECOND + 1


def test_pull_interrupted_by_a_crash_starts_again() -> None:
    docker = Docker()
    docker.ask(Prepare(task("t1")), label="before")
    docker.world.until(SECOND)
    docker.host.crash("power", 0)
    docker.host.start(0)
    docker.ask(Prepare(task("t1")), label="after")
    docker.world.until(9 * SECOND)

    assert docker.times(ImagePulled) == [3 * SECOND + 1]
    assert [label for label, *_ in docker.answers] == ["after"]


def test_pull_is_cancelled_when_no_task_waits_for_it() -> None:
    """Another task starts the pull again (daemon/cluster/executor/container/controller.go `Shutdown`)."""
    docker = Docker()
    docker.ask(Prepare(task("t1")), label="t1")
    docker.ask_at(SECOND, Stop(task("t1")), label="stop")
    docker.ask_at(SECOND + 500_000, Prepare(task("t2")), label="t2")
    docker.world.until(9 * SECOND)

    assert docker.times(ImagePulled) == [3_500_000]
    assert docker.answers == [
        ("t1", "Prepare", "context canceled", SECOND),
        ("stop", "Stop", None, SECOND),
        ("t2", "Prepare", None, 3_500_000),
    ]
    assert list(docker.engine.containers) == ["t2"]


def test_pull_continues_while_another_task_waits_for_it() -> None:
    """The daemon pulls an image once for all tasks that need it."""
    docker = Docker()
    for id in ("t1", "t2"):
        docker.ask(Prepare(task(id)), label=id)
    docker.ask_at(SECOND, Stop(task("t1")), label="stop")
    docker.world.until(9 * SECOND)

    assert docker.times(ImagePulled) == [2 * SECOND]
    assert [(label, at) for label, *_, at in docker.answers] == [
        ("t1", SECOND),
        ("stop", SECOND),
        ("t2", 2 * SECOND),
    ]
    assert list(docker.engine.containers) == ["t2"]


def test_repeated_prepare_waits_for_the_same_pull() -> None:
    """Prepare is idempotent, so the pull survives the cancellation of its first caller."""
    docker = Docker()
    docker.ask(Prepare(task("t1")), label="first")
    docker.ask_at(SECOND, Prepare(task("t1")), label="again")
    docker.world.until(9 * SECOND)

    assert docker.times(ImagePulled) == [2 * SECOND]
    assert [(label, at) for label, *_, at in docker.answers] == [("first", 2 * SECOND), ("again", 2 * SECOND)]


# ---- health ------------------------------------------------------------------------------------------------
@pytest.mark.parametrize(("able", "at", "health"), [(0, 2, "healthy"), (100, 6, "unhealthy")])
def test_health_check_result_is_recorded(able: int, at: int, health: str) -> None:
    """The first probe runs after one interval, and three failures in a row are unhealthy (moby daemon/health.go)."""
    docker = Docker()
    docker.engine.images.add("nginx")
    checked = task("t1", start=(0, 0), health=(able * SECOND, able * SECOND))
    check = HealthConfig(("CMD", "true"), interval=2 * SECOND)
    checked = checked.evolve(spec=replace(checked.spec, container=replace(checked.spec.container, healthcheck=check)))
    docker.ask(Prepare(checked), Start(checked))
    docker.world.until(60 * SECOND)

    first, judged = docker.world.trace.of(ContainerHealthChanged)
    assert (first.at, first.event.health) == (0, "starting")
    assert (judged.at // SECOND, judged.event) == (at, ContainerHealthChanged("a", "t1", "web.1", "web", health))
    started = next(docker.world.trace.of(ContainerStarted))
    assert judged.cause == started.seq


# ---- start, run, exit ------------------------------------------------------------------------------------------
def run(docker: Docker, t: Task) -> None:
    docker.engine.images.add("nginx")
    docker.ask(Prepare(t), Start(t), Wait(t), label=t.id)


def test_container_starts_after_its_start_time_and_keeps_running() -> None:
    docker = Docker()
    run(docker, task("t1", start=(200_000, 200_000)))
    docker.world.until(3600 * SECOND)

    assert docker.happened() == [(200_000, ContainerStarted("a", "t1", "web.1", "web"))]
    assert [c.task for c in docker.engine.running()] == ["t1"]


def test_container_that_exits_returns_its_exit_code() -> None:
    docker = Docker()
    run(docker, task("t1", start=(0, 0), run=(3 * SECOND, 3 * SECOND), exit=7))
    docker.world.until(9 * SECOND)

    assert docker.happened()[-1] == (3 * SECOND, ContainerExited("a", "t1", "web.1", "web", 7, "exited"))
    assert docker.answers[-1] == ("t1", "Wait", 7, 3 * SECOND)
    assert docker.engine.running() == []


def test_waiting_for_an_exited_container_returns_immediately() -> None:
    docker = Docker()
    t = task("t1", start=(0, 0), run=(SECOND, SECOND), exit=7)
    run(docker, t)
    docker.ask_at(5 * SECOND, Wait(t), label="late")
    docker.world.until(9 * SECOND)

    assert docker.answers[-1] == ("late", "Wait", 7, 5 * SECOND)


def test_repeated_start_starts_the_container_once() -> None:
    """A changed task cancels its operation and starts it again, but there is only one container."""
    docker = Docker()
    t = task("t1", start=(SECOND, SECOND))
    docker.engine.images.add("nginx")
    docker.ask(Prepare(t), Start(t), label="first")
    docker.ask_at(500_000, Start(t), label="second")
    docker.ask_at(5 * SECOND, Start(t), label="third")
    docker.world.until(9 * SECOND)

    assert docker.times(ContainerStarted) == [SECOND]
    assert [(label, at) for label, command_name, _, at in docker.answers if command_name == "Start"] == [
        ("first", SECOND),
        ("second", 1_500_000),
        ("third", 5 * SECOND),
    ]


def test_a_container_that_was_never_prepared_cannot_be_started() -> None:
    docker = Docker()
    docker.ask(Start(task("t1")))
    docker.world.until(SECOND)

    assert docker.answers == [("", "Start", "No such container: web.1.t1", 0)]


def test_waiting_for_a_missing_container_fails_immediately() -> None:
    """The error has the container's name, which ends with the ID of its task."""
    docker = Docker()
    docker.ask(Wait(task("t1")))
    docker.world.until(9 * SECOND)

    assert docker.answers == [("", "Wait", "No such container: web.1.t1", 0)]


# ---- stopping --------------------------------------------------------------------------------------------------
def stopped(grace: int | None = None, **behaviour: Any) -> tuple[int, int, str, Any]:
    """Stop a container, and return the time taken, exit code, exit reason and answer to the caller."""
    docker = Docker()
    t = task("t1", grace=grace, start=(0, 0), **behaviour)
    run(docker, t)
    docker.ask_at(10 * SECOND, Stop(t), label="stop")
    docker.world.until(3600 * SECOND)
    exited = next(docker.world.trace.of(ContainerExited))
    stop_answer = next(answer for label, _, answer, _ in docker.answers if label == "stop")
    return exited.at - 10 * SECOND, exited.event.code, exited.event.why, stop_answer


def test_a_container_that_obeys_sigterm_ends_with_143() -> None:
    assert stopped(stop=(300_000, 300_000)) == (300_000, 143, "stopped", 143)


@pytest.mark.parametrize("behaviour", [{"stop_exit": 0}, {"on_stop": "complete"}])
def test_container_that_handles_sigterm_exits_with_its_own_code(behaviour: dict[str, Any]) -> None:
    assert stopped(stop=(300_000, 300_000), **behaviour) == (300_000, 0, "stopped", 0)


@pytest.mark.parametrize("on_stop", ["shutdown", "complete"])
def test_container_is_killed_with_137_after_the_grace_period(on_stop: str) -> None:
    assert stopped(3 * SECOND, stop=(60 * SECOND, 60 * SECOND), on_stop=on_stop) == (3 * SECOND, 137, "stopped", 137)


def test_default_grace_period_is_ten_seconds() -> None:
    """api/defaults/service.go."""
    assert stopped(stop=(60 * SECOND, 60 * SECOND)) == (10 * SECOND, 137, "stopped", 137)


def test_a_grace_period_counts_in_whole_seconds() -> None:
    """moby's executor/container/adapter.go `shutdown` passes on only whole seconds."""
    assert stopped(2_900_000, stop=(60 * SECOND, 60 * SECOND))[0] == 2 * SECOND


def test_repeated_stop_stops_the_container_once() -> None:
    docker = Docker()
    t = task("t1", start=(0, 0), stop=(SECOND, SECOND))
    run(docker, t)
    docker.ask_at(5 * SECOND, Stop(t), label="first")
    docker.ask_at(5 * SECOND + 500_000, Stop(t), label="second")
    docker.world.until(9 * SECOND)

    assert docker.times(ContainerExited) == [6 * SECOND]
    assert [(label, answer, at) for label, _, answer, at in docker.answers if label != "t1"] == [
        ("first", 143, 6 * SECOND),
        ("second", 143, 6 * SECOND),
    ]


def test_a_container_that_is_stopped_before_it_ran_never_runs() -> None:
    docker = Docker()
    t = task("t1", start=(SECOND, SECOND))
    run(docker, t)
    docker.ask_at(500_000, Stop(t), label="stop")
    docker.world.until(9 * SECOND)

    assert docker.happened() == []
    assert ("stop", "Stop", None, 500_000) in docker.answers
    assert ("t1", "Start", "container was stopped before it started", SECOND) in docker.answers


def test_container_that_exits_while_stopping_exits_once() -> None:
    docker = Docker()
    t = task("t1", start=(0, 0), run=(6 * SECOND, 6 * SECOND), stop=(3 * SECOND, 3 * SECOND))
    run(docker, t)
    docker.ask_at(5 * SECOND, Stop(t), label="stop")
    docker.world.until(20 * SECOND)

    assert docker.times(ContainerExited) == [6 * SECOND]
    assert ("stop", "Stop", 0, 6 * SECOND) in docker.answers


def test_removing_a_container_kills_it() -> None:
    docker = Docker()
    t = task("t1", start=(0, 0))
    run(docker, t)
    docker.ask_at(5 * SECOND, Remove("t1"), label="remove")
    docker.ask_at(6 * SECOND, Remove("never there"), label="nothing")
    docker.world.until(9 * SECOND)

    assert docker.happened()[-1] == (5 * SECOND, ContainerExited("a", "t1", "web.1", "web", 137, "killed"))
    assert docker.engine.containers == {}
    assert [label for label, command_name, *_ in docker.answers if command_name == "Remove"] == ["remove", "nothing"]


# ---- faults ----
def test_a_killed_container_ends_with_137_because_of_the_fault() -> None:
    docker = Docker()
    run(docker, task("t1", start=(0, 0)))
    docker.world.until(SECOND)
    docker.engine.kill("t1", cause=1)

    exited = docker.world.trace[2]
    assert (exited.event.code, exited.event.why, exited.cause) == (137, "killed", 1)
    assert docker.answers[-1] == ("t1", "Wait", 137, SECOND + 1)


def test_killing_a_container_that_is_not_running_is_a_bug() -> None:
    docker = Docker()
    docker.engine.images.add("nginx")
    docker.ask(Prepare(task("t1")))

    with pytest.raises(AssertionError, match=r"web\.1 does not run on a"):
        docker.engine.kill("t1")


def test_power_loss_ends_all_containers_without_answering_waiters() -> None:
    """The managers cannot know about the exits yet, but the trace records them."""
    docker = Docker()
    for id in ("t1", "t2"):
        run(docker, task(id, start=(0, 0), run=(9 * SECOND, 9 * SECOND)))
    run(docker, task("starting", start=(5 * SECOND, 5 * SECOND)))
    docker.world.until(SECOND)
    crashed = docker.host.crash("power", 0)
    docker.world.until(60 * SECOND)

    ends = [(r.event.task, r.event.why, r.event.code, r.cause) for r in docker.world.trace.of(ContainerExited)]
    assert ends == [("t1", "crash", 255, crashed), ("t2", "crash", 255, crashed)]
    assert docker.times(ContainerExited) == [SECOND + 1] * 2
    assert [command_name for _, command_name, *_ in docker.answers if command_name == "Wait"] == []
    assert len(docker.times(ContainerStarted)) == 2


def after_a_restart(how: str, *commands: Any, away: int = 60 * SECOND, **behaviour: Any) -> Docker:
    """Run a container from 0 s, end its engine at 1 s, and send `commands` to the restarted engine."""
    docker = Docker()
    run(docker, task("t1", **{"start": (0, 0), "stop": (300_000, 300_000), **behaviour}))
    docker.world.until(SECOND)
    if how == "stopped":
        docker.host.stop_engine(0)
    else:
        docker.host.crash(how, 0)
    docker.world.until(SECOND + away)
    docker.host.start(0)
    docker.ask_at(100 * SECOND, *commands, label="after")
    docker.world.until(200 * SECOND)
    return docker


def answer_after_restart(docker: Docker) -> Any:
    return next(answer for label, _, answer, _ in docker.answers if label == "after")


def test_a_container_that_lost_its_power_is_found_dead_with_code_255() -> None:
    """The container is still on the disk (moby daemon/daemon.go `restore`)."""
    assert answer_after_restart(after_a_restart("power", Wait(task("t1")))) == 255


@pytest.mark.parametrize("how", ["process", "engine"])
def test_containers_of_an_engine_that_died_run_until_the_next_one_stops_them(how: str) -> None:
    """Live-restore is refused in a swarm, so the engine stops what it finds running (daemon/daemon.go `restore`)."""
    docker = after_a_restart(how, Wait(task("t1")))
    started = next(docker.world.trace.of(HostStarted))

    (exited,) = docker.world.trace.of(ContainerExited)
    assert (exited.at, exited.event.why, exited.cause) == (started.at + 300_000, "stopped", started.seq)
    assert answer_after_restart(docker) == 143


def test_engine_boots_only_after_leftover_containers_have_stopped() -> None:
    """The containers are stopped concurrently, within their grace period."""
    docker = Docker()
    for id, stop in (("t1", 2 * SECOND), ("t2", 60 * SECOND)):
        run(docker, task(id, grace=5 * SECOND, start=(0, 0), stop=(stop, stop)))
    docker.world.until(SECOND)
    docker.host.crash("process", 0)
    booted: list[int] = []
    docker.host.boot = lambda cause: booted.append(int(docker.world.env.now))
    docker.host.start(0)
    at = int(docker.world.env.now)
    docker.world.until(60 * SECOND)

    assert docker.times(ContainerExited) == [at + 2 * SECOND, at + 5 * SECOND]
    assert booted == [at + 5 * SECOND]


def test_a_container_that_exits_while_its_engine_is_dead_keeps_its_exit_code() -> None:
    docker = after_a_restart("process", Wait(task("t1")), run=(9 * SECOND, 9 * SECOND), exit=3)

    assert docker.times(ContainerExited) == [9 * SECOND]
    assert answer_after_restart(docker) == 3


def test_the_grace_period_does_not_end_while_the_engine_is_dead() -> None:
    """The engine sends SIGKILL, so a dead engine sends none. The next engine restarts the grace period."""
    docker = Docker()
    t = task("t1", grace=5 * SECOND, start=(0, 0), stop=(600 * SECOND, 600 * SECOND))
    run(docker, t)
    docker.ask_at(SECOND, Stop(t))
    docker.world.until(2 * SECOND)
    docker.host.crash("process", 0)
    docker.world.until(30 * SECOND)
    assert docker.times(ContainerExited) == []

    docker.host.start(0)
    at = int(docker.world.env.now)
    docker.world.until(60 * SECOND)

    assert docker.times(ContainerExited) == [at + 5 * SECOND]


def test_created_container_can_be_started_after_an_engine_restart() -> None:
    """The container is on the disk, however the engine ended."""
    for how in ("power", "process"):
        docker = after_a_restart(how, Start(task("t1")), start=(5 * SECOND, 5 * SECOND))

        assert docker.times(ContainerStarted) == [100 * SECOND + 500_000]


def test_a_container_that_ever_ran_is_not_started_again() -> None:
    """executor/container/controller.go `Start`: `ErrTaskStarted`, whatever its state is."""
    docker = after_a_restart("power", Start(task("t1")))

    assert answer_after_restart(docker) == STARTED_BEFORE
    assert docker.times(ContainerStarted) == [0]


def test_graceful_engine_stop_stops_and_removes_its_containers() -> None:
    docker = after_a_restart("stopped", Wait(task("t1")))

    (exited,) = docker.world.trace.of(ContainerExited)
    assert (exited.at, exited.event.code, exited.event.why) == (SECOND + 1 + 300_000, 143, "stopped")
    assert answer_after_restart(docker) == "No such container: web.1.t1"


def test_an_engine_waits_for_the_containers_that_are_still_stopping() -> None:
    """The engine is started again before `systemctl stop docker` has returned."""
    docker = Docker()
    run(docker, task("t1", start=(0, 0), stop=(4 * SECOND, 4 * SECOND)))
    docker.world.until(SECOND)
    docker.host.stop_engine(0)
    booted: list[int] = []
    docker.host.boot = lambda cause: booted.append(int(docker.world.env.now))
    docker.host.start(0)
    docker.world.until(60 * SECOND)

    assert booted == docker.times(ContainerExited) == [5 * SECOND + 1]
    assert docker.engine.containers == {}


def test_containers_that_outlived_their_engine_end_when_the_power_goes() -> None:
    docker = Docker()
    run(docker, task("t1", start=(0, 0)))
    docker.world.until(SECOND)
    docker.host.crash("process", 0)
    docker.world.until(5 * SECOND)
    docker.host.stay_off("power", 7)

    (exited,) = docker.world.trace.of(ContainerExited)
    power_loss = docker.world.trace[exited.cause]
    assert (exited.at, exited.event.code) == (5 * SECOND + 1, 255)
    assert (power_loss.event.how, power_loss.cause) == ("power", 7)


def test_containers_of_the_no_op_executor_survive_an_engine_restart() -> None:
    """`x-sim: {on_stop: complete}` models SwarmKit without an engine, so a restart of the process stops nothing."""
    docker = after_a_restart("process", Stop(task("t1")), on_stop="complete")

    assert docker.times(ContainerExited) == [100 * SECOND + 300_000]
    assert answer_after_restart(docker) == 143


def test_each_container_event_is_caused_by_the_previous_one() -> None:
    docker = Docker()
    t = task("t1", run=(SECOND, SECOND))
    docker.ask(Prepare(t), Start(t))
    docker.world.until(9 * SECOND)

    assert [(type(r.event), r.cause) for r in docker.world.trace] == [
        (ImagePulled, 0),
        (ContainerStarted, 1),
        (ContainerExited, 2),
    ]


# ---- random durations ----
RANDOM: dict[str, Any] = {"start": (0, 5 * SECOND), "run": (0, 500 * SECOND), "stop": (0, 500 * SECOND)}


def lifetimes(*ids: str, seed: int = 1, node: str = "a") -> dict[str, tuple[int, int]]:
    """Return the start and exit times of each task's container."""
    docker = Docker(seed, node)
    for id in ids:
        run(docker, task(id, **RANDOM))
    docker.world.until(3600 * SECOND)
    began = {r.event.task: r.at for r in docker.world.trace.of(ContainerStarted)}
    return {r.event.task: (began[r.event.task], r.at) for r in docker.world.trace.of(ContainerExited)}


def test_random_durations_of_one_task_do_not_affect_another() -> None:
    """Random streams are named by node, operation and task."""
    alone, together = lifetimes("t2"), lifetimes("t1", "t2", "t3")

    assert together["t2"] == alone["t2"]
    assert len(set(together.values())) == 3


def test_random_durations_differ_by_seed_and_by_node() -> None:
    assert len({lifetimes("t1")["t1"], lifetimes("t1", seed=2)["t1"], lifetimes("t1", node="b")["t1"]}) == 3


def test_pull_duration_depends_on_the_image_and_not_on_the_task() -> None:
    def pulled(first: str, image: str = "nginx") -> int:
        docker = Docker()
        docker.ask(Prepare(task(first, image, pull=(SECOND, 9 * SECOND))))
        docker.world.until(20 * SECOND)
        return docker.times(ImagePulled)[0]

    assert pulled("t1") == pulled("t2")
    assert pulled("t1") != pulled("t1", "redis")


def test_durations_are_drawn_from_an_inclusive_range() -> None:
    docker = Docker()
    t = [task(f"t{i}", start=(3, 5)) for i in range(100)]

    durations = {docker.engine.draw_duration("start", each_task, (3, 5)) for each_task in t}

    assert durations == {3, 4, 5}
