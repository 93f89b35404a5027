"""The `delay` fault: adds latency to each packet, drawn separately for each link."""

from typing import TYPE_CHECKING, ClassVar

from pydantic import Field

from swarmsim.api.values import Micros, format_times
from swarmsim.trace.disturbs import Disturbs
from .base import Injection, LinkFault, LinkRule, RawSelector, Times

if TYPE_CHECKING:
    from swarmsim.world.cluster import Cluster


class Delay(LinkFault):
    """Add the latency given in `by` to each packet between the nodes and their peers.

    In either direction, this also slows the handshake of two round trips with which a node opens a session, joins or
    renews its certificate. If the request's time limit passes first, the request is never sent.
    """

    verb: ClassVar[str] = "delay"
    title: ClassVar[str] = "Delay packets"
    disturbs: ClassVar[Disturbs] = Disturbs.LINKS
    example: ClassVar[str] = "delay: w1, by: 100ms..300ms, for: 1m"
    in_raft_viewer: ClassVar[bool] = True
    selector_fields: ClassVar[dict[str, str]] = {"delay": "nodes", "peers": "nodes"}
    delays_work: ClassVar[bool] = True
    holds_messages: ClassVar[bool] = True

    delay: RawSelector = Field(description="The nodes whose packets are delayed.")
    by: Times = Field(description="The extra time for each packet.")

    def detail(self) -> str:
        return self.with_direction(f"by {format_times(self.by)}")

    def make_rule(self, cluster: Cluster, injection: Injection) -> DelayRule:
        return DelayRule(injection, cluster.names, self.direction, self.by)


class DelayRule(LinkRule):
    def __init__(self, injection: Injection, names: list[str], direction: str, by: tuple[Micros, Micros]) -> None:
        super().__init__(injection, names, direction)
        self.low, self.high = by

    def verdict(self, src: str, dst: str, stream: bool, now: Micros) -> tuple[str, Micros] | None:
        if not self.applies_to(src, dst):
            return None
        if self.low == self.high:
            return ("delay", self.low)
        return ("delay", self.random_stream("delay", src, dst).randint(self.low, self.high))
