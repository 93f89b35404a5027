"""Writes the timeline text about services: replica counts, container exits, updates and jobs.

Each `format_` function takes a group of notes (the facts on one line), and returns that line and any lines below it.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from ..api.states import TaskState, UpdateState
from ..api.values import Micros
from ..checks.verdict import seconds
from ..history import History
from ..history.services import Level
from ..history.tasks import Task
from ..trace.events import (
    ClientSaid,
    ContainerExited,
    ContainerStarted,
    StepSent,
    TaskChanged,
)
from ..trace.recorder import Recorded
from .lines import Group
from .notes import Above, Below, Leaderless, Note, Settled, TaskCompleted, UpdateChanged, UpdateProgress
from .phrases import after, between, both, comma, names_of, spread
from .tables import natural

#: If the store does not reflect a change after this long, the managers have no way of knowing about it yet.
NOTICED: Micros = 1_000_000


def level_said(name: str, level: Level) -> str:
    return f"{name} {level.serving}/{level.wanted}"


def below(group: Group[Below], history: History) -> list[str]:
    """Report how low the replica counts dropped, and how long after which fault or step."""
    entry = after(history, group.root)
    since = f", {seconds(group.at - history.trace[group.root].at)} after {entry}" if entry else ""
    return [_lowest(group.notes, group.last, history) + since + spread(group)]


def _lowest(drops: Sequence[Note[Below]], last: Micros, history: History) -> str:
    """Format the lowest replica count of each service, up to the time `last`."""
    lowest: dict[str, Level] = {}
    for note in drops:
        name, level = note.what
        level = min(level, history.services.by_name[name].at(last), key=lambda lv: lv.serving)
        lowest[name] = min(lowest.get(name, level), level, key=lambda lv: lv.serving)
    return comma([level_said(name, level) for name, level in lowest.items()], 3)


def above(group: Group[Above], history: History) -> list[str]:
    name, level = group.notes[-1].what
    extra = _unwanted(history, name, group.last)
    text = level_said(name, level)
    if not extra:
        return [f"{text}: more tasks than desired"]
    nodes = both([node for _, node in extra])
    run = "run" if len(extra) > 1 else "runs"
    return [f"{text}: the old {comma([task for task, _ in extra])} still {run} on {nodes}"]


def _unwanted(history: History, service: str, at: Micros) -> list[tuple[str, str]]:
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


def settled(group: Group[Settled], history: History) -> list[str]:
    facts = [note.what for note in group.notes]
    texts = []
    for name in dict.fromkeys(s.service for s in facts):
        service = history.services.by_name[name]
        level = service.at(max(n.at for n in group.notes if n.what.service == name))
        is_removed = service.removed and not level.wanted
        texts.append(f"{name}: all its containers have stopped" if is_removed else level_said(name, level))
    vacated = list(dict.fromkeys(s.gone for s in facts))
    if vacated != [""]:
        return [f"{comma(texts, 3)}: no task is desired on {both(vacated)} any longer", *_stale(group, history)]
    entry = after(history, group.root)
    took = between([note.at - (history.trace[group.root].at if entry else note.what.since) for note in group.notes])
    text = f"{comma(texts, 3)}, {took} after {entry}" if entry else f"{comma(texts, 3)} again, after {took}"
    times = len(group.notes) if not entry and len(texts) == 1 < len(group.notes) else 0
    return [text + (f", {times} times" if times else "") + _until(group, entry), *_stale(group, history)]


def _until(group: Group[Settled], entry: str) -> str:
    return spread(group) if not entry else ""


def _stale(group: Group[Settled], history: History) -> list[str]:
    """Report that `docker service ls` still counts a dead node's tasks, until the node reports that they ended."""
    at = min(group.last + NOTICED, history.end)
    stale: list[Task] = []
    texts: list[str] = []
    for name in dict.fromkeys(note.what.service for note in group.notes):
        service = history.services.by_name[name]
        if not service.stored.at(at) or service.listed.at(at) <= service.running.at(at):
            continue  # Docker does not list the service, or its count is not too high
        tasks = [task for task in history.tasks.by_id.values() if _is_stale(task.at(at), name)]
        if tasks:
            stale += tasks
            texts.append(f"{name} {service.listed.at(at)}/{service.at(at).wanted}")
    if not texts:
        return []
    until = _until_back(stale, history.end)
    if len(texts) == 1:
        return [f"docker service ls shows {texts[0].split()[-1]} {until} ({len(stale)} stale)"]
    return [f"docker service ls counts {len(stale)} stale tasks {until}: {comma(texts, 3)}"]


