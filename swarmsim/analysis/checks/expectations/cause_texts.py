"""Describes the causes of outages and of surplus containers, in the same words for verdicts, `why` and the JSON."""

from collections.abc import Sequence

from swarmsim.analysis.history import History
from swarmsim.analysis.history.duplicates import Duplicate
from swarmsim.analysis.history.entries import TimelineAction, format_groups, format_step, format_targets
from swarmsim.analysis.history.leaderless import faults_behind
from swarmsim.analysis.history.outage_causes import Blocker, OutageCauses, outage_causes
from swarmsim.analysis.history.reasons import Reason, View
from swarmsim.analysis.history.step_function import Period
from swarmsim.analysis.history.unsuitable import describe_unsuitable
from swarmsim.api.values import Micros
from swarmsim.text import format_length, format_run_time, format_seconds, join_and
from swarmsim.trace.events import (
    ContainerExited,
    ContainerFailing,
    FaultStarted,
    HostCrashed,
    StateRestored,
    TaskNotAllocated,
    TaskNotPlaced,
)

#: The reasons whose own text does not complete "a replica was ...".
_STATES = {
    Reason.NO_LEADER: "there was no working leader",
    Reason.EXITED: "the managers had not noticed the exit",
    Reason.FAILED: "a task had failed",
    Reason.REJECTED: "its tasks were rejected",
    Reason.NOT_RESTARTED: "the restart policy allowed no new task",
    Reason.FAILED_START: "new tasks kept failing, and each waited for the restart delay",
    Reason.NOT_HEALTHY: "a replica had not passed its health check",
    Reason.NO_ADDRESS: "a task could not get its addresses",
}
#: Some of Docker's errors run to several lines.
MAX_DETAIL_LENGTH = 240
MAX_TARGETS = 6
#: Each completes "the node was ...".
_LOST_NODE = {Reason.NODE_OFF: "off", Reason.CUT_OFF: "cut off", Reason.FROZEN: "frozen", Reason.EXITED: "gone"}


def describe_entry(entry: TimelineAction, in_full: bool = False) -> str:
    """Return a text such as `crash w1` or `disk m1, m2: full` in backticks, followed by the entry's own name.

    With `in_full`, the parentheses also say what a fault does and how long it lasts.
    """
    event = entry.event
    if isinstance(event, HostCrashed):
        return f"`crash {event.node}`"
    facts = []
    if isinstance(event, FaultStarted):
        verb, text = event.kind, f"{event.kind} {format_targets(', '.join(event.tasks or event.nodes), MAX_TARGETS)}"
        if event.groups:
            text = f"{verb} {format_groups(event)}"
        if state := event.is_:
            text += f": {state}"
        if in_full:
            facts = [event.detail if event.detail != state else "", _describe_peers(event), _describe_duration(entry)]
    else:
        verb, text = event.verb, format_step(event)
    remark = ", ".join(filter(None, ["" if event.entry.startswith(verb) else event.entry, *facts]))
    return f"`{text}` ({remark})" if remark else f"`{text}`"


def _describe_peers(fault: FaultStarted) -> str:
    if not fault.disturbs_links or fault.groups:
        return ""
    peers = "each other" if set(fault.peers) == set(fault.nodes) else join_and(fault.peers)
    return f"from {peers}" if fault.kind == "partition" else f"on the links to {peers}"


def _describe_duration(entry: TimelineAction) -> str:
    """Say how long the fault lasted, which a `recover` or `heal` may have decided."""
    assert isinstance(entry.event, FaultStarted), f"{entry.event} is not a fault"
    if entry.event.at_once or entry.is_split:
        return ""
    length = entry.event.duration if entry.ended_at is None else entry.ended_at - entry.at
    return "until the end" if length is None else f"for {format_run_time(length)}"


def describe_entries(entries: Sequence[TimelineAction], in_full: bool = False) -> str:
    return join_and([describe_entry(entry, in_full) for entry in entries])


def because_of(entries: Sequence[TimelineAction], in_full: bool = False) -> str:
    return f", because of {describe_entries(entries, in_full)}" if entries else ""


def describe_loss(causes: OutageCauses, in_full: bool = False, names_starts: bool = False) -> str:
    """Return a text such as "web.1 was lost at 14.1 s, because of `crash w1`".

    With `names_starts`, an interrupted start is not called a loss. Nor ever is a task that got no node or address.
    """
    assert causes.loss is not None, "no replica was lost"
    names, time = join_and(causes.replicas), format_seconds(causes.loss.at)
    reason, event = because_of(causes.taken_by, in_full), causes.loss.event.event
    if isinstance(event, StateRestored):
        return f"{names} lacked replicas from the start"
    if isinstance(event, TaskNotPlaced | TaskNotAllocated):  # such a replica counts as missing only a little later
        time, names_starts = format_seconds(causes.loss.event.at), True
    if causes.healthy_node:
        after = f" after {describe_entries(causes.taken_by, in_full)}" if causes.taken_by else ""
        reason = f", because {causes.healthy_node} registered too late with the new leader{after}, and was marked Down"
    elif not reason and isinstance(event, ContainerExited):
        reason = f", because a container exited with code {event.code}"
    elif not reason and isinstance(event, ContainerFailing) and event.needs:
        reason = f", because {event.needs} did not answer"
    if names_starts and causes.was_starting:
        reason = f", after {describe_entries(causes.taken_by, in_full)}" if causes.taken_by else reason
        return f"{names} could not start at {time}{reason}"
    if causes.unreachable:
        return f"{names} became {causes.unreachable} at {time}{reason}"
    return f"{names} {'was' if len(causes.replicas) == 1 else 'were'} lost at {time}{reason}"


