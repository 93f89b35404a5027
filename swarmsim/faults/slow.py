"""`slow`: the software of a node is short of processor time (docs/scenarios.md#faults).

Each message is served later, in order, also those between the parts of one engine. Containers are not slower.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, ClassVar

from pydantic import Field

from ..api.values import Micros
from ..sim import rng
from .base import Aim, Fault, Hit, LinkRule, Times, format_times

if TYPE_CHECKING:
    from ..cluster import Cluster
    from ..sim.tempo import Slowness, Tempo


class Slow(Fault):
    """Make engines handle each message later, by the time given in `by`."""

    verb: ClassVar[str] = "slow"
    recovery: ClassVar[tuple[str, str]] = ("is back to normal speed", "are back to normal speed")
    in_raft_viewer: ClassVar[bool] = True
    aims: ClassVar[dict[str, str]] = {"slow": "nodes"}
    delays_work: ClassVar[bool] = True
    holds_messages: ClassVar[bool] = True

    slow: Aim
    by: Times
    for_: Times | None = Field(None, alias="for")

    def detail(self) -> str:
        return f"by {format_times(self.by)}"

    def missed(self, cluster: Cluster, hit: Hit) -> str:
        return "" if any(one.hits and one.by[1] for _, one in hit.done[1]) else "it delayed no message"

    def begin(self, cluster: Cluster, hit: Hit) -> tuple[Unsteady, list[tuple[Tempo, Slowness]]]:
        from ..sim.tempo import Tempo

        rule = Unsteady(hit, cluster.names, "both")
        found = []
        for name in hit.nodes:
            tempo, dice = Tempo.of(cluster.hosts[name]), rng.stream(hit.seed, "slow", hit.entry, name)
            found.append((tempo, tempo.slow_down(self.by, dice)))
        cluster.network.install(rule)
        return rule, found

    def undo(self, cluster: Cluster, hit: Hit, done: tuple[Unsteady, list[tuple[Tempo, Slowness]]], cause: int) -> None:
        rule, found = done
        for tempo, slowness in found:
            tempo.speed_up(slowness)
        cluster.network.remove(rule, cause)


class Unsteady(LinkRule):
    """Lets every packet pass; while it is in force, no exchange is taken for certain."""

    def verdict(self, src: str, dst: str, stream: bool, now: Micros) -> None:
        return None
