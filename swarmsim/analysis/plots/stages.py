"""Draws how long each stage took for one task. A stage that writes to the store ends when Raft commits the write."""

from typing import NamedTuple

from matplotlib.axes import Axes

from swarmsim.api.states import TaskState
from swarmsim.api.values import Micros
from swarmsim.errors import SwarmsimError
from swarmsim.text import format_range
from swarmsim.trace.events import ContainerStarted, StepSent, TaskChanged
from ..history import History, TraceSource, read
from ..history.stages import Stage, StoreChange
from . import style
from .time_axis import Time, plot_period

HEIGHT = 1.5
_STAGES = (Stage.API, Stage.ORCHESTRATOR, Stage.ALLOCATOR, Stage.SCHEDULER, Stage.DISPATCHER)
_WAITING = "held back"  # by the restart delay, or until the old task has stopped


class StageSpan(NamedTuple):
    stage: str
    since: Micros
    until: Micros


def find_task(history: History, name: str = "") -> str:
    """Return the ID of the newest task of a service or slot, or else of one with this ID prefix. Else return ""."""
    tasks = history.tasks.by_id
    matches = [id for id, task in tasks.items() if name in ("", task.last.service, task.last.name)]
    matches = matches or [id for id in tasks if id.startswith(name)]
    return max(matches, key=lambda id: tasks[id].created_at, default="")


def created_task(history: History) -> str:
    """Return the ID of the first task that a `create` of the timeline led to, or ""."""
    creates = {sent.seq for sent in history.trace.of(StepSent) if sent.event.entry and sent.event.verb == "create"}
    writes = history.trace.of(TaskChanged) if creates else ()
    return next((write.event.task for write in writes if history.roots[write.seq] in creates), "")


def stage_spans(history: History, task: str) -> list[StageSpan]:
    """Return the stages that the task has passed, up to the start of its container."""
    created = history.tasks.by_id[task].events[0]
    cause = history.trace[created.cause or created.seq]
    since = cause.at
    ends: dict[str, Micros] = {}
    for seq in history.pipeline.steps[task]:
        recorded, action = history.trace[seq], history.actions.get(seq)
        if action is None or seq < cause.seq:
            continue  # a replacement begins with the orchestrator, not with the command that created its service
        if type(recorded.event) is ContainerStarted:
            ends[Stage.AGENT] = recorded.at
            break
        if action.stage is Stage.API and recorded.cause:
            since = history.trace[recorded.cause].at
        if action.change is StoreChange.DESIRED_STATE and recorded.event.desired > TaskState.COMPLETE:
            break  # it was given up before it started
        if action.change is StoreChange.DESIRED_STATE and Stage.DISPATCHER in ends:
            ends.setdefault(_WAITING, recorded.at)
        elif action.stage in _STAGES and (action.change or action.stage is Stage.DISPATCHER):
            ends.setdefault(action.stage, recorded.at)
    spans = []
    for stage, until in ends.items():
        spans.append(StageSpan(str(stage), since, until))
        since = until
    return spans


@style.styled
def stages(
    trace: TraceSource,
    axes: Axes | None = None,
    end: Time | None = None,
    task: str = "",
    *,
    ax: Axes | None = None,
    start: Time | None = None,
) -> Axes:
    """Plot the time that one task spent in each stage, from the API to its agent.

    `task` is a service, a slot such as `web.2`, or a task's ID. Of several tasks, the newest is shown.
    """
    history, axes = read(trace), style.panel_axes(axes or ax, HEIGHT)
    id = find_task(history, task)
    if task and not id:
        raise SwarmsimError(f"`task`: this run has no service or task `{task}`")
    shown = plot_period(history, start, end)
    spans = [s for s in stage_spans(history, id) if shown.since <= s.since and s.until <= shown.until] if id else []
    if not spans:
        style.draw_header(axes, "Stages")
        style.draw_placeholder(axes, "no task was created")
        return axes
    first, total = spans[0].since, max(1, spans[-1].until - spans[0].since)
    for row, (stage, since, until) in enumerate(spans):
        color = style.BLUE if stage in _STAGES else style.OFF
        axes.barh(row + 0.5, (until - since) / 1e6, 0.6, (since - first) / 1e6, color=color, edgecolor=color)
        axes.text((until - first) / 1e6, row + 0.5, f"  {format_range([until - since])}", va="center")
    style.set_up_rows(axes, [span.stage for span in spans])
    axes.set_xlim(0, 1.2 * total / 1e6)  # leaves room for the last label
    axes.set_xlabel("seconds since its first stage began")
    name = style.truncate(history.tasks.by_id[id].last.name, style.width_of(axes) / 2)
    style.draw_header(axes, f"Stages of {name}" + ("" if spans[-1].stage == Stage.AGENT else ", which did not start"))
    return axes
