"""Arranges a service's tasks in one lane for each slot, or for each node of a global service, with what to mark."""

from collections.abc import Callable, Iterator
from typing import NamedTuple

from swarmsim.api.grouping import group_by
from swarmsim.api.states import TaskState
from swarmsim.api.values import Micros
from swarmsim.text import natural_key
from swarmsim.trace.events import ContainerExited, ContainerStarted, TaskChanged
from ..history import History
from ..history.paths import overlaps
from ..history.services import should_run
from ..history.step_function import Period, clip_periods, merge_periods, subtract_periods
from ..history.tasks import TaskHistory, with_readable_name

#: A shorter difference between the store and a node is only the time that a report takes.
NOTABLE: Micros = 1_000_000


class Life(NamedTuple):
    """The periods of one task. In the rare case that it runs on a second node, that container gets its own."""

    last: TaskChanged
    node: str
    exit: str  # how its container ended, unless an agent stopped it or its host crashed
    wait: Period  # from its creation until its container starts, or it is given up
    released: Micros  # within its wait: from then on, its node may start it
    container: list[Period]
    counted: list[Period]  # it is RUNNING in the store, and should be
    given_up: list[Period]  # it is RUNNING in the store, but should not be
    problem: str  # Docker's own reason why it does not start
    why_held: str

    @property
    def until(self) -> Micros:
        return max(period.until for period in (self.wait, *self.container, *self.counted, *self.given_up))

    @property
    def dead_but_counted(self) -> list[Period]:
        return [each for each in subtract_periods(self.counted, self.container) if each.length >= NOTABLE]


class Container(NamedTuple):
    period: Period
    exit: str = ""


class Lane(NamedTuple):
    name: str
    rows: list[list[Life]]  # the tasks of a row do not overlap
    copies: list[Period]  # in which it has two containers

    @property
    def lives(self) -> list[Life]:
        return [life for row in self.rows for life in row]

    def interest(self, shown: Period) -> int:
        """Return 2 if it has a mark, 0 if one container runs throughout, apart from a first start, and otherwise 1."""
        if self.copies or any(life.dead_but_counted or life.problem for life in self.lives):
            return 2
        first, *others = self.lives
        began_before = first.wait.since <= shown.since + NOTABLE
        return int(bool(others) or not began_before or not first.container or first.container[-1].until < shown.until)


def task_lanes(history: History, service: str, shown: Period) -> list[Lane]:
    def lane_of(life: Life) -> str:
        is_global = history.services.by_name[service].mode.startswith("global")
        return life.last.node if is_global else str(with_readable_name(life.last, history).name)

    tasks = (task for task in history.tasks.by_id.values() if task.last.service == service)
    containers = _containers(history, service, shown.until)
    created = (task for task in tasks if task.created_at < shown.until)
    lives = (
        life for task in created for life in _lives(history, task, containers.get(task.last.task, {}), shown.until)
    )
    by_lane = group_by((life for life in lives if life.until > shown.since), lane_of)
    return [_lane(name, by_lane[name], shown) for name in sorted(by_lane, key=natural_key)]


def _lane(name: str, lives: list[Life], shown: Period) -> Lane:
    rows: list[list[Life]] = []
    for life in lives:
        if (row := next((row for row in rows if row[-1].until <= life.wait.since + shown.length // 200), None)) is None:
            rows.append(row := [])
        row.append(life)
    copies = clip_periods(overlaps((period for life in lives for period in life.container), 2), shown)
    return Lane(name, rows, [period for period in copies if period.length >= NOTABLE // 2])


def _containers(history: History, service: str, end: Micros) -> dict[str, dict[str, Container]]:
    """Return the containers by task and node."""
    containers: dict[str, dict[str, Container]] = {}
    for recorded in history.trace.of(ContainerStarted, ContainerExited):
        at, e = recorded.at, recorded.event
        if e.service == service and at < end:
            own = containers.setdefault(e.task, {})
            if type(e) is ContainerStarted:
                own[e.node] = Container(Period(at, end))
            elif e.node in own:
                text = {"exited": f"exit {e.code}", "killed": "killed"}.get(e.why, "")
                own[e.node] = Container(Period(own[e.node].period.since, at), text)
    return containers


def _lives(history: History, task: TaskHistory, containers: dict[str, Container], end: Micros) -> Iterator[Life]:
    def stored(holds: Callable[[TaskChanged], bool]) -> list[Period]:
        return merge_periods(_periods_in_store(task, holds, end))

    own = containers.get(task.last.node)
    container = [own.period] if own else []
    wanted = stored(lambda e: should_run(e) and e.now < TaskState.RUNNING)
    ends_wait = container[0].since if container else wanted[-1].until if wanted else task.created_at
    startable = stored(lambda e: e.now >= TaskState.ASSIGNED and e.desired is TaskState.RUNNING)
    yield Life(
        task.last,
        task.last.node,
        own.exit if own else "",
        Period(task.created_at, max(task.created_at, ends_wait)),
        min(startable[0].since, ends_wait) if startable else ends_wait,
        container,
        stored(lambda e: e.now is TaskState.RUNNING and should_run(e)),
        stored(lambda e: e.now is TaskState.RUNNING and not should_run(e)),
        _problem(history, task, ends_wait),
        _why_held(history, task, ends_wait),
    )
    for node, (period, text) in containers.items():
        if node != task.last.node:
            yield Life(
                task.last, node, text, Period(period.since, period.since), period.since, [period], [], [], "", ""
            )


def _periods_in_store(task: TaskHistory, holds: Callable[[TaskChanged], bool], end: Micros) -> Iterator[Period]:
    for write, until in zip(task.events, [*(later.at for later in task.events[1:]), end], strict=True):
        if write.at < end and write.event.action != "REMOVE" and holds(write.event):
            yield Period(write.at, min(until, end))


def _problem(history: History, task: TaskHistory, until: Micros) -> str:
    if failed := next((w.event for w in reversed(task.events) if w.at <= until and w.event.error), None):
        return f"{failed.now.name.lower()}: {failed.error}"
    unallocated = history.tasks.unallocated.get(task.last.task)
    return f"new: {unallocated}" if unallocated else ""


def _why_held(history: History, task: TaskHistory, until: Micros) -> str:
    held = sum(period.length for period in _periods_in_store(task, lambda e: e.desired is TaskState.READY, until))
    restart = history.tasks.restarts.get(task.last.task)
    if restart and 0 < held <= restart.delay + NOTABLE:
        return "restart delay"
    return "held back" if held else ""
