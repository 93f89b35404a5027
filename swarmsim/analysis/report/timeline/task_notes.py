"""Creates the timeline's notes about the way of a task: its stages, its start and stop, and the news of its address.

Only the first `create`, `deploy` or scaling up shows every stage. The news of a task's address gets a row, except at
start-up and in updates or crash loops.
"""

from bisect import bisect_left
from collections.abc import Iterator, Sequence
from itertools import pairwise
from typing import Any

from swarmsim.analysis.history import History, View
from swarmsim.analysis.history.reasons import Status
from swarmsim.analysis.history.replicas import Replica
from swarmsim.analysis.history.services import ServiceHistory
from swarmsim.analysis.history.traffic import SIGKILL_EXIT_CODE
from swarmsim.api.states import NodeState, TaskState
from swarmsim.api.values import Micros
from swarmsim.trace import events as ev
from swarmsim.trace.recorder import Recorded
from .notes import (
    ANY_ROOT,
    AddressSpread,
    AvailabilityChanged,
    CommandCommitted,
    Note,
    StagePassed,
    TaskStarted,
    TaskStopped,
)

#: A node that learns an address later than this after the first one was away, or has joined the network since.
SPREAD_TIME: Micros = 5_000_000
#: A number of available replicas that lasts this long gets a row within that time.
MIN_LASTING_TIME: Micros = 1_000_000


def first_created_tasks(history: History) -> dict[str, int]:
    """Return the tasks of the first command in the timeline that adds any, each with the `seq` of that command."""
    by_command: dict[int, list[str]] = {}
    for id, task in history.tasks.by_id.items():
        root = history.root(task.events[0].seq)
        if type(root.event) is not ev.StepSent or not root.event.entry or id in history.tasks.restarts:
            continue
        is_updating = history.services.by_name[task.last.service].is_updating(task.events[0].seq)
        if root.event.verb in ("create", "scale", "deploy", "update") and not is_updating:
            by_command.setdefault(root.seq, []).append(id)
    first = min(by_command, default=0)
    return dict.fromkeys(by_command.get(first, ()), first)


def stage_notes(history: History, tasks: dict[str, int]) -> Iterator[Note[Any]]:
    """Yield the stages of these tasks and one Raft commit. The scheduler and the agent have notes of their own."""
    steps: dict[int, int] = {}
    for task, root in tasks.items():
        for seq in history.pipeline.steps[task]:
            steps[seq] = root
            if type(history.trace[seq].event) is ev.AssignmentsSent:
                break
    for position, (seq, root) in enumerate(steps.items()):
        at, event = history.trace[seq].at, history.trace[seq].event
        is_early_state = type(event) is ev.TaskChanged and event.was is not event.now and event.now <= TaskState.PENDING
        if is_early_state or type(event) in (ev.ServiceChanged, ev.AssignmentsSent):
            yield Note(at, seq, StagePassed(), root, str(history.actions[seq]))
        if position == 0 and type(event) is ev.ServiceChanged:
            yield Note(at, seq, CommandCommitted(event), root)


def container_notes(history: History) -> Iterator[Note[Any]]:
    """Yield the starts and stops of containers, except for the first starts, which the `steady` row sums up."""
    boot_times = {r.event.task: r.event.takes for r in history.trace.of(ev.ContainerBoots)}
    running: dict[str, dict[str, str]] = {}  # replica -> task -> node
    updated: dict[int, list[Recorded]] = {}  # the write of a spec -> the containers that start with it
    announced: set[str] = set()  # the tasks whose address gets a row. Those of updates and loops would only repeat it
    for recorded in history.trace.of(ev.ContainerStarted, ev.ContainerExited):
        at, seq, event = recorded.at, recorded.seq, recorded.event
        containers = running.setdefault(event.name, {})
        if type(event) is ev.ContainerExited:
            containers.pop(event.task, None)
            if event.why == "stopped":
                is_updating = history.services.by_name[event.service].is_updating(seq)
                stop = TaskStopped(is_killed=event.signalled_at is not None and event.code == SIGKILL_EXIT_CODE)
                key = (event.service if is_updating else "") + (" killed" if stop.is_killed else "")
                yield Note(at, seq, stop, ANY_ROOT, key)
            continue
        other = next(iter(containers), event.task)
        is_newer = history.tasks.by_id[other].created_at > history.tasks.by_id[event.task].created_at
        fact = TaskStarted(containers.get(other, ""), "new" if is_newer else "old", boot_times.get(event.task, 0))
        containers[event.task] = event.node
        restart = history.tasks.restarts.get(event.task)
        if spec := _spec_rolled_out(history, recorded):
            updated.setdefault(spec.seq, []).append(recorded)
            yield Note(at, seq, fact._replace(spec=spec.event, starts=updated[spec.seq]), spec.seq)
        elif restart is not None and has_ended_itself(restart):
            yield Note(at, seq, fact, ANY_ROOT, event.service)
        elif not is_initial_start(history, recorded):
            announced.add(event.task)
            yield Note(at, seq, fact)
    yield from _address_notes(history, announced)


