"""The part of a daemon's state that no task depends on, which is therefore kept outside the simulation."""

from typing import Any, NamedTuple

from swarmsim.api import docker_json as dj
from swarmsim.api.behaviour import CommandResult
from swarmsim.api.values import Micros
from swarmsim.world.cluster import Cluster
from swarmsim.world.sim.container import Container
from swarmsim.world.sim.engine import EXIT_FOUND_DEAD
from .container_json import DOCKER_ROOT, labels_of, name_of, networks_of, volumes_of
from .event_log import EventLog

ANONYMOUS_LABEL = "com.docker.volume.anonymous"


class ContainerCommand(NamedTuple):
    """A command started by `docker run` or `docker exec`."""

    text: str
    result: CommandResult
    #: For `run`, the container itself; for `exec`, a stand-in for the process inside it.
    process: Container
    tty: bool
    container: Container
    auto_remove: bool = False


class LocalState:
    """The volumes of one host, the commands that clients run there, and the events of its containers."""

    def __init__(self, cluster: Cluster, name: str, events: EventLog) -> None:
        self.cluster = cluster
        self.engine = cluster.engines[name]
        self.events = events
        self.volumes: dict[str, dict[str, Any]] = {}
        self.runs: dict[str, ContainerCommand] = {}  # by `Container.task`
        self.execs: dict[str, ContainerCommand] = {}  # by ID
        self.cpu_samples: dict[str, tuple[int, int]] = {}  # by task: its age in seconds, and its CPU time in ns
        #: By the name of an image that was never pulled: True if `docker image inspect` has reported it as present. The
        #: value becomes False when the image is removed.
        self.assumed_images: dict[str, bool] = {}
        self._id_count = 0
        self.engine.observer = self.on_container_event
        self.engine.host.on_crash.append(self._on_crash)

    @property
    def now(self) -> Micros:
        return self.cluster.env.now

    def containers(self) -> list[Container]:
        """Return the containers of tasks and of `docker run`, oldest first."""
        unsorted = [*self.engine.containers.values(), *(command.container for command in self.runs.values())]
        return sorted(unsorted, key=lambda container: container.created_at)

    def new_id(self) -> str:
        self._id_count += 1
        return dj.hex_id(f"{self.engine.host.name} {self._id_count}")

    # -- volumes --
    def add_volume(self, name: str, driver: str, labels: Any, options: Any) -> dict[str, Any]:
        """Create a volume unless it exists, and return its JSON."""
        if name not in self.volumes:
            self.volumes[name] = {
                "CreatedAt": dj.format_time(self.events.now() // 10**9 * 10**9),
                "Driver": driver or "local",
                "Labels": labels or None,
                "Mountpoint": f"{DOCKER_ROOT}/volumes/{name}/_data",
                "Name": name,
                "Options": options or None,
                "Scope": "local",
            }
            self.events.publish("volume", "create", name, {"driver": driver or "local"})
        return self.volumes[name]

    def remove_volume(self, name: str) -> None:
        if volume := self.volumes.pop(name, None):
            self.events.publish("volume", "destroy", name, {"driver": volume["Driver"]})

    # -- commands --
    def start(self, command: ContainerCommand) -> None:
        process, duration = command.process, command.result.takes
        process.started_at, process.exit_code = self.now, None
        if process is command.container:
            self.on_container_event("start", process)
        else:
            self.publish(f"exec_start: {command.text}", command.container, execID=process.task)
        if duration:
            self.cluster.env.timeout(duration).callbacks.append(lambda _: self.end(command, command.result.exit))
        else:
            self.end(command, command.result.exit)

    def end(self, command: ContainerCommand, code: int) -> None:
        process = command.process
        if not process.running:
            return
        process.exit_code, process.ended_at = code, self.now
        if process is not command.container:
            self.publish("exec_die", command.container, execID=process.task, exitCode=str(code))
            return
        self.on_container_event("die", process)
        if command.auto_remove:
            self.remove(process)

    def remove(self, container: Container) -> None:
        if self.runs.pop(container.task, None):
            container.deleted = True
            self.on_container_event("destroy", container)

    def _on_crash(self, kind: str, cause: int) -> None:
        for command in list(self.runs.values()):
            self.end(command, EXIT_FOUND_DEAD)

    # -- events --
    def publish(self, action: str, container: Container, **attributes: str) -> None:
        identity = {"image": container.spec.spec.container.image, "name": name_of(container)}
        attributes = labels_of(container) | identity | attributes
        self.events.publish("container", action, dj.container_id(container.task), attributes)

    def on_container_event(self, action: str, container: Container) -> None:
        """Publish a container's event and apply its side effects. The simulated engine calls this as its observer."""
        attributes: dict[str, str] = {}
        if action == "create":
            for name, mount in volumes_of(container):
                labels = dict(mount.options.get("labels") or {}) | ({} if mount.source else {ANONYMOUS_LABEL: ""})
                self.add_volume(name, mount.volume_driver, labels, dict(mount.options.get("driver_opts") or {}))
        elif action == "destroy":
            for name in (name for name, mount in volumes_of(container) if not mount.source):
                self.remove_volume(name)
        elif action == "start":
            self._publish_attachments(container, "mount", "connect")
        elif action == "die":
            for command in [execution for execution in self.execs.values() if execution.container is container]:
                self.end(command, 137)  # the exit code after SIGKILL
            self._publish_attachments(container, "unmount", "disconnect")
            if container.stopping:
                self.publish("stop", container)
            seconds = (self.now - (container.started_at or 0)) // 10**6
            attributes = {"exitCode": str(container.exit_code), "execDuration": str(seconds)}
        elif action.startswith("kill "):  # for example, `kill 15`
            action, attributes["signal"] = action.split()
        self.publish(action, container, **attributes)

    def _publish_attachments(self, container: Container, volume_action: str, network_action: str) -> None:
        container_id = {"container": dj.container_id(container.task)}
        for name, mount in volumes_of(container):
            attributes = {"driver": mount.volume_driver or "local"}
            self.events.publish("volume", volume_action, name, container_id | attributes)
        for network, _ in networks_of(self.cluster, container):
            attributes = {"name": network.name, "type": network.spec.driver or "overlay"}
            self.events.publish("network", network_action, network.id, container_id | attributes)
