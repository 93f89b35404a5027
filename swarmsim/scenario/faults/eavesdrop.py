"""The `eavesdrop` fault: an attacker reads the traffic on some links.

The check *nothing in clear* (`checks.safety.nothing_in_clear`) works out what the attacker could read.
"""

from typing import TYPE_CHECKING, ClassVar

from pydantic import Field

from swarmsim.trace.disturbs import Disturbs, Effect
from .base import Fault, Injection, RawSelector, Times

if TYPE_CHECKING:
    from swarmsim.world.cluster import Cluster


class Eavesdrop(Fault):
    """Capture the traffic on the links of these nodes.

    The attacker only listens. The check `nothing in clear` reports what was readable (see docs/reference/checks.md).
    """

    verb: ClassVar[str] = "eavesdrop"
    title: ClassVar[str] = "Listen to the traffic"
    disturbs: ClassVar[Disturbs] = Disturbs.NOTHING
    effect: ClassVar[Effect] = Effect.READS_TRAFFIC
    example: ClassVar[str] = "eavesdrop: w1, for: 1m"
    recovery_text: ClassVar[tuple[str, str]] = ("is no longer eavesdropped on", "are no longer eavesdropped on")
    selector_fields: ClassVar[dict[str, str]] = {"eavesdrop": "nodes", "peers": "nodes"}
    includes_internal_links: ClassVar[bool] = True
    independent_of_gossip: ClassVar[bool] = True
    generated: ClassVar[bool] = False  # it does no harm

    eavesdrop: RawSelector = Field(description="The nodes whose traffic is read.")
    peers: RawSelector = Field(None, description="The other end of the links. The default is all nodes.")
    for_: Times | None = Field(None, alias="for", description="How long the fault lasts.")

    def begin(self, cluster: Cluster, injection: Injection) -> None:
        """Do nothing, because eavesdropping does not change any packet."""
