"""The `duplicate` fault: delivers datagrams twice (docs/scenarios.md#faults). TCP discards duplicates."""

from __future__ import annotations

from typing import TYPE_CHECKING, ClassVar

from .base import Aim, Hit, LinkFault, Times
from .loss import Share, format_share
from .reorder import SomeRule

if TYPE_CHECKING:
    from ..cluster import Cluster


class Duplicate(LinkFault):
    """Deliver a percentage of the datagrams between the nodes and their peers twice."""

    verb: ClassVar[str] = "duplicate"
    in_raft_viewer: ClassVar[bool] = True
    aims: ClassVar[dict[str, str]] = {"duplicate": "nodes", "peers": "nodes"}

    duplicate: Aim
    share: Share
    by: Times = (0, 10_000)

    def detail(self) -> str:
        return " ".join(filter(None, (format_share(self.share), self.way())))

    def rule(self, cluster: Cluster, injection: Hit) -> SomeRule:
        return SomeRule(injection, cluster.names, self.direction, "duplicate", self.share, self.by)
