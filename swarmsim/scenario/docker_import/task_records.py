"""Reads the tasks of a real swarm as records whose times are all on the leader's clock.

A task has three timestamps. The leader sets `CreatedAt` and `UpdatedAt`, and the node sets `Status.Timestamp` when the
task reaches its state. Neither of the last two is enough on its own: the node's clock may be wrong, and `UpdatedAt`
moves with any later write, which happens to all of a node's tasks when it reconnects or the leader changes.

The *lag* of a task is `UpdatedAt` minus `Status.Timestamp`. It is the error of the node's clock plus the time until the
last write, so the tasks of one node together show which of the two it is.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from typing import Any, NamedTuple

from swarmsim.api.docker_json.formats import micros
from swarmsim.api.docker_json.shapes import Always, Json, Pointer, read_all
from swarmsim.api.grouping import group_by
from swarmsim.api.specs import DEFAULT_RESTART_DELAY, ContainerSpec, HealthConfig
from swarmsim.api.values import Micros
from swarmsim.machine import SECOND

#: Two writes that belong together, such as a node's report and the leader's commit, are at most this far apart.
SAME_TIME: Micros = SECOND
#: A node reports its tasks again within this time after it has reconnected.
_REPORT_AFTER_RECONNECT: Micros = 5 * SECOND
#: No container takes this long to start, so a clock that is this far behind would put a state before its task.
_MAX_HIDDEN_ERROR: Micros = 600 * SECOND
_DAY: Micros = 86_400 * SECOND
#: Nodes are updated whenever their certificates are renewed, so a time this long after the last update is not real.
_FUTURE: Micros = 366 * _DAY
_MAX_KNOWN_SPECS = 8
_EPOCH = datetime(1970, 1, 1, tzinfo=UTC)

_HEALTH_CHECK = {"Test": [str], **dict.fromkeys(("Interval", "StartPeriod", "StartInterval", "Retries"), int)}
_SPEC = {
    "ContainerSpec": Always({"Image": Always(str), "Healthcheck": _HEALTH_CHECK, "StopGracePeriod": Pointer(int)}),
    "RestartPolicy": Always({"Delay": Pointer(int)}),
}


def parse_timestamp(value: Any) -> Micros | None:
    """Parse RFC 3339. Return None for anything else, including the zero time that Go prints for a missing one."""
    try:
        moment = value if isinstance(value, datetime) else datetime.fromisoformat(value)
    except TypeError, ValueError:
        return None
    if moment.tzinfo is None or moment.year <= _EPOCH.year:
        return None
    return (moment - _EPOCH) // timedelta(microseconds=1)


class TaskSettings(NamedTuple):
    """The parts of a task's spec that decide its waits."""

    container: ContainerSpec  # only its image, health check and grace period
    restart_delay: Micros

    @classmethod
    def of(cls, spec: Any) -> TaskSettings:
        data, _ = read_all(spec if isinstance(spec, Mapping) else {}, _SPEC)
        container, check = data["ContainerSpec"], None
        if keys := container.get("Healthcheck"):
            check = HealthConfig(
                tuple(keys.get("Test", ())),
                _duration(keys, "Interval"),
                start_period=_duration(keys, "StartPeriod"),
                start_interval=_duration(keys, "StartInterval"),
                retries=max(0, keys.get("Retries", 0)),
            )
        delay, grace = _duration(data["RestartPolicy"], "Delay"), _duration(container, "StopGracePeriod")
        spec = ContainerSpec(container["Image"], healthcheck=check, stop_grace_period=grace)
        return cls(spec, DEFAULT_RESTART_DELAY if delay is None else delay)


def _duration(data: Json, key: str) -> Micros | None:
    return max(0, micros(data[key])) if key in data else None


@dataclass(slots=True)
class TaskRecord:
    data: Json
    settings: TaskSettings
    created_at: Micros | None
    updated_at: Micros | None
    reported_at: Micros | None  # on the node's clock
    #: When it reached its state, on the leader's clock. None if the timestamps do not show that.
    reached_at: Micros | None = None

    @property
    def node(self) -> str:
        return str(self.data["NodeID"])

    @property
    def state(self) -> str:
        return str(self.data["Status"]["State"])

    @property
    def is_running(self) -> bool:
        """Whether it runs and is meant to. A task on a node that is down keeps its last state."""
        return self.state == str(self.data["DesiredState"]) == "running"

    @property
    def shows_start(self) -> bool:
        """Whether it is running, and its timestamp is still that of its start.

        A node that reconnects, as all do after an election, reports its running tasks with a new timestamp and the
        exit code -1 (seen on Docker 29.7.2).
        """
        return self.is_running and not self.container_status.get("ExitCode")

    @property
    def container_status(self) -> Mapping[str, Any]:
        status = self.data["Status"].get("ContainerStatus")
        return status if isinstance(status, Mapping) else {}


