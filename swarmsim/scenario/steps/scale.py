"""The `scale` step: `docker service scale`.

Follows docker/cli cli/command/service/scale.go. Only the replica count changes, so a job keeps its `max_concurrent`.
The client prefixes each error with the service's name, because the command accepts several services.
"""

from dataclasses import replace
from typing import TYPE_CHECKING, Annotated, Any, ClassVar

from pydantic import BeforeValidator, Field, WithJsonSchema

from swarmsim.api.messages import UpdateService
from swarmsim.api.specs import scaled
from swarmsim.api.values import is_integer
from swarmsim.errors import ApiError
from swarmsim.text import quoted_number_error
from swarmsim.trace.disturbs import Disturbs
from swarmsim.trace.events import StepSent
from .base import ApiCalls, ServiceName, Step, StepContext, call, find_service

if TYPE_CHECKING:
    from swarmsim.world.cluster import Cluster


def parse_replicas(value: Any) -> int:
    if not is_integer(value) or value < 0:
        raise ValueError(
            quoted_number_error(value) or f"`{value}` is not a valid number of replicas; expected an integer such as 6"
        )
    return value


Replicas = Annotated[int, BeforeValidator(parse_replicas), WithJsonSchema({"type": "integer", "minimum": 0})]


class Scale(Step):
    """Change the number of replicas of a replicated service."""

    verb: ClassVar[str] = "scale"
    title: ClassVar[str] = "Scale a service"
    disturbs: ClassVar[Disturbs] = Disturbs.CONTAINERS
    docker_command: ClassVar[str] = "docker service scale"
    example: ClassVar[str] = "scale: web, replicas: 6"
    selector_fields: ClassVar[dict[str, str]] = {"scale": "service"}
    keeps_routes: ClassVar[bool] = True
    stops_containers: ClassVar[bool] = True

    scale: ServiceName = Field(description="The service.")
    replicas: Replicas = Field(description="The new number of replicas.")

    def detail(self, context: StepContext) -> str:
        return f"to {self.replicas}"

    def start_event(self, cluster: Cluster, context: StepContext) -> StepSent:
        return super().start_event(cluster, context)._replace(replicas=self.replicas)

    def format_error(self, context: StepContext, error: ApiError) -> str:
        return f"{context.targets[0]}: {error.printed}"

    def send(self, cluster: Cluster, context: StepContext) -> ApiCalls:
        service = yield from find_service(cluster, context)
        spec = replace(service.spec, mode=scaled(service.spec.mode, self.replicas))
        yield from call(cluster, context, UpdateService(service.id, service.version, spec))
