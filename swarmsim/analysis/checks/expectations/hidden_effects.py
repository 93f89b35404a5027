"""Keeps a later entry from excusing what an earlier one was about to do (law 4 in docs/checks.md#laws).

A drained container takes time to stop, and a dead node takes time to be marked DOWN. If a related later entry begins
meanwhile, the run does not show what the earlier one would have done alone. So the run is repeated without that entry
and those after it. If the expectation then fails, its verdict is UNKNOWN instead of PASS.

Entries that begin before the condition is met are kept, because they may have been the cure. No run is repeated if the
swarm had no work under way.
"""

from __future__ import annotations

from collections.abc import Sequence

from swarmsim.analysis.history import History, View
from swarmsim.analysis.history.downtime import outage_periods
from swarmsim.analysis.history.step_function import Period, period_at
from swarmsim.analysis.history.tasks import TaskHistory
from swarmsim.analysis.history.uptime import LEADER
from swarmsim.api.states import UPDATE_IN_PROGRESS, NodeState, TaskState
from swarmsim.api.values import Micros
from swarmsim.trace.events import FaultStarted
from .. import related
from ..verdict import FAIL, PASS, UNKNOWN, BoundExpectation
from .answer import Answer, Property
from .later_entries import LaterEntries
from .quantity import ConditionSpan, Quantity
from .recoveries import RecoveryPeriod, services_of, view_of

#: The time in which the managers turn a command into tasks, or store the exit of a container.
MAX_WRITE_TIME: Micros = 1_000_000


def confirmed(answer: Answer, judge: Property, e: BoundExpectation, history: History) -> Answer:
    """Return UNKNOWN if the expectation passes only because of the answer's `later_entries`, and else the answer."""
    if answer.state is not PASS:
        return answer
    for entry in answer.later_entries:
        if not history.derived(_has_work_under_way, entry.at - 1):
            continue
        alone = history.without_entries_from(entry.at)
        if alone is None:
            return answer._replace(seen=f"{answer.seen}; not checked: whether it passes only because {entry}")
        if judge.judge(e, alone, alone.end).state is FAIL:
            seen = f"{entry} before an earlier entry had its full effect, and hides the answer; move it to a later time"
            return Answer(UNKNOWN, seen, hidden_from=entry.at)
    return answer


def entries_hiding_span(
    e: BoundExpectation, q: Quantity, span: ConditionSpan, history: History
) -> tuple[related.Disturbance, ...]:
    """Return the first later entry that may have ended the span of a `within`, or stalled what would have ended it."""
    until = span.until or history.end
    for entry in related.beginnings(history, max(LaterEntries(e, history).since, span.since + 1), until):
        if span.until is None and not entry.disturbs.affects_nodes:
            continue  # it cannot stall any work, so the condition has really lasted
        if q.relation(history, entry, until) or related.to_node_state(q.node, history, entry, until):
            return (entry,)
    return ()


def entries_hiding_outages(
    e: BoundExpectation, covered: Sequence[RecoveryPeriod], history: History
) -> tuple[related.Disturbance, ...]:
    """For each service, return the later entry behind the first outage that the expectation leaves out.

    The leader always counts too, because its outage stalls the work that would take a replica.
    """
    if e.after is None:
        return ()
    later, entries = LaterEntries(e, history), []
    for name in [LEADER] if e.subject == "leader" else [LEADER, *services_of(e, history)]:
        view = view_of(e) if name != LEADER else View.AVAILABLE
        outages = outage_periods(history, name, view) if name != LEADER else history.without_leader
        since = max([later.since, *(recovery.until for recovery in covered if name in (LEADER, recovery.service))])
        first = next((outage for outage in outages if outage.since >= since), None)
        if first and (entry := later.behind_outage(name, first.since, view)) and entry.action.at >= since:
            entries.append(related.Disturbance(entry.action.at, entry.action))
    return tuple(entries)


def _has_work_under_way(history: History, at: Micros) -> bool:
    """Return whether the swarm could still change without a further entry. In doubt, the answer is True."""
    if period_at(history.without_leader, at):
        return True
    for node in history.nodes.by_name.values():
        if node.on.at(at) and node.state.at(at) not in (NodeState.READY, None):
            return True
    for action in history.entries.actions:
        fault = action.event
        off_for_good = fault.nodes if isinstance(fault, FaultStarted) and fault.off and fault.duration is None else ()
        if {history.nodes.by_name[name].state.at(at) for name in off_for_good} == {NodeState.DOWN}:
            continue
        if action.is_active_in(Period(at - MAX_WRITE_TIME, at + 1)):
            return True
    for service in history.services.by_name.values():
        spec = next((write.event for write in reversed(service.events) if write.at <= at), None)
        if spec is not None and (spec.update in UPDATE_IN_PROGRESS or spec.ends_alone):
            return True
    return any(_is_changing(task, history, at) for task in history.tasks.by_id.values())


def _is_changing(task: TaskHistory, history: History, at: Micros) -> bool:
    stored = task.at(at)
    if stored is None or stored.desired > TaskState.RUNNING:
        return bool(task.container.at(at))
    status = history.replicas.tasks[stored.task].status.at(at)
    return stored.now is not TaskState.RUNNING or status is None or status.reason not in View.REACHABLE.value
