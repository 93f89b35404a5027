"""The `reorder` fault: delays some packets so that later ones overtake them (docs/scenarios.md#faults).

Datagrams arrive out of order. TCP restores the order, so a late segment delays the segments behind it.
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

    def rule(self, cluster: Cluster, injection: Hit) -> SomeRule:
        return SomeRule(injection, cluster.names, self.direction, "delay", self.share, self.by)


class SomeRule(LinkRule):
    """A rule that applies `action` (delay or duplicate) to a random sample of packets, with a random delay."""

    def __init__(
        self,
        injection: Hit,
        names: list[str],
        direction: str,
        action: str,
        probability: float,
        by: tuple[Micros, Micros],
    ) -> None:
        super().__init__(injection, names, direction)
        self.what = action
        self.share = probability
        self.by = by

    def verdict(self, src: str, dst: str, stream: bool, now: Micros) -> tuple[str, Micros] | None:
        if not self.concerns(src, dst):
            return None
        random_source = self.dice(self.what, src, dst)
        return (self.what, random_source.randint(*self.by)) if random_source.random() < self.share else None
