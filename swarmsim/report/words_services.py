"""The words for services: below, above or as wanted again; containers that exit; updates and jobs."""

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

#: What managers have not noticed by then, they cannot know yet.
NOTICED: Micros = 1_000_000


def level_said(name: str, level: Level) -> str:
    return f"{name} {level.serving}/{level.wanted}"


def below(group: Group[Below], history: History) -> list[str]:
    """On a line of its own: how low, and how long after what."""
    entry = after(history, group.root)
    since = f", {seconds(group.at - history.trace[group.root].at)} after {entry}" if entry else ""
    return [_lowest(group.notes, group.last, history) + since + spread(group)]


def _lowest(drops: Sequence[Note[Below]], last: Micros, history: History) -> str:
    """How low each service went by then, once all that belongs together has happened."""
    found: dict[str, Level] = {}
    for note in drops:
        name, level = note.what
        level = min(level, history.services.by_name[name].at(last), key=lambda lv: lv.serving)
        found[name] = min(found.get(name, level), level, key=lambda lv: lv.serving)
    return comma([level_said(name, level) for name, level in found.items()], 3)


def above(group: Group[Above], history: History) -> list[str]:
    name, level = group.notes[-1].what
    extra = _unwanted(history, name, group.last)
    text = level_said(name, level)
    if not extra:
        return [f"{text}: more tasks than desired"]
    where = both([node for _, node in extra])
    run = "run" if len(extra) > 1 else "runs"
    return [f"{text}: the old {comma([task for task, _ in extra])} still {run} on {where}"]


def _unwanted(history: History, service: str, at: Micros) -> list[tuple[str, str]]:
    """(name, node) of containers that run though their task is no longer wanted."""
    running: dict[str, tuple[str, str]] = {}
    for recorded in history.trace.of(ContainerStarted, ContainerExited):
        e = recorded.event
        if recorded.at > at:
            break
        if e.service == service and type(e) is ContainerStarted:
            running[e.task] = (e.name, e.node)
        else:
            running.pop(e.task, None)
    held = {task: history.tasks.by_id[task].at(at) for task in running if task in history.tasks.by_id}
    return [running[t] for t, e in held.items() if e is None or e.desired >= TaskState.SHUTDOWN]


def settled(group: Group[Settled], history: History) -> list[str]:
    found = [note.what for note in group.notes]
    said = []
    for name in dict.fromkeys(s.service for s in found):
        service = history.services.by_name[name]
        level = service.at(max(n.at for n in group.notes if n.what.service == name))
        gone = service.removed and not level.wanted
        said.append(f"{name}: all its containers have stopped" if gone else level_said(name, level))
    where = list(dict.fromkeys(s.gone for s in found))
    if where != [""]:
        return [f"{comma(said, 3)}: no task is desired on {both(where)} any longer", *_stale(group, history)]
    entry = after(history, group.root)
    took = between([note.at - (history.trace[group.root].at if entry else note.what.since) for note in group.notes])
    text = f"{comma(said, 3)}, {took} after {entry}" if entry else f"{comma(said, 3)} again, after {took}"
    times = len(group.notes) if not entry and len(said) == 1 < len(group.notes) else 0
    return [text + (f", {times} times" if times else "") + _until(group, entry), *_stale(group, history)]


def _until(group: Group[Settled], entry: str) -> str:
    return spread(group) if not entry else ""


def _stale(group: Group[Settled], history: History) -> list[str]:
    """`docker service ls` counts a dead node's tasks until they are reported to be over."""
    at = min(group.last + NOTICED, history.end)
    stale: list[Task] = []
    said: list[str] = []
    for name in dict.fromkeys(note.what.service for note in group.notes):
        service = history.services.by_name[name]
        if not service.stored.at(at) or service.listed.at(at) <= service.running.at(at):
            continue  # it is not on docker's list, or no more are counted than run
        found = [life for life in history.tasks.by_id.values() if _is_stale(life.at(at), name)]
        if found:
            stale += found
            said.append(f"{name} {service.listed.at(at)}/{service.at(at).wanted}")
    if not said:
        return []
    until = _until_back(stale, history.end)
    if len(said) == 1:
        return [f"docker service ls shows {said[0].split()[-1]} {until} ({len(stale)} stale)"]
    return [f"docker service ls counts {len(stale)} stale tasks {until}: {comma(said, 3)}"]


def _is_stale(e: TaskChanged | None, service: str) -> bool:
    """RUNNING by the store, though nobody wants it any more."""
    return e is not None and e.service == service and e.now is TaskState.RUNNING and e.desired >= TaskState.SHUTDOWN


def _until_back(stale: list[Task], end: Micros) -> str:
    """Their nodes report that they are over, once they are back; or never in this run."""
    if any(_is_stale(life.at(end), life.last.service) for life in stale):
        return "until the end"
    nodes = sorted({life.last.node for life in stale}, key=natural)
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
    e = group.notes[-1].what.event
    assert e.update is not None, f"{e.service} has no update"
    step = _last_step(history, e.service, group.at)
    took = f", {seconds(group.last - step.at)} after {after(history, step.seq)}" if step else ""
    state = e.update.name.lower().replace("_", " ")
    over = e.update in (UpdateState.COMPLETED, UpdateState.ROLLBACK_COMPLETED)
    return [f"update of {e.service} {state}{took}" if over else f"update of {e.service} {state}: {e.message}"]


def _last_step(history: History, service: str, until: Micros) -> Recorded | None:
    """The command that was given last for the service, by itself or with its stack."""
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
    wanted = spec.replicas if spec.mode == "replicated" else service.at(group.last).wanted
    names = both(sorted((note.what.event.name for note in group.notes), key=natural))
    run = "runs" if len(group.notes) == 1 else "run"
    return [f"{names} {run} the new spec: {done} of {wanted}{spread(group)}"]


def attached(group: Group[Any], history: History) -> str:
    """What is told at the end of a line: no leader, services below what they owe."""
    said = ["no leader" for other in group.with_ if other.kind is Leaderless][:1]
    drops = [note for other in group.with_ if other.kind is Below for note in other.notes]
    if drops:
        said.append(_lowest(drops, max(note.at for note in drops), history))
    return "".join(f"; {text}" for text in said)
