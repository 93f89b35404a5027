"""Explains an outage in whole sentences: its start, its phases and its worst count."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from swarmsim.analysis.history import History, ServiceOutage, View
from swarmsim.analysis.history.constraints import explain_for_service
from swarmsim.analysis.history.down_causes import causes_in, main_cause
from swarmsim.analysis.history.downtime import MIN_UPTIME, outage_periods
from swarmsim.analysis.history.entries import TimelineAction
from swarmsim.analysis.history.outage_causes import Blocker, OutageCauses, entry_of_loss, outage_causes
from swarmsim.analysis.history.reasons import ON_A_LOST_NODE, Reason
from swarmsim.analysis.history.rollbacks import explain_useless_rollback
from swarmsim.analysis.history.services import should_run
from swarmsim.analysis.history.settings import stop_first_setting
from swarmsim.analysis.history.step_function import FOREVER, Period, clip_periods, period_at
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
from .cause_texts import because_of, describe_blocker, describe_entries, describe_loss, shorten_error, started_until
from .leader_texts import explain_quorum
from .outage_summary import OutageSummary

MAX_PHASES = 3
#: A phase that is only the usual consequence of the first loss is named if it takes this share of the outage.
MIN_SHARE = 0.15
#: From this many exits on, an outage is called a crash loop.
MIN_EXITS = 3
_STARTS = (Reason.SCHEDULING, Reason.PULLING, Reason.STARTING, Reason.NOT_HEALTHY)


def explain_outage(
    history: History, service: str, period: Period, view: View, with_worst: bool = True, failed_at: Micros = FOREVER
) -> list[str]:
    """Explain a period in which the service lacked replicas. It may be one outage, or a crash loop of many.

    No entry is named that began after `failed_at`.
    """
    causes = outage_causes(history, service, period, view)
    causes = causes._replace(taken_by=started_until(causes.taken_by, failed_at))
    loss = list(_explain_loss(history, service, period, causes))
    later = started_until(_later_losses(history, service, period, view, causes.taken_by), failed_at)
    if later:
        loss.append(f"More were lost from {format_seconds(later[0].at)} on{because_of(later, in_full=True)}.")
    phases = _main_phases(causes, min(period.until, history.end) - period.since)
    phases = [phase._replace(entries=started_until(phase.entries, failed_at)) for phase in phases]
    named = [*causes.taken_by, *later]
    sentences = [" ".join(loss), *_explain_phases(history, service, period, phases, named, failed_at)]
    needed = getattr(causes.loss.event.event, "needs", "") if causes.loss else ""
    if needed and all(phase.status.reason is not Reason.NEED_UNMET for phase in phases):
        sentences += _explain_need(history, needed, period.since, failed_at)
    # The sentences above leave out phases and entries if there are many, but the main cause must not be missing.
    main = _describe_main_cause(history, service, period, failed_at)
    if main not in " ".join(sentences):
        sentences.insert(1, f"The main cause of its time down was {main}.")
    sentences += explain_useless_rollback(history, service, period.until)
    if with_worst:
        sentences.append(describe_worst(history, service, period, view))
    return [sentence for sentence in sentences if sentence]


def _describe_main_cause(history: History, service: str, period: Period, failed_at: Micros) -> str:
    """Describe the entry to which `Result.outages` gives the time without any replica, or return ""."""
    within_run = Period(period.since, min(period.until, history.end))
    parts = causes_in(history, service, clip_periods(history.downtime[service].down_periods, within_run))
    if not parts:
        return ""
    last_part, last_cause = parts[-1]
    entry = last_cause.entry if last_part.until == history.end else main_cause(parts).entry
    return describe_entries([entry], in_full=True) if entry and entry.label and entry.at <= failed_at else ""


def bare_durations(history: History, service: str, outage: ServiceOutage) -> Iterator[str]:
    """Yield the sentences of `explain_outage` that only give the length of the outage, or of a phase that is normal."""
    period = Period(outage.since, outage.until)
    for phase in outage_causes(history, service, period, View.AVAILABLE).phases:
        if phase.unnoticed or phase.status.reason in (Reason.RESTART_DELAY, *_STARTS):
            bare = phase._replace(entries=[], status=phase.status._replace(detail=""))
            yield f"{capitalize_first(describe_blocker(bare))}."
    yield OutageSummary.of(history, service, outage).sentence("available")


def _explain_phases(
    history: History,
    service: str,
    period: Period,
    phases: list[Blocker],
    named: list[TimelineAction],
    failed_at: Micros,
) -> Iterator[str]:
    """Yield a text for each phase. None repeats an error, or an entry that has been `named`."""
    by_reason = {phase.status.reason: phase for phase in phases}
    retries = by_reason.get(Reason.FAILED_START)
    waits = retries if Reason.REJECTED in by_reason else None  # these two take turns, and have one cause
    errors: list[str] = []
    for phase in (phase for phase in phases if phase is not waits):
        reason, detail = phase.status.reason, phase.status.detail
        # The detail of a start is the error of the task before, which belongs to the sentence on the failed starts.
        is_misplaced = reason is Reason.NOT_LISTENING or (retries is not None and reason in _STARTS)
        if is_misplaced or any(error in detail for error in errors):
            phase = phase._replace(status=phase.status._replace(detail=""))
        elif detail:
            errors.append(detail)
        further = [entry for entry in phase.entries if entry not in named]
        named = [*named, *further]
        sentences = list(_explain_phase(history, service, period, phase, further))
        if reason is Reason.NEED_UNMET:
            sentences += _explain_need(history, phase.status.event.event.needs, phase.at, failed_at)
        yield " ".join(sentences)
    if waits is not None:
        yield f"Between the attempts, the restart delay took {format_length(waits.length)} in all."


def _explain_loss(history: History, service: str, period: Period, causes: OutageCauses) -> Iterator[str]:
    if causes.loss is not None:
        yield f"{describe_loss(causes, in_full=True)}."
        if causes.taken_by and isinstance(event := causes.loss.event.event, ContainerFailing) and event.needs:
            yield f"That took away {event.needs}, which {service} needs."
    spec = history.services.by_name[service].spec_at(causes.loss.event.seq) if causes.loss else None
    if spec and spec.parallelism != 1 and any(getattr(entry.event, "updates", False) for entry in causes.taken_by):
        yield f"The update replaces {f'{spec.parallelism} tasks' if spec.parallelism else 'all tasks'} at a time."
    if setting := stop_first_setting(history, service, period):
        yield f"The old task stops before the new one starts, because of `{setting}`."
    yield from _explain_pause(history, service, period)
    exits = _events_in(history, ContainerExited, service, period)
    if (count := sum(event.why == "exited" for event in exits)) >= MIN_EXITS:
        yield f"Its containers exited {count} times."


def _explain_pause(history: History, service: str, period: Period) -> Iterator[str]:
    """Say that an update was paused. A replica that it had not reached gets the new spec when it is restarted."""
    states = history.services.by_name[service].update.spans(0, period.until)
    pauses = (Period(since, until) for since, until, state in states if state is UpdateState.PAUSED)
    paused = next((pause for pause in pauses if pause.until > period.since), None)
    if paused is None:
        return
    is_earlier = history.entries.restored is not None and paused.since <= history.entries.restored.at
    yield "Its update was paused already." if is_earlier else f"The update paused at {format_seconds(paused.since)}."
    for task in history.replicas.of(service).tasks:
        old, new = task.predecessor and task.predecessor.stored, task.stored
        is_in_pause = old and max(paused.since, period.since) <= task.latest[RestartScheduled].at < paused.until
        if old and new and is_in_pause and old.template != new.template:
            specs = (old.image, new.image) if old.image != new.image else ("the old spec", "the new one")
            yield f"{task.name} had {specs[0]}, but its replacement got {specs[1]}, as every restart does."
            return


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
    desired = history.services.by_name[service].desired
    if worst.is_over and desired.at(worst.until) < desired.at(worst.until - 1):
        if not history.services.by_name[service].stored.at(worst.until):
            return f"{sentence} The outage ended only because {service} was removed."
        return f"{sentence} The outage ended only because fewer replicas were desired."
    return sentence


def _main_phases(causes: OutageCauses, length: Micros) -> list[Blocker]:
    """Return the phases that are worth a sentence, in the order of time."""
    long_phases = (phase for phase in causes.phases if phase.length >= max(MIN_UPTIME, MIN_SHARE * length))
    phases = [*causes.blockers, *(phase for phase in long_phases if phase not in causes.blockers)]
    return sorted(phases[:MAX_PHASES], key=lambda phase: phase.at)


def _explain_phase(
    history: History, service: str, outage: Period, phase: Blocker, further: list[TimelineAction]
) -> Iterator[str]:
    """Yield a sentence for the phase, and then any that explain it. `further` has its entries not named yet."""
    reason = phase.status.reason
    # Several entries together can cost the quorum, so that sentence repeats those that were already named.
    entries = phase.entries if reason is Reason.NO_LEADER else further
    yield f"{capitalize_first(describe_blocker(phase._replace(entries=entries), in_full=bool(further)))}."
    if reason is Reason.NO_LEADER:
        since, until = period_at(history.without_leader, phase.at) or phase.period
        yield from explain_quorum(history, Period(max(since, phase.period.since), min(until, phase.period.until)))
    elif phase.unsuitable and not (phase.decision and phase.decision.declined):
        yield from _explain_unsuitable(history, service, phase, further)
    elif phase.unnoticed and any(outage.since < at < phase.at for at in history.nodes.elected):
        yield "A new leader starts to wait for heartbeats anew, and waits twice as long."
    elif reason in ON_A_LOST_NODE and not phase.unnoticed and len(history.nodes.by_name) == 1:
        yield "The swarm has no other node."
    elif reason in ON_A_LOST_NODE and history.services.by_name[service].mode == "global":
        yield "A global service's replica is never moved to another node."
    elif reason is Reason.HANGING:
        yield from _explain_hang(history, phase.status.event)
    elif reason is Reason.NOT_LISTENING and not _has_health_check(history, phase.status.event.event.task):
        yield "Without a health check, Swarm takes it for ready."
    elif reason is Reason.NOT_RESTARTED and (task := history.tasks.by_id.get(phase.status.event.event.task)):
        yield from [f'The last task ended with "{shorten_error(task.last.error)}".'] if task.last.error else []


def _has_health_check(history: History, task: str) -> bool:
    return ContainerHealthChanged in history.replicas.tasks[task].latest


def _explain_hang(history: History, failing: Recorded) -> Iterator[str]:
    """Say how long it took to notice a container that hangs, and then to stop it."""
    events = history.trace.of(ContainerHealthChanged, ContainerExited, ContainerNotKilled)
    later = [r for r in events if r.event.task == failing.event.task and r.seq > failing.seq]
    noticed = next((r.at for r in later if getattr(r.event, "health", "") == "unhealthy"), None)
    if noticed is None:
        yield "No health check stopped it."
        return
    yield f"The health check failed after {format_length(noticed - failing.at)}."
    exited = next((r.at for r in later if isinstance(r.event, ContainerExited)), history.end)
    if any(isinstance(r.event, ContainerNotKilled) for r in later):
        yield "Then the container survived SIGKILL."
    elif exited - noticed > MIN_UPTIME:
        yield f"Then Docker waited {format_length(exited - noticed)} for it to stop (`stop_grace_period`)."


def _explain_unsuitable(history: History, service: str, phase: Blocker, further: list[TimelineAction]) -> Iterator[str]:
    if constraint := explain_for_service(history, service, phase.at):
        yield f"{service} cannot be placed: {constraint}."
    elif phase.decision and phase.decision.lacks:
        yield from explain_shortage(history, service, phase.decision, phase.at)
    elif phase.status.detail and any(
        node.state in (Unsuitability.FULL, Unsuitability.EXCLUDED) for node in phase.unsuitable
    ):
        yield f'Docker says "{phase.status.detail}".'
    if further:
        yield f"Fewer nodes were available due to {describe_entries(further, in_full=True)}."


def explain_shortage(history: History, service: str, decision: TaskNotPlaced, at: Micros) -> Iterator[str]:
    """Name each resource that the task lacks, and how much of it all pending tasks lack at that time."""
    statuses = (
        (task.service, task.status.at(at))
        for task in history.replicas.tasks.values()
        if _should_run(history, task.id, at)
    )
    pending = [(name, status.event.event) for name, status in statuses if status and status.reason is Reason.PENDING]
    for resource, reserved, free in decision.lacks:
        needs = [(name, amount) for name, e in pending for kind, amount, _ in e.lacks if kind == resource]
        text = f"A task of {service} reserves {_format_amount(resource, reserved)}"
        text += f", but at most {_format_amount(resource, free)} is free on one node" if free else ", but none is free"
        if len(needs) > 1:
            total = _format_amount(resource, sum(amount for _, amount in needs))
            text += f"; {len(needs)} tasks of {join_and(sorted(name for name, _ in needs))} need {total} in all"
        yield f"{text}."


def _should_run(history: History, task: str, at: Micros) -> bool:
    return task in history.tasks.by_id and should_run(history.tasks.by_id[task].at(at))


def _format_amount(resource: str, amount: int) -> str:
    if resource == "cpus":
        return f"{amount / 1e9:g} {'CPU' if amount <= 1e9 else 'CPUs'}"
    return f"{format_size(amount)} of memory" if resource == "memory" else f"{amount} of `{resource}`"


def _explain_need(history: History, needed: str, at: Micros, failed_at: Micros) -> Iterator[str]:
    """Yield the main phase of the needed service's outage at that time, if it had one."""
    if outage := period_at(outage_periods(history, needed), at):
        for phase in outage_causes(history, needed, outage).blockers[:1]:
            yield f"In {needed}, {describe_blocker(phase._replace(entries=started_until(phase.entries, failed_at)))}."
