"""The `registry` fault: image pulls are slow, time out or are denied."""

from typing import TYPE_CHECKING, ClassVar, Literal

from pydantic import Field

from swarmsim.api.values import Micros
from swarmsim.trace.disturbs import Disturbs, Effect
from swarmsim.world.sim import rng
from swarmsim.world.sim.registry import REGISTRY_TIMEOUT, CredentialExpiry, PullFault
from .base import Injection, RawSelector, SlowFault

if TYPE_CHECKING:
    from swarmsim.world.cluster import Cluster


class RegistryFault(SlowFault):
    """Make image pulls on these nodes slow (`is: slow`, with `by`), time out (`unreachable`) or be denied.

    A pull from an `unreachable` registry fails after 15 s. A node that has the image by digest starts the task
    immediately, and one that has it by tag starts it after those 15 s. On other nodes the task is REJECTED with the
    error of the pull.

    `unauthorized` expires all credentials that were sent before the fault began, and a later step with
    `with_registry_auth` sends valid ones. If no image is declared private, it applies to all images. See
    docs/failures.md#registries-and-credentials.
    """

    verb: ClassVar[str] = "registry"
    title: ClassVar[str] = "Break the image registry"
    disturbs: ClassVar[Disturbs] = Disturbs.CONTAINERS
    effect: ClassVar[Effect] = Effect.IMPAIRS_PULLS
    example: ClassVar[str] = "registry: nodes, is: unreachable, for: 2m"
    recovery_text: ClassVar[tuple[str, str]] = ("can pull images again", "can pull images again")
    selector_fields: ClassVar[dict[str, str]] = {"registry": "nodes"}
    keeps_routes: ClassVar[bool] = True
    slowed_operation: ClassVar[str] = "each pull"
    independent_of_gossip: ClassVar[bool] = True
    needs_swarm: ClassVar[bool] = True
    uses_digests: ClassVar[bool] = True

    registry: RawSelector = Field(description="The nodes whose pulls are affected.")
    is_: Literal["slow", "unreachable", "unauthorized"] = Field(
        alias="is", description="What is wrong with the registry."
    )

    @property
    def pull_delay(self) -> Micros:
        if self.by is not None:
            return self.by[1]
        return REGISTRY_TIMEOUT if self.is_ == "unreachable" else 0

    def why_no_effect(self, cluster: Cluster, injection: Injection) -> str:
        fault: PullFault | CredentialExpiry = injection.state
        return "" if fault.effect_count else "it affected no pull of an image"

    def begin(self, cluster: Cluster, injection: Injection) -> PullFault | CredentialExpiry:
        if self.is_ == "unauthorized":
            expiry = CredentialExpiry(frozenset(injection.nodes), int(cluster.env.now), injection.start_seq)
            cluster.image_registry.expiries.append(expiry)
            return expiry
        fault = PullFault(frozenset(injection.nodes), self.by, rng.stream(injection.seed, "registry", injection.entry))
        cluster.image_registry.faults.append(fault)
        return fault

    def undo(self, cluster: Cluster, injection: Injection, state: PullFault | CredentialExpiry, cause: int) -> None:
        if isinstance(state, CredentialExpiry):
            cluster.image_registry.expiries.remove(state)
        else:
            cluster.image_registry.faults.remove(state)
