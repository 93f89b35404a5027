"""Explains in whole sentences why a service, a node or the leader was in some state at a given time.

An entry is named only if the trace links it to that state, and never if it began after that time.
"""

from bisect import bisect_left, bisect_right
from collections.abc import Iterable
from operator import attrgetter

from swarmsim.analysis.history import History, View
from swarmsim.analysis.history.downtime import MIN_UPTIME, outage_periods
from swarmsim.analysis.history.missing import shortfall
from swarmsim.analysis.history.step_function import FOREVER, Period, joint_spans, period_at
from swarmsim.analysis.history.tasks import with_readable_name
from swarmsim.analysis.history.traffic import service_of
from swarmsim.analysis.history.unsuitable import Unsuitability, UnsuitableNode, matching_nodes
from swarmsim.api.states import NodeState, TaskState, UpdateState
from swarmsim.api.values import Micros, format_duration
from swarmsim.text import format_length, format_seconds
from swarmsim.trace.events import HeartbeatExpired, OutOfMemory, RestartRefused, TaskNotPlaced
from swarmsim.trace.recorder import Recorded
from .cause_texts import describe_entry, shorten_error
from .leader_texts import explain_leaderless
from .outage_texts import ALWAYS, explain_outage, explain_shortage


def explain_shortfall(history: History, service: str, at: Micros, view: View, broken: Period = ALWAYS) -> list[str]:
    """Explain the crash loop, outage or slow start because of which replicas are missing at that time, if any are."""
    if service not in history.services.by_name or history.services.by_name[service].is_job:
        return explain_failed_task(history, service, at)
    period = period_at(history.crash_loops.of(service, view), at)
    period = period or period_at(outage_periods(history, service, view), at)
    if period is None and shortfall(history, service, at, view):
        counts = history.replicas.of(service).counts[view], history.services.by_name[service].desired
        spans = joint_spans(0, history.end + 1, *counts)
        complete = [Period(since, until) for since, until, (count, desired) in spans if count >= desired]
        since = max((span.until for span in complete if span.until <= at), default=0)
        period = Period(since, min((span.since for span in complete if span.since > at), default=FOREVER))
    return [] if period is None else explain_outage(history, service, period, view, at, broken)


def explain_desired(history: History, name: str, at: Micros) -> list[str]:
    service = history.services.by_name[name]
    if service.is_job:
        return []
    if not service.stored.at(at):
        return [f"{name} did not exist at that time."]
    if service.update.at(at) is UpdateState.UPDATING:
        return [f"{name} was being updated."]
    return [f"The desired number of replicas was {service.desired.at(at)} at that time."]


def explain_update(history: History, name: str, at: Micros) -> list[str]:
    """Explain the state that the service's update had at that time."""
    states = history.services.by_name[name].update
    state = states.at(at)
    if state is UpdateState.COMPLETED:
        return explain_late_failure(history, name, at)
    if state in (UpdateState.PAUSED, UpdateState.ROLLBACK_PAUSED):
        return _explain_pause(history, name, max(since for since, _, _ in states.spans(0, at + 1)))
    waiting = [r.event for r in history.trace.of(TaskNotPlaced) if r.at <= at and service_of(r.event.name) == name]
    if state is UpdateState.UPDATING and waiting and waiting[-1].holder:
        shortage = explain_shortage(history, name, waiting[-1], at)
        return [f"The new task cannot be placed: {'; '.join([waiting[-1].holder_explanation, *shortage])}."]
    causes = explain_shortfall(history, name, at, View.AVAILABLE)
    return causes or ([] if state in (None, UpdateState.UPDATING) else explain_failed_task(history, name, at))


def _explain_pause(history: History, name: str, at: Micros) -> list[str]:
    if history.entries.restored is not None and at <= history.entries.restored.at:
        return ["It was paused already when the run began."]
    text = f"Swarm paused it at {format_seconds(at)}"
    failures = (w for w in _writes_of_spec(history, name, at) if w.event.now in (TaskState.FAILED, TaskState.REJECTED))
    for write in [write for write in failures if at - MIN_UPTIME <= write.at <= at][-1:]:
        task = with_readable_name(write.event, history)
        if OutOfMemory in history.replicas.tasks[task.task].latest:
            return [f"{text}, when {task.name} ran out of memory."]
        is_rejected = task.now is TaskState.REJECTED
        text += f", when {task.node} rejected {task.name}" if is_rejected else f", when {task.name} failed"
        step, _, cause = task.error.rpartition(": ")
        error = f"… {cause}" if " /" in step else shorten_error(task.error)  # Docker's own paths do not help
        text += f': "{error}"' if error else ""
    return [f"{text}."]


def explain_late_failure(history: History, name: str, at: Micros) -> list[str]:
    """Name `monitor` if an update went on, although the first of its tasks to fail did so after that time."""
    service = history.services.by_name.get(name)
    if service is None or service.update.at(at) not in (UpdateState.UPDATING, UpdateState.COMPLETED):
        return []
    writes, monitor = _writes_of_spec(history, name, at), service.spec_at_time(at).monitor
    started = {w.event.task: w.at for w in reversed(writes) if w.event.now is TaskState.RUNNING}
    failed = next((write for write in writes if write.event.now is TaskState.FAILED and write.at <= at), None)
    if failed is None or (ran := failed.at - started.get(failed.event.task, failed.at)) <= monitor:
        return []
    setting = f"`deploy.update_config.monitor: {format_duration(monitor)}`"
    return [
        f"{failed.event.name} failed after {format_length(ran)}, but an update watches each task only for {setting}."
    ]


