"""Services over time: what is wanted of them, what the store says, and how many of their tasks serve.

A task serves while Docker sends it traffic: once its container runs and, with a health check, is healthy; until its own
node takes it out of the load balancers, which is 2 s before the container is told to stop, or until it ends by itself.
It does not serve while its container is failing: because it hangs, or because a service that it needs is not serving.
Nor does it serve before its program accepts connections (`x-sim: {listen}`), with or without a health check.
"""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Callable
from heapq import heappop, heappush
from typing import NamedTuple

from ..api import task_state
from ..api.states import TaskState, UpdateState
from ..api.values import Micros
from ..trace.events import (
    ContainerBoots,
    ContainerExited,
    ContainerFailing,
    ContainerHealthChanged,
    ContainerRecovered,
    ContainerStarted,
    EndpointDropped,
    EndpointLearned,
    ServiceChanged,
    TaskChanged,
)
from ..trace.recorder import Recorded
from .step_function import StepFunction

Handler = Callable[[Recorded], None]


class Level(NamedTuple):
    """From `at` on so many tasks serve, and so many shall. `seq`: of the event that made it so."""

    at: Micros
    seq: int
    serving: int
    wanted: int


class Pending(NamedTuple):
    """A task that was wanted and had no node, from `start` until `end` (None: to the end), with its error."""

    start: Micros
    end: Micros | None
    error: str


class Served(NamedTuple):
    """A time in which one task served. `until` None: to the end."""

    service: str
    node: str
    since: Micros
    until: Micros | None


