"""What Docker's client does about an image before it sends a service: it asks a registry what its name means now.

moby client/service_create.go `resolveContainerSpecImage`: the engine that the client speaks to is asked for the digest
and the platforms of the image. The service then runs that version, whatever the tag means later. Without an answer the
image is sent as it is written, and every node finds out for itself, each time that it starts a task.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from ..api.specs import Placement, Platform, ServiceSpec
from ..api.values import Micros
from ..sim.registry import PATIENCE
from ..trace.events import ClientSaid
from .base import Asking, Order

if TYPE_CHECKING:
    from ..cluster import Cluster

#: client/service_update.go, `digestWarning`.
NO_DIGEST = (
    "image {image} could not be accessed on a registry to record\n"
    "its digest. Each node will access {image} independently,\n"
    "possibly leading to different nodes running different\nversions of the image.\n"
)


def resolve(cluster: Cluster, order: Order, spec: ServiceSpec) -> Asking:
    """The spec with what the registry says of its image, and the client's warning if that is nothing."""
    registry, container = cluster.image_registry, spec.task.container
    if not registry.digests:
        return spec, ""
    if not registry.reaches(order.via or cluster.first_manager()):
        import simpy  # a file is checked without it

        yield simpy.Timeout(cluster.env, PATIENCE)
        return spec, NO_DIGEST.format(image=container.image)
    denied = registry.denies(order.via or cluster.first_manager(), container.image, container.credentials)
    digest = registry.digest(container.image) if container.behaviour.fail != "pull" and not denied else ""
    if not digest:
        return spec, NO_DIGEST.format(image=container.image)
    if "@" not in container.image:
        container = replace(container, image=f"{container.image}@{digest}")
    placement = spec.task.placement
    # A Raspberry Pi calls itself armv7l, its images are for arm: of these the client leaves out the architecture.
    platforms = tuple(
        Platform(one.os) if one.architecture == "arm" else one for one in registry.platforms(container.image)
    )
    if platforms:
        placement = replace(placement or Placement(), platforms=platforms)
    return replace(spec, task=replace(spec.task, container=container, placement=placement)), ""


def with_credentials(cluster: Cluster, spec: ServiceSpec, sent: bool) -> ServiceSpec:
    """The spec as the client has it: with fresh credentials if `--with-registry-auth` was given, else with none."""
    return _credentials(spec, int(cluster.env.now) if sent else None)


def keep_credentials(spec: ServiceSpec, now: ServiceSpec) -> ServiceSpec:
    """An update that brings no credentials keeps those of the service (moby daemon/cluster/services.go)."""
    return spec if spec.task.container.credentials is not None else _credentials(spec, now.task.container.credentials)


def _credentials(spec: ServiceSpec, sent_at: Micros | None) -> ServiceSpec:
    if spec.task.container.credentials == sent_at:
        return spec
    return replace(spec, task=replace(spec.task, container=replace(spec.task.container, credentials=sent_at)))


def warn(cluster: Cluster, order: Order, warning: str, image: str) -> None:
    """The client prints it once the service is made or updated."""
    if warning:
        cluster.trace.record(ClientSaid(order.entry, warning, "image", image), int(cluster.env.now), order.cause)
