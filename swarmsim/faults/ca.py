"""`ca`: managers that get no certificates signed outside, or get them late (docs/scenarios.md#faults).

SwarmKit ca/external.go: a manager waits 5 s for an answer, and reads 256 KiB of it at most. Then it goes on to the next
certificate, and tries again after 10 s.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, ClassVar, Literal

from pydantic import Field

from ..sim import rng
from ..sim.external_ca import Trouble
from .base import Aim, Hit, SlowFault

if TYPE_CHECKING:
    from ..cluster import Cluster


class ExternalCaFault(SlowFault):
    """Delay these managers' requests to the external CA (`is: slow`), or fail them (`unreachable`, `endless`)."""

    verb: ClassVar[str] = "ca"
    recovery: ClassVar[tuple[str, str]] = ("can use the external CA again", "can use the external CA again")
    aims: ClassVar[dict[str, str]] = {"ca": "nodes"}
    slowed: ClassVar[str] = "each certificate"
    independent_of_gossip: ClassVar[bool] = True
    generated: ClassVar[bool] = False  # a generated swarm has no external CA

    ca: Aim
    is_: Literal["slow", "unreachable", "endless"] = Field(alias="is")

    def missed(self, cluster: Cluster, hit: Hit) -> str:
        return "" if hit.done.hits else "none of its nodes asked an external CA for a certificate"

    def begin(self, cluster: Cluster, hit: Hit) -> Trouble:
        trouble = Trouble(frozenset(hit.nodes), self.is_, self.by, rng.stream(hit.seed, "ca", hit.entry))
        cluster.external_cas.troubles.append(trouble)
        return trouble

    def undo(self, cluster: Cluster, hit: Hit, done: Trouble, cause: int) -> None:
        cluster.external_cas.troubles.remove(done)
