"""Finds out from the tasks of one service how long single containers took to start and to stop.

A task keeps only the time of its last state. So only a running task shows a start, and only a task that was shut down
shows a stop. Both times include waits, which follow from how the task came to replace the previous one in its slot:

    the task is                        its start began                    the previous one was told to stop
    the first in its slot              when it was created
    part of a `stop-first` update      when the previous one had stopped  when the task was created
    part of a `start-first` update     when it was created                when the task was running
    there because of a drain           when the previous one had stopped  when the task was created
    a restart, or its node was down    after the restart delay

If the previous task of a `stop-first` update is no longer listed, only the sum of its stop and the start is known.
Any other task that fits no row is not used.

Nothing records a pull, so the first task with an image on a node is assumed to have needed the default time for it.
The rest of a longer pull counts as part of the start.

A health check in the image is not in the task's spec, but Swarm waits for it too (`Start` in moby's
daemon/cluster/executor/container/controller.go). So a start that is not used may still be real, and its length is kept.
"""

from collections.abc import Mapping, Sequence
from enum import Enum, StrEnum, auto
from typing import NamedTuple

from swarmsim.api.docker_json.formats import micros
from swarmsim.api.docker_json.shapes import Json
from swarmsim.api.grouping import group_by
from swarmsim.api.health import DEFAULT_INTERVAL, first_verdict, health_check
from swarmsim.api.specs import DEFAULT_BEHAVIOUR, DEFAULT_MONITOR, ContainerSpec, HealthConfig
from swarmsim.api.values import Micros
from swarmsim.machine import SECOND
from swarmsim.swarm.agent.controller import CONVERGE_DELAY, RETRY_DELAY
from swarmsim.swarm.manager.orchestrator.restart import OLD_TASK_TIMEOUT
from swarmsim.world.sim.shutdown import EXIT_KILLED
from ..compose.measured import TOO_LONG, WITH_PULL, WITH_WAIT
from .task_records import SAME_TIME, TaskRecord, TaskRecords, parse_timestamp

PULL: Micros = max(DEFAULT_BEHAVIOUR.pull)
#: The time that a busy engine or manager may need beyond a wait that Docker defines.
_SLACK: Micros = 5 * SECOND
#: The time that a slow pull and slow probes may add to the longest start that a health check allows.
_MAX_EXTRA_START: Micros = 120 * SECOND
#: The longest start without a health check in the spec. The periods of the image's own check are not known.
_MAX_UNCHECKED_START: Micros = 600 * SECOND
_MIN_ENGINE_START: Micros = 100_000
#: The writes of one transaction are at most this far apart.
_SAME_TRANSACTION: Micros = 20_000
_ENDED_BY_ITSELF = ("failed", "complete", "rejected")


class NotUsed(StrEnum):
    """The reason why a task does not show a time."""

    TIMESTAMPS = "a timestamp is missing, out of order or in the future"
    CLOCK = "the node's clock cannot be compared with the leader's"
    RECONNECTED = "the node has reconnected since the start, which overwrites its timestamp"
    NO_HISTORY = "the previous task is no longer listed"
    UNEXPLAINED = "the time includes a wait of unknown length"
    PULL = "a start without a health check cannot be told from the pull"


class Start(NamedTuple):
    time: Micros  # from the end of all waits until the task was running
    assumed_pull: Micros  # the time that was subtracted for a pull
    container: ContainerSpec
    with_stop: bool  # the time also has the stop of the previous task, less the assumed stop


class Stop(NamedTuple):
    time: Micros  # from SIGTERM until the task was shut down
    was_killed: bool


class DiscardedStart(NamedTuple):
    key: str  # one of `measured.DISCARDED_KEYS`
    time: Micros  # from the end of the known waits until the task was running


class _Reason(Enum):
    """The reason why a task replaced the previous one. A drain has the same order as `stop-first`."""

    STOP_FIRST = auto()
    START_FIRST = auto()
    RESTART = auto()
    EMPTY_SLOT = auto()  # nothing ran in the slot, and no delay applied


class _Unusable(Exception):
    def __init__(self, why: NotUsed, start: DiscardedStart | None = None) -> None:
        self.why, self.start = why, start


class Node(NamedTuple):
    created_at: Micros | None = None
    updated_at: Micros | None = None
    #: The time of its last update, unless that only added or removed the address for a task's network.
    changed_at: Micros | None = None
    is_drained: bool = False


