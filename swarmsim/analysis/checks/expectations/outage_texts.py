"""Explains an outage in whole sentences: what took the replicas, and what kept them away."""

from collections.abc import Iterator, Sequence
from typing import Any

from swarmsim.analysis.history import History, View
from swarmsim.analysis.history.constraints import explain_for_service
from swarmsim.analysis.history.downtime import MIN_UPTIME, outage_periods
from swarmsim.analysis.history.entries import TimelineAction
from swarmsim.analysis.history.outage_causes import (
    Blocker,
    OutageCauses,
    entry_of_loss,
    hangs_on_storage,
    outage_causes,
)
from swarmsim.analysis.history.reasons import ON_A_LOST_NODE, Reason, describe_killed_start
from swarmsim.analysis.history.rollbacks import explain_useless_rollback
from swarmsim.analysis.history.services import should_run
from swarmsim.analysis.history.step_function import FOREVER, Period, period_at
from swarmsim.analysis.history.unsuitable import Unsuitability
from swarmsim.api.states import UpdateState
from swarmsim.api.values import Micros, format_size
from swarmsim.text import capitalize_first, format_length, format_seconds, join_and
from swarmsim.trace.events import (
    ContainerExited,
    ContainerFailing,
    ContainerHealthChanged,
    ContainerNotKilled,
    RestartScheduled,
    TaskNotPlaced,
)
from swarmsim.trace.recorder import Recorded
from .cause_texts import because_of, describe_blocker, describe_entries, describe_loss, shorten_error
from .leader_texts import explain_quorum
from .outage_summary import OutageSummary

MAX_PHASES = 3
#: A phase that is only the usual consequence of the first loss is named if it takes this share of the outage.
MIN_SHARE = 0.15
#: From this many exits on, an outage is called a crash loop.
MIN_EXITS = 3
#: The most statements that one sentence of a failure joins.
MAX_CLAUSES = 2
ALWAYS = Period(0, FOREVER)
_STARTS = (Reason.SCHEDULING, Reason.PULLING, Reason.STARTING, Reason.NOT_HEALTHY)


class Wait(str):
    """The sentence on what kept a replica away. A report may add the setting, or leave it to "Where the time went"."""

    service: str
    at: Micros  # a time within the phase
    phase: str  # as `Status.phase` names it
    beside_times: str  # what it adds to the table of times, which has the phase and its length; may be empty


def explain_outage(
    history: History, service: str, period: Period, view: View, failed_at: Micros = FOREVER, broken: Period = ALWAYS
) -> list[str]:
    """Return a sentence on what took the replicas in the period, and one on what kept them away.

    The period may be one outage, or a crash loop of many. The sentences end at the first entry that began after
    `failed_at`. The second is about the longest phase of the time in which the condition was `broken`.
    """
    if period.since < broken.until <= history.end:
        period = Period(period.since, min(period.until, broken.until))
    part = _before_later_entries(history, service, period, view, failed_at)
    causes = outage_causes(history, service, part, view)
    later = _later_losses(history, service, part, view, causes.taken_by)
    loss = list(_explain_loss(history, service, part, causes, later))
    room = MAX_CLAUSES + any(_explain_pause(history, service, part))  # a pause says why the replacements fail too
    sentences = [_sentence(loss[:room], causes.loss is not None)] if loss else []
    phases = causes.phases
    if part.since < broken.since < min(part.until, history.end):
        phases = outage_causes(history, service, Period(broken.since, part.until), view).phases
    if (rollback := explain_useless_rollback(history, service, period.until)) or not phases:
        return [*sentences, *rollback]
    phase, until = phases[0], None if part == period else part.until
    if until is not None or period.until == broken.until <= history.end:  # the last phase need not be the main one
        phase = max(phases, key=lambda each: each.length)
    if sentences and phase.length < MIN_UPTIME and period.until <= history.end:
        return sentences
    retries = next((each for each in phases if each.status.reason is Reason.FAILED_START), None)
    if retries and phase.status.reason in _STARTS:  # it is the longer part of each attempt, and has the same error
        phase = phase._replace(status=phase.status._replace(detail=retries.status.detail))
    clauses = list(_explain_phase(history, service, part, phase, [*causes.taken_by, *later], failed_at, until))
    wait = Wait(_sentence(clauses[:MAX_CLAUSES]))
    wait.service, wait.at, wait.phase = service, phase.at, phase.status.phase
    wait.beside_times = wait if phase.status.detail or causes.is_further_cause(phase) else ""
    if len(clauses) > 1:  # the second clause on a missing leader refers to the time in the first
        reason = _sentence(clauses[1:MAX_CLAUSES], starts_with_name=clauses[1].startswith(f"{service} "))
        wait.beside_times = wait if phase.status.reason is Reason.NO_LEADER else reason
    return [*sentences, wait]


