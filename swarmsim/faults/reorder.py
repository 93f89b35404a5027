"""`reorder`: packets are overtaken by later ones (docs/scenarios.md#faults).

Datagrams then arrive in another order. TCP puts its segments in order again, so what follows a late one waits for it.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, ClassVar

from ..api.values import Micros
from .base import Aim, Hit, LinkFault, LinkRule, Times, format_times
from .loss import Share, format_share

if TYPE_CHECKING:
    from ..cluster import Cluster


class Reorder(LinkFault):
    """Delay a percentage of the packets between the nodes and their peers, so that they arrive out of order."""

    verb: ClassVar[str] = "reorder"
    in_raft_viewer: ClassVar[bool] = True
    aims: ClassVar[dict[str, str]] = {"reorder": "nodes", "peers": "nodes"}
    holds_messages: ClassVar[bool] = True

    reorder: Aim
    share: Share
    by: Times

    def detail(self) -> str:
        return " ".join(filter(None, (f"{format_share(self.share)} by {format_times(self.by)}", self.way())))

    def rule(self, cluster: Cluster, hit: Hit) -> SomeRule:
        return SomeRule(hit, cluster.names, self.direction, "delay", self.share, self.by)


class SomeRule(LinkRule):
    """Befalls a share of the packets, each for a time that is drawn."""

    def __init__(
        self, hit: Hit, names: list[str], direction: str, what: str, share: float, by: tuple[Micros, Micros]
    ) -> None:
        super().__init__(hit, names, direction)
        self.what = what
        self.share = share
        self.by = by

    def verdict(self, src: str, dst: str, stream: bool, now: Micros) -> tuple[str, Micros] | None:
        if not self.concerns(src, dst):
            return None
        dice = self.dice(self.what, src, dst)
        return (self.what, dice.randint(*self.by)) if dice.random() < self.share else None
