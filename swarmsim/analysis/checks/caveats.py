"""Finds what a PASS of `restored_within` or `reachable_within` leaves out. `--strict` fails on such a caveat."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence

from swarmsim.api.states import Availability, NodeState
from swarmsim.api.values import Micros
from swarmsim.trace.events import NodeChanged
from swarmsim.trace.partitions import ESP, GOSSIP, VXLAN
from ..history import History, View
from ..history.constraints import explain_for_service
from ..history.step_function import FOREVER, Period, merge_periods

#: The kinds of caveat. Each is the kind of the violation that `--strict` reports.
UNREACHABLE, NOT_DESIRED, NO_COMMIT = "restored-but-unreachable", "replica-not-desired", "leader-cannot-commit"


def excluded_clients(history: History) -> dict[Period, list[str]]:
    """Return the nodes that are no clients because a port of their overlay networks is blocked, by that period."""
    changes = history.reachability.partitions.changes
    ends = [*(at for at, _ in changes[1:]), FOREVER]
    by_node: dict[str, list[Period]] = {}
    for (since, state), until in zip(changes, ends, strict=True):
        outside = state.outside_main_group(lambda f: f.share == 1 and any(map(f.covers, (VXLAN, ESP, GOSSIP))))
        for node in outside.keys() - state.cut_off.keys():
            by_node.setdefault(node, []).append(Period(since, until))
    by_period: dict[Period, list[str]] = {}
    for node in sorted(by_node):
        for period in merge_periods(by_node[node]):
            by_period.setdefault(period, []).append(node)
    return by_period


def removed_ports(history: History, name: str) -> Iterator[tuple[str, Period]]:
    """Yield each port of the routing mesh that an update took from the service, such as `80/tcp`, with that period."""
    published: set[str] = set()
    removed: dict[str, Micros] = {}
    for write in history.services.by_name[name].events:
        if write.event.action == "REMOVE":
            continue
        ports = {re.sub(r"^\*:|->\d+", "", port) for port in write.event.ports}  # from `*:80->8080/tcp`
        for port in sorted(ports.intersection(removed)):
            yield port, Period(removed.pop(port), write.at)
        removed.update(dict.fromkeys(sorted(published - ports), write.at))
        published = ports
    for port, since in removed.items():
        yield port, Period(since, FOREVER)


def command_that_ended(history: History, name: str, at: Micros) -> str:
    """Say which command ended an outage at that time by lowering the desired replicas, or return "".

    A global service also desires fewer when a failed node is marked DOWN, but that is the swarm's own recovery.
    """
    service = history.services.by_name[name]
    if service.desired.at(at) >= service.desired.at(at - 1):
        return ""
    if not service.stored.at(at):
        return f"{name} was removed"
    if service.mode != "global":
        return f"{name} was scaled to {service.desired.at(at)}"
    nodes = {write.event.id: write.event for write in history.trace.of(NodeChanged) if write.at <= at}
    for id, node in nodes.items():
        is_dropped = service.needed_nodes.includes(id, at - 1) and not service.needed_nodes.includes(id, at)
        if is_dropped and node.availability is Availability.DRAIN and node.state is not NodeState.DOWN:
            return f"{node.node} was drained"
    return ""


def undesired_replicas(history: History, names: Sequence[str], since: Micros) -> Iterator[str]:
    """Describe the replicas that global services lack at the end, although the managers do not desire them.

    Those are the replicas lost from `since` on whose host is on, but paused or still DOWN. A service that never had an
    eligible node lacks all its replicas.
    """
    for service in (history.services.by_name[name] for name in names):
        if service.mode != "global" or service.removed:
            continue
        if not service.tasks and (reason := explain_for_service(history, service.name, history.end)):
            yield f"{service.name} never had a replica: {reason}"
        record = history.replicas.of(service.name)
        for name in dict.fromkeys(loss.replica for loss in record.losses[View.AVAILABLE] if loss.at >= since):
            replica = record.replicas[name]
            is_dropped = replica.status.now is None and not replica.available
            if is_dropped and replica.node_change and (state := _idle_state(history, replica.node_change.event.node)):
                yield f"{name} never came back, because its node is {state}"


def _idle_state(history: History, name: str) -> str:
    node = history.nodes.by_name[name]
    if node.event is None or not node.on.now or name in history.reachability.partitions.now.cut_off:
        return ""
    if node.event.availability is Availability.PAUSE:
        return "paused"
    is_down = node.event.state is NodeState.DOWN and node.event.availability is Availability.ACTIVE
    return "on, but still DOWN" if is_down else ""
