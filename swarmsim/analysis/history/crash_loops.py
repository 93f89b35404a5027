"""Finds the periods in which a service's containers keep exiting (docs/measures.md#crash-loops).

Each crash is a separate short outage, so the measure "recovery" alone makes such a service look restored. A crash loop
joins these outages and the times between them. It has one of three causes:

- A version of the service is configured to exit (`x-sim: {run, exit}` in the stack file). Every such exit is a *crash*,
  whatever its code, unless the container has finished (see `replicas`).
- Containers on a full node kill each other: each replacement makes the kernel kill another container.
- The containers exit, or fail their requests, because a service that they need is in a crash loop.

Containers that a timeline fault kills never form a crash loop, however often that happens. Nor do those whose
`run` time is longer than `MAX_LOOP_GAP`: each of their exits is an outage of its own.

A loop begins with an outage that has a crash. It goes on through further outages, and while a container serves whose
version has already crashed, or which the kernel later kills for the replacement of another that it had killed. A
service whose containers begin to miss a needed service during its loop shares the rest of that loop.

`restored_within` times a loop as a whole, or from `from` if it is under way then. Without `until`, its verdict is
UNKNOWN if the run ends before any container of a running version has reached the end of its `run` time.
"""

from bisect import bisect_left, bisect_right
from typing import TYPE_CHECKING, NamedTuple

from swarmsim.api.values import Micros
from swarmsim.trace.events import ContainerExited, ContainerFailing, ContainerStarted, FaultEnded, OutOfMemory
from swarmsim.trace.recorder import Recorded, Trace
from .downtime import outage_periods
from .endings import finishes_with_code_0
from .reasons import View
from .step_function import FOREVER, Period, merge_periods

if TYPE_CHECKING:
    from . import History

#: A container that serves for longer than this between two exits is not in a loop.
MAX_LOOP_GAP: Micros = 600_000_000
#: A service's name, and the fingerprint of its task template.
Version = tuple[str, str]


class TimedContainer(NamedTuple):
    """A container that is running at the end of the run, but will exit when its `run` time is over."""

    service: str
    task: str
    node: str
    started: Micros
    exits_by: Micros  # the latest time at which its `run` time can be over
    has_precedent: bool  # another container of its version has already exited, so the exit code is known
    will_crash: bool  # that exit was a crash, and part of a loop


