"""Finds and words what a PASS of `restored_within` or `reachable_within` leaves out. `--strict` fails on such a caveat.

- `restored_within` has a caveat if `reachable_within` would fail with the same limit.
- `reachable_within` has one if a blocked port kept some nodes from being clients (see `history.routes`) for longer than
  the limit, because requests to them would have been lost. So it has if an update removed a published port, for good or
  for longer than the limit.
- Both have one if they pass only because nodes were away, if an outage ended only because a command took the replica
  away, if replicas are still starting at the deadline of `after`, or if a replica of a service that used to keep
  running counts as finished.
"""

import re
from collections.abc import Iterator, Sequence
from functools import partial

from swarmsim.analysis.history import History, View
from swarmsim.analysis.history.missing import describe_missing
from swarmsim.analysis.history.reasons import Reason
from swarmsim.analysis.history.step_function import FOREVER, Period, merge_periods
from swarmsim.api.grouping import group_pairs
from swarmsim.api.states import Availability
from swarmsim.api.values import Micros
from swarmsim.text import format_seconds, join_and
from swarmsim.trace.events import NodeChanged, NodeLeft
from swarmsim.trace.partitions import ESP, GOSSIP, VXLAN
from .. import related
from ..verdict import BoundExpectation
from .cause_texts import describe_further_causes
from .later_entries import LaterEntries
from .recoveries import (
    RecoveryPeriod,
    deadline_of,
    is_covered,
    is_late,
    is_starting_at,
    loses_requests,
    recoveries,
    services_of,
)
from .restored_texts import after_entry, describe_recovery, is_loop

#: The kinds of caveat. Each is the kind of the violation that `--strict` reports.
UNREACHABLE, NOT_DESIRED, NO_COMMIT = "restored-but-unreachable", "replica-not-desired", "leader-cannot-commit"
OTHER_SERVICE_DOWN, UNSAFE_DATA = "needed-service-down", "unsafe-data"
#: A longer run may not have this caveat, so it makes a strict run UNKNOWN.
UNDECIDED = "run-too-short"


# ---- replicas that ran, but were unreachable ----
def describe_unreachable(late: Sequence[RecoveryPeriod], e: BoundExpectation, history: History, end: Micros) -> str:
    """Return the caveat for replicas that were restored in time, but became reachable too late."""
    first, *others = late
    deadline = deadline_of(first, e)
    if first.since <= deadline:
        at, when = deadline, "the deadline"
    else:
        at, when = first.since, "its start"
    seen = _describe_length(first, at, e, history, end)
    if first.since > deadline:
        seen += "; it began after the deadline, but has no new cause"
    if missing := describe_missing(history, first.service, at, View.REACHABLE):
        seen += f"; replicas missing at {when}: {missing}"
    elif not first.is_crash_loop and loses_requests(first.service, at, history):
        seen += f"; at {when}, all replicas answered some nodes, but requests through other nodes were lost"
    seen += describe_further_causes(history, first.service, Period(first.since, first.until), View.REACHABLE)
    if others:
        longest = max(recovery.length(end) for recovery in others)
        seen += f"; {len(others)} more took too long, up to {format_seconds(longest)}"
    return seen


def _describe_length(recovery: RecoveryPeriod, at: Micros, e: BoundExpectation, history: History, end: Micros) -> str:
    """Say how long a late recovery took. `at` is the time at which it became late."""
    length = format_seconds(recovery.length(end))
    if not is_loop(recovery, e, history):
        serving = history.replicas.of(recovery.service).counts[View.SERVING].at(at)
        verb = "could not always reach" if serving else "could not reach"
        text = f"clients {verb} {recovery.service} for {length} from {format_seconds(recovery.since)}"
        if recovery.until == FOREVER:
            text += " to the end"
        return text + after_entry(recovery, e, history)
    if recovery.until == FOREVER:
        return f"{describe_recovery(recovery, e, history)} is not over after {length}"
    return f"{describe_recovery(recovery, e, history)} lasted {length}"


# ---- clients that were left out ----
def describe_ignored_clients(e: BoundExpectation, history: History, end: Micros) -> str:
    """Describe clients that would have lost requests without failing `reachable_within`, or return ""."""
    return _describe_excluded_clients(e, history, end) or _describe_removed_port(e, history, end)


def _describe_excluded_clients(e: BoundExpectation, history: History, end: Micros) -> str:
    """Name the nodes that a blocked port kept from the overlay networks for too long, or return ""."""
    replicas = history.replicas
    if all(replicas.is_direct(task) for name in services_of(e, history) for task in replicas.of(name).tasks):
        return ""
    until = (e.until or FOREVER) if e.after is None else LaterEntries(e, history).since
    for period, nodes in sorted(_excluded_clients(history).items()):
        recovery = RecoveryPeriod("", *period)  # of no particular service
        if e.from_ < period.until and period.since < until and is_late(recovery, e, end):
            time = f"for {format_seconds(min(period.until, end) - period.since)} from {format_seconds(period.since)}"
            return f"clients on {join_and(nodes)} were left out {time}, because overlay traffic or gossip was blocked"
    return ""