def _writes_of_spec(history: History, name: str, at: Micros) -> list[Recorded]:
    """Return all writes to the tasks with the spec that the service had at that time, in order."""
    service = history.services.by_name[name]
    tasks, template = (history.tasks.by_id[task] for task in service.tasks), service.spec_at_time(at).template
    return sorted(write for task in tasks if task.last.template == template for write in task.events)


def explain_no_rebalancing(history: History, names: Iterable[str], nodes: Iterable[str], at: Micros) -> list[str]:
    """Say why a node that has returned or joined has too few tasks, if one of the services could run there."""
    for name in names:
        service = history.services.by_name[name]
        if service.mode != "replicated" or service.event is None:
            continue
        suitable = history.derived(matching_nodes, service.event.constraints)
        for node in (node for node in nodes if node in suitable and suitable[node].at(at) is None):
            spans = joint_spans(0, at + 1, history.nodes.by_name[node].state, suitable[node])
            away = (until for _, until, (state, why) in spans if state is None or _is_lasting(why))
            since, tasks = max(away, default=0), (history.tasks.by_id[task] for task in service.tasks)
            has_older_task = any(task.created_at < since and task.container.at(at) not in ("", node) for task in tasks)
            if has_older_task and history.nodes.by_name[node].on.at(at) and not shortfall(history, name, at):
                text = f"Swarm moves no running task to {node}; only new tasks can go there"
                if any(service_of(replica) == name for replica, _ in history.data.locations):
                    return [f"{text}."]  # a forced update would move a task away from its data
                command = f"`update: {history.application.short_names.get(name, name)}, force: true`"
                return [f"{text}, as after {command}."]
    return []


def _is_lasting(why: UnsuitableNode | None) -> bool:
    """Every node is not ready for a moment after an election, which moves none of its tasks."""
    return why is not None and why.state is not Unsuitability.NOT_READY


def explain_failed_task(history: History, service: str, at: Micros) -> list[str]:
    states = (task.at(at) for task in history.tasks.by_id.values() if task.last.service == service)
    failed = [with_readable_name(state, history) for state in states if state is not None and state.error]
    sentences = [
        f'The last error of a task was "{shorten_error(state.error)}", for {state.name}.' for state in failed[-1:]
    ]
    refusals = [r.event for r in history.trace.of(RestartRefused) if r.at <= at and service_of(r.event.name) == service]
    return [*sentences, *(f"The restart policy allowed no new task ({event.reason})." for event in refusals[-1:])]


def explain_leader(history: History, at: Micros) -> list[str]:
    period = period_at(history.without_leader, at)
    return [] if period is None else explain_leaderless(history, period, at)


def explain_election(history: History, at: Micros) -> list[str]:
    """Explain the last election up to that time, if there was one."""
    elected = max((time for time in history.nodes.elected if time <= at), default=None)
    if elected is None:
        return []
    # The leader that is replaced may have been able to commit again for a moment.
    periods = [period for period in history.without_leader if period.since < elected < period.until + MIN_UPTIME]
    longest = max(periods, key=lambda period: period.length, default=None)
    leader = history.nodes.leader.at(elected)
    causes = explain_leaderless(history, longest, at)[:1] if longest else explain_change(history, leader, elected)
    result = f"was elected at {format_seconds(elected)}."
    if not causes:
        return [f"{leader or 'A manager'} {result}"]
    return [f"{causes[0].removesuffix('.')}; {leader or 'a manager'} {result}"]


def explain_heartbeats(history: History, node: str, since: Micros) -> list[str]:
    """Say when the managers gave up on the node, which is the time that is closest to `since`."""
    expiries = [expiry for expiry in history.trace.of(HeartbeatExpired) if expiry.event.node == node]
    if not expiries:
        was_down = node in history.nodes.by_name and NodeState.DOWN in history.nodes.by_name[node].state.values
        return [] if was_down else [f"No leader missed the heartbeats of {node} for long enough to mark it Down."]
    expiry = min(expiries, key=lambda expiry: abs(expiry.at - since))
    silence = format_length(expiry.event.silent)
    states = history.nodes.by_name[node].state.spans(expiry.at, history.end + 1)
    marked_at = next((at for at, _, state in states if state is NodeState.DOWN), None)
    if marked_at is None:
        return []
    return [f"The managers marked {node} Down at {format_seconds(marked_at)}, after {silence} without a heartbeat."]


def explain_change(history: History, name: str, at: Micros) -> list[str]:
    """Name the entry to which the recorded causes lead from what happened to a node or service at exactly that time."""
    events = history.trace.events
    first, last = (search(events, at, key=attrgetter("at")) for search in (bisect_left, bisect_right))
    for recorded in reversed(events[first:last]):
        if name and name in (getattr(recorded.event, key, "") for key in ("node", "peer", "service")):
            entry = history.entry_behind(recorded.seq)
            if entry is not None and (entry.label or entry.at):  # creating the first services is not an entry
                return [f"The change at {format_seconds(at)} was due to {describe_entry(entry)}."]
    return []
