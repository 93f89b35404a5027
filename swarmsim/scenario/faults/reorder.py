"""The `reorder` fault: delays some packets so that later ones overtake them."""

from typing import TYPE_CHECKING, ClassVar

from pydantic import Field

from swarmsim.api.values import Micros, format_times
from swarmsim.trace.disturbs import Disturbs
from .base import Injection, LinkFault, LinkRule, RawSelector, Times
from .loss import Percentage, format_percentage

if TYPE_CHECKING:
    from swarmsim.world.cluster import Cluster


class Reorder(LinkFault):
    """Delay a percentage of the packets between the nodes and their peers, so that they arrive out of order.

    Only datagrams overtake each other. A TCP stream waits for the late packet and keeps its order.
    """

    verb: ClassVar[str] = "reorder"
    title: ClassVar[str] = "Reorder packets"
    disturbs: ClassVar[Disturbs] = Disturbs.LINKS
    example: ClassVar[str] = "reorder: workers, share: 10%, by: 50ms, for: 1m"
    in_raft_viewer: ClassVar[bool] = True
    selector_fields: ClassVar[dict[str, str]] = {"reorder": "nodes", "peers": "nodes"}
    holds_messages: ClassVar[bool] = True

    reorder: RawSelector = Field(description="The nodes whose packets are reordered.")
    share: Percentage = Field(description="How many packets are late.")
    by: Times = Field(description="How much later they arrive.")

    def detail(self) -> str:
        return self.with_direction(f"{format_percentage(self.share)} by {format_times(self.by)}")

    def make_rule(self, cluster: Cluster, injection: Injection) -> SamplingRule:
        return SamplingRule(injection, cluster.names, self.direction, "delay", self.share, self.by)


class SamplingRule(LinkRule):
    """A rule that applies `action` (delay or duplicate) to a random sample of packets, with a random delay."""

    def __init__(
        self, injection: Injection, names: list[str], direction: str, action: str, probability: float, by: Times
    ) -> None:
        super().__init__(injection, names, direction)
        self.action = action
        self.probability = probability
        self.by = by

    def verdict(self, src: str, dst: str, stream: bool, now: Micros) -> tuple[str, Micros] | None:
        if not self.applies_to(src, dst):
            return None
        random_source = self.random_stream(self.action, src, dst)
        return (self.action, random_source.randint(*self.by)) if random_source.random() < self.probability else None
