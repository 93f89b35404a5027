"""The `deploy` step: `docker stack deploy -c FILE STACK`, for a new or existing stack.

Follows docker/cli cli/command/stack/swarm/deploy_composefile.go: check that the engine is a manager, prune, look up
external networks, create missing networks, and then create or update every secret, config and service. Requests are
sent one at a time. The first refusal ends the command, and nothing is undone. Unchanged services are updated too, but
the orchestrator leaves their tasks alone.

`resolve_image` determines when the registry is asked for an image's current digest. If the image is written as in the
last deploy, `changed` and `never` keep the image that the service runs, while `always` uses the file's image again.

The client keeps the services in a Go map, so the seed decides their order.
"""

from collections.abc import Generator, Iterable
from dataclasses import replace
from typing import TYPE_CHECKING, Annotated, Any, ClassVar

from pydantic import BeforeValidator, Field, StrictBool, WithJsonSchema

from swarmsim.api import messages as m
from swarmsim.api.objects import Service
from swarmsim.api.specs import IMAGE_LABEL, NAMESPACE_LABEL, ServiceSpec
from swarmsim.errors import ApiError, ClientError
from swarmsim.text import describe_value
from swarmsim.trace.disturbs import Disturbs
from swarmsim.trace.events import CLIENT_ACTIONS
from swarmsim.world.sim import rng
from .base import ApiCalls, Step, StepContext, call, format_scalar, print_line
from .resolve import keep_credentials, resolve, warn, with_credentials

if TYPE_CHECKING:
    from swarmsim.world.cluster import Cluster


NO_MANAGER = (
    'this node is not a swarm manager. Use "docker swarm init" or "docker swarm join" to connect this node to swarm '
    "and try again"
)
RESOLVE_MODES = ("always", "changed", "never")


def parse_files(value: Any) -> list[str]:
    """Validate a stack file name, or a list of files to merge."""
    names = value if isinstance(value, list | tuple) else [value]
    if not names or not all(isinstance(file, str) and file for file in names):
        forms = "shop.yml, or [shop.yml, shop.override.yml]"
        problem = "the value is missing" if value is None else f"{describe_value(value)} is not a valid stack file name"
        raise ValueError(f"{problem}; write {forms}")
    return list(names)


def parse_resolve_mode(value: Any) -> str:
    """Validate the value of `--resolve-image`, with the client's error text (cli/command/stack/options)."""
    if value not in RESOLVE_MODES:
        raise ValueError(f"Invalid option {value} for flag --resolve-image; write {', '.join(RESOLVE_MODES)}")
    return str(value)


def parse_variables(value: Any) -> dict[str, str]:
    """Validate the variables that this deploy adds to the client's environment."""
    if not isinstance(value, dict) or any(isinstance(item, dict | list) for item in value.values()):
        raise ValueError("variables must be a mapping of strings; write env: {TAG: '1.28'}")
    return {str(key): "" if item is None else format_scalar(item) for key, item in value.items()}


_FILES = {"anyOf": [{"type": "string"}, {"type": "array", "items": {"type": "string"}}]}
Files = Annotated[list[str], BeforeValidator(parse_files), WithJsonSchema(_FILES)]
ResolveMode = Annotated[str, BeforeValidator(parse_resolve_mode), WithJsonSchema({"enum": list(RESOLVE_MODES)})]
Variables = Annotated[dict[str, str], BeforeValidator(parse_variables), WithJsonSchema({"type": "object"})]
Content = Annotated[Any, WithJsonSchema({"type": ["object", "array"]})]
StackName = Annotated[Any, WithJsonSchema({"type": "string", "description": "a stack's name"})]

#: The part of a path before this marker is left out of the trace, so that moving a scenario does not change its trace.
FOLDER_END = "/./"