def explain_in_full(history: History, service: str, period: Period, view: View) -> list[str]:
    """Explain the same for `why`, with all details and each of the main phases."""
    causes = outage_causes(history, service, period, view)
    later = _later_losses(history, service, period, view, causes.taken_by)
    loss = list(_explain_loss(history, service, period, causes, later, in_full=True))
    named = [*causes.taken_by, *later]
    sentences = [_sentence(loss, causes.loss is not None)] if loss else []
    phases = _main_phases(causes, min(period.until, history.end) - period.since)
    for phase in phases:
        sentences.append(_sentence(list(_explain_phase(history, service, period, phase, named, in_full=True))))
        named += phase.entries
    needed = getattr(causes.loss.event.event, "needs", "") if causes.loss else ""
    if needed and all(phase.status.reason is not Reason.NEED_UNMET for phase in phases):
        sentences += (_sentence([text]) for text in _explain_need(history, needed, period.since, FOREVER))
    return [*sentences, *explain_useless_rollback(history, service, period.until)]


def _sentence(clauses: Sequence[str], starts_with_name: bool = False) -> str:
    text = "; ".join(clauses)
    return f"{text if starts_with_name else capitalize_first(text)}."


def _before_later_entries(history: History, service: str, period: Period, view: View, failed_at: Micros) -> Period:
    """End the period at the first entry that is behind it, and that began when the verdict was already certain."""
    if failed_at >= min(period.until, history.end):
        return period
    causes = outage_causes(history, service, period, view)
    entries = [*causes.taken_by, *_later_losses(history, service, period, view, [])]
    entries += (entry for phase in causes.phases for entry in phase.entries)
    starts = (entry.at for entry in entries if entry.at > max(failed_at, period.since))
    return Period(period.since, min([period.until, *starts]))


def _explain_loss(
    history: History,
    service: str,
    period: Period,
    causes: OutageCauses,
    later: list[TimelineAction],
    in_full: bool = False,
) -> Iterator[str]:
    """Yield clauses, the most important first. `later` has the entries that took further replicas."""
    if causes.loss is not None:
        yield describe_loss(causes, in_full, names_starts=True)
        if causes.taken_by and isinstance(event := causes.loss.event.event, ContainerFailing) and event.needs:
            yield f"that took away {event.needs}, which {service} needs"
    if later:
        yield f"more were lost from {format_seconds(later[0].at)} on{because_of(later, in_full)}"
    own = history.services.by_name[service]
    if period.until <= history.end and own.desired.at(period.until) < own.desired.at(period.until - 1):
        reason = "fewer replicas were desired" if own.stored.at(period.until) else f"{service} was removed"
        yield f"the outage ended only because {reason}"
    yield from _explain_pause(history, service, period)
    exits = _events_in(history, ContainerExited, service, period)
    if (count := sum(event.why == "exited" for event in exits)) >= MIN_EXITS:
        yield f"its containers exited {count} times"
    spec = own.spec_at(causes.loss.event.seq) if causes.loss else None
    if spec and spec.parallelism != 1 and any(getattr(entry.event, "updates", False) for entry in causes.taken_by):
        yield f"the update replaces {f'{spec.parallelism} tasks' if spec.parallelism else 'all tasks'} at a time"


def _explain_pause(history: History, service: str, period: Period) -> Iterator[str]:
    """Say that an update was paused. A replica that it had not reached gets the new spec when it is restarted."""
    states = history.services.by_name[service].update.spans(0, period.until)
    pauses = (Period(since, until) for since, until, state in states if state is UpdateState.PAUSED)
    paused = next((pause for pause in pauses if pause.until > period.since), None)
    if paused is None:
        return
    is_earlier = history.entries.restored is not None and paused.since <= history.entries.restored.at
    text = "its update was paused already" if is_earlier else f"the update paused at {format_seconds(paused.since)}"
    for task in history.replicas.of(service).tasks:
        old, new = task.predecessor and task.predecessor.stored, task.stored
        is_in_pause = old and max(paused.since, period.since) <= task.latest[RestartScheduled].at < paused.until
        if old and new and is_in_pause and old.template != new.template:
            specs = (old.image, new.image) if old.image != new.image else ("the old spec", "the new one")
            text += f", yet {task.name} had {specs[0]} and its replacement got {specs[1]}, as every restart does"
            break
    yield text


