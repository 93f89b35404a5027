"""Judges what a node itself knows. `history.node_views` and `history.proposed_values` define the values."""

from collections.abc import Callable
from functools import partial
from typing import Any

from swarmsim.analysis.history import History, StepFunction
from swarmsim.analysis.history.node_views import ALIVE, BEHIND, CAUGHT_UP, DEAD, NOT_RUNNING, Term
from swarmsim.analysis.history.nodes import NodeHistory
from swarmsim.analysis.history.proposed_values import Values
from swarmsim.api.values import Micros
from swarmsim.scenario.language.properties import LOG_KEYS, RAFT_ROLES
from swarmsim.trace.disturbs import Effect
from swarmsim.trace.events import HostCrashed
from ..related import Disturbance, to_reachability
from ..verdict import BoundExpectation, in_counts
from .answer import nodes_in, question_of
from .levels import LevelProperty
from .quantity import Quantity, Wording

MAX_VALUES = 8
_ROLE_VERBS = ("promote", "demote", "join", "leave", "remove_node", "api")


class NodeView(LevelProperty):
    def quantities(self, e: BoundExpectation, history: History) -> list[Quantity]:
        format_value = _format_values if e.property in LOG_KEYS else str
        quantities = []
        for name, node in nodes_in(e, history).items():
            steps, relation = _read(e, history, node)
            quantities.append(Quantity(steps, partial(_is_met, e), format_value, partial(relation, name), name))
        return quantities

    def holds_now(self, e: BoundExpectation, history: History) -> bool:
        """Read only the present of the values that change often, because a trigger asks after every event."""
        views, nodes = history.node_views, nodes_in(e, history).values()
        if e.property == "gossip":
            return all(_is_met(e, views.gossip_at(node, history.end, question_of(e))) for node in nodes)
        if e.property == "caught_up":
            return all(_is_met(e, views.progress_at(node, history.end)) for node in nodes)
        if e.property == "term":
            return all(node.role.now and _is_met(e, Term(node.term.now)) for node in nodes)
        if e.expected in RAFT_ROLES:
            return all(node.role.now == e.expected for node in nodes)
        return super().holds_now(e, history)

    def wording(self, e: BoundExpectation, q: Quantity, history: History) -> Wording:
        from .level_texts import node_view_wording

        return node_view_wording(e, q, history)


def _read(e: BoundExpectation, history: History, node: NodeHistory) -> tuple[StepFunction[Any], Callable[..., bool]]:
    """Return the node's value over time, and the test of whether an entry is related to it."""
    views = history.node_views
    if e.property in LOG_KEYS:
        return getattr(history.proposed_values, e.property)[node.name], _to_raft
    if e.property == "term":
        return views.term(node), _to_raft
    if e.property == "gossip":
        return views.gossip(node, question_of(e)), _to_gossip
    if e.property == "caught_up":
        return views.progress(node), to_reachability
    return (views.raft_role(node), _to_raft) if e.expected in RAFT_ROLES else (views.role(node), _to_role)


def _format_values(values: Values) -> str:
    texts = list(values.values())
    if len(texts) > MAX_VALUES:
        texts[MAX_VALUES // 2 : -MAX_VALUES // 2] = [f"… {len(texts) - MAX_VALUES} more …"]
    return f"[{', '.join(texts)}]"


def _is_met(e: BoundExpectation, value: Any) -> bool:
    if e.property == "caught_up":
        return value == CAUGHT_UP if e.expected else value in (BEHIND, NOT_RUNNING)
    if e.property == "term":
        return isinstance(value, Term) and in_counts(value, e.expected)
    return bool((list(value.values()) if e.property in LOG_KEYS else value) == e.expected)


def _to_raft(name: str, history: History, disturbance: Disturbance, change: Micros) -> bool:
    """An entry is related if it disturbs a server, or is a step of Raft such as `propose` or `campaign`."""
    servers = {node.name for node in history.nodes.managers()} | {name}
    return disturbance.disturbs.affects_nodes and not servers.isdisjoint(_involved(disturbance))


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