class Deploy(Step):
    """Deploy or redeploy a stack file: create new services and update existing ones.

    The step works in the same order as Docker's client. After an error, whatever it has already created remains.

    1. With `prune`, it removes the services that are no longer in the file.
    2. It creates the missing networks. Existing networks are never changed.
    3. It creates or updates secrets and configs. New content is refused (`only updates to Labels are allowed`) unless
       you give it a new `name:`.
    4. It updates or creates every service, in an order that the seed decides.

    The file describes the whole service, so a deploy undoes earlier `scale` and `update` steps, except for the effect
    of `force`. Only tasks whose spec has changed are replaced. The scenario's Compose sections are merged over every
    deploy of its own stack.

    Mistakes in the file are reported before the run, with their line. The client's output appears below the step in the
    report, and as `ClientSaid` in the trace.
    """

    verb: ClassVar[str] = "deploy"
    title: ClassVar[str] = "Deploy a stack file"
    disturbs: ClassVar[Disturbs] = Disturbs.CONTAINERS
    docker_command: ClassVar[str] = "docker stack deploy"
    example: ClassVar[str] = "deploy: shop.yml, prune: true"
    selector_fields: ClassVar[dict[str, str]] = {"deploy": "stack"}
    keeps_routes: ClassVar[bool] = True
    stops_containers: ClassVar[bool] = True
    starts_updates: ClassVar[bool] = True

    deploy: Files = Field(description="A stack file, or a list of files to merge.")
    content: Content = Field(None, description="The keys of the stack file, to use instead of reading it.")
    stack: StackName = Field(None, description="The stack's name. The default is the scenario's own stack.")
    env: Variables = Field(default_factory=dict, description="Variables that override the scenario's `env`.")
    stand_in: StrictBool = Field(False, description="Treat missing env, secret and config files as empty.")
    prune: StrictBool = Field(False, description="Remove services that are no longer in the file.")
    resolve_image: ResolveMode = Field(
        "always",
        description="When to ask the registry for an image's current version (see `push`). If the image's name is the "
        "same as in the last deploy, `changed` and `never` keep the running version.",
    )
    with_registry_auth: StrictBool = Field(False, description="Send registry credentials to the nodes.")

    def detail(self, context: StepContext) -> str:
        flags = ["prune"] if self.prune else []
        flags += ["with-registry-auth"] if self.with_registry_auth else []
        flags += [f"resolve-image {self.resolve_image}"] if self.resolve_image != "always" else []
        return ", ".join([" + ".join(file.split(FOLDER_END, 1)[-1] for file in self.deploy), *flags])

    def send(self, cluster: Cluster, context: StepContext) -> ApiCalls:
        client = StackClient(cluster, context)
        client.check_manager()
        stack = context.sent_specs.deploys[context.entry]
        if self.prune:
            yield from prune_services(client, stack)
        yield from deploy_objects(client, stack)
        for spec in stack.services:
            context.sent_specs.record(spec, stack, {})
        yield from self.deploy_services(client, stack)

    def deploy_services(self, client: StackClient, stack: Any) -> ApiCalls:
        cluster, context = client.cluster, client.context
        existing = {service.name: service for service in (yield from client.list_stack_objects("service"))}
        for spec in client.in_deploy_order(stack.services):
            service = existing.get(spec.name)
            if service is None:
                client.announce("CREATE", "service", spec.name)
                new_spec = with_credentials(cluster, spec, self.with_registry_auth)
                if self.resolve_image != "never":
                    new_spec, _ = yield from resolve(cluster, context, new_spec)  # Docker shows no warning here
                yield from client.send_or_fail(f"failed to create service {spec.name}", m.CreateService(new_spec))
                continue
            client.announce("UPDATE", "service", spec.name, suffix=f" (id: {service.id})")
            desired = with_credentials(cluster, self.updated_spec(service, spec), self.with_registry_auth)
            warning = ""
            if self.queries_registry(service, spec):
                desired, warning = yield from resolve(cluster, context, desired)
            request = m.UpdateService(service.id, service.version, keep_credentials(desired, service.spec))
            yield from client.send_or_fail(f"failed to update service {spec.name}", request)
            warn(cluster, context, warning, spec.task.container.image)

    def queries_registry(self, service: Service, spec: ServiceSpec) -> bool:
        """Return whether the client asks the registry for the image's digest (`QueryRegistry` in docker/cli)."""
        if self.resolve_image == "changed":
            return not is_image_unchanged(service, spec)
        return self.resolve_image == "always"

    def updated_spec(self, service: Service, spec: ServiceSpec) -> ServiceSpec:
        """Return the spec to send: the file's spec, with some fields taken from the running service.

        The counter of `docker service update --force` is kept, so that the deploy does not undo it. The running image
        is kept if the registry is not asked because the file's image has not changed.
        """
        container = spec.task.container
        if is_image_unchanged(service, spec) and self.resolve_image != "always":
            container = replace(container, image=service.spec.task.container.image)
        return replace(spec, task=replace(spec.task, container=container, force_update=service.spec.task.force_update))


