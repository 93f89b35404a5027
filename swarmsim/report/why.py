"""Why a task is on the node where it is, or on none: the scheduler's own account of each decision.

Told from the trace (`TaskPlaced`, `TaskNotPlaced`): how the nodes that passed the filters stood just before, best
first, and which filter refused which others. A name such as `web.3` tells of all tasks that its slot has had.
"""

from __future__ import annotations

from collections.abc import Iterable

from ..checks.verdict import Verdict
from ..history import History
from ..history.missing import shortfall
from ..scenario.words import count_of
from ..trace.events import TaskNotPlaced, TaskPlaced
from ..trace.recorder import Recorded, Trace
from .causes import causes

Standing = tuple[int, int, int, int]  # failures that count, tasks of the service, all tasks, nodes


def why(trace: Trace, task: str, at: int | None = None) -> str:
    """`task`: a name, an id or the beginning of an id. `at`: leave out later decisions."""
    decisions = [r for r in trace.of(TaskPlaced, TaskNotPlaced) if at is None or r.at <= at]
    said = [_told(r) for r in decisions if r.event.name == task]
    said = said or [_told(r) for r in decisions if r.event.task.startswith(task)]
    return "\n".join(said) if said else f"the scheduler has made no decision about {task}"


def explain(history: History, verdicts: Iterable[Verdict], stack: str, subject: str, at: int | None = None) -> str:
    """The answer of `why` and `run --why`: the chain of causes, and for a task also its placement."""
    name = full_name(history, stack, subject)
    if not _is_task(history, name):
        return "\n".join([*causes(history, verdicts, name, at), *_pending_placement(history, name, at)])
    tasks = [one.last for one in history.tasks.by_id.values()]
    if all(one.name != name for one in tasks):
        name = next(one.task for one in tasks if one.task.startswith(name))
    return "\n".join([*causes(history, verdicts, name, at), "", "placement:", why(history.trace, name, at)])


def _pending_placement(history: History, service: str, at: int | None) -> list[str]:
    """The scheduler's last decision about each group of a service's replicas that cannot be placed."""
    if service in history.nodes.by_name:  # a node of that name takes precedence
        return []
    missing = shortfall(history, service, history.end if at is None else at)
    events = [group.event for group in missing.groups] if missing else []
    decisions = [_told(recorded) for recorded in events if isinstance(recorded.event, TaskNotPlaced)]
    return ["", "placement:", *decisions] if decisions else []


def placement_or_causes(history: History, verdicts: Iterable[Verdict], stack: str, subject: str) -> str:
    """The answer of `Cluster.why`: for a task its placement, for anything else the chain of causes."""
    name = full_name(history, stack, subject)
    return why(history.trace, name) if _is_task(history, name) else "\n".join(causes(history, verdicts, name))


def full_name(history: History, stack: str, name: str) -> str:
    """Of a service or a task, where `name` leaves the stack's out: `web.1` of the stack shop is `shop_web.1`."""
    known = {*history.services.by_name, *(life.last.name for life in history.tasks.by_id.values())}
    longer = f"{stack}_{name}"
    if name in known or longer in known:
        return name if name in known else longer
    of_others = [full for full in known if full.endswith(f"_{name}")]  # in another stack of the cluster
    return of_others[0] if len(of_others) == 1 and name not in history.nodes.by_name else name


def _is_task(history: History, name: str) -> bool:
    """Whether `why` can explain it. The names of nodes and services take precedence over the beginning of an id."""
    if name in ("", "leader") or name in history.nodes.by_name or name in history.services.by_name:
        return False
    return any(name == one.last.name or one.last.task.startswith(name) for one in history.tasks.by_id.values())


def _told(recorded: Recorded) -> str:
    event, at = recorded.event, f"{recorded.at / 1e6:.3f}"
    if isinstance(event, TaskPlaced):
        lines = [f"{at}  {event.name} → {event.node}: {event.why}"]
        lines += [_standing(standing, i, event.tied) for i, standing in enumerate(event.ranks)]
    else:
        lines = [f"{at}  {event.name} cannot be placed: {event.explanation}"]
    lines += [_refused(*refusal) for refusal in event.refusals]
    return "\n          ".join(lines)


def _standing(standing: Standing, place: int, tied: int) -> str:
    failures, of_service, tasks, nodes = standing
    text = f"{count_of(nodes, 'node')} with {count_of(of_service, 'task')} of the service, {tasks} in total"
    text += f", {count_of(failures, 'recent failure')}" if failures else ""
    return text + (f"; {tied} nodes tied" if place == 0 and tied > 1 else "")


def _refused(name: str, count: int, nodes: tuple[str, ...]) -> str:
    more = f" and {count - len(nodes)} more" if count > len(nodes) else ""
    return f"the `{name}` filter rejected {', '.join(nodes)}{more}"