class Service:
    """One service by its name. If it is removed and created again, what is left of the one before is not its own."""

    def __init__(self, name: str) -> None:
        self.name = name
        self.event: ServiceChanged | None = None  # the latest one
        self.events: list[Recorded] = []
        self.stored: StepFunction[bool] = StepFunction(False)  # is it in the store, and so on docker's list?
        self.levels: list[Level] = []
        self.running: StepFunction[int] = StepFunction(0)  # containers
        self.serving: StepFunction[int] = StepFunction(0)  # tasks that get traffic
        self.wanted: StepFunction[int] = StepFunction(0)
        self.listed: StepFunction[int] = StepFunction(0)  # RUNNING by the store: what `docker service ls` counts
        self.started: list[Micros] = []  # when containers began to run
        self.update: StepFunction[UpdateState | None] = StepFunction(None)
        self.tasks_in: dict[TaskState, StepFunction[int]] = {}  # tasks in the store, by observed state
        self.completed: StepFunction[int] = StepFunction(0)  # of a job: tasks of its present iteration
        self.tasks: set[str] = set()  # by id
        self.former: set[str] = set()  # tasks of services that had its name before
        self._slots: dict[str, int] = {}  # of a global service: task's name -> how many of that name are wanted
        self._pending: list[Pending] = []
        self._waiting: dict[str, tuple[Micros, str]] = {}  # task -> since when it has no node, and its error

    @property
    def mode(self) -> str:
        return self.event.mode if self.event is not None else ""

    @property
    def removed(self) -> bool:
        return self.event is not None and self.event.action == "REMOVE"

    @property
    def is_job(self) -> bool:
        return self.mode.endswith("job")

    def at(self, time: Micros) -> Level:
        """The level after the whole microsecond."""
        i = bisect_right(self.levels, time, key=lambda level: level.at)
        return self.levels[i - 1] if i else Level(0, 0, 0, 0)

    def spec_at(self, seq: int) -> ServiceChanged | None:
        """What the store held of the service at that event."""
        i = bisect_right(self.events, seq, key=lambda recorded: recorded.seq)
        return self.events[i - 1].event if i else None

    def updating(self, seq: int) -> bool:
        """Was an update of it, or a rollback, under way at that event?"""
        spec = self.spec_at(seq)
        return spec is not None and spec.update in (UpdateState.UPDATING, UpdateState.ROLLBACK_STARTED)

    def pending(self, error: str = "") -> StepFunction[int]:
        """Tasks that are wanted and have no node; with `error`, those whose status says so."""
        changes: dict[Micros, int] = {}
        for start, end, said in (*self._pending, *(Pending(since, None, e) for since, e in self._waiting.values())):
            if error in said:
                changes[start] = changes.get(start, 0) + 1
                if end is not None:
                    changes[end] = changes.get(end, 0) - 1
        found = StepFunction(0)
        for at in sorted(changes):
            found.put(at, found.now + changes[at])
        return found

    # -- what happens --
    def changed(self, recorded: Recorded) -> None:
        e: ServiceChanged = recorded.event
        if e.action == "CREATE" and self.removed:
            self._begin_anew(recorded.at)
        if self.event is None or self.event.iteration != e.iteration:
            self.completed.put(recorded.at, 0)
        self.event = e
        self.events.append(recorded)
        self.update.put(recorded.at, e.update)
        self.stored.put(recorded.at, e.action != "REMOVE")
        self._level(recorded)

    def _begin_anew(self, at: Micros) -> None:
        self.former |= self.tasks
        self.tasks.clear()
        self._slots.clear()
        for since, error in self._waiting.values():
            self._pending.append(Pending(since, at, error))
        self._waiting.clear()
        for count in (self.running, self.serving, self.listed, *self.tasks_in.values()):
            count.put(at, 0)

    def container(self, recorded: Recorded, change: int) -> None:
        if recorded.event.task in self.former:
            return
        self.running.put(recorded.at, self.running.now + change)
        assert self.running.now >= 0, f"{self.running.now} containers of {self.name} run at {recorded.at}"
        if change > 0:
            self.started.append(recorded.at)

    def serves(self, recorded: Recorded, change: int) -> None:
        if recorded.event.task in self.former:
            return
        self.serving.put(recorded.at, self.serving.now + change)
        self._level(recorded)

    def task_changed(self, recorded: Recorded, before: TaskChanged | None) -> None:
        """`before`: what the store held of the task until now."""
        e: TaskChanged = recorded.event
        if e.task in self.former:
            return
        if before is None:
            self.tasks.add(e.task)
        was = None if before is None or before.action == "REMOVE" else before.now
        now = None if e.action == "REMOVE" else e.now
        if was is not now:
            self._state(recorded.at, e, was, now)
        if self.mode == "global" and is_wanted(e) != is_wanted(before):
            self._slot(e.name, 1 if is_wanted(e) else -1)
            self._level(recorded)
        self._wait(recorded.at, e)

    def _state(self, at: Micros, e: TaskChanged, was: TaskState | None, now: TaskState | None) -> None:
        for state, change in ((was, -1), (now, 1)):
            if state is not None:
                count = self.tasks_in.get(state)
                if count is None:
                    count = self.tasks_in[state] = StepFunction(0)
                count.put(at, count.now + change)
                if state is task_state.RUNNING:
                    self.listed.put(at, count.now)
        if now is task_state.COMPLETE and e.iteration is not None and self.event is not None:
            if e.iteration == self.event.iteration:
                self.completed.put(at, self.completed.now + 1)

    def _slot(self, name: str, change: int) -> None:
        count = self._slots.get(name, 0) + change
        if count > 0:
            self._slots[name] = count
        else:
            self._slots.pop(name, None)

    def _wait(self, at: Micros, e: TaskChanged) -> None:
        pending = e.now < task_state.ASSIGNED and is_wanted(e)
        known = self._waiting.get(e.task)
        if known is not None and (not pending or known[1] != e.error):
            del self._waiting[e.task]
            self._pending.append(Pending(known[0], at, known[1]))
            known = None
        if pending and known is None:
            self._waiting[e.task] = (at, e.error)

    def _level(self, recorded: Recorded) -> None:
        """Keep the level, if this event changed it. A job wants no number of containers at any one time.

        A global service that has had tasks wants at least one: it is down, not complete, when its last node is gone.
        """
        wanted = 0
        if self.event is not None and not self.removed and not self.is_job:
            wanted = (len(self._slots) or int(bool(self.tasks))) if self.mode == "global" else self.event.replicas
        level = Level(recorded.at, recorded.seq, self.serving.now, wanted)
        if not self.levels or self.levels[-1][2:] != level[2:]:
            self.levels.append(level)
            self.wanted.put(recorded.at, wanted)


def is_wanted(e: TaskChanged | None) -> bool:
    """Is the task in the store, and shall it go on?"""
    return e is not None and e.action != "REMOVE" and e.desired < task_state.SHUTDOWN


