"""Prints a table for each task with the time, stage and Raft index of each of its steps, for `run --pipeline`.

A row with a Raft index is a write to the store, at the time of its commit. The dispatcher stores only the latest state
that an agent reported in each 100 ms, so some states are never written.
"""

from swarmsim.api.values import Micros
from swarmsim.errors import SwarmsimError
from swarmsim.text import format_names, format_timestamp, natural_key, suggest, with_short_digests, wrap
from ..history import History
from ..history.tasks import TaskHistory
from .columns import WIDTH
from .sentences import WRITES, actor, describe_all
from .tables import ID_LENGTH


def pipeline(history: History, subject: str) -> list[str]:
    """Return the tables for the tasks of a service, of a slot such as `web.2`, or with an ID prefix."""
    tasks = [task for task in history.tasks.by_id.values() if subject in (task.last.service, task.last.name)]
    if not tasks and subject in history.services.by_name:
        return [f"the orchestrator created no task for {subject}"]
    tasks = tasks or [task for id, task in history.tasks.by_id.items() if subject and id.startswith(subject)]
    if not tasks:
        raise SwarmsimError(_not_found_message(history, subject))
    tasks.sort(key=lambda task: (natural_key(task.last.name), task.events[0].seq))
    lines = [line for task in tasks for line in ("", *task_table(history, task, history.end))]
    return lines[1:]  # blank lines go only between the tables


def task_table(history: History, task: TaskHistory, until: Micros) -> list[str]:
    """Return the table of one task's steps up to the time `until`."""
    last = task.last
    time_width = max(9, len(format_timestamp(until)))
    heading = f"{'seconds':>{time_width}}  {'stage':<12}  Raft index  "
    lines = [f"{last.name} (task {last.task[:ID_LENGTH]})", f"{heading}event"]
    for seq in history.pipeline.steps[last.task]:
        recorded, action = history.trace[seq], history.actions.get(seq)
        if recorded.at > until:
            break
        stage = actor(recorded.event, action)
        index = recorded.event.index if type(recorded.event) in WRITES else ""
        text = with_short_digests(describe_all([recorded.event], action))
        columns = f"{format_timestamp(recorded.at):>{time_width}}  {stage:<12}  {index:>10}  "
        lines += wrap(text, WIDTH, columns, " " * (len(heading) + 2))
    return lines


def _not_found_message(history: History, subject: str) -> str:
    services = list(history.services.by_name)
    slots = dict.fromkeys(task.last.name for task in history.tasks.by_id.values())
    known = f"the services are {format_names(services)}" if services else "it has no services"
    hint = suggest(subject, [*services, *slots], known)
    return f"--pipeline: this run has no service or task `{subject}`; {hint}"
