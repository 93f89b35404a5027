"""The `slow` fault: a node's engine is starved of CPU time."""

from collections.abc import Collection
from typing import TYPE_CHECKING, ClassVar, NamedTuple

from pydantic import Field

from swarmsim.api.values import Micros, format_times
from swarmsim.trace.disturbs import Disturbs, Effect
from swarmsim.world.sim import rng
from .base import Fault, Injection, LinkRule, RawSelector, Times

if TYPE_CHECKING:
    from swarmsim.world.cluster import Cluster
    from swarmsim.world.sim.throttle import Slowdown, Throttle


class SlowState(NamedTuple):
    rule: PassThroughRule
    slowdowns: list[tuple[Throttle, Slowdown]]  # one pair for each target node


class Slow(Fault):
    """Make engines handle each message later, by the time given in `by`.

    Use this for an engine that is short of CPU time. Messages keep their order, and those between the engine's own
    components are late too. Containers are not slowed down.
    """

    verb: ClassVar[str] = "slow"
    title: ClassVar[str] = "Slow down nodes"
    disturbs: ClassVar[Disturbs] = Disturbs.ENGINE
    effect: ClassVar[Effect] = Effect.SLOWS_ENGINE
    example: ClassVar[str] = "slow: m1, by: 200ms, for: 30s"
    recovery_text: ClassVar[tuple[str, str]] = ("is back to normal speed", "are back to normal speed")
    in_raft_viewer: ClassVar[bool] = True
    selector_fields: ClassVar[dict[str, str]] = {"slow": "nodes"}
    delays_work: ClassVar[bool] = True
    holds_messages: ClassVar[bool] = True

    slow: RawSelector = Field(description="The nodes whose engines are slow.")
    by: Times = Field(description="How much later each message is handled.")
    for_: Times | None = Field(None, alias="for", description="How long the fault lasts.")

    def detail(self) -> str:
        return f"by {format_times(self.by)}"

    def why_no_effect(self, cluster: Cluster, injection: Injection) -> str:
        state: SlowState = injection.state
        was_used = any(slowdown.effect_count for _, slowdown in state.slowdowns)
        return "" if was_used and max(self.by) > 0 else "it delayed no message"

    def begin(self, cluster: Cluster, injection: Injection) -> SlowState:
        from swarmsim.world.sim.throttle import Throttle

        rule = PassThroughRule(injection, cluster.names, "both")
        slowdowns = []
        for name in injection.nodes:
            throttle = Throttle.of(cluster.hosts[name])
            random_source = rng.stream(injection.seed, "slow", injection.entry, name)
            slowdowns.append((throttle, throttle.slow_down(self.by, random_source)))
        cluster.network.install(rule)
        return SlowState(rule, slowdowns)

    def undo(self, cluster: Cluster, injection: Injection, state: SlowState, cause: int) -> None:
        for throttle, slowdown in state.slowdowns:
            throttle.speed_up(slowdown)
        cluster.network.remove(state.rule, cause)


class PassThroughRule(LinkRule):
    """A rule that passes every packet. It only keeps the nodes' idle heartbeats and probes from being skipped."""

    def verdict(self, src: str, dst: str, stream: bool, now: Micros) -> None:
        return None

    def affects(self, nodes: Collection[str]) -> bool:
        # Unlike a fault of links, this one needs no peer: slow nodes also delay each other's messages, and their own.
        return not self.nodes.isdisjoint(nodes)
