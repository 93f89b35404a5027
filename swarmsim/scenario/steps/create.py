"""The `create` step: `docker service create` for a service in the scenario."""

from dataclasses import replace
from typing import TYPE_CHECKING, Any, ClassVar

from pydantic import Field, StrictBool

from swarmsim.api.messages import CreateConfig, CreateNetwork, CreateSecret, CreateService
from swarmsim.api.specs import (
    ConfigSpec,
    Global,
    GlobalJob,
    NetworkSpec,
    Replicated,
    ReplicatedJob,
    SecretSpec,
    ServiceSpec,
)
from swarmsim.errors import ClientError
from swarmsim.trace.disturbs import Disturbs
from .base import ApiCalls, ServiceName, Step, StepContext, call, check_files_exist
from .resolve import resolve, warn, with_credentials
from .scale import Replicas

if TYPE_CHECKING:
    from swarmsim.world.cluster import Cluster


class Create(Step):
    """Create one of this file's services at this time instead of at 0s, or again after its removal."""

    verb: ClassVar[str] = "create"
    title: ClassVar[str] = "Create a service"
    disturbs: ClassVar[Disturbs] = Disturbs.CONTAINERS
    docker_command: ClassVar[str] = "docker service create"
    example: ClassVar[str] = "create: web"
    selector_fields: ClassVar[dict[str, str]] = {"create": "service"}
    keeps_routes: ClassVar[bool] = True

    create: ServiceName = Field(description="A service that the file defines.")
    max_concurrent: Replicas | None = Field(None, description="How many tasks of a replicated job run at once.")
    with_registry_auth: StrictBool = Field(False, description="Send registry credentials to the nodes.")

    def detail(self, context: StepContext) -> str:
        return describe(self._spec(context))

    def _spec(self, context: StepContext) -> ServiceSpec:
        """Return the file's spec, with `--max-concurrent` applied. Compose has no key for that flag."""
        spec = context.sent_specs.services[context.targets[0]]
        if self.max_concurrent is None or not isinstance(spec.mode, ReplicatedJob):
            return spec
        return replace(spec, mode=ReplicatedJob(self.max_concurrent, spec.mode.total_completions))

    def send(self, cluster: Cluster, context: StepContext) -> ApiCalls:
        spec = self._spec(context)
        if self.max_concurrent is not None and not isinstance(spec.mode, ReplicatedJob):
            raise ClientError("max-concurrent can only be used with replicated-job mode")
        spec = with_credentials(cluster, spec, self.with_registry_auth)
        yield from check_files_exist(cluster, context, spec)
        resolved, warning = yield from resolve(cluster, context, spec)
        yield from call(cluster, context, CreateService(resolved))
        warn(cluster, context, warning, spec.task.container.image)


class CreateObject(Step):
    """Create a stack's network, secret or config at 0s. This step is internal: scenarios cannot use it."""

    verb: ClassVar[str] = "create"
    disturbs: ClassVar[Disturbs] = Disturbs.CONTAINERS
    selector_fields: ClassVar[dict[str, str]] = {}

    create: Any

    def detail(self, context: StepContext) -> str:
        return self.variant

    @property
    def variant(self) -> str:
        return _KINDS[type(self.create)]

    def send(self, cluster: Cluster, context: StepContext) -> ApiCalls:
        yield from call(cluster, context, _REQUESTS[type(self.create)](self.create))


_KINDS = {NetworkSpec: "network", SecretSpec: "secret", ConfigSpec: "config"}
_REQUESTS: dict[type, Any] = {NetworkSpec: CreateNetwork, SecretSpec: CreateSecret, ConfigSpec: CreateConfig}


def describe(spec: ServiceSpec) -> str:
    """Format a service's size and image, such as `12 × nginx:1.27`."""
    return f"{_mode(spec)} × {spec.task.container.image}"


def _mode(spec: ServiceSpec) -> str:
    match spec.mode:
        case Replicated(replicas):
            return str(replicas)
        case Global():
            return "global"
        case ReplicatedJob(_, completions):
            return f"job of {completions}"
        case GlobalJob():
            return "global job"