class _Report(NamedTuple):
    lag: Micros
    updated_at: Micros
    is_before_creation: bool  # the node's timestamp is earlier than the task


class TaskRecords:
    """The tasks of a swarm. `clock_errors` says by node ID how far a clock is behind, or None if that is unknown."""

    def __init__(self, tasks: Sequence[Json], nodes: Sequence[Json]) -> None:
        node_updates = {node.get("ID"): parse_timestamp(node.get("UpdatedAt")) for node in nodes}
        last_update = max(filter(None, node_updates.values()), default=None)
        self._future = None if last_update is None else last_update + _FUTURE
        self._settings: dict[str, list[tuple[Any, TaskSettings]]] = {}  # by service ID: the latest specs that were read
        self.tasks = list(map(self._read, tasks))
        by_node = group_by(self.tasks, lambda task: task.node)
        self.clock_errors = {node: _clock_error(own, node_updates.get(node)) for node, own in by_node.items() if node}
        for task in self.tasks:
            task.reached_at = _reached_at(task, self.clock_errors.get(task.node, 0))
        for node, own in by_node.items():
            _drop_lone_lag(own, node_updates.get(node))

    def _read(self, task: Json) -> TaskRecord:
        stamps = task.get("CreatedAt"), task.get("UpdatedAt"), task["Status"].get("Timestamp")
        created_at, updated_at, reported_at = map(self._timestamp, stamps)
        if created_at is None or updated_at is None or updated_at < created_at:
            updated_at = reported_at = None
        return TaskRecord(task, self._settings_of(task), created_at, updated_at, reported_at)

    def _settings_of(self, task: Json) -> TaskSettings:
        """Read the task's spec, unless another task of the service had the same, as most do."""
        spec, known = task.get("Spec"), self._settings.setdefault(task["ServiceID"], [])
        for other, settings in known:
            if other == spec:
                return settings
        known[:] = [(spec, TaskSettings.of(spec)), *known[:_MAX_KNOWN_SPECS]]
        return known[0][1]

    def _timestamp(self, value: Any) -> Micros | None:
        time = parse_timestamp(value)
        return None if time is None or (self._future is not None and time > self._future) else time


def _clock_error(tasks: Sequence[TaskRecord], node_updated_at: Micros | None) -> Micros | None:
    """Return how far the node's clock is behind the leader's, or None if the node's tasks do not show that."""
    reports = sorted(
        _Report(task.updated_at - task.reported_at, task.updated_at, task.reported_at < task.created_at - SAME_TIME)
        for task in tasks
        if task.created_at is not None and task.updated_at is not None and task.reported_at is not None
        if task.is_running or task.state != "running"  # the order to stop is certainly a later write
    )
    if not reports or any(abs(report.lag) <= SAME_TIME for report in reports):
        return 0
    least, *others = reports
    # A wrong clock gives the same lag at different times. A later write gives different lags at the same time.
    same_lag = [abs(other.lag - least.lag) <= SAME_TIME for other in others]
    same_time = [abs(other.updated_at - least.updated_at) <= SAME_TIME for other in others]
    if least.lag < 0:  # no write can explain this
        return least.lag if any(same_lag) or (not others and -least.lag < _DAY) else None
    if any(report.is_before_creation for report in reports):
        return least.lag
    if least.lag > _MAX_HIDDEN_ERROR:
        return 0
    if any(lag and not time for lag, time in zip(same_lag, same_time, strict=True)):
        return least.lag
    has_reconnected = _follows_reconnect(least.updated_at, node_updated_at)
    was_rewritten = any(time and not lag for lag, time in zip(same_lag, same_time, strict=True))
    return 0 if has_reconnected or was_rewritten else None


def _drop_lone_lag(tasks: Sequence[TaskRecord], node_updated_at: Micros | None) -> None:
    """Distrust the start of the only running task on a node that was written later than it was reported.

    A later write affects all the tasks of a node, or follows a reconnect. Otherwise the node's clock has jumped.
    """
    late = [task for task in tasks if task.is_running and task.reached_at not in (None, task.updated_at)]
    if len(late) == 1 and not _follows_reconnect(late[0].updated_at or 0, node_updated_at):
        late[0].reached_at = None


def _follows_reconnect(written_at: Micros, node_updated_at: Micros | None) -> bool:
    return node_updated_at is not None and 0 < written_at - node_updated_at <= _REPORT_AFTER_RECONNECT


def _reached_at(task: TaskRecord, clock_error: Micros | None) -> Micros | None:
    if clock_error is None or task.created_at is None or task.updated_at is None or task.reported_at is None:
        return None
    time = task.reported_at + clock_error
    if not task.created_at - SAME_TIME <= time <= task.updated_at + SAME_TIME:
        return None
    return task.updated_at if task.updated_at - time <= SAME_TIME else time
