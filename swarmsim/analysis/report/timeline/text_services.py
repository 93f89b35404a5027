"""Writes the timeline text about services: stages, Docker's counts, container exits, updates and jobs.

Each `format_` function takes a group of notes (the facts on one line), and returns that line and any lines below it.
"""

from collections.abc import Sequence

from swarmsim.analysis.history import History
from swarmsim.analysis.history.stages import Stage
from swarmsim.api.states import UpdateState
from swarmsim.api.values import Micros
from swarmsim.text import join_and, join_commas, natural_key
from swarmsim.trace.events import (
    ContainerExited,
    ServiceChanged,
    TaskChanged,
)
from ..phrases import for_count
from .lines import Detail, NoteGroup, format_plain, sentence, task_names, times_suffix
from .notes import (
    AddressSpread,
    CommandCommitted,
    ListedCount,
    StagePassed,
    TaskCompleted,
    UpdateChanged,
)


def format_stage(group: NoteGroup[StagePassed], history: History) -> list[str]:
    event = history.trace[group.seq].event
    if type(event) is ServiceChanged and len(group.notes) > 1:
        return [sentence(group, history, replicas="", image="")]
    if type(event) is not TaskChanged:
        return [sentence(group, history, image="", tasks="", removed="")]
    return [sentence(group, history, node="", desired="")]


def format_commit(group: NoteGroup[CommandCommitted], history: History) -> list[str]:
    return [f"commits that as log entry {group.first.event.index}, stored by a majority"]


def format_address(group: NoteGroup[AddressSpread], history: History) -> list[str]:
    names = sorted({event.name for event in group.events(history)}, key=natural_key)
    return [f"{group.key} know the {for_count(len(names), 'address', 'addresses')} of {join_and(names)}"]


def format_listed(group: NoteGroup[ListedCount], history: History) -> list[str]:
    services = [event.service for event in group.events(history)]
    return [sentence(group, history, node="", error=""), *docker_view(services, group.at, history)]


def docker_view(services: Sequence[str], at: Micros, history: History) -> list[str]:
    """Say what `docker service ls` shows, if it gets an answer. A stale task is counted, but has no container."""
    texts = []
    for name in dict.fromkeys(services):
        service = history.as_desired.services.by_name[name]
        if service.stored.at(at) and history.leader_answers.at(at):
            listed, stale = service.listed.at(at), service.listed.at(at) - service.running.at(at)
            spec = service.spec_at_time(at)
            desired = spec.replicas if spec.mode == "replicated-job" else service.at(at).desired
            texts.append(f"{name} {listed} of {desired}" + (f" ({stale} stale)" if stale > 0 else ""))
    return [Detail(f"docker service ls: {join_commas(texts, 3)}")] if texts else []


def format_exits(group: NoteGroup[ContainerExited], history: History) -> list[str]:
    return format_plain(group, history, node="", why="", code=str(group.first.code))


def format_completed(group: NoteGroup[TaskCompleted], history: History) -> list[str]:
    service = history.services.by_name[group.first.event.service]
    done, spec = service.completed.at(group.notes[-1].at), service.spec_at(group.seq)
    total = spec.completions if spec is not None else 0
    return [
        f"records that {task_names(group)} completed"
        + (f": {done} of {total}" if total else "")
        + times_suffix(group, history)
    ]


_UPDATE_VERBS = {
    UpdateState.PAUSED: "pauses the update",
    UpdateState.COMPLETED: "completes the update",
    UpdateState.ROLLBACK_STARTED: "starts the rollback",
    UpdateState.ROLLBACK_PAUSED: "pauses the rollback",
    UpdateState.ROLLBACK_COMPLETED: "completes the rollback",
}


def format_update(group: NoteGroup[UpdateChanged], history: History) -> list[str]:
    event = group.notes[-1].fact.event
    assert event.update is not None, f"{event.service} has no update"
    text = f"{_UPDATE_VERBS[event.update]} of {event.service}"
    if event.update is UpdateState.ROLLBACK_STARTED and event.image:
        text += f" to {event.image.partition('@')[0]}"
    is_complete = event.update in (UpdateState.COMPLETED, UpdateState.ROLLBACK_COMPLETED)
    if is_complete or history.actions[group.seq].stage is Stage.API:
        return [text]
    return [f"{text}, as a new task has failed", Detail(event.message)]