class Services:
    """All services by name, in the order of their creation."""

    def __init__(self) -> None:
        self.by_name: dict[str, Service] = {}
        self.served: dict[str, list[Served]] = {}  # by task
        self._unproven: dict[str, None] = {}  # tasks whose health check has not decided yet
        self._shut_down: set[str] = set()  # tasks that shall stop, whether or not their container has started
        self._running: dict[str, ContainerStarted] = {}  # by task
        self._routed: set[str] = set()  # tasks that get traffic
        self._failing: set[str] = set()  # tasks that get traffic in vain, or would
        self._booting: dict[str, Micros] = {}  # tasks that accept no connections yet -> how long that takes
        self._listens: list[tuple[Micros, int, Recorded]] = []  # a heap: when, and the start of the container
        self.handlers: dict[type, Handler] = {
            ServiceChanged: self._changed,
            ContainerBoots: self._boots,
            ContainerStarted: self._started,
            ContainerExited: self._exited,
            ContainerHealthChanged: self._health,
            ContainerFailing: self._fails,
            ContainerRecovered: self._recovered,
            EndpointDropped: self._dropped,
            EndpointLearned: self._learned,
            TaskChanged: self._task,
        }

    def get(self, name: str) -> Service:
        service = self.by_name.get(name)
        if service is None:
            service = self.by_name[name] = Service(name)
        return service

    def _changed(self, recorded: Recorded) -> None:
        self.get(recorded.event.service).changed(recorded)

    def advance(self, to: Micros) -> None:
        """Let programs begin to listen when it is time. No event marks that, so their start counts as the cause."""
        while self._listens and self._listens[0][0] <= to:
            at, _, started = heappop(self._listens)
            if self._booting.pop(started.event.task, None) is not None:
                self._update(started._replace(at=at))

    def _boots(self, recorded: Recorded) -> None:
        self._booting[recorded.event.task] = recorded.event.takes

    def _started(self, recorded: Recorded) -> None:
        e: ContainerStarted = recorded.event
        self.get(e.service).container(recorded, 1)
        self._running[e.task] = e
        if e.task in self._booting:
            heappush(self._listens, (recorded.at + self._booting[e.task], recorded.seq, recorded))
        if e.task not in self._unproven:
            self._routed.add(e.task)
        self._update(recorded)

    def _exited(self, recorded: Recorded) -> None:
        e: ContainerExited = recorded.event
        self.get(e.service).container(recorded, -1)
        self._routed.discard(e.task)
        self._update(recorded)
        self._running.pop(e.task, None)
        self._unproven.pop(e.task, None)
        self._booting.pop(e.task, None)
        self._failing.discard(e.task)

    def _fails(self, recorded: Recorded) -> None:
        self._failing.add(recorded.event.task)
        self._update(recorded)

    def _recovered(self, recorded: Recorded) -> None:
        self._failing.discard(recorded.event.task)
        self._update(recorded)

    def _health(self, recorded: Recorded) -> None:
        e: ContainerHealthChanged = recorded.event
        if e.health == "starting":
            self._unproven[e.task] = None
        elif e.health == "healthy" and self._unproven.pop(e.task, 0) is None and e.task not in self._shut_down:
            self._routed.add(e.task)
            self._update(recorded)

    def _task(self, recorded: Recorded) -> None:
        """A task that shall stop before it was healthy is not put into the load balancers, if its node knows that."""
        e: TaskChanged = recorded.event
        if e.desired >= task_state.SHUTDOWN:
            self._shut_down.add(e.task)

    def _learned(self, recorded: Recorded) -> None:
        """A node that is cut off from the managers announces a task that they have already shut down."""
        e: EndpointLearned = recorded.event
        if e.task not in self._routed and e.task in self._running and self._running[e.task].node == e.node:
            self._routed.add(e.task)
            self._update(recorded)

    def _dropped(self, recorded: Recorded) -> None:
        """Other nodes' load balancers follow within moments, by gossip."""
        e: EndpointDropped = recorded.event
        if e.task in self._routed and self._running[e.task].node == e.node:
            self._routed.discard(e.task)
            self._update(recorded)

    def _update(self, recorded: Recorded) -> None:
        """Record that the event's task has begun or ceased to serve, if it has."""
        task = recorded.event.task
        serves = task in self._routed and task not in self._failing and task not in self._booting
        times = self.served.get(task)
        if times and times[-1].until is None:
            if not serves:
                times[-1] = times[-1]._replace(until=recorded.at)
                self.get(times[-1].service).serves(recorded, -1)
        elif serves:
            started = self._running[task]
            self.served.setdefault(task, []).append(Served(started.service, started.node, recorded.at, None))
            self.get(started.service).serves(recorded, 1)
