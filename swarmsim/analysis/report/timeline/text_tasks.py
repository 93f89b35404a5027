"""Writes the timeline text about tasks: their replacement, placement, start and stop.

Each `format_` function takes a group of notes (the facts on one line), and returns that line and any lines below it.
"""

import re
from collections import Counter
from collections.abc import Sequence
from typing import Any

from swarmsim.analysis.history import History
from swarmsim.analysis.history.constraints import explain_for_task
from swarmsim.analysis.history.expired_waits import ExpiredWait
from swarmsim.analysis.history.local_data import LeftBehind
from swarmsim.analysis.history.traffic import service_of
from swarmsim.api.states import TaskState, UpdateState
from swarmsim.api.values import Micros
from swarmsim.text import count_of, format_exact, format_seconds, join_and, join_commas, natural_key, with_short_digests
from swarmsim.trace.events import RestartScheduled, TaskNotPlaced, TaskPlaced
from ...data.lost_data import MissingData
from ..phrases import ONE_MINUTE_LIMIT, for_count
from ..sentences import describe_all
from .lines import Detail, NoteGroup, sentence, task_count, task_names, times_suffix
from .notes import AvailabilityChanged, TaskStarted, TaskStopped
from .task_notes import waits_for_old_task

#: How the restart reason starts if a user's orchestrator moved the task (swarm/manager/orchestrator/custom.py).
MOVED_PREFIX = "moved by "
#: A longer name of a node goes into the sentence, to keep the column of actors narrow.
MAX_AGENT_NAME = 8


def format_replaced(group: NoteGroup[RestartScheduled], history: History) -> list[str]:
    event = group.first
    reason = event.reason if event.reason.startswith(MOVED_PREFIX) else ""
    text = sentence(group, history, reason=reason, delay=format_exact(event.delay) if event.delay else "")
    old = for_count(task_count(group), "the old one has", "the old ones have")
    if not event.delay:
        waits = waits_for_old_task(event, group.at, history)
        text += f", to start once {old} stopped" if waits else ", to start at once"
    is_new: dict[str, bool] = {}  # for each way in which an old task ended: whether it differs from the time before
    for note in group.notes:
        end, earlier = _describe_end(note.fact, history, note.at), history.tasks.restarts.get(note.fact.task)
        if end:
            is_known = group.is_repeat and earlier is not None and _describe_end(earlier, history, note.at) == end
            is_new.setdefault(f"{old} ended as {end}", not is_known)
    ends = [end if is_new[end] else Detail(end) for end in is_new]
    return [text + times_suffix(group, history), *ends[:3]]


def _describe_end(event: RestartScheduled, history: History, at: Micros) -> str:
    """Describe how the old task ended, if it did: `FAILED (task: non-zero exit (1))`."""
    old = history.tasks.by_id[event.task].at(at) if event.task in history.tasks.by_id else None
    if old is None or old.now <= TaskState.RUNNING:
        return ""
    error = with_short_digests(old.error.replace(f": {event.task}", ""))
    return f"{old.now.name} ({error})" if error else old.now.name


def format_placed(group: NoteGroup[TaskPlaced], history: History) -> list[str]:
    placed = sorted(group.facts, key=lambda p: natural_key(p.name))
    text = sentence(group, history, name=_with_nodes(placed, "to"), node="", why="") + times_suffix(group, history)
    counts = [Detail(_count_by_node(placed, history))] if len(placed) > 3 else []
    return [text, *counts, Detail(f"reason: {_placement_reason(placed)}")]


def _with_nodes(events: Sequence[Any], preposition: str) -> str:
    """Return a text such as `web.1 on w1 and web.2 on w2`, or `12 tasks of web on 6 nodes`."""
    names = sorted({event.name for event in events}, key=natural_key)
    nodes = sorted({event.node for event in events}, key=natural_key)
    if 1 < len(nodes) <= len(events) == len(names) <= 3:
        return join_and(sorted((f"{event.name} {preposition} {event.node}" for event in events), key=natural_key))
    tasks = join_and(names) if len(names) <= 3 else f"{len(names)} tasks of {join_and(list(map(service_of, names)))}"
    return f"{tasks} {preposition} {join_and(nodes) if len(nodes) <= 3 else count_of(len(nodes), 'node')}"


