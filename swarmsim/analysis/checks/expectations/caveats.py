"""Finds what a PASS of `restored_within` or `reachable_within` leaves out. `--strict` fails on such a caveat."""

from __future__ import annotations

import re
from collections.abc import Iterator

from swarmsim.analysis.history import History
from swarmsim.analysis.history.reasons import Reason
from swarmsim.analysis.history.step_function import FOREVER, Period, merge_periods
from swarmsim.api.grouping import group_pairs
from swarmsim.api.states import Availability
from swarmsim.api.values import Micros
from swarmsim.trace.events import NodeChanged, NodeLeft
from swarmsim.trace.partitions import ESP, GOSSIP, VXLAN
from .recoveries import lost_requests

#: The kinds of caveat. Each is the kind of the violation that `--strict` reports.
UNREACHABLE, NOT_DESIRED, NO_COMMIT = "restored-but-unreachable", "replica-not-desired", "leader-cannot-commit"
OTHER_SERVICE_DOWN, NO_DATA = "needed-service-down", "started-without-data"
#: A longer run may not have this caveat, so it makes a strict run UNKNOWN.
UNDECIDED = "run-too-short"


def loses_requests(name: str, at: Micros, history: History) -> bool:
    return any(period.since <= at < period.until for period in lost_requests(name, history))


def excluded_clients(history: History) -> dict[Period, list[str]]:
    """Return the nodes that are no clients because a port of their overlay networks is blocked, by that period."""
    changes = history.reachability.partitions.changes
    ends = [*(at for at, _ in changes[1:]), FOREVER]
    by_node: dict[str, list[Period]] = {}
    for (since, state), until in zip(changes, ends, strict=True):
        outside = state.outside_main_group(lambda f: f.share == 1 and any(map(f.covers, (VXLAN, ESP, GOSSIP))))
        for node in outside.keys() - state.cut_off.keys():
            by_node.setdefault(node, []).append(Period(since, until))
    return group_pairs((period, node) for node in sorted(by_node) for period in merge_periods(by_node[node]))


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


def first_finish(history: History, name: str, since: Micros, until: Micros) -> Micros | None:
    """Return when a replica first counted as finished, if the service's containers used to keep running."""
    writes = history.services.by_name[name].events
    if not writes or writes[0].event.ends_alone or not any(write.event.ends_alone for write in writes):
        return None
    replicas = history.replicas.of(name).replicas.values()
    spans = (span for replica in replicas for span in replica.status.spans(since, until))
    return min((at for at, _, status in spans if status and status.reason is Reason.FINISHED), default=None)


def command_that_ended(history: History, name: str, at: Micros) -> str:
    """Say which command ended an outage at that time by lowering the desired replicas, or return ""."""
    service = history.services.by_name[name]
    if service.desired.at(at) >= service.desired.at(at - 1):
        return ""
    if not service.stored.at(at):
        return f"{name} was removed"
    if service.mode != "global":
        return f"{name} was scaled to {service.desired.at(at)}"
    needed = service.needed_nodes
    writes = (write.event for write in history.trace.of(NodeChanged) if write.at <= at)
    dropped = {e.id: e for e in writes if needed.includes(e.id, at - 1) and not needed.includes(e.id, at)}
    return next((_describe_dropped(history, node, at) for node in dropped.values()), "fewer replicas were desired")


def _describe_dropped(history: History, node: NodeChanged, at: Micros) -> str:
    """Say why a global service no longer needs the node."""
    if node.action == "REMOVE":
        return f"{node.node} was removed"
    if node.availability is Availability.DRAIN:
        return f"{node.node} was drained"
    if any(left.event.node == node.node and left.at <= at for left in history.trace.of(NodeLeft)):
        return f"{node.node} left the swarm"
    return f"the service no longer needed {node.node}"
