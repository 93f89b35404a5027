"""The Docker Engine API requests that change one host's images or its tasks' containers.

The classes work like those of `api_writes.py`. `yield from ()` makes a generator of a method that takes no time.
"""

from swarmsim.api.behaviour import settings_for_image
from swarmsim.api.docker_json import container_id
from swarmsim.api.specs import DEFAULT_BEHAVIOUR
from swarmsim.errors import EngineError
from swarmsim.world.sim import rng
from swarmsim.world.sim.container import Container
from swarmsim.world.sim.registry import DENIED, REGISTRY_TIMEOUT, pull_errors, repository, stored_name
from swarmsim.world.sim.shutdown import NOT_KILLED
from ..base import ApiCalls
from .api_filters import flag, invalid
from .api_writes import Summary, Write, WriteRequest
from .local_images import find_image, image_name, names_to_remove
from .rules import POLL_INTERVAL, Daemon

SIGINT, SIGQUIT, SIGKILL, SIGTERM = 2, 3, 9, 15


class LocalWrite(Write):
    has_body = False
    command: str  # the equivalent subcommand of `docker`, for reports

    def summary(self, daemon: Daemon) -> Summary:
        return Summary("api", f"docker {self.command} {self.request.id}")

    def is_denied(self, daemon: Daemon, image: str) -> ApiCalls:
        """Ask the registry whether the client is denied access to the image."""
        daemon.check_up()
        env, registry = daemon.cluster.env, daemon.cluster.image_registry
        if not registry.is_reachable_from(daemon.name):
            yield env.timeout(REGISTRY_TIMEOUT)
            raise unreachable(image)
        return registry.denial(daemon.name, image, env.now if self.request.with_registry_auth else None) is not None


def unreachable(image: str) -> EngineError:
    return EngineError(pull_errors(image).unreachable, "Unknown")


def _with_tag(name: str, tag: str) -> str:
    if not tag:
        return image_name(name)
    separator = "@" if ":" in tag else ":"  # the parameter `tag` may hold a digest, such as sha256:...
    return image_name(f"{repository(name)}{separator}{tag}")


class PullImage(LocalWrite):
    """`docker pull`. The result is the digest, and whether the host already had the image."""

    parameters = ("fromImage", "tag")

    def __init__(self, request: WriteRequest) -> None:
        super().__init__(request)
        self.image = _with_tag(request.query.get("fromImage", ""), request.query.get("tag", ""))

    def summary(self, daemon: Daemon) -> Summary:
        return Summary("api", f"docker pull {self.image}")

    def run(self, daemon: Daemon) -> ApiCalls:
        image = self.image
        engine, registry = daemon.node.engine, daemon.cluster.image_registry
        if (yield from self.is_denied(daemon, image)):
            raise EngineError(pull_errors(image).denied, "NotFound")
        settings = settings_for_image(image, self.request.images)
        if not registry.has(image) or settings.get("fail") == "pull":
            raise EngineError(pull_errors(image).missing, "NotFound")
        digest = registry.digest(image)
        was_cached = (f"{repository(image)}@{digest}" if digest else stored_name(image)) in engine.images
        if not was_cached:
            random_source = rng.stream(daemon.host.seed, "pull", daemon.name, image)
            pull_time = random_source.randint(*settings.get("pull", DEFAULT_BEHAVIOUR.pull))
            yield daemon.cluster.env.timeout(pull_time + registry.draw_extra_delay(daemon.name))
            daemon.check_up()
        engine.store_image(image, digest)
        return digest, was_cached


class PushImage(LocalWrite):
    """`docker push`. The result is the digest that the tag now refers to in the registry."""

    command = "push"
    parameters = ("tag",)

    def __init__(self, request: WriteRequest) -> None:
        super().__init__(request)
        self.image = _with_tag(request.id, request.query.get("tag", ""))

    def run(self, daemon: Daemon) -> ApiCalls:
        image, engine = self.image, daemon.node.engine
        if image not in engine.images:
            raise EngineError(f"An image does not exist locally with the tag: {repository(image)}", "NotFound")
        if (yield from self.is_denied(daemon, image)):
            raise EngineError(DENIED, "PermissionDenied")
        digest = daemon.cluster.image_registry.push(image, digest=engine.tags.get(image, ""))
        engine.store_image(image, digest)
        return digest