class SwarmHistory:
    """The facts about nodes and images that all services share."""

    def __init__(self, records: TaskRecords, nodes: Sequence[Json]) -> None:
        self.clock_errors = records.clock_errors
        #: By node ID and image: the creation of the first task that had a container from that image.
        self.first_uses: dict[tuple[str, str], Micros] = {}
        updates = {node.get("ID", ""): parse_timestamp(node.get("UpdatedAt")) for node in nodes}
        for task in records.tasks:
            if task.created_at is not None and (task.state == "running" or task.container_status.get("ContainerID")):
                key = task.node, task.settings.container.image
                self.first_uses[key] = min(task.created_at, self.first_uses.get(key, task.created_at))
            has_arrived = task.data["Slot"] and _is_close(task.created_at, updates.get(task.node))
            if has_arrived or (task.state == "shutdown" and _is_close(task.reached_at, updates.get(task.node))):
                updates[task.node] = None
        self.nodes = {
            node.get("ID", ""): Node(
                parse_timestamp(node.get("CreatedAt")),
                parse_timestamp(node.get("UpdatedAt")),
                updates[node.get("ID", "")],
                node["Spec"].get("Availability") == "drain",
            )
            for node in nodes
        }


def _is_close(time: Micros | None, other: Micros | None, within: Micros = SAME_TIME) -> bool:
    return time is not None and other is not None and abs(time - other) <= within


