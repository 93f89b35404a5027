"""`deploy`: as `docker stack deploy -c FILE STACK`, for the first time or again (docs/scenarios.md#steps).

docker/cli cli/command/stack/swarm/deploy_composefile.go, in its order: is the engine a manager's; prune; networks that
are external are looked for; networks that the stack lacks are made; secrets, then configs, are updated where there is
one of the name and made where not; services are updated, every one of them, or made. One request after the other, each
awaited; the first that is refused ends it, and nothing is undone. What the manager makes of an update that changes
nothing is the orchestrator's to say: no task is touched.

Departure: services come in file order (Docker's is random). `resolve_image` says when a registry is asked what an image
means now, and whether a service whose image has the text of the last deploy keeps the image that it runs by now
(`changed`, `never`), or gets the file's again (`always`).
"""

from __future__ import annotations

from collections.abc import Generator, Iterable
from dataclasses import replace
from typing import TYPE_CHECKING, Annotated, Any, ClassVar

from pydantic import BeforeValidator, Field, StrictBool, WithJsonSchema

from ..api.messages import (
    CreateConfig,
    CreateNetwork,
    CreateSecret,
    CreateService,
    GetConfig,
    GetNetwork,
    GetSecret,
    ListObjects,
    RemoveService,
    UpdateConfig,
    UpdateSecret,
    UpdateService,
)
from ..api.objects import Service
from ..api.specs import ServiceSpec
from ..errors import ApiError, ClientError
from ..trace.events import ClientSaid
from .base import IMAGE, Asking, Order, Step, call
from .resolve import keep_credentials, resolve, warn, with_credentials

if TYPE_CHECKING:
    from ..cluster import Cluster

#: Which stack a thing belongs to (cli/compose/convert).
NAMESPACE = "com.docker.stack.namespace"

NO_MANAGER = (
    'this node is not a swarm manager. Use "docker swarm init" or "docker swarm join" to connect this node to swarm '
    "and try again"
)
RESOLVE = ("always", "changed", "never")


def files(value: Any) -> list[str]:
    """One file, or several that lie over one another."""
    found = value if isinstance(value, list | tuple) else [value]
    if not found or not all(isinstance(file, str) and file for file in found):
        raise ValueError(f"`{value}` is not a valid stack file name; write shop.yml, or [shop.yml, shop.override.yml]")
    return list(found)


def resolve_image(value: Any) -> str:
    """cli/command/stack/options: the flag's values, and what the client says of others."""
    if value not in RESOLVE:
        raise ValueError(f"Invalid option {value} for flag --resolve-image; write {', '.join(RESOLVE)}")
    return str(value)


def variables(value: Any) -> dict[str, str]:
    """Of the client's environment, for this deploy."""
    if not isinstance(value, dict) or any(isinstance(item, dict | list) for item in value.values()):
        raise ValueError("variables must be a mapping of strings; write env: {TAG: '1.28'}")
    return {str(key): _plain(item) for key, item in value.items()}


def _plain(value: Any) -> str:
    if value is None:
        return ""
    return str(value).lower() if isinstance(value, bool) else str(value)


_FILES = {"anyOf": [{"type": "string"}, {"type": "array", "items": {"type": "string"}}]}
Files = Annotated[list[str], BeforeValidator(files), WithJsonSchema(_FILES)]
Resolve = Annotated[str, BeforeValidator(resolve_image), WithJsonSchema({"enum": list(RESOLVE)})]
Variables = Annotated[dict[str, str], BeforeValidator(variables), WithJsonSchema({"type": "object"})]
StackName = Annotated[Any, WithJsonSchema({"type": "string", "description": "a stack's name"})]

#: What comes before this in a path is left out of the trace, so that a scenario can move and keep its digest.
FOLDER_END = "/./"


