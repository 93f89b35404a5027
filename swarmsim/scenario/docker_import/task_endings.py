"""Decides from the tasks of a real service which of its specs fail, and how.

Docker keeps only the last few tasks of each slot, so the rules need no more than that. A task has *crashed* if it
failed, was rejected by its node, or exited, within a short time of its start. A spec fails if

- the last two tasks of a slot have crashed with it, and that slot has no running task of it now, or
- a task has crashed with it, and none has ever run for long. That covers an update which was rolled back at once.

Every other failure is history. A power cut ends all tasks with the code 255, so that code counts only if it repeats.
"""

import re
from collections.abc import Sequence
from dataclasses import dataclass

from swarmsim.api.health import first_verdict, health_check
from swarmsim.api.present import Failure, FailureKind
from swarmsim.api.values import Micros
from swarmsim.machine import SECOND
from ..workload.facts import LONG_DELAY
from .task_records import TaskRecord

#: A task that ends within this time, plus the time that its health check needs to give up, has crashed.
SHORT_RUN: Micros = 120 * SECOND
#: A task that exits within this time of its creation has not served.
AT_ONCE: Micros = 5 * SECOND
#: A running task may be part of a crash loop if at least this many failures came right before it.
LOOP_LENGTH = 3
#: Tasks that fail one after another are worth a remark if none of them has run for longer than this.
_SLOW_RUN: Micros = 3600 * SECOND
_POWER_CUT = 255
MIN_RUN: Micros = 200_000
#: Besides its grace period, stopping an unhealthy container and reporting that takes at most this long.
_STOP_MARGIN: Micros = 15 * SECOND
_NEVER_READY: Micros = 10**15
#: The managers' constraint and volume enforcers reject a task that its node had accepted.
_ENFORCED = re.compile(r"no longer meets constraints|volume which is being drained|rejected by \w+ enforcer")
_IMAGE_ERROR = re.compile(
    r"no such image|pull access denied|manifest (for .* )?(not found|unknown)|failed to resolve reference|"
    r"no matching manifest|image .* not found",
    re.IGNORECASE,
)
#: Since Engine 29.6, a task has the pull's own error. It comes from a registry's URL, or has the words of a pull.
_REGISTRY_URL = re.compile(r"https?://[^\s/]+/(v2/|token\b|jwt/auth\b)")
_PULL_TEXT = re.compile(
    r"\b(image|manifest|registry|repository|layer|blob|pull(ing)?|platform|toomanyrequests|unauthorized|x509|tls)\b|"
    r"^denied\b|authentication required|auth credentials|unexpected HTTP status",
    re.IGNORECASE,
)
#: The other things that a node prepares for a task. Their names and their plugins' errors may have any word.
_OTHER_PREPARATION = re.compile(r"\b(network (?!is unreachable)|(volume|secret|config|plugin|mount)\b)|Driver\.\w")
_MOUNT_ERROR = re.compile(r"invalid (bind |volume )?mount|error while mounting volume|failed to mount local volume")