class CrashLoops:
    """The crash loops of all services of one run."""

    def __init__(self, history: History) -> None:
        self._history = history
        self._exited: set[Version] = set()
        self._crashed: set[Version] = set()
        self._first_crash: dict[Version, Micros] = {}  # of the versions that crash in a loop
        #: service -> a service that it needs -> the times at which a container began to fail for lack of that one.
        self._dependency_failures: dict[str, dict[str, list[Micros]]] = {}
        self._loops: dict[tuple[str, View], list[Period]] = {}
        #: By service: the instants at which containers crashed, and the periods in which such containers served.
        self._crash_periods: dict[str, list[Period]] = {}
        for exited in history.trace.of(ContainerExited):
            if has_reached_run_time(exited, history.trace):
                self._read_exit(exited)
        for recorded in history.trace.of(ContainerFailing):
            failing = recorded.event
            self._dependency_failures.setdefault(failing.service, {}).setdefault(failing.needs, []).append(recorded.at)
        for task in history.services.served:
            if (first_crash := self._first_crash.get(self._version(task))) is not None:
                self._add_crash_periods(task, first_crash)
        self._read_memory_kills()

    def of(self, service: str, view: View = View.AVAILABLE) -> list[Period]:
        """Return the service's crash loops in order. One that lasts to the end has `until` set to `FOREVER`."""
        if (service, view) not in self._loops:
            self._loops[service, view] = []  # this ends the recursion if services need each other
            loops = list(self._crash_periods.get(service, ()))
            for needed, times in self._dependency_failures.get(service, {}).items():
                for loop in self.of(needed):
                    during = [at for at in times if loop.since <= at < loop.until]
                    if during:
                        loops.append(Period(during[0], loop.until))
            self._loops[service, view] = _joined(loops, outage_periods(self._history, service, view)) if loops else []
        return self._loops[service, view]

    def final_version_crashes(self, service: str) -> bool:
        spec = self._history.services.by_name[service].event
        return spec is not None and (service, spec.template) in self._crashed

    def timed_containers(self) -> list[TimedContainer]:
        """Return the running containers that have a `run` time, except those of jobs."""
        containers = []
        for task, node in self._history.tasks.containers.items():
            version = self._version(task)
            spec = self._history.replicas.versions.get(version)
            if spec is not None and spec.ends_alone and not spec.mode.endswith("job"):
                started = self._history.tasks.by_id[task].container.times[-1]
                exits_by = started + spec.run_time
                has_precedent, will_crash = version in self._exited, version in self._first_crash
                containers.append(
                    TimedContainer(
                        service=spec.service,
                        task=task,
                        node=node,
                        started=started,
                        exits_by=exits_by,
                        has_precedent=has_precedent,
                        will_crash=will_crash,
                    )
                )
        return containers

    def _version(self, task: str) -> Version:
        task_history = self._history.tasks.by_id.get(task)
        return ("", "") if task_history is None else (task_history.last.service, task_history.last.template)

    def _read_exit(self, recorded: Recorded) -> None:
        exited: ContainerExited = recorded.event
        version = self._version(exited.task)
        self._exited.add(version)
        spec = self._history.replicas.versions.get(version)
        if exited.code or (spec is not None and spec.ends_alone and not finishes_with_code_0(spec)):
            self._crashed.add(version)
            if spec is not None and spec.run_time > MAX_LOOP_GAP:
                return
            self._first_crash.setdefault(version, recorded.at)
            self._crash_periods.setdefault(exited.service, []).append(Period(recorded.at, recorded.at))

    def _read_memory_kills(self) -> None:
        """Find the containers that were killed to make room for the replacement of another killed container."""
        killed: set[str] = set()
        first_kill: dict[str, Micros] = {}
        for recorded in self._history.trace.of(OutOfMemory):
            victim: OutOfMemory = recorded.event
            cause = self._history.trace[recorded.cause].event if recorded.cause else None
            if not isinstance(cause, ContainerStarted):
                continue
            first_kill.setdefault(victim.service, recorded.at)
            restart = self._history.tasks.restarts.get(cause.task)
            if restart is not None and restart.task in killed:
                self._add_crash_periods(victim.task, first_kill[victim.service])
            killed.add(victim.task)

    def _add_crash_periods(self, task: str, since: Micros) -> None:
        """Record the periods in which the task served, from `since` on, as parts of a crash loop."""
        for served in self._history.services.served.get(task, ()):
            until = FOREVER if served.until is None else served.until
            if until >= since:
                self._crash_periods.setdefault(served.service, []).append(Period(max(since, served.since), until))


def _joined(parts: list[Period], outages: list[Period]) -> list[Period]:
    """Merge the parts of crash loops with the outages that they touch, and drop the other outages."""
    starts = sorted(part.since for part in parts)
    merged = (period for period in merge_periods([*parts, *outages]) if period.length)
    # Keep the periods in which at least one of the parts starts.
    return [period for period in merged if bisect_left(starts, period.since) < bisect_right(starts, period.until)]


def has_reached_run_time(exited: Recorded, trace: Trace) -> bool:
    """Return whether a container exited because its `run` time was over, and not for lack of another service."""
    cause = trace[exited.cause].event if exited.cause else None
    if isinstance(cause, FaultEnded):  # `unkillable` has delayed the exit, whose own cause is not recorded
        failures = (failing.event for failing in trace.of(ContainerFailing))
        cause = next((e for e in failures if e.task == exited.event.task and e.reaction == "exit"), None)
    return exited.event.why == "exited" and not isinstance(cause, ContainerFailing)