class ServiceSamples:
    """The start of each running task, and the latest stop in each slot. Older stops may be those of older versions."""

    def __init__(self, service: Json, tasks: Sequence[TaskRecord], swarm: SwarmHistory) -> None:
        self._service, self._swarm = service, swarm
        self.starts: list[Start] = []
        self.stops: list[Stop] = []
        self.discarded: list[DiscardedStart] = []
        self.not_used: dict[str, NotUsed] = {}  # by task ID
        self._last_updated, self._last_updated_at = self._end_of_update(tasks)
        slots = group_by(tasks, lambda task: task.data["Slot"] or task.node)
        for slot in slots.values():
            self._measure_slot(slot)

    def _measure_slot(self, slot: list[TaskRecord]) -> None:
        if any(task.created_at is None for task in slot):  # the order of the tasks is not known
            self.not_used |= {task.data["ID"]: NotUsed.TIMESTAMPS for task in slot}
            return
        slot.sort(key=self._created_at, reverse=True)
        has_stop = False
        for task, previous in zip(slot, [*slot[1:], None], strict=True):
            if task.is_running:
                try:
                    self.starts.append(self._start(task, previous))
                except _Unusable as error:
                    self.not_used[task.data["ID"]] = error.why
                    self.discarded += [error.start] if error.start else []
            if previous is not None and self._shows_stop(previous, slot[0]) and not has_stop:
                try:
                    if stop := self._stop(previous, task):
                        self.stops.append(stop)
                        has_stop = True
                except _Unusable as error:
                    self.not_used[previous.data["ID"]] = error.why

    def _shows_stop(self, task: TaskRecord, newest: TaskRecord) -> bool:
        """After a rollback, the version that was rolled back says nothing about the one that runs."""
        is_rolled_back = self._is_rollback and task.data.get("Spec") != newest.data.get("Spec")
        return task.state == "shutdown" and not is_rolled_back

    def _created_at(self, task: TaskRecord) -> Micros:
        assert task.created_at is not None, f"task {task.data['ID']} has no place in its slot"
        return task.created_at

    def _reached_at(self, task: TaskRecord) -> Micros:
        if task.reached_at is None:
            is_clock_unknown = self._swarm.clock_errors.get(task.node, 0) is None
            is_before_write = (task.reported_at or 0) < (task.updated_at or 0)
            raise _Unusable(NotUsed.CLOCK if is_clock_unknown and is_before_write else NotUsed.TIMESTAMPS)
        return task.reached_at

    def _running_at(self, task: TaskRecord) -> Micros | None:
        if task.shows_start:
            return self._reached_at(task)
        return self._last_updated_at if task is self._last_updated else None

    def _end_of_update(self, tasks: Sequence[TaskRecord]) -> tuple[TaskRecord | None, Micros | None]:
        """Return the last task of a completed update, and when it ran. A reconnect does not erase that time."""
        status, config = self._service["UpdateStatus"], self._service["Spec"].get("UpdateConfig") or {}
        began_at, ended_at = (parse_timestamp(status.get(key)) for key in ("StartedAt", "CompletedAt"))
        if status.get("State") != "completed" or began_at is None or ended_at is None:
            return None, None
        updated = [task for task in tasks if began_at <= (task.created_at or 0) <= ended_at]
        if not updated or (len(updated) > 1 and config and config.get("Parallelism") != 1):
            return None, None
        delay, monitor = micros(config.get("Delay", 0)), micros(config.get("Monitor", 0)) or DEFAULT_MONITOR
        return max(updated, key=self._created_at), ended_at - delay - (monitor if monitor > delay else delay + SECOND)

    # -- why a task was created --
    def _reason(self, task: TaskRecord, previous: TaskRecord) -> _Reason:
        if previous.state in _ENDED_BY_ITSELF:
            return self._reason_after_exit(task, previous)
        is_update = task.data.get("Spec") != previous.data.get("Spec")
        if previous.state != "shutdown":  # it is still stopping, or its node is down
            if is_update and self._is_start_first:
                return _Reason.START_FIRST
            if not is_update and task.data["Slot"] and not self._node(previous).is_drained:
                return _Reason.RESTART
            raise _Unusable(NotUsed.UNEXPLAINED)
        stopped_at, created_at = self._reached_at(previous), self._created_at(task)
        if stopped_at < created_at - SAME_TIME and (is_update or not task.data["Slot"]):
            return _Reason.EMPTY_SLOT
        running_at = self._running_at(task)
        has_overlapped = running_at is not None and running_at < stopped_at
        may_have_timed_out = stopped_at - created_at > OLD_TASK_TIMEOUT and not self._is_start_first
        if is_update and running_at is None:
            return _Reason.START_FIRST if self._is_start_first else _Reason.STOP_FIRST
        if is_update:
            return _Reason.START_FIRST if has_overlapped and not may_have_timed_out else _Reason.STOP_FIRST
        if not task.data["Slot"]:  # a global task is created when its node is back, and does not wait for the old one
            raise _Unusable(NotUsed.UNEXPLAINED)
        # A drain that has been undone since is told from a short outage of the node by the later change to that node.
        node = self._node(previous)
        was_drained = node.is_drained or (not has_overlapped and (node.updated_at or 0) > stopped_at + _SLACK)
        if was_drained and self._could_stop_in(previous, stopped_at - created_at):
            return _Reason.STOP_FIRST
        if has_overlapped and not self._could_stop_in(previous, stopped_at - created_at):
            return _Reason.RESTART  # its node was down, and came back later
        raise _Unusable(NotUsed.UNEXPLAINED)

    def _reason_after_exit(self, task: TaskRecord, previous: TaskRecord) -> _Reason:
        created_at = self._created_at(task)
        if _is_close(previous.updated_at, created_at, _SAME_TRANSACTION):
            return _Reason.RESTART
        if task.data.get("Spec") != previous.data.get("Spec"):
            if self._reached_at(previous) < created_at - _SLACK - previous.settings.restart_delay:
                return _Reason.EMPTY_SLOT
        elif task.data["Slot"]:  # a global service gets a task without a delay when its node is back
            return _Reason.RESTART
        raise _Unusable(NotUsed.UNEXPLAINED)

    def _reason_without_previous(self, task: TaskRecord) -> _Reason:
        service, created_at = self._service, self._created_at(task)
        if _is_close(created_at, parse_timestamp(service.get("CreatedAt")), SAME_TIME):
            return _Reason.EMPTY_SLOT
        if not task.data["Slot"] and _is_close(created_at, self._node(task).created_at, _SLACK):
            return _Reason.EMPTY_SLOT
        status = service["UpdateStatus"]
        began_at, ended_at = (parse_timestamp(status.get(key)) for key in ("StartedAt", "CompletedAt"))
        if began_at is not None and began_at - SAME_TIME <= created_at <= (ended_at or began_at + SAME_TIME):
            return _Reason.START_FIRST if self._is_start_first else _Reason.STOP_FIRST
        if _is_close(created_at, parse_timestamp(service.get("UpdatedAt"))) and self._is_new_slot(task):
            return _Reason.EMPTY_SLOT
        raise _Unusable(NotUsed.NO_HISTORY)

    def _is_new_slot(self, task: TaskRecord) -> bool:
        replicas = self._service.get("PreviousSpec")
        for key in ("Mode", "Replicated", "Replicas"):
            replicas = replicas.get(key) if isinstance(replicas, Mapping) else None
        return isinstance(replicas, int) and task.data["Slot"] > replicas

    @property
    def _is_rollback(self) -> bool:
        return bool(self._service["UpdateStatus"].get("State", "").startswith("rollback"))

    @property
    def _is_start_first(self) -> bool:
        config = self._service["Spec"].get("RollbackConfig" if self._is_rollback else "UpdateConfig") or {}
        return bool(config.get("Order") == "start-first")

    def _node(self, task: TaskRecord) -> Node:
        return self._swarm.nodes.get(task.node, Node())

    # -- starts --
    def _start(self, task: TaskRecord, previous: TaskRecord | None) -> Start:
        running_at = self._running_at(task)
        if running_at is None:
            raise _Unusable(NotUsed.RECONNECTED)
        if previous is not None and "no longer meets constraints" in previous.data["Status"].get("Err", ""):
            raise _Unusable(NotUsed.UNEXPLAINED)  # its successor has probably waited for a label
        with_stop = previous is None and self._reason_without_previous(task) is _Reason.STOP_FIRST
        released_at = self._created_at(task) if previous is None else self._released_at(task, previous)
        if with_stop:
            released_at = min(running_at, released_at + _until_sigterm(task) + min(DEFAULT_BEHAVIOUR.stop))
        container, node = task.settings.container, self._node(task)
        check = health_check(container)
        if running_at < released_at:
            raise _Unusable(NotUsed.UNEXPLAINED)
        if running_at - self._created_at(task) < _shortest_start(check):
            raise _Unusable(NotUsed.TIMESTAMPS)
        length = running_at - released_at
        if any(time and released_at + _SLACK < time < running_at for time in (node.created_at, node.changed_at)):
            raise _Unusable(NotUsed.UNEXPLAINED, DiscardedStart(WITH_WAIT, length))  # it may have waited for this node
        pulled_at = self._swarm.first_uses[task.node, container.image] + PULL
        pull = min(max(0, pulled_at - released_at), length)
        if check is None and pulled_at - released_at > SAME_TIME:
            raise _Unusable(NotUsed.PULL, DiscardedStart(WITH_PULL, length))
        time = length - pull
        if time > (_MAX_EXTRA_START + first_verdict(check, time).after if check else _MAX_UNCHECKED_START):
            raise _Unusable(NotUsed.UNEXPLAINED, DiscardedStart(TOO_LONG, length))
        return Start(time, pull, container, with_stop)

    def _released_at(self, task: TaskRecord, previous: TaskRecord) -> Micros:
        """Return the time from which nothing but the pull kept the container from starting."""
        created_at, reason = self._created_at(task), self._reason(task, previous)
        if reason is _Reason.STOP_FIRST:
            wait = self._reached_at(previous) - created_at
            if _SLACK < wait < OLD_TASK_TIMEOUT and not self._could_stop_in(previous, wait):
                raise _Unusable(NotUsed.UNEXPLAINED)
            return created_at + max(0, min(wait, OLD_TASK_TIMEOUT))
        if reason is not _Reason.RESTART:
            return created_at
        released_at = created_at + previous.settings.restart_delay
        if previous.node == task.node:  # if the node was down, the task waited until it reported the previous one
            return max(released_at, self._reached_at(previous))
        return released_at

    # -- stops --
    def _stop(self, task: TaskRecord, successor: TaskRecord) -> Stop | None:
        """Return the task's stop, or None if it was not stopped in the ordinary way or its program had not started."""
        stopped_at, replaced_at = self._reached_at(task), self._created_at(successor)
        was_waiting = replaced_at - self._created_at(task) < _SLACK
        if was_waiting or not task.container_status.get("ContainerID"):
            return None
        reason = self._reason(successor, task)
        if reason is _Reason.START_FIRST and (running_at := self._running_at(successor)):
            replaced_at = running_at
        elif reason is not _Reason.STOP_FIRST:
            return None
        if not self._could_stop_in(task, stopped_at - replaced_at):
            raise _Unusable(NotUsed.UNEXPLAINED)
        time = max(0, stopped_at - replaced_at - _until_sigterm(task))
        grace = task.settings.container.stop_grace // SECOND * SECOND
        return Stop(time, task.container_status.get("ExitCode") == EXIT_KILLED and time >= grace - SAME_TIME)

    def _could_stop_in(self, task: TaskRecord, time: Micros) -> bool:
        return -SAME_TIME <= time - _until_sigterm(task) <= task.settings.container.stop_grace + _SLACK


def _shortest_start(check: HealthConfig | None) -> Micros:
    """Return the time before which no task can be running. Engines before 25.0 ignore `start_interval`."""
    if check is None:
        return _MIN_ENGINE_START
    return min(first_verdict(check, 0).after, check.interval or DEFAULT_INTERVAL)


def _until_sigterm(task: TaskRecord) -> Micros:
    """Return how long the agent takes to end its wait for the container, and to take it out of the load balancers."""
    return RETRY_DELAY + (CONVERGE_DELAY if task.data.get("NetworksAttachments") else 0)
