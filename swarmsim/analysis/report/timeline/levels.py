"""Creates the timeline notes for a service that has too few tasks, too many, or the desired number again.

A level is the number of serving and of desired tasks from some time on. The root of an event is the fault, step or
other event at the start of its chain of causes.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from swarmsim.analysis.history import History
from swarmsim.analysis.history.services import ReplicaLevel, ServiceHistory, required_replicas
from swarmsim.api.values import Micros
from swarmsim.trace.events import ComponentCommand, ContainerExited, NodeChanged, StepSent, TaskChanged
from .notes import ANY_ROOT, Note, ServiceRecovered, TooFewTasks, TooManyTasks

#: A service that reaches its desired level up to this long after `steady` is covered by the `steady` line.
STEADY_TOLERANCE: Micros = 100_000


def level_notes(history: History, service: ServiceHistory) -> Iterator[Note[Any]]:
    """Yield the service's notes, except for updates and the initial startup, which have their own lines."""
    if service.is_job:
        return
    previous = ReplicaLevel(0, 0, 0, 0)
    # For the current deviation from the desired count: `since` is its start, `origin` is its root, and `reported_peak`
    # is the highest count that has been reported during it.
    since = origin = reported_peak = 0
    is_own_exit = False  # the deviation began with a container that exited on its own
    is_drop_reported, drop_root = False, 0  # a drop that has a line gets one for its end too, even during an update
    for level, required in required_replicas(service.levels):
        root = history.roots[level.seq]
        was_at_desired = previous.serving == previous.desired
        if (was_at_desired or not previous.desired) and level.serving != level.desired:
            since = level.at
            origin = _canonical_root(history, root)
            reported_peak = level.desired
            is_own_exit = _is_own_exit(history, level.seq)
        if _is_part_of_update(history, service, level.seq):
            if is_drop_reported and level.serving == level.desired:
                yield from _recovered_note(history, service, (previous, level), since, drop_root)
        elif level.serving < previous.serving and level.serving < required:
            note = _too_few_note(history, service, level)
            is_drop_reported, drop_root = True, note.root
            yield note
        elif level.serving > max(level.desired, previous.serving, reported_peak):
            reported_peak = level.serving
            yield Note(level.at, level.seq, TooManyTasks(service.name, level), root, service.name)
        elif level.serving == level.desired and not was_at_desired:
            if is_own_exit:
                yield from _recovered_note(history, service, (previous, level), since, ANY_ROOT)
            elif not _is_initial_startup(history, origin, level.at):
                yield from _recovered_note(history, service, (previous, level), since, origin)
        is_drop_reported &= level.serving != level.desired
        previous = level


def _too_few_note(history: History, service: ServiceHistory, level: ReplicaLevel) -> Note[TooFewTasks]:
    """Return the note for a drop. Containers that exit on their own are grouped by exit code, others by root."""
    fact = TooFewTasks(service.name, level)
    if _is_own_exit(history, level.seq):
        return Note(level.at, level.seq, fact, ANY_ROOT, f"{service.name} {history.trace[level.seq].event.code}")
    return Note(level.at, level.seq, fact, history.roots[level.seq])


def _recovered_note(
    history: History, service: ServiceHistory, change: tuple[ReplicaLevel, ReplicaLevel], since: Micros, origin: int
) -> Iterator[Note[ServiceRecovered]]:
    """Yield a note if the desired level was reached by a start, an orderly stop, or a lower desired count."""
    previous, level = change
    event = history.trace[level.seq].event
    if type(event) is ContainerExited and event.why != "stopped":
        return  # the count matches, but the remaining containers are not the desired ones
    vacated_node = event.node if type(event) in (TaskChanged, NodeChanged) and level.desired < previous.desired else ""
    key = service.name if origin == ANY_ROOT else ""
    if vacated_node:
        key = "gone"
    yield Note(level.at, level.seq, ServiceRecovered(service.name, since, vacated_node), origin, key)


def _canonical_root(history: History, root: int) -> int:
    """Return the root to group by. All steps that create objects at 0 s count as one root."""
    event = history.trace[root].event
    if type(event) is StepSent and not event.entry:
        return next(r.seq for r in history.trace.of(StepSent) if not r.event.entry)
    return root


def _is_own_exit(history: History, seq: int) -> bool:
    """Return whether the event `seq` is a container exiting on its own."""
    event = history.trace[seq].event
    return type(event) is ContainerExited and event.why == "exited"


def _is_part_of_update(history: History, service: ServiceHistory, seq: int) -> bool:
    """Return whether an update caused this start or stop. A container that fails during an update does not count."""
    event, root = history.trace[seq].event, history.root(seq)
    if type(event) is ContainerExited and event.why != "stopped":
        return False
    if service.is_updating(seq):
        return True
    return isinstance(root.event, StepSent | ComponentCommand) and root.event.updates and service.stored.at(root.at)


def _is_initial_startup(history: History, root: int, at: Micros) -> bool:
    """Return whether this is the first startup of the initial services, which the `steady` line reports."""
    steady = history.entries.steady_at
    event = history.trace[root].event
    is_creation = type(event) is StepSent and (event.verb == "create" or not event.entry)
    return is_creation and steady is not None and at <= steady + STEADY_TOLERANCE