def _is_stale(event: TaskChanged | None, service: str) -> bool:
    """Return whether the store has the task as RUNNING although it should have been shut down."""
    if event is None or event.service != service:
        return False
    return event.now is TaskState.RUNNING and event.desired >= TaskState.SHUTDOWN


def _until_back(stale: list[Task], end: Micros) -> str:
    """Say how long the tasks stay stale: until their nodes are back, or until the end of the run."""
    if any(_is_stale(task.at(end), task.last.service) for task in stale):
        return "until the end"
    nodes = sorted({task.last.node for task in stale}, key=natural)
    return f"until {both(nodes)} {'is' if len(nodes) == 1 else 'are'} back"


def exits(group: Group[ContainerExited], history: History) -> list[str]:
    codes = both([str(note.what.code) for note in group.notes])
    times = f", {len(group.notes)} times" if len(group.notes) > len({n.what.name for n in group.notes}) else ""
    verb = "exits" if len({n.what.name for n in group.notes}) == 1 else "exit"
    return [f"{names_of(group)} {verb} with code {codes}{times}{attached(group, history)}{spread(group)}"]


def completed(group: Group[TaskCompleted], history: History) -> list[str]:
    service = history.services.by_name[group.first.event.service]
    done = service.completed.at(group.last)
    total = service.event.completions if service.event is not None else 0
    return [f"{names_of(group)} completed" + (f": {done} of {total}" if total else "") + spread(group)]


def update(group: Group[UpdateChanged], history: History) -> list[str]:
    event = group.notes[-1].what.event
    assert event.update is not None, f"{event.service} has no update"
    step = _last_step(history, event.service, group.at)
    took = f", {seconds(group.last - step.at)} after {after(history, step.seq)}" if step else ""
    state = event.update.name.lower().replace("_", " ")
    if event.update in (UpdateState.COMPLETED, UpdateState.ROLLBACK_COMPLETED):
        return [f"update of {event.service} {state}{took}"]
    return [f"update of {event.service} {state}: {event.message}"]


def _last_step(history: History, service: str, until: Micros) -> Recorded | None:
    """Return the last command that targeted the service, directly or through its stack."""
    steps = [r for r in history.trace.of(StepSent) if r.event.target == service and r.at <= until]
    steps += [
        history.trace[r.cause]
        for r in history.trace.of(ClientSaid)
        if r.event.kind == "service" and r.event.name == service and r.at <= until
    ]
    return max(steps, key=lambda r: r.seq, default=None)


def progress(group: Group[UpdateProgress], history: History) -> list[str]:
    _, done, spec = group.notes[-1].what
    service = history.services.by_name[spec.service]
    desired = spec.replicas if spec.mode == "replicated" else service.at(group.last).wanted
    names = both(sorted((note.what.event.name for note in group.notes), key=natural))
    run = "runs" if len(group.notes) == 1 else "run"
    return [f"{names} {run} the new spec: {done} of {desired}{spread(group)}"]


def attached(group: Group[Any], history: History) -> str:
    """Return the consequences that are appended to a line: the loss of the leader, and lowered replica counts."""
    texts = ["no leader" for other in group.with_ if other.kind is Leaderless][:1]
    drops = [note for other in group.with_ if other.kind is Below for note in other.notes]
    if drops:
        texts.append(_lowest(drops, max(note.at for note in drops), history))
    return "".join(f"; {text}" for text in texts)
