"""`run --pipeline`: a table for each task, with the time, the stage and the Raft index of each of its steps."""

from __future__ import annotations

from ..api.values import Micros
from ..errors import SwarmsimError
from ..history import History
from ..history.tasks import Task
from ..scenario.words import did_you_mean, listed
from .columns import WIDTH, wrap
from .phrases import with_short_digests
from .sentences import WRITES, describe
from .tables import ID_LENGTH, natural


def pipeline(history: History, subject: str) -> list[str]:
    """The tables for all tasks of a service, all tasks of a slot (`web.2`), or the task whose id starts like that."""
    tasks = [task for task in history.tasks.by_id.values() if subject in (task.last.service, task.last.name)]
    if not tasks and subject in history.services.by_name:
        return [f"the orchestrator created no task for {subject}"]
    tasks = tasks or [task for id, task in history.tasks.by_id.items() if subject and id.startswith(subject)]
    if not tasks:
        raise SwarmsimError(_unknown(history, subject))
    tasks.sort(key=lambda task: (natural(task.last.name), task.events[0].seq))
    return [line for task in tasks for line in ("", *task_table(history, task, history.end))][1:]


def task_table(history: History, task: Task, until: Micros) -> list[str]:
    """The steps of one task up to that time."""
    last = task.last
    clock = max(9, len(f"{until / 1e6:.3f}"))
    head = f"{'seconds':>{clock}}  {'stage':<12}  Raft index  "
    lines = [f"{last.name} (task {last.task[:ID_LENGTH]})", f"{head}event"]
    for seq in history.pipeline.steps[last.task]:
        recorded, action = history.trace[seq], history.actions.get(seq)
        if recorded.at > until:
            break
        stage = action.stage if action else ""
        index = recorded.event.index if type(recorded.event) in WRITES else ""
        text = with_short_digests(describe(recorded.event, action)).removeprefix(f"the {stage} " if action else "")
        lines += wrap(text, WIDTH, f"{recorded.at / 1e6:{clock}.3f}  {stage:<12}  {index:>10}  ", " " * (len(head) + 2))
    return lines


def _unknown(history: History, subject: str) -> str:
    services = list(history.services.by_name)
    close = did_you_mean(subject, [*services, *dict.fromkeys(task.last.name for task in history.tasks.by_id.values())])
    known = f"the services are {listed(services)}" if services else "it has no services"
    return f"--pipeline: this run has no service or task `{subject}`; {f'did you mean `{close}`?' if close else known}"
