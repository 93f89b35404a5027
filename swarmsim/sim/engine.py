"""The container engine of one host: physics. How long a pull, a start, a run and a stop take.

It obeys the agent's controller (`api.engine`). Durations come from each task's `x-sim` behaviour, drawn from streams
named by node, what is done and the task, so that one task's draws move no other's. An image is pulled once for
each node (given up where nobody waits for it any more). One that is named by its digest is what it always was, and who
has it asks nobody; of a tag the registry is asked each time whether it means another version by now (adapter.go
`pullImage`).

What an engine finds when it starts again (moby daemon/daemon.go `restore`) depends on how it ended. Images and
containers are on the disk in any case.

* The host lost power: what ran is found dead, with exit code 255.
* The engine died: its containers run on. The next engine stops all that it finds running, and only then starts its part
  in the swarm. (`live-restore`, which would keep them, is refused in a swarm.)
* It was stopped in good order: its agent gave up all tasks, so their containers were stopped and removed.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field
from functools import cached_property
from typing import Any, NamedTuple

import simpy

from ..api.container_checks import refusal
from ..api.csi import CsiError
from ..api.engine import STARTED_BEFORE, ContainerError, Prepare, Remove, Start, Stop, Wait, WatchHealth
from ..api.health import Health, first_verdict, health_check
from ..api.mounts import StorageOutage
from ..api.objects import Network, Task
from ..api.specs import ContainerSpec, Times
from ..api.values import Micros
from ..machine import SECOND, Execute
from ..trace.events import (
    ContainerBoots,
    ContainerExited,
    ContainerHealthChanged,
    ContainerStarted,
    DataMounted,
    ImagePulled,
    PullDenied,
    TagFollowed,
)
from . import rng
from .clock import fire
from .container import Container
from .dependencies import Dependencies
from .driver import Driver, Failure
from .host import Host
from .memory import Memory
from .program import Program
from .registry import DENIED_AFTER, PATIENCE, Registry, kept_as
from .storage import COMMANDS, Storage, driver_of

#: docker stop without a grace period of the service's own (api/defaults/service.go; the engine's default).
STOP_GRACE: Micros = 10_000_000

#: What an engine says of a command that its image lacks (executor/container/controller.go `Start`, containerd, runc).
START_FAILED = (
    "starting container failed: failed to create task for container: failed to create shim task: "
    "OCI runtime create failed: runc create failed: unable to start container process: "
    'exec: "{command}": executable file not found in $PATH: unknown'
)

#: Exit codes of a container that ends by SIGKILL (128 + the signal's number), and of one that is found dead.
KILLED, FOUND_DEAD = 137, 255


class Waiting(NamedTuple):
    """For the end of a pull."""

    task: Task
    done: simpy.Event
    cause: int


@dataclass(eq=False, slots=True)
class Pull:
    """Of one image, for all tasks that wait for it."""

    fails: bool  # no registry has the image, or none is reached; the node may have it (controller.go `Prepare`)
    digest: str  # of the version that is pulled, where it has one
    waiting: dict[str, list[Waiting]] = field(default_factory=dict)  # by task


class Engine:
    """All containers and images of one host."""

    def __init__(self, host: Host) -> None:
        self.host = host
        self.env = host.env
        self.images: set[str] = set()
        self.tags: dict[str, str] = {}  # of images that are here: the digest that the tag means
        self.containers: dict[str, Container] = {}
        self.networks: dict[str, Network] = {}  # those of local scope that users have created
        self.cpus, self.os = 4, "linux"
        #: Is told what happens to each container, under the name of Docker's event; `kill` is followed by the signal.
        self.observer: Callable[[str, Container], None] = lambda action, container: None
        self.follows: Callable[[str], bool] = lambda task: True
        self.registry = Registry()
        self.memory = Memory(self)
        self.storage_outages: list[StorageOutage] = []
        self.unmountable: set[str] = set()  # the tasks that failed because of one
        self.refused: set[str] = set()  # the tasks whose settings are not valid on this host
        #: What it has done, for `runner.unused`: (service, act, identity of the spec) -> the spec.
        self.acts: dict[tuple[str, str, int], ContainerSpec] = {}
        self._unfollowed: set[str] = set()
        self._pulling: dict[str, Pull] = {}
        self._life = 0  # how often it has ended
        self._commands: dict[type, Callable[[Driver, Any], simpy.Event]] = {
            Prepare: self._prepare,
            Start: self._start,
            Wait: self._wait,
            WatchHealth: self._watch_health,
            Stop: self._stop,
            Remove: self._remove,
            **dict.fromkeys(COMMANDS, self._ask_storage),
        }
        self.storage: Storage | None = None  # the system behind the CSI plugin that is installed here, if any
        host.performers[Execute] = self._perform
        host.on_crash.append(self._ended)
        host.restore = self._restore

    @cached_property
    def dependencies(self) -> Dependencies:
        """Of an engine by itself. A cluster replaces this with one for all of its engines."""
        return Dependencies(self.env, self.host.trace)

    def running(self) -> list[Container]:
        return [c for c in self.containers.values() if c.running]

    def record(self, event: Any, cause: int) -> int:
        """Record an event of a task's container, unless the task belongs to a swarm that is no longer followed."""
        return cause if event.task in self._unfollowed else self.host.trace.record(event, self.env.now, cause)

    # -- what the controller asks --
    def _perform(self, driver: Driver, effect: Execute) -> simpy.Event:
        return self._commands[type(effect.command)](driver, effect.command)

    def _note(self, act: str, task: Task) -> None:
        spec = task.spec.container
        self.acts[task.service_name, act, id(spec)] = spec

    def draw(self, what: str, task: Task, times: Times) -> Micros:
        self._note(what, task)
        low, high = times
        if low == high:
            return low
        return rng.stream(self.host.seed, what, self.host.name, task.id).randint(low, high)

    def _prepare(self, driver: Driver, command: Prepare) -> simpy.Event:
        task = command.task
        done = simpy.Event(self.env)
        self._note("prepare", task)
        if self._has(task):
            return done.succeed(self._create(task))
        pull = self._pulling.get(task.spec.container.image) or self._pull(task, driver.out.cause)
        pull.waiting.setdefault(task.id, []).append(Waiting(task, done, driver.out.cause))
        return done

    def cache(self, image: str) -> None:
        """The host has this image from the beginning, in the version that the registry has now."""
        self.keep(image, self.registry.digest(image))

    def _has(self, task: Task) -> bool:
        """Is there nothing to pull, and nothing to wait for?"""
        image, credentials = task.spec.container.image, task.spec.container.credentials
        if "@" in image:
            return kept_as(image) in self.images
        if not self.registry.reaches(self.host.name) or self.registry.denies(self.host.name, image, credentials):
            return False
        digest = self.registry.digest(image)
        if not digest:
            return image in self.images
        if kept_as(f"{image}@{digest}") not in self.images:
            return False
        self.keep(image, digest)
        return True

    def keep(self, image: str, digest: str) -> None:
        self.images.add(kept_as(image))
        if digest and "@" not in image:
            self.images.add(kept_as(f"{image}@{digest}"))
            self.tags[image] = digest

    def _create(self, task: Task) -> Failure | None:
        """One that is there already will do."""
        if task.id in self.containers:
            return None
        if self.os == "linux" and (text := refusal(task.spec, self.cpus)):
            self.refused.add(task.id)
            return Failure(ContainerError(text))
        if text := self._mount_error(task):
            return Failure(ContainerError(text))
        image = task.spec.container.image
        version = f"{image}@{self.tags[image]}" if image in self.tags else ""
        made = Container(task.id, task.name, task.service_name, task.slot, self.host.name, task, version=version)
        self.containers[task.id], made.created_at = made, self.env.now
        self.observer("create", made)
        if not self.follows(task.id):
            self._unfollowed.add(task.id)
        return None

    def _mount_error(self, task: Task) -> str:
        """Why this host cannot mount what the task needs; "" if it can."""
        container = task.spec.container
        binds = (mount for mount in container.mounts if mount.type == "bind")
        mount = next((one for one in binds if container.behaviour.lacks(self.host.name, one.source)), None)
        for outage in self.storage_outages:
            if mount is None and (mount := outage.blocks(container)):
                self.unmountable.add(task.id)
        if mount is None:
            return ""
        if mount.type == "bind":
            return f'invalid mount config for type "bind": bind source path does not exist: {mount.source}'
        return f"error while mounting volume '{mount.source}': connection refused"

    def _pull(self, task: Task, cause: int) -> Pull:
        image, behaviour = task.spec.container.image, task.spec.container.behaviour
        reached = self.registry.reaches(self.host.name)
        denial = self.registry.denies(self.host.name, image, task.spec.container.credentials) if reached else None
        fails = behaviour.fail == "pull" or not reached or denial is not None or not self.registry.has(image)
        pull = self._pulling[image] = Pull(fails, self.registry.digest(image))
        times = behaviour.pull if reached else (PATIENCE, PATIENCE)
        if denial is not None:
            times = (DENIED_AFTER, DENIED_AFTER)
            denied = PullDenied(self.host.name, image, denial.why)
            cause = self.host.trace.record(denied, self.env.now, denial.cause or cause)
        elif reached:
            self._note("pull", task)
        delay = times[0] + self.registry.slower(self.host.name)
        if times[0] != times[1]:
            delay += rng.stream(self.host.seed, "pull", self.host.name, image).randint(*times) - times[0]
        timeout = simpy.Timeout(self.env, delay, (image, pull, cause))
        timeout.callbacks.append(self._pulled)
        return pull

    def _pulled(self, event: Any) -> None:
        pull: Pull
        image, pull, cause = event.value
        if self._pulling.get(image) is not pull:
            return  # it was given up, or the host went off meanwhile: it begins again
        del self._pulling[image]
        missing = pull.fails and kept_as(image) not in self.images
        failure = Failure(ContainerError(f"No such image: {image}")) if missing else None
        if not pull.fails:
            self.keep(image, pull.digest)
            version = f"{image}@{pull.digest}" if pull.digest and "@" not in image else image
            cause = self.host.trace.record(ImagePulled(self.host.name, version), self.env.now, cause)
        for answers in pull.waiting.values():
            for task, done, waited in answers:
                fire(done, failure or self._create(task), cause or waited)

    def _give_up_pull(self, task: Task) -> None:
        """controller.go `Shutdown`, `cancelPull`: a task waits no more, and nobody pulls what nobody waits for."""
        image = task.spec.container.image
        pull = self._pulling.get(image)
        if pull is None or task.id not in pull.waiting:
            return
        for _, done, _ in pull.waiting.pop(task.id):
            done.succeed(Failure(ContainerError("context canceled")))  # not at once: the same agent asks
        if not pull.waiting:
            del self._pulling[image]

    def _start(self, driver: Driver, command: Start) -> simpy.Event:
        task = command.task
        done = simpy.Event(self.env)
        container = self.containers.get(task.id)
        if container is None:
            return done.succeed(_no_container(task))
        if container.started_at is not None:
            return done.succeed(STARTED_BEFORE)
        delay = self.draw("start", task, task.spec.container.behaviour.start)
        timeout = simpy.Timeout(self.env, delay, (container, done, self._life, driver.out.cause))
        timeout.callbacks.append(self._started)
        return done

    def _started(self, event: Any) -> None:
        container: Container
        container, done, life, cause = event.value
        if life == self._life and container.deleted:
            fire(done, _no_container(container.spec), cause)
        if life != self._life or self.containers.get(container.task) is not container:
            return
        if container.stopping:  # it was told to stop before it ran
            fire(done, Failure(ContainerError("container was stopped before it started")), cause)
            return
        if container.started_at is not None:  # asked twice
            fire(done, None, cause)
            return
        if container.spec.spec.container.behaviour.fail == "start":
            text = START_FAILED.format(command=_command(container.spec))
            fire(done, Failure(ContainerError(text)), cause)
            return
        if self.storage_outages and (text := self._mount_error(container.spec)):
            fire(done, Failure(ContainerError(f"starting container failed: {text}")), cause)
            return
        container.started_at, container.life = self.env.now, self._life
        behaviour = container.spec.spec.container.behaviour
        if health_check(container.spec.spec.container) is not None:
            self._tell_health(container, cause)
            container.able = self.draw("health", container.spec, behaviour.health or behaviour.listen)
        self._tell_data(container, cause)
        if container.version:
            followed = TagFollowed(self.host.name, container.task, container.name, container.version)
            self.record(followed, cause)
        boots = self.draw("listen", container.spec, container.spec.spec.container.behaviour.listen)
        if boots:
            late = ContainerBoots(self.host.name, container.task, container.name, boots)
            self.record(late, cause)
        if behaviour.needs:
            self.dependencies.add(self.program(container.task), cause)
        fact = ContainerStarted(self.host.name, container.task, container.name, container.service)
        seq = container.start_event = self.record(fact, cause)
        self.observer("start", container)
        self.memory.started(container, seq)
        if behaviour.run is not None:
            delay = self.draw("run", container.spec, behaviour.run)
            timeout = simpy.Timeout(self.env, delay, (container, behaviour.exit, seq))
            timeout.callbacks.append(self._ran_out)
        self._probe(container, seq)
        fire(done, None, seq)

    def _tell_data(self, container: Container, cause: int) -> None:
        spec = container.spec.spec.container
        sources = tuple(m.local_data for m in spec.mounts if m.local_data and not spec.behaviour.shares(m.source))
        if sources:
            self.record(DataMounted(self.host.name, container.task, container.name, sources), cause)

    # -- health checks: only the probe that decides is simulated, unless the container has a `Program` --
    def _probe(self, container: Container, cause: int) -> None:
        check = health_check(container.spec.spec.container)
        if check is not None:
            verdict = first_verdict(check, container.able)
            timeout = simpy.Timeout(self.env, verdict.after, (container, verdict.health, cause))
            timeout.callbacks.append(self._judged)

    def _judged(self, event: Any) -> None:
        container: Container
        container, health, cause = event.value
        if self.probes(container) and container.program is None:
            self.set_health(container, health, cause)

    def probes(self, container: Container) -> bool:
        """Is its health still checked? It is the engine that probes, so that ends with the engine."""
        return container.running and container.life == self._life

    def set_health(self, container: Container, health: Health, cause: int) -> None:
        container.health = health
        self.observer(f"health_status: {health.value}", container)
        self._tell_watchers(container, self._tell_health(container, cause))

    def program(self, task_id: str) -> Program:
        """The program of a running container, through which it can be made to fail."""
        container = self.containers[task_id]
        program: Program = container.program or Program(self, container)
        container.program = program
        return program

    def _tell_health(self, container: Container, cause: int) -> int:
        fact = ContainerHealthChanged(
            self.host.name, container.task, container.name, container.service, container.health.value
        )
        return self.record(fact, cause)

    def _tell_watchers(self, container: Container, cause: int) -> None:
        watchers, container.watchers = container.watchers, []
        health = container.health if container.running else None
        for done in watchers:
            fire(done, health, cause)

    def _watch_health(self, driver: Driver, command: WatchHealth) -> simpy.Event:
        done = simpy.Event(self.env)
        container = self.containers.get(command.task.id)
        if container is None or not container.running:
            return done.succeed()
        if container.health is not command.known:
            return done.succeed(container.health)
        container.watchers.append(done)
        return done

    def _ran_out(self, event: Any) -> None:
        container, code, cause = event.value
        if container.running:
            self._note("exit", container.spec)
            self.end(container, code, "exited", cause)

    def _wait(self, driver: Driver, command: Wait) -> simpy.Event:
        done = simpy.Event(self.env)
        container = self.containers.get(command.task.id)
        if container is None:
            return done.succeed(_no_container(command.task))
        if container.exit_code is not None:
            return done.succeed(container.exit_code)
        self._tell_end(container, done)
        return done

    def _stop(self, driver: Driver, command: Stop) -> simpy.Event:
        done = simpy.Event(self.env)
        self._give_up_pull(command.task)
        container = self.containers.get(command.task.id)
        if container is None or not container.running:
            if container is not None:
                container.stopping = True
            return done.succeed(container.exit_code if container else None)
        self.signal(container, driver.out.cause)
        self._tell_end(container, done)
        return done

    def signal(self, container: Container, cause: int, grace: Micros | None = None) -> None:
        """SIGTERM; and SIGKILL after the grace period, if this engine is still there then."""
        if container.stopping:
            return
        container.stopping = True
        self.observer("kill 15", container)
        task = container.spec
        behaviour = task.spec.container.behaviour
        code = behaviour.stop_exit
        if behaviour.on_stop == "complete" and not container.adopted:
            code = 0
        delay, grace = self.draw("stop", task, behaviour.stop), _grace(task) if grace is None else grace
        self._end_after(delay, container, code, None, cause)
        if delay > grace:
            self._end_after(grace, container, KILLED, self._life, cause)

    def _end_after(self, delay: Micros, container: Container, code: int, life: int | None, cause: int) -> None:
        timeout = simpy.Timeout(self.env, delay, (container, code, life, cause))
        timeout.callbacks.append(self._stopped)

    def _tell_end(self, container: Container, done: simpy.Event) -> None:
        """Let `done` happen with the exit code when the container ends."""
        if container.ended is None:
            container.ended = simpy.Event(self.env)
        container.ended.callbacks.append(lambda e: fire(done, e.value, e.cause))

    def _stopped(self, event: Any) -> None:
        container, code, life, cause = event.value
        if container.running and life in (None, self._life):
            self.end(container, code, "stopped", cause)

    def _remove(self, driver: Driver, command: Remove) -> simpy.Event:
        self.discard(command.task_id, driver.out.cause)
        return simpy.Event(self.env).succeed()

    def discard(self, task_id: str, cause: int = 0) -> None:
        """Remove a container if it is there, and kill it if it runs."""
        container = self.containers.pop(task_id, None)
        if container is not None:
            if container.running:
                self.end(container, KILLED, "killed", cause)
            self.observer("destroy", container)

    def _ask_storage(self, driver: Driver, command: Any) -> simpy.Event:
        name = driver_of(command)
        if self.storage is None:
            return simpy.Event(self.env).succeed(Failure(CsiError(f"plugin {name} not found")))
        return self.storage.ask(driver, command, name)

    # -- what the world does --
    def end(self, container: Container, code: int, why: str, cause: int) -> None:
        container.exit_code, container.ended_at = code, self.env.now
        if container.out_of_memory:
            self.observer("oom", container)
        self.observer("die", container)
        self.memory.ended(container)
        fact = ContainerExited(self.host.name, container.task, container.name, container.service, code, why)
        seq = self.record(fact, cause)
        self._tell_watchers(container, seq)
        if container.ended is not None:
            fire(container.ended, code, seq)

    def kill(self, task_id: str, code: int = KILLED, cause: int = 0) -> None:
        """A container's process dies (fault `kill`)."""
        container = self.containers[task_id]
        assert container.running, f"{container.name} does not run on {self.host.name}"
        self.end(container, code, "killed", cause)

    def clear(self, cause: int) -> None:
        """All containers are killed and removed (`docker rm --force`), and no pull is waited for any more."""
        self._pulling.clear()
        containers, self.containers = self.containers, {}
        for container in containers.values():
            container.ended = None
            if container.running:
                self.end(container, KILLED, "killed", cause)
            self.observer("destroy", container)

    def _ended(self, how: str, cause: int) -> None:
        """This engine is no more."""
        self._life += 1
        self._pulling.clear()
        for container in list(self.containers.values()):
            container.ended = None
            container.watchers.clear()
            container.stopping = False
            container.adopted = True
            if container.running and how == "power":
                self.end(container, FOUND_DEAD, "crash", cause)
            elif how == "stopped":
                self._stop_and_remove(container, cause)

    def _stop_and_remove(self, container: Container, cause: int) -> None:
        def remove(_: Any) -> None:
            self.discard(container.task)

        if not container.running:
            remove(None)
            return
        self.signal(container, cause)
        container.ended = simpy.Event(self.env)
        container.ended.callbacks.append(remove)

    def _restore(self, cause: int) -> simpy.Event | None:
        """The engine starts: what runs is stopped, all at once. Gives the end of it; None where nothing runs."""
        found = [c for c in self.running() if c.spec.spec.container.behaviour.on_stop != "complete"]
        ends = [simpy.Event(self.env) for _ in found]
        for container, end in zip(found, ends, strict=True):
            self._tell_end(container, end)
            self.signal(container, cause)
        return simpy.AllOf(self.env, ends) if ends else None


def _grace(task: Task) -> Micros:
    """How long after SIGTERM the SIGKILL comes: whole seconds (moby executor/container/adapter.go `shutdown`)."""
    own = task.spec.container.stop_grace_period
    return STOP_GRACE if own is None else own // SECOND * SECOND


def _no_container(task: Task) -> Failure:
    """By the container's name (executor/container/container.go `name`)."""
    return Failure(ContainerError(f"No such container: {task.name}.{task.id}"))


def _command(task: Task) -> str:
    """What the container was to run; where the image says it, a name like the image's."""
    container = task.spec.container
    given = (*container.command, *container.args)
    return given[0] if given else container.image.split("@")[0].rpartition("/")[2].partition(":")[0]
