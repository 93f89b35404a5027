"""The `loss` fault: drops a percentage of packets.

The link (`sim.links`) decides which packets are lost, because it also computes the cost of retransmitting them.
"""

import re
from typing import TYPE_CHECKING, Annotated, Any, ClassVar

from pydantic import BeforeValidator, Field, WithJsonSchema

from swarmsim.api.values import Micros, is_integer
from swarmsim.trace.disturbs import Disturbs
from swarmsim.trace.events import ALL_PACKETS
from .base import Injection, LinkFault, LinkRule, RawSelector

if TYPE_CHECKING:
    from swarmsim.world.cluster import Cluster

_PERCENT = re.compile(r"(\d+(?:[.,]\d+)?)\s?%")


def parse_percentage(value: Any) -> float:
    """Parse a percentage from 0% to 100% into a fraction."""
    match = _PERCENT.fullmatch(value) if isinstance(value, str) else None
    if match is None:
        hint = f"{value}%" if is_integer(value) else "30%"
        raise ValueError(f"`{value}` is not a valid percentage; write a value such as {hint}")
    percent = float(match[1].replace(",", "."))
    if percent > 100:
        raise ValueError(f"`{value}` is out of range; write 0% to 100%")
    return percent / 100


def format_percentage(probability: float) -> str:
    return f"{probability * 100:g}%"


Percentage = Annotated[
    float, BeforeValidator(parse_percentage), WithJsonSchema({"type": "string", "pattern": r"^\d+([.,]\d+)?\s?%$"})
]


class Loss(LinkFault):
    """Drop a percentage of packets between the nodes and their peers; TCP streams retransmit and stall.

    Datagrams are lost for good. Handshakes take longer, as they do with `delay`.
    """

    verb: ClassVar[str] = "loss"
    title: ClassVar[str] = "Lose packets"
    disturbs: ClassVar[Disturbs] = Disturbs.LINKS
    example: ClassVar[str] = "loss: workers, share: 30%, for: 1m"
    in_raft_viewer: ClassVar[bool] = True
    selector_fields: ClassVar[dict[str, str]] = {"loss": "nodes", "peers": "nodes"}
    independent_of_gossip: ClassVar[bool] = True

    loss: RawSelector = Field(description="The nodes whose packets are dropped.")
    share: Percentage = Field(description="How many packets are dropped. `100%` is a partition.")

    def detail(self) -> str:
        return self.with_direction(format_percentage(self.share))

    @property
    def share_ppm(self) -> int:
        return ALL_PACKETS if self.share == 1 else min(round(self.share * ALL_PACKETS), ALL_PACKETS - 1)

    def make_rule(self, cluster: Cluster, injection: Injection) -> LossRule:
        return LossRule(injection, cluster.names, self.direction, self.share)


class LossRule(LinkRule):
    def __init__(self, injection: Injection, names: list[str], direction: str, probability: float) -> None:
        super().__init__(injection, names, direction)
        self.probability = probability

    def verdict(self, src: str, dst: str, stream: bool, now: Micros) -> tuple[str, Any] | None:
        if not self.applies_to(src, dst):
            return None
        return ("lose", self.probability) if self.probability < 1 else ("drop", self.entry)

    def blocks(self, src: str, dst: str) -> bool:
        """Treat 100% loss as a partition, because retransmitting cannot help."""
        return self.probability >= 1 and self.applies_to(src, dst)