def describe_blocker(blocker: Blocker, in_full: bool = False, until: Micros | None = None) -> str:
    """Return a text such as "for 71.0 s there was no working leader, because of `crash m1, m2`".

    `until` is set if the blocker covers only the part of the outage before that time.
    """
    length, status = format_length(blocker.length), blocker.status
    if until is not None:
        length += f" of the time before {format_seconds(until)},"
    if status.reason is Reason.PENDING and (decision := blocker.decision) and decision.declined:
        suitable = f"{join_and(decision.declined)} {'was' if len(decision.declined) == 1 else 'were'} suitable"
        return f"for {length} {decision.declined_by} chose no node, although {suitable}"
    if blocker.unsuitable:
        when = f" (as of {format_seconds(blocker.at)})" if blocker.nodes_change else ""
        return f"for {length} no node was suitable: {describe_unsuitable(blocker.unsuitable)}{when}"
    if blocker.unnoticed:
        nodes = f"{join_and(blocker.unnoticed)} {'was' if len(set(blocker.unnoticed)) == 1 else 'were'}"
        text = f"for {length} the managers had not noticed that {nodes} {_LOST_NODE[status.reason]}"
        return f"{text}, after {describe_entries(blocker.entries, in_full)}" if blocker.entries else text
    state = _STATES.get(status.reason, f"a replica was {status.reason.text}")
    if status.detail:
        state += f" ({shorten_error(status.detail)})"
    return f"for {length} {state}{because_of(blocker.entries, in_full)}"


def shorten_error(error: str) -> str:
    """Leave out the middle of a long error. Docker puts the first cause at its end."""
    if len(error) <= MAX_DETAIL_LENGTH:
        return error
    return (
        f"{error[: MAX_DETAIL_LENGTH // 4].rpartition(' ')[0]} … {error[-MAX_DETAIL_LENGTH // 2 :].partition(' ')[2]}"
    )


def describe_further_causes(history: History, service: str, outage: Period, view: View) -> str:
    """Return the end of a verdict: what prolonged the outage, other than the usual consequences of its first cause."""
    causes = outage_causes(history, service, outage, view)
    return "".join(f"; {describe_blocker(blocker)}" for blocker in filter(causes.is_further_cause, causes.blockers))


def describe_ignored_faults(history: History, service: str) -> str:
    """Name the link faults that requests to the service met, but whose effect is not modelled, or return ""."""
    seqs = {seq for client in history.clients if client.event.service == service for seq in client.ignored_faults}
    if not seqs:
        return ""
    faults = describe_entries([history.entries.by_seq[seq] for seq in sorted(seqs)], in_full=True)
    return f"more may have been lost, because swarmsim does not apply {faults} to requests"


def describe_stalled_leader(history: History, period: Period) -> str:
    """Describe the first time in the period at which a manager led but could not commit, or return ""."""
    for since, until in history.without_leader:
        overlap = Period(max(since, period.since), min(until, period.until))
        if overlap.length > 0 and (leader := history.nodes.leader.at(overlap.since)):
            time = f"for {format_seconds(min(history.end, until) - since)} from {format_seconds(since)}"
            return f"{leader} could not commit {time}{because_of(faults_behind(history, [overlap]))}"
    return ""


def describe_duplicate(duplicate: Duplicate, end: Micros) -> str:
    """Return a text such as `the old db.1 on w1 ran concurrently with its replacement for 72.0 s`."""
    since, until = duplicate.period
    text = f"the old {duplicate.replica} on {duplicate.old_node} ran concurrently with its replacement"
    text += f" for {format_seconds(min(until, end) - since)} from {format_seconds(since)}"
    if until > end:
        text += " to the end"
    return f"{text}, because {duplicate.old_node} was marked DOWN but kept running" if duplicate.is_abandoned else text


def describe_duplicates_at(history: History, name: str, at: Micros) -> list[str]:
    """Describe the replicas with two containers at that time. `name` is that of a service or of a replica."""
    own = (duplicate for duplicate in history.duplicates if name in (duplicate.service, duplicate.replica))
    return [describe_duplicate(d, history.end) for d in own if d.period.since <= at < d.period.until]


def describe_fault_end(history: History, at: Micros) -> str:
    """Return a text such as `when the crash ended`, or "" if no fault ended at that time."""
    for action in history.entries.actions:
        if action.ended_at == at and isinstance(action.event, FaultStarted):
            name = f"the {action.label}" if action.label == action.event.kind else f"`{action.label}`"
            return f"when {name} ended"
    return ""
