"""Judges a node's `role`, `gossip` and `caught_up`, whose values `history.node_views` defines."""

from __future__ import annotations

from functools import partial

from swarmsim.analysis.history import History
from swarmsim.analysis.history.node_views import ALIVE, BEHIND, CAUGHT_UP, DEAD, NOT_RUNNING
from swarmsim.api.values import Micros
from swarmsim.trace.disturbs import Effect
from swarmsim.trace.events import HostCrashed
from ..related import Disturbance, to_reachability
from ..verdict import BoundExpectation
from .answer import nodes_in
from .levels import LevelProperty
from .quantity import Quantity, Wording

_ROLE_VERBS = ("promote", "demote", "join", "leave", "remove_node", "api")


class NodeView(LevelProperty):
    def quantities(self, e: BoundExpectation, history: History) -> list[Quantity]:
        views = history.node_views
        read, relation = {
            "role": (views.role, _to_role),
            "gossip": (views.gossip, _to_gossip),
            "caught_up": (views.progress, to_reachability),
        }[e.property]
        nodes = nodes_in(e, history).items()
        return [Quantity(read(node), partial(_is_met, e), str, partial(relation, name), name) for name, node in nodes]

    def holds_now(self, e: BoundExpectation, history: History) -> bool:
        """Read only the present of the values that change often, because a trigger asks after every event."""
        if e.property == "role":
            return super().holds_now(e, history)
        read = history.node_views.gossip_at if e.property == "gossip" else history.node_views.progress_at
        return all(_is_met(e, read(node, history.end)) for node in nodes_in(e, history).values())

    def wording(self, e: BoundExpectation, q: Quantity, history: History) -> Wording:
        from .level_texts import node_view_wording

        return node_view_wording(e, q, history)


def _is_met(e: BoundExpectation, value: str) -> bool:
    if e.property == "caught_up":
        return value == CAUGHT_UP if e.expected else value in (BEHIND, NOT_RUNNING)
    return bool(value == e.expected)


def _involved(disturbance: Disturbance) -> set[str]:
    event = disturbance.action.event
    return {event.node} if isinstance(event, HostCrashed) else {*event.nodes, *getattr(event, "peers", ())}


def _to_role(name: str, history: History, disturbance: Disturbance, change: Micros) -> bool:
    """An entry is related if it changes the node's role or membership, or forms a new cluster."""
    action = disturbance.action
    changes_role = action.verb in _ROLE_VERBS or action.effect is Effect.ERASES_STATE
    return action.verb == "init_swarm" or (changes_role and name in _involved(disturbance))


def _to_gossip(name: str, history: History, disturbance: Disturbance, change: Micros) -> bool:
    """An entry is related if it disturbs the engine or links of the node, or of one whose belief changes just then."""
    if disturbance.action.verb in ("promote", "demote"):
        return False  # gossip belongs to the engine, which keeps running
    before, now = (history.node_views.beliefs(name, at).items() for at in (change - 1, change))
    off = getattr(disturbance.action.event, "off", "")
    is_back = disturbance.is_end and off and name in _involved(disturbance)
    if is_back and any((observer, DEAD) in now for observer, belief in before if belief == ALIVE):
        return False  # a node is declared dead because it was off, even if it is starting again by then
    nodes = {name, *(observer for observer, _ in before ^ now)}
    return disturbance.disturbs.affects_nodes and not nodes.isdisjoint(_involved(disturbance))