def _later_losses(
    history: History, service: str, period: Period, view: View, known: list[TimelineAction]
) -> list[TimelineAction]:
    """Return the further entries that took replicas in the period."""
    losses = (loss for loss in history.replicas.of(service).losses[view] if period.since <= loss.at < period.until)
    entries = {entry.seq: entry for loss in losses if (entry := entry_of_loss(history, loss))}
    later = (entry for entry in entries.values() if entry not in known and entry.at > period.since)
    return [entry for entry in later if getattr(entry.event, "verb", "") not in ("scale", "remove")]


def _events_in(history: History, kind: type, service: str, period: Period) -> list[Any]:
    return [
        r.event for r in history.trace.of(kind) if r.event.service == service and period.since <= r.at < period.until
    ]


def describe_worst(history: History, service: str, period: Period, view: View) -> str:
    downtime = history.availability(service, view)
    outages = [outage for outage in downtime.outages if outage.since < period.until and period.since < outage.until]
    if not outages:
        return ""
    lowest = min(outage.lowest for outage in outages)
    summaries = (OutageSummary.of(history, service, outage, view) for outage in outages if outage.lowest == lowest)
    summary = max(summaries, key=lambda summary: summary.at_lowest)
    worst = summary.outage
    time_down = sum(down.length for down in downtime.down_periods if worst.since <= down.since < worst.until)
    state = "available"
    if view is View.REACHABLE:  # a replica that only some nodes can reach does not count in that view
        state = "reachable" if time_down + MIN_UPTIME > summary.at_lowest and time_down else "reachable from every node"
    sentence = summary.sentence(state)
    if len(outages) > 1:
        covered = f"from {format_seconds(outages[0].since)} to {format_seconds(outages[-1].until)}"
        sentence = f"{sentence.removesuffix('.')}, in the outage that began at {format_seconds(worst.since)}."
        return f"The times above are totals of the {len(outages)} outages {covered}. {sentence}"
    return sentence


def _main_phases(causes: OutageCauses, length: Micros) -> list[Blocker]:
    """Return the phases that are worth a sentence, in the order of time."""
    long_phases = (phase for phase in causes.phases if phase.length >= max(MIN_UPTIME, MIN_SHARE * length))
    phases = [*causes.blockers, *(phase for phase in long_phases if phase not in causes.blockers)]
    return sorted(phases[:MAX_PHASES], key=lambda phase: phase.at)


def _explain_phase(
    history: History,
    service: str,
    outage: Period,
    phase: Blocker,
    named: list[TimelineAction],
    failed_at: Micros = FOREVER,
    until: Micros | None = None,
    in_full: bool = False,
) -> Iterator[str]:
    """Yield a clause for the phase, and then any that explain it. `named` has the entries named so far."""
    reason, further = phase.status.reason, [entry for entry in phase.entries if entry not in named]
    if reason is Reason.NOT_LISTENING:  # the detail of a start is about the task before, and seldom explains this one
        previous, detail = history.replicas.of(service).tasks[-1].predecessor, ""
        if previous is not None and previous.was_killed_starting and outage.until > history.end:
            detail = describe_killed_start(previous)
        phase = phase._replace(status=phase.status._replace(detail=detail))
    # A clause that names any entry names them all, so that none gets the blame alone.
    entries = phase.entries if further or (in_full and reason is Reason.NO_LEADER) else []
    yield describe_blocker(phase._replace(entries=entries), in_full and bool(further), until)
    if reason is Reason.NO_LEADER:
        yield from explain_quorum(history, phase.parts)
    elif phase.unsuitable and not (phase.decision and phase.decision.declined):
        if further:
            yield f"fewer nodes were available due to {describe_entries(further, in_full)}"
        yield from _explain_unsuitable(history, service, phase)
    elif phase.unnoticed and any(outage.since < at < phase.at for at in history.nodes.elected):
        yield "a new leader starts to wait for heartbeats anew, and waits twice as long"
    elif reason in ON_A_LOST_NODE and not phase.unnoticed and len(history.nodes.by_name) == 1:
        yield "the swarm has no other node"
    elif reason in ON_A_LOST_NODE and history.services.by_name[service].mode == "global":
        yield "a global service's replica is never moved to another node"
    elif reason is Reason.HANGING and not hangs_on_storage(history, phase.status.event):
        yield _explain_hang(history, phase.status.event)
    elif reason is Reason.NOT_LISTENING and not history.replicas.tasks[phase.status.event.event.task].has_health_check:
        yield "without a health check, Swarm takes it for ready"
    elif reason is Reason.NOT_RESTARTED and (task := history.tasks.by_id.get(phase.status.event.event.task)):
        yield from [f'the last task ended with "{shorten_error(task.last.error)}"'] if task.last.error else []
    elif reason is Reason.NEED_UNMET:
        yield from _explain_need(history, phase.status.event.event.needs, phase.at, failed_at)


