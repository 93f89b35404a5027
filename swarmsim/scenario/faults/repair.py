"""The verbs `recover` and `heal`, which end faults that have no `for`. We call such an entry a *repair*.

A repair acts on the simulated computers as a fault does, so it is listed with the faults. This module only decides what
it ends. `runner.timeline` ends that, among the other ends of the microsecond, and so before any entry starts in it.
"""

from collections.abc import Sequence
from typing import ClassVar

from pydantic import Field

from swarmsim.text import join_and
from swarmsim.trace.disturbs import Disturbs, Effect
from ..action import Action, Topic
from .base import Fault, HostFault, Injection, RawSelector, Repair, has_effect


class Recover(Repair):
    """Bring nodes back from a `crash`, `stop_engine` or `freeze` that has no `for`.

    The fault goes on for its other nodes, and its `.end` is the time at which it has ended for all of them. To name the
    nodes that a fault has chosen, write `recover: crash.target`.
    """

    verb: ClassVar[str] = "recover"
    title: ClassVar[str] = "Bring nodes back"
    disturbs: ClassVar[Disturbs] = Disturbs.NOTHING
    example: ClassVar[str] = "recover: w1"
    selector_fields: ClassVar[dict[str, str]] = {"recover": "nodes"}

    recover: RawSelector = Field(description="The nodes that start again or resume.")

    @classmethod
    def topic(cls) -> Topic:
        return Topic.NODE

    def can_end(self, action: Action) -> bool:
        return isinstance(action, HostFault) or has_effect(action, Effect.FREEZES_ENGINE)

    def nodes_to_release(self, injection: Injection, nodes: Sequence[str]) -> tuple[str, ...]:
        return tuple(name for name in injection.held if name in nodes)


class Heal(Repair):
    """End link faults that name a node, for their other nodes too, or with `all` every fault, unless they have `for`.

    A fault names the nodes after its verb, and those in its `peers`. It ends as a whole, for its other nodes too.
    """

    verb: ClassVar[str] = "heal"
    title: ClassVar[str] = "Repair links"
    disturbs: ClassVar[Disturbs] = Disturbs.NOTHING
    example: ClassVar[str] = "heal: all"
    selector_fields: ClassVar[dict[str, str]] = {"heal": "nodes"}

    heal: RawSelector = Field(description="The nodes whose faults of links end, or `all` for faults of every kind.")

    @property
    def ends_all(self) -> bool:
        return bool(self.heal == "all")

    def can_end(self, action: Action) -> bool:
        is_lasting = isinstance(action, Fault) and "for_" in type(action).model_fields
        return is_lasting and (self.ends_all or "peers" in action.selector_fields)

    def nodes_to_release(self, injection: Injection, nodes: Sequence[str]) -> tuple[str, ...]:
        return injection.held if any(name in nodes for name in injection.named) else ()


def why_nothing_ended(nodes: Sequence[str], active: Sequence[tuple[Fault, Injection]]) -> str:
    """Explain why a repair of these nodes ended none of the active faults, and say what would."""
    reason = f"no active fault names {join_and(nodes, 4)}" if active else "no fault was active"
    for fault, injection in active:
        named = [name for name in nodes if name in injection.named]
        if not named:
            continue
        if fault.duration_range is not None:
            reason = f"`{injection.entry}` has a `for`, so it ends by itself"
            continue
        target = named[0] if len(named) == 1 else f"[{', '.join(named)}]"
        for other in (Recover(recover=target), Heal(heal=target)):
            if other.can_end(fault):
                return f"to end `{injection.entry}`, write {other.verb}: {target}"
        reason = f"to end `{injection.entry}`, give it a `for`, or end every fault with heal: all"
    return reason
