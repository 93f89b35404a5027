"""Writes the timeline text about services: replica counts, container exits, updates and jobs.

Each `format_` function takes a group of notes (the facts on one line), and returns that line and any lines below it.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from swarmsim.analysis.history import History
from swarmsim.analysis.history.services import ReplicaLevel
from swarmsim.analysis.history.tasks import TaskHistory
from swarmsim.api.states import TaskState, UpdateState
from swarmsim.api.values import Micros
from swarmsim.text import format_seconds, join_and, join_commas, natural_key
from swarmsim.trace.events import ClientSaid, ComponentCommand, ContainerExited, ContainerStarted, StepSent, TaskChanged
from swarmsim.trace.recorder import Recorded
from ..phrases import cause_name, for_count, format_range
from .lines import NoteGroup, last_suffix, task_count, task_names
from .notes import (
    Leaderless,
    Note,
    ServiceRecovered,
    TaskCompleted,
    TooFewTasks,
    TooManyTasks,
    UpdateChanged,
    UpdateProgress,
)

#: A change that the store does not reflect after this long is reported as one that the managers have not noticed.
NOTICE_DELAY: Micros = 1_000_000


def format_level(name: str, level: ReplicaLevel) -> str:
    return f"{name} {level.serving}/{level.desired}"


def format_too_few(group: NoteGroup[TooFewTasks], history: History) -> list[str]:
    """Report how low the replica counts dropped, and how long after which fault or step."""
    cause = cause_name(history, group.root)
    since = f", {format_seconds(group.at - history.trace[group.root].at)} after {cause}" if cause else ""
    return [_lowest_levels(group.notes, group.last_at, history) + since + last_suffix(group)]


def _lowest_levels(drops: Sequence[Note[TooFewTasks]], last: Micros, history: History) -> str:
    """Format the lowest replica count of each service, up to the time `last`."""
    lowest: dict[str, ReplicaLevel] = {}
    for note in drops:
        name, level = note.fact
        level = min(level, history.services.by_name[name].at(last), key=lambda lv: lv.serving)
        lowest[name] = min(lowest.get(name, level), level, key=lambda lv: lv.serving)
    return join_commas([format_level(name, level) for name, level in lowest.items()], 3)


def format_too_many(group: NoteGroup[TooManyTasks], history: History) -> list[str]:
    name, level = group.notes[-1].fact
    extra = _surplus_containers(history, name, group.last_at)
    text = format_level(name, level)
    if not extra:
        return [f"{text}: more tasks than desired"]
    nodes = join_and([node for _, node in extra])
    run = for_count(len(extra), "runs", "run")
    return [f"{text}: the old {join_commas([task for task, _ in extra])} still {run} on {nodes}"]


def _surplus_containers(history: History, service: str, at: Micros) -> list[tuple[str, str]]:
    """Return (name, node) for each container that still runs although its task is no longer desired."""
    running: dict[str, tuple[str, str]] = {}
    for recorded in history.trace.of(ContainerStarted, ContainerExited):
        event = recorded.event
        if recorded.at > at:
            break
        if event.service == service and type(event) is ContainerStarted:
            running[event.task] = (event.name, event.node)
        else:
            running.pop(event.task, None)
    stored = {task: history.tasks.by_id[task].at(at) for task in running if task in history.tasks.by_id}
    return [running[t] for t, event in stored.items() if event is None or event.desired >= TaskState.SHUTDOWN]


def format_recovered(group: NoteGroup[ServiceRecovered], history: History) -> list[str]:
    texts = []
    for name in dict.fromkeys(fact.service for fact in group.facts):
        service = history.services.by_name[name]
        at = max(n.at for n in group.notes if n.fact.service == name)
        level = service.at(at)
        is_removed = service.removed and not level.desired
        if not is_removed:
            texts.append(format_level(name, level))
        elif service.running.at(at):
            texts.append(f"{name}: no container serves any more")
        else:
            texts.append(f"{name}: all its containers have stopped")
    levels = join_commas(texts, 3)
    if any(fact.vacated_node for fact in group.facts):
        text = f"{levels}: no task is desired on {join_and([fact.vacated_node for fact in group.facts])} any longer"
    elif cause := cause_name(history, group.root):
        took = format_range([note.at - history.trace[group.root].at for note in group.notes])
        text = f"{levels}, {took} after {cause}"
    else:
        took = format_range([note.at - note.fact.since for note in group.notes])
        times = f", {len(group.notes)} times" if len(texts) == 1 and len(group.notes) > 1 else ""
        text = f"{levels} again, after {took}{times}{last_suffix(group)}"
    return [text, *_stale_task_lines(group, history)]


def _stale_task_lines(group: NoteGroup[ServiceRecovered], history: History) -> list[str]:
    """Report that `docker service ls` still counts a dead node's tasks, until the node reports that they ended."""
    at = min(group.last_at + NOTICE_DELAY, history.end)
    if not history.leader_answers.at(at):
        return []
    stale: list[TaskHistory] = []
    texts: list[str] = []
    for name in dict.fromkeys(fact.service for fact in group.facts):
        service = history.as_desired.services.by_name[name]
        if not service.stored.at(at) or service.listed.at(at) <= service.running.at(at):
            continue  # Docker does not list the service, or its count is not too high
        tasks = [task for task in history.tasks.by_id.values() if _is_stale(task.at(at), name)]
        if tasks:
            stale += tasks
            texts.append(f"{name} {service.listed.at(at)}/{service.at(at).desired}")
    if not texts:
        return []
    until = _stale_until(stale, at, history)
    if len(texts) == 1:
        return [f"docker service ls shows {texts[0].split()[-1]} {until} ({len(stale)} stale)"]
    return [f"docker service ls counts {len(stale)} stale tasks {until}: {join_commas(texts, 3)}"]


