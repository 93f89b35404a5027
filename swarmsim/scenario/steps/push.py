"""The `push` step: `docker push` of an image that is already in use, or was missing (docs/scenarios.md#steps).

Only the registry changes. Services that were deployed by digest keep their version until they are deployed again.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Annotated, Any, ClassVar

from pydantic import BeforeValidator, WithJsonSchema

from swarmsim.api.specs import Platform, read_platforms
from .base import ApiCalls, DirectStep, StepContext, print_line

if TYPE_CHECKING:
    from swarmsim.world.cluster import Cluster

Image = Annotated[Any, WithJsonSchema({"type": "string", "description": "an image of a service"})]
_PLATFORMS = {"type": ["string", "array"], "items": {"type": "string"}, "examples": ["linux/arm64"]}
Platforms = Annotated[tuple[Platform, ...], BeforeValidator(read_platforms), WithJsonSchema(_PLATFORMS)]


class Push(DirectStep):
    """Push a new version of an image under the same tag."""

    verb: ClassVar[str] = "push"
    selector_fields: ClassVar[dict[str, str]] = {"push": "image"}
    uses_digests: ClassVar[bool] = True
    via_error: ClassVar[str] = "an image is pushed to the registry, not through a manager"

    push: Image
    platforms: Platforms = ()

    def detail(self, context: StepContext) -> str:
        return f"for {', '.join(map(str, self.platforms))}" if self.platforms else ""

    def client_node(self, cluster: Cluster, context: StepContext) -> str:
        return "the registry"

    def send(self, cluster: Cluster, context: StepContext) -> ApiCalls:
        image = context.targets[0]
        digest = cluster.image_registry.push(image, self.platforms)
        tag = image.rpartition(":")[2]
        print_line(cluster, context, f"{tag}: digest: {digest}")
        yield from ()  # `send` must be a generator, although a push takes no time
