"""Describes the causes of outages and of surplus containers, in the same words for verdicts, `why` and the JSON."""

from __future__ import annotations

from collections.abc import Sequence

from swarmsim.api.values import Micros
from swarmsim.text import join_and
from swarmsim.trace.events import ContainerExited, ContainerFailing, FaultStarted, HostCrashed
from ..history import History
from ..history.duplicates import Duplicate
from ..history.entries import TimelineAction, format_step, format_targets
from ..history.leaderless import faults_behind
from ..history.outage_causes import Blocker, OutageCauses, outage_causes
from ..history.reasons import Reason, View
from ..history.step_function import Period
from ..history.unsuitable import describe_unsuitable
from .verdict import format_seconds

#: The reasons whose own text does not complete "a replica was ...".
_STATES = {
    Reason.NO_LEADER: "there was no leader",
    Reason.EXITED: "the managers had not noticed the exit",
    Reason.FAILED: "a task had failed",
    Reason.REJECTED: "its tasks were rejected",
}


def describe_entry(entry: TimelineAction) -> str:
    """Return a text such as `crash w1` or `disk m1, m2: full` in backticks, followed by the entry's own name."""
    event = entry.event
    if isinstance(event, HostCrashed):
        return f"`crash {event.node}`"
    if isinstance(event, FaultStarted):
        verb, text = event.kind, f"{event.kind} {format_targets(', '.join(event.tasks or event.nodes))}"
        if state := event.is_ or event.disk_state:
            text += f": {state}"
    else:
        verb, text = event.verb, format_step(event)
    return f"`{text}`" if event.entry.startswith(verb) else f"`{text}` ({event.entry})"


def because_of(entries: Sequence[TimelineAction]) -> str:
    return f", because of {join_and([describe_entry(entry) for entry in entries])}" if entries else ""


def describe_loss(causes: OutageCauses) -> str:
    """Return a text such as "web.1 was lost at 14.1 s, because of `crash w1`"."""
    assert causes.loss is not None, "no replica was lost"
    subject = f"{join_and(causes.replicas)} {'was' if len(causes.replicas) == 1 else 'were'}"
    reason, event = because_of(causes.taken_by), causes.loss.event.event
    if not reason and isinstance(event, ContainerExited):
        reason = f", because a container exited with code {event.code}"
    elif not reason and isinstance(event, ContainerFailing) and event.needs:
        reason = f", because {event.needs} did not answer"
    return f"{subject} lost at {format_seconds(causes.loss.at)}{reason}"


def describe_blocker(blocker: Blocker) -> str:
    """Return a text such as "for 71.0 s there was no leader, because of `crash m1, m2`"."""
    length = format_seconds(blocker.length)
    if blocker.unsuitable:
        return f"for {length} no node was suitable: {describe_unsuitable(blocker.unsuitable)}"
    status = blocker.status
    state = _STATES.get(status.reason, f"a replica was {status.reason.text}")
    if status.detail and status.reason in (
        Reason.NOT_RESTARTED,
        Reason.NEED_UNMET,
        Reason.HANGING,
        Reason.FAILING_SPEC,
    ):
        state += f" ({status.detail})"
    return f"for {length} {state}{because_of(blocker.entries)}"


def describe_further_causes(history: History, service: str, outage: Period, view: View) -> str:
    """Return the end of a verdict: what prolonged the outage, other than the usual consequences of its first cause."""
    causes = outage_causes(history, service, outage, view)
    return "".join(f"; {describe_blocker(blocker)}" for blocker in filter(causes.is_further_cause, causes.blockers))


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