def agent_name(events: Sequence[Any]) -> str:
    node, *others = {event.node for event in events}
    if others:
        return "agents"
    return f"agent on {node}" if len(node) <= MAX_AGENT_NAME else "agent"


def _agents_tasks(events: Sequence[Any]) -> str:
    """Name the tasks, and their nodes unless the actor's name has the node."""
    node, text = events[0].node, _with_nodes(events, "on")
    return text.removesuffix(f" on {node}") if agent_name(events).endswith(f" on {node}") else text


def format_started(group: NoteGroup[TaskStarted], history: History) -> list[str]:
    events, last = group.events(history), group.facts[-1]
    one_per_agent = [event._replace(name=event.node) for event in events]  # the verb agrees with the agents
    text = describe_all(one_per_agent, None, name=_agents_tasks(events), node="")
    if last.spec is not None:
        at = group.notes[-1].at
        desired = history.as_desired.services.by_name[last.spec.service].at(at).desired
        age = "previous" if last.spec.update is UpdateState.ROLLBACK_STARTED else "new"
        text += f" with the {age} spec" + (
            f": {_count_updated(last, at, history)} of {desired}" if age == "new" else ""
        )
    lines = [text + times_suffix(group, history)]
    if boot_time := max(fact.boot_time for fact in group.facts):
        lines.append(f"booting takes {'up to ' if len(events) > 1 else ''}{format_seconds(boot_time)}")
    for age in ("old", "new"):
        pairs = ((event, fact) for event, fact in zip(events, group.facts, strict=True) if fact.other_age == age)
        if others := [event._replace(node=fact.other_node) for event, fact in pairs if fact.other_node]:
            lines.append(f"still running as well: the {age} {_with_nodes(others, 'on')}")
    return lines


def describe_rest_of_update(group: NoteGroup[Any], history: History) -> str:
    """Return one text for a line that sums up a rolling update, or "" if anything else happened in it."""
    parts = (group, *group.between)
    starts, stops = (
        [n for part in parts if part.kind is kind for n in part.notes] for kind in (TaskStarted, TaskStopped)
    )
    others = (fact for part in parts if part.kind not in (TaskStarted, TaskStopped) for fact in part.facts)
    if not all(isinstance(fact, AvailabilityChanged) or getattr(fact, "health", "") == "healthy" for fact in others):
        return ""
    specs = {start.fact.spec for start in starts}
    if not stops or len(specs) != 1 or (spec := specs.pop()) is None:
        return ""
    if any(history.trace[stop.seq].event.service != spec.service for stop in stops):
        return ""
    # The lines before it have half of a replacement: a stop with `stop-first`, and a start with `start-first`.
    text = f"replace {count_of(min(len(starts), len(stops)), 'more task')}"
    text += f" of {spec.service}" if len(history.services.by_name) > 1 else ""
    if spec.update is UpdateState.ROLLBACK_STARTED:
        return f"{text} with the previous spec"
    return f"{text}, {'one' if spec.parallelism == 1 else spec.parallelism} at a time" if spec.parallelism else text


def _count_updated(started: TaskStarted, at: Micros, history: History) -> int:
    """Count the replicas that have started with the spec, and whose tasks should still run."""
    tasks = (history.tasks.by_id[start.event.task].at(at) for start in started.starts if start.at <= at)
    return len({task.name for task in tasks if task is not None and task.desired <= TaskState.RUNNING})


def format_availability(group: NoteGroup[AvailabilityChanged], history: History) -> list[str]:
    subject = f"{task_names(group)} {for_count(task_count(group), 'is', 'are')}"
    return [f"{subject} no longer available: {group.first.reason}" if group.first.reason else f"{subject} available"]


