"""Keeps a later entry from excusing what an earlier one was about to do (law 4 in docs/checks.md#laws).

A drained container takes time to stop, and a dead node takes time to be marked DOWN. If a related later entry begins
meanwhile, the run does not show what the earlier one would have done alone. So this module reads the work that was
under way just before the later entry. If that work would break the condition, the verdict is UNKNOWN instead of PASS.
"""

from __future__ import annotations

from collections.abc import Collection

from swarmsim.analysis.history import History, View
from swarmsim.analysis.history.downtime import outage_periods
from swarmsim.analysis.history.manager_status import STREAM_TIMEOUT
from swarmsim.analysis.history.step_function import FOREVER, Period, period_at
from swarmsim.analysis.history.tasks import TaskHistory
from swarmsim.api.grouping import group_by
from swarmsim.api.states import UPDATE_IN_PROGRESS, NodeState, TaskState
from swarmsim.api.values import Micros
from swarmsim.scenario.language.properties import PER_NODE
from swarmsim.trace.events import FaultStarted, ServiceChanged, TaskChanged
from .. import related
from ..verdict import BoundExpectation, in_counts
from .answer import counts_of
from .later_entries import LaterEntries
from .quantity import ConditionSpan, Quantity
from .recoveries import services_of, view_of

#: If the managers have elected no leader after this long, no election is assumed to be under way.
MAX_ELECTION_TIME: Micros = 30_000_000
#: The time in which the managers turn a command into assigned tasks.
MAX_WRITE_TIME: Micros = 200_000
_HIDDEN = "{} before an earlier entry had its full effect, and hides the answer; move it to a later time"


def why_span_is_hidden(e: BoundExpectation, q: Quantity, span: ConditionSpan, history: History) -> str:
    """Name the later entry that began while earlier work was about to end the span of a `within`, or return ""."""
    until = span.until or history.end
    for entry in related.beginnings(history, max(LaterEntries(e, history).since, span.since + 1), until):
        if not _is_about_to_end(e, q, history, entry.at - 1):
            break
        if span.until is None and not entry.disturbs.affects_nodes:
            continue  # it cannot stall the work, so the condition has really lasted
        if q.relation(history, entry, until) or related.to_node_state(q.node, history, entry, until):
            return _HIDDEN.format(entry)
    return ""


def why_outage_is_hidden(e: BoundExpectation, history: History) -> str:
    """Name a later entry whose late outage began while an earlier one was about to take a replica, or return ""."""
    if e.after is None or e.subject != "service":
        return ""
    later, view, deadline = LaterEntries(e, history), view_of(e), e.after + (e.restored_within or 0)
    for name in services_of(e, history):
        if not e.names and history.services.by_name[name].mode == "global":
            continue  # the replicas of nodes that are away do not count
        outage = next((each for each in outage_periods(history, name, view) if each.since >= later.since), None)
        if outage is None or outage.until <= deadline or not later.has_caused_outage(name, outage.since):
            continue
        entry = later.behind_outage(name, outage.since)
        assert entry is not None, f"no later entry caused the outage at {outage.since}"
        at = entry.action.at - 1
        failing = _failing_nodes(history, at, began_before=later.since)
        lost_nodes = {node for node, fault in failing.items() if fault.off or view is View.REACHABLE}
        for task in history.tasks.by_id.values():
            if task.last.service != name or (stored := task.at(at)) is None:
                continue
            awaits_a_stop = task.created_at < later.since and stored.desired is TaskState.READY
            if awaits_a_stop or (stored.node in lost_nodes and _is_in(view, task, history, at)):
                return _HIDDEN.format(entry)
    return ""


def _failing_nodes(
    history: History, at: Micros, timeout: Micros = 0, began_before: Micros = FOREVER
) -> dict[str, FaultStarted]:
    """Return the nodes that are being shut down, or that are silent for long enough to miss their heartbeats."""
    timeout = timeout or 2 * history.heartbeat.at(at)  # three periods from the last heartbeat
    nodes: dict[str, FaultStarted] = {}
    for action in history.entries.actions:
        fault = action.event
        if not isinstance(fault, FaultStarted) or action.at >= began_before:
            continue
        if action.is_active_in(Period(at, at + 1)) and (
            fault.off == "stopped" or (fault.duration or FOREVER) > timeout
        ):
            cut_off = (name for name, cut in history.partitions.at(at).cut_off.items() if cut.seq == action.seq)
            nodes = dict.fromkeys(fault.nodes if fault.off or fault.kind == "freeze" else cut_off, fault) | nodes
    return nodes