@dataclass(eq=False, slots=True)
class RealTask:
    """A task of a real swarm. `node` is the name of its node, or "" if it has none or the dump lacks it."""

    record: TaskRecord
    node: str
    spec: str  # the name of its spec
    lifetime: Micros | None = None  # from the end of its restart delay to its own end; None if it is not known

    @property
    def state(self) -> str:
        return self.record.state

    @property
    def is_desired(self) -> bool:
        return self.record.data["DesiredState"] in ("ready", "running", "complete")

    @property
    def error(self) -> str:
        """Docker's error, which may quote a secret. Engines before 17.06 put the scheduler's into the message."""
        status = self.record.data["Status"]
        message = status.get("Message", "")
        return str(status.get("Err") or (message if message.startswith("no suitable node") else ""))

    @property
    def exit_code(self) -> int | None:
        code = self.record.container_status.get("ExitCode")
        return code if isinstance(code, int) and 0 <= code <= _POWER_CUT else None

    @property
    def has_ended(self) -> bool:
        return self.state in ("complete", "shutdown", "failed", "rejected", "orphaned")

    @property
    def has_ended_by_itself(self) -> bool:
        return self.state in ("failed", "complete") or (self.state == "rejected" and not _ENFORCED.search(self.error))

    @property
    def had_container(self) -> bool:
        """Whether it has mounted its volumes. A task that is stopped during its restart delay never does."""
        if not self.record.node:
            return False
        if self.state == "rejected":
            return not self.has_ended_by_itself
        if self.state == "failed":
            return self.kind.is_in_program
        if self.state == "shutdown" and self.lifetime is not None:
            return self.lifetime > 0
        return self.state in ("starting", "running", "complete", "shutdown", "orphaned")

    @property
    def time_until_unhealthy(self) -> Micros:
        check = health_check(self.record.settings.container)
        return 0 if check is None else first_verdict(check, _NEVER_READY).after

    @property
    def is_periodic_run(self) -> bool:
        return self.state == "complete" and self.record.settings.restart_delay >= LONG_DELAY

    @property
    def has_lost_container(self) -> bool:
        """Whether its container was gone when the agent came back, as after a restart of Docker. That is no exit."""
        return self.state == "failed" and self.error.startswith("No such container")

    @property
    def has_crashed(self) -> bool:
        if not self.has_ended_by_itself or self.is_periodic_run or self.has_lost_container:
            return False
        return not self.kind.is_in_program or (self.lifetime or 0) <= SHORT_RUN + self.time_until_unhealthy

    @property
    def has_lost_power(self) -> bool:
        return self.exit_code == _POWER_CUT

    @property
    def is_reported_unhealthy(self) -> bool:
        return "unhealthy container" in self.error

    @property
    def kind(self) -> FailureKind:
        """The way in which it has ended by itself."""
        if self.is_reported_unhealthy or (self.state == "complete" and self._ends_with_its_check()):
            return FailureKind.UNHEALTHY
        if self.state == "complete" or self.error.startswith("task: non-zero exit"):
            return FailureKind.EXIT
        if _IMAGE_ERROR.search(self.error):
            return FailureKind.IMAGE
        if _MOUNT_ERROR.search(self.error):
            return FailureKind.MOUNT
        if self.state == "rejected":
            return FailureKind.IMAGE if self._has_error_of_pull() else FailureKind.REJECTED
        if self.error.startswith("starting container failed"):
            return FailureKind.START
        has_run = self.record.data["Status"].get("Message") == "started" or not self.error
        return FailureKind.EXIT if has_run else FailureKind.START

    def _has_error_of_pull(self) -> bool:
        """Return whether the error names the registry of the task's image, or is otherwise about a pull."""
        host, slash, _ = self.record.settings.container.image.partition("/")
        names_registry = slash and ("." in host or ":" in host) and host.partition(":")[0] in self.error
        if _REGISTRY_URL.search(self.error):
            return True
        return bool(names_registry or _PULL_TEXT.search(self.error)) and not _OTHER_PREPARATION.search(self.error)

    def _ends_with_its_check(self) -> bool:
        """Return whether it ended just when its health check would give up.

        A program that exits with 0 when Docker stops it as unhealthy leaves a Complete task, without any error.
        """
        earliest, check = self.time_until_unhealthy, health_check(self.record.settings.container)
        if check is None or self.lifetime is None:
            return False
        # Probes that time out make the verdict later, and an engine before 25.0 has no start interval.
        return (
            earliest * 3 // 4
            <= self.lifetime
            <= 2 * earliest + self.record.settings.container.stop_grace + _STOP_MARGIN
        )

    def as_failure(self) -> Failure:
        if not self.kind.is_in_program:
            return Failure(self.kind)
        gets_ready = self.record.data["Status"].get("Message") == "started"
        if self.state == "complete" and self.kind is FailureKind.EXIT:
            gets_ready = True
        has_check = health_check(self.record.settings.container) is not None
        after = max(MIN_RUN, round(self.lifetime or SECOND, -5))
        return Failure(self.kind, 1 if self.exit_code is None else self.exit_code, after, gets_ready and has_check)


def measure_lifetimes(slot: Sequence[RealTask]) -> None:
    """Set the lifetime of each task that has ended. `slot` has the tasks of one slot, oldest first."""
    for index, task in enumerate(slot):
        record = task.record
        # The successor of a failed task is created when that is reported. A later write may have changed the others.
        is_replaced = task.has_ended_by_itself and not task.is_desired and index + 1 < len(slot)
        end = slot[index + 1].record.created_at if is_replaced else record.reached_at or record.updated_at
        if end is None or record.created_at is None or task.state == "running":
            continue
        is_restart = slot[index - 1].has_ended_by_itself if index else task.has_ended_by_itself and len(slot) > 1
        task.lifetime = end - record.created_at - (record.settings.restart_delay if is_restart else 0)


def last_crashes(slot: Sequence[RealTask], spec: str) -> list[RealTask]:
    """Return the unbroken series of crashes with which the slot's history ends, oldest first."""
    crashes: list[RealTask] = []
    for task in reversed(slot):
        if task.spec == spec and task.has_crashed:
            crashes.insert(0, task)
        elif crashes or not task.is_desired or task.has_ended_by_itself:
            break
    return crashes


def slow_failures(slot: Sequence[RealTask]) -> list[RealTask]:
    """Return the failures right before the slot's newest task, if they repeat, as those of a memory leak do."""
    failures: list[RealTask] = []
    for task in reversed(slot[:-1]):
        is_due_to_node = task.has_lost_power or task.has_lost_container
        is_alike = task.state == "failed" and task.spec == slot[-1].spec and not is_due_to_node
        if not (is_alike and task.kind.is_in_program and task.lifetime is not None and task.lifetime <= _SLOW_RUN):
            break
        failures.insert(0, task)
    return failures if len(failures) >= LOOP_LENGTH else []


def is_series(crashes: Sequence[RealTask]) -> bool:
    return len(crashes) >= (3 if crashes and crashes[-1].has_lost_power else 2)


def crashes_without_success(tasks: Sequence[RealTask]) -> list[RealTask]:
    """Return the crashes among the tasks of one spec, unless one of them runs or has run for much longer."""
    crashes = [task for task in tasks if task.has_crashed]
    if not crashes or (len(crashes) < 3 and any(task.has_lost_power for task in crashes)):
        return []
    enough = 2 * max(task.lifetime or 0 for task in crashes) + _STOP_MARGIN
    others = (task for task in tasks if not task.has_crashed)
    return [] if any(task.state == "running" or (task.lifetime or 0) > enough for task in others) else crashes
