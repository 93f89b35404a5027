"""Resolves an entry's selectors to actual nodes and tasks when the entry fires (docs/scenarios.md#selectors).

Resolution uses the true state of the simulation, not any manager's view of it. If too few targets exist, `NoMatch` is
raised and the entry does not fire. It never falls back to a different target.
"""

from collections.abc import Mapping, Sequence
from random import Random
from typing import TYPE_CHECKING, Any

from swarmsim.scenario.language.selectors import (
    NODE_OF_EVENT,
    CountOf,
    CurrentLeader,
    NodeGroup,
    NodeNames,
    NodeSelector,
    NodesRunning,
    SelectorList,
    TargetOf,
    TaskSelector,
    flatten,
    resolve_count,
)
from swarmsim.text import count_of

if TYPE_CHECKING:
    from swarmsim.world.cluster import Cluster


Targets = Mapping[str, tuple[str, ...]]  # entry label -> the nodes that the entry affected


class NoMatch(Exception):
    """An error whose message says why a selector has too few targets."""


def resolve_nodes(
    selector: NodeSelector, cluster: Cluster, rng: Random, targets: Targets
) -> tuple[tuple[str, ...], bool]:
    """Return the selected nodes in the cluster's order, and whether the choice was random."""
    selected: dict[str, None] = {}
    is_random = False
    for part in flatten(selector):
        names, part_is_random = _resolve(part, cluster, rng, targets)
        selected.update(dict.fromkeys(names))
        is_random = is_random or part_is_random
    return tuple(name for name in cluster.names if name in selected), is_random


def _resolve(part: Any, cluster: Cluster, rng: Random, targets: Targets) -> tuple[Sequence[str], bool]:
    """Return the nodes that one part of a selector stands for now, and whether they were chosen at random."""
    match part:
        case NodeNames(names):
            check_joined(names, cluster)
            return names, False
        case NodeGroup():
            return _group_members(part, cluster), False
        case CountOf(requested, group):
            members = _group_members(group, cluster, must_match=False)
            up_hosts = [name for name in members if cluster.hosts[name].up]
            count = resolve_count(requested, len(members))
            if len(up_hosts) < count or not count:
                raise NoMatch(f"{count} of {group.text} wanted, {len(up_hosts)} of them on")
            if len(up_hosts) == count:
                return up_hosts, False
            return rng.sample(up_hosts, count), True
        case CurrentLeader():
            leader = cluster.leader()
            if leader is None:
                raise NoMatch("no leader")
            return [leader], False
        case NodesRunning():
            return _nodes_running(part, cluster), False
        case TargetOf(entry):
            if entry not in targets:
                raise NoMatch("the event names no node" if entry == NODE_OF_EVENT else f"`{entry}` has hit nobody")
            return targets[entry], False
    raise AssertionError(f"no such selector: {part!r}")


def check_joined(names: Sequence[str], cluster: Cluster) -> None:
    """Raise `NoMatch` for a host that does not exist yet, because its `join` entry has not fired."""
    missing = [name for name in names if name not in cluster.hosts]
    if missing:
        raise NoMatch(f"{missing[0]} has not joined yet")


def _group_members(group: NodeGroup, cluster: Cluster, must_match: bool = True) -> list[str]:
    """Return the group's hosts that exist now. If there are none and `must_match` is set, raise `NoMatch`."""
    names = [name for name in group.names if name in cluster.hosts]
    if must_match and not names:
        raise NoMatch(f"none of {group.text} has joined yet")
    if group.text != "followers":
        return names
    leader = cluster.leader()
    followers = [name for name in names if name != leader and cluster.hosts[name].up]
    if must_match and not followers:
        raise NoMatch("no follower is up")
    return followers


def _nodes_running(part: NodesRunning, cluster: Cluster) -> list[str]:
    running = cluster.containers(part.service)
    if part.task is not None:
        running = newest(running, part.task)
    if not running:
        raise NoMatch(f"no container of {part.task or part.service} runs")
    return [c.node for c in running]


def newest(containers: Sequence[Any], task: str) -> list[Any]:
    """Return a list with the slot's newest container, if it has any. A slot can have several after a partition."""
    in_slot = [c for c in containers if c.name == task]
    return [max(in_slot, key=lambda c: (c.started_at, c.task))] if in_slot else []


def resolve_tasks(
    selector: TaskSelector | SelectorList, cluster: Cluster, rng: Random
) -> tuple[tuple[tuple[str, str, str], ...], bool]:
    """Return (node, task ID, task name) for each selected container, and whether the choice was random."""
    selected: dict[str, tuple[str, str, str]] = {}
    is_random = False
    for part in flatten(selector):
        running = cluster.containers(part.service)
        if part.name is not None:
            running = newest(running, part.name)
        count = len(running) if part.count is None else resolve_count(part.count, len(running))
        if not running or not 0 < count <= len(running):
            raise NoMatch(f"{part.text} wanted, {count_of(len(running), 'container')} of it running")
        if count < len(running):
            running, is_random = rng.sample(running, count), True
        selected.update({c.task: (c.node, c.task, c.name) for c in running})
    return tuple(selected.values()), is_random