def _is_about_to_end(e: BoundExpectation, q: Quantity, history: History, at: Micros) -> bool:
    """Return whether the work that is under way at this time would make the condition false."""
    stall = period_at(history.without_leader, at)
    is_electing = stall is not None and at - stall.since < MAX_ELECTION_TIME and len(history.nodes.managers()) > 1
    if e.property == "reachability":
        return is_electing or (e.expected == "reachable" and q.node in _failing_nodes(history, at, STREAM_TIMEOUT))
    if e.property == "state":  # a new leader marks all nodes UNKNOWN
        return not q.is_met(NodeState.DOWN) and (is_electing or q.node in _failing_nodes(history, at))
    if e.property not in ("running", "serving") and (e.property, e.state) != ("tasks", "running"):
        return False
    places: list[Collection[str] | None] = [(q.node,) if q.node else e.nodes]
    if e.per and _coming_counts(e, e.nodes, history, at):
        stored = (node.event for node in history.nodes.by_name.values() if node.event)
        chosen = (node for node in stored if e.nodes is None or node.node in e.nodes)
        groups = group_by(chosen, lambda node: node.node if e.per == PER_NODE else dict(node.labels).get(e.per))
        places = [{node.node for node in group} for value, group in groups.items() if value is not None]
    return not all(in_counts(n, counts_of(e)) for nodes in places for n in _coming_counts(e, nodes, history, at))


def _coming_counts(e: BoundExpectation, nodes: Collection[str] | None, history: History, at: Micros) -> list[int]:
    """Return the new counts on these nodes (default: all) to which the work under way can lead."""
    failing = _failing_nodes(history, at)
    own = (task for task in history.tasks.by_id.values() if e.subject == "node" or task.last.service == e.names[0])
    tasks = {task: stored for task in own if (stored := _as_decided(task, history, at)) and stored.node}
    here = {task: stored for task, stored in tasks.items() if nodes is None or stored.node in nodes}
    counted = [stored for task, stored in here.items() if _is_counted(e, task, history, at)]
    healthy = {task: stored for task, stored in here.items() if stored.node not in failing}
    # A container runs on while its node is frozen or cut off.
    silent = {node for node, fault in failing.items() if not fault.off and e.property == "running"}
    staying = [t for t in counted if t.node in silent or (t.desired < TaskState.SHUTDOWN and t.node not in failing)]
    starting = sum(
        stored.now < TaskState.RUNNING and stored.desired <= TaskState.RUNNING and stored not in counted
        for task, stored in healthy.items()
        if not _cannot_start(task, history, at)
    )
    # The replacement for a task on a failing node may go to any node that its service has used.
    welcome = {stored.service for stored in (tasks if nodes is None else healthy).values()}
    newest = {stored.name: stored for stored in tasks.values() if stored.desired <= TaskState.RUNNING}
    moving = (stored for stored in newest.values() if stored.node in failing)
    counts = [len(staying), len(staying) + starting + sum(t.slot > 0 and t.service in welcome for t in moving)]
    replicas = len({stored.name for stored in here.values() if stored.desired <= TaskState.RUNNING})
    for name, kept in group_by(staying, lambda stored: stored.service).items():
        spec = [write.event for write in history.services.by_name[name].events if write.at <= at][-1]
        outdated = sum(stored.template != spec.template for stored in kept)
        if outdated and spec.update in UPDATE_IN_PROGRESS:
            batch = min(outdated, spec.parallelism or outdated)
            counts.append(replicas - batch if _stops_first(spec, history) else replicas + batch)
    return [count for count in counts if count != len(counted)]


def _as_decided(task: TaskHistory, history: History, at: Micros) -> TaskChanged | None:
    """Return the stored task, with the writes that an earlier entry has caused but that are still on their way."""
    soon = [w for w in task.events if at < w.at <= at + MAX_WRITE_TIME and history.entry_event(w.seq).at <= at]
    if soon and (task.created_at <= at or soon[0] is task.events[0]):
        stored: TaskChanged = soon[-1].event
        return stored._replace(node=(task.at(at + MAX_WRITE_TIME) or stored).node)
    return task.at(at)


def _stops_first(spec: ServiceChanged, history: History) -> bool:
    """Infer the order of an update. With stop-first, one transaction creates the new task and stops the old one."""
    writes = [w.event for w in history.trace.of(TaskChanged) if w.event.service == spec.service]
    first = next((w.index for w in writes if w.action == "CREATE" and w.spec_version == spec.spec_version), None)
    return first is None or any(w.index == first and w.desired is TaskState.SHUTDOWN for w in writes)


def _cannot_start(task: TaskHistory, history: History, at: Micros) -> bool:
    """Return whether the task fails before it runs, and not because of an entry after this time."""
    outcome = next((write for write in task.events if write.event.now >= TaskState.RUNNING), None)
    if outcome is None or outcome.event.now not in (TaskState.FAILED, TaskState.REJECTED):
        return False
    return history.entry_event(outcome.seq).at <= at


def _is_counted(e: BoundExpectation, task: TaskHistory, history: History, at: Micros) -> bool:
    if e.property == "tasks":
        return (stored := task.at(at)) is not None and stored.now is TaskState.RUNNING
    return _is_in(View.SERVING, task, history, at) if e.property == "serving" else bool(task.container.at(at))


def _is_in(view: View, task: TaskHistory, history: History, at: Micros) -> bool:
    status = history.replicas.tasks[task.last.task].status.at(at)
    return status is not None and status.reason in view.value