def is_image_unchanged(service: Service, spec: ServiceSpec) -> bool:
    """Return whether the file names the same image as in the last deploy."""
    return service.spec.labels.get(IMAGE_LABEL, "") == spec.labels.get(IMAGE_LABEL)


class StackClient:
    """Docker's client during one stack command. It sends the requests and records the lines that it prints."""

    def __init__(self, cluster: Cluster, context: StepContext) -> None:
        self.cluster = cluster
        self.context = context
        self.stack = context.targets[0]

    def print_line(self, text: str) -> None:
        print_line(self.cluster, self.context, text)

    def announce(self, action: str, kind: str, name: str, suffix: str = "") -> None:
        """Print a line such as `Creating service web`."""
        text = f"{CLIENT_ACTIONS[action]} {kind} {name}{suffix}"
        print_line(self.cluster, self.context, text, kind=kind, name=name, action=action)

    def in_deploy_order(self, services: Iterable[ServiceSpec]) -> list[ServiceSpec]:
        ordered = list(services)
        if not self.context.sent_specs.keeps_file_order:
            rng.stream(self.cluster.seed, "deploy order", self.context.entry).shuffle(ordered)
        return ordered

    def networks_of_engine(self) -> set[str]:
        """Return the networks that the stack's containers use on the engine that the client connects to."""
        node = self.context.via or self.cluster.first_manager()
        tasks = [container.spec.spec for container in self.cluster.nodes[node].engine.running()] if node else []
        stack_tasks = [task for task in tasks if task.container.labels.get(NAMESPACE_LABEL) == self.stack]
        return {attachment.target for task in stack_tasks for attachment in task.networks}

    def check_manager(self) -> None:
        """Fail unless the engine is a manager. This check is local to the engine (`checkDaemonIsSwarmManager`)."""
        via = self.context.via
        if via is not None and self.cluster.hosts[via].up and via not in self.cluster.managers:
            raise ClientError(NO_MANAGER)

    def send(self, request: Any) -> ApiCalls:
        return (yield from call(self.cluster, self.context, request))

    def send_or_fail(self, prefix: str, request: Any) -> ApiCalls:
        """Send a request. If it is refused, end the command with `prefix` and the error text."""
        try:
            return (yield from self.send(request))
        except ApiError as error:
            raise ClientError(f"{prefix}: {error.printed}" if prefix else error.printed) from None

    def find(self, request: Any) -> ApiCalls:
        """Fetch an object, or return None if it does not exist."""
        try:
            return (yield from self.send(request))
        except ApiError as error:
            if error.code == "NotFound":
                return None
            raise ClientError(error.printed) from None

    def list_stack_objects(self, kind: str) -> Generator[Any, Any, list[Any]]:
        """List the objects of one kind that have the stack's label."""
        request = m.ListObjects(kind, labels=((NAMESPACE_LABEL, self.stack),))
        return list((yield from self.send_or_fail("", request)))


