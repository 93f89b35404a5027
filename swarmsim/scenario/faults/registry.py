"""The `registry` fault: image pulls are slow, time out or are denied (docs/scenarios.md#faults)."""

from __future__ import annotations

from typing import TYPE_CHECKING, ClassVar, Literal

from pydantic import Field

from swarmsim.world.sim import rng
from swarmsim.world.sim.registry import CredentialExpiry, PullFault
from .base import Injection, RawSelector, SlowFault

if TYPE_CHECKING:
    from swarmsim.world.cluster import Cluster


class RegistryFault(SlowFault):
    """Make image pulls on these nodes slow (`is: slow`, with `by`), time out (`unreachable`) or be denied."""

    verb: ClassVar[str] = "registry"
    recovery_text: ClassVar[tuple[str, str]] = ("can pull images again", "can pull images again")
    selector_fields: ClassVar[dict[str, str]] = {"registry": "nodes"}
    slowed_operation: ClassVar[str] = "each pull"
    independent_of_gossip: ClassVar[bool] = True
    needs_swarm: ClassVar[bool] = True
    uses_digests: ClassVar[bool] = True

    registry: RawSelector
    is_: Literal["slow", "unreachable", "unauthorized"] = Field(alias="is")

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