def _explain_hang(history: History, failing: Recorded) -> str:
    """Say how long it took to notice a container that hangs, and then to stop it."""
    events = history.trace.of(ContainerHealthChanged, ContainerExited, ContainerNotKilled)
    later = [r for r in events if r.event.task == failing.event.task and r.seq > failing.seq]
    noticed = next((r.at for r in later if getattr(r.event, "health", "") == "unhealthy"), None)
    if noticed is None:
        return "no health check stopped it"
    text = f"the health check failed after {format_length(noticed - failing.at)}"
    exited = next((r.at for r in later if isinstance(r.event, ContainerExited)), history.end)
    if any(isinstance(r.event, ContainerNotKilled) for r in later):
        return f"{text}, and then the container survived SIGKILL"
    if exited - noticed > MIN_UPTIME:
        return f"{text}, and then Docker waited {format_length(exited - noticed)} for it to stop (`stop_grace_period`)"
    return text


def _explain_unsuitable(history: History, service: str, phase: Blocker) -> Iterator[str]:
    if constraint := explain_for_service(history, service, phase.at):
        yield f"{service} cannot be placed: {constraint}"
    elif phase.decision and phase.decision.lacks:
        full = [node.name for node in phase.unsuitable if node.rejected_by == "resources"]
        yield from explain_shortage(history, service, phase.decision, phase.at, join_and(full))
    elif phase.status.detail and any(
        node.state in (Unsuitability.FULL, Unsuitability.EXCLUDED) for node in phase.unsuitable
    ):
        yield f'Docker says "{phase.status.detail}"'


def explain_shortage(
    history: History, service: str, decision: TaskNotPlaced, at: Micros, full: str = ""
) -> Iterator[str]:
    """Name each resource that the task lacks on the `full` nodes, and how much of it all pending tasks lack then."""
    has_room = any(name in ("host_port", "max_replicas", "volumes") for name, _, _ in decision.refusals)
    where = f" on {full or 'the full nodes'}" if has_room else " on one node"
    statuses = (
        (task.service, task.status.at(at))
        for task in history.replicas.tasks.values()
        if _should_run(history, task.id, at)
    )
    pending = [(name, status.event.event) for name, status in statuses if status and status.reason is Reason.PENDING]
    for resource, reserved, free in decision.lacks:
        needs = [(name, amount) for name, e in pending for kind, amount, _ in e.lacks if kind == resource]
        text = f"a task of {service} reserves {_format_amount(resource, reserved)}"
        text += f", but at most {_format_amount(resource, free)} is free" if free else ", but none is free"
        text += where if free or has_room else ""
        if len(needs) > 1:
            total = _format_amount(resource, sum(amount for _, amount in needs))
            text += f" ({len(needs)} tasks of {join_and(sorted(name for name, _ in needs))} need {total} in all)"
        yield text


def _should_run(history: History, task: str, at: Micros) -> bool:
    return task in history.tasks.by_id and should_run(history.tasks.by_id[task].at(at))


def _format_amount(resource: str, amount: int) -> str:
    if resource == "cpus":
        return f"{amount / 1e9:g} {'CPU' if amount <= 1e9 else 'CPUs'}"
    return f"{format_size(amount)} of memory" if resource == "memory" else f"{amount} of `{resource}`"


def _explain_need(history: History, needed: str, at: Micros, failed_at: Micros) -> Iterator[str]:
    """Yield the main phase of the needed service's outage at that time, if it had one."""
    if outage := period_at(outage_periods(history, needed), at):
        part = _before_later_entries(history, needed, outage, View.AVAILABLE, failed_at)
        for phase in outage_causes(history, needed, part).blockers[:1]:
            yield f"in {needed}, {describe_blocker(phase, until=None if part == outage else part.until)}"
