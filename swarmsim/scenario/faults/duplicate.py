"""The `duplicate` fault: delivers datagrams twice. TCP discards duplicates."""

from typing import TYPE_CHECKING, ClassVar

from pydantic import Field

from swarmsim.trace.disturbs import Disturbs, Effect
from .base import Injection, LinkFault, RawSelector, Times
from .loss import Percentage, format_percentage
from .reorder import SamplingRule

if TYPE_CHECKING:
    from swarmsim.world.cluster import Cluster


class Duplicate(LinkFault):
    """Deliver a percentage of the datagrams between the nodes and their peers twice.

    TCP streams are not affected.
    """

    verb: ClassVar[str] = "duplicate"
    title: ClassVar[str] = "Duplicate packets"
    disturbs: ClassVar[Disturbs] = Disturbs.LINKS
    effect: ClassVar[Effect] = Effect.DUPLICATES_PACKETS
    example: ClassVar[str] = "duplicate: workers, share: 10%, for: 1m"
    in_raft_viewer: ClassVar[bool] = True
    selector_fields: ClassVar[dict[str, str]] = {"duplicate": "nodes", "peers": "nodes"}

    duplicate: RawSelector = Field(description="The nodes whose datagrams are duplicated.")
    share: Percentage = Field(description="How many datagrams arrive twice.")
    by: Times = Field((0, 10_000), description="How long after the original the copy arrives.")

    def detail(self) -> str:
        return self.with_direction(format_percentage(self.share))

    def make_rule(self, cluster: Cluster, injection: Injection) -> SamplingRule:
        return SamplingRule(injection, cluster.names, self.direction, "duplicate", self.share, self.by)
