"""`loss`: a share of the packets vanishes: datagrams are gone, streams resend and stall (docs/scenarios.md#faults).

The link throws the dice (`sim.links`), for only it knows what a stream's resending costs.
"""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, Annotated, Any, ClassVar

from pydantic import BeforeValidator, WithJsonSchema

from ..api.values import Micros
from .base import Aim, Hit, LinkFault, LinkRule

if TYPE_CHECKING:
    from ..cluster import Cluster

_PERCENT = re.compile(r"(\d+(?:\.\d+)?)%")


def parse_share(value: Any) -> float:
    """SHARE: percent, 0 to 100, as a fraction."""
    found = _PERCENT.fullmatch(value) if isinstance(value, str) else None
    if found is None:
        hint = f"{value}%" if isinstance(value, int) and not isinstance(value, bool) else "30%"
        raise ValueError(f"`{value}` is not a valid percentage; write a value such as {hint}")
    percent = float(found[1])
    if percent > 100:
        raise ValueError(f"`{value}` is out of range; write 0% to 100%")
    return percent / 100


def format_share(share: float) -> str:
    return f"{share * 100:g}%"


Share = Annotated[float, BeforeValidator(parse_share), WithJsonSchema({"type": "string", "pattern": r"^\d+(\.\d+)?%$"})]


class Loss(LinkFault):
    """Drop a percentage of packets between the nodes and their peers; TCP streams retransmit and stall."""

    verb: ClassVar[str] = "loss"
    in_raft_viewer: ClassVar[bool] = True
    aims: ClassVar[dict[str, str]] = {"loss": "nodes", "peers": "nodes"}
    independent_of_gossip: ClassVar[bool] = True

    loss: Aim
    share: Share

    def detail(self) -> str:
        return " ".join(filter(None, (format_share(self.share), self.way())))

    def rule(self, cluster: Cluster, hit: Hit) -> LossRule:
        return LossRule(hit, cluster.names, self.direction, self.share)


class LossRule(LinkRule):
    def __init__(self, hit: Hit, names: list[str], direction: str, share: float) -> None:
        super().__init__(hit, names, direction)
        self.share = share

    def verdict(self, src: str, dst: str, stream: bool, now: Micros) -> tuple[str, Any] | None:
        if not self.concerns(src, dst):
            return None
        return ("lose", self.share) if self.share < 1 else ("drop", self.entry)

    def blocks(self, src: str, dst: str) -> bool:
        """When every packet is lost, retransmitting does not help: it is a partition."""
        return self.share >= 1 and self.concerns(src, dst)
