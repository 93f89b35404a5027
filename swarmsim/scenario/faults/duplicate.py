"""The `duplicate` fault: delivers datagrams twice (docs/scenarios.md#faults). TCP discards duplicates."""

from __future__ import annotations

from typing import TYPE_CHECKING, ClassVar

from .base import Injection, LinkFault, RawSelector, Times
from .loss import Percentage, format_percentage
from .reorder import SamplingRule

if TYPE_CHECKING:
    from swarmsim.world.cluster import Cluster


class Duplicate(LinkFault):
    """Deliver a percentage of the datagrams between the nodes and their peers twice."""

    verb: ClassVar[str] = "duplicate"
    in_raft_viewer: ClassVar[bool] = True
    selector_fields: ClassVar[dict[str, str]] = {"duplicate": "nodes", "peers": "nodes"}

    duplicate: RawSelector
    share: Percentage
    by: Times = (0, 10_000)  # how long after the original the copy arrives, in microseconds

    def detail(self) -> str:
        return self.with_direction(format_percentage(self.share))

    def make_rule(self, cluster: Cluster, injection: Injection) -> SamplingRule:
        return SamplingRule(injection, cluster.names, self.direction, "duplicate", self.share, self.by)
