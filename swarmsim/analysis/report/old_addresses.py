"""Describes the old addresses that a swarm still uses after `change_address`: who uses each one, and the repair."""

from collections.abc import Collection

from swarmsim.api.states import NodeState
from swarmsim.api.values import Micros
from swarmsim.text import join_and
from swarmsim.trace.events import OldAddressUsed
from ..history import History
from .phrases import for_count

MAX_NAMES = 5


def explain_old_addresses(history: History, at: Micros) -> list[str]:
    """Return the effects and the repair of each old address that is in use at the time `at`."""
    uses = addresses_in_use(history, at)
    listed = {e.node for e in uses if e.is_listed}
    return [f"{_effects(history, e, at)}. {_repair(history, e, listed, at)}" for e in uses]


def address_change_lines(history: History, nodes: Collection[str], at: Micros) -> list[str]:
    """Return the effects of giving these nodes new addresses at the time `at`."""
    return [_effects(history, e, at) for e in addresses_in_use(history, at) if e.node in nodes][:MAX_NAMES]


def addresses_in_use(history: History, at: Micros) -> list[OldAddressUsed]:
    """Return, for each node, the oldest of its former addresses that is still in use."""
    latest = {r.event.address: r.event for r in history.trace.of(OldAddressUsed) if r.at <= at}
    by_node: dict[str, OldAddressUsed] = {}
    for e in latest.values():
        if e.peers or e.is_listed:
            by_node.setdefault(e.node, e)
    return list(by_node.values())


def _is_on(history: History, name: str, at: Micros) -> bool:
    return name not in history.nodes.by_name or bool(history.nodes.by_name[name].on.at(at))


def _effects(history: History, e: OldAddressUsed, at: Micros) -> str:
    ready = [name for name, node in history.nodes.by_name.items() if node.state.at(at) is NodeState.READY]
    effects = []
    if e.is_listed and e.node in history.reachability.membership.at(at).members:
        if callers := [name for name in e.callers if _is_on(history, name, at)]:
            verb = for_count(len(callers), "dials", "dial")
            effects.append(f"{join_and(callers, MAX_NAMES)} still {verb} it and cannot reach this manager")
        if joined := [name for name in ready if name not in (e.node, *e.callers)]:
            effects.append(f"{join_and(joined, MAX_NAMES)} will dial it after a restart or a lost session")
        effects = effects or ["the Raft member list still has it"]
    if e.peers:
        hidden = ", although `docker node ls` shows it as Ready" if e.node in ready and not e.is_listed else ""
        effects.append(f"{e.node} still advertises it and gets no overlay traffic{hidden}")
    return f"{e.node}'s old address {e.address} is stale{': ' if effects else ''}{'; '.join(effects)}"


def _repair(history: History, e: OldAddressUsed, listed: set[str], at: Micros) -> str:
    """Return the advice. `listed` has all managers whose address in the Raft member list is stale."""
    membership = history.reachability.membership.at(at)
    if not e.is_listed and not e.is_stored:
        return f"Restart Docker on {e.node}"
    if not e.is_listed or e.node not in membership.members:
        return f"Let {e.node} leave and join again"
    unchanged = [name for name in membership.members if name not in listed]
    if unchanged and membership.is_quorum(unchanged):
        off = [name for name in unchanged if not _is_on(history, name, at)]
        if membership.is_quorum([name for name in unchanged if name not in off]):
            return f"Demote {e.node}, and let it leave and join again"
        return f"Bring {join_and(off)} back for a quorum. Then demote {e.node}, and let it leave and join again"
    unchanged.sort(key=lambda name: not _is_on(history, name, at))
    if unchanged:
        return f"Give {e.node} its old address back, or run `docker swarm init --force-new-cluster` on {unchanged[0]}"
    if len(history.nodes.by_name) == 1:
        return f"{e.node} works on its own, but other nodes need its old address or a new swarm"
    return f"Give {e.node} its old address back, or create a new swarm; `--force-new-cluster` keeps the old address"
