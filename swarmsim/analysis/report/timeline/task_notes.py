"""Creates the timeline's notes about the way of a task: its stages, its start and stop, and the news of its address."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from swarmsim.analysis.history import History
from swarmsim.api.states import TaskState
from swarmsim.api.values import Micros
from swarmsim.trace import events as ev
from swarmsim.trace.recorder import Recorded
from .notes import ANY_ROOT, AddressSpread, CommandCommitted, Note, StagePassed, TaskStarted, TaskStopped

#: A node that learns an address later than this after the first one was away, or has joined the network since.
SPREAD_TIME: Micros = 5_000_000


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
    updated: dict[int, set[str]] = {}  # the write of a spec -> the replicas that have started with it
    announced: set[str] = set()  # the tasks whose address gets a row. Those of updates and loops would only repeat it
    for recorded in history.trace.of(ev.ContainerStarted, ev.ContainerExited):
        at, seq, event = recorded.at, recorded.seq, recorded.event
        containers = running.setdefault(event.name, {})
        if type(event) is ev.ContainerExited:
            containers.pop(event.task, None)
            if event.why == "stopped":
                is_updating = history.services.by_name[event.service].is_updating(seq)
                yield Note(at, seq, TaskStopped(), ANY_ROOT, event.service if is_updating else "")
            continue
        fact = TaskStarted(next(iter(containers.values()), ""), boot_times.get(event.task, 0))
        containers[event.task] = event.node
        restart = history.tasks.restarts.get(event.task)
        if spec := _spec_rolled_out(history, recorded):
            replicas = updated.setdefault(spec.seq, set())
            replicas.add(event.name)
            yield Note(at, seq, fact._replace(spec=spec.event, done=len(replicas)), spec.seq)
        elif restart is not None and has_ended_itself(restart):
            yield Note(at, seq, fact, ANY_ROOT, event.service)
        elif not is_initial_start(history, recorded):
            announced.add(event.task)
            yield Note(at, seq, fact)
    yield from _address_notes(history, announced)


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