def _describe_removed_port(e: BoundExpectation, history: History, end: Micros) -> str:
    """Name a port that a service stopped publishing, for good or for too long, or return ""."""
    for name in services_of(e, history):
        for port, period in _removed_ports(history, name):
            if not (e.from_ < period.until and period.since < (e.until or FOREVER)):
                continue
            relation = partial(related.to_service, name)
            if e.after is not None and LaterEntries(e, history).behind_change(relation, period.since):
                continue
            if period.until == FOREVER:
                return f"{name} stopped publishing port {port} at {format_seconds(period.since)}"
            if is_late(RecoveryPeriod(name, *period), e, end):
                time = f"for {format_seconds(period.length)} from {format_seconds(period.since)}"
                return f"{name} did not publish port {port} {time}"
    return ""


def _excluded_clients(history: History) -> dict[Period, list[str]]:
    """Return the nodes that are no clients because a port of their overlay networks is blocked, by that period."""
    changes = history.reachability.partitions.changes
    ends = [*(at for at, _ in changes[1:]), FOREVER]
    by_node: dict[str, list[Period]] = {}
    for (since, state), until in zip(changes, ends, strict=True):
        outside = state.outside_main_group(lambda f: f.share == 1 and any(map(f.covers, (VXLAN, ESP, GOSSIP))))
        for node in outside.keys() - state.cut_off.keys():
            by_node.setdefault(node, []).append(Period(since, until))
    return group_pairs((period, node) for node in sorted(by_node) for period in merge_periods(by_node[node]))


def _removed_ports(history: History, name: str) -> Iterator[tuple[str, Period]]:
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


# ---- replicas that were missing, but excused ----
def describe_excused_replicas(e: BoundExpectation, history: History, end: Micros) -> str:
    """Describe replicas that were missing without failing the expectation, or return ""."""
    return (
        _describe_absent_nodes(e, history, end)
        or _describe_ending_command(e, history)
        or next(_describe_uncounted(e, history, end), "")
    )


def _describe_absent_nodes(e: BoundExpectation, history: History, end: Micros) -> str:
    """Describe an outage that passes only because the time in which nodes were away is left out, or return ""."""
    if e.names:
        return ""
    for recovery in recoveries(e, history, in_full=True):
        if recovery.until == FOREVER or is_late(recovery, e, end):
            time = "to the end" if recovery.until == FOREVER else f"to {format_seconds(recovery.until)}"
            away = []
            for replica in history.replicas.of(recovery.service).replicas.values():
                spans = replica.is_away.spans(recovery.since, recovery.until)
                if any(is_away for _, _, is_away in spans):
                    away.append(replica.name)
            lack = f"the outage of {recovery.service} lasted from {format_seconds(recovery.since)} {time}"
            return f"{lack}, and the node of {join_and(away)} was away"
    return ""


def _describe_ending_command(e: BoundExpectation, history: History) -> str:
    """Name a command that ended an outage although the lost replica never came back, or return ""."""
    for recovery in recoveries(e, history, in_full=True):
        if is_covered(recovery, e) and (command := _command_that_ended(history, recovery.service, recovery.until)):
            return f"the outage that began at {format_seconds(recovery.since)} ended only because {command}"
    return ""


def _describe_uncounted(e: BoundExpectation, history: History, end: Micros) -> Iterator[str]:
    """Describe the replicas that were missing without an outage, because they were starting or had finished."""
    for name in services_of(e, history):
        service, record = history.services.by_name[name], history.replicas.of(name)
        if e.after is not None and (deadline := e.after + (e.restored_within or 0)) <= end:
            count, desired = record.counts[View.AVAILABLE].at(deadline), service.desired.at(deadline)
            if count < desired and is_starting_at(deadline, name, e, history):
                yield f"{name} had only {count} of {desired} replicas at the deadline, because the others were starting"
        if (at := _first_finish(history, name, e.from_, e.until or FOREVER)) is not None:
            yield f"{name} used to keep running, and by {format_seconds(at)} a replica had exited with code 0"


def _first_finish(history: History, name: str, since: Micros, until: Micros) -> Micros | None:
    """Return when a replica first counted as finished, if the service's containers used to keep running."""
    writes = history.services.by_name[name].events
    if not writes or writes[0].event.ends_alone or not any(write.event.ends_alone for write in writes):
        return None
    replicas = history.replicas.of(name).replicas.values()
    spans = (span for replica in replicas for span in replica.status.spans(since, until))
    return min((at for at, _, status in spans if status and status.reason is Reason.FINISHED), default=None)


def _command_that_ended(history: History, name: str, at: Micros) -> str:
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