def prune_services(client: StackClient, stack: Any) -> ApiCalls:
    """Remove the stack's services that are no longer in its file. Failures are printed, but are not errors."""
    kept = {spec.name for spec in stack.services}
    existing = yield from client.list_stack_objects("service")
    yield from remove_all(client, "service", [s for s in existing if s.name not in kept])


def remove_all(client: StackClient, kind: str, objects: Iterable[Any], request: Any = m.RemoveService) -> ApiCalls:
    """Remove the objects one at a time, services in name order. Return whether any removal failed."""
    failed = False
    ordered = sorted(objects, key=lambda o: o.name) if kind == "service" else objects
    for obj in ordered:
        client.announce("REMOVE", kind, obj.name)
        try:
            yield from client.send(request(obj.id))
        except ApiError as error:
            failed = True
            client.print_line(f"Failed to remove {kind} {obj.id}: {error.printed}")
    return failed


# ---- networks, secrets and configs, which must exist before the services -----------------------------------


def deploy_objects(client: StackClient, stack: Any) -> ApiCalls:
    """Create or update the stack's networks, secrets and configs, and check that the external ones exist."""
    yield from _check_external_networks(client, stack)
    yield from _create_networks(client, stack)
    yield from _deploy_files(client, stack, "secret", m.GetSecret, m.UpdateSecret, m.CreateSecret)
    yield from _deploy_files(client, stack, "config", m.GetConfig, m.UpdateConfig, m.CreateConfig)
    yield from _check_references(client, stack)


def _check_external_networks(client: StackClient, stack: Any) -> ApiCalls:
    for name in stack.external["network"]:
        if (yield from client.find(m.GetNetwork(name))) is None:
            raise ClientError(
                f'network "{name}" is declared as external, but could not be found. '
                "You need to create a swarm-scoped network before the stack is deployed"
            )


def _create_networks(client: StackClient, stack: Any) -> ApiCalls:
    """Create the missing networks. Existing ones are not changed, even if the file has changed.

    The engine lists its own networks together with the swarm's, and keeps a removed network until its last container
    has stopped. The client then assumes that the network exists, and its services are refused (moby#29293).
    """
    swarm_networks = yield from client.list_stack_objects("network")
    existing = {network.name for network in swarm_networks} | client.networks_of_engine()
    for spec in stack.networks:
        if spec.name in existing or spec.name in stack.external["network"]:
            continue
        client.announce("CREATE", "network", spec.name)
        if (yield from client.find(m.GetNetwork(spec.name))) is not None:  # the engine's own check for duplicates
            reason = f"network with name {spec.name} already exists"
            raise ClientError(f"failed to create network {spec.name}: Error response from daemon: {reason}")
        yield from client.send_or_fail(f"failed to create network {spec.name}", m.CreateNetwork(spec))


def _deploy_files(client: StackClient, stack: Any, kind: str, get: Any, update: Any, create: Any) -> ApiCalls:
    """Create or update the stack's secrets or configs. `get`, `update` and `create` are the request classes.

    An existing object is updated even if it belongs to another stack. An update can change only the labels.
    """
    specs = stack.secrets if kind == "secret" else stack.configs
    for spec in specs:
        if spec.name in stack.external[kind]:
            continue
        existing = yield from client.find(get(spec.name))
        if existing is not None:
            request = update(existing.id, existing.version, spec)
            yield from client.send_or_fail(f"failed to update {kind} {spec.name}", request)
        else:
            client.announce("CREATE", kind, spec.name)
            yield from client.send_or_fail(f"failed to create {kind} {spec.name}", create(spec))


def _check_references(client: StackClient, stack: Any) -> ApiCalls:
    """Check that the services' secrets and configs exist. Only external ones can be missing (`ParseSecrets`)."""
    for spec in stack.services:
        for kind, get in (("secret", m.GetSecret), ("config", m.GetConfig)):
            for reference in getattr(spec.task.container, f"{kind}s"):
                if reference.name in stack.external[kind] and (yield from client.find(get(reference.name))) is None:
                    raise ClientError(f"service {stack.short_name(spec.name)}: {kind} not found: {reference.name}")