def _is_stale(event: TaskChanged | None, service: str) -> bool:
    """Return whether the store has the task as RUNNING although it should have been shut down."""
    if event is None or event.service != service:
        return False
    return event.now is TaskState.RUNNING and event.desired >= TaskState.SHUTDOWN


def _stale_until(stale: list[TaskHistory], at: Micros, history: History) -> str:
    """Say how long the stale tasks are shown: until the command fails, their nodes are back, or the run ends."""
    end = history.end
    lost = next((since for since, _, answers in history.leader_answers.spans(at, end) if not answers), None)
    if lost is not None and any(_is_stale(task.at(lost), task.last.service) for task in stale):
        return "until the leader is lost"
    if any(_is_stale(task.at(end), task.last.service) for task in stale):
        return "until the end"
    nodes = sorted({task.last.node for task in stale}, key=natural_key)
    return f"until {join_and(nodes)} {for_count(len(nodes), 'is', 'are')} back"


def format_exits(group: NoteGroup[ContainerExited], history: History) -> list[str]:
    codes = join_and([str(fact.code) for fact in group.facts])
    times = f", {len(group.notes)} times" if len(group.notes) > task_count(group) else ""
    verb = for_count(task_count(group), "exits", "exit")
    return [f"{task_names(group)} {verb} with code {codes}{times}{attached_suffix(group, history)}{last_suffix(group)}"]


def format_completed(group: NoteGroup[TaskCompleted], history: History) -> list[str]:
    service = history.services.by_name[group.first.event.service]
    done = service.completed.at(group.last_at)
    total = service.event.completions if service.event is not None else 0
    return [f"{task_names(group)} completed" + (f": {done} of {total}" if total else "") + last_suffix(group)]


def format_update(group: NoteGroup[UpdateChanged], history: History) -> list[str]:
    event = group.notes[-1].fact.event
    assert event.update is not None, f"{event.service} has no update"
    step = _last_step(history, event.service, group.at)
    took = f", {format_seconds(group.last_at - step.at)} after {cause_name(history, step.seq)}" if step else ""
    state = event.update.name.lower().replace("_", " ")
    if event.update in (UpdateState.COMPLETED, UpdateState.ROLLBACK_COMPLETED):
        return [f"update of {event.service} {state}{took}"]
    return [f"update of {event.service} {state}: {event.message}"]


def _last_step(history: History, service: str, until: Micros) -> Recorded | None:
    """Return the last command that targeted the service, directly or through its stack."""
    steps = [r for r in history.trace.of(StepSent, ComponentCommand) if r.event.target == service and r.at <= until]
    steps += [
        history.trace[r.cause]
        for r in history.trace.of(ClientSaid)
        if r.event.kind == "service" and r.event.name == service and r.at <= until
    ]
    return max(steps, key=lambda r: r.seq, default=None)


def format_progress(group: NoteGroup[UpdateProgress], history: History) -> list[str]:
    _, done, spec = group.notes[-1].fact
    service = history.as_desired.services.by_name[spec.service]
    desired = spec.replicas if spec.mode == "replicated" else service.at(group.last_at).desired
    names = join_and(sorted((fact.event.name for fact in group.facts), key=natural_key))
    run = for_count(len(group.notes), "runs", "run")
    return [f"{names} {run} the new spec: {done} of {desired}{last_suffix(group)}"]


def attached_suffix(group: NoteGroup[Any], history: History) -> str:
    """Return the consequences that are appended to a line: the loss of the leader, and lowered replica counts."""
    texts = ["no leader"] if any(other.kind is Leaderless for other in group.attached) else []
    drops = [note for other in group.attached if other.kind is TooFewTasks for note in other.notes]
    if drops:
        texts.append(_lowest_levels(drops, max(note.at for note in drops), history))
    return "".join(f"; {text}" for text in texts)
