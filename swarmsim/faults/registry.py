"""`registry`: nodes that cannot pull images, are denied them, or pull them slowly (docs/scenarios.md#faults)."""

from __future__ import annotations

from typing import TYPE_CHECKING, ClassVar, Literal

from pydantic import Field

from ..sim import rng
from ..sim.registry import Expiry, Trouble
from .base import Aim, Hit, SlowFault

if TYPE_CHECKING:
    from ..cluster import Cluster


class RegistryFault(SlowFault):
    """Make image pulls on these nodes slow (`is: slow`, with `by`), time out (`unreachable`) or be denied."""

    verb: ClassVar[str] = "registry"
    recovery: ClassVar[tuple[str, str]] = ("can pull images again", "can pull images again")
    aims: ClassVar[dict[str, str]] = {"registry": "nodes"}
    slowed: ClassVar[str] = "each pull"
    independent_of_gossip: ClassVar[bool] = True
    needs_swarm: ClassVar[bool] = True

    registry: Aim
    is_: Literal["slow", "unreachable", "unauthorized"] = Field(alias="is")

    def missed(self, cluster: Cluster, hit: Hit) -> str:
        return "" if hit.done.hits else "it affected no pull of an image"

    def begin(self, cluster: Cluster, hit: Hit) -> Trouble | Expiry:
        if self.is_ == "unauthorized":
            expiry = Expiry(frozenset(hit.nodes), int(cluster.env.now), hit.started)
            cluster.image_registry.expiries.append(expiry)
            return expiry
        trouble = Trouble(frozenset(hit.nodes), self.by, rng.stream(hit.seed, "registry", hit.entry))
        cluster.image_registry.troubles.append(trouble)
        return trouble

    def undo(self, cluster: Cluster, hit: Hit, done: Trouble | Expiry, cause: int) -> None:
        if isinstance(done, Expiry):
            cluster.image_registry.expiries.remove(done)
        else:
            cluster.image_registry.troubles.remove(done)
