"""Writes the timeline text about tasks: their replacement, their placement, and the reason for either.

Each `format_` function takes a group of notes (the facts on one line), and returns that line and any lines below it.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Sequence

from swarmsim.analysis.history import History
from swarmsim.analysis.history.constraints import explain_for_task
from swarmsim.analysis.history.expired_waits import ExpiredWait
from swarmsim.analysis.history.local_data import LeftBehind
from swarmsim.analysis.history.traffic import service_of
from swarmsim.api.states import TaskState
from swarmsim.api.values import Micros
from swarmsim.text import format_exact, join_and, join_commas, natural_key
from swarmsim.trace.events import RestartRefused, RestartScheduled, TaskNotAllocated, TaskNotPlaced, TaskPlaced
from ..lost_data import MissingData
from ..phrases import ONE_MINUTE_LIMIT, for_count, with_short_digests
from .lines import NoteGroup, last_suffix, task_count, task_names

#: How the restart reason starts if a user's orchestrator moved the task (swarm/manager/orchestrator/custom.py).
MOVED_PREFIX = "moved by "


def format_replaced(group: NoteGroup[RestartScheduled], history: History) -> list[str]:
    restarts = group.facts
    delay = restarts[0].delay
    old = for_count(len(restarts), "the old one has", "the old ones have")
    when = f"after a {format_exact(delay)} restart delay" if delay else f"once {old} stopped"
    ends = {_describe_end(note.fact, history, note.at) for note in group.notes}
    ending = ends.pop() if len(ends) == 1 else ""
    times = f" {len(restarts)} times" if len(restarts) > task_count(group) else ""
    action = restarts[0].reason if restarts[0].reason.startswith(MOVED_PREFIX) else "replaced"
    return [f"{task_names(group)} {ending}{action}{times}, to start {when}{last_suffix(group)}"]


def _describe_end(event: RestartScheduled, history: History, at: Micros) -> str:
    """Describe how the old task ended, if it did: `FAILED (task: non-zero exit (1)), `."""
    old = history.tasks.by_id[event.task].at(at) if event.task in history.tasks.by_id else None
    if old is None or old.now <= TaskState.RUNNING:
        return ""
    error = with_short_digests(old.error.replace(f": {event.task}", ""))
    return f"{old.now.name} ({error}), " if error else f"{old.now.name}, "


def format_not_replaced(group: NoteGroup[RestartRefused], history: History) -> list[str]:
    return [f"{task_names(group)} not replaced: {group.first.reason}{last_suffix(group)}"]


def format_placed(group: NoteGroup[TaskPlaced], history: History, with_ties: bool = True) -> list[str]:
    placed = sorted(group.facts, key=lambda p: natural_key(p.name))
    if len(placed) <= 4:
        text = ", ".join(f"{p.name} → {p.node}" for p in placed)
    else:
        text = _count_by_node(placed, history)
    return [f"{text}: {_placement_reason(placed, with_ties)}{last_suffix(group)}"]


def _count_by_node(placed: list[TaskPlaced], history: History) -> str:
    """Summarize placements as `12 tasks → m1 3, w1 4, w2 5`, or as `12 tasks → 3 each on m1, w1 and 2 more`."""
    counts = Counter(placement.node for placement in placed)
    nodes = [n for n in history.nodes.by_name if n in counts]
    services = {service_of(p.name) for p in placed}
    tasks = f"{len(placed)} {services.pop()} tasks" if len(services) == 1 else f"{len(placed)} tasks"
    if len(set(counts.values())) == 1 and len(nodes) > 1:
        return f"{tasks} → {counts[nodes[0]]} each on {join_and(nodes, 4)}"
    return f"{tasks} → " + join_commas([f"{n} {counts[n]}" for n in nodes], 6)


def _placement_reason(placed: list[TaskPlaced], with_ties: bool) -> str:
    """Return the scheduler's reason with the service's name filled in. Add the filter, if a filter decided."""
    services = {service_of(p.name) for p in placed}
    fewest = f"fewest {services.pop()} tasks" if len(services) == 1 else "fewest tasks of its service"
    reasons = list(dict.fromkeys(_SPREAD_REASON.sub(fewest, p.why) for p in placed))
    ties = sorted({p.tied for p in placed if p.tied > 1})
    if not with_ties:
        return join_and(reasons)
    if ties:
        tied = f"{ties[0]} to {ties[-1]}" if len(ties) > 1 else f"{ties[0]}"
        return f"{join_and(reasons)}, {tied} nodes tied"
    rejections = dict.fromkeys(p.refused for p in placed if p.refused)
    filter_decided = len(placed) == 1 or not any(why.endswith(fewest) for why in reasons)
    if len(rejections) == 1 and filter_decided:
        return f"{join_and(reasons)} ({next(iter(rejections))})"
    return join_and(reasons)


#: The reasons that the scheduler gives when it spreads tasks (swarm/manager/scheduler/spread.py).
_SPREAD_REASON = re.compile("fewest tasks of the service, then fewest tasks|the next node is not better|next in turn")


def format_not_placed(group: NoteGroup[TaskNotPlaced], history: History) -> list[str]:
    event = group.first
    rejections = [f"`{name}` rejected {_refused_nodes(count, nodes)}" for name, count, nodes in event.refusals]
    text = f"{task_names(group)} cannot be placed: {group.key}{last_suffix(group)}"
    holder_notes = list(dict.fromkeys(fact.holder_explanation for fact in group.facts if fact.holder))
    filters = [f"filters: {'; '.join(rejections)}"] if len(rejections) > 1 else []
    # A group may have tasks of several services, whose constraints differ.
    first_notes = {service_of(note.fact.name): note for note in reversed(group.notes)}
    reasons = (explain_for_task(history, note.fact.task, note.at) for note in reversed(first_notes.values()))
    return [text, *filters, *list(dict.fromkeys(filter(None, reasons)))[:3], *holder_notes[:3]]


def format_not_allocated(group: NoteGroup[TaskNotAllocated], history: History) -> list[str]:
    return [f"{task_names(group)} {for_count(len(group.notes), 'stays', 'stay')} NEW: {group.key}{last_suffix(group)}"]


def _refused_nodes(count: int, nodes: Sequence[str]) -> str:
    """Name up to three of the nodes that a filter rejected, and count the rest."""
    shown = nodes[:3]
    return join_and(shown) if count == len(shown) else f"{', '.join(shown)} and {count - len(shown)} more"


def format_left_behind(group: NoteGroup[LeftBehind], history: History) -> list[str]:
    data = group.first
    if len(group.notes) > 1:
        return [f"{task_names(group)} start without their data, which stayed on {data.old_node}"]
    return [f"{data.name} starts on {data.node} without its data: {join_and(data.sources)} stayed on {data.old_node}"]


def format_missing_data(group: NoteGroup[MissingData], history: History) -> list[str]:
    data = group.first
    if task_count(group) > 1:
        verb = "start" if data.is_certain else "may start"
        text = f"{task_names(group)} each {verb} without their data{last_suffix(group)}"
        return [text, f"{data.name}: {data.reason}"]
    where = f"{len(group.notes)} times" if len(group.notes) > 1 else f"on {data.recorded.event.node}"
    state = "without its data" if data.is_certain else "and may lack its data"
    return [f"{data.name} starts {where} {state}: {data.reason}{last_suffix(group)}"]


def format_expired_wait(group: NoteGroup[ExpiredWait], history: History) -> list[str]:
    verb, old = for_count(task_count(group), "starts", "start"), for_count(task_count(group), "task runs", "tasks run")
    nodes = join_and([wait.old_node for wait in group.facts])
    return [f"{task_names(group)} {verb} while the old {old} on {nodes}{last_suffix(group)}: {ONE_MINUTE_LIMIT}"]