class Deploy(Step):
    """Deploy or redeploy a stack file: create new services and update existing ones."""

    verb: ClassVar[str] = "deploy"
    aims: ClassVar[dict[str, str]] = {"deploy": "stack"}
    stops: ClassVar[bool] = True
    updates: ClassVar[bool] = True

    deploy: Files
    stack: StackName = None  # the stack's name; default: that of the scenario's own
    env: Variables = Field(default_factory=dict)
    stand_in: StrictBool = False
    prune: StrictBool = False
    resolve_image: Resolve = "always"
    with_registry_auth: StrictBool = False

    def detail(self, order: Order) -> str:
        flags = ["prune"] * self.prune + ["with-registry-auth"] * self.with_registry_auth
        flags += [f"resolve-image {self.resolve_image}"] if self.resolve_image != "always" else []
        return ", ".join([" + ".join(file.split(FOLDER_END, 1)[-1] for file in self.deploy), *flags])

    def ask(self, cluster: Cluster, order: Order) -> Asking:
        client = Client(cluster, order)
        client.check_manager()
        stack = order.book.deploys[order.entry]
        if self.prune:
            yield from self._prune(client, stack)
        yield from _external_networks(client, stack)
        yield from _networks(client, stack)
        yield from _files(client, stack, "secret", GetSecret, UpdateSecret, CreateSecret)
        yield from _files(client, stack, "config", GetConfig, UpdateConfig, CreateConfig)
        yield from _references(client, stack)
        for spec in stack.services:
            order.book.note(spec, stack, {})
        yield from self._services(client, stack)

    def _prune(self, client: Client, stack: Any) -> Asking:
        """Services of the stack that its file has no more; what goes wrong with one is said, and no error."""
        kept = {spec.name for spec in stack.services}
        there = yield from client.of_stack("service")
        yield from remove_all(client, "service", [s for s in there if s.name not in kept])

    def _services(self, client: Client, stack: Any) -> Asking:
        there = {service.name: service for service in (yield from client.of_stack("service"))}
        for spec in stack.services:
            service = there.get(spec.name)
            if service is None:
                client.say(f"Creating service {spec.name}", "service", spec.name)
                made = with_credentials(client.cluster, spec, self.with_registry_auth)
                if self.resolve_image != "never":
                    made, _ = yield from resolve(client.cluster, client.order, made)  # its warning is not shown
                yield from client.must(f"failed to create service {spec.name}", CreateService(made))
                continue
            client.say(f"Updating service {spec.name} (id: {service.id})", "service", spec.name)
            wanted, warning = with_credentials(client.cluster, self.wanted(service, spec), self.with_registry_auth), ""
            if self.asks_registry(service, spec):
                wanted, warning = yield from resolve(client.cluster, client.order, wanted)
            request = UpdateService(service.id, service.version, keep_credentials(wanted, service.spec))
            yield from client.must(f"failed to update service {spec.name}", request)
            warn(client.cluster, client.order, warning, spec.task.container.image)

    def asks_registry(self, service: Service, spec: ServiceSpec) -> bool:
        """For the digest of the image (`QueryRegistry`)."""
        return self.resolve_image == "always" or (self.resolve_image == "changed" and not same_text(service, spec))

    def wanted(self, service: Service, spec: ServiceSpec) -> ServiceSpec:
        """What the client sends: the file's words, with what is not the file's to say taken from what runs.

        `docker service update --force` is remembered, so that it is not undone. Where the registry is not asked
        because the text of the image is that of the last deploy, the image of the running spec stays.
        """
        container = spec.task.container
        if same_text(service, spec) and self.resolve_image != "always":
            container = replace(container, image=service.spec.task.container.image)
        return replace(spec, task=replace(spec.task, container=container, force_update=service.spec.task.force_update))


def same_text(service: Service, spec: ServiceSpec) -> bool:
    """Does the file say the image as it did at the last deploy?"""
    return service.spec.labels.get(IMAGE, "") == spec.labels.get(IMAGE)


