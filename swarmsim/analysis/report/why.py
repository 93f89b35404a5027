"""Answers `swarmsim why`, and explains why the scheduler placed a task on its node or could not place it.

The placement is read from the events `TaskPlaced` and `TaskNotPlaced`. It shows the ranking of the nodes that passed
the filters, best first, and which filter rejected each of the others. A name such as `web.3` covers all tasks that this
slot has had.

For a check, `why` shows the first event that violated it, and for a failed expectation its subject at the time of the
failure. For a service with too few available replicas, it groups the missing ones by reason, and prints the chain of
causes for one replica of each of the first five groups.
"""

from collections.abc import Iterable

from swarmsim.blocks import block_lines
from swarmsim.text import count_of, format_timestamp
from swarmsim.trace.events import TaskNotPlaced, TaskPlaced
from swarmsim.trace.recorder import Recorded, Trace
from ..checks.expectations.evaluation import EXPECTATION
from ..checks.verdict import Explanation, Verdict
from ..history import History
from ..history.constraints import explain_for_service, explain_for_task
from ..history.missing import shortfall
from ..history.tasks import with_readable_name
from .causes import explain_causes, outage_lines
from .columns import wrap_each

#: One rank of equally good nodes: recent failures, tasks of the service, all tasks, and the number of nodes.
Rank = tuple[int, int, int, int]


def explain_placement(trace: Trace, task: str, at: int | None = None) -> str:
    """Describe the scheduler's decisions up to `at` about a task, given by name, ID or ID prefix."""
    decisions = [r for r in trace.of(TaskPlaced, TaskNotPlaced) if at is None or r.at <= at]
    texts = [_format_decision(r) for r in decisions if r.event.name == task]
    texts = texts or [_format_decision(r) for r in decisions if r.event.task.startswith(task)]
    return "\n".join(texts) if texts else f"the scheduler has made no decision about {task}"


def explain(history: History, verdicts: Iterable[Verdict], stack: str, subject: str, at: int | None = None) -> str:
    """Return the output of `why` and `run --why`: the chain of causes, and for a task also its placement."""
    verdicts = list(verdicts)
    if failed := _failed_expectation(verdicts, subject):
        verdict, name = failed
        explanation = verdict.explanation or Explanation(f"{subject}: {verdict.seen}")
        at = verdict.at if at is None else at
        chains = [*explain_causes(history, (), name, at), *_pending_placement(history, name, at)]
        return "\n".join([*chains, "", *block_lines(f"FAIL: {explanation.headline}", (), explanation.sentences)])
    name = full_name(history, stack, subject)
    if not _is_task(history, name):
        chains = [*explain_causes(history, verdicts, name, at), *_pending_placement(history, name, at)]
        return "\n".join([*chains, *outage_lines(history, name, at)])
    tasks = [task.last for task in history.tasks.by_id.values()]
    # If no task has this name, it is the prefix of a task ID. Complete the ID.
    if all(task.name != name for task in tasks):
        name = next(task.task for task in tasks if task.task.startswith(name))
    causes = explain_causes(history, verdicts, name, at)
    return "\n".join([*causes, "", "placement:", _task_placement(history, name, at)])


def _failed_expectation(verdicts: list[Verdict], text: str) -> tuple[Verdict, str] | None:
    """Return the failed expectation with this text, and the service, node or `leader` that it is about."""
    for verdict in verdicts:
        if verdict.name == text and verdict.violations and verdict.violations[0].kind == EXPECTATION:
            problem = verdict.violations[0]
            return verdict, problem.service or problem.node or "leader"
    return None


def _task_placement(history: History, name: str, at: int | None = None) -> str:
    """Describe the decisions about a task, and the constraint because of which the last one found no node."""
    decisions = (r for r in history.trace.of(TaskPlaced, TaskNotPlaced) if at is None or r.at <= at)
    own = [r for r in decisions if r.event.name == name or r.event.task.startswith(name)]
    is_unplaced = own and isinstance(own[-1].event, TaskNotPlaced)
    reason = explain_for_task(history, own[-1].event.task, own[-1].at) if is_unplaced else ""
    return "\n".join([explain_placement(history.trace, name, at), *wrap_each([reason], "    ")])