class TagImage(LocalWrite):
    command = "tag"
    parameters = ("repo", "tag")

    def __init__(self, request: WriteRequest) -> None:
        super().__init__(request)
        self.image = _with_tag(request.query.get("repo", ""), request.query.get("tag", ""))
        if "@" in self.image:
            raise invalid("refusing to create a tag with a digest reference")

    def run(self, daemon: Daemon) -> ApiCalls:
        daemon.check_up()
        engine = daemon.node.engine
        image = find_image(engine, self.request.id)
        engine.images.add(self.image)
        engine.tags[self.image] = image.digest
        yield from ()
        return image


class RemoveImage(LocalWrite):
    """`docker rmi`. The result is the image before the removal, and the names that were removed."""

    command = "rmi"
    parameters = ("force",)

    def run(self, daemon: Daemon) -> ApiCalls:
        daemon.check_up()
        engine = daemon.node.engine
        image = find_image(engine, self.request.id)
        force = flag(self.request.query, "force")
        names = names_to_remove(image, self.request.id, force, list(engine.containers.values()))
        for name in names:
            engine.images.remove(name)
            engine.tags.pop(name, None)
        yield from ()
        return image, names


class ContainerWrite(LocalWrite):
    """A request whose path contains the full ID of a task's container."""

    def find(self, daemon: Daemon) -> Container | None:
        containers = daemon.node.engine.containers.values()
        return next((container for container in containers if container_id(container.task) == self.request.id), None)

    def summary(self, daemon: Daemon) -> Summary:
        container = self.find(daemon)
        name = container.name if container else self.request.id[:12]
        return Summary("api", f"docker {self.command} {name}", stops=bool(container and container.running))

    def run(self, daemon: Daemon) -> ApiCalls:
        daemon.check_up()
        container = self.find(daemon)
        if container is None:
            raise EngineError(f"No such container: {self.request.id}", "NotFound")
        yield from self.change(daemon, container)

    def change(self, daemon: Daemon, container: Container) -> ApiCalls:
        raise NotImplementedError


class KillContainer(ContainerWrite):
    """`docker kill` with a numeric `signal`. Programs are assumed to survive signals that do not ask them to exit."""

    command = "kill"
    parameters = ("signal",)

    def __init__(self, request: WriteRequest) -> None:
        super().__init__(request)
        text = request.query.get("signal") or str(SIGKILL)
        if not text.isdecimal() or len(text) > 2:
            raise invalid(f"invalid signal: {text}")
        self.signal = int(text)

    def change(self, daemon: Daemon, container: Container) -> ApiCalls:
        engine = daemon.node.engine
        if container.running and self.signal in (SIGINT, SIGQUIT, SIGTERM):
            engine.stop_gracefully(container, daemon.cause)
        elif container.running:
            engine.observer(f"kill {self.signal}", container)
            if self.signal == SIGKILL:
                engine.kill(container.task, cause=daemon.cause)
        yield from ()


class StopContainer(ContainerWrite):
    """`docker stop`. The parameter `t` overrides the grace period, in seconds."""

    command = "stop"
    parameters = ("t",)

    def __init__(self, request: WriteRequest) -> None:
        super().__init__(request)
        text = request.query.get("t", "")
        if text and (not text.removeprefix("-").isdecimal() or len(text) > 9):
            raise invalid(f'strconv.Atoi: parsing "{text}": invalid syntax')
        # A negative value means no limit. The modulo turns -1 into almost 10**9 seconds.
        self.grace = (int(text) % 10**9) * 1_000_000 if text else None

    def change(self, daemon: Daemon, container: Container) -> ApiCalls:
        if container.running:
            daemon.node.engine.stop_gracefully(container, daemon.cause, self.grace)
        while container.running:
            if not container.stopping:
                raise EngineError(NOT_KILLED.format(name=f"{container.name}.{container.task}"), "Unknown")
            yield daemon.cluster.env.timeout(POLL_INTERVAL)
            daemon.check_up()


class RemoveContainer(ContainerWrite):
    command = "rm"

    def change(self, daemon: Daemon, container: Container) -> ApiCalls:
        if container.running:
            daemon.node.engine.kill(container.task, cause=daemon.cause)
            yield daemon.cluster.env.timeout(POLL_INTERVAL)  # the agent reads the exit code first
        container.deleted = True
        daemon.node.engine.discard(container.task)


#: The request classes by method and path.
LOCAL_WRITES: dict[str, type[Write]] = {
    "POST /images/create": PullImage,
    "POST /images/{id}/push": PushImage,
    "POST /images/{id}/tag": TagImage,
    "DELETE /images/{id}": RemoveImage,
    "POST /containers/{id}/kill": KillContainer,
    "POST /containers/{id}/stop": StopContainer,
    "DELETE /containers/{id}": RemoveContainer,
}