def availability_notes(history: History, other_times: Sequence[Micros]) -> Iterator[Note[Any]]:
    """Yield the lasting changes of a service's column that no other note shows. `other_times` must be sorted."""
    for name, service in history.services.by_name.items():
        if service.is_job:
            continue  # it has no column
        record, times = history.replicas.of(name), set()
        for since, until, _ in record.counts[View.AVAILABLE].spans(history.entries.steady_at or 0, history.end):
            following = bisect_left(other_times, since)
            is_shown = following < len(other_times) and other_times[following] < since + MIN_LASTING_TIME
            if until - since >= MIN_LASTING_TIME and not is_shown:
                times.add(since)
        for replica in record.replicas.values() if times else ():
            steps = zip(replica.status.times, replica.status.values, strict=True)
            for (_, before), (at, status) in pairwise(steps):
                if at not in times or before is None:
                    continue
                if status is not None and _is_available(before) != _is_available(status):
                    yield _availability_note(replica, at, status)
                elif status is None and _is_available(before) and _has_kept_its_size(service, at):
                    fact = AvailabilityChanged(replica.name, name, "its slot is removed")
                    yield Note(at, before.event.seq, fact, ANY_ROOT, name)


def _has_kept_its_size(service: ServiceHistory, at: Micros) -> bool:
    """Return False just after a change of the desired count, which has a row that explains the removal of slots."""
    return service.desired.at(at) == service.desired.at(at - MIN_LASTING_TIME)


def _availability_note(replica: Replica, at: Micros, status: Status) -> Note[Any]:
    seq, event = status.event.seq, status.event.event
    if type(event) is ev.ContainerExited and status.event.at == at:
        return Note(at, seq, event, ANY_ROOT, f"{event.service} {event.code}")
    reason = "" if _is_available(status) else status.with_names(status.reason.text)
    fact = AvailabilityChanged(replica.name, replica.service, reason)
    return Note(at, seq, fact, ANY_ROOT, f"{replica.service} {reason}")


def _is_available(status: Status) -> bool:
    return status.reason in View.AVAILABLE.value


def waits_for_old_task(restart: ev.RestartScheduled, at: Micros, history: History) -> bool:
    """Return False if the old task has ended or its node is DOWN (restart.go `Restart`)."""
    old = history.tasks.by_id[restart.task].at(at) if restart.task in history.tasks.by_id else None
    node = history.nodes.by_name.get(old.node) if old else None
    is_down = node is not None and node.state.at(at) is NodeState.DOWN
    return old is not None and old.now <= TaskState.RUNNING and not is_down


def has_ended_itself(restart: ev.RestartScheduled) -> bool:
    """Return whether the reason is the old task's final state, such as `failed`, and not one like `w1 is down`."""
    return bool(restart.reason) and " " not in restart.reason


def is_initial_start(history: History, recorded: Recorded) -> bool:
    """Return whether an event is about one of the tasks that the run begins with, and comes before `steady`."""
    steady = history.entries.steady_at
    if steady is None or recorded.at > steady or recorded.event.task in history.tasks.restarts:
        return False
    return not getattr(history.root(recorded.seq).event, "entry", "")


def _spec_rolled_out(history: History, start: Recorded) -> Recorded | None:
    """Return the write of the spec that an update is rolling out, if the container starts with that spec."""
    service, task = history.services.by_name[start.event.service], history.tasks.by_id.get(start.event.task)
    if task is None or not service.is_updating(start.seq):
        return None
    spec = None
    for write in reversed(service.events):
        if write.seq < start.seq:
            if write.event.template != task.last.template:
                break
            spec = write
    return spec


def _address_notes(history: History, tasks: set[str]) -> Iterator[Note[AddressSpread]]:
    learned: dict[str, dict[str, Recorded]] = {}  # by task, and then by node
    for recorded in history.trace.of(ev.EndpointLearned):
        if recorded.event.task in tasks:
            learned.setdefault(recorded.event.task, {}).setdefault(recorded.event.node, recorded)
    for by_node in learned.values():
        first, *later = by_node.values()
        informed = [recorded for recorded in later if recorded.at - first.at <= SPREAD_TIME]
        if not informed:
            continue
        last, nodes = informed[-1], {recorded.event.node for recorded in (first, *informed)}
        others = [node for name, node in history.nodes.by_name.items() if name not in nodes and node.since <= last.at]
        who = "all running nodes" if others else "all nodes"
        if any(node.on.at(last.at) for node in others):
            who = f"{len(nodes)} nodes"
        yield Note(last.at, last.seq, AddressSpread(), ANY_ROOT, who)