def format_stopped(group: NoteGroup[TaskStopped], history: History) -> list[str]:
    events = group.events(history)
    verb, why = ("kill", " after `stop_grace_period`") if group.first.is_killed else ("stop", "")
    verb = for_count(len({event.node for event in events}), f"{verb}s", verb)
    return [f"{verb} {_agents_tasks(events)}{why}{times_suffix(group, history)}"]


def _count_by_node(placed: list[TaskPlaced], history: History) -> str:
    """Summarize placements as `12 tasks → m1 3, w1 4, w2 5`, or as `12 tasks → 3 each on m1, w1 and 2 more`."""
    counts = Counter(placement.node for placement in placed)
    nodes = [n for n in history.nodes.by_name if n in counts]
    services = {service_of(p.name) for p in placed}
    tasks = f"{len(placed)} {services.pop()} tasks" if len(services) == 1 else f"{len(placed)} tasks"
    if len(set(counts.values())) == 1 and len(nodes) > 1:
        return f"{tasks} → {counts[nodes[0]]} each on {join_and(nodes, 4)}"
    return f"{tasks} → " + join_commas([f"{n} {counts[n]}" for n in nodes], 6)


def _placement_reason(placed: list[TaskPlaced]) -> str:
    """Return the scheduler's reason with the service's name filled in. Add ties, or a filter that all of them share."""
    services = {service_of(p.name) for p in placed}
    fewest = f"fewest {services.pop()} tasks" if len(services) == 1 else "fewest tasks of its service"
    reasons = join_and([_SPREAD_REASON.sub(fewest, p.why) for p in placed])
    (tied, refused), *others = sorted({(p.tied, p.refused) for p in placed}, reverse=True)
    if tied > 1:
        return f"{reasons}, {'up to ' if others else ''}{tied} nodes tied"
    return f"{reasons} ({refused})" if refused and not others else reasons


#: The reasons that the scheduler gives when it spreads tasks (swarm/manager/scheduler/spread.py).
_SPREAD_REASON = re.compile("fewest tasks of the service, then fewest tasks|the next node is not better|next in turn")


def format_not_placed(group: NoteGroup[TaskNotPlaced], history: History) -> list[str]:
    text = sentence(group, history, holder="") + times_suffix(group, history)
    holder_notes = list(dict.fromkeys(fact.holder_explanation for fact in group.facts if fact.holder))
    # A group may have tasks of several services, whose constraints differ.
    first_notes = {service_of(note.fact.name): note for note in reversed(group.notes)}
    reasons = (explain_for_task(history, note.fact.task, note.at) for note in reversed(first_notes.values()))
    return [text, *list(dict.fromkeys(filter(None, reasons)))[:3], *holder_notes[:3]]


def format_left_behind(group: NoteGroup[LeftBehind], history: History) -> list[str]:
    data = group.first
    if len(group.notes) > 1:
        return [f"{task_names(group)} start without their data, which stayed on {data.old_node}"]
    return [f"{data.name} starts on {data.node} without its data: {join_and(data.sources)} stayed on {data.old_node}"]


def format_missing_data(group: NoteGroup[MissingData], history: History) -> list[str]:
    data = group.first
    if task_count(group) > 1:
        verb = "start" if data.is_certain else "may start"
        text = f"{task_names(group)} each {verb} without their data{times_suffix(group, history)}"
        return [text, f"{data.name}: {data.reason}"]
    where = f"{len(group.notes)} times" if len(group.notes) > 1 else f"on {data.recorded.event.node}"
    state = "without its data" if data.is_certain else "and may lack its data"
    return [f"{data.name} starts {where} {state}: {data.reason}"]


def format_expired_wait(group: NoteGroup[ExpiredWait], history: History) -> list[str]:
    verb, old = for_count(task_count(group), "starts", "start"), for_count(task_count(group), "task runs", "tasks run")
    nodes = join_and([wait.old_node for wait in group.facts])
    return [
        f"{task_names(group)} {verb} while the old {old} on {nodes}{times_suffix(group, history)}: {ONE_MINUTE_LIMIT}"
    ]