def _pending_placement(history: History, service: str, at: int | None) -> list[str]:
    """Describe the scheduler's last decision about each group of a service's replicas that cannot be placed."""
    if service in history.nodes.by_name or service not in history.services.by_name:  # a node takes precedence
        return []
    at = history.end if at is None else at
    missing = shortfall(history, service, at)
    events = [group.status.event for group in missing.groups] if missing else []
    decisions = [_format_decision(recorded) for recorded in events if isinstance(recorded.event, TaskNotPlaced)]
    decisions += wrap_each([explain_for_service(history, service, at)], "    ")
    return ["", "placement:", *decisions] if decisions else []


def placement_or_causes(history: History, verdicts: Iterable[Verdict], stack: str, subject: str) -> str:
    """Return the answer for `Cluster.why`: the placement of a task, or the chain of causes of anything else."""
    name = full_name(history, stack, subject)
    if _is_task(history, name):
        return _task_placement(history, name)
    return "\n".join([*explain_causes(history, verdicts, name), *outage_lines(history, name)])


def full_name(history: History, stack: str, name: str) -> str:
    """Add the stack prefix if a service or task name lacks it: `web.1` in the stack shop becomes `shop_web.1`."""
    name = _as_in_trace(history, name)
    known = {*history.services.by_name, *(task.last.name for task in history.tasks.by_id.values())}
    prefixed = f"{stack}_{name}"
    if name in known or prefixed in known:
        return name if name in known else prefixed
    matches = [full for full in known if full.endswith(f"_{name}")]  # in another stack of the cluster
    return matches[0] if len(matches) == 1 and name not in history.nodes.by_name else name


def _as_in_trace(history: History, name: str) -> str:
    """Return the host for a node's ID such as `w1~2`, and the ID of the newest task for slot 0 of a replicated job."""
    for node in history.nodes.by_name.values():
        if node.event is not None and node.event.id == name and "~" in name:
            return node.name
    tasks = (task.last for task in reversed(history.tasks.by_id.values()) if name.endswith(".0"))
    return next((task.task for task in tasks if with_readable_name(task, history).name == name), name)


def _is_task(history: History, name: str) -> bool:
    """Return whether `name` refers to a task. Node and service names take precedence over an ID prefix."""
    if name in ("", "leader") or name in history.nodes.by_name or name in history.services.by_name:
        return False
    return any(name == task.last.name or task.last.task.startswith(name) for task in history.tasks.by_id.values())


def _format_decision(recorded: Recorded) -> str:
    event, at = recorded.event, format_timestamp(recorded.at)
    if isinstance(event, TaskPlaced):
        lines = [f"{at}  {event.name} → {event.node}: {event.why}"]
        lines += [_format_rank(rank, i, event.tied) for i, rank in enumerate(event.ranks)]
    else:
        lines = [f"{at}  {event.name} cannot be placed: {event.explanation}"]
    lines += [_format_rejection(*refusal) for refusal in event.refusals]
    return "\n          ".join(lines)


def _format_rank(rank: Rank, position: int, tied: int) -> str:
    failures, service_tasks, tasks, nodes = rank
    text = f"{count_of(nodes, 'node')} with {count_of(service_tasks, 'task')} of the service, {tasks} in total"
    text += f", {count_of(failures, 'recent failure')}" if failures else ""
    return text + (f"; {tied} nodes tied" if position == 0 and tied > 1 else "")


def _format_rejection(name: str, count: int, nodes: tuple[str, ...]) -> str:
    others = f" and {count - len(nodes)} more" if count > len(nodes) else ""
    return f"the `{name}` filter rejected {', '.join(nodes)}{others}"
