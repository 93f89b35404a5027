"""The `push` step: `docker push` of an image that is already in use, or was missing."""

from typing import TYPE_CHECKING, Annotated, Any, ClassVar

from pydantic import BeforeValidator, Field, WithJsonSchema

from swarmsim.api.specs import Platform, read_platforms
from swarmsim.trace.disturbs import Disturbs
from .base import ApiCalls, DirectStep, StepContext, print_line

if TYPE_CHECKING:
    from swarmsim.world.cluster import Cluster

Image = Annotated[Any, WithJsonSchema({"type": "string", "description": "an image of a service"})]
_PLATFORMS = {"type": ["string", "array"], "items": {"type": "string"}, "examples": ["linux/arm64"]}
Platforms = Annotated[tuple[Platform, ...], BeforeValidator(read_platforms), WithJsonSchema(_PLATFORMS)]


class Push(DirectStep):
    """Push a new version of an image under the same tag.

    Running services do not change. Docker's client asks the registry for the image's digest when it creates a service,
    updates its image or deploys it. All tasks, including replacements, run that version until the client asks again.

    If the lookup fails, the client warns that the image `could not be accessed on a registry`: immediately if the image
    is missing, or after 15 s if the manager cannot reach the registry. It then sends the bare tag. If the service had a
    digest, all its tasks are replaced, and nodes that cannot reach the registry reject them. From then on each node
    resolves the tag itself, and the report lists any `different versions of one image`.

    Digests appear in the trace, while tables show the tag. A run that uses none of `images`, `push` and `registry` has
    no digests.
    """

    verb: ClassVar[str] = "push"
    title: ClassVar[str] = "Push a new version of an image"
    disturbs: ClassVar[Disturbs] = Disturbs.NOTHING
    docker_command: ClassVar[str] = "docker push"
    example: ClassVar[str] = 'push: "web:1"'
    selector_fields: ClassVar[dict[str, str]] = {"push": "image"}
    keeps_routes: ClassVar[bool] = True
    uses_digests: ClassVar[bool] = True
    via_error: ClassVar[str] = "an image is pushed to the registry, not through a manager"

    push: Image = Field(description="The image of a service.")
    platforms: Platforms = Field(
        (), description="The platforms, such as `linux/arm64`. The default is those of the previous version."
    )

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