class Client:
    """Docker's client during one command on one stack: what it asks, and what it prints meanwhile."""

    def __init__(self, cluster: Cluster, order: Order) -> None:
        self.cluster = cluster
        self.order = order
        self.stack = order.targets[0]

    def say(self, text: str, kind: str = "", name: str = "") -> None:
        """A line of its output. `kind` and `name`: what it is about to make, change or remove."""
        said = ClientSaid(self.order.entry, text, kind, name)
        self.cluster.trace.record(said, int(self.cluster.env.now), self.order.cause)

    def networks_of_engine(self) -> set[str]:
        """Names of the stack's networks that its containers there are on."""
        asked = self.order.via or self.cluster.first_manager()
        tasks = [container.spec.spec for container in self.cluster.nodes[asked].engine.running()] if asked else []
        ours = [task for task in tasks if task.container.labels.get(NAMESPACE) == self.stack]
        return {attachment.target for task in ours for attachment in task.networks}

    def check_manager(self) -> None:
        """The engine's own word, for which it asks nobody (`checkDaemonIsSwarmManager`)."""
        via = self.order.via
        if via is not None and self.cluster.hosts[via].up and via not in self.cluster.managers:
            raise ClientError(NO_MANAGER)

    def ask(self, request: Any) -> Asking:
        return (yield from call(self.cluster, self.order, request))

    def must(self, frame: str, request: Any) -> Asking:
        """Its refusal ends the command, in the client's words."""
        try:
            return (yield from self.ask(request))
        except ApiError as error:
            raise ClientError(f"{frame}: {error.printed}" if frame else error.printed) from None

    def look(self, request: Any) -> Asking:
        """None where there is no such thing."""
        try:
            return (yield from self.ask(request))
        except ApiError as error:
            if error.code == "NotFound":
                return None
            raise ClientError(error.printed) from None

    def of_stack(self, kind: str) -> Generator[Any, Any, list[Any]]:
        """All of that kind that have the stack's label."""
        request = ListObjects(kind, labels=((NAMESPACE, self.stack),))
        return list((yield from self.must("", request)))


def remove_all(client: Client, kind: str, objects: Iterable[Any], request: Any = RemoveService) -> Asking:
    """One after the other, by name for services; gives whether any could not be removed."""
    failed = False
    for obj in sorted(objects, key=lambda o: o.name) if kind == "service" else objects:
        client.say(f"Removing {kind} {obj.name}", kind, obj.name)
        try:
            yield from client.ask(request(obj.id))
        except ApiError as error:
            failed = True
            client.say(f"Failed to remove {kind} {obj.id}: {error.printed}")
    return failed


# ---- what services need, before them -----------------------------------------------------------------------


def _external_networks(client: Client, stack: Any) -> Asking:
    for name in stack.external["network"]:
        if (yield from client.look(GetNetwork(name))) is None:
            raise ClientError(
                f'network "{name}" is declared as external, but could not be found. '
                "You need to create a swarm-scoped network before the stack is deployed"
            )


def _networks(client: Client, stack: Any) -> Asking:
    """Those that the stack has are left as they are, whatever the file says of them by now.

    The engine that is asked lists its own networks with the swarm's. One that was removed stays with it until the last
    container on it has stopped: the client takes it to be there, and its services are refused (moby#29293).
    """
    there = {network.name for network in (yield from client.of_stack("network"))} | client.networks_of_engine()
    for spec in stack.networks:
        if spec.name in there or spec.name in stack.external["network"]:
            continue
        client.say(f"Creating network {spec.name}", "network", spec.name)
        if (yield from client.look(GetNetwork(spec.name))) is not None:  # the engine's look, and its word for it
            taken = f"network with name {spec.name} already exists"
            raise ClientError(f"failed to create network {spec.name}: Error response from daemon: {taken}")
        yield from client.must(f"failed to create network {spec.name}", CreateNetwork(spec))


def _files(client: Client, stack: Any, kind: str, get: Any, update: Any, create: Any) -> Asking:
    """Secrets or configs. One that is there is updated, be it another stack's: only its labels may change."""
    for spec in stack.secrets if kind == "secret" else stack.configs:
        if spec.name in stack.external[kind]:
            continue
        known = yield from client.look(get(spec.name))
        if known is not None:
            request = update(known.id, known.version, spec)
            yield from client.must(f"failed to update {kind} {spec.name}", request)
        else:
            client.say(f"Creating {kind} {spec.name}", kind, spec.name)
            yield from client.must(f"failed to create {kind} {spec.name}", create(spec))


def _references(client: Client, stack: Any) -> Asking:
    """What services refer to must be there by now; only what is external can be missing (`ParseSecrets`)."""
    for spec in stack.services:
        container = spec.task.container
        for kind, get, references in (
            ("secret", GetSecret, container.secrets),
            ("config", GetConfig, container.configs),
        ):
            for reference in references:
                if reference.name in stack.external[kind] and (yield from client.look(get(reference.name))) is None:
                    raise ClientError(f"service {stack.short(spec.name)}: {kind} not found: {reference.name}")
