"""Resolves an image's tag to a digest, as Docker's client does before it sends a service spec.

Follows moby client/service_create.go `resolveContainerSpecImage`: the client asks its engine for the image's digest and
platforms. The service then runs that version even if the tag moves. If the lookup fails, the image is sent as written,
and each node resolves it whenever it starts a task.
"""

from dataclasses import replace
from typing import TYPE_CHECKING

from swarmsim.api.specs import Placement, Platform, ServiceSpec
from swarmsim.api.values import Micros
from swarmsim.world.sim.registry import REGISTRY_TIMEOUT
from .base import ApiCalls, StepContext, print_line

if TYPE_CHECKING:
    from swarmsim.world.cluster import Cluster

#: client/service_update.go, `digestWarning`.
NO_DIGEST = (
    "image {image} could not be accessed on a registry to record\n"
    "its digest. Each node will access {image} independently,\n"
    "possibly leading to different nodes running different\nversions of the image.\n"
)


def resolve(cluster: Cluster, context: StepContext, spec: ServiceSpec) -> ApiCalls:
    """Return the spec with its image's digest and platforms, and the client's warning if the lookup failed."""
    registry, container = cluster.image_registry, spec.task.container
    if not registry.digests:
        return spec, ""
    node = context.via or cluster.first_manager()
    if not registry.is_reachable_from(node):
        import simpy  # imported late, because validating a file does not need it

        yield simpy.Timeout(cluster.env, REGISTRY_TIMEOUT)
        return spec, NO_DIGEST.format(image=container.image)
    denied = registry.denial(node, container.image, container.credentials_sent_at)
    digest = registry.digest(container.image) if container.behaviour.fail != "pull" and not denied else ""
    if not digest:
        return spec, NO_DIGEST.format(image=container.image)
    if "@" not in container.image:
        container = replace(container, image=f"{container.image}@{digest}")
    placement = spec.task.placement
    # The client omits the architecture `arm`, because a Raspberry Pi reports armv7l and would not match its own images.
    platforms = tuple(
        Platform(platform.os) if platform.architecture == "arm" else platform
        for platform in registry.platforms(container.image)
    )
    if platforms:
        placement = replace(placement or Placement(), platforms=platforms)
    return replace(spec, task=replace(spec.task, container=container, placement=placement)), ""


def with_credentials(cluster: Cluster, spec: ServiceSpec, with_registry_auth: bool) -> ServiceSpec:
    """Attach fresh credentials to the spec if `--with-registry-auth` was given, and otherwise remove them."""
    return _with_credentials_from(spec, int(cluster.env.now) if with_registry_auth else None)


def keep_credentials(spec: ServiceSpec, current: ServiceSpec) -> ServiceSpec:
    """Keep the service's credentials if the update has none (moby daemon/cluster/services.go)."""
    if spec.task.container.credentials_sent_at is not None:
        return spec
    return _with_credentials_from(spec, current.task.container.credentials_sent_at)


def _with_credentials_from(spec: ServiceSpec, sent_at: Micros | None) -> ServiceSpec:
    """Set the spec's credentials. They are represented by the time at which they were sent, or None for none."""
    if spec.task.container.credentials_sent_at == sent_at:
        return spec
    return spec.with_container(credentials_sent_at=sent_at)


def warn(cluster: Cluster, context: StepContext, warning: str, image: str) -> None:
    """Record the warning that the client prints after it has created or updated the service."""
    if warning:
        print_line(cluster, context, warning, "image", image)
